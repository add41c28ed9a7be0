#!/usr/bin/env python3
"""Holdfast as the replica of a running Redis or Valkey.

The two moves run against Debian's redis-server, Redis 8 and Valkey. $HOLDFAST_PEERS may name other
servers instead, separated by colons.

Holdfast follows a loaded Redis or Valkey through a broken link and kill -9, also with a tenth of
the memory, and has equal contents after its promotion. Further cases cover TLS, snapshots, expiry
and Redis's FAILOVER.
"""

import os
import shutil
import sys
from pathlib import Path

from harness import certificates
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import (LIBRARY, MixedLoad, attempt, await_error, await_link,
                                 await_received, catch_up, data_bytes, expect_equal,
                                 expect_key_outlives_its_time, follow, info, knows, peer, peers,
                                 run, syncs)
from harness.resp import encode
from harness.server_process import REDIS_SERVER, ServerProcess, logged, memory_only


def replica_flags(primary):
    return ["--replicaof", "127.0.0.1", primary.port]


def move_in(binary, source, flags, least_bytes, value_bytes, diskless):
    """Attaches, breaks the link, kills the replica, catches up and promotes, all under load.
    The primary has at least `least_bytes` of data before that."""
    with peer(source, "--repl-diskless-sync", diskless) as primary:
        field_expiry = knows(primary, "hpexpireat")
        has_functions = knows(primary, "fcall")
        load = MixedLoad(primary, value_bytes=value_bytes, field_expiry=field_expiry)
        load.fill(100)
        while data_bytes(primary) < least_bytes:
            load.fill(20)
        if has_functions:
            run(primary, "FUNCTION", "LOAD", LIBRARY)
        with ServerProcess(binary, flags) as replica:
            run(replica, "SET", "from before", 1)
            with load:
                follow(replica, primary)
                load.await_more()
                expect("the link was there", run(primary, "CLIENT", "KILL", "TYPE", "replica") == 1)
                eventually("it resumes", lambda: syncs(primary) == (1, 1), PATIENCE_S)
                load.await_more()
                replica.kill()
                load.await_more()
                replica.flags += [str(flag) for flag in replica_flags(primary)]
                replica.start()
                await_link(replica)
                load.await_more()
            catch_up(primary, replica)
            expect("one full and two partial synchronizations: %s" % (syncs(primary),),
                   syncs(primary) == (1, 2))
            run(replica, "REPLICAOF", "NO", "ONE")
            keys = expect_equal(primary, replica, field_expiry)
            expect("the function came", not has_functions or run(replica, "FCALL", "stock", 0) == 7)
            run(replica, "SET", "writable", 1)
            print("  %s: %d keys, %d MB, %s cold" % (
                source, keys, data_bytes(primary) >> 20, info(replica, "tiering").get("cold_keys")))


def sources():
    given = os.environ.get("HOLDFAST_PEERS")
    return given.split(":") if given else peers()


def case_move(binary, _folder):
    for source in sources():
        move_in(binary, source, logged("everysec"), 0, 100, diskless="no")


def case_move_into_a_tenth_of_the_memory(binary, _folder):
    limit = 5 << 20
    for source in sources():
        move_in(binary, source, logged("everysec", ["--maxmemory", limit]), 10 * limit, 8000,
                diskless="yes")


def case_position_survives_saves(binary, _folder):
    """It is kept by a checkpoint with and without a log, and by the base of a rewritten log."""
    for flags, ending in ((logged("everysec"), "kill"), (["--appendonly", "no"], "kill"),
                          (logged("always", ["--eviction-action", "drop"]), "kill"),
                          (["--appendonly", "no", "--save", "3600 1"], "terminate")):
        with peer(REDIS_SERVER) as primary, \
                ServerProcess(binary, flags + replica_flags(primary)) as replica:
            await_link(replica)
            load = MixedLoad(primary)
            with load:
                load.await_more()
                eventually("a save", lambda: attempt(replica, "SAVE") == "OK")
            catch_up(primary, replica)
            eventually("a save", lambda: attempt(replica, "SAVE") == "OK")
            getattr(replica, ending)()
            with load:
                load.await_more()
            replica.start()
            catch_up(primary, replica)
            expect("%s resumes: %s" % (flags, syncs(primary)), syncs(primary) == (1, 1))
            expect_equal(primary, replica)


def case_own_writes_make_the_position_void(binary, _folder):
    with peer(REDIS_SERVER) as primary, \
            ServerProcess(binary, logged("everysec", replica_flags(primary))) as replica:
        await_link(replica)
        run(primary, "SET", "k", "theirs")
        catch_up(primary, replica)
        for restarts, full in ((False, 2), (True, 3)):
            run(replica, "REPLICAOF", "NO", "ONE")
            run(replica, "SET", "k", "ours")
            if restarts:
                replica.kill()
                replica.start()
            follow(replica, primary)
            expect("it does not resume: %s" % (syncs(primary),), syncs(primary) == (full, 0))
            expect("the primary's value is back", run(replica, "GET", "k") == b"theirs")


def case_store_without_files(binary, _folder):
    with peer(REDIS_SERVER) as primary, \
            ServerProcess(binary, memory_only(binary, ["--eviction-action", "drop"])) as replica:
        with MixedLoad(primary) as load:
            load.await_more()
            follow(replica, primary)
            expect("CLIENT KILL finds the primary",
                   run(replica, "CLIENT", "KILL", "TYPE", "master") == 1)
            eventually("it resumes", lambda: syncs(primary) == (1, 1))
        catch_up(primary, replica)
        expect_equal(primary, replica)


def case_password_and_tls(binary, _folder):
    tls = certificates.shared().server_flags
    user = ["--user", "copier", "on", ">secret", "+psync", "+replconf", "+ping"]
    with peer(REDIS_SERVER, "--requirepass", "main", *user, tls=True, password="main") as primary, \
            ServerProcess(binary, ["--tls-replication", "yes", *tls], tls=False) as replica:
        run(primary, "SET", "k", "v" * 1_000_000)
        run(replica, "REPLICAOF", "127.0.0.1", primary.port)
        await_error(replica, "set 'masterauth'")
        run(replica, "CONFIG", "SET", "masteruser", "copier", "masterauth", "wrong")
        await_error(replica, "WRONGPASS")
        run(replica, "CONFIG", "SET", "masterauth", "secret")
        with MixedLoad(primary) as load:
            await_link(replica)
            load.await_more()
        catch_up(primary, replica)
        expect_equal(primary, replica)
        expect("no password is in the log", "secret" not in replica.output())


def case_certificate_of_another_authority(binary, folder):
    stranger = certificates.Authority(folder).certificate
    with peer(REDIS_SERVER, "--tls-auth-clients", "no", tls=True) as primary, \
            ServerProcess(binary, ["--tls-replication", "yes"], tls=False) as replica:
        run(replica, "REPLICAOF", "127.0.0.1", primary.port)
        await_error(replica, "set tls-ca-cert-file")
        run(replica, "CONFIG", "SET", "tls-ca-cert-file", stranger)
        await_error(replica, "TLS failed")
        run(replica, "CONFIG", "SET", "tls-ca-cert-file", certificates.shared().server_flags[-1])
        await_link(replica)  # It needs no certificate of its own.


def case_authority_is_retired_before_the_first_link(binary, folder):
    authorities = Path(folder, "authorities")
    authorities.mkdir()
    shutil.copy(certificates.shared().server_flags[-1], authorities / "ca.pem")
    certificates.openssl("rehash", str(authorities))
    with peer(REDIS_SERVER, "--tls-auth-clients", "no", tls=True) as primary, \
            ServerProcess(binary, ["--tls-replication", "yes"], tls=False) as replica:
        run(replica, "CONFIG", "SET", "tls-ca-cert-dir", str(authorities))
        next(authorities.glob("*.0")).unlink()
        run(replica, "REPLICAOF", "127.0.0.1", primary.port)
        await_error(replica, "TLS failed")
        certificates.openssl("rehash", str(authorities))
        await_link(replica)


def case_clients_of_the_replica(binary, _folder):
    """Messages, keyspace events and blocked readers get what the primary's clients would."""
    with peer(REDIS_SERVER) as primary, \
            ServerProcess(binary, ["--notify-keyspace-events", "E$"]) as replica, \
            replica.connect() as subscriber, replica.connect() as reader, \
            primary.connect() as writer:
        follow(replica, primary)
        subscriber.must("PSUBSCRIBE", "*")
        reader.send(encode("XREAD", "BLOCK", 0, "STREAMS", "x", "$"))
        eventually("it waits", lambda: info(replica, "clients")["blocked_clients"] == "1")
        writer.pipeline([["PUBLISH", "news", "hello"], ["SET", "k", "v"],
                         ["XADD", "x", "1", "f", "v"]])
        expect("WAIT counts the replica", writer.must("WAIT", 1, 10_000) == 1)
        expect("the message", subscriber.read_reply().endswith(b"news\r\n$5\r\nhello\r\n"))
        expect("the event", b"__keyevent@0__:set" in subscriber.read_reply())
        expect("the entry", b"1-0" in reader.read_reply())
        expect("writes are refused", attempt(replica, "SET", "a", 1).startswith("READONLY"))
        expect("ROLE",
               run(replica, "ROLE")[:4] == [b"slave", b"127.0.0.1", primary.port, b"connected"])
        expect("the port is announced", "port=%d," % replica.port in info(primary)["slave0"])


def case_only_the_primary_expires_keys(binary, _folder):
    """A key that is past its time here may still be given a longer life by the primary."""
    for read_only in ("yes", "no"):
        flags = logged("everysec", ["--replica-read-only", read_only])
        with peer(REDIS_SERVER) as primary, ServerProcess(binary, flags) as replica:
            follow(replica, primary)
            expect_key_outlives_its_time(primary, replica)


def case_restore_with_newer_payloads(binary, _folder):
    """The replica logs them in a form that Redis 7.0 reads."""
    for source in peers():
        with peer(source) as primary, ServerProcess(binary, logged("always")) as replica:
            follow(replica, primary)
            MixedLoad(primary, keys=5, field_expiry=knows(primary, "hpexpireat")).fill(10)
            with primary.connect() as client:
                client.must("SET", "string", "value")
                for key in client.must("KEYS", "*"):
                    if not key.startswith((b"short:", b"p:")):
                        client.must("RESTORE", b"copy:" + key, 0, client.must("DUMP", key))
            with MixedLoad(primary, keys=5):
                pass  # It deletes the keys that are about to expire.
            catch_up(primary, replica)
            replica.kill()
            replica.start()
            expect_equal(primary, replica, knows(primary, "hpexpireat"))


def case_promotion_during_a_pause(binary, _folder):
    with peer(REDIS_SERVER) as primary, ServerProcess(binary) as replica:
        follow(replica, primary)
        run(replica, "CLIENT", "PAUSE", 600_000, "WRITE")
        run(primary, "SET", "k", "v")
        await_received(primary, replica)
        run(replica, "REPLICAOF", "NO", "ONE")
        expect("what had arrived is applied", run(replica, "GET", "k") == b"v")


def case_stream_is_kept_while_the_store_is_busy(binary, _folder):
    """The primary's small buffer would overflow, and REPLICAOF NO ONE applies what has arrived."""
    with peer(REDIS_SERVER, "--repl-backlog-size", "1mb", "--client-output-buffer-limit",
              "replica 4mb 0 0") as primary, ServerProcess(binary, logged("everysec")) as replica:
        follow(replica, primary)
        run(replica, "CLIENT", "PAUSE", 60_000, "WRITE")
        for number in range(40):
            run(primary, "SET", number, "x" * 500_000)
            sent = int(info(primary)["master_repl_offset"])
            eventually("it is read", lambda sent=sent:
                       int(info(replica)["slave_read_repl_offset"]) >= sent)
        expect("nothing is applied in the pause", run(replica, "DBSIZE") == 0)
        primary.kill()
        with replica.connect() as client:
            client.pipeline([["CLIENT", "UNPAUSE"], ["REPLICAOF", "NO", "ONE"]])
            expect("all has been applied", client.must("DBSIZE") == 40)
            client.must("SET", "k", "v")


def case_primary_is_itself_a_replica(binary, _folder):
    """Its stream has no SELECT after the RDB file, and it gets a new ID when it is promoted."""
    with peer(REDIS_SERVER) as top, peer(REDIS_SERVER) as middle, \
            ServerProcess(binary) as replica, top.connect() as client:
        follow(middle, top)
        client.pipeline([["SELECT", 3], ["SET", "a", 1], ["WAIT", 1, 10_000]])
        follow(replica, middle)
        client.pipeline([["SET", "b", 2], ["WAIT", 1, 10_000]])
        run(middle, "REPLICAOF", "NO", "ONE")
        eventually("it resumes", lambda: syncs(middle) == (1, 1))
        run(middle, "SET", "c", 3)
        catch_up(middle, replica)
        expect("the new ID", info(replica)["master_replid"] == info(middle)["master_replid"])
        expect("three keys", expect_equal(middle, replica) == 3)


def case_failover_by_redis(binary, _folder):
    with peer(REDIS_SERVER) as old, ServerProcess(binary, logged("everysec")) as new:
        follow(new, old)
        with MixedLoad(old) as load:
            load.await_more()
        eventually("the replica is online", lambda: "state=online" in info(old)["slave0"])
        run(old, "FAILOVER", "TO", "127.0.0.1", new.port)
        eventually("the roles are swapped", lambda: info(new)["role"] == "master")
        await_link(old)
        run(new, "SET", "after", 1)
        catch_up(new, old)
        expect_equal(new, old)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
