#!/usr/bin/env python3
"""Measures what parked clients cost: the server's CPU time while nothing else happens, and the
latency of GET.

  bench/parked_clients.py                        10,000 clients for each reason of waiting
  bench/parked_clients.py --clients 1000 --seconds 2 --reason pause

The first line has no parked clients, and the other lines should be like it. The last column is the
time from the event that ends the wait until all clients have their replies.
"""

import argparse
import dataclasses
import resource
import socket
import time
from typing import Callable

from harness.resp import Client, encode
from harness.server_process import ServerProcess, add_server_argument, server_under_test


def endless_script(server: ServerProcess) -> socket.socket:
    """Starts a script that holds the shard of the key `k` until it is killed."""
    runner = socket.create_connection(("127.0.0.1", server.port))
    runner.sendall(encode("EVAL", "redis.call('GET', KEYS[1]) while true do end", "1", "k"))
    time.sleep(0.5)
    return runner


@dataclasses.dataclass
class Reason:
    command: tuple  # Each client is parked in this command.
    release: tuple = ()  # This command ends the wait.
    prepare: Callable = lambda server: None
    writes_first: bool = False


REASONS = {
    "none": Reason(()),
    "replicas": Reason(("WAIT", "1", "0")),
    "keys": Reason(("BLPOP", "list", "0")),
    "pause": Reason(("SET", "k", "v"), ("CLIENT", "UNPAUSE"),
                    lambda server: server.connect().must("CLIENT", "PAUSE", "3600000", "WRITE")),
    "sync": Reason(("WAITAOF", "1", "0", "0"), ("CONFIG", "SET", "appendfsync", "always"),
                   writes_first=True),
    # The script itself takes a whole core.
    "script": Reason(("GET", "k"), ("SCRIPT", "KILL"), endless_script),
}


def park(server: ServerProcess, reason: Reason, count: int) -> tuple[list[socket.socket], object]:
    clients = [socket.create_connection(("127.0.0.1", server.port)) for _ in range(count)]
    if reason.writes_first:
        for client in clients:
            client.sendall(encode("SET", "k", "v"))
            client.recv(100)
    kept = reason.prepare(server)
    for client in clients:
        client.sendall(encode(*reason.command))
    return clients, kept


def idle_cpu_percent(server: ServerProcess, seconds: float) -> float:
    before, start = server.cpu_seconds(), time.monotonic()
    time.sleep(seconds)
    return 100 * (server.cpu_seconds() - before) / (time.monotonic() - start)


def get_latencies_us(client: Client, seconds: float) -> list[float]:
    """The key `other` is in another shard than `k`."""
    times = []
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        began = time.perf_counter()
        client.must("GET", "other")
        times.append((time.perf_counter() - began) * 1e6)
        time.sleep(0.0005)
    return sorted(times)


def measure(server: ServerProcess, name: str, arguments: argparse.Namespace) -> None:
    reason, admin = REASONS[name], server.connect()
    clients, _kept = park(server, reason, arguments.clients if reason.command else 0)
    while b"blocked_clients:%d\r\n" % len(clients) not in admin.must("INFO", "clients"):
        time.sleep(0.1)
    cpu = idle_cpu_percent(server, arguments.seconds)
    times = get_latencies_us(admin, arguments.seconds)
    line = "%-9s %6d clients %6.1f%% of a core   GET p50 %6.0f us   p99 %6.0f us" % (
        name, len(clients), cpu, times[len(times) // 2], times[len(times) * 99 // 100])
    if reason.release:
        began = time.monotonic()
        admin.must(*reason.release)
        for client in clients:
            client.recv(100)
        line += "   released in %4.0f ms" % ((time.monotonic() - began) * 1000)
    print(line, flush=True)
    for client in clients:
        client.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--clients", type=int, default=10_000)
    parser.add_argument("--seconds", type=float, default=3)
    parser.add_argument("--reason", action="append", choices=REASONS, help="the default is all")
    arguments = parser.parse_args()
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    flags = ["--save", "", "--maxclients", arguments.clients + 100, "--appendfsync", "no",
             "--busy-reply-threshold", 3_600_000]
    for name in arguments.reason or REASONS:
        with ServerProcess(server_under_test(arguments), flags) as server:
            measure(server, name, arguments)


if __name__ == "__main__":
    main()
