#!/usr/bin/env python3
"""Deleting always frees the disk. Each case fills a small volume until writes are refused, deletes
most of the data in one way, and expects writes to resume without any other action. A cache with
`drop-coldest` has to delete keys by itself.

It mounts file systems, so without root it is skipped.

  deleting_frees_test.py --only pops                    one case
  deleting_frees_test.py --only cycles --seconds 1800   fill and drain the disk for half an hour
  deleting_frees_test.py --volume ext4 --megabytes 300  another kind and size of volume
"""

import argparse
import contextlib
import itertools
import os
import re
import select
import signal
import subprocess
import sys
import threading
import time

from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.faulty_disk import faulty_disk_wrapper
from harness.server_clock import ServerClock
from harness.server_process import ServerProcess
from harness.skips import skip
from harness.small_volume import MEGABYTE, Neighbour, Skipped, Volume

SIZE = 2000


class Store:
    """A server on a volume that is three times as large as its memory limit."""

    def __init__(self, options, volume, folder):
        self.volume = volume
        self.capacity = volume.megabytes * MEGABYTE
        self.neighbour = Neighbour(volume)
        self.data = os.path.join(volume.path, "data")
        os.mkdir(self.data)
        self.server = ServerProcess(options.server, ["--maxmemory", self.capacity // 3],
                                    folder=self.data, start=False)
        self.server.log_path = os.path.join(folder, "server-output.txt")
        self.reserve = os.path.join(self.data, "holdfast.reserve")
        self.fault = os.path.join(folder, "fault")
        self.client = None
        self.refusal = None
        self.options = options

    def start(self, *flags):
        self.server.flags += [str(flag) for flag in flags]
        self.client = self.server.start().connect(timeout_s=PATIENCE_S)
        return self

    def restart(self):
        self.server.kill()
        return self.start()

    def field(self, name):
        return int(self.client.info("tiering")[name])

    def send(self, commands, batch=100):
        """Returns for each command whether it ran. The only error may be a full disk."""
        ran = []
        for at in range(0, len(commands), batch):
            for reply in self.client.pipeline(commands[at:at + batch]):
                expect("an unexpected error: %r" % reply[:200],
                       not reply.startswith(b"-") or reply.startswith(b"-MISCONF "))
                ran.append(not reply.startswith(b"-"))
                if not ran[-1]:
                    self.refusal = reply
        return ran

    def fill(self, command, first=0):
        """Sends command(n) until all are refused for a second. Returns the accepted n.

        That second is the server's own, because a snapshot or a compaction that is about to make
        room may have to wait for the CPU much longer."""
        accepted, starts = [], itertools.count(first, 100)

        def accepts_some():
            start = next(starts)
            ran = self.send([command(n) for n in range(start, start + 100)])
            accepted.extend(itertools.compress(itertools.count(start), ran))
            if not any(ran):
                time.sleep(0.1)
            return any(ran)
        with ServerClock(self.server) as clock:
            while clock.wait_until(accepts_some, 1):
                pass
        return accepted

    def fill_all(self, command):
        """Another program then takes the space that the store has left free."""
        accepted = self.fill(command)
        expect("only %d commands were accepted" % len(accepted),
               len(accepted) * SIZE > self.capacity // 3)
        self.take_free_space()
        return accepted

    def take_free_space(self):
        """The neighbour fills the disk at a moment when the reserve is whole."""
        def filled():
            info = self.client.must("INFO", "tiering", "persistence")
            if b"compaction_in_progress:1" in info or b"rdb_bgsave_in_progress:1" in info:
                return False
            self.server.process.send_signal(signal.SIGSTOP)
            try:
                whole = (os.path.exists(self.reserve)
                         and os.path.getsize(self.reserve) > self.capacity // 10)
                if whole:
                    self.neighbour.fill()
                return whole
            finally:
                self.server.process.send_signal(signal.SIGCONT)
        eventually("the reserve is whole", filled, PATIENCE_S)

    def delete(self, commands):
        ran = self.send(commands)
        expect("%d commands were refused: %r" % (ran.count(False), self.refusal), all(ran))

    def expect_writes(self, copies=1):
        """Data whose copies take a sixth of the volume can be written without one refusal."""
        size = self.capacity // 600 // copies

        def takes_writes():
            ran = all(self.send([("SET", "probe:%d" % n, os.urandom(size))])[0] for n in range(100))
            if not ran:
                time.sleep(0.2)  # Each attempt leaves garbage, so they must not be too frequent.
            return ran
        eventually("writes resume", takes_writes, PATIENCE_S)
        self.delete([("DEL", "probe:%d" % n) for n in range(100)])


def most(numbers):
    return [n for index, n in enumerate(numbers) if index % 10 != 0]


def key(n):
    return "page:%0100d" % n


def new_string(n):
    return ("SET", key(n), os.urandom(SIZE))


def delete_strings(store, restarts=False):
    numbers = store.fill_all(new_string)
    if restarts:
        store.restart()
    store.delete([("DEL", key(n)) for n in most(numbers)])
    store.expect_writes()
    return len(numbers) - len(most(numbers))


def case_keys_after_a_restart(store):
    left = delete_strings(store.start(), restarts=True)
    expect("the other keys are kept", store.restart().client.must("DBSIZE") == left)


def case_without_a_log(store):
    delete_strings(store.start("--appendonly", "no"))


def case_kept_checkpoints(store):
    store.start("--snapshot-keep", 3)
    numbers = store.fill(new_string)
    store.take_free_space()
    store.delete([("DEL", key(n)) for n in most(numbers)])
    store.expect_writes()


def case_without_a_tier(store):
    delete_strings(store.start("--eviction-action", "drop", "--maxmemory", 0))


def case_tier_on_another_volume(store):
    with contextlib.closing(Volume("tmpfs", 2 * store.volume.megabytes)) as other:
        os.symlink(other.path, os.path.join(store.data, "live-tier"))
        numbers = store.start().fill(new_string)
        store.take_free_space()
        store.delete([("DEL", key(n)) for n in most(numbers)])
        store.expect_writes(copies=2)  # The next checkpoint shares no table with the last one.
        store.server.kill()


def case_pops_and_trims(store):
    def add(n):
        value = os.urandom(SIZE)
        return [("RPUSH", "list", value), ("SADD", "set", value),
                ("XADD", "stream", "*", "f", value), ("HSET", "hash", n, value)][n % 4]
    numbers = store.start().fill_all(add)
    pops = len(numbers) // 4 * 9 // 100
    store.delete([("LPOP", "list", 10), ("SPOP", "set", 10)] * pops
                 + [("XTRIM", "stream", "MAXLEN", pops)]
                 + [("HDEL", "hash", n) for n in most([n for n in numbers if n % 4 == 3])])
    store.expect_writes()


def case_transactions_and_scripts(store):
    numbers = most(store.start().fill_all(new_string))
    store.delete([command for n in numbers[0::2] for command in
                  (("MULTI",), ("UNLINK", key(n)), ("EXEC",))])
    store.delete([("EVAL", "return redis.call('DEL', KEYS[1])", 1, key(n)) for n in numbers[1::2]])
    store.expect_writes()


def case_flushall_of_long_values(store):
    store.start().fill(lambda n: ("SET", n, os.urandom(100_000)) if n % 10 == 0 else new_string(n))
    store.take_free_space()
    store.restart().delete([("FLUSHALL",)])
    store.expect_writes()


def case_a_program_that_goes_on_filling(store):
    """It takes all space that becomes free, which must not be the whole reserve."""
    numbers = store.start().fill_all(new_string)
    stop = threading.Event()

    def fill():
        while not stop.wait(0.01):
            store.neighbour.fill()
    thread = threading.Thread(target=fill)
    thread.start()
    try:
        store.delete([("DEL", key(n)) for n in numbers[:100]])
        store.client.command("SAVE")
    finally:
        stop.set()
        thread.join()
    store.delete([("DEL", key(n)) for n in most(numbers)])
    store.expect_writes()


def fill_during_a_compaction(store, goes_on):
    """Without the AOF, the store has released its reserve for a third of the volume just then."""
    numbers = store.start("--appendonly", "no").fill(new_string)
    store.delete([("DEL", key(n)) for n in numbers[len(numbers) // 2:]])
    eventually("COMPACT finds room", lambda: store.client.command("COMPACT") == "OK", PATIENCE_S)
    numbers = numbers[:len(numbers) // 2]

    def fills_during_compaction():
        store.delete([new_string(n) for n in numbers])
        with store.server.connect(timeout_s=PATIENCE_S) as other:
            other.send(b"COMPACT\r\n")
            while not select.select([other.socket], [], [], 0)[0]:
                if store.field("compaction_in_progress") and (goes_on or not has_filled()):
                    store.neighbour.fill()
        return has_filled()

    def has_filled():
        return os.path.exists(store.neighbour.path)
    eventually("the other program meets a compaction", fills_during_compaction, PATIENCE_S)
    store.neighbour.fill()
    store.delete([("DEL", key(n)) for n in most(numbers)])


def case_a_program_that_starts_during_a_snapshot(store):
    fill_during_a_compaction(store, goes_on=False)
    store.expect_writes()


def case_a_program_that_takes_what_a_compaction_frees(store):
    """It can get the room for the next compaction, so the manual promises only FLUSHALL."""
    fill_during_a_compaction(store, goes_on=True)
    store.delete([("FLUSHALL",)])
    store.expect_writes()


def case_obsolete_tables_are_not_free_space(store):
    """RocksDB removes the tables some time after FLUSHALL. If writes were admitted before then, the
    snapshot that frees the space would not fit."""
    store.server.wrapper = faulty_disk_wrapper(store.fault)
    store.start("--appendonly", "no").delete([new_string(n) for n in range(4000)])
    store.client.must("COMPACT")
    os.symlink("obsolete-tables", store.fault)
    store.client.must(*new_string(0))
    store.take_free_space()
    eventually("a compaction fails",
               lambda: "Could not free disk space" in store.server.output(MEGABYTE), PATIENCE_S)
    store.delete([("FLUSHALL",)])
    eventually("the tables are obsolete", lambda: store.field("cold_disk_bytes") < 4 * MEGABYTE,
               PATIENCE_S)
    accepted = len(store.fill(new_string))
    expect("%d writes were accepted without room" % accepted, accepted * SIZE < 2 * MEGABYTE)
    os.unlink(store.fault)
    # RocksDB repeats a failed removal only after a checkpoint.
    eventually("a snapshot fits", lambda: store.client.command("SAVE") == "OK", PATIENCE_S)
    store.expect_writes()


def case_long_names(store):
    """The names compress well, so the reserve is far smaller than their deletions in the AOF."""
    names = ["%05d" % n + "x" * 3000 for n in range(4000)]
    store.start().delete([("SET", name, 1) for name in names])
    store.client.must("COMPACT")
    store.server.kill()
    store.neighbour.fill()
    store.start().delete([("DEL", name) for name in names])
    expect("all keys are gone", store.restart().client.must("DBSIZE") == 0)


def case_no_inodes(store):
    """The store holds no inodes in reserve, so it has to tell the operator what is wrong."""
    store.start().delete([new_string(n) for n in range(100)])
    subprocess.run(["mount", "-o", "remount,nr_inodes=200", store.volume.path], check=True)
    others = [os.path.join(store.volume.path, "other-%d" % n) for n in range(200)]
    for path in others:
        with contextlib.suppress(OSError), open(path, "w"):
            pass
    eventually("INFO shows the full disk", lambda: store.field("disk_full") == 1, PATIENCE_S)
    eventually("the log names the cause", lambda: "no inodes left" in store.server.output())
    expect("a snapshot fails", store.client.command("SAVE") != "OK")
    for path in filter(os.path.exists, others):
        os.unlink(path)
    eventually("the disk is no longer full", lambda: store.field("disk_full") == 0, PATIENCE_S)
    store.expect_writes()


def case_flushall_with_little_reserve(store):
    """The other program has taken most of the reserve, and deletions compete for the rest."""
    names = ["%05d" % n + os.urandom(2000).hex() for n in range(1500)]
    store.start().delete([("SET", name, 1) for name in names])
    store.client.must("SET", "large", os.urandom(5 * MEGABYTE))
    store.server.kill()
    with open(store.reserve, "wb") as reserve:
        reserve.write(bytes(MEGABYTE))
    store.neighbour.fill()
    ran = store.start().send([("DEL", name) for name in names])
    expect("the first deletion runs", ran[0])
    eventually("FLUSHALL runs", lambda: store.send([("FLUSHALL",)])[0], PATIENCE_S)
    eventually("writes resume", lambda: store.send([new_string(0)])[0], PATIENCE_S)


def case_snapshots_of_deletions_leave_room_for_flushall(store):
    """No compaction fits, so the tombstones of each snapshot take some of the last free space."""
    store.server.wrapper = faulty_disk_wrapper(store.fault)
    store.start().delete([new_string(n) for n in range(5500)])
    store.client.must("COMPACT")
    store.delete([new_string(n) for n in range(500)])
    eventually("a snapshot is taken", lambda: store.client.command("SAVE") == "OK", PATIENCE_S)
    store.server.kill()
    with open(store.reserve, "wb") as reserve:
        reserve.write(bytes(600 << 10))
    store.neighbour.fill()
    os.symlink("compactions", store.fault)
    store.start()
    store.send([("DEL", key(n)) for n in most(range(5500))])
    expect("some deletions have run", store.client.must("DBSIZE") < 5500)
    store.client.command("SAVE")
    os.unlink(store.fault)
    eventually("FLUSHALL runs", lambda: store.send([("FLUSHALL",)])[0], PATIENCE_S)
    eventually("writes resume", lambda: store.send([new_string(0)])[0], PATIENCE_S)


def case_small_snapshots_leave_room_for_flushall(store):
    """After each snapshot, another program takes the space that the store had released for it. It
    leaves so much that the store does not see a full disk."""
    store.server.wrapper = faulty_disk_wrapper(store.fault)
    store.start("--appendonly", "no").delete([new_string(n) for n in range(5500)])
    store.client.must("COMPACT")
    store.server.kill()
    with open(store.reserve, "wb") as reserve:
        reserve.write(bytes(900 << 10))
    store.neighbour.fill()
    os.symlink("compactions", store.fault)
    store.start()
    for _ in range(8):
        eventually("SAVE ends", lambda: "in progress" not in store.client.command("SAVE"),
                   PATIENCE_S)
        store.neighbour.fill(left=40 << 10)
    store.neighbour.fill()
    os.unlink(store.fault)
    store.delete([("FLUSHALL",)])
    store.expect_writes()


def case_replica(store):
    """The primary's deletions reach a replica whose disk is full."""
    with ServerProcess(store.options.server, ["--appendonly", "no", "--save", ""]) as primary:
        with primary.connect() as client:
            def replica_has_all():
                return store.client.command("DBSIZE") == client.must("DBSIZE")
            client.must("SET", "first", 1)
            store.start().client.must("REPLICAOF", "127.0.0.1", primary.port)
            eventually("the replica synchronizes", replica_has_all, PATIENCE_S)
            count = store.capacity // 2 // SIZE
            for first in range(0, count, 100):
                client.pipeline([new_string(n) for n in range(first, first + 100)])
            eventually("the replica catches up", replica_has_all, PATIENCE_S)
            store.client.must("COMPACT")
            store.neighbour.fill()
            eventually("the disk is full", lambda: store.field("disk_full") == 1, PATIENCE_S)
            client.pipeline([("DEL", key(n)) for n in most(range(count))])
            client.pipeline([new_string(n) for n in range(count, count + count // 3)])
            eventually("the replica applies everything", replica_has_all, PATIENCE_S)


def case_cycles(store):
    """The disk is filled and drained again and again. A third of the keys expire by themselves."""
    deadline = time.monotonic() + store.options.seconds
    store.start()
    kept = {}
    for cycle in range(sys.maxsize):
        size, first = SIZE // (1 + cycle % 3), cycle * 10_000_000
        values = {}

        def add(n):
            values[n] = os.urandom(size)
            return [("SET", key(n), values[n]), ("SET", key(n), values[n], "PX", 4000),
                    ("RPUSH", "jobs", values[n])][n % 3]
        numbers = store.fill(add, first)
        used = store.field("disk_bytes")
        if cycle % 2 == 1:
            store.take_free_space()
        if cycle % 4 >= 2:
            store.restart()
        for n, value in kept.items():
            expect("an acknowledged write is kept", store.client.must("GET", key(n)) == value)
        strings = [n for n in numbers if n % 3 == 0]
        store.delete([("DEL", key(n)) for n in [*kept, *most(strings)]]
                     + [("LPOP", "jobs", 50)] * (len(numbers) // 150))
        kept = {n: values[n] for n in strings[::10]}
        started = time.monotonic()
        store.expect_writes()
        store.neighbour.make_room()
        if store.options.seconds:
            print("  cycle %d: %d writes took %d MB, and writes resumed after %.1f s"
                  % (cycle, len(numbers), used // MEGABYTE, time.monotonic() - started), flush=True)
        if time.monotonic() > deadline:
            return


def write_as_a_cache(store, *options):
    """Writes more than the volume holds, for which keys are deleted. On a very busy machine, that
    work may stand still for the ten seconds after which a write is refused. So a refusal is a
    failure only if a write was accepted in the last ten seconds. After a later one, the writes
    have to resume."""
    accepted_at = time.monotonic()

    def accepts(commands):
        nonlocal accepted_at
        sent_at = time.monotonic()  # The server may begin to hold writers before its reply arrives.
        ran = store.send(commands)
        if any(ran):
            accepted_at = sent_at
        return all(ran)
    for first in range(0, 5 * store.capacity // 4 // (4 * SIZE), 20):
        commands = [("SET", key(n), os.urandom(4 * SIZE), *options)
                    for n in range(first, first + 20)]
        if not accepts(commands):
            expect("a write was refused early: %r" % store.refusal,
                   time.monotonic() - accepted_at > 10)
            eventually("writes resume", lambda: accepts(commands), PATIENCE_S)
    expect("the cache stays filled", store.client.must("DBSIZE") * 4 * SIZE > store.capacity // 4)
    expect("the limit is below the size of the volume",
           store.capacity // 2 < store.field("disk_limit_bytes") < store.capacity)


def case_a_cache_needs_no_max_disk(store):
    store.start("--max-disk-policy", "drop-coldest", "--maxmemory-policy", "volatile-lru",
                "--warmup", "no")
    jobs = ["job:%d" % n for n in range(200)]
    store.send([("HSET", job, "payload", os.urandom(SIZE)) for job in jobs])
    store.client.must("COMPACT")
    expect("the jobs are cold after a restart", store.restart().field("cold_keys") == len(jobs))
    write_as_a_cache(store, "EX", 86400)
    expect("no key without a TTL is deleted", store.client.must("EXISTS", *jobs) == len(jobs))


def case_the_refusal_names_the_policy_for_a_cache(store):
    store.start("--max-disk", 2 * store.capacity, "--stop-writes-on-bgsave-error", "no")
    numbers = itertools.count()

    def names_the_policy():
        store.send([("SET", key(next(numbers)), os.urandom(SIZE)) for _ in range(1000)])
        return b"max-disk-policy drop-coldest" in (store.refusal or b"")
    eventually("a refusal names the policy", names_the_policy, PATIENCE_S)
    count = store.client.must("DBSIZE")
    store.client.must("CONFIG", "SET", "max-disk-policy", "drop-coldest")
    eventually("keys are deleted", lambda: store.client.must("DBSIZE") < count, PATIENCE_S)
    store.expect_writes()


def run(case, options, folder):
    if case is case_no_inodes:  # Only a tmpfs can change its number of inodes.
        options = argparse.Namespace(**{**vars(options), "volume": "tmpfs"})
    if case is case_obsolete_tables_are_not_free_space:  # Its sizes suit only this volume.
        options = argparse.Namespace(**{**vars(options), "volume": "tmpfs", "megabytes": 32})
    try:
        volume = Volume(options.volume, options.megabytes)
    except Skipped as skipped:
        return skip(options.volume, str(skipped))
    with contextlib.closing(volume):
        store = Store(options, volume, folder)
        try:
            return case(store)
        except BaseException:
            # Repeated failures of snapshots would hide what led to them.
            lines = store.server.output(MEGABYTE).replace(store.data, ".").splitlines()
            print(*[line for line in lines if not re.search("saving (started|failed)", line)][-25:],
                  *lines[-2:], sep="\n", flush=True)
            subprocess.run(["du", "-ak", "--max-depth=2", volume.path], check=False)
            raise
        finally:
            store.server.kill()


OPTIONS = [
    option("--seconds", type=float, default=0, help="for which the case `cycles` goes on"),
    option("--volume", choices=["tmpfs", "ext4"], default="tmpfs"),
    option("--megabytes", type=int, default=32, help="the size of the volume"),
]

if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run, options=OPTIONS))
