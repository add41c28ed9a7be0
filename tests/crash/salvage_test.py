#!/usr/bin/env python3
"""aof-check --fix keeps every key that damage in a checkpoint does not affect, and names the rest.

The data directory has all types, small and large, in several databases and in several runs of
tables, with a log on top. No key may come back with an older value, and no deleted key may return.

This also holds if the repair is killed or the disk is full. Further cases cover the other files of
a checkpoint, exports, backups and replicas.

  salvage_test.py --blocks 0 --only blocks      flips one bit in each block of each table in turn

This command runs a longer campaign:

  salvage_test.py --kills 100
"""

import binascii
import glob
import hashlib
import json
import os
import random
import re
import shutil
import subprocess
import sys
import time

from harness.aof_checker import run_aof_check
from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.resp import parse
from harness.server_process import ServerFailed, ServerProcess, aof_check
from harness.skips import skip
from harness.small_volume import Neighbour, Skipped, Volume
from saving import save
from table_blocks import blocks_of

FLAGS = ["--appendonly", "yes", "--save", "", "--databases", "24", "--max-replay-time", "600000",
         "--enable-debug-command", "yes", "--history-keep", "0"]
DATABASES = (0, 1, 20)
LATER_MS = 4102444800000
LIBRARY = "#!lua name=kept\nredis.register_function('one', function() return 1 end)"
# The log computes each of these keys from another one, whose damage therefore reaches it too.
DERIVED = {b"copy", b"renamed", b"union"}
LIST, STREAM = b"large:list", b"large:stream"
# These items of the large keys are first stored by the first snapshot and by the last one.
OLD_ITEM, NEW_ITEM = 75, 300


def small_writes(rng, number):
    """Returns the commands that replace one small key."""
    key, value = b"small:%d" % number, rng.randbytes(rng.randrange(40, 200))
    if number % 50 == 7:
        key += b" \x1b[2J\r\n\xff\"\\"
    write = [("SET", key, value), ("RPUSH", key, value, 1), ("SADD", key, value, 1),
             ("ZADD", key, 1, value), ("HSET", key, "f", value, "g", 1),
             ("XADD", key, "1-1", "f", value)][number % 6]
    commands = [("DEL", key), write]
    if number % 12 == 4:
        commands.append(("HPEXPIREAT", key, LATER_MS + rng.randrange(999), "FIELDS", 1, "f"))
    if number % 5 == 0:
        commands.append(("PEXPIREAT", key, LATER_MS + rng.randrange(999)))
    return commands


def marker(key, number):
    """Only one item has these bytes. They do not compress, so a table has them as they are."""
    return hashlib.sha256(b"%s %d" % (key, number)).digest()


def large_writes(rng, first, count):
    commands = []
    for number in range(first, first + count):
        value = rng.randbytes(100) + bytes(400)
        item, entry = (value[:34] + marker(key, number) + value[66:] for key in (LIST, STREAM))
        commands += [("RPUSH", LIST, item), ("SADD", "large:set", value),
                     ("HSET", "large:hash", number, value), ("APPEND", "large:string", value),
                     ("ZADD", "large:zset", number, value),
                     ("XADD", STREAM, "%d-1" % (number + 1), "f", entry)]
        if number % 9 == 0:
            commands.append(("HPEXPIREAT", "large:hash", LATER_MS + number, "FIELDS", 1, number))
    return commands


def send(client, commands):
    replies = []
    for first in range(0, len(commands), 200):
        replies += client.pipeline(commands[first:first + 200])
    errors = [reply for reply in replies if reply.startswith(b"-")]
    expect("no command fails: %r" % errors[:1], not errors)
    return replies


def write_data(client, rng):
    client.must("FUNCTION", "LOAD", LIBRARY)
    for run in range(3):
        for database in DATABASES:
            commands = [("SELECT", database)]
            for number in range(120):
                if run == 0 or rng.random() < 0.35:
                    writes = small_writes(rng, number)
                    commands += writes[:1] if run > 0 and rng.random() < 0.3 else writes
            send(client, commands)
        send(client, [("SELECT", 0), ("SET", "source", run), ("SET", "moved", run),
                      ("SADD", "members", run), ("INCRBY", "counter", 10)]
             + large_writes(rng, *((0, 150) if run == 0 else (150 * run, 4))))
        save(client)
    commands = [("COPY", "source", "copy"), ("RENAME", "moved", "renamed"), ("INCR", "counter"),
                ("SUNIONSTORE", "union", "members"), ("XGROUP", "CREATE", STREAM, "g", 0)]
    commands += large_writes(rng, 1000, 2)
    for number in range(0, 120, 7):
        commands += small_writes(rng, number)[:rng.choice([1, 9])]
        commands.append(("PEXPIREAT", b"small:%d" % (number + 1), LATER_MS + 5000))
    send(client, commands)


def read_state(client):
    """Returns a digest of the value and the expiration times of each key, in the order of SCAN."""
    state = {}
    for database in DATABASES:
        client.must("SELECT", database)
        cursor, keys = None, []
        while cursor != b"0":
            cursor, some = client.must("SCAN", cursor or 0, "COUNT", 1000)
            keys += some
        size = client.must("DBSIZE")
        expect("DBSIZE is %d, and SCAN has %d keys" % (size, len(set(keys))),
               size == len(set(keys)))
        for key, kind in zip(keys, send(client, [("TYPE", key) for key in keys])):
            state[database, key] = [kind]
        reads = [(key, command) for key in keys for command in reads_of(key, state[database, key])]
        for (key, _), reply in zip(reads, send(client, [command for _, command in reads])):
            state[database, key].append(reply)
    expect("the library is kept", b"kept" in client.raw_command("FUNCTION", "LIST"))
    return state


def reads_of(key, known):
    reads = [("DEBUG", "DIGEST-VALUE", key), ("PEXPIRETIME", key)]
    if parse(known[0]) == "hash":
        reads.append(("HPEXPIRETIME", key, "FIELDS", 4, "f", 0, 9, 144))
    return reads


class Original:
    """The data directory of a killed server, and the keys that it has."""

    def __init__(self, options, folder, flags=()):
        self.binary, self.flags = options.server, FLAGS + list(flags)
        self.rng = random.Random(options.seed)
        self.folder, self.path = folder, os.path.join(folder, "original")
        with self.serve(self.path) as server, server.connect(timeout_s=120) as client:
            write_data(client, self.rng)
            self.state = read_state(client)
            server.kill()
        shutil.rmtree(os.path.join(self.path, "live-tier"))
        # The zeros that the server writes ahead would make each copy slow.
        must(0, "--fix", "--yes", self.path)

    def serve(self, path, *flags):
        os.makedirs(path, exist_ok=True)
        return ServerProcess(self.binary, self.flags + list(flags), folder=path)

    def copy(self, path=None):
        path = path or os.path.join(self.folder, "copy")
        shutil.rmtree(path, ignore_errors=True)
        subprocess.run(["cp", "-a", self.path, path], check=True)
        return path

    def state_of(self, path, *flags):
        with self.serve(path, *flags) as server, server.connect(timeout_s=120) as client:
            state = read_state(client)
            client.must("SET", "new", 1)
            expect_field(client, "cold_damaged_keys", 0)
            client.must("DEL", "new")
            server.kill()
        return state

    def missing_from(self, state):
        """Returns the missing keys, after checking that the rest is right."""
        wrong = [key for key, value in state.items() if self.state.get(key) != value]
        expect("no key has a wrong value or has returned: %r" % wrong[:5], not wrong)
        return set(self.state) - set(state)

    def expect_all_keys(self, what, state):
        missing = self.missing_from(state)
        expect("%s, %d keys are lost: %r" % (what, len(missing), sorted(missing)[:5]), not missing)

    def compare(self, state, lists):
        """Returns the missing keys, after checking that they are listed and the rest is right."""
        missing = self.missing_from(state)
        names, slots = read_lists(lists)
        expect("no key is listed and kept: %r" % (names & set(state)), not names & set(state))
        unnamed = [(database, key) for database, key in missing - names
                   if (database, binascii.crc_hqx(key, 0) % 16384) not in slots]
        expect("all missing keys are listed: %r" % unnamed[:5], not unnamed)
        return missing

    def compare_salvaged(self, path):
        lists = glob.glob(os.path.join(path, "damaged", "*", "lost-keys.txt"))
        return self.compare(self.state_of(path), lists)

    def costly_copy(self, path=None):
        """Returns a copy with a damaged page of the large list, which has no other source."""
        path = self.copy(path)
        damage_item(path)
        return path


def expect_only_list_lost(missing):
    expect("only the large list is lost, but the %d lost keys are %r"
           % (len(missing), sorted(missing)[:10]), missing == {(0, LIST)})


def expect_field(client, name, wanted):
    found = int(client.info("everything")[name])
    expect("%s is %d, not %d" % (name, wanted, found), found == wanted)


def read_lists(paths):
    """Returns the keys that the files name, and the hash slots of those without names."""
    names, slots = set(), set()
    for path in paths:
        with open(path, "rb") as file:
            for line in file.read().splitlines():
                expect("the list is printable: %r" % line, re.fullmatch(rb"[ -~]+", line))
                database, name = re.match(rb'database (\d+): (?:key "(.*)"$)?', line).groups()
                if name is None:
                    first, last = map(int, re.search(rb"(\d+) to (\d+)$", line).groups())
                    slots.update((int(database), slot) for slot in range(first, last + 1))
                else:
                    names.add((int(database), name.decode("unicode_escape").encode("latin-1")))
    return names, slots


def check(*arguments):
    run = run_aof_check(*arguments, status=None, text=False, stderr=subprocess.STDOUT, timeout=300)
    expect("the output is printable: %r" % run.stdout, re.fullmatch(rb"[ -~\n]*", run.stdout))
    return run.returncode, run.stdout.decode()


def must(status, *arguments):
    code, said = check(*arguments)
    expect("aof-check %s exits with %d, not %d: %s" % (" ".join(arguments), status, code, said),
           code == status)
    return said


def must_say(text, status, *arguments):
    said = must(status, *arguments)
    expect("aof-check %s says %r: %s" % (" ".join(arguments), text, said), text in said)


def checkpoints(path):
    found = glob.glob(os.path.join(path, "appendonlydir", "*.checkpoint"))
    return sorted(found, key=lambda name: int(name.split(".")[-2]))


def read(path):
    with open(path, "rb") as file:
        return file.read()


def flip(path, at, bit=0):
    """Replaces the file, so that its other links stay intact."""
    data = bytearray(read(path))
    data[at] ^= 1 << bit
    os.remove(path)
    with open(path, "wb") as file:
        file.write(data)


def tables_of(path, checkpoint=-1):
    return sorted(glob.glob(checkpoints(path)[checkpoint] + "/*.sst"))


def damage_item(path, key=LIST, number=OLD_ITEM, checkpoint=-1):
    """Flips a bit in every stored copy of the item, and returns the tables that had one.

    An offset would not do. The layout of a table depends on the store's random hash key and on
    background rewrites, and a flip in an outdated page or in a sequence number costs no key."""
    copies = [(table, found.start()) for table in tables_of(path, checkpoint)
              for found in re.finditer(re.escape(marker(key, number)), read(table))]
    expect("a table has item %d of %r" % (number, key), copies)
    for table, at in copies:
        flip(table, at)
    return {table for table, _ in copies}


def files_of(path):
    found = glob.glob(os.path.join(path, "**"), recursive=True)
    return {name: read(name) for name in found if os.path.isfile(name) and ".lock" not in name}


def check_locality(kind, missing, earlier):
    """A small key has its newest row in one block, and the rows of a block are adjacent."""
    expect("only data blocks cost keys: %r" % missing, kind == "data" or not missing)
    small = {key for key in missing if not key[1].startswith(b"large:") and key[1] not in DERIVED}
    expect("a second block costs the same keys: %r" % (small & earlier), not small & earlier)
    expect("a block costs no more keys than fit into it: %d" % len(small), len(small) <= 100)
    earlier |= small


def case_blocks(options, folder):
    original = Original(options, folder)
    blocks = [(os.path.relpath(table, original.path), *block)
              for table in tables_of(original.path)
              for block in blocks_of(read(table))]
    chosen = original.rng.sample(blocks, options.blocks) if options.blocks else blocks
    earlier, losses = set(), []
    for table, kind, start, end in chosen:
        at, bit = original.rng.randrange(start, end), original.rng.randrange(8)
        path = original.copy()
        flip(os.path.join(path, table), at, bit)
        try:
            must_say("fixed: ", 0, "--fix", "--yes", path)
            must(0, path)
            missing = original.compare_salvaged(path)
            check_locality(kind, missing, earlier)
        except Exception:
            print("after flipping bit %d at offset %d of %s" % (bit, at, table))
            raise
        losses.append(len(missing))
    print("%d of %d blocks; %d cost no key, and the worst cost %d of %d keys"
          % (len(chosen), len(blocks), losses.count(0), max(losses), len(original.state)))


def case_other_files(options, folder):
    """The start repairs half of the files, and --fix the others."""
    original = Original(options, folder)
    # RocksDB 9 adds an empty file, which has no bit to flip.
    names = sorted(entry.name for entry in os.scandir(checkpoints(original.path)[-1])
                   if not entry.name.endswith(".sst") and entry.stat().st_size)
    expect("the checkpoint has all kinds of files: %r" % names,
           {"CURRENT", "FUNCTIONS", "HOLDFAST", "HOTLIST", "SPARES"} < set(names))
    for number, name in enumerate(names, options.seed):
        path = original.copy()
        file = os.path.join(checkpoints(path)[-1], name)
        sound = read(file)
        flip(file, original.rng.randrange(len(sound)))
        said = must(1, path)
        expect("%s is named, and no loss is forecast: %s" % (name, said),
               name in said and "no data is lost" in said)
        if number % 2 or name == "HOTLIST":
            must(0, "--fix", "--yes", path)
        else:
            original.expect_all_keys("after damage to " + name, original.state_of(path))
        must(0, path)
        expect(name + " is restored", name == "HOTLIST" or read(file) == sound)


def case_asks_and_exports(options, folder):
    original = Original(options, folder)
    path = original.costly_copy()
    before = files_of(path)
    must_say("--fix keeps all keys", 1, path)
    said = must(1, "--fix", path)
    expect("the key is listed before the question: " + said,
           re.search(r"lost: .*large:list.*\[y/N\]", said, re.S))
    try:
        original.serve(os.path.join(folder, "refused"), "--import", path).stop()
        expect("the import is refused", False)
    except ServerFailed as refusal:
        expect("the import names the remedy: %s" % refusal, "aof-check --fix" in str(refusal))
    for kind in ("--export", "--export-rdb"):
        export = os.path.join(folder, "file" + kind)
        must_say("--skip-damaged", 1, kind, export, path)
        expect("a refused export leaves no file", not glob.glob(export + "*"))
        must(1, kind, export, "--skip-damaged", path)
        left = sorted(glob.glob(export + "*"))
        expect("the scratch files are gone: %r" % left, left == [export, export + ".lost-keys"])
        must(2, kind, export, "--skip-damaged", path)
        state = original.state_of(os.path.join(folder, "import" + kind), "--import", export)
        expect_only_list_lost(original.compare(state, [export + ".lost-keys"]))
    expect("the source is not changed", files_of(path) == before)
    report = json.loads(re.search(r"^{.*", must(0, "--fix", "--yes", "--json", path), re.M)[0])
    expect("the report has the loss: %r" % report, report["lost"]["count"] == 1)
    for table in damage_item(original.copy(os.path.join(folder, "again"))):
        expect("%s is among the kept files: %r" % (table, report["side_files"]),
               read(table) in map(read, report["side_files"]))
    must(0, "--export-rdb", os.path.join(folder, "whole.rdb"), path)


def case_keys_that_a_server_found_damaged(options, folder):
    original = Original(options, folder)
    path = original.costly_copy()
    must_say("the server starts", 1, "--databases", "24", path)
    with original.serve(path) as server, server.connect(timeout_s=120) as client:
        client.must("DAMAGE", "SCRUB")
        save(client)
        server.kill()
    must_say("some keys were damaged", 1, path)
    must(1, "--export", os.path.join(folder, "refused.aof"), path)
    expect("nothing is exported", not glob.glob(os.path.join(folder, "refused*")))
    flip(os.path.join(checkpoints(path)[-1], "DAMAGE"), 3)
    must(0, "--fix", "--yes", path)
    expect_only_list_lost(original.compare_salvaged(path))


def case_older_checkpoint_comes_first(options, folder):
    original = Original(options, folder, ["--snapshot-keep", "2"])
    path = original.costly_copy()
    must(0, "--fix", "--yes", path)
    original.expect_all_keys("with a sound older checkpoint", original.state_of(path))
    # Both checkpoints are damaged, but not in the same key.
    path = original.costly_copy()
    damage_item(path, STREAM, checkpoint=0)
    must_say("no key is lost", 0, "--fix", "--yes", path)
    original.expect_all_keys("with two damaged checkpoints", original.state_of(path))
    # Going back would now lose the later writes to all keys.
    path = original.copy()
    damage_item(path, number=NEW_ITEM)
    flip(min(glob.glob(path + "/appendonlydir/*.incr.aof")), 400)
    must(0, "--fix", "--yes", path)
    must(0, path)
    expect_only_list_lost(original.compare_salvaged(path))


def case_interrupted(options, folder):
    original = Original(options, folder)
    path = original.costly_copy()
    started = time.monotonic()
    must(0, "--fix", "--yes", path)
    seconds = time.monotonic() - started
    for _ in range(options.kills):
        path = original.costly_copy()
        with subprocess.Popen([aof_check(), "--fix", "--yes", path],
                              stdout=subprocess.DEVNULL) as repair:
            time.sleep(original.rng.uniform(0.1, 1.1) * seconds)
            repair.kill()
        must(0, "--fix", "--yes", path)
        expect("no scratch files stay", not glob.glob(path + "/appendonlydir/*.tmp"))
        expect_only_list_lost(original.compare_salvaged(path))


def case_backup_and_replica(options, folder):
    """A salvaged replica lacks keys of its primary, so it must not resume the stream."""
    original = Original(options, folder)
    replica, backup = os.path.join(folder, "replica"), os.path.join(folder, "backup")
    with original.serve(original.copy(), "--repl-diskless-sync-delay", 0) as primary, \
            primary.connect(timeout_s=120) as client:
        client.must("BACKUP", "TO", backup)
        damage_item(backup)
        must(0, "--fix", "--yes", backup)
        client.must("BACKUP", "TO", backup)
        must(0, backup)
        for is_salvaged in (False, True):
            with original.serve(replica, "--replicaof", "127.0.0.1", primary.port) as server, \
                    server.connect(timeout_s=120) as reader:
                eventually("the replica is synchronized",
                           lambda: b"master_link_status:up" in reader.must("INFO"), PATIENCE_S)
                original.expect_all_keys("on the replica", read_state(reader))
                save(reader)
            if not is_salvaged:
                shutil.rmtree(os.path.join(replica, "live-tier"))  # It has a sound copy.
                damage_item(replica)
                must(0, "--fix", "--yes", replica)
        expect_field(client, "sync_full", 2)


def case_unknown_command_in_the_log(options, folder):
    original = Original(options, folder)
    path = original.copy()
    damaged = damage_item(path)
    with open(max(glob.glob(path + "/appendonlydir/*.incr.aof")), "ab") as log:
        log.write(b"*2\r\n$10\r\nMODULE.SET\r\n$1\r\nk\r\n")
    before = read(log.name)
    # A table that had lost its footer too would lose the item's whole block, with other keys.
    flip(max(set(tables_of(path)) - damaged), -1)
    must_say("DAMAGE DISCARD", 1, "--fix", "--yes", path)
    expect("the log is not cut", read(log.name) == before)
    # Without that command, this server stands in for one that has the module.
    os.truncate(log.name, before.rindex(b"*2"))
    with original.serve(path) as server, server.connect(timeout_s=120) as client:
        client.must("DAMAGE", "DISCARD")
        expect_only_list_lost(original.missing_from(read_state(client)))


def case_full_disk(options, folder):
    try:
        volume = Volume("tmpfs", 32)
    except Skipped as reason:
        skip("tmpfs", str(reason))
        return
    try:
        original = Original(options, folder)
        path = original.costly_copy(os.path.join(volume.path, "data"))
        neighbour, before = Neighbour(volume), files_of(path)
        neighbour.fill()
        needed = re.search(r"needs about (\d+) MiB", must(2, "--fix", "--yes", path))
        expect("the data is not changed", files_of(path) == before)
        neighbour.make_room()
        neighbour.fill(left=int(needed.group(1)) << 20)
        must(0, "--fix", "--yes", path)
        neighbour.make_room()
        expect_only_list_lost(original.compare_salvaged(path))
    finally:
        volume.close()


if __name__ == "__main__":
    sys.exit(run_suite(
        __doc__, cases_in(globals()), lambda case, options, folder: case(options, folder),
        options=[option("--blocks", type=int, default=10, help="0 damages all blocks in turn"),
                 option("--kills", type=int, default=3)], seed=True))
