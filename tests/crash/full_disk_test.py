#!/usr/bin/env python3
"""A disk that is small, nearly full or full, on an ext4 image and a tmpfs of its own, with another
program that fills it and makes room again while clients write, delete and let keys expire.

Every request is answered within seconds: it runs, or is refused with MISCONF. Commands such as
SAVE get a minute. DEL, UNLINK and FLUSHALL work on the full disk, acknowledged writes are not lost
(kill -9 included), and service resumes by itself. It mounts file systems, so without root it is
skipped. The time limits leave out the time in which the server waits for the CPU or the disk.

  full_disk_test.py --seconds 300       a longer campaign, for each volume
  full_disk_test.py --only deletes      one case
"""

import glob
import os
import random
import re
import select
import shutil
import sys
import threading
import time

from harness.cases import option, run_campaign
from harness.checks import PATIENCE_S, Failed
from harness.resp import ConnectionLost, ReplyError, encode, parse
from harness.server_clock import ServerClock
from harness.server_process import ServerFailed, ServerProcess, logged
from harness.skips import skip
from harness.small_volume import MEGABYTE, Neighbour, Skipped, Volume

LIMIT_S = 5.0  # in which every request is answered
RESUMES_S = 2.5  # in which writes are taken again once there is room
# These commands answer when their work is done, and part of that work has a low CPU priority.
LONG_COMMANDS, LONG_LIMIT_S = ("COMPACT", "SAVE", "BACKUP", "DEBUG"), 60.0
REFUSED = "MISCONF "


def limit_of(command):
    return LONG_LIMIT_S if command[0] in LONG_COMMANDS else LIMIT_S


class Client:
    """A connection that measures its answers."""

    def __init__(self, server, clock, problems):
        self.clock = clock
        self.problems = problems
        self.connection = server.connect(timeout_s=PATIENCE_S)

    def ask(self, *command):
        """The reply, errors as ReplyError. No answer in time is a problem."""
        limit_s = limit_of(command)
        deadline, hang_deadline = self.clock.now() + limit_s, time.monotonic() + PATIENCE_S

        def is_late():
            return self.clock.now() > deadline or time.monotonic() >= hang_deadline
        try:
            self.connection.send(encode(*command))
            while not select.select([self.connection.socket], [], [], 0.1)[0]:
                if is_late():
                    raise ConnectionLost("the reply is late")
            return parse(self.connection.read_reply())
        finally:
            if is_late():
                self.problems.append("no answer within %.0f s: %s"
                                     % (limit_s, " ".join(str(word)[:40] for word in command)))

    def expect(self, wanted, *command):
        reply = self.ask(*command)
        refused = isinstance(reply, ReplyError) and reply.startswith(REFUSED)
        if refused if wanted is REFUSED else reply == wanted and not isinstance(reply, ReplyError):
            return
        self.problems.append("%s: %r, expected %r"
                             % (" ".join(str(word)[:40] for word in command), reply, wanted))

    def until(self, wanted, *command, within_s=None):
        """Asks again and again, until the reply is as wanted. SAVE fails while another snapshot
        runs, and that one may take as long as SAVE itself."""
        within_s = within_s or limit_of(command)
        reply = None

        def is_as_wanted():
            nonlocal reply
            reply = self.ask(*command)
            refused = isinstance(reply, ReplyError) and reply.startswith(REFUSED)
            return refused if wanted is REFUSED else reply == wanted
        if not self.clock.wait_until(is_as_wanted, within_s):
            self.problems.append("%s: still %r after %.1f s, expected %r"
                                 % (" ".join(str(word)[:40] for word in command), reply,
                                    within_s, wanted))

    def close(self):
        self.connection.close()


def allocated_bytes(folder):
    """What the files below it take on the disk, apart from the reserve."""
    return sum(os.lstat(os.path.join(where, name)).st_blocks * 512
               for where, _, names in os.walk(folder) for name in names
               if name != "holdfast.reserve")


class Case:
    """One server on one volume, with a neighbour."""

    def __init__(self, binary, volume, flags, seed=0):
        self.rng = random.Random(seed)
        self.problems = []
        # Without a log a kill takes away what no snapshot has.
        self.keeps_all = flags[flags.index("--appendonly") + 1] == "yes"
        self.drops = "drop" in flags
        self.volume = volume
        self.neighbour = Neighbour(volume)
        self.data = os.path.join(volume.path, "data")
        os.mkdir(self.data)
        self.server = ServerProcess(binary, flags + ["--enable-debug-command", "yes"],
                                    folder=self.data, start=False)
        self.server.log_path = os.path.join(volume.folder, "server-output.txt")
        self.clock = ServerClock(self.server)

    def __enter__(self):
        self.server.start()
        self.clock.__enter__()
        return self

    def __exit__(self, *_):
        self.clock.__exit__()
        self.server.kill()
        self.neighbour.make_room()
        shutil.rmtree(self.data, ignore_errors=True)

    def client(self):
        return Client(self.server, self.clock, self.problems)

    def fill(self, client):
        """The neighbour takes the free space, and new keys take what the server can make. Returns
        the number of these keys."""
        self.neighbour.fill()
        keys = 0

        def makes_progress():
            nonlocal keys
            if client.ask("SET", "more:%d" % keys, self.rng.randbytes(50000)) == "OK":
                keys += 1
                return True
            # While snapshots fail, a compaction is tried every second, and makes no room.
            info = client.ask("INFO", "tiering", "persistence")
            return b"compaction_in_progress:1" in info and b"rdb_last_bgsave_status:ok" in info
        while self.clock.wait_until(makes_progress, 1.5):
            pass

        def is_exhausted():
            """A snapshot, for example after keys have expired, may still give space back."""
            self.neighbour.fill()
            reply = client.ask("PERSIST", "no such key")
            return isinstance(reply, ReplyError) and reply.startswith(REFUSED)
        if not self.clock.wait_until(is_exhausted, LIMIT_S):
            self.problems.append("PERSIST is not refused although " + self.volume.describe())
        return keys

    def restart(self):
        self.server.kill()
        self.server.start()
        return self.client()


def fresh(case, _):
    """Few keys take kilobytes, and what is filled ahead stays behind what was written."""
    client = case.client()
    client.expect("OK", "SET", "a", "b")
    case.clock.sleep(0.7)  # The server gets the time to allocate too much.
    few = allocated_bytes(case.data)
    if few > MEGABYTE:
        case.problems.append("one key takes %d bytes on disk" % few)
    record = encode("SET", "key:0000", "v" * 100)
    for _ in range(100):
        client.connection.send(record * 1000)
        for _ in range(1000):
            client.connection.read_reply()
    case.clock.sleep(0.7)
    many = allocated_bytes(case.data)
    if many > 3 * 100000 * len(record) + MEGABYTE:
        case.problems.append("100,000 writes of %d bytes take %d" % (len(record), many))


def deletes(case, _):
    """On a full disk writes are refused, what frees space runs, and stays done."""
    client = case.client()
    for number in range(2000):
        client.expect("OK", "SET", "key:%d" % number, "v" * 1000)
    for number in range(100):
        client.expect("OK", "SET", "brief:%d" % number, "v", "PX", "1500")
    more = case.fill(client)
    client.expect(REFUSED, "SET", "more", "v" * 1000)
    client.expect(1, "DEL", "key:0")
    client.expect(2, "UNLINK", "key:1", "key:2")
    client.expect(b"v" * 1000, "GETDEL", "key:3")
    client.expect("OK", "MULTI")
    client.expect("QUEUED", "DEL", "key:4")
    client.expect([1], "EXEC")
    client.until(1995 + more, "DBSIZE")  # keys expire
    client = case.restart()
    client.expect(1995 + more, "DBSIZE")
    client.expect(0, "EXISTS", *["key:%d" % number for number in range(5)])
    client.expect("OK", "FLUSHALL")
    client.expect(0, "DBSIZE")
    client = case.restart()
    client.expect(0, "DBSIZE")
    case.neighbour.make_room()
    client.until("OK", "SET", "again", "yes")


def reserve(case, _):
    """Deletions of very long names take more room in the log than the reserve has."""
    client = case.client()
    names = ["%05d" % number + "x" * 3000 for number in range(4000)]
    for name in names:
        client.expect("OK", "SET", name, "v")
    client.until("OK", "COMPACT")  # The reserve is whole only between snapshots.
    case.neighbour.fill()
    refused = [reply for name in names if isinstance(reply := client.ask("DEL", name), ReplyError)]
    if refused:
        case.problems.append("%d deletions are refused: %r\n%s"
                             % (len(refused), refused[0], case.server.output(1000)))
    client.expect(0, "DBSIZE")
    client = case.restart()
    client.until(0, "DBSIZE")
    case.neighbour.make_room()
    client.until("OK", "SET", "again", "yes")


def many_snapshots(case, _):
    """A checkpoint does not grow with the number of tables that the store has had. Otherwise, a
    snapshot would in the end not fit into the reserve."""
    client = case.client()
    name = "x" * 1000  # RocksDB's manifest has the first and the last key of each table.
    for number in range(80):
        client.expect("OK", "SET", name, number)
        client.until("OK", "SAVE")
    case.server.kill()  # The files no longer change.
    sizes = [os.path.getsize(path)
             for path in glob.glob(os.path.join(case.data, "*", "*.checkpoint", "MANIFEST-*"))]
    case.server.start()
    if not sizes or max(sizes) > MEGABYTE // 8:
        case.problems.append("the manifests of a tier with one key take %s bytes" % sizes)


def long_values(case, _):
    """A value that has no place on the disk is refused, and stops nobody else."""
    client = case.client()
    client.expect("OK", "SET", "small", "v")
    case.neighbour.fill(left=8 * MEGABYTE)
    client.expect(REFUSED, "SET", "long", "v" * (20 * MEGABYTE))
    client.expect("OK", "SET", "fits", "v" * (2 * MEGABYTE))
    client.expect("OK", "SET", "small", "w")
    client = case.restart()
    client.expect(b"w", "GET", "small")
    client.expect(2 * MEGABYTE, "STRLEN", "fits")
    client.expect(0, "EXISTS", "long")


def own_data(case, _):
    """The store itself fills the disk: once that is deleted it makes room and goes on."""
    client = case.client()
    value, number = case.rng.randbytes(MEGABYTE // 2), 0
    while number < 2000 and (reply := client.ask("SET", "key:%d" % number, value)) == "OK":
        number += 1
    # A further write may succeed, because a snapshot or a compaction can still release space.
    if not str(reply).startswith(REFUSED):
        case.problems.append("the last write got %r instead of a refusal" % reply)
    client.expect("OK", "FLUSHALL")
    client.until("OK", "SET", "again", value)
    client = case.restart()
    client.expect(1, "DBSIZE")


def overwrites(case, _):
    """The store's own work takes all free space again and again. Writes then wait for it."""
    case.neighbour.fill(left=32 * MEGABYTE)
    client = case.client()
    for number in range(200):
        key = "image:%d" % (number if number < 70 else case.rng.randrange(70))
        client.expect("OK", "SET", key, case.rng.randbytes(200_000))


def first_writes(case, _):
    """The free space shrinks right after the start, and a burst of writes arrives before the server
    measures it again. Their data fits, but their log does not."""
    writes = 100
    burst = encode("SET", "image", case.rng.randbytes(200_000)) * writes
    client = case.restart()
    case.neighbour.fill(left=12 * MEGABYTE)
    client.connection.send(burst)
    case.problems.extend({"a write got %r" % reply for _ in range(writes)
                          if (reply := client.connection.read_reply()) != b"+OK\r\n"})


def dirty_keys(case, _):
    """The reserve holds their bytes once, so they must not all be in the spill log at a time."""
    client = case.client()
    for number in range(2000):
        client.expect("OK", "SET", "key:%d" % number, case.rng.randbytes(3500))
    reserve_file = os.path.join(case.data, "holdfast.reserve")
    if not case.clock.wait_until(lambda: os.path.getsize(reserve_file) > 8.5 * MEGABYTE, LIMIT_S):
        case.problems.append("the reserve does not cover the changed keys")
    case.neighbour.fill()
    client.until("OK", "SAVE")


def old_log(case, _):
    """The log of an earlier life fills the disk, and tells mostly of what is gone."""
    client = case.client()
    for _ in range(16):
        client.expect("OK", "SET", "key", case.rng.randbytes(MEGABYTE))
    case.server.kill()
    case.neighbour.fill(left=3 * MEGABYTE)
    case.server.start()
    client = case.client()
    client.until("OK", "SET", "again", case.rng.randbytes(9 * MEGABYTE))
    client.expect(2, "DBSIZE")


def failed_snapshot(case, _):
    """One that finds no room stops what adds data until there is room, not until the next one is
    due."""
    client = case.client()
    for _ in range(4):
        for number in range(8000):
            client.expect("OK", "SET", "key:%d" % number, case.rng.randbytes(1000))
        case.neighbour.fill()
        client.ask("BGSAVE")
        deadline = case.clock.now() + LIMIT_S
        while (reply := client.ask("SET", "more", "")) == "OK" and case.clock.now() < deadline:
            case.neighbour.fill()  # It also takes what the reserve and the snapshot release.
        if reply != "OK" or b"rdb_last_bgsave_status:err" in client.ask("INFO", "persistence"):
            break
        # The snapshot has succeeded, because it got the reserve before the neighbour did.
        case.neighbour.make_room()
        client.until("OK", "SAVE")
    client.until(REFUSED, "SET", "more", "")
    client.expect(1, "DEL", "key:0")
    case.neighbour.make_room()
    client.until("OK", "SET", "again", "", within_s=RESUMES_S)
    client.until("OK", "SAVE")


def read_only(case, _):
    """The file system turns read-only: writes are refused with the reason, reads go on."""
    client = case.client()
    for number in range(100):
        client.expect("OK", "SET", "key:%d" % number, "v")
    client.until([1, 0], "WAITAOF", 1, 0, 1000, within_s=LONG_LIMIT_S)  # A sync can be slow.
    case.volume.turn_read_only()
    client.expect(REFUSED, "SET", "key:0", "w")  # may be the one that finds out
    client = case.client()
    client.expect(REFUSED, "SET", "key:1", "w")
    client.expect(REFUSED, "DEL", "key:2")
    for number in range(1, 100):
        client.expect(b"v", "GET", "key:%d" % number)
    client.expect(100, "DBSIZE")
    if not case.clock.wait_until(
            lambda: "Read-only file system" in case.server.output().split("Background")[0],
            LIMIT_S):
        case.problems.append("the reason is not in the log: " + case.server.output())
    case.server.terminate(timeout_s=LIMIT_S)
    case.volume.mount_again()
    case.server.start()
    client = case.client()
    client.expect(100, "DBSIZE")
    client.expect("OK", "SET", "key:1", "w")


def full_tier(case, _):
    """The cold tier has no room: who needs memory is told that the disk refuses."""
    client = case.client()
    case.neighbour.fill(left=12 * MEGABYTE)
    replies = {}
    for number in range(4000):
        key, value = "key:%d" % number, case.rng.randbytes(10000)
        by_script = ["EVAL", "return redis.call('SET', KEYS[1], ARGV[1])", "1", key, value]
        reply = str(client.ask(*(by_script if number % 2 else ["SET", key, value])))
        replies[reply.split(" ")[0]] = replies.get(reply.split(" ")[0], 0) + 1
    if not set(replies) <= {"OK", "MISCONF"} or len(replies) < 2:
        case.problems.append("answers on a full disk: %r" % replies)
    case.neighbour.make_room()
    client.until("OK", "SET", "again", "yes")


class Writer:
    """One client with a database of its own, and what each of its keys may hold. A refusal changes
    nothing."""
    LENGTHS = [10, 100, 3000, 30000, 100000]
    KINDS = ["set"] * 6 + ["delete", "delete", "take", "exec", "exec", "brief", "flush"]

    def __init__(self, case, number, seed):
        self.case = case
        self.rng = random.Random("%d/%d" % (seed, number))
        self.number = number
        # All data and a log as long as that must leave room on the smallest volume.
        keys = case.volume.megabytes // 4
        self.may_hold = {"key:%d" % key: {None} for key in range(keys)}
        self.brief = {}  # a key that expires: when
        self.answers = {"done": 0, "refused": 0}
        self.thread = None

    def start(self, stopping):
        self.thread = threading.Thread(target=self._run, args=(stopping,), daemon=True)
        self.thread.start()

    def _run(self, stopping):
        try:
            client = self.case.client()
            client.expect("OK", "SELECT", self.number)
            while not stopping.is_set():
                self._step(client, self.rng.choice(self.KINDS))
        except (ConnectionLost, OSError):
            pass  # killed, or a problem that is noted

    def _value(self):
        length = self.rng.choice(self.LENGTHS)
        return b"%d " % self.rng.randrange(1 << 40) * (length // 10)

    def _step(self, client, kind):
        key, value = self.rng.choice(list(self.may_hold)), None
        if kind == "brief":
            name = "brief:%d" % self.rng.randrange(1000)
            self.brief.pop(name, None)  # set or not, if the server is killed now
            if client.ask("SET", name, "v", "PX", "300") == "OK":
                self.brief[name] = time.time() + 0.3
            return
        if kind == "flush" and self.rng.random() < 0.9:
            kind = "set"
        if kind in ("set", "exec"):
            value = self._value()
        commands = {"set": [("SET", key, value)], "delete": [("DEL", key)],
                    "take": [("GETDEL", key)], "flush": [("FLUSHDB",)],
                    "exec": [("MULTI",), ("DEL", key), ("SET", key, value), ("EXEC",)]}[kind]
        changed = list(self.may_hold) if kind == "flush" else [key]
        before = {name: self.may_hold[name] for name in changed}
        self.may_hold.update({name: before[name] | {value} for name in changed})
        replies = [client.ask(*command) for command in commands]
        errors = [reply for reply in replies if isinstance(reply, ReplyError)]
        refused = isinstance(replies[-1], ReplyError)
        if refused and not any(REFUSED in error for error in errors):
            self.case.problems.append("%s: %s" % (kind, replies[-1]))
        if refused:
            self.may_hold.update(before)
        elif self.case.keeps_all:
            self.may_hold.update({name: {value} for name in changed})
        self.answers["refused" if refused else "done"] += 1

    def check(self, client):
        """All keys hold what they may; that is what they hold from now on."""
        client.expect("OK", "SELECT", self.number)
        for key, allowed in self.may_hold.items():
            value = client.ask("GET", key)
            if value not in allowed and not (value is None and self.case.drops):
                self.case.problems.append("%s holds %r, none of the %d values that it may hold"
                                          % (key, value and value[:20], len(allowed)))
            if self.case.keeps_all:
                self.may_hold[key] = {value}
        over = [name for name, when in self.brief.items() if when < time.time()]
        if over and client.ask("EXISTS", *over):
            self.case.problems.append("expired keys are there")


def disturb(case):
    """The disk fills up and gets room again, while snapshots and rewrites are asked for.
    The random pauses are the durations of these states, so they wait for no event."""
    client = case.client()
    for _ in range(case.rng.randrange(1, 4)):
        case.neighbour.fill(left=case.rng.choice([0, 0, MEGABYTE, 5 * MEGABYTE]))
        client.ask(case.rng.choice(["PING", "BGSAVE", "BGREWRITEAOF"]))
        time.sleep(case.rng.uniform(0.05, 1.0))
        if case.rng.random() < 0.7:
            case.neighbour.make_room()
        time.sleep(case.rng.uniform(0.05, 0.5))


def await_expiry(client):
    """Until what is brief has been deleted: a digest counts keys that have expired as well."""
    if not client.clock.wait_until(
            lambda: not re.search(rb"expires=[1-9]", client.ask("INFO", "keyspace")), LIMIT_S):
        client.problems.append("keys that have expired are not deleted")


def turmoil(case, arguments):
    """Clients beside a neighbour that comes and goes, and kills."""
    deadline = time.monotonic() + arguments.seconds
    writers = [Writer(case, number, arguments.seed) for number in range(4)]
    kills = 0
    while time.monotonic() < deadline and not case.problems:
        stopping = threading.Event()
        for writer in writers:
            writer.start(stopping)
        disturb(case)
        if case.rng.random() < 0.5:
            stopping.set()
            for writer in writers:
                writer.thread.join()
        if not case.server.alive():
            return
        case.server.kill()
        stopping.set()
        for writer in writers:
            writer.thread.join()
        kills += 1
        case.server.start()  # on the disk as it is
        for writer in writers:
            writer.check(case.client())
    case.neighbour.make_room()
    client = case.client()
    client.until("OK", "SET", "again", "yes")
    await_expiry(client)
    client.until("OK", "SAVE")
    digest = client.ask("DEBUG", "DIGEST")
    case.restart().expect(digest, "DEBUG", "DIGEST")
    print("  %d kills, %d writes, %d refused" % (
        kills, *(sum(writer.answers[kind] for writer in writers) for kind in ("done", "refused"))))


def rewritten_log(case, _):
    """No rewrite can shrink the log of an empty store, so a write must not wait for one."""
    client = case.client()
    client.expect("OK", "SET", "key", "value")
    client.expect("OK", "FLUSHALL")
    client.until("OK", "SAVE")
    case.neighbour.fill(left=MEGABYTE)
    if not case.clock.wait_until(
            lambda: b"disk_limit_bytes:1\r" in client.ask("INFO", "everything"), LIMIT_S):
        case.problems.append("the server does not notice the full disk")
    client.ask("SET", "key", "value")  # Only a late reply is a problem.
    case.neighbour.make_room()
    client.until("OK", "SET", "key", "value")


def operator(case, _):
    """Whatever is tried on a full disk is answered, and the store works on."""
    client = case.client()
    for number in range(3000):
        client.expect("OK", "SET", "key:%d" % number, case.rng.randbytes(1000))
    keys = 3000 + case.fill(client)
    digest = client.ask("DEBUG", "DIGEST")
    client.expect(REFUSED, "SWAPDB", 0, 1)
    client.expect(REFUSED, "MOVE", "key:1", 1)
    client.expect(REFUSED, "EXPIRE", "key:1", 1)
    client.ask("DEL", "more")
    for command in [("BGREWRITEAOF",), ("BGSAVE",), ("SAVE",),
                    ("DEBUG", "POPULATE", 100000), ("DEBUG", "RELOAD"), ("DEBUG", "DIGEST"),
                    ("BACKUP", "TO", os.path.join(os.path.dirname(case.data), "backup")),
                    ("CONFIG", "SET", "appendonly", "no"), ("CONFIG", "SET", "appendonly", "yes"),
                    ("CONFIG", "SET", "appendfsync", "always"), ("INFO",), ("DBSIZE",)]:
        client.ask(*command)
    client.expect(keys, "DBSIZE")
    case.neighbour.make_room()
    client.until("OK", "SET", "more", "yes")
    client.until("OK", "SAVE")
    client.expect(1, "DEL", "more")
    client = case.restart()
    client.expect(digest, "DEBUG", "DIGEST")
    case.neighbour.fill()
    client.expect(1, "DEL", "key:0")
    case.server.process.terminate()
    if not case.clock.wait_until(lambda: not case.server.alive(), 2 * LIMIT_S):
        case.problems.append("the server does not stop on a full disk")
        case.server.kill()
    case.server.start()
    case.client().expect(keys - 1, "DBSIZE")


def first_data(case, _):
    """An import that has no room ends the start with a line that says so, and can be repeated."""
    case.server.kill()
    shutil.rmtree(case.data)
    os.mkdir(case.data)
    source = case.server.log_path + ".aof"
    with open(source, "wb") as log:
        for number in range(2000):
            log.write(encode("SET", "key:%d" % number, case.rng.randbytes(10000)))
    case.neighbour.fill(left=5 * MEGABYTE)
    flags, case.server.flags = case.server.flags, case.server.flags + ["--import", source]
    try:
        case.server.start()
        case.problems.append("20 MB were imported where 5 MB are free")
    except ServerFailed as failed:
        if "o space left on device" not in str(failed):
            case.problems.append("the disk is not named: %s" % failed)
    case.neighbour.make_room()
    case.server.start()
    case.client().expect(2000, "DBSIZE")
    case.server.flags = flags
    case.restart().expect(2000, "DBSIZE")
    os.unlink(source)


SPILLS = ["--maxmemory", "4mb"]
DROPS = ["--maxmemory", "4mb", "--maxmemory-policy", "allkeys-lru", "--eviction-action", "drop"]
UNLOGGED = ["--appendonly", "no", "--maxmemory", "4mb", "--save", "1 10"]
# With the flags of their server.
CASES = {
    "fresh": (fresh, logged("everysec")),
    "deletes": (deletes, logged("everysec")),
    "reserve": (reserve, logged("everysec")),
    "many_snapshots": (many_snapshots, logged("everysec")),
    "long_values": (long_values, logged("everysec")),
    "own_data": (own_data, logged("everysec")),
    "overwrites": (overwrites, logged("everysec", ["--maxmemory", "12mb"])),
    "first_writes": (first_writes, logged("everysec")),
    "dirty_keys": (dirty_keys, logged("everysec")),
    "old_log": (old_log, logged("everysec")),
    "failed_snapshot": (failed_snapshot, logged("everysec", ["--save", "3600 1"])),
    "read_only": (read_only, logged("everysec")),
    "full_tier": (full_tier, logged("everysec", ["--maxmemory", "10mb"])),
    "operator": (operator, logged("everysec")),
    "first_data": (first_data, logged("everysec")),
    "rewritten_log": (rewritten_log, logged("everysec", DROPS)),
    "turmoil_always": (turmoil, logged("always", SPILLS)),
    "turmoil_everysec": (turmoil, logged("everysec", SPILLS + ["--save", "2 100"])),
    "turmoil_no": (turmoil, logged("no", SPILLS)),
    "turmoil_drop": (turmoil, logged("everysec", DROPS)),
    "turmoil_unlogged": (turmoil, UNLOGGED),
}


def run_case(name, binary, volume, arguments):
    started = time.monotonic()
    run, flags = CASES[name]
    with Case(binary, volume, flags, arguments.seed) as case:
        try:
            run(case, arguments)
        except (ConnectionLost, Failed, OSError) as failed:
            case.problems.append("%s: %s\n%s"
                                 % (type(failed).__name__, failed, case.server.output()))
        except ServerFailed as failed:
            case.problems.append("no start: %s" % failed)
        else:
            if not case.server.alive():
                case.problems.append("the server ended by itself:\n" + case.server.output())
    print("%s, %s: %d problems in %.1f s"
          % (volume.name, name, len(case.problems), time.monotonic() - started), flush=True)
    if case.problems:  # The next case cannot even begin if this one has left the volume read-only.
        print(case.problems[0], flush=True)
    return ["%s on %s: %s" % (name, volume.kind, problem) for problem in case.problems[:10]]


OPTIONS = [
    option("--seconds", type=float, default=6, help="of the campaign, for each volume"),
    option("--only", choices=list(CASES), default=None),
    option("--volume", choices=["tmpfs", "ext4"], default=None),
]


def run_on_volumes(options):
    if (options.only, options.volume) == ("read_only", "tmpfs"):
        options.usage_error("the case read_only needs ext4")
    problems = []
    for kind, megabytes in (("tmpfs", 48), ("ext4", 300)):
        if options.volume not in (None, kind):
            continue
        try:
            volume = Volume(kind, megabytes)
        except Skipped as skipped:
            skip(kind, str(skipped))
            continue
        try:
            for name in CASES:
                if options.only in (None, name) and (name, kind) != ("read_only", "tmpfs"):
                    problems += run_case(name, options.server, volume, options)
        finally:
            volume.close()
    return problems


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run_on_volumes, options=OPTIONS, seed=True))
