#!/usr/bin/env python3
"""A store with little memory gives the same replies as one without a limit.

The data is several times larger than the memory, so generations of the spill log fill up and are
flushed by themselves, and commands find rows in the log and in tables. The keys are strings, small
hashes, a wide hash, a list, and a sorted set whose long members have equal scores. The texture of
the values changes from time to time, which makes the tier train new dictionaries.

Between the pipelines the small store takes snapshots, is killed, and idles. Each era ends with a
comparison of all data, then FLUSHALL and a snapshot, after which no dictionary may contain the
marker of that era's values.

  cold_commands_test.py --commands 1000000 --eras 4 --idle-seconds 5    the campaign
  cold_commands_test.py --self-test            one store gets a change that the other does not get
"""

import argparse
import collections
import random
import sys
import time

from harness.checks import PATIENCE_S
from harness.resp import encode, parse
from harness.seeds import default_seed
from harness.server_process import ServerProcess, add_server_argument, logged, server_under_test
from textures import TEXTURES, dictionaries_with, pool

FLAGS = logged("no", ["--enable-debug-command", "yes"])
PIPELINE = 200
FAR_MS = 4_000_000_000_000
STRINGS, SMALL_HASHES, ITEMS = 30_000, 3000, 4000
COUNTERS = ("cold_reads", "cold_spill_log_flushes")


class Mismatch(Exception):
    """The store under test has broken a promise."""


class Commands:
    """Draws commands whose replies do not depend on the time or on the order of a hash table."""

    def __init__(self, rng, marker):
        self.rng, self.marker = rng, marker
        self.pool = pool("json", marker)
        self.recent = collections.deque([0], maxlen=3000)
        kinds = {self.blind_write: 30, self.string: 35, self.small_hash: 15, self.collection: 20}
        self.kinds, self.weights = list(kinds), list(kinds.values())

    def change_texture(self):
        self.pool = pool(self.rng.choice(TEXTURES), self.marker)

    def value(self, sizes=(8, 32, 100, 256, 256, 700)):
        start = self.rng.getrandbits(20)
        return self.pool[start:start + self.rng.choice(sizes)]

    def key(self):
        """A key that was used some time ago is likely to be in the spill log."""
        if self.rng.random() < 0.3:
            return b"string:%d" % self.rng.choice(self.recent)
        self.recent.append(self.rng.randrange(STRINGS))
        return b"string:%d" % self.recent[-1]

    def member(self, number):
        """Members differ only behind a long common prefix, or only in their first bytes."""
        filler = pool("words", self.marker)[:(40, 300, 300, 1500)[number % 4]]
        return filler + b"%d" % number if number % 3 else b"%d" % number + filler

    def fill(self):
        for first in range(0, STRINGS, 100):
            yield [b"MSET", *(word for number in range(first, first + 100)
                              for word in (b"string:%d" % number, self.value()))]
        for first in range(0, ITEMS, 100):
            numbers = range(first, first + 100)
            yield [b"HSET", b"wide", *(word for at in numbers for word in (at, self.value()))]
            yield [b"RPUSH", b"list", *(self.value() for _ in numbers)]
            yield [b"ZADD", b"zset",
                   *(word for at in numbers for word in (at % 5, self.member(at)))]

    def draw(self, count):
        return [kind() for kind in self.rng.choices(self.kinds, self.weights, k=count)]

    def blind_write(self):
        if self.rng.random() < 0.002:
            return b"SET", self.key(), self.value((5000, 70_000))
        expiry = (b"PXAT", FAR_MS + self.rng.getrandbits(20)) if self.rng.random() < 0.2 else ()
        return b"SET", self.key(), self.value(), *expiry

    def string(self):
        name = self.rng.choice((b"GET", b"GET", b"GET", b"GET", b"DEL", b"EXISTS", b"STRLEN",
                                b"PEXPIRETIME", b"PERSIST", b"APPEND", b"SETNX", b"RENAME",
                                b"MGET"))
        if name in (b"APPEND", b"SETNX"):
            return name, self.key(), self.value()
        if name in (b"RENAME", b"MGET"):
            return name, self.key(), self.key()
        return name, self.key()

    def small_hash(self):
        key, field = b"hash:%d" % self.rng.randrange(SMALL_HASHES), self.rng.randrange(10)
        name = self.rng.choice((b"HSET", b"HSET", b"HSET", b"HGET", b"HGET", b"HDEL"))
        return (name, key, field, self.value()) if name == b"HSET" else (name, key, field)

    def collection(self):
        at, score, value = self.rng.randrange(ITEMS), self.rng.randrange(5), self.value()
        member = self.member(at)
        return self.rng.choice((
            (b"HSET", b"wide", at, value), (b"HSET", b"wide", at, value), (b"HGET", b"wide", at),
            (b"HDEL", b"wide", at), (b"RPUSH", b"list", value), (b"LPOP", b"list"),
            (b"LINDEX", b"list", at), (b"ZADD", b"zset", score, member),
            (b"ZADD", b"zset", score, member), (b"ZREM", b"zset", member),
            (b"ZRANK", b"zset", member), (b"ZSCORE", b"zset", member),
            (b"ZRANGE", b"zset", at, at + 2, b"WITHSCORES"),
            (b"ZRANGE", b"zset", score, b"+inf", b"BYSCORE", b"LIMIT", 0, 2)))


class Pair:
    """The store under test and the reference."""

    def __init__(self, small, reference):
        self.small = small
        self.client = small.connect(timeout_s=PATIENCE_S)
        self.reference = reference.connect(timeout_s=PATIENCE_S)
        self.counts = collections.Counter()

    def compare(self, commands):
        request = b"".join(encode(*command) for command in commands)
        self.client.send(request)
        self.reference.send(request)
        for command in commands:
            found, wanted = self.client.read_reply(), self.reference.read_reply()
            if found != wanted:
                raise Mismatch("%.200r was answered %.200r instead of %.200r"
                               % (command, found, wanted))
            if found.startswith(b"-") and b"no such key" not in found:
                raise Mismatch("both stores refused %.200r: %s" % (command, parse(found)))

    def compare_everything(self):
        self.compare([(b"DBSIZE",), (b"DEBUG", b"DIGEST")])
        listed, cursor = set(), b"0"
        while True:
            cursor, keys = self.client.must("SCAN", cursor, "COUNT", 5000)
            listed.update(keys)
            if cursor == b"0":
                break
        if wrong := listed ^ set(self.reference.must("KEYS", "*")):
            raise Mismatch("SCAN is wrong about %d keys, such as %r" % (len(wrong), min(wrong)))

    def save(self):
        """Takes a snapshot that begins after this call."""
        deadline = time.monotonic() + PATIENCE_S
        while (reply := self.client.command("SAVE")) != "OK":
            if "in progress" not in reply or time.monotonic() > deadline:
                raise Mismatch("SAVE was answered %s" % reply)
            time.sleep(0.01)

    def add_counters(self):
        info = self.client.info("everything")
        self.counts.update({name: int(info.get(name, 0)) for name in COUNTERS})

    def kill(self):
        self.add_counters()
        self.small.kill()
        self.client.close()
        self.client = self.small.start().connect(timeout_s=PATIENCE_S)
        self.counts["kills"] += 1
        self.compare([(b"DBSIZE",)])


def await_dictionary(pair, commands):
    """Without this, the check after FLUSHALL could pass because there never was a dictionary."""
    for _ in range(20):
        pair.save()
        if dictionaries_with(commands.marker, pair.small.folder):
            return
        for _ in range(20):
            pair.compare([commands.blind_write() for _ in range(PIPELINE)])
    raise Mismatch("no dictionary was trained on the values")


def disturb(pair, commands, options):
    """The shares are chosen so that a generation usually fills up between two snapshots."""
    chance = commands.rng.random()
    if chance < 0.01:
        pair.client.command("BGSAVE")
    elif chance < 0.015:
        pair.kill()
    elif chance < 0.03:
        commands.change_texture()
    elif chance < 0.06:
        pair.compare([(b"DBSIZE",)])
    elif chance < 0.061 and options.idle_seconds:
        time.sleep(options.idle_seconds)
        pair.counts["pauses"] += 1


def run_era(pair, commands, options):
    for command in commands.fill():
        pair.compare([command])
    if not options.self_test:
        await_dictionary(pair, commands)
    for _ in range(0, options.commands // options.eras, PIPELINE):
        pair.compare(commands.draw(PIPELINE))
        pair.counts["commands"] += PIPELINE
        disturb(pair, commands, options)
    if options.self_test:
        pair.client.must("ZADD", "zset", 0, "planted")
    time.sleep(options.idle_seconds)
    pair.compare_everything()
    pair.compare([(b"FLUSHALL",)])
    pair.save()
    if left := dictionaries_with(commands.marker, pair.small.folder):
        raise Mismatch("after FLUSHALL and a snapshot, user data remains in %s" % left)


def run(options):
    binary, rng = server_under_test(options), random.Random(options.seed)
    limit = ["--maxmemory", options.maxmemory]
    with ServerProcess(binary, FLAGS + limit, ready_timeout_s=PATIENCE_S) as small, \
            ServerProcess(binary, FLAGS + ["--appendonly", "no", "--maxmemory", 0]) as reference:
        pair = Pair(small, reference)
        try:
            for era in range(options.eras):
                run_era(pair, Commands(rng, b"Qz%dmark" % era), options)
        except Mismatch as mismatch:
            return "%s\nThe server's last output was:\n%s" % (mismatch, small.output(1000))
        pair.add_counters()
    print(", ".join("%s: %d" % item for item in sorted(pair.counts.items())))
    return next(("%s stayed at 0" % name for name in COUNTERS if not pair.counts[name]), None)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--commands", type=int, default=20_000, help="in all eras together")
    parser.add_argument("--eras", type=int, default=1)
    parser.add_argument("--maxmemory", default="4mb")
    parser.add_argument("--idle-seconds", type=float, default=0,
                        help="length of the pauses in which the idle work runs (default: none)")
    parser.add_argument("--seed", type=int, default=default_seed())
    parser.add_argument("--self-test", action="store_true")
    options = parser.parse_args()
    print("seed %d" % options.seed, flush=True)
    if options.self_test:
        options.commands = 0
        noticed = "DIGEST" in (run(options) or "")
        print("self-test passed" if noticed else "SELF-TEST FAILED: the change went unnoticed")
        return 0 if noticed else 1
    problem = run(options)
    print("PROBLEM: " + problem if problem else "no problems")
    return 1 if problem else 0


if __name__ == "__main__":
    sys.exit(main())
