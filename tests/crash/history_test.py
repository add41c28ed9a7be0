#!/usr/bin/env python3
"""Every snapshot and rewrite keeps the history of `history-keep` while there is room
for it, and a store without a cold tier can be backed up.

The cases with a small volume mount a file system, so without root they are skipped.
"""

import contextlib
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from harness.aof_checker import run_aof_check
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.deployment import await_saves, shut_down
from harness.faulty_disk import faulty_disk_wrapper
from harness.resp import encode
from harness.server_process import REDIS_SERVER, ServerProcess
from harness.shifted_clock import ShiftedClock
from harness.skips import skip
from harness.small_volume import MEGABYTE, Neighbour, Skipped, Volume

DROP = ("--eviction-action", "drop")
MODES = ((), DROP)
SECRET = b"a secret that is written only once"


class Store(ServerProcess):
    def __init__(self, binary, folder, *flags, data=None, wrapper=()):
        super().__init__(binary, ["--enable-debug-command", "yes", "--save", "", *flags],
                         folder=data or tempfile.mkdtemp(dir=folder), wrapper=wrapper, start=False)
        self.log_path = os.path.join(folder, "server-output.txt")
        self.scratch = folder
        self.start()

    def must(self, *command):
        with self.connect(timeout_s=PATIENCE_S) as client:
            return client.must(*command)

    def field(self, name):
        with self.connect(timeout_s=PATIENCE_S) as client:
            return int(client.info("everything")[name])

    def files(self, pattern):
        return sorted(glob.glob(os.path.join(self.folder, "appendonlydir", pattern)))

    def write(self, prefix, kilobytes):
        with self.connect(timeout_s=PATIENCE_S) as client:
            for number in range(kilobytes // 20):
                client.must("SET", "%s:%d" % (prefix, number), os.urandom(20_000))

    def save_by_itself(self):
        if self.field("tier_enabled"):
            self.must("DEBUG", "RELOAD")
            return
        before = self.field("aof_rewrites")
        self.must("SET", "growth", "x" * (self.field("aof_base_size") // 50 + 1))
        self.must("CONFIG", "SET", "auto-aof-rewrite-percentage", 1, "auto-aof-rewrite-min-size", 1)
        eventually("a rewrite", lambda: self.field("aof_rewrites") > before, PATIENCE_S)
        self.must("CONFIG", "SET", "auto-aof-rewrite-percentage", 0)
        eventually("its end", lambda: not self.field("aof_rewrite_in_progress"), PATIENCE_S)

    def mark(self):
        """Returns the present time, and the digest of the data."""
        time.sleep(0.02)
        now = "%.3f" % time.time()
        time.sleep(0.02)
        return now, self.must("DEBUG", "DIGEST")

    def truncate(self, when, status=0):
        self.terminate()
        check("--yes", "--truncate-to-timestamp", when, self.folder, status=status)
        check(self.folder)
        self.start()

    def restore(self, mark):
        self.truncate(mark[0])
        expect("the data of %s is back" % mark[0], self.must("DEBUG", "DIGEST") == mark[1])

    def expect_export(self, mark):
        path = os.path.join(tempfile.mkdtemp(dir=self.scratch), "export.aof")
        check("--export", path, "--truncate-to-timestamp", mark[0], self.folder)
        with Store(self.binary, self.scratch, *DROP, "--import", path) as copy:
            expect("the export has the data of " + mark[0], copy.must("DEBUG", "DIGEST") == mark[1])


def check(*arguments, status=0):
    run = run_aof_check(*arguments, status=status)
    return run.stdout + run.stderr


def case_undo_flushall(binary, folder):
    """The history begins with an empty store, a base or a checkpoint."""
    for flags in (*MODES, ("--snapshot-keep", 2)):
        for saves_first in (False, True):
            with Store(binary, folder, *flags) as store:
                store.write("first", 40)
                if saves_first:
                    store.must("SAVE")
                marks = []
                for number in range(4):
                    store.must("RPUSH", "list", number)
                    marks.append(store.mark())
                    store.save_by_itself()
                starts = store.files("*.checkpoint") + store.files("*.base.aof")
                expect("few are kept: %s" % starts, len(starts) <= 2 + ("--snapshot-keep" in flags))
                store.must("FLUSHALL")
                store.save_by_itself()
                earliest = store.field("history_earliest_time")
                expect("INFO shows the history", 0 < earliest <= float(marks[0][0]))
                store.expect_export(marks[1])
                store.truncate(earliest - 1, status=2)
                store.restore(marks[3])
                store.must("FLUSHALL")
                store.save_by_itself()
                store.restore(marks[0])


def case_several_periods(binary, folder):
    """Under max-disk, these periods are too large to be merged."""
    for flags in MODES:
        with Store(binary, folder, *flags, "--max-disk", "16mb") as store:
            marks = []
            for _ in range(4):
                for _ in range(25):
                    store.write("key", 100)
                marks.append(store.mark())
                store.save_by_itself()
            starts = store.files("*.checkpoint") + store.files("*.base.aof")
            expect("there are several starts: %s" % starts, len(starts) >= 3)
            store.restore(marks[2])
            store.restore(marks[0])


def case_files_of_redis(binary, folder):
    for flags in MODES:
        data = tempfile.mkdtemp(dir=folder)
        with open(os.path.join(data, "appendonly.aof"), "wb") as log:
            log.write(encode("SET", "from", "redis"))
        with Store(binary, folder, *flags, data=data) as store:
            mark = store.mark()
            store.must("FLUSHALL")
            store.save_by_itself()
            store.terminate()
            if flags == DROP:
                shutil.copytree(data, data + "-redis")
                with Store(REDIS_SERVER, folder, "--appendonly", "yes",
                           data=data + "-redis") as redis:
                    expect("Redis skips the history", redis.must("KEYS", "*") == [b"growth"])
            store.start()
            store.restore(mark)


def case_a_replica_keeps_what_a_synchronization_replaces(binary, folder):
    with Store(binary, folder) as primary, Store(binary, folder) as replica:
        primary.write("theirs", 100)
        replica.write("ours", 100)
        before = replica.mark()
        replica.must("REPLICAOF", "127.0.0.1", primary.port)
        eventually("the link", lambda: b"link_status:up" in replica.must("INFO"), PATIENCE_S)
        after = replica.mark()
        replica.terminate()
        replica.expect_export(after)
        flush, = json.loads(check("--history", "--json", replica.folder))["events"]
        for point in ("before", "position"):
            replica.expect_export((flush[point], before[1]))
        replica.restore(before)


def case_an_edited_log_stays_in_it(binary, folder):
    """Redis's recipe against a flush edits the log, and an editor replaces the open file."""
    with Store(binary, folder) as store:
        store.write("first", 40)
        before = store.mark()
        store.must("FLUSHALL")
        store.must("WAITAOF", 1, 0, 0)
        path = store.files("*.incr.aof")[-1]
        os.rename(shutil.copy(path, path + ".edited"), path)
        store.write("later", 40)
        eventually("the server saves again", lambda: "finished successfully" in
                   store.output().partition("is missing")[2], PATIENCE_S)
        store.expect_export(before)


def case_every_save_keeps_it(binary, folder):
    for flags in (*MODES, ("--redis-compatible", "yes", "--history-keep", 3600)):
        with Store(binary, folder, *flags) as store:
            store.must("SET", "key", SECRET)
            mark = store.mark()
            store.must("FLUSHALL")
            for command in ("SAVE", "BGSAVE", "BGREWRITEAOF", "COMPACT"):
                store.must("INCR", "counter")
                store.must(command)
                await_saves(store)
            store.must("DEBUG", "RELOAD")
            store.must("BACKUP", "TO", tempfile.mkdtemp(dir=folder))
            shut_down(store, "SAVE")
            store.expect_export(mark)
            store.start().must("CONFIG", "SET", "history-keep", 0, "snapshot-keep", 1)
            store.must("COMPACT")
            found = subprocess.run(["grep", "-rq", SECRET, store.folder], check=False)
            expect("the manual's way erases the value", found.returncode == 1)
            store.must("CONFIG", "SET", "history-keep", "3600 always")
            with store.connect() as client:
                for wrong in ("", "-1", "1h", "always", "5 never", "5 always 6"):
                    expect("%r is refused" % wrong,
                           "seconds" in client.command("CONFIG", "SET", "history-keep", wrong))


def case_age_and_gaps(binary, folder):
    def switch_log(store):
        store.must("CONFIG", "SET", "appendonly", "no")
        eventually("the log is off", lambda: "append only file is off" in store.output())
        store.must("CONFIG", "SET", "appendonly", "yes")

    def lose_a_log(store):
        store.kill()
        os.remove(store.files("*.incr.aof")[0])
        check(store.folder)
        store.start()

    def expire(store):
        store.must("CONFIG", "SET", "history-keep", 1)

    for flags in MODES:
        for end in (switch_log, lose_a_log, expire):
            with Store(binary, folder, *flags) as store:
                store.must("SAVE")
                store.must("SET", "key", "value")
                store.save_by_itself()
                expect("there is a history", store.field("history_bytes") > 0)
                end(store)
                eventually("it is gone after " + end.__name__, lambda: len(store.files("*")) == 3
                           and store.field("history_bytes") == 0, PATIENCE_S)
                store.kill()
                expect("the data stays", store.start().must("GET", "key") == b"value")


def case_the_disk_is_measured_while_it_is_removed(binary, folder):
    """Slowed writers wait for the next measurement. The files exceed the lower limit meanwhile."""
    fault = os.path.join(folder, "fault")
    with Store(binary, folder, "--max-disk", "600mb", "--max-replay-time", 0,
               "--auto-aof-rewrite-percentage", 0, wrapper=faulty_disk_wrapper(fault)) as store:
        for _ in range(70):
            store.must("SET", "key", os.urandom(MEGABYTE))
        store.save_by_itself()
        eventually("the history", lambda: store.field("history_bytes") > 64 * MEGABYTE, PATIENCE_S)
        os.symlink("log-removal", fault)
        try:
            store.must("CONFIG", "SET", "max-disk", "40mb")
            eventually("it is released", lambda: store.field("history_bytes") == 0, PATIENCE_S)
            before = store.field("disk_bytes")
            expect("its files still count", before > 64 * MEGABYTE)
            store.must("SET", "later", os.urandom(MEGABYTE))
            eventually("the disk is measured", lambda: store.field("disk_bytes") > before,
                       PATIENCE_S)
        finally:
            os.remove(fault)
        eventually("its files are gone", lambda: store.field("disk_bytes") < 8 * MEGABYTE
                   and len(store.files("*.incr.aof")) == 1, PATIENCE_S)
        store.kill()
        expect("the data stays", store.start().must("DBSIZE") == 2)


def case_a_time_without_later_writes(binary, folder):
    for flags in MODES:
        with Store(binary, folder, *flags) as store:
            store.write("key", 100)
            store.must("SAVE")
            mark = store.mark()
            store.must("BACKUP", "TO", tempfile.mkdtemp(dir=folder))
            store.must("FLUSHALL")
            store.expect_export(mark)


def case_it_keeps_no_values_that_were_deleted_before_it_began(binary, folder):
    with Store(binary, folder, "--history-keep", 0) as store:
        store.write("key", 24_000)
        store.must("SAVE")
        store.must("DEL", *("key:%d" % number for number in range(1, 1200)))
        store.must("SAVE")
        store.must("CONFIG", "SET", "history-keep", 3600)
        eventually("the idle server frees their space", lambda: (
            store.field("cold_disk_bytes") < MEGABYTE and store.field("disk_bytes") < 4 * MEGABYTE),
            PATIENCE_S)


def case_clock_went_back_in_an_earlier_period(binary, folder):
    clock = ShiftedClock(Path(folder))
    with Store(binary, folder, "--history-keep", 86400, wrapper=clock.wrapper) as store:
        store.write("key", 100)
        when, digest = store.mark()
        store.must("FLUSHALL")
        clock.jump(-600)
        for _ in range(2):
            store.write("later", 100)
            store.save_by_itself()
        positions = re.findall(r"[\d.]+@\d+", check("--at", when, "--restore", folder + "/restored",
                                                    store.folder, status=2))
        store.expect_export((positions[0], digest))


def case_damaged_start(binary, folder):
    """The check reads the retained base, or the tables that only the retained checkpoint has."""
    for flags, pattern in ((DROP, "*.base.aof"), ((), "*.checkpoint/*.sst")):
        with Store(binary, folder, "--history-keep", 0, *flags) as store:
            store.write("key", 200)
            store.must("SAVE")
            path = max(store.files(pattern), key=os.path.getsize)
            store.must("CONFIG", "SET", "history-keep", 3600)  # The history begins with that file.
            store.must("FLUSHALL")
            store.must("SET", "later", 1)
            store.must("COMPACT")
            store.terminate()
            check(store.folder)
            with open(path, "r+b") as file:
                file.seek(os.path.getsize(path) // 2)
                file.write(b"damaged!")
            expect("the file is named", os.path.basename(path) in check(store.folder, status=1))
            check("--fix", "--yes", store.folder)
            check(store.folder)
            expect("the data stays", store.start().must("KEYS", "*") == [b"later"])


def case_repair_of_a_base(binary, folder):
    """The log is numbered from 1 again, and the retained files must not pass for it."""
    with Store(binary, folder, *DROP) as store:
        store.must("SET", "deleted", "value")
        store.save_by_itself()
        store.must("DEL", "deleted")
        store.save_by_itself()
        store.terminate()
        os.truncate(store.files("*.base.aof")[-1], 60)
        check("--fix", "--yes", store.folder)
        expect("the deleted key does not return", not store.start().must("EXISTS", "deleted"))


def case_max_disk(binary, folder):
    for flags in (*MODES, ("--max-disk-policy", "drop-coldest")):
        with Store(binary, folder, *flags) as store:
            for _ in range(12):
                store.write("key", 1000)
            store.save_by_itself()
            expect("all writes are kept", store.field("history_bytes") > 11 * MEGABYTE)
            store.must("CONFIG", "SET", "max-disk", "10mb")
            store.write("more", 500)
            eventually("the history yields", lambda: store.field("disk_bytes") < 10 * MEGABYTE)
            expect("no key is deleted", store.field("evicted_keys") == 0)


def history_after_writes(store):
    store.write("key", 1000)
    store.save_by_itself()
    return store.field("history_bytes")


def case_small_volume(binary, folder):
    for flags in MODES:
        try:
            volume = Volume("tmpfs", 64)
        except Skipped as why:
            skip("tmpfs", str(why))
            return
        neighbour = Neighbour(volume)
        with contextlib.closing(volume), Store(binary, folder, *flags, data=volume.path) as store:
            # After a compaction, the old checkpoints share no tables and may all be too large.
            sizes = [history_after_writes(store) for _ in range(10)]
            expect("it takes up to a tenth: %s" % sizes, 2 * MEGABYTE < max(sizes) < 6.4 * MEGABYTE)
            eventually("there is a history", lambda: history_after_writes(store), PATIENCE_S)
            for restarts in (False, True):
                oldest = min(store.files("*.incr.aof"), key=lambda path: int(path.split(".")[-3]))
                if restarts:
                    store.kill()
                neighbour.fill()
                if restarts:
                    store.start()
                eventually("the history yields", lambda: not os.path.exists(oldest)
                           and store.field("history_bytes") < MEGABYTE / 2, PATIENCE_S)
                neighbour.make_room()
                eventually("it grows again", lambda: history_after_writes(store), PATIENCE_S,
                           ignoring=(AssertionError,))


def case_backup_without_a_tier(binary, folder):
    for logs in ("yes", "no"):
        target = os.path.join(folder, "backup-" + logs)
        with Store(binary, folder, *DROP, "--appendonly", logs) as store:
            store.must("SET", "long", os.urandom(2 * MEGABYTE), "EX", 9999)
            for number, flags in enumerate(MODES):
                store.must("RPUSH", "list", *range(5000))
                store.must("BACKUP", "TO", target)
                check(target)
                expect("one base is left", len(glob.glob(target + "/*/*.base.aof")) == 1)
                in_place = shutil.copytree(target, "%s-%d" % (target, number))
                for more, data in ((["--import", target], None), ([], in_place)):
                    with Store(binary, folder, *flags, *more, data=data) as copy:
                        expect("the backup has the data", copy.mark()[1] == store.mark()[1])
                        expect("only a start on the backup itself warns",
                               ("is a backup" in copy.output()) == (data is not None))
                with store.connect() as client:
                    expect("a used directory is refused",
                           "not a backup" in client.command("BACKUP", "TO", in_place))
        with Store(binary, folder, data=in_place) as tiered:
            tiered.must("BACKUP", "TO", target)
            expect("a checkpoint replaces the base", not glob.glob(target + "/*/*.base.aof"))
            check(target)


def case_backup_to_a_full_disk(binary, folder):
    try:
        volume = Volume("tmpfs", 2)
    except Skipped as why:
        skip("tmpfs", str(why))
        return
    with contextlib.closing(volume), Store(binary, folder, *DROP) as store:
        store.write("key", 1200)
        store.must("BACKUP", "TO", volume.path)
        used = volume.used_bytes()
        with store.connect() as client:
            expect("the backup fails", "No space" in client.command("BACKUP", "TO", volume.path))
        expect("it leaves nothing", volume.used_bytes() == used)
        check(volume.path)
        store.must("SAVE")


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
