#!/usr/bin/env python3
"""Compares Holdfast with Valkey and Redis under the loads that applications commonly send.

  bench/everyday.py --baseline OLD                          all rows, hot and beside cold keys
  bench/everyday.py --servers holdfast valkey --rounds 3 --seconds 0.5       a quick sweep
  bench/everyday.py --only bullmq --keys cold --seconds 3   real BullMQ beside a cold backlog
  bench/everyday.py --only set-evicting --paced 0.5 --seconds 10 --config io-threads=1

Holdfast has its default settings, and the other servers have their AOF on. Each row gets new
servers, which hold a backlog that the load does not use. With `cold`, Holdfast has that backlog on
disk. The servers alternate in each round, and those that are not being measured are suspended, so
each pays for its own background work.

A cell has the medians of the requests per second, the CPU time per request, and the p99.9. The CPU
time includes all threads and child processes. A request consists of all commands of its row. With
--paced or --rate, all servers get the same fixed rate, and a latency counts from the time at which
the request was due. The ratios divide the first server's figures by the best of Valkey and Redis.
"""

import argparse
import contextlib
import os
import random
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from compare import exact_cpu_seconds, machine, median_of
from everyday_loads import LOADS, SCRIPTS, Load, commands
from harness.catalogue import CASES
from harness.checks import LONG_PATIENCE_S, PATIENCE_S, eventually, expect
from harness.installing import install
from harness.references import redis8_server, valkey_server
from harness.resp import encode
from harness.server_process import (REDIS_SERVER, REPOSITORY, ServerProcess, add_server_argument,
                                    descendants, server_under_test)
from paced import paced
from rounds import Sample

PEERS = ("valkey", "redis")


def output_of(command: Sequence[object], environment: dict[str, str] | None = None) -> str:
    return subprocess.run([str(word) for word in command], env=os.environ | (environment or {}),
                          stdout=subprocess.PIPE, text=True, check=True,
                          timeout=LONG_PATIENCE_S).stdout


class LoadedServer:
    """One server with the data of one row. `stack` ends its processes."""

    def __init__(self, name: str, load: Load, options: argparse.Namespace,
                 stack: contextlib.ExitStack) -> None:
        self.load, self.options = load, options
        self.may_lack_memory = load.evicts and name == "redis"  # Redis 8 refuses a few writes.
        flags = ["--maxmemory", "32mb", "--maxmemory-policy", "allkeys-lru"] if load.evicts else []
        if name in PEERS:
            flags += ["--appendonly", "yes"]
        else:
            flags += ["--enable-debug-command", "yes"]
            flags += ["--eviction-action", "drop"] if load.evicts else []
            flags += [word for each in options.config for word in ("--" + each).split("=", 1)]
        self.server = stack.enter_context(
            ServerProcess(options.binaries[name], flags, tls=load.driver == "tls"))
        stack.callback(self.server.kill)
        self.client = stack.enter_context(self.server.connect(timeout_s=PATIENCE_S))
        self.last_rate = 5000.0  # redis-benchmark takes a number of requests instead of a time.
        for _ in range(load.subscribers):
            stack.callback(stack.enter_context(subprocess.Popen(
                ["redis-cli", *self.server.tool_flags(), "SUBSCRIBE", "channel"],
                stdout=subprocess.DEVNULL)).kill)
        eventually("the subscribers connect",
                   lambda: self.client.must("PUBSUB", "NUMSUB", "channel")[1] == load.subscribers)

    def send_for_keys(self, text: str, keys: int) -> None:
        for first in range(0, keys, 500):
            batch = [command for number in range(first, min(first + 500, keys))
                     for command in commands(text, "%012d" % number)]
            errors = [reply for reply in self.client.pipeline(batch) if reply.startswith(b"-")]
            expect(f"the server refused the data: {errors[:1]}", not errors)

    def fill(self, spills: bool) -> None:
        if self.load.driver == "bullmq":
            self.run_bullmq("backlog", self.options.backlog)
        else:
            # An evicting server must be full before it is measured.
            keys = 100_000 if self.load.evicts else self.options.backlog
            self.send_for_keys("SET backlog:# JOB", keys)
        if spills:
            self.client.must("DEBUG", "SPILL")
        for script in SCRIPTS.values():
            self.client.must("SCRIPT", "LOAD", script)
        self.send_for_keys(self.load.setup, 1)
        self.send_for_keys(self.load.fill, self.load.keys if self.load.fill else 0)

    def run_bullmq(self, mode: str, amount: float) -> str:
        case = next(case for case in CASES if case.name == "bullmq")
        program = install(self.options.cache, LONG_PATIENCE_S, case.language, case.packages,
                          str(Path(__file__).with_name("everyday_bullmq.js")))
        return output_of([*program.arguments, self.server.port, mode, amount], program.environment)

    def run_redis_benchmark(self) -> Sample:
        load = self.load
        # With fewer requests, the TLS handshakes would dominate.
        requests = max(5000, int(self.last_rate * self.options.seconds))
        output = output_of(["redis-benchmark", *self.server.tool_flags(), "--csv", "-n", requests,
                            "-c", load.clients, "-r", load.keys,
                            "-k", int(load.driver != "connect"), *commands(load.request)[0]])
        self.last_rate = float(output.splitlines()[-1].split('","')[1])
        return {"requests": requests, "rate": self.last_rate}

    def run(self, rate: int) -> Sample:
        load = self.load
        if load.driver == "bullmq":
            jobs, per_second = self.run_bullmq("work", self.options.seconds).split()
            return {"requests": float(jobs), "rate": float(per_second)}
        if load.driver != "paced_load":
            return self.run_redis_benchmark()
        path = Path(self.server.folder, "request.resp")
        path.write_bytes(b"".join(encode(*command) for command in commands(load.request)))
        stream = f"row:file:{rate}:0:{load.keys}:{load.clients}:{load.pipeline}:{path}"
        found = paced(self.server.port, self.options.seconds, stream)["row"]
        return {"requests": found.requests, "rate": found.per_second, "p999": found.p999 / 1000}

    def cpu_seconds(self) -> float:
        return exact_cpu_seconds(self.server) + self.server.ended_children_seconds()

    def measure(self, rate: int) -> Sample:
        """A rate of 0 means as fast as possible. The server is suspended afterwards."""
        os.kill(self.server.pid, signal.SIGCONT)
        self.client.must("PING")
        before = self.cpu_seconds()
        sample = self.run(rate)
        eventually("the child processes end", lambda: not descendants(self.server.pid), PATIENCE_S)
        sample["cpu"] = 1e6 * (self.cpu_seconds() - before) / sample["requests"]
        errors = self.client.must("INFO", "errorstats")
        if self.may_lack_memory:
            errors = errors.replace(b"errorstat_OOM", b"")
        expect(f"{self.server.binary} replied with errors: {errors}", b"errorstat_" not in errors)
        os.kill(self.server.pid, signal.SIGSTOP)
        return sample


def measure_row(load: Load, cold: bool, options: argparse.Namespace) -> dict[str, Sample]:
    with contextlib.ExitStack() as stack:
        servers, warm_up_rates = {}, []
        for name in options.servers:
            servers[name] = LoadedServer(name, load, options, stack)
            servers[name].fill(spills=cold and name not in PEERS)
            warm_up_rates.append(servers[name].measure(options.rate)["rate"])
        rate = max(1, int(options.paced * min(warm_up_rates))) if options.paced else options.rate
        samples: dict[str, list[Sample]] = {name: [] for name in servers}
        order = random.Random(0)
        for _ in range(options.rounds):
            for name in order.sample(list(servers), len(servers)):
                samples[name].append(servers[name].measure(rate))
    return {name: {figure: median_of(rounds, figure) for figure in rounds[0]}
            for name, rounds in samples.items()}


def cells(medians: dict[str, Sample]) -> Iterator[str]:
    for each in medians.values():
        latency = f", {each['p999']:.1f} ms" if "p999" in each else ""
        yield f"{each['rate']:,.0f}/s, {each['cpu']:.1f} µs{latency}"
    first = next(iter(medians.values()))
    for figure, best in (("rate", max), ("cpu", min), ("p999", min)):
        peers = [medians[name][figure] for name in PEERS if figure in medians.get(name, {})]
        yield f"{first[figure] / best(peers):.2f}" if peers else ""


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--baseline", help="an earlier build of Holdfast")
    parser.add_argument("--valkey", default=valkey_server())
    parser.add_argument("--redis", default=redis8_server() or REDIS_SERVER)
    parser.add_argument("--servers", nargs="+", choices=("holdfast", "baseline", *PEERS))
    parser.add_argument("--only", nargs="+", choices=LOADS, default=list(LOADS))
    parser.add_argument("--keys", nargs="+", choices=("hot", "cold"), default=["hot", "cold"])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=1, help="of each server in each round")
    parser.add_argument("--backlog", type=int, default=10_000, help="the unused keys or jobs")
    parser.add_argument("--config", action="append", default=[], metavar="NAME=VALUE",
                        help="a parameter for Holdfast and the baseline")
    parser.add_argument("--cache", default=os.path.join(REPOSITORY, "build", "libraries"),
                        help="the folder in which BullMQ is installed")
    pace = parser.add_mutually_exclusive_group()
    pace.add_argument("--paced", type=float, metavar="SHARE",
                      help="send this share of the slowest server's highest rate")
    pace.add_argument("--rate", type=int, default=0, help="send so many requests per second")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds <= 0:
        parser.error("--rounds and --seconds must be positive")
    paths = {"holdfast": server_under_test(options), "baseline": options.baseline,
             "valkey": options.valkey, "redis": options.redis}
    options.binaries = {name: os.path.abspath(path) for name, path in paths.items() if path}
    options.servers = options.servers or list(options.binaries)
    for name in set(options.servers) - set(options.binaries):
        parser.error(f"give the path of {name} with --{name}")
    return options


def main() -> None:
    options = parse_options()
    # Suspended servers would otherwise be left behind.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    heads = ["Load", "Keys", *options.servers, "Rate ratio", "CPU ratio", "p99.9 ratio"]
    print(f"{machine()}\n\n| {' | '.join(heads)} |\n{'|---' * len(heads)}|", flush=True)
    for name in options.only:
        load = LOADS[name]
        if (options.paced or options.rate) and load.driver != "paced_load":
            print(f"{name} is left out, because it cannot keep a fixed rate", file=sys.stderr)
            continue
        for keys in ["hot"] if load.evicts else options.keys:
            medians = measure_row(load, keys == "cold", options)
            print(f"| {name} | {keys} | {' | '.join(cells(medians))} |", flush=True)


if __name__ == "__main__":
    main()
