"""Only a group that the map lists acts as a member of a sharded cluster (M13)."""

import os
import re
import shutil
import socket
import ssl

from bootstrap_cases import lose_volume, wait_for_status
from harness.checks import PATIENCE_S, expect
from harness.metrics_client import get
from harness.nodes import TWIN_MARK, is_error, wait_for
from harness.resp import encode
from shard_operation_cases import prints, refuses

HASTY = ["--cluster-leader-wait-ms", "300"]
UNLISTED = b"does not list the sender"


def ask_as_peer(node, *words):
    """Returns the first bytes of the reply on the node's peer port."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(os.path.join(node.cluster.certificates, "ca.crt"))
    stem = os.path.join(node.cluster.certificates, node.name)
    context.load_cert_chain(stem + ".crt", stem + ".key")
    with socket.create_connection((node.host, node.peer_port), PATIENCE_S) as plain:
        plain.sendall(TWIN_MARK)
        with context.wrap_socket(plain) as peer:
            peer.sendall(encode(*words))
            return peer.recv(4096)


def refuses_unnamed_senders(node):
    return UNLISTED in ask_as_peer(node, "CLUSTER", "GROUP", "refresh")


def case_receivers_check_the_sender(stage):
    cluster = stage.sharded_cluster(sizes=(1, 2))
    root = cluster.root.leader()
    own, listed = (int(text, 16) for text in cluster.map().groups.values())
    wait_for("the root knows that all nodes are new", lambda: refuses_unnamed_senders(root))
    for sender in (listed, listed ^ 1, None):
        prefix = ["CLUSTER", "GROUP"] + (["from", "%x" % sender] if sender else [])
        for request in (prefix + ["publish", "channel", "text"], prefix + ["refresh"],
                        prefix + ["settings", "b", 0, 0, 0],
                        ["twin open", own, "client"] + (["groups", sender] if sender else [])):
            def is_right():
                reply = ask_as_peer(root, *request)
                return reply and reply[:1] != b"-" if sender == listed else UNLISTED in reply
            wait_for("%s is accepted only from a listed group" % request, is_right)


def case_restored_copies_stay_apart(stage):
    cluster = stage.sharded_cluster(flags=HASTY)
    root = cluster.root.leader()
    keys = [cluster.key_of(name) for name in "ab"]
    for key in keys:
        root.retry("SET", key, "live")
    backup = os.path.join(stage.folder, "backup")
    os.mkdir(backup)
    root.tool("backup", backup)
    root.retry("ACL", "SETUSER", "later", "on", ">secret")
    listener = stage.enter(root.connect())
    listener.command("SUBSCRIBE", "channel")
    for name, group in cluster.groups.items():
        copy = group.new_node(["--cluster-initial-group", ""])
        copy.tool("init", "--import", os.path.join(backup, name))
        wait_for_status(copy.start(), "serves nothing")
        for command in (("SET", keys[0], "copy"), ("SET", keys[1], "copy"), ("FLUSHALL",)):
            expect("the copy refuses " + command[0], is_error(copy.command(*command)))
        copy.command("PUBLISH", "channel", "copy")
        copy.command("EVAL", "redis.call('PUBLISH', 'channel', 'copy')", 0)
        expect("it sends no client to the live nodes",
               copy.member_ids() == {copy.id} and copy.retry("CLUSTER", "SLOTS") == [])
        refuses(copy, "admitted", "drain", "b")
        expect("it copies no users", b"later" not in copy.retry("ACL", "USERS"))
        group.discard(copy)
    root.retry("PUBLISH", "channel", "live")
    expect("no message of a copy arrives", b"live" in listener.read_reply())
    expect("the keys are unchanged", [root.retry("GET", key) for key in keys] == [b"live"] * 2)


def case_replaced_and_removed_groups_close(stage):
    cluster = stage.sharded_cluster(flags=HASTY)
    root, node = cluster.nodes
    node.stop()
    old = cluster.groups["b"].new_node()
    old.name = node.name  # It uses that node's certificate.
    shutil.copytree(node.folder, old.folder, dirs_exist_ok=True)
    lose_volume(node)
    port = node.take_port()
    node.flags += ["--metrics-port", port]
    node.start().tool("replace-group", "b", "--accept-loss")
    old.start()
    key = cluster.key_of("a")
    expect("the replaced group cannot write", is_error(old.command("SET", key, "old")))
    wait_for_status(old, "removed or replaced")
    expect("it gives up its slots", is_error(old.command("GET", cluster.key_of("b"))))
    old.kill()

    root.tool("drain", "b", "--wait")
    node.tool("remove-group", "b")
    wait_for_status(node, "removed or replaced")
    expect("the removed group forwards nothing", is_error(node.command("GET", key)))
    refuses(node, "has been removed", "apply")
    root.kill()
    node.stop()
    node.start()
    wait_for("it is not ready after a restart", lambda: "removed" in get(port, "/readyz").text)


def case_an_outdated_root_closes_no_group(stage):
    """The root starts by mistake on a snapshot of its volume from before c was added."""
    cluster = stage.sharded_cluster()
    root = cluster.nodes[0]
    root.stop()
    newest, outdated = root.folder, shutil.copytree(root.folder, os.path.join(stage.folder, "old"))
    cluster.settle()
    node = cluster.add_group().nodes[0]
    root.tool("move", "16320-16383", "c", "--wait")
    key = cluster.key_of("c")
    node.retry("SET", key, "kept")
    for each in node, root:
        each.stop()
    root.folder = outdated
    root.start()
    cluster.root.leader()
    earlier = len(node.log())
    node.start()
    wait_for("the root has refused the group",
             lambda: re.search("cannot get the slot map|removed or", node.log()[earlier:]))
    expect("the group stays open", node.command("GET", key) == b"kept")
    root.stop()
    root.folder = newest
    cluster.settle()
    expect("the root reaches it again", root.retry("GET", key) == b"kept")


def case_data_without_a_map_is_refused(stage):
    cluster = stage.sharded_cluster(sizes=(), flags=["--cluster-cross-slot", "refuse"])
    root, other = (cluster.new_group().new_node() for _ in range(2))
    both = ["--cluster-initial-group", "a", "a1=" + root.peer_address,
            "b", "b1=" + other.peer_address]

    def expect_refusal(node):
        node.flags = both
        node.launch()
        expect("%s does not start, and names the import" % node,
               node.wait_for_exit() == 1 and "cluster import" in node.output())
    for node in (root, other):
        node.tool("init")
        expect_refusal(node)
        node.flags = []
        node.start().retry("SET", "key", node.name)
        node.stop()
    expect_refusal(other)

    # A group that has run alone can grow, and a new name needs no permission to be founded.
    lose_volume(other)
    for node in (root, other):
        node.flags = both + ["--cluster-may-found", "no"]
        node.cluster.nodes.append(node)
    cluster.settle()
    expect("the data is kept", other.retry("GET", "key") == b"a1")
    lose_volume(other)
    other.launch()
    wait_for_status(other, "has existed before, and cluster-may-found is no")


def case_an_ignored_configuration_is_reported(stage):
    cluster = stage.sharded_cluster()
    root, node = cluster.nodes
    root.retry("ACL", "SETUSER", "app", "on", ">secret")
    node.stop()
    node.flags = ["--maxmemory-policy", "allkeys-lfu"]
    wait_for_status(node.start(), "not in force for maxmemory-policy")
    expect("INFO reports it", node.info()["cluster_config_ignored"] == 1)
    prints(node, "The user 'app' is deleted", "apply", "--dry-run")
    expect("a dry run changes nothing", b"app" in root.retry("ACL", "USERS"))
    prints(node, "to 'allkeys-lfu'", "apply")
    wait_for("the report ends", lambda: node.info().get("cluster_config_ignored") == 0)
