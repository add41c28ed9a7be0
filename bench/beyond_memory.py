#!/usr/bin/env python3
"""Measures data sets that are larger than memory, in Holdfast and optionally in Kvrocks.

  bench/beyond_memory.py --kvrocks PATH              runs all workloads for 5 rounds
  bench/beyond_memory.py --baseline OLD --only hget  compares with another build of Holdfast
  bench/beyond_memory.py --scale 10                  uses ten times the data in the same memory
  bench/beyond_memory.py --values random             uses values that do not compress
  bench/beyond_memory.py --page-cache 48             leaves each server 48 MB of page cache
  bench/beyond_memory.py --slow-disk 16000 3000      runs on two models of a cloud disk
  bench/beyond_memory.py --kill-after 4              also times a start after kill -9 under load
  bench/beyond_memory.py --scale 0.01 --seconds 0.2  only checks that the script works

The load comes from bench/collection_load.cc (`tools/build bench` builds it): 32 clients send
batches of 16 commands, and by default values and members are JSON documents of 256 bytes. An error
reply or a miss ends the benchmark. Each data set is filled once, in new servers, and shared by its
workloads. In the workload hot-keys, two more clients send one command at a time, with a pause of a
millisecond. One increments four counters, and the other reads four strings.

Holdfast runs with `maxmemory 64mb` and `appendfsync everysec`. Kvrocks has no memory limit, so it
gets a block cache of 32 MB, which also holds indexes and filters, and two write buffers for each
column family. They have 16 MB for strings and small hashes, whose data goes to one column family,
and 8 MB for large collections, which write to two. That makes 64 MB in all. Sorted sets write to
three, so they may use 16 MB more. Kvrocks gets one worker for each core and LZ4 compression, which
by default it applies from level 2 on, and it does not sync its log. --memory scales all these
sizes. A redis-server can be given as --server or --baseline, and runs without a memory limit.

Without --page-cache, most reads do not reach the device. With it, each server runs in a memory
cgroup of its own, which usually needs root. The cgroup's limit is the given size plus the server's
own memory, which counts as at least 1.5 times --memory. The fills that have no row are not limited.

With --slow-disk, the servers instead run on the model of tests/harness/slow_disk.c, which gives
each the same page cache of 16 MB or --page-cache. Unless --only names others, the workloads are the
two with uniform GETs. A worker of Kvrocks makes one read at a time, so it gets one for each client.

The servers take turns. Those that wait are suspended, so that the compactions of one server do not
take CPU from another, and are charged to its own next turn. After a workload's last round, each
server runs alone until it is quiet. The figures "with background" include the CPU time of that work
and the time during which the server was busy with it. They do not include the pass that Holdfast
begins after three idle seconds to shrink its tables. With --idle-seconds 5, the disk space at the
end of each data set is measured after that pass.
"""

import argparse
import contextlib
import itertools
import os
import signal
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, TypeVar

from beyond.disk_speed import add_slow_disk_arguments, describe, speeds_of
from beyond.report import Report, figures_of, progress
from beyond.server import (BASELINE, HOLDFAST, KVROCKS, WITH_LZ4, Sample, Server,
                           check_page_cache_limit, flags_of)
from beyond.workloads import CLIENTS, DATA_SETS, MORE_OF_SMALL_VALUES, DataSet, Workload
from compare import in_turn, machine, version
from harness.server_process import add_server_argument, built, server_under_test
from harness.slow_disk import NO_DELAY, SlowDisk, Speed
from plots import add_plot_argument

T = TypeVar("T")
Samples = dict[str, list[Sample]]
SLOW_DISK_CACHE_MB = 16
SLOW_DISK_QUIET_SECONDS = 4  # Holdfast begins to shrink its tables after three idle seconds.


def together(servers: list[Server], step: Callable[[Server], T]) -> dict[str, T]:
    """Runs a step that is not timed on all servers at once."""
    with ThreadPoolExecutor(len(servers)) as pool:
        try:
            return dict(zip((server.name for server in servers), pool.map(step, servers)))
        except BaseException:
            for server in servers:  # This ends the other steps, which the pool waits for.
                server.process.kill()
            raise


def fill_untimed(arguments: argparse.Namespace, server: Server, data: DataSet,
                 elements: int) -> list[Sample]:
    lifted = arguments.fill_in_memory and server.name != KVROCKS
    with server.without_limit() if lifted else contextlib.nullcontext():
        sample = server.run(data.fill, elements, arguments.fill_seconds * max(1, arguments.scale),
                            commands=elements, clients=data.fill_clients, batch=data.fill_batch)
    if not sample.out_of_time:
        server.finish_background_work()
    return [sample]


def fill_in_rounds(arguments: argparse.Namespace, servers: list[Server], data: DataSet,
                   elements: int) -> Samples:
    limit = arguments.fill_seconds * max(1, arguments.scale)
    parts: Samples = {server.name: [] for server in servers}
    rounds = min(arguments.rounds, elements)
    for number in range(rounds):
        filled = elements * number // rounds
        commands = elements * (number + 1) // rounds - filled
        for server in in_turn(servers, number):
            own = parts[server.name]
            if not any(part.out_of_time for part in own):
                left = limit - sum(part.seconds for part in own)
                own.append(server.run(data.fill, elements, left, commands, filled=filled))
    return parts


def fill(arguments: argparse.Namespace, servers: list[Server], data: DataSet, elements: int,
         timed: bool) -> Samples:
    """Returns the samples of the servers that finished in time."""
    if timed:
        together(servers, Server.limit_page_cache)
        fills = fill_in_rounds(arguments, servers, data, elements)
    else:
        fills = together(servers, lambda server: fill_untimed(arguments, server, data, elements))
        together(servers, Server.limit_page_cache)
    for name, parts in fills.items():
        progress("%s, %s: the fill %s %.1f s" % (
            data.fill, name, "timed out after" if parts[-1].out_of_time else "took",
            sum(part.seconds for part in parts)))
    return {name: parts for name, parts in fills.items() if not parts[-1].out_of_time}


def measure(arguments: argparse.Namespace, servers: list[Server], workload: Workload,
            elements: int) -> Samples:
    samples: Samples = {server.name: [] for server in servers}
    for number in range(arguments.rounds):
        for server in in_turn(servers, number):
            samples[server.name].append(server.run(workload.work, elements, arguments.seconds,
                                                   batch=workload.batch, beside=workload.beside))
    for name, own in samples.items():
        progress("%s, %s: %s commands per second" % (
            workload.name, name, ", ".join("%.0f" % (one.commands / one.seconds) for one in own)))
    return samples


def new_server(arguments: argparse.Namespace, name: str, data: DataSet,
               stack: contextlib.ExitStack) -> Server:
    disk = None
    if arguments.speeds:
        disk = SlowDisk(stack.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-bench-")),
                        NO_DELAY, arguments.page_cache << 20)
    workers = arguments.kvrocks_workers or (CLIENTS if disk else 0)
    flags = flags_of(name, arguments.binaries[name], arguments.memory, data, workers)
    return Server(name, arguments, flags, stack, disk=disk)


def slow_down(arguments: argparse.Namespace, servers: list[Server], workload: Workload,
              elements: int, speed: Speed) -> None:
    """A change of the speed empties the page cache, so a round that does not count refills it."""
    for server in servers:
        assert server.disk
        server.disk.reset(speed)
        server.run(workload.work, elements, arguments.seconds, batch=workload.batch)


def run_data_set(arguments: argparse.Namespace, data: DataSet, report: Report) -> None:
    chosen = [one for one in data.workloads if not arguments.only or one.name in arguments.only]
    if not chosen:
        return
    more = MORE_OF_SMALL_VALUES if arguments.values == "small" else 1
    size = max(10, round(data.elements_per_key * arguments.scale * more))
    elements = data.keys * size
    with contextlib.ExitStack() as stack:
        servers = [new_server(arguments, name, data, stack) for name in arguments.binaries]
        fills = fill(arguments, servers, data, elements, timed=chosen[0].name == data.fill)
        servers = [server for server in servers if server.name in fills]
        if not servers:
            sys.exit("No server finished the fill in time. Raise --fill-seconds.")
        if arguments.speeds:
            together(servers, lambda one: one.finish_background_work(SLOW_DISK_QUIET_SECONDS))
        for workload, speed in itertools.product(chosen, arguments.speeds or [None]):
            is_fill = workload.name == data.fill
            title = workload.title.format(keys=data.keys, size=format(size, ","))
            if speed:
                slow_down(arguments, servers, workload, elements, speed)
                title += "; " + describe(speed)
            samples = fills if is_fill else measure(arguments, servers, workload, elements)
            report.add_workload(
                workload, title,
                {server.name: figures_of(samples[server.name], server.finish_background_work(),
                                         is_fill) for server in servers}, speed)
        if arguments.idle_seconds:
            together(servers, lambda one: one.finish_background_work(arguments.idle_seconds))
        report.add_idle_disk(chosen[-1].name, together(servers, Server.note_disk))
        # The kills come last, because they would disturb the other measurements. A load that only
        # reads adds nothing to the log, so it cannot make a start longer.
        if arguments.kill_after and servers[0].name == HOLDFAST:
            for workload in chosen:
                if workload.writes and not workload.beside:
                    report.add_start(workload, servers[0].start_after_kill(
                        workload, elements, arguments.kill_after))


def choose_disk(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> None:
    arguments.speeds = speeds_of(parser, arguments)
    if not arguments.speeds:
        check_page_cache_limit(parser, arguments)
        return
    arguments.page_cache = arguments.page_cache or SLOW_DISK_CACHE_MB
    arguments.only = arguments.only or ["get", "get-unpipelined"]
    if any(data.fill in arguments.only for data in DATA_SETS):
        parser.error("with --slow-disk, the fills have no delay, so --only cannot name one")


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--kvrocks", metavar="PATH", help="a Kvrocks binary to compare with")
    parser.add_argument("--baseline", metavar="PATH", help="another Holdfast to compare with")
    parser.add_argument("--lz4", action="store_true",
                        help="adds a Holdfast with the codec that Kvrocks gets")
    parser.add_argument("--scale", type=float, default=1,
                        help="multiplies the size of each data set (default: 1)")
    parser.add_argument("--memory", type=int, default=64, metavar="MB",
                        help="each server's memory, a multiple of 8 (default: 64)")
    parser.add_argument("--values", choices=["json", "random", "mixed", "small"], default="json",
                        help="JSON of 256 bytes, 256 random bytes, a mix of kinds and sizes, or "
                        "JSON of 32 bytes in four times as many elements (default: json)")
    parser.add_argument("--page-cache", type=int, default=0, metavar="MB",
                        help="limits each server's page cache (default: no limit)")
    add_slow_disk_arguments(parser, several=True)
    parser.add_argument("--kvrocks-workers", type=int, default=0, metavar="N",
                        help="the threads of Kvrocks (default: one for each core, or for each "
                        "client on the slow disk)")
    parser.add_argument("--kill-after", type=float, default=0, metavar="SECONDS",
                        help="also kills Holdfast after so many seconds of each load that writes, "
                        "and times its start")
    parser.add_argument("--idle-seconds", type=float, default=0,
                        help="measures a data set's idle disk space only after the servers have "
                        "been quiet for so long")
    parser.add_argument("--json", metavar="PATH",
                        help="appends each result to this file as one line of JSON")
    parser.add_argument("--seconds", type=float, default=2,
                        help="length of one server's turn (default: 2)")
    parser.add_argument("--rounds", type=int, default=5, help="turns of each server (default: 5)")
    parser.add_argument("--only", nargs="+", help="runs only these workloads",
                        choices=[one.name for data in DATA_SETS for one in data.workloads])
    parser.add_argument("--fill-seconds", type=float, default=180,
                        help="a server that needs longer for a fill skips that data set; "
                        "a --scale above 1 multiplies this (default: 180)")
    parser.add_argument("--fill-in-memory", action="store_true",
                        help="Holdfast gets the fills that have no row without a limit, and then "
                        "restarts with it; this is faster for a large --scale")
    parser.add_argument("--dir", help="where the servers store data; on tmpfs, no written bytes "
                        "are counted (default: the temporary directory)")
    parser.add_argument("--load-program", metavar="PATH", default=built("bench", "collection_load"),
                        help="the load generator (default: the built collection_load)")
    add_plot_argument(parser)
    return parser


def parse_arguments() -> argparse.Namespace:
    parser = make_parser()
    arguments = parser.parse_args()
    if arguments.plot and not arguments.kvrocks:
        parser.error("--plot draws the ratios to Kvrocks, so it needs --kvrocks")
    if min(arguments.scale, arguments.seconds, arguments.rounds, arguments.fill_seconds) <= 0:
        parser.error("--scale, --seconds, --rounds and --fill-seconds must be positive")
    if min(arguments.page_cache, arguments.kill_after, arguments.idle_seconds) < 0:
        parser.error("--page-cache, --kill-after and --idle-seconds must not be negative")
    if arguments.memory <= 0 or arguments.memory % 8:
        parser.error("--memory must be a positive multiple of 8")
    choose_disk(parser, arguments)
    if not arguments.load_program:
        parser.error("collection_load is not built: run `tools/build bench`")
    for path in (arguments.kvrocks, arguments.baseline, arguments.load_program):
        if path and not os.access(path, os.X_OK):
            parser.error("%s is not an executable file" % path)
    arguments.load_program = os.path.abspath(arguments.load_program)
    arguments.dir = arguments.dir and os.path.abspath(arguments.dir)
    ours = server_under_test(arguments)
    paths = {HOLDFAST: ours, WITH_LZ4: ours if arguments.lz4 else None,
             BASELINE: arguments.baseline, KVROCKS: arguments.kvrocks}
    arguments.binaries = {name: os.path.abspath(path) for name, path in paths.items() if path}
    return arguments


def main() -> None:
    arguments = parse_arguments()
    # A suspended server cannot handle a signal itself, so this script must live to end it.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit("The benchmark was interrupted."))
    print("The machine has %s.\n" % machine())
    for name, binary in arguments.binaries.items():
        print("- %s: %s" % (name, version(binary)), flush=True)
    report = Report(arguments)
    try:
        for data in DATA_SETS:
            run_data_set(arguments, data, report)
    finally:  # The finished rows are printed even if a later workload fails.
        report.finish()


if __name__ == "__main__":
    main()
