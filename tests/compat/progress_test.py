#!/usr/bin/env python3
"""What the server and aof-check tell an operator: the line at the start, the progress of long
tasks in the log and in INFO, and the cost of a repair."""

import os
import re
import socket
import subprocess
import sys
import time

from harness.aof_checker import run_aof_check
from harness.cases import cases_in, run_suite
from harness.checks import eventually, expect
from harness.resp import encode
from harness.server_process import ServerProcess, free_port, logged

HINT = "eviction-action is not set"
TINY = "less than 1 MB"


def info(server):
    with server.connect() as client:
        return client.info("persistence")


def expect_in(text, *parts):
    for part in parts:
        expect("%r is missing from:\n%s" % (part, text), part in text)


def start_log(binary, *flags):
    with ServerProcess(binary, flags, tls=False) as server:
        expect_in(server.output(), "durability %s (" % info(server)["durability"])
        return server.output()


def case_start_line(binary, folder):
    path = os.path.join(folder, "s")
    flags = ["--unixsocket", path, "--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru"]
    with ServerProcess(binary, flags + logged("always"), folder=folder, tls=False) as server:
        expect_in(server.output(),
                  "Listening on port %d of 127.0.0.1, Unix socket %s; dir %s; durability log-always"
                  % (server.port, path, folder),
                  "; maxmemory 20mb; maxmemory-policy allkeys-lru; eviction-action spill "
                  "(evicted keys move to disk, without a limit)\n",
                  HINT, "'eviction-action drop'", "'max-disk'", "'max-disk-policy drop-coldest'")
    metrics = free_port()
    with ServerProcess(binary, ["--metrics-port", metrics], tls=True) as server:
        expect_in(server.output(), "Listening on TLS port %d, metrics port %d of 127.0.0.1;"
                  % (server.port, metrics))


def case_start_warnings(binary, _):
    for flags, part in [
            ("", "Further data moves to the disk"),
            ("--maxmemory 0", "nothing is evicted without maxmemory"),
            ("--appendonly no --maxmemory 1gb --max-disk 2gb", "up to max-disk 2gb"),
            ("--max-disk-policy drop-coldest", "are deleted before the files fill the volume"),
            ("--maxmemory 50% --maxmemory-policy noeviction", "maxmemory 50% of"),
            ("--maxmemory 1gb --eviction-action drop", "writes are refused at maxmemory"),
            ("--maxmemory 1gb --maxmemory-policy allkeys-lru --eviction-action spill", "to disk"),
            ("--maxmemory 1gb --maxmemory-policy allkeys-lru --eviction-action drop", "deleted")]:
        log = start_log(binary, *flags.split())
        expect_in(log, part)
        expect("there is a needless warning:\n" + log, HINT not in log and TINY not in log)
    expect_in(start_log(binary, "--appendonly", "no", "--save", "", "--maxmemory", "100"), TINY)


def case_loglevel_nothing(binary, _):
    with ServerProcess(binary, ["--loglevel", "nothing"]) as server, server.connect() as client:
        script = "redis.log(redis.LOG_WARNING, 'a warning')"
        client.must("EVAL", script, 0)
        expect("the log is empty:\n" + server.output(), server.output() == "")
        client.must("CONFIG", "SET", "loglevel", "warning")
        client.must("EVAL", script, 0)
        eventually("the warning is logged", lambda: "a warning" in server.output())


def write_slow_log(path):
    """The first half of this log is replayed quickly, and the second half takes minutes."""
    with open(path, "wb") as log:
        log.write(encode("SET", "quick", "x" * 1000) * 3000)
        log.write(encode("SETRANGE", "large", 32 << 20, "x"))
        log.write(encode("BITOP", "NOT", "large", "large") * 70000)
    return path


def send_rdb_slowly(connection):
    """Acts as a primary that has sent the start of a large RDB file."""
    for reply in (b"+PONG\r\n", b"+OK\r\n", b"+OK\r\n", b"+OK\r\n", b"+OK\r\n"):
        if b"PSYNC" in connection.recv(4096):
            break
        connection.sendall(reply)
    connection.sendall(b"+FULLRESYNC %s 0\r\n$%d\r\nREDIS0010" % (b"a" * 40, 4 << 20))
    connection.sendall(bytes(1 << 20))


def case_long_loads(binary, folder):
    """The three servers run at the same time, because the first line takes five seconds."""
    own = os.path.join(folder, "own")
    os.mkdir(own)
    write_slow_log(os.path.join(own, "appendonly.aof"))
    foreign = write_slow_log(os.path.join(folder, "foreign.aof"))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(30)
        servers = [ServerProcess(binary, folder=own, start=False),
                   ServerProcess(binary, ["--import", foreign], start=False),
                   ServerProcess(binary, ["--replicaof", "127.0.0.1", listener.getsockname()[1]],
                                 start=False)]
        amounts = r": \d+% \([\d.]+ of [\d.]+ MiB\) after \d+ s, about \d+ s left"
        names = ["Replaying the log", "Importing " + foreign, "receiving the RDB file"]
        try:
            for server in servers:
                server.launch()
            with listener.accept()[0] as primary:
                primary.settimeout(30)
                send_rdb_slowly(primary)
                for server, name in zip(servers, names):
                    eventually("a line about " + name, lambda: re.search(
                        re.escape(name) + amounts, server.output()), seconds=60)
            expect_in(servers[0].output(), "Replaying 6 MiB of log from " + own)
            fields = info(servers[0])
            expect("INFO counts only the commands that were applied: %s" % fields,
                   0 < float(fields["loading_loaded_perc"]) < 60)
            expect("INFO has an estimate: %s" % fields, int(fields["loading_eta_seconds"]) > 1)
        finally:
            for server in servers:
                if server.alive():
                    server.kill()
                server.stop()


def case_backup(binary, folder):
    target = os.path.join(folder, "backup")
    with ServerProcess(binary) as server, server.connect() as client:
        def expect_fields(**wanted):
            fields = info(server)
            found = {name: fields["backup_" + name] for name in wanted}
            expect("INFO shows %s instead of %s" % (found, wanted), found == wanted)

        expect_fields(in_progress="0", last_status="ok", last_time="0", last_duration_sec="-1")
        expect("the help names the form", "TO <directory>" in str(client.must("BACKUP", "HELP")))
        for wrong in ([target], ["TO"], ["TO", target, "x"], ["HELP", "x"]):
            expect_in(str(client.command("BACKUP", *wrong)), "Use BACKUP TO <directory>")
        client.must("SET", "key", "value")
        before = int(time.time())
        client.must("BACKUP", "TO", target)
        finished = info(server)["backup_last_time"]
        expect("the time of the backup is " + finished, before <= int(finished) <= time.time())
        expect_fields(in_progress="0", last_status="ok", successes="1", failures="0")
        expect_in(server.output(), "Backup to %s started" % target)
        client.command("BACKUP", "TO", os.path.join(folder, "no", "parent"))
        expect_fields(last_status="err", last_time=finished, successes="1", failures="1")


def case_cause_and_result_of_a_save(binary, _):
    result = r" finished successfully: 2 keys, [1-9]\d+ bytes, \d+\.\d\d seconds"
    with ServerProcess(binary) as server:
        with server.connect() as client:
            client.must("SAVE")
        server.kill()
        with server.start().connect() as client:
            client.must("MSET", "a", 1, "b", 2)
            client.must("CONFIG", "SET", "save", "1 1")
            eventually("the rule saves", lambda: re.search("saving" + result, server.output()))
            client.must("SAVE")
        causes = ("saving started (save rule)", "saving started (SAVE or BGSAVE)")
        eventually("the log has both causes", lambda: all(c in server.output() for c in causes))
        expect("no empty warm-up is logged:\n" + server.output(), "Warm" not in server.output())
    flags = ["--eviction-action", "drop", "--appendonly", "yes", "--save", ""]
    with ServerProcess(binary, flags) as server, server.connect() as client:
        client.must("MSET", "a", 1, "b", 2)
        client.must("BGREWRITEAOF")
        eventually("the AOF is rewritten", lambda: re.search("rewrite" + result, server.output()))


def check(*arguments, answer=""):
    done = run_aof_check(*arguments, status=None, input=answer, stderr=subprocess.STDOUT,
                         timeout=60)
    return done.returncode, done.stdout


def expect_verdict(folder, status, *parts):
    code, said = check(folder)
    expect("aof-check ends with %d: %s" % (status, said), code == status)
    expect_in(said.splitlines()[0], *parts)


def case_cost_of_a_cut(binary, folder):
    with ServerProcess(binary, logged("always"), folder=folder) as server:
        with server.connect() as client:
            for number in range(1, 22):
                client.must("SET", "key", "value-%02d" % number)
        server.kill()
    path = os.path.join(folder, "appendonlydir", "appendonly.aof.1.incr.aof")
    with open(path, "rb") as log:
        written = log.read()
    expect_verdict(folder, 0, "The files are intact", "No repair")

    code, said = check("--truncate-to-timestamp=%d" % (time.time() * 1000), "--yes", folder)
    expect("milliseconds are refused: " + said, code == 2)
    expect_in(said, "looks like milliseconds", "the log ends with a write at")
    code, said = check("--truncate-to-timestamp", int(time.time()) + 3600, "--yes", folder)
    expect("a late time is no error: " + said, code == 0)
    expect_in(said, "nothing to cut", "the log ends with a write at")
    expect("the log is unchanged", os.path.getsize(path) == len(written))

    os.truncate(path, written.index(b"value-21"))
    expect_verdict(folder, 1, "The end of the log", "Start the server", "no complete command")
    with open(path, "wb") as log:
        log.write(written.replace(b"value-10", b"value-1O"))
    expect_verdict(folder, 1, "The data is damaged", "--fix")
    removed = len(written.rstrip(b"\0")) - written.rindex(b"#HF:", 0, written.index(b"value-10"))
    cost = "The cut removes 12 commands (%d bytes), written " % removed
    expect_in(check("--fix", folder, answer="n\n")[1], cost, " UTC.", "nothing was changed")
    expect_in(check("--fix", "--yes", folder)[1], cost, "fixed: ")


def case_verdict_counts_the_commands_of_a_torn_end(binary, folder):
    with ServerProcess(binary, logged("always"), folder=folder) as server:
        with server.connect() as client:
            client.must("EVAL", "for n = 1, 20 do redis.call('SET', n, 'value-' .. n) end", 0)
        server.kill()
    with open(os.path.join(folder, "appendonlydir", "appendonly.aof.1.incr.aof"), "r+b") as log:
        log.seek(log.read().index(b"value-10"))
        log.write(b"V")
    expect_verdict(folder, 1, "incomplete or damaged", "The cut removes 20 commands")


def case_other_arguments_of_aof_check(_, folder):
    code, said = check("--version")
    expect("the version is printed: " + said, code == 0 and re.search(r"\d+\.\d+\.\d+", said))
    code, said = check("--fxi", folder)
    expect("a mistyped option gets a short answer: " + said,
           code == 2 and "did you mean '--fix'?" in said and len(said.splitlines()) == 2)
    path = os.path.join(folder, "redis.conf")
    text = "# A comment\nport 7000\n"
    with open(path, "w") as file:
        file.write(text)
    for options in ([], ["--fix", "--yes"]):
        code, said = check(*options, path)
        expect("the file is refused: " + said, code == 2 and "not a log" in said)
    expect("the file is unchanged", os.path.getsize(path) == len(text))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
