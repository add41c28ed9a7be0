#!/usr/bin/env python3
"""Strings that lie in piece tables, apart from their rows, keep their values and free their space.

Such a string is written once, marked by a sweep when no row names it, and moved when the cleaner
rewrites its table. A mistake in one of these steps loses a value, brings an old one back or fills
the disk.

  separate_strings_test.py --only kills --kills 300       the campaign of kills
  separate_strings_test.py --only overwrites --passes 200
  separate_strings_test.py --only flipped --flips 100
"""

import os
import random
import signal
import subprocess
import sys

from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.resp import ReplyError, encode
from harness.server_process import aof_check
from saving import save
from string_store import BATCH, DAY_S, History, Store, describe, value_of
from table_blocks import blocks_of

MEGABYTE = 1 << 20
MOST_LOST_KEYS = 4  # A repair drops a whole block, which may have parts of several strings.
# A string is separate from 4 KiB on, and each of its chunks has 64 KiB.
EDGE_SIZES = (4095, 4096, 65_536, 65_537, 200_000, MEGABYTE)


def kill_repeatedly(options, store, history):
    """The overwrites keep the cleaner busy, and some kills also interrupt COMPACT or a snapshot."""
    rng, keys = history.rng, history.keys
    history.write(store, keys)
    store.spill()
    for kill in range(options.kills):
        history.write(store, rng.choices(keys, k=rng.randrange(100, 300)))
        with store.server.connect() as operator:
            operator.send(encode(("COMPACT", "PING", "BGSAVE")[kill % 3]))
            for _ in range(rng.randrange(1, 6)):
                history.write(store, rng.choices(keys, k=BATCH))
                history.check(store, "before kill %d" % kill, rng.sample(keys, 2 * BATCH))
            history.write_without_waiting(store, rng.choices(keys, k=BATCH))
            store.restart()
        history.check(store, "after kill %d" % kill, keys)
    store.must("COMPACT")
    history.check(store, "after COMPACT", keys)
    expect("no key is damaged", store.must("DAMAGE", "LIST") == [])


def case_kills_of_a_cache(options, folder):
    history = History(random.Random(options.seed), 1100, evicts=True)
    with Store(options, folder, "--max-disk", "20mb", "--max-disk-policy", "drop-coldest") as store:
        kill_repeatedly(options, store, history)
        expect("keys were evicted", history.evicted > 0)
        expect("the cache stays filled", store.must("DBSIZE") > 50)


def case_kills_without_a_limit(options, folder):
    with Store(options, folder, "--max-disk-policy", "refuse") as store:
        kill_repeatedly(options, store, History(random.Random(options.seed), 400, evicts=False))


def random_values(rng, count):
    """These do not compress, so their size on disk is known."""
    return {b"key:%d" % number: rng.randbytes(rng.randrange(5000, 80_000))
            for number in range(count)}


def await_tier_below(store, most_bytes, why):
    eventually("the tier shrinks to %d bytes after %s" % (most_bytes, why),
               lambda: store.field("cold_disk_bytes") <= most_bytes, PATIENCE_S,
               longest_pause_s=0.2)


def case_overwrites_free_their_space(options, folder):
    """Each pass spares one key in ten, so tables have to be rewritten and not just deleted."""
    rng = random.Random(options.seed)
    with Store(options, folder) as store:
        values = {}
        for number in range(options.passes):
            fresh = random_values(rng, 200)
            fresh = {key: value for key, value in fresh.items()
                     if key not in values or rng.randrange(10) > 0}
            store.write(fresh)
            store.spill()
            values.update(fresh)
            live_bytes = sum(map(len, values.values()))
            await_tier_below(store, 3 * live_bytes, "pass %d" % number)
        await_tier_below(store, 3 * live_bytes // 2, "the last pass")
        store.expect_values("after the overwrites", values)


def expect_empty_disk(store, why):
    await_tier_below(store, MEGABYTE, why)
    store.must("CONFIG", "SET", "history-keep", 0)
    save(store.client)
    eventually("a snapshot frees the other files after " + why,
               lambda: store.table_bytes() < MEGABYTE, PATIENCE_S, longest_pause_s=0.2)


def case_flushall_frees_the_space(options, folder):
    with Store(options, folder, "--appendonly", "no", "--snapshot-keep", 1) as store:
        store.write(random_values(random.Random(options.seed), 300))
        store.spill()
        save(store.client)
        store.must("FLUSHALL")
        expect_empty_disk(store, "FLUSHALL")


def case_expiry_frees_the_space(options, folder):
    """No client reads the keys, so only their hints can make them expire. Half of the hints have
    to come from a checkpoint, and the others are still in memory."""
    values = list(random_values(random.Random(options.seed), 300).items())
    with Store(options, folder, "--appendonly", "no", "--snapshot-keep", 1) as store:
        store.write({b"kept:%d" % number: b"x" * 70_000 for number in range(3)})
        store.write(dict(values[:150]), "PX", 2000)
        store.spill()
        save(store.client)
        store.restart()
        store.write(dict(values[150:]), "PX", 1000)
        store.spill()
        eventually("the keys expire", lambda: store.must("DBSIZE") == 3, PATIENCE_S)
        expect_empty_disk(store, "the expiry")


def change_cold_strings(store, values):
    """Runs one command on each cold string, and updates `values`."""
    for size in EDGE_SIZES:
        def key(name):
            return b"%s:%d" % (name.encode(), size)

        for start in (0, min(size, 65_536) - 50, size - 10):
            expect("GETRANGE from %d of %d bytes" % (start, size),
                   store.must("GETRANGE", key("getrange"), start, start + 99)
                   == values[key("getrange")][start:start + 100])
        store.must("APPEND", key("append"), b"tail")
        values[key("append")] += b"tail"
        store.must("SETRANGE", key("setrange"), size // 2, b"new")
        old = values[key("setrange")]
        values[key("setrange")] = old[:size // 2] + b"new" + old[size // 2 + 3:]
        store.must("RENAME", key("rename"), key("renamed"))
        values[key("renamed")], values[key("rename")] = values[key("rename")], None
        store.must("COPY", key("copy"), key("copied"))
        store.must("COPY", key("copy"), key("changed"))
        store.must("SETRANGE", key("changed"), 0, b"#")
        store.must("DEL", key("copy"))
        values[key("changed")] = b"#" + values[key("copy")][1:]
        values[key("copied")], values[key("copy")] = values[key("copy")], None
        store.must("MOVE", key("move"), 1)
        store.must("EXPIRE", key("expire"), DAY_S)
        store.must("RESTORE", key("restored"), 0, store.must("DUMP", key("dump")))
        values[key("restored")] = values[key("dump")]


def case_commands_and_copies(options, folder):
    """COMPACT rewrites the tables after the keys that first named the strings are gone."""
    names = (b"getrange", b"append", b"setrange", b"rename", b"copy", b"move", b"expire", b"dump")
    values = {b"%s:%d" % (name, size): value_of(name, size, size)
              for size in EDGE_SIZES for name in names}
    moved = {key: value for key, value in values.items() if key.startswith(b"move:")}

    def check(store, when):
        store.expect_values(when, {**values, **dict.fromkeys(moved)})
        for size in EDGE_SIZES:
            expect(when + ", the TTL is kept", store.must("TTL", "expire:%d" % size) > 0)
        store.must("SELECT", 1)
        store.expect_values(when, moved)
        store.must("SELECT", 0)

    backup, rdb = os.path.join(folder, "backup"), os.path.join(folder, "export.rdb")
    with Store(options, folder) as store:
        store.write(values)
        store.spill()
        save(store.client)
        change_cold_strings(store, values)
        store.restart()
        check(store, "after the replay of the commands")
        store.spill()
        store.must("COMPACT")
        check(store, "after COMPACT")
        store.must("BACKUP", "TO", backup)
        store.must("FLUSHALL")
        store.must("COMPACT")
    expect("aof-check was built", aof_check())
    export = subprocess.run([aof_check(), "--export-rdb", rdb, backup], capture_output=True,
                            timeout=PATIENCE_S)
    expect("the export fails: %r" % (export.stdout + export.stderr), export.returncode == 0)
    for source in (backup, rdb):
        with Store(options, folder, "--import", source) as copy:
            check(copy, "after the import of " + os.path.basename(source))


def flip_a_byte_of_a_string(rng, path):
    """The last data block is spared, because it may hold nothing but the offsets."""
    with open(path, "r+b") as table:
        blocks = [block for block in blocks_of(table.read()) if block[0] == "data"]
        _, start, end = rng.choice(blocks[:-1] or blocks)
        at = (start + end) // 2
        os.pwrite(table.fileno(), bytes([os.pread(table.fileno(), 1, at)[0] ^ 0x10]), at)


def delete_unreadable_keys(store, values):
    """Returns their number. Every other key must have its value."""
    lost = {key: found for key, found in store.read(list(values)) if found != values[key]}
    for key, found in lost.items():
        expect("%r is %s" % (key, describe(found)),
               isinstance(found, ReplyError) and found.startswith("IOERR"))
        store.must("DEL", key)
        values[key] = None
    return len(lost)


def case_flipped_byte(options, folder):
    """Neither a checkpoint nor a log has the values, so the server cannot rebuild them."""
    rng = random.Random(options.seed)
    for _ in range(options.flips):
        values = random_values(rng, 100)
        with Store(options, folder, "--appendonly", "no", "--save", "", "--maxmemory", 0) as store:
            store.write(values)
            store.spill()
            os.kill(store.server.pid, signal.SIGSTOP)  # The cleaner must not remove the table now.
            tables = store.piece_tables()
            flip_a_byte_of_a_string(rng, max(tables, key=tables.get))
            os.kill(store.server.pid, signal.SIGCONT)
            lost = delete_unreadable_keys(store, values)
            for key in list(values)[::2]:
                store.must("DEL", key)
                values[key] = None
            store.spill()
            # COMPACT fails until a repaired copy has replaced the table.
            eventually("COMPACT succeeds", lambda: store.client.command("COMPACT") == "OK",
                       PATIENCE_S, longest_pause_s=0.2)
            lost += delete_unreadable_keys(store, values)
            expect("%d keys are lost" % lost, lost <= MOST_LOST_KEYS)
            save(store.client)
            store.restart()
            store.expect_values("after the repair and a restart", values)


def main():
    return run_suite(
        __doc__, cases_in(globals()), lambda case, options, folder: case(options, folder),
        seed=True, options=[
            option("--kills", type=int, default=3, help="kills in each of the two cases"),
            option("--passes", type=int, default=4, help="passes of overwrites over all keys"),
            option("--flips", type=int, default=2, help="stores in which a byte is flipped")])


if __name__ == "__main__":
    sys.exit(main())
