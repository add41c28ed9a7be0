"""A cluster that is filled from a running Redis."""

import os
import subprocess

from nodes import is_error, wait_for
from cases import expect
from replication import (MixedLoad, catch_up, expect_equal, expect_key_outlives_its_time, follow,
                         peer, run, syncs)
from server_process import REDIS_SERVER


def case_cluster_follows_redis_across_leaders(stage):
    cluster = stage.own_cluster()
    primary = stage.enter(peer(REDIS_SERVER))
    leader = cluster.leader()
    leader.retry("SET", "from before", 1)
    load = MixedLoad(primary)
    load.fill(100)
    cluster.others(leader)[0].retry("REPLICAOF", "127.0.0.1", primary.port)
    follow(cluster.leader(), primary)
    expect_key_outlives_its_time(primary, cluster.leader())
    with load:
        load.await_more()
        for node in cluster.nodes:
            expect("%s refuses writes" % node, is_error(node.command("SET", "k", 1)))
            node.save()  # A restart now finds the primary and the position in the checkpoint.
        full, partial = syncs(primary)
        leader = cluster.leader()
        leader.kill()
        wait_for("the next leader resumes", lambda: syncs(primary)[1] > partial)
        leader.start()
        cluster.join()  # A new member gets the position with its snapshot.
        cluster.settle()
        cluster.transfer(cluster.nodes[-1])
        load.await_more()
    catch_up(primary, cluster.leader())
    expect("no leader needed a full synchronization", syncs(primary)[0] == full)
    cluster.leader().retry("REPLICAOF", "NO", "ONE")
    expect_equal(primary, cluster.leader())
    cluster.expect_equal_digests()
    run(primary, "SET", "too late", 1)
    cluster.leader().kill()
    cluster.leader().retry("SET", "k", 1)
    expect("the next leader follows nobody", cluster.leader().retry("GET", "too late") is None)


def case_node_gives_an_rdb_file_but_no_stream(stage):
    cluster = stage.shared_cluster()
    leader = cluster.leader()
    leader.retry("MSET", "a", 1, "b", 2)
    expect("PSYNC is refused", "cannot have replicas" in leader.command("PSYNC", "?", -1))
    path = os.path.join(stage.folder, "dump.rdb")
    subprocess.run(["redis-cli", "-p", str(leader.port), "--rdb", path], check=True,
                   capture_output=True, timeout=60)
    expect("two keys",
           expect_equal(leader, stage.enter(peer(REDIS_SERVER, folder=stage.folder))) == 2)
