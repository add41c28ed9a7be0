#!/usr/bin/env python3
"""The disk damages a file of the cold tier, and the damage stays local.

A running server rebuilds the keys where a checkpoint and the log allow that. Otherwise only the
affected keys answer with an error, until they are deleted, overwritten or given up. No key is ever
absent, partial or older without an error."""

import contextlib
import glob
import os
import random
import shutil
import signal
import sys

from harness.aof_checker import run_aof_check
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import await_link, follow, info
from harness.resp import ReplyError, parse
from harness.server_process import ServerProcess
from saving import save

FLAGS = ["--enable-debug-command", "yes", "--warmup", "no", "--save", "",
         "--max-replay-time", 600000, "--history-keep", 0]
KEYS = 1500
DAMAGED = "IOERR the key is damaged"
FAMILIES = {"rows": b"holdfast.rows", "pieces": b"holdfast.pieces",
            "expiries": b"expiries", "references": b"references"}


class Store:
    """A server, and the reply that each of its keys must give to the command that reads it."""

    def __init__(self, binary, folder, *flags):
        self.folder = os.path.join(folder, "data-%d" % len(os.listdir(folder)))
        os.mkdir(self.folder)
        self.server = ServerProcess(binary, [*FLAGS, *flags], self.folder)
        self.client = self.server.connect(timeout_s=120)
        self.must = lambda *command: self.client.must(*command)
        self.random = random.Random(1)
        self.reads = {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.kill()

    def restart(self, while_stopped=lambda: None):
        self.server.kill()
        while_stopped()
        self.client = self.server.start().connect(timeout_s=120)

    def figure(self, name):
        return int(info(self.server, "tiering")[name])

    def run(self, commands):
        replies = []
        for at in range(0, len(commands), 200):
            replies += map(parse, self.client.pipeline(commands[at:at + 200]))
        return replies

    def set_strings(self, numbers, *options):
        values = {b"key:%d" % number: self.random.randbytes(300) for number in numbers}
        expect("each SET succeeds", set(self.run([["SET", key, value, *options]
                                                  for key, value in values.items()])) == {"OK"})
        self.reads.update({key: (["GET", key], value) for key, value in values.items()})

    def delete(self, keys):
        self.run([["DEL", key] for key in keys])
        self.reads.update({key: (["GET", key], None) for key in keys})

    def add_large_values(self, prefix):
        """Adds a value of each kind that is stored outside its row."""
        items = [self.random.randbytes(200) for _ in range(1500)]
        text = b"".join(items)[::-1]
        kinds = (b"list", b"hash", b"zset", b"string", b"bits", b"huge")
        name = {kind: prefix + kind for kind in kinds}
        self.must("RPUSH", name[b"list"], *items)
        self.must("HSET", name[b"hash"], *(word for pair in enumerate(items) for word in pair))
        self.must("HEXPIRE", name[b"hash"], 90000, "FIELDS", 1, 7)
        self.must("ZADD", name[b"zset"], *(word for pair in enumerate(items) for word in pair))
        for kind in (b"string", b"bits"):
            self.must("SET", name[kind], text, "EX", 90000)
        self.must("SET", name[b"huge"], text * 4)  # It is a large string.
        for command in (["LRANGE", name[b"list"], 0, -1], ["HVALS", name[b"hash"]],
                        ["ZRANGE", name[b"zset"], 0, -1], ["GET", name[b"string"]],
                        ["GET", name[b"huge"]]):
            self.reads[command[1]] = (command, self.must(*command))
        self.must("DEBUG", "SPILL")
        self.must("SETRANGE", name[b"bits"], 0, "x")
        self.reads[name[b"bits"]] = (["GET", name[b"bits"]], b"x" + text[1:])

    def tables(self, family, checkpoint=None):
        """Returns the live tables of the family, the largest first. `checkpoint` selects those
        that a checkpoint has, or those that none has."""
        found = []
        for path in glob.glob(os.path.join(self.folder, "live-tier", "*.sst")):
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as table:
                is_linked = os.stat(path).st_nlink > 1
                if FAMILIES[family] in table.read()[-8192:] and checkpoint in (None, is_linked):
                    found.append((os.path.getsize(path), path))
        expect("there is a table of " + family, found)
        return [path for _, path in sorted(found, reverse=True)]

    def damaged_keys(self):
        """Reads all keys, and returns those that answer with the error."""
        damaged = set()
        replies = self.run([command for command, _ in self.reads.values()])
        for (key, (command, wanted)), reply in zip(self.reads.items(), replies):
            if isinstance(reply, ReplyError):
                expect("%r is answered %r" % (command, reply), reply.startswith(DAMAGED))
                damaged.add(key)
            else:
                expect("%r is answered %.60r" % (command, reply), reply == wanted)
        return damaged

    def listed_keys(self):
        return {entry[2] for entry in self.must("DAMAGE", "LIST") if entry[0] == b"key"}

    def expect_whole(self):
        """Also shows that the key counts, the checkpoint and a restart are right."""
        expect("no key is damaged", not self.damaged_keys() and self.must("DAMAGE", "LIST") == [])
        self.must("BACKUP", "TO", self.folder + "-backup")
        keys = sum(wanted is not None for _, wanted in self.reads.values())
        expect("DBSIZE is exact", self.must("DBSIZE") == keys)
        expect("INFO shows no damage", self.figure("cold_damaged_keys") == 0)
        self.must("DEBUG", "SPILL")
        self.restart()
        expect("no key is damaged after a restart", not self.damaged_keys())


def flip(path, share=0.4):
    with open(path, "r+b") as file:
        at = int(os.path.getsize(path) * share)
        os.pwrite(file.fileno(), bytes(byte ^ 4 for byte in os.pread(file.fileno(), 1, at)), at)


def wipe(path, share=0.4):
    with open(path, "r+b") as file:
        os.pwrite(file.fileno(), bytes(4096), int(os.path.getsize(path) * share))


def checkpoint_tables(store):
    return glob.glob(os.path.join(store.folder, "appendonlydir", "*.checkpoint", "*.sst"))


def save_cold(store):
    store.must("DEBUG", "SPILL")
    save(store.client)


def with_two_runs(store):
    """The newer table replaces some values of the older one, and deletes some. It is returned."""
    store.set_strings(range(KEYS))
    save_cold(store)
    older = set(store.tables("rows"))
    store.set_strings(range(KEYS // 2, KEYS + KEYS // 2))
    store.delete([b"key:%d" % number for number in range(0, KEYS // 2, 3)])
    save_cold(store)
    return next(path for path in store.tables("rows") if path not in older)


def case_snapshot_keeps_the_last_copy(binary, folder):
    """No reader has met the damage when the snapshot is about to replace the log."""
    for damage in (flip, wipe):
        with Store(binary, folder) as store:
            store.set_strings(range(KEYS))
            store.add_large_values(b"old:")
            save_cold(store)
            store.must("SWAPDB", 0, 1)
            store.must("SELECT", 1)
            store.set_strings(range(KEYS // 2, KEYS * 2), "EX", 90000)
            store.delete([b"key:%d" % number for number in range(0, KEYS // 2, 3)])
            store.add_large_values(b"new:")
            store.must("SWAPDB", 0, 1)
            store.must("SELECT", 0)
            store.must("DEBUG", "SPILL")
            store.must("DAMAGE", "SCRUB")
            eventually("the spill log is flushed", lambda: not store.figure("cold_spill_log_rows"))
            for family in ("rows", "pieces"):
                for path in store.tables(family, checkpoint=False):
                    damage(path, 0.1)
            save(store.client)
            expect("keys were rebuilt", store.figure("cold_rebuilt_keys") > 0)
            store.expect_whole()


def case_older_checkpoint(binary, folder):
    with Store(binary, folder, "--snapshot-keep", 2) as store:
        wipe(with_two_runs(store))
        expect("no key stays damaged", store.must("DAMAGE", "SCRUB") == 0)
        expect("keys were rebuilt", store.figure("cold_rebuilt_keys") > 0)
        store.expect_whole()


def case_keys_in_memory(binary, folder):
    with Store(binary, folder) as store:
        store.set_strings(range(KEYS))
        store.add_large_values(b"")
        store.delete([b"bits"])  # Reading this one does not bring all its pages into memory.
        store.damaged_keys()
        save(store.client)
        for family in ("rows", "pieces"):
            for path in store.tables(family):
                flip(path, 0.1)
        expect("no key stays damaged", store.must("DAMAGE", "SCRUB") == 0)
        expect("tables were repaired", store.figure("cold_damaged_tables") >= 2)
        store.expect_whole()


def case_spill_log(binary, folder):
    with Store(binary, folder, "--maxmemory", "4mb") as store:
        store.set_strings(range(KEYS))
        save_cold(store)

        def damages_spill_log():
            store.set_strings(range(10 * KEYS))
            os.kill(store.server.pid, signal.SIGSTOP)
            for path in glob.glob(os.path.join(store.folder, "live-tier", "spill-*")):
                flip(path)
            os.kill(store.server.pid, signal.SIGCONT)
            save(store.client)
            return "records of the spill log are damaged" in store.server.output()

        # A file may have been read, or flushed, before the damage.
        eventually("the spill log is damaged", damages_spill_log, PATIENCE_S)
        store.expect_whole()


def case_indexes(binary, folder):
    """Without its reference a large value would be freed, and without its hint a key would stay."""
    with Store(binary, folder) as store:
        store.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        store.add_large_values(b"")
        store.run([["SET", "brief:%d" % number, 1, "PX", 1500] for number in range(300)])
        save_cold(store)
        for path in store.tables("expiries") + store.tables("references"):
            flip(path, 0.01)
        expect("no key is damaged", store.must("DAMAGE", "SCRUB") == 0)
        store.must("DEBUG", "SET-ACTIVE-EXPIRE", 1)
        eventually("the keys expire", lambda: store.must("DBSIZE") == len(store.reads), PATIENCE_S)
        store.expect_whole()


def case_flipped_bit_stays_local(binary, folder):
    with Store(binary, folder) as store:
        flip(with_two_runs(store))
        store.run([command for command, _ in store.reads.values()])
        eventually("the table is repaired", lambda: store.figure("cold_damaged_tables") == 1,
                   PATIENCE_S)
        listed = store.listed_keys()
        damaged = store.damaged_keys()
        expect("a few keys are damaged: %d" % len(damaged), 0 < len(damaged) < 20)
        expect("the damaged keys are listed", listed <= damaged and len(damaged - listed) < 3)
        expect("the table is set aside", os.listdir(os.path.join(store.folder, "damaged")))
        key = min(damaged)
        for command in (["EXISTS", key], ["TTL", key], ["APPEND", key, "x"], ["LPUSH", key, "x"],
                        ["SET", key, 1, "NX"], ["RENAME", key, "other"], ["MGET", "key:1", key]):
            expect("%r fails" % command, str(store.client.command(*command)).startswith(DAMAGED))
        store.set_strings(range(5 * KEYS, 6 * KEYS))
        save(store.client)
        store.restart()
        expect("the same keys are damaged after a restart", store.damaged_keys() == damaged)
        expect_no_whole_copy(store)
        *others, last = sorted(damaged)
        store.delete(others)
        store.must("SET", last, "new")
        store.reads[last] = (["GET", last], b"new")
        store.expect_whole()


def expect_no_whole_copy(store):
    expect("INFO shows the damage", store.figure("cold_damaged_keys") > 0)
    refusal = str(store.client.command("BACKUP", "TO", store.folder + "-refused"))
    expect("a backup is refused: " + refusal, "DAMAGE DISCARD" in refusal and "PARTIAL" in refusal)
    for _ in range(2):
        store.must("BACKUP", "TO", store.folder + "-partial", "PARTIAL")
    export = run_aof_check("--export-rdb", store.folder + ".rdb", store.folder + "-partial",
                           status=None)
    expect("an export is refused", export.returncode and "--fix" in export.stdout + export.stderr)
    with ServerProcess(store.server.binary, FLAGS) as replica, replica.connect() as client:
        client.must("SET", "own", 1)
        client.must("REPLICAOF", "127.0.0.1", store.server.port)
        eventually("the primary says why it sends no data",
                   lambda: "has damaged keys" in store.server.output(), PATIENCE_S)
        expect("the replica keeps its data", client.must("GET", "own") == b"1")


def case_lost_block_is_given_up(binary, folder):
    with Store(binary, folder) as store:
        table = with_two_runs(store)
        store.must("BACKUP", "TO", store.folder + "-whole")
        wipe(table)
        expect("keys stay damaged", store.must("DAMAGE", "SCRUB") > 0)
        damaged = store.damaged_keys()
        expect("a few keys are damaged: %d" % len(damaged), 0 < len(damaged) < 60)
        expect("a range is listed", any(row[0] == b"range" for row in store.must("DAMAGE", "LIST")))
        expect("KEYS is refused", "DAMAGE HELP" in str(store.client.command("KEYS", "*")))
        created = store.run([["INCR", "counter:%d" % number] for number in range(1000)])
        expect("nearly all new keys can be created", created.count(1) >= 998)
        store.run([["DEL", "counter:%d" % number] for number in range(1000)])
        refusal = store.client.command("BACKUP", "TO", store.folder + "-whole", "PARTIAL")
        expect("a whole backup is not replaced", "holds a whole backup" in str(refusal))
        store.restart()
        expect("the same keys are damaged after a restart", store.damaged_keys() == damaged)
        store.must("CONFIG", "SET", "snapshot-keep", 3)
        expect("keys are given up", store.must("DAMAGE", "DISCARD") > 0)
        expect("only a cache evicts them", info(store.server, "stats")["evicted_keys"] == "0")
        with open(os.path.join(store.folder, "appendonlydir", "appendonly.aof.manifest")) as lines:
            has_log = [" log " in line for line in lines if ".checkpoint" in line]
        expect("no log leads from an older checkpoint past the discarded keys: %r" % has_log,
               has_log[-2:] == [False, True])
        store.reads.update({key: (["GET", key], None) for key in damaged})
        store.expect_whole()


def case_flush_ends_the_damage(binary, folder):
    with Store(binary, folder) as store:
        wipe(with_two_runs(store))
        expect("keys stay damaged", store.must("DAMAGE", "SCRUB") > 0)
        store.must("FLUSHALL")
        store.reads.clear()
        store.set_strings(range(KEYS))
        store.expect_whole()


def case_replay_derives_nothing(binary, folder):
    """The log changes a list whose page is lost in the checkpoint, and computes keys from it."""
    with Store(binary, folder) as store:
        store.add_large_values(b"")
        store.must("RPUSH", "queue", "a", "b", "c")
        store.must("SET", "sorted", "older")
        save_cold(store)
        store.must("SORT", "list", "BY", "nosort", "STORE", "sorted")
        store.must("LMOVE", "queue", "list", "LEFT", "RIGHT")
        store.must("RENAME", "sorted", "renamed")
        store.must("COPY", "list", "replaced")
        store.must("SET", "replaced", "new")

        def damage_list():
            """The live tier may have rewritten its tables since the snapshot."""
            first_item = store.reads[b"list"][1][700]
            for path in checkpoint_tables(store):
                with open(path, "rb") as table:
                    data = table.read()
                at = data.find(first_item)
                while at >= 0:
                    flip(path, at / len(data) + 1e-9)
                    at = data.find(first_item, at + 1)

        store.restart(damage_list)
        store.must("DAMAGE", "SCRUB")
        store.reads.update({b"queue": (["LRANGE", "queue", 0, -1], [b"b", b"c"]),
                            b"replaced": (["GET", "replaced"], b"new"),
                            b"sorted": (["LRANGE", "sorted", 0, 0], []),
                            b"renamed": (["LRANGE", "renamed", 0, -1], store.reads[b"list"][1])})
        damaged = store.damaged_keys()
        expect("the list is damaged, but not %r" % damaged,
               b"list" in damaged and not damaged & {b"queue", b"replaced", b"string"})
        store.delete([*damaged, b"sorted"])
        store.expect_whole()


def case_replay_reads_ahead_into_damage(binary, folder):
    """The replay reads keys early, and such a failed read must not outlast the table's repair."""
    with Store(binary, folder) as store:
        store.set_strings(range(KEYS))
        save_cold(store)
        store.run([["APPEND", key, "+"] for key in store.reads])
        store.reads = {key: (read, value + b"+") for key, (read, value) in store.reads.items()}
        largest = max(checkpoint_tables(store), key=os.path.getsize)
        store.restart(lambda: flip(largest))
        damaged = store.damaged_keys()
        expect("a few keys are damaged, not %d" % len(damaged), 0 < len(damaged) < KEYS // 10)


def case_without_a_log(binary, folder):
    """The checkpoint may have older values, so it is kept for the operator and is not served."""
    with Store(binary, folder, "--appendonly", "no") as store:
        store.set_strings(range(KEYS))
        save_cold(store)
        store.set_strings(range(KEYS))
        store.must("DEBUG", "SPILL")
        eventually("the spill log is flushed", lambda: not store.figure("cold_spill_log_rows"))
        flip(store.tables("rows", checkpoint=False)[0])
        expect("keys stay damaged", store.must("DAMAGE", "SCRUB") > 0 and store.damaged_keys())
        kept, = glob.glob(os.path.join(store.folder, "damaged", "*.checkpoint"))
        with ServerProcess(binary, ["--import", kept]) as other, other.connect() as client:
            expect("the kept checkpoint is whole", client.must("DBSIZE") == KEYS)


def case_cache_evicts(binary, folder):
    with Store(binary, folder, "--max-disk", "1gb", "--max-disk-policy", "drop-coldest") as store:
        wipe(with_two_runs(store))
        expect("no key stays damaged", store.must("DAMAGE", "SCRUB") == 0)
        replies = store.run([command for command, _ in store.reads.values()])
        gone = [key for key, reply in zip(store.reads, replies) if reply != store.reads[key][1]]
        expect("a few keys are gone: %d" % len(gone), 0 < len(gone) < 60)
        store.reads.update({key: (["GET", key], None) for key in gone})
        store.expect_whole()


def replace_with_damaged_copy(path):
    shutil.copy(path, path + ".copy")
    wipe(path + ".copy")
    os.rename(path + ".copy", path)


def case_table_is_restored_from_its_twin(binary, folder):
    """Only the checkpoint has lost the table, and the live tier still has it."""
    def lose_table(store, damage, fixes):
        damage(max(checkpoint_tables(store), key=os.path.getsize))
        checked = run_aof_check(store.folder, status=1)
        if damage is os.unlink:
            expect("it says that nothing is lost", "no data is lost" in checked.stderr)
        if fixes:
            run_aof_check("--fix", "--yes", store.folder)
            shutil.rmtree(os.path.join(store.folder, "live-tier"))

    with Store(binary, folder) as store:
        with_two_runs(store)
        for damage in (os.unlink, replace_with_damaged_copy):
            for fixes in (False, True):
                store.restart(lambda: lose_table(store, damage, fixes))
                expect("no key is damaged", not store.damaged_keys())
        store.expect_whole()


def case_files_are_removed_while_it_runs(binary, folder):
    """The server saves the data again, by itself or when it stops."""
    def remove(store, pattern):
        path = max(glob.glob(os.path.join(store.folder, pattern)))
        (shutil.rmtree if os.path.isdir(path) else os.unlink)(path)

    def stop_and_start(store):
        store.server.stop()
        store.restart(lambda: shutil.rmtree(os.path.join(store.folder, "live-tier"), True))
        expect("no key is lost", not store.damaged_keys())

    for flags, patterns in (
            (["--snapshot-keep", 2], ["*.checkpoint/*.sst", "*.incr.aof", "*.manifest", ""]),
            (["--appendonly", "no"], ["*.checkpoint"]),
            (["--eviction-action", "drop"], ["*.incr.aof", ""])):
        with Store(binary, folder, *flags) as store:
            for pattern in patterns:
                store.set_strings(range(100))
                save(store.client)
                remove(store, os.path.join("appendonlydir", pattern))
                stop_and_start(store)
    for flags in ([], ["--eviction-action", "drop"]):
        with Store(binary, folder, *flags) as store:
            path = max(glob.glob(os.path.join(store.folder, "appendonlydir", "*.incr.aof")))
            os.rename(shutil.copy(path, path + ".copy"), path)
            store.set_strings(range(100))
            eventually("a replaced log is noticed", lambda: "finished successfully" in
                       store.server.output().partition("is missing")[2], PATIENCE_S)
            store.restart()
            expect("no key is lost", not store.damaged_keys())
    with Store(binary, folder) as store:
        with_two_runs(store)
        remove(store, "appendonlydir")
        eventually("the data is saved again", lambda: "finished successfully" in
                   store.server.output().partition("is missing")[2], PATIENCE_S)
        store.restart()
        store.expect_whole()


def case_another_store_takes_the_path(binary, folder):
    """The first server must not save its keys over those of the second."""
    with Store(binary, folder, "--eviction-action", "drop") as first:
        first.set_strings(range(100))
        save(first.client)
        os.rename(first.folder, first.folder + "-moved")
        os.mkdir(first.folder)
        with ServerProcess(binary, FLAGS, first.folder) as second:
            with second.connect() as client:
                client.must("SET", "own", 1)
            first.server.stop()
            second.kill()
            with second.start().connect() as client:
                expect("the second store has only its key", client.must("KEYS", "*") == [b"own"])


def case_replica_and_scrub(binary, folder):
    """Nobody reads the keys, so it is the scrub that finds the damage."""
    with Store(binary, folder) as primary, Store(binary, folder) as replica:
        primary.set_strings(range(KEYS))
        follow(replica.server, primary.server)
        save_cold(replica)
        replica.server.flags += ["--replicaof", "127.0.0.1", str(primary.server.port)]
        table = replica.tables("rows")[0]
        replica.restart(lambda: wipe(table))
        eventually("the replica copies the data again",
                   lambda: info(primary.server, "stats")["sync_full"] != "1", PATIENCE_S)
        eventually("the damage ends", lambda: not replica.figure("cold_damaged_keys"), PATIENCE_S)
        await_link(replica.server)
        replica.reads = primary.reads
        expect("no key is damaged", not replica.damaged_keys())


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
