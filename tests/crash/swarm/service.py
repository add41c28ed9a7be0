"""What an operator needs from a store after an incident: writes, snapshots and backups."""

import itertools
import re
import shutil
import time

from harness.checks import wait_until
from harness.resp import ReplyError
from swarm.commands import SCRATCH
from swarm.finding import Finding, short
from textures import pool

PROBES, PROBE_BYTES = 60, 50_000
# The server may first have to finish a compaction and a snapshot, and it retries failed ones only
# after some seconds. This multiplies the bound for replies.
RECOVERY_FACTOR = 3
BUSY = re.compile(rb"(rdb_bgsave|aof_rewrite|compaction)_in_progress:1")


def failed(reply):
    """None stands for a reply that a failover has swallowed."""
    return reply is None or isinstance(reply, ReplyError)


def insist(life, kind, what, attempt):
    """Repeats `attempt` until it returns no problem."""
    problems, pauses = [], (min(0.02 * number, 1) for number in itertools.count())

    def succeeds():
        time.sleep(next(pauses))
        problems[:] = attempt()
        return not problems
    seconds = life.server.bound_s * RECOVERY_FACTOR
    if not wait_until(succeeds, seconds):
        raise Finding(kind, "%s was still answered %s after %.0f s"
                      % (what, short(problems[0]), seconds))


def await_rest(ask, seconds):
    """Waits until a server has had no snapshot and no compaction for half a second, or gives up."""
    busy_at = time.monotonic()

    def rests():
        nonlocal busy_at
        if BUSY.search(b"".join(ask([(b"INFO", b"persistence"), (b"INFO", b"tiering")]))):
            busy_at = time.monotonic()
        return time.monotonic() - busy_at > 0.5
    wait_until(rests, seconds)


def require_writes(life, kind):
    """The store must take 3 MB of new values in a row, and not only one small write."""
    names = [SCRATCH + b"service:%d" % number for number in range(PROBES)]
    writes = [(b"SET", name, pool("random")[place * 30_000:][:PROBE_BYTES])
              for place, name in enumerate(names)]

    def write():
        return (list(filter(failed, life.ask(writes[:1])))
                or list(filter(failed, life.ask(writes[1:]))))
    insist(life, kind, "SET", write)
    insist(life, kind, "DEL", lambda: list(filter(failed, life.ask([(b"DEL", *names)]))))


def require_snapshot(life, kind):
    """A store without a cold tier rewrites its log instead."""
    image = life.durability.begin_snapshot()
    name = b"SAVE" if life.server.has_tier else b"BGREWRITEAOF"
    insist(life, kind, name.decode(), lambda: list(filter(failed, life.ask([(name,)]))))
    life.server.await_snapshots()
    image.stop()
    if life.server.has_tier:
        life.durability.complete_snapshot(image)


def require_backup(life, kind):
    life.durability.allow_snapshot()
    shutil.rmtree(life.backup_path, ignore_errors=True)
    backup = (b"BACKUP", b"TO", life.backup_path.encode())
    insist(life, kind, "BACKUP TO", lambda: list(filter(failed, life.ask([backup]))))
    life.check_backup(life.model.copy(), in_place=False)
    if not life.server.has_tier:  # The next process may have another data set.
        shutil.rmtree(life.backup_path)


def require_service(life, kind):
    """Reports a store that fails in any of these as a finding of that kind."""
    life.note("the store must take writes, a snapshot and a backup")
    require_writes(life, kind)
    require_snapshot(life, kind)
    life.compare()
    require_backup(life, kind)
