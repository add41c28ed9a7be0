#!/usr/bin/env python3
"""Measures data sets that are larger than memory, in Holdfast and optionally in Kvrocks.

  bench/beyond_memory.py --kvrocks PATH              runs all workloads for 5 rounds
  bench/beyond_memory.py --baseline OLD --only hget  compares with another build of Holdfast
  bench/beyond_memory.py --scale 10                  uses ten times the data in the same memory
  bench/beyond_memory.py --scale 0.01 --seconds 0.2  only checks that the script works

The load comes from bench/collection_load.cc (`tools/build bench` builds it): 32 clients send
batches of 16 commands, and values and members are JSON documents of 256 bytes. An error reply or a
miss ends the benchmark. Each data set is filled once, in new servers, and shared by its workloads.

Holdfast runs with `maxmemory 64mb` and `appendfsync everysec`. Kvrocks has no memory limit, so it
gets a block cache of 32 MB, which also holds indexes and filters, and two write buffers for each
column family. They have 16 MB for strings and small hashes, whose data goes to one column family,
and 8 MB for large collections, which write to two. That makes 64 MB in all. Sorted sets write to
three, so they may use 16 MB more. Kvrocks gets one worker for each core and LZ4 compression, which
by default it applies from level 2 on, and it does not sync its log. The kernel's page cache is not
limited, so most reads do not reach the device. A redis-server can be given as --server or
--baseline, and runs without a memory limit.

The servers take turns. Those that wait are suspended, so that the compactions of one server do not
take CPU from another, and are charged to its own next turn.
"""

import argparse
import contextlib
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Iterator, NamedTuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests",
                                "compat"))

from compare import in_turn, machine, ratio, table, version  # noqa: E402
from server_process import (ServerProcess, add_server_argument, built, is_redis,  # noqa: E402
                            logged, server_under_test)

MEMORY_BYTES = 64 << 20
VALUE_BYTES = 256  # This must equal kValueBytes in collection_load.cc.
HASHES = 240  # This must equal kHashes in collection_load.cc.
CLIENTS = 32
BATCH = 16
LONGEST_SETTLE_SECONDS = 15
LONGEST_SAVE_SECONDS = 3600
WITH_LZ4 = "Holdfast, LZ4"

KVROCKS_FLAGS = ["--rocksdb.block_cache_size", "32",
                 "--rocksdb.cache_index_and_filter_blocks", "yes",
                 "--workers", str(os.cpu_count()),
                 "--rocksdb.max_write_buffer_number", "2",
                 "--rocksdb.compression", "lz4",
                 "--log-dir", "stdout"]


class DataSet(NamedTuple):
    keys: int
    elements_per_key: int  # --scale multiplies this number.
    fill: str  # The fill gets a row in the table if it is one of the workloads.
    workloads: dict[str, str]  # These names and titles are in the order in which they must run.
    write_buffer_mb: int = 8  # This is the size of one of Kvrocks's write buffers.


# A workload whose name has this ending sends one command at a time.
UNPIPELINED = "-unpipelined"

# In the first two data sets, each element is a key.
DATA_SETS = [
    DataSet(1, 1_200_000, "fill-strings", {
        "fill-strings": "SET of new keys, up to {size} strings",
        "zipf": "90% GET and 10% SET, Zipf 0.99 over {size} strings",
        "get": "GET, uniform over {size} strings",
        "get" + UNPIPELINED: "GET without a pipeline, uniform over {size} strings",
        "set": "SET, uniform over {size} strings"}, write_buffer_mb=16),
    DataSet(1, 120_000, "fill-small-hashes", {
        "hset-small": "HSET, uniform over {size} hashes of 10 fields"}, write_buffer_mb=16),
    DataSet(1, 800_000, "rpush", {
        "rpush": "RPUSH to one list, up to {size} items",
        "rpush-lpop": "RPUSH and LPOP on a list of {size} items"}),
    DataSet(1, 800_000, "fill-stream", {
        "xadd-xrange": "XADD and XRANGE of 10 at a random ID, stream of {size} entries"}),
    DataSet(HASHES, 5000, "fill-hashes", {
        "hget": "HGET, uniform over {keys} hashes of {size} fields",
        "hset": "HSET of an existing field, {keys} hashes of {size} fields"}),
    # ZRANGE goes by score because Kvrocks finds a rank by walking from the start of the set.
    DataSet(1, 5 * MEMORY_BYTES // VALUE_BYTES, "fill-zset", {
        "zscore": "ZSCORE, uniform over {size} members",
        "zrange": "ZRANGE of 10 at a random score, {size} members",
        "zadd": "ZADD of a random new score, {size} members"}),
]


class Sample(NamedTuple):
    commands: int
    seconds: float
    p99_seconds: float
    cpu_seconds: float
    peak_rss_bytes: int
    written_bytes: int
    out_of_time: bool


def combined(parts: list[Sample]) -> Sample:
    """Joins the parts of a fill into one sample, whose p99 is that of the worst part."""
    return Sample(commands=sum(part.commands for part in parts),
                  seconds=sum(part.seconds for part in parts),
                  p99_seconds=max(part.p99_seconds for part in parts),
                  cpu_seconds=sum(part.cpu_seconds for part in parts),
                  peak_rss_bytes=max(part.peak_rss_bytes for part in parts),
                  written_bytes=sum(part.written_bytes for part in parts),
                  out_of_time=any(part.out_of_time for part in parts))


def progress(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


class Server:
    """A server that is suspended except during its turns."""

    def __init__(self, name: str, binary: str, folder: str, load_program: str,
                 data: DataSet) -> None:
        if name == "Kvrocks":
            flags = [*KVROCKS_FLAGS, "--rocksdb.write_buffer_size", str(data.write_buffer_mb)]
        else:
            flags = logged("everysec", [] if is_redis(binary) else ["--maxmemory", MEMORY_BYTES])
        if name == WITH_LZ4:
            flags = [*flags, "--cold-compression", "lz4"]
        self.name = name
        self.load_program = load_program
        self.process = ServerProcess(binary, flags, folder=folder, tls=False)
        self.loads = 0
        os.kill(self.process.pid, signal.SIGSTOP)

    @contextlib.contextmanager
    def turn(self) -> Iterator[None]:
        os.kill(self.process.pid, signal.SIGCONT)
        yield
        os.kill(self.process.pid, signal.SIGSTOP)

    def written_bytes(self) -> int:
        with open("/proc/%d/io" % self.process.pid) as lines:
            return int(dict(line.split(":") for line in lines)["write_bytes"])

    def reset_peak_rss(self) -> None:
        with open("/proc/%d/clear_refs" % self.process.pid, "w") as file:
            file.write("5")

    def run(self, work: str, elements: int, seconds: float, commands: int = 0,
            clients: int = CLIENTS, batch: int = BATCH, filled: int = 0) -> Sample:
        if work.endswith(UNPIPELINED):
            work, batch = work.removesuffix(UNPIPELINED), 1
        self.loads += 1  # Each load has its own seed, so it does not repeat the previous one.
        words = [self.load_program, self.process.port, work, clients, batch, elements, commands,
                 seconds, self.loads, filled]
        self.reset_peak_rss()
        cpu, written = self.process.cpu_seconds(), self.written_bytes()
        with self.turn():
            load = subprocess.run([str(word) for word in words], capture_output=True, text=True)
        if load.returncode:
            sys.exit("%s failed on %s: %s\nThe server's last output was:\n%s"
                     % (work, self.name, load.stderr.strip(), self.process.output(1500)))
        count, elapsed, p99, out_of_time = load.stdout.split()
        return Sample(int(count), float(elapsed), float(p99), self.process.cpu_seconds() - cpu,
                      self.process.peak_rss_bytes(), self.written_bytes() - written,
                      out_of_time == "1")

    @contextlib.contextmanager
    def without_limit(self) -> Iterator[None]:
        """Lifts Holdfast's memory limit for the block. Then it takes one snapshot and restarts."""
        with self.turn(), self.process.connect() as client:
            client.must("CONFIG", "SET", "maxmemory", 0, "max-replay-time", 0,
                        "auto-aof-rewrite-percentage", 0)
        yield
        with self.turn():
            with self.process.connect(timeout_s=LONGEST_SAVE_SECONDS) as client:
                client.must("SAVE")
            self.process.kill()
            self.process.start()

    def settle(self, scale: float = 1) -> None:
        """Gives the server some time to finish the background work that a fill left."""
        deadline = time.monotonic() + LONGEST_SETTLE_SECONDS * max(1, scale)
        with self.turn():
            while time.monotonic() < deadline:
                before = self.process.cpu_seconds()
                time.sleep(0.2)
                if self.process.cpu_seconds() - before < 0.025:
                    return


@contextlib.contextmanager
def started(arguments: argparse.Namespace, data: DataSet) -> Iterator[list[Server]]:
    with contextlib.ExitStack() as stack:
        servers = []
        for name, binary in arguments.binaries.items():
            folder = stack.enter_context(
                tempfile.TemporaryDirectory(prefix="holdfast-bench-", dir=arguments.dir))
            servers.append(Server(name, binary, folder, arguments.load_program, data))
            stack.callback(servers[-1].process.kill)
        yield servers


def fill(arguments: argparse.Namespace, servers: list[Server], data: DataSet,
         elements: int) -> dict[str, Sample]:
    """Fills each server. A fill that is a workload is split into one part for each round."""
    limit = arguments.fill_seconds * max(1, arguments.scale)
    if data.fill not in data.workloads:
        # One client keeps the elements in order. A stream takes only one entry in each command.
        batch = 512 if data.fill == "fill-stream" else BATCH
        samples = {}
        for server in servers:
            lifted = arguments.fill_in_memory and server.name != "Kvrocks"
            with server.without_limit() if lifted else contextlib.nullcontext():
                samples[server.name] = server.run(data.fill, elements, limit, clients=1,
                                                  batch=batch)
        return samples
    parts: dict[str, list[Sample]] = {server.name: [] for server in servers}
    rounds = min(arguments.rounds, elements)
    for number in range(rounds):
        filled = elements * number // rounds
        commands = elements * (number + 1) // rounds - filled
        for server in in_turn(servers, number):
            own = parts[server.name]
            if not any(part.out_of_time for part in own):
                left = limit - sum(part.seconds for part in own)
                own.append(server.run(data.fill, elements, left, commands, filled=filled))
    return {name: combined(own) for name, own in parts.items()}


def measure(arguments: argparse.Namespace, servers: list[Server], work: str,
            elements: int) -> dict[str, list[Sample]]:
    samples: dict[str, list[Sample]] = {server.name: [] for server in servers}
    for number in range(arguments.rounds):
        for server in in_turn(servers, number):
            samples[server.name].append(server.run(work, elements, arguments.seconds))
    for name, own in samples.items():
        progress("%s, %s: %s commands per second" % (
            work, name, ", ".join("%.0f" % (one.commands / one.seconds) for one in own)))
    return samples


def rows_of(title: str, names: list[str], samples: dict[str, list[Sample]]) -> list[list[str]]:
    rates = {name: statistics.median(one.commands / one.seconds for one in own)
             for name, own in samples.items()}
    rows = []
    for name in names:
        row = [title if name == names[0] else "", name]
        own = samples.get(name)
        if not own:
            rows.append(row + ["the fill timed out"] + ["-"] * 5)
            continue
        rows.append(row + [
            format(rates[name], ",.0f"),
            ratio(rates[name], rates.get("Kvrocks")),
            "%.1f" % statistics.median(one.cpu_seconds / one.commands * 1e6 for one in own),
            "%.1f" % statistics.median(one.p99_seconds * 1e3 for one in own),
            "%.0f" % (max(one.peak_rss_bytes for one in own) / 2**20),
            format(statistics.median(one.written_bytes / one.commands for one in own), ",.0f")])
    return rows


def run_data_set(arguments: argparse.Namespace, data: DataSet) -> Iterator[list[str]]:
    """Yields the table rows of the chosen workloads of one data set."""
    chosen = [work for work in data.workloads if not arguments.only or work in arguments.only]
    if not chosen:
        return
    size = max(10, round(data.elements_per_key * arguments.scale))
    elements = data.keys * size
    with started(arguments, data) as servers:
        fills = fill(arguments, servers, data, elements)
        for name, sample in fills.items():
            progress("%s, %s: the fill %s %.1f s, with a peak RSS of %.0f MB and %.0f MB written"
                     % (data.fill, name, "timed out after" if sample.out_of_time else "took",
                        sample.seconds, sample.peak_rss_bytes / 2**20,
                        sample.written_bytes / 2**20))
        filled = [server for server in servers if not fills[server.name].out_of_time]
        if not filled:
            sys.exit("No server finished the fill in time. Raise --fill-seconds.")
        for server in filled:
            server.settle(arguments.scale)
        for work in chosen:
            if work == data.fill:
                samples = {server.name: [fills[server.name]] for server in filled}
            else:
                samples = measure(arguments, filled, work, elements)
            title = data.workloads[work].format(keys=data.keys, size=format(size, ","))
            yield from rows_of(title, list(arguments.binaries), samples)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--kvrocks", metavar="PATH", help="a Kvrocks binary to compare with")
    parser.add_argument("--baseline", metavar="PATH", help="another Holdfast to compare with")
    parser.add_argument("--lz4", action="store_true",
                        help="adds a Holdfast with the codec that Kvrocks gets")
    parser.add_argument("--scale", type=float, default=1,
                        help="multiplies the size of each data set (default: 1)")
    parser.add_argument("--seconds", type=float, default=2,
                        help="length of one server's turn (default: 2)")
    parser.add_argument("--rounds", type=int, default=5, help="turns of each server (default: 5)")
    parser.add_argument("--only", nargs="+", help="runs only these workloads",
                        choices=[work for data in DATA_SETS for work in data.workloads])
    parser.add_argument("--fill-seconds", type=float, default=180,
                        help="a server that needs longer for a fill skips that data set; "
                        "a --scale above 1 multiplies this (default: 180)")
    parser.add_argument("--fill-in-memory", action="store_true",
                        help="Holdfast gets the stream, the hashes and the sorted set without a "
                        "limit, and then restarts with it; this is faster for a large --scale")
    parser.add_argument("--dir", help="where the servers store data; on tmpfs, no written bytes "
                        "are counted (default: the temporary directory)")
    parser.add_argument("--load-program", metavar="PATH", default=built("bench", "collection_load"),
                        help="the load generator (default: the built collection_load)")
    arguments = parser.parse_args()
    if min(arguments.scale, arguments.seconds, arguments.rounds, arguments.fill_seconds) <= 0:
        parser.error("--scale, --seconds, --rounds and --fill-seconds must be positive")
    if not arguments.load_program:
        parser.error("collection_load is not built: run `tools/build bench`")
    for path in (arguments.kvrocks, arguments.baseline, arguments.load_program):
        if path and not os.access(path, os.X_OK):
            parser.error("%s is not an executable file" % path)
    arguments.load_program = os.path.abspath(arguments.load_program)
    arguments.dir = arguments.dir and os.path.abspath(arguments.dir)
    ours = server_under_test(arguments)
    paths = {"Holdfast": ours, WITH_LZ4: ours if arguments.lz4 else None,
             "Baseline": arguments.baseline, "Kvrocks": arguments.kvrocks}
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
    rows = []
    try:
        for data in DATA_SETS:
            for row in run_data_set(arguments, data):
                rows.append(row)
    finally:  # The finished rows are printed even if a later workload fails.
        table("Data beyond memory, %d clients, %d commands a batch" % (CLIENTS, BATCH),
              ["Workload", "Server", "Commands/s", "Ratio to Kvrocks", "CPU us/command", "p99 ms",
               "Peak RSS MB", "Bytes written/command"], rows)
    print("\nFigures are medians of %d rounds of %g s, and peak RSS is the highest of any round. "
          "A fill's row covers the whole fill." % (arguments.rounds, arguments.seconds))


if __name__ == "__main__":
    main()
