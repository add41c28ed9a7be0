"""Each group keeps the slot map with its data, and shows only the keys of its own slots."""

import collections
import glob
import os
import subprocess

from harness.checks import expect
from harness.groups import key_in, map_of, slot_of
from harness.nodes import is_error, wait_for
from harness.resp import encode, parse
from harness.server_process import ServerProcess
from restore_cases import checker_of

MOVING = "{%s}" % key_in(0, 63)  # The group a owns these two tags at first.
STAYING = "{%s}" % key_in(64, 127)
FLAGS = ["--cluster-redirect", "moved", "--notify-keyspace-events", "Eg",
         "--max-staleness-ms", "0"]


def log_of(node):
    """The bytes of the node's raft log."""
    data = b""
    for path in glob.glob(os.path.join(node.folder, "*", "raft", "*")):
        with open(path, "rb") as segment:
            data += segment.read()
    return data


def stale_client(node, protocol=2):
    client = node.connect(protocol)
    client.must("CLUSTER", "CONSISTENCY", "stale")
    return client


def expect_only_staying_key(node):
    with stale_client(node) as client:
        wait_for("%s counts one key" % node, lambda: client.command("DBSIZE") == 1)
        names = [STAYING.encode()]
        expect("%s lists one key" % node,
               client.must("KEYS", "*") == names == client.must("SCAN", 0, "COUNT", 100)[1]
               == [client.must("RANDOMKEY")])
        expect("%s has no other database" % node, b"db1" not in client.must("INFO", "keyspace"))


def case_clients_of_a_source_learn_that_its_slots_have_left(stage):
    cluster = stage.sharded_cluster(sizes=(2, 1),
                                    flags=FLAGS + ["--cluster-election-timeout-ms", "5000"])
    leader, follower = cluster.root.leader(), cluster.root.followers()[0]
    for key in (MOVING, STAYING):
        leader.retry("SET", key, "v")
    with leader.connect() as client:
        client.must("SELECT", 1)
        client.must("SADD", MOVING + "large", *("%0100d" % number for number in range(3000)))
    watcher, blocked, events = (stage.enter(leader.connect()) for _ in range(3))
    watcher.must("WATCH", MOVING + "absent")
    events.must("PSUBSCRIBE", "__keyevent@*")
    blocked.send(encode("BLPOP", MOVING + "list", 0))
    wait_for("the client blocks", lambda: leader.server_info("clients")["blocked_clients"] == 1)
    trackers = [stage.enter(stale_client(node, protocol=3)) for node in (leader, follower)]
    for tracker in trackers:
        wait_for("the key arrives", lambda: tracker.command("GET", MOVING) == b"v")
        tracker.must("CLIENT", "TRACKING", "ON")
        tracker.must("GET", MOVING)

    cluster.tool("move", "0-63", "b", "--wait")
    for tracker in trackers:
        expect("the tracked key is invalidated", MOVING.encode() in tracker.read_reply())
    expect("the blocked client is redirected", is_error(parse(blocked.read_reply()), "MOVED"))
    for node in (leader, follower):
        expect_only_staying_key(node)
    wait_for("the follower gets the deletions",
             lambda: encode("UNLINK", MOVING + "large") in log_of(follower))
    leader.retry("PEXPIRE", STAYING, 10**9)
    expect("the deletions cause no events", b":expire" in events.read_reply())

    # The watched key never changes here, but it could have changed in the other group.
    cluster.tool("move", "0-63", "a", "--wait")
    watcher.must("MULTI")
    expect("the watch is broken", watcher.command("EXEC") is None)


def case_the_map_survives_restarts_transfers_backups_and_recovery(stage):
    cluster = stage.sharded_cluster(flags=FLAGS + ["--cluster-leader-wait-ms", "300"])
    root, node = cluster.root, cluster.root.nodes[0]
    for key in (MOVING, STAYING):
        node.retry("SET", key, "v")
    node.save()
    cluster.tool("move", "0-63", "b", "--wait")
    owners = cluster.map().owners
    node.kill()
    for option, name in (("--export-rdb", "export.rdb"), ("--export", "export.aof")):
        path = os.path.join(stage.folder, name)
        subprocess.run([checker_of(node), option, path, node.folder], capture_output=True,
                       check=True)
        with open(path, "rb") as export:
            data = export.read()
        expect("%s has the key but no map" % name,
               STAYING.encode() in data and b"holdfast-map" not in data)
        expect("%s has no foreign key" % name, MOVING.encode() not in data)
    subprocess.run([checker_of(node), node.folder], capture_output=True, check=True)
    own, rdb = (os.path.join(stage.folder, name) for name in ("own.aof", "export.rdb"))
    subprocess.run([checker_of(node), "--export", own, rdb],
                   capture_output=True, check=True)

    node.start()
    expect_only_staying_key(node)
    backup = os.path.join(stage.folder, "backup")
    node.retry("BACKUP", "TO", backup, "GROUP")
    joined = root.join()
    expect_only_staying_key(joined)
    expect("a new node gets the map", map_of(joined).owners == owners)
    standalone = ServerProcess(stage.binary, ["--import", backup])
    stage.defer(standalone.stop)
    with standalone.connect() as client:
        expect("a standalone store has the group's keys",
               client.must("KEYS", "*") == [STAYING.encode()])
    expect("its log says so", "group 'a' of a sharded cluster" in standalone.output())

    root.discard(joined)
    node.kill()
    node.tool("recover", "--force-single")
    node.start()
    root.leader()
    recovered = wait_for("a recovered node has a map", lambda: map_of(node))
    expect("it is the last map", recovered.owners == owners)
    expect("it serves nothing", is_error(node.command("GET", STAYING)))


def case_randomkey_favours_no_key_of_a_group(stage):
    cluster = stage.sharded_cluster(sizes=(1, 1), flags=FLAGS)
    owned = [name for name in (b"key%d" % number for number in range(100)) if slot_of(name) < 8192]
    leader = cluster.root.leader()
    for name in owned:
        leader.retry("SET", name, "v")
    draws = 20 * len(owned)
    with stale_client(leader) as client:
        counts = collections.Counter(client.must("RANDOMKEY") for _ in range(draws))
    expect("nearly all keys of the group appear, and no other: %s" % counts,
           counts.keys() <= set(owned) and len(counts) > 0.9 * len(owned))
    expect("no key gets the share of the other group's slots: %s" % counts,
           max(counts.values()) < draws / 5)
