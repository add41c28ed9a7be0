#!/usr/bin/env python3
"""Random doubles keep their bits through every JSON write and every way of storing a document.

--doubles 1000000 runs the long campaign. Each double is stored by every kind of write.

The texts and logged commands of Redis and of version 0.4.0 must keep their meaning.
"""

import json
import os
import random
import struct
import subprocess
import sys

from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.json_doubles import draw_doubles, expect_bits, expect_doubles, write_doubles
from harness.replication import catch_up, follow, info, run
from harness.resp import encode
from harness.server_process import ServerProcess, aof_check, logged

FLAGS = logged("no", ["--enable-debug-command", "yes", "--repl-diskless-sync-delay", 0,
                      "--auto-aof-rewrite-percentage", 0, "--max-replay-time", 0])
ROUND_DOUBLES = 50_000
# Version 0.4.0 wrote this text for these doubles.
OLD_TEXT = b"[4598059858024835072e26,5279625932643095552e-32,1e-305]"
OLD_DOUBLES = [4.5980598580248355e+44, 5.279625932643095e-14, 1.0000000000000001e-305]
# Redis and version 0.4.0 read other doubles from this text than it has.
SHORTEST_TEXT = b"[0.9452706955539223,3e23]"
MISREAD_DOUBLES = [0.9452706955539224, 2.9999999999999997e23]

# Each row has a document, a command for the key d, and the document that Redis then has.
REDIS_EDITS = [
    ("[1,2]", ("JSON.SET", "$[-9]", 7), "[7,2]"),
    ("[[1],2]", ("JSON.ARRAPPEND", ".[-9]", 7), "[[1,7],2]"),
    ('{"a":1}', ("JSON.NUMINCRBY", '.[" a"]', 1), '{"a":2}'),
    ('["1"]', ("JSON.DEL", r'$[?@ =~ "\\d"]'), '["1"]'),
    ("[1,2]", ("JSON.ARRPOP", "$", "x"), "[1]"),
    ("[1,2,3,4]", ("JSON.DEL", "$[0,0,3,3]"), "[3]"),
    ('{"a":1,"b":2}', ("JSON.DEL", '$["a","a"]'), '{"b":2}'),
    ("{}", ("JSON.MSET", "$.a", "{}", "d", "$.a", 2, "d", "$.a.b", 3, "d", "$.c", 4),
     '{"a":{},"c":4}'),
    ('{"a":1,"b":1}', ("JSON.MSET", "$", '{"b":2}', "d", "$.a", 3, "d", "$.b", 4), '{"b":4}'),
    ("9223372036854775808", ("JSON.NUMINCRBY", "$", -1), "9.223372036854776e18")]


def start(options, *flags, folder=None):
    return ServerProcess(options.server, [*FLAGS, *flags], folder=folder,
                         ready_timeout_s=PATIENCE_S)


def crash(server):
    server.kill()
    server.start()


def fill(server, rng, count):
    """The documents are packed runs and trees. Returns the doubles of each key."""
    doubles, keys = draw_doubles(rng, count), {}
    while doubles:
        key, size = "d%d" % len(keys), (10, 90, 1400)[len(keys) % 3]
        keys[key], doubles = doubles[:size], doubles[size:]
        write_doubles(server, key, keys[key], rng)
    return keys


def check(when, server, keys):
    with server.connect(timeout_s=PATIENCE_S) as client:
        for key, doubles in keys.items():
            expect_doubles(when, client.must("JSON.GET", key), doubles)


def check_copies(options, server, keys, rdb_path):
    with start(options) as copy:
        for key in keys:
            run(copy, "RESTORE", key, 0, run(server, "DUMP", key))
        check("after RESTORE", copy, keys)
        crash(copy)
        check("after the replay of RESTORE", copy, keys)
        follow(copy, server)
        check("after a full synchronization", copy, keys)
    server.terminate(PATIENCE_S)
    subprocess.run([aof_check(), "--export-rdb", rdb_path, server.folder], check=True,
                   stdout=subprocess.DEVNULL, timeout=PATIENCE_S)
    with start(options, "--import", rdb_path) as copy:
        check("from an RDB file", copy, keys)
    os.remove(rdb_path)


def case_random_doubles(options, folder):
    rng = random.Random(options.seed)
    for done in range(0, options.doubles, ROUND_DOUBLES):
        with start(options) as server, start(options) as replica:
            follow(replica, server)
            keys = fill(server, rng, min(ROUND_DOUBLES, options.doubles - done))
            check("at once", server, keys)
            catch_up(server, replica)
            check("in a replica", replica, keys)
            run(replica, "REPLICAOF", "NO", "ONE")
            for name, killed in (("replica", replica), ("primary", server)):
                crash(killed)
                check("after a kill of the " + name, killed, keys)
            run(server, "DEBUG", "SPILL")
            check("after eviction", server, keys)
            expect("the keys were cold", int(info(server, "tiering")["cold_reads"]) >= len(keys))
            check_copies(options, server, keys, os.path.join(folder, "export.rdb"))


def case_rewritten_log(options, _):
    with start(options, "--eviction-action", "drop", "--aof-use-rdb-preamble", "no") as server:
        keys = fill(server, random.Random(options.seed), min(ROUND_DOUBLES, options.doubles))
        run(server, "BGREWRITEAOF")
        eventually("the rewrite ends", lambda: all(
            info(server, "persistence")["aof_rewrite_" + state] == "0"
            for state in ("scheduled", "in_progress")), PATIENCE_S)
        crash(server)
        check("after a rewrite", server, keys)


def case_a_double_is_found_by_its_text(options, _):
    rng = random.Random(options.seed)
    doubles = [1 + rng.random() for _ in range(100)]
    with start(options) as server, server.connect() as client:
        client.must("JSON.SET", "d", "$", json.dumps(doubles))
        for index, value in enumerate(doubles):
            expect("%r is found" % value,
                   client.must("JSON.ARRINDEX", "d", ".", repr(value)) == index)
            for path in ("$[?@ == %r]" % value, "$[?!(@ != %r)]" % value):
                expect(path + " finds it", client.must("JSON.GET", "d", path) == b"[%r]" % value)


def module_value(text):
    return bytes.fromhex("8145e25238df912c0305") + struct.pack(">H", 0x4000 | len(text)) \
        + text + b"\0"


def with_checksum(data):
    crc = 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95ac9329ac4bc9b5 if crc & 1 else 0)
    return data + struct.pack("<Q", crc)


def expect_before_and_after_kill(what, server, doubles):
    expect_bits(what, json.loads(run(server, "JSON.GET", "d")), doubles)
    crash(server)
    expect_bits(what + " and a kill", json.loads(run(server, "JSON.GET", "d")), doubles)


def case_payloads_of_other_servers(options, _):
    """A payload of version 10 is logged as it is, so version 0.4.0 must get the same doubles."""
    with start(options) as server:
        for text, version, doubles in ((OLD_TEXT, 10, OLD_DOUBLES),
                                       (SHORTEST_TEXT, 10, MISREAD_DOUBLES),
                                       (SHORTEST_TEXT, 12, json.loads(SHORTEST_TEXT))):
            payload = with_checksum(b"\7" + module_value(text) + struct.pack("<H", version))
            run(server, "RESTORE", "d", 0, payload, "REPLACE")
            expect_before_and_after_kill("after RESTORE of version %d" % version, server, doubles)


def case_files_of_other_servers(options, folder):
    """Each file gives the doubles that its writer had in memory."""
    def rdb(text):
        return "dump.rdb", with_checksum(b"REDIS0010\xfe\0\7\1d" + module_value(text) + b"\xff")

    def log(text):
        return "appendonly.aof", encode("JSON.SET", "d", "$", text)
    files = [(*rdb(OLD_TEXT), OLD_DOUBLES), (*rdb(SHORTEST_TEXT), json.loads(SHORTEST_TEXT)),
             (*log(OLD_TEXT), OLD_DOUBLES), (*log(SHORTEST_TEXT), MISREAD_DOUBLES)]
    for number, (name, data, doubles) in enumerate(files):
        directory = os.path.join(folder, str(number))
        os.mkdir(directory)
        with open(os.path.join(directory, name), "wb") as file:
            file.write(data)
        with start(options, folder=directory) as server:
            expect_before_and_after_kill("after loading " + name, server, doubles)


def case_log_of_redis_with_commands_that_differ(options, folder):
    """A client would get an error or another result from most of these commands."""
    with open(os.path.join(folder, "appendonly.aof"), "wb") as file:
        for number, (before, (name, *words), _) in enumerate(REDIS_EDITS):
            file.write(encode("JSON.SET", "d", "$", before) + encode(name, "d", *words)
                       + encode("RENAME", "d", number))
    with start(options, folder=folder) as server:
        for number, (_, command, after) in enumerate(REDIS_EDITS):
            found = run(server, "JSON.GET", number).decode()
            expect("%r gives %s, not %s" % (command, after, found), found == after)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()),
                       lambda case, options, folder: case(options, folder), seed=True,
                       options=[option("--doubles", type=int, default=3000)]))
