#!/usr/bin/env python3
"""With `max-disk-admission`, a full cache rejects only the large values that nobody reads.

  admission_test.py --only kills --kills 100       the campaign of kills
"""

import contextlib
import os
import random
import sys
import time
from pathlib import Path

import cached_values
from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import await_link, catch_up
from harness.resp import ConnectionLost, encode, parse
from saving import save
from string_store import DAY_S, Store

LIMIT = 24 << 20
CACHE = ["--max-disk", LIMIT, "--max-disk-policy", "drop-coldest", "--maxmemory", "6mb",
         "--max-disk-admission", "yes", "--notify-keyspace-events", "Ee"]
VALUE_BYTES = 70_000
KEYS_OF_LIMIT = LIMIT // VALUE_BYTES
KEYS_AT_ONCE = 8


def value_of(key, size=VALUE_BYTES):
    return random.Random(key).randbytes(size)


class Cache:
    """An application that sets a value after each miss."""

    def __init__(self, store, *options):
        self.store, self.options, self.count = store, options, 0

    def new_keys(self, count, prefix=b"key:"):
        self.count += count
        return [prefix + b"%d" % number for number in range(self.count - count, self.count)]

    def write_ahead(self, keys):
        self.store.write({key: value_of(key) for key in keys}, *self.options)

    def request(self, keys, size=VALUE_BYTES):
        """Returns the share of hits."""
        misses = 0
        for first in range(0, len(keys), KEYS_AT_ONCE):
            found = dict(self.store.read(keys[first:first + KEYS_AT_ONCE]))
            expect("the values are right",
                   all(value in (None, value_of(key, size)) for key, value in found.items()))
            missing = {key: value_of(key, size) for key, value in found.items() if value is None}
            if missing:
                self.store.write(missing, *self.options)
            misses += len(missing)
        return 1 - misses / len(keys)

    def fill(self):
        for _ in range(40):
            self.write_ahead(self.new_keys(KEYS_OF_LIMIT // 10))
            if self.store.field("admission_threshold_bytes") > 0:
                return self
        expect("the cache gets full", False)

    def rejected(self):
        return self.store.field("admission_rejected_keys")

    def rejections_of_scan(self, count=KEYS_OF_LIMIT // 2, prefix=b"key:"):
        """Requests new keys, which take twice the memory."""
        before = self.rejected()
        self.request(self.new_keys(count, prefix))
        return self.rejected() - before

    def present(self, keys):
        """It counts as no use of the keys."""
        return {key for key, found in zip(keys, self.store.run([("EXISTS", key) for key in keys]))
                if found}


@contextlib.contextmanager
def evictions_of(store):
    """Yields a set, which has the keys of all `evicted` events after the block."""
    keys = set()
    with store.server.connect(timeout_s=PATIENCE_S) as listener:
        listener.must("SUBSCRIBE", "__keyevent@0__:evicted")
        yield keys
        store.must("PUBLISH", "__keyevent@0__:evicted", "")
        while key := parse(listener.read_reply())[2]:
            keys.add(key)


def case_a_scan_is_rejected_and_reported(options, folder):
    with Store(options, folder, *CACHE) as store:
        cache = Cache(store).fill()
        expect("nothing that was written ahead is rejected", cache.rejected() == 0)
        expect("the threshold is a little below the mean size",
               store.field("admission_threshold_bytes") == VALUE_BYTES * 7 // 8)
        expect("the filter takes memory", 0 < store.field("admission_memory_bytes") < 100_000)
        old, scanned = store.must("KEYS", "*"), cache.new_keys(2 * KEYS_OF_LIMIT)
        with evictions_of(store) as evicted:
            cache.request(scanned)
            store.must("CONFIG", "SET", "max-disk", 0)
            absent = set(scanned) - cache.present(scanned)
        rejected = cache.rejected()
        expect("%d of %d keys are rejected" % (rejected, len(scanned)),
               0.6 * len(scanned) < rejected <= len(absent))
        expect("each of them has an event", absent <= evicted)
        expect("their bytes are counted",
               store.field("admission_saved_bytes") == rejected * VALUE_BYTES)
        expect("they count as evicted", store.field("evicted_keys") >= rejected)
        expect("the scan leaves most of the cache alone", len(cache.present(old)) > len(old) / 2)


def case_a_few_larger_values_do_not_end_the_rejections(options, folder):
    with Store(options, folder, *CACHE) as store:
        cache = Cache(store)
        for _ in range(KEYS_OF_LIMIT // 4):
            store.write({key: value_of(key, VALUE_BYTES + 5000) for key in cache.new_keys(1)})
            cache.write_ahead(cache.new_keys(KEYS_AT_ONCE))
        expect("values are rejected", cache.fill().rejections_of_scan() > KEYS_OF_LIMIT / 8)


def case_snapshots_reject_before_memory_is_full(options, folder):
    with Store(options, folder, *CACHE) as store:
        cache = Cache(store).fill()
        store.must("CONFIG", "SET", "maxmemory", "200mb")
        expect("values are rejected", cache.rejections_of_scan() > KEYS_OF_LIMIT / 8)


def case_eviction_rejects_without_a_log(options, folder):
    """The shard does not remember that such long names are missing from the tier."""
    with Store(options, folder, *CACHE, "--appendonly", "no", "--save", "") as store:
        cache = Cache(store).fill()
        expect("values are rejected",
               cache.rejections_of_scan(KEYS_OF_LIMIT, b"long" * 50) > KEYS_OF_LIMIT / 3)
        store.must("CONFIG", "SET", "max-disk", 0)
        expect("the keys are counted right", store.must("DBSIZE") == len(store.must("KEYS", "*")))


def case_it_acts_only_in_a_full_cache_that_asks_for_it(options, folder):
    with Store(options, folder, *CACHE[:6]) as store:
        expect("it is off by default",
               store.must("CONFIG", "GET", "max-disk-admission")[1] == b"no")
        cache = Cache(store)
        store.must("CONFIG", "SET", "max-disk-admission", "yes")
        expect("a cache with room rejects nothing", cache.rejections_of_scan() == 0)
        cache.fill()
        expect("a full one does", cache.rejections_of_scan() > 0)
        store.must("CONFIG", "SET", "max-disk-admission", "no")
        save(store.client)  # A running snapshot may still have rejected a value.
        expect("it can be turned off", cache.rejections_of_scan() == 0)
        eventually("the filter is freed", lambda: store.field("admission_memory_bytes") == 0)
        store.must("CONFIG", "SET", "max-disk-admission", "yes")
        cache.fill()
        store.must("CONFIG", "SET", "max-disk", 2 * LIMIT)
        expect("a higher limit ends the rejections", cache.rejections_of_scan() == 0)
        store.must("CONFIG", "SET", "max-disk", LIMIT)
        cache.fill()
        store.must("FLUSHALL")
        eventually("an empty cache admits all values",
                   lambda: store.field("admission_threshold_bytes") == 0)
        expect("it rejects nothing", cache.rejections_of_scan() == 0)


def case_wanted_and_small_values_are_admitted(options, folder):
    with Store(options, folder, *CACHE) as store:
        cache = Cache(store).fill()
        cache.request(cache.new_keys(200), size=500)
        for key in cache.new_keys(KEYS_OF_LIMIT // 2):
            list(store.run([("GET", key), ("MULTI",), ("SET", key, value_of(key)), ("GET", key),
                            ("EXEC",)]))
        cache.write_ahead(cache.new_keys(KEYS_OF_LIMIT // 2))
        expect("no value is rejected", cache.rejected() == 0)


def case_a_volatile_policy_protects_keys_without_a_ttl(options, folder):
    with Store(options, folder, *CACHE, "--maxmemory-policy", "volatile-adaptive") as store:
        cache = Cache(store, "EX", DAY_S).fill()
        protected = cache.new_keys(20)
        Cache(store).request(protected)
        expect("values with a TTL are rejected", cache.rejections_of_scan() > 0)
        expect("the others stay", cache.present(protected) == set(protected))


def case_a_loop_hits_from_its_third_pass(options, folder):
    """Each loop replaces the working set at once."""
    with Store(options, folder, *CACHE, "--maxmemory-policy", "allkeys-lru") as store:
        cache = Cache(store).fill()
        for _ in range(2):
            time.sleep(1)  # LRU tells the age of a key in seconds.
            loop = cache.new_keys(KEYS_OF_LIMIT // 3)
            hits = [cache.request(loop) for _ in range(3)]
            expect("the passes have %r hits" % hits, hits[2] > 0.8)
        expect("values were rejected", cache.rejected() > 0)


def case_saves_and_backups_keep_new_values(options, folder):
    """A routine snapshot may come in between, so only most attempts have to keep them."""
    with Store(options, folder, *CACHE) as store:
        cache = Cache(store).fill()
        store.must("CONFIG", "SET", "maxmemory", "200mb")

        def back_up():
            store.must("BACKUP", "TO", os.path.join(folder, "backup-%d" % cache.count))

        def stop():
            store.server.stop(remove=False)
            store.restart()

        def is_at_rest():
            before = store.field("disk_bytes")
            time.sleep(0.2)
            return store.field("disk_bytes") == before and not store.field("rdb_bgsave_in_progress")

        def keeps_value(action):
            keys = cache.fill().new_keys(1)
            save(store.client)
            eventually("the cache has freed enough space", is_at_rest)
            cache.request(keys)
            action()
            return len(cache.present(keys))
        for name, action in {"SAVE": lambda: save(store.client), "a backup": back_up,
                             "a stop": stop}.items():
            expect(name + " keeps new values", sum(keeps_value(action) for _ in range(3)) >= 2)


def case_collections_are_rejected_when_they_are_complete(options, folder):
    with Store(options, folder, *CACHE, "--maxmemory", "16mb") as store:
        cache = Cache(store)
        while store.field("admission_threshold_bytes") == 0:
            expect("the cache gets full", cache.count < 4 * LIMIT / 10_000)
            store.write({key: value_of(key, 10_000) for key in cache.new_keys(100)})
        store.must("CONFIG", "SET", "maxmemory", "200mb")

        def rejects(kind):
            """A snapshot that comes within a second admits the value."""
            value, before = cached_values.value_of(cache.new_keys(1, kind)[0]), cache.rejected()
            save(store.client)
            list(store.run([value.read, value.write]))
            time.sleep(1.1)
            store.must("CONFIG", "SET", "save", "1 1")
            eventually("a snapshot follows", lambda: store.field("dirty_keys") == 0)
            store.must("CONFIG", "SET", "save", "")
            is_rejected = cache.rejected() > before
            found, = store.run([value.read])
            expect("the value is whole or absent", found in (value.reply, value.absent))
            expect("a rejected one is absent", found == value.absent or not is_rejected)
            return is_rejected
        for kind in (b"hash:", b"json:", b"list:", b"zset:"):
            expect("%r is rejected" % kind, any(rejects(kind) for _ in range(4)))


def case_a_list_is_not_rejected_while_it_is_built(options, folder):
    """The memory limit changes all the time, which replaces the table of the latest misses."""
    with Store(options, folder, *CACHE) as store:
        cache = Cache(store).fill()
        store.must("LRANGE", "list", 0, -1)
        started = time.monotonic()
        store.must("RPUSH", "list", value_of(b"first", 2 * VALUE_BYTES))
        for length in range(2, 40):
            cache.request(cache.new_keys(KEYS_AT_ONCE))
            store.must("CONFIG", "SET", "maxmemory", "%dmb" % (6 + length % 3))
            sent_at = time.monotonic()
            found = store.must("RPUSH", "list", "item")
            # On a very slow machine, the list may have counted as complete.
            if time.monotonic() - started > 0.9:
                break
            expect("the list has its beginning", found == length)
            started = sent_at
        cache.rejections_of_scan()
        expect("other values are rejected", cache.rejected() > 0)


def case_a_replica_has_the_same_keys(options, folder):
    """The replica is a full cache too, and its own clients miss the keys."""
    with Store(options, folder, *CACHE) as primary, Store(
            options, folder, *CACHE, "--max-disk", 2 * LIMIT, "--replicaof", "127.0.0.1",
            primary.server.port) as replica:
        await_link(replica.server)
        cache = Cache(primary).fill()
        keys = cache.new_keys(KEYS_OF_LIMIT)
        list(replica.read(keys))
        cache.request(keys)
        expect("only the primary rejects values",
               cache.rejected() > 0 == Cache(replica).rejected())
        primary.must("CONFIG", "SET", "max-disk", 0)

        def are_equal():
            catch_up(primary.server, replica.server)
            return primary.must("DEBUG", "DIGEST") == replica.must("DEBUG", "DIGEST")
        eventually("the replica has the keys of its primary", are_equal)


def case_kills(options, folder):
    """The limit is lifted just before each kill, so that the events name all deleted keys."""
    rng = random.Random(options.seed)
    with Store(options, folder, *CACHE) as store:
        cache = Cache(store)
        for kill in range(options.kills):
            cache.fill()
            keys = cache.new_keys(rng.randrange(KEYS_OF_LIMIT // 2, KEYS_OF_LIMIT))
            with evictions_of(store) as evicted:
                cache.request(keys)
                store.must("CONFIG", "SET", "max-disk", 0)
                before = cache.present(keys)
            expect("values are rejected", cache.rejected() > 0)
            expect("no key vanishes without an event", set(keys) - before <= evicted)
            store.server.flags += ["--max-disk", "0"]
            store.restart()
            after = cache.present(keys)
            expect("after kill %d, %r are back" % (kill, after - before), after <= before)
            expect("after kill %d, %r are lost" % (kill, before - after - evicted),
                   before - after <= evicted)
            store.expect_values("after the kill", {key: value_of(key) for key in after})
            store.must("CONFIG", "SET", "max-disk", LIMIT)


def kill_under_load(store, cache, rng):
    """Returns the keys with acknowledged values, and those whose eviction was announced."""
    with store.server.connect(timeout_s=PATIENCE_S) as listener:
        listener.must("SUBSCRIBE", "__keyevent@0__:evicted")
        keys = cache.new_keys(rng.randrange(KEYS_OF_LIMIT // 2, KEYS_OF_LIMIT))
        cache.request(keys)
        store.client.send(b"".join(encode("GET", key) + encode("SET", key, value_of(key))
                                   for key in cache.new_keys(rng.randrange(1, 60))))
        store.server.kill()
        evicted = set()
        with contextlib.suppress(ConnectionLost):
            while True:
                evicted.add(parse(listener.read_reply())[2])
    return keys, evicted


def case_kills_in_the_middle_of_rejections(options, folder):
    """The kill can swallow the last events, but the log then has their deletions."""
    rng = random.Random(options.seed)
    with Store(options, folder, *CACHE) as store:
        cache = Cache(store)
        for kill in range(options.kills):
            keys, evicted = kill_under_load(store, cache.fill(), rng)
            log = b"".join(path.read_bytes() for path in Path(store.folder).glob("*/*.incr.aof"))
            store.server.flags += ["--max-disk", "0"]
            store.restart()
            after = cache.present(keys)
            expect("values were evicted", evicted & set(keys))
            expect("after kill %d, %r are back" % (kill, after & evicted), not after & evicted)
            lost = {key for key in set(keys) - after - evicted if encode("DEL", key) not in log}
            expect("after kill %d, %r are lost" % (kill, lost), not lost)
            store.expect_values("after the kill", {key: value_of(key) for key in after})
            store.must("CONFIG", "SET", "max-disk", LIMIT)


def main():
    return run_suite(
        __doc__, cases_in(globals()), lambda case, options, folder: case(options, folder),
        seed=True, options=[option("--kills", type=int, default=2, help="the number of kills")])


if __name__ == "__main__":
    sys.exit(main())
