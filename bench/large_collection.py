#!/usr/bin/env python3
"""What one very large hash does to others: 20,000 small commands a second over many keys while it
is filled, saved, spilled, loaded, read, copied and deleted, next to redis-server.

  bench/large_collection.py                      10 million fields (some minutes)
  bench/large_collection.py --fields 1000000 --rounds 3

For each step: p99.9 and the longest of the small commands (9 GETs to each SET), and how long the
step took. They go to 100,000 keys, so that some share the hash's shard, and through several
connections, so that some share its I/O thread. Steps that a server does not have are left out.
"""

import argparse
import os
import statistics
import sys
import time
from collections.abc import Callable, Iterator

from harness.checks import LONG_PATIENCE_S, eventually
from harness.resp import Status, encode
from harness.server_process import (REDIS_SERVER, ServerProcess, add_server_argument, is_redis,
                                    logged, server_under_test)
from paced import PacedLoad

SMALL_KEYS = 100_000
FIELDS_PER_COMMAND = 10
COMMANDS_PER_BATCH = 100
PAIR = b"$14\r\nfield:%08d\r\n$14\r\nvalue:%08d\r\n"
SETTLED_S = 1.0  # what a step leaves to the background belongs to it


class Large:
    """The server's large hash, and the steps it goes through."""

    def __init__(self, server: ServerProcess, fields: int) -> None:
        self.fields = fields
        self.server = server
        self.client = server.connect(timeout_s=600)

    def info(self, section: str) -> dict[str, str]:
        lines = self.client.must("INFO", section).decode().split("\r\n")
        return dict(line.split(":", 1) for line in lines if ":" in line)

    def fill_small(self) -> None:
        for start in range(0, SMALL_KEYS, 1000):
            self.client.send(b"".join(encode(b"SET", b"key:%d" % n, b"v" * 32)
                                      for n in range(start, start + 1000)))
            for _ in range(1000):
                self.client.read_reply()

    def fill(self) -> None:
        words = 2 + 2 * FIELDS_PER_COMMAND
        command = b"*%d\r\n$4\r\nHSET\r\n$5\r\nlarge\r\n" % words + PAIR * FIELDS_PER_COMMAND
        batch = FIELDS_PER_COMMAND * COMMANDS_PER_BATCH
        for start in range(0, self.fields, batch):
            numbers = tuple(n for field in range(start, start + batch) for n in (field, field))
            self.client.send(command * COMMANDS_PER_BATCH % numbers)
            for _ in range(COMMANDS_PER_BATCH):
                if self.client.read_reply() != b":%d\r\n" % FIELDS_PER_COMMAND:
                    sys.exit("an HSET was refused")

    def save(self) -> None:
        self.client.must("BGSAVE")
        eventually("the snapshot ends",
                   lambda: self.info("persistence")["rdb_bgsave_in_progress"] == "0",
                   LONG_PATIENCE_S, longest_pause_s=0.02)
        if self.info("persistence")["rdb_last_bgsave_status"] != "ok":
            sys.exit("the snapshot failed")

    def spill(self) -> None:
        """Only what has a TTL may go, and that is the hash alone. Eviction begins at 99% of the
        limit, which comes down slowly, so that no writer has to wait for memory."""
        self.client.must("EXPIRE", "large", 1_000_000)
        self.client.must("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
        limit = int(self.info("memory")["used_memory"])

        def is_cold() -> bool:
            nonlocal limit
            tiering = self.info("tiering")
            if tiering["cold_keys"] == "0" and tiering["cold_writes_queued"] == "0":
                limit -= limit // 200
                self.client.must("CONFIG", "SET", "maxmemory", limit)
            return tiering["cold_keys"] != "0"

        eventually("the collection is cold", is_cold, LONG_PATIENCE_S, longest_pause_s=0.02)

    def load(self) -> None:
        self.client.must("CONFIG", "SET", "maxmemory", 0)
        if self.client.must("HGET", "large", "field:00000001") != b"value:00000001":
            sys.exit("a field is not what it was")

    def read(self) -> None:
        """The reply is counted, not parsed: that would take longer than to make it."""
        left = len(b"*%d\r\n" % (2 * self.fields)) + self.fields * len(PAIR % (0, 0))
        self.client.send(encode("HGETALL", "large"))
        buffer = bytearray(1 << 20)
        while left > 0:
            got = self.client.socket.recv_into(buffer, min(left, len(buffer)))
            if got == 0:
                sys.exit("the server closed the connection")
            left -= got

    def copy(self) -> None:
        if self.client.must("COPY", "large", "copy") != 1:
            sys.exit("it was not copied")

    def delete(self) -> None:
        """The copy too, with whom it shares what it can: somewhere there the last of it goes."""
        self.client.must("DEL", "large")
        self.client.must("DEL", "copy")

    def unlink(self) -> None:
        self.client.must("UNLINK", "large")

    def expire(self) -> None:
        self.client.must("PEXPIRE", "large", 1)
        eventually("the collection is gone", lambda: self.client.must("EXISTS", "large") == 0,
                   LONG_PATIENCE_S, longest_pause_s=0.02)

    def steps(self) -> Iterator[tuple[str, Callable[[], None]]]:
        yield "nothing", lambda: time.sleep(2)
        yield "fill", self.fill
        yield "BGSAVE", self.save
        if not is_redis(self.server.binary):
            yield "spill", self.spill
            yield "load", self.load
        yield "HGETALL", self.read
        yield "COPY", self.copy
        yield "DEL", self.delete
        yield "fill again", self.fill
        yield "UNLINK", self.unlink
        yield "and again", self.fill
        yield "EXPIRE", self.expire


def measure(binary: str, arguments: argparse.Namespace) -> dict[str, tuple[float, float, float]]:
    """By step: p99.9 and longest in ms, seconds."""
    flags = logged("everysec", ["--auto-aof-rewrite-percentage", "0"])
    if not is_redis(binary):
        flags += ["--eviction-action", "spill"]
    figures = {}
    with ServerProcess(binary, flags) as server:
        large = Large(server, arguments.fields)
        if large.client.must("PING") != Status("PONG"):
            sys.exit("no server")
        large.fill_small()
        for name, step in large.steps():
            load = PacedLoad(server.port, ["small:mixed:%d:0:%d:32" % (arguments.rate, SMALL_KEYS)])
            time.sleep(0.2)
            started = time.monotonic()
            step()
            seconds = time.monotonic() - started
            time.sleep(SETTLED_S)
            found = load.stop()["small"]
            if found.errors:
                sys.exit("%s: %d small commands were refused" % (name, found.errors))
            figures[name] = (found.p999 / 1e3, found.longest / 1e3, seconds)
            print("%s, %s: p99.9 %.2f ms, longest %.1f ms, %.1f s"
                  % ((os.path.basename(binary), name) + figures[name]), flush=True)
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--fields", type=int, default=10_000_000, help="a multiple of 1000")
    parser.add_argument("--rate", type=int, default=20_000, help="small commands per second")
    parser.add_argument("--rounds", type=int, default=1)
    arguments = parser.parse_args()
    if arguments.fields % (FIELDS_PER_COMMAND * COMMANDS_PER_BATCH):
        parser.error("--fields is no multiple of 1000")
    binaries = [server_under_test(arguments), REDIS_SERVER]
    found: dict[str, list[dict]] = {binary: [] for binary in binaries}
    for _ in range(arguments.rounds):
        for binary in binaries:
            found[binary].append(measure(binary, arguments))
    print("\np99.9, longest (ms); seconds\n\n| step | holdfast | redis-server |\n|---|---|---|")
    for name in found[binaries[0]][0]:
        cells = ["%.2f, %.1f; %.1f" % tuple(statistics.median(run[name][i] for run in found[binary])
                                            for i in range(3))
                 if name in found[binary][0] else "" for binary in binaries]
        print("| %s | %s |" % (name, " | ".join(cells)))


if __name__ == "__main__":
    main()
