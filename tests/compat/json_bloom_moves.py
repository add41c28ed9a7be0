#!/usr/bin/env python3
"""Documents and Bloom filters keep their contents on every way between Redis 8.8 and Holdfast.

This script is run by hand, because it needs Redis's modules:

  json_bloom_moves.py --modules FOLDER [--commands 20000] [--only live]

The data comes from the random commands of json_bloom_test.py. Each section of them has keys of its
own here, so that many values are left to compare.

The cases cover a live move, DUMP and RESTORE, RDB files and the AOF, each in both directions.
"""

import functools
import math
import os
import re
import subprocess
import sys
import threading

from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, expect
from harness.references import MODULES, redis_with_modules
from harness.replication import PEER_FLAGS, catch_up, follow, run, syncs
from harness.server_process import ServerProcess, aof_check, is_redis, logged
from json_bloom.grammar import DOCUMENTS, FILTERS, SECTION_COMMANDS, draw_section
from json_bloom.reference import expected_replies
from log_cases import rewrite

DOCUMENT, FILTER = "ReJSON-RL", "MBbloom--"
KEYS = {name.encode() for name in ("text", "other", "absent", "vector", *DOCUMENTS, *FILTERS)}
PHASES = 5
DOUBLE = re.compile(rb"(?<=[:,[])(-?\d+(?:\.\d+|(?:\.\d+)?e-?\d+))(?=[],}])")
SPILLING = ["--enable-debug-command", "yes", "--maxmemory", "8mb", "--repl-module-types", "yes"]
PLAIN_LOG = logged("no", ["--auto-aof-rewrite-percentage", 0, "--aof-use-rdb-preamble", "no"])
# Without a cold tier, Holdfast's directory has no checkpoint, and Redis can load it.
WITHOUT_TIER = [*PLAIN_LOG, "--eviction-action", "drop"]
SPECIAL_VALUES = [
    *(("JSON.SET", name, "$", '{"v":[0.1,1.5,-300.25],"w":[[1e-3],[2,3]]}', "FPHA", name)
      for name in ("FP16", "BF16", "FP32", "FP64")),
    ("JSON.SET", "deep", "$", "[" * 127 + "]" * 127),
    ("JSON.SET", "integers", "$", "[[1,-1],[200],[-300],[60000],[-70000],[4000000000],"
                                  "[-5000000000],[18446744073709551615]]"),
    ("BF.RESERVE", "empty", 0.01, 100), ("BF.RESERVE", "wide", 0.001, 10_000_000),
    ("BF.MADD", "wide", *range(1000)), ("BF.MADD", "grown", *range(20000))]


@functools.cache
def draw_phases(modules, seed, count):
    """Cuts each section into phases. Only the commands that succeed in Redis are kept."""
    phases = [list(SPECIAL_VALUES), *([] for _ in range(PHASES - 1))]
    with redis_with_modules(modules) as redis:
        for number in range(max(6, count // SECTION_COMMANDS)):
            section = draw_section(seed, number)
            replies = expected_replies(redis, section)
            for place, (command, reply) in enumerate(zip(section.commands, replies)):
                if reply and reply[:1] != b"-":
                    phases[place * PHASES // SECTION_COMMANDS].append(
                        [b"%d:%s" % (number, word) if word in KEYS else word for word in command])
    return phases


def write(server, options, *phases):
    with server.connect(timeout_s=PATIENCE_S) as client:
        for phase in phases:
            for command in draw_phases(options.modules, options.seed, options.commands)[phase]:
                client.command(*command)


def read_filter(client, key):
    """The header and all bits. The servers may cut the bits into different chunks."""
    cursor, header = client.must("BF.SCANDUMP", key, 0)
    chunks = []
    while cursor:
        cursor, chunk = client.must("BF.SCANDUMP", key, cursor)
        chunks.append(chunk or b"")
    return header, b"".join(chunks)


def contents(server):
    found = {}
    with server.connect(timeout_s=PATIENCE_S) as client:
        for key in client.must("KEYS", "*"):
            kind = client.must("TYPE", key)
            value = read_filter(client, key) if kind == FILTER else \
                client.must("JSON.GET" if kind == DOCUMENT else "GET", key)
            found[key] = kind, client.must("PEXPIRETIME", key), value
    return found


def differ_in_last_bits(found, wanted):
    """Whether two keys are equal documents, except for the last bits of some doubles."""
    if not (found and wanted and found[:2] == wanted[:2] and found[0] == DOCUMENT):
        return False
    parts, others = (DOUBLE.split(b"[%s]" % key[2]) for key in (found, wanted))
    return parts[::2] == others[::2] and all(
        math.isclose(float(number), float(other), rel_tol=5e-16)
        for number, other in zip(parts[1::2], others[1::2]))


def expect_contents(what, server, wanted):
    """For some doubles there is no text that Redis reads exactly. Holdfast must have all bits."""
    found = contents(server)
    for key in sorted(found.keys() | wanted.keys()):
        if is_redis(server.binary) and differ_in_last_bits(found.get(key), wanted.get(key)):
            continue
        if found.get(key) != wanted.get(key):
            texts = repr(found.get(key)), repr(wanted.get(key))
            start = max(0, len(os.path.commonprefix(texts)) - 60)
            expect("%s, %r has %.200s instead of %.200s"
                   % (what, key, texts[0][start:], texts[1][start:]), False)
    kinds = [kind for kind, _, _ in found.values()]
    expect("there are values of both types", min(map(kinds.count, (DOCUMENT, FILTER))) > 5)
    print("  %s, %d documents and %d filters are equal"
          % (what, kinds.count(DOCUMENT), kinds.count(FILTER)), flush=True)


def move_under_writes(options, source, target, phase):
    failures = []

    def writer():
        try:
            write(source, options, phase)
        except Exception as error:  # The main thread raises it.
            failures.append(error)
    thread = threading.Thread(target=writer)
    thread.start()
    try:
        follow(target, source)
    finally:
        thread.join()
    if failures:
        raise failures[0]
    write(source, options, phase + 1)  # These certainly arrive as commands.
    catch_up(source, target)
    expect("the link has never broken: %s" % (syncs(source),), syncs(source) == (1, 0))
    run(target, "REPLICAOF", "NO", "ONE")


def case_live_move_and_back(options, _):
    with ServerProcess(options.server, SPILLING) as ours:
        with redis_with_modules(options.modules, PEER_FLAGS) as redis:
            write(redis, options, 0)
            move_under_writes(options, redis, ours, 1)
            wanted = contents(redis)
        expect_contents("after the move", ours, wanted)
        ours.terminate()
        ours.start()
        expect_contents("after a restart", ours, wanted)
        run(ours, "DEBUG", "SPILL")
        with redis_with_modules(options.modules, PEER_FLAGS) as redis:
            move_under_writes(options, ours, redis, 3)
            expect_contents("after the move back", redis, contents(ours))


def case_dump_and_restore(options, _):
    with ServerProcess(options.server, SPILLING) as ours, \
            redis_with_modules(options.modules) as redis:
        for name, source, target in (("Holdfast", redis, ours), ("Redis", ours, redis)):
            for server in (source, target):
                run(server, "FLUSHALL")
            write(source, options, 0, 1, 2)
            wanted = contents(source)
            for key, (_, expiry, _) in wanted.items():
                run(target, "RESTORE", key, max(expiry, 0), run(source, "DUMP", key), "ABSTTL")
            expect_contents("after RESTORE in " + name, target, wanted)


def case_rdb_files(options, folder):
    data, back = os.path.join(folder, "data"), os.path.join(folder, "back")
    for path in (data, back):
        os.mkdir(path)
    with redis_with_modules(options.modules, folder=folder) as redis:
        write(redis, options, 0, 1, 2)
        run(redis, "SAVE")
        wanted = contents(redis)
    flags = [*SPILLING, "--import", os.path.join(folder, "dump.rdb")]
    with ServerProcess(options.server, flags, folder=data) as ours:
        expect_contents("after the import", ours, wanted)
        write(ours, options, 3, 4)
        wanted = contents(ours)
    expect("aof-check is built", aof_check())
    done = subprocess.run([aof_check(), "--export-rdb", os.path.join(back, "dump.rdb"), data],
                          capture_output=True, text=True, timeout=600, check=False)
    expect("the export succeeds: " + done.stdout + done.stderr, done.returncode == 0)
    with redis_with_modules(options.modules, folder=back) as redis:
        expect_contents("after the export", redis, wanted)


def case_our_log_in_redis(options, folder):
    for phases, what in (((0, 1, 2), "from the log"), ((3, 4), "from the rewritten log")):
        with ServerProcess(options.server, WITHOUT_TIER, folder=folder) as ours:
            if phases[0]:
                rewrite(ours)
            write(ours, options, *phases)
            wanted = contents(ours)
        with redis_with_modules(options.modules, PLAIN_LOG, folder=folder) as redis:
            expect_contents(what, redis, wanted)


def case_log_of_redis(options, folder):
    """Redis logs the commands as it got them, after a base in the RDB format."""
    with redis_with_modules(options.modules, logged("no"), folder=folder) as redis:
        write(redis, options, 0)
        rewrite(redis)
        write(redis, options, 1, 2, 3, 4)
        wanted = contents(redis)
    with ServerProcess(options.server, [*SPILLING, "--import", folder]) as ours:
        expect_contents("after the import", ours, wanted)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()),
                       lambda case, options, folder: case(options, folder), seed=True,
                       options=[MODULES, option("--commands", type=int, default=10000)]))
