"""Data that fills a disk, and the ways to delete it again.

A backlog consists of numbered items. It keeps its own record of those that the store has accepted,
because there are too many of them to take each write through the model.
"""

import time

from swarm.contents import DATABASES
from swarm.model import ABSENT, NEVER
from textures import POOL_BYTES, pool

KEPT_EVERY = 10  # The workers leave a tenth of the items.


class Backlog:
    """A subclass gives the commands that add and remove items, and the value that they make."""

    name = b""
    item_bytes = (700, 1500, 4000, 30_000)
    batches = (1, 50)  # One command removes this many items.

    def __init__(self, rng, time_factor):
        self.size, self.batch = rng.choice(self.item_bytes), rng.choice(self.batches)
        self.padding = rng.choice((1, 150))  # The deletion of a long name takes more of the log.
        self.items = []
        self.doubtful = []  # A failover has swallowed the replies for these.
        self.time_factor = time_factor

    def __str__(self):
        return "%s (%d bytes each, removed in batches of %d)" % (
            type(self).__name__, self.size, self.batch)

    def value(self, item):
        start = item * 40_503 % (POOL_BYTES - self.size)
        return pool("random")[start:start + self.size]

    def label(self, item):
        return b"%0*d" % (self.padding, item)

    def addition(self, item):
        raise NotImplementedError

    def removal(self, items, left):
        """The command that removes the oldest items, after which `left` remain."""
        raise NotImplementedError

    def contents(self):
        raise NotImplementedError

    def is_open(self):
        """Whether more items may be added."""
        return True

    def drain(self, model):
        """Returns the commands that delete most of the backlog, and forgets those items."""
        count = len(self.items) - len(self.items) // KEPT_EVERY
        gone, self.items = self.items[:count], self.items[count:]
        return [self.removal(gone[first:first + self.batch],
                             len(self.items) + max(0, count - first - self.batch))
                for first in range(0, count, self.batch)]

    def record(self, model):
        model.store((0, self.name), ((self.contents(), NEVER),) if self.items else ABSENT)


class PoppedList(Backlog):
    name = b"list:backlog"

    def addition(self, item):
        return b"RPUSH", self.name, self.value(item)

    def removal(self, items, left):
        return b"LPOP", self.name, b"%d" % len(items)

    def contents(self):
        return tuple(map(self.value, self.items))


class TrimmedList(PoppedList):
    batches = (50, 100_000)

    def removal(self, items, left):
        return b"LTRIM", self.name, b"%d" % len(items), b"-1"


class TrimmedStream(Backlog):
    name, batches = b"stream:backlog", (50, 100_000)

    def addition(self, item):
        return b"XADD", self.name, b"%d-1" % item, b"job", self.value(item)

    def removal(self, items, left):
        return b"XTRIM", self.name, b"MAXLEN", b"%d" % left

    def contents(self):
        return tuple([b"%d-1" % item, [b"job", self.value(item)]] for item in self.items)


class DeletedFields(Backlog):
    name = b"hash:backlog"

    def addition(self, item):
        return b"HSET", self.name, self.label(item), self.value(item)

    def removal(self, items, left):
        return b"HDEL", self.name, *map(self.label, items)

    def contents(self):
        return {self.label(item): self.value(item) for item in self.items}


class PoppedSchedule(Backlog):
    name, item_bytes, batches = b"zset:backlog", (400,), (50,)

    def member(self, item):
        return b"%d:" % item + self.value(item)

    def addition(self, item):
        return b"ZADD", self.name, b"%d" % item, self.member(item)

    def removal(self, items, left):
        return b"ZPOPMIN", self.name, b"%d" % len(items)

    def contents(self):
        return {self.member(item): b"%d" % item for item in self.items}


class DeletedKeys(Backlog):
    """Each item is a string. The commands can be repeated after a failover."""

    item_bytes = (*Backlog.item_bytes, 200_000)

    def key(self, item):
        return b"string:backlog:" + self.label(item)

    def addition(self, item):
        return b"SET", self.key(item), self.value(item)

    def removal(self, items, left):
        return b"UNLINK" if items[0] % 2 else b"DEL", *map(self.key, items)

    def drain(self, model):
        return self.drain_doubtful() + super().drain(model)

    def drain_doubtful(self):
        return [(b"DEL", self.key(item)) for item in self.doubtful]

    def record(self, model):
        for item in self.items:
            model.store((0, self.key(item)), ((self.value(item), NEVER),))


class FlushedKeys(DeletedKeys):
    def drain(self, model):
        self.items = []
        model.flush(DATABASES)
        return [(b"FLUSHALL", b"ASYNC" if self.batch == 1 else b"SYNC")]


class ExpiringKeys(DeletedKeys):
    """Most keys expire at one moment. Nobody reads them, so the server has to find them itself."""

    LIFETIME_S = 4
    deadline = None

    def is_open(self):
        self.deadline = self.deadline or time.time() + self.LIFETIME_S * self.time_factor
        return time.time() < self.deadline

    def addition(self, item):
        expiry = (b"PXAT", b"%d" % (self.deadline * 1000)) if item % KEPT_EVERY else ()
        return *super().addition(item), *expiry

    def drain(self, model):
        time.sleep(max(0, self.deadline + 0.01 - time.time()))
        self.items = [item for item in self.items if item % KEPT_EVERY == 0]
        return self.drain_doubtful()


REPEATABLE = (DeletedKeys, DeletedKeys, FlushedKeys, ExpiringKeys)
ALL = (*REPEATABLE, PoppedList, PoppedList, TrimmedList, TrimmedStream, DeletedFields,
       PoppedSchedule)
