"""JSON documents and Bloom filters, which need a cluster of level 2."""

from harness.checks import expect
from harness.nodes import STEADY, is_error, wait_for
from harness.replication import catch_up, follow, info, run
from harness.server_process import ServerProcess
from harness.typed_keys import create_keys, expect_keys

ADVICE = "cluster upgrade"


def await_advice(node):
    wait_for("the link names the upgrade",
             lambda: ADVICE in info(node).get("master_link_error", ""))


def case_new_types_wait_for_the_upgrade(stage):
    cluster = stage.own_cluster(size=1, level=1,
                                flags=[*STEADY, "--cluster-allow-replicaof-with-data", "yes"])
    node, primary = cluster.leader(), stage.enter(ServerProcess(stage.binary))
    node.retry("SET", "kept", 1)
    create_keys(primary)
    for command in (("JSON.SET", "k", "$", 1), ("BF.ADD", "k", "x"), ("JSON.GET", "k"),
                    ("RESTORE", "k", 0, run(primary, "DUMP", "small")),
                    ("RESTORE", "kept", 0, run(primary, "DUMP", "tiny"), "REPLACE"),
                    ("EVAL", "return redis.call('BF.ADD', KEYS[1], 'x')", 1, "k")):
        reply = node.command(*command)
        expect("%s is refused: %s" % (command[0], reply), is_error(reply) and ADVICE in reply)
    node.retry("REPLICAOF", "127.0.0.1", primary.port)
    await_advice(node)
    node.retry("REPLICAOF", "NO", "ONE")
    expect("the data is unchanged", node.retry("KEYS", "*") == [b"kept"])
    run(primary, "FLUSHALL")
    follow(node, primary)
    create_keys(primary)
    await_advice(node)
    expect("the stream has stopped before the first such key", node.retry("DBSIZE") == 0)
    node.tool("upgrade")
    node.retry("REPLICAOF", "NO", "ONE")
    follow(node, primary)
    catch_up(primary, node)
    node.retry("REPLICAOF", "NO", "ONE")
    expect_keys(node, "after the upgrade")


def case_init_keeps_new_types(stage):
    cluster = stage.own_cluster(size=0, flags=STEADY)
    first = cluster.new_node()
    with ServerProcess(stage.binary, folder=first.folder) as standalone:
        create_keys(standalone)
    first.tool("init")
    cluster.nodes.append(first.start())
    cluster.leader().retry("SET", "k", 1)
    expect("the level is 2", first.info()["cluster_level"] == 2)
    second = cluster.join()  # It gets the keys in a snapshot, and the later ones in the log.
    create_keys(cluster.leader(), "later:")
    cluster.expect_equal_digests()
    expect_keys(second, "on the new node")
