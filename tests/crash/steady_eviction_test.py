#!/usr/bin/env python3
"""A full cache of long values evicts in small steps, so it stays full and keeps the right keys.

  steady_eviction_test.py --only kills --kills 300       the campaign of kills
"""

import contextlib
import random
import sys
import time

import cached_values
from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import await_link, catch_up, info
from harness.resp import ReplyError, encode
from harness.skips import skip
from harness.small_volume import Neighbour, Skipped, Volume, enter_mount_namespace
from saving import save
from string_store import DAY_S, Store

LIMIT = 24 << 20
CACHE = ["--max-disk", LIMIT, "--max-disk-policy", "drop-coldest", "--maxmemory", "6mb"]
# Shorter strings would stay in their rows if a slow machine landed few of them at once.
VALUE_BYTES = 70_000
KEYS_OF_LIMIT = LIMIT // VALUE_BYTES
KEYS_AT_ONCE = 14
REFUSALS = ("MISCONF", "MAXDISK", "OOM")
STEPS_REPORT = "were deleted in steps"


def value_of(key):
    return random.Random(key).randbytes(VALUE_BYTES)


def values_of(keys):
    return {key: value_of(key) for key in keys}


def reports_of_steps(store):
    return store.server.output(1 << 20).count(STEPS_REPORT)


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
        earlier_reports = reports_of_steps(self.store)
        for _ in range(12):
            if reports_of_steps(self.store) > earlier_reports:
                return
            self.write(0.25, after_each)
        expect("the cache evicts in steps", False)

    def present(self, keys):
        """Returns those of the keys that were not evicted, after checking their values."""
        found = {key: value for key, value in self.store.read(keys) if value is not None}
        expect("the values are right", found == values_of(found))
        return set(found)


def expect_nearly_full(store):
    keys = store.must("DBSIZE")
    expect("the cache has only %d of %d keys" % (keys, KEYS_OF_LIMIT), keys > 0.68 * KEYS_OF_LIMIT)


def stay_full(store):
    stream = Stream(store)
    stream.write_until_steps_run()
    stream.write(0.75, lambda: expect_nearly_full(store))
    eventually("the idle cache fits its limit", lambda: store.field("disk_bytes") <= LIMIT,
               PATIENCE_S)
    store.must("COMPACT")
    expect_nearly_full(store)
    # Steps may still run, and an old key that has been read is worth more than an unread new one.
    newest = stream.keys[-KEYS_AT_ONCE:]
    expect("the newest keys are kept", stream.present(newest) == set(newest))
    stream.present(stream.keys)


def case_stays_full(options, folder):
    with Store(options, folder, *CACHE) as store:
        stay_full(store)


def case_stays_full_without_a_log(options, folder):
    with Store(options, folder, *CACHE, "--appendonly", "no", "--save", "") as store:
        stay_full(store)


def case_collections_are_evicted_in_steps(options, folder):
    """Each batch is spilled at once, so its values are separate however slowly they arrive."""
    keys_of_limit, values = LIMIT // cached_values.COLLECTION_BYTES, []
    with Store(options, folder, *CACHE, "--maxmemory", "32mb") as store:
        while reports_of_steps(store) < 2:
            expect("the cache evicts in steps", len(values) < 3 * keys_of_limit)
            batch = [cached_values.value_of(b"%s:%d" % (kind, len(values) + number))
                     for number in range(14) for kind in (b"hash", b"json")]
            replies = set(store.run([value.write for value in batch]))
            expect("the writes are answered %r" % replies, replies == {"OK", cached_values.ITEMS})
            store.must("DEBUG", "SPILL")
            values += batch
        kept = 0
        for value, found in zip(values, store.run([value.read for value in values])):
            expect("%r is right or absent" % value.read[1], found in (value.reply, value.absent))
            kept += found == value.reply
        expect("the cache has %d of %d keys" % (kept, keys_of_limit),
               0.65 * keys_of_limit < kept < keys_of_limit)


def write_on_a_full_volume(store, stream, neighbour):
    """The other program also takes the space that the server frees, until a write is refused."""
    for _ in range(KEYS_OF_LIMIT):
        for key, value in stream.new_values().items():
            neighbour.fill()
            reply = store.client.command("SET", key, value, *stream.options)
            if isinstance(reply, ReplyError):
                expect("SET is answered %r" % reply, reply.startswith(REFUSALS))
                return
    expect("the full volume stops the writes", False)


def await_recovery(store, stream):
    """Writes may be refused again until the server has retried its failed background work."""
    earlier_reports = reports_of_steps(store)

    def has_recovered():
        replies = set(store.run([("SET", key, value, *stream.options)
                                 for key, value in stream.new_values().items()]))
        return (replies == {"OK"} and reports_of_steps(store) > earlier_reports
                and info(store.server, "persistence")["rdb_last_bgsave_status"] == "ok")
    eventually("writes, snapshots and steps resume", has_recovered, PATIENCE_S, longest_pause_s=0.1)


def case_another_program_fills_the_volume(options, folder):
    """The cache may evict any key with a TTL to make room, but none of the others."""
    try:
        enter_mount_namespace()
        volume = Volume("tmpfs", 96)
    except Skipped as reason:
        skip("tmpfs", str(reason))
        return
    jobs = values_of(b"job:%d" % number for number in range(KEYS_OF_LIMIT // 16))
    with contextlib.closing(volume), Store(options, volume.path, *CACHE,
                                           "--maxmemory-policy", "volatile-lru") as store:
        store.write(jobs)
        stream, neighbour = Stream(store, "EX", DAY_S), Neighbour(volume)
        stream.write_until_steps_run()
        write_on_a_full_volume(store, stream, neighbour)
        evicted = set(stream.keys[:-KEYS_AT_ONCE]) - stream.present(stream.keys)
        neighbour.make_room()
        await_recovery(store, stream)
        stream.write_until_steps_run()
        expect_nearly_full(store)
        save(store.client)
        store.restart()
        expect("no key is damaged", store.must("DAMAGE", "SCRUB") == 0)
        expect("no evicted key is back", not stream.present(stream.keys) & evicted)
        store.expect_values("after the full volume", jobs)


def case_a_restarted_cache_makes_room_without_writes(options, folder):
    """Its files just fit, and no compaction is due for any of them. One has most of the keys."""
    with Store(options, folder, *CACHE, "--max-disk", 0) as store:
        Stream(store).write(0.96)
        store.must("COMPACT")
        store.restart()
        store.must("CONFIG", "SET", "max-disk", LIMIT)
        eventually("the tier shrinks", lambda: store.field("cold_disk_bytes") < 0.87 * LIMIT,
                   PATIENCE_S)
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
