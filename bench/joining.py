#!/usr/bin/env python3
"""Measures how a replica and a new node of a cluster catch up with a large store beside writes.

  bench/joining.py                              uses 1 GB of data
  bench/joining.py --size 10240                 needs about 60 GB of disk space
  bench/joining.py --kill primary node leader   first kills these in the middle of an attempt
  bench/joining.py --fill-volume                first fills the primary's volume with the stream

The values are 8 KB of random bytes, so `rdbcompression` is off. `maxmemory` is a tenth of the data,
and a client overwrites 5 MB a second. The script fails unless one synchronization is enough, both
sides stay within the bound on the resident size, and they agree on the number of keys, on a sample
and on the keys that were written meanwhile.

The fill comes from bench/cache_load.cc (`tools/build bench cache_load` builds it). With
--fill-volume, the primary runs on an ext4 image of four times the size, which needs root.
"""

import argparse
import contextlib
import os
import random
import shutil
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator

from beyond.report import MB, progress
from cache import LONG_TTL_SECONDS
from compare import machine, table
from harness.checks import eventually, expect
from harness.nodes import STEADY, Cluster, Node
from harness.replication import info, run, syncs
from harness.resp import Client, ConnectionLost
from harness.server_process import ServerProcess, add_server_argument, built, server_under_test
from harness.small_volume import Neighbour, Volume, enter_mount_namespace

VALUE_BYTES = 8192
WRITTEN_BYTES_PER_SECOND = 5 * MB
WRITES_PER_BATCH = 64
SAMPLED_KEYS = 5000
LONGEST_SECONDS = 7200
Row = list[str]


def await_that(what: str, probe: Callable[[], object]) -> None:
    eventually(what, probe, LONGEST_SECONDS, ignoring=(OSError, ConnectionLost),
               longest_pause_s=0.2)


class Writer:
    """Overwrites random keys at a fixed rate. It stops at the first error."""

    def __init__(self, server: ServerProcess, keys: int) -> None:
        self.server, self.keys = server, keys
        self.written: list[int] = []
        self.problem = ""
        self.seconds = 0.0

    @contextlib.contextmanager
    def running(self, bytes_per_second: int = WRITTEN_BYTES_PER_SECOND) -> Iterator[None]:
        ended = threading.Event()
        self.written, self.problem = [], ""
        thread = threading.Thread(target=self._write, args=(ended, bytes_per_second))
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()

    def _write(self, ended: threading.Event, bytes_per_second: int) -> None:
        began = time.monotonic()
        try:
            with self.server.connect(timeout_s=LONGEST_SECONDS) as client:
                while not self.problem and not ended.wait(
                        began + len(self.written) * VALUE_BYTES / bytes_per_second
                        - time.monotonic()):
                    self._write_batch(client)
        except (OSError, ConnectionLost) as error:
            self.problem = f"the connection was lost: {error}"
        self.seconds = time.monotonic() - began

    def _write_batch(self, client: Client) -> None:
        numbers = random.sample(range(self.keys), WRITES_PER_BATCH)
        replies = client.pipeline([("SET", f"page:{number}", os.urandom(VALUE_BYTES))
                                   for number in numbers])
        self.problem = "".join({reply.decode() for reply in replies} - {"+OK\r\n"})
        self.written += numbers


def report(title: str, writer: Writer, target: ServerProcess, seconds: float, memory: int) -> Row:
    source = writer.server
    expect(f"a write failed: {writer.problem}", not writer.problem)
    expect("both have all keys", run(source, "DBSIZE") == run(target, "DBSIZE") == writer.keys)
    numbers = writer.written + random.choices(range(writer.keys), k=SAMPLED_KEYS)
    for first in range(0, len(numbers), 500):
        keys = [f"page:{number}" for number in numbers[first:first + 500]]
        expect("the values are equal", run(source, "MGET", *keys) == run(target, "MGET", *keys))
    peaks, bound = (source.peak_rss_bytes(), target.peak_rss_bytes()), 1.125 * memory + 64 * MB
    rate = len(writer.written) * VALUE_BYTES / MB / writer.seconds
    row = [title, f"{seconds:.0f}", f"{rate:.1f}",
           *(f"{size / MB:,.0f}" for size in (*peaks, bound))]
    progress(", ".join(row))
    expect("the resident sizes are within the bound", max(peaks) <= bound)
    return row


def offset_of(server: ServerProcess, name: str) -> int:
    return int(info(server).get(name, 0))


def catch_up(primary: ServerProcess, replica: ServerProcess) -> None:
    await_that("the link is up", lambda: info(replica)["master_link_status"] == "up")
    offset = offset_of(primary, "master_repl_offset")
    await_that("it catches up", lambda: offset_of(replica, "slave_repl_offset") >= offset)


def begin_transfer(primary: ServerProcess, replica: ServerProcess, received_bytes: int) -> None:
    run(replica, "REPLICAOF", "127.0.0.1", primary.port)
    await_that("the transfer runs",
               lambda: offset_of(replica, "master_sync_read_bytes") >= received_bytes)


def fill_volume(writer: Writer, replica: ServerProcess, volume: Volume, size: int) -> None:
    primary = writer.server
    with writer.running():
        begin_transfer(primary, replica, size // 3)
        os.kill(replica.pid, signal.SIGSTOP)
    run(primary, "CONFIG", "SET", "repl-timeout", LONGEST_SECONDS)
    Neighbour(volume).fill(left=size // 5 + 200 * MB)
    with writer.running(10 * WRITTEN_BYTES_PER_SECOND):
        await_that("the replica is dropped", lambda: writer.problem
                   or "no room for the stream that waits" in primary.output(20000))
    expect(f"a write failed: {writer.problem}", not writer.problem)
    Neighbour(volume).make_room()
    replica.kill()
    replica.start()
    progress("The stream has filled the volume, and the replica was dropped before a write failed.")


def kill_halfway(writer: Writer, replica: ServerProcess, victim: ServerProcess, size: int) -> None:
    with writer.running():
        begin_transfer(writer.server, replica, size // 2)
        victim.kill()
    victim.start()
    run(replica, "REPLICAOF", "NO", "ONE")
    progress(f"The {'replica' if victim is replica else 'primary'} has been killed halfway.")


def join_replica(writer: Writer, replica: ServerProcess, memory: int) -> Row:
    primary, began = writer.server, time.monotonic()
    run(primary, "CONFIG", "RESETSTAT")
    with writer.running():
        run(replica, "REPLICAOF", "127.0.0.1", primary.port)
        catch_up(primary, replica)
        catch_up(primary, replica)  # This covers what was written during the first wait.
    seconds = time.monotonic() - began
    catch_up(primary, replica)
    expect("one synchronization was enough", syncs(primary) == (1, 0))
    return report("Replica", writer, replica, seconds, memory)


def join_node(cluster: Cluster, leader: Node, keys: int, arguments: argparse.Namespace) -> Row:
    def await_transfer(share: float) -> None:
        await_that("the transfer runs", lambda: node.info().get("raft_snapshot_done_bytes", 0)
                   >= share * arguments.size * MB)

    def catch_up_with_leader() -> None:
        index = leader.info()["raft_last_index"]
        await_that("it catches up", lambda: node.info().get("raft_applied_index", 0) >= index)

    writer, node = Writer(leader, keys), cluster.join(wait=False)
    for name, victim, share in (("node", node, 0.2), ("leader", leader, 0.4)):
        if name not in arguments.kill:
            continue
        with writer.running():
            await_transfer(share)
            victim.kill()
        victim.start()
        cluster.leader()
        progress(f"The {name} has been killed during the transfer.")
    began = time.monotonic()
    with writer.running():
        catch_up_with_leader()
        cluster.wait_for_voters(LONGEST_SECONDS)
    seconds = time.monotonic() - began
    catch_up_with_leader()
    expect("one snapshot was enough", node.info()["raft_snapshots_installed"] == 1)
    return report("New node", writer, node, seconds, arguments.memory)


def measure(arguments: argparse.Namespace, stack: contextlib.ExitStack) -> list[Row]:
    binary, keys = server_under_test(arguments), arguments.size * MB // VALUE_BYTES
    flags = ["--maxmemory", arguments.memory, "--rdbcompression", "no"]
    folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-joining-"))
    data = os.path.join(folder, "first")
    if arguments.fill_volume:
        enter_mount_namespace()
        volume = stack.enter_context(contextlib.closing(Volume("ext4", 4 * arguments.size)))
        data = os.path.join(volume.path, "first")
    os.mkdir(data)
    with ServerProcess(binary, flags, data, ready_timeout_s=LONGEST_SECONDS) as primary, \
            ServerProcess(binary, flags) as replica:
        words = [arguments.load_program, primary.port, "resp", 16, keys, "random", "uniform",
                 VALUE_BYTES, VALUE_BYTES, LONG_TTL_SECONDS, keys, LONGEST_SECONDS, 1, 0, "fill"]
        subprocess.run(list(map(str, words)), stdout=subprocess.DEVNULL, check=True)
        progress("The store is filled.")
        writer = Writer(primary, keys)
        if arguments.fill_volume:
            fill_volume(writer, replica, volume, arguments.size * MB)
        for name, victim in (("replica", replica), ("primary", primary)):
            if name in arguments.kill:
                kill_halfway(writer, replica, victim, arguments.size * MB)
        rows = [join_replica(writer, replica, arguments.memory)]
        expect("the primary stops", primary.terminate(LONGEST_SECONDS) == 0)
    cluster = stack.enter_context(Cluster(
        binary, folder, size=0, flags=[*STEADY, *flags, "--read-consistency", "stale"]))
    return [*rows, join_node(cluster, cluster.init(cluster.new_node(folder=data)), keys, arguments)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--size", type=int, default=1024, metavar="MB",
                        help="the size of the data (default: 1024)")
    parser.add_argument("--kill", nargs="+", default=[],
                        choices=["replica", "primary", "node", "leader"],
                        help="kills each of these once before the attempt that is measured")
    parser.add_argument("--fill-volume", action="store_true",
                        help="first lets the stream for a stopped replica fill the volume")
    parser.add_argument("--load-program", metavar="PATH", default=built("bench", "cache_load"),
                        help="the load generator (default: the built cache_load)")
    arguments = parser.parse_args()
    if arguments.size < 500:
        parser.error("--size must be at least 500")
    if not arguments.load_program or not shutil.which(arguments.load_program):
        parser.error("cache_load was not found: run `tools/build bench cache_load`")
    arguments.memory = arguments.size // 10 * MB
    print(f"The machine has {machine()}.", flush=True)
    with contextlib.ExitStack() as stack:
        table(f"Catching up with {arguments.size:,} MB",
              ["Joiner", "Seconds", "Written MB a second", "Peak RSS of the source, MB",
               "Peak RSS of the joiner, MB", "Bound, MB"], measure(arguments, stack))


if __name__ == "__main__":
    main()
