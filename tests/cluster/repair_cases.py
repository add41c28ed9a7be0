"""A node repairs its damaged files by itself, from its own snapshot or from its peers."""

import contextlib
import glob
import os
import time

from harness.checks import expect
from harness.nodes import BROKEN, TRANSIENT, is_error, wait_for
from harness.workload import fill, value_of
from health_cases import VALUE_SIZE, damage_tables, problem_of
from recovery_cases import expect_failed_start, flip_a_bit_in

FROM_ITSELF = "repaired itself from its own snapshot"
FROM_A_PEER = "repaired itself with a snapshot from another node"
REMEDY = "--skip-damaged"
PRECIOUS = b"a value that gets damaged"


def files_of(node, *pattern):
    return sorted(glob.glob(os.path.join(node.folder, *pattern), recursive=True))


def checkpoint_files(node, pattern):
    folder = max(files_of(node, "appendonlydir", "*.checkpoint"),
                 key=lambda path: int(path.split(".")[-2]))
    return sorted(glob.glob(os.path.join(folder, pattern)), key=os.path.getsize, reverse=True)


def overwrite(path, offset, data=b"damaged!"):
    with open(path, "r+b") as file:
        file.seek(offset, os.SEEK_SET if offset >= 0 else os.SEEK_END)
        file.write(data)


def read_all(node, count):
    """Returns how many keys could be read. None of them may have a wrong value."""
    intact = 0
    with contextlib.suppress(*BROKEN), node.connect() as client:
        for number in range(count):
            reply = client.command("GET", "fill:%d" % number)
            expect("fill:%d is intact or an error" % number,
                   is_error(reply) or reply == value_of(number, VALUE_SIZE))
            intact += not is_error(reply)
    return intact


def expect_repaired(cluster, node, how, count=0):
    wait_for("%s has %s" % (node, how), lambda: node.check() or how in node.output())
    wait_for("%s serves again" % node, lambda: node.info().get("cluster_state") == "ok")
    wait_for("%s counts the repair" % node, lambda: node.info().get("raft_repairs"))
    cluster.transfer(node)
    wait_for("%s has all keys" % node, lambda: read_all(node, count) == count)
    cluster.expect_equal_digests()


def filled_cluster(stage, size=3):
    """Returns a cluster whose keys are all cold and in each node's snapshot, and their number."""
    cluster = stage.own_cluster(size=size, flags=["--warmup", "no"])
    count = fill(cluster.leader(), 1, VALUE_SIZE)
    cluster.expect_equal_digests()
    for node in cluster.nodes:
        node.save()
        node.kill()
    cluster.settle()
    return cluster, count


def case_a_damaged_tier_is_rebuilt_from_the_nodes_own_snapshot(stage):
    """The only node is the hardest case, because it has to do that while it leads."""
    cluster, count = filled_cluster(stage, size=1)
    node = cluster.leader()
    table = checkpoint_files(node, "*.sst")[0]
    with open(table, "rb") as shared, open(table + ".copy", "wb") as own:
        own.write(shared.read())
    overwrite(table, os.path.getsize(table) // 3)
    os.rename(table + ".copy", table)  # Only the live tier's link to the table is damaged now.
    node.retry("SET", "later", "write")
    expect("a read meets the damage", read_all(node, count) < count)
    expect_repaired(cluster, node, FROM_ITSELF, count)
    expect("the log was applied again", node.retry("GET", "later") == b"write")
    node.save()


def case_a_damaged_snapshot_is_replaced_from_a_peer(stage):
    cluster, count = filled_cluster(stage)
    node = cluster.leader()
    damage_tables(node)
    wait_for("a read meets the damage",
             lambda: read_all(node, count) and "has found damage" in node.output()
             or cluster.transfer(node))
    cluster.leader(cluster.others(node)).retry("SET", "served", 1)
    expect_repaired(cluster, node, FROM_A_PEER, count)
    expect("the damaged table is kept", files_of(node, "damaged", "checkpoint", "*.sst"))

    def damage_under_the_log():
        damage_tables(node)
        for number in range(count):
            cluster.leader().retry("SETRANGE", "fill:%d" % number, 0, value_of(number, VALUE_SIZE))

    def damage_the_small_files():
        for path in checkpoint_files(node, "[A-Z]*"):
            with open(path, "wb") as file:
                file.write(b"damaged!")

    def remove_both_links_to_a_table():
        for path in files_of(node, "**", os.path.basename(checkpoint_files(node, "*.sst")[0])):
            os.remove(path)

    for damage in (damage_under_the_log, damage_the_small_files, remove_both_links_to_a_table,
                   lambda: overwrite(checkpoint_files(node, "*.sst")[0], -8)):
        node.kill()
        damage()
        node.start()
        expect_repaired(cluster, node, FROM_A_PEER, count)


def case_a_repair_gets_a_snapshot_that_the_nodes_log_continues(stage):
    cluster = stage.own_cluster(size=2, flags=["--cluster-log-retention", 0, "--save", "",
                                               "--max-replay-time", 1000000])
    leader, node = cluster.leader(), cluster.followers()[0]
    fill(leader, 18, 512 << 10, distinct=1)
    count = fill(leader, 1, VALUE_SIZE)
    cluster.expect_equal_digests()
    node.save()
    wait_for("the follower deletes its old log", lambda: node.info()["raft_first_index"] > 10)
    node.kill()
    overwrite(checkpoint_files(node, "*.sst")[0], -8)
    node.start()
    expect_repaired(cluster, node, FROM_A_PEER, count)


def case_nodes_that_are_all_damaged_keep_their_files_and_serve(stage):
    cluster, count = filled_cluster(stage, size=2)
    for node in cluster.nodes:
        damage_tables(node)
    for node in cluster.nodes:
        def names_the_remedy():
            with node.connect() as client:
                client.command("READONLY")
                for number in range(count):
                    client.command("GETRANGE", "fill:%d" % number, 0, -1)
            return REMEDY in problem_of(node)
        wait_for("%s names the remedy" % node, names_the_remedy)
    leader = cluster.leader()
    leader.retry("SET", "key", 1)
    wait_for("the other keys are served", lambda: count // 2 < read_all(leader, count) < count)
    for node in cluster.nodes:
        expect("%s keeps its files" % node, not files_of(node, "damaged"))
        node.kill()
    table = checkpoint_files(leader, "*.sst")[0]
    with open(table, "rb") as file:
        footer = file.read()[-8:]
    overwrite(table, -8)
    leader.start()
    wait_for("a node without a store names the remedy", lambda: REMEDY in problem_of(leader))
    leader.stop()
    expect("it keeps its files too", os.path.exists(table))
    overwrite(table, -8, footer)
    leader.tool("recover", "--force-single")
    overwrite(table, -8)
    expect_failed_start(leader, REMEDY)


def write_precious_value(cluster):
    """Later entries follow it, so damage to its entry does not look like an interrupted write."""
    cluster.leader().retry("SET", "key", PRECIOUS)
    for number in range(5):
        cluster.leader().retry("SET", "later", number)
        cluster.expect_equal_digests()


def expect_log_repaired(cluster, node):
    expect_repaired(cluster, node, "This node's log is damaged")
    expect("the value is intact", node.retry("GET", "key") == PRECIOUS)
    expect("the damaged segment is kept", files_of(node, "damaged", "raft-*", "*.aof"))


def case_a_damaged_log_is_sent_again(stage):
    cluster = stage.own_cluster()
    node = cluster.nodes[1]
    write_precious_value(cluster)
    node.save()
    for damage in (lambda: flip_a_bit_in(node, PRECIOUS),
                   lambda: overwrite(files_of(node, "appendonlydir", "raft", "*.aof")[0], 8)):
        node.kill()
        damage()
        node.start()
        expect_log_repaired(cluster, node)


def case_a_leader_finds_damage_in_the_entries_that_it_sends(stage):
    cluster = stage.own_cluster()
    absent = cluster.followers()[0]
    absent.kill()
    write_precious_value(cluster)
    for node in cluster.others(absent):
        node.kill()
    for node in cluster.others(absent):
        node.start()  # The entries are no longer in its memory.
    cluster.expect_equal_digests()
    leader = cluster.leader()
    flip_a_bit_in(leader, PRECIOUS)
    absent.start()
    cluster.expect_equal_digests()
    if "This node's log is damaged" in leader.output():  # Otherwise it had lost an election.
        expect_log_repaired(cluster, leader)
    expect("the absent node has the value", absent.retry("GET", "key") == PRECIOUS)


def case_a_node_with_lost_entries_elects_no_leader_that_lacks_them(stage):
    cluster = stage.own_cluster(flags=["--cluster-leader-wait-ms", 100])
    # The founder's log begins at a time when it was the only voter.
    damaged, intact, behind = cluster.nodes
    behind.kill()
    write_precious_value(cluster)
    for node in (damaged, intact):
        node.kill()
    flip_a_bit_in(damaged, b"#HF:i=4")
    for node in (damaged, behind):
        node.flags = ["--cluster-election-timeout-ms", 100]
        node.start()
    wait_for("the node says what it waits for", lambda: "lost entries" in problem_of(damaged))
    end = time.monotonic() + 1.5
    while time.monotonic() < end:
        for node in (damaged, behind):
            expect("%s serves nothing" % node, is_error(node.command("GET", "key"), *TRANSIENT))
    for node in (behind, damaged):
        node.kill()
        node.flags = []
    damaged.start()
    intact.start()
    expect("two nodes are enough", damaged.retry("GET", "key") == PRECIOUS)
    cluster.settle()
    cluster.expect_equal_digests()
