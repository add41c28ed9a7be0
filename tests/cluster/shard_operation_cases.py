"""What an operator does with a sharded cluster, by the steps of docs/sharding.md."""

import concurrent.futures
import os
import re

from bootstrap_cases import lose_volume, wait_for_status
from harness.checks import expect
from harness.groups import key_in, map_of
from harness.nodes import STEADY, is_error, wait_for
from operation_cases import free_port_range, run_serve_cluster

KEYS = ["key%d" % number for number in range(40)]


def refuses(node, text, verb, *operands):
    run = node.tool(verb, *operands, check=False)
    expect("%s %s fails and names '%s': %s" % (verb, operands, text, run.stdout),
           run.returncode == 1 and text in run.stdout)


def prints(node, text, verb, *operands):
    output = node.tool(verb, *operands).stdout
    expect("%s %s names '%s': %s" % (verb, operands, text, output), text in output)


def write_keys(cluster):
    for key in KEYS:
        cluster.root.nodes[0].retry("SET", key, "value of " + key)


def expect_keys(cluster, lost=()):
    """Each key is read from its owner. Those of the groups in `lost` must be gone."""
    cluster.settle()
    for key in KEYS:
        owner = cluster.owner_of(key)
        value = owner.leader().retry("GET", key)
        expect("%s is %r in the group %s" % (key, value, owner.name),
               value == (None if owner.name in lost else b"value of " + key.encode()))


def expect_one_hash_key(cluster):
    keys = set()
    for node in cluster.nodes:
        path = os.path.join(node.folder, "appendonlydir", "appendonly.aof.manifest")
        with open(path, encoding="utf-8") as manifest:
            keys.update(re.findall(r"key=(\w+)", manifest.readline()))
    expect("all groups have the same hash key: %s" % keys, len(keys) == 1)


def expect_advice_from_add_group(root, newcomer):
    contact = root.leader()
    refuses(contact, "not sharded", "rebalance")
    refuses(newcomer, "cluster upgrade", "add-group", "b", contact.peer_address)
    wait_for("the level rises", lambda: contact.tool("upgrade", check=False).returncode == 0)
    refuses(newcomer, "cluster-cross-slot refuse", "add-group", "b", contact.peer_address)
    contact.retry("CONFIG", "SET", "cluster-cross-slot", "refuse")
    refuses(newcomer, "choose another", "add-group", "main", contact.peer_address)
    refuses(newcomer, "no group b", "add-group", "b", contact.peer_address, "--replacement")
    newcomer.flags = ["--databases", "3"]
    refuses(newcomer, "databases is", "add-group", "b", contact.peer_address)
    newcomer.flags = []
    expect("a failed add-group changes nothing",
           not os.listdir(newcomer.folder) and map_of(contact) is None)


def expect_wrong_commands_fail(cluster, node):
    before = cluster.map()
    for text, *command in (("0-63", "move", "0-10", "b"),
                           ("between 0 and 16383", "move", "64-99999", "b"),
                           ("not the name of a group", "drain", "a b"),
                           ("NAME=N", "rebalance", "--weight", "b=-1"),
                           ("nobody", "rebalance", "--weight", "nobody=2"),
                           ("nobody", "move", "0-63", "nobody"),
                           ("nobody", "replace-group", "nobody"),
                           ("main", "remove-group", "main"),
                           ("absolute path", "backup", "relative")):
        refuses(node, text, *command)
    refuses(cluster.groups["b"].new_node(), "already has the group b", "add-group", "b",
            node.peer_address)
    prints(node, "dry run", "rebalance", "--dry-run", "--wait")
    after = cluster.map()
    expect("the placement is unchanged", after.wanted == after.owners == before.owners)


def rebalance_across_a_failover(cluster, target):
    """The paused target keeps the command waiting until the root has another leader."""
    follower, = cluster.root.followers()
    target.pause()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(cluster.root.leader().tool, "rebalance", "--weight", "b=3", "--wait")
        try:
            wait_for("the root stores the placement",
                     lambda: waiting.done() or "b" in cluster.map().wanted)
            cluster.root.transfer(follower)
            expect("the command still waits", not waiting.done())
        finally:
            target.resume()
        waiting.result()
    expect("b has three quarters of the slots", cluster.map().owners.count("b") == 192)


def case_operator_grows_and_drains(stage):
    cluster = stage.sharded_cluster(sizes=(), flags=STEADY)
    root = cluster.new_group(name="main")
    root.level = 1
    root.form([root.new_node() for _ in range(2)])
    write_keys(cluster)
    second = cluster.new_group()
    node = second.new_node()
    expect_advice_from_add_group(root, node)
    prints(node, "rebalance", "add-group", "b", root.followers()[0].peer_address)
    second.nodes.append(node.start())
    cluster.settle()
    expect_wrong_commands_fail(cluster, node)
    rebalance_across_a_failover(cluster, node)
    expect_keys(cluster)
    expect_one_hash_key(cluster)
    prints(node, "belongs to the group b, and the root is main", "status")
    refuses(node, "drain", "remove-group", "b")

    node.flags = ["--notify-keyspace-events", "Kl"]
    node.tool("apply")
    shared = root.leader().retry("CONFIG", "GET", "notify-keyspace-events", "cluster-cross-slot")
    expect("apply reaches the root: %s" % shared, b"lK" in shared and b"refuse" in shared)

    node.tool("drain", "b", "--wait")
    node.tool("cancel")
    node.tool("remove-group", "b")
    second.discard(node)
    del cluster.groups["b"]
    expect("only the root is left", set(cluster.map().groups) == {"main"})
    expect_keys(cluster)


def restore(node, backup):
    lose_volume(node)
    name = node.cluster.name
    prints(node, "replace-group " + name, "init", "--import", os.path.join(backup, name))
    node.start()


def expect_closed(cluster, node):
    wait_for_status(node, "replace-group " + node.cluster.name)
    reply = node.command("GET", cluster.key_of(node.cluster.name))
    expect("the group serves nothing, but answers %r" % reply, is_error(reply))


def make_backup(stage, cluster):
    backup = os.path.join(stage.folder, "backup")
    contact = cluster.groups["b"].leader()
    refuses(contact, "incomplete", "backup", os.path.join(backup, "without a parent"))
    output = contact.tool("backup", backup).stdout
    for name, group in cluster.groups.items():
        expect("the output says where the part of %s is: %s" % (name, output),
               re.search("%s/%s .*:%d" % (re.escape(backup), name, group.leader().peer_port),
                         output))
    return backup


def case_operator_replaces_a_lost_group(stage):
    cluster = stage.sharded_cluster(flags=["--cluster-leader-wait-ms", "300"])
    first, second = cluster.nodes
    write_keys(cluster)
    expect_one_hash_key(cluster)
    backup = make_backup(stage, cluster)

    lose_volume(second)
    second.start()
    expect_closed(cluster, second)
    expect("the log names the way out", "replace-group b" in second.output())
    refuses(second, "--accept-loss", "replace-group", "b")
    restore(second, backup)
    expect_closed(cluster, second)
    first.tool("replace-group", "b")
    expect_keys(cluster)

    second.kill()
    prints(second, "replace-group b", "recover", "--force-single")
    second.start().tool("replace-group", "b")
    expect_keys(cluster)

    lose_volume(second)
    second.start().tool("replace-group", "b", "--accept-loss")
    expect_keys(cluster, lost={"b"})


def case_operator_restores_the_root_and_all_groups(stage):
    cluster = stage.sharded_cluster()
    first, second = cluster.nodes
    write_keys(cluster)
    backup = make_backup(stage, cluster)
    first.tool("move", "0-4095", "b", "--wait")
    cluster.settle()

    lose_volume(first)
    first.launch()
    wait_for_status(first, "b1 still belongs to another group")
    restore(first, backup)
    first.tool("replace-group", "a")
    expect_keys(cluster)
    expect("the root has learned of the move", cluster.map().owners[0] == "b")

    first.retry("FUNCTION", "LOAD", "REPLACE",
                "#!lua name=kept\nredis.register_function('seven', function() return 7 end)")
    wait_for("b has the function", lambda: second.command("FUNCTION", "LIST"))
    lose_volume(first)
    first.tool("add-group", "a", second.peer_address, "--replacement")
    refuses(first.start(), "--accept-loss", "replace-group", "a")
    first.tool("replace-group", "a", "--accept-loss")
    expect_keys(cluster, lost={"a"})
    expect("the new root has the functions", first.retry("FCALL", "seven", 0) == 7)

    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        restore(node, backup)
    for node in cluster.nodes:
        node.tool("replace-group", node.cluster.name)
    expect_keys(cluster)
    expect("the map is that of the backup", cluster.map().owners[0] == "a")

    for node in cluster.nodes:
        node.kill()
        node.take_new_ports()
        node.flags = ["--cluster-initial-group", ""]
    for node in cluster.nodes:
        restore(node, backup)
    first.tool("replace-group", "b", "--at", second.peer_address)
    first.tool("replace-group", "a")
    expect_keys(cluster)


def case_operator_lists_a_further_group(stage):
    cluster = stage.sharded_cluster(sizes=(1,), flags=["--cluster-cross-slot", "refuse"])
    first, = cluster.nodes
    second = cluster.new_group()
    second.nodes = [second.new_node() for _ in range(2)]
    refuses(second.nodes[0], "choose another", "add-group", "a", first.peer_address)
    second.flags += ["--cluster-initial-group", "a", "a1=" + first.peer_address,
                     "b", *("%s=%s" % (node, node.peer_address) for node in second.nodes)]
    cluster.settle()
    expect("the new group has no slots", set(cluster.map().owners) == {"a"})


def case_operator_serve_cluster_with_groups(stage):
    port = free_port_range(12)
    key = key_in(8192, 16383)

    def use_both_ports(ask):
        wait_for("a plain port forwards", lambda: ask(port + 6, "SET", key, "value"))
        expect("the first group redirects", ask(port, "GET", key) == b"")
        wait_for("the second group has the key",
                 lambda: b"value" in [ask(port + node, "GET", key) for node in (3, 4, 5)])
    run_serve_cluster(stage, port, use_both_ports, "--groups", "2", "--redirect", "moved")
    if stage.full:
        run_serve_cluster(stage, port, lambda ask: wait_for(
            "the second run forwards", lambda: ask(port, "GET", key) == b"value"),
            "--redirect", "forward")
