"""The commands with which tools/packaging/train.py trains the compiler.

The load imitates several applications that share a store: a cache, sessions, counters, job queues,
leaderboards, tags and event streams. It is not the load of any benchmark. Names and values differ
in length, some keys are much more popular than others, and many lookups miss. The same seed always
gives the same commands, and none of them may return an error.
"""

import random
from collections.abc import Callable, Iterator

Command = tuple[str | int | float, ...]

WORDS = ("id name email status created price items total country open paid shipped true false "
         "order customer street the a of and to in for with").split()
LIMITER = ("local n = redis.call('INCR', KEYS[1]) "
           "if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n")
KEYS = 40_000
COLLECTIONS = 2_000
# The trees of the large collections have three levels at this size.
LARGE_ITEMS = 30_000


def encode(command: Command) -> bytes:
    words = [str(word).encode() for word in command]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


class TrainingLoad:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.text = " ".join(self.random.choices(WORDS, k=50_000))
        self.weights: dict[Callable[[], list[Command]], int] = {
            self.cache: 36, self.counters: 6, self.hashes: 13, self.sets: 7, self.sorted_sets: 9,
            self.lists: 7, self.streams: 4, self.large_collections: 12, self.transaction: 2,
            self.others: 4}

    def fill(self) -> Iterator[Command]:
        """Creates most of the strings, and the large collections."""
        for number in range(0, KEYS * 3 // 4, 10):
            yield ("MSET", *(word for i in range(number, number + 10)
                             for word in (self.name(i), self.value())))
        for number in range(0, LARGE_ITEMS, 50):
            names = [self.name(i) for i in range(number, number + 50)]
            yield ("HSET", "catalog", *(word for name in names for word in (name, self.short())))
            yield ("SADD", "visitors", *names)
            yield ("ZADD", "ranking",
                   *(word for name in names for word in (str(self.score()), name)))
            yield ("RPUSH", "backlog", *names)
        yield ("XGROUP", "CREATE", "events", "workers", "0", "MKSTREAM")

    def pipelines(self, count: int) -> Iterator[list[Command]]:
        """Returns pipelines of different lengths, which have about `count` commands together."""
        while count > 0:
            steps = self.random.choice((1, 1, 1, 1, 2, 5, 20, 70))
            # A client often sends a whole pipeline for one purpose.
            kinds = self.random.choices(list(self.weights), list(self.weights.values()),
                                        k=self.random.choice((1, steps)))
            pipeline = [command for i in range(steps) for command in kinds[i % len(kinds)]()]
            count -= len(pipeline)
            yield pipeline

    def below(self, limit: int) -> int:
        """Returns a random number. Small ones are more likely."""
        return int(limit * self.random.random() ** 2)

    @staticmethod
    def name(number: int) -> str:
        return ("u:%d", "session:%012x", "page:/shop/%d/reviews", "user:%d:profile")[number % 4] % (
            number * 7919)

    def key(self) -> str:
        return self.name(self.below(KEYS))

    def piece(self, length: int) -> str:
        start = self.random.randrange(len(self.text) - length)
        return self.text[start:start + length]

    def short(self) -> str:
        if self.random.random() < 0.2:
            return str(self.below(999))
        return self.piece(4 + self.below(60))

    def value(self) -> str:
        if self.random.random() < 0.002:
            return self.piece(2_000 + self.below(80_000))
        return self.short() if self.random.random() < 0.6 else self.piece(60 + self.below(900))

    def score(self) -> float:
        return self.random.choice((self.below(10**7), round(self.random.random() * 1e4, 2)))

    def choose(self, *options: tuple[int, Command]) -> list[Command]:
        """Picks one of the commands by their weights."""
        return self.random.choices([one for _, one in options], [weight for weight, _ in options])

    def cache(self) -> list[Command]:
        key, value = self.key(), self.value()
        return self.choose(
            (50, ("GET", key)), (22, ("SET", key, value)), (8, ("SET", key, value, "EX", 600)),
            (2, ("SET", key, value, "NX", "PX", 50)), (2, ("SETEX", key, 900, value)),
            (3, ("MGET", key, self.key(), self.key())), (3, ("EXISTS", key)), (3, ("DEL", key)),
            (3, ("EXPIRE", key, 300)), (2, ("TTL", key)), (1, ("GETEX", key, "PERSIST")),
            (1, ("APPEND", key, "more")))

    def counters(self) -> list[Command]:
        key = f"hits:{self.below(COLLECTIONS)}"
        return self.choose((5, ("INCR", key)), (2, ("DECRBY", key, 3)), (2, ("GET", key)),
                           (2, ("EVAL", LIMITER, 1, key, 200)))

    def hashes(self) -> list[Command]:
        key, field = f"cart:{{{self.below(COLLECTIONS)}}}", self.random.choice(WORDS)
        return self.choose(
            (8, ("HGET", key, field)), (6, ("HSET", key, field, self.short())),
            (2, ("HSET", key, field, self.short(), "updated", self.below(10**9))),
            (3, ("HGETALL", key)), (2, ("HMGET", key, field, "updated")),
            (2, ("HINCRBY", key, "version", 1)), (1, ("HDEL", key, field)),
            (1, ("HEXISTS", key, field)), (1, ("EXPIRE", key, 600)))

    def sets(self) -> list[Command]:
        number = self.below(COLLECTIONS)
        key = f"tags:{number}"
        member = self.random.choice(WORDS) if number % 2 else str(self.below(5_000))
        return self.choose(
            (8, ("SADD", key, member)), (6, ("SISMEMBER", key, member)), (2, ("SMEMBERS", key)),
            (2, ("SREM", key, member)), (1, ("SCARD", key)), (1, ("SPOP", key)),
            (1, ("SINTER", key, f"tags:{self.below(COLLECTIONS)}")))

    def sorted_sets(self) -> list[Command]:
        key, member = f"scores:{self.below(COLLECTIONS // 4)}", self.name(self.below(100))
        return self.choose(
            (8, ("ZADD", key, self.score(), member)), (4, ("ZSCORE", key, member)),
            (2, ("ZINCRBY", key, 1.5, member)), (3, ("ZRANGE", key, 0, 9, "REV", "WITHSCORES")),
            (2, ("ZRANK", key, member)), (1, ("ZREM", key, member)), (1, ("ZPOPMIN", key)),
            (1, ("ZCARD", key)), (1, ("ZREMRANGEBYSCORE", key, 0, 100)))

    def lists(self) -> list[Command]:
        key = self.random.choice(("backlog", f"jobs:{self.below(200)}"))
        return self.choose(
            (5, ("LPUSH", key, self.value())), (5, ("RPUSH", key, self.short())),
            (4, ("LPOP", key)), (3, ("RPOP", key)), (2, ("LRANGE", key, 0, 19)), (1, ("LLEN", key)),
            (1, ("LMOVE", key, "running", "RIGHT", "LEFT")), (1, ("LTRIM", "running", 0, 99)),
            (1, ("BLPOP", "backlog", 1)))

    def streams(self) -> list[Command]:
        event = ("XADD", "events", "MAXLEN", "~", 5_000, "*", "kind", self.random.choice(WORDS),
                 "body", self.short())
        return self.choose(
            (8, event), (2, ("XREVRANGE", "events", "+", "-", "COUNT", 5)),
            (1, ("XRANGE", "events", "-", "+", "COUNT", 10)), (1, ("XLEN", "events")),
            (3, ("XREADGROUP", "GROUP", "workers", "one", "COUNT", 2, "STREAMS", "events", ">")))

    def large_collections(self) -> list[Command]:
        name = self.name(self.random.randrange(LARGE_ITEMS * 3 // 2))
        other = self.name(self.random.randrange(LARGE_ITEMS * 3 // 2))
        options: list[list[Command]] = [
            [("HGET", "catalog", name), ("HSET", "catalog", other, self.short())],
            [("HGET", "catalog", name), ("HDEL", "catalog", other)],
            [("SISMEMBER", "visitors", name), ("SADD", "visitors", other)],
            [("ZSCORE", "ranking", name), ("ZADD", "ranking", self.score(), other)],
            [("ZRANGE", "ranking", self.score(), "+inf", "BYSCORE", "LIMIT", 0, 10)]]
        return self.random.choice(options)

    def transaction(self) -> list[Command]:
        return [("MULTI",), *self.hashes(), *self.counters(), *self.sorted_sets(), ("EXEC",)]

    def others(self) -> list[Command]:
        number = self.below(100)
        return self.choose(
            (2, ("PING",)), (3, ("PUBLISH", "news", self.short())), (1, ("TYPE", self.key())),
            (2, ("SETBIT", f"seen:{number}", self.below(20_000), 1)),
            (1, ("BITCOUNT", f"seen:{number}")), (2, ("PFADD", f"unique:{number}", self.key())),
            (1, ("PFCOUNT", f"unique:{number}")), (1, ("UNLINK", self.key(), self.key())),
            (1, ("HSCAN", "catalog", 0)))
