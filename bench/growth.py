#!/usr/bin/env python3
"""How the CPU time of expiry and of imports grows at ten times the size.

  bench/growth.py                          50,000 and 500,000 keys or elements
  bench/growth.py --size 200000 --only zset

Expiry deletes so many cold keys beside twice as many that stay. An import loads an RDB file with
one collection whose elements have 200 bytes, with 4 MB of memory. The script exits with 1 if a
time grows more than 15 times.
"""

import argparse
import os
import sys
import tempfile
import time

from harness.bulk_files import KINDS, io_bytes, write_dump
from harness.server_process import ServerProcess, add_server_argument, server_under_test

MOST_GROWTH = 15
SET_KEYS = "for i = ARGV[1], ARGV[2] do redis.call('SET', redis.sha1hex(i), i, 'PX', ARGV[3]) end"


def measure_expiry(binary: str, keys: int) -> tuple[float, int]:
    """Returns the CPU seconds and the bytes read."""
    flags = ["--appendonly", "no", "--save", "", "--enable-debug-command", "yes"]
    with ServerProcess(binary, flags) as server, server.connect(timeout_s=3600) as client:
        client.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        for third, ttl_ms in enumerate((1, 86_400_000, 86_400_000)):
            for first in range(third * keys, (third + 1) * keys, 2000):
                last = min(first + 2000, (third + 1) * keys) - 1
                client.must("EVAL", SET_KEYS, 0, first, last, ttl_ms)
        client.must("DEBUG", "SPILL")
        client.must("SAVE")
        seconds, read = server.cpu_seconds(), io_bytes(server.pid, "rchar")
        client.must("DEBUG", "SET-ACTIVE-EXPIRE", 1)
        while client.must("DBSIZE") > 2 * keys:
            time.sleep(0.05)
        return server.cpu_seconds() - seconds, io_bytes(server.pid, "rchar") - read


def measure_import(binary: str, kind: str, elements: int) -> tuple[float, int]:
    """Returns the CPU seconds and the bytes written."""
    with tempfile.TemporaryDirectory() as folder:
        dump = os.path.join(folder, "dump.rdb")
        write_dump(dump, (kind,), elements)
        flags = ["--maxmemory", "4mb", "--import", dump]
        with ServerProcess(binary, flags, ready_timeout_s=3600) as server:
            return server.cpu_seconds(), io_bytes(server.pid, "wchar")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--size", type=int, default=50000, help="the smaller of the two sizes")
    parser.add_argument("--only", choices=("expiry", *KINDS))
    options = parser.parse_args()
    binary = server_under_test(options)
    worst = 0.0
    for name in [options.only] if options.only else ["expiry", *KINDS]:
        (small_s, small_bytes), (large_s, large_bytes) = [
            measure_expiry(binary, size) if name == "expiry" else measure_import(binary, name, size)
            for size in (options.size, 10 * options.size)]
        growth = large_s / max(small_s, 0.01)
        worst = max(worst, growth)
        print("%-10s %6.2f s and %6.2f s of CPU (%4.1f times), %5d MB and %5d MB %s"
              % (name, small_s, large_s, growth, small_bytes >> 20, large_bytes >> 20,
                 "read" if name == "expiry" else "written"), flush=True)
    return int(worst > MOST_GROWTH)


if __name__ == "__main__":
    sys.exit(main())
