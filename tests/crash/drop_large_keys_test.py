#!/usr/bin/env python3
"""With max-disk-policy drop-coldest, keys that are in memory but have their data on disk can be
dropped, and only as many of them as the limit calls for."""

import os
import sys

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.server_process import ServerProcess

FLAGS = ["--appendonly", "no", "--save", "", "--enable-debug-command", "yes",
         "--max-disk-policy", "drop-coldest"]
KEYS = ["large%d" % number for number in range(12)]
SMALL_KEYS = 20000


def figure(client, name):
    return int(client.info("everything")[name])


def shrink(binary, folder, fill, touch):
    """12 MB are in large keys, and all other keys are wholly in memory. The limit becomes 10 MB."""
    with ServerProcess(binary, FLAGS, folder=folder) as server:
        with server.connect(timeout_s=120) as client:
            for number, key in enumerate(KEYS):
                client.pipeline(fill(number, key, [os.urandom(1000) for _ in range(1000)]))
            client.must("DEBUG", "SPILL")
            for number, key in enumerate(KEYS):
                client.must(*touch(number, key))
            client.must("DEBUG", "POPULATE", SMALL_KEYS)
            client.must("SAVE")
            expect("no key is wholly cold", figure(client, "cold_keys") == 0)
            client.must("CONFIG", "SET", "max-disk", "10mb")
            eventually("keys are dropped", lambda: figure(client, "evicted_keys") > 0, PATIENCE_S)
            eventually("the data fits", lambda: figure(client, "disk_bytes") < 10 << 20, PATIENCE_S)
            eventually("writes are accepted", lambda: client.command("SET", "new", 1) == "OK",
                       PATIENCE_S)
            left = client.must("EXISTS", *KEYS)
            expect("%d large keys are left" % left, 0 < left < len(KEYS))
            expect("the small keys have stayed", client.must("DBSIZE") == SMALL_KEYS + 1 + left)


def case_partly_cold_collections(binary, folder):
    def fill(number, key, values):
        return [[("RPUSH", key, value), ("SADD", key, value), ("HSET", key, at, value),
                 ("ZADD", key, at, value[:500]), ("XADD", key, "*", "field", value)][number % 5]
                for at, value in enumerate(values)]

    def touch(number, key):
        return [("LINDEX", key, 0), ("SISMEMBER", key, 0), ("HGET", key, 0), ("ZRANGE", key, 0, 0),
                ("XRANGE", key, "-", "+", "COUNT", 1)][number % 5]

    shrink(binary, folder, fill, touch)


def case_long_strings(binary, folder):
    shrink(binary, folder, lambda _, key, values: [("SET", key, b"".join(values))],
           lambda number, key: ("EXPIRE", key, 9999) if number % 4 else ("GETBIT", key, 0))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
