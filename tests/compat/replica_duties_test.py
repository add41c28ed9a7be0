#!/usr/bin/env python3
"""What a replica does beside copying data: its limits, its statistics and its own expiring keys.

The primary is redis-server, except where hash fields expire.
"""

import os
import sys
import time

from harness import metrics_client
from harness.cases import cases_in, run_suite
from harness.checks import eventually, expect
from harness.replication import attempt, catch_up, follow, info, peer, run, syncs
from harness.resp import ReplyError, parse
from harness.server_process import REDIS_SERVER, ServerProcess, free_port, logged

DEBUG = ["--enable-debug-command", "yes"]
WRITABLE = ["--replica-read-only", "no", *DEBUG]
# It never comes during a test.
HOUR_MS = 3_600_000


def run_all(server, commands):
    with server.connect(timeout_s=60) as client:
        replies = [parse(raw) for raw in client.pipeline(commands)]
    errors = [reply for reply in replies if isinstance(reply, ReplyError)]
    expect("no command fails: %s" % errors[:3], not errors)
    return replies


def stat(server, name):
    return int(info(server, "everything")[name])


def await_size(server, keys):
    eventually("%d keys are left" % keys, lambda: run(server, "DBSIZE") == keys)


def await_cycle(replica):
    """Returns when the replica has dealt with all the local times that have passed."""
    with replica.connect() as client:
        client.must("SELECT", 9)
        client.must("SET", "marker", 1, "PX", 1)
        eventually("the marker is deleted", lambda: client.must("DBSIZE") == 0)


def soon_ms(delay_ms=1000):
    return int(time.time() * 1000) + delay_ms


def await_time(time_ms):
    time.sleep(max(0, time_ms / 1000 - time.time()) + 0.01)


def case_full_replica_refuses_nothing(binary, _folder):
    commands = [["SET", "own", 1], ["EVAL", "#!lua\nreturn redis.call('incr', 'own')", 0],
                ["EVAL", "return redis.call('incr', 'own')", 0],
                ["FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)"],
                ["FCALL", "f", 0], ["MULTI"], ["GET", "own"], ["INCR", "own"], ["EXEC"]]
    with peer(REDIS_SERVER) as primary:
        run_all(primary, [["SET", number, os.urandom(2000)] for number in range(3000)])
        for action, policy in (("spill", "noeviction"), ("spill", "volatile-lru"),
                               ("drop", "noeviction")):
            flags = ["--maxmemory", "4mb", "--eviction-action", action,
                     "--maxmemory-policy", policy]
            with ServerProcess(binary, flags + WRITABLE) as replica:
                follow(replica, primary)
                catch_up(primary, replica)
                expect("the transaction has run", run_all(replica, commands)[-1] == [b"3", 4])
                run(replica, "CONFIG", "SET", "replica-ignore-maxmemory", "no")
                eventually("the parameter turns the limit on",
                           lambda: str(attempt(replica, "SET", "own", 1)).startswith("OOM"))
                run(replica, "CONFIG", "SET", "replica-ignore-maxmemory", "yes",
                    "replica-read-only", "yes")
                run_all(replica, [["MULTI"], ["SLAVEOF", "NO", "ONE"],
                                  ["CLIENT", "KILL", "TYPE", "pubsub"], ["EXEC"]])
                eventually("the limit holds for the new primary",
                           lambda: str(attempt(replica, "SET", "own", 1)).startswith("OOM"))


def case_own_keys_expire(binary, _folder):
    with peer(REDIS_SERVER) as primary, ServerProcess(binary, WRITABLE) as replica:
        follow(replica, primary)
        run(primary, "SET", "shared", 1)
        catch_up(primary, replica)
        payload = run(replica, "DUMP", "shared")
        run_all(replica, [
            ["MULTI"], ["SET", "set", 1, "PX", 50], ["PSETEX", "psetex", 50, 1],
            ["RPUSH", "list", 1], ["PEXPIRE", "list", 50], ["RPUSH", "list", 2],
            ["SET", "getex", 1], ["GETEX", "getex", "PX", 50], ["RESTORE", "restored", 50, payload],
            ["SET", "old", 1, "PX", 50], ["RENAME", "old", "renamed"],
            ["COPY", "renamed", "copied", "DB", 1], ["SET", "moved", 1, "PX", 50],
            ["MOVE", "moved", 1], ["SWAPDB", 1, 2],
            ["SET", "persisted", 1, "PX", 50], ["PERSIST", "persisted"],
            ["SET", "extended", 1, "PX", 50], ["PEXPIRE", "extended", HOUR_MS], ["EXEC"],
            ["EVAL", "redis.call('set', 'script', 1, 'px', 50)", 0]])
        eventually("nine keys are deleted", lambda: stat(replica, "expired_keys") == 9)
        expect("the others stay", run(replica, "DBSIZE") == 3 and
               list(info(replica, "keyspace")) == ["db0"])


def case_keys_of_the_primary_stay(binary, _folder):
    with peer(REDIS_SERVER, *DEBUG) as primary, ServerProcess(binary, WRITABLE) as replica:
        run(primary, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
        follow(replica, primary)
        run(replica, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
        time_ms = soon_ms()
        run(replica, "SET", "taken over", "own", "PXAT", time_ms)
        names = ("untouched", "appended", "kept", "taken over")
        run_all(primary, [["SET", name, 1, "PXAT", time_ms] for name in names])
        catch_up(primary, replica)
        run_all(replica, [["APPEND", "appended", "x"], ["SET", "kept", 2, "KEEPTTL"]])
        run(replica, "DEBUG", "SET-ACTIVE-EXPIRE", 1)
        await_time(time_ms)
        await_cycle(replica)
        expect("the replica has as many keys as the primary",
               run(replica, "DBSIZE") == run(primary, "DBSIZE") > 0)
        run(replica, "REPLICAOF", "NO", "ONE")
        eventually("they go after a promotion", lambda: not run(replica, "EXISTS", "untouched"))


def case_own_fields_expire(binary, _folder):
    with ServerProcess(binary, DEBUG) as primary, ServerProcess(binary, WRITABLE) as replica:
        run(primary, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
        follow(replica, primary)
        run_all(primary, [["MULTI"], ["HSET", "shared", "theirs", 1, "stays", 1],
                          ["HPEXPIRE", "shared", 1, "FIELDS", 1, "theirs"], ["EXEC"]])
        catch_up(primary, replica)
        run_all(replica, [
            ["MULTI"], ["HSETEX", "shared", "PX", 50, "FIELDS", 1, "ours", 1],
            ["HSET", "own", "a", 1, "b", 1], ["HPEXPIRE", "own", 50, "FIELDS", 1, "a"],
            ["HGETEX", "own", "PX", 60, "FIELDS", 1, "b"], ["COPY", "own", "copy"],
            ["HSETEX", "saved", "PX", 50, "FIELDS", 1, "f", 1], ["HSET", "saved", "f", 2],
            ["EXEC"]])
        run(primary, "HSET", "shared", "later", 1)
        await_size(replica, 2)
        await_cycle(replica)
        # The last field of each of the two hashes counts as an expired key.
        expect("three fields were deleted", stat(replica, "expired_fields") == 3)
        expect("a field that was set again stays", run(replica, "HGET", "saved", "f") == b"2")
        run(replica, "REPLICAOF", "NO", "ONE")
        eventually("the primary's field was still there",
                   lambda: stat(replica, "expired_fields") == 4)


def case_own_cold_keys_expire_after_a_restart(binary, _folder):
    with peer(REDIS_SERVER, *DEBUG) as primary:
        run(primary, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
        flags = logged("everysec", [*WRITABLE, "--replicaof", "127.0.0.1", primary.port])
        with ServerProcess(binary, flags) as replica:
            catch_up(primary, replica)
            run(replica, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
            run_all(replica, [["SET", number, "x" * 100, "PX", 1] for number in range(300)] +
                    [["HSETEX", "hash", "PX", 1, "FIELDS", 1, "f", 1]])
            run_all(primary, [["MULTI"], ["SET", "theirs", 1, "PX", 100], ["EXEC"]])
            catch_up(primary, replica)
            run(replica, "SAVE")
            replica.terminate()
            catch_up(primary, replica.start())
            expect("the replica has kept its data", syncs(primary)[0] == 1)
            await_size(replica, 1)
            await_cycle(replica)
            expect("the primary's key stays", run(replica, "DBSIZE") == 1)
            eventually("the file goes with the last record",
                       lambda: "replica-expiries" not in os.listdir(replica.folder))


def case_limits_of_clients_do_not_bind_the_primary(binary, _folder):
    flags = ["--client-query-buffer-limit", "1mb", "--proto-max-bulk-len", "1mb"]
    with peer(REDIS_SERVER) as primary, ServerProcess(binary, flags) as replica:
        follow(replica, primary)
        run_all(primary, [
            ["EVAL", "for i = 1, 30 do redis.call('set', i, string.rep('x', 100000)) end", 0],
            ["SET", "long", "x" * 3_000_000], ["APPEND", "long", "y"],
            ["SETRANGE", "range", 2_000_000, "z"], ["SETBIT", "bits", 16_000_000, 1]])
        catch_up(primary, replica)
        expect("all has arrived", run(replica, "DBSIZE") == 33 and
               run(replica, "STRLEN", "long") == 3_000_001 and syncs(primary) == (1, 0))


def case_stream_is_counted_and_monitored(binary, _folder):
    with peer(REDIS_SERVER, "--repl-ping-replica-period", 3600) as primary, \
            ServerProcess(binary) as replica:
        run(primary, "SET", "loaded", 1)
        follow(replica, primary)
        expect("the RDB file is not counted", "cmdstat_set" not in info(replica, "commandstats"))
        before = stat(replica, "total_commands_processed")
        with replica.connect() as monitor:
            monitor.must("MONITOR")
            run_all(primary, [["SET", "a", 1], ["SELECT", 3], ["MULTI"], ["INCR", "n"],
                              ["RPUSH", "l", "x"], ["EXEC"], ["PUBLISH", "c", "m"]])
            lines = []
            while not lines or "PUBLISH" not in lines[-1]:
                line = parse(monitor.read_reply()).split(" ", 1)[1]
                if '"ping"' not in line.lower():
                    lines.append(line)
        expect("MONITOR shows %s" % lines, lines == [
            "[%d 127.0.0.1:%d] %s" % (database, primary.port, words) for database, words in (
                (0, '"SET" "a" "1"'), (3, '"SELECT" "3"'), (3, '"MULTI"'), (3, '"INCR" "n"'),
                (3, '"RPUSH" "l" "x"'), (3, '"EXEC"'), (3, '"PUBLISH" "c" "m"'))])
        counts = info(replica, "commandstats")
        for name in ("set", "select", "multi", "incr", "rpush", "exec", "publish"):
            expect("%s is counted once" % name, counts["cmdstat_" + name].startswith("calls=1,"))
        expect("the total grows", stat(replica, "total_commands_processed") >= before + 7)


def case_value_larger_than_memory_is_restored(binary, _folder):
    with peer(REDIS_SERVER) as source, ServerProcess(binary, ["--maxmemory", "4mb"]) as target:
        run_all(source, [["RPUSH", "list", os.urandom(1000)] for _ in range(6000)] +
                [["SET", "string", os.urandom(6_000_000)], ["SET", "small", 1]])
        # A write that follows such a request may be refused until its memory has been freed.
        for key in ("list", "small", "string"):
            migrate = ["MIGRATE", "127.0.0.1", target.port, key, 0, 60_000, "COPY"]
            eventually(key + " is accepted", lambda words=migrate: attempt(source, *words) == "OK")
        for command in (["LLEN", "list"], ["LINDEX", "list", 3000], ["GET", "small"],
                        ["GETRANGE", "string", -100, -1]):
            expect("%s agrees" % command, run(target, *command) == run(source, *command))
        eventually("the values leave memory", lambda: stat(target, "used_memory") < 5 << 20)
        run(target, "CONFIG", "SET", "maxmemory-policy", "noeviction")
        refusal = attempt(target, "RESTORE", "second", 0, run(source, "DUMP", "list"))
        expect("a value that cannot be spilled is refused", str(refusal).startswith("OOM"))


def case_histogram_covers_only_tracked_calls(binary, _folder):
    port = free_port()
    flags = ["--metrics-port", port, "--latency-tracking", "no", *DEBUG]
    with ServerProcess(binary, flags) as server:
        run(server, "DEBUG", "SLEEP", 0.2)
        run(server, "CONFIG", "SET", "latency-tracking", "yes")
        run(server, "DEBUG", "SLEEP", 0)
        total_us = int(info(server, "commandstats")["cmdstat_debug"].split(",")[1].split("=")[1])
        lines = metrics_client.get(port, "/metrics").text.splitlines()
        sums = [float(line.split()[-1]) for line in lines if "_sum{" in line and '"debug"' in line]
        expect("the sum %s leaves out the first call" % sums,
               len(sums) == 1 and 0 < sums[0] < total_us / 1e6 - 0.15)


def case_only_max_disk_takes_terabytes(binary, _folder):
    with ServerProcess(binary, ["--max-disk", "1tb"]) as server:
        expect("the option", run(server, "CONFIG", "GET", "max-disk")[1] == b"%d" % 2**40)
        for text, size in (("2T", 2 * 10**12), ("1.5TB", 3 * 2**39), ("3TiB", 3 * 2**40)):
            run(server, "CONFIG", "SET", "max-disk", text)
            expect(text, run(server, "CONFIG", "GET", "max-disk")[1] == b"%d" % size)
        for name, text in (("max-disk", "tb"), ("max-disk", "99999999tb"), ("maxmemory", "1tb"),
                           ("repl-backlog-size", "1t"),
                           ("client-output-buffer-limit", "normal 1tb 0 0")):
            expect("%s %s is refused" % (name, text),
                   isinstance(attempt(server, "CONFIG", "SET", name, text), ReplyError))


def case_max_disk_without_a_unit_is_refused(binary, _folder):
    with ServerProcess(binary, ["--max-disk", "1m"]) as server:
        for text in (1, 20, "500k", 999_999):
            reply = attempt(server, "CONFIG", "SET", "max-disk", text)
            expect("%s is refused: %s" % (text, reply), "without a unit" in reply)
        expect("the limit stays", run(server, "CONFIG", "GET", "max-disk")[1] == b"1000000")


def case_backup_without_a_link_needs_stale(binary, folder):
    current, old = os.path.join(folder, "current"), os.path.join(folder, "old")
    with ServerProcess(binary) as replica:
        with peer(REDIS_SERVER) as primary:
            run(primary, "SET", "key", 1)
            follow(replica, primary)
            run(replica, "BACKUP", "TO", current)
        eventually("the link is down", lambda: info(replica)["master_link_status"] == "down")
        for more in ((), ("PARTIAL",)):
            reply = attempt(replica, "BACKUP", "TO", old, *more)
            expect("it is refused: " + reply, reply.startswith("NOMASTERLINK") and "STALE" in reply)
        expect("nothing was written", not os.path.exists(old))
        run(replica, "BACKUP", "TO", old, "STALE")
        run(replica, "BACKUP", "TO", old + "-partial", "STALE", "PARTIAL")
        run(replica, "REPLICAOF", "NO", "ONE")
        run(replica, "BACKUP", "TO", current)
    with ServerProcess(binary, folder=old) as restored:
        expect("the old backup has the data", run(restored, "GET", "key") == b"1")


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
