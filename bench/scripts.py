#!/usr/bin/env python3
"""What scripts cost the server: CPU of all its threads for each EVAL, beside other servers.

  bench/scripts.py                                 beside redis-server
  bench/scripts.py --reference PATH/valkey-server  more servers to compare with
  bench/scripts.py --only get --rounds 9
"""

import argparse
import os
import statistics

from compare import benchmark
from harness.server_process import (REDIS_SERVER, ServerProcess, add_server_argument, memory_only,
                                    server_under_test)

KEYS = 100_000
KEY = "key:__rand_int__"
LIMITER = """local count = redis.call('INCR', KEYS[1])
if count == 1 then redis.call('EXPIRE', KEYS[1], ARGV[1]) end
if count > tonumber(ARGV[2]) then return {0, redis.call('TTL', KEYS[1])} end
return {1, tonumber(ARGV[2]) - count}"""
SCRIPTS = {
    "get": ["EVAL", "return redis.call('GET', KEYS[1])", "1", KEY],
    "rate limiter": ["EVAL", LIMITER, "1", "limit:__rand_int__", "60", "1000"],
}


def cost(binary: str, script: list[str], options: argparse.Namespace) -> float:
    """Microseconds of CPU for each EVAL, in a server of its own: where its memory happens to lie
    makes more of a difference than one round after the other in the same one."""
    server = ServerProcess(binary, memory_only(binary))
    try:
        benchmark(server, "set", 500_000, 100, keys=KEYS)
        benchmark(server, script, options.requests // 10, options.pipeline, keys=KEYS)
        before = server.cpu_seconds()
        benchmark(server, script, options.requests, options.pipeline, keys=KEYS)
        return 1e6 * (server.cpu_seconds() - before) / options.requests
    finally:
        server.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--reference", action="append", default=[REDIS_SERVER])
    parser.add_argument("--only", choices=SCRIPTS, action="append")
    parser.add_argument("--pipeline", type=int, default=16)
    parser.add_argument("--requests", type=int, default=400_000)
    parser.add_argument("--rounds", type=int, default=9)
    options = parser.parse_args()
    binaries = [server_under_test(options)] + options.reference
    for name in options.only or SCRIPTS:
        costs: dict[str, list[float]] = {binary: [] for binary in binaries}
        for _ in range(options.rounds):
            for binary in binaries:
                costs[binary].append(cost(binary, SCRIPTS[name], options))
        ours = statistics.median(costs[binaries[0]])
        for binary, samples in costs.items():
            median = statistics.median(samples)
            print("%-14s %-20s %5.2f us of CPU, %.2f times ours; at least %.2f"
                  % (name, os.path.basename(binary), median, median / ours, min(samples)),
                  flush=True)


if __name__ == "__main__":
    main()
