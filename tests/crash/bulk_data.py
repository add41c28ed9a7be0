"""Gigabytes of every data type, as batches of encoded requests with the replies that they must get.

Each item follows from its number, so nothing has to be remembered. The items do not compress, and
are encoded with one format operation each, so that the test is faster than the store.
"""

import random

from harness.checks import expect
from harness.resp import RECEIVE_BYTES, encode

MB = 1 << 20
ITEM_BYTES, DIGITS = 1000, 10
BATCH_BYTES = MB // 2
POOL = random.Random(1).randbytes(4 * MB)


def noise(number, size):
    start = number * 40_503 % (len(POOL) - size)
    return POOL[start:start + size]


def item(number):
    return b"%010d%b" % (number, noise(number, ITEM_BYTES - DIGITS))


def bulk(value):
    return b"$%d\r\n%b\r\n" % (len(value), value)


def bulk_item(number):
    return b"$1000\r\n%010d%b\r\n" % (number, noise(number, ITEM_BYTES - DIGITS))


def variadic(words, count, arguments):
    """Encodes a command that ends in `count` arguments that are encoded already."""
    return b"*%d\r\n%b%b" % (len(words) + count, b"".join(map(bulk, words)), b"".join(arguments))


def take(client, size):
    """Returns the next bytes of the replies."""
    del client.buffer[:client.position]
    client.position = size
    while len(client.buffer) < size:
        client.buffer += (chunk := client.socket.recv(RECEIVE_BYTES))
        expect("the connection stays open", chunk)
    return bytes(client.buffer[:size])


def expect_bytes(what, client, expected):
    """An error reply is shorter than the expected one, so the first byte is checked alone."""
    if (kind := take(client, 1)) != expected[:1]:
        expect("%s, but the reply is %.200r" % (what, kind + client.buffer[1:200]), False)
    expect(what, take(client, len(expected) - 1) == expected[1:])


class Data:
    """`count` numbered items of one type. A subclass says how they are written and read."""

    key = b""
    item_bytes = ITEM_BYTES
    size_command = None  # It counts the items if they are all in `key`. Otherwise each is a key.

    def __init__(self, total_bytes):
        self.count = max(1, total_bytes // self.item_bytes)
        self.keys = 1 if self.size_command else self.count
        self.size = self.count

    def batches(self):
        step = max(1, BATCH_BYTES // self.item_bytes)
        return [range(first, min(first + step, self.count)) for first in range(0, self.count, step)]

    def name(self, number):
        return b"%b:%d" % (self.key, number)

    def writes(self, numbers):
        """Returns a list of encoded commands."""
        raise NotImplementedError

    def reads(self, numbers):
        """Returns the encoded commands, and the bytes of their replies."""
        raise NotImplementedError

    def fill(self, client):
        for numbers in self.batches():
            requests = self.writes(numbers)
            client.send(b"".join(requests))
            for _ in requests:
                reply = client.read_reply()
                expect("%r takes a write, but got %.200r" % (self.key, reply), reply[:1] != b"-")

    def check_size(self, client):
        if self.size_command:
            size = client.must(self.size_command, self.key)
            expect("%r has the size %d, not %s" % (self.key, self.size, size), size == self.size)

    def check(self, client, every):
        """Compares one batch in `every`, and the last one."""
        self.check_size(client)
        batches = self.batches()
        for numbers in batches[::every] + batches[-1:]:
            requests, replies = self.reads(numbers)
            client.send(requests)
            expect_bytes("%r has the items of %s" % (self.key, numbers), client, replies)


class Strings(Data):
    key, item_bytes = b"string", 4000

    def writes(self, numbers):
        return [encode(b"SET", self.name(n), noise(n, self.item_bytes)) for n in numbers]

    def reads(self, numbers):
        return (b"".join(encode(b"GET", self.name(n)) for n in numbers),
                b"".join(bulk(noise(n, self.item_bytes)) for n in numbers))


class LongStrings(Strings):
    key, item_bytes = b"long", 2 * MB


class GiantString(Data):
    key, item_bytes, size_command = b"giant", BATCH_BYTES, b"STRLEN"

    def __init__(self, total_bytes):
        super().__init__(min(total_bytes, 500 * MB))  # This is within proto-max-bulk-len.
        self.size = self.count * self.item_bytes

    def writes(self, numbers):
        return [encode(b"APPEND", self.key, noise(n, self.item_bytes)) for n in numbers]

    def reads(self, numbers):
        start = numbers[0] * self.item_bytes
        return (encode(b"GETRANGE", self.key, start, start + self.item_bytes - 1),
                bulk(noise(numbers[0], self.item_bytes)))

    def read_whole(self, client):
        what = "GET gives the whole string"
        client.send(encode(b"GET", self.key))
        expect_bytes(what, client, b"$%d\r\n" % self.size)
        for number in range(self.count):
            expect_bytes(what, client, noise(number, self.item_bytes))
        expect_bytes(what, client, b"\r\n")


class PagedString(GiantString):
    """It is spilled while it grows, so that the server keeps it in pages."""

    def writes(self, numbers):
        spill = [encode(b"DEBUG", b"SPILL")] if numbers[0] % 16 == 15 else []
        return super().writes(numbers) + spill


class Collection(Data):
    """In the reply to `whole`, each item is one `record` of `width` elements."""

    whole = ()
    width = 1
    is_ordered = True
    record = staticmethod(bulk_item)

    def array(self, numbers):
        return b"*%d\r\n%b" % (len(numbers), b"".join(map(self.record, numbers)))

    def read_whole(self, client):
        """Reads the collection with one command, and compares the reply as it arrives."""
        what = "%s gives every item once" % self.whole[0]
        client.send(encode(*self.whole))
        expect_bytes(what, client, b"*%d\r\n" % (self.count * self.width))
        seen = bytearray(self.count)
        for numbers in self.batches():
            if self.is_ordered:
                expect_bytes(what, client, b"".join(map(self.record, numbers)))
                continue
            first = self.record(0)
            received = take(client, len(first) * len(numbers))
            found = [int(received[at:at + DIGITS])
                     for at in range(first.index(b"\n") + 1, len(received), len(first))]
            expect(what, received == b"".join(map(self.record, found)))
            for number in found:
                seen[number] = 1
        expect(what, self.is_ordered or all(seen))


class List(Collection):
    key, size_command, whole = b"list", b"LLEN", ("LRANGE", "list", 0, -1)

    def writes(self, numbers):
        return [variadic((b"RPUSH", self.key), len(numbers), map(bulk_item, numbers))]

    def reads(self, numbers):
        return encode(b"LRANGE", self.key, numbers[0], numbers[-1]), self.array(numbers)


class Hash(Collection):
    key, size_command, whole = b"hash", b"HLEN", ("HGETALL", "hash")
    width, is_ordered = 2, False

    @staticmethod
    def record(number):
        return b"$10\r\n%010d\r\n%b" % (number, bulk_item(number))

    def writes(self, numbers):
        return [variadic((b"HSET", self.key), 2 * len(numbers), map(self.record, numbers))]

    def reads(self, numbers):
        return (encode(b"HMGET", self.key, *(b"%010d" % n for n in numbers)),
                b"*%d\r\n%b" % (len(numbers), b"".join(map(bulk_item, numbers))))


class Set(Collection):
    key, size_command, whole, is_ordered = b"set", b"SCARD", ("SMEMBERS", "set"), False

    def writes(self, numbers):
        return [variadic((b"SADD", self.key), len(numbers), map(bulk_item, numbers))]

    def reads(self, numbers):
        return (variadic((b"SMISMEMBER", self.key), len(numbers), map(bulk_item, numbers)),
                b"*%d\r\n" % len(numbers) + b":1\r\n" * len(numbers))


class SortedSet(Collection):
    key, size_command, whole = b"zset", b"ZCARD", ("ZRANGE", "zset", 0, -1)

    def writes(self, numbers):
        return [variadic((b"ZADD", self.key), 2 * len(numbers),
                         (bulk(b"%d" % n) + bulk_item(n) for n in numbers))]

    def reads(self, numbers):
        return encode(b"ZRANGE", self.key, numbers[0], numbers[-1]), self.array(numbers)


class Stream(Collection):
    key, size_command, whole = b"stream", b"XLEN", ("XRANGE", "stream", "-", "+")

    @staticmethod
    def record(number):
        return b"*2\r\n%b*2\r\n$1\r\nf\r\n%b" % (bulk(b"%d-1" % number), bulk_item(number))

    def writes(self, numbers):
        return [b"*5\r\n$4\r\nXADD\r\n$6\r\nstream\r\n%b$1\r\nf\r\n%b"
                % (bulk(b"%d-1" % n), bulk_item(n)) for n in numbers]

    def reads(self, numbers):
        return encode(b"XRANGE", self.key, numbers[0], numbers[-1]), self.array(numbers)


class Document(Data):
    """The document is one array of strings."""

    key, size_command = b"json", b"JSON.ARRLEN"

    @staticmethod
    def text(number):
        return b'"%b"' % noise(number, ITEM_BYTES // 2).hex().encode()

    def writes(self, numbers):
        return [encode(b"JSON.SET", self.key, b"$", b"[]", b"NX"),
                encode(b"JSON.ARRAPPEND", self.key, b"$", *map(self.text, numbers))]

    def reads(self, numbers):
        return (encode(b"JSON.GET", self.key, b"$[%d:%d]" % (numbers.start, numbers.stop)),
                bulk(b"[%b]" % b",".join(map(self.text, numbers))))


class Filters(Data):
    """Each Bloom filter takes 1 MB, and has enough items to touch all its pages."""

    key, item_bytes = b"bloom", MB
    MEMBERS = 500

    def members(self, number):
        return range(number, number + self.MEMBERS)

    def writes(self, numbers):
        return [encode(b"BF.INSERT", self.name(n), b"CAPACITY", 530_000, b"ERROR", 0.001, b"ITEMS",
                       *self.members(n)) for n in numbers]

    def reads(self, numbers):
        return (b"".join(encode(b"BF.MEXISTS", self.name(n), *self.members(n)) for n in numbers),
                (b"*%d\r\n" % self.MEMBERS + b":1\r\n" * self.MEMBERS) * len(numbers))


def every_type(total_bytes):
    """The list and the hash take a quarter each, and the other types share the rest."""
    others = (Strings, LongStrings, PagedString, Set, SortedSet, Stream, Document, Filters)
    return [*(kind(total_bytes // 2 // len(others)) for kind in others),
            List(total_bytes // 4), Hash(total_bytes // 4)]
