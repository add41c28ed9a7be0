"""Clients that keep a cluster busy and remember what they were told."""

import collections
import contextlib
import itertools
import random
import socket
import threading
import time

from harness.checks import Failed, expect
from harness.nodes import BROKEN, NOTHING_RAN, is_error, wait_for
from harness.resp import parse

DONE, REFUSED, UNKNOWN = "done", "refused", "unknown"
MEGABYTE = 1 << 20


class Caller:
    """A client that reconnects to the node that `choose_node` returns, and never sends twice."""

    def __init__(self, choose_node, timeout_s=2):
        self.choose_node, self.timeout_s = choose_node, timeout_s
        self.client = None

    def close(self):
        if self.client:
            self.client.close()
        self.client = None

    def call(self, *arguments):
        """Returns the outcome and the reply. An error that no fault explains fails the test."""
        try:
            self.client = self.client or self.choose_node().connect(timeout_s=self.timeout_s)
        except OSError:
            return REFUSED, None
        try:
            reply = self.client.command(*arguments)
        except BROKEN:
            self.close()
            return UNKNOWN, None
        if not is_error(reply):
            return DONE, reply
        if is_error(reply, "BUSY ", *NOTHING_RAN):
            return REFUSED, reply
        self.close()
        expect("%s is answered with %s" % (arguments[:2], reply),
               is_error(reply, "UNCERTAIN", "MISCONF"))
        return UNKNOWN, reply


class Workers:
    """Threads that call `step(number)` in a loop, for the duration of a `with` block.

    Together they make at most `rate` steps a second. The end of the block raises their first error.
    """

    def __init__(self, count, step, rate):
        self._stopping = threading.Event()
        self._errors = []
        self._locks = [threading.Lock() for _ in range(count)]
        self._threads = [threading.Thread(target=self._run, args=(step, number, count / rate),
                                          daemon=True) for number in range(count)]

    def _run(self, step, number, pause_s):
        try:
            while not self._stopping.wait(random.uniform(0, 2 * pause_s)):
                with self._locks[number]:
                    step(number)
        except Exception as error:
            self._errors.append(error)

    @contextlib.contextmanager
    def paused(self):
        """No step runs during the `with` block."""
        with contextlib.ExitStack() as stack:
            for lock in self._locks:
                stack.enter_context(lock)
            yield

    def check(self):
        if self._errors:
            raise Failed("a client failed: %r" % self._errors[0]) from self._errors[0]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, kind, *_):
        self._stopping.set()
        for thread in self._threads:
            thread.join()
        if kind is None:
            self.check()


class Appends:
    """Appends unique elements to lists, and checks the lists against the answers."""

    PER_LIST = 200
    _instances = itertools.count()

    def __init__(self):
        self._prefix = "appends:%d:" % next(self._instances)
        self._lock = threading.Lock()
        self._outcomes = []  # The element N belongs to the list N // PER_LIST.
        self._positions = {}  # These are the indexes that acknowledgements have named.
        self._shown = {}  # This is the longest state of each list that a reader saw.
        self.counts = collections.Counter()
        self.errors = collections.Counter()

    def _key(self, element):
        return self._prefix + str(element // self.PER_LIST)

    def append(self, caller):
        with self._lock:
            element = len(self._outcomes)
            self._outcomes.append(UNKNOWN)
        outcome, reply = caller.call("RPUSH", self._key(element), element)
        with self._lock:
            self._outcomes[element] = outcome
            self.counts[outcome] += 1
            if outcome == DONE:
                self._positions[element] = reply - 1
            elif reply:
                self.errors[reply.split()[0]] += 1
        return outcome

    def read(self, caller):
        key = self._key(len(self._outcomes))
        outcome, reply = caller.call("LRANGE", key, 0, -1)
        if outcome == DONE:
            with self._lock:
                shorter, longer = sorted((reply, self._shown.get(key, [])), key=len)
                expect("two reads of %s show one order" % key, longer[:len(shorter)] == shorter)
                self._shown[key] = longer

    def verify(self, node):
        """Checks what was answered before this call. Clients may go on meanwhile."""
        with self._lock:
            outcomes, shown = list(self._outcomes), dict(self._shown)
        for first in range(0, len(outcomes), self.PER_LIST):
            key = self._key(first)
            stored = node.retry("LRANGE", key, 0, -1)
            seen = shown.get(key, [])
            expect("what was read from %s is still there" % key, stored[:len(seen)] == seen)
            places = {int(element): place for place, element in enumerate(stored)}
            expect("no element of %s is doubled: %s" % (key, stored), len(places) == len(stored))
            expect("%s has only its own elements" % key, set(map(self._key, places)) <= {key})
            for element, outcome in enumerate(outcomes[first:first + self.PER_LIST], first):
                if outcome != UNKNOWN:
                    place, told = places.get(element), self._positions.get(element)
                    expect("the append of %d to %s was %s with the index %s, but %s has it at %s"
                           % (element, key, outcome, told, node, place), place == told)


class Load(Workers):
    """Clients that append and read through the nodes in the list `nodes`, which may change."""

    def __init__(self, nodes, clients=6, rate=200):
        super().__init__(clients, self._step, rate)
        self.appends = Appends()
        self._callers = [Caller(lambda number=number: nodes[number % len(nodes)], timeout_s=10)
                         for number in range(clients)]

    def _step(self, number):
        action = self.appends.read if random.random() < 0.1 else self.appends.append
        action(self._callers[number])

    def advance(self, appends=20):
        """Waits until that many more appends have been acknowledged."""
        goal = self.appends.counts[DONE] + appends
        wait_for("%d appends are acknowledged" % appends,
                 lambda: self.check() or self.appends.counts[DONE] >= goal)

    def __exit__(self, *failure):
        try:
            super().__exit__(*failure)
        finally:
            for caller in self._callers:
                caller.close()


class Subscribers:
    """One subscriber on each node. It subscribes again whenever its connection ends."""

    def __init__(self, nodes, channel):
        self.channel = channel
        self.heard = {node: [] for node in nodes}
        self._stopping = False
        self._threads = [threading.Thread(target=self._run, args=(node,), daemon=True)
                         for node in nodes]
        self._clients = {}
        self._markers = itertools.count()

    def _run(self, node):
        while not self._stopping:
            try:
                with node.connect() as client:
                    self._clients[node] = client
                    reply = client.command("SUBSCRIBE", self.channel)
                    while not is_error(reply) and not self._stopping:
                        if reply[0] == b"message":
                            self.heard[node].append(reply[2])
                        reply = parse(client.read_reply())
            except BROKEN:
                pass
            time.sleep(0.02)

    def synchronize(self):
        """Publishes markers until every subscriber has heard one of them."""
        markers = set()

        def all_heard():
            marker = b"marker %d" % next(self._markers)
            markers.add(marker)
            next(iter(self.heard)).command("PUBLISH", self.channel, marker)
            return all(markers.intersection(heard) for heard in self.heard.values())
        wait_for("all subscribers hear a message", all_heard)

    def messages(self, node):
        return [message for message in self.heard[node] if not message.startswith(b"marker")]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        self.synchronize()
        return self

    def __exit__(self, *_):
        self._stopping = True
        for client in list(self._clients.values()):
            try:
                client.socket.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass  # The connection has ended already.


def value_of(number, size):
    """Bytes that do not compress, and that differ for each number."""
    return random.Random(number).randbytes(size)


def fill(node, megabytes, size=64 << 10, distinct=None, **retry_options):
    """Sets the keys fill:0, fill:1 and so on, or only `distinct` of them, and returns how many."""
    count, per_batch = megabytes * MEGABYTE // size, max(1, MEGABYTE // 2 // size)
    for first in range(0, count, per_batch):
        numbers = [number % (distinct or count)
                   for number in range(first, min(count, first + per_batch))]
        node.retry("MSET", *(word for number in numbers
                             for word in ("fill:%d" % number, value_of(number, size))),
                   **retry_options)
    return distinct or count


def expect_filled(node, count, size=64 << 10):
    """Reads a sample of the keys that `fill` has set."""
    for number in range(0, count, max(1, count // 16)):
        expect("fill:%d is intact on %s" % (number, node),
               node.retry("GET", "fill:%d" % number) == value_of(number, size))
