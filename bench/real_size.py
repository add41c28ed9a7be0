#!/usr/bin/env python3
"""Measures a database of gigabytes whose tables are not in the page cache.

  bench/real_size.py --kvrocks PATH                   compares with Kvrocks
  bench/real_size.py --baseline OLD --value-bytes 100 compares with another build of Holdfast
  bench/real_size.py --slow-disk 3000                 runs on the model of a cloud disk
  bench/real_size.py --keys 20000 --seconds 0.2       only checks that the script works

Holdfast has `maxmemory 256mb` and otherwise its defaults. Kvrocks has eight workers, a block cache
of 128 MB and two write buffers of 64 MB. Each gets 4 million keys with a TTL, and random values of
400 to 1,200 bytes. Eight clients send 16 commands at a time, and every value that is read is
compared. The load comes from bench/cache_load.cc (`tools/build bench cache_load` builds it).

The tables are dropped from the page cache every two seconds. The slow disk instead has a page cache
for a tenth of the data. The servers take turns, and those that wait are suspended. The CPU time
covers all threads, and includes the background work that follows a step.
"""

import argparse
import contextlib
import json
import os
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import NamedTuple

from beyond.disk_speed import add_slow_disk_arguments, describe, speeds_of
from beyond.report import MB, progress
from beyond.server import BASELINE, HOLDFAST, KVROCKS, Server
from cache import LONG_TTL_SECONDS, Result
from compare import in_turn, machine, ratio, table
from harness.checks import expect
from harness.server_process import add_server_argument, built, server_under_test
from harness.slow_disk import SlowDisk

CLIENTS, BATCH = 8, 16
DROP_SECONDS = 2
LONGEST_STEP_SECONDS = 86400
SCAN_COUNT = 10_000
# These are the modes of cache_load. No key is missing, so cache-aside only reads.
STEPS = {"fill": "Fill", "overwrite": "Overwrite at random", "read": "GET at random",
         "cache-aside": "GET by Zipf 0.8"}
FLAGS_OF_KVROCKS: list[object] = [
    "--workers", 8, "--rocksdb.block_cache_size", 128, "--rocksdb.write_buffer_size", 64,
    "--rocksdb.max_write_buffer_number", 2, "--log-dir", "stdout"]


class Step(NamedTuple):
    rounds: list[Result]
    cpu_seconds: float

    @property
    def requests(self) -> int:
        return sum(result.requests for result in self.rounds)

    @property
    def rate(self) -> float:
        return self.requests / sum(result.seconds for result in self.rounds)

    def cells(self) -> list[str]:
        return [f"{self.rate:,.0f}", f"{self.cpu_seconds / self.requests * 1e6:.1f}",
                f"{max(result.longest_seconds for result in self.rounds):.2f}"]


class Database(Server):
    def __init__(self, name: str, arguments: argparse.Namespace,
                 stack: contextlib.ExitStack) -> None:
        disk = None
        if arguments.speeds:
            scratch = stack.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-bench-"))
            disk = SlowDisk(Path(scratch), arguments.speeds[0],
                            arguments.keys * arguments.value_bytes // 10)
        flags: list[object] = ["--maxmemory", arguments.memory * MB]
        super().__init__(name, arguments, FLAGS_OF_KVROCKS if name == KVROCKS else flags, stack,
                         disk=disk)

    def drop_tables(self) -> None:
        for folder, _, names in os.walk(self.process.folder):
            for name in names:
                if not name.endswith(".sst"):
                    continue
                with contextlib.suppress(FileNotFoundError), open(Path(folder, name), "rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def watch(self, ended: threading.Event) -> None:
        while not self.disk:
            self.drop_tables()
            if ended.wait(DROP_SECONDS):
                return

    def send(self, mode: str) -> Result:
        arguments = self.arguments
        self.loads += 1  # This is the seed, so all servers get the same keys in the same round.
        end = [arguments.keys, LONGEST_STEP_SECONDS] if mode == "fill" else [0, arguments.seconds]
        words = [arguments.load_program, self.process.port, "resp", CLIENTS, arguments.keys,
                 arguments.content, "uniform", arguments.value_bytes // 2,
                 arguments.value_bytes * 3 // 2, LONG_TTL_SECONDS, *end, self.loads, 0, mode, BATCH]
        with self.turn():
            output = subprocess.run([str(word) for word in words], stdout=subprocess.PIPE,
                                    check=True).stdout
        result = Result(**json.loads(output))
        writes = mode in ("fill", "overwrite")
        expect(f"{self.name} lost keys or refused writes: {result}",
               not result.refused and not result.disconnected
               and (writes or result.hits == result.requests))
        progress(f"{STEPS[mode]}, {self.name}: {result.rate:,.0f} a second, and a longest wait of "
                 f"{result.longest_seconds:.2f} s")
        return result

    def scan_seconds(self) -> float:
        """Finds the keys of a prefix that 111 keys have."""
        prefix = str(self.arguments.keys // 300)
        wanted = {f"page:{prefix}{ending}".encode() for digits in range(3)
                  for ending in [str(10**digits + number)[1:] for number in range(10**digits)]}
        found: set[bytes] = set()
        with self.turn(), self.process.connect(timeout_s=LONGEST_STEP_SECONDS) as client:
            started, cursor = time.monotonic(), b"0"
            while True:
                cursor, keys = client.must("SCAN", cursor, "MATCH", f"page:{prefix}*",
                                           "COUNT", SCAN_COUNT)
                found.update(keys)
                if cursor == b"0":
                    break
            seconds = time.monotonic() - started
        expect(f"SCAN found {len(found)} keys on {self.name}", found == wanted)
        return seconds


def measure(servers: dict[str, Database], mode: str, rounds: int) -> dict[str, Step]:
    before = {name: server.counters() for name, server in servers.items()}
    results: dict[str, list[Result]] = {name: [] for name in servers}
    for number in range(rounds):
        for name in in_turn(servers, number):
            results[name].append(servers[name].send(mode))
    for server in servers.values():
        server.finish_background_work()
    return {name: Step(results[name], server.counters().since(before[name]).cpu_seconds)
            for name, server in servers.items()}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--baseline", metavar="PATH", help="another Holdfast to compare with")
    parser.add_argument("--kvrocks", metavar="PATH", help="a Kvrocks binary to compare with")
    parser.add_argument("--keys", type=int, default=4_000_000, help="(default: 4000000)")
    parser.add_argument("--value-bytes", type=int, default=800,
                        help="the mean size of a value (default: 800)")
    parser.add_argument("--content", choices=["random", "text"], default="random")
    parser.add_argument("--only", nargs="*", choices=list(STEPS)[1:], default=list(STEPS)[1:],
                        help="runs only these steps between the fill and SCAN")
    parser.add_argument("--rounds", type=int, default=2, help="of each step (default: 2)")
    parser.add_argument("--seconds", type=float, default=15,
                        help="how long each server runs in a round (default: 15)")
    parser.add_argument("--dir", help="where the servers store data")
    parser.add_argument("--load-program", metavar="PATH", default=built("bench", "cache_load"),
                        help="the load generator (default: the built cache_load)")
    add_slow_disk_arguments(parser, several=False)
    parser.set_defaults(memory=256, page_cache=0, scale=10)  # The class Server reads these.
    arguments = parser.parse_args()
    if not os.path.exists(arguments.load_program):
        parser.error("cache_load was not found: run `tools/build bench cache_load`")
    if arguments.keys < 3000 or arguments.value_bytes < 64 or arguments.rounds < 1:
        parser.error("at least 3,000 keys, 64 bytes and one round are needed")
    arguments.speeds = speeds_of(parser, arguments)
    binaries = {HOLDFAST: server_under_test(arguments), BASELINE: arguments.baseline,
                KVROCKS: arguments.kvrocks}
    arguments.binaries = {name: path for name, path in binaries.items() if path}
    return arguments


def main() -> int:
    arguments = parse_arguments()
    print(f"The machine has {machine()}.")
    for speed in arguments.speeds:
        print(f"The slow disk has {describe(speed)}.")
    rows = []
    with contextlib.ExitStack() as stack:
        servers = {name: Database(name, arguments, stack) for name in arguments.binaries}
        for mode in ["fill", *arguments.only]:
            steps = measure(servers, mode, 1 if mode == "fill" else arguments.rounds)
            rows += [[STEPS[mode], name, *step.cells(), ratio(steps[HOLDFAST].rate, step.rate)]
                     for name, step in steps.items()]
        table(f"{arguments.keys:,} keys with {arguments.content} values of about "
              f"{arguments.value_bytes:,} bytes",
              ["Step", "Server", "Commands a second", "CPU, µs", "Longest wait, s",
               "Holdfast's rate by this one"], rows)
        table("SCAN for a rare prefix", ["Server", "Seconds"],
              [[name, f"{server.scan_seconds():.2f}"] for name, server in servers.items()])
    return 0


if __name__ == "__main__":
    sys.exit(main())
