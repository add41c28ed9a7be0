#!/usr/bin/env python3
"""Hit ratios of the eviction policies on real traces, with the bars that the default must reach.

  bench/hit_ratio.py TRACES       a folder of NAME.u64.zst, which $HOLDFAST_TRACES may name instead
  bench/hit_ratio.py --sized      the traces whose values have sizes (sized_traces.py)
  bench/hit_ratio.py --shards 1   one shard instead of as many (up to 256) as have 64 entries each
  bench/hit_ratio.py --also P2.lis.zst P12.lis.zst --policies s3fifo exact
                                  adds traces in the format of the ARC paper, or as NAME.u64.zst
  bench/hit_ratio.py --through arc-oltp [--server PROGRAM]
                                  reads one trace from a real server that spills

Runs build/bench/bench/hit_ratio_bench: the engine's own policy code on its tables, every entry one
unit. The policy `exact` is the published S3-FIFO, and `baseline` is allkeys-s3fifo in the program
that --baseline names. The columns beside are measured elsewhere on the same traces: exact LRU,
Redis's LRU with 5 and 10 samples, its LFU at 1,000 and 10,000 requests a second, S3-FIFO with exact
lists, and what knowing the future would give. Bars of allkeys-s3fifo: a mean of 60.26, no cell a point
below exact LRU or the best of Redis's, corda-vault at least 33.0, and on the traces of --also no cell
two points below the exact algorithm. Bars of allkeys-adaptive: a mean of 61.2, and with --sized one of
53.8 and no cell a point below allkeys-s3fifo.

With --through, all keys of the trace are stored and moved to disk first. One client then reads them
in pipelines, and each key that the server loads from disk is a miss. The limits are 10% and 20% of
the values' bytes. The server also spends memory on other things, so the table shows how many keys
it held at the end.
"""

import argparse
import array
import os
import shutil
import subprocess
import sys
from pathlib import Path
from statistics import fmean

from harness.server_process import ServerProcess, add_server_argument, server_under_test
from sized_traces import read_sized_trace

REPOSITORY = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
SERVER_SIZES, VALUE_BYTES, PIPELINE = (10, 20), 500, 32
SIZES = ("1", "5", "10", "20")  # percent of the keys
COLUMNS = ("LRU", "redis-lru-5", "redis-lru-10", "redis-lfu@1k", "redis-lfu@10k", "S3-FIFO", "OPT")
KNOWN = {
    "orm-busy": ((77.03, 77.18, 77.23, 66.02, 64.57, 75.67, 82.83),
                 (84.13, 84.16, 84.18, 84.04, 83.54, 85.25, 90.18),
                 (88.01, 87.93, 88.00, 87.83, 87.87, 88.90, 93.31),
                 (92.11, 91.97, 92.05, 92.03, 91.90, 92.78, 95.90)),
    "web12": ((39.70, 39.43, 39.57, 37.71, 37.48, 41.02, 58.50),
              (60.00, 59.74, 59.89, 61.98, 61.47, 64.82, 74.67),
              (68.48, 68.18, 68.39, 69.85, 69.92, 72.25, 80.04),
              (75.67, 75.52, 75.65, 76.31, 76.26, 78.03, 83.98)),
    "corda-vault": ((33.33, 33.33, 33.33, 29.86, 29.75, 33.33, 33.33),
                    (33.33, 33.33, 33.33, 32.76, 32.66, 33.33, 33.33),
                    (33.33, 33.33, 33.33, 33.12, 33.01, 33.33, 33.33),
                    (33.33, 33.33, 33.33, 33.27, 33.20, 33.33, 33.33)),
    "arc-oltp": ((41.63, 41.33, 41.54, 41.66, 38.59, 46.46, 59.76),
                 (60.08, 59.96, 60.06, 59.49, 57.24, 62.11, 72.64),
                 (66.52, 66.37, 66.46, 66.74, 64.61, 67.78, 76.21),
                 (71.97, 71.89, 71.95, 72.00, 71.16, 72.60, 79.14)),
    "arc-p3": ((1.59, 1.58, 1.58, 1.58, 2.48, 4.03, 10.69),
               (4.33, 4.59, 4.39, 6.38, 12.20, 19.41, 35.88),
               (16.81, 17.93, 17.38, 19.85, 28.16, 33.91, 55.21),
               (50.29, 49.92, 50.30, 47.25, 49.83, 53.44, 70.06)),
    "w106": ((79.79, 79.82, 79.81, 79.42, 79.58, 81.25, 84.92),
             (85.68, 86.02, 85.90, 86.44, 86.86, 87.67, 91.80),
             (91.77, 91.72, 91.77, 91.23, 91.46, 92.17, 93.94),
             (93.38, 93.39, 93.39, 93.22, 93.17, 93.26, 94.80)),
}
SIZED_TRACES = ("tencent-2706", "tencent-1326", "cloudphysics", "ibm-docker+kv", "arc-oltp+graph",
                "web12+web")
ADAPTIVE_BAR, SIZED_BAR = 61.2, 53.8
POLICIES = ("s3fifo", "exact", "adaptive", "lru", "lfu", "random")
MEAN_BAR, BELOW_BAR, VAULT_BAR, BELOW_EXACT_BAR = 60.26, 1.0, 33.0, 2.0


def read_trace(path: str) -> bytes:
    """Returns the key numbers. A line of an ARC trace starts with a block and a count of blocks."""
    data = subprocess.run(["zstd", "-dcq", path], stdout=subprocess.PIPE, check=True).stdout
    if path.endswith(".u64.zst"):
        return data
    numbers: dict[int, int] = {}
    trace = array.array("Q")
    for line in data.splitlines():
        first, count = map(int, line.split()[:2])
        trace.extend(numbers.setdefault(block, len(numbers)) for block in range(first, first + count))
    return trace.tobytes()


def measure(arguments: argparse.Namespace, path: str) -> dict[tuple[str, str], float]:
    """Returns the hit ratios of one trace by policy and size."""
    trace = read_trace(path)
    shards = ["--shards", str(arguments.shards)] if arguments.shards else []
    ratios = {}
    for policy in arguments.policies:
        words = [arguments.baseline, *shards, "s3fifo"] if policy == "baseline" else [
            arguments.program, *shards, policy]
        run = subprocess.run([*words, "--", *SIZES], input=trace, stdout=subprocess.PIPE, check=True)
        for line in run.stdout.decode().splitlines():
            _, size, ratio, last = line.split()
            if "." not in ratio:  # Version 0.4.0 prints the number of shards first.
                ratio = last
            ratios[policy, size] = float(ratio)
    return ratios


def report_other_trace(arguments: argparse.Namespace, path: str) -> list[str]:
    """Prints the rows of a trace without known figures, and returns the bars that it misses."""
    ratios, name, missed = measure(arguments, path), os.path.basename(path).split(".")[0], []
    for size in SIZES:
        print("| %s | %s%% | " % (name, size)
              + " | ".join("%.2f" % ratios[policy, size] for policy in arguments.policies) + " |"
              + " |" * len(COLUMNS), flush=True)
        if ratios["s3fifo", size] < ratios["exact", size] - BELOW_EXACT_BAR:
            missed.append("%s at %s%%: %.2f, the exact algorithm %.2f"
                          % (name, size, ratios["s3fifo", size], ratios["exact", size]))
    return missed


def report_sized_traces(arguments: argparse.Namespace) -> bool:
    """Prints the hits on the traces with sizes, and returns whether the bars are reached."""
    traces = [read_sized_trace(Path(arguments.traces), name).packed() for name in SIZED_TRACES]
    shards = ["--shards", str(arguments.shards)] if arguments.shards else []
    hits = {}
    for policy in ("s3fifo", "lru", "adaptive", "adaptive-50", "adaptive-0"):
        rows = [line.split() for trace in traces for line in subprocess.check_output(
            [arguments.program, *shards, policy, "--", *SIZES], input=trace).splitlines()]
        hits[policy] = [float(row[2]) for row in rows]
        print("%s: hits %.2f, byte hits %.2f"
              % (policy, fmean(hits[policy]), fmean(float(row[3]) for row in rows)), flush=True)
    worst = min(new - old for new, old in zip(hits["adaptive"], hits["s3fifo"]))
    print("The worst cell of adaptive differs from s3fifo by %+.2f." % worst)
    return fmean(hits["adaptive"]) >= SIZED_BAR and worst > -BELOW_BAR


def report_through_server(binary: str, path: str) -> None:
    """Prints the share of a trace's reads that a server with `spill` answers from memory."""
    trace = array.array("Q", read_trace(path))
    keys, value = max(trace) + 1, b"v" * VALUE_BYTES
    print("| maxmemory | keys in memory | reads | cold reads | hit ratio |\n|" + "---|" * 5)
    for percent in SERVER_SIZES:
        limit = keys * VALUE_BYTES * percent // 100
        flags = ["--appendonly", "no", "--save", "", "--io-threads", 1,
                 "--enable-debug-command", "local", "--maxmemory-policy", "allkeys-s3fifo"]
        with ServerProcess(binary, flags) as server, server.connect() as client:
            for first in range(0, keys, 1000):
                client.must("MSET", *(word for key in range(first, min(first + 1000, keys))
                                      for word in (key, value)))
            client.must("DEBUG", "SPILL")
            client.must("CONFIG", "SET", "maxmemory", limit)
            for at in range(0, len(trace), PIPELINE):
                replies = client.pipeline([("GET", key) for key in trace[at:at + PIPELINE]])
                if any(len(reply) < VALUE_BYTES for reply in replies):
                    sys.exit("the server did not return a value: %r" % min(replies, key=len))
            info = client.info("tiering")
        loaded = int(info["loaded_keys"])
        print("| %.1f MB | %d | %d | %d | %.2f |"
              % (limit / 2**20, keys - int(info["cold_keys"]), len(trace), loaded,
                 100 * (1 - loaded / len(trace))), flush=True)


def judge(trace, size, ratio, known):
    """What of the bars a cell of allkeys-s3fifo misses."""
    missed = []
    if ratio < max(known[:5]) - BELOW_BAR:
        missed.append("%s at %s%%: %.2f, the best of LRU and Redis's %.2f"
                      % (trace, size, ratio, max(known[:5])))
    if trace == "corda-vault" and ratio < VAULT_BAR:
        missed.append("%s at %s%%: %.2f" % (trace, size, ratio))
    return missed


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    folder = os.environ.get("HOLDFAST_TRACES")
    parser.add_argument("traces", nargs="?" if folder else None, default=folder)
    parser.add_argument("--shards", type=int, default=0)
    parser.add_argument("--program", default=os.path.join(REPOSITORY, "build", "bench", "bench",
                                                          "hit_ratio_bench"))
    parser.add_argument("--baseline", metavar="PROGRAM", help="hit_ratio_bench of another build")
    parser.add_argument("--policies", nargs="+", choices=POLICIES, default=POLICIES,
                        help="s3fifo and exact always run")
    parser.add_argument("--sized", action="store_true", help="use the traces with sizes")
    parser.add_argument("--also", nargs="+", default=[], metavar="TRACE")
    parser.add_argument("--through", choices=KNOWN, help="read this trace from a real server")
    add_server_argument(parser)
    arguments = parser.parse_args()
    if arguments.through:
        path = os.path.join(arguments.traces, arguments.through + ".u64.zst")
        if not shutil.which("zstd") or not os.path.exists(path):
            sys.exit("needs zstd and %s; give the folder of the traces" % path)
        report_through_server(server_under_test(arguments), path)
        return 0
    policies = arguments.policies = list(dict.fromkeys(
        ["s3fifo", "exact", *arguments.policies] + (["baseline"] if arguments.baseline else [])))
    paths = {name: os.path.join(arguments.traces, name + ".u64.zst") for name in KNOWN}
    absent = [path for path in paths.values() if not os.path.exists(path)]
    if absent:
        sys.exit("there is no %s; give the folder of the traces" % absent[0])
    if not shutil.which("zstd") or not os.access(arguments.program, os.X_OK):
        sys.exit("needs zstd and %s (tools/build bench)" % arguments.program)
    if arguments.sized:
        return 0 if report_sized_traces(arguments) else 1
    print("| trace | size | " + " | ".join("**%s**" % name for name in policies) + " | "
          + " | ".join(COLUMNS) + " |\n|" + "---|" * (2 + len(policies) + len(COLUMNS)))
    sums, missed, cells = dict.fromkeys(policies, 0.0), [], 0
    for trace, known in KNOWN.items():
        ratios = measure(arguments, paths[trace])
        for size, row in zip(SIZES, known):
            cells += 1
            for policy in policies:
                sums[policy] += ratios[policy, size]
            missed += judge(trace, size, ratios["s3fifo", size], row)
            print("| %s | %s%% | " % (trace, size)
                  + " | ".join("%.2f" % ratios[policy, size] for policy in policies) + " | "
                  + " | ".join("%.2f" % value for value in row) + " |", flush=True)
    for path in arguments.also:
        missed += report_other_trace(arguments, path)
    print("mean of the first %d rows: " % cells
          + ", ".join("%s %.2f" % (name, sums[name] / cells) for name in policies))
    if sums["s3fifo"] / cells < MEAN_BAR:
        missed.append("mean of allkeys-s3fifo: %.2f" % (sums["s3fifo"] / cells))
    if "adaptive" in sums and sums["adaptive"] / cells < ADAPTIVE_BAR:
        missed.append("mean of allkeys-adaptive: %.2f" % (sums["adaptive"] / cells))
    print("\n".join("MISSED " + line for line in missed) or "every bar is reached")
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
