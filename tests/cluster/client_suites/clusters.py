"""Starts a Redis Cluster or a sharded Holdfast with the ports and slots that a suite expects."""

import contextlib
import os
from collections.abc import Iterator, Sequence

from harness.groups import SLOTS, SLOTS_PER_SHARD, ShardedCluster
from harness.nodes import wait_for
from harness.resp import Client
from harness.server_process import ServerProcess
from suites import Layout

REFERENCE_FLAGS = ["--cluster-enabled", "yes", "--save", "", "--enable-debug-command", "yes",
                   "--repl-diskless-sync-delay", "0", "--repl-ping-replica-period", "1"]


def ask(port: int, *command: object) -> bytes:
    with Client(port) as client:
        reply = client.must(*command)
    return reply if isinstance(reply, bytes) else b""


def ranges(first_slots: list[int]) -> list[tuple[int, int]]:
    return [(first, end - 1) for first, end in zip(first_slots, [*first_slots[1:], SLOTS])]


def wait_for_roles(layout: Layout) -> None:
    """Waits until every node reports each master with its replicas."""
    def shards_of(port: int) -> list[list[int]]:
        with Client(port) as client:
            return sorted([node[1] for node in row[2:]] for row in client.must("CLUSTER", "SLOTS"))

    ports = [port for shard in layout.shards() for port in shard]
    wait_for("all nodes report the layout", lambda: all(
        shards_of(port) == layout.shards() and b"cluster_state:ok" in ask(port, "CLUSTER", "INFO")
        for port in ports))


class FixedPortServer(ServerProcess):
    def __init__(self, binary: str, port: int, flags: Sequence[str] = ()) -> None:
        # Jedis skips tests if INFO lacks `redis_mode`, which Valkey reports only on request.
        if "valkey" in os.path.basename(binary):
            flags = [*flags, "--extended-redis-compatibility", "yes"]
        super().__init__(binary, flags, start=False, tls=False)
        self.port = port

    def launch(self) -> None:
        self._spawn()


@contextlib.contextmanager
def standalone_servers(binary: str, layout: Layout) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for port in layout.standalone_ports:
            stack.enter_context(FixedPortServer(binary, port)).start()
        yield


@contextlib.contextmanager
def reference_cluster(binary: str, layout: Layout, _: str) -> Iterator[None]:
    shards = layout.shards()
    with contextlib.ExitStack() as stack:
        for shard, slots in zip(shards, ranges(list(layout.first_slots))):
            for port in shard:
                stack.enter_context(FixedPortServer(binary, port, REFERENCE_FLAGS)).start()
                ask(port, "CLUSTER", "MEET", "127.0.0.1", layout.first_port)
            ask(shard[0], "CLUSTER", "ADDSLOTSRANGE", *slots)
        for master, *replicas in shards:
            name = ask(master, "CLUSTER", "MYID")
            for port in replicas:
                wait_for("a replica knows its master",
                         lambda: name in ask(port, "CLUSTER", "NODES"))
                ask(port, "CLUSTER", "REPLICATE", name)
        wait_for_roles(layout)
        for shard in shards:
            for port in shard:
                ask(port, "CONFIG", "SET", "masterauth", layout.password,
                    "requirepass", layout.password)
        yield


@contextlib.contextmanager
def holdfast_cluster(binary: str, layout: Layout, folder: str) -> Iterator[None]:
    """Each range begins at the nearest multiple of 64, because slots move in such units."""
    shards = layout.shards()
    flags = ["--cluster-redirect", "moved",
             "--cluster-election-timeout-ms", "2000"]  # A busy machine must not cause a failover.
    with ShardedCluster(binary, os.path.join(folder, "nodes"), [len(shard) for shard in shards],
                        flags, [port for shard in shards for port in shard]) as cluster:
        firsts = [round(slot / SLOTS_PER_SHARD) * SLOTS_PER_SHARD for slot in layout.first_slots]
        for group, slots in zip(cluster.groups.values(), ranges(firsts)):
            cluster.tool("move", "%d-%d" % slots, group.name, "--wait")
        for group in cluster.groups.values():
            group.transfer(group.nodes[0])
        wait_for_roles(layout)
        if layout.password:
            ask(layout.first_port, "CONFIG", "SET", "requirepass", layout.password)
        yield
