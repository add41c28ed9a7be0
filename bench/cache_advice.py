#!/usr/bin/env python3
"""Compares the cache advice with the hit ratios that a real server then reaches.

  bench/cache_advice.py TRACE...          the accuracy, on traces named NAME.u64.zst or NAME.lis.zst
  bench/cache_advice.py --disk TRACE...   the accuracy for max-disk as well as for maxmemory
  bench/cache_advice.py --cost TRACE...   the CPU time with and without the advice
  bench/cache_advice.py --hot-keys        redis-cli --hotkeys after Zipf load on a million keys

Each request of a trace reads a key, and writes it if it is missing. The accuracy is measured with a
script that does this for a hundred keys a call, so that no read overtakes an earlier write. One
server gives the advice, and a new server then runs the trace for each line of that advice.
"""

import argparse
import array
import itertools
import os
import random
import re
import statistics
import subprocess
import sys
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from harness.advice import (disk_predictions, predictions, read_through, real_hit_ratio,
                            total_hit_ratio)
from harness.resp import encode
from harness.server_process import ServerProcess, add_server_argument, server_under_test
from hit_ratio import read_trace

MOST_ERROR_POINTS = 3.0
MOST_MEMORY_PERCENT = 1.0
MOST_CPU_PERCENT = 2.0
DISK_FACTORS = (0.5, 1, 2, 4)
PIPELINE = 64
MISS = b"$-1\r\n"


def start(options: argparse.Namespace, limit: int, policy: str, advice: bool) -> ServerProcess:
    return ServerProcess(options.server, [
        "--appendonly", "no", "--save", "", "--eviction-action", options.action, "--io-threads", 1,
        "--maxmemory", limit, "--maxmemory-policy", policy,
        "--cache-advice", "yes" if advice else "no"])


def limit_for(options: argparse.Namespace, trace: Sequence[int]) -> int:
    return int(max(trace) * options.value_bytes * options.percent / 100)


def report_error(label: str, factor: float, predicted: float, measured: float) -> float:
    """Prints one comparison, and returns its error in points."""
    error = 100 * (predicted - measured)
    print("  %-17s x%-4g advised %6.2f  measured %6.2f  error %+5.2f"
          % (label, factor, 100 * predicted, 100 * measured, error), flush=True)
    return abs(error)


def check_accuracy(options: argparse.Namespace, name: str, trace: Sequence[int]) -> bool:
    limit = limit_for(options, trace)
    with start(options, limit, options.policy, True) as server, server.connect() as client:
        read_through(client, trace, options.value_bytes)
        advised, own_ratio = predictions(client), real_hit_ratio(client)
        state = client.info("advice")
    memory = 100 * int(state["advice_memory_bytes"]) / limit
    print("%s: maxmemory is %.1f MB, the advice takes %.2f%% of it and samples %.2f%% of the keys"
          % (name, limit / 2**20, memory, 100 * float(state["advice_sample_ratio"])))
    worst = 0.0
    for (policy, factor), predicted in advised.items():
        measured = own_ratio
        if (policy, factor) != (options.policy, 1):
            with start(options, int(limit * factor), policy, False) as server, \
                    server.connect() as client:
                read_through(client, trace, options.value_bytes)
                measured = real_hit_ratio(client)
        worst = max(worst, report_error(policy, factor, predicted, measured))
    return bool(advised) and worst <= MOST_ERROR_POINTS and memory <= MOST_MEMORY_PERCENT


def check_disk(options: argparse.Namespace, name: str, trace: Sequence[int]) -> bool:
    """The servers run at the same time, because their writers often wait for disk space."""
    limit = int(max(trace) * options.disk_value_bytes * options.disk_percent / 100)
    memory = max(limit // 8, 8 << 20)

    def run(factor: float) -> tuple[float, dict[float, float]]:
        flags = ["--io-threads", 1, "--maxmemory", memory, "--maxmemory-policy", options.policy,
                 "--max-disk", int(limit * factor), "--max-disk-policy", "drop-coldest",
                 "--appendfsync", "no", "--cache-advice", "yes" if factor == 1 else "no"]
        with ServerProcess(options.server, flags) as server, server.connect() as client:
            read_through(client, trace, options.disk_value_bytes, compressible=False)
            return total_hit_ratio(client), disk_predictions(client)

    print("%s: max-disk is %.1f MB, and maxmemory is %.1f MB"
          % (name, limit / 2**20, memory / 2**20), flush=True)
    with ThreadPoolExecutor(len(DISK_FACTORS)) as pool:
        runs = dict(zip(DISK_FACTORS, pool.map(run, DISK_FACTORS)))
    errors = [report_error("max-disk", factor, predicted, runs[factor][0])
              for factor, predicted in runs[1][1].items()]
    return bool(errors) and max(errors) <= MOST_ERROR_POINTS


def check_cost(options: argparse.Namespace, name: str, trace: Sequence[int]) -> bool:
    """Two servers get each pipeline in turn, so that changes of the machine's speed hit both."""
    limit, value = limit_for(options, trace), b"v" * options.value_bytes
    ratios = []
    for turn in range(options.rounds):
        advised = turn % 2
        with start(options, limit, options.policy, advised == 0) as first, \
                start(options, limit, options.policy, advised == 1) as second, \
                first.connect() as first_client, second.connect() as second_client:
            for at in range(0, len(trace), PIPELINE):
                reads = [("GET", key) for key in trace[at:at + PIPELINE]]
                for client in (first_client, second_client):
                    replies = client.pipeline(reads)
                    client.pipeline([("SET", key, value)
                                     for (_, key), reply in zip(reads, replies) if reply == MISS])
            seconds = [first.cpu_seconds(), second.cpu_seconds()]
        ratios.append(seconds[advised] / seconds[1 - advised])
    print("%s: CPU time with the advice divided by that without: median %.3f of %s"
          % (name, statistics.median(ratios), " ".join("%.3f" % each for each in ratios)))
    return 100 * (statistics.median(ratios) - 1) <= MOST_CPU_PERCENT


def check_hot_keys(options: argparse.Namespace) -> bool:
    keys = range(options.keys)
    weights = list(itertools.accumulate((rank + 1) ** -0.99 for rank in keys))
    reads = random.Random(1).choices(keys, cum_weights=weights, k=options.keys)
    flags = ["--maxmemory", max(options.keys * 40, 8 << 20), "--appendonly", "no"]
    with ServerProcess(options.server, flags) as server, server.connect() as client:
        cli = ["redis-cli", *server.tool_flags()]
        for commands in ((("SET", "key:%d" % key, "v" * 100) for key in keys),
                         (("GET", "key:%d" % key) for key in reads)):
            subprocess.run([*cli, "--pipe"], input=b"".join(encode(*each) for each in commands),
                           stdout=subprocess.DEVNULL, check=True)
        before = client.info("tiering")
        output = subprocess.run([*cli, "--hotkeys"], capture_output=True, text=True, check=True)
        loaded = int(client.info("tiering")["loaded_keys"]) - int(before["loaded_keys"])
    named = {int(key) for key in re.findall(r"key:(\d+)", output.stdout.split("summary")[1])}
    found = len(named & set(range(10)))
    print("redis-cli named %d of the 10 hottest keys, and loaded %d of %s cold keys"
          % (found, loaded, before["cold_keys"]))
    return found >= 8 and loaded == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("traces", nargs="*", metavar="TRACE")
    parser.add_argument("--disk", action="store_true")
    parser.add_argument("--cost", action="store_true")
    parser.add_argument("--hot-keys", action="store_true")
    parser.add_argument("--action", choices=("drop", "spill"), default="drop")
    parser.add_argument("--policy", default="allkeys-adaptive")
    parser.add_argument("--value-bytes", type=int, default=500)
    parser.add_argument("--percent", type=float, default=15,
                        help="maxmemory, as a share of the bytes of all values")
    parser.add_argument("--disk-value-bytes", type=int, default=1000)
    parser.add_argument("--disk-percent", type=float, default=50,
                        help="max-disk, as a share of the bytes of all values")
    parser.add_argument("--requests", type=int, help="use only so many requests of each trace")
    parser.add_argument("--rounds", type=int, default=6, help="of --cost")
    parser.add_argument("--keys", type=int, default=1_000_000, help="of --hot-keys")
    options = parser.parse_args()
    options.server = server_under_test(options)
    if not options.traces and not options.hot_keys:
        parser.error("give a trace or --hot-keys")
    results = [check_hot_keys(options)] if options.hot_keys else []
    check = check_cost if options.cost else check_accuracy
    for path in options.traces:
        trace = array.array("Q", read_trace(path))[:options.requests]
        name = os.path.basename(path).split(".")[0]
        results.append(check(options, name, trace))
        if options.disk:
            results.append(check_disk(options, name, trace))
    print("Every target is reached." if all(results) else "A target is MISSED.")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
