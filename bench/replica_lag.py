#!/usr/bin/env python3
"""Measures the lag and the processor time of a replica whose primary redis-benchmark saturates.

Holdfast and the peer take turns as the only replica of the same kind of primary, and both log with
`appendfsync everysec`. A probe writes a key to the primary ten times a second, and the lag is the
time from the primary's reply until the replica shows it. With --reverse they take turns as the
primary of a peer instead. The table has the medians of the rounds.
"""

import argparse
import os
import statistics
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))),
                                "tests", "compat"))

from compare import machine, ratio, table  # noqa: E402
from replication import catch_up, follow, peer, syncs  # noqa: E402
from server_process import (REDIS_SERVER, ServerProcess, add_server_argument, logged,  # noqa: E402
                            server_under_test)

PROBE_INTERVAL_S = 0.1
POLL_INTERVAL_S = 0.001
COLUMNS = ("commands a second", "median lag, ms", "worst lag, ms",
           "CPU of the replica, µs a command", "CPU of the primary, µs a command")


def probe_lags(primary: ServerProcess, replica: ServerProcess,
               load: "subprocess.Popen[bytes]") -> list[float]:
    lags: list[float] = []
    with primary.connect() as writer, replica.connect() as reader:
        while load.poll() is None:
            value = b"%d" % len(lags)
            writer.must("SET", "probe", value)
            written_at = time.monotonic()
            while reader.must("GET", "probe") != value:
                time.sleep(POLL_INTERVAL_S)
            lags.append((time.monotonic() - written_at) * 1000)
            time.sleep(PROBE_INTERVAL_S)
    return lags


def measure(primary: ServerProcess, replica: ServerProcess, test: str,
            requests: int) -> list[float]:
    follow(replica, primary)
    before = replica.cpu_seconds(), primary.cpu_seconds()
    started_at = time.monotonic()
    with subprocess.Popen(["redis-benchmark", *primary.tool_flags(), "-t", test, "-P", "16", "-q",
                           "-r", "1000000", "-d", "32", "-n", str(requests)],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as load:
        lags = probe_lags(primary, replica, load)
    seconds = time.monotonic() - started_at
    catch_up(primary, replica)
    if load.returncode != 0 or syncs(primary) != (1, 0):
        sys.exit("the load has failed, or the replica was disconnected")
    return [requests / seconds, statistics.median(lags), max(lags),
            (replica.cpu_seconds() - before[0]) / requests * 1e6,
            (primary.cpu_seconds() - before[1]) / requests * 1e6]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--peer", default=REDIS_SERVER)
    parser.add_argument("--test", default="set", help="a test of redis-benchmark")
    parser.add_argument("--requests", type=int, default=2_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--reverse", action="store_true")
    arguments = parser.parse_args()
    binaries = {"Holdfast": server_under_test(arguments), "the peer": arguments.peer}
    rounds: dict[str, list[list[float]]] = {name: [] for name in binaries}
    for _ in range(arguments.rounds):
        for name, binary in binaries.items():
            with peer(arguments.peer) as fixed, peer(binary, *logged("everysec")) as compared:
                pair = (compared, fixed) if arguments.reverse else (fixed, compared)
                rounds[name].append(measure(*pair, arguments.test, arguments.requests))
    ours, theirs = ([statistics.median(column) for column in zip(*each)]
                    for each in rounds.values())
    role = "primary" if arguments.reverse else "replica"
    table("%s as the %s, on %s" % (arguments.test.upper(), role, machine()),
          ["", *binaries, "ratio"],
          [[name, "%.2f" % first, "%.2f" % second, ratio(first, second)]
           for name, first, second in zip(COLUMNS, ours, theirs)])


if __name__ == "__main__":
    main()
