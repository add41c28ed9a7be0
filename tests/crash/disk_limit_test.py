#!/usr/bin/env python3
"""A store with max-disk stays near it, and slows writers down instead of refusing them while it can
make room. Every case writes more than the limit as fast as the server accepts it.

  disk_limit_test.py --only long_values      one case
"""

import contextlib
import os
import sys

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.faulty_disk import faulty_disk_wrapper
from harness.server_clock import let_run
from harness.server_process import ServerProcess
from saving import save

MEGABYTE = 1 << 20
LIMIT = 32 * MEGABYTE
DROPS = ["--max-disk-policy", "drop-coldest"]


def start(binary, folder, flags, limit=LIMIT):
    return ServerProcess(binary, ["--maxmemory", "10mb", "--max-disk", str(limit)] + flags,
                         folder=folder)


def field(client, name):
    return int(client.info("tiering", "stats", "persistence")[name])


def write(client, command, size, total, first=0):
    """Sends command(n) until `total` bytes are written. Returns the number of refusals."""
    batch = max(1, 200_000 // size)
    refused = 0
    for at in range(first, first + total // size, batch):
        replies = client.pipeline([command(n) for n in range(at, at + batch)])
        refused += sum(reply.startswith(b"-") for reply in replies)
        taken = field(client, "disk_bytes")
        limit = int(client.must("CONFIG", "GET", "max-disk")[1])
        expect("%d bytes on disk with max-disk %d" % (taken, limit), taken < 2 * limit)
    return refused


def new_string(n):
    return ("SET", "key%d" % n, os.urandom(8000))


def cache(binary, folder, command, size, flags=()):
    with start(binary, folder, DROPS + list(flags)) as server, server.connect() as client:
        expect("no write is refused", write(client, command, size, 3 * LIMIT // 2) == 0)
        expect("keys were dropped", field(client, "evicted_keys") > 0)
        expect("the cache stays filled", client.must("DBSIZE") * size > 0.4 * LIMIT)


def case_long_values(binary, folder):
    cache(binary, folder, lambda n: ("SET", "key%d" % n, os.urandom(150_000)), 150_000)


def case_hashes_without_a_log(binary, folder):
    def command(n):
        return ("HSET", "key%d" % n, *[word for i in range(90) for word in (i, os.urandom(1000))])
    cache(binary, folder, command, 90_000, ["--appendonly", "no"])


def case_restart(binary, folder):
    with start(binary, folder, DROPS) as server:
        with server.connect() as client:
            expect("no write is refused", write(client, new_string, 8000, LIMIT) == 0)
        server.kill()
        server.start()
        with server.connect() as client:
            expect("no write is refused after the restart",
                   write(client, new_string, 8000, LIMIT // 2, first=1_000_000) == 0)
            expect("the cache stays filled", client.must("DBSIZE") * 8000 > 0.4 * LIMIT)


def case_large_strings(binary, folder):
    cache(binary, folder, lambda n: ("SET", "key%d" % n, os.urandom(1_100_000)), 1_100_000)


def case_overwritten_large_strings_cost_no_key(binary, folder):
    with start(binary, folder, DROPS) as server, server.connect(timeout_s=PATIENCE_S) as client:
        refused = write(client, lambda n: ("SET", n * 7 % 12, os.urandom(1_300_000)), 1_300_000,
                        3 * LIMIT)
        expect("no write is refused", refused == 0)
        expect("every key is kept", field(client, "evicted_keys") == 0)


def case_a_pause_costs_no_keys(binary, folder):
    """The pause begins while a step is due, because the limit has just been lowered a little."""
    with start(binary, folder, DROPS) as server, server.connect(timeout_s=PATIENCE_S) as client:
        write(client, new_string, 8000, LIMIT)
        client.pipeline([("CLIENT", "PAUSE", 600_000, "WRITE"),
                         ("CONFIG", "SET", "max-disk", LIMIT * 9 // 10)])
        let_run(server, 0.5)
        keys = client.must("DBSIZE")
        client.must("COMPACT")
        expect("no key is deleted during the pause", client.must("DBSIZE") == keys)
        client.must("CLIENT", "UNPAUSE")
        expect("no write is refused", write(client, new_string, 8000, LIMIT // 8, 1_000_000) == 0)
        expect("the cache stays full", client.must("DBSIZE") * 8000 > 0.68 * LIMIT * 9 // 10)


def case_lowered_limit(binary, folder):
    with start(binary, folder, DROPS, limit=8 * LIMIT) as server, server.connect() as client:
        write(client, new_string, 8000, 3 * LIMIT // 2)
        client.must("CONFIG", "SET", "max-disk", LIMIT)
        eventually("the data fits", lambda: 0 < field(client, "disk_bytes") <= LIMIT
                   and field(client, "evicted_keys") > 0, 180)
        client.must("SET", "key", "value")
        expect("the cache stays filled", client.must("DBSIZE") * 8000 > 0.4 * LIMIT)


def overwrite(binary, folder, flags):
    keys = LIMIT // 2 // 8000
    with start(binary, folder, flags) as server, server.connect() as client:
        expect("no write is refused",
               write(client, lambda n: new_string(n % keys), 8000, 5 * LIMIT // 4) == 0)
        expect("every key is kept", client.must("DBSIZE") == keys)


def case_overwrites_drop_nothing(binary, folder):
    overwrite(binary, folder, DROPS)


def case_overwrites_are_not_refused(binary, folder):
    overwrite(binary, folder, [])


@contextlib.contextmanager
def failing_compaction(binary, folder, fault):
    """The live data fits the limit, but the files do so only after a compaction."""
    link = os.path.join(folder, "fault")
    wrapper = faulty_disk_wrapper(link)
    with ServerProcess(binary, ["--maxmemory", "200mb"], wrapper=wrapper) as server:
        with server.connect(timeout_s=PATIENCE_S) as client:
            # An idle server would compact by itself if a larger share of its keys was overwritten.
            client.pipeline([("SET", "small%d" % n, n) for n in range(20_000)])
            values = [("SET", n, os.urandom(3000)) for n in range(1500)]
            client.pipeline(values)
            client.must("COMPACT")
            client.pipeline(values)
            save(client)
            os.symlink(fault, link)
            client.must("CONFIG", "SET", "max-disk", 7 * MEGABYTE)
            yield server, client, link


def case_a_compaction_lacks_room_once(binary, folder):
    with failing_compaction(binary, folder, "one-compaction") as (_, client, link):
        def writes_until_compacted():
            client.must("SET", "a", "b")
            return field(client, "compactions") > 1
        eventually("the compaction is repeated", writes_until_compacted, PATIENCE_S)
        expect("a compaction has failed", not os.path.islink(link))


def case_all_compactions_lack_room(binary, folder):
    with failing_compaction(binary, folder, "compactions") as (server, client, link):
        eventually("the server gives up", lambda: "Could not free disk space" in server.output(),
                   PATIENCE_S)
        expect("writes are refused",
               client.pipeline([("SET", "a", "b")])[0].startswith(b"-MAXDISK"))
        os.unlink(link)
        eventually("writes resume", lambda: client.command("SET", "a", "b") == "OK", PATIENCE_S)


def case_refusal(binary, folder):
    with start(binary, folder, []) as server, server.connect() as client:
        expect("writes are refused", write(client, new_string, 8000, 3 * LIMIT // 2) > 0)
        expect("the limit was used", client.must("DBSIZE") * 8000 > 0.7 * LIMIT)
        client.must("FLUSHALL")
        eventually("writes are accepted again", lambda: client.command("SET", "a", "b") == "OK", 70)


def case_keys_that_turn_cold_later(binary, folder):
    """Nothing can be dropped at first, because all keys are in memory."""
    with start(binary, folder, DROPS + ["--maxmemory", "64mb"]) as server:
        with server.connect() as client:
            client.pipeline([new_string(n) for n in range(1500)])
            save(client)
            client.must("CONFIG", "SET", "max-disk", 6 * MEGABYTE)
            eventually("writes are refused", lambda: client.command("SET", "a", "b") != "OK", 60)
            let_run(server, 2.5)  # A second pass finds nothing either, and must not be the last.
            client.must("CONFIG", "SET", "maxmemory", "3mb")
            eventually("writes go on", lambda: client.command("SET", "a", "b") == "OK", 60)


def case_a_replica_leaves_the_deletions_to_its_primary(binary, folder):
    with ServerProcess(binary, []) as primary, primary.connect() as writer:
        writer.pipeline([new_string(n) for n in range(1500)])
        flags = DROPS + ["--replicaof", "127.0.0.1", str(primary.port)]
        with start(binary, folder, flags, 0) as replica, replica.connect(timeout_s=60) as client:
            eventually("the replica has all keys", lambda: client.command("DBSIZE") == 1500)
            client.must("CONFIG", "SET", "max-disk", 8 * MEGABYTE)
            for _ in range(2):
                client.must("COMPACT")
            expect("the replica keeps all keys", client.must("DBSIZE") == 1500)
            writer.pipeline([new_string(1500), ("DEL", "key0", "key1")])
            eventually("the limit does not stop it", lambda: client.must("DBSIZE") == 1499, 60)
            client.must("CONFIG", "SET", "replica-ignore-maxmemory", "no")
            eventually("it drops keys on request", lambda: client.must("DBSIZE") < 1499)


def case_log_without_a_tier(binary, folder):
    with start(binary, folder, ["--eviction-action", "drop"], limit=4 * MEGABYTE) as server:
        with server.connect() as client:
            for n in range(1000):
                client.command(*new_string(n % 10))
            eventually("the log is rewritten", lambda: field(client, "aof_rewrites") > 0
                       and client.command("SET", "a", "b") == "OK")


def case_log_of_a_cache_near_the_limit(binary, folder):
    """The data takes more than half of max-disk, so the log can never double."""
    flags = ["--eviction-action", "drop", "--maxmemory-policy", "allkeys-lru"]
    with start(binary, folder, flags, limit=13 * MEGABYTE) as server, server.connect() as client:
        for n in range(2500):
            client.command(*new_string(n))
        eventually("writes go on", lambda: field(client, "aof_rewrites") > 0
                   and client.command("SET", "a", "b") == "OK")


def case_peak(binary, folder):
    """Much of the data is only in memory, so each snapshot writes much at once."""
    limit, value = 100 * MEGABYTE, os.urandom(MEGABYTE)
    with start(binary, folder, DROPS + ["--maxmemory", "40mb"], limit) as server:
        with server.connect(timeout_s=60) as client:
            for first in range(0, 24_000, 200):
                client.pipeline([("SET", n, value[n * 37:n * 37 + 8000])
                                 for n in range(first, first + 200)])
                taken = field(client, "disk_bytes")
                expect("%d bytes on disk" % taken, taken <= 1.1 * limit)


def case_compact(binary, folder):
    with start(binary, folder, ["--history-keep", 0], limit=0) as server, \
            server.connect(timeout_s=60) as client:
        def files():
            stats = [os.lstat(os.path.join(where, name)) for where, _, names in os.walk(folder)
                     for name in names if name.endswith(".sst") and "checkpoint" in where]
            return sum({stat.st_ino: stat.st_size for stat in stats}.values())
        client.pipeline([("SET", "small%d" % n, n) for n in range(20_000)])
        client.pipeline([new_string(n) for n in range(1000)])
        client.pipeline([("RPUSH", "list", os.urandom(4000)) for _ in range(1000)])
        client.must("COMPACT")
        expect("the data is on disk", files() > 11 * MEGABYTE)
        client.pipeline([("DEL", "key%d" % n) for n in range(1, 1000)] + [("LPOP", "list", 990)])
        client.must("COMPACT")
        expect("%d bytes are left" % files(), files() < 2 * MEGABYTE)
        expect("both are counted", field(client, "compactions") == 2)
        expect("the rest is kept", client.must("DBSIZE") == 20_002)


def case_the_log_is_turned_off_during_a_snapshot(binary, folder):
    """That cancels the snapshot, which is then repeated for the command that waits for it."""
    with ServerProcess(binary, [], folder=folder) as server:
        with server.connect(timeout_s=PATIENCE_S) as client, server.connect() as other:
            def is_cancelled(command):
                client.must("CONFIG", "SET", "appendonly", "yes")
                save(client)
                client.pipeline([new_string(n) for n in range(2000)])
                earlier = server.output(MEGABYTE).count("saving cancelled")
                client.send(command)
                other.command("INFO")
                other.must("CONFIG", "SET", "appendonly", "no")
                reply = client.read_reply()
                expect("%r is answered %r" % (command, reply),
                       reply == b"+OK\r\n" or b"in progress" in reply)
                return server.output(MEGABYTE).count("saving cancelled") > earlier
            for command in b"COMPACT\r\n", b"SAVE\r\n":
                eventually("a snapshot is cancelled", lambda: is_cancelled(command), PATIENCE_S)


def main():
    return run_suite(__doc__, cases_in(globals()))


if __name__ == "__main__":
    sys.exit(main())
