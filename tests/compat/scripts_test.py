#!/usr/bin/env python3
"""Scripts that do not end, that others meet, and that ask for odd things: what becomes of the
server and of everybody else.

    python3 tests/compat/scripts_test.py [--server PATH] [--only NAME]
"""

import os
import sys
import tempfile
import threading

from harness.cases import cases_in, run_suite
from harness.checks import Failed, eventually, expect
from harness.resp import ConnectionLost, ReplyError, encode, parse
from harness.server_process import ServerProcess, logged

ENDLESS = "while true do end"
WRITES = "redis.call('SET','half','written') "


def is_error(reply, start):
    return isinstance(reply, ReplyError) and str(reply).startswith(start)


class Running:
    """A script that a client runs while others go on."""

    def __init__(self, server, script, *args, command="EVAL"):
        self.reply = None
        self.client = server.connect(timeout_s=60)
        self.thread = threading.Thread(target=self._run, args=(command, script, args), daemon=True)
        self.thread.start()
        with server.connect() as other:
            eventually("it runs", lambda: is_error(other.command("PING"), "BUSY"))

    def _run(self, command, script, args):
        try:
            self.reply = self.client.command(command, script, 0, *args)
        except (ConnectionLost, OSError) as lost:
            self.reply = lost

    def end(self):
        self.thread.join(30)
        expect("it ends", not self.thread.is_alive())
        return self.reply


def case_killed(start):
    server = start("--io-threads", "1")
    for script in (ENDLESS, "while true do pcall(redis.call, 'GET', 'k') end"):
        running = Running(server, script)
        with server.connect() as client:
            expect("others hear it", is_error(client.command("GET", "k"), "BUSY "))
            expect("plain SHUTDOWN too", is_error(client.command("SHUTDOWN"), "BUSY "))
            client.must("SCRIPT", "KILL")
            expect("killed", "Script killed by user" in str(running.end()))
            eventually("all goes on", lambda: not is_error(client.command("INCR", "k"), "BUSY"))


def case_functions_are_killed_by_their_own_command(start):
    server = start("--io-threads", "1")
    with server.connect() as client:
        client.must("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('ends_not', "
                    "function() while true do end end)")
        running = Running(server, "ends_not", command="FCALL")
        found = client.must("FUNCTION", "STATS")[1]
        expect("it is shown", found[:4] == [b"name", b"ends_not", b"command",
                                            [b"FCALL", b"ends_not", b"0"]])
        for refused in (("SCRIPT", "KILL"), ("GET", "k")):
            expect("FUNCTION KILL is named", "FUNCTION KILL" in str(client.command(*refused)))
        client.must("FUNCTION", "KILL")
        expect("killed", "Script killed by user" in str(running.end()))
        running = Running(server, ENDLESS)
        for refused in (("FUNCTION", "KILL"), ("FUNCTION", "STATS")):
            expect("SCRIPT KILL is named", "call SCRIPT KILL" in str(client.command(*refused)))
        client.must("SCRIPT", "KILL")
        running.end()


def case_paused(start):
    """CLIENT PAUSE ... WRITE holds those back that do not say that they only read."""
    server = start()
    reads = "#!lua flags=no-writes\nreturn 1"
    with server.connect() as client, server.connect() as held:
        client.must("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function{function_name='f', "
                    "callback=function() return 1 end, flags={'no-writes'}}")
        client.must("CLIENT", "PAUSE", 60000, "WRITE")
        for command in (("EVAL", reads, 0), ("EVAL_RO", "return 1", 0), ("FCALL", "f", 0)):
            expect("%s goes on" % command[0], client.must(*command) == 1)
        client.pipeline([("MULTI",), ("EVAL", reads, 0)])
        expect("EXEC goes on", client.must("EXEC") == [1])
        held.send(encode("EVAL", "return 2", 0))
        eventually("it waits", lambda: b"blocked_clients:1\r" in client.must("INFO", "clients"))
        client.must("CLIENT", "UNPAUSE")
        expect("it has run", held.read_reply() == b":2\r\n")


def case_quick_until_now(start):
    """A thread that serves others does not run what may take long after it has written."""
    server = start("--io-threads", "1")
    script = WRITES + "for i = 1, ARGV[1] do end return 1"
    with server.connect() as client:
        for _ in range(5):
            client.must("EVAL", script, 0, 10)
        Running(server, script, 10 ** 12)
        expect("it cannot be killed", is_error(client.command("SCRIPT", "KILL"), "UNKILLABLE"))


def case_hears_itself(start):
    """What a client's own script publishes comes behind its reply, and in order."""
    server = start()
    quick = "for i = 1, 3 do redis.call('PUBLISH', 'news', i) end return 'done'"
    long = "for i = 1, 10000000 do end " + quick
    with server.connect() as client:
        client.must("HELLO", 3)
        client.raw_command("SUBSCRIBE", "news")
        for script in (long, quick, long):
            reply = client.raw_command("EVAL", script, 0)
            expect("the reply comes first: %r" % reply, reply == b"$4\r\ndone\r\n")
            heard = [parse(client.read_reply())[-1] for _ in range(3)]
            expect("then the messages: %r" % heard, heard == [b"1", b"2", b"3"])


def case_shutdown(start):
    with tempfile.TemporaryDirectory() as folder:
        left = [os.path.join(folder, name) for name in ("pid", "socket")]
        server = start(*logged("everysec"), "--pidfile", left[0], "--unixsocket", left[1])
        with server.connect() as client:
            client.must("SET", "whole", "kept")
            Running(server, WRITES + ENDLESS)
            expect("both files are there", all(map(os.path.exists, left)))
            client.send(b"SHUTDOWN NOSAVE\r\n")
            eventually("the process ends", lambda: not server.alive())
        expect("nothing is left behind", not any(map(os.path.exists, left)))
        server.start()
        with server.connect() as client:
            found = client.must("MGET", "whole", "half")
            expect("what was whole is there alone, not %r" % found, found == [b"kept", None])


def case_half_unseen(start):
    server = start("--busy-reply-threshold", "0")
    script = WRITES + "for i = 1, 3e7 do end redis.call('DEL','half')"
    with server.connect(timeout_s=60) as runs, server.connect(timeout_s=60) as client:
        thread = threading.Thread(target=runs.command, args=("EVAL", script, 0))
        thread.start()
        eventually("it has written",
                   lambda: is_error(client.command("SCRIPT", "KILL"), "UNKILLABLE"))
        seen = [client.must("DBSIZE"), client.must("KEYS", "*"), client.must("SCAN", 0)[1],
                client.must("RANDOMKEY"), client.must("EXISTS", "half")]
        thread.join()
        expect("nobody sees half of it: %r" % seen, not any(seen))


def case_others_come_in(start):
    """Endless scripts, one after the other, on a key that others want."""
    server = start("--busy-reply-threshold", "0")
    done, end = [0], threading.Event()

    def work():
        with server.connect(timeout_s=60) as client:
            while not end.is_set():
                client.must("EVAL", "redis.call('INCR','k') for i = 1, 6e6 do end", 0)
                done[0] += 1

    threads = [threading.Thread(target=work) for _ in range(3)]
    for thread in threads:
        thread.start()
    try:
        with server.connect(timeout_s=60) as client:
            worst = 0
            for _ in range(10):
                before = done[0]
                client.must("GET", "k")
                worst = max(worst, done[0] - before)
            expect("a GET waits for few scripts, not for %d" % worst, worst <= 15)
    finally:
        end.set()
        for thread in threads:
            thread.join()


def case_in_exec(start):
    server = start("--io-threads", "1", "--enable-debug-command", "yes")
    with server.connect() as client:
        def answer(*commands):
            queue = [("MULTI",), *commands, ("EVAL", "return 1", 0), ("EXEC",)]
            return parse(client.pipeline(queue)[-1])
        expect("its script runs", answer(("INCR", "n")) == [1, 1])
        expect("beside a change of the connection", answer(("CLIENT", "SETNAME", "x")) == ["OK", 1])
        expect("which stays", client.must("CLIENT", "GETNAME") == b"x")
        client.must("CONFIG", "SET", "busy-reply-threshold", 100)
        replies = answer(("CLIENT", "SETNAME", "y"), ("EVAL", ENDLESS, 0))
        expect("nobody could end it: %r" % replies, is_error(replies[1], "ERR Script killed"))
        for command in (("DEBUG", "RELOAD"), ("DEBUG", "POPULATE", 10), ("SSUBSCRIBE", "x")):
            replies = answer(command)
            expect("%s is refused: %r" % (command, replies),
                   is_error(replies, "E") or is_error(replies[0], "ERR"))
        client.must("PING")


def case_deep_replies(start):
    server = start()
    with server.connect(timeout_s=60) as client:
        client.must("GEOADD", "g", 1, 1, "m")
        script = ("local t = {} for i = 1, ARGV[1] do t[i] = 'm' end "
                  "return #redis.call('GEOPOS', 'g', unpack(t))")
        for members in range(7000, 7998):  # Lua's stack has room for 8,000
            expect("all %d" % members, client.must("EVAL", script, 0, members) == members)
        expect("too many are an error", is_error(client.command("EVAL", script, 0, 8000), "ERR"))


def case_long_compilation(start):
    """Other clients go on while a script is compiled, and SCRIPT KILL ends the compilation."""
    server = start("--io-threads", "1")
    text = "local a return " + "a or " * 1000000 + "a"  # takes many minutes
    with server.connect() as loads, server.connect() as client:
        for command in (("SCRIPT", "LOAD", text), ("EVAL", text, 0)):
            loads.send(encode(*command))
            eventually("it is killed", lambda: client.must("INCR", "k")
                       and client.command("SCRIPT", "KILL") == "OK")
            expect("its client is told", b"Script killed" in loads.read_reply())
        expect("the next script runs", client.must("EVAL", "return 1", 0) == 1)


def case_small_stack_limit(start):
    """How deep a script may nest does not depend on `ulimit -s`."""
    server = start("--io-threads", "2", wrapper=("sh", "-c", 'ulimit -s 512 && exec "$@"', "sh"))
    script = ("local function f(n) if n == 0 then return 'end' end "
              "return (string.gsub('a', 'a', function() return f(n - 1) end)) end "
              "return f(tonumber(ARGV[1]))")
    with server.connect() as first, server.connect() as second:
        for client in (first, second):
            for depth in (1, 1, 1, 190):
                expect("depth %d" % depth, client.must("EVAL", script, 0, depth) == b"end")


def run_case(case, options, folder):
    servers = []

    def start(*flags, wrapper=()):
        usual = {"--save": "", "--appendonly": "no", "--busy-reply-threshold": "50"}
        more = [part for flag in usual if flag not in flags for part in (flag, usual[flag])]
        flags = (*more, *flags)
        servers.append(ServerProcess(options.server, flags, folder=folder, wrapper=wrapper))
        return servers[-1]
    try:
        case(start)
        if case is not case_shutdown and not servers[0].alive():
            raise Failed("the server has died: %s" % servers[0].output())
    finally:
        for server in servers:
            server.kill()


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run_case))
