#!/usr/bin/env python3
"""A server at its memory limit stays up, answers writers, and keeps near the limit.

    python3 tests/crash/memory_limit_test.py [--server PATH] [--only NAME]

Each case meets the limit in another way: by evicting large collections, by changing or reading cold
keys in pipelines, transactions and scripts, and by importing more than memory holds. Others check
the formula for the resident size while the sizes of values change. The cases judge bytes and
replies, not times. $HOLDFAST_DRIFT_MB sets the `maxmemory` of those cases.
"""

import contextlib
import os
import random
import sys

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.resp import encode, parse
from harness.server_process import ServerProcess

MB = 1 << 20
LIMIT = 8 * MB
LIMITED = ["--maxmemory", LIMIT]
# The leeway of running pipelines, the values in use and the clients' buffers fit into this.
MOST_USED = LIMIT + 4 * MB
VALUE = random.Random(1).randbytes(40000)
COLD_KEYS = 1000
DRIFT_LIMIT = int(os.environ.get("HOLDFAST_DRIFT_MB", "64")) * MB
POPULATES = ["--enable-debug-command", "yes"]
NO_FILES = ["--appendonly", "no", "--save", ""]
# It sets 500 keys, of which every tenth gets the TTL ARGV[4] and the others ARGV[3], unless 0.
SET_BATCH = """local value = string.rep('x', ARGV[1])
for n = ARGV[2], ARGV[2] + 499 do
  local key, ttl = ARGV[1] .. ':' .. n, n % 10 == 0 and ARGV[4] or ARGV[3]
  redis.call('SET', key, value)
  if ttl ~= '0' then redis.call('EXPIRE', key, ttl) end
end"""


def figure(client, name):
    return int(client.info("everything")[name])


def run_all(client, commands, batch=100):
    """Returns the replies, none of which may be an error, and the highest used_memory seen."""
    replies, peak = [], 0
    for first in range(0, len(commands), batch):
        for raw in client.pipeline(commands[first:first + batch]):
            expect("%s is answered %r" % (commands[first][0], raw[:200]), raw[:1] != b"-")
            replies.append(parse(raw))
        peak = max(peak, figure(client, "used_memory"))
    return replies, peak


def expect_near_limit(what, used):
    expect("%s took used_memory to %.1f MB" % (what, used / MB), used <= MOST_USED)


def with_cold_keys(start, *flags):
    """Starts a server whose keys k0, k1 and so on are all cold, and five times its memory."""
    server = start("--warmup", "no")
    with server.connect() as client:
        run_all(client, [["SET", "k%d" % n, VALUE] for n in range(COLD_KEYS)])
    server.terminate()
    return start("--warmup", "no", *LIMITED, *flags)


def case_dropping_collections(start):
    words = {"HSET": lambda n: [n, b"%0100d" % n], "RPUSH": lambda n: [b"%0100d" % n],
             "SADD": lambda n: [b"%0100d" % n], "ZADD": lambda n: [n, b"%0100d" % n]}
    for policy, log in (("allkeys-lru", "yes"), ("allkeys-s3fifo", "no"),
                        ("allkeys-adaptive", "no")):
        server = start("--eviction-action", "drop", "--maxmemory-policy", policy, "--save", "",
                       "--appendonly", log, *LIMITED)
        with server.connect() as client:
            for command, item in words.items():
                items = [word for n in range(2000) for word in item(n)]
                _, peak = run_all(
                    client, [[command, "%s%d" % (command, n), *items] for n in range(50)], 2)
                expect_near_limit(command, peak)
            expect("collections are evicted", figure(client, "evicted_keys") > 100)
        server.kill()


def case_blocked_readers(start):
    server = with_cold_keys(start)
    reads = [[["GET", "k%d" % (60 * worker + n)] for n in range(60)] for worker in range(8)]
    reads.append([["MGET"] + ["k%d" % n for n in range(500, 1000)]])
    workers = [server.connect() for _ in reads]
    for worker, commands in zip(workers, reads):
        worker.send(b"".join(encode(*words) for words in commands + [["BLPOP", "jobs", 0]]))
        for _ in commands:
            expect("the value is right", VALUE in worker.read_reply())
    with server.connect() as client:
        eventually("memory comes down", lambda: figure(client, "used_memory") <= MOST_USED)
        expect("the push is answered", client.must("RPUSH", "jobs", *range(9)) == 9)
    for worker in workers:
        expect("each worker gets a job", parse(worker.read_reply())[0] == b"jobs")


def case_changing_cold_keys(start):
    server = with_cold_keys(start)
    keys = ["k%d" % n for n in range(COLD_KEYS)]
    pipelines = {
        "EXPIRE": [["EXPIRE", key, 9999] for key in keys],
        "a read and PERSIST": [[name, key] for key in keys for name in ("STRLEN", "PERSIST")],
        "GETRANGE and EXPIRE": [words for key in keys
                                for words in (["GETRANGE", key, 0, 0], ["EXPIRE", key, 9999])],
        "RENAME": [["RENAME", key, "r" + key] for key in keys]}
    with server.connect() as client:
        for what, commands in pipelines.items():
            expect_near_limit(what, run_all(client, commands, 500)[1])
        expect("the value is kept", client.must("GET", "rk7") == VALUE)


def case_long_transaction(start):
    with with_cold_keys(start).connect() as client:
        commands = [["MULTI"], *(["EXPIRE", "k%d" % n, 9999] for n in range(COLD_KEYS)), ["EXEC"]]
        replies, peak = run_all(client, commands, len(commands))
        expect("every key gets its TTL", replies[-1] == [1] * COLD_KEYS)
        expect_near_limit("the transaction", peak)
        reads = figure(client, "cold_reads")
        expect("%d reads for %d keys" % (reads, COLD_KEYS), reads < 2.5 * COLD_KEYS)


def case_long_script(start):
    script = "for n = 0, %d do redis.call('EXPIRE', 'k' .. n, 9999) end" % (COLD_KEYS - 1)
    with with_cold_keys(start).connect() as client:
        expect_near_limit("the script", run_all(client, [["EVAL", script, 0]])[1])
        expect("the last key has its TTL", client.must("TTL", "k%d" % (COLD_KEYS - 1)) > 0)


def case_reading_unevictable_keys(start):
    with with_cold_keys(start).connect() as client:
        for policy, action in (("noeviction", "spill"), ("volatile-lru", "spill"),
                               ("noeviction", "drop")):
            client.must("CONFIG", "SET", "maxmemory-policy", policy, "eviction-action", action)
            replies, peak = run_all(client, [["GETRANGE", "k%d" % n, 0, 9] for n in range(1000)])
            expect("the values are right", set(replies) == {VALUE[:10]})
            expect_near_limit("reading under " + policy, peak)


def case_reading_renamed_long_values(start):
    """A renamed key is dirty, so its value cannot leave memory at once after it was read."""
    server = start("--warmup", "no")
    with server.connect() as client:
        run_all(client, [["SET", "k%d" % n, VALUE * 10] for n in range(160)], 10)
    server.terminate()
    with start("--warmup", "no", *LIMITED).connect() as client:
        for policy, numbers in (("noeviction", range(80)), ("allkeys-lru", range(80, 160))):
            client.must("CONFIG", "SET", "maxmemory-policy", policy)
            run_all(client, [["RENAME", "k%d" % n, "r%d" % n] for n in numbers])
            _, peak = run_all(client, [["GETRANGE", "r%d" % n, 0, 0] for n in numbers])
            expect_near_limit("reading under " + policy, peak)


def case_changing_unevictable_keys(start):
    with with_cold_keys(start, "--maxmemory-policy", "volatile-lru").connect() as client:
        for first in range(0, COLD_KEYS, 50):
            keys = ["k%d" % n for n in range(first, first + 50)]
            changes = [words for key in keys for words in (["EXPIRE", key, 99], ["PERSIST", key])]
            # A full server refuses to queue commands, so only the memory is judged.
            client.pipeline([["MULTI"], *changes, ["EXEC"]])
            client.pipeline(changes)
        eventually("memory comes down", lambda: figure(client, "used_memory") <= MOST_USED)


def case_moving_unevictable_keys(start):
    with with_cold_keys(start, "--maxmemory-policy", "noeviction").connect() as client:
        _, peak = run_all(client, [["MOVE", "k%d" % n, 1] for n in range(COLD_KEYS)])
        expect_near_limit("MOVE", peak)
        client.must("SELECT", 1)
        expect("the value is kept", client.must("GET", "k999") == VALUE)


def case_moving_unevictable_keys_during_a_snapshot(start):
    """A changed key cannot return to the tier while a snapshot writes the many other ones."""
    with with_cold_keys(start, "--maxmemory-policy", "noeviction", *POPULATES).connect() as client:
        client.must("DEBUG", "POPULATE", 60000)
        client.command("BGSAVE")
        _, peak = run_all(client, [["MOVE", "k%d" % n, 1] for n in range(COLD_KEYS)], 50)
        expect_near_limit("MOVE", peak)


def case_deleting_from_a_full_store(start):
    """Memory stays far above the limit, but deletes do not wait for each other's writes."""
    with with_cold_keys(start, "--maxmemory-policy", "noeviction").connect() as client:
        client.must("SETRANGE", "large", 2 * LIMIT, "x")
        before = figure(client, "cold_landings")
        for n in range(COLD_KEYS):
            client.must("DEL", "k%d" % n)
        landings = figure(client, "cold_landings") - before
        expect("the deletes took %d batches" % landings, landings < COLD_KEYS / 2)


def written_bytes(server):
    with open("/proc/%d/io" % server.pid) as figures:
        return int(figures.read().split("wchar:")[1].split()[0])


def case_importing_large_values(start):
    """A list and a hash of twice the memory each are filled between small keys."""
    draw = random.Random(2)
    path = os.path.join(start.folder, "source.aof")
    with open(path, "wb") as log:
        for command in ("RPUSH", "HSET"):
            for n in range(500):
                log.write(encode(command, command, *(draw.randbytes(1000) for _ in range(32))))
                log.write(encode("SET", "%s%d" % (command, n), n))
        for n in range(20000):
            log.write(encode("SET", "small%d" % n, draw.randbytes(200)))
    server = start("--import", path, *LIMITED)
    written = written_bytes(server)
    expect("the import wrote %d MB" % (written // MB), written < 6 * os.path.getsize(path))
    with server.connect() as client:
        expect("all is there", [client.must("LLEN", "RPUSH"), client.must("HLEN", "HSET"),
                                client.must("DBSIZE")] == [16000, 8000, 21002])
        eventually("memory comes down", lambda: figure(client, "used_memory") <= MOST_USED)
    expect("no key is too large", "too large to stay in memory" not in server.output())


def case_evictions_are_saved(start):
    """Without a log, a key that was evicted and then deleted must not return after a clean stop."""
    flags = ["--eviction-action", "drop", "--appendonly", "no", "--maxmemory-policy", "allkeys-lru"]
    keys = ["k%d" % n for n in range(400)]
    server = start(*flags)
    with server.connect() as client:
        run_all(client, [["SET", key, VALUE] for key in keys])
        client.must("SAVE")
        client.must("CONFIG", "SET", "maxmemory", LIMIT)
        eventually("keys are evicted", lambda: client.must("DBSIZE") < 250)
        gone = [key for key in keys if not client.must("EXISTS", key)]
        expect("nothing is left to delete", client.must("DEL", *gone) == 0)
    server.terminate()
    with start(*flags).connect() as client:
        expect("deleted keys stay away", client.must("EXISTS", *gone) == 0)


def case_replaying_large_values(start):
    """A replay reads each value about once, although the log changes them in turn."""
    flags = ["--max-replay-time", 3600000, "--warmup", "no"]
    server = start(*flags)
    fields = [word for n in range(50) for word in (n, VALUE)]
    with server.connect() as client:
        run_all(client, [["HSET", "h%d" % n, *fields] for n in range(10)], 1)
        client.must("SAVE")
        run_all(client, [["HINCRBY", "h%d" % (n % 10), "count", 1] for n in range(200)])
    server.kill()
    with start(*flags, *LIMITED).connect() as client:
        reads = figure(client, "cold_long_values_read")
        expect("the replay read %d values" % reads, reads <= 30)
        expect("no change is lost", client.must("HGET", "h9", "count") == b"20")


def case_lowering_the_limit(start):
    """Shards with little in them must be counted too when a limit is set."""
    server = start("--eviction-action", "drop", "--maxmemory-policy", "allkeys-lru")
    with server.connect() as client:
        run_all(client, [["SET", "k%d" % n, VALUE] for n in range(300)])
        client.must("CONFIG", "SET", "maxmemory", LIMIT)
        eventually("memory comes down", lambda: figure(client, "used_memory") <= 1.02 * LIMIT)


def case_writing_many_tables(start):
    """RocksDB's manifest is in memory, and records the first and last key of each new table."""
    server = start(*LIMITED)
    with server.connect() as client:
        for number in range(150):
            client.must("SET", VALUE[:8000], number)
            client.must("SAVE")
        used = figure(client, "cold_memory_bytes")
        expect("the cold tier takes %d bytes" % used, used <= LIMIT // 16)


def case_importing_small_keys(start):
    """Each batch of cold writes is a file to compact, so batches must not be tiny."""
    path = os.path.join(start.folder, "source.rdb")
    with open(path, "wb") as dump:
        keys = b"".join(b"\x00\x0akey:%06d\x0cvalue:%06d" % (n, n) for n in range(300000))
        dump.write(b"REDIS0009\xfe\x00" + keys + b"\xff" + bytes(8))
    with start("--import", path, "--maxmemory", "16mb").connect() as client:
        expect("all is there", client.must("DBSIZE") == 300000)
        landings = figure(client, "cold_landings")
        expect("the import took %d batches" % landings, landings < 600)


def case_volatile_ttl(start):
    server = start("--eviction-action", "drop", "--appendonly", "no", "--save", "",
                   "--maxmemory-policy", "volatile-ttl", *LIMITED)
    with server.connect() as client:
        for name, count, seconds in (("day", 3500, 86400), ("short", 30000, 600)):
            run_all(client, [["SET", "%s%d" % (name, n), VALUE[:1000], "EX", seconds]
                             for n in range(count)], 200)
        kept = client.must("EXISTS", *("day%d" % n for n in range(3500)))
        expect("%d of 3500 long-lived keys are left" % kept, kept >= 3450)


def defragments(client):
    """A server that is built with a sanitizer has another allocator, and moves nothing."""
    return b"mem_allocator:jemalloc" in client.must("INFO", "memory")


def expect_resident_size(server, client, limit):
    """This is the formula of docs/eviction.md."""
    if not defragments(client):
        return
    peak = server.peak_rss_bytes()
    expect("the process took %d MB with maxmemory %d MB" % (peak // MB, limit // MB),
           peak <= limit + limit // 8 + 64 * MB)


def drift(server, ttls=(0, 0)):
    """Fills the memory with ever larger values, while every tenth key stays in use."""
    touches = []
    with server.connect() as client:
        for size in (800, 1700, 3400):
            batches = DRIFT_LIMIT // size // 500
            for batch in range(batches):
                first = batch * 500
                touches.append(["TOUCH", *("%d:%d" % (size, first + n) for n in range(0, 500, 10))])
                client.must("EVAL", SET_BATCH, 0, size, first, *ttls)
                client.pipeline(touches if batch % (batches // 3) == 0 else touches[-1:] * 2)
        moved = figure(client, "active_defrag_key_hits")
        expect("%d keys were moved" % moved, (moved > 0) == defragments(client))
        expect_resident_size(server, client, DRIFT_LIMIT)
        return client.must("MGET", *touches[0][1:])


def case_growing_values_that_spill(start):
    kept = drift(start("--maxmemory", DRIFT_LIMIT, *NO_FILES))
    expect("the values are kept", set(kept) == {b"x" * 800})


def case_growing_values_that_are_dropped(start):
    server = start("--maxmemory", DRIFT_LIMIT, "--eviction-action", "drop", "--maxmemory-policy",
                   "volatile-ttl", *NO_FILES)
    kept = drift(server, (1000, 9000))
    expect("keys that expire last are kept", set(kept) - {None} == {b"x" * 800})
    with server.connect() as client:
        used = figure(client, "used_memory")
        expect("only %d MB are in use" % (used // MB), used > 0.9 * DRIFT_LIMIT)


def case_thinned_collections(start):
    """Copies of one collection are changed in turn, so their pages are mixed in the allocator."""
    fill = """local item = string.rep('x', ARGV[2])
    for n = 1, ARGV[3] do
      for copy = 0, 9 do
        if ARGV[1] == 'RPUSH' then redis.call('RPUSH', KEYS[1] .. copy, item .. n)
        elseif ARGV[1] == 'XADD' then redis.call('XADD', KEYS[1] .. copy, n, 'field', item)
        else redis.call(ARGV[1], KEYS[1] .. copy, n, item .. n) end
      end
    end"""
    server = start("--maxmemory", DRIFT_LIMIT, "--eviction-action", "drop", *NO_FILES)
    dumps = {}
    with server.connect() as client:
        for command, size, items in (("RPUSH", 1100, 200), ("HSET", 2300, 100), ("ZADD", 4700, 20),
                                     ("XADD", 9500, 20), ("RPUSH", 6800, 2)):
            names = []
            while figure(client, "used_memory") < 0.85 * DRIFT_LIMIT:
                for _ in range(1 + 20 // items):
                    names.append("%d:%d:" % (size, len(names)))
                    client.must("EVAL", fill, 1, names[-1], command, size, items)
            client.must("DEL", *(name + str(copy) for name in names for copy in range(1, 10)))
            dumps.update({name + "0": client.must("DUMP", name + "0") for name in names})
        expect_resident_size(server, client, DRIFT_LIMIT)
        expect("no collection has changed",
               all(client.must("DUMP", name) == dump for name, dump in dumps.items()))


def case_defragmenting_without_a_limit(start):
    def waste():
        return figure(client, "allocator_active") - figure(client, "allocator_allocated")
    with start("--eviction-action", "drop", *NO_FILES, *POPULATES).connect() as client:
        client.must("DEBUG", "POPULATE", 40000, "key", 700)
        client.must("DEL", *("key:%d" % n for n in range(40000) if n % 10 != 0))
        before = waste()
        expect("nothing is moved by default", figure(client, "active_defrag_hits") == 0)
        client.must("CONFIG", "SET", "activedefrag", "yes", "active-defrag-ignore-bytes", "4mb")
        if defragments(client):
            eventually("the waste of %d bytes shrinks" % before, lambda: waste() < before / 3)
        eventually("the work ends", lambda: figure(client, "active_defrag_running") == 0)
        expect("the keys are kept", client.must("STRLEN", "key:39990") == 700)


def case_values_that_the_allocator_pads(start):
    """jemalloc adds a page to each of these values, which is a quarter of their size."""
    with start("--eviction-action", "drop", *NO_FILES, *POPULATES).connect() as client:
        used, active = figure(client, "used_memory"), figure(client, "allocator_active")
        client.must("DEBUG", "POPULATE", 2000, "key", 16300)
        counted = figure(client, "used_memory") - used
        taken = figure(client, "allocator_active") - active
        expect("%d of %d bytes are counted" % (counted, taken),
               counted > 0.9 * taken or not defragments(client))


def case_tracking_many_keys(start):
    server = start("--eviction-action", "drop", "--maxmemory-policy", "allkeys-lru", *LIMITED)
    with server.connect() as client, server.connect() as reader:
        # A figure taken after the pipeline would include buffers that are released later.
        before = figure(client, "used_memory") + 100 * len(VALUE)
        run_all(client, [["SET", "k%d" % n, VALUE] for n in range(100)])
        reader.must("CLIENT", "TRACKING", "ON")
        run_all(reader, [["EXISTS", "%01000d" % n] for n in range(12000)])
        tracked = figure(client, "tracking_total_keys")
        expect("%d keys are tracked" % tracked, 500 < tracked < 1100)
        added = figure(client, "used_memory") - before
        expect("they count: %d bytes" % added, added > 1000 * tracked)
        expect("no key was evicted for them", client.must("DBSIZE") == 100)


def case_indexes_beyond_the_limit(start):
    """The filters and indexes of these keys would take most of the memory."""
    keys = 1000000
    flags = [*NO_FILES, *POPULATES, "--warmup", "no"]
    server = start(*flags)
    with server.connect(timeout_s=300) as client:
        client.must("DEBUG", "POPULATE", keys)
        client.must("SAVE")
    server.kill()
    server = start(*flags, "--compaction-rate-limit", "1kb")
    with server.connect(timeout_s=300) as client:
        eventually("the indexes are counted", lambda: figure(client, "cold_memory_bytes") > 2 * MB)
        client.must("CONFIG", "SET", "maxmemory", 3 * MB)
        eventually("the log warns", lambda: "raise maxmemory to at least" in server.output(),
                   PATIENCE_S)
        client.must("CONFIG", "SET", "compaction-rate-limit", 0)
        eventually("they are paged", lambda: figure(client, "cold_memory_bytes") < 1.5 * MB,
                   PATIENCE_S)
        client.must("CONFIG", "SET", "maxmemory", 5 * MB)  # The hash tables need 1 MB too.
        numbers = range(0, keys, 997)
        replies, _ = run_all(client, [["GET", "key:%d" % n] for n in numbers])
        expect("the values are right", replies == [b"value:%d" % n for n in numbers])
        expect("a write is accepted", client.must("APPEND", "key:7", "!") == len("value:7!"))
        expect("all keys are there", client.must("DBSIZE") == keys)


def case_buffers_displace_all_keys(start):
    server = start(*LIMITED, "--io-threads", 1)
    with server.connect() as client, contextlib.ExitStack() as others:
        while (used := figure(client, "used_memory")) < LIMIT + MB // 2:
            others.enter_context(server.connect()).send(encode("ECHO", VALUE * 5)[:-1])
            eventually("the unfinished request counts",
                       lambda before=used: figure(client, "used_memory") > before + 4 * len(VALUE))
        client.must("SET", "counter", 1)
        expect("a script writes too",
               client.must("EVAL", "return redis.call('INCR', 'counter')", 0) == 2)


def run_case(case, options, folder):
    servers = []

    def start(*flags):
        servers.append(ServerProcess(options.server, flags, folder=folder))
        return servers[-1]
    start.folder = folder
    try:
        case(start)
    finally:
        for server in servers:
            server.kill()


def main():
    return run_suite(__doc__, cases_in(globals()), run_case)


if __name__ == "__main__":
    sys.exit(main())
