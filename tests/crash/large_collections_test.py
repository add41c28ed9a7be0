#!/usr/bin/env python3
"""Collections that are far larger than maxmemory keep their contents, and memory and disk bounded.

    large_collections_test.py --only life --times 20    collections of 20 times maxmemory
    large_collections_test.py --only kills --kills 300
    large_collections_test.py --only overwriting --rounds 200

The cases judge bytes and replies, not times. redis-server gives the expected digests, writes the
dump.rdb that is imported, and loads the log that is exported.

A list, a stream and a hash of several times maxmemory stay correct and within the limit while they
are filled, replayed, copied, trimmed, backed up, exported and imported. Kills under load lose no
acknowledged write, and blocking consumers drain a backlog after a kill. The disk stays bounded,
reads write nothing, and a damaged table file gives IOERR.
"""

import concurrent.futures
import contextlib
import os
import random
import subprocess
import sys
import threading
import time

from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, Failed, eventually, expect
from harness.resp import ConnectionLost, ReplyError, parse
from harness.server_process import REDIS_SERVER, ServerProcess, aof_check
from kill9_test import Load
from large_collections import (HASH, LIST, STREAM, VALUE_BYTES, CappedStream, LongQueue, WideHash,
                               number_of, run_all, value, windows)
from ledger import Counter, Reader
from memory_limit_test import MB, figure
from table_blocks import damage_live_tables

LIMIT = 4 * MB
# The leeway of running pipelines, the values in use and the clients' buffers fit into this.
MOST_USED = LIMIT + 4 * MB
ITEMS_PER_LIMIT = LIMIT // VALUE_BYTES
# Snapshots happen only when a case asks for them, so that it knows what a restart replays.
FLAGS = ["--enable-debug-command", "yes", "--save", "", "--appendonly", "yes",
         "--appendfsync", "no", "--auto-aof-rewrite-percentage", 0, "--max-replay-time", 0,
         "--maxmemory", LIMIT]
# aof-check may need this much more memory for a large collection than for an empty data set.
MOST_TOOL_GROWTH = 32 * MB
PENDING_BYTES = 64  # This is about what an entry of one number takes when it is pending.
DELIVER = """for id = ARGV[1], ARGV[2] do redis.call('XADD', KEYS[1], id, 'n', id) end
redis.call('XREADGROUP', 'GROUP', 'workers', ARGV[3], 'STREAMS', KEYS[1], '>')"""
# A new process inherits the peak RSS of its parent, so a small parent starts the tool.
PRINT_PEAK_RSS = """import os, sys
_, status, usage = os.wait4(os.posix_spawn(sys.argv[1], sys.argv[1:], os.environ), 0)
print(usage.ru_maxrss * 1024)
sys.exit(status != 0)"""


class Fixture:
    """Owns the servers and connections of one case."""

    def __init__(self, options, folder, stack):
        self.options, self.folder, self.stack = options, folder, stack

    def path(self, *names):
        return os.path.join(self.folder, *names)

    def server(self, name="data", flags=(), binary=None):
        """Returns a server that has not started yet."""
        os.makedirs(self.path(name), exist_ok=True)
        server = ServerProcess(binary or self.options.server, flags if binary else [*FLAGS, *flags],
                               self.path(name), start=False, ready_timeout_s=PATIENCE_S)
        self.stack.callback(lambda: server.process and server.kill())
        return server

    def redis(self, name, *flags):
        return self.start(self.server(
            name, ["--enable-debug-command", "yes", "--save", "", "--rdbcompression", "no", *flags],
            REDIS_SERVER))

    def connect(self, server):
        return self.stack.enter_context(server.connect(timeout_s=PATIENCE_S))

    def start(self, server):
        return self.connect(server.start())

    def peak_rss_of_tool(self, *arguments):
        beside = os.path.join(os.path.dirname(self.options.server), "aof-check")
        tool = beside if os.path.exists(beside) else aof_check()
        expect("aof-check is built", tool)
        done = subprocess.run([sys.executable, "-S", "-c", PRINT_PEAK_RSS, tool, *arguments],
                              capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        expect("aof-check %s fails: %s" % (arguments, done.stdout + done.stderr),
               done.returncode == 0)
        return int(done.stdout.split()[-1])


@contextlib.contextmanager
def near_limit(server, what):
    """Samples used_memory while the block runs, which may include the start of the server."""
    samples, done = [], threading.Event()

    def used_memory(client):
        return int(client.info("memory")["used_memory"])

    def sample():
        while not done.wait(0.005):
            # The server does not listen at first, and may not be ready to give the figure.
            with contextlib.suppress(OSError, ConnectionLost, AssertionError):
                if server.port:
                    with server.connect(timeout_s=PATIENCE_S) as client:
                        while not done.wait(0.03):
                            samples.append(used_memory(client))

    sampler = threading.Thread(target=sample, daemon=True)
    sampler.start()
    try:
        yield
    finally:
        done.set()
    sampler.join()
    with server.connect(timeout_s=PATIENCE_S) as client:
        used = max(samples + [used_memory(client)])
    expect("%s took used_memory to %.1f MB" % (what, used / MB), used <= MOST_USED)


def expect_digest(what, client, digest):
    expect("the digest differs from redis-server's after " + what,
           client.must("DEBUG", "DIGEST") == digest)


def check_and_export(fixture, *checked):
    """aof-check reads the paths and exports the data directory, all in little memory."""
    empty = fixture.server("empty")
    fixture.start(empty).must("SAVE")
    empty.kill()
    empty_rss = fixture.peak_rss_of_tool(fixture.path("empty"))
    os.mkdir(fixture.path("exported"))
    export = ["--export", fixture.path("exported", "appendonly.aof"), fixture.path("data")]
    for arguments in (*([path] for path in checked), export):
        growth = fixture.peak_rss_of_tool(*arguments) - empty_rss
        expect("aof-check %s took %d MB more than without data" % (arguments, growth // MB),
               growth <= MOST_TOOL_GROWTH * fixture.options.memory_factor)


def check_files(fixture, digest):
    """The export, the backup and redis-server's dump.rdb all hold the data."""
    sources = fixture.path("backup"), fixture.path("redis", "dump.rdb")
    check_and_export(fixture, fixture.path("data"), *sources)
    expect_digest("the export", fixture.redis("exported", "--appendonly", "yes"), digest)
    for source in sources:
        server = fixture.server("from-" + os.path.basename(source), ["--import", source])
        with near_limit(server, "importing " + source):
            expect_digest("importing " + source, fixture.start(server), digest)
        server.kill()


def whole_life(fixture, kind):
    numbers = range(int(fixture.options.times * ITEMS_PER_LIMIT))
    older, newer = numbers[:len(numbers) // 2], numbers[len(numbers) // 2:]
    redis = fixture.redis("redis")
    kind.fill(redis, "large", numbers)
    redis.must("SAVE")
    digest = redis.must("DEBUG", "DIGEST")

    server = fixture.server()
    client = fixture.start(server)
    with near_limit(server, "filling and a snapshot"):
        kind.fill(client, "large", older)
        client.must("SAVE")
        kind.fill(client, "large", newer)
    server.kill()
    with near_limit(server, "the replay"):
        client = fixture.start(server)
    with near_limit(server, "the digest and the backup"):
        expect_digest("the replay", client, digest)
        client.must("BACKUP", "TO", fixture.path("backup"))
    check_files(fixture, digest)
    with near_limit(server, "copying, renaming and trimming"):
        run_all(client, [["COPY", "large", "copy"], ["RENAME", "large", "renamed"]])
        kind.trim(client, "renamed", older, newer)
        client.must("SAVE")
    with near_limit(server, "reading and deleting"):
        kind.check(client, "renamed", newer)
        client.must("DEL", "renamed")
        client.must("SAVE")
        kind.check(client, "copy", numbers)
        client.must("DEL", "copy")
        client.must("SAVE")
    expect("no key is left", client.must("DBSIZE") == 0)


def case_life_of_a_list(fixture):
    whole_life(fixture, LIST)


def case_life_of_a_stream(fixture):
    whole_life(fixture, STREAM)


def case_life_of_a_hash(fixture):
    whole_life(fixture, HASH)


def case_pending_entries(fixture):
    """Most of this stream is its pending list, which is imported and exported with the owners."""
    count = int(fixture.options.times * LIMIT) // PENDING_BYTES
    redis = fixture.redis("redis")
    redis.must("XGROUP", "CREATE", "stream", "workers", 0, "MKSTREAM")
    for first in range(1, count, 1000):
        redis.must("EVAL", DELIVER, 1, "stream", first, first + 999, "worker:%d" % (first % 7))
    redis.must("XTRIM", "stream", "MAXLEN", count // 2)
    redis.must("SAVE")

    def summary(client):
        return client.must("XPENDING", "stream", "workers"), client.must("DEBUG", "DIGEST")

    server = fixture.server(flags=["--import", fixture.path("redis", "dump.rdb")])
    with near_limit(server, "importing pending entries"):
        client = fixture.start(server)
    expect("the import has the pending entries", summary(client) == summary(redis))
    check_and_export(fixture, fixture.path("redis", "dump.rdb"))
    expect("the export has the pending entries",
           summary(fixture.redis("exported", "--appendonly", "yes")) == summary(redis))


def case_kills(fixture):
    """Writers change and copy partly cold collections, and most kills hit a snapshot."""
    seed = fixture.options.seed
    rng = random.Random(seed)
    large = [workload(0, seed) for workload in (LongQueue, CappedStream, WideHash)]
    workloads = [*large, Counter(0, seed)]
    reader = Reader(workloads)
    server = fixture.server(flags=["--maxmemory", LIMIT // 2])
    client = fixture.start(server)
    for workload in large:
        workload.prepare(client)

    def has_swept():
        client.command("BGSAVE")
        time.sleep(0.1)
        return figure(client, "cold_pieces_swept") > 0

    partly_cold = 0
    for kill in range(fixture.options.kills):
        load = Load(server, workloads, reader)
        load.await_steps()
        if kill % 4 == 0:  # The first sweep comes a second after the start.
            eventually("the sweep runs under load", has_swept, PATIENCE_S)
        # The pauses only vary the moment of the kill.
        for pause_s in rng.choice(([0.15], [0.05, 0.05], [0.1, 0.1, 0.05])):
            time.sleep(pause_s)
            partly_cold += figure(client, "partly_cold_keys")
            client.command("BGSAVE")  # It is refused if the last snapshot is still running.
        time.sleep(rng.choice((0, 0.002, 0.01, 0.03, 0.1)))
        expect("the server ended by itself: " + server.output(), server.alive())
        server.kill()
        problems = load.join()
        client.close()
        client = fixture.start(server)
        problems += [found for worker in (*workloads, reader) for found in worker.check(client)]
        expect("seed %d, kill %d: %s" % (seed, kill, "; ".join(problems)), not problems)
    expect("some collections were partly cold", partly_cold > 0)


def await_disk(client, what, most_bytes):
    """Old pieces go after a snapshot, a sweep and a compaction, which run in the background."""
    deadline = time.monotonic() + PATIENCE_S
    while (used := figure(client, "cold_disk_bytes")) > most_bytes:
        expect("%s, the cold tier keeps %d MB instead of at most %d MB" % (
            what, used // MB, most_bytes // MB), time.monotonic() < deadline)
        client.must("SAVE")
        time.sleep(0.2)  # This pause between polls leaves time for the compaction.


def case_overwriting(fixture):
    """Each round replaces every value, so a tier that kept old pieces would grow with each."""
    client = fixture.start(fixture.server())
    keys, fields = ["hash:%d" % n for n in range(3)], range(ITEMS_PER_LIMIT // 2)
    live_bytes = len(keys) * len(fields) * VALUE_BYTES
    for turn in range(1, fixture.options.rounds + 1):
        for window in windows(fields):
            run_all(client, [["HSET", key, *(word for field in window for word in (
                field, value(turn * len(fields) + field)))] for key in keys])
        client.must("SAVE")
        if turn % 5 == 0 or turn == fixture.options.rounds:
            await_disk(client, "after %d rounds" % turn, 4 * live_bytes)
    expect("the sweep removed pieces", figure(client, "cold_pieces_swept") > 0)
    first = fixture.options.rounds * len(fields)
    for key in keys:
        HASH.check(client, key, range(first, first + len(fields)))


def case_drained_queue(fixture):
    """The queue keeps enough items to stay in pieces, so only the sweep can free the others."""
    client = fixture.start(fixture.server())
    numbers = range(int(fixture.options.times * ITEMS_PER_LIMIT))
    LIST.fill(client, "queue", numbers)
    client.must("SAVE")
    full_bytes = figure(client, "cold_disk_bytes")
    expect("the queue is on disk", full_bytes > 0.8 * len(numbers) * VALUE_BYTES)
    for window in windows(numbers[:-200]):
        expect("the items come in order",
               client.must("LPOP", "queue", len(window)) == list(map(value, window)))
    await_disk(client, "after the queue was drained", full_bytes // 4)
    LIST.check(client, "queue", numbers[-200:])


def with_cold_collections(fixture):
    """Returns a server that has just started, a client, and the numbers of the items."""
    server = fixture.server(flags=["--warmup", "no"])
    client = fixture.start(server)
    numbers = range(ITEMS_PER_LIMIT)
    for key, kind in (("list", LIST), ("stream", STREAM), ("hash", HASH)):
        kind.fill(client, key, numbers)
    client.must("SAVE")
    server.terminate()
    return server, fixture.start(server), numbers


def case_bytes_written(fixture):
    _, client, numbers = with_cold_collections(fixture)

    def written():
        client.must("DEBUG", "SPILL")
        client.must("SAVE")
        return figure(client, "cold_writes_landed_bytes")

    before = written()
    for key, kind in (("list", LIST), ("stream", STREAM), ("hash", HASH)):
        kind.check(client, key, numbers)
    expect("pages were read", figure(client, "cold_pages_read") > len(numbers))
    after_reading = written()
    expect("reading wrote %d bytes" % (after_reading - before), after_reading == before)
    client.must("HSET", "hash", 77, value(78))
    change = written() - after_reading
    expect("one HSET wrote %d bytes" % change, VALUE_BYTES <= change <= 16 << 10)


def case_damaged_table_file(fixture):
    """The checkpoint shares the damaged files, so the collections cannot be rebuilt."""
    server, client, numbers = with_cold_collections(fixture)
    client.must("DEBUG", "SPILL")
    damage_live_tables(server.pid, server.folder, 100_000, 400_000)
    reads = {"HGET": lambda n: ["HGET", "hash", n], "LINDEX": lambda n: ["LINDEX", "list", n],
             "XRANGE": lambda n: ["XRANGE", "stream", n, n]}
    for name, read in reads.items():
        failed = 0
        for window in windows(numbers):
            for number, raw in zip(window, client.pipeline(list(map(read, window)))):
                if raw.startswith(b"-IOERR"):
                    failed += 1
                elif value(number) not in raw:
                    raise Failed("%s is answered %.100r" % (read(number), raw))
        expect("some %s meets the damage" % name, failed)
    expect("all three keys are damaged", client.must("DAMAGE", "SCRUB") >= 3)
    client.must("DEBUG", "SPILL")
    for command in (["HGETALL", "hash"], ["LRANGE", "list", 0, -1], ["XRANGE", "stream", "-", "+"],
                    ["XREAD", "COUNT", 20, "STREAMS", "stream", 0], ["HSET", "hash", 0, "new"],
                    ["LSET", "list", 0, "new"]):
        reply = client.command(*command)
        expect("%s is answered %.100r" % (command, reply),
               isinstance(reply, ReplyError) and reply.startswith("IOERR"))
    client.must("DEL", "hash", "list", "stream")
    expect("the name can be used again", client.must("HSET", "hash", 0, "new") == 1)


def case_cold_collection_limit(fixture):
    """A command is refused in the same way wherever it runs, and later commands still work."""
    _, client, numbers = with_cold_collections(fixture)
    client.must("CONFIG", "SET", "cold-collection-limit", "100kb")
    whole, part = ["SORT", "list", "BY", "nosort", "STORE", "copy"], ["LINDEX", "list", 5]
    script = ["EVAL", "redis.call('SET', 'before', 1) return redis.call('HGETALL', 'hash')", 0]
    steps = [["MULTI"], ["LSET", "list", 5, value(5)], whole, ["EXEC"]]
    for commands in ([whole], [["HGETALL", "hash"]], [["XRANGE", "stream", "-", "+"]], [script],
                     [["MULTI"], ["SET", "other", 1], whole, ["EXEC"]], steps):
        *replies, last = client.pipeline([*commands, part])
        expect("%s is answered %.200r" % (commands, replies[-1]),
               b"OOM command needs" in replies[-1] and b"cold-collection-limit" in replies[-1])
        expect("the next command works", parse(last) == value(5))
    expect("a refused command writes nothing", client.must("EXISTS", "copy", "other") == 0)
    client.must("CONFIG", "SET", "cold-collection-limit", 0)
    expect("the command works without the limit", client.must(*whole) == len(numbers))


def work_off_list(client, name, count):
    """A reliable queue: a job stays in the worker's own list until it is done."""
    done = []
    for window in windows(range(count)):
        moves = client.pipeline([["BLMOVE", "list", name, "LEFT", "RIGHT", 0]] * len(window))
        jobs = list(map(parse, moves))
        expect("the worker's list has its jobs", client.must("LPOP", name, len(jobs)) == jobs)
        done += map(number_of, jobs)
    return done


def work_off_stream(client, name, count):
    done = []
    while len(done) < count:
        (_, entries), = client.must("XREADGROUP", "GROUP", "workers", name, "BLOCK", 0,
                                    "COUNT", min(100, count - len(done)), "STREAMS", "stream", ">")
        done += [number_of(fields[1]) for _, fields in entries]
        expect("the jobs were pending", len(entries) == client.must(
            "XACK", "stream", "workers", *(entry_id for entry_id, _ in entries)))
    return done


def case_backlog(fixture):
    """Two queues together hold ten times the memory. Their last jobs come when the workers wait."""
    workers, share = 3, 5 * ITEMS_PER_LIMIT // 3
    numbers = range(workers * share)
    queues = {"list": (LIST, work_off_list), "stream": (STREAM, work_off_stream)}
    server = fixture.server()
    client = fixture.start(server)
    client.must("XGROUP", "CREATE", "stream", "workers", 0, "MKSTREAM")
    with near_limit(server, "building the backlog"):
        for key, (kind, _) in queues.items():
            kind.fill(client, key, numbers[:2 * share])
        client.must("SAVE")
        for key, (kind, _) in queues.items():
            kind.fill(client, key, numbers[2 * share:-workers])
    server.kill()
    client = fixture.start(server)
    pool = concurrent.futures.ThreadPoolExecutor(workers * len(queues))
    with near_limit(server, "draining the backlog"):
        running = {key: [pool.submit(work, fixture.connect(server), "worker:%d" % n, share)
                         for n in range(workers)] for key, (_, work) in queues.items()}

        def all_wait():
            time.sleep(0.05)
            for future in (*running["list"], *running["stream"]):
                if future.done():
                    future.result()  # This raises the failure of a worker.
            return figure(client, "total_blocking_keys") == len(queues)
        eventually("the workers run out of jobs", all_wait, PATIENCE_S)
        for key, (kind, _) in queues.items():
            kind.fill(client, key, numbers[-workers:])
            done = [future.result() for future in running[key]]
            expect("each worker gets its jobs in order", all(jobs == sorted(jobs) for jobs in done))
            expect("each job of the %s is done once" % key, sorted(sum(done, [])) == list(numbers))
    expect("no job is left", [client.must("LLEN", "list"),
                              client.must("XPENDING", "stream", "workers")[0]] == [0, 0])


OPTIONS = [
    option("--times", type=float, default=5,
           help="the size of one collection, as a multiple of maxmemory"),
    option("--kills", type=int, default=3),
    option("--rounds", type=int, default=5, help="how often each field is overwritten"),
    option("--memory-factor", type=float, default=1,
           help="multiplies the memory that aof-check may use"),
]


def run_case(case, options, folder):
    with contextlib.ExitStack() as stack:
        case(Fixture(options, folder, stack))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run_case, options=OPTIONS, seed=True))
