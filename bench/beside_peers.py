#!/usr/bin/env python3
"""Compares Holdfast with an earlier build and with other servers on data that fits into memory.

  bench/beside_peers.py --peers VALKEY REDIS8 --baseline OLD     the CPU time of each command
  bench/beside_peers.py --peers VALKEY --only zadd               one command
  bench/beside_peers.py --part always --peers REDIS              the rate with `appendfsync always`
  bench/beside_peers.py --part types --peers REDIS               more commands of each data type

The load is redis-benchmark's: 50 clients, 1 million random keys or elements, and values of 32
bytes. As in redis-benchmark's own tests, the commands for collections use one key each. The rows
whose names end in "-small" use 100,000 keys instead, and the part "types" draws all its keys and
elements from 100,000. Before a row, 1 million commands create its data. Every server has one I/O
thread, unless --io-threads gives Holdfast more. The servers take turns in each round, and each row
compares Holdfast with the peer that is best in that row. A ratio above 1 means that Holdfast is
better.
"""

import argparse
import contextlib
import os
import statistics
from typing import NamedTuple

from compare import KEYS, benchmark, flags_for, in_turn, machine, measure, product, table
from harness.server_process import ServerProcess, add_server_argument, server_under_test
from plots import add_plot_argument, draw_bars

ANY = "__rand_int__"  # redis-benchmark replaces each of these with a random number.
VALUE = "v" * 32
OURS = "Holdfast"
BASELINE = "Baseline"

COMMANDS = {
    "set": ["SET", "key:" + ANY, VALUE],
    "get": ["GET", "key:" + ANY],
    "hset": ["HSET", "hash", "element:" + ANY, VALUE],
    "hget": ["HGET", "hash", "element:" + ANY],
    "hset-small": ["HSET", "hash:" + ANY, "field:" + ANY, VALUE],
    "hget-small": ["HGET", "hash:" + ANY, "field:" + ANY],
    "sadd": ["SADD", "set", "element:" + ANY],
    "zadd": ["ZADD", "zset", ANY, "element:" + ANY],
    "lpush": ["LPUSH", "list", VALUE],
    "eval": ["EVAL", "return redis.call('GET', KEYS[1])", "1", "key:" + ANY],
    "incr": ["INCR", "counter:" + ANY],
    "mset": ["MSET", *["key:" + ANY, VALUE] * 10],
    "sadd-small": ["SADD", "set:" + ANY, "element:" + ANY],
    "sismember": ["SISMEMBER", "set", "element:" + ANY],
    "sismember-small": ["SISMEMBER", "set:" + ANY, "element:" + ANY],
    "zadd-small": ["ZADD", "zset:" + ANY, ANY, "element:" + ANY],
    "zscore": ["ZSCORE", "zset", "element:" + ANY],
    "zscore-small": ["ZSCORE", "zset:" + ANY, "element:" + ANY],
    "zrange": ["ZRANGE", "zset", "0", "99"],
    "lpush-small": ["LPUSH", "list:" + ANY, VALUE],
    "lrange": ["LRANGE", "list", "0", "99"],
    "lpop": ["LPOP", "list"],
    "lpop-small": ["LPOP", "list:" + ANY],
    "xadd": ["XADD", "stream", "*", "field", VALUE],
    "xadd-small": ["XADD", "stream:" + ANY, "*", "field", VALUE],
    "xreadgroup": ["XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "stream", ">"],
}
# The part "types" runs these commands. Each is mapped to the command that creates its data.
TYPE_COMMANDS = {
    "incr": None, "mset": None,
    "hset": None, "hset-small": None, "hget": "hset", "hget-small": "hset-small",
    "sadd": None, "sadd-small": None, "sismember": "sadd", "sismember-small": "sadd-small",
    "zadd": None, "zadd-small": None, "zscore": "zadd", "zscore-small": "zadd-small",
    "zrange": "zadd", "lpush": None, "lpush-small": None, "lrange": "lpush", "lpop": "lpush",
    "lpop-small": "lpush-small", "xadd": None, "xadd-small": None, "xreadgroup": "xadd",
}


class Row(NamedTuple):
    command: str
    pipeline: int
    requests: int
    filled_by: str | None  # This command first creates the data that the row works on.
    keys: int = KEYS


class Part(NamedTuple):
    title: str
    policy: str
    by_rate: bool  # The ratio compares commands per second. Otherwise it compares CPU time.
    rows: list[Row]
    setup: tuple[str, ...] = ()  # Each server runs this command first.


PARTS = {
    "cpu": Part("CPU time per command in ns, without the AOF", "off", False, [
        Row("set", 1, 40_000, "set"), Row("get", 1, 40_000, "set"),
        Row("set", 16, 200_000, "set"), Row("get", 16, 200_000, "set"),
        Row("set", 100, 400_000, "set"), Row("get", 100, 400_000, "set"),
        Row("hset", 100, 200_000, "hset"), Row("hget", 100, 200_000, "hset"),
        Row("sadd", 100, 200_000, "sadd"), Row("zadd", 100, 60_000, "zadd"),
        Row("lpush", 100, 300_000, None), Row("eval", 100, 100_000, "set"),
        Row("hset-small", 100, 100_000, "hset-small", KEYS // 10),
        Row("hget-small", 100, 100_000, "hset-small", KEYS // 10)]),
    "always": Part("Commands per second (CPU time per command in ns), with `appendfsync always`",
                   "always", True, [Row("set", 1, 40_000, None), Row("set", 16, 250_000, None)]),
    "types": Part("CPU time per command in ns, with 100,000 keys or elements and without the AOF",
                  "off", False, [Row(command, 16, 200_000, filled_by, KEYS // 10)
                                 for command, filled_by in TYPE_COMMANDS.items()],
                  setup=("XGROUP", "CREATE", "stream", "g", "0", "MKSTREAM")),
}

Samples = dict[str, list[dict[str, float]]]


def is_build(name: str) -> bool:
    return name == OURS or name.startswith(BASELINE)


def cells(part: Part, samples: Samples) -> list[str]:
    """Returns the ratios of our builds, and then the median of each server."""
    cpu_ns = {name: statistics.median(one["cpu"] for one in own) * 1e3
              for name, own in samples.items()}
    rates = {name: statistics.median(one["rate"] for one in own) for name, own in samples.items()}
    merit = rates if part.by_rate else {name: 1 / max(ns, 1) for name, ns in cpu_ns.items()}
    builds = [name for name in samples if is_build(name)]
    best = max(value for name, value in merit.items() if name not in builds)
    figures = [f"{rates[name]:,.0f} ({cpu_ns[name]:,.0f})" if part.by_rate
               else f"{cpu_ns[name]:,.0f}" for name in samples]
    return [f"{merit[name] / best:.2f}" for name in builds] + figures


def is_selected(row: Row, arguments: argparse.Namespace) -> bool:
    return ((not arguments.only or row.command in arguments.only)
            and (not arguments.pipelines or row.pipeline in arguments.pipelines))


def run(arguments: argparse.Namespace, binaries: dict[str, str]) -> None:
    part = PARTS[arguments.part]
    lines = []
    with contextlib.ExitStack() as stack:
        servers = {}
        for name, path in binaries.items():
            flags = flags_for(path, part.policy, arguments.io_threads if is_build(name) else 1)
            servers[name] = stack.enter_context(ServerProcess(path, flags))
            if part.setup:
                with servers[name].connect() as client:
                    client.must(*part.setup)
        filled = set()
        for row in part.rows:
            if not is_selected(row, arguments):
                continue
            if row.filled_by and row.filled_by not in filled:
                filled.add(row.filled_by)
                for server in servers.values():
                    benchmark(server, COMMANDS[row.filled_by], KEYS // arguments.divide, 100,
                              keys=row.keys)
            samples: Samples = {name: [] for name in servers}
            for number in range(arguments.rounds):
                for name in in_turn(servers, number):
                    samples[name].append(measure(servers[name], COMMANDS[row.command],
                                                 row.requests // arguments.divide, row.pipeline,
                                                 keys=row.keys))
            lines.append([row.command.upper(), str(row.pipeline), *cells(part, samples)])
        for server in servers.values():
            server.kill()
    ratios = ["Ratio" if name == OURS else f"Ratio of {name.lower()}"
              for name in binaries if is_build(name)]
    table(f"{part.title}, medians of {arguments.rounds} rounds",
          ["Command", "Pipeline depth", *ratios, *binaries], lines)
    print(f"\nThe machine has {machine()}.")
    if arguments.plot:
        axis = ("Holdfast's rate divided by the best peer's" if part.by_rate
                else "The best peer's CPU time per command divided by Holdfast's")
        draw_bars(arguments.plot, axis + " (more is better)",
                  [f"{command}, pipeline depth {depth}" for command, depth, *_ in lines],
                  {OURS: [float(ratio) for _, _, ratio, *_ in lines]}, ".2f", reference=1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--peers", nargs="+", required=True, metavar="SERVER",
                        help="the servers to compare with")
    parser.add_argument("--baseline", nargs="+", default=[], metavar="SERVER",
                        help="other builds of Holdfast to compare with")
    parser.add_argument("--part", choices=list(PARTS), default="cpu", help="(default: cpu)")
    parser.add_argument("--only", nargs="+", choices=list(COMMANDS), help="runs only these rows")
    parser.add_argument("--pipelines", nargs="+", type=int, metavar="DEPTH",
                        help="runs only the rows with these pipeline depths")
    parser.add_argument("--io-threads", type=int, default=1, metavar="N",
                        help="the I/O threads of Holdfast's builds (default: 1)")
    parser.add_argument("--rounds", type=int, default=5, help="turns of each server (default: 5)")
    parser.add_argument("--divide", type=int, default=1, metavar="N",
                        help="divides the numbers of requests by N, for a slow machine")
    add_plot_argument(parser)
    arguments = parser.parse_args()
    if min(arguments.rounds, arguments.divide) < 1:
        parser.error("--rounds and --divide must be positive")
    if not any(is_selected(row, arguments) for row in PARTS[arguments.part].rows):
        parser.error("--only and --pipelines select no row of this part")
    binaries = {OURS: server_under_test(arguments)}
    for number, path in enumerate(arguments.baseline, 1):
        binaries[f"{BASELINE} {number}"] = os.path.abspath(path)
    for path in map(os.path.abspath, arguments.peers):
        name = product(path)
        binaries[path if name in binaries else name] = path
    run(arguments, binaries)


if __name__ == "__main__":
    main()
