"""The writes that the server has acknowledged, and the check that it still has exactly those.

Each key is written once, and its name gives its value, so the ledger keeps only names.
"""

import collections
import time

from harness.checks import expect
from textures import POOL_BYTES, pool

QUEUE = b"queue"
READ_BYTES = 256 << 10
NEVER = 0


def name_of(number, size):
    return b"%d:%d" % (number, size)


def size_of(name):
    return int(name.split(b":")[1])


def value_of(name):
    """A value begins with its name, and does not compress."""
    number, size = map(int, name.split(b":"))
    start = number * 40_503 % (POOL_BYTES - size)
    return name + b"=" + pool("random")[start:start + size - len(name) - 1]


def batches(names, most=200):
    """Splits the names so that the values of one batch make a small reply."""
    batch, size = [], 0
    for name in names:
        batch.append(name)
        size += size_of(name)
        if size >= READ_BYTES or len(batch) == most:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch


def now_ms():
    return int(time.time() * 1000)


class Ledger:
    """`ask` sends a pipeline and returns its replies."""

    def __init__(self, ask):
        self.ask = ask
        self.keys = {}  # For each name, the time at which the key expires.
        self.jobs = collections.deque()
        self.verified = 0

    def acknowledge(self, command):
        if command[0] == b"RPUSH":
            self.jobs.append(command[2].split(b"=", 1)[0])
        else:
            self.keys[command[1]] = int(command[4]) if len(command) > 3 else NEVER

    def resolve(self, unanswered):
        """After a kill, each write that got no reply may or may not have been made."""
        pushed = self.ask([(b"LRANGE", QUEUE, b"%d" % len(self.jobs), b"-1")])[0]
        for command in unanswered:
            if (command[2] in pushed if command[0] == b"RPUSH"
                    else self.ask([(b"EXISTS", command[1])]) == [1]):
                self.acknowledge(command)

    def verify(self):
        self._verify_keys()
        self._verify_jobs()

    def _verify_keys(self):
        for names in batches(self.keys):
            before = now_ms()
            values, = self.ask([(b"MGET", *names)])
            expect("MGET was answered %.200r" % values, isinstance(values, list))
            after = now_ms()
            for name, value in zip(names, values):
                expiry = self.keys[name]
                if value is None:
                    expect("the key %s is lost" % name, NEVER != expiry <= after)
                elif value != value_of(name) or NEVER != expiry < before:
                    expect("the key %s has a wrong value, or should have expired" % name, False)
            self.verified += len(names)

    def _verify_jobs(self):
        length, = self.ask([(b"LLEN", QUEUE)])
        expect("the queue has %s jobs instead of %d" % (length, len(self.jobs)),
               length == len(self.jobs))
        first = 0
        for names in batches(self.jobs):
            jobs, = self.ask([(b"LRANGE", QUEUE, b"%d" % first, b"%d" % (first + len(names) - 1))])
            expect("the jobs from %d on differ" % first, jobs == list(map(value_of, names)))
            first += len(names)
        self.verified += first

    def count_matches(self):
        """Whether the server has removed all deleted and expired keys, although none is read."""
        now = now_ms()
        self.keys = {name: expiry for name, expiry in self.keys.items()
                     if expiry == NEVER or expiry > now}
        return self.ask([(b"DBSIZE",)]) == [len(self.keys) + bool(self.jobs)]
