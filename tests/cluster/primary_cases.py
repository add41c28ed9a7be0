"""A cluster that is filled from a running Redis."""

import os
import subprocess

from harness.checks import expect
from harness.disk_limit import exceed_max_disk
from harness.nodes import STEADY, TRANSIENT, is_error, wait_for
from harness.replication import (MixedLoad, catch_up, expect_equal, expect_key_outlives_its_time,
                                 follow, info, peer, run, syncs)
from harness.server_process import REDIS_SERVER

REPLACEABLE = ["--cluster-allow-replicaof-with-data", "yes"]


def case_cluster_follows_redis_across_leaders(stage):
    cluster = stage.own_cluster(flags=STEADY + REPLACEABLE)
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


def kill_leader_during_load(cluster):
    """Returns the killed node, which alone has the RDB file. The primary is gone too."""
    leader = cluster.leader()
    leader.retry("SET", "from before", 1)
    # The limit holds the load up after the deletion, so the kill does not depend on timing.
    for node in cluster.nodes:
        exceed_max_disk(node)
    wait_for("the limit applies", lambda: is_error(leader.command("SET", "k", 1), "MAXDISK"))
    with peer(REDIS_SERVER, "--enable-debug-command", "yes") as primary:
        run(primary, "DEBUG", "POPULATE", 5000)
        leader.retry("REPLICAOF", "127.0.0.1", primary.port)
        holder = wait_for("the load waits", lambda: next(
            (each for each in cluster.nodes
             if "MAXDISK" in info(each).get("master_link_error", "")), None))
        wait_for("all nodes have incomplete data", lambda: all(
            info(node, "persistence")["loading"] == "1" for node in cluster.nodes))
    holder.kill()
    for node in cluster.others(holder):
        node.must("CONFIG", "SET", "max-disk", 0)
    for node in cluster.others(holder):
        def promote():
            reply = node.command("REPLICAOF", "NO", "ONE")
            return not is_error(reply, *TRANSIENT) and reply
        refusal = wait_for("REPLICAOF NO ONE is answered", promote)
        expect("the next leader refuses: " + refusal, "CLUSTER TRANSFER" in refusal)
    expect("no part is served", is_error(cluster.leader().command("DBSIZE")))
    return holder


def case_half_filled_cluster_can_be_given_up(stage):
    cluster = stage.own_cluster(flags=REPLACEABLE)
    kill_leader_during_load(cluster)
    cluster.leader().retry("REPLICAOF", "127.0.0.1", stage.enter(peer(REDIS_SERVER)).port)
    wait_for("the cluster is empty", lambda: cluster.leader().command("DBSIZE") == 0)
    cluster.leader().retry("REPLICAOF", "NO", "ONE")
    cluster.leader().retry("SET", "k", 1)


def case_leader_dies_while_it_fills_the_cluster(stage):
    cluster = stage.own_cluster(flags=REPLACEABLE)
    holder = kill_leader_during_load(cluster)
    holder.start()
    cluster.transfer(holder)
    holder.retry("REPLICAOF", "NO", "ONE")
    expect("the cluster has all keys", holder.retry("DBSIZE") == 5000)
    cluster.expect_equal_digests()
    wait_for("the RDB file is removed",
             lambda: not [name for name in os.listdir(holder.folder) if "full-sync" in name])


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
