#!/usr/bin/env python3
"""Collections that are larger than memory load with a constant amount of writing per element, on
every path, and end up as they do on a server without a memory limit."""

import contextlib
import os
import random
import sys

from harness.bulk_files import FIRST_FIELD_MS, KINDS, io_bytes, write_dump
from harness.cases import cases_in, run_suite
from harness.checks import eventually, expect
from harness.resp import encode
from harness.server_process import ServerProcess
from harness.skips import skip
from harness.small_volume import Skipped, Volume

ELEMENTS = 30000
LIMITED = ["--maxmemory", "3mb"]


@contextlib.contextmanager
def serving(binary, flags, **options):
    with ServerProcess(binary, ["--enable-debug-command", "yes", *flags], **options) as server:
        with server.connect(timeout_s=300) as client:
            yield server, client


def unlimited(binary, path):
    return serving(binary, ["--appendonly", "no", "--save", "", "--import", path])


def figure(client, name):
    return int(client.info("everything")[name])


def digest(client):
    return client.must("DEBUG", "DIGEST")


# Without the sort, these sizes write more than 10 times the file, and the factor grows with them.
def expect_little_written(server, client, size):
    landed = figure(client, "cold_writes_landed_bytes")
    expect("%d bytes landed for a file of %d" % (landed, size), size / 2 < landed < 3 * size)
    expect("no page fault", figure(client, "cold_page_faults") == 0)
    expect("no warning: " + server.output(), "cannot be sorted" not in server.output())


def probes():
    """Commands that search and change both trees of each collection."""
    for number in range(0, ELEMENTS, 997):
        yield from (("HGET", "hash", number), ("HPEXPIRETIME", "timed-hash", "FIELDS", 1, number),
                    ("HPERSIST", "timed-hash", "FIELDS", 1, number), ("SADD", "set", number),
                    ("ZADD", "zset", number / 2, number), ("ZRANK", "zset", number),
                    ("ZREMRANGEBYRANK", "zset", number, number + 1), ("HDEL", "hash", number + 1))
    for key in KINDS:
        yield from (("OBJECT", "ENCODING", key), ("PEXPIRETIME", key))


def case_rdb_file(binary, folder):
    dump = os.path.join(folder, "dump.rdb")
    size = write_dump(dump, KINDS, ELEMENTS)
    with unlimited(binary, dump) as (_, reference):
        with serving(binary, LIMITED + ["--import", dump, "--import-when-empty", "yes"],
                     ready_timeout_s=300) as (server, client):
            expect_little_written(server, client, size)
            written = io_bytes(server.pid, "wchar")
            expect("%d bytes written for a file of %d" % (written, size), written < 7 * size)
            expect("the same replies",
                   client.pipeline(list(probes())) == reference.pipeline(list(probes())))
            server.kill()
            with server.start().connect(timeout_s=300) as again:
                expect("the same data after a restart", digest(again) == digest(reference))


def plain_commands():
    """Names repeat, some are long, and each series ends with a command that cannot be sorted."""
    rng = random.Random(2)

    def name():
        number = rng.randrange(3 * ELEMENTS)
        return b"n" * (3000 if number % 500 == 0 else 150 if number % 9 else 0) + b"%d" % number

    for _ in range(ELEMENTS // 20):
        yield ("ZADD", "z", *[word for _ in range(20)
                              for word in (rng.choice(["-0", "inf", "1e3", "0.1", "7"]), name())])
    yield ("ZADD", "z", "XX", "CH", 5, name())
    yield ("SELECT", 3)
    yield ("HSET", "h", "first", 1)
    yield ("PEXPIREAT", "h", 2 * FIRST_FIELD_MS)
    for _ in range(ELEMENTS // 10):
        when = FIRST_FIELD_MS + rng.randrange(1000)
        yield ("hmset", "h", *[word for _ in range(9) for word in (name(), rng.randbytes(60))])
        yield ("HPEXPIREAT", "h", when, "FIELDS", 2, name(), name())
        yield ("HSETEX", "h", "PXAT", when, "FIELDS", 1, name(), rng.randrange(999))
    yield ("HSETEX", "h", "FNX", "FIELDS", 1, "last", 1)


def write_log(folder):
    path = os.path.join(folder, "appendonly.aof")
    with open(path, "wb") as file:
        file.writelines(encode(*command) for command in plain_commands())
    return path


def case_plain_commands(binary, folder):
    log = write_log(folder)
    with unlimited(binary, log) as (_, reference):
        with serving(binary, LIMITED + ["--import", log], ready_timeout_s=300) as (server, client):
            expect_little_written(server, client, os.path.getsize(log))
            expect("the same data", digest(client) == digest(reference))


def case_full_synchronization(binary, folder):
    """The replica takes no snapshot, so its restart shows that its log has all elements."""
    dump = os.path.join(folder, "dump.rdb")
    size = write_dump(dump, ("zset", "timed-hash"), ELEMENTS)
    with unlimited(binary, dump) as (primary, reference):
        flags = ["--save", "", "--auto-aof-rewrite-percentage", "0"]
        with serving(binary, LIMITED + flags, ready_timeout_s=300) as (server, client):
            client.must("REPLICAOF", "127.0.0.1", primary.port)
            eventually("the replica has loaded the file",
                       lambda: b"master_link_status:up" in client.must("INFO", "replication"), 300)
            expect_little_written(server, client, size)
            expect("the same data", digest(client) == digest(reference))
            client.must("REPLICAOF", "NO", "ONE")
            server.kill()
            with server.start().connect(timeout_s=300) as again:
                expect("the same data after a restart", digest(again) == digest(reference))


def case_sort_that_cannot_be_written(binary, folder):
    """No file can grow beyond 3 MB, which only the sort's file would."""
    log = write_log(folder)
    limit = ["sh", "-c", 'trap "" XFSZ; exec prlimit --fsize=3000000 "$@"', "sh"]
    with unlimited(binary, log) as (_, reference):
        with serving(binary, LIMITED + ["--import", log, "--appendonly", "no"], wrapper=limit,
                     ready_timeout_s=300) as (server, client):
            expect("a warning", "cannot be sorted" in server.output(100000))
            expect("the same data", digest(client) == digest(reference))


def case_sort_that_would_fill_the_disk(binary, folder):
    """The hash compresses well, so the disk has room for it but not for the sort's file."""
    log, fields = os.path.join(folder, "appendonly.aof"), 16000
    with open(log, "wb") as file:
        file.writelines(encode("HSET", "h", n, b"%04d" % (n % 7) * 250) for n in range(fields))
    try:
        volume = Volume("tmpfs", 14)
    except Skipped as skipped:
        return skip("tmpfs", str(skipped))
    with contextlib.closing(volume):
        with serving(binary, LIMITED + ["--import", log, "--appendonly", "no"], folder=volume.path,
                     ready_timeout_s=300) as (server, client):
            expect("a warning", "the disk has only" in server.output(100000))
            expect("all fields", client.must("HLEN", "h") == fields)
    return None


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
