"""A node joins a leader that has many tables, and whose clients go on writing."""

import contextlib
import glob
import os
import time

from harness.checks import expect
from harness.nodes import STEADY, wait_for
from harness.server_process import ServerProcess
from harness.workload import MEGABYTE, fill

# A small `max-disk` makes small tables.
FLAGS = STEADY + ["--max-disk", "24mb", "--cluster-log-retention", 0]


def pinned_files(node):
    return glob.glob(os.path.join(node.folder, "appendonlydir", "raft", "outgoing-*", "*"))


def open_checkpoint_files(node):
    paths = []
    for entry in os.scandir("/proc/%d/fd" % node.pid):
        with contextlib.suppress(OSError):
            paths.append(os.readlink(entry.path))
    return [path for path in paths if ".checkpoint/" in path or "/outgoing-" in path]


def join_until_stalled(cluster):
    node = cluster.new_node()
    cluster.links.limit_downloads(node, 2 * MEGABYTE)
    cluster.join(node, wait=False)
    wait_for("the transfer stalls", lambda: cluster.links.download_is_stalled(node))
    return node


def begin_stalled_join(stage):
    cluster = stage.own_cluster(size=1, cuttable=True, flags=FLAGS)
    leader = cluster.leader()
    fill(leader, 12, 2 << 10)
    leader.save()
    leader.retry("COMPACT")
    leader.save()
    node = join_until_stalled(cluster)
    expect("the checkpoint has many files", len(pinned_files(leader)) > 30)
    return cluster, leader, node


def case_one_transfer_outlasts_newer_snapshots(stage):
    cluster, leader, node = begin_stalled_join(stage)
    wait_for("the leader keeps no file of it open", lambda: not open_checkpoint_files(leader))
    leader.retry("COMPACT")
    fill(leader, 36, distinct=8)  # The log is deleted in segments of 16 MB.
    leader.save()
    expect_one_transfer(stage, cluster, leader, node)


def case_the_log_continues_the_snapshot_that_a_cluster_was_founded_with(stage):
    """The leader's log begins right after that snapshot."""
    cluster = stage.own_cluster(size=0, cuttable=True, flags=STEADY)
    leader = cluster.new_node()
    with ServerProcess(stage.binary, [], leader.folder, tls=False) as server:
        with server.connect() as client:
            client.pipeline([("SET", number, os.urandom(2 << 10)) for number in range(4000)])
            client.must("SAVE")
        server.kill()
    cluster.init(leader)
    node = join_until_stalled(cluster)
    fill(leader, 1)
    leader.save()
    expect_one_transfer(stage, cluster, leader, node)


def expect_one_transfer(stage, cluster, leader, node):
    def has_snapshot():
        cluster.links.limit_downloads(node, MEGABYTE)
        return node.info().get("raft_snapshots_installed")
    wait_for("the snapshot is installed", has_snapshot)
    cluster.links.limit_downloads(node, 0)
    time.sleep(stage.size(0, 65))  # The sender forgets a transfer after a minute.
    leader.retry("SET", "key", "value")
    leader.save()
    cluster.settle()
    cluster.expect_equal_digests()
    expect("the log has followed the first snapshot",
           node.info()["raft_snapshots_installed"] == 1
           and leader.log().count("Sending the snapshot") == 1)


def case_either_side_is_killed_halfway(stage):
    cluster, leader, node = begin_stalled_join(stage)
    node.kill()
    leader.kill()
    leader.start()
    expect("the start removes the pinned files", not pinned_files(leader))
    cluster.settle()
    cluster.expect_equal_digests()
    leader.stop()
    expect("a stop removes them too", not pinned_files(leader))
