#!/usr/bin/env python3
"""The use record carries what eviction knows across a kill, and is never more than a hint."""

import os
import random
import sys
import time
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import info
from harness.server_clock import let_run
from saving import save
from string_store import Store

QUIET = ["--warmup", "yes", "--save", "", "--max-replay-time", 0]
LFU = ["--maxmemory-policy", "allkeys-lfu", "--lfu-log-factor", 0, "--lfu-decay-time", 0]
DROP = ["--eviction-action", "drop"]
SNAPSHOTS_ONLY = ["--appendonly", "no", "--save", "3600 1"]


def record_of(store):
    return Path(store.folder, "holdfast.usage")


def saved_ms(store):
    path = record_of(store)
    return int.from_bytes(path.read_bytes()[12:20], "little") if path.exists() else 0


def fill(store, prefix, count, size=8000):
    values = {"%s:%d" % (prefix, number): random.randbytes(size) for number in range(count)}
    store.write(values)
    return list(values)


def use(store, keys, times=1):
    list(store.read(keys * times))


def await_record(store, keys):
    """Reads the keys until the server has written a new record by itself."""
    now_ms = time.time() * 1000 + 1
    eventually("a record is written", lambda: use(store, keys) or saved_ms(store) > now_ms,
               PATIENCE_S)


def restart(store, *flags):
    store.server.flags += flags
    store.restart()
    eventually("the warm-up ends",
               lambda: info(store.server, "tiering").get("tier_warmup_state") != "running",
               PATIENCE_S)


def case_counters_in_every_mode(options, folder):
    for flags in [], SNAPSHOTS_ONLY, DROP, DROP + SNAPSHOTS_ONLY:
        with Store(options, folder, *QUIET, *LFU, *flags) as store:
            keys = fill(store, "key", 10, 10)
            for number, key in enumerate(keys):
                use(store, [key], 30 + number)
            store.must("SWAPDB", 0, 3)
            save(store.client)
            restart(store)
            store.must("SELECT", 3)
            found = [store.must("OBJECT", "FREQ", key) for key in keys]
            expect("with %r, the counters are %r" % (flags, found), found == list(range(35, 45)))


def case_one_large_shard(options, folder):
    with Store(options, folder, *QUIET, *LFU, *DROP, "--maxmemory", "64mb") as store:
        store.must("DEBUG", "POPULATE", 70_000, "{tag}")
        keys = ["{tag}:%d" % number for number in range(500)]
        use(store, keys, 4)
        save(store.client)
        restart(store)
        found = {store.must("OBJECT", "FREQ", key) for key in keys}
        expect("the counters are %r" % found, found == {9})


def case_reads_displace_replayed_keys(options, folder):
    with Store(options, folder, *QUIET) as store:
        keys = fill(store, "key", 2000)[700:850]
        use(store, keys, 4)
        await_record(store, keys)
        restart(store)
        use(store, keys)
        loaded = store.field("loaded_keys")
        expect("%d of the working set's keys were cold" % loaded, loaded <= len(keys) // 5)


def case_idle_server_and_clean_stop(options, folder):
    with Store(options, folder, *QUIET, *LFU, *DROP) as store:
        keys = fill(store, "key", 1)
        save(store.client)
        before = saved_ms(store)
        let_run(store.server, 3)
        expect("an idle server writes no record", 0 < before == saved_ms(store))
        use(store, keys, 7)
        store.server.terminate()
        restart(store)
        expect("a clean stop saves the reads", store.must("OBJECT", "FREQ", keys[0]) == 12)


def case_disk_keeps_used_keys(options, folder):
    with Store(options, folder, *QUIET, "--max-disk-policy", "drop-coldest") as store:
        keys = fill(store, "key", 2400)
        used, unused = keys[::3], keys[1::3]
        for _ in range(3):
            use(store, used)
            store.must("DEBUG", "SPILL")
        save(store.client)
        restart(store)
        store.must("CONFIG", "SET", "max-disk", "18mb")
        eventually("keys are deleted", lambda: store.field("evicted_keys") > 300, PATIENCE_S)
        lost = [len(some) - store.must("EXISTS", *some) for some in (used, unused)]
        expect("%d used and %d unused keys were deleted" % tuple(lost), lost[0] * 4 < lost[1])


def case_drop_leaves_no_cold_keys(options, folder):
    with Store(options, folder, *QUIET, *LFU, *DROP, *SNAPSHOTS_ONLY) as store:
        for limit in "8mb", "6mb":
            fill(store, limit, 1000)
            store.must("BGSAVE")
            fill(store, limit + "-later", 500)
            eventually("the snapshot ends", lambda: not store.field("rdb_bgsave_in_progress"),
                       PATIENCE_S)
            restart(store, "--maxmemory", limit)
            cold = store.field("cold_keys")
            expect("%d keys stay on disk" % cold, cold == 0 and store.must("DBSIZE") > 300)


def case_spilled_keys_survive_drop(options, folder):
    with Store(options, folder, *QUIET, *LFU, *SNAPSHOTS_ONLY) as store:
        spilled = fill(store, "spilled", 1200)
        store.must("DEBUG", "SPILL")
        for life in "first", "second":
            save(store.client)
            restart(store, *DROP)
            fill(store, life, 1000)
        expect("the spilled keys stay", store.must("EXISTS", *spilled) == len(spilled))


def case_keys_spilled_after_the_snapshot(options, folder):
    with Store(options, folder, *QUIET, *LFU, *DROP, *SNAPSHOTS_ONLY, "--maxmemory", 0) as store:
        keys = fill(store, "key", 1500)
        save(store.client)
        restart(store, "--eviction-action", "spill", "--maxmemory", "8mb")
        store.must("DEBUG", "SPILL")
        await_record(store, keys[:1])
        restart(store, *DROP)
        expect("the spilled keys stay", store.must("DBSIZE") == len(keys))


def case_unusable_records(options, folder):
    with Store(options, folder, *QUIET) as other, Store(options, folder, *QUIET) as store:
        for each in other, store:
            fill(each, "key", 100, 10)
            save(each.client)
        sound = record_of(store).read_bytes()
        flipped = sound[:200] + bytes([sound[200] ^ 1]) + sound[201:]
        leftover = Path(store.folder, "holdfast.usage.tmp")
        for contents in b"", sound[:-1], flipped, record_of(other).read_bytes():
            store.server.kill()
            record_of(store).write_bytes(contents)
            leftover.write_bytes(sound)
            restart(store)
            expect("the server reports it", "use record is discarded" in store.server.output())
            expect("the hot list serves instead", store.field("hot_keys") == 100)
            expect("the temporary file is removed", not leftover.exists())


def case_disk_limit(options, folder):
    with Store(options, folder, *QUIET) as store:
        fill(store, "key", 200)
        save(store.client)
        expect("SAVE writes a record", record_of(store).exists())
        store.must("CONFIG", "SET", "max-disk", "1mb")

        def is_removed():
            save(store.client)
            return not [name for name in os.listdir(store.folder) if "usage" in name]
        eventually("the record gives up its space", is_removed, PATIENCE_S)


def case_cache_at_its_disk_limit(options, folder):
    """No key has a TTL, so the cache stays above its limit, as a busy one does."""
    with Store(options, folder, *QUIET, "--maxmemory-policy", "volatile-lru",
               "--max-disk-policy", "drop-coldest") as store:
        keys = fill(store, "key", 300)
        save(store.client)
        store.must("CONFIG", "SET", "max-disk", "2mb")
        await_record(store, keys)


def main():
    return run_suite(__doc__, cases_in(globals()),
                     lambda case, options, folder: case(options, folder))


if __name__ == "__main__":
    sys.exit(main())
