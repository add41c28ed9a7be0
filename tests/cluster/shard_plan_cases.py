"""Plans that do not fit or are cancelled, and what a move keeps besides the values."""

import concurrent.futures
import os
import random

from bootstrap_cases import wait_for_status
from harness.checks import expect
from harness.groups import key_in, map_of
from harness.nodes import wait_for
from shard_operation_cases import prints, refuses
from shard_waiting_cases import set_rate

MOVING = "{%s}" % key_in(0, 63)


def case_a_plan_must_fit(stage):
    cluster = stage.sharded_cluster(flags=["--maxmemory", "16mb", "--eviction-action", "drop",
                                           "--maxmemory-policy", "noeviction"])
    root = cluster.root.leader()
    for number in range(300):
        root.retry("SET", "key%d" % number, os.urandom(60_000))
    wait_for("a dry run warns",
             lambda: "would be refused" in root.tool("drain", "b", "--dry-run").stdout)
    prints(root, "The group 'a' receives about", "drain", "b", "--dry-run")
    refuses(root, "does not fit", "drain", "b")
    refuses(root, "does not fit", "rebalance", "--weight", "a=1000")
    expect("nothing is planned", cluster.map().wanted.count("b") == 128)
    root.tool("drain", "b", "--force")
    wait_for("some slots move", lambda: cluster.map().owners.count("b") < 128)
    wait_for_status(root, "has room for only")
    for number in range(10):
        root.retry("SET", MOVING + str(number), os.urandom(60_000))


def case_a_cancelled_plan_fails_its_wait(stage):
    cluster = stage.sharded_cluster()
    root, other = cluster.nodes
    other.kill()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(refuses, root, "have not moved as planned", "drain", "b", "--wait")
        wait_for("the plan is stored", lambda: "b" not in cluster.map().wanted)
        said = root.tool("cancel").stdout
        expect("the weight is named: " + said, "'b' keeps the weight 0" in said)
        waiting.result()


def in_database(node, database, *command):
    with node.connect() as client:
        client.must("SELECT", database)
        return client.must(*command)


def case_flushdb_keeps_a_move(stage):
    cluster = stage.sharded_cluster(flags=["--cluster-redirect", "moved",
                                           "--cluster-leader-wait-ms", "30000"])
    source, target = cluster.nodes
    own = cluster.key_of("b")
    source.retry("SET", MOVING + "early", "v")
    in_database(source, 1, "SET", MOVING + "large", os.urandom(1 << 20))
    in_database(source, 2, "MSET", *(MOVING + str(number // 2) for number in range(600)))
    set_rate(cluster, 1000)
    cluster.tool("move", "0-63", "b")
    wait_for_status(source, "is copying: 1 of")
    first = map_of(source).moves
    target.must("FLUSHDB")
    expect("a flush of copied keys ends the move", map_of(target).moves != first)

    wait_for_status(source, "is copying: 1 of")
    moves = map_of(source).moves
    for node in (source, target):
        in_database(node, 2, "FLUSHDB")
        in_database(node, 3, "FLUSHDB", "ASYNC")
    in_database(source, 2, "SET", MOVING + "later", "v")
    in_database(target, 2, "SET", own, "v")
    expect("other flushes keep it", map_of(source).moves == map_of(target).moves == moves)
    set_rate(cluster, 0)
    cluster.tool("move", "0-63", "b", "--wait")
    expect("the target has applied them", "cannot apply" not in source.log())
    target.kill()
    cluster.settle()
    for database, keys in enumerate(([MOVING + "early"], [MOVING + "large"],
                                     [own, MOVING + "later"])):
        expect("database %d has only %s" % (database, keys),
               sorted(in_database(target, database, "KEYS", "*")) == [*map(str.encode, keys)])


def case_idle_times_and_sorted_sets_move(stage):
    cluster = stage.sharded_cluster(flags=["--maxmemory-policy", "allkeys-lru"])
    source, target = cluster.nodes
    source.retry("SADD", MOVING + "used", *range(200))
    source.retry("RESTORE", MOVING + "idle", 0, source.retry("DUMP", MOVING + "used"),
                 "REPLACE", "IDLETIME", 5000)
    cluster.tool("move", "0-63", "b", "--wait")
    used, idle = (target.retry("OBJECT", "IDLETIME", MOVING + name) for name in ("used", "idle"))
    expect("the idle times are kept: %d and %d" % (used, idle), used < 1000 and 4990 < idle < 6000)

    # Each set fills more than one window of a source with this limit.
    rng = random.Random(1)
    members = [rng.randbytes(400) for _ in range(5000)]
    keys = [MOVING + "expiring", MOVING + "lasting"]
    for key in keys:
        target.retry("ZADD", key, *(word for pair in enumerate(members) for word in pair))
    target.retry("PEXPIREAT", keys[0], 1 << 42)
    target.retry("CONFIG", "SET", "maxmemory", "4mb")
    cluster.tool("move", "0-63", "a", "--wait")
    for key, expiry in zip(keys, (1 << 42, -1)):
        expect("%s is whole" % key, source.retry("ZRANGE", key, 0, -1) == members
               and source.retry("PEXPIRETIME", key) == expiry)
