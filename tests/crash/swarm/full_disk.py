"""The disk fills up, and the operator gets out of that only by deleting data.

The store moves to a tmpfs with 32 or 48 MB free. Its own data, another program or both fill that
disk. The other program waits until no snapshot or compaction runs. DEL, HDEL, pops, trims, expiry
or FLUSHALL then remove most of the data. The server may be killed before or after that. In a
cluster, every node has such a disk.

No deletion may be refused, and writes must return by themselves, although the other program keeps
its space.
"""

import itertools
import os
import time

from harness.resp import ReplyError
from harness.small_volume import AMPLE_BYTES, Neighbour
from swarm import backlogs
from swarm.configuration import MB, NO_TIER
from swarm.faults import files_in
from swarm.finding import Finding, short
from swarm.framing import is_refusal
from swarm.service import failed, insist, require_service

ROOMS = (32 * MB, 48 * MB)
# OOM is the answer if memory has filled up because nothing can be evicted to the full disk.
REFUSALS = {"MISCONF", "OOM"}
PIPELINE_BYTES = 256 << 10
# The server may refuse writes for a moment while it frees space. The disk counts as full when it
# has refused this many pipelines in a row.
REFUSED_PIPELINES, PAUSE_S = 3, 0.2

SETTINGS = {"max-disk": 0, "max-disk-policy": "refuse", "snapshot-keep": 1,
            "maxmemory-policy": "allkeys-lfu", "maxmemory": 8 * MB, "eviction-action": "spill",
            "appendonly": "yes"}
VARIANTS = ({},) * 6 + ({"maxmemory": 16 * MB}, {"appendonly": "no"})


def fill(life, backlog, numbers, most_bytes):
    """Adds items until the store refuses them, or until it has taken `most_bytes`."""
    refused, before = 0, len(backlog.items)
    while (refused < REFUSED_PIPELINES and backlog.is_open()
           and (len(backlog.items) - before) * backlog.size < most_bytes):
        items = list(itertools.islice(numbers, PIPELINE_BYTES // backlog.size))
        accepted = len(backlog.items)
        for item, reply in zip(items, life.ask(list(map(backlog.addition, items)))):
            if reply is None:
                backlog.doubtful.append(item)
            elif not isinstance(reply, ReplyError):
                backlog.items.append(item)
            elif not is_refusal(reply, REFUSALS):
                raise Finding("disk", "a write to a full disk was answered %s" % short(reply))
        refused = 0 if len(backlog.items) > accepted else refused + 1
        if refused:
            time.sleep(PAUSE_S)
    life.note("the store has taken %d items%s; %s" % (
        len(backlog.items), ", and then answered %s" % short(reply) if refused else "",
        life.disks[0].describe()))
    life.counts["refusals by a full disk"] += bool(refused)


def delete(life, commands):
    """A full disk is no reason to refuse a deletion. Only a failover makes the test repeat one."""
    for first in range(0, len(commands), 100):
        def attempt(some=commands[first:first + 100]):
            replies = life.ask(some)
            for args, reply in zip(some, replies):
                if isinstance(reply, ReplyError):
                    raise Finding("disk", "on a full disk, %s was answered %s; %s" % (
                        short(args), short(reply), life.disks[0].describe()))
            return list(filter(failed, replies))
        insist(life, "disk", "a deletion", attempt)


def _fill_the_rest(life):
    life.note("another program takes the space that is left")
    for disk in life.disks:
        Neighbour(disk).fill()


def _restart(life, meanwhile=lambda _: None):
    with life.stopped(clean=False):
        meanwhile(life)


def full_disk(life, rng):
    """The store's own data, another program or both fill the disk. The other program never makes
    room. The server may be killed before or after the deletions, and then starts on the full disk.
    """
    if life.options.cannot_mount:
        life.counts["without a disk"] += 1
        return
    room = rng.choice(ROOMS)
    settings = {**SETTINGS, **({} if life.clustered else rng.choice(VARIANTS))}
    if rng.random() < 0.5 and not life.server.reports_tier():
        settings.update(NO_TIER)
    backlog = rng.choice(backlogs.REPEATABLE if life.clustered else backlogs.ALL)(
        rng, life.options.time_factor)
    by_store, by_neighbour = rng.choice(((True, False), (True, True), (False, True)))
    restart = rng.choice(("before", "after", "around the other program", None, None))
    if settings["appendonly"] == "no":  # A kill would lose the backlog or its deletion.
        restart = None
    with life.stopped(clean=True, changes=settings):
        life.move_to_small_disks(room)
    life.durability.allow_snapshots_for_good()
    life.note("fill %d MB with %s" % (room // MB, backlog))
    numbers = itertools.count(1)
    fill(life, backlog, numbers, 2 * room if by_store else room * 0.6)
    if by_neighbour and restart == "around the other program":
        _restart(life, _fill_the_rest)
    elif by_neighbour:
        _fill_the_rest(life)
    if by_neighbour and rng.random() < 0.5:  # This uses up the space that the server has claimed.
        fill(life, backlog, numbers, room)
    if restart == "before":
        _restart(life)
    life.note("delete the backlog")
    delete(life, backlog.drain(life.model))
    backlog.record(life.model)
    if restart == "after":
        _restart(life)
    life.note("after the deletions, " + life.disks[0].describe())
    try:
        require_service(life, "disk")
    except Finding:
        life.note("INFO then: " + life.server.figures())
        life.note("the files then: %s" % {os.path.relpath(path, life.disks[0].path): size
                                          for path, size in files_in(life.disks[0].path).items()})
        raise
    for disk in life.disks:  # The later rounds expect no full disk.
        disk.resize(AMPLE_BYTES)
