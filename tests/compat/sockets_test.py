#!/usr/bin/env python3
"""Sockets, clients and settings as operators know them from redis-server: a setting is applied
when CONFIG SET answers OK, or it is refused and changes nothing; a client that has gone runs
nothing more; no number of clients takes the files that log and cold tier need.

    python3 tests/compat/sockets_test.py [--server PATH] [--only CASE]

Passes redis-server as well, but for the cases that say so.
"""

import contextlib
import os
import shutil
import socket
import struct
import subprocess
import sys
import tempfile

from harness.cases import run_suite
from harness.checks import Failed, eventually, expect
from harness.resp import Client, ConnectionLost, TimedOut, encode
from harness.server_process import ServerProcess, dropping, free_port, is_redis

FAILED_SET = "ERR CONFIG SET failed (possibly related to argument '%s') - %s"
NO_PORT = "Unable to listen on this port. Check server logs."
NO_ADDRESS = "Failed to bind to specified addresses."
NOT_HERE = "192.0.2.1"  # of documentation: no machine has it, and nothing is sent to it
HOLD_MS = 600000  # until it is ended


def connects(host, port):
    try:
        socket.create_connection((host, port), timeout=20).close()
        return True
    except ConnectionRefusedError:
        return False


def shown(client, name):
    return client.must("CONFIG", "GET", name)[1].decode()


def field_of(admin, number, name):
    """Of the client with this id in CLIENT LIST; None if it is gone."""
    for line in admin.must("CLIENT", "LIST").decode().split("\n"):
        fields = dict(field.partition("=")[::2] for field in line.split(" "))
        if fields.get("id") == str(number):
            return fields[name]
    return None


def flags_of(admin, number):
    return field_of(admin, number, "flags")


def holding(server, admin, *commands):
    """A client whose command waits, and its id."""
    client = server.connect()
    number = client.must("CLIENT", "ID")
    client.send(b"".join(encode(*command) for command in commands))
    eventually("%s waits" % commands[0][0], lambda: "b" in flags_of(admin, number))
    return client, number


def case_bind(binary, _):
    """An address that is taken out is closed when the client hears OK; new ones are open."""
    with ServerProcess(binary, ["--bind", "127.0.0.1", "127.0.0.2"]) as server, \
            server.connect() as client:
        expect("127.0.0.2 is closed at the start", connects("127.0.0.2", server.port))
        for value, open_hosts in (("127.0.0.1", [1]), ("127.0.0.3 127.0.0.1", [1, 3]),
                                  ("127.0.0.3", [3]), ("", []), ("127.0.0.1 127.0.0.2", [1, 2])):
            client.must("CONFIG", "SET", "bind", value)
            found = [i for i in (1, 2, 3) if connects("127.0.0.%d" % i, server.port)]
            expect("bind %r: open are %s" % (value, found), found == open_hosts)


def case_refused(binary, _):
    """What cannot be had is an error, and all values of the command stay as they were."""
    with socket.create_server(("127.0.0.1", 0)) as other, \
            ServerProcess(binary, ["--timeout", "77"]) as server, server.connect() as client:
        taken = str(other.getsockname()[1])
        for settings, name, why in (
                (("port", taken), "port", NO_PORT),
                (("timeout", "5", "port", taken), "port", NO_PORT),
                (("port", taken, "bind", "127.0.0.1"), "port", NO_PORT),
                (("bind", NOT_HERE), "bind", NO_ADDRESS),
                (("bind", "127.0.0.2 " + NOT_HERE, "hz", "50"), "bind", NO_ADDRESS),
                (("bind", "127.0.0.2", "port", taken, "timeout", "6"), "bind", None)):
            before = [shown(client, one) for one in ("port", "bind", "timeout", "hz")]
            reply = str(client.command("CONFIG", "SET", *settings))
            if why is None:  # 127.0.0.2 has the port: not a refusal
                expect("%s: %s" % (settings, reply), reply == "OK")
                expect("the new address", connects("127.0.0.2", int(taken)))
                client.must("CONFIG", "SET", "bind", before[1], "port", before[0], "timeout", "77")
                continue
            expect("%s: %s" % (settings, reply), reply == FAILED_SET % (name, why))
            after = [shown(client, one) for one in ("port", "bind", "timeout", "hz")]
            expect("%s changed %s to %s" % (settings, before, after), before == after)
            expect("the old address is closed", connects("127.0.0.1", server.port))
        expect("INFO", "tcp_port:%d\r\n" % server.port in client.must("INFO", "server").decode())


def case_refused_evicts_nothing(binary, _):
    """What cannot be taken back begins when nothing of the command can fail any more."""
    flags = ["--save", "", "--maxmemory-policy", "allkeys-lru"] + dropping(binary)
    with socket.create_server(("127.0.0.1", 0)) as other, \
            ServerProcess(binary, flags) as server, server.connect() as client:
        taken = other.getsockname()[1]
        client.pipeline([["SET", "k%d" % i, "v" * 10000] for i in range(2000)])
        for _ in range(20):
            reply = str(client.command("CONFIG", "SET", "maxmemory", "5mb", "port", taken))
            expect(reply, reply == FAILED_SET % ("port", NO_PORT))
        # Eviction works beside the clients: a write above the limit would wait for it.
        client.must("SET", "k0", "v")
        expect("%s keys are left" % client.must("DBSIZE"), client.must("DBSIZE") == 2000)


def case_unix_socket(binary, folder):
    """It is left alone when TCP addresses change."""
    path = os.path.join(folder, "socket")
    with ServerProcess(binary, ["--unixsocket", path, "--unixsocketperm", "770"]) as server:
        expect("its mode", os.stat(path).st_mode & 0o777 == 0o770)
        with Client(0, unix_path=path) as client:
            port = free_port()
            client.must("CONFIG", "SET", "port", port)
            expect("the new port", connects("127.0.0.1", port))
            expect("the old port is open", not connects("127.0.0.1", server.port))
            client.must("CONFIG", "SET", "port", "0")
            expect("port 0 is open", not connects("127.0.0.1", port))
        with Client(0, unix_path=path) as client:
            client.must("CONFIG", "SET", "port", server.port)
            expect("the port again", connects("127.0.0.1", server.port))
    expect("it stays behind", not os.path.exists(path))


def case_unix_socket_of_others(binary, folder):
    """redis-server takes the socket of another server, and the place of any file."""
    if is_redis(binary):
        return
    path, notes = os.path.join(folder, "socket"), os.path.join(folder, "notes")
    with open(notes, "w") as file:
        file.write("precious")
    with ServerProcess(binary, ["--unixsocket", path]) as first:
        for taken in (path, notes):
            status, output = starts(binary, ["--port", free_port(), "--unixsocket", taken])
            expect("exit status %s: %s" % (status, output), status == 1 and taken in output)
        with Client(0, unix_path=path) as client:
            port = "tcp_port:%d\r\n" % first.port
            expect("another server answers", port in client.must("INFO", "server").decode())
        with open(notes) as file:
            expect("the file", file.read() == "precious")
        first.kill()  # what it leaves behind is nobody's
    with ServerProcess(binary, ["--unixsocket", path]), Client(0, unix_path=path) as client:
        client.must("PING")


def starts(binary, flags, wrapper=()):
    """Exit status and output of a server that ends by itself."""
    folder = tempfile.mkdtemp(prefix="holdfast-test-")
    try:
        run = subprocess.run([*wrapper, binary, "--bind", "127.0.0.1", "--dir", folder,
                              *[str(flag) for flag in flags]], stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, check=False, timeout=60)
        return run.returncode, run.stdout.decode("utf-8", "replace")
    except subprocess.TimeoutExpired:
        return None, "it runs"
    finally:
        shutil.rmtree(folder)


def case_bad_starts(binary, folder):
    """Exit status 1 and a line that names the reason."""
    long_path = os.path.join(folder, "x" * 110)
    for flags, wrapper, word in (
            (["--port", "0"], [], "not listen anywhere"),
            (["--port", free_port(), "--bind", ""], [], "not listen anywhere"),
            (["--port", free_port(), "--unixsocket", long_path], [], "path too long"),
            (["--port", free_port()], ["prlimit", "--nofile=16:16"], "'ulimit -n' of 16")):
        status, output = starts(binary, flags, wrapper)
        expect("%s: exit status %s, %s" % (flags, status, output[-300:]),
               status == 1 and word in output)


def held_and_gone(server, admin, *commands, half=False):
    """Sends the commands while writes are held, and goes once they wait."""
    admin.must("CLIENT", "PAUSE", HOLD_MS, "WRITE")
    client, number = holding(server, admin, *commands)
    if half:
        client.socket.shutdown(socket.SHUT_WR)
    else:
        client.close()
    eventually("the client of %s is dropped" % commands[0][0],
               lambda: flags_of(admin, number) is None)
    admin.must("CLIENT", "UNPAUSE")
    client.close()


def case_gone_clients(binary, _):
    """A command that is held goes with its client, and all that is behind it."""
    with ServerProcess(binary) as server, server.connect() as admin:
        admin.must("SET", "session", "alice")
        held_and_gone(server, admin, ["DEL", "session"])
        held_and_gone(server, admin, ["DEL", "session"], half=True)
        held_and_gone(server, admin, *[["INCR", "counter"]] * 50)
        held_and_gone(server, admin, ["GET", "session"], ["MULTI"], ["DEL", "session"], ["EXEC"],
                      ["INCR", "counter"])
        script = ["EVAL", "return redis.call('del', KEYS[1])", "1", "session"]
        held_and_gone(server, admin, script)
        held_and_gone(server, admin, ["MULTI"], script, ["EXEC"])
        held_and_gone(server, admin, ["FLUSHALL"])
        admin.must("CLIENT", "PAUSE", HOLD_MS, "WRITE")
        killed, number = holding(server, admin, ["DEL", "session"])
        replies = admin.pipeline([["CLIENT", "KILL", "ID", number], ["CLIENT", "UNPAUSE"]])
        expect("CLIENT KILL %s" % replies, replies[0] == b":1\r\n")
        expect("a reply", killed.read_until_closed() == b"")
        left = admin.must("EXISTS", "session", "counter")
        expect("%d of session and counter are there" % left, left == 1)
        waiting, number = holding(server, admin, ["WAIT", "1", "0"])  # there are no replicas
        waiting.close()
        eventually("WAIT goes with its client", lambda: flags_of(admin, number) is None)


def case_heard_by_nobody(binary, _):
    """Who leaves right behind his requests wants them to run, slow scripts and what follows too."""
    slow = "for i = 1, 3e6 do end return redis.call('incr', KEYS[1])"
    keys = ["a", "b", "c", "d", "e"]
    with ServerProcess(binary) as server, server.connect() as admin:
        client = server.connect()
        client.send(b"".join(encode(*(["EVAL", slow, "1", key] if key in "bd" else ["INCR", key]))
                             for key in keys))
        client.close()
        eventually("all of them ran", lambda: admin.must("MGET", *keys) == [b"1"] * len(keys))


# For LD_PRELOAD: no sync ends for as long as there is a certain file.
STALLED_SYNC = r"""
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <unistd.h>
int fdatasync(int fd) {
  while (access(STALLED, F_OK) == 0) usleep(5000);
  return (int)syscall(SYS_fdatasync, fd);
}
"""


def case_stalled_log(binary, folder):
    """Who leaves while the log takes nothing has changed nothing when it goes on, however soon
    he left. redis-server stands still meanwhile."""
    if is_redis(binary):
        return
    stalled, library = (os.path.join(folder, name) for name in ("stalled", "sync.so"))
    subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", '-DSTALLED="%s"' % stalled, "-o", library,
                    "-"], input=STALLED_SYNC.encode(), check=True)
    wrapper = ["env", "LD_PRELOAD=" + library, "ASAN_OPTIONS=verify_asan_link_order=0"]
    flags = ["--aof-ring-size", "2mb", "--save", ""]
    with ServerProcess(binary, flags, wrapper=wrapper) as server, server.connect() as admin:
        admin.must("SET", "session", "alice")
        with open(stalled, "w"):
            pass
        filler, _ = holding(server, admin, *[["SET", "filler", "v" * 10000]] * 200)
        for commands in ([["DEL", "session"]], [["MULTI"], ["DEL", "session"], ["EXEC"]],
                         [["APPEND", "session", "x"]] * 50):
            client, number = holding(server, admin, *commands)
            client.close()
            eventually("who sent %s is dropped" % commands[0][0],
                       lambda: flags_of(admin, number) is None)
        eventually("the log says why writes wait",
                   lambda: "Syncing the log is slow" in server.output())
        os.unlink(stalled)
        expect("replies", {filler.read_reply() for _ in range(200)} == {b"+OK\r\n"})
        expect("it ran", admin.must("GET", "session") == b"alice")


def case_half_closed(binary, _):
    """Who has said all (nc -N) still gets all replies, of cold keys too."""
    count = 500
    flags = [] if is_redis(binary) else ["--enable-debug-command", "yes"]
    with ServerProcess(binary, flags) as server, server.connect() as admin:
        for i in range(count):
            admin.must("SET", "key:%d" % i, "value:%d" % i)
        for _ in range(5):
            if not is_redis(binary):
                eventually("keys on disk", lambda: admin.command("DEBUG", "SPILL") == "OK")
            with server.connect() as client:
                client.send(b"".join(encode("APPEND", "key:%d" % i, "") for i in range(count)))
                client.socket.shutdown(socket.SHUT_WR)
                replies = client.read_until_closed()
                expect("%d replies" % replies.count(b":"), replies.count(b":") == count)
        admin.must("CONFIG", "SET", "appendfsync", "always")
        for _ in range(20):
            with server.connect() as client:
                client.send(encode("SET", "key", "value"))
                client.socket.shutdown(socket.SHUT_WR)
                replies = client.read_until_closed()
                expect("reply %r of a synced write" % replies, replies == b"+OK\r\n")


def case_file_limit(binary, _):
    """maxclients fits the limit of open files, and clients never take the last ones."""
    for files, least in ((256, 10), (700, 300)):
        wrapper = ["prlimit", "--nofile=%d:%d" % (files, files)]
        with ServerProcess(binary, wrapper=wrapper) as server, server.connect() as client:
            most = int(shown(client, "maxclients"))
            expect("%d files: %d clients" % (files, most), least <= most < files)
            reply = str(client.command("CONFIG", "SET", "maxclients", files, "timeout", "9"))
            why = ("The operating system is not able to handle the specified number of clients, "
                   "try with %d" % most)
            expect(reply, reply == FAILED_SET % ("maxclients", why))
            expect("maxclients has changed", int(shown(client, "maxclients")) == most)
            expect("timeout has changed", shown(client, "timeout") == "0")
            client.must("CONFIG", "SET", "maxclients", most)
            others = [socket.create_connection(("127.0.0.1", server.port)) for _ in range(files)]
            for other in others:  # served, or refused
                try:
                    other.sendall(encode("PING"))
                    other.recv(99)
                except OSError:
                    pass
            client.must("SET", "key", "value")
            client.must("SAVE")
            for other in others:
                other.close()


def case_files_of_the_store(binary, folder):
    """With a low limit and all clients connected, a store with many tables still works."""
    wrapper, values = ["prlimit", "--nofile=256:256"], {}
    with ServerProcess(binary, ["--enable-debug-command", "yes"], wrapper=wrapper) as server, \
            contextlib.ExitStack() as clients:
        client = clients.enter_context(server.connect())
        for batch in range(70):
            new = {"%d:%d" % (batch, size): os.urandom(size) for size in (100, 30_000, 300_000)}
            client.must("MSET", *(word for pair in new.items() for word in pair))
            client.must("DEBUG", "SPILL")
            client.must("SAVE")
            values |= new
        for _ in range(int(shown(client, "maxclients")) - 1):
            clients.enter_context(server.connect()).must("PING")
        expect("the cold keys can be read", client.must("MGET", *values) == list(values.values()))
        client.must("BACKUP", "TO", os.path.join(folder, "backup"))
    status, output = starts(binary, ["--port", free_port()], ["prlimit", "--nofile=128:128"])
    expect("a lower limit stops the start: " + output, status == 1 and "'ulimit -n'" in output)


def case_soft_file_limit(binary, _):
    """The soft limit of open files is raised to the hard one, even if no client needs that."""
    wrapper = ["prlimit", "--nofile=512:4096"]
    flags = ["--maxclients", "10"] + dropping(binary)
    with ServerProcess(binary, flags, wrapper=wrapper) as server:
        with open("/proc/%d/limits" % server.pid) as limits:
            line = next(line for line in limits if line.startswith("Max open files"))
        soft, hard = line.split()[3:5]
        expect(line, soft == hard)


def case_slow_readers(binary, _):
    """maxmemory-clients: who holds most is disconnected, and keys stay."""
    flags = ["--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru", "--save", ""]
    keys = ["k%d" % i for i in range(5000)]
    with ServerProcess(binary, flags + dropping(binary)) as server, server.connect() as client:
        client.must("CONFIG", "SET", "maxmemory-clients", "20mb")
        for start in range(0, len(keys), 100):
            client.pipeline([["SET", key, "v" * 10000] for key in keys[start:start + 100]])
        with server.connect() as spared:
            spared.must("CLIENT", "NO-EVICT", "ON")
            readers = [server.connect() for _ in range(30)]
            for reader in [spared] + readers:
                reader.send(encode("MGET", *keys[:1000]) * 2)
            eventually("clients are evicted", lambda: "evicted_clients:0\r\n" not in
                       client.must("INFO", "stats").decode())
            expect("%s keys are left" % client.must("DBSIZE"), client.must("DBSIZE") == len(keys))
            expect("a write", client.command("SET", "a", "b") == "OK")
            for _ in range(2):
                expect("who must not be evicted is", len(spared.read_reply()) > 10000 * 1000)
            for reader in readers:
                reader.close()


def case_long_queue(binary, _):
    """client-query-buffer-limit counts what MULTI has queued, from Redis 7.2 on."""
    if is_redis(binary):
        return
    with ServerProcess(binary, ["--client-query-buffer-limit", "2mb"]) as server, \
            server.connect() as client:
        client.must("MULTI")
        try:
            for _ in range(100):
                client.must("SET", "key", "v" * 100000)
            raise Failed("10 MB are queued")
        except TimedOut:
            raise
        except ConnectionLost:
            pass


def case_idle_memory(binary, _):
    """A client that says nothing more gives its buffers back."""
    with ServerProcess(binary) as server, server.connect() as admin, server.connect() as client:
        number = client.must("CLIENT", "ID")
        client.send(encode("SET", "key", "v" * 60000)[:-1])

        def held():
            return int(field_of(admin, number, "tot-mem"))
        eventually("it holds what it sends", lambda: held() > 60000)
        client.send(b"\n")
        expect("SET", client.read_reply() == b"+OK\r\n")
        eventually("it holds next to nothing", lambda: held() < 30000)


def case_live_limits(binary, _):
    """proto-max-bulk-len holds for clients that are connected."""
    with ServerProcess(binary) as server, server.connect() as client, server.connect() as other:
        client.must("CONFIG", "SET", "proto-max-bulk-len", "1mb")
        for one in (client, other):
            one.send(b"*2\r\n$4\r\nECHO\r\n$1048577\r\n")
            reply = one.read_until_closed()
            expect("%r" % reply[:80], reply == b"-ERR Protocol error: invalid bulk length\r\n")


def case_oom_score(binary, _):
    """oom-score-adj reaches the kernel, and goes back."""
    with ServerProcess(binary) as server, server.connect() as client:
        def score():
            with open("/proc/%d/oom_score_adj" % server.pid) as file:
                return int(file.read())
        before = score()
        client.must("CONFIG", "SET", "oom-score-adj-values", "50 200 800")
        expect("it changed without being asked to", score() == before)
        for how, expected in (("absolute", 50), ("relative", before + 50), ("no", before)):
            client.must("CONFIG", "SET", "oom-score-adj", how)
            expect("%s: %d" % (how, score()), score() == expected)


def case_password(binary, _):
    """It is asked for from new clients while there is one, and from nobody afterwards."""
    with ServerProcess(binary) as server, server.connect() as admin:
        admin.must("CONFIG", "SET", "requirepass", "secret")
        with server.connect() as client:
            expect("no password", str(client.command("PING")).startswith("NOAUTH"))
            admin.must("CONFIG", "SET", "requirepass", "")
            client.must("PING")


def case_web_page(binary, _):
    """A form that a browser sends here runs no command, with a password or without one."""
    with ServerProcess(binary) as server, server.connect() as admin:
        for password in ("", "secret"):
            admin.must("CONFIG", "SET", "requirepass", password)
            for first in (b"POST / HTTP/1.1\r\n", b"hOST: x\r\n", encode("post", "/")):
                with server.connect() as client:
                    client.send(b"SET before 1\r\n" + first + b"SET behind 1\r\n")
                    try:
                        reply = client.read_until_closed()
                    except TimedOut:
                        raise
                    except ConnectionLost:  # reset, as there was more to read
                        reply = b""
                    expect("%r: a reply %r" % (first, reply), reply == b"")
            expect("before", admin.must("EXISTS", "before", "behind") == 1)


def case_without_protection(binary, _):
    """Who asks for what protects data or access gets it, or hears that it is not to be had."""
    with ServerProcess(binary) as server, server.connect() as client:
        reply = str(client.command("CONFIG", "SET", "tls-port", free_port()))
        expect("tls-port: %s" % reply, "CONFIG SET failed" in reply)
        answer = str(client.command("CONFIG", "SET", "min-replicas-to-write", "1"))
        written = str(client.command("SET", "key", "value"))
        expect("min-replicas-to-write: %s, %s" % (answer, written),
               answer != "OK" or written.startswith("NOREPLICAS"))


def case_silent_listener(binary, _):
    """`timeout` is for clients that do nothing, not for who listens."""
    with ServerProcess(binary) as server, server.connect() as listener:
        listener.command("SUBSCRIBE", "news")
        with server.connect() as idle:
            idle.must("CONFIG", "SET", "timeout", "1")
            expect("who does nothing is disconnected", idle.read_until_closed() == b"")
        with server.connect() as publisher:
            expect("who listens is there", publisher.must("PUBLISH", "news", "x") == 1)


def case_monitor_ends(binary, _):
    """Behind RESET come replies alone, however many lines others had sent by then."""
    with ServerProcess(binary) as server:
        writers = [server.connect() for _ in range(3)]
        for _ in range(30):
            with server.connect() as client:
                client.command("MONITOR")
                for writer in writers:
                    writer.send(encode("SET", "key", "value") * 50)
                client.send(encode("RESET") + encode("PING"))
                for writer in writers:
                    for _ in range(50):
                        writer.read_reply()
                reply = client.read_reply()
                while reply != b"+RESET\r\n":
                    reply = client.read_reply()
                reply = client.read_reply()
                expect("reply to PING: %r" % reply, reply == b"+PONG\r\n")


def case_reset(binary, _):
    """A client that resets its connection while its command is held."""
    with ServerProcess(binary) as server, server.connect() as admin:
        admin.must("CLIENT", "PAUSE", HOLD_MS, "WRITE")
        client, number = holding(server, admin, ["SET", "key", "value"])
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        client.close()
        eventually("the client is dropped", lambda: flags_of(admin, number) is None)
        admin.must("CLIENT", "UNPAUSE")
        expect("it ran", admin.must("EXISTS", "key") == 0)


CASES = [case_bind, case_refused, case_refused_evicts_nothing, case_unix_socket,
         case_unix_socket_of_others, case_bad_starts, case_gone_clients, case_heard_by_nobody,
         case_stalled_log, case_half_closed, case_reset, case_silent_listener, case_monitor_ends,
         case_file_limit, case_files_of_the_store, case_soft_file_limit, case_slow_readers,
         case_long_queue, case_idle_memory, case_live_limits, case_oom_score, case_password,
         case_web_page, case_without_protection]


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, CASES))
