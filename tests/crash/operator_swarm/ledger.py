"""The writes of a seed, what their clients were told, and the comparison with a copy of the data.

Every write has a number of its own and leaves that number in the data. A copy therefore shows
which writes it has, and whether it has one of them twice or in part.
"""

import collections
import enum
import random
import threading

from harness.nodes import TRANSIENT, is_error, wait_for
from harness.resp import parse
from swarm.finding import Finding, short

LISTS = 3
# The counter is in another database, so a replica that resumes must know the selected one.
COUNTER_DATABASE = 1
COUNTER, INCREMENTS = "counter", "increments"
KEYS_PER_READ = 500
PASSING_ERRORS = TRANSIENT + ("EXECABORT", "ERR the store is closing")


class Kind(enum.Enum):
    SET = "sets a key of its own"
    PUSH = "appends its number to a list"
    BOTH = "does both in a transaction"
    INCREMENT = "raises the counter after WATCH, and appends its number to INCREMENTS"


class State(enum.IntEnum):
    ABSENT = 0        # The write was refused, or a restore has undone it.
    UNCERTAIN = 1     # The write may or may not have been applied.
    ACKNOWLEDGED = 2  # The primary or the leader has answered.
    CONFIRMED = 3     # A majority of the cluster has the write, or all replicas have it.


class Write:
    def __init__(self, number, kind, value):
        self.number, self.kind, self.value = number, kind, value
        self.key = "key:%d" % number
        self.state = State.UNCERTAIN

    def commands(self):
        """The commands of any kind but INCREMENT, without MULTI and EXEC."""
        set_key = ("SET", self.key, self.value)
        push = ("RPUSH", "list:%d" % (self.number % LISTS), self.number)
        return {Kind.SET: [set_key], Kind.PUSH: [push], Kind.BOTH: [set_key, push]}[self.kind]


# `values` maps the numbers of writes to their keys' values, and `pushed` counts those in the lists.
Contents = collections.namedtuple("Contents", "values pushed counter increments")


def numbers_in(contents):
    return {*contents.values, *contents.pushed}


class Ledger:
    """Any thread may add writes. Only the thread that sends a write changes its state meanwhile."""

    def __init__(self, seed):
        self.writes = []
        self._rng = random.Random(seed)
        self._lock = threading.Lock()

    def add(self, kind, value_bytes=40):
        with self._lock:
            self.writes.append(Write(len(self.writes), kind, self._rng.randbytes(value_bytes)))
            return self.writes[-1]

    def at_least(self, state):
        """The numbers of the writes that have this state or a better one."""
        return {write.number for write in list(self.writes) if write.state >= state}

    def confirm(self, numbers):
        for number in numbers:
            self.writes[number].state = State.CONFIRMED

    def start_again_from(self, contents, others):
        """The writes in `contents` must stay from now on, and the others get at most `others`."""
        present = numbers_in(contents)
        for write in self.writes:
            write.state = State.CONFIRMED if write.number in present else min(write.state, others)

    def read(self, find_server):
        """The contents of a primary, a leader or an opened backup. Each attempt asks for the server
        anew, because a slow machine can cause an election at any time."""
        def attempt():
            server = find_server()
            server.check()
            contents = self.try_read(server)
            if is_error(contents) and not is_error(contents, *PASSING_ERRORS):
                raise Finding("unreadable", "%s answers a read with %s" % (server, contents))
            return not is_error(contents) and contents
        return wait_for("the data can be read", attempt)

    def try_read(self, server, consistency="linearizable"):
        """Returns the contents or an error reply. A write whose client has given up may still be
        on its way, so all keys that belong together are read in one transaction."""
        writes = list(self.writes)
        singles = [write for write in writes if write.kind is Kind.SET]
        paired = [write for write in writes if write.kind is Kind.BOTH]
        commands = [("MGET", *(write.key for write in singles[first:first + KEYS_PER_READ]))
                    for first in range(0, len(singles), KEYS_PER_READ)]
        batches = len(commands)
        commands += [("MULTI",), ("MGET", *(write.key for write in paired), "none"),
                     *(("LRANGE", "list:%d" % number, 0, -1) for number in range(LISTS)),
                     ("SELECT", COUNTER_DATABASE), ("GET", COUNTER), ("LRANGE", INCREMENTS, 0, -1),
                     ("EXEC",)]
        with server.connect() as client:
            client.command("CLUSTER", "CONSISTENCY", consistency)  # Only a node accepts this.
            replies = [parse(reply) for reply in client.pipeline(commands)]
        error = first_error(replies)
        if error:
            return error
        paired_values, *lists, _, counter, increments = replies[-1]
        values = [value for batch in replies[:batches] for value in batch] + paired_values
        return Contents(
            {write.number: value for write, value in zip(singles + paired, values)
             if value is not None},
            collections.Counter(int(number) for each in (*lists, increments) for number in each),
            int(counter or 0), len(increments))

    def findings(self, contents, required, what, kind_of_loss="lost"):
        """Yields what is wrong with a copy. `required` has the numbers of writes it must have."""
        present = numbers_in(contents)
        writes = [self.writes[number] for number in sorted(present)]
        problems = (
            (kind_of_loss, "lacks %%d of %d writes that it must have" % len(required),
             sorted(required - present)),
            ("wrong-value", "has a wrong value for %d writes",
             [number for number, value in contents.values.items()
              if value != self.writes[number].value]),
            ("repeated", "has %d writes more than once",
             [number for number, count in contents.pushed.items() if count > 1]),
            ("torn", "has a part of %d transactions",
             [write.number for write in writes if write.kind is Kind.BOTH
              and (write.number in contents.values) != (write.number in contents.pushed)]),
            ("refused", "has %d writes that were refused or undone",
             [write.number for write in writes if write.state is State.ABSENT]))
        for kind, text, numbers in problems:
            if numbers:
                yield Finding(kind, "%s %s: %s" % (what, text % len(numbers), short(numbers)))
        if contents.counter != contents.increments:
            yield Finding("counter", "%s has %d successful WATCH transactions, which count to %d"
                          % (what, contents.increments, contents.counter))


def first_error(reply):
    """The first error in a reply or in nested lists of replies, or None."""
    if isinstance(reply, list):
        return next(filter(None, (first_error(each) for each in reply
                                  if not isinstance(each, bytes))), None)
    return reply if is_error(reply) else None
