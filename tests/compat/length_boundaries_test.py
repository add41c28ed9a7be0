#!/usr/bin/env python3
"""Values of all types move to and from Redis and Valkey, at each length where an encoding changes.

They travel in RDB files, in DUMP payloads and by replication, and are compared where they arrive.
The peers are Debian's Redis 7.0 and the references of tools/dev/install-references. Each runs with
its default limits for listpacks, and with limits that put every element into one. The seed chooses
the bytes, the order, the compression and whether Holdfast's keys are cold.
"""

import contextlib
import random
import re
import shutil
import subprocess
import sys
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, expect
from harness.replication import (FAR_FUTURE_MS, catch_up, expect_equal, follow, info, knows, peer,
                                 peers, run)
from harness.server_process import ServerProcess

# Redis and Valkey disagree among their versions on how a listpack holds these lengths.
DISPUTED_LENGTHS = (16_378, 2_097_146)
# These are the limits of LZF, of an RDB length, of a listpack's string and of the length behind it,
# of a list's node, and of the readers' buffers.
BOUNDARIES = (1, 21, 64, 126, 254, 4096, 8184, 8192, 16_378, 16_384, 65_536)
LENGTHS = [length + step for length in BOUNDARIES for step in (-1, 0, 1)]
LONG_LENGTHS = [DISPUTED_LENGTHS[1] + step for step in (-1, 0, 1)]
INTEGERS = [b"%d" % (sign * 2 ** bits + step) for bits in (7, 12, 15, 23, 31, 63)
            for sign in (1, -1) for step in (-1, 0)]
COUNTS = (63, 64, 16_383, 16_384)
LARGE_LISTPACKS = {"hash-max-listpack-value": "4mb", "zset-max-listpack-value": "4mb",
                   "set-max-listpack-value": "4194304", "list-max-listpack-size": "-5"}
DEBUG = ["--enable-debug-command", "yes"]


def has_other_listpacks(binary):
    version = subprocess.check_output([binary, "--version"], text=True)
    return re.search(r" v=(8\.8\.[0-4]|8\.10\.[0-3]|9\.1\.[0-2]) ", version) is not None


def element(rng, length):
    noise = rng.randbytes(rng.choice([length, min(length, 40)]))
    return noise + b"x" * (length - len(noise))


def writes(rng, field_expiry, streams_avoid):
    """Yields commands that put each element beside short ones, in each place that it can have."""
    elements = [element(rng, length) for length in LENGTHS + LONG_LENGTHS] + INTEGERS
    for number, text in enumerate(elements):
        three = rng.sample([b"first", text, b"last"], 3)
        yield "SET", f"string:{number}", text
        yield "RPUSH", f"list:{number}", *three
        yield "HSET", f"hash:{number}", "field", text, *([text, 1] if len(text) < 1e6 else [])
        yield "SADD", f"set:{number}", *(INTEGERS[:2] + [text] if text in INTEGERS else three)
        yield "ZADD", f"zset:{number}", 1.5, three[0], 2, three[1], -3, three[2]
        if len(text) not in streams_avoid:
            yield "XADD", f"stream:{number}", "1-0", "field", text
            yield "XADD", f"stream:{number}", "2-0", text[:100_000], "value"
            yield "XADD", f"stream:{number}", "3-0", "field", "last"
        if len(text) < 1e6:
            yield "SET", b"name:" + text[5:], number
            yield "RPUSH", "list:all", text
            yield "XGROUP", "CREATE", f"group:{number}", text, 0, "MKSTREAM"
        if field_expiry:
            yield "HSET", f"timed:{number}", "field", text, "other", 1
            yield "HPEXPIREAT", f"timed:{number}", FAR_FUTURE_MS, "FIELDS", 1, "field"
    for count in COUNTS:
        yield "RPUSH", f"long-list:{count}", *range(count)
        yield "SADD", f"long-set:{count}", *range(count)
        yield "HSET", f"long-hash:{count}", *range(2 * count)
        yield "ZADD", f"long-zset:{count}", *range(2 * count)


class Move:
    """One way of the data between Holdfast and a peer."""

    def __init__(self, binary, other, is_export, has_large_listpacks, rng):
        self.rng = rng
        self.binary, self.other, self.is_export = binary, other, is_export
        self.settings = LARGE_LISTPACKS if has_large_listpacks else {}
        self.servers = contextlib.ExitStack()
        self.source = self.start(is_holdfast=is_export)
        self.field_expiry = not is_export and knows(self.source, "hpexpireat")

    def start(self, is_holdfast, *flags, **options):
        server = self.servers.enter_context(
            ServerProcess(self.binary, DEBUG + list(flags), **options) if is_holdfast
            else peer(self.other, *flags, **options))
        with server.connect() as client:
            client.must("CONFIG", "SET", "rdbcompression", self.rng.choice(["yes", "no"]))
            for name, value in self.settings.items():
                if client.must("CONFIG", "GET", name):
                    client.must("CONFIG", "SET", name, value)
        return server

    def start_target(self, *flags, **options):
        return self.start(not self.is_export, *flags, **options)

    def fill(self):
        is_affected = self.is_export and has_other_listpacks(self.other)  # A stream needs them.
        with self.source.connect(timeout_s=PATIENCE_S) as client:
            for command in writes(self.rng, self.field_expiry,
                                  DISPUTED_LENGTHS if is_affected else ()):
                client.must(*command)
            if self.is_export and self.rng.random() < 0.5:
                client.must("DEBUG", "SPILL")

    def compare(self, target):
        expect("there are keys", expect_equal(self.source, target, self.field_expiry) > 400)
        target.kill()

    def by_file(self, folder):
        if self.is_export:
            subprocess.run(["redis-cli", *self.source.tool_flags(), "--rdb", folder / "dump.rdb"],
                           check=True, capture_output=True, timeout=PATIENCE_S)
        else:
            run(self.source, "SAVE")
            shutil.copy(Path(self.source.folder, "dump.rdb"), folder)
        self.compare(self.start_target(folder=str(folder)))

    def by_payloads(self):
        target = self.start_target()
        with self.source.connect() as reader, target.connect() as writer:
            for key in reader.must("KEYS", "*"):
                writer.must("RESTORE", key, 0, reader.must("DUMP", key))
        self.compare(target)

    def by_replication(self):
        """A RESTORE in the stream carries an encoded value too."""
        target = self.start_target()
        run(self.source, "CONFIG", "RESETSTAT")
        follow(target, self.source)
        for key in run(self.source, "KEYS", "*:%d" % LENGTHS.index(DISPUTED_LENGTHS[0])):
            run(self.source, "RESTORE", key, 0, run(self.source, "DUMP", key), "REPLACE")
        catch_up(self.source, target)
        expect("one synchronization is enough", info(self.source, "stats")["sync_full"] == "1")
        self.compare(target)


def run_moves(options, folder, is_export):
    for number, other in enumerate(peers()):
        for has_large_listpacks in False, True:
            name = f"{options.seed}-{number}-{has_large_listpacks}"
            print(f"{other}, with the seed {name}", flush=True)
            move = Move(options.server, other, is_export, has_large_listpacks, random.Random(name))
            with move.servers:
                move.fill()
                Path(folder, name).mkdir()
                move.by_file(Path(folder, name))
                move.by_payloads()
                move.by_replication()


def case_from_peers(options, folder):
    run_moves(options, folder, is_export=False)


def case_to_peers(options, folder):
    run_moves(options, folder, is_export=True)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()),
                       lambda case, options, folder: case(options, folder), seed=True))
