"""What commands see of sharding: one slot, refusals, the topology, and slots that move away."""

import concurrent.futures
import contextlib
import json
import os
import subprocess
import threading

from harness.checks import PATIENCE_S, expect
from harness.groups import key_in, map_of, slot_of
from harness.metrics_client import get
from harness.nodes import is_error, reserve_port, wait_for
from harness.resp import Client, encode, parse
from monitoring_cases import checked_metrics

CROSSSLOT = "CROSSSLOT Keys in request don't hash to the same slot"
# The leaders keep their places on a slow machine.
FLAGS = ("--cluster-redirect", "moved", "--cluster-election-timeout-ms", "10000",
         "--cluster-leader-wait-ms", "60000")
GET_ARGUMENT = "return redis.call('GET', ARGV[1])"
LIBRARY = "#!lua name=shelf\nredis.register_function('first', function(keys) return keys[1] end)"
CLUSTER_CLIENT = """
import sys, redis.cluster
client = redis.cluster.RedisCluster(host="127.0.0.1", port=int(sys.argv[1]))
keys = ["py%d" % number for number in range(40)]
before = client.dbsize(target_nodes=client.PRIMARIES)
client.mset_nonatomic({key: key for key in keys})
assert [client.get(key).decode() for key in keys] == keys
assert len({client.get_node_from_key(key).name for key in keys}) == 2
assert client.dbsize(target_nodes=client.PRIMARIES) == before + len(keys)
assert client.eval("return redis.call('GET', KEYS[1])", 1, "py7") == b"py7"
"""


def expect_error(client, text, *command):
    reply = client.command(*command)
    expect("%s gets %r, not %r" % (command, text, reply), is_error(reply) and text in reply)


def transact(client, *commands):
    """Returns the replies to the commands and to EXEC."""
    return [parse(raw) for raw in client.pipeline([("MULTI",), *commands, ("EXEC",)])][1:]


def block(node, client, *command):
    client.send(encode(*command))
    wait_for("the client blocks", lambda: node.server_info("clients")["blocked_clients"] == 1)


def share(cluster, name, value):
    cluster.root.leader().retry("CONFIG", "SET", name, value)
    for node in cluster.nodes:
        wait_for("%s has the setting" % node,
                 lambda: node.retry("CONFIG", "GET", name)[1] == value.encode())


def check_counting(node, client):
    client.must("RPUSH", "{a}list", "1")
    for what, run in (
            ("command 'mget'", lambda: client.must("MGET", "a", "b")),
            ("command 'sort'", lambda: client.must("SORT", "{a}list", "BY", "weight_*")),
            ("script '", lambda: client.must("EVAL", GET_ARGUMENT, 1, "a", "b")),
            ("command 'exec'", lambda: (client.must("WATCH", "a"),
                                        transact(client, ("GET", "b"))))):
        before = node.info()["cross_slot_commands"]
        run()
        expect("the %s is counted" % what, node.info()["cross_slot_commands"] > before)
        wait_for("the log names the " + what, lambda: "The " + what in node.log())
    before = node.info()["cross_slot_commands"]
    use_one_slot(client)
    expect("one slot is not counted", node.info()["cross_slot_commands"] == before)


def use_one_slot(client):
    client.must("MSET", "a", "1", "{a}weight_1", "2")
    expect("a pattern with the tag",
           client.must("SORT", "{a}list", "BY", "{a}weight_*", "GET", "{a}weight_*", "GET", "#")
           == [b"2", b"1"])
    expect("an undeclared key of the slot",
           client.must("EVAL", GET_ARGUMENT, 1, "a", "{a}weight_1") == b"2")
    client.must("WATCH", "{a}watched")
    expect("a transaction of one slot", transact(client, ("GET", "a"))[-1] == [b"1"])


def case_cross_slot_rehearsal(stage):
    node = stage.own_cluster(size=1).leader()
    node.retry("DBSIZE")
    client, waiter, patient = (stage.enter(node.connect()) for _ in range(3))
    check_counting(node, client)

    block(node, waiter, "BLPOP", "x", "y", 0)
    patient.send(encode("BLPOP", "{x}1", "{x}2", 0))
    client.must("CONFIG", "SET", "cluster-cross-slot", "refuse")
    expect("a blocked command that spans slots ends", parse(waiter.read_reply()) == CROSSSLOT)
    client.must("RPUSH", "{x}2", "item")
    expect("another one goes on", parse(patient.read_reply()) == [b"{x}2", b"item"])

    use_one_slot(client)
    for command in (("MSET", "a", "9", "b", "9"), ("WATCH", "a", "b"), ("SSUBSCRIBE", "a", "b"),
                    ("EVAL", "return 1", 2, "a", "b"), ("SORT", "{a}list", "STORE", "b")):
        expect_error(client, CROSSSLOT, *command)
    replies = transact(client, ("MGET", "a", "b"))
    expect("it is refused when it is queued", replies[0] == CROSSSLOT
           and is_error(replies[1], "EXECABORT"))
    expect("EXEC is refused", transact(client, ("SET", "a", "9"), ("SET", "b", "9"))
           == ["QUEUED", "QUEUED", CROSSSLOT])
    client.must("WATCH", "b")
    expect_error(client, CROSSSLOT, "WATCH", "a")
    expect("watches count", transact(client, ("SET", "a", "9"))[-1] == CROSSSLOT)
    expect("no refused command has run", transact(client, ("GET", "a"))[-1] == [b"1"])
    expect_error(client, "do not hash to the same slot", "EVAL", GET_ARGUMENT, 1, "a", "b")
    expect_error(client, "non local key", "EVAL", GET_ARGUMENT, 0, "a")
    for option, pattern in (("BY", "weight_*"), ("GET", "{b}*"), ("GET", "*{a}"), ("BY", "{}a*")):
        expect_error(client, option + " option of SORT denied", "SORT", "{a}list", option, pattern)
    client.must("CONFIG", "SET", "cluster-cross-slot", "allow")
    expect("one group may allow it again", client.must("MGET", "a", "b") == [b"1", None])


def check_routing(cluster):
    own, foreign = cluster.key_of("a"), cluster.key_of("b")
    moved = "MOVED %d 127.0.0.1:%d" % (slot_of(foreign), cluster.groups["b"].leader().port)
    for node in cluster.root.nodes:
        with node.connect() as client:
            client.must("READONLY")
            wait_for("%s reads its own key" % node, lambda: client.command("GET", own) is None)
            for command in (("GET", foreign), ("MGET", foreign), ("WATCH", foreign),
                            ("EVAL_RO", "return 1", 1, foreign), ("SPUBLISH", foreign, "hello")):
                wait_for("%s redirects %s" % (node, command[0]),
                         lambda: client.command(*command) == moved)
            expect("EXEC is redirected", transact(client, ("SET", foreign, "v"))[-1] == moved)
    other = cluster.groups["b"].leader()
    with other.connect() as client:
        client.must("SET", foreign, "v")
        expect("COPY and MOVE work", client.must("COPY", foreign, foreign, "DB", 1) == 1
               and client.must("MOVE", foreign, 2) == 1)
    for node in (other, cluster.root.leader()):
        expect("identical code loads", node.retry("FUNCTION", "LOAD", LIBRARY) == b"shelf")
    expect_error(other, "already exists", "FUNCTION", "LOAD", LIBRARY + " ")
    wait_for("the function runs in the other group",
             lambda: other.command("FCALL", "first", 1, foreign) == foreign.encode())
    for node in (other, cluster.root.leader()):
        node.retry("FUNCTION", "DELETE", "shelf")


def check_refusals(cluster, plain, folder):
    node, key = cluster.groups["b"].leader(), cluster.key_of("b")
    expect_error(node, CROSSSLOT, "MGET", key, cluster.key_of("b", "other"))
    expect_error(node, "several groups", "SWAPDB", 0, 1)
    expect_error(node, "several groups", "EVAL", "return redis.call('SWAPDB', 0, 1)", 0)
    expect_error(node, "several groups", "REPLICAOF", "127.0.0.1", cluster.root.leader().port)
    expect_error(node, "several groups", "CONFIG", "SET", "cluster-cross-slot", "allow")
    backup = os.path.join(folder, "part")
    expect_error(node, "add GROUP", "BACKUP", "TO", backup)
    node.retry("BACKUP", "TO", backup, "STALE", "GROUP")
    expect("the group is backed up", os.listdir(backup))
    with node.connect() as client:
        replies = transact(client, ("SET", key, "v"), ("FUNCTION", "FLUSH"))
        expect("two groups cannot run one transaction", is_error(replies[-1], "EXECABORT"))
        expect("a cluster client counts one group", transact(client, ("DBSIZE",))[0] == "QUEUED")
    replies = transact(plain, ("DBSIZE",))
    expect("a plain client cannot: %s" % replies, "several groups" in replies[0])
    expect_error(plain, "all groups", "EVAL", "return redis.call('KEYS', '*')", 1, key)
    expect_error(plain, "only one group", "SYNC")
    expect_error(plain, "cluster support disabled", "CLUSTER", "SLOTS")
    expect("the plain port looks standalone", b"redis_mode:standalone" in plain.must("INFO"))


def masters_of(node):
    return [(first, last, master[1], master[2].decode())
            for first, last, master, *_ in node.retry("CLUSTER", "SLOTS")]


def check_topology(cluster, ranges):
    """`ranges` has the first slot, the last slot and the group of each range."""
    def agree():
        leaders = [cluster.groups[name].leader() for _, _, name in ranges]
        wanted = [(first, last, leader.port, leader.id)
                  for (first, last, _), leader in zip(ranges, leaders)]
        return all(masters_of(node) == wanted
                   and node.member_ids() == {each.id for each in cluster.nodes}
                   for node in cluster.nodes)
    wait_for("all nodes show the topology", agree)
    node = cluster.groups["b"].leader()
    shards = [dict(zip(shard[::2], shard[1::2])) for shard in node.must("CLUSTER", "SHARDS")]
    expect("SHARDS has the same ranges",
           sorted(slot for shard in shards for slot in shard[b"slots"])
           == [slot for first, last, _ in ranges for slot in (first, last)])
    expect("CLUSTER INFO counts all nodes", node.info()["cluster_known_nodes"] == len(cluster.nodes)
           and node.info()["cluster_current_epoch"] >= 1)

    def check_passes():
        check = subprocess.run(["redis-cli", "--cluster", "check", "127.0.0.1:%d" % node.port],
                               capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        return check.returncode == 0 and "All 16384 slots covered" in check.stdout
    wait_for("redis-cli --cluster check passes", check_passes)


def check_monitoring(node, port):
    wait_for("both groups have reported", lambda: [
        (group["name"], group["slots"], group["reachable"])
        for group in json.loads(get(port, "/status.json").text)["groups"]
    ] == [("a", 8192, 1), ("b", 8192, 1)])
    metrics = checked_metrics(port)
    expect("the metrics show the groups", metrics['holdfast_group_slots{group="a"}'] == 8192
           and metrics["holdfast_cluster_groups"] == 2 and node.info()["cluster_group"] == "b")


def case_commands_in_two_groups(stage):
    cluster = stage.sharded_cluster(sizes=(2, 1), flags=FLAGS)
    plain_port, metrics_port = (stage.enter(reserve_port()).getsockname()[1] for _ in range(2))
    other, = cluster.groups["b"].nodes
    other.stop()
    other.flags = ["--cluster-plain-port", plain_port, "--metrics-port", metrics_port]
    cluster.settle()
    check_topology(cluster, [(0, 8191, "a"), (8192, 16383, "b")])
    wait_for("the root's replica is known",
             lambda: len(other.retry("CLUSTER", "REPLICAS", cluster.root.leader().id)) == 1)
    check_routing(cluster)
    check_refusals(cluster, stage.enter(Client(plain_port, timeout_s=PATIENCE_S)), stage.folder)
    check_monitoring(other, metrics_port)
    subprocess.run(["/usr/bin/python3", "-c", CLUSTER_CLIENT, str(other.port)], check=True,
                   timeout=PATIENCE_S)
    share(cluster, "cluster-redirect", "forward")
    check_topology(cluster, [(0, 16383, "a")])


def count_up(cluster, key, stop):
    """Increments the key in several ways, following MOVED. Returns the acknowledged count."""
    slow = "for i = 1, 30000 do end return redis.call('INCR', KEYS[1])"
    ways = (lambda client: client.command("INCR", key),
            lambda client: client.command("EVAL", slow, 1, key),
            lambda client: transact(client, ("INCR", key))[-1],
            lambda client: transact(client, ("EVAL", slow, 1, key))[-1])
    with contextlib.ExitStack() as stack:
        clients = {node.port: stack.enter_context(node.connect()) for node in cluster.nodes}
        port, count = next(iter(clients)), 0
        while not stop.wait(0.002):
            reply = ways[count % len(ways)](clients[port])
            if is_error(reply, "MOVED"):
                port = int(reply.rpartition(":")[2])
            elif not is_error(reply, "CLUSTERDOWN"):
                count += 1
                expect("increment %d returns %r" % (count, reply), reply in (count, [count]))
        return count


def check_departure(stage, cluster):
    source, target = cluster.root.leader(), cluster.groups["b"].leader()
    key, staying = key_in(0, 63), key_in(64, 127)
    waiter, watcher, listener = (stage.enter(source.connect()) for _ in range(3))
    block(source, waiter, "BLPOP", key, 0)
    watcher.must("WATCH", key)
    listener.must("SSUBSCRIBE", key)
    listener.must("SSUBSCRIBE", staying)
    cluster.tool("move", "0-63", "b", "--wait")
    expect("the blocked command is redirected",
           parse(waiter.read_reply()) == "MOVED %d 127.0.0.1:%d" % (slot_of(key), target.port))
    expect("the watch is broken", transact(watcher, ("SET", key, "v"))[-1] is None)
    expect("the subscription ends",
           parse(listener.read_reply()) == [b"sunsubscribe", key.encode(), 1])
    expect("the other one stays", source.must("SPUBLISH", staying, "hello") == 1)
    check_topology(cluster, [(0, 63, "b"), (64, 8191, "a"), (8192, 16383, "b")])


def check_flush(cluster):
    source, key = cluster.root.leader(), key_in(64, 127)
    source.must("SET", key, os.urandom(1 << 20))
    share(cluster, "cluster-move-rate", "1000")
    cluster.tool("move", "64-127", "b")
    moves = wait_for("the move begins", lambda: map_of(source).moves)
    source.must("FLUSHALL")
    expect("the flush has waited for the move's end",
           moves[0][0] not in [move[0] for move in map_of(source).moves])
    share(cluster, "cluster-move-rate", "0")
    cluster.tool("move", "64-127", "b", "--wait")
    expect("the flushed key does not come back",
           cluster.groups["b"].leader().retry("EXISTS", key) == 0)


def case_commands_during_moves(stage):
    cluster = stage.sharded_cluster(flags=FLAGS)
    check_departure(stage, cluster)
    keys, stop = [key_in(0, 63, prefix) for prefix in "wxyz"], threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(keys)) as pool:
        counts = [pool.submit(count_up, cluster, key, stop) for key in keys]
        try:
            wait_for("the clients count", lambda: cluster.owner_of(keys[0]).leader().retry(
                "EXISTS", keys[0]))
            for name in "ab" * stage.size(1, 6):
                cluster.tool("move", "0-63", name, "--wait")
        finally:
            stop.set()
    for key, count in zip(keys, counts):
        expect("every increment has been applied once",
               int(cluster.groups["b"].leader().retry("GET", key) or 0) == count.result())
    check_flush(cluster)
