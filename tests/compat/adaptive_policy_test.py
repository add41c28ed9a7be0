#!/usr/bin/env python3
"""Runs the adaptive policies through situations in which caches have evicted badly.

    python3 tests/compat/adaptive_policy_test.py [--server PATH] [--only NAME]

A docstring names the public reports that describe the situation.
"""

import contextlib
import itertools
import random
import re
import resource
import subprocess
import sys

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.resp import parse
from harness.server_process import ServerProcess

MB = 1 << 20
LIMIT = 4 * MB
FLAGS = ["--maxmemory", LIMIT, "--maxmemory-policy", "allkeys-adaptive", "--eviction-action",
         "drop", "--appendonly", "no", "--save", "", "--enable-debug-command", "yes",
         "--io-threads", 1]
SPILLS = ["--eviction-action", "spill"]
VOLATILE = ["--maxmemory-policy", "volatile-adaptive"]
TTL = ("EX", 10000)


class Cache:
    def __init__(self, server, client):
        self.server, self.client, self.must = server, client, client.must
        self._numbers = itertools.count()

    def info(self, name):
        return int(self.client.info("everything")[name])

    def each(self, command, keys, *arguments):
        for first in range(0, len(keys), 20):
            for reply in self.client.pipeline([(command, key, *arguments)
                                               for key in keys[first:first + 20]]):
                expect("%s is answered %r" % (command, reply[:100]), reply[:1] != b"-")

    def write(self, count, size, *options, prefix="key"):
        """Returns the names of the new keys."""
        keys = ["%s:%d" % (prefix, next(self._numbers)) for _ in range(count)]
        self.each("SET", keys, random.Random(1).randbytes(size), *options)
        return keys

    def expect_kept(self, what, keys, share):
        kept = self.must("EXISTS", *keys)
        expect("%s stay, not only %d of %d" % (what, kept, len(keys)), kept >= share * len(keys))

    def expect_within(self):
        eventually("the memory is within its limit", lambda: (
            self.info("used_memory") - self.info("mem_not_counted_for_evict") <= LIMIT * 1.1))

    def idle_time(self, key):
        return self.must("OBJECT", "IDLETIME", key)


def expect_hot_keys_outlast_a_flood(cache, count, database=0, prefixes=("hot", "key")):
    """The hot keys take at most half of the memory, and the other keys are never read."""
    rng, misses = random.Random(1), []
    hot = ["%s:hot%d" % (prefixes[0], number) for number in range(count)]
    for _ in range(150):
        cache.must("SELECT", database)
        keys = rng.sample(hot, count // 8)
        replies = cache.client.pipeline([("TOUCH", key) for key in keys])
        missed = [key for key, reply in zip(keys, replies) if not parse(reply)]
        cache.each("SET", missed, b"v" * 2000)
        misses.append(len(missed))
        cache.must("SELECT", 0)
        cache.write(50, 2000, prefix=prefixes[1])
    expect("the hot keys stay, but %d were missed" % sum(misses[70:]), sum(misses[70:]) <= 30)


def case_hot_keys_in_a_small_database(start):
    """Redis 1674 and 2647: each database lost the same number of keys."""
    expect_hot_keys_outlast_a_flood(start(), 80, database=9)


def case_hot_keys_in_a_large_database(start):
    """The common tag gives one shard as many keys as each has in a large cache."""
    expect_hot_keys_outlast_a_flood(start(), 800, database=9, prefixes=("{a}", "{a}"))


def case_hot_keys_with_a_hash_tag(start):
    expect_hot_keys_outlast_a_flood(start(), 800, prefixes=("{a}", "key"))


def case_a_flood_with_a_hash_tag(start):
    expect_hot_keys_outlast_a_flood(start(), 800, prefixes=("hot", "{a}"))


def case_new_keys_enter_a_cache_of_used_keys(start):
    """Caffeine 368, 583 and 616: a full cache evicted what had just been added."""
    cache = start()
    old = cache.write(1000, 4000)
    cache.must("TOUCH", *old * 3)
    kept = sum(cache.must("TOUCH", *cache.write(5, 4000)) for _ in range(200))
    expect("new keys are there for their first read, not only %d" % kept, kept >= 950)


def case_larger_values_replace_small_ones(start):
    """Twemcache 27, memcached 689 and Caffeine 1757: the memory stayed with the earlier size."""
    cache = start()
    cache.write(5000, 800)
    large = cache.write(30, 50_000)
    for key in large * 10:
        if not cache.must("TOUCH", key):
            cache.must("SET", key, b"v" * 50_000)
    cache.expect_kept("the large values", large, 0.8)


def case_uneven_sizes_are_evicted_and_counted(start):
    """Dragonfly 1936 and memcached 284: the limit was exceeded, and evictions were not counted."""
    cache = start()
    for _ in range(40):
        cache.write(49, 10)
        cache.write(1, 300_000)
    cache.expect_within()
    eventually("each key exists or was counted",
               lambda: cache.must("DBSIZE") + cache.info("evicted_keys") == 2000)


def case_the_last_keys_with_a_ttl(start):
    """Redis 4356 and 11237, and KeyDB 188: eviction missed such keys, or never ended."""
    cache = start(*VOLATILE, "--maxmemory-eviction-tenacity", 100)
    expiring = cache.write(20, 4000, *TTL)
    cache.must("SELECT", 15)
    written = 0
    while (reply := cache.client.command("SET", written, b"v" * 4000)) == "OK":
        written += 1
        expect("the limit is reached", written < 2000)
    expect("the write is refused: " + reply, reply.startswith("OOM"))
    expect("the keys without a TTL stay", cache.must("DBSIZE") == written)
    cache.must("DEL", *range(200))
    cache.write(400, 4000, *TTL)
    cache.must("SELECT", 0)
    expect("the keys with a TTL are gone", cache.must("EXISTS", *expiring) == 0)


def case_scripts_and_tracking(start):
    """Redis 6565 and 8100: scripts got OOM, and invalidations made eviction empty the cache."""
    cache = start()
    with cache.server.connect(protocol=3) as tracker:
        tracker.must("CLIENT", "TRACKING", "ON", "BCAST")
        for key in range(500):
            cache.must("EVAL", "return redis.call('HSET', ARGV[1], 'f', ARGV[2])", 0, key,
                       b"v" * 20_000)
        expect("the cache is full", 80 < cache.must("DBSIZE") < 220)


def case_changes_of_the_limit_and_the_policy(start):
    """Redis 7653 and 10610: the limit is lowered, also inside a transaction."""
    cache = start()
    for other in ("allkeys-lfu", "allkeys-s3fifo", "volatile-adaptive"):
        cache.must("CONFIG", "SET", "maxmemory", 2 * LIMIT, "maxmemory-policy", other)
        cache.write(800, 8000, *TTL)
        replies = cache.client.pipeline([
            ["MULTI"], ["SWAPDB", 0, 3],
            ["CONFIG", "SET", "maxmemory", LIMIT, "maxmemory-policy", "allkeys-adaptive"],
            ["EXEC"]])
        expect("the transaction runs", parse(replies[-1]) == ["OK", "OK"])
        cache.expect_within()
        expect("no more is evicted than necessary", cache.info("used_memory") > LIMIT * 0.7)


def case_an_emptied_cache_forgets_its_evictions(start):
    """Dragonfly 5945: memory seemed to be in use after a flush."""
    cache = start()
    empty = cache.info("used_memory")
    for tag in range(8):
        cache.must("DEBUG", "POPULATE", 8000, "{%d}" % tag, 400)
        cache.write(200, 4000, prefix="{%d}more" % tag)
        cache.must("FLUSHALL", "SYNC")
    eventually("the memory is free", lambda: cache.info("used_memory") < empty + 300_000)


def case_reads_while_the_tier_cannot_be_written(start):
    cache = start(*SPILLS, "--maxmemory", 2 * LIMIT,
                  wrapper=["sh", "-c", 'trap "" XFSZ; exec "$@"', "sh"])
    cold = cache.write(3000, 3000)
    cache.must("DEBUG", "SPILL")
    cache.write(1600, 3900)
    resource.prlimit(cache.server.pid, resource.RLIMIT_FSIZE, (0, 0))
    for first in range(0, len(cold), 250):
        cache.each("GET", cold[first:first + 250] + cold[max(0, first - 500):max(0, first - 250)])
        used = cache.info("used_memory")
        expect("reads take the memory to %d bytes" % used, used < 2 * LIMIT * 1.2)


def case_a_load_is_no_second_use(start):
    cache = start(*SPILLS)
    commands = [["GET"], ["INCR"], ["GETEX", *TTL], ["SET", 2, "GET"]]
    cache.each("SET", range(len(commands)), 1)
    cache.must("DEBUG", "SPILL")
    for key, (command, *arguments) in enumerate(commands):
        for was_used in (False, True):
            cache.must(command, key, *arguments)
            level = int(re.search(r" lru:(\d+)", cache.must("DEBUG", "OBJECT", key))[1]) & 7
            expect("%s leaves the level %d" % (command, level), (level > 0) == was_used)


def case_idle_times(start):
    """Redis 2090, 4403, 5182 and 9902: a write left the idle time, and TTL reset it."""
    cache = start()
    uses = [["SET", 100], ["INCR"], ["GET"], ["TOUCH"], ["EXPIRE", 10000]]
    cache.each("SET", [*range(len(uses)), "idle"], 100)
    eventually("the idle time grows", lambda: cache.idle_time("idle") >= 2)
    for command in ("TTL", "TYPE", "EXISTS"):
        cache.must(command, "idle")
        expect("%s leaves the idle time" % command, cache.idle_time("idle") >= 2)
    for key, (command, *arguments) in enumerate(uses):
        cache.must(command, key, *arguments)
        expect("%s resets the idle time" % command, cache.idle_time(key) < cache.idle_time("idle"))
    expect("the unit is seconds", cache.idle_time("idle") <= cache.info("uptime_in_seconds") + 2)


def case_redis_cli_finds_the_hot_key(start):
    for flags in (VOLATILE, SPILLS):
        cache = start(*flags)
        hot = cache.write(200, 100)[7]
        cache.each("GET", [hot] * 2000)
        output = subprocess.run(["redis-cli", "-p", str(cache.server.port), "--hotkeys"], text=True,
                                capture_output=True, check=True, timeout=PATIENCE_S).stdout
        expect("the hot key is first: " + output,
               re.findall(r"keyname: \W*([\w:]+)", output)[:1] == [hot])
        cache.server.kill()


def run_case(case, options, folder):
    with contextlib.ExitStack() as stack:
        def start(*flags, wrapper=()):
            server = ServerProcess(options.server, [*FLAGS, *flags], folder=folder, wrapper=wrapper)
            stack.callback(server.kill)
            return Cache(server, stack.enter_context(server.connect(timeout_s=PATIENCE_S)))
        case(start)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run_case))
