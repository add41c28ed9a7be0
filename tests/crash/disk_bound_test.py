#!/usr/bin/env python3
"""The files of a store stay within 110% of a small max-disk, whatever its clients do.

A database holds three quarters of the limit, and no write may be refused. The suite mounts file
systems, so without root it is skipped.
"""

import contextlib
import random
import sys

from harness.cases import cases_in, run_suite
from harness.checks import expect
from harness.replication import catch_up, follow
from harness.skips import skip
from harness.small_volume import (AMPLE_BYTES, MEGABYTE, Skipped, Volume, enter_mount_namespace,
                                  peak_of_files)
from string_store import Store

LIMIT = 112 * MEGABYTE
VALUE_BYTES = 500
ROW_BYTES = 560  # A key with such a value takes at most so much on disk, with the index of its TTL.
KEYS = [b"page:%d" % number for number in range(LIMIT * 3 // 4 // ROW_BYTES)]
COMMANDS_AT_ONCE = 200
CACHE = ["--max-disk-policy", "drop-coldest"]


class Load:
    """It sends commands to a store whose files are measured, or to the primary of that store."""

    def __init__(self, options, folder, volume, stack):
        self.options, self.folder, self.volume, self.stack = options, folder, volume, stack
        self.random = random.Random(options.seed)
        self.store = self.entry = self.peak = None
        self.phases = []

    def start(self, *flags, is_replica=False):
        self.store = self.entry = self.stack.enter_context(Store(
            self.options, self.volume.path, "--maxmemory", LIMIT // 10,
            "--maxmemory-policy", "allkeys-lru", "--max-disk", LIMIT, *flags))
        self.peak = self.stack.enter_context(peak_of_files(self.volume, self.store.folder))
        if is_replica:
            self.entry = self.stack.enter_context(Store(
                self.options, self.folder, "--maxmemory", 0, "--repl-backlog-size", "512mb"))
            follow(self.store.server, self.entry.server)

    def value(self):
        return self.random.randbytes(VALUE_BYTES)

    def shuffled(self, items):
        return self.random.sample(items, len(items))

    def send(self, commands, reply=None):
        """The commands are one phase, whose peak is checked."""
        for at in range(0, len(commands), COMMANDS_AT_ONCE):
            for answer in set(self.entry.client.pipeline(commands[at:at + COMMANDS_AT_ONCE])):
                expect("%s is answered %r" % (commands[at][0], answer),
                       answer == reply if reply else not answer.startswith(b"-"))
            # A replica that fell far behind would keep the stream in a file beside max-disk.
            if self.entry is not self.store and at % (5 * COMMANDS_AT_ONCE) == 0:
                self.entry.must("WAIT", 1, 0)
        if self.entry is not self.store:
            catch_up(self.entry.server, self.store.server)
        self.phases.append("%s %.1f%%" % (commands[0][0], 100 * self.peak[0] / LIMIT))
        expect("the peak after each phase is " + ", ".join(self.phases),
               self.peak[0] <= 1.1 * LIMIT)

    def overwrite_expire_and_delete(self):
        """All three take space before a compaction frees any."""
        self.send([("SET", key, self.value()) for key in KEYS])
        self.send([("SET", key, self.value()) for key in self.shuffled(KEYS)[::2]])
        self.send([("EXPIRE", key, 86400) for key in KEYS], b":1\r\n")
        self.send([("DEL", *KEYS[at:at + 1000]) for at in range(0, len(KEYS), 1000)])
        expect("all keys were deleted", self.store.must("DBSIZE") == 0)

    def change_small_hashes(self):
        """Each command logs a few bytes, and makes the tier write a whole row."""
        keys = KEYS[:len(KEYS) // 4]
        self.send([("HSET", key, "body", self.random.randbytes(4 * VALUE_BYTES), "a", 1)
                   for key in keys])
        self.send([("HSET", key, "b", 2) for key in self.shuffled(keys)], b":1\r\n")
        self.send([("HDEL", key, "a") for key in self.shuffled(keys)], b":1\r\n")


def case_a_database_of_strings(load):
    load.start()
    load.overwrite_expire_and_delete()


def case_a_database_without_a_log(load):
    load.start("--appendonly", "no")
    load.overwrite_expire_and_delete()


def case_a_replica_of_strings(load):
    load.start(is_replica=True)
    load.overwrite_expire_and_delete()


def case_small_hashes(load):
    load.start()
    load.change_small_hashes()


def case_a_replica_of_small_hashes(load):
    load.start(is_replica=True)
    load.change_small_hashes()


def case_a_large_hash(load):
    """Each deletion makes the tier write a whole page."""
    load.start()
    fields = KEYS[:len(KEYS) * 9 // 10]
    load.send([("HSET", "large", field, load.value()) for field in sorted(fields)])
    load.send([("HDEL", "large", field) for field in load.shuffled(fields)[::8]], b":1\r\n")


def case_scripts_that_rewrite_hot_documents(load):
    """Each call has short arguments, and logs a whole document that is dirty already."""
    load.start()
    load.send([("SET", key, load.value()) for key in KEYS])
    load.send([("SET", number, load.random.randbytes(200_000)) for number in range(10)])
    script = "return redis.call('SET', KEYS[1], redis.call('GET', KEYS[1]))"
    load.send([("EVAL", script, 1, number % 10) for number in range(2000)], b"+OK\r\n")


def case_a_cache_of_copies(load):
    load.start(*CACHE)
    load.send([("SET", "source", load.random.randbytes(6 * VALUE_BYTES))])
    load.send([("COPY", "source", key) for key in KEYS[:len(KEYS) // 2]], b":1\r\n")


def case_a_cache_with_two_checkpoints(load):
    load.start(*CACHE, "--snapshot-keep", 2)
    load.send([("SET", b"%d:%s" % (part, key), load.value()) for part in range(2) for key in KEYS])


def run_on_a_volume(case, options, folder):
    try:
        enter_mount_namespace()
        volume = Volume("tmpfs", AMPLE_BYTES // MEGABYTE)
    except Skipped as reason:
        skip("tmpfs", str(reason))
        return
    with contextlib.closing(volume), contextlib.ExitStack() as stack:
        load = Load(options, folder, volume, stack)
        case(load)
        print("The peak after each phase is " + ", ".join(load.phases))
        expect("the files have come near the limit", load.peak[0] > 0.85 * LIMIT)


def main():
    return run_suite(__doc__, cases_in(globals()), run_on_a_volume, seed=True)


if __name__ == "__main__":
    sys.exit(main())
