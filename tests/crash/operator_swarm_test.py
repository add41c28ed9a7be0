#!/usr/bin/env python3
"""The swarm test with an operator: failovers, backups and restores under load lose no data.

An odd seed runs a primary with two replicas under three real Sentinels, and an even seed runs a
cluster of three nodes. The seed also decides the configuration and a few operations: restarts,
kills, pauses, promotions, backups, restores, a full disk, a damaged table or a lost volume. After
each operation, the data must have the writes that docs/durability.md promises, and all servers must
agree.

Two clients write throughout, with pipelines, transactions and a counter that they protect with
WATCH. Every promised write must appear exactly once, no refused write may appear, and the counter
must equal the number of its increments. Each backup is checked in the same way. During a fault, no
server may go on answering /readyz with 200 while it does not answer a read.

Up to two of the servers under the Sentinels are Redis. The Sentinels fail over only when an
operation expects it, so that a slow machine causes no promotion by itself. Filling a disk needs the
permission to mount a tmpfs.

  operator_swarm_test.py                                       the fixed seeds that CI runs
  operator_swarm_test.py --seeds 300 --jobs 6 --keep-going     seeds 1 to 300, with a summary
  operator_swarm_test.py --seed 17 --verbose                   one seed, step by step
  operator_swarm_test.py --seeds 20 --only damage_table        only this operation
  operator_swarm_test.py --seeds 300 --jobs 6 --only lose_volume --operations 1
                                                               one lost volume in each seed
  operator_swarm_test.py --seeds 20 --ignore counter,backup    go on after such findings
  operator_swarm_test.py --server /usr/bin/redis-server        check the test itself against Redis

No check depends on the machine's speed. What must happen has $HOLDFAST_PATIENCE_S seconds.
A seed makes the same choices every time, but processes race differently, so a rare finding may
need --repeat. The parts are in the folder operator_swarm:

  deployment                       the course of a seed, and the checks between its operations
  group, group_operations          the primary with its replicas, and what happens to them
  cluster, cluster_operations      the cluster, and what happens to it
  lost_volumes, synchronization    a lost volume in a failover; the stages of a synchronization
  servers, sentinels               the processes
  load, ledger                     the clients; their writes, and the comparison with the data
  backups, earlier_times           make backups and point-in-time restores, and check them
  history_faults                   steps of the clock, damaged histories and replaced directories
"""

import argparse
import collections
import glob
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
import traceback

from harness import skips
from harness.campaign import Result, parse_seeds, run_chosen_seeds
from harness.checks import Failed
from harness.server_process import add_server_argument, is_redis, server_under_test
from harness.small_volume import Skipped, Volume
from operator_swarm.cluster import RaftCluster
from operator_swarm.group import Group
from swarm.finding import Finding
from swarm.server import log_tail

DEFAULT_SEEDS = "42-47"  # Between them, these have most of the operations that risk data.
TOPOLOGIES = {"cluster": RaftCluster, "sentinel": Group}
OPERATIONS = {name: {operation.__name__ for operation in topology.OPERATIONS}
              for name, topology in TOPOLOGIES.items()}
KINDS = {
    "lost": "the data lacks a write that must survive",
    "emptied": "a server has given up its data after another has lost its volume",
    "empty-candidate": "a server that has lost its volume offers itself in the place of the data",
    "backup": "a backup does not open, or lacks a write from before it began",
    "history": "damage to the history is missed, or a server writes to other data",
    "counter": "WATCH transactions have lost an update",
    "wrong-value": "a key has a value that no client wrote",
    "repeated": "a write was applied twice",
    "torn": "a transaction was applied in part",
    "refused": "the data has a write that was refused, or that a restore has undone",
    "unreadable": "a healthy server answers a read with an error",
    "diverged": "the servers do not come to have the same data",
    "unconfirmed": "WAIT does not count two healthy replicas",
    "unavailable": "the clients cannot write although enough servers are healthy",
    "ready": "/readyz keeps answering 200 on a server that does not answer a read",
    "not-ready": "/readyz does not answer 200 on a healthy server",
    "damaged-leader": "one damaged node keeps the cluster from serving",
    "restore": "a restored cluster follows an old primary",
    "users": "a node of a cluster accepts an old password, or refuses the newest",
    "offset": "a replica that has missed writes does not have the lower offset",
    "full-sync": "a clean restart or FAILOVER has caused a full synchronization",
    "failover": "FAILOVER is refused",
    "crash": "a server has ended by itself, or has logged a failed check",
    "stuck": "a step of the operator does not succeed",
    "exception": "the test has met something that it does not expect",
}


def names_from(known):
    def parse(text):
        for name in text.split(","):
            if name not in known:
                raise argparse.ArgumentTypeError("%s is none of %s" % (name, ", ".join(known)))
        return text.split(",")
    return parse


def parse_options(arguments=None):
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="kinds of findings:\n" + "\n".join("  %-17s%s" % pair for pair in KINDS.items()))
    add_server_argument(parser)
    parser.add_argument("--seed", type=int, help="run this seed alone")
    parser.add_argument("--seeds", type=parse_seeds, help="N, A-B or A- (default: %s, or 1- with "
                        "a time limit)" % DEFAULT_SEEDS)
    parser.add_argument("--repeat", type=int, default=1, help="run each seed this many times")
    parser.add_argument("--seconds", type=float, default=0, help="start no seed after this time")
    parser.add_argument("--jobs", type=int, default=2, help="seeds that run at the same time")
    parser.add_argument("--topology", choices=TOPOLOGIES, help="use it for every seed")
    parser.add_argument("--operations", type=int, help="the number of operations in a seed")
    parser.add_argument("--only", type=names_from(sorted(set().union(*OPERATIONS.values()))),
                        default=[], help="draw only these operations, separated by commas")
    parser.add_argument("--ignore", type=names_from(KINDS), default=[],
                        help="count these kinds of findings, but do not fail; separated by commas")
    parser.add_argument("--keep-going", action="store_true", help="do not stop at a finding")
    parser.add_argument("--keep", action="store_true",
                        help="keep the data of failed seeds, and not only their logs")
    parser.add_argument("--verbose", action="store_true", help="print each step")
    options = parser.parse_args(arguments)
    options.server = server_under_test(options)
    options.offered = set(options.only) or set().union(*OPERATIONS.values())
    if is_redis(options.server):
        options.offered.discard("lose_volume")  # Redis does not survive it.
    options.topologies = [name for name in TOPOLOGIES if options.topology in (name, None)
                          and OPERATIONS[name] & options.offered
                          and not (name == "cluster" and is_redis(options.server))]
    if not options.topologies:
        parser.error("the server, --topology and --only exclude each other")
    options.mounts = False
    return options


def can_mount():
    try:
        Volume("tmpfs", 1).close()
    except Skipped as reason:
        skips.skip("tmpfs", str(reason))
        return False
    return True


def repeat_command(seed, options):
    words = ["python3", "-B", os.path.relpath(__file__), "--seed", str(seed),
             "--server", options.server]
    for name in ("topology", "operations", "only", "ignore"):
        value = getattr(options, name)
        if value:
            words += ["--" + name, ",".join(value) if isinstance(value, list) else str(value)]
    return shlex.join(words)


def find(deployment):
    """Runs a seed and returns the finding that has ended it, or None."""
    try:
        deployment.run()
    except Finding as finding:
        return finding
    except (Failed, subprocess.TimeoutExpired) as failure:
        return Finding("stuck", "expected that %s" % failure)
    except Exception:  # A reply of an unforeseen form must not end a campaign.
        return Finding("exception", traceback.format_exc())
    return None


def describe(seed, finding, deployment):
    lines = ["PROBLEM in seed %d (%s): %s" % (seed, finding.kind, finding),
             "  repeat it: " + repeat_command(seed, deployment.options), "  what the seed did:",
             *("    " + line for line in deployment.history)]
    for process in deployment.processes:
        if os.path.exists(process.log_path):
            lines.append("  the end of the log of %s (port %d):" % (process, process.port))
            lines += ["    " + line for line in log_tail(process.log_path, 6)]
    return "\n".join(lines + ["  the logs are in " + deployment.folder])


def run_seed(seed, options):
    folder = os.path.realpath(tempfile.mkdtemp(prefix="holdfast-operator-%d-" % seed))
    topology = options.topologies[seed % len(options.topologies)]
    deployment = TOPOLOGIES[topology](seed, options, folder)
    finding = None
    try:
        finding = find(deployment)
        if finding and finding.kind in options.ignore:
            deployment.ignored[finding.kind], finding = finding, None
            deployment.counts["ended early"] += 1
        counts = deployment.counts
        counts.update({topology: 1, "writes": len(deployment.ledger.writes)})
        counts.update(("ignored", kind, seed) for kind in deployment.ignored)
        if finding:
            return Result(seed, finding.kind, describe(seed, finding, deployment), counts)
        return Result(seed, None, "", counts)
    finally:
        deployment.close()
        if not finding:
            shutil.rmtree(folder, ignore_errors=True)
        elif not options.keep:
            for directory in glob.glob(os.path.join(folder, "*", "")):
                shutil.rmtree(directory, ignore_errors=True)


def summarize(counts, found, seconds):
    print("%d seeds (%d with Sentinels, %d with a cluster) in %.0f s (%.1f CPU seconds each): "
          "%d writes, %d promotions of replicas, %d interrupted synchronizations, %d checked and "
          "%d refused backups"
          % (counts["seeds"], counts["sentinel"], counts["cluster"], seconds,
             sum(os.times()[:4]) / counts["seeds"], counts["writes"], counts["failovers"],
             counts["interrupted synchronizations"], counts["backups"], counts["refused backups"]))
    print("restores: " + ", ".join("%d %s" % (counts[name], name) for name in (
        "steps of the clock", "damaged histories", "replaced directories", "refused restores",
        "empty restores")))
    print("lost volumes: " + ", ".join("%d %s" % (counts[name], name) for name in (
        "copies emptied by REPLICAOF", "recoveries by the Sentinels", "recoveries by hand",
        "nodes replaced by hand", "nodes that replaced themselves")))
    print("operations: " + ", ".join("%s %d" % (name, counts[name]) for name in sorted(
        set().union(*OPERATIONS.values())) if counts[name]))
    ignored = collections.defaultdict(list)
    for _, kind, seed in (key for key in counts if isinstance(key, tuple)):
        ignored["ignored " + kind].append(seed)
    for kind, seeds in sorted(ignored.items()) + sorted(found.items()):
        print("%-24s in %d: %s" % (kind, len(seeds), " ".join(map(str, sorted(seeds)))))
    if counts["ended early"]:
        print("%d seeds could not go on after an ignored finding" % counts["ended early"])
    print("FAILED" if found else "no other findings" if ignored else "no findings")


def main():
    options = parse_options()
    options.mounts = can_mount()
    started = time.monotonic()
    counts, found, causes = run_chosen_seeds(run_seed, options, DEFAULT_SEEDS, progress_every=50)
    summarize(counts, found, time.monotonic() - started)
    for cause in causes:
        print(cause)
    return skips.exit_status(bool(found))


if __name__ == "__main__":
    sys.exit(main())
