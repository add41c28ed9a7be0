#!/usr/bin/env python3
"""Redis, Valkey and Holdfast load what aof-check --export-rdb writes, with equal contents.

    python3 tests/compat/rdb_export_test.py [--server PATH] [--only CASE]

Each peer's own checker must accept the file too. The peers are the redis-server on the PATH (7.0 or
7.2), Redis 8 and Valkey 9; see newer_server.py for the last two.

The cases export all data types, and every released data directory of a standalone server. Only
Holdfast loads the exports with JSON documents or Bloom filters, and PAGED filters are refused.
"""

import contextlib
import glob
import hashlib
import json
import os
import random
import resource
import shutil
import subprocess
import sys
import tarfile
import time

from harness.aof_checker import run_aof_check
from harness.cases import cases_in, run_suite
from harness.checks import expect
from harness.key_contents import READERS, as_map, run_all, scan_keys
from harness.references import redis8_server, skip_redis8, skip_valkey, valkey_server
from harness.server_process import REDIS_SERVER, REPOSITORY, ServerProcess, logged, memory_only

DEBUG = ["--enable-debug-command", "yes"]
LATEST_REDIS_FIELD_TIME = 2 ** 46 - 1
FAR_FUTURE = 4_000_000_000_000
HEADERS = {"redis": b"REDIS0012", "valkey": b"VALKEY080", None: b"REDIS0010"}
# All servers compute DEBUG DIGEST-VALUE alike for these types, which is faster than reading them.
DIGESTED = ("string", "list", "set")
# The peers run without modules. json_bloom_moves.py exports these types to a Redis that has them.
MODULE_TYPES = ("ReJSON-RL", "MBbloom--")
PAGED_OPTION = 1 << 16
RELEASED_CONSUMER = b"holdfast:released"


def read_hash(client, key, has_field_expiry):
    fields = sorted(as_map(client.must("HGETALL", key)).items())
    times = [-1] * len(fields)
    if has_field_expiry:
        times = client.must("HPEXPIRETIME", key, "FIELDS", len(fields), *dict(fields))
    return [[name, value, when] for (name, value), when in zip(fields, times)]


def contents(server, has_field_expiry=True):
    """{(database, key): [type, expiry time, value]}, and the libraries under "functions"."""
    with server.connect(timeout_s=60) as client:
        libraries = map(as_map, client.must("FUNCTION", "LIST", "WITHCODE"))
        codes = sorted(library[b"library_code"] for library in libraries)
        found = {"functions": ["functions", -1, codes]}
        for line in client.must("INFO", "keyspace").decode().splitlines()[1:]:
            database = int(line[2:].split(":")[0])
            client.must("SELECT", database)
            keys = scan_keys(client)
            kinds = run_all(client, [("TYPE", key) for key in keys])
            times = run_all(client, [("PEXPIRETIME", key) for key in keys])
            digests = run_all(client, [("DEBUG", "DIGEST-VALUE", key) for key in keys])
            for key, kind, when, value in zip(keys, kinds, times, digests):
                if kind == "hash":
                    value = read_hash(client, key, has_field_expiry)
                elif kind not in DIGESTED:
                    value = READERS[kind](client, key)
                found[database, key] = [kind, when, value]
        return found


def fields_expire(data):
    return any(when != -1 for kind, _, value in data.values() if kind == "hash"
               for _, _, when in value)


def capped_for_redis(data):
    def capped(fields):
        return [[name, value, min(when, LATEST_REDIS_FIELD_TIME)] for name, value, when in fields]

    return {key: [kind, when, capped(value) if kind == "hash" else value]
            for key, (kind, when, value) in data.items()}


def hide_released_consumer(data):
    """Other servers show the entries that XNACK has released under a reserved consumer. Holdfast
    shows them without a consumer and a delivery time (docs/streams.md)."""
    groups = [group for kind, _, value in data.values() if kind == "stream" for group in value[2]]
    for *_, pending, consumers in groups:
        consumers[:] = [consumer for consumer in consumers if consumer[0] != RELEASED_CONSUMER]
        for entry in pending:
            if entry[1] == RELEASED_CONSUMER:
                entry[1:3] = [b"", 0]
    return data


def expect_equal(what, found, wanted):
    for key in found.keys() | wanted.keys():
        if found.get(key) != wanted.get(key):
            expect("%s: %.80r is %.300r instead of %.300r"
                   % (what, key, found.get(key), wanted.get(key)), False)


def run_export(*arguments, **options):
    run = run_aof_check(*arguments, status=None, **options)
    return run.returncode, run.stdout + run.stderr


def export(source, folder, rdb_format, wanted):
    """Exports to dump.rdb in a new directory below `folder`, and returns the file's path."""
    directory = os.path.join(folder, "export-%d" % len(os.listdir(folder)))
    os.mkdir(directory)
    path = os.path.join(directory, "dump.rdb")
    options = [] if rdb_format == "redis" else ["--rdb-format", rdb_format]
    status, said = run_export("--export-rdb", path, *options, source)
    expect("the export of %s ends with %d: %s" % (source, status, said), status == 0)
    expect("the export leaves nothing else behind", os.listdir(directory) == ["dump.rdb"])
    special = rdb_format if fields_expire(wanted) else None
    with open(path, "rb") as file:
        header = file.read(9)
    expect("the file begins with %r" % header, header == HEADERS[special])
    expect("the export warns if fields expire, and only then: " + said,
           ("will refuse" in said) == (special is not None))
    return path


def checker_accepts(server, path):
    name = os.path.basename(server).split("-")[0] + "-check-rdb"
    run = subprocess.run([os.path.join(os.path.dirname(server), name), path], capture_output=True,
                         timeout=60, check=False)
    return run.returncode == 0 and b"Checksum OK" in run.stdout


def check_peer(server, path, wanted, flags=()):
    expect("the checker of %s accepts the file" % server, checker_accepts(server, path))
    flags = memory_only(server, DEBUG + ["--sanitize-dump-payload", "yes", *flags])
    with ServerProcess(server, flags, folder=os.path.dirname(path)) as peer:
        found = hide_released_consumer(contents(peer, server != REDIS_SERVER))
        expect_equal(server, found, wanted)
        peer.kill()


def check_import(binary, path, wanted, flags=()):
    flags = memory_only(binary, DEBUG + ["--eviction-action", "drop", "--import", path, *flags])
    with ServerProcess(binary, flags) as server:
        expect_equal("the import of " + path, contents(server), wanted)
        server.kill()


def check_everywhere(binary, source, folder, wanted):
    path = export(source, folder, "redis", wanted)
    for_redis = capped_for_redis(wanted)
    check_import(binary, path, for_redis)
    if any(kind in MODULE_TYPES for kind, _, _ in wanted.values()):
        return
    if redis8_server():
        check_peer(redis8_server(), path, for_redis)
    if fields_expire(wanted):
        expect("an older Redis refuses the file", not checker_accepts(REDIS_SERVER, path))
        path = export(source, folder, "valkey", wanted)
    else:
        check_peer(REDIS_SERVER, path, wanted)
    if valkey_server():
        check_peer(valkey_server(), path, wanted)


def files_in(directory):
    digests = {}
    for path in glob.glob(os.path.join(directory, "**"), recursive=True):
        with contextlib.suppress(IsADirectoryError), open(path, "rb") as file:
            digests[path] = hashlib.sha256(file.read()).digest()
    return digests


def is_paged_filter(server, database, key):
    """The options in a filter's header tell this (docs/development/formats.md)."""
    with server.connect(timeout_s=60) as client:
        client.must("SELECT", database)
        _, header = client.must("BF.SCANDUMP", key, 0)
    return bool(int.from_bytes(header[12:16], "little") & PAGED_OPTION)


def check_fixture(binary, source, folder):
    copy = shutil.copytree(source, os.path.join(folder, "copy"))
    with ServerProcess(binary, DEBUG, folder=copy) as server:
        wanted = contents(server)
        has_paged_filters = any(kind == "MBbloom--" and is_paged_filter(server, *name)
                                for name, (kind, _, _) in wanted.items())
        server.kill()
    shutil.rmtree(copy)
    expect("the fixture has keys", len(wanted) > 1)
    before = files_in(source)
    if has_paged_filters:
        status, said = run_export("--export-rdb", os.path.join(folder, "refused.rdb"), source)
        expect("the export refuses PAGED filters: " + said, status == 2 and "PAGED" in said)
    else:
        check_everywhere(binary, source, folder, wanted)
    expect("the export does not change %s" % source, files_in(source) == before)


def case_released_fixtures(binary, folder):
    checked = 0
    for archive in sorted(glob.glob(os.path.join(REPOSITORY, "tests", "released", "*.tar.xz"))):
        unpacked = os.path.join(folder, os.path.basename(archive))
        with tarfile.open(archive) as packed:
            packed.extractall(unpacked)
        for description in sorted(glob.glob(os.path.join(unpacked, "*.json"))):
            with open(description, encoding="ascii") as file:
                case = json.load(file)
            # A standalone server cannot open a node's directory, and incomplete data has no export.
            is_node = "cluster" in case or "groups" in case or "import" in case
            is_incomplete = description.endswith("half-loaded.json")
            if not is_node and not is_incomplete and case.get("aof_check", True):
                check_fixture(binary, description.removesuffix(".json"), folder)
                checked += 1
    expect("the archives hold data directories", checked > 0)


def collection_commands(rng, name, count):
    def element(i):
        return rng.choice([b"%d" % (i - 5), b"%d" % (i + 2 ** 40), b"e%d" % i,
                           b"%d:" % i + b"ab" * 40])

    items = [element(i) for i in range(count)]
    scores = [rng.choice([i, -i / 3, "inf", "-inf", 1e300]) for i in range(count)]
    yield "RPUSH", "list:" + name, *items
    yield "SADD", "set:" + name, *items
    yield "SADD", "integers:" + name, *rng.sample(range(-70000, 70000), count)
    yield "HSET", "hash:" + name, *(part for item in items for part in (item, element(count)))
    yield "ZADD", "zset:" + name, *(part for pair in zip(scores, items) for part in pair)
    yield "PEXPIREAT", "zset:" + name, FAR_FUTURE + count


def stream_commands(rng, key, count, padding):
    for i in range(1, count + 1):
        fields = ["n", i, "text", rng.randbytes(padding)] if i % 7 else ["other", -i]
        yield "XADD", key, "%d-%d" % (i // 3 + 1, i), *fields
    # The groups are not created in the order of their names, and one of them is not used.
    for group in ("z", "idle", "a"):
        yield "XGROUP", "CREATE", key, group, 0
    for turn in range(6):
        for group in ("z", "a"):
            yield ("XREADGROUP", "GROUP", group, "reader%d" % (turn % 3), "COUNT", count // 8 + 1,
                   "STREAMS", key, ">")
    yield "XGROUP", "CREATECONSUMER", key, "a", "without entries"
    yield "XCLAIM", key, "z", "thief", 0, "2-4", "RETRYCOUNT", 70000
    yield "XACK", key, "a", "2-3"
    yield "XDEL", key, "1-1", "2-5"


def fill(client):
    """Keys of all types, from the smallest to those that are stored in pages or chunks."""
    rng = random.Random(1)
    strings = [b"", b"0", b"-129", b"2147483648", b"a" * 21, rng.randbytes(2000), b"ab" * 40000,
               rng.randbytes(200000), b"a" * 100000 + rng.randbytes(2500000), b"\0" * 3000000]
    commands = [("SET", b"string:%d" % i, value) for i, value in enumerate(strings)]
    commands += [("SET", "k" * 70000, "a long key"), ("SET", "", "an empty key"),
                 ("SET", "expires", 1, "PXAT", 2 ** 63 - 1), ("PFADD", "hll", *range(3000)),
                 ("RPUSH", "list:wide", "a", rng.randbytes(100000), "b" * 300000, "c"),
                 ("HSET", "hash:wide", "a", rng.randbytes(100000), "b" * 100000, 1),
                 ("XGROUP", "CREATE", "stream:empty", "g", "$", "MKSTREAM"),
                 ("FUNCTION", "LOAD", "#!lua name=one\nredis.register_function('one', "
                                      "function() return 1 end)")]
    for name, count in (("one", 1), ("small", 20), ("medium", 600), ("large", 6000)):
        commands += collection_commands(rng, name, count)
    commands.append(("SELECT", 15))
    for name, count, padding in (("small", 6, 3), ("medium", 600, 50), ("large", 2500, 600)):
        commands += stream_commands(rng, "stream:" + name, count, padding)
    run_all(client, commands + [("SELECT", 0)])


def expire_fields(client):
    for key in ("hash:one", "hash:small", "hash:large"):
        fields = client.must("HKEYS", key)
        for field, when in zip(fields[::2], (2 ** 62, FAR_FUTURE + 5, FAR_FUTURE)):
            client.must("HPEXPIREAT", key, when, "FIELDS", 1, field)


def case_all_types(binary, folder):
    data = os.path.join(folder, "data")
    os.mkdir(data)
    with ServerProcess(binary, logged("no", DEBUG), folder=data) as server, \
            server.connect() as client:
        fill(client)
        check_everywhere(binary, data, folder, contents(server))  # There is only a log so far.

        expire_fields(client)
        client.must("DEBUG", "SPILL")
        client.must("SETRANGE", "string:8", 1000000, "this stores the string in pages")
        backup = os.path.join(folder, "backup")
        client.must("BACKUP", "TO", backup)
        wanted = contents(server)
        check_everywhere(binary, backup, folder, wanted)
        checkpoint, = glob.glob(os.path.join(backup, "appendonlydir", "*.checkpoint"))
        path = export(checkpoint, folder, "valkey", wanted)
        check_import(binary, export(path, folder, "valkey", wanted), wanted)

        # The checkpoint has this key with a time that has passed when the log is replayed.
        expires = time.time() + 1
        client.must("SET", "reprieved", 1, "PXAT", int(expires * 1000))
        client.must("SAVE")
        run_all(client, [("PERSIST", "reprieved"), ("LPOP", "list:large"), ("DEL", "string:1"),
                         ("HSET", "hash:large", "new", 1), ("SWAPDB", 15, 3)])
        wanted = contents(server)
        time.sleep(max(0, expires - time.time()))
        check_import(binary, export(data, folder, "valkey", wanted), wanted)


def stopped_store(binary, folder, commands, flags=()):
    """Returns a data directory that has only a log, and its contents."""
    data = os.path.join(folder, "data")
    os.mkdir(data)
    with ServerProcess(binary, logged("no", DEBUG + ["--eviction-action", "drop", *flags]),
                       folder=data) as server, server.connect() as client:
        run_all(client, commands)
        return data, contents(server)


def case_many_databases(binary, folder):
    flags = ["--databases", "300"]
    commands = [("MSET", "a", 1, "b", 2), ("MOVE", "a", 40), ("SELECT", 299), ("SET", "c", 3)]
    data, wanted = stopped_store(binary, folder, commands, flags)
    check_peer(REDIS_SERVER, export(data, folder, "redis", wanted), wanted, flags)


def case_no_keys(binary, folder):
    data, wanted = stopped_store(binary, folder, [])
    check_everywhere(binary, data, folder, wanted)


def case_late_field_times_in_dump_and_commands(binary, folder):
    """DUMP and --export cap the times too, and the store itself keeps them."""
    commands = [("HSET", "h", "a", 1, "b", 2), ("HPEXPIREAT", "h", 2 ** 62, "FIELDS", 1, "a"),
                ("HSETEX", "g", "PXAT", 2 ** 46, "FIELDS", 1, "c", 3)]
    data, wanted = stopped_store(binary, folder, commands)
    expect("the store keeps the times", wanted != capped_for_redis(wanted))
    with ServerProcess(binary, DEBUG, folder=data) as server, server.connect() as client:
        payloads = {key: client.must("DUMP", key) for key in ("g", "h")}
        expect("the export of the log works",
               run_export("--export", os.path.join(folder, "log.aof"), data)[0] == 0)
        client.must("SAVE")
        expect("the export of the checkpoint works",
               run_export("--export", os.path.join(folder, "checkpoint.aof"), data)[0] == 0)
    for loader in filter(None, (binary, redis8_server())):
        with ServerProcess(loader, memory_only(loader, DEBUG)) as server, \
                server.connect() as client:
            run_all(client, [("RESTORE", key, 0, payload) for key, payload in payloads.items()])
            expect_equal("RESTORE", contents(server), capped_for_redis(wanted))
            for name in ("log.aof", "checkpoint.aof"):
                client.must("FLUSHALL")
                with open(os.path.join(folder, name), "rb") as file:
                    subprocess.run(["redis-cli", *server.tool_flags(), "--pipe"], stdin=file,
                                   capture_output=True, timeout=60, check=False)
                expect_equal(name, contents(server), capped_for_redis(wanted))


def case_failures_leave_nothing(binary, folder):
    rng = random.Random(2)
    data, _ = stopped_store(binary, folder, [("SET", i, rng.randbytes(50000)) for i in range(40)])
    path = os.path.join(folder, "dump.rdb")

    def limit_files():
        resource.setrlimit(resource.RLIMIT_FSIZE, (500000, 500000))

    # Python ignores SIGXFSZ, and so the child gets an error from its write.
    status, said = run_export("--export-rdb", path, data, preexec_fn=limit_files,
                              restore_signals=False)
    expect("a write that fails is an I/O error: " + said, status == 2)
    expect("the failed export leaves nothing", os.listdir(folder) == ["data"])

    log, = glob.glob(os.path.join(data, "appendonlydir", "*.incr.aof"))
    with open(log, "r+b") as file:
        file.seek(1200000)
        file.write(b"damage")
    status, said = run_export("--export-rdb", path, data)
    expect("a damaged log is not exported: " + said, status == 1 and "nothing was exported" in said)
    expect("the refused export leaves nothing", os.listdir(folder) == ["data"])

    with open(path, "wb") as file:
        file.write(b"precious")
    status, said = run_export("--export-rdb", path, data)
    expect("an existing file stays: " + said, status == 2 and os.path.getsize(path) == 8)


def main():
    if not redis8_server():
        skip_redis8()
    if not valkey_server():
        skip_valkey()
    return run_suite(__doc__, cases_in(globals()))


if __name__ == "__main__":
    sys.exit(main())
