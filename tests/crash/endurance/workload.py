"""Fills the disk with keys and jobs whose sizes drift, and drains it in one of several ways."""

import itertools
import time

from endurance.ledger import NEVER, QUEUE, Ledger, batches, name_of, now_ms, size_of, value_of
from harness.checks import PATIENCE_S, eventually, expect
from harness.resp import ReplyError
from swarm.framing import is_refusal
from swarm.full_disk import PAUSE_S, PIPELINE_BYTES, REFUSALS, REFUSED_PIPELINES

SIZES = (2100, 3200, 4800, 7000, 4800, 3200, 2100, 1400, 900, 600, 400, 600, 900, 1400)
# These are shares of maxmemory: the bytes that are written with one size, and the bytes of the keys
# that stay in use and survive a drain.
SIZE_SHARE, POPULAR_SHARE = 0.6, 0.2
POPULAR_EVERY = 10
SHORT_MS, LONG_MS = 1500, 30 * 86_400_000
# In these cycles, most of the data goes away by DEL, LPOP, LTRIM, expiry and FLUSHALL.
WAYS = ("delete", "pop", "expire", "trim", "delete", "flush")


class Workload:
    """`server` has the methods `ask` and `kill_during`."""

    def __init__(self, server, rng, limit):
        self.server, self.rng, self.limit = server, rng, limit
        self.ledger = Ledger(server.ask)
        self.numbers = itertools.count(1)
        self.popular, self.popular_bytes = {}, 0  # The dictionary keeps the order of insertion.
        self.written = 0
        self.fill_seconds = 1
        self.deadline_ms = 0

    def _write(self, way, size):
        number = next(self.numbers)
        name, draw = name_of(number, size), self.rng.random()
        if number % POPULAR_EVERY == 0:
            return b"SET", name, value_of(name)
        if draw < (0.8 if way in ("pop", "trim") else 0.05):
            return b"RPUSH", QUEUE, value_of(name)
        if way == "expire" and now_ms() < self.deadline_ms:
            expiry = self.deadline_ms
        else:
            expiry = NEVER if draw < 0.7 else now_ms() + (SHORT_MS if draw > 0.95 else LONG_MS)
        return b"SET", name, value_of(name), *((b"PXAT", b"%d" % expiry) if expiry else ())

    def _acknowledge(self, command, size):
        self.ledger.acknowledge(command)
        self.written += size
        if command[0] == b"SET" and int(command[1].split(b":")[0]) % POPULAR_EVERY == 0:
            self.popular[command[1]] = None
            self.popular_bytes += size
            while self.popular_bytes > POPULAR_SHARE * self.limit:
                oldest = next(iter(self.popular))
                del self.popular[oldest]
                self.popular_bytes -= size_of(oldest)

    def _use_popular_keys(self):
        for names in batches(self.popular):
            self.server.ask([(b"TOUCH", *names)])

    def fill(self, way, kill_after):
        """Writes until the server refuses. It is killed after `kill_after` bytes, unless that is
        None. Returns the bytes that it has accepted."""
        started, before, refused = time.monotonic(), self.written, 0
        self.deadline_ms = now_ms() + int(1200 * self.fill_seconds)
        for pipeline in itertools.count(1):
            size = SIZES[int(self.written / (SIZE_SHARE * self.limit)) % len(SIZES)]
            commands = [self._write(way, size) for _ in range(PIPELINE_BYTES // size)]
            if kill_after is not None and (self.written - before >= kill_after or refused):
                kill_after = None
                replies = self.server.kill_during(commands, self.rng.randrange(len(commands)))
            else:
                replies = self.server.ask(commands)
            accepted = self._settle(commands, replies, size)
            refused = 0 if accepted else refused + 1
            if refused == REFUSED_PIPELINES:
                break
            if refused:
                time.sleep(PAUSE_S)
            elif pipeline % max(1, self.limit // PIPELINE_BYTES // 3) == 0:
                self._use_popular_keys()
        if way != "expire":
            self.fill_seconds = time.monotonic() - started
        return self.written - before

    def _settle(self, commands, replies, size):
        """Returns whether any write was accepted."""
        before = self.written
        for command, reply in zip(commands, replies):
            if not isinstance(reply, ReplyError):
                self._acknowledge(command, size)
            elif not is_refusal(reply, REFUSALS):
                expect("a write was answered %s" % reply, False)
        if len(replies) < len(commands):
            self.ledger.resolve(commands[len(replies):])
        return self.written > before

    def _remove(self, *command):
        reply, = self.server.ask([command])
        expect("on a full disk, %s was answered %.200s" % (command[0].decode(), reply),
               not isinstance(reply, ReplyError))
        return reply

    def drain(self, way):
        """Removes everything but the popular keys, which only FLUSHALL removes too."""
        ledger = self.ledger
        if way == "flush":
            self._remove(b"FLUSHALL")
            ledger.keys, self.popular, self.popular_bytes = {}, {}, 0
        elif way == "trim":
            self._remove(b"LTRIM", QUEUE, b"-1", b"0")
        else:
            for names in batches(ledger.jobs):
                expect("the queue gives its jobs in order", list(map(value_of, names))
                       == self._remove(b"LPOP", QUEUE, b"%d" % len(names)))
        ledger.jobs.clear()
        doomed = [name for name, expiry in ledger.keys.items()
                  if name not in self.popular and expiry != self.deadline_ms]
        for names in batches(doomed):
            self._remove(b"DEL", *names)
            for name in names:
                del ledger.keys[name]
        if way == "expire":
            time.sleep(max(0, self.deadline_ms + 1 - now_ms()) / 1000)

    def await_service(self):
        """The deleted and expired keys must be gone, and writes must return by themselves."""
        def counted():
            time.sleep(0.1)
            return self.ledger.count_matches()
        eventually("DBSIZE equals the number of keys that should be left", counted, PATIENCE_S)

        def takes_a_write():
            command = b"SET", (name := name_of(next(self.numbers), 50_000)), value_of(name)
            if self._settle([command], self.server.ask([command]), 50_000):
                return True
            time.sleep(0.1)
            return False
        for _ in range(20):
            eventually("writes are accepted after the drain", takes_a_write, PATIENCE_S)
