#!/usr/bin/env python3
"""A full cache of short values evicts one range of keys at a time. Its files stay within their
bound, it stays full, and it keeps the right keys.

  row_eviction_test.py --only kills --kills 300       the campaign of kills
"""

import contextlib
import os
import random
import sys
import time

from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import await_link, catch_up
from harness.resp import encode, parse
from harness.skips import skip
from harness.small_volume import MEGABYTE, Skipped, Volume, enter_mount_namespace, peak_of_files
from string_store import DAY_S, Store

LIMIT = 24 * MEGABYTE
CACHE = ["--max-disk", LIMIT, "--max-disk-policy", "drop-coldest", "--maxmemory", "6mb",
         "--maxmemory-policy", "allkeys-lru"]
VALUE_BYTES = 2000
KEYS_OF_LIMIT = LIMIT // VALUE_BYTES
KEYS_AT_ONCE = 100
STEPS_REPORT = "were deleted in steps"


def value_of(key):
    size = 40 * VALUE_BYTES if key.startswith(b"long") else VALUE_BYTES
    return random.Random(key).randbytes(size)


def names(prefix, count):
    return [b"%s:%d" % (prefix, number) for number in range(count)]


def run(store, commands):
    for at in range(0, len(commands), KEYS_AT_ONCE):
        yield from map(parse, store.client.pipeline(commands[at:at + KEYS_AT_ONCE]))


def write(store, keys, *options):
    replies = set(run(store, [("SET", key, value_of(key), *options) for key in keys]))
    expect("SET is answered %r" % replies, replies == {"OK"})


def present(store, keys):
    """Returns those of the keys that were not evicted, after checking their values."""
    found = set()
    for key, value in zip(keys, run(store, [("GET", key) for key in keys])):
        expect("%r is right or absent" % key, value is None or value == value_of(key))
        if value is not None:
            found.add(key)
    return found


def expect_steps(store):
    expect("steps have deleted keys", STEPS_REPORT in store.server.output(MEGABYTE))


class Stream:
    """Writes new keys, which nobody reads again."""

    def __init__(self, store, *options, prefix=b"new"):
        self.store, self.options, self.prefix, self.keys = store, options, prefix, []

    def new_keys(self):
        self.keys += [b"%s:%d" % (self.prefix, len(self.keys) + number)
                      for number in range(KEYS_AT_ONCE)]
        return self.keys[-KEYS_AT_ONCE:]

    def write(self, limits):
        """Writes so many times the disk limit."""
        for _ in range(int(limits * KEYS_OF_LIMIT / KEYS_AT_ONCE)):
            write(self.store, self.new_keys(), *self.options)


def stay_within_the_bound(options, limit):
    """The bound also has to hold across a kill."""
    try:
        enter_mount_namespace()
        volume = Volume("tmpfs", 2048 + 4 * limit // MEGABYTE)
    except Skipped as reason:
        skip("tmpfs", str(reason))
        return
    with contextlib.closing(volume), Store(options, volume.path, *CACHE, "--max-disk", limit,
                                           "--maxmemory", limit // 10) as store:
        stream = Stream(store, "EX", DAY_S)
        with peak_of_files(volume, store.folder) as peak:
            stream.write(1.3 * limit / LIMIT)
            store.restart()
            stream.write(0.3 * limit / LIMIT)
        expect("the files took %.1f%% of max-disk" % (100 * peak[0] / limit),
               limit * 0.85 < peak[0] <= limit * (1.05 if limit >= 1 << 30 else 1.1))
        expect_steps(store)
        expect("the cache stays full", store.must("DBSIZE") * VALUE_BYTES > 0.68 * limit)
        eventually("the idle cache fits its limit", lambda: store.field("disk_bytes") <= limit,
                   PATIENCE_S)


def case_files_stay_within_the_bound_of_a_small_limit(options, _):
    stay_within_the_bound(options, 100 * MEGABYTE)


def case_files_stay_within_a_large_limit(options, _):
    stay_within_the_bound(options, 1024 * MEGABYTE)


def keep_keys_in_use(options, folder, prefix, *flags):
    """They are the oldest, and too many for memory. Their uses count, because a second is too
    coarse for so short a test."""
    used = names(prefix, KEYS_OF_LIMIT // 4)
    with Store(options, folder, *CACHE, "--maxmemory-policy", "allkeys-lfu", "--lfu-log-factor", 0,
               "--lfu-decay-time", 0, *flags) as store:
        write(store, used)
        stream = Stream(store)
        for _ in range(6):
            present(store, used)
            stream.write(0.25)
        # About 3% of the keys share their slot in the history of uses with another key.
        kept = len(present(store, used))
        expect("%d of %d used keys are left" % (kept, len(used)), kept > 0.95 * len(used))
        expect_steps(store)


def case_keys_in_use_stay(options, folder):
    keep_keys_in_use(options, folder, b"used")


def case_keys_in_use_with_one_hash_tag_stay(options, folder):
    keep_keys_in_use(options, folder, b"{used}")


def case_a_hash_tag_loses_no_more_than_its_share(options, folder):
    """Its keys lie together, and the cache makes only a part of a pass."""
    halves = [names(prefix, KEYS_OF_LIMIT // 2) for prefix in (b"{shop}", b"page")]
    with Store(options, folder, *CACHE, "--maxmemory-policy", "allkeys-random") as store:
        write(store, [key for pair in zip(*halves) for key in pair])
        eventually("the tier fits", lambda: store.field("cold_disk_bytes") < 0.86 * LIMIT,
                   PATIENCE_S)
        lost = [len(half) - store.must("EXISTS", *half) for half in halves]
        expect("the halves have lost %r keys" % lost, max(lost) < 4 * min(lost))


def case_all_keys_have_one_hash_tag(options, folder):
    with Store(options, folder, *CACHE) as store:
        Stream(store, prefix=b"{tag}").write(2)
        expect_steps(store)
        expect("a pass counts as a compaction", store.field("compactions") > 0)
        expect("the cache stays full", store.must("DBSIZE") > 0.65 * KEYS_OF_LIMIT)


def case_short_and_long_values_share_the_cache(options, folder):
    with Store(options, folder, *CACHE) as store:
        stream, long_keys = Stream(store), names(b"long", 250)
        for first in range(0, len(long_keys), 5):
            write(store, long_keys[first:first + 5])
            write(store, stream.new_keys() + stream.new_keys())
        shares = [len(present(store, keys)) / len(keys) for keys in (stream.keys, long_keys)]
        expect("each kind keeps about half: %r" % shares, all(0.25 < one < 0.8 for one in shares))
        expect("steps have deleted keys", STEPS_REPORT in store.server.output(MEGABYTE))


def case_a_few_long_values_among_many_short_ones(options, folder):
    """A sample of the keys seldom has a long one, although those take most of the space."""
    with Store(options, folder, *CACHE, "--maxmemory", "16mb") as store:
        store.must("DEBUG", "POPULATE", 200_000, "flag", 1)
        for number in range(60):
            store.must("SET", b"long:%d" % number, os.urandom(700_000))
        eventually("the cache fits its limit", lambda: store.field("disk_bytes") <= LIMIT,
                   PATIENCE_S)
        expect("the cache stays full", store.field("cold_disk_bytes") > 0.5 * LIMIT)


def case_a_flushed_database_leaves_its_room_to_the_others(options, folder):
    with Store(options, folder, *CACHE) as store:
        streams = {database: Stream(store) for database in (0, 3)}
        for _ in range(6):
            for database, stream in streams.items():
                store.must("SELECT", database)
                stream.write(0.1)
        store.must("FLUSHDB")
        store.must("SELECT", 0)
        streams[0].write(0.8)
        expect("the cache is full again", store.must("DBSIZE") > 0.65 * KEYS_OF_LIMIT)
        present(store, streams[0].keys)
        store.restart()
        store.must("SELECT", 3)
        expect("the flushed keys stay away", store.must("KEYS", "*") == [])


def case_overwrites_cost_no_key(options, folder):
    keys = names(b"page", int(0.6 * KEYS_OF_LIMIT))
    with Store(options, folder, *CACHE) as store:
        for _ in range(4):
            write(store, keys)
        expect("every key is kept", store.must("DBSIZE") == len(keys))


def case_keys_without_a_ttl_stay(options, folder):
    jobs = names(b"job", KEYS_OF_LIMIT // 4)
    with Store(options, folder, *CACHE) as store:
        write(store, jobs)
        store.must("DEBUG", "SPILL")
        store.must("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
        Stream(store, "EX", DAY_S).write(1.2)
        expect("keys were evicted", store.field("evicted_keys") > 0)
        expect("every job is kept", store.must("EXISTS", *jobs) == len(jobs))


def case_a_replica_has_the_same_keys(options, folder):
    with Store(options, folder, *CACHE) as primary, Store(
            options, folder, *CACHE, "--replicaof", "127.0.0.1", primary.server.port) as replica:
        await_link(replica.server)
        Stream(primary).write(1.3)
        primary.must("CONFIG", "SET", "max-disk", 0)

        def are_equal():
            catch_up(primary.server, replica.server)
            return primary.must("DEBUG", "DIGEST") == replica.must("DEBUG", "DIGEST")
        eventually("the replica has the keys of its primary", are_equal, PATIENCE_S)


def case_kills(options, folder):
    """Writes are on their way at each kill, so steps are running. No evicted key and no overwritten
    value may return, and no other key may be lost."""
    rng = random.Random(options.seed)
    jobs = names(b"job", KEYS_AT_ONCE)
    with Store(options, folder, *CACHE, "--maxmemory-policy", "volatile-lru") as store:
        stream = Stream(store, "EX", DAY_S)
        stream.write(1)
        for kill in range(options.kills):
            before = set(store.must("KEYS", "*"))
            written = len(stream.keys)
            newest = {job: b"%d" % kill + value_of(job) for job in jobs}
            store.write(newest)
            stream.write(rng.uniform(0.1, 0.25))
            for key in stream.new_keys():
                store.client.send(encode("SET", key, value_of(key), "EX", DAY_S))
            time.sleep(rng.uniform(0, 0.05))
            store.restart()
            after = set(store.must("KEYS", "*"))
            returned = after - before - set(stream.keys[written:]) - set(jobs)
            expect("after kill %d, %d keys are back" % (kill, len(returned)), not returned)
            store.expect_values("after the kill", newest)
            present(store, rng.sample(sorted(after - set(jobs)), 200))
            expect("the cache stays filled", len(after) > 0.55 * KEYS_OF_LIMIT)
        expect("no key is damaged", store.must("DAMAGE", "SCRUB") == 0)


def main():
    return run_suite(
        __doc__, cases_in(globals()), lambda case, options, folder: case(options, folder),
        seed=True, options=[option("--kills", type=int, default=5, help="kills during steps")])


if __name__ == "__main__":
    sys.exit(main())
