#!/usr/bin/env python3
"""Upgrades a cluster, and a primary with replicas, one server at a time while clients write.

    rolling_upgrade.py --old-server PATH [--server PATH]

The servers begin as the older program, with data of several times `maxmemory`. Each case checks
that no acknowledged write is lost or doubled, and that all servers end with the same data.

The upgraded cluster is raised to level 2. An old node that needs a snapshot loads it. If its
version is 0.3.0 to 0.5.0, the leader asks for its upgrade instead. This script is run by hand.

This command runs a longer campaign:

  rolling_upgrade.py --old-server PATH --times 10 --writes 2000
"""

import json
import os
import random
import re
import signal
import subprocess
import sys
import time

from harness.cases import ONLY, cases_in, option, run_campaign, run_cases
from harness.checks import PATIENCE_S, expect
from harness.groups import ShardedCluster, key_in
from harness.json_doubles import draw_doubles, expect_doubles, write_doubles
from harness.nodes import Cluster, run_tool, wait_for
from harness.replication import run
from harness.sentinel_group import Group
from harness.workload import DONE, REFUSED, UNKNOWN, Load, expect_filled, fill
from settings_cases import expect_login, expect_parameter, upgrade as raise_level
from shard_admission_cases import refuses_unnamed_senders
from shard_waiting_cases import set_rate

VALUE_BYTES = 16 << 10
OLDEST_VERSION = (0, 3)  # It supports only level 1.
# These versions log this text when they refuse a snapshot that has strings of VALUE_BYTES. Only
# a JSON document makes version 0.5.0 refuse it.
SNAPSHOT_REFUSALS = {(0, 3): "format version 3", (0, 4): "feature 'separate-strings'",
                     (0, 5): "feature 'json-hash-keys'"}


class Upgrade:
    """The options, the data and the clients of one case."""

    def __init__(self, options, folder):
        self.options, self.folder = options, folder
        self.old, self.new = os.path.abspath(options.old_server), options.server
        self.is_from_oldest = version_of(self.old) == OLDEST_VERSION
        self.snapshot_refusal = SNAPSHOT_REFUSALS.get(version_of(self.old))
        self.maxmemory = "%dmb" % options.maxmemory_mb
        self.addresses = []  # The clients connect to these.
        self.load = Load(self.addresses, rate=options.rate)
        self.filled = 0

    def fill(self, server):
        self.filled = fill(server, self.options.maxmemory_mb * self.options.times, VALUE_BYTES)

    def advance(self):
        self.load.advance(self.options.writes)

    def verify(self, servers):
        for server in servers:
            expect("%s runs the new program" % server,
                   os.path.samefile("/proc/%d/exe" % server.pid, self.new))
            self.load.appends.verify(server)
            expect_filled(server, self.filled, VALUE_BYTES)


def version_of(binary):
    """Returns (major, minor), or None if the program does not print a version of Holdfast."""
    printed = subprocess.run([binary, "--version"], capture_output=True, text=True, check=False,
                             timeout=PATIENCE_S).stdout
    match = re.match(r"Holdfast (\d+)\.(\d+)", printed)
    return match and (int(match[1]), int(match[2]))


def use_level_2(upgrade, cluster):
    raise_level(cluster)
    upgrade.advance()
    cluster.nodes[0].retry("ACL", "SETUSER", "shared", "on", ">secret")
    cluster.leader().kill()
    upgrade.advance()
    cluster.settle()
    expect_login(cluster.nodes, "shared", "secret", works=True)


def upgrade_cluster(upgrade, leader_first):
    """While the versions are mixed, every node takes a snapshot, leads and is killed as leader.
    Then the cluster is raised to level 2."""
    flags = ["--maxmemory", upgrade.maxmemory]
    with Cluster(upgrade.old, upgrade.folder, flags=flags, names=3) as cluster:
        upgrade.fill(cluster.leader())
        upgrade.addresses[:] = cluster.nodes
        with upgrade.load:
            for node in list(cluster.nodes):
                cluster.transfer(node if leader_first else cluster.others(node)[0])
                if upgrade.is_from_oldest:
                    refused = run_tool(upgrade.new, "upgrade", *node.arguments(), check=False)
                    expect("an old member prevents level 2: " + refused.stdout,
                           refused.returncode and "only level 1" in refused.stdout)
                upgrade.advance()
                node.stop()
                upgrade.advance()
                node.binary = upgrade.new
                cluster.settle()
                for leader in cluster.nodes if node is not cluster.nodes[-1] else ():
                    leader.save()
                    cluster.transfer(leader)
                    upgrade.advance()
                    leader.kill()
                    upgrade.advance()
                    cluster.settle()
            upgrade.advance()
            use_level_2(upgrade, cluster)
        cluster.expect_equal_digests()
        upgrade.verify(cluster.nodes)


def case_cluster_as_followers(upgrade):
    upgrade_cluster(upgrade, leader_first=False)


def case_cluster_as_leaders(upgrade):
    upgrade_cluster(upgrade, leader_first=True)


def expect_policy(upgrade, nodes, policy):
    substitutes = {"allkeys-adaptive": "allkeys-s3fifo", "volatile-adaptive": "volatile-lru"}
    for node in nodes:
        wanted = substitutes[policy] if node.binary == upgrade.old else policy
        wait_for("%s has %s" % (node, wanted),
                 lambda: node.retry("CONFIG", "GET", "maxmemory-policy")[1].decode() == wanted)


def join_old_node(upgrade, cluster):
    node = cluster.new_node()
    node.binary = upgrade.old
    return cluster.join(node)


def old_nodes_get_substitute_policies(upgrade):
    with Cluster(upgrade.new, upgrade.folder, size=1, names=3, level=1) as cluster:
        new, old = cluster.nodes[0], join_old_node(upgrade, cluster)
        raise_level(cluster)
        new.save()
        join_old_node(upgrade, cluster)
        expect_policy(upgrade, cluster.nodes, "allkeys-adaptive")
        cluster.transfer(new)
        new.retry("CONFIG", "SET", "maxmemory-policy", "volatile-adaptive")
        expect_policy(upgrade, cluster.nodes, "volatile-adaptive")
        cluster.transfer(old)
        new.tool("apply")
        expect_parameter(cluster.nodes, "maxmemory-policy", "allkeys-s3fifo")
        cluster.transfer(new)
        new.tool("apply")
        expect_policy(upgrade, cluster.nodes, "allkeys-adaptive")
        old.save()
        old.stop()
        old.binary = upgrade.new
        cluster.settle()
        cluster.transfer(new)
        wait_for("the substitute in the upgraded node's snapshot is reported",
                 lambda: b"another policy and back" in new.retry("CLUSTER", "STATUS"))
        for policy in ("allkeys-s3fifo", "allkeys-adaptive"):
            new.retry("CONFIG", "SET", "maxmemory-policy", policy)
        expect_policy(upgrade, cluster.nodes, "allkeys-adaptive")
        wait_for("the warning ends", lambda: new.info().get("cluster_differing_settings") == 0)


def old_groups_get_substitute_policies(upgrade):
    with ShardedCluster(upgrade.old, upgrade.folder) as cluster:
        root = cluster.root.nodes[0]
        root.stop()
        root.binary = upgrade.new
        cluster.settle()
        expect_parameter(cluster.nodes, "maxmemory-policy", "allkeys-s3fifo")
        for policy in ("volatile-adaptive", "allkeys-adaptive"):
            root.retry("CONFIG", "SET", "maxmemory-policy", policy)
            expect_policy(upgrade, cluster.nodes, policy)
        cluster.add_group()
        expect_policy(upgrade, cluster.nodes, "allkeys-adaptive")


def upgrade_sharded_cluster(upgrade, names):
    """Each node is upgraded during a move, which then ends with that node as a leader."""
    flags = ["--maxmemory", upgrade.maxmemory, "--maxmemory-policy", "allkeys-lru"]
    with ShardedCluster(upgrade.old, upgrade.folder, sizes=(3, 3), flags=flags) as cluster:
        values = {key_in(0, 4095, "kept%d-" % number): os.urandom(VALUE_BYTES)
                  for number in range(100)}
        for key, value in values.items():
            cluster.nodes[0].retry("SET", key, value)
        upgrade.addresses[:] = cluster.nodes
        with upgrade.load:
            for node in [node for name in names for node in cluster.groups[name].nodes]:
                target = "b" if cluster.map().owners[0] == "a" else "a"
                set_rate(cluster, 1000)
                cluster.tool("move", "0-4095", target)
                wait_for("the move begins", lambda: cluster.map().moves)
                node.stop()
                upgrade.advance()
                node.binary = upgrade.new
                cluster.settle()
                node.cluster.transfer(node)
                set_rate(cluster, 0)
                cluster.tool("move", "0-4095", target, "--wait")
                for origin in cluster.nodes:
                    for name in names:
                        origin.retry("SET", cluster.key_of(name), "forwarded")
                cluster.root.leader().retry("ACL", "SETUSER", node.name, "on", ">secret")
                expect_login(cluster.nodes, node.name, "secret", works=True)
        for group in cluster.groups.values():
            group.expect_equal_digests()
            wait_for("old senders are now refused", lambda: refuses_unnamed_senders(group.leader()))
        upgrade.verify(cluster.nodes)
        for key, value in values.items():
            expect("%s is intact" % key, cluster.nodes[0].retry("GET", key) == value)


def sharded_cluster_root_first(upgrade):
    upgrade_sharded_cluster(upgrade, "ab")


def sharded_cluster_root_last(upgrade):
    upgrade_sharded_cluster(upgrade, "ba")


def expect_snapshot_refused(old, leader, began, refusal):
    wait_for("the old node tries again", lambda: old.log().count(refusal) > 1)
    tries = old.log().count(refusal)
    expect("it pauses between its %d tries" % tries, tries <= time.monotonic() - began)
    expect("the leader's log asks once", leader.log().count("until you upgrade it") == 1)


def case_cluster_with_an_old_node_that_falls_behind(upgrade):
    """A version that cannot read the snapshot must be upgraded before it can catch up."""
    flags = ["--maxmemory", upgrade.maxmemory, "--cluster-log-retention", "1mb"]
    with Cluster(upgrade.old, upgrade.folder, flags=flags, names=3) as cluster:
        old = cluster.nodes[-1]
        for node in cluster.others(old):
            node.stop()
            node.binary = upgrade.new
            cluster.settle()
        leader = cluster.nodes[0]
        cluster.transfer(leader)

        def asks_for_upgrade():
            return b"upgrade this node" in leader.retry("CLUSTER", "STATUS")
        leader.retry("SET", "followed", 1)
        if version_of(upgrade.old) == (0, 5):
            raise_level(cluster)
            leader.retry("JSON.SET", "wide", "$", json.dumps(dict.fromkeys(range(2000), 1)))
        leader.save()
        cluster.expect_equal_digests()
        expect("a node that follows the log needs no upgrade", not asks_for_upgrade())
        old.stop()
        upgrade.addresses[:] = cluster.others(old)
        with upgrade.load:
            first_index = leader.info()["raft_last_index"]

            def has_cut_log():
                upgrade.fill(leader)
                leader.save()
                return leader.info()["raft_first_index"] > first_index
            wait_for("the leader has cut its log", has_cut_log)
            old.start()
            if upgrade.snapshot_refusal:
                began = time.monotonic()
                wait_for("the status asks for an upgrade", asks_for_upgrade)
                expect_snapshot_refused(old, leader, began, upgrade.snapshot_refusal)
            else:
                last_index = leader.info()["raft_last_index"]
                wait_for("the old node catches up",
                         lambda: old.info().get("raft_applied_index", 0) >= last_index)
                expect("a node that loads the snapshot needs no upgrade", not asks_for_upgrade())
            upgrade.advance()
            old.stop()
            old.binary = upgrade.new
            cluster.settle()
            upgrade.advance()
        cluster.expect_equal_digests()
        wait_for("the status no longer asks for an upgrade", lambda: not asks_for_upgrade())
        upgrade.verify(cluster.nodes)


def upgrade_replicas(upgrade, group):
    for replica in group.replicas():
        replica.shut_down()
        upgrade.advance()
        replica.binary = upgrade.new
        replica.start()
        group.settle()
        upgrade.advance()


def restart_primary(upgrade, group):
    group.primary.shut_down()
    group.primary.binary = upgrade.new
    group.primary.start()
    group.settle()
    upgrade.advance()


def replace_primary(upgrade, group):
    """These are the steps of docs/upgrading.md for a primary that does not wait for replicas."""
    old = group.primary
    run(old, "CLIENT", "PAUSE", 1000 * PATIENCE_S, "WRITE")
    wait_for("both replicas have all writes", lambda: run(old, "WAIT", 2, 1000) == 2)
    old.shut_down()
    upgrade.addresses[:] = [group.force_failover()]
    upgrade.advance()
    old.binary = upgrade.new
    group.rejoin(old)
    upgrade.advance()


def upgrade_group(upgrade, *steps):
    lines = ["maxmemory " + upgrade.maxmemory, "enable-debug-command yes"]
    with Group(upgrade.folder, [upgrade.old] * 3, lines=lines) as group:
        upgrade.fill(group.primary)
        group.catch_up()
        upgrade.addresses[:] = [group.primary]
        with upgrade.load:
            upgrade.advance()
            for step in steps:
                step(upgrade, group)
        group.catch_up()
        expect("the digests are equal",
               len({server.retry("DEBUG", "DIGEST") for server in group.servers}) == 1)
        upgrade.verify(group.servers)


def case_replicas_then_failover(upgrade):
    upgrade_group(upgrade, upgrade_replicas, replace_primary)


def case_replicas_then_primary(upgrade):
    upgrade_group(upgrade, upgrade_replicas, restart_primary)


def case_primary_then_replicas(upgrade):
    upgrade_group(upgrade, restart_primary, upgrade_replicas)


def both_versions_hold_the_same_doubles(upgrade):
    """Version 0.4.0 rounds the text of some doubles wrongly. Each version leads in turn."""
    rng = random.Random(1)
    doubles = [value for value in draw_doubles(rng, 500) if abs(value) < 1e308]
    with Cluster(upgrade.old, upgrade.folder) as cluster:
        raise_level(cluster)
        new, old = cluster.nodes[:2]
        write_doubles(cluster.leader(), "before", doubles, rng)
        new.kill()
        new.binary = upgrade.new
        cluster.settle()
        for key, leader, other in (("old", old, new), ("new", new, old)):
            cluster.transfer(leader)
            write_doubles(leader, key, doubles, rng)
            text, payload = leader.retry("JSON.GET", key), leader.retry("DUMP", key)
            cluster.transfer(other)
            other.retry("RESTORE", key + " copy", 0, payload, "REPLACE")
            expect("the other version has the doubles of the %s one" % key,
                   other.retry("JSON.MGET", key, key + " copy", ".") == [text, text])
            cluster.expect_equal_digests()
        expect_doubles("on an old leader", old.retry("JSON.GET", "new"), doubles)


def run_upgrades(options):
    old = os.path.abspath(options.old_server)
    if not os.access(old, os.X_OK) or (version_of(old) or ()) < OLDEST_VERSION:
        options.usage_error("%s is not a holdfast-server of version 0.3.0 or later" % old)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The servers are stopped.
    rows = []

    def run_case(case, folder):
        upgrade, verdict = Upgrade(options, folder), "failed"
        try:
            case(upgrade)
            verdict = "nothing is lost"
        finally:
            counts = upgrade.load.appends.counts
            rows.append("| %s | %d | %d | %d | %s |" % (case.__name__.removeprefix("case_"),
                        counts[DONE], counts[REFUSED], counts[UNKNOWN], verdict))
    cases = cases_in(globals())
    if version_of(options.old_server) == (0, 4):  # It shares settings, but lacks some policies.
        cases += [old_nodes_get_substitute_policies, old_groups_get_substitute_policies]
        cases += [both_versions_hold_the_same_doubles]
    if version_of(old) > OLDEST_VERSION:
        cases += [sharded_cluster_root_first, sharded_cluster_root_last]
    problems = run_cases(cases, run_case, options.only)
    print("\n| Upgrade | Acknowledged writes | Refused | Outcome unknown | Result |",
          "|---|---|---|---|---|", *rows, sep="\n")
    return problems


OPTIONS = [
    ONLY,
    option("--old-server", required=True, help="the holdfast-server of version 0.3.0 or later"),
    option("--maxmemory-mb", type=int, default=8),
    option("--times", type=int, default=3, help="the data as a multiple of maxmemory"),
    option("--rate", type=int, default=400, help="commands a second"),
    option("--writes", type=int, default=100, help="acknowledged writes between two steps"),
]

if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run_upgrades, options=OPTIONS))
