#!/usr/bin/env python3
"""Collections of 4 to 64 KiB lie in piece tables, keep their values and free their space.

The row of such a collection only names its value. Every reader of rows has to follow that name,
and a reader that does not would lose the value, its encoding or the expiry times of its fields.
"""

import json
import os
import random
import sys

from harness.aof_checker import run_aof_check
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import await_link, catch_up, info
from harness.resp import ReplyError
from harness.typed_keys import FAR_MS
from saving import save
from separate_strings_test import await_tier_below, flip_a_byte_of_a_string
from string_store import Store

# Nothing lands before a test asks for it, so each landing has enough values for a piece table.
QUIET = ["--maxmemory", 0, "--save", "", "--max-replay-time", 0]
ITEM_BYTES = 60
# The smallest collections have the encoding listpack, and the others have several pages.
SIZES = (5000, 12_000, 30_000)
MOST_LOST_KEYS = 16  # A repair drops a whole block, which may have several collections.


def numbered(items):
    return [word for pair in enumerate(items) for word in pair]


def stream_commands(key, items):
    return [*(("XADD", key, at + 1, *numbered(items[at:at + 20]))
              for at in range(0, len(items), 20)),
            ("XGROUP", "CREATE", key, "group", 0),
            ("XREADGROUP", "GROUP", "group", "reader", "COUNT", 3, "STREAMS", key, ">")]


CREATIONS = {
    "hash": lambda key, items: [("HSET", key, *numbered(items))],
    "expiring": lambda key, items: [("HSET", key, *numbered(items)),
                                    ("HPEXPIREAT", key, FAR_MS, "FIELDS", 2, 1, 70)],
    "list": lambda key, items: [("RPUSH", key, *items)],
    "set": lambda key, items: [("SADD", key, *items)],
    "zset": lambda key, items: [("ZADD", key, *numbered(items))],
    "stream": stream_commands,
    "json": lambda key, items: [
        ("JSON.SET", key, "$", json.dumps([item.hex()[:ITEM_BYTES] for item in items]))],
}
# The key is the first argument of these commands.
CHANGES = {"hash": ("HDEL", 3), "expiring": ("HPERSIST", "FIELDS", 1, 1), "list": ("LPOP",),
           "set": ("SADD", "new"), "zset": ("ZINCRBY", 2.5, "new"), "stream": ("XACK", "group", 1),
           "json": ("JSON.ARRAPPEND", "$", 1)}


def kind_of(key):
    return key.split(":")[0]


def keys_named(names, kinds=CREATIONS):
    return ["%s:%d:%s" % (kind, size, name) for name in names for kind in kinds for size in SIZES]


def run_all(store, commands):
    replies = list(store.run(commands))
    for command, reply in zip(commands, replies):
        expect("%r is answered %.200r" % (command[:3], reply), not isinstance(reply, ReplyError))
    return replies


def create(store, keys):
    """The name of a key decides its value."""
    commands = []
    for key in keys:
        rng, size = random.Random(key), int(key.split(":")[1])
        items = [rng.randbytes(ITEM_BYTES) for _ in range(size // ITEM_BYTES)]
        commands += CREATIONS[kind_of(key)](key, items)
    run_all(store, commands)
    return keys


def spill_apart(store, what="the collections"):
    """Returns the size of the new piece tables."""
    tier_bytes, piece_bytes = store.table_bytes(), sum(store.piece_tables().values())
    store.must("DEBUG", "SPILL")
    tier_bytes = store.table_bytes() - tier_bytes
    piece_bytes = sum(store.piece_tables().values()) - piece_bytes
    expect("piece tables have only %d of the %d bytes of %s" % (piece_bytes, tier_bytes, what),
           piece_bytes > 0.75 * tier_bytes > 0)
    return piece_bytes


def questions_about(key):
    yield from (("OBJECT", "ENCODING", key), ("DEBUG", "DIGEST-VALUE", key), ("PEXPIRETIME", key))
    if kind_of(key) == "expiring":
        yield "HPEXPIRETIME", key, "FIELDS", 3, 0, 1, 70
    if kind_of(key) == "stream":
        yield "XPENDING", key, "group"


def contents(store):
    found = {"the digest": store.must("DEBUG", "DIGEST")}
    for database in (1, 0):
        store.must("SELECT", database)
        questions = [question for key in store.must("KEYS", "*")
                     for question in questions_about(key.decode())]
        found.update(zip(((database, *each) for each in questions), run_all(store, questions)))
    return found


def expect_contents(store, when, expected):
    found = contents(store)
    for name in sorted(found.keys() | expected.keys(), key=str):
        expect("%s, %s is %r instead of %r" % (when, name, found.get(name), expected.get(name)),
               found.get(name) == expected.get(name))


def case_each_type_is_separate(options, folder):
    for kind in CREATIONS:
        with Store(options, folder, *QUIET) as store:
            create(store, keys_named(range(8), [kind]))
            expected = contents(store)
            spill_apart(store, "the type " + kind)
            expect_contents(store, "after the spill", expected)


def case_compressible_collections_stay_in_their_rows(options, folder):
    with Store(options, folder, *QUIET) as store:
        run_all(store, [("HSET", "hash:%d" % number, *numbered(["text " * 12] * 150))
                        for number in range(30)])
        expected = contents(store)
        store.must("DEBUG", "SPILL")
        expect("there is no piece table", not store.piece_tables())
        expect_contents(store, "after the spill", expected)


def case_warm_up(options, folder):
    with Store(options, folder, *QUIET, "--warmup", "yes") as store:
        keys = create(store, keys_named(range(2)))
        expected = contents(store)
        save(store.client)
        expect("a snapshot writes piece tables", store.piece_tables())
        store.restart()
        eventually("the warm-up ends",
                   lambda: info(store.server, "tiering")["tier_warmup_state"] == "done", PATIENCE_S)
        expect("the warm-up loads all keys", store.field("tier_warmup_loaded") == len(keys))
        expect_contents(store, "after the warm-up", expected)


def changes_of(key):
    command, *arguments = CHANGES[kind_of(key)]
    return {"change": [(command, key, *arguments)],
            "rename": [("RENAME", key, key + "d")],
            "copy": [("COPY", key, key + "1"), ("COPY", key, key + "2"),
                     (command, key + "2", *arguments), ("DEL", key)],
            "move": [("MOVE", key, 1)],
            "expire": [("PEXPIREAT", key, FAR_MS)]}[key.split(":")[2]]


def case_commands_on_cold_keys(options, folder):
    """A server that keeps its keys in memory gives the expected results."""
    keys = keys_named(("change", "rename", "copy", "move", "expire"))
    changes = [command for key in keys for command in changes_of(key)]
    with Store(options, folder, *QUIET) as reference:
        create(reference, keys)
        replies, expected = run_all(reference, changes), contents(reference)
    with Store(options, folder, *QUIET) as store:
        create(store, keys)
        spill_apart(store)
        save(store.client)
        expect("cold keys give the same replies", run_all(store, changes) == replies)
        expect_contents(store, "after the commands", expected)
        store.restart()
        expect_contents(store, "after the replay of the commands", expected)
        store.spill()
        store.must("COMPACT")
        save(store.client)
        store.restart()
        expect_contents(store, "after COMPACT and a kill", expected)


def case_fields_of_cold_hashes_expire(options, folder):
    """No client reads the hashes, so only the hints in the checkpoint can make the fields expire.
    """
    with Store(options, folder, *QUIET) as store:
        store.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        keys = create(store, keys_named(range(8), ["expiring"]))
        expected = contents(store)
        run_all(store, [("HSETEX", key, "PX", 500, "FIELDS", 1, "brief", 1) for key in keys])
        spill_apart(store)
        save(store.client)
        store.restart()
        eventually("the fields expire", lambda: store.field("expired_fields") == len(keys),
                   PATIENCE_S, longest_pause_s=0.1)
        expect_contents(store, "after the expiry", expected)


def case_backups_exports_and_replicas(options, folder):
    """A replica gets an RDB file that the running server makes from its cold keys."""
    backup, log, rdb = (os.path.join(folder, name) for name in ("backup", "all.aof", "all.rdb"))
    with Store(options, folder, *QUIET) as store:
        create(store, keys_named(range(2)))
        expected = contents(store)
        spill_apart(store)
        store.must("BACKUP", "TO", backup)
        with Store(options, folder, "--replicaof", "127.0.0.1", store.server.port) as replica:
            await_link(replica.server)
            catch_up(store.server, replica.server)
            expect_contents(replica, "on the replica", expected)
        store.must("FLUSHALL")
        store.must("COMPACT")
    run_aof_check("--stats", backup)
    run_aof_check("--export", log, backup)
    run_aof_check("--export-rdb", rdb, backup)
    for source in (backup, log, rdb):
        with Store(options, folder, "--import", source) as copy:
            expect_contents(copy, "after the import of " + os.path.basename(source), expected)


def bytes_read_by(store):
    with open("/proc/%d/io" % store.server.pid) as counters:
        return int(counters.readline().removeprefix("rchar:"))


def case_scan_reads_no_values(options, folder):
    """Background work also reads files, so the cheapest of several scans counts. A restart before
    each of them discards the names that were read ahead."""
    with Store(options, folder, *QUIET, "--cold-scrub-rate", 0) as store:
        keys = create(store, keys_named(range(10)))
        save(store.client)
        tier_bytes = store.field("cold_disk_bytes")
        for _ in range(3):
            store.restart()
            before, cursor, found = bytes_read_by(store), 0, set()
            while cursor != b"0":
                cursor, names = store.must("SCAN", cursor, "COUNT", 1000, "TYPE", "zset")
                found.update(map(bytes.decode, names))
            expect("SCAN finds the sorted sets",
                   found == {key for key in keys if kind_of(key) == "zset"})
            read_bytes = bytes_read_by(store) - before
            if read_bytes < tier_bytes / 5:
                return
        expect("SCAN reads %d bytes of a tier of %d" % (read_bytes, tier_bytes), False)


def case_deletions_free_the_space(options, folder):
    """Some keys stay, so the tables have to be rewritten and not just deleted."""
    with Store(options, folder, *QUIET) as store:
        create(store, keys_named(range(2)))
        expected = contents(store)
        deleted = create(store, keys_named(range(2, 24)))
        piece_bytes = spill_apart(store)
        store.must("DEL", *deleted)
        store.spill()
        await_tier_below(store, piece_bytes // 3, "the deletions")
        expect_contents(store, "after the deletions", expected)


def dumps_of(store, keys):
    return dict(zip(keys, store.run([("DUMP", key) for key in keys])))


def damage_the_checkpoint(options, store):
    """Kills the server, flips a byte of the only copy of a value, and returns the former values."""
    keys = create(store, keys_named(range(4)))
    spill_apart(store)
    save(store.client)
    dumps = dumps_of(store, keys)
    store.server.kill()
    tables = store.piece_tables()
    path = max(tables, key=tables.get)
    expect("the checkpoint shares the table", os.stat(path).st_nlink > 1)
    flip_a_byte_of_a_string(random.Random(options.seed), path)
    return dumps


def expect_few_losses(store, dumps, is_expected):
    """Returns the keys that have lost their values. `is_expected` checks the reply for each."""
    lost = {key: found for key, found in dumps_of(store, list(dumps)).items()
            if found != dumps[key]}
    expect("%d keys are lost" % len(lost), 0 < len(lost) <= MOST_LOST_KEYS)
    for key, found in lost.items():
        expect("DUMP %s is answered %.80r" % (key, found), is_expected(found))
    return set(lost)


def case_a_flipped_byte_is_discarded(options, folder):
    with Store(options, folder, *QUIET, "--snapshot-keep", 1) as store:
        dumps = damage_the_checkpoint(options, store)
        store.restart()
        expect_few_losses(store, dumps, lambda reply: str(reply).startswith("IOERR"))
        store.must("DAMAGE", "SCRUB")
        listed = {entry[2].decode() for entry in store.must("DAMAGE", "LIST")}
        store.must("DAMAGE", "DISCARD")
        store.restart()
        expect("exactly the listed keys are absent",
               expect_few_losses(store, dumps, lambda reply: reply is None) == listed)
        store.must("BACKUP", "TO", os.path.join(folder, "backup"))


def case_a_flipped_byte_is_repaired_offline(options, folder):
    with Store(options, folder, *QUIET, "--snapshot-keep", 1) as store:
        dumps = damage_the_checkpoint(options, store)
        checked = run_aof_check(store.folder, status=1)
        expect("aof-check advises --fix", "--fix" in checked.stdout + checked.stderr)
        run_aof_check("--fix", "--yes", store.folder)
        run_aof_check(store.folder)
        store.restart()
        expect_few_losses(store, dumps, lambda reply: reply is None)
        expect("no damage is left", store.must("DAMAGE", "SCRUB") == 0)


def main():
    return run_suite(__doc__, cases_in(globals()),
                     lambda case, options, folder: case(options, folder), seed=True)


if __name__ == "__main__":
    sys.exit(main())
