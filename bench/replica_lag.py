#!/usr/bin/env python3
"""Measures the lag of a replica under a pipelined load, and its stale reads when it is idle.

Holdfast and the peer take turns as the primary and as its only replica, and all servers log with
`appendfsync everysec`. First a client reads each of its writes from the replica as soon as the
primary has replied. Then redis-benchmark saturates the primary while a probe writes a key to it,
and the lag is the time from the primary's reply until the replica shows that key. The table has
the medians of the rounds, and the CPU times are those of all threads.
"""

import argparse
import os
import shutil
import statistics
import subprocess
import sys
import time

from compare import machine, ratio, table
from harness.replication import catch_up, follow, peer, run, syncs
from harness.server_process import (REDIS_SERVER, ServerProcess, add_server_argument, logged,
                                    server_under_test)

PROBE_INTERVAL_S = 0.02
POLL_INTERVAL_S = 0.0002
# An application does other work between its writes.
WRITE_INTERVAL_S = 0.002
# Each pair is a primary and its replica. The first one is the reference.
PAIRS = (("peer", "peer"), ("peer", "Holdfast"), ("Holdfast", "Holdfast"), ("Holdfast", "peer"))
COLUMNS = ("median lag, ms", "worst lag, ms", "stale reads, %", "commands a second",
           "CPU of the primary, µs a command", "CPU of the replica, µs a command")


def stale_percent(primary: ServerProcess, replica: ServerProcess, reads: int) -> float:
    stale = 0
    with primary.connect() as writer, replica.connect() as reader:
        for number in range(reads):
            writer.must("SET", "fresh", number)
            stale += reader.must("GET", "fresh") != b"%d" % number
            time.sleep(WRITE_INTERVAL_S)
    return 100 * stale / reads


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


def measure(primary: ServerProcess, replica: ServerProcess,
            arguments: argparse.Namespace) -> list[float]:
    test, requests = arguments.test, arguments.requests
    follow(replica, primary)
    run(primary, "SET", "fresh", "none")
    catch_up(primary, replica)
    stale = stale_percent(primary, replica, arguments.reads)
    before = primary.cpu_seconds(), replica.cpu_seconds()
    started_at = time.monotonic()
    program = ["redis-benchmark"]
    if arguments.rate:
        program = ["valkey-benchmark", "--rps", str(arguments.rate)]
    with subprocess.Popen([*program, *primary.tool_flags(), "-t", test, "-P", "16", "-q",
                           "-r", "1000000", "-d", "32", "-n", str(requests)],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as load:
        lags = probe_lags(primary, replica, load)
    seconds = time.monotonic() - started_at
    catch_up(primary, replica)
    if load.returncode != 0 or syncs(primary) != (1, 0):
        sys.exit("the load has failed, or the replica was disconnected")
    return [statistics.median(lags), max(lags), stale, requests / seconds,
            (primary.cpu_seconds() - before[0]) / requests * 1e6,
            (replica.cpu_seconds() - before[1]) / requests * 1e6]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--peer", default=REDIS_SERVER)
    parser.add_argument("--test", default="set", help="a test of redis-benchmark")
    parser.add_argument("--requests", type=int, default=1_000_000)
    parser.add_argument("--reads", type=int, default=400, help="reads directly after a write")
    parser.add_argument("--rate", type=int, help="commands a second, with valkey-benchmark on PATH")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    peer_path = os.path.abspath(shutil.which(arguments.peer) or arguments.peer)
    binaries = {"Holdfast": server_under_test(arguments), "peer": peer_path}
    rounds: list[list[list[float]]] = [[] for _ in PAIRS]
    for _ in range(arguments.rounds):
        for (first, second), results in zip(PAIRS, rounds):
            with peer(binaries[first], *logged("everysec")) as primary, \
                    peer(binaries[second], *logged("everysec")) as replica:
                results.append(measure(primary, replica, arguments))
    medians = [[statistics.median(column) for column in zip(*each)] for each in rounds]
    table("%s with one replica, on %s" % (arguments.test.upper(), machine()),
          ["primary", "replica", "lag relative to the first row", *COLUMNS],
          [[*pair, ratio(row[0], medians[0][0]), *("%.2f" % value for value in row)]
           for pair, row in zip(PAIRS, medians)])


if __name__ == "__main__":
    main()
