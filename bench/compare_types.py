#!/usr/bin/env python3
"""Compares the memory of lists, hashes, sets, sorted sets and streams with that of redis-server.

It prints a Markdown table, in which a ratio above 1 means that Holdfast is better.
`beside_peers.py --part types` measures the CPU time of their commands.

  compare_types.py                                     the full sizes
  compare_types.py --reference /usr/bin/valkey-server
  compare_types.py --short                             proves that it runs
"""

import argparse
import sys
import time
from collections.abc import Callable, Iterator

from compare import flags_for, ratio, table, version
from harness.server_process import (REDIS_SERVER, ServerProcess, add_server_argument,
                                    server_under_test)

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
    parser.add_argument("--short", action="store_true", help="a tenth of everything")
    arguments = parser.parse_args()
    arguments.subject = server_under_test(arguments)
    arguments.divide = 10 if arguments.short else 1
    print("ours: %s\nreference: %s"
          % (version(arguments.subject), version(arguments.reference)))
    memory(arguments)
    return 0


if __name__ == "__main__":
    sys.exit(main())
