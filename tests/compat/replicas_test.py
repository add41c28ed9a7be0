#!/usr/bin/env python3
"""Holdfast as the primary of Redis, Valkey and Holdfast replicas, and as a source for redis-cli.

The move runs against Debian's redis-server, Redis 8 and Valkey. $HOLDFAST_PEERS may name other
servers instead, separated by colons.

Further cases cover WAIT, slow replicas and `redis-cli --rdb`.
"""

import os
import signal
import subprocess
import sys

from harness import certificates
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import (FAR_FUTURE_MS, LIBRARY, MixedLoad, attempt, await_link, catch_up,
                                 data_bytes, expect_equal, follow, info, knows, peer, peers, run,
                                 syncs)
from harness.resp import encode
from harness.server_clock import let_run
from harness.server_process import REDIS_SERVER, ServerProcess, logged, memory_only

BACKLOG = ["--repl-backlog-size", "64mb"]


def move_out(binary, target, flags, batches, value_bytes):
    """Attaches, breaks the link, kills the replica, catches up and promotes, all under load."""
    with ServerProcess(binary, flags + BACKLOG) as primary, peer(target) as replica:
        field_expiry = knows(replica, "hpexpireat")
        load = MixedLoad(primary, value_bytes=value_bytes, field_expiry=field_expiry)
        load.fill(batches)
        run(primary, "FUNCTION", "LOAD", LIBRARY)
        with load:
            follow(replica, primary)
            load.await_more()
            expect("the link was there", run(primary, "CLIENT", "KILL", "TYPE", "replica") == 1)
            eventually("it resumes", lambda: syncs(primary) == (1, 1), PATIENCE_S)
            load.await_more()
            replica.kill()
            replica.flags += ["--replicaof", "127.0.0.1", str(primary.port)]
            replica.start()
            await_link(replica)
            load.await_more()
        expect("WAIT counts it", run(primary, "WAIT", 1, 30_000) == 1)
        errors = info(replica, "stats").get("unexpected_error_replies", "0")
        expect("it has applied every command:\n%s" % replica.output(), errors == "0")
        run(replica, "REPLICAOF", "NO", "ONE")
        keys = expect_equal(primary, replica, field_expiry)
        expect("the function came", run(replica, "FCALL", "stock", 0) == 7)
        size = data_bytes(replica)
        print("  %s: %d keys, %d MB" % (target, keys, size >> 20))
        return size


def targets():
    given = os.environ.get("HOLDFAST_PEERS")
    return given.split(":") if given else peers()


def case_move(binary, _folder):
    for target in [*targets(), binary]:
        move_out(binary, target, logged("everysec"), 100, 100)


def case_move_from_a_tenth_of_the_memory(binary, _folder):
    limit = 5 << 20
    for target in targets() if os.environ.get("HOLDFAST_PEERS") else [REDIS_SERVER]:
        flags = logged("everysec", ["--maxmemory", limit])
        size = move_out(binary, target, flags, 500, 14_000)  # The first batches alone suffice.
        expect("the data is ten times the limit: %d" % size, size >= 10 * limit)


def case_caches(binary, _folder):
    """A store without a tier writes its RDB file from memory, and replicates its evictions."""
    cache = ["--eviction-action", "drop", "--maxmemory", "4mb", "--maxmemory-policy", "allkeys-lru"]
    for flags in (memory_only(binary, cache), logged("always", cache)):
        with ServerProcess(binary, flags) as primary, peer(REDIS_SERVER) as replica, \
                primary.connect() as client:
            for number in range(400):
                client.must("SET", number, "x" * 20_000)
                if number == 200:
                    follow(replica, primary)
            expect("keys were evicted", int(info(primary, "stats")["evicted_keys"]) > 100)
            client.must("CONFIG", "SET", "maxmemory", 0)
            catch_up(primary, replica)
            expect_equal(primary, replica)


def case_chain_with_tls(binary, _folder):
    tls = ["--tls-replication", "yes", *certificates.shared().server_flags]
    with ServerProcess(binary, [], tls=True) as top, \
            ServerProcess(binary, tls, tls=True) as middle, peer(REDIS_SERVER, *tls) as bottom:
        with MixedLoad(top) as load:
            load.await_more()
            follow(middle, top)
            follow(bottom, middle)
            load.await_more()
        run(top, "SET", "last", 1)
        eventually("the last key arrives", lambda: run(bottom, "GET", "last") == b"1")
        expect_equal(top, bottom)


def case_wait_and_minimum(binary, _folder):
    with ServerProcess(binary, logged("everysec", ["--min-replicas-to-write", 1,
                                                   "--min-replicas-max-lag", 1])) as primary, \
            ServerProcess(binary, logged("always")) as ours, peer(REDIS_SERVER) as theirs, \
            primary.connect() as client:
        expect("no replica, no write", client.command("SET", "k", 0).startswith("NOREPLICAS"))
        for replica in (ours, theirs):
            follow(replica, primary)
        eventually("a write", lambda: client.command("SET", "k", 1) == "OK")
        expect("both have it", client.must("WAIT", 2, 10_000) == 2)
        expect("one has synced it", client.must("WAITAOF", 1, 1, 10_000) == [1, 1])
        listed = sorted(int(port) for _, port, _ in client.must("ROLE")[2])
        expect("ROLE lists both", listed == sorted([ours.port, theirs.port]))
        expect("CLIENT LIST too",
               client.must("CLIENT", "LIST", "TYPE", "replica").count(b"flags=S") == 2)
        ours.kill()
        os.kill(theirs.pid, signal.SIGSTOP)
        try:
            client.command("SET", "k", 2)
            client.must("PUBLISH", "news", 1)
            expect("a stopped replica does not count", client.must("WAIT", 1, 100) == 0)
            eventually("it lags", lambda: client.command("SET", "k", 3).startswith("NOREPLICAS"))
            client.send(encode("WAIT", 1, 0))
        finally:
            os.kill(theirs.pid, signal.SIGCONT)
        expect("the wait ends", client.read_reply() == b":1\r\n")
        eventually("a write", lambda: client.command("SET", "k", 4) == "OK")


def case_full_sync_is_durable_without_appendfsync(binary, _folder):
    for action in ("spill", "drop"):
        with ServerProcess(binary, logged("always")) as primary, primary.connect() as client, \
                ServerProcess(binary, logged("no", ["--eviction-action", action])) as replica:
            client.must("SET", "k", 1)
            follow(replica, primary)
            expect("the replica syncs the data", client.must("WAITAOF", 1, 1, 20_000) == [1, 1])


def case_slow_replica_is_cut_off(binary, _folder):
    for limit, reason in (("replica 4mb 0 0", "hard limit"), ("replica 0 1mb 0", "soft limit")):
        with ServerProcess(binary, ["--client-output-buffer-limit", limit]) as primary, \
                primary.connect() as idle, primary.connect() as client:
            idle.send(encode("PSYNC", "?", -1))
            eventually("it is online", lambda: "online" in info(primary).get("slave0", ""))
            for _ in range(300):
                client.must("SET", "k", "x" * 100_000)
            eventually("it is cut off", lambda: info(primary)["connected_slaves"] == "0")
            expect("the log says why", reason in primary.output())
            client.must("SET", "k", "x" * 100_000)
            expect("its buffer is freed",
                   int(info(primary, "memory")["mem_total_replication_buffers"]) < 2 << 20)


def case_replica_without_field_expiry(binary, _folder):
    """Redis 7.0 would drop the transaction unnoticed, so it is disconnected and keeps its data."""
    with ServerProcess(binary) as primary, peer(REDIS_SERVER) as replica, \
            primary.connect() as client:
        client.must("HSET", "h", "f", "v")
        follow(replica, primary)
        client.pipeline([["MULTI"], ["SET", "a", 1],
                         ["HPEXPIREAT", "h", FAR_FUTURE_MS, "FIELDS", 1, "f"], ["EXEC"]])
        eventually("it is told why", lambda: "repl-field-expiry" in replica.output())
        expect("the link is down", info(replica)["master_link_status"] == "down")
        expect("it has kept its data", run(replica, "KEYS", "*") == [b"h"])


def case_pause_holds_the_offset(binary, _folder):
    with ServerProcess(binary, ["--repl-ping-replica-period", 3600]) as primary, \
            peer(REDIS_SERVER) as replica, primary.connect() as client:
        follow(replica, primary)
        client.pipeline([["MULTI"], ["SET", "k", "v", "PX", 50],
                         ["CLIENT", "PAUSE", 600_000, "WRITE"], ["EXEC"]])
        offset = info(primary)["master_repl_offset"]
        eventually("the key is hidden", lambda: client.must("GET", "k") is None)
        let_run(primary, 0.3)  # The expiry cycle gets its chance.
        expect("nothing was sent", info(primary)["master_repl_offset"] == offset)
        client.must("CLIENT", "UNPAUSE")
        eventually("the key is deleted", lambda: client.must("DBSIZE") == 0)


def case_demotion_ends_wait(binary, _folder):
    with ServerProcess(binary) as server, peer(REDIS_SERVER) as other, server.connect() as client:
        client.send(encode("WAIT", 1, 0))
        eventually("it waits", lambda: info(server, "clients")["blocked_clients"] == "1")
        follow(server, other)
        expect("it is told why", client.read_reply().startswith(b"-UNBLOCKED force unblock"))


def case_backlog_expires(binary, _folder):
    with ServerProcess(binary, ["--repl-backlog-ttl", 1]) as primary, peer(REDIS_SERVER) as replica:
        follow(replica, primary)
        replica.kill()
        eventually("it is freed", lambda: info(primary)["repl_backlog_active"] == "0")
        run(primary, "SET", "k", "v")
        replica.start()
        follow(replica, primary)
        expect("a full synchronization",
               syncs(primary) == (2, 0) and run(replica, "GET", "k") == b"v")


def case_redis_cli(binary, folder):
    with ServerProcess(binary, logged("everysec", ["--maxmemory", "4mb"])) as primary:
        with MixedLoad(primary, value_bytes=2000) as load:
            load.await_more(100)
        run(primary, "FUNCTION", "LOAD", LIBRARY)
        for option in ("--rdb", "--functions-rdb"):
            path = os.path.join(folder, "dump.rdb")
            subprocess.run(["redis-cli", *primary.tool_flags(), option, path], check=True,
                           capture_output=True, timeout=60)
            with peer(REDIS_SERVER, folder=folder) as loaded:
                expect("the function is there", run(loaded, "FCALL", "stock", 0) == 7)
                if option == "--rdb":
                    expect_equal(primary, loaded)
                else:
                    expect("there are no keys", run(loaded, "DBSIZE") == 0)
        expect("no backlog is kept", info(primary)["repl_backlog_active"] == "0")


def case_replies_to_wrong_requests(binary, _folder):
    with ServerProcess(binary) as ours, peer(REDIS_SERVER) as theirs:
        for line in ("REPLCONF", "REPLCONF a", "REPLCONF a b", "REPLCONF listening-port x",
                     "REPLCONF capa new capa eof", "REPLCONF rdb-only 2", "PSYNC a", "SYNC a",
                     "REPLCONF rdb-filter-only keys", "PSYNC a 1 FAILOVER"):
            replies = [attempt(each, *line.split()) for each in (ours, theirs)]
            expect("%s: %s" % (line, replies), replies[0] == replies[1])


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
