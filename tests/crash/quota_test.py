#!/usr/bin/env python3
"""A store gets by under a quota that the free space of its volume does not show.

A small tmpfs imitates the quota, so without root the suite is skipped.
"""

import contextlib
import errno
import os
import random
import sys
import time
from pathlib import Path

from harness import skips
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.preloading import preloading_wrapper
from harness.replication import attempt, info, run
from harness.resp import parse
from harness.server_process import ServerProcess
from harness.small_volume import MEGABYTE, Neighbour, Skipped, Volume, enter_mount_namespace

QUOTA_MEGABYTES = 64
VALUE_BYTES = 8192
KEYS_PER_BATCH = MEGABYTE // VALUE_BYTES // 2
CACHE = ["--max-disk-policy", "drop-coldest"]
WARNING = "A quota leaves the store"


def value_of(key):
    return random.Random(key).randbytes(VALUE_BYTES)


class Store:
    """A server under the quota. `keys` has those whose SET was acknowledged."""

    def __init__(self, server, volume):
        self.server, self.volume = server, volume
        self.keys, self._next_key = [], 0

    def write_batch(self):
        """Returns whether all writes of half a megabyte were accepted."""
        keys = range(self._next_key, self._next_key + KEYS_PER_BATCH)
        self._next_key = keys.stop
        with self.server.connect(timeout_s=PATIENCE_S) as client:
            replies = client.pipeline([("SET", key, value_of(key)) for key in keys])
        accepted = [key for key, reply in zip(keys, replies) if parse(reply) == "OK"]
        self.keys += accepted
        return len(accepted) == len(keys)

    def write(self, megabytes):
        """Refusals may interrupt the writes, but each of them has to pass."""
        for _ in range(2 * megabytes):
            eventually("writes are accepted", lambda: self.write_batch() or time.sleep(0.2),
                       PATIENCE_S)

    def fill(self):
        expect("the quota is reached",
               not all(self.write_batch() for _ in range(2 * QUOTA_MEGABYTES)))
        self.await_warning()

    def await_warning(self):
        eventually("the log of this start names the quota",
                   lambda: WARNING in self.server.output(last_bytes=64 * MEGABYTE), PATIENCE_S)

    def limit_megabytes(self):
        return int(info(self.server, "everything")["disk_limit_bytes"]) / MEGABYTE

    def expect_values(self, may_be_evicted=False):
        with self.server.connect(timeout_s=PATIENCE_S) as client:
            values = [client.must("GET", key) for key in self.keys]
        expect("keys are left", sum(value is not None for value in values) > len(values) // 10)
        for key, value in zip(self.keys, values):
            expect(f"{key} has its value",
                   value == value_of(key) or (may_be_evicted and value is None))


@contextlib.contextmanager
def store_under_quota(binary, folder, flags=(), megabytes=QUOTA_MEGABYTES, **quirks):
    wrapper = preloading_wrapper("volume_quirks", Path(folder), HIDDEN_QUOTA=1, **quirks)
    with contextlib.closing(Volume("tmpfs", megabytes)) as volume:
        server = ServerProcess(binary, ["--maxmemory", "10mb", *flags], volume.path, wrapper,
                               start=False, tls=False)
        server.log_path = os.path.join(folder, "output.txt")
        with server.start():
            yield Store(server, volume)


def expect_cache_stays_within_quota(store):
    store.write(QUOTA_MEGABYTES + QUOTA_MEGABYTES // 2)
    store.await_warning()
    expect("the limit derives from the quota",
           QUOTA_MEGABYTES / 2 < store.limit_megabytes() < QUOTA_MEGABYTES)
    store.expect_values(may_be_evicted=True)


def case_a_cache_deletes_keys_by_itself(binary, folder):
    with store_under_quota(binary, folder, CACHE) as store:
        expect_cache_stays_within_quota(store)
        store.server.kill()
        store.server.start()
        store.write(24)
        store.await_warning()
        store.expect_values(may_be_evicted=True)


def case_a_volume_without_fallocate(binary, folder):
    with store_under_quota(binary, folder, CACHE, FALLOCATE_ERRNO=errno.EOPNOTSUPP) as store:
        expect_cache_stays_within_quota(store)


def case_a_volume_whose_fallocate_claims_nothing(binary, folder):
    with store_under_quota(binary, folder, CACHE, SPARSE_FALLOCATE=1) as store:
        expect_cache_stays_within_quota(store)
        reserve = os.stat(os.path.join(store.volume.path, "holdfast.reserve"))
        expect("the reserve holds space", reserve.st_blocks * 512 >= MEGABYTE)


def case_a_snapshot_of_much_changed_data(binary, folder):
    with store_under_quota(binary, folder, [*CACHE, "--maxmemory", "100mb"], 256) as store:
        store.write(320)
        store.expect_values(may_be_evicted=True)


def case_a_database_that_meets_the_quota_before_its_first_snapshot(binary, folder):
    """All data is dirty then, and only the reserve has room for it."""
    with store_under_quota(binary, folder, ["--maxmemory", "1gb"], 128) as store:
        store.write(80)
        store.await_warning()
        store.server.kill()
        store.server.start()
        store.expect_values()


def case_another_program_under_the_same_quota(binary, folder):
    with store_under_quota(binary, folder, CACHE) as store:
        expect_cache_stays_within_quota(store)
        before = store.limit_megabytes()
        Neighbour(store.volume).fill(left=2 * MEGABYTE)
        store.write(24)
        expect("the limit has fallen", store.limit_megabytes() < before)
        store.expect_values(may_be_evicted=True)


def case_flushing_a_small_store_after_another_program(binary, folder):
    """The store has not met the quota, so its volume seems to have a terabyte free."""
    with store_under_quota(binary, folder, ["--max-disk", "20mb"]) as store:
        store.write(6)
        run(store.server, "SAVE")
        eventually("the store has a reserve",
                   lambda: int(info(store.server, "everything")["disk_reserve_bytes"]), PATIENCE_S)
        Neighbour(store.volume).fill()
        eventually("FLUSHALL is accepted", lambda: attempt(store.server, "FLUSHALL") == "OK",
                   PATIENCE_S)
        store.keys = []
        store.write(1)
        store.expect_values()


def case_deleting_gets_a_database_out(binary, folder):
    with store_under_quota(binary, folder) as store:
        store.fill()
        kept = len(store.keys) // 4
        deleted, store.keys = store.keys[kept:], store.keys[:kept]
        for first in range(0, len(deleted), KEYS_PER_BATCH):
            batch = deleted[first:first + KEYS_PER_BATCH]
            eventually("deletions are accepted",
                       lambda keys=batch: isinstance(attempt(store.server, "DEL", *keys), int),
                       PATIENCE_S)
        store.write(8)
        store.server.kill()
        store.server.start()
        store.expect_values()
        expect("the deleted keys stay deleted", run(store.server, "EXISTS", *deleted) == 0)


def case_a_higher_quota_is_noticed(binary, folder):
    with store_under_quota(binary, folder) as store:
        store.fill()
        store.volume.resize(3 * QUOTA_MEGABYTES * MEGABYTE)
        store.write(QUOTA_MEGABYTES)
        store.expect_values()


def main():
    try:
        enter_mount_namespace()
        Volume("tmpfs", 1).close()
    except Skipped as reason:
        skips.skip("tmpfs", str(reason))
        return skips.exit_status()
    return run_suite(__doc__, cases_in(globals()))


if __name__ == "__main__":
    sys.exit(main())
