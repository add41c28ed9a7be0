"""Situations 11 to 15: joining, failing disks, lost nodes and snapshots."""

import concurrent.futures
import contextlib
import glob
import os
import shutil
import time

from harness import skips
from harness.checks import expect
from harness.namespaces import NotPermitted, private_network
from harness.nodes import STEADY, TRANSIENT, is_error, wait_for
from harness.small_volume import Neighbour, Skipped, Volume
from harness.workload import DONE, MEGABYTE, Caller, Load, expect_filled, fill, value_of


def expect_refusal(node, verb, *operands, reason):
    run = node.tool(verb, *operands, check=False)
    expect("`cluster %s` fails and names %s: %s" % (verb, reason, run.stdout),
           run.returncode != 0 and reason in run.stdout)


def expect_failed_start(node, reason):
    """The node must exit with an error, or take no part, and say why."""
    node.launch()
    node.expected_to_run = False
    wait_for("%s names %s" % (node, reason), lambda: reason in node.output() or not node.alive())
    expect("%s names %s: %s" % (node, reason, node.output()), reason in node.output())
    wait_for("%s exits or reports its problem" % node,
             lambda: not node.alive() or node.info().get("raft_problem"))
    expect("%s does not crash or report success" % node, node.alive() or node.process.poll() > 0)
    node.kill()


def case_11_nodes_known_by_name_join_at_once(stage):
    flags = ["--cluster-announce-hostname", "localhost"]
    try:
        stage.enter(private_network())  # Nothing outside can reach the wildcard.
        wildcard = ["--bind", "0.0.0.0"]
    except NotPermitted as reason:
        skips.skip("wildcard", str(reason))
        wildcard = []
    cluster = stage.own_cluster(size=0)
    nameless = cluster.new_node(["--bind", "0.0.0.0"])
    expect_refusal(nameless, "init", reason="cluster-announce-ip")
    first = cluster.init(cluster.new_node(wildcard + flags))
    first.retry("SET", "key", "value")
    joiners = [cluster.new_node(wildcard + flags) for _ in range(4)]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda node: node.tool("join", "localhost:%d" % first.peer_port),
                      joiners))
    cluster.nodes += joiners
    cluster.settle()
    expect("members are known by name",
           first.retry("CLUSTER", "NODES").count(b" localhost:") == 5)
    first.kill()
    expect("the others serve", cluster.leader().retry("GET", "key") == b"value")
    cluster.expect_equal_digests()
    if wildcard:
        first.flags = wildcard
        expect_failed_start(first, "cluster-announce-ip")


def case_12_other_settings_are_refused(stage):
    cluster = stage.shared_cluster()
    for name, value in (("databases", 4), ("hll-sparse-max-bytes", 100)):
        stranger = cluster.new_node(["--" + name, value])
        expect_refusal(stranger, "join", cluster.leader().peer_address, reason=name)
        expect("the refused directory stays empty", not os.listdir(stranger.folder))
        cluster.discard(stranger)


class Blocks:
    """Large writes, which soon use up the space that a log has claimed in advance."""

    SIZE = 128 << 10

    def __init__(self):
        self.acknowledged = []
        self._next = 0

    def write(self, node):
        self._next += 1
        with contextlib.closing(Caller(lambda: node, timeout_s=3)) as caller:
            outcome, _ = caller.call("SET", "block:%d" % self._next,
                                     value_of(self._next, self.SIZE))
        if outcome == DONE:
            self.acknowledged.append(self._next)
        return outcome == DONE

    def verify(self, node):
        for number in self.acknowledged:
            expect("the acknowledged block %d is stored" % number,
                   node.retry("GET", "block:%d" % number) == value_of(number, self.SIZE))


def case_13_full_disks(stage):
    volumes = []
    try:
        for _ in range(3):
            volumes.append(Volume("tmpfs", stage.size(96, 512)))
            stage.defer(volumes[-1].close)
    except Skipped as reason:
        return skips.skip("tmpfs", str(reason))
    cluster = stage.own_cluster(size=0, flags=["--cluster-leader-wait-ms", 100])
    neighbours = {cluster.new_node(folder=os.path.join(volume.path, "data")): Neighbour(volume)
                  for volume in volumes}
    cluster.form(list(neighbours))
    blocks = Blocks()
    for _ in range(stage.size(1, 4)):
        full = cluster.leader()
        healthy = cluster.others(full)[0]
        neighbours[full].fill()
        wait_for("the leader with the full disk steps aside", lambda: blocks.write(healthy)
                 and healthy.info().get("raft_leader_id") not in (full.id, "", None))
        for node in cluster.others(full):
            neighbours[node].fill()
        wait_for("writes fail on all nodes", lambda: not any(map(blocks.write, cluster.nodes)))
        for neighbour in neighbours.values():
            neighbour.make_room()
        for node in cluster.nodes:
            wait_for("%s serves again" % node, lambda: blocks.write(node))
        cluster.expect_equal_digests()
    for node in cluster.nodes:
        node.kill()
    blocks.verify(cluster.settle())
    cluster.expect_equal_digests()


def flip_a_bit_in(node, needle):
    for path in glob.glob(os.path.join(node.folder, "appendonlydir", "raft", "*")):
        with open(path, "r+b") as file:
            offset = file.read().find(needle)
            if offset >= 0:
                file.seek(offset)
                return file.write(bytes([needle[0] ^ 1]))
    return expect("the log of %s has the write" % node, False)


def case_13_a_node_without_its_votes_is_replaced(stage):
    cluster = stage.own_cluster()
    leader = cluster.leader()
    leader.retry("SET", "key", "value")
    damaged = cluster.followers()[0]
    damaged.kill()
    os.remove(os.path.join(damaged.folder, "appendonlydir", "raft", "raft.vote"))
    expect_failed_start(damaged, "cluster replace")
    cluster.discard(damaged)
    successor = cluster.replace(damaged)
    cluster.transfer(successor)
    expect("the value is intact", successor.retry("GET", "key") == b"value")
    cluster.expect_equal_digests()


def case_14_one_survivor_recovers(stage):
    cluster = stage.own_cluster(flags=["--cluster-leader-wait-ms", 100])
    with Load(cluster.nodes) as load:
        load.advance(stage.size(20, 5000))
    digest = cluster.expect_equal_digests()
    survivor = cluster.followers()[0]
    old_cluster_id = survivor.info()["cluster_id"]
    lost = cluster.others(survivor)
    cluster.kill_all_but(survivor)
    cluster.nodes = [survivor]
    expect("one node of three serves nothing", is_error(survivor.command("GET", "k"), *TRANSIENT))
    expect("a running node is not recovered",
           survivor.tool("recover", "--force-single", check=False).returncode != 0)
    survivor.stop()
    survivor.tool("recover", "--force-single")
    cluster.settle()
    expect("the data is the same", cluster.expect_equal_digests() == digest)
    expect("the cluster has a new id", survivor.info()["cluster_id"] != old_cluster_id)
    load.appends.verify(survivor)
    returned = lost[0].start()
    cluster.join()
    survivor.retry("SET", "key", "new")
    expect("a node of the old cluster stays outside",
           is_error(returned.command("GET", "key"), *TRANSIENT)
           and returned.id not in survivor.member_ids())
    cluster.expect_equal_digests()


def case_14_all_nodes_stop_and_start(stage):
    cluster = stage.shared_cluster()
    with Load(cluster.nodes) as load:
        for _ in range(stage.size(1, 20)):
            load.advance()
            for node in cluster.nodes:
                node.stop()
            cluster.settle()
        load.advance()
    load.appends.verify(cluster.leader())


def case_14_a_node_gets_another_address(stage):
    cluster = stage.shared_cluster()
    for moved in cluster.nodes[:stage.size(1, 3)]:
        moved.stop()
        moved.take_new_ports()
        cluster.leader().retry("SET", "key", moved.name)
        cluster.settle()
        address = b":%d@%d" % (moved.port, moved.peer_port)
        for node in cluster.nodes:
            wait_for("%s knows the new address" % node,
                     lambda: address in node.retry("CLUSTER", "NODES"))
        cluster.transfer(moved)
        for node in cluster.nodes:
            expect("%s reaches the moved node" % node,
                   node.retry("GET", "key") == moved.name.encode())


def case_14_a_node_returns_with_an_older_directory(stage):
    cluster = stage.own_cluster(flags=STEADY)
    node = cluster.followers()[0]
    node.stop()
    shutil.copytree(node.folder, node.folder + ".old")
    cluster.settle().retry("SET", "key", "value")
    digest = cluster.expect_equal_digests()
    cluster.transfer(cluster.others(node)[0])
    cluster.expect_equal_digests()
    node.kill()
    shutil.rmtree(node.folder)
    os.rename(node.folder + ".old", node.folder)
    node.start()
    expect("the node catches up", cluster.expect_equal_digests() == digest)
    expect("a leader has reported the loss",
           any("has lost entries" in other.log() for other in cluster.others(node)))


def case_14_mistakes_in_replacing_a_node(stage):
    cluster = stage.own_cluster(size=1)
    node = cluster.new_node()
    expect_failed_start(node, "does not belong to a cluster")
    node.tool("replace", "0123456789abcdef", cluster.leader().peer_address)
    expect_failed_start(node, "no member 0123456789abcdef")
    expect("the node has not joined", len(cluster.leader().member_ids()) == 1)


SMALL_LOG = ["--cluster-log-retention", "1mb", "--auto-aof-rewrite-min-size", "1mb"]


def expect_bounded_logs(stage, cluster):
    """Overwrites a few keys. Nobody asks for a checkpoint. The log is cut in segments of 16 MB."""
    megabytes = stage.size(24, 512)
    fill(cluster.leader(), megabytes, distinct=8)

    def is_short(node):
        cluster.leader().retry("SET", "tick", 1)
        return node.info().get("raft_log_bytes", 1 << 60) < 20 * MEGABYTE
    for node in cluster.running():
        wait_for("the log of %s is cut after %d MB" % (node, megabytes), lambda: is_short(node))


def trickle(cluster, node, seconds):
    """Lets a snapshot reach the node so slowly that it is incomplete after that time."""
    def has_begun():
        cluster.links.limit_downloads(node, 64 << 10)
        return node.info().get("raft_snapshot_done_bytes")
    wait_for("%s shows the progress of a snapshot" % node, has_begun)
    for _ in range(seconds * 4):
        cluster.links.limit_downloads(node, 64 << 10)
        time.sleep(0.25)  # The slow link is the fault, and it must last for the given time.
    cluster.links.limit_downloads(node, 0)
    info = node.info()
    expect("the snapshot is incomplete: %s" % info, not info.get("raft_snapshots_installed"))


def case_15_slow_snapshot_completes_and_logs_stay_short(stage):
    cluster = stage.own_cluster(cuttable=True, flags=SMALL_LOG)
    away = cluster.nodes[0]  # It has just sent snapshots, so it would keep its log for a minute.
    away.kill()
    expect_bounded_logs(stage, cluster)
    count = fill(cluster.leader(), stage.size(12, 256))
    for node in cluster.running():
        node.save()
    with Load(cluster.others(away), rate=60) as load:
        cluster.links.limit_downloads(away, 0)
        away.start()
        trickle(cluster, away, stage.size(1, 70))
        away.kill()
        away.start()
        trickle(cluster, away, stage.size(0, 10))
        cluster.leader().kill()
        cluster.settle()
        wait_for("the snapshot is installed", lambda: away.info().get("raft_snapshots_installed"))
        load.advance(5)
    cluster.expect_equal_digests()
    cluster.transfer(away)
    load.appends.verify(away)
    expect_filled(away, count)
