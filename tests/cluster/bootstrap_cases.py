"""Nodes that set themselves up with `cluster-initial-group`, and `cluster join` in scripts.

With `--full`, case_bootstrap_orders runs every order of starts with every subset of empty volumes.
"""

import concurrent.futures
import itertools
import os
import shutil

from harness.checks import expect
from harness.metrics_client import get
from harness.nodes import Node, is_error, reserve_port, wait_for
from recovery_cases import expect_refusal


def listed_cluster(stage, flags=()):
    """Returns a cluster whose three nodes share a list. None of them has been started."""
    cluster = stage.own_cluster(size=0, flags=flags)
    cluster.nodes = [cluster.new_node() for _ in range(3)]
    cluster.flags += ["--cluster-initial-group", "main",
                      *("%s=%s" % (node.name, node.peer_address) for node in cluster.nodes)]
    return cluster


def lose_volume(node):
    if node.alive():
        node.kill()
    shutil.rmtree(node.folder)
    os.mkdir(node.folder)


def is_empty(node):
    return not os.path.exists(os.path.join(node.folder, "appendonlydir"))


def wait_for_status(node, text):
    wait_for("the status of %s names '%s'" % (node, text),
             lambda: node.check() or text in node.tool("status", check=False).stdout)


def wait_until_whole(cluster):
    """Returns the cluster's ID once all nodes serve and vote, and no former member is left."""
    for node in cluster.nodes:
        node.wait_ready()

    def cluster_id():
        cluster.check()
        states = {tuple(info.get(name) for name in ("cluster_state", "cluster_known_nodes",
                                                    "raft_voters", "cluster_id"))
                  for info in (node.info() for node in cluster.nodes)}
        state = states.pop()
        return not states and state[:3] == ("ok", 3, 3) and state[3]
    return wait_for("three nodes serve", cluster_id)


def expect_refused_start(node, reason):
    node.launch()
    expect("%s refuses to start" % node, node.wait_for_exit() == 1)
    expect("%s names '%s': %s" % (node, reason, node.output()), reason in node.output())


def recover_on(cluster, survivor):
    """Follows the manual after the other two nodes have lost their volumes."""
    for node in cluster.nodes:
        wait_for_status(node, "cluster recover")
    expect("the others stay empty", all(map(is_empty, cluster.others(survivor))))
    expect("the survivor serves nothing", is_error(survivor.command("GET", "key")))
    survivor.stop()
    survivor.tool("recover", "--force-single")
    survivor.launch()


def case_bootstrap_founds_heals_and_recovers(stage):
    cluster = listed_cluster(stage, ["--cluster-leader-wait-ms", "100"])
    first, second, third = cluster.nodes
    port = stage.enter(reserve_port()).getsockname()[1]
    first.flags = ["--metrics-port", port]
    second.launch()
    first.launch()
    wait_for_status(first, "missing from %s (" % third.name)
    wait_for_status(first, "%s at %s: empty" % (second.name, second.peer_address))
    wait_for("the log says why the node waits", lambda: "missing from" in first.output())
    expect("a waiting node is alive but not ready",
           (get(port, "/healthz").status, get(port, "/readyz").status) == (200, 503))
    first.stop()
    expect("a majority of empty nodes founds nothing", is_empty(first))

    third.launch()
    first.launch()
    founded = wait_until_whole(cluster)
    wait_for("the founder is ready", lambda: get(port, "/readyz").status == 200)
    expect("the cluster is at level 2", first.info()["cluster_level"] == 2)
    second.retry("SET", "key", "value")

    former_id = first.id
    lose_volume(first)
    first.launch()
    expect("the founder joins its own cluster again", wait_until_whole(cluster) == founded)
    expect("it has a new ID, and the data",
           first.id != former_id and first.retry("GET", "key") == b"value")
    expect("no node suspects a copy", not any("same id" in node.log() for node in cluster.nodes))

    cluster.expect_equal_digests()
    third.kill()
    for node in (first, second):
        lose_volume(node)
    for node in cluster.nodes:
        node.launch()
    recover_on(cluster, third)
    expect("the others join the recovered cluster", wait_until_whole(cluster) != founded)
    expect("the data has survived", first.retry("GET", "key") == b"value")

    for node in cluster.nodes:
        lose_volume(node)
    cluster.flags += ["--cluster-may-found", "no"]
    for node in cluster.nodes:
        node.launch()
    wait_for_status(first, "cluster-may-found is no")
    expect("nothing is founded", all(map(is_empty, cluster.nodes)))


def case_bootstrap_survives_a_founder_that_is_lost_early(stage):
    cluster = listed_cluster(stage, ["--cluster-leader-wait-ms", "100",
                                     "--cluster-election-timeout-ms", "600"])
    first, second, third = cluster.nodes
    # This node answers that it is empty, but the cluster does not admit it.
    third.flags = ["--databases", "3"]
    # A founder that has crashed leaves this mark, and files that look like a standalone store's.
    os.mkdir(os.path.join(first.folder, "appendonlydir"))
    for name in ("raft.founding", "appendonlydir/appendonly.aof.manifest"):
        with open(os.path.join(first.folder, name), "w", encoding="ascii"):
            pass
    expect("init would be undone, so it is refused",
           "raft.founding" in first.tool("init", check=False).stdout)
    for node in cluster.nodes:
        node.launch()
    wait_for_status(third, "databases is 3")
    wait_for("two nodes vote", lambda: first.info().get("raft_voters") == 2
             and second.info().get("raft_voters") == 2)
    unfinished = first.info()["cluster_id"]
    for node in (first, second):
        wait_for_status(node, "until all nodes of cluster-initial-group vote")
        expect("%s serves nothing" % node, is_error(node.command("SET", "key", "value")))

    lose_volume(first)
    third.stop()
    wait_for("%s has no leader" % second, lambda: second.info().get("raft_leader_id") == "")
    third.flags = []
    third.launch()
    first.launch()
    wait_for("%s starts over" % second, lambda: cluster.check() or "starts over" in second.output())
    expect("a new cluster is founded", wait_until_whole(cluster) != unfinished)
    third.retry("SET", "key", "value")


def expect_running_member_stays(stage, cluster):
    """A second process has the third node's certificate, but an address of its own."""
    first, second, third = cluster.nodes
    copy = Node(cluster, third.name, folder=os.path.join(stage.folder, "copy"))
    copy.log_path = os.path.join(stage.folder, "copy.log")
    cluster.all_nodes.append(copy)
    copy.flags = ["--cluster-initial-group", "main",
                  *("%s=%s" % (node.name, node.peer_address) for node in (first, second, copy))]
    copy.launch()
    wait_for_status(copy, "is still running")
    copy.stop()
    wait_until_whole(cluster)


def case_bootstrap_refuses_mistakes(stage):
    cluster = listed_cluster(stage)
    first = cluster.nodes[0]
    expect_refused_start(cluster.new_node(), "does not list")
    for words, reason in ((["other", "n1=127.0.0.1:1"], "different names"),
                          (["main"], "needs 1 to 16 entries"),
                          (["main", "n1=127.0.0.1"], "NAME=HOST:PORT"),
                          (["main", "n1=127.0.0.1:1", "n1=127.0.0.1:2"], "different names"),
                          (["main", "n1=127.0.0.1:1", "n2=127.0.0.1:1"], "different addresses")):
        first.flags = ["--cluster-initial-group", *words]
        expect_refused_start(first, reason)
    first.flags = []
    with open(os.path.join(first.folder, "appendonly.aof"), "wb") as log:
        log.write(b"*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$5\r\nvalue\r\n")
    expect_refused_start(first, "holds the data of a standalone store")
    first.tool("init")
    for node in cluster.nodes:
        node.launch()
    wait_until_whole(cluster)
    expect("the advice keeps the data", cluster.nodes[2].retry("GET", "key") == b"value")
    expect_running_member_stays(stage, cluster)


def case_bootstrap_with_join_in_a_script(stage):
    cluster = stage.own_cluster(size=0)
    first, second, third = nodes = [cluster.new_node() for _ in range(3)]
    script = ("join", first.peer_address, "--if-empty", "--wait", 80)
    expect_refusal(second, "join", first.peer_address, reason="could not reach")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(second.tool, *script)
        cluster.init(first)
        waiting.result()
    expect("a second run changes nothing", "was not changed" in second.tool(*script).stdout)
    expect_refusal(second, "join", first.peer_address, reason="already belongs")
    third.tool(*script)
    cluster.nodes = nodes
    cluster.settle()
    wait_until_whole(cluster)
    former_id = third.id
    lose_volume(third)
    expect("the former member is replaced", former_id[:16] in third.tool(*script).stdout)
    third.launch()
    wait_for("the former member is gone", lambda: former_id not in third.member_ids())
    wait_until_whole(cluster)

    # `init` opens no socket, so the second address is never used.
    other = cluster.new_node(["--bind", "127.0.0.1", "192.0.2.1"])
    expect("loopback is not announced", "join 192.0.2.1:" in other.tool("init").stdout)


def restart_in_order(cluster, order, emptied):
    before = wait_until_whole(cluster)
    cluster.nodes[0].retry("SET", "key", "value")
    cluster.expect_equal_digests()
    for node in cluster.nodes:
        node.kill()
    for node in emptied:
        lose_volume(node)
    for node in order:
        node.launch()
        wait_for("%s answers" % node, lambda: node.tool("status", check=False).returncode == 0)
    if len(emptied) == 2:
        recover_on(cluster, cluster.others(*emptied)[0])
    what = "the order %s without the volumes of %s" % (order, emptied)
    expect(what + " keeps the cluster if a majority is left",
           (wait_until_whole(cluster) == before) == (len(emptied) < 2))
    expect(what + " keeps the data if a volume is left",
           order[0].retry("GET", "key") == (b"value" if len(emptied) < 3 else None))


def case_bootstrap_orders(stage):
    cluster = listed_cluster(stage, ["--cluster-leader-wait-ms", "100"])
    nodes = cluster.nodes
    subsets = [subset for size in range(4) for subset in itertools.combinations(nodes, size)]
    every = itertools.product(itertools.permutations(nodes), subsets)
    for node in nodes:
        node.launch()
    for order, emptied in stage.size([(nodes, nodes[:1])], every):
        restart_in_order(cluster, order, emptied)
