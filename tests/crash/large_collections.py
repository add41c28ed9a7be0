"""Lists, streams and hashes of numbered values, and writers that keep changing them."""

import collections
import random

from harness.checks import Failed, expect
from ledger import Workload

VALUE_BYTES = 1000
WINDOW = 200  # A command or a pipeline handles this many items.
_POOL = random.Random(3).randbytes(1 << 22)  # Random bytes do not compress on disk.


def value(number):
    start = number * 7919 % (len(_POOL) - VALUE_BYTES)
    return b"%010d" % number + _POOL[start:start + VALUE_BYTES - 10]


def number_of(found):
    """Returns the number of a value, after checking all of its bytes."""
    if not found[:10].isdigit() or found != value(int(found[:10])):
        raise Failed("%.40r is no value of this test" % found)
    return int(found[:10])


def windows(numbers):
    return (numbers[first:first + WINDOW] for first in range(0, len(numbers), WINDOW))


def run_all(client, commands):
    for command, raw in zip(commands, client.pipeline(commands)):
        if raw[:1] == b"-":
            raise Failed("%s is answered %r" % (command[0], raw[:200]))


class Kind:
    """A subclass has the commands for one type. The number of an item is also its field or ID."""

    def fill(self, client, key, numbers):
        for window in windows(numbers):
            run_all(client, self.add(key, window))

    def check(self, client, key, numbers):
        expect("%s has the right items" % key, self.read(client, key) == list(numbers))


class List(Kind):
    def add(self, key, numbers):
        return [["RPUSH", key, *map(value, numbers)]]

    def trim(self, client, key, _removed, kept):
        client.must("LTRIM", key, -len(kept), -1)

    def read(self, client, key):
        return [number_of(found) for ranks in windows(range(client.must("LLEN", key)))
                for found in client.must("LRANGE", key, ranks[0], ranks[-1])]


class Stream(Kind):
    def add(self, key, numbers):
        return [["XADD", key, "%d-1" % number, "job", value(number)] for number in numbers]

    def trim(self, client, key, _removed, kept):
        client.must("XTRIM", key, "MAXLEN", len(kept))

    def read(self, client, key):
        numbers, start = [], b"-"
        while entries := client.must("XRANGE", key, start, "+", "COUNT", WINDOW):
            numbers += [number_of(fields[1]) for _, fields in entries]
            start = b"(" + entries[-1][0]
        return numbers


class Hash(Kind):
    def add(self, key, numbers):
        return [["HSET", key, *(word for number in numbers for word in (number, value(number)))]]

    def trim(self, client, key, removed, _kept):
        for window in windows(removed):
            client.must("HDEL", key, *window)

    def fields(self, client, key):
        found, cursor = {}, None
        while cursor != b"0":
            cursor, flat = client.must("HSCAN", key, cursor or 0, "COUNT", WINDOW)
            found.update(zip(map(int, flat[::2]), map(number_of, flat[1::2])))
        return found

    def read(self, client, key):
        return [number for _, number in sorted(self.fields(client, key).items())]


LIST, STREAM, HASH = List(), Stream(), Hash()


class LargeWorkload(Workload):
    """Changes a large collection, and copies it now and then. A model of the collection and of its
    copy follows the steps when the server is checked."""

    ITEMS = 1600  # Each check reads them all, so this decides what a kill costs.
    STEPS_PER_COPY = 150
    kind = None

    def prepare(self, client):
        self.kind.fill(client, self.key(), range(self.ITEMS))
        client.must("COPY", self.key(), self.key(":copy"))
        self.model, self.modelled_steps = self.first_model(), 0
        self.copy = self.model.copy()

    def first_model(self):
        return collections.deque(range(self.ITEMS))

    def read(self, client, key):
        return collections.deque(self.kind.read(client, key))

    def step_commands(self, step):
        if step % self.STEPS_PER_COPY == 0:
            return [("COPY", self.key(), self.key(":copy"), "REPLACE")]
        return [self.command(step)]

    def found_steps(self, client):
        found = [self.read(client, key) for key in (self.key(), self.key(":copy"))]
        while self.modelled_steps < self.acknowledged or found != [self.model, self.copy]:
            if self.modelled_steps == self.sent:
                return "the collection and its copy match none of the steps %d to %d" % (
                    self.acknowledged, self.sent)
            self.modelled_steps += 1
            if self.modelled_steps % self.STEPS_PER_COPY == 0:
                self.copy = self.model.copy()
            else:
                self.follow(self.modelled_steps)
        return self.modelled_steps


class LongQueue(LargeWorkload):
    kind = LIST
    STEPS_PER_COPY = 151  # An odd number replaces pushes and pops equally often.

    def command(self, step):
        return ("RPUSH", self.key(), value(self.ITEMS + step)) if step % 2 else ("LPOP", self.key())

    def follow(self, step):
        if step % 2:
            self.model.append(self.ITEMS + step)
        else:
            self.model.popleft()


class CappedStream(LargeWorkload):
    kind = STREAM

    def command(self, step):
        number = self.ITEMS + step
        return ("XADD", self.key(), "MAXLEN", self.ITEMS, "%d-1" % number, "job", value(number))

    def follow(self, step):
        self.model.append(self.ITEMS + step)
        self.model.popleft()


class WideHash(LargeWorkload):
    kind = HASH

    def first_model(self):
        return {number: number for number in range(self.ITEMS)}

    def read(self, client, key):
        return HASH.fields(client, key)

    def command(self, step):
        field = step * 7 % self.ITEMS
        if step % 11 == 0:
            return ("HDEL", self.key(), field)
        return ("HSET", self.key(), field, value(self.ITEMS + step))

    def follow(self, step):
        field = step * 7 % self.ITEMS
        if step % 11 == 0:
            self.model.pop(field, None)
        else:
            self.model[field] = self.ITEMS + step
