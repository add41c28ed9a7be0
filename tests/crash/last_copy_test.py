#!/usr/bin/env python3
"""A replica never gives up the last copy of a data set by itself, and one that has no copy says so.

A primary restarts with its own data, with other data or with none. The replica follows only the
first, until an operator orders otherwise.
"""

import os
import shutil
import sys

from harness import skips
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import (LIBRARY, PEER_FLAGS, Primary, attempt, await_error, await_link,
                                 catch_up, follow, info, run, syncs)
from harness.server_process import REDIS_SERVER, ServerProcess, free_port
from harness.small_volume import MEGABYTE, Skipped, Volume, enter_mount_namespace

KEYS = 20
KEPT = "this replica keeps its data"
WITHOUT_LOG = ["--appendonly", "no", "--save", "3600 1"]
WITHOUT_TIER = ["--eviction-action", "drop"]
WITHOUT_FILES = ["--appendonly", "no", "--save", ""]


def fill(server, prefix="order"):
    run(server, "MSET", *(word for n in range(KEYS) for word in ("%s:%d" % (prefix, n), n)))
    return server


def replica_of(binary, primary, *flags, **options):
    return ServerProcess(binary, ["--replicaof", "127.0.0.1", primary.port, *flags], **options)


def cut_off(replica):
    """The replica cannot log in until `let_in` is called."""
    run(replica, "CONFIG", "SET", "masterauth", "wrong", "masteruser", "nobody")
    run(replica, "CLIENT", "KILL", "TYPE", "master")
    eventually("the link is down", lambda: info(replica)["master_link_status"] == "down")


def let_in(replica):
    run(replica, "CONFIG", "SET", "masterauth", "", "masteruser", "")


def await_only(replica, key):
    eventually("the replica has the primary's data", lambda: attempt(replica, "KEYS", "*") == [key],
               PATIENCE_S)


def expect_kept(replica):
    await_error(replica, KEPT, PATIENCE_S)
    eventually("the link has stopped", lambda: info(replica)["master_link_state"] == "stopped")
    expect("the replica serves its keys", len(run(replica, "KEYS", "order:*")) == KEYS)
    expect("it may be promoted", info(replica)["slave_priority"] == "100")
    eventually("the log says so", lambda: KEPT in replica.output())


def replace_data(primary, replica):
    """The primary has taken a write before the replica sees it again."""
    cut_off(replica)
    primary.lose_files()
    run(primary.start(), "SET", "visits", 1)
    let_in(replica)


def case_only_an_order_gives_the_data_up(binary, _folder):
    with Primary(binary) as primary, replica_of(binary, fill(primary)) as replica:
        await_link(replica)
        reply = run(replica, "REPLICAOF", "127.0.0.1", primary.port)
        expect("a working link takes no order", "Already connected" in str(reply))
        replace_data(primary, replica)
        expect_kept(replica)
        attempts = info(primary, "commandstats")["cmdstat_ping"]
        eventually("the replica tries again",
                   lambda: info(primary, "commandstats")["cmdstat_ping"] != attempts)
        expect("the primary writes only one file", syncs(primary)[0] == 1)
        replica.kill()
        expect_kept(replica.start())
        follow(replica, primary)
        await_only(replica, b"visits")
        fill(primary)
        catch_up(primary, replica)
        replace_data(primary, replica)
        expect_kept(replica)


def case_the_primary_gets_the_data_back(binary, _folder):
    with Primary(binary) as primary, replica_of(binary, fill(primary)) as replica:
        await_link(replica)
        replace_data(primary, replica)
        expect_kept(replica)
        run(replica, "REPLICAOF", "NO", "ONE")
        follow(primary, replica)
        expect("both have the keys", run(primary, "DBSIZE") == run(replica, "DBSIZE") == KEYS)


def case_the_right_volume_returns(binary, folder):
    with Primary(binary) as primary, replica_of(binary, fill(primary)) as replica:
        await_link(replica)
        primary.kill()
        shutil.move(os.path.join(primary.folder, "appendonlydir"), folder)
        primary.lose_files()
        primary.start()
        expect_kept(replica)
        primary.lose_files()
        shutil.move(os.path.join(folder, "appendonlydir"), primary.folder)
        run(primary.start(), "SET", "later", 1)
        eventually("the link resumes", lambda: attempt(replica, "GET", "later") == b"1", PATIENCE_S)


def case_the_identity_survives(binary, _folder):
    for flags in ([], WITHOUT_LOG, WITHOUT_TIER, WITHOUT_LOG + WITHOUT_TIER):
        with Primary(binary, flags) as primary, \
                replica_of(binary, fill(primary), *flags) as replica:
            await_link(replica)
            cut_off(replica)
            run(primary, "FLUSHALL")
            run(primary, "SET", "after", 1)
            eventually("it is saved", lambda: str(attempt(primary, "SAVE")) == "OK", PATIENCE_S)
            primary.kill()
            primary.start()
            let_in(replica)
            await_only(replica, b"after")


def case_a_flush_reaches_the_replica(binary, _folder):
    with Primary(binary) as primary, replica_of(binary, fill(primary)) as replica:
        await_link(replica)
        cut_off(replica)
        run(primary, "FLUSHALL")
        primary.kill()
        primary.start()
        let_in(replica)
        eventually("the replica is empty", lambda: attempt(replica, "DBSIZE") == 0, PATIENCE_S)


def case_a_primary_without_a_log_comes_back_empty(binary, _folder):
    for flags in (WITHOUT_LOG, WITHOUT_FILES, WITHOUT_FILES + WITHOUT_TIER):
        with Primary(binary, flags) as primary, replica_of(binary, primary) as replica:
            await_link(replica)
            catch_up(fill(primary), replica)
            cut_off(replica)
            primary.kill()
            run(primary.start(), "SET", "visits", 1)
            let_in(replica)
            expect_kept(replica)


def case_a_promoted_replica_of_a_replica_keeps_the_identity(binary, _folder):
    with Primary(binary) as primary, Primary(binary) as middle, \
            replica_of(binary, middle) as last:
        await_link(last)
        follow(middle, fill(primary))
        eventually("the last one has the keys", lambda: attempt(last, "DBSIZE") == KEYS, PATIENCE_S)
        cut_off(last)
        run(middle, "REPLICAOF", "NO", "ONE")
        run(middle, "FLUSHALL")
        run(middle, "SET", "after", 1)
        middle.kill()
        middle.start()
        let_in(last)
        await_only(last, b"after")


def case_a_restored_backup_is_another_data_set(binary, folder):
    backup = os.path.join(folder, "backup")
    with Primary(binary) as primary, replica_of(binary, primary) as replica:
        await_link(replica)
        run(primary, "SET", "old", 1)
        run(primary, "BACKUP", "TO", backup)
        catch_up(fill(primary), replica)
        primary.lose_files()
        primary.flags += ["--import", backup]
        primary.start()
        expect_kept(replica)
        follow(replica, primary)
        await_only(replica, b"old")


def case_an_empty_redis_stays_refused(binary, _folder):
    with Primary(REDIS_SERVER, PEER_FLAGS) as primary, \
            replica_of(binary, fill(primary)) as replica:
        await_link(replica)
        replace_data(primary, replica)
        await_only(replica, b"visits")  # Nothing shows that these keys are another data set.
        catch_up(fill(primary), replica)
        primary.lose_files()
        primary.start()
        expect_kept(replica)
        run(primary, "SET", "visits", 2)
        replica.kill()
        expect_kept(replica.start())
        follow(replica, primary)
        await_only(replica, b"visits")


def case_a_newly_configured_primary_must_not_be_empty(binary, _folder):
    with Primary(binary) as empty, Primary(binary) as other, ServerProcess(binary) as server:
        run(server, "FUNCTION", "LOAD", LIBRARY)
        run(other, "SET", "other", 1)
        server.terminate()
        server.flags = ["--replicaof", "127.0.0.1", str(empty.port)]
        await_error(server.start(), "the primary is empty", PATIENCE_S)
        expect("the library stays", run(server, "FUNCTION", "LIST"))
        server.terminate()
        server.flags[-1] = str(other.port)
        await_only(server.start(), b"other")


def case_a_replica_that_persists_nothing_follows(binary, _folder):
    with Primary(binary) as primary, replica_of(binary, fill(primary), *WITHOUT_FILES) as replica:
        await_link(replica)
        replace_data(primary, replica)
        await_only(replica, b"visits")


def expect_no_data(replica, folder):
    for command in (["GET", "k"], ["DBSIZE"], ["EVAL", "return 1", 0], ["SAVE"],
                    ["BACKUP", "TO", os.path.join(folder, "backup")]):
        expect("%s is refused" % command, "has not received" in str(attempt(replica, *command)))
    expect("it has no stream", attempt(replica, "PSYNC", "?", -1).startswith("LOADING"))
    expect("Sentinel must not promote it", info(replica)["slave_priority"] == "0")


def case_a_new_replica_has_no_data(binary, folder):
    with Primary(binary) as primary, ServerProcess(binary, ["--masterauth", "wrong"]) as replica:
        run(replica, "REPLICAOF", "127.0.0.1", primary.port)
        expect_no_data(replica, folder)
        run(replica, "REPLICAOF", "NO", "ONE")
        expect("a promotion ends that", run(replica, "DBSIZE") == 0)
        replica.terminate()
        replica.flags += ["--replicaof", "127.0.0.1", str(primary.port)]
        expect_no_data(replica.start(), folder)
        let_in(replica)
        await_link(replica)
        expect("an empty copy is served", run(replica, "GET", "k") is None)
        replica.terminate()
        expect("also after a restart", run(replica.start(), "GET", "k") is None)


def case_own_data_is_never_incomplete(binary, _folder):
    with ServerProcess(binary) as server:
        run(fill(server), "REPLICAOF", "127.0.0.1", free_port())
        await_error(server, "cannot connect")
        expect("it is served", run(server, "DBSIZE") == KEYS)
        run(server, "REPLICAOF", "NO", "ONE")
        expect("a promotion keeps it", run(server, "DBSIZE") == KEYS)


def add_megabytes(server, megabytes):
    with server.connect(timeout_s=PATIENCE_S) as client:
        client.pipeline([("SET", "large:%d" % n, os.urandom(MEGABYTE // 64))
                         for n in range(64 * megabytes)])


def case_data_beyond_max_disk_is_not_loaded(binary, _folder):
    with Primary(binary) as primary, \
            replica_of(binary, fill(primary), "--max-disk", "2mb") as replica:
        await_link(replica)
        cut_off(replica)
        add_megabytes(primary, 4)
        let_in(replica)
        await_error(replica, "raise 'max-disk'", PATIENCE_S)
        expect("the data stays", run(replica, "DBSIZE") == KEYS)
        run(replica, "CONFIG", "SET", "max-disk", "64mb")
        catch_up(primary, replica)


def case_data_beyond_the_volume_is_not_loaded(binary, _folder):
    try:
        enter_mount_namespace()
        volume = Volume("tmpfs", 32)
    except Skipped as reason:
        skips.skip("tmpfs", str(reason))
        return
    try:
        with Primary(binary) as primary, ServerProcess(binary, folder=volume.path) as replica:
            add_megabytes(primary, 13)
            run(fill(replica), "REPLICAOF", "127.0.0.1", primary.port)
            await_error(replica, "enlarge the volume", PATIENCE_S)
            expect("the data stays", run(replica, "DBSIZE") == KEYS)
            volume.resize(64 * MEGABYTE)
            catch_up(primary, replica)
    finally:
        volume.close()


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
