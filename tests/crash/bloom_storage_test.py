#!/usr/bin/env python3
"""Bloom filters survive every way of storing them, and may be larger than memory."""

import contextlib
import hashlib
import os
import random
import subprocess
import sys

from harness.bloom_filters import add_items, chunks_of, header_of, items
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import catch_up, follow, info
from harness.resp import encode
from harness.server_process import ServerProcess, aof_check

FLAGS = ["--enable-debug-command", "yes", "--save", "", "--appendonly", "yes", "--warmup", "no",
         "--appendfsync", "always", "--auto-aof-rewrite-percentage", 0, "--max-replay-time", 0,
         "--repl-diskless-sync-delay", 0]
# These are a pack, a tree in its row, trees in pieces, and a header that is longer than a page.
SHAPES = {"pack": "0.01 400", "row": "0.01 9000", "sparse": "0.001 900000",
          "grown": "0.01 20 EXPANSION 70", "layers": "0.1 2 EXPANSION 1",
          "paged row": "0.01 100 EXPANSION 90 PAGED", "paged": "0.001 900000 PAGED"}
MB = 1 << 20


class Fixture:
    """Owns the servers and connections of one case."""

    def __init__(self, binary, stack, folder):
        self.binary, self.stack, self.folder = binary, stack, folder

    def connect(self, server):
        return self.stack.enter_context(server.connect(timeout_s=PATIENCE_S))

    def start(self, *flags, folder=None):
        server = self.stack.enter_context(
            ServerProcess(self.binary, [*FLAGS, *flags], folder, ready_timeout_s=PATIENCE_S))
        return server, self.connect(server)

    def crash(self, server):
        server.kill()
        return self.connect(server.start())


def figure(server, name):
    return int(info(server, "everything")[name])


def create_shapes(client):
    for key, words in SHAPES.items():
        client.must("BF.RESERVE", key, *words.split())


def add_to_shapes(client, first, end):
    return [add_items(client, key, first, end) for key in SHAPES]


def contents(client):
    return {key: hashlib.sha256(repr(chunks_of(client, key)).encode()).hexdigest()
            for key in client.must("KEYS", "*")}


def fill_at_random(client, key, seed):
    """Sets half of the bits, as in a filter that has reached its capacity."""
    size, generator = client.must("BF.INFO", key, "SIZE")[0] - 96, random.Random(seed)
    for first in range(0, size, MB // 4):
        data = generator.randbytes(min(MB // 4, size - first))
        client.must("BF.LOADCHUNK", key, first + len(data) + 1, data)


def case_log_needs_no_parameter(fixture):
    server, client = fixture.start()
    client.must("CONFIG", "SET", "bf-error-rate", 0.2, "bf-initial-size", 7,
                "bf-expansion-factor", 3)
    create_shapes(client)
    add_to_shapes(client, 0, 200)
    add_items(client, "default", 0, 200)
    client.must("BF.INSERT", "full", "NONSCALING", "ITEMS", *items(0, 50))
    client.must("BF.ADD", "one", "x")
    size = figure(server, "aof_current_size")
    add_to_shapes(client, 0, 200)
    client.command("BF.ADD", "full", "absent")
    expect("items that change nothing are not logged", figure(server, "aof_current_size") == size)
    expected = contents(client)
    expect("the replay gives the same", contents(fixture.crash(server)) == expected)


def case_log_of_redis(fixture):
    """Redis logs refused items too, and accepts any capacity before version 8."""
    log = [("SELECT", 0), ("BF.RESERVE", "full", 0.01, 1, "NONSCALING"),
           ("BF.MADD", "full", "a", "b"),
           ("BF.LOADCHUNK", "rate", 1, header_of(rate=5e-324, capacity=1)),
           ("BF.MADD", "rate", "a", "b"),
           ("BF.LOADCHUNK", "expansion", 1, header_of(expansion=0, capacity=1)),
           ("BF.ADD", "expansion", "a"), ("BF.ADD", "expansion", "b"),
           ("BF.RESERVE", "reserved", 0.01, 5 * 10**9), ("BF.ADD", "reserved", "a"),
           ("BF.INSERT", "inserted", "CAPACITY", 5 * 10**9, "ITEMS", "a")]
    with open(os.path.join(fixture.folder, "appendonly.aof"), "wb") as file:
        file.write(b"".join(encode(*command) for command in log))
    _, client = fixture.start(folder=fixture.folder)
    for key in ("full", "rate", "expansion", "reserved", "inserted"):
        expect("the filter %r has one item" % key,
               client.must("BF.MEXISTS", key, "a", "b") == [1, 0])
    expect("the capacity is kept", client.must("BF.INFO", "inserted", "CAPACITY") == [5 * 10**9])


def case_rewritten_log(fixture):
    server, client = fixture.start("--eviction-action", "drop")
    create_shapes(client)
    add_to_shapes(client, 0, 200)
    client.must("BF.RESERVE", "empty", 0.01, 10**8)
    client.must("BGREWRITEAOF")
    eventually("the rewrite ends", lambda: figure(server, "aof_rewrites") > 0
               and figure(server, "aof_rewrite_in_progress") == 0, PATIENCE_S)
    expect("unset bits are left out", figure(server, "aof_current_size") < 10 * MB)
    add_to_shapes(client, 200, 220)
    digest = client.must("DEBUG", "DIGEST")
    client = fixture.crash(server)
    expect("the replay gives the same", client.must("DEBUG", "DIGEST") == digest)
    client.must("BF.LOADCHUNK", "empty", 99_999, b"\1")
    expect("the digest covers the bits", client.must("DEBUG", "DIGEST") != digest)


def case_cold_as_in_memory(fixture):
    """With the small limit, the long commands work in windows."""
    _, hot = fixture.start("--appendonly", "no")
    server, cold = fixture.start()
    for client in (hot, cold):
        create_shapes(client)
    first = 0
    for count, limit in ((1, 0), (1, 0), (30, 0), (150, 100_000), (2, 100_000), (40, 0)):
        cold.must("CONFIG", "SET", "cold-collection-limit", limit)
        for command in (("BF.MADD", *items(first, first + count)), ("BF.CARD",),
                        ("BF.MEXISTS", *items(first, first + 2 * count))):
            cold.must("DEBUG", "SPILL")
            for key in SHAPES:
                words = (command[0], key, *command[1:])
                expect("%s of the cold %s filter" % words[:2],
                       cold.must(*words) == hot.must(*words))
        first += count
        if count == 30:
            cold.must("SAVE")
    for client in (hot, cold):
        client.must("COPY", "sparse", "copy")
        client.must("COPY", "paged row", "small copy")
        add_items(client, "copy", 500, 510)
        add_items(client, "small copy", 500, 510)
    cold.must("DEBUG", "SPILL")
    expected = contents(hot)
    expect("the digests are equal", cold.must("DEBUG", "DIGEST") == hot.must("DEBUG", "DIGEST"))
    expect("the filters are equal", contents(cold) == expected)
    expect("no command causes a page fault", figure(server, "cold_page_faults") == 0)
    expect("the replay gives the same", contents(fixture.crash(server)) == expected)
    expect("the replay causes no page fault", figure(server, "cold_page_faults") == 0)


def case_replica_and_rdb_file(fixture):
    server, client = fixture.start()
    create_shapes(client)
    add_to_shapes(client, 0, 200)
    client.must("DEBUG", "SPILL")
    replica, replica_client = fixture.start("--bf-initial-size", 5)
    follow(replica, server)
    add_to_shapes(client, 200, 220)
    add_items(client, "default", 0, 200)
    catch_up(server, replica)
    expect("the replica has the same", contents(replica_client) == contents(client))
    client.must("DEL", "paged", "paged row")
    expected = contents(client)
    client.must("SAVE")
    server.terminate()
    path = os.path.join(fixture.folder, "filters.rdb")
    run = subprocess.run([aof_check(), "--export-rdb", path, server.folder],
                         capture_output=True, text=True, timeout=PATIENCE_S)
    expect("the export succeeds: " + run.stdout + run.stderr, run.returncode == 0)
    expect("the import has the same", contents(fixture.start("--import", path)[1]) == expected)


def case_reserving_allocates_little(fixture):
    server, client = fixture.start("--maxmemory", "8mb")
    client.must("BF.RESERVE", "f", "1e-9", 10**9)
    expect("the filter has 5 GB", client.must("BF.INFO", "f", "SIZE")[0] > 5 * 10**9)
    expect("it takes little memory", client.must("MEMORY", "USAGE", "f") < 8000)
    client.must("BF.ADD", "f", "x")
    client.must("SAVE")
    client = fixture.crash(server)
    expect("it has its item", client.must("BF.MEXISTS", "f", "x", "y") == [1, 0])
    expect("an item takes a page for each hash", client.must("MEMORY", "USAGE", "f") < 200_000)


def case_ten_times_memory(fixture):
    limit = 4 * MB
    server, client = fixture.start("--maxmemory", limit)
    client.must("BF.RESERVE", "f", 0.01, 31_000_000)
    expect("the filter is large", client.must("BF.INFO", "f", "SIZE")[0] > 10 * limit)
    add_items(client, "f", 0, 1000)
    expect("one long command stays near the limit", figure(server, "hot_bytes") < 2 * limit)
    client.must("SAVE")
    for first in range(1000, 1600, 10):
        add_items(client, "f", first, first + 10)
    digest = client.must("DEBUG", "DIGEST")
    for stage in ("before the crash", "after the crash"):
        found = client.must("BF.MEXISTS", "f", *items(0, 2000))
        expect("it has exactly its items " + stage, found == [1] * 1600 + [0] * 400)
        expect("it is unchanged " + stage, client.must("DEBUG", "DIGEST") == digest)
        expect("it stays near the limit " + stage, figure(server, "hot_bytes") < 2 * limit)
        expect("there is no page fault " + stage, figure(server, "cold_page_faults") == 0)
        if stage == "before the crash":
            client = fixture.crash(server)


def case_new_layer_beyond_memory(fixture):
    """The first layer fits into memory, but the pages that the command sets in the next do not."""
    limit = 4 * MB
    _, client = fixture.start("--maxmemory", limit)
    client.must("BF.LOADCHUNK", "f", 1,
                header_of(size=120_000, count=100_000, capacity=100_000, expansion=1000))
    replies = client.pipeline([("BF.MADD", "f", *items(0, 600)), ("INFO", "everything")])
    hot_bytes = int(replies[1].split(b"\nhot_bytes:")[1].split()[0])
    expect("%d bytes are in memory" % hot_bytes, hot_bytes < 2 * limit)
    expect("it has its items", client.must("BF.MEXISTS", "f", *items(0, 600)) == [1] * 600)


def case_pages_of_a_check(fixture):
    """The bytes are counted, because cold_pages_read includes the small nodes of the tree."""
    server, client = fixture.start("--appendonly", "no")
    checks, pages = 20, {}
    for key, words in (("plain", ()), ("paged", ("PAGED",))):
        client.must("BF.RESERVE", key, 0.01, 8_000_000, "NONSCALING", *words)
        fill_at_random(client, key, 1)
        add_items(client, key, 0, checks)
        for name, first in (("present", 0), ("absent", checks)):
            client.must("DEBUG", "SPILL")
            before = figure(server, "cold_read_bytes")
            for item in items(first, first + checks):
                client.must("BF.EXISTS", key, item)
            pages[key, name] = (figure(server, "cold_read_bytes") - before) / 4000 / checks
    print("pages read by a check: %s" % pages)
    expect("PAGED reads one page", all(0.8 < pages["paged", name] < 1.3
                                       for name in ("present", "absent")))
    expect("a present item needs a page for each hash", 6 < pages["plain", "present"] < 8)
    expect("an absent item needs fewer", pages["plain", "absent"] < 4)


def run_case(case, options, folder):
    with contextlib.ExitStack() as stack:
        case(Fixture(options.server, stack, folder))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run_case))
