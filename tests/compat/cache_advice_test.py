#!/usr/bin/env python3
"""Checks INFO advice and redis-cli --hotkeys on a running server.

bench/cache_advice.py measures the accuracy on real traces. Here the keys are drawn uniformly, so
the hit ratio of a cache follows from its size, whatever the policy and the timing.
"""

import contextlib
import json
import random
import re
import subprocess
import sys
import time

from harness.advice import (disk_predictions, predictions, read_through, real_hit_ratio,
                            total_hit_ratio)
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.metrics_client import get
from harness.server_process import ServerProcess

LIMIT = 16 << 20
VALUE_BYTES = 960
KEYS = 40_000  # They take about 40 MB.
S3FIFO = "allkeys-s3fifo"


def start(binary, action, *flags):
    return ServerProcess(binary, ["--appendonly", "no", "--save", "", "--eviction-action", action,
                                  "--maxmemory", LIMIT, "--maxmemory-policy", S3FIFO, *flags])


@contextlib.contextmanager
def with_typical_sample(binary, action, policy):
    """Yields a client of a store whose sample has about the expected number of the keys.

    Each new store samples another 300 or so keys. That number varies by 6%, and one store in a few
    hundred would therefore be off by more than the bounds of check_advice.
    """
    flags = ["--cache-advice", "yes", "--maxmemory-policy", policy]
    for _ in range(60):
        with start(binary, action, *flags) as server, server.connect() as client:
            client.must("MGET", *range(KEYS))
            advice = client.info("advice")
            expected = KEYS * float(advice["advice_sample_ratio"])
            if abs(int(advice["advice_sampled_requests"]) - expected) < 0.03 * expected:
                yield client
                return
    expect("no store samples about %d keys" % expected, False)


def uniform_reads(seed, count):
    return random.Random(seed).choices(range(KEYS), k=count)


def check_advice(client):
    read_through(client, range(KEYS), VALUE_BYTES)
    client.must("CONFIG", "RESETSTAT")
    read_through(client, uniform_reads(1, 150_000), VALUE_BYTES)
    advised, real = predictions(client), real_hit_ratio(client)
    expect("the advice has four sizes and four other policies: %s" % advised, len(advised) == 8)
    for (policy, factor), ratio in advised.items():
        # The bounds are wide, because the sample has only about 1,200 of the reads.
        low, high = {0.5: (0.01, real * 0.8), 1: (real - 0.1, real + 0.1),
                     2: (real * 1.4, 1), 4: (0.99, 1)}[factor]
        expect("%s at %s times the memory: %s beside a real %s" % (policy, factor, ratio, real),
               low <= ratio <= high)
    memory = int(client.info("advice")["advice_memory_bytes"])
    expect("the advice takes %d bytes" % memory, 0 < memory <= LIMIT // 100)


def case_with_drop(binary, _):
    with with_typical_sample(binary, "drop", S3FIFO) as client:
        check_advice(client)


def case_with_spill(binary, _):
    with with_typical_sample(binary, "spill", "allkeys-adaptive") as client:
        check_advice(client)


class Monitored(ServerProcess):
    serves_metrics = True


def case_disk_limits(binary, _):
    """The values take 40 MB, so they fit only under four times the limit."""
    keys, value_bytes, draws = range(8000), 5000, random.Random(3)
    flags = ["--maxmemory", "8mb", "--max-disk", "20mb", "--max-disk-policy", "drop-coldest",
             "--appendfsync", "no", "--cache-advice", "yes"]
    with (Monitored(binary, flags, tls=False) as server,
          server.connect(timeout_s=PATIENCE_S) as client):
        def has_advice_after_reads():
            client.must("MGET", *draws.choices(keys, k=200))
            return disk_predictions(client)

        eventually("the disk is simulated", has_advice_after_reads, PATIENCE_S)
        read_through(client, keys, value_bytes, compressible=False)
        client.must("CONFIG", "RESETSTAT")
        eventually("the advice is ready", has_advice_after_reads, PATIENCE_S)
        real = total_hit_ratio(client)
        # The shards pass on their last counts a moment later.
        eventually("the advice is near the real %s" % real,
                   lambda: abs(disk_predictions(client)[1] - real) < 0.2)
        advised = disk_predictions(client)
        expect("the advice is %s" % advised,
               advised[0.5] < advised[1] < advised[2] and advised[4] > 0.9)
        expect("it is a metric", 'holdfast_disk_advice_hit_ratio{disk_factor="0.5"}'
               in get(server.metrics_port, "/metrics").text)
        rows = json.loads(get(server.metrics_port, "/status.json").text)["disk_advice"]
        expect("the status page gets %s" % rows,
               [row["max_disk"] for row in rows] == [10 << 20, 20 << 20, 40 << 20, 80 << 20])
        client.must("CONFIG", "SET", "max-disk-policy", "refuse")
        eventually("the advice ends with drop-coldest", lambda: not disk_predictions(client))


def case_store_that_refuses_writes(binary, _):
    flags = ["--cache-advice", "yes", "--maxmemory-policy", "noeviction"]
    with start(binary, "drop", *flags) as server, server.connect() as client:
        for first in range(0, KEYS, 1000):
            client.pipeline([("SET", key, "v" * VALUE_BYTES) for key in range(first, first + 1000)])
        client.must("MGET", *range(KEYS - 1, KEYS // 2, -1))
        client.must("CONFIG", "RESETSTAT")
        for _ in range(8):
            client.must("MGET", *range(KEYS - 1, KEYS // 2, -1))
        advised = predictions(client)
        expect("only more memory holds the refused keys: %s" % advised,
               advised["noeviction", 1] < 0.5 and advised["noeviction", 4] > 0.9)


def case_states(binary, _):
    with start(binary, "drop") as server, server.connect() as client:
        expect("it is off by default", client.info("advice") == {"cache_advice_enabled": "0"})
        read_through(client, range(5000), 10)
        client.must("CONFIG", "SET", "cache-advice", "yes")
        expect("it collects first", client.info("advice")["advice_status"] == "collecting")
        read_through(client, list(range(5000)) * 50, 10)
        advised = predictions(client)
        expect("a warm store that never misses is advised so: %s" % advised,
               len(advised) == 8 and set(advised.values()) == {1.0})
        client.pipeline([("SET", key, "v", "EX", 1000) for key in range(5000)])
        expect("the volatile policies join when keys have a TTL", len(predictions(client)) == 13)
        client.must("CONFIG", "SET", "maxmemory-eviction-tenacity", 20)
        expect("an unrelated setting keeps the advice", len(predictions(client)) == 13)
        client.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        expect("another policy starts it again", not predictions(client))
        client.must("CONFIG", "SET", "maxmemory", 0)
        expect("it needs a limit", client.info("advice")["advice_status"] == "no-maxmemory")


def case_deleted_keys_miss_at_every_size(binary, _):
    """The real cache has evicted most of these keys, but the largest simulated one has them."""
    with start(binary, "drop", "--cache-advice", "yes") as server, server.connect() as client:
        for deletion in (["DEL", *range(KEYS)], ["FLUSHALL"], ["SWAPDB", 0, 1]):
            read_through(client, range(KEYS), VALUE_BYTES)
            client.must(*deletion)
            client.must("CONFIG", "RESETSTAT")
            for _ in range(3):
                client.must("MGET", *range(KEYS))
            advised = predictions(client)
            expect("after %s: %s" % (deletion[0], advised), max(advised.values()) < 0.1)


def case_expired_keys_miss_at_every_size(binary, _):
    """The simulation keeps expiry times in whole seconds, so it must be told of real expiry."""
    with start(binary, "drop", "--cache-advice", "yes") as server, server.connect() as client:
        for _ in range(20):
            client.must("MSETEX", 10_000, *(word for key in range(10_000) for word in (key, "v")),
                        "PX", 1)
            time.sleep(0.005)
            expect("the keys have expired", not any(client.must("MGET", *range(10_000))))
        advised = predictions(client)
        expect("the advice is %s" % advised, max(advised.values()) < 0.1)


def case_hot_keys(binary, _):
    with ServerProcess(binary, ["--maxmemory", 8 << 20]) as server, server.connect() as client:
        read_through(client, range(30_000), 500)
        weights = [1 / (rank + 1) for rank in range(3000)]
        read_through(client, random.Random(2).choices(range(3000), weights, k=50_000), 500)
        before = client.info("tiering")
        output = subprocess.run(["redis-cli", *server.tool_flags(), "--hotkeys"], check=True,
                                capture_output=True, text=True, timeout=120).stdout
        named = set(map(int, re.findall(r"keyname: \"?(\d+)", output)))
        expect("the hottest keys are among %s" % named, len(named & set(range(10))) >= 8)
        expect("there are cold keys", int(before["cold_keys"]) > 10_000)
        expect("no cold key is loaded",
               client.info("tiering")["loaded_keys"] == before["loaded_keys"])


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
