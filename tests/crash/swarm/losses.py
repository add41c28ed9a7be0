"""What damage may cost: a few keys that the store or its repair names, or the end of the log.

Every other key must have its right value. No key may be absent without notice, partial or older.

A key may lack its right value only in these cases:

- It answers `IOERR`, and `DAMAGE LIST` has its name or its slot.
- It is absent, and `aof-check --fix` has listed it, or the operator has discarded it.
- The log was cut, and the repair or the start has reported that. The cut must not go back beyond
  the round of traffic in which the damaged bytes were written, and all keys must be as they were at
  some time of that round.

One fault may cost at most 160 KB of keys, where a key counts with at least 200 bytes and at most
4 KB.
"""

import binascii
import contextlib
import re

from swarm.commands import SCRATCH, expiry_time
from swarm.connections import Lane, exchange
from swarm.contents import DATABASES, await_expiries
from swarm.datatypes import type_of
from swarm.faults import BLOCK_BYTES
from swarm.finding import Finding, short
from swarm.framing import DAMAGED, Single, is_refusal
from swarm.model import UNKNOWN, Image

# A fault touches at most one block of the disk, and the two blocks of a table that overlap its
# ends. These can hold ten times their size when they are compressed. A command such as COPY can
# double the loss. A large key counts as one block, because one damaged page is enough to lose it.
MOST_LOST_BYTES, LEAST_KEY_BYTES = 2 * 10 * 2 * BLOCK_BYTES, 200

MARK = SCRATCH + b"mark"
FRAME_END_BYTES = 64  # A frame of the log ends within this distance after its last value.


class Listing:
    """The keys and the ranges of slots that DAMAGE LIST or aof-check has named."""

    def __init__(self):
        self.keys, self.ranges = set(), []

    def __bool__(self):
        return bool(self.keys or self.ranges)

    def __str__(self):
        return "the keys %s and the ranges %s" % (short(sorted(self.keys)), short(self.ranges))

    def __contains__(self, key):
        slot = binascii.crc_hqx(key[1], 0) % 16384
        return key in self.keys or any(database == key[0] and first <= slot <= last
                                       for database, first, last in self.ranges)

    @classmethod
    def of_server(cls, server):
        listing = cls()
        for kind, *rest in server.must("DAMAGE", "LIST"):
            (listing.keys.add if kind == b"key" else listing.ranges.append)(tuple(rest))
        return listing

    @classmethod
    def of_repair(cls, said):
        """Reads the file that the output of aof-check --fix names, if it names one."""
        listing = cls()
        for path in re.findall(r"listed in (\S+)", said):
            with open(path, "rb") as file:
                for line in file:
                    if key := re.match(rb'database (\d+): key "(.*)"', line):
                        listing.keys.add((int(key[1]), key[2]))
                    elif span := re.match(rb"database (\d+): .*?slots? (\d+)(?: to (\d+))?", line):
                        listing.ranges.append((int(span[1]), int(span[2]), int(span[3] or span[2])))
                    else:
                        raise Finding("damage", "%s has the line %r" % (path, line))
        return listing


def survey(server, model):
    """Reads every key that the model has ever had, so a deleted key cannot return unnoticed.
    Returns the keys that answer the damage error. All other replies must agree with the model."""
    await_expiries(model)
    unreadable = set()
    for database in DATABASES:
        requests = [Single(operation) for key in model.states
                    if key[0] == database and UNKNOWN not in model.possible(key)
                    for operation in (type_of(key[1]).read_all(key), expiry_time(key))]
        with contextlib.closing(Lane(server, requests, database, depth=64)) as lane:
            exchange([lane], server.bound_s)
        for request, replies in lane.answers():
            if request.operations and is_refusal(replies[0], {DAMAGED}):
                unreadable.add(request.operations[0].keys[0])
            else:
                request.settle(model, replies, ())
    return unreadable


def _bytes_of(value):
    if isinstance(value, bytes):
        return len(value)
    return sum(map(_bytes_of, value.items() if isinstance(value, dict) else value))


def check_few(model, lost):
    """`model` has the values that the lost keys had."""
    sizes = [max((_bytes_of(state[0]) for state in model.possible(key)
                  if state and state != UNKNOWN), default=0) for key in lost]
    if sum(min(max(size, LEAST_KEY_BYTES), BLOCK_BYTES) for size in sizes) > MOST_LOST_BYTES:
        raise Finding("damage", "one fault has cost %d of %d keys, with %d bytes: %s"
                      % (len(lost), len(model.states), sum(sizes), short(sorted(lost))))


def check_listed(unreadable, listing):
    if unlisted := [key for key in unreadable if key not in listing]:
        raise Finding("damage", "%s answer the damage error, but DAMAGE LIST has only %s"
                      % (short(sorted(unlisted)), listing))


def accept_losses(server, model, listing):
    """After a repair, the listed keys may be absent. Returns those that are, and those that answer
    the damage error."""
    before = model.copy()
    listed = [key for key in model.states if key in listing and None not in model.possible(key)]
    for key in listed:
        model.store(key, (*model.possible(key), None))
    unreadable = survey(server, model)
    absent = {key for key in listed if model.possible(key) == (None,)}
    check_few(before, absent | unreadable)
    return absent, unreadable


class History:
    """Divides the writes into periods, each of which begins with a write of the key MARK.

    After a cut of the log, that key tells in which period the cut lies. Every key must then be as
    it was at some time of that period.
    """

    def __init__(self, model):
        self.model, self.periods = model, []
        self.saved = 0  # A snapshot has the mark of this period.

    @staticmethod
    def _mark(period):
        return b"the period %d begins" % period

    def begin_period(self, server):
        self.stop()
        server.must("SET", MARK, self._mark(len(self.periods)))
        self.periods.append(Image(self.model).record())

    def note_snapshot(self):
        self.saved = len(self.periods) - 1

    def stop(self):
        for image in self.periods:
            image.stop()

    def after_cut(self, server, fault):
        """Returns the model of a server whose log was cut. Nothing before the fault may be lost."""
        marks = list(map(self._mark, range(len(self.periods))))
        intact = fault.intact[:max(0, fault.offset - FRAME_END_BYTES)]
        least = max([self.saved, *(period for period, mark in enumerate(marks) if mark in intact)])
        mark = server.must("GET", MARK)
        if mark not in marks[least:]:
            raise Finding("damage", "the cut of the log has gone back to %r, although %r lies "
                          "before the fault" % (mark, marks[least]))
        return self.periods[marks.index(mark)].restored()
