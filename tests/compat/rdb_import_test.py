#!/usr/bin/env python3
"""What a Redis left is loaded with an equal data set: dump.rdb files, logs with an RDB base.

    python3 tests/compat/rdb_import_test.py [--server PATH] [--keys N] [--seed N] [--only CASE...]

redis-server 7.0 writes random strings, lists, hashes, sets and sorted sets of all encodings, sizes, TTLs
and databases; ours loads the file (--import, or found in its data directory, or as the base of Redis's
log) and is compared: every value, every expiry time, DEBUG DIGEST. What ours cannot hold yet must be
refused by name, with no file touched. --self-test plants a changed value that must be found.
"""

import contextlib
import glob
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time

from harness.server_process import (REDIS_SERVER, ServerFailed, ServerProcess, aof_check, dropping,
                                    is_redis)
from log_cases import (Failed, compare, copy_for_redis, copy_of, data_set, incremental_files,
                       listing, rewrite, run_main)

WITHOUT_LOG = ["--save", "", "--appendonly", "no", "--enable-debug-command", "local"]
# This empty file is no part of the log. It lets the next start discard what a failed load has left.
FIRST_LOAD_MARK = "appendonlydir/temp-appendonly.aof.first-load"
WITH_LOG = ["--save", "", "--appendonly", "yes", "--enable-debug-command", "local",
            "--auto-aof-rewrite-percentage", "0", "--aof-use-rdb-preamble", "yes"]
EDGES = ["", "0", "-1", "127", "128", "-128", "-129", "32767", "32768", "-32768", "-32769",
         "2147483647", "2147483648", "-2147483648", "-2147483649", "9223372036854775807",
         "-9223372036854775808", "9223372036854775808", "007", "+1", "1.5", " 1", "a" * 20,
         "a" * 21, "a" * 63, "a" * 64, "ab" * 8191, "ab" * 8192, "a" * 16383, "a" * 16384]


def random_value(rng):
    kind = rng.random()
    if kind < 0.2:
        return rng.choice(EDGES)
    if kind < 0.4:
        return str(rng.randint(-2 ** rng.randint(0, 64), 2 ** rng.randint(0, 64)))
    size = rng.choice([rng.randint(0, 80), rng.randint(0, 2000), rng.randint(0, 30000)])
    if kind < 0.7:
        return rng.randbytes(size)
    word = rng.randbytes(rng.randint(1, 9))
    return (word * (size // len(word) + 1))[:size]


def fill(client, rng, keys):
    """Random keys in five databases, some with a TTL (a day and more), one long gone by."""
    now = int(time.time() * 1000)
    for start in range(0, keys, 200):
        batch = [("SELECT", rng.choice([0, 0, 1, 3, 15]))]
        for _ in range(min(200, keys - start)):
            key = random_value(rng) if rng.random() < 0.2 else "key:%d" % rng.randrange(10 * keys)
            command = ["SET", key, random_value(rng)]
            if rng.random() < 0.3:
                command += ["PXAT", now + 86400000 + rng.randrange(10 ** 11)]
            batch.append(command)
        client.pipeline(batch)
    client.pipeline([("SELECT", 0), ("SET", "large", os.urandom(3 << 20)),
                     ("SET", "large:same", "x" * (5 << 20)), ("SET", "k" * 200000, "long key")])


def fill_collections(client, rng, keys):
    """Random lists, hashes, sets, sorted sets and streams, some with a TTL; one of each is long."""
    def arguments(kind, count, size=None):
        """`size` is that of the whole collection, of which about ten elements may be long."""
        def element():
            if rng.random() < 10 / ((size or count) + 100):
                return random_value(rng)
            if rng.getrandbits(1):
                return rng.getrandbits(rng.getrandbits(6)) * (1 - 2 * rng.getrandbits(1))
            return "e%d" % rng.getrandbits(20)

        if kind == "HSET":
            return [part for i in range(count) for part in ("f%d" % i, element())]
        if kind == "ZADD":
            return [part for i in range(count) for part in (
                rng.choice([i, -i, rng.random(), repr(rng.uniform(-1e300, 1e300)), "inf", "-inf"]), element())]
        return [rng.randint(-2 ** 40, 2 ** 40) if kind == "integers" else element() for _ in range(count)]

    def stream(key, count):
        yield "XGROUP", "CREATE", key, "g", rng.choice(["0", "$"]), "MKSTREAM"
        for i in range(1, count + 1):
            yield ("XADD", key, "%d-%d" % (i // 3 + 1, i), *arguments("HSET", rng.choice([1, 1, 1, 2]), count))
        for consumer in ("a", "b"):
            yield "XREADGROUP", "GROUP", "g", consumer, "COUNT", rng.randint(1, 50), "STREAMS", key, ">"
        yield ("XDEL", key, *("%d-%d" % (i // 3 + 1, i) for i in range(1, count, rng.randint(2, 30))))
        yield rng.choice([("XTRIM", key, "MAXLEN", rng.randint(0, count)), ("XACK", key, "g", "1-1", "1-2", "2-3")])

    for i in range(keys // 5):
        client.pipeline(list(stream("stream:%d" % i, 5000 if i == 0 else rng.randint(1, 300))))
    for i in range(keys):
        kind = rng.choice(["RPUSH", "HSET", "SADD", "integers", "ZADD"])
        # A count above 16383 has a longer encoding in the file.
        count = 17000 if i < 5 else rng.choice([1, 5, rng.randint(1, 600)])
        client.must("SELECT", rng.choice([0, 3]))
        kind = ["RPUSH", "HSET", "SADD", "integers", "ZADD"][i] if i < 5 else kind
        client.must("SADD" if kind == "integers" else kind, "%s:%d" % (kind, i), *arguments(kind, count))
        if rng.random() < 0.3:
            client.must("PEXPIREAT", "%s:%d" % (kind, i), int(time.time() * 1000) + 86400000 + rng.randrange(10 ** 11))


def fill_large_streams(client):
    """Returns the keys of streams that are too large for one RESTORE, with groups of all sorts."""
    def run(commands):
        for raw in client.pipeline(list(commands)):
            if raw[:1] == b"-":
                raise Failed("redis-server: %r" % raw)

    def id_of(n):
        return "%d-%d" % (n // 3, n)

    keys = ["plain", "gaps", "trimmed", "emptied"]
    for key in keys:
        # The pending lists alone make the emptied stream large.
        count, text = (5000, "") if key == "emptied" else (600, "v" * 600)
        run(("XADD", key, id_of(n), "n", n, "f%d" % (n % 7 // 6), text) for n in range(1, count))
        if key == "plain":
            continue
        for group, share in (("b", count // 2), ("a", count // 5), ("unread", 0)):
            client.must("XGROUP", "CREATE", key, group, 0)
            client.must("XGROUP", "CREATECONSUMER", key, group, "new")
            for consumer in ("done", "z", "y", "z") if share else ():
                run([("XREADGROUP", "GROUP", group, consumer,
                      "COUNT", 9 if consumer == "done" else share, "STREAMS", key, ">")])
                time.sleep(0.002)  # The consumers get different times.
            client.must("XACK", key, group, *map(id_of, (*range(1, 10), 77, 300)))
        run(("XCLAIM", key, "b", "thief", 0, id_of(n), "TIME", 1000 + n, "RETRYCOUNT", n)
            for n in range(20, 590, 9))
    client.must("XDEL", "gaps", *map(id_of, (*range(1, 15), *range(40, 590, 11), 41, 598, 599)))
    run([("XTRIM", "trimmed", "MAXLEN", 530), ("XTRIM", "emptied", "MAXLEN", 0),
         ("PEXPIREAT", "trimmed", 4102444800000)])
    return keys


def whole_stream(client, key):
    """Everything that can be asked about a stream, except for the number of its nodes."""
    def named(flat):
        return {name: fact for name, fact in zip(flat[::2], flat[1::2])
                if not name.startswith(b"radix")}

    stream = named(client.must("XINFO", "STREAM", key, "FULL", "COUNT", 0))
    stream[b"groups"] = list(map(named, stream[b"groups"]))
    for group in stream[b"groups"]:
        group[b"consumers"] = list(map(named, group[b"consumers"]))
    return stream


def as_imported(stream):
    """An import takes the time of a consumer's last delivery if it is after its activity."""
    for group in stream[b"groups"]:
        for consumer in group[b"consumers"]:
            for _, delivered_ms, _ in consumer[b"pending"][-1:]:
                consumer[b"active-time"] = max(consumer[b"active-time"], delivered_ms)
    return stream


def stored(value):
    """As data_set() gives a key without a TTL: two replies."""
    return [b"$%d\r\n%s\r\n" % (len(value), value), b":-1\r\n"]


def digest(server):
    with server.connect(timeout_s=60) as client:
        return client.must("DEBUG", "DIGEST")


def new_folder():
    return tempfile.mkdtemp(prefix="holdfast-rdb-")


@contextlib.contextmanager
def running(binary, folder, flags):
    """A server on the folder, which stays; a start that fails is the case's failure."""
    try:
        with ServerProcess(binary, flags, folder=folder) as server:
            yield server
    except ServerFailed as failed:
        raise Failed("%s: %s" % (os.path.basename(binary), failed)) from failed


def refused(binary, folder, flags, *words):
    """It must not start, and say all of the words; no file of the log is touched."""
    before = listing(folder)
    try:
        with ServerProcess(binary, flags, folder=folder):
            raise Failed("accepted: %s" % (words,))
    except ServerFailed as failed:
        missing = [word for word in words if word not in str(failed)]
        if missing:
            raise Failed("the message does not say %r: %s" % (missing, failed)) from failed
    after = listing(folder)
    for files in (before, after):
        files.pop(FIRST_LOAD_MARK, None)
    if after != before:
        raise Failed("files were touched: %r, then %r" % (before, after))


class Cases:
    """Each case_ method raises Failed, or returns."""

    def __init__(self, binary, seed, keys, plant=False):
        self.binary = binary
        self.seed = seed
        self.keys = keys
        self.plant = plant
        self.dumps = {}

    def dump_of(self, filler, keys):
        """(contents of a dump.rdb, data set, digest). Each is made once, for all cases."""
        if (filler, keys) not in self.dumps:
            with ServerProcess(REDIS_SERVER, WITHOUT_LOG) as redis:
                with redis.connect(timeout_s=60) as client:
                    filler(client, random.Random(self.seed), keys)
                    client.must("SAVE")
                with open(os.path.join(redis.folder, "dump.rdb"), "rb") as dump:
                    self.dumps[filler, keys] = dump.read(), data_set(redis), digest(redis)
        return self.dumps[filler, keys]

    def saved(self, flags=(), fill_more=None, filler=fill, keys=None):
        """(path of a dump.rdb in a new folder, data set, digest). If there are flags or more to
        fill, redis-server loads the file and saves it again."""
        contents, expected, state = self.dump_of(filler, self.keys if keys is None else keys)
        folder = new_folder()
        with open(os.path.join(folder, "dump.rdb"), "wb") as dump:
            dump.write(contents)
        if flags or fill_more:
            with running(REDIS_SERVER, folder, WITHOUT_LOG + list(flags)) as redis:
                with redis.connect(timeout_s=60) as client:
                    if fill_more:
                        fill_more(client)
                    client.must("SAVE")
                if fill_more:
                    expected, state = data_set(redis), digest(redis)
                redis.kill()
        if self.plant:
            expected = {**expected, (0, b"large:same"): stored(b"other")}
        return os.path.join(folder, "dump.rdb"), expected, state

    def saved_collections(self, flags=()):
        return self.saved(flags, filler=fill_collections, keys=self.keys // 10)

    @contextlib.contextmanager
    def importing(self, source, expected, state, folder):
        """A server that has imported the source, and has been compared."""
        with running(self.binary, folder, WITH_LOG + ["--import", source]) as ours:
            compare("after the import", expected, data_set(ours))
            if digest(ours) != state:
                raise Failed("DEBUG DIGEST differs after the import")
            yield ours
            ours.kill()

    def only_imported(self, dump, expected, state):
        """Imports and compares. What follows an import does not depend on the file's encodings."""
        folder = new_folder()
        with self.importing(dump, expected, state, folder):
            shutil.rmtree(os.path.dirname(dump))
        shutil.rmtree(folder)

    def imported(self, dump, expected, state, source=None):
        """Imports, compares, stops, starts again without the source; then Redis loads the log."""
        folder = new_folder()
        source = source or dump
        with self.importing(source, expected, state, folder) as ours, ours.connect() as client:
            client.must("SET", "after", "import")
        expected = {**expected, (0, b"after"): stored(b"import")}
        with running(self.binary, folder, WITH_LOG) as ours:
            compare("after kill -9 and a start", expected, data_set(ours))
            rewrite(ours)
        with running(REDIS_SERVER, copy_for_redis(folder), WITH_LOG) as redis:
            compare("redis-server on our log", expected, data_set(redis))
        shutil.rmtree(redis.folder)
        refused(self.binary, folder, WITH_LOG + ["--import", source], "holds a data set already",
                source)
        shutil.rmtree(folder)
        shutil.rmtree(os.path.dirname(dump))

    def case_import(self):
        if is_redis(self.binary):
            return
        self.imported(*self.saved())
        for flags in (["--rdbcompression", "no"], ["--rdbchecksum", "no"]):
            self.only_imported(*self.saved(flags))

    def case_import_collections(self):
        """Of all encodings: what Redis saved, then our log in Redis. The source is a directory."""
        if is_redis(self.binary):
            return
        dump, expected, state = self.saved_collections()
        self.imported(dump, expected, state, source=os.path.dirname(dump))
        for flags in (["--rdbcompression", "no"],
                      ["--hash-max-listpack-entries", "0", "--zset-max-listpack-entries", "0"]):
            self.only_imported(*self.saved_collections(flags))

    def case_import_large_streams(self):
        """They come as commands, which give the same state as RESTORE, and which Redis accepts."""
        if is_redis(self.binary):
            return
        with ServerProcess(REDIS_SERVER, WITHOUT_LOG) as redis, redis.connect() as client:
            payloads = {key: client.must("DUMP", key) for key in fill_large_streams(client)}
            client.must("SAVE")
            dump, folder = os.path.join(redis.folder, "dump.rdb"), new_folder()
            expected, state = data_set(redis), digest(redis)
            with self.importing(dump, expected, state, folder) as ours, ours.connect() as asker:
                for key, payload in payloads.items():
                    asker.must("RESTORE", "restored", 0, payload, "REPLACE")
                    restored = as_imported(whole_stream(asker, "restored"))
                    compare(key, restored, whole_stream(asker, key))
                asker.must("DEL", "restored")
            for source in (dump, folder):
                with ServerProcess(REDIS_SERVER, WITH_LOG, start=False) as loader:
                    log = os.path.join(loader.folder, "appendonly.aof")
                    subprocess.run([aof_check(), "--export", log, source],
                                   check=True, capture_output=True)
                    with open(log, "rb") as file:
                        if source == dump and b"\r\nRESTORE\r\n" in file.read():
                            raise Failed("a stream is too small for this case")
                    compare("redis-server on the export of " + source, expected,
                            data_set(loader.start()))
        shutil.rmtree(folder)

    def case_log_with_collections(self):
        """In the RDB base of Redis's log, and changed by commands behind it."""
        folder = os.path.dirname(self.saved_collections()[0])
        os.rename(os.path.join(folder, "dump.rdb"), os.path.join(folder, "appendonly.aof"))
        with running(REDIS_SERVER, folder, WITH_LOG) as redis:
            with redis.connect(timeout_s=60) as client:
                rewrite(redis)
                client.must("SELECT", 0)
                for command in (("RPUSH", "new:list", "a"), ("HSET", "new:hash", "f", "v"),
                                ("SADD", "new:set", "m"), ("ZADD", "new:zset", "0.1", "m")):
                    client.must(*command)
            expected = data_set(redis)
        with running(self.binary, folder, WITH_LOG) as ours:
            compare("RDB base with collections", expected, data_set(ours))
        shutil.rmtree(folder)

    def case_larger_than_memory(self):
        """With a cold tier an import moves there what does not fit."""
        if is_redis(self.binary):
            return
        limit = 6 << 20
        dump, expected, state = self.saved(fill_more=lambda client: [
            client.must("SET", "more:%d" % i, "m" * 5000 + str(i)) for i in range(4000)])
        folder = new_folder()
        flags = WITH_LOG + ["--maxmemory", str(limit)]
        with running(self.binary, folder, flags + ["--import", dump]) as ours:
            if digest(ours) != state:
                raise Failed("DEBUG DIGEST differs after the import")
            with ours.connect() as client:
                info = client.must("INFO", "memory").decode()
            peak = int(info.split("used_memory_peak:")[1].split()[0])
            # The data take four times the limit. One value of 5 MB is in memory beside the others,
            # and on a busy machine the import goes on after it has waited a second for the tier.
            if peak > 2.5 * limit:
                raise Failed("used_memory_peak is %d with maxmemory %d" % (peak, limit))
            ours.kill()
        with running(self.binary, folder, flags) as ours:
            compare("after kill -9 and a start", expected, data_set(ours))
        shutil.rmtree(folder)
        shutil.rmtree(os.path.dirname(dump))

    def case_killed_while_importing(self):
        """At any moment: the next start begins again, or has it all."""
        if is_redis(self.binary):
            return
        dump, expected, state = self.saved()
        rng = random.Random(self.seed)
        for turn in range(8):
            folder = new_folder()
            flags = WITH_LOG + ["--import", dump, "--maxmemory", rng.choice(["0", "6mb"])]
            server = ServerProcess(self.binary, flags, folder=folder, start=False)
            server.launch()
            time.sleep(rng.random() * 0.15)
            server.kill()
            try:
                ours = ServerProcess(self.binary, flags, folder=folder)
            except ServerFailed as failed:
                if "holds a data set already" not in str(failed):
                    raise Failed("after kill -9: %s" % failed) from failed
                ours = ServerProcess(self.binary, WITH_LOG, folder=folder)
            with ours:
                # The digest covers all but the exact expiry times, and is much faster.
                same = digest(ours) == state
                if not same or turn % 4 == 0:
                    compare("after kill -9 in an import", expected, data_set(ours))
                if not same:
                    raise Failed("DEBUG DIGEST differs after kill -9 in an import")
                ours.kill()
            shutil.rmtree(folder)
        shutil.rmtree(os.path.dirname(dump))

    def case_found_dump(self):
        """A dump.rdb in a data directory without a log: loaded once, then the log is the data."""
        dump, expected, _ = self.saved()
        folder = os.path.dirname(dump)
        if is_redis(self.binary):
            with running(self.binary, folder, WITHOUT_LOG) as ours:
                compare("found dump.rdb", expected, data_set(ours))
            return
        with running(self.binary, folder, WITH_LOG) as ours:
            compare("found dump.rdb", expected, data_set(ours))
            if dump not in ours.output():
                raise Failed("the import is not announced: " + ours.output())
            with ours.connect() as client:
                client.must("FLUSHALL")
                client.must("SET", "only", "this")
        with running(self.binary, folder, WITH_LOG) as ours:
            compare("second start", {(0, b"only"): stored(b"this")}, data_set(ours))
            if "is not read" not in ours.output():
                raise Failed("nothing is said of the dump.rdb: " + ours.output())
        shutil.rmtree(folder)

    def case_found_dump_without_log(self):
        """appendonly no, and nothing to spill to: into memory, and nothing is written."""
        dump, expected, _ = self.saved()
        folder = os.path.dirname(dump)
        with running(self.binary, folder, WITHOUT_LOG + dropping(self.binary)) as ours:
            compare("without a log", expected, data_set(ours))
        if sorted(os.listdir(folder)) != ["dump.rdb", os.path.basename(ours.log_path)]:
            raise Failed("files appeared: %s" % sorted(os.listdir(folder)))
        shutil.rmtree(folder)

    def case_found_dump_and_snapshots(self):
        """appendonly no: loaded once, then the snapshot is the data set."""
        if is_redis(self.binary):
            return
        dump, expected, state = self.saved()
        folder = os.path.dirname(dump)
        with running(self.binary, folder, WITHOUT_LOG) as ours:
            compare("with a tier", expected, data_set(ours))
            with ours.connect() as client:
                client.must("SAVE")
        if os.path.exists(dump):
            raise Failed("the outdated dump.rdb is still there after SAVE")
        with running(self.binary, folder, WITHOUT_LOG) as ours:
            if digest(ours) != state:
                raise Failed("DEBUG DIGEST differs after a snapshot")
            compare("after a snapshot", expected, data_set(ours))
        shutil.rmtree(folder)

    def case_expired_keys(self):
        """Of a dump.rdb they are dropped at load, as Redis does; the base of a log keeps them until
        its end is read."""
        def fill_more(client):
            client.must("DEBUG", "SET-ACTIVE-EXPIRE", "0")
            client.must("SET", "gone", "1", "PX", 1)
            time.sleep(0.01)
        dump, expected, _ = self.saved(fill_more=fill_more)
        folder = os.path.dirname(dump)
        with running(self.binary, folder, WITHOUT_LOG) as ours:
            with ours.connect() as client:
                info = client.must("INFO", "persistence").decode()
            if "rdb_last_load_keys_expired:1\r" not in info or \
                    "rdb_last_load_keys_loaded:%d\r" % len(expected) not in info:
                raise Failed("INFO: %s" % [line for line in info.split() if "last_load" in line])
            compare("expired keys", expected, data_set(ours))
        shutil.rmtree(folder)

    def redis_log(self, more=True):
        """(folder, data set) of Redis's log with an RDB base, and commands behind it."""
        folder = new_folder()
        with running(REDIS_SERVER, folder, WITH_LOG) as redis:
            with redis.connect(timeout_s=60) as client:
                fill(client, random.Random(self.seed), self.keys)
                client.must("SET", "short", "1", "PX", 700)
                rewrite(redis)
                if more:
                    client.must("PERSIST", "short")
                    fill(client, random.Random(self.seed + 1), self.keys // 4)
                    client.must("INCR", "count")
            expected = data_set(redis)
        if not glob.glob(os.path.join(folder, "appendonlydir", "*.base.rdb")):
            raise Failed("redis-server wrote no RDB base")
        return folder, expected

    def case_log_with_rdb_base(self):
        """In place: loaded, written on, rewritten into our own form."""
        folder, expected = self.redis_log()
        time.sleep(0.8)  # "short" has outlived its first TTL
        with running(self.binary, folder, WITH_LOG) as ours:
            compare("RDB base", expected, data_set(ours))
            with ours.connect() as client:
                client.must("INCR", "count")
            expected[0, b"count"] = stored(b"2")
            ours.kill()
        with running(self.binary, folder, WITH_LOG) as ours:
            compare("written on", expected, data_set(ours))
        with running(REDIS_SERVER, copy_for_redis(folder), WITH_LOG) as redis:
            compare("redis-server on it", expected, data_set(redis))
        shutil.rmtree(redis.folder)
        with running(self.binary, folder, WITH_LOG) as ours:
            if not is_redis(self.binary):  # The history would keep the base.
                with ours.connect() as client:
                    client.must("CONFIG", "SET", "history-keep", 0)
            rewrite(ours)
            with ours.connect() as client:
                client.must("INCR", "count")
        expected[0, b"count"] = stored(b"3")
        if not is_redis(self.binary) and \
                glob.glob(os.path.join(folder, "appendonlydir", "*.rdb")):
            raise Failed("the RDB base is still there after a rewrite")
        with running(self.binary, folder, WITH_LOG) as ours:
            compare("rewritten", expected, data_set(ours))
        shutil.rmtree(folder)

    def case_import_log(self):
        """--import of Redis's data directory, its log directory, its base alone."""
        if is_redis(self.binary):
            return
        folder, expected = self.redis_log()
        before = listing(folder)
        for source in (folder, os.path.join(folder, "appendonlydir")):
            target = new_folder()
            with running(self.binary, target, WITH_LOG + ["--import", source]) as ours:
                compare("import of " + source, expected, data_set(ours))
            shutil.rmtree(target)
        if listing(folder) != before:
            raise Failed("the source was touched")
        open(os.path.join(folder, "dump.rdb"), "wb").close()
        refused(self.binary, new_folder(), WITH_LOG + ["--import", folder], "two data sets")
        shutil.rmtree(folder)

    def case_preamble(self):
        """The single file of Redis 4 to 6: RDB data, then commands."""
        folder, expected = self.redis_log()
        directory = os.path.join(folder, "appendonlydir")
        with open(os.path.join(folder, "appendonly.aof"), "wb") as single:
            for part in glob.glob(os.path.join(directory, "*.base.rdb")) + \
                    incremental_files(folder):
                with open(part, "rb") as source:
                    single.write(source.read())
        shutil.rmtree(directory)
        with running(self.binary, copy_of(folder), WITH_LOG) as ours:
            compare("RDB preamble", expected, data_set(ours))
        shutil.rmtree(folder)

    def case_functions(self):
        """They come with a dump, and stay: over a kill, and when Redis loads our log."""
        if is_redis(self.binary):
            return
        def fill_more(client):
            client.must("FUNCTION", "LOAD", "#!lua name=mylib\nredis.register_function("
                        "'f', function(keys, args) return 'from ' .. args[1] end)")
        dump, _, _ = self.saved(fill_more=fill_more, keys=20)
        folder = new_folder()
        for flags in (["--import", dump], []):
            with running(self.binary, folder, WITH_LOG + dropping(self.binary) + flags) as ours:
                with ours.connect() as client:
                    if client.must("FCALL", "f", 0, "redis") != b"from redis":
                        raise Failed("the function is not there %r" % flags)
                if flags:
                    ours.kill()
        with running(REDIS_SERVER, folder, WITH_LOG) as redis, redis.connect() as client:
            if client.must("FCALL", "f", 0, "us") != b"from us":
                raise Failed("Redis does not find it in our log")
        shutil.rmtree(folder)
        shutil.rmtree(os.path.dirname(dump))

    def case_damage(self):
        """A byte changed anywhere, a file cut anywhere: not loaded, and the place is named."""
        if is_redis(self.binary):
            return
        dump, _, _ = self.saved(keys=20)
        with open(dump, "rb") as file:
            data = file.read()
        rng = random.Random(self.seed)
        for _ in range(6):
            at = rng.randrange(len(data) // 2, len(data))
            for damaged in (data[:at], data[:at] + bytes([data[at] ^ 1]) + data[at + 1:]):
                with open(dump, "wb") as file:
                    file.write(damaged)
                refused(self.binary, os.path.dirname(dump), WITH_LOG, dump, "offset")
        shutil.rmtree(os.path.dirname(dump))


if __name__ == "__main__":
    sys.exit(run_main(__doc__, Cases, "keys", 3000, (500, "found_dump_without_log")))
