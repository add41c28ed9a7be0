#!/usr/bin/env python3
"""The pause and the memory of a move, and the CPU time per command for one, two and four groups.

Each group has one node on 127.0.0.1, which syncs every write before it replies.

  pause   One client increments a key and follows MOVED, while the key's 64 slots move back and
          forth between two groups. The pause of a move is the longest time that a write took.
  memory  Strings, or one hash, list or sorted set, move between two groups whose `maxmemory` is
          smaller than the data. Each kind moves in two amounts. The source is restarted after
          it has been filled, so the peaks cover only the move and the deletions after it.
  cpu     A cluster client sends pipelines of SET or GET to the owners of their keys. Each group
          gets the same number of connections, and all clusters have the same keys. One cluster at
          a time is under load, the rounds are interleaved, and the table shows medians. CPU is the
          user and system time of all threads of all nodes of that cluster. Its groups get the load
          one after another, so that they do not compete for the machine, and then all at once.
          With --peer, Redis Clusters with as many masters are measured in the same rounds.

  sharding.py                          pause and cpu, in about a minute
  sharding.py --parts memory --megabytes 32 256
  sharding.py --parts pause --moves 50
  sharding.py --parts cpu --rounds 100 --peer redis-server --dir /mnt/other-disk
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import os
import random
import signal
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Iterator

from cluster import absolute_path
from compare import exact_cpu_seconds, flags_for, in_turn, machine, median_of, table, version
from harness.groups import SLOTS, SLOTS_PER_SHARD, ShardedCluster, key_in, slot_of
from harness.nodes import Node, is_error, wait_for
from harness.resp import Client, encode
from harness.server_process import ServerProcess, add_server_argument, free_port, server_under_test

PARTS = ("pause", "cpu", "memory")
KINDS = ("strings", "hash", "list", "zset")
MEGABYTE = 1 << 20
MAXMEMORY_MEGABYTES = 8
ELEMENT_BYTES = 250
GROUP_COUNTS = (1, 2, 4)
COMMANDS = ("SET", "GET")
MODES = ("one at a time", "all at once")
MOVED_KEYS = 1000
VALUE = b"v" * 32
REPLIES = {"SET": b"+OK\r\n", "GET": b"$%d\r\n%s\r\n" % (len(VALUE), VALUE)}

Sample = dict[str, float]
Connection = tuple[Client, dict[str, Iterator[bytes]]]


def new_cluster(arguments: argparse.Namespace, folder: str, groups: int) -> ShardedCluster:
    flags = flags_for(arguments.subject, "always", arguments.io_threads)
    return ShardedCluster(arguments.subject, tempfile.mkdtemp(dir=folder), (1,) * groups,
                          [*flags, "--cluster-redirect", "moved"])


def request(command: str, keys: list[str]) -> bytes:
    values = [VALUE] * (command == "SET")
    return b"".join(encode(command, key, *values) for key in keys)


def expect_replies(client: Client, expected: bytes) -> None:
    """Compares bytes instead of parsing them, so that the client needs little CPU time."""
    while expected:
        received = client.socket.recv(len(expected))
        if not received or not expected.startswith(received):
            sys.exit("the server replied %r instead of %r" % (received[:200], expected[:50]))
        expected = expected[len(received):]


def fill(node: ServerProcess, keys: list[str]) -> None:
    with node.connect() as client:
        for first in range(0, len(keys), 1000):
            some = keys[first:first + 1000]
            client.send(request("SET", some))
            expect_replies(client, REPLIES["SET"] * len(some))


class Counter:
    """A cluster client of one key. It has a connection to each node before the key moves."""

    def __init__(self, stack: contextlib.ExitStack, nodes: list[Node], key: str) -> None:
        self.clients = {node.port: stack.enter_context(node.connect()) for node in nodes}
        self.key, self.port, self.value = key, nodes[0].port, 0

    def increment(self) -> float:
        """Returns the milliseconds that the write took, with its redirections."""
        start = time.monotonic()
        while is_error(reply := self.clients[self.port].command("INCR", self.key), "MOVED"):
            self.port = int(reply.rsplit(":", 1)[1])
        self.value += 1
        if reply != self.value:
            sys.exit("INCR replied %r instead of %d" % (reply, self.value))
        return (time.monotonic() - start) * 1e3

    def increment_until(self, done: threading.Event) -> list[float]:
        latencies = [self.increment()]
        while not done.wait(0.001):
            latencies.append(self.increment())
        return [*latencies, self.increment()]


def measure_move(cluster: ShardedCluster, counter: Counter, target: str) -> list[float]:
    """Returns the latencies of the writes during one move."""
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writing = pool.submit(counter.increment_until, done)
        try:
            cluster.tool("move", "0-%d" % (SLOTS_PER_SHARD - 1), target, "--wait")
            cluster.settle()
        finally:
            done.set()
        latencies = writing.result()
    if counter.port != cluster.groups[target].nodes[0].port:
        sys.exit("the key has not moved to the group " + target)
    return latencies


def pause(arguments: argparse.Namespace, folder: str) -> None:
    key = key_in(0, SLOTS_PER_SHARD - 1)
    with new_cluster(arguments, folder, 2) as cluster, contextlib.ExitStack() as stack:
        cluster.nodes[0].retry("GET", key)
        fill(cluster.nodes[0], ["{%s}%d" % (key, number) for number in range(MOVED_KEYS)])
        counter = Counter(stack, cluster.nodes, key)
        moves = [measure_move(cluster, counter, "ba"[number % 2])
                 for number in range(arguments.moves)]
    pauses = [max(latencies) for latencies in moves]
    figures = (statistics.median(pauses), min(pauses), max(pauses),
               statistics.median(itertools.chain(*moves)))
    table("The pause of a slot in %d moves of %d keys" % (arguments.moves, MOVED_KEYS),
          ["Median pause, ms", "Shortest, ms", "Longest, ms", "Median of all writes, ms"],
          [["%.1f" % figure for figure in figures]])


def filling_commands(kind: str, key: str, count: int) -> Iterator[tuple[object, ...]]:
    """Commands for so many strings, or elements of one collection, which cannot be compressed."""
    rng = random.Random(0)
    for first in range(0, count, 200):
        items = [(number, rng.randbytes(ELEMENT_BYTES))
                 for number in range(first, min(first + 200, count))]
        if kind == "strings":
            yield ("MSET", *itertools.chain(*(("{%s}%d" % (key, n), v) for n, v in items)))
        elif kind == "list":
            yield ("RPUSH", key, *(value for _, value in items))
        else:
            yield ("HSET" if kind == "hash" else "ZADD", key, *itertools.chain(*items))


def await_quiet_log(node: Node) -> None:
    before = None
    while before != (before := node.info()["raft_last_index"]):
        time.sleep(1)


def measure_memory(arguments: argparse.Namespace, folder: str, kind: str,
                   megabytes: int) -> list[object]:
    key, count = key_in(0, SLOTS_PER_SHARD - 1), megabytes * MEGABYTE // ELEMENT_BYTES
    flags = ["--maxmemory", "%dmb" % MAXMEMORY_MEGABYTES, "--cluster-redirect", "moved",
             "--cluster-move-rate", "0", "--io-threads", arguments.io_threads]
    with tempfile.TemporaryDirectory(dir=folder) as own, \
            ShardedCluster(arguments.subject, own, flags=flags) as cluster:
        source, target = cluster.nodes
        source.retry("GET", key)
        with source.connect() as client:
            for command in filling_commands(kind, key, count):
                client.must(*command)
        source.save()
        source.stop()
        cluster.settle()
        start = time.monotonic()
        cluster.tool("move", "0-%d" % (SLOTS_PER_SHARD - 1), "b")
        while cluster.owner_of(key).name != "b":
            time.sleep(0.2)
        seconds = time.monotonic() - start
        await_quiet_log(source)
        peaks = [peak for node in cluster.nodes for peak in (
            node.server_info("memory")["used_memory_peak"], node.peak_rss_bytes())]
        size = {"hash": ("HLEN", key), "list": ("LLEN", key), "zset": ("ZCARD", key)}
        if target.retry(*size.get(kind, ("DBSIZE",))) != count:
            sys.exit("the target lacks some of the data")
    return [kind, megabytes, *("%.1f" % (peak / MEGABYTE) for peak in peaks), "%.1f" % seconds]


def memory(arguments: argparse.Namespace, folder: str) -> None:
    table("Peaks in MB during a move, with a maxmemory of %d MB" % MAXMEMORY_MEGABYTES,
          ["Data", "Moved, MB", "Source: used_memory", "Source: RSS", "Target: used_memory",
           "Target: RSS", "Seconds"],
          [measure_memory(arguments, folder, kind, megabytes)
           for kind in arguments.kinds for megabytes in arguments.megabytes])


def start_peer(stack: contextlib.ExitStack, binary: str, folder: str,
               masters: int) -> list[ServerProcess]:
    """Starts a Redis Cluster whose masters have equal shares of the slots."""
    buses = [free_port() for _ in range(masters)]
    flags = [*flags_for(binary, "always", 1), "--cluster-enabled", "yes"]
    servers = [stack.enter_context(ServerProcess(binary, [*flags, "--cluster-port", bus],
                                                 tempfile.mkdtemp(dir=folder))) for bus in buses]
    clients = [stack.enter_context(server.connect()) for server in servers]
    for number, client in enumerate(clients):
        client.must("CLUSTER", "ADDSLOTSRANGE", number * SLOTS // masters,
                    (number + 1) * SLOTS // masters - 1)
        client.must("CLUSTER", "MEET", "127.0.0.1", servers[0].port, buses[0])
    wait_for("the peer's cluster serves", lambda: all(
        b"cluster_state:ok" in client.must("CLUSTER", "INFO") for client in clients))
    return servers


def start_ours(stack: contextlib.ExitStack, arguments: argparse.Namespace, folder: str,
               groups: int) -> list[ServerProcess]:
    cluster = stack.enter_context(new_cluster(arguments, folder, groups))
    for first, _, (_, port, *_), *_ in cluster.nodes[0].retry("CLUSTER", "SLOTS"):
        node, = (node for node in cluster.nodes if node.port == port)
        node.retry("GET", key_in(first, first + SLOTS_PER_SHARD - 1))
    return list(cluster.nodes)


class Load:
    """The connections to each group of a cluster, and the pipelines that they send in turn."""

    def __init__(self, stack: contextlib.ExitStack, servers: list[ServerProcess],
                 arguments: argparse.Namespace) -> None:
        self.servers, self.batch = servers, arguments.batch
        self.groups: list[list[Connection]] = []
        keys = ["key:%012d" % number for number in range(arguments.keys)]
        random.Random(0).shuffle(keys)
        with servers[0].connect() as client:
            ranges = client.must("CLUSTER", "SLOTS")
        for first, last, (_, port, *_), *_ in ranges:
            server, = (server for server in servers if server.port == port)
            own = [key for key in keys if first <= slot_of(key) <= last]
            batches = [own[start:start + self.batch]
                       for start in range(0, len(own) - self.batch + 1, self.batch)]
            if len(batches) < arguments.clients:
                sys.exit("--keys is too small for so many clients")
            fill(server, own)
            self.groups.append([(stack.enter_context(server.connect()), {
                command: itertools.cycle([request(command, batch)
                                          for batch in batches[number::arguments.clients]])
                for command in COMMANDS}) for number in range(arguments.clients)])

    def cpu_seconds(self) -> float:
        return sum(map(exact_cpu_seconds, self.servers))

    def send(self, connections: list[Connection], command: str, seconds: float) -> int:
        """Returns the number of commands that have been answered."""
        replies, commands, end = REPLIES[command] * self.batch, 0, time.monotonic() + seconds
        while not commands or time.monotonic() < end:
            for client, requests in connections:
                client.send(next(requests[command]))
            for client, _ in connections:
                expect_replies(client, replies)
            commands += len(connections) * self.batch
        return commands

    def measure(self, command: str, mode: str, seconds: float) -> Sample:
        """One sample: the rate, and the CPU time in microseconds for each command."""
        parts = self.groups if mode == MODES[0] else [list(itertools.chain(*self.groups))]
        start, before = time.monotonic(), self.cpu_seconds()
        commands = sum(self.send(part, command, seconds / len(parts)) for part in parts)
        return {"rate": commands / (time.monotonic() - start),
                "cpu": (self.cpu_seconds() - before) / commands * 1e6}


def cpu_row(found: list[Sample], single: list[Sample]) -> list[str]:
    """Each sample is compared with that of the single group in the same round."""
    ratios = [many["cpu"] / one["cpu"] for many, one in zip(found, single)]
    low, middle, high = statistics.quantiles(ratios, n=4)
    return ["{:,.0f}".format(median_of(found, "rate")), "%.2f" % median_of(found, "cpu"),
            "**%.2f**" % middle, "%.2f to %.2f" % (low, high)]


def cpu(arguments: argparse.Namespace, folder: str) -> None:
    samples: dict[tuple[str, str, str, int], list[Sample]] = collections.defaultdict(list)
    with contextlib.ExitStack() as stack:
        loads = {("Holdfast", count): Load(stack, start_ours(stack, arguments, folder, count),
                                           arguments) for count in GROUP_COUNTS}
        for count in GROUP_COUNTS if arguments.peer else ():
            loads["Peer", count] = Load(stack, start_peer(stack, arguments.peer, folder, count),
                                        arguments)
        for number, mode, command in itertools.product(range(arguments.rounds), MODES, COMMANDS):
            for side, count in in_turn(loads, number):
                samples[mode, side, command, count].append(
                    loads[side, count].measure(command, mode, arguments.seconds))
    table("Medians of %d rounds of %g s, with %d keys, %d connections to each group and batches "
          "of %d" % (arguments.rounds, arguments.seconds, arguments.keys, arguments.clients,
                     arguments.batch),
          ["Groups under load", "Server", "Command", "Groups", "Commands/s",
           "Server CPU, µs/command", "CPU ratio to one group", "Its quartiles"],
          [[mode, side, command, count, *cpu_row(found, samples[mode, side, command, 1])]
           for (mode, side, command, count), found in sorted(samples.items())])


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--peer", help="a redis-server or valkey-server to measure as well")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS[:2])
    parser.add_argument("--moves", type=int, default=11)
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--megabytes", nargs="+", type=int, default=[16, 96],
                        help="the amounts that the part `memory` moves")
    parser.add_argument("--rounds", type=int, default=25)
    parser.add_argument("--seconds", type=float, default=0.2, help="length of one measurement")
    parser.add_argument("--keys", type=int, default=100000, help="in each cluster")
    parser.add_argument("--clients", type=int, default=16, help="connections to each group")
    parser.add_argument("--batch", type=int, default=16, help="commands in one pipeline")
    parser.add_argument("--io-threads", type=int, default=1, help="of each node")
    parser.add_argument("--dir", type=absolute_path,
                        help="where the servers keep their data (default: the temporary folder)")
    arguments = parser.parse_args()
    arguments.subject = server_under_test(arguments)
    for name in ("moves", "seconds", "keys", "clients", "batch"):
        if getattr(arguments, name) <= 0:
            parser.error("--%s must be positive" % name)
    if min(arguments.megabytes) <= 0:
        parser.error("--megabytes must be positive")
    if arguments.rounds < 2:
        parser.error("--rounds must be at least 2")
    return arguments


def main() -> int:
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The servers are then stopped too.
    print("%s; load average %.1f" % (version(arguments.subject), os.getloadavg()[0]), flush=True)
    with tempfile.TemporaryDirectory(prefix="holdfast-bench-", dir=arguments.dir) as folder:
        if "pause" in arguments.parts:
            pause(arguments, folder)
        if "memory" in arguments.parts:
            memory(arguments, folder)
        if "cpu" in arguments.parts:
            cpu(arguments, folder)
    print("\nAll servers and clients share %s." % machine())
    return 0


if __name__ == "__main__":
    sys.exit(main())
