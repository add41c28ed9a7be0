#!/usr/bin/env python3
"""Lists, hashes, sets, sorted sets and streams beside redis-server: CPU of the whole server per
command, and memory; a Markdown table each, ratios first. More than 1 is better than the reference.

  compare_types.py                                     some minutes
  compare_types.py --reference /usr/bin/valkey-server
  compare_types.py --short                             proves that it runs
"""

import argparse
import contextlib
import os
import sys
import time
from collections.abc import Callable, Iterator

from compare import Pair, flags_for, in_turn, measure, median_of, ratio, table, version
from harness.server_process import (REDIS_SERVER, ServerProcess, add_server_argument,
                                    server_under_test)

ANY = "__rand_int__"  # redis-benchmark puts another number in each place
VALUE = "v" * 32
REQUESTS = 500_000
PIPELINE = 16

# Name, command over many keys, over one large key. Those that fill come before those that read.
COMMANDS: list[tuple[str, list[str] | None, list[str] | None]] = [
    ("INCR", ["INCR", "n:" + ANY], None),
    ("MSET of 10", ["MSET"] + ["m:" + ANY, VALUE] * 10, None),
    ("HSET", ["HSET", "h:" + ANY, "f:" + ANY, VALUE], ["HSET", "hash", "f:" + ANY, VALUE]),
    ("HGET", ["HGET", "h:" + ANY, "f:" + ANY], ["HGET", "hash", "f:" + ANY]),
    ("SADD", ["SADD", "s:" + ANY, "m:" + ANY], ["SADD", "set", "m:" + ANY]),
    ("SISMEMBER", ["SISMEMBER", "s:" + ANY, "m:" + ANY], ["SISMEMBER", "set", "m:" + ANY]),
    ("ZADD", ["ZADD", "z:" + ANY, ANY, "m:" + ANY], ["ZADD", "zset", ANY, "m:" + ANY]),
    ("ZSCORE", ["ZSCORE", "z:" + ANY, "m:" + ANY], ["ZSCORE", "zset", "m:" + ANY]),
    ("ZRANGE 0 99", None, ["ZRANGE", "zset", "0", "99"]),
    ("LPUSH", ["LPUSH", "l:" + ANY, VALUE], ["LPUSH", "list", VALUE]),
    ("LRANGE 0 99", None, ["LRANGE", "list", "0", "99"]),
    ("LPOP", ["LPOP", "l:" + ANY], ["LPOP", "list"]),
    ("XADD", ["XADD", "x:" + ANY, "*", "f", VALUE], ["XADD", "stream", "*", "f", VALUE]),
    ("XREADGROUP", None, ["XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "stream", ">"]),
]
PREPARE = ["XGROUP", "CREATE", "stream", "g", "0", "MKSTREAM"]

# Name, command, arguments of an element.
Elements = Callable[[int], list[str]]
TYPES: list[tuple[str, str, Elements]] = [
    ("list", "RPUSH", lambda i: ["element:%08d" % i]),
    ("hash", "HSET", lambda i: ["field:%08d" % i, "value:%08d" % i]),
    ("set", "SADD", lambda i: ["member:%08d" % i]),
    ("set of integers", "SADD", lambda i: ["%d" % (i * 7)]),
    ("sorted set", "ZADD", lambda i: ["%d" % (i * 7919 % 1_000_003), "member:%08d" % i]),
    ("stream", "XADD", lambda i: ["%d" % (i + 2), "field", "value:%08d" % i]),
]
ONE_BY_ONE = {"XADD"}  # others take many elements in a command


def speed(arguments: argparse.Namespace) -> None:
    requests = REQUESTS // arguments.divide
    rows = []
    sides = ["reference"] + (["baseline"] if arguments.baseline else [])
    with Pair(arguments, "off") as pair, contextlib.ExitStack() as stack:
        servers = dict(pair)
        if arguments.baseline:
            path = os.path.abspath(arguments.baseline)
            servers["baseline"] = stack.enter_context(
                ServerProcess(path, flags_for(path, "off", 1)))
        blank = [""] * (1 + len(servers))
        for server in servers.values():
            with server.connect() as client:
                client.must(*PREPARE)
        for name, many, large in COMMANDS:
            cells = [name]
            for words in (many, large):
                cells += speed_cells(arguments, servers, words, requests) if words else blank
            rows.append(cells)
    table("CPU per command, -P %d, log off, %d rounds: the reference's by ours"
          % (PIPELINE, arguments.rounds),
          ["", "100,000 keys", "us ours", *sides, "one large key", "us ours", *sides], rows)


def speed_cells(arguments: argparse.Namespace, servers: dict[str, ServerProcess], words: list[str],
                requests: int) -> list[str]:
    samples: dict[str, list[dict[str, float]]] = {side: [] for side in servers}
    for number in range(arguments.rounds):
        for side in in_turn(servers, number):
            samples[side].append(
                measure(servers[side], words, requests, PIPELINE, keys=100_000))
    cpu = {side: median_of(own, "cpu") for side, own in samples.items()}
    return ["**%s**" % ratio(cpu["redis"], cpu["ours"]), *("%.2f" % us for us in cpu.values())]


def fill(server: ServerProcess, command: str, element: Elements, keys: int, elements: int) -> None:
    batch = 1 if command in ONE_BY_ONE else 200
    unread = 0
    with server.connect(timeout_s=300) as client:
        for key in range(keys):
            for start in range(0, elements, batch):
                words = [command, "%s:%08d" % (command, key)]
                for i in range(start, min(start + batch, elements)):
                    words += element(i)
                client.send(b"*%d\r\n" % len(words) + b"".join(
                    b"$%d\r\n%s\r\n" % (len(word), word.encode()) for word in words))
                unread += 1
                if unread == 1000 or (key == keys - 1 and start + batch >= elements):
                    if any(client.read_reply()[:1] not in b":$" for _ in range(unread)):
                        raise AssertionError(command + " refused")
                    unread = 0


def growth(arguments: argparse.Namespace, command: str, element: Elements,
           shape: tuple[int, int]) -> Iterator[float]:
    """Bytes per element, of ours and the reference."""
    keys, elements = shape
    for binary in (arguments.subject, arguments.reference):
        with ServerProcess(binary, flags_for(binary, "off", 1)) as server:
            fill(server, command, lambda i: ["1"] * len(element(i)), 1, 1)
            before = server.rss_bytes()
            fill(server, command, element, keys, elements)
            time.sleep(1)
            yield (server.rss_bytes() - before) / (keys * elements)


def memory(arguments: argparse.Namespace) -> None:
    shapes = ((100_000 // arguments.divide, 20), (1, 1_000_000 // arguments.divide))
    rows = []
    for name, command, element in TYPES:
        cells = [name]
        for shape in shapes:
            ours, redis = growth(arguments, command, element, shape)
            cells += ["**%s**" % ratio(redis, ours), "%.1f" % ours, "%.1f" % redis]
        rows.append(cells)
    table("RSS growth in bytes per element: the reference's by ours",
          ["", "%d keys of %d" % shapes[0], "ours", "reference", "%d key of %d" % shapes[1], "ours",
           "reference"], rows)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--reference", default=REDIS_SERVER)
    parser.add_argument("--baseline", metavar="SERVER",
                        help="speed: another build of Holdfast to compare with")
    parser.add_argument("--parts", nargs="*", choices=["speed", "memory"],
                        default=["speed", "memory"])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--short", action="store_true", help="a tenth of everything, one round")
    arguments = parser.parse_args()
    arguments.subject = server_under_test(arguments)
    arguments.tls = False
    arguments.divide = 10 if arguments.short else 1
    if arguments.short:
        arguments.rounds = 1
    print("ours: %s\nreference: %s"
          % (version(arguments.subject), version(arguments.reference)))
    for part in arguments.parts:
        {"speed": speed, "memory": memory}[part](arguments)
    return 0


if __name__ == "__main__":
    sys.exit(main())
