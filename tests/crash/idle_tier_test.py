#!/usr/bin/env python3
"""Expiry and deletions cost a constant amount of reading per key and leave little behind, and an
idle server then reads nothing."""

import os
import sys

from harness.bulk_files import io_bytes
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.server_clock import let_run
from harness.server_process import ServerProcess

FLAGS = ["--appendonly", "no", "--save", "", "--enable-debug-command", "yes"]
DAY_MS = 86_400_000


def for_each(client, count, call):
    """`call` has the arguments of redis.call, in which `key` is a name that does not compress."""
    client.must("EVAL", "for i = 1, %d do local key = redis.sha1hex(i) redis.call(%s) end"
                % (count, call), 0)


def disk_bytes(client):
    return int(client.info("tiering")["cold_disk_bytes"])


def expect_idle(server, client):
    def reads_nothing():
        before = io_bytes(server.pid, "rchar")
        let_run(server, 2.5)  # A server that gets no CPU would read nothing either.
        return io_bytes(server.pid, "rchar") - before < 2000

    client.command("CONFIG", "SET", "cold-scrub-rate", 0)
    eventually("the idle server stops reading", reads_nothing, PATIENCE_S)


def case_expiry_and_restart(binary, folder):
    keys = 15000
    with ServerProcess(binary, FLAGS, folder=folder) as server:
        with server.connect(timeout_s=120) as client:
            client.command("CONFIG", "SET", "cold-scrub-rate", 0)
            client.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
            for_each(client, keys, "'SET', 'stays' .. key, i, 'PX', %d" % DAY_MS)
            for_each(client, keys, "'SET', 'goes' .. key, i, 'PX', 1")
            for_each(client, keys // 5, "'HSETEX', key, 'PX', 1, 'FIELDS', 1, 'field', i")
            client.must("DEBUG", "SPILL")
            before = io_bytes(server.pid, "rchar")
            client.must("DEBUG", "SET-ACTIVE-EXPIRE", 1)
            eventually("the keys expire", lambda: client.must("DBSIZE") == keys, PATIENCE_S)
            each = (io_bytes(server.pid, "rchar") - before) // keys
            expect("%d bytes were read for each key" % each, each < 8000)
            client.must("SAVE")
            expect_idle(server, client)
        server.kill()
        with server.start().connect() as client:
            expect_idle(server, client)


def case_long_values(binary, folder):
    with ServerProcess(binary, FLAGS, folder=folder) as server, server.connect() as client:
        for number in range(100):
            client.must("SET", "string%d" % number, os.urandom(70000))
            client.must("RPUSH", "list%d" % number, *[os.urandom(1000) for _ in range(70)])
        client.must("DEBUG", "SPILL")
        expect_idle(server, client)
        full = disk_bytes(client)
        client.must("DEL", *["%s%d" % (kind, n) for kind in ("string", "list") for n in range(90)])
        eventually("the values leave the disk", lambda: disk_bytes(client) < full / 2, PATIENCE_S)
        expect_idle(server, client)


def renew(primary, call, spill):
    """Without their removal, the stale hints would take more than 3 MB."""
    for number in range(20):
        for_each(primary, 3000, call % (DAY_MS + 1000 * number))
        spill()


def case_renewed_fields(binary, folder):
    with ServerProcess(binary, FLAGS, folder=folder) as server:
        with server.connect(timeout_s=120) as client:
            client.must("HSET", "large", *[word for n in range(9000) for word in (n, "v" * 20)])
            client.must("HSET", "small", 1, "v", 2, "v")
            client.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
            for key in ("large", "small"):
                client.must("HPEXPIRE", key, 500, "FIELDS", 1, 1)
            renew(client, "'HSETEX', key, 'PX', %d, 'FIELDS', 1, 'field', i",
                  lambda: client.must("DEBUG", "SPILL"))
            eventually("the stale hints are removed", lambda: disk_bytes(client) < 2_400_000,
                       PATIENCE_S)
            expect_idle(server, client)
            client.must("DEBUG", "SET-ACTIVE-EXPIRE", 1)
            eventually("the hints that are not stale have stayed",
                       lambda: b"expired_fields:2\r" in client.must("INFO", "stats"), PATIENCE_S)


def case_renewed_keys_on_a_replica(binary, folder):
    with ServerProcess(binary, FLAGS) as primary, primary.connect(timeout_s=120) as writer:
        flags = FLAGS + ["--replicaof", "127.0.0.1", primary.port]
        with ServerProcess(binary, flags, folder=folder) as server, server.connect() as client:
            def spill():
                expect("the replica follows", writer.must("WAIT", 1, 100000) == 1)
                client.must("DEBUG", "SPILL")

            renew(writer, "'SET', key, i, 'PX', %d", spill)
            eventually("the stale hints are removed", lambda: disk_bytes(client) < 1_800_000,
                       PATIENCE_S)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
