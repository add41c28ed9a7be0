#!/usr/bin/env python3
"""After many lookups of missing keys, filters answer them. They never hide a stored key.

This also holds after evictions, SWAPDB, a restart or damage.
"""

import itertools
import sys

from damaged_tier_test import DAMAGED, KEYS, Store, wipe, with_two_runs
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.server_clock import let_run

NAMES = ("missing:%d" % number for number in itertools.count())


def look_up_missing_keys(store):
    """Returns the share of the lookups that reached the cold tier."""
    before = store.figure("cold_reads")
    replies = store.run([["EXISTS", *itertools.islice(NAMES, 100)] for _ in range(30)])
    expect("the keys are missing",
           all(reply == 0 or str(reply).startswith(DAMAGED) for reply in replies))
    return (store.figure("cold_reads") - before) / 3000


def await_filters(store):
    expect("the cold tier is asked at first", look_up_missing_keys(store) > 0.5)
    eventually("filters answer the lookups", lambda: look_up_missing_keys(store) < 0.05, PATIENCE_S)


def case_evictions_swaps_and_restarts(binary, folder):
    with Store(binary, folder) as store:
        store.set_strings(range(KEYS))
        store.add_large_values(b"large:")
        store.must("SWAPDB", 0, 1)
        store.run([["SET", "other:%d" % number, 1] for number in range(KEYS)])
        store.must("DEBUG", "SPILL")
        await_filters(store)
        store.must("SWAPDB", 0, 1)
        store.set_strings(range(KEYS, 2 * KEYS), "EX", 90000)
        store.must("DEBUG", "SPILL")
        store.expect_whole()  # It also restarts the server.
        store.must("DEBUG", "SPILL")
        await_filters(store)
        expect("all keys can be read", not store.damaged_keys())


def case_evictions_during_the_builds(binary, folder):
    with Store(binary, folder, "--maxmemory", "4mb") as store:
        store.set_strings(range(10_000))
        store.must("DEBUG", "SPILL")
        store.set_strings(range(10_000))

        def writes_until_filters_answer():
            store.set_strings(store.random.sample(range(30_000), 200))
            return look_up_missing_keys(store) < 0.1
        eventually("filters answer the lookups", writes_until_filters_answer, PATIENCE_S)
        expect("all keys can be read", not store.damaged_keys())


def case_damaged_keys_do_not_appear_missing(binary, folder):
    with Store(binary, folder) as store:
        table = with_two_runs(store)
        await_filters(store)
        wipe(table)
        expect("keys stay damaged", store.must("DAMAGE", "SCRUB") > 0)
        damaged = store.damaged_keys()
        expect("they answer with the error", damaged)
        store.restart()
        for _ in range(8):
            look_up_missing_keys(store)
        let_run(store.server, 2)
        expect("no filters are built", look_up_missing_keys(store) > 0.5)
        expect("the same keys are damaged", store.damaged_keys() == damaged)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
