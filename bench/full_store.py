#!/usr/bin/env python3
"""Measures how a full store uses its disk: its live data, the peak of its files, and its writes.

  bench/full_store.py                            runs all loads with `max-disk 256mb`
  bench/full_store.py --baseline OLD --only 1kb  compares with another build of Holdfast
  bench/full_store.py --volume                   takes the limit from a volume of that size
  bench/full_store.py --database 0.65 --volume   overwrites a database of that share of the size
  bench/full_store.py --slow-disk 16000          runs on the model of a cloud disk

One client writes as fast as it may, in pipelines of at most 1/256 of the size. A cache gets new
keys, and evicts with allkeys-lru. The server has a tenth of the size as `maxmemory`. The sizes of
the values vary from half to one and a half times their mean, except in `mixed`, where they are
log-uniform from 128 bytes to 128 KB. In `mixed-ttl`, every other value expires after two seconds.

After it has written 1.2 times the size, the client writes the size once more in five rounds. The
builds take each round one after another, and those that wait are suspended. The live data is the
mean number of keys in these rounds, times the size of a key after a final COMPACT. The bytes
written include the AOF and the spill log. The peak is that of the whole run, without the reserve.

Each server has its own tmpfs, whose use is read every 5 ms. The script therefore needs root, and
memory for the files.
"""

import argparse
import contextlib
import os
import random
import sys
import tempfile
import time
from pathlib import Path
from statistics import mean
from typing import NamedTuple

from beyond.disk_speed import add_slow_disk_arguments, describe, speeds_of
from beyond.report import MB, progress
from beyond.server import BASELINE, HOLDFAST, Server
from compare import in_turn, machine, table
from harness.resp import Client
from harness.server_process import add_server_argument, server_under_test
from harness.slow_disk import SlowDisk
from harness.small_volume import Skipped, Volume, enter_mount_namespace, peak_of_files

ROUNDS = 5
WARM_UP_SIZES = 1.2
POOL_BYTES = 64 * MB
HASH_FIELDS = 8
LONGEST_FIELD_BYTES = 2000


class Load(NamedTuple):
    mean_bytes: int
    form: str = "string"

    @property
    def row_bytes(self) -> float:
        """A key takes about so much in a table."""
        return self.mean_bytes * (0.35 if self.form == "text" else 1.015) + 40


LOADS = {"200b": Load(200), "1kb": Load(1000), "8kb": Load(8000), "mixed": Load(18900, "mixed"),
         "text": Load(1000, "text"), "ttl": Load(1000, "ttl"), "hash": Load(1000, "hash"),
         "1.1mb": Load(1_100_000), "16mb": Load(16_000_000), "large-hash": Load(400_000, "hash"),
         "mixed-ttl": Load(8000, "mixed-ttl")}


def new_pool(load: Load) -> bytes:
    source = random.Random(1)
    if load.form != "text":
        return source.randbytes(POOL_BYTES)
    words = [source.randbytes(source.randint(1, 5)).hex().encode() for _ in range(5000)]
    weights = [1 / rank for rank in range(1, len(words) + 1)]
    return b" ".join(source.choices(words, weights, k=POOL_BYTES // 8))


class FullStore(Server):
    """One build's store on its own volume, and what has been measured of it."""

    def __init__(self, name: str, arguments: argparse.Namespace, load: Load, pool: bytes,
                 stack: contextlib.ExitStack) -> None:
        self.size = arguments.size * MB
        self.volume = Volume("tmpfs", arguments.size if arguments.volume
                             else 5 * arguments.size + 1024)
        stack.callback(self.volume.close)
        flags = ["--maxmemory", self.size // 10, "--maxmemory-policy", "allkeys-lru",
                 "--max-disk", 0 if arguments.volume else self.size,
                 "--max-disk-policy", "refuse" if arguments.database else "drop-coldest"]
        disk = None
        if arguments.speeds:
            scratch = stack.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-bench-"))
            disk = SlowDisk(Path(scratch), arguments.speeds[0], self.size // 10)
        super().__init__(name, argparse.Namespace(**{**vars(arguments), "dir": self.volume.path}),
                         flags, stack, disk=disk)
        self.load, self.pool, self.random = load, pool, random.Random(2)
        self.most_keys = int(arguments.database * self.size / load.row_bytes)
        self.sent = self.refused = self.set_bytes = self.written_bytes = self.peak_bytes = 0
        self.seconds = self.longest_seconds = self.cpu_seconds = 0.0
        self.key_counts: list[int] = []

    def next_command(self) -> tuple[tuple[object, ...], int]:
        self.sent += 1
        is_new = not self.most_keys or self.sent <= self.most_keys
        key = b"page:%d" % (self.sent if is_new else 1 + self.random.randrange(self.most_keys))
        share = self.random.random()
        size = int(128 * 1024 ** share if self.load.form == "mixed"
                   else self.load.mean_bytes * (0.5 + share))
        begin = int(self.random.random() * (len(self.pool) - size))
        value = self.pool[begin:begin + size]
        if self.load.form.endswith("ttl"):
            is_brief = self.load.form == "mixed-ttl" and self.sent % 2 == 0
            return ("SET", key, value, "EX", 2 if is_brief else 3600), size
        if self.load.form != "hash":
            return ("SET", key, value), size
        step = min(size // HASH_FIELDS + 1, LONGEST_FIELD_BYTES)
        fields = [(b"field%d" % (at // step), value[at:at + step]) for at in range(0, size, step)]
        return ("HSET", key, *(part for field in fields for part in field)), size

    def number(self, client: Client, section: str, field: str) -> int:
        return int(client.must("INFO", section).decode().split(f"\n{field}:")[1].split()[0])

    def bytes_passed_to_write(self) -> int:
        """The counters of the device stay 0 on a tmpfs."""
        return int(Path(f"/proc/{self.pid}/io").read_text().split("wchar:")[1].split()[0])

    def write(self, sizes: float) -> None:
        batch = min(250, self.size // 256 // self.load.mean_bytes + 1)
        batches = int(sizes * self.size / self.load.row_bytes / batch) + 1
        with self.turn(), peak_of_files(self.volume, self.process.folder) as peak, \
                self.process.connect(timeout_s=600) as client:
            began, used, written = time.monotonic(), self.counters(), self.bytes_passed_to_write()
            for number in range(batches):
                commands, lengths = zip(*(self.next_command() for _ in range(batch)))
                sent_at = time.monotonic()
                replies = client.pipeline(commands)
                self.longest_seconds = max(self.longest_seconds, time.monotonic() - sent_at)
                accepted = [size for size, reply in zip(lengths, replies) if reply[:1] != b"-"]
                self.refused += batch - len(accepted)
                self.set_bytes += sum(accepted)
                if number % (batches // 8 + 1) == 0:
                    self.key_counts.append(self.most_keys or self.sent - self.refused
                                           - self.number(client, "stats", "evicted_keys")
                                           - self.number(client, "stats", "expired_keys"))
            self.seconds += time.monotonic() - began
            self.cpu_seconds += self.counters().since(used).cpu_seconds
            self.written_bytes += self.bytes_passed_to_write() - written
        self.peak_bytes = max(self.peak_bytes, peak[0])

    def warm_up(self) -> None:
        self.write(WARM_UP_SIZES)
        self.set_bytes = self.written_bytes = 0
        self.seconds = self.cpu_seconds = 0
        self.key_counts.clear()

    def bytes_of_a_key(self) -> float:
        self.volume.resize(5 * self.size + 1024 * MB)
        with self.turn(), self.process.connect(timeout_s=600) as client:
            client.must("CONFIG", "SET", "max-disk", 0)
            client.must("COMPACT")
            return self.number(client, "tiering", "cold_disk_bytes") / int(client.must("DBSIZE"))

    def row(self) -> list[str]:
        live_bytes = mean(self.key_counts) * self.bytes_of_a_key()
        set_bytes = max(self.set_bytes, 1)
        return [self.name, f"{live_bytes / self.size:.1%}", f"{self.peak_bytes / self.size:.1%}",
                f"{self.written_bytes / set_bytes:.2f}", f"{set_bytes / MB / self.seconds:.1f}",
                f"{self.cpu_seconds * 1000 * MB / set_bytes:.1f}", f"{self.longest_seconds:.2f}",
                str(self.refused)]


def measure(name: str, arguments: argparse.Namespace) -> list[list[str]]:
    pool = new_pool(LOADS[name])
    with contextlib.ExitStack() as stack:
        stores = {build: FullStore(build, arguments, LOADS[name], pool, stack)
                  for build in arguments.binaries}
        for store in stores.values():
            store.warm_up()
        for number in range(ROUNDS):
            progress(f"{name}: round {number + 1} of {ROUNDS}")
            for build in in_turn(stores, number):
                stores[build].write(1 / ROUNDS)
        rows = [[name, *store.row()] for store in stores.values()]
    return rows


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--baseline", metavar="PATH", help="another Holdfast to compare with")
    parser.add_argument("--only", nargs="+", choices=list(LOADS), default=list(LOADS),
                        help="runs only these loads")
    parser.add_argument("--size", type=int, default=256, metavar="MB",
                        help="the value of max-disk, or the size of the volume (default: 256)")
    parser.add_argument("--volume", action="store_true", help="sets no max-disk")
    parser.add_argument("--database", type=float, default=0, metavar="SHARE",
                        help="overwrites keys that take this share of the size, with `refuse`")
    add_slow_disk_arguments(parser, several=False)
    arguments = parser.parse_args()
    arguments.speeds = speeds_of(parser, arguments)
    arguments.page_cache = 0
    arguments.binaries = {HOLDFAST: server_under_test(arguments)}
    if arguments.baseline:
        arguments.binaries[BASELINE] = os.path.abspath(arguments.baseline)
    return arguments


def main() -> int:
    arguments = parse_arguments()
    try:
        enter_mount_namespace()
        rows = [row for name in arguments.only for row in measure(name, arguments)]
    except Skipped as reason:
        sys.exit(f"The benchmark cannot mount its volumes: {reason}")
    print(f"The machine has {machine()}.")
    title = "A {} with {} of {:,} MB".format("database" if arguments.database else "cache",
                                             "a volume" if arguments.volume else "a max-disk",
                                             arguments.size)
    table(title + "".join(f", on a disk of {describe(speed)}" for speed in arguments.speeds),
          ["Load", "Server", "Live data", "Peak", "Bytes written for a byte set", "MB/s",
           "CPU ms for a MB", "Longest wait, s", "Refused"], rows)
    return 0


if __name__ == "__main__":
    sys.exit(main())
