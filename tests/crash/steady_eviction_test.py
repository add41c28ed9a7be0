#!/usr/bin/env python3
"""A full cache of long strings evicts in small steps, so it stays full and keeps the right keys.

  steady_eviction_test.py --only kills --kills 300       the campaign of kills
"""

import random
import sys
import time

from harness.cases import cases_in, option, run_suite
from harness.checks import eventually, expect
from harness.replication import await_link, catch_up
from harness.resp import encode
from string_store import DAY_S, Store

LIMIT = 24 << 20
CACHE = ["--max-disk", LIMIT, "--max-disk-policy", "drop-coldest", "--maxmemory", "6mb"]
# Shorter strings would stay in their rows if a slow machine landed few of them at once.
VALUE_BYTES = 70_000
KEYS_OF_LIMIT = LIMIT // VALUE_BYTES
KEYS_AT_ONCE = 14
STEPS_REPORT = "were deleted in steps"


def value_of(key):
    return random.Random(key).randbytes(VALUE_BYTES)


def values_of(keys):
    return {key: value_of(key) for key in keys}


class Stream:
    """Writes new keys, which nobody reads again."""

    def __init__(self, store, *options):
        self.store, self.options, self.keys = store, options, []

    def new_values(self):
        keys = [b"new:%d" % (len(self.keys) + number) for number in range(KEYS_AT_ONCE)]
        self.keys += keys
        return values_of(keys)

    def write(self, limits, after_each=lambda: None):
        """Writes so many times the disk limit."""
        for _ in range(int(limits * KEYS_OF_LIMIT / KEYS_AT_ONCE)):
            self.store.write(self.new_values(), *self.options)
            after_each()

    def write_until_steps_run(self, after_each=lambda: None):
        for _ in range(12):
            if STEPS_REPORT in self.store.server.output(1 << 20):
                return
            self.write(0.25, after_each)
        expect("the cache evicts in steps", False)

    def present(self, keys):
        """Returns those of the keys that were not evicted, after checking their values."""
        found = {key: value for key, value in self.store.read(keys) if value is not None}
        expect("the values are right", found == values_of(found))
        return set(found)


def expect_nearly_full(store):
    """A round would delete keys down to 60% of the limit."""
    keys = store.must("DBSIZE")
    expect("the cache has only %d of %d keys" % (keys, KEYS_OF_LIMIT), keys > 0.68 * KEYS_OF_LIMIT)


def stay_full(store):
    stream = Stream(store)
    stream.write_until_steps_run()
    stream.write(0.75, lambda: expect_nearly_full(store))
    eventually("the idle cache fits its limit", lambda: store.field("disk_bytes") <= LIMIT)
    store.must("COMPACT")
    expect_nearly_full(store)
    expect("the newest keys are kept",
           stream.present(stream.keys) >= set(stream.keys[-KEYS_AT_ONCE:]))


def case_stays_full(options, folder):
    with Store(options, folder, *CACHE) as store:
        stay_full(store)


def case_stays_full_without_a_log(options, folder):
    with Store(options, folder, *CACHE, "--appendonly", "no", "--save", "") as store:
        stay_full(store)


def case_a_restarted_cache_makes_room_without_writes(options, folder):
    """Its files just fit, and no compaction is due for any of them. One has most of the keys."""
    with Store(options, folder, *CACHE, "--max-disk", 0) as store:
        Stream(store).write(0.96)
        store.must("COMPACT")
        store.restart()
        store.must("CONFIG", "SET", "max-disk", LIMIT)
        eventually("the tier shrinks", lambda: store.field("cold_disk_bytes") < 0.87 * LIMIT)
        expect("the cache stays filled", store.must("DBSIZE") > 0.6 * KEYS_OF_LIMIT)


def case_keys_in_use_stay(options, folder):
    """They are the oldest, and too many for memory."""
    used = values_of(b"used:%d" % number for number in range(KEYS_OF_LIMIT // 4))
    with Store(options, folder, *CACHE) as store:
        store.write(used)
        stream = Stream(store)

        def read_used():
            store.expect_values("while others are evicted", used)
        stream.write_until_steps_run(read_used)
        stream.write(0.5, read_used)


def case_keys_without_a_ttl_stay(options, folder):
    jobs = values_of(b"job:%d" % number for number in range(KEYS_OF_LIMIT // 8))
    with Store(options, folder, *CACHE, "--maxmemory-policy", "volatile-lru") as store:
        store.write(jobs)
        store.spill()
        stream = Stream(store, "EX", DAY_S)
        stream.write_until_steps_run()
        stream.write(0.5)
        store.expect_values("after the evictions", jobs)


def case_a_replica_has_the_same_keys(options, folder):
    with Store(options, folder, *CACHE) as primary, Store(
            options, folder, "--replicaof", "127.0.0.1", primary.server.port) as replica:
        await_link(replica.server)
        Stream(primary).write_until_steps_run()
        primary.must("CONFIG", "SET", "max-disk", 0)

        def are_equal():
            catch_up(primary.server, replica.server)
            return primary.must("DEBUG", "DIGEST") == replica.must("DEBUG", "DIGEST")
        eventually("the replica has the keys of its primary", are_equal)


def case_kills(options, folder):
    """Writes are on their way at each kill, so steps are running. No evicted key may return."""
    rng = random.Random(options.seed)
    with Store(options, folder, *CACHE) as store:
        stream = Stream(store)
        stream.write_until_steps_run()
        for kill in range(options.kills):
            recent = stream.keys[-2 * KEYS_OF_LIMIT:]
            before = stream.present(recent)
            stream.write(rng.uniform(0.1, 0.3))
            for key, value in stream.new_values().items():
                store.client.send(encode("SET", key, value))
            time.sleep(rng.uniform(0, 0.03))
            store.restart()
            returned = stream.present(recent) - before
            expect("after kill %d, %r are back" % (kill, returned), not returned)
            expect("the cache stays filled", store.must("DBSIZE") > 0.45 * KEYS_OF_LIMIT)
        expect("no key is damaged", store.must("DAMAGE", "LIST") == [])


def main():
    return run_suite(
        __doc__, cases_in(globals()), lambda case, options, folder: case(options, folder),
        seed=True, options=[option("--kills", type=int, default=3, help="kills during steps")])


if __name__ == "__main__":
    sys.exit(main())
