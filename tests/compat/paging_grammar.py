"""Large values, and random commands whose arguments hit their members and ranges.

The grammars of the differential test draw from a few short words, which a collection of thousands
of items does not contain. Here a command is a template. Each of its words in lower case names a
method of `Arguments`, and the other words stand for themselves.
"""

import collections
import random

# The classes of commands, by the part of a value that they need.
ELEMENT = "element"  # One element, which is found by its name or its rank.
END = "end"  # An end or a short range, behind which the server may read ahead.
MANY = "many"  # Several elements or a longer range.
WHOLE = "whole"  # Much or all of the value. These commands are slow, so they run less often.

# An item has about 110 bytes, so a small value is just large enough to be stored in pieces. The
# tree of a deep one has three levels of nodes.
ITEM_BYTES = 110
SMALL_ITEMS, MEDIUM_ITEMS, DEEP_ITEMS = range(700, 900), range(3000, 5000), range(14_000, 16_000)
PAGE_BYTES, CHUNK_BYTES = 4000, 65536  # These are the units in which a long string is stored.
FAR_MS = 4_000_000_000_000  # No clock or stamp of the test reaches this time.
ENTRIES_PER_MS = 40
_POOL = random.Random(0).randbytes(1 << 15).hex().encode()
_BYTES = random.Random(1).randbytes(1 << 21)

# A command is `stamped` if its result depends on the time or on random numbers.
Template = collections.namedtuple("Template", "cost stamped words")


def item(index):
    """The item with this index. Items sort by their index, and a few are longer than a page."""
    length = 3000 if index % 499 == 0 else 10 + index * 7919 % 180
    return b"%06d:" % index + _POOL[index % 50_000:index % 50_000 + length]


def field(index):
    return b"field:%d" % index


def entry_id(index):
    return b"%d-%d" % (1 + index // ENTRIES_PER_MS, index % ENTRIES_PER_MS)


def place(index):
    return [b"%.3f" % (index * 37 % 1000 / 100), b"%.3f" % (index * 101 % 997 / 100)]


def templates(**classes):
    """Parses templates that are separated by semicolons. A leading @ marks a stamped one."""
    return [Template(cost, text.strip().startswith("@"), text.strip().lstrip("@").split())
            for cost, texts in classes.items() for text in texts.split(";")]


LIST = templates(
    element="LINDEX key rank; LSET key rank member; LLEN key",
    end="""LPUSH key member; RPUSH key member; LPUSHX key member; RPUSHX key members; LPOP key;
        RPOP key; LPOP key few; RPOP key few; LRANGE key ranks; LMOVE key key side side;
        LMPOP 2 absent key side COUNT few; BLPOP absent key 0; BRPOP key 0; LTRIM key edges;
        BLMPOP 0 1 key side""",
    many="""LMOVE key other side side; RPOPLPUSH key other; BLMOVE key other side side 0;
        BRPOPLPUSH key other 0; LPOS key member RANK -1 MAXLEN many""",
    whole="""LPOP key many; RPOP key many;
        LRANGE key long_ranks; LINSERT key BEFORE member member; LPOS key member;
        LINSERT key AFTER member member; LREM key signed member; LPOS key member COUNT 0;
        SORT key ALPHA LIMIT few few; SORT key BY nosort LIMIT many few STORE result""")

HASH = templates(
    element="""HGET key field; HSET key field member; HSETNX key field member; HDEL key field;
        HEXISTS key field; HSTRLEN key field; HLEN key; HINCRBY key counter signed;
        HINCRBYFLOAT key counter 0.5; HMSET key field member""",
    many="""HMGET key fields; HSET key field member field member field member; HDEL key fields;
        HSCAN key cursor COUNT few; @HRANDFIELD key; @HRANDFIELD key signed WITHVALUES;
        HGETDEL key counted_fields""",
    whole="""HSCAN key cursor MATCH *1 COUNT many; @HRANDFIELD key many; HGETALL key; HKEYS key;
        HVALS key""")

# A command on a hash with field TTLs also removes due fields, so its cost has no small bound.
EXPIRING_HASH = [template._replace(cost=MANY) if template.cost == ELEMENT else template
                 for template in HASH] + templates(
    many="""HPEXPIREAT key far counted_fields; HPEXPIREAT key far condition counted_fields;
        @HPEXPIRE key soon counted_fields; @HEXPIRE key few condition counted_fields;
        HPEXPIREAT key 1 counted_fields; HPERSIST key counted_fields; @HTTL key counted_fields;
        @HPTTL key counted_fields; HPEXPIRETIME key counted_fields; HEXPIRETIME key counted_fields;
        HGETEX key PXAT far counted_fields; HGETEX key PERSIST counted_fields;
        @HGETEX key PX soon counted_fields; HSETEX key PXAT far FIELDS 1 field member;
        HSETEX key FXX KEEPTTL FIELDS 2 field member field member;
        @HSETEX key PX soon FIELDS 1 field member""")

SET = templates(
    element="""SADD key member; SREM key member; SISMEMBER key member; SCARD key; @SPOP key;
        @SRANDMEMBER key; SMOVE key other member""",
    many="""SADD key members; SREM key members; SMISMEMBER key members; @SPOP key few;
        @SRANDMEMBER key signed; SSCAN key cursor COUNT few""",
    whole="""@SPOP key many; @SRANDMEMBER key many; SMEMBERS key; SINTER key other; SDIFF key other;
        SINTERCARD 2 key other LIMIT many;
        SINTERSTORE result key other; SUNIONSTORE key key other; SDIFFSTORE result key other;
        SORT_RO key ALPHA DESC LIMIT 0 few""")

_ANY_SORTED_SET = templates(
    element="""ZSCORE key member; ZRANK key member; ZREVRANK key member; ZREM key member;
        ZCARD key; @ZRANDMEMBER key""",
    end="""ZRANGE key ranks WITHSCORES; ZREVRANGE key ranks; ZPOPMIN key; ZPOPMAX key;
        BZPOPMIN key 0""",
    many="""ZMSCORE key members; ZREM key members; ZPOPMIN key few; ZREMRANGEBYRANK key ranks;
        ZMPOP 2 absent key MIN COUNT few; BZMPOP 0 1 key MAX COUNT few; ZSCAN key cursor COUNT few;
        @ZRANDMEMBER key signed WITHSCORES""",
    whole="ZPOPMAX key many; ZRANGE key long_ranks REV; ZRANGESTORE result key long_ranks")

SORTED_SET = _ANY_SORTED_SET + templates(
    element="""ZADD key score member; ZADD key GT CH score member; ZADD key XX INCR signed member;
        ZINCRBY key signed member; ZCOUNT key scores""",
    end="ZRANGEBYSCORE key scores; ZREVRANGEBYSCORE key score -inf LIMIT few few",
    many="""ZADD key score member score member score member; ZREMRANGEBYSCORE key scores;
        ZRANGE key score +inf BYSCORE LIMIT many few; ZRANGESTORE result key scores BYSCORE""",
    whole="""ZUNIONSTORE key 2 key other AGGREGATE MIN; ZINTERSTORE result 2 key other WEIGHTS 1 2;
        ZDIFFSTORE result 2 key other; ZINTERCARD 2 key other; ZDIFF 2 key other""")

EQUAL_SCORES = _ANY_SORTED_SET + templates(
    element="ZADD key 0 member; ZLEXCOUNT key names",
    end="ZRANGEBYLEX key names; ZREVRANGEBYLEX key name - LIMIT few few",
    many="ZREMRANGEBYLEX key names; ZRANGE key name + BYLEX LIMIT many few")

GEO = templates(
    element="GEOADD key place member; GEOPOS key member; GEOHASH key member",
    many="""GEODIST key member member; GEOSEARCH key FROMLONLAT place BYRADIUS few km ASC;
        GEORADIUSBYMEMBER key stored_member 30 km ASC""",
    whole="""GEORADIUS key place 50 km WITHDIST COUNT few;
        GEOSEARCHSTORE result key FROMLONLAT place BYBOX many many km""")

STREAM = templates(
    element="XLEN key; XDEL key id; XACK key group pending",
    end="""XADD key new_id f member; XADD key MAXLEN most new_id f member;
        XRANGE key id + COUNT few; XREVRANGE key id - COUNT few; XREAD COUNT few STREAMS key id;
        XTRIM key MAXLEN most; XTRIM key MAXLEN ~ most; XTRIM key MINID early_id""",
    many="""XREADGROUP GROUP group consumer COUNT few STREAMS key >;
        XREADGROUP GROUP group consumer COUNT few NOACK STREAMS key >; XDEL key id id pending;
        XREADGROUP GROUP group consumer COUNT few STREAMS key id; XPENDING key group;
        XACK key group pending pending id; XCLAIM key group consumer 0 pending pending;
        XCLAIM key group consumer 0 id FORCE JUSTID; XINFO GROUPS key; XINFO STREAM key;
        XAUTOCLAIM key group consumer 0 pending COUNT few; XGROUP SETID key group id;
        XGROUP CREATECONSUMER key group consumer; XGROUP DELCONSUMER key group consumer;
        XGROUP CREATE key extra id; XGROUP DESTROY key extra; XSETID key new_id;
        XREAD COUNT few STREAMS key other id id; XREAD STREAMS key +;
        XDELEX key DELREF IDS 2 id pending; XACKDEL key group ACKED IDS 2 pending pending;
        XNACK key group FAIL IDS 2 pending id FORCE; XTRIM key DELREF MAXLEN most""",
    whole="""XRANGE key id + COUNT many; XREADGROUP GROUP extra c COUNT many STREAMS key >;
        XREADGROUP GROUP group consumer COUNT many NOACK STREAMS key >""")

# The replies show when entries were delivered, so every command on such a stream is stamped.
TIMED_STREAM = [template._replace(stamped=True) for template in STREAM + templates(
    many="""XPENDING key group id + few; XPENDING key group IDLE soon - + few consumer;
        XINFO CONSUMERS key group; XINFO STREAM key FULL COUNT few;
        XCLAIM key group consumer soon pending; XAUTOCLAIM key group consumer soon 0 COUNT few""",
    whole="""XREADGROUP GROUP group consumer CLAIM soon COUNT few STREAMS key >;
        XTRIM key ACKED MINID early_id""")]

STRING = templates(
    element="""SETBIT key bit_offset bit; GETBIT key bit_offset; STRLEN key; APPEND key text;
        SETRANGE key offset text; GETRANGE key byte_range; BITCOUNT key byte_range;
        BITCOUNT key bit_range BIT; BITPOS key bit byte_range; BITPOS key bit bit_range BIT;
        BITFIELD key SET width bit_offset amount; BITFIELD_RO key GET width bit_offset;
        BITFIELD key OVERFLOW overflow INCRBY width bit_offset amount""",
    many="""SETRANGE key offset long_text; APPEND key long_text; GETRANGE key long_byte_range;
        BITCOUNT key long_byte_range; BITPOS key bit long_byte_range; BITPOS key bit offset;
        BITPOS key bit; BITFIELD_RO key GET width bit_offset GET width bit_offset;
        BITFIELD key GET width bit_offset SET width bit_offset amount INCRBY u8 slot amount;
        SET small text; SETNX key text; LCS small other_small LEN; INCR number;
        PFADD sketch member; PFCOUNT sketch; APPEND result long_text; DEL result""",
    whole="""GET key; MGET key small other; SET key long_value; SET key long_value KEEPTTL GET;
        SET key text; GETSET key long_value; GETDEL key; GETEX key PXAT far; GETEX key PERSIST;
        MSET key long_value small text; INCR key; INCRBYFLOAT key 0.5; BITCOUNT key;
        GETRANGE key 0 -1; BITOP operation result key other; BITOP operation key key small;
        BITOP NOT key key; SETRANGE key far_offset text; SETRANGE key offset long_value;
        APPEND key long_value; SETRANGE result offset text; SETBIT result bit_offset 1;
        PFADD key member; PFCOUNT key sketch; SETRANGE key 0 sketch_header""")

ANY_TYPE = templates(
    element="""PEXPIREAT key far; @EXPIRE key 9999999; PERSIST key; @PTTL key; TYPE key;
        EXISTS key""",
    many="COPY key result REPLACE; COPY key result DB 2 REPLACE; OBJECT ENCODING key",
    whole="COPY key other REPLACE")


def _in_batches(name, words_of):
    def fill(key, items):
        return [[name, key, *(word for index in range(first, min(first + 500, items))
                              for word in words_of(index))] for first in range(0, items, 500)]
    return fill


_fill_hash = _in_batches("HSET", lambda index: [field(index), item(index)])


def _fill_expiring_hash(key, items):
    return _fill_hash(key, items) + [
        ["HPEXPIREAT", key, FAR_MS + first, "FIELDS", len(range(first, items, 30)),
         *map(field, range(first, items, 30))] for first in range(20)]


def _fill_stream(key, items):
    """Each entry costs a command, so a stream gets a third as many items, of thrice the size."""
    commands = [["XADD", key, entry_id(index), "f", item(index) * 3] for index in range(items // 3)]
    for group in Arguments.GROUPS:
        commands.append(["XGROUP", "CREATE", key, group, 0])
        commands += [["XREADGROUP", "GROUP", group, consumer, "COUNT", items // 20, "STREAMS", key,
                      ">"] for consumer in Arguments.CONSUMERS]
    return commands


def _fill_string(key, items):
    """The string is written whole, or grows by appending, or consists mostly of zeros."""
    value = _BYTES[items:items + items * ITEM_BYTES]
    if items % 3 == 0:
        return [["SET", key, value]]
    if items % 3 == 1:
        return [["APPEND", key, value[at:at + 30_000]] for at in range(0, len(value), 30_000)]
    return [["SETRANGE", key, len(value) - 100, value[:100]]]


# `size_command` returns about `scale` for each item that `fill` was given. `family` names the
# grammar of the differential test that is used on the kind too.
Kind = collections.namedtuple("Kind", "templates fill size_command scale family")
KINDS = {
    "list": Kind(LIST, _in_batches("RPUSH", lambda index: [item(index)]), "LLEN", 1, "list"),
    "hash": Kind(HASH, _fill_hash, "HLEN", 1, "hash"),
    "expiring-hash": Kind(EXPIRING_HASH, _fill_expiring_hash, "HLEN", 1, "hash"),
    "set": Kind(SET, _in_batches("SADD", lambda index: [item(index)]), "SCARD", 1, "set"),
    "zset": Kind(SORTED_SET, _in_batches("ZADD", lambda index: [index // 3, item(index)]),
                 "ZCARD", 1, "sorted_set"),
    "equal-scores": Kind(EQUAL_SCORES, _in_batches("ZADD", lambda index: [0, item(index)]),
                         "ZCARD", 1, "sorted_set"),
    "geo": Kind(GEO, _in_batches("GEOADD", lambda index: [*place(index), item(index)]),
                "ZCARD", 1, "geo"),
    "stream": Kind(STREAM, _fill_stream, "XLEN", 1 / 3, None),
    "timed-stream": Kind(TIMED_STREAM, _fill_stream, "XLEN", 1 / 3, "stream"),
    "string": Kind(STRING, _fill_string, "STRLEN", ITEM_BYTES, "bitmap"),
}


class Arguments:
    """Draws the arguments of commands on one key. `ask` runs a command that changes nothing on the
    reference server, and `new_ids` yields ascending numbers above those of all entries."""

    GROUPS, CONSUMERS = ("mail", "audit"), ("alice", "bob", "carol")
    LITERALS = {"absent", "awaited", "nosort", "km", "f", "c", "extra", "u8"}

    def __init__(self, rng, keys, size, ask, new_ids):
        self.rng, self.keys, self.size, self.ask, self.new_ids = rng, keys, size, ask, new_ids
        self.chosen_group = rng.choice(self.GROUPS)

    def expand(self, words):
        command = []
        for word in words:
            if word[0].islower() and word not in self.LITERALS:
                word = getattr(self, word)()
            command += word if isinstance(word, list) else [word]
        return command

    def key(self):
        return self.keys[0]

    def other(self):
        return self.keys[1]

    def result(self):
        return self.key() + ":result"

    def index(self):
        """About one index in ten belongs to no item."""
        return self.rng.randrange(self.size * 11 // 10)

    def few(self):
        return self.rng.randint(1, 8)

    def many(self):
        return self.rng.randint(20, 150)

    def signed(self):
        return self.rng.randint(-5, 5)

    def side(self):
        return self.rng.choice(("LEFT", "RIGHT"))

    def member(self):
        return item(self.index())

    def members(self):
        """Neighbours can empty a whole page, and scattered members need many pages."""
        first = self.index()
        return self.rng.choice(([item(first + step) for step in range(25)],
                                [self.member() for _ in range(self.few())]))

    def stored_member(self):
        rank = self.rng.randrange(self.size)
        return self.ask("ZRANGE", self.key(), rank, rank)

    def field(self):
        return field(self.index())

    def fields(self):
        return [self.field() for _ in range(self.few())]

    def counted_fields(self):
        fields = self.fields()
        return ["FIELDS", len(fields), *fields]

    def counter(self):
        return b"counter:%d" % self.rng.randrange(50)

    def condition(self):
        return self.rng.choice(("NX", "XX", "GT", "LT"))

    def far(self):
        return FAR_MS + self.rng.randrange(30)

    def soon(self):
        return self.rng.choice((1, 50, 2000, 60_000))

    def cursor(self):
        return self.rng.choice((0, self.rng.getrandbits(64)))

    def rank(self):
        return self.rng.randrange(-self.size, self.size)

    def ranks(self):
        first = self.rng.randrange(self.size)
        return [first, first + self.rng.randrange(20)]

    def long_ranks(self):
        return sorted(self.rng.randrange(self.size) for _ in range(2))

    def edges(self):
        return [self.rng.randrange(40), -1 - self.rng.randrange(40)]

    def score(self):
        return self.index() // 3

    def scores(self):
        least = self.score()
        return [self.rng.choice(("%d", "(%d")) % least, least + self.few()]

    def name(self):
        return b"[" + self.member()

    def names(self):
        first = self.index()
        return [b"(" + item(first), b"[" + item(first + self.rng.randrange(25))]

    def place(self):
        return place(self.index())

    def group(self):
        return self.chosen_group

    def consumer(self):
        return self.rng.choice(self.CONSUMERS)

    def most(self):
        return self.size - self.rng.choice((0, 1, 5, 60))

    def new_id(self):
        return entry_id(next(self.new_ids))

    def id(self):
        entries = self.ask("XRANGE", self.key(), entry_id(self.index()), "+", "COUNT", 1)
        return entries[0][0] if entries else "0-1"

    def early_id(self):
        return self.ask("XRANGE", self.key(), "-", "+", "COUNT", self.rng.randint(1, 40))[-1][0]

    def pending(self):
        entries = self.ask("XPENDING", self.key(), self.group(),
                           entry_id(self.rng.randrange(self.size // 2)), "+", 1)
        return entries[0][0] if entries else self.id()


class StringArguments(Arguments):
    """Draws the arguments of commands on a long string, whose length is `size`."""

    def small(self):
        return self.key() + ":small"

    def other_small(self):
        return self.other() + ":small"

    def number(self):
        return self.key() + ":number"

    def sketch(self):
        return self.key() + ":sketch"

    def sketch_header(self):
        """With this beginning, the HyperLogLog commands look further into the string."""
        return b"HYLL\x01" + bytes(10) + b"\x80"

    def offset(self):
        """Most offsets are close to the border of a page or a chunk, or to the end."""
        anywhere = self.rng.randrange(self.size)
        near = self.rng.choice((anywhere, anywhere - anywhere % PAGE_BYTES,
                                anywhere - anywhere % CHUNK_BYTES, self.size))
        if self.rng.random() < 0.02:
            near = self.size - self.size % PAGE_BYTES + PAGE_BYTES
        return max(0, near + self.rng.choice((-1, 0, self.rng.randint(-9, 9))))

    def far_offset(self):
        unit = self.rng.choice((PAGE_BYTES, CHUNK_BYTES))
        return (self.size // unit + self.rng.randint(1, 2)) * unit + self.signed()

    def bit_offset(self):
        return self.offset() * 8 + self.rng.randrange(8)

    def slot(self):
        return "#%d" % self.offset()

    def _range(self, first, length, size):
        """Either end may be counted from the end of the string, and a few ranges are empty."""
        return [at - size if at < size and self.rng.random() < 0.3 else at
                for at in (first, max(0, first + length - 2))]

    def byte_range(self):
        return self._range(self.offset(), self.rng.randrange(30), self.size)

    def bit_range(self):
        return self._range(self.bit_offset(), self.rng.randrange(200), self.size * 8)

    def long_byte_range(self):
        return self._range(self.offset(), self._long_length(), self.size)

    def _long_length(self):
        return self.rng.randint(1, 2) * PAGE_BYTES + self.signed()

    def _bytes(self, length):
        """Runs of zeros and of ones make BITPOS search beyond a page."""
        first = self.rng.randrange(CHUNK_BYTES)
        return self.rng.choice((b"\0", b"\xff", b"", b"")) * length or _BYTES[first:first + length]

    def text(self):
        return self._bytes(self.rng.randrange(20))

    def long_text(self):
        return self._bytes(self._long_length())

    def long_value(self):
        return self._bytes(self.rng.choice((CHUNK_BYTES, 17 * PAGE_BYTES, 2 * CHUNK_BYTES))
                           + self.rng.randint(-1, 1))

    def bit(self):
        return self.rng.randrange(2)

    def width(self):
        return self.rng.choice(("u1", "i5", "u8", "u17", "i32", "u63", "i64"))

    def amount(self):
        return self.signed() << self.rng.randrange(60)

    def overflow(self):
        return self.rng.choice(("WRAP", "SAT", "FAIL"))

    def operation(self):
        return self.rng.choice(("AND", "OR", "XOR"))
