#!/usr/bin/env python3
"""What is sized by maxmemory follows CONFIG SET maxmemory, and no acknowledged write is lost by it.

  limit_change_test.py [--server PATH] [--only NAME]
"""

import itertools
import sys
import threading

from harness.cases import run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.resp import ConnectionLost
from harness.server_process import ServerProcess, logged

MB = 1 << 20
SMALLEST_RING = MB // 2
CACHE = ["--eviction-action", "drop", "--maxmemory-policy", "allkeys-lru"]


def figure(client, name):
    return int(client.info("everything")[name])


def fill(client, megabytes, keys=1 << 30):
    """Writes values of 200 bytes, which even the smallest ring copies."""
    for first in range(0, megabytes * MB // 200, 1000):
        replies = client.pipeline([("SET", i % keys, b"v" * 200)
                                   for i in range(first, first + 1000)])
        expect("a write was refused: %r" % set(replies), set(replies) == {b"+OK\r\n"})


def await_ring(client, size):
    """In a store without a cold tier, the ring is all that is neither data nor clients."""
    def ring_bytes():
        now = client.info("everything")
        return (int(now["used_memory"]) - int(now["used_memory_dataset"])
                - int(now["mem_clients_normal"]))

    eventually("a ring of %d bytes" % size, lambda: abs(ring_bytes() - size) < MB // 8)


def lower_to_9mb(client):
    fill(client, 12)
    client.must("CONFIG", "SET", "maxmemory", "9mb")
    fill(client, 1)
    eventually("used_memory within the limit",
               lambda: figure(client, "used_memory") <= 9.1 * MB, PATIENCE_S)


def case_down_and_up(binary, _):
    with ServerProcess(binary, logged("no", CACHE)) as server, server.connect() as client:
        lower_to_9mb(client)
        await_ring(client, SMALLEST_RING)
        client.must("CONFIG", "SET", "maxmemory", "32mb")
        fill(client, 3)
        await_ring(client, MB)


def case_down_with_a_tier(binary, _):
    with ServerProcess(binary, logged("everysec")) as server, server.connect() as client:
        lower_to_9mb(client)


def case_idle_server(binary, _):
    """Without a limit, none of the shards has reported so little to the budget yet."""
    with ServerProcess(binary, ["--appendonly", "no", "--save", ""] + CACHE) as server, \
            server.connect() as client:
        fill(client, 8)
        client.must("CONFIG", "SET", "maxmemory", "4mb")
        eventually("used_memory within the limit",
                   lambda: figure(client, "used_memory") <= 4.1 * MB)


def case_share_of_the_tier(binary, _):
    """The tier's share of the old limit is larger than the new limit."""
    flags = logged("no", ["--maxmemory", "1gb", "--maxmemory-policy", "noeviction"])
    with ServerProcess(binary, flags) as server, server.connect() as client:
        eventually("the tier's share", lambda: figure(client, "used_memory") > 16 * MB)
        client.must("CONFIG", "SET", "maxmemory", "9mb")
        client.must("SET", "key", "value")


def case_log_off_and_on(binary, _):
    def switch(value):
        client.must("CONFIG", "SET", "appendonly", value)
        eventually("the end of the rewrite", lambda: not any(
            figure(client, name) for name in ("aof_rewrite_scheduled", "aof_rewrite_in_progress")))

    with ServerProcess(binary, logged("everysec", CACHE)) as server, server.connect() as client:
        fill(client, 3, keys=100)
        switch("no")
        await_ring(client, 0)
        client.must("CONFIG", "SET", "maxmemory", "32mb")
        switch("yes")
        fill(client, 3, keys=100)
        await_ring(client, MB)


def case_configured_ring(binary, _):
    with ServerProcess(binary, logged("no", CACHE + ["--aof-ring-size", "1mb"])) as server, \
            server.connect() as client:
        client.must("CONFIG", "SET", "maxmemory", "64mb")
        fill(client, 2, keys=100)
        await_ring(client, MB)


def value_of(number):
    return b"%d," % number * (1, 30, 900, 15000)[number % 4]


def write_until_killed(client, writer, acknowledged):
    try:
        for first in itertools.count(0, 20):
            numbers = range(first, first + 20)
            replies = client.pipeline([("SET", "%d:%d" % (writer, number), value_of(number))
                                       for number in numbers])
            acknowledged += [(writer, number) for number, reply in zip(numbers, replies)
                             if reply == b"+OK\r\n"]
    except ConnectionLost:
        client.close()


def case_killed_under_writers(binary, _):
    for policy in ("always", "no"):
        with ServerProcess(binary, logged(policy, ["--io-threads", "3"])) as server:
            acknowledged = []
            writers = [threading.Thread(target=write_until_killed,
                                        args=(server.connect(), writer, acknowledged))
                       for writer in range(3)]
            for writer in writers:
                writer.start()
            with server.connect() as client:
                limits = itertools.cycle(("0", "9mb", "200mb", "16mb", "33mb"))
                eventually("3000 writes", lambda: client.must(
                    "CONFIG", "SET", "maxmemory", next(limits)) and len(acknowledged) > 3000,
                           PATIENCE_S)
            server.kill()
            for writer in writers:
                writer.join()
            with server.start().connect() as client:
                for writer, number in acknowledged:
                    expect("write %d of writer %d is lost" % (number, writer),
                           client.must("GET", "%d:%d" % (writer, number)) == value_of(number))


CASES = [case_down_and_up, case_down_with_a_tier, case_idle_server, case_share_of_the_tier,
         case_log_off_and_on, case_configured_ring, case_killed_under_writers]


def main():
    return run_suite(__doc__, CASES)


if __name__ == "__main__":
    sys.exit(main())
