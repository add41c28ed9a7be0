#!/usr/bin/env python3
"""A store fills as much of a volume of real size as the manual says, and refuses no write.

It mounts file systems, so without root it is skipped.
"""

import contextlib
import random
import sys

from harness.cases import cases_in, run_suite
from harness.checks import expect
from harness.skips import skip
from harness.small_volume import MEGABYTE, Skipped, Volume, enter_mount_namespace
from string_store import Store

LIMIT_MEGABYTES = 1024
VOLUME_MEGABYTES = LIMIT_MEGABYTES * 6 // 5 + 100  # The manual advises this size for that limit.
VALUE_BYTES = 16_000
KEYS_OF_VOLUME = VOLUME_MEGABYTES * MEGABYTE // VALUE_BYTES
KEYS_AT_ONCE = 200
MEMORY = ["--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru"]


def key_of(number):
    return b"page:%d" % number


def value_of(number, version):
    return random.Random(number * 2 + version).randbytes(VALUE_BYTES)


def write(store, numbers, version=0):
    for at in range(0, len(numbers), KEYS_AT_ONCE):
        store.write({key_of(number): value_of(number, version)
                     for number in numbers[at:at + KEYS_AT_ONCE]})


def case_a_cache_fills_most_of_its_volume(options, volume):
    with Store(options, volume.path, *MEMORY, "--max-disk-policy", "drop-coldest") as store:
        write(store, range(KEYS_OF_VOLUME * 3 // 2))
        share = store.must("DBSIZE") / KEYS_OF_VOLUME
        expect("the values take %.0f%% of the volume" % (100 * share), share > 0.7)


def case_the_advised_volume_leaves_a_cache_its_limit(options, volume):
    limit = LIMIT_MEGABYTES * MEGABYTE
    with Store(options, volume.path, *MEMORY, "--max-disk", limit,
               "--max-disk-policy", "drop-coldest") as store:
        write(store, range(KEYS_OF_VOLUME))
        expect("keys were evicted", store.field("evicted_keys") > 0)
        in_effect = store.field("disk_limit_bytes")
        expect("the limit in effect is %d" % in_effect, in_effect == limit)


def case_a_database_of_65_percent_can_be_overwritten(options, volume):
    numbers = list(range(KEYS_OF_VOLUME * 65 // 100))
    with Store(options, volume.path, *MEMORY) as store:
        write(store, numbers)
        random.Random(options.seed).shuffle(numbers)
        write(store, numbers, version=1)
        store.restart()
        expect("no key is lost", store.must("DBSIZE") == len(numbers))
        store.expect_values("after the overwrites",
                            {key_of(number): value_of(number, 1) for number in numbers[::50]})


def run_on_a_volume(case, options, _):
    try:
        enter_mount_namespace()
        volume = Volume("tmpfs", VOLUME_MEGABYTES)
    except Skipped as reason:
        skip("tmpfs", str(reason))
        return
    with contextlib.closing(volume):
        case(options, volume)


def main():
    return run_suite(__doc__, cases_in(globals()), run_on_a_volume, seed=True)


if __name__ == "__main__":
    sys.exit(main())
