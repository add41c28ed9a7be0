#!/usr/bin/env python3
"""Clients that cache what they read (CLIENT TRACKING), beside others that change it at random.

    python3 tests/compat/tracking_test.py [--seconds N] [--seed N]

Each keeps what it reads and forgets what an `invalidate` push names, in the order in which both
arrive, and nothing else. Whenever all is quiet, what is left in its cache must be what the store
has. Keys are changed by plain commands and transactions, expire, are renamed, flushed, moved to the
cold tier, and read from there.

This command runs a longer campaign:

  tracking_test.py --seconds 600
"""

import random
import sys
import threading
import time

from harness.cases import option, run_campaign
from harness.resp import Client, ReplyError, encode, parse
from harness.server_process import ServerProcess, memory_only

KEYS = [b"{%d}k%d" % (number % 7, number) for number in range(60)]
FLAGS = ["--enable-debug-command", "yes", "--maxmemory-policy", "noeviction"]
WAYS = [[], [b"NOLOOP"], [b"OPTIN"], [b"BCAST"], [b"BCAST", b"PREFIX", b"{1}", b"PREFIX", b"{2}"]]


def change(rng):
    key, other = rng.choice(KEYS), rng.choice(KEYS)
    return rng.choices([
        [b"SET", key, b"%d" % rng.randrange(1 << 30)],
        [b"SET", key, b"%d" % rng.randrange(1 << 30), b"PX", b"%d" % rng.randint(1, 40)],
        [b"INCR", key], [b"APPEND", key, b"7"], [b"DEL", key, other],
        [b"MSET", key, b"1", other, b"2"],
        [b"RENAME", key, other], [b"COPY", key, other, b"REPLACE"], [b"GETDEL", key],
        [b"SETRANGE", key, b"70000", b"x"], [b"FLUSHALL"], [b"DEBUG", b"SPILL"],
    ], [30, 6, 20, 4, 8, 8, 5, 5, 4, 1, 0.2, 0.5])[0]


class Writer(threading.Thread):
    """Changes keys until it is told to stop."""

    def __init__(self, port, seed):
        super().__init__()
        self.rng = random.Random(seed)
        self.client = Client(port)
        self.stop = False

    def run(self):
        while not self.stop:
            commands = [change(self.rng) for _ in range(self.rng.randint(1, 4))]
            if self.rng.random() < 0.3:
                queued = [each for each in commands if each[0] != b"DEBUG"]
                commands = [[b"MULTI"]] + queued + [[b"EXEC"]]
            self.client.pipeline(commands)
        self.client.close()


class Cache(threading.Thread):
    """Reads keys, and keeps what it has read for as long as it is not told otherwise."""

    def __init__(self, port, seed, way):
        super().__init__()
        self.rng = random.Random(seed)
        self.way = way
        self.client = Client(port)
        self.client.must("HELLO", "3")
        self.client.must("CLIENT", "TRACKING", "ON", *way)
        self.kept = {}
        self.told = 0
        self.stop = False
        self.failure = None

    def take(self):
        """The next reply. Pushes before it are followed."""
        while True:
            raw = self.client.read_reply()
            if raw[:1] != b">":
                return parse(raw)
            kind, names = parse(raw)
            if kind != b"invalidate":
                raise AssertionError("unexpected push %r" % raw[:100])
            self.told += 1
            if names is None:
                self.kept.clear()
            for name in names or []:
                self.kept.pop(name, None)

    def keeps(self, key):
        """Whether it would hear of a change."""
        prefixes = self.way[2::2]
        return not prefixes or any(key.startswith(prefix) for prefix in prefixes)

    def keep(self, keys, values):
        for key, value in zip(keys, values):
            if self.keeps(key) and not isinstance(value, ReplyError):
                self.kept[key] = value

    def read(self):
        keys = self.rng.sample(KEYS, self.rng.randint(1, 5))
        opt_in = [[b"CLIENT", b"CACHING", b"YES"]] if self.way == [b"OPTIN"] else []
        if self.rng.random() < 0.2:
            commands = opt_in + [[b"MULTI"]] + [[b"GET", key] for key in keys] + [[b"EXEC"]]
            self.client.send(b"".join(encode(*command) for command in commands))
            replies = [self.take() for _ in commands]
            self.keep(keys, replies[-1])
        elif self.rng.random() < 0.5:
            commands = opt_in + [[b"MGET"] + keys]
            self.client.send(b"".join(encode(*command) for command in commands))
            self.keep(keys, [self.take() for _ in commands][-1])
        else:
            commands = [command for key in keys for command in opt_in + [[b"GET", key]]]
            self.client.send(b"".join(encode(*command) for command in commands))
            for command in commands:
                reply = self.take()
                if command[0] == b"GET":
                    self.keep([command[1]], [reply])

    def run(self):
        try:
            while not self.stop:
                self.read()
        except Exception as error:  # of a thread: told by the main one
            self.failure = error

    def settle(self):
        """All that was told before now has arrived."""
        self.client.send(encode(b"PING"))
        self.take()


def quiet(caches, admin):
    """None, or what a cache has that the store has not, even after the expire cycle was there."""
    deadline = time.monotonic() + 20
    while True:
        time.sleep(0.05)
        differs = difference(caches, admin)
        if differs is None or time.monotonic() > deadline:
            return differs


def difference(caches, admin):
    store = {key: admin.command("GET", key) for key in KEYS}
    for cache in caches:
        cache.settle()
        for key, value in cache.kept.items():
            if store[key] != value:
                return "%s keeps %r = %r, the store has %r" % (cache.way, key, value, store[key])
    return None


def one_round(server, rng, seconds):
    writers = [Writer(server.port, rng.random()) for _ in range(16)]
    caches = [Cache(server.port, rng.random(), way) for way in WAYS]
    for thread in writers + caches:
        thread.start()
    time.sleep(seconds)
    for thread in writers:
        thread.stop = True
    for thread in writers:
        thread.join()
    for thread in caches:
        thread.stop = True
    for thread in caches:
        thread.join()
    failure = next((str(cache.failure) for cache in caches if cache.failure), None)
    with Client(server.port) as admin:
        failure = failure or quiet(caches, admin)
    kept = sum(len(cache.kept) for cache in caches)
    told = sum(cache.told for cache in caches)
    for cache in caches:
        cache.client.close()
    return failure, kept, told


def run_rounds(options):
    rng = random.Random(options.seed)
    rounds = kept = told = 0
    started = time.monotonic()
    with ServerProcess(options.server, memory_only(options.server, FLAGS)) as server:
        while time.monotonic() - started < options.seconds:
            failure, kept_now, told_now = one_round(server, rng, 0.7)
            rounds, kept, told = rounds + 1, kept + kept_now, told + told_now
            if failure:
                return ["round %d: %s" % (rounds, failure)]
    print("%d rounds, %d values kept and equal, %d messages" % (rounds, kept, told))
    return [] if kept and told else ["no value was cached, or no invalidation arrived"]


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run_rounds, seed=True,
                          options=[option("--seconds", type=float, default=10)]))
