#!/usr/bin/env python3
"""The swarm test: a random mix of commands and disturbances against a random configuration.

A seed decides the configuration, the keys, a subset of the command families and a subset of the
disturbances. Throughout, the process must live, answer in time and keep to its memory limit, and
every reply must agree with a model of the acknowledged writes, also after kill -9 and restarts.

Every fourth seed embeds the store in a host program (swarm_host.cc). Its clients then use TCP,
hf_session_feed, Execute and ExecuteAll side by side. One seed in twenty runs a cluster of
three nodes, sends its commands through the leader or a follower, and compares the nodes' digests.
Up to one in twenty shares the store between Python processes (swarm_shared_host.py), whose owner
closes it or is killed. If the build has no shared library, these seeds run the server instead.

One seed in three meets an incident: a full disk or cache, a damaged file, values whose sizes drift,
or a walk through the command table. The test then does only what the error messages and the manual
advise, and requires a store that takes writes, snapshots and backups.

The full disk is in a mount namespace, which needs root. Without root, the test leaves that incident
out and reports a skip. Use `--cluster none` for a server that was built without libraft, and add
`--embedded none` to --released. A thousand seeds take 20 to 30 minutes with `--jobs 4` on 2 cores.

  swarm_test.py                                     the fixed seeds that CI runs
  swarm_test.py --seeds 1000 --keep-going           seeds 1 to 1000, with a summary
  swarm_test.py --seeds 5000- --hours 8 --jobs 8    as many seeds as fit, from 5000 on
  swarm_test.py --seed 17 --verbose --keep          one seed, step by step; keeps its files
  swarm_test.py --embedded all                      every seed embeds the store
  swarm_test.py --cluster all --seconds 300         every seed runs a cluster
  swarm_test.py --shared all --seeds 100            every seed shares the store
  swarm_test.py --incidents all --seeds 100         every seed meets an incident
  swarm_test.py --incidents full_disk               every seed fills a small disk

A seed sends the same commands every time, but threads race differently, so a rare finding may need
--repeat. The parts are in the folder swarm:

  configuration           the parameters and their values
  population, traffic     the keys, and the choice of commands
  datatypes, commands     the command families, and what each command means
  framing, connections    transactions and scripts; pipelines on connections that race
  disturbances, clients   what operators and other clients do meanwhile
  slow_readers            clients that pause in a long reply or in a pipeline
  replicas                a replica that follows the server for a round
  model, durability       what the keys may hold now, and after a restart
  invariants, contents    the checks, with the bound for replies and the memory margin
  round, life, campaign   the course of a round and of a seed; seeds side by side
  server, directory       the process; failed starts, aof-check and damage
  embedding               the host program, and the routes of its clients
  sharing                 the course of a seed with a shared store
  cluster, members        the course of a seed with a cluster; its nodes
  followers               what happens to a follower meanwhile
  incidents, service      the choice of an incident; what must work afterwards
  full_disk, backlogs     a full disk; the data that fills it, and the ways to delete that
  full_cache              a cache that evicts in steps
  volumes, faults         small disks; flipped bits and lost blocks
  damage, damaged_copies  damage in a store; damage in a replica or a node
  repairs, losses         what the operator does about damage; what it may cost
  drift, command_walk     values whose sizes drift; commands that load a whole collection
"""

import argparse
import gc
import os
import shlex
import shutil
import sys
import tempfile
import time
import traceback

from harness import skips
from harness.campaign import Result, parse_seeds, run_chosen_seeds
from harness.resp import ConnectionLost
from harness.server_process import add_server_argument, aof_check, built, server_under_test
from harness.small_volume import Skipped, enter_mount_namespace
from swarm import incidents, sharing
from swarm.cluster import ClusterLife, is_clustered
from swarm.embedding import is_embedded
from swarm.finding import Finding
from swarm.life import Life
from swarm.server import log_tail

DEFAULT_SEEDS = "1-40"
KNOBS = {"collection_share": 0.25, "scale": 1.0, "time_factor": 1.0, "memory_factor": 1.0,
         "embedded": "some", "cluster": "some", "shared": "some", "idle_seconds": 4.5,
         "incidents": "some"}


def prepare_sharing(parser, options):
    library = sharing.library_beside(options.server)
    if options.shared == "all":
        if not library:
            parser.error("--shared all needs the libholdfast.so that was built with the server")
        if {options.embedded, options.cluster, options.incidents} - {"some", "none"}:
            parser.error("a seed that shares the store has no other host, cluster or incident")
        options.embedded = options.cluster = options.incidents = "none"
    if not library:
        options.shared = "none"
    elif options.shared != "none" and (options.seed is None
                                       or sharing.is_shared(options.seed, options)):
        options.python = sharing.python_command(library)


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--aof-check", help="default: the one that was built with the server")
    parser.add_argument("--host", help="default: the swarm_host that was built with the server")
    parser.add_argument("--embedded", choices=("some", "all", "none"),
                        help="the seeds that embed the store (default: some)")
    parser.add_argument("--cluster", choices=("some", "all", "none"),
                        help="the seeds that run a cluster (default: some)")
    parser.add_argument("--shared", choices=("some", "all", "none"),
                        help="the seeds that share the store between processes (default: some)")
    parser.add_argument("--incidents", type=incidents.parse_choice, help="some (default), none, "
                        "all, or a list of these with commas: " + ", ".join(incidents.NAMES))
    parser.add_argument("--released", action="store_true", help="the programs are those of the "
                        "last release, so leave out the parameters that it lacks")
    parser.add_argument("--seed", type=int, help="run this seed alone")
    parser.add_argument("--seeds", type=parse_seeds, help="N, A-B or A- (default: %s, or 1- with "
                        "a time limit)" % DEFAULT_SEEDS)
    parser.add_argument("--repeat", type=int, default=1, help="run each seed this many times")
    parser.add_argument("--seconds", type=float, default=0, help="start no seed after this time")
    parser.add_argument("--hours", type=float, default=0, help="the same in hours")
    parser.add_argument("--jobs", type=int, default=2, help="seeds that run at the same time")
    parser.add_argument("--keep-going", action="store_true", help="do not stop at a finding")
    parser.add_argument("--keep", action="store_true", help="keep the files of failed seeds")
    parser.add_argument("--verbose", action="store_true", help="print each step")
    parser.add_argument("--collection-share", type=float,
                        help="size of the largest collection besides a seed's giant one, as a "
                        "share of the smallest maxmemory")
    parser.add_argument("--scale", type=float, help="multiplies the data and the work of a seed")
    parser.add_argument("--time-factor", type=float, help="multiplies the bound for replies")
    parser.add_argument("--memory-factor", type=float, help="multiplies the memory margin")
    parser.add_argument("--idle-seconds", type=float,
                        help="length of the pause that follows one round in fifty")
    parser.set_defaults(**KNOBS)
    options = parser.parse_args()
    if incidents.needs_a_cluster(options.incidents):
        options.cluster = "all"
    if options.cluster == options.embedded == "all":
        parser.error("a seed cannot both embed the store and run a cluster")
    if options.cluster == "all":
        options.embedded = "none"
    if options.embedded == "all":
        options.cluster = "none"
    options.server = server_under_test(options)
    prepare_sharing(parser, options)
    folder = os.path.dirname(options.server)
    beside = [os.path.join(folder, *path, "aof-check") for path in ((), ("..", "tools"))]
    options.aof_check = options.aof_check or next(filter(os.path.exists, beside), aof_check())
    if not options.aof_check:
        parser.error("aof-check is not built; give --aof-check PATH")
    needs_host = (options.embedded != "none" if options.seed is None
                  else is_embedded(options.seed, options.embedded))
    if needs_host:
        host = os.path.join(os.path.dirname(folder), "tests", "swarm_host")
        host = options.host or (host if os.path.exists(host) else built("tests", "swarm_host"))
        if not host or not os.access(host, os.X_OK):
            parser.error("swarm_host is not built; run `tools/build test holdfast_programs`, or "
                         "give --host PATH or --embedded none")
        options.host = os.path.abspath(host)
    options.seconds += options.hours * 3600
    return options


def repeat_command(seed, options):
    words = ["python3", "-B", os.path.relpath(__file__), "--seed", str(seed),
             "--server", options.server, "--aof-check", options.aof_check]
    if is_embedded(seed, options.embedded):
        words += ["--host", options.host]
    for name, default in KNOBS.items():
        if getattr(options, name) != default:
            words += ["--" + name.replace("_", "-"), str(getattr(options, name))]
    return shlex.join(words + ["--released"] * options.released)


def find(life):
    """Runs a seed and returns its finding, or None."""
    try:
        life.run()
    except Finding as finding:
        return finding
    except (ConnectionLost, OSError) as error:
        for server in {life.server, *life.servers[-1:]} - {None}:
            status = server.exit_status(wait_s=5 * life.options.time_factor)
            if status is not None and status != -9:
                return Finding("crash", "the server ended with status %d" % status)
        return Finding("connection", "%s\n%s" % (error, traceback.format_exc(-3)))
    except Exception:  # A reply of an unforeseen form must not end a campaign.
        return Finding("exception", traceback.format_exc())
    return None


def run_seed(seed, options):
    gc.disable()  # Looking through the model's many tuples would take a third of the time.
    folder = os.path.realpath(tempfile.mkdtemp(prefix="holdfast-swarm-"))
    kind = (ClusterLife if is_clustered(seed, options.cluster)
            else sharing.SharedLife if sharing.is_shared(seed, options) else Life)
    life = kind(seed, options, folder)
    finding = None
    try:
        finding = find(life)
        if finding is None:
            return Result(seed, None, "", life.counts)
        lines = ["PROBLEM in seed %d (%s): %s" % (seed, finding.kind, finding),
                 "  repeat it: " + repeat_command(seed, options), "  what the seed did:",
                 *("    " + line for line in life.history)]
        for path in filter(os.path.exists, life.log_paths()):
            lines.append("  the end of %s:" % os.path.basename(path))
            lines += ["    " + line for line in log_tail(path)]
        if options.keep:
            lines.append("  its files are in " + folder)
        return Result(seed, finding.kind, "\n".join(lines), life.counts)
    finally:
        life.close(keep_files=bool(finding and options.keep))
        if not (finding and options.keep):
            shutil.rmtree(folder, ignore_errors=True)
        del life
        gc.collect()


def why_no_mounts():
    """Returns None if the seeds can have small disks."""
    try:
        enter_mount_namespace()
    except Skipped as reason:
        return str(reason)
    return None


def main():
    options = parse_options()
    options.cannot_mount = why_no_mounts()
    started = time.monotonic()
    counts, found, causes = run_chosen_seeds(run_seed, options, DEFAULT_SEEDS, progress_every=100)
    print("%d seeds (%d embedded, %d with a cluster) in %.0f s (%.1f CPU seconds each): %d replies "
          "agreed with the model, %d could not be checked, %d writes were refused"
          % (counts["seeds"], counts["embedded"], counts["clustered"], time.monotonic() - started,
             sum(os.times()[:4]) / counts["seeds"], counts["checked"], counts["unchecked"],
             counts["refused"]))
    print("in %d seeds, FLUSHALL retired a dictionary with user data" % counts["retired"])
    if counts["clustered"]:
        print("in the clusters, %d nodes were killed and %d snapshots were installed; %d seeds "
              "ended early after an unplanned election or snapshot"
              % (counts["killed nodes"], counts["installed"], counts["interrupted"]))
    if counts["shared"]:
        print("in %d seeds with a shared store, there were %s" % (counts["shared"], ", ".join(
            "%d %s" % (counts[name], name) for name in sharing.OUTCOMES)))
    if any(counts[name] for name in incidents.NAMES):
        for title, names in (("incidents", incidents.NAMES), ("effects", incidents.OUTCOMES)):
            print("%s: %s" % (title, ", ".join("%d %s" % (counts[name], name) for name in names)))
    if counts["without a disk"]:
        skips.skip("tmpfs", options.cannot_mount)
    for kind, failed in sorted(found.items()):
        print("%-12s in %d: %s" % (kind, len(failed), " ".join(map(str, sorted(failed)))))
    for cause in causes:
        print(cause)
    print("FAILED" if found else "no findings")
    return skips.exit_status(bool(found))


if __name__ == "__main__":
    sys.exit(main())
