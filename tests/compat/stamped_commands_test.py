#!/usr/bin/env python3
"""Two stores apply the same commands with the same stamps, one after the other, with other clocks,
budgets, policies and numbers of threads, one with all keys in memory and one that spills them:
equal replies, equal digests. That is what replicas stand on.

  stamped_commands_test.py --self-test      with a command that one of the two gets another seed for

This command runs a longer campaign:

  stamped_commands_test.py --commands 500000
"""

import os
import random
import shutil
import sys
import tempfile
import time

import family_grammars
from command_grammar import GENERIC, STRING, Vocabulary
from harness.cases import option, run_campaign
from harness.resp import parse
from harness.server_process import ServerProcess, server_under_test

COMMON = ["--enable-debug-command", "yes", "--appendonly", "yes", "--save", ""]
FIRST = ["--io-threads", "1", "--maxmemory", "0", "--appendfsync", "no"]
SECOND = ["--io-threads", "4", "--maxmemory", "6mb", "--maxmemory-policy", "allkeys-lfu",
          "--appendfsync", "everysec"]
# Their replies tell of memory, encodings and accesses, which are each store's own.
LEFT_OUT = {"OBJECT", "MEMORY", "DEBUG", "WAIT", "WAITAOF"}
FIRST_STAMP_MS = 1_900_000_000_000  # far from any clock
PER_DIGEST = 2000
PIPELINE = 100


class Stamped:
    """The same commands and stamps for the same seed."""

    def __init__(self, seed):
        self.rng = random.Random(seed)
        self.vocabulary = Vocabulary(self.rng)
        self.families = [GENERIC, STRING, *family_grammars.FAMILIES.values()]
        self.now_ms = FIRST_STAMP_MS

    def next(self):
        while True:
            family = self.rng.choice(self.families)
            name = self.rng.choice(sorted(family))
            args = [name.encode()] + family[name][1](self.vocabulary)
            if name not in LEFT_OUT and not family_grammars.unsafe(args):
                break
        self.now_ms += self.rng.choice([0, 0, 1, 5, 300])
        return [b"DEBUG", b"APPLY", b"%d" % self.now_ms, b"%d" % self.rng.getrandbits(62)] + args


def replies_of(server, seed, commands, altered=None):
    """(commands, replies), with a digest after every PER_DIGEST of them."""
    stamped = Stamped(seed)
    sent, replies = [], []
    with server.connect(timeout_s=120) as client:
        client.must("DEBUG", "SET-ACTIVE-EXPIRE", "0")
        while len(sent) < commands:
            batch = [stamped.next() for _ in range(PIPELINE)]
            if altered is not None and len(sent) <= altered < len(sent) + PIPELINE:
                batch[0] = batch[0][:4] + [b"APPEND", b"altered", b"x"]
            if (len(sent) // PIPELINE) % (PER_DIGEST // PIPELINE) == 0:
                batch.append(batch[-1][:4] + [b"DEBUG", b"DIGEST"])
            sent += batch
            replies += client.pipeline(batch)
    return sent, replies


def compare(binary, seed, commands, altered=None):
    """The first difference as text, or None."""
    folder = tempfile.mkdtemp(prefix="holdfast-stamped-")
    try:
        first = ServerProcess(binary, COMMON + FIRST)
        first.terminate()
        second_folder = os.path.join(folder, "second")
        shutil.copytree(first.folder, second_folder)  # the order of keys belongs to the data set
        first.start()
        with first:
            sent, expected = replies_of(first, seed, commands)
        with ServerProcess(binary, COMMON + SECOND, folder=second_folder) as second:
            _, found = replies_of(second, seed, commands, altered)
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    for position, (a, b) in enumerate(zip(expected, found)):
        if a != b:
            return "command %d: %r\n  first:  %r\n  second: %r" % (
                position, sent[position], parse(a), parse(b))
    return None


def self_test(options):
    found = compare(server_under_test(options), options.seed, 3000, altered=500)
    return [] if found else ["a changed command went unnoticed"]


def run(options):
    started = time.monotonic()
    difference = compare(options.server, options.seed, options.commands)
    print("%d commands, %.0f s" % (options.commands, time.monotonic() - started))
    return [difference] if difference else []


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run, seed=True, self_test=self_test,
                          options=[option("--commands", type=int, default=20000)]))
