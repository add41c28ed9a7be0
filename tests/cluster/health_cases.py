"""A leader that cannot serve steps aside, and a node that is short of space deletes old log."""

import contextlib
import glob
import os
import shutil
import types

from harness import skips
from harness.checks import expect
from harness.disk_limit import SMALLEST_MAX_DISK, add_ballast, exceed_max_disk
from harness.faulty_disk import faulty_disk_wrapper
from harness.nodes import is_error, wait_for
from harness.small_volume import Neighbour, Skipped, Volume
from harness.workload import MEGABYTE, expect_filled, fill, value_of
from stage import configured

VALUE_SIZE = 16 << 10
ENDLESS = b"""EVAL "redis.call('SET', 'half', 1) while true do end" 0\r\n"""


def problem_of(node):
    return node.info().get("raft_problem", "")


def expect_steps_aside(cluster, node, reason):
    wait_for("%s names %s" % (node, reason), lambda: reason in problem_of(node))
    successor = cluster.leader(cluster.others(node))
    successor.retry("SET", "served", 1)
    return successor


def expect_healthy_again(cluster, node):
    wait_for("%s has recovered" % node, lambda: node.info().get("cluster_state") == "ok"
             and not problem_of(node))
    cluster.transfer(node)


def damage_tables(node):
    paths = glob.glob(os.path.join(node.folder, "appendonlydir", "**", "*.sst"), recursive=True)
    paths = [path for path in paths if os.path.getsize(path) > 4 * VALUE_SIZE]
    expect("%s has a large table" % node, paths)
    for path in paths:
        with open(path, "r+b") as file:
            file.seek(os.path.getsize(path) // 3)
            file.write(b"damaged!")


@contextlib.contextmanager
def snapshots_fail(node):
    """A directory takes the name under which the node writes its next manifest."""
    obstacle = os.path.join(node.folder, "appendonlydir", "temp-appendonly.aof.manifest")
    os.mkdir(obstacle)
    wait_for("a snapshot fails", lambda: is_error(node.command("SAVE"))
             and node.server_info("persistence")["rdb_last_bgsave_status"] == "err")
    yield
    os.rmdir(obstacle)


def cluster_with_a_faulty_disk(stage):
    """Returns the cluster, the node with that disk, and the link that names its fault."""
    link = os.path.join(stage.folder, "fault")
    cluster = stage.own_cluster(size=0)
    faulty = cluster.new_node(["--cluster-stall-timeout-ms", 1000],
                              wrapper=faulty_disk_wrapper(link))
    cluster.form([faulty, cluster.new_node(), cluster.new_node()])
    return cluster, faulty, link


def case_a_leader_with_a_failing_disk_steps_aside(stage):
    cluster, faulty, link = cluster_with_a_faulty_disk(stage)
    count = fill(faulty, 1, VALUE_SIZE)

    def expect_others_serve(reason):
        with faulty.connect() as client:
            reads = b"".join(b"GETRANGE fill:%d 0 0\r\n" % number for number in range(count))
            client.send(reads + b"SET unsynced 1\r\n")
            expect_filled(expect_steps_aside(cluster, faulty, reason), count, VALUE_SIZE)

    for fault, reason in (("silent", "disk"), ("unreadable", "cannot be read"), ("stuck", "disk")):
        expect_healthy_again(cluster, faulty)
        faulty.retry("DEBUG", "SPILL")
        os.symlink(fault, link)
        expect_others_serve(reason)
        os.unlink(link)
    expect_healthy_again(cluster, faulty)


def case_a_leader_whose_only_follower_hangs_does_not_hold_its_clients(stage):
    cluster, faulty, link = cluster_with_a_faulty_disk(stage)
    leader, absent = cluster.others(faulty)
    cluster.transfer(leader)
    absent.stop()
    os.symlink("stuck", link)
    with leader.connect(timeout_s=120) as client:
        expect("the write gets an error", is_error(client.command("SET", "key", 1)))
    os.unlink(link)
    leader.retry("SET", "key", 2)


def case_a_leader_without_its_manifest_steps_aside(stage):
    cluster = stage.own_cluster(size=2)
    leader = cluster.leader()
    leader.retry("SET", "key", 1)
    for node in cluster.nodes:
        node.save()
    os.remove(os.path.join(leader.folder, "appendonlydir", "appendonly.aof.manifest"))
    newcomer = cluster.join(wait=False)
    wait_for("the newcomer gets the data", lambda: newcomer.info().get("raft_voters") == 3)


def case_a_damaged_snapshot_is_not_sent_for_ever(stage):
    cluster = stage.own_cluster(size=1)
    only = cluster.leader()
    fill(only, 1, VALUE_SIZE)
    only.save()
    damage_tables(only)
    newcomer = cluster.join(wait=False)
    wait_for("the sender finds the damage", lambda: "--skip-damaged" in problem_of(only))
    wait_for("the newcomer is told", lambda: "snapshot is damaged" in problem_of(newcomer))
    expect("the newcomer does not claim to serve", newcomer.info()["cluster_state"] == "fail")
    expect("the only voter serves what it can", only.retry("SET", "key", 1) == "OK")


def case_an_endless_script_ends_with_the_leadership(stage):
    cluster = stage.own_cluster(flags=["--busy-reply-threshold", 20,
                                       "--cluster-stall-timeout-ms", 0])
    leader, follower = cluster.leader(), cluster.followers()[0]
    with leader.connect() as client:
        client.send(ENDLESS)
        wait_for("the script holds up the clients",
                 lambda: is_error(follower.command("GET", "half"), "BUSY"))
        advice = follower.command("GET", "half")
        expect("the advice does not stop the follower: " + advice,
               "SHUTDOWN" not in advice and "CLUSTER FAILOVER FORCE" in advice)
        expect("the status is available", "Last entry: term" in leader.tool("status").stdout)
        wait_for("the forced transfer succeeds", lambda: follower.info()["raft_role"] == "leader"
                 or follower.command("CLUSTER", "FAILOVER", "FORCE") is None)
    expect("the script's write is gone", follower.retry("GET", "half") is None)
    cluster.settle()
    cluster.transfer(follower)
    follower.retry("CONFIG", "SET", "cluster-stall-timeout-ms", 500)
    with follower.connect() as client:
        client.send(ENDLESS)
        successor = cluster.leader(cluster.others(follower))
    expect("the reason is logged", "a script has been running" in follower.log())
    expect("this script's write is gone too", successor.retry("GET", "half") is None)
    cluster.settle()
    cluster.expect_equal_digests()


def case_a_leader_that_refuses_writes_steps_aside(stage):
    cluster = stage.shared_cluster()
    leader = cluster.leader()
    leader.retry("SET", "key", 1)
    exceed_max_disk(leader)
    expect_steps_aside(cluster, leader, "max-disk")
    leader.retry("CONFIG", "SET", "max-disk", 0)
    expect_healthy_again(cluster, leader)

    # If all nodes are at the limit, they keep serving, and the operator can still move the leader.
    for node in cluster.nodes:
        add_ballast(node)
    with configured(cluster, "max-disk", SMALLEST_MAX_DISK):
        for node in cluster.nodes:
            wait_for("%s is at its limit" % node, lambda: "max-disk" in problem_of(node)
                     and node.info().get("cluster_state") == "ok")
        follower = cluster.followers()[0]
        cluster.transfer(follower)
        expect("reads are served", follower.retry("GET", "key") == b"1")
    for node in cluster.nodes:
        wait_for("%s is below its limit" % node, lambda: not problem_of(node))

    leader = cluster.leader()
    with snapshots_fail(leader):
        expect_steps_aside(cluster, leader, "snapshots fail")
        wait_for("the node refuses the leadership",
                 lambda: "has a problem" in leader.command("CLUSTER", "FAILOVER"))
    leader.save()
    expect_healthy_again(cluster, leader)


def case_old_log_gives_way_when_space_is_short(stage):
    try:
        volume = Volume("tmpfs", 256)
    except Skipped as reason:
        return skips.skip("tmpfs", str(reason))
    stage.defer(volume.close)
    cluster = stage.own_cluster(size=0)
    node = cluster.init(cluster.new_node(folder=os.path.join(volume.path, "data")))
    cluster.join()
    cluster.join()
    cluster.transfer(node)
    cluster.others(node)[0].kill()

    def keep_old_log():
        fill(node, 18, MEGABYTE // 2, distinct=1)
        node.save()
        expect("the log is kept for the member", node.info()["raft_log_bytes"] > 16 * MEGABYTE)

    neighbour = Neighbour(volume)
    keep_old_log()
    neighbour.fill(left=16 * MEGABYTE)
    wait_for("the old log is deleted", lambda: node.info()["raft_log_bytes"] < 16 * MEGABYTE)
    neighbour.make_room()
    keep_old_log()
    node.kill()
    neighbour.fill()
    node.start().retry("SET", "key", value_of(1, MEGABYTE))


def case_replacing_at_the_same_address_warns_of_no_copy(stage):
    cluster = stage.own_cluster()
    node = cluster.followers()[0]
    node.kill()
    shutil.rmtree(node.folder)
    os.mkdir(node.folder)
    cluster.nodes.remove(node)
    cluster.replace(types.SimpleNamespace(id=node.id), node)
    expect("no second node has the ID", "the same id" not in node.log())
