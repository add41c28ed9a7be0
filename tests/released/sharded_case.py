"""Checks the directories or the backup of a sharded cluster, in which each group has one node.

The description has the fields of described_case.py, and `groups` is [{name, port, peer_port,
slots}]. A node has the name of its group, and serves that many slots once the stored move has
ended. If `dir` is "empty", the folders are the parts of a backup, and the groups are restored from
them. `verbs` lists the words of the `cluster` commands that the first start has to complete.
cluster_case.py explains the fixed ports.

A description with `import` has no `groups`. Its folder is a whole backup, which `cluster import`
restores into a new cluster with these options.
"""

import tempfile

from cluster_case import released_nodes, stop_nodes
from described_case import ITEM, check_contents, check_settings, expect_planted_key, start_twice
from harness.nodes import Cluster, wait_for


def serves_its_slots(node):
    info = node.server_info("cluster")
    served = info["cluster_slots_served"]
    return served == node.description["slots"] and info["cluster_moves_open"] == 0


def start_groups(nodes, files, restores):
    for node in nodes:
        if restores:
            node.tool("init", "--import", "%s/%s" % (files, node.name))
        node.launch()
    for node in nodes:
        node.wait_ready()
    if restores:
        for node in nodes:
            node.tool("replace-group", node.name)


def start_and_check(cluster, files, wanted, first_start):
    nodes = cluster.nodes
    start_groups(nodes, files, restores=first_start and wanted["dir"] == "empty")
    if first_start:
        for words in wanted.get("verbs", []):
            nodes[0].tool(*words)
    nodes[0].retry("CONFIG", "SET", "cluster-move-rate", 0)  # This removes the limit.
    wait_for("each group serves its slots", lambda: all(map(serves_its_slots, nodes)))
    for node in nodes:
        with node.connect() as client:
            check_settings(node, client, wanted)
    # Each start reads all keys through another group.
    node = nodes[-1 if first_start else 0]
    with node.connect() as client:
        check_contents(client, wanted)
        node.retry("SET", ITEM, 1)
        expect_planted_key(client, wanted, 0)
        node.retry("DEL", ITEM)
    stop_nodes(cluster)


def check(binary, files, wanted):
    with released_nodes(binary, files, wanted["groups"], wanted) as cluster:
        start_twice(lambda first_start: start_and_check(cluster, files, wanted, first_start))


def check_import(binary, files, wanted):
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder, \
            Cluster(binary, folder, size=1, flags=wanted["options"], names=1) as cluster:
        node = cluster.leader()
        node.retry("CONFIG", "SET", "cluster-cross-slot", "refuse")
        node.tool("import", files, *wanted["import"])
        node.tool("import", "--finish")
        with node.connect() as client:
            client.must("AUTH", *wanted["admin"])
            check_settings(node, client, wanted)
            check_contents(client, wanted)
            client.must("SELECT", 0)
            client.must("SET", ITEM, 1)
            expect_planted_key(client, wanted, 0)
