"""Deleting frees the disks of a cluster, whichever of them are full."""

import os

from harness import skips
from harness.checks import Failed, expect
from harness.nodes import TRANSIENT, is_error, wait_for
from harness.small_volume import Neighbour, Skipped, Volume
from harness.workload import value_of

BLOCK = 128 << 10
FLAGS = ["--maxmemory", "8mb"]


def form_on_volumes(stage, sizes):
    """Returns a cluster and its volumes, or None. A size of None stands for the ordinary disk."""
    volumes = []
    try:
        for size in sizes:
            volumes.append(size and Volume("tmpfs", size))
            if size:
                stage.defer(volumes[-1].close)
    except Skipped as reason:
        skips.skip("tmpfs", str(reason))
        return None, None
    cluster = stage.own_cluster(size=0, flags=FLAGS)
    cluster.form([cluster.new_node(folder=volume and os.path.join(volume.path, "data"))
                  for volume in volumes])
    return cluster, volumes


def disk_state(node):
    """Describes the node in five lines, which is as much as the summary of CI shows."""
    def figures(info, names):
        return " ".join("%s:%s" % (name, info.get(name)) for name in names.split())
    lines = ["it does not answer"]
    if info := node.info():
        volume = os.statvfs(node.folder)
        lines = [figures(info, "raft_role raft_first_index raft_last_index raft_commit_index "
                               "raft_applied_index raft_log_bytes raft_problem"),
                 "free:%d " % (volume.f_bavail * volume.f_frsize)
                 + figures(node.server_info(), "disk_full disk_bytes disk_reserve_bytes "
                           "cold_disk_bytes aof_current_size compactions compaction_in_progress "
                           "rdb_last_bgsave_status cold_last_landing_status")]
    return "\n".join(lines + node.log().replace(node.folder, ".").splitlines()[-3:])


def wait_on(node, what, probe):
    """Like wait_for, but a failure shows the state of the node's disk."""
    try:
        return wait_for(what, probe)
    except Failed as failed:
        raise Failed("%s\n%s" % (failed, disk_state(node))) from None


def write_blocks(node, most):
    """Writes until data is refused, and returns the number of blocks."""
    for number in range(most):
        def attempt():
            reply = node.command("SET", "block:%d" % number, value_of(number, BLOCK))
            return not is_error(reply, *TRANSIENT) and reply
        reply = wait_on(node, "block %d gets an answer" % number, attempt)
        if reply != "OK":
            expect("the refusal names the cause: " + reply, "No space left" in reply)
            return number
    return most


def has_reserve(node):
    info = node.server_info("tiering")
    return (info["disk_reserve_bytes"] > 2 << 20 and not info["compaction_in_progress"]
            and not node.server_info("persistence")["rdb_bgsave_in_progress"])


def is_full(node, volume):
    """Fills the volume, except while the node has released its reserve for its own work."""
    if has_reserve(node):
        Neighbour(volume).fill()
    return "No space left" in node.info().get("raft_problem", "")


def commit_index(node):
    return wait_for("%s names its commit index" % node,
                    lambda: node.info().get("raft_commit_index"))


def has_room(node, index):
    """Whether the node has applied the log up to `index`, and takes data."""
    info = node.info()
    return (info.get("raft_problem") == "" and info["raft_applied_index"] >= index
            and node.server_info("tiering")["disk_full"] == 0)


def expect_deleting_helps(cluster, count):
    """Deletes all blocks but the first, and expects that every node takes data again."""
    node = cluster.nodes[0]
    for number in range(1, count):
        node.retry("DEL", "block:%d" % number)
    deleted_at = commit_index(node)
    for member in cluster.nodes:
        wait_on(member, "%s has room again" % member, lambda: has_room(member, deleted_at))
    wait_on(node, "writes return", lambda: node.command("SET", "new", value_of(1, BLOCK)) == "OK")
    expect("the first block is intact", node.retry("GET", "block:0") == value_of(0, BLOCK))
    cluster.expect_equal_digests()


def case_deleting_frees_the_disks_of_the_followers(stage):
    """The leader has plenty of room, so only the reports of its followers stop the data."""
    cluster, _ = form_on_volumes(stage, (None, 32, 32))
    if not cluster:
        return
    cluster.transfer(cluster.nodes[0])
    count = write_blocks(cluster.nodes[0], 400)
    expect("the data is refused after %d blocks" % count, 50 < count < 256)
    expect_deleting_helps(cluster, count)


def case_deleting_frees_the_disk_of_a_follower_that_was_behind(stage):
    """The follower gets a backlog that is larger than its disk, although the data fits."""
    cluster, _ = form_on_volumes(stage, (None, None, 32))
    if not cluster:
        return
    leader, _, follower = cluster.nodes
    cluster.transfer(leader)
    follower.pause()
    expect("the blocks fit", write_blocks(leader, 120) == 120)
    for _ in range(130):
        leader.retry("SET", "block:0", value_of(0, BLOCK))
    last_index = commit_index(leader)
    follower.resume()

    def has_caught_up():
        info = follower.info()
        expect("the log of %s leaves room for its data" % follower,
               info.get("raft_log_bytes", 0) < 18 << 20)
        return info.get("raft_applied_index", 0) >= last_index
    wait_on(follower, "%s catches up" % follower, has_caught_up)
    expect_deleting_helps(cluster, 120)


def fill_all_disks(cluster, volumes):
    """Writes blocks, lets another program take the remaining space, and returns their number."""
    count = write_blocks(cluster.leader(), 110)
    expect("the blocks fit", count == 110)
    cluster.expect_equal_digests()
    for node, volume in zip(cluster.nodes, volumes):
        node.save()
        wait_on(node, "%s has its reserve" % node, lambda: has_reserve(node))
    for node, volume in zip(cluster.nodes, volumes):
        wait_on(node, "%s names the cause" % node, lambda: is_full(node, volume))
    expect("data is refused", write_blocks(cluster.leader(), 1) == 0)
    return count


def delete_beyond_the_reserve(node):
    """These deletions take more log than its reserve holds."""
    for number in range(48):
        node.retry("DEL", "block:%d" % (1 + number), value_of(number, BLOCK))


def case_deleting_on_full_disks_outlasts_a_lost_follower(stage):
    cluster, volumes = form_on_volumes(stage, (64, 64, 64))
    if not cluster:
        return
    fill_all_disks(cluster, volumes)
    leader = cluster.leader()
    lost, volume = next(pair for pair in zip(cluster.nodes, volumes) if pair[0] is not leader)
    lost.kill()
    delete_beyond_the_reserve(leader)
    last_index = commit_index(leader)
    leader.save()
    wait_on(leader, "the leader frees its log",
            lambda: leader.info().get("raft_first_index", 0) > last_index - 30)
    lost.start()
    wait_on(lost, "%s gives advice" % lost, lambda: "free disk space, or replace" in lost.log())
    Neighbour(volume).make_room()
    cluster.expect_equal_digests()


def case_deleting_frees_disks_that_another_program_has_filled(stage):
    cluster, volumes = form_on_volumes(stage, (64, 64, 64))
    if not cluster:
        return
    count = fill_all_disks(cluster, volumes)
    delete_beyond_the_reserve(cluster.nodes[0])
    cluster.expect_equal_digests()
    for node, volume in zip(cluster.nodes, volumes):
        wait_on(node, "%s compacts" % node, lambda: node.command("COMPACT") == "OK")
        wait_on(node, "%s has its reserve again" % node, lambda: has_reserve(node))
    for node, volume in zip(cluster.nodes, volumes):
        node.kill()
        Neighbour(volume).fill()
    cluster.settle()
    expect_deleting_helps(cluster, count)
