"""Parallel pipelines, split transactions, and groups that are down."""

import hashlib
import random
import re
import socket
import time

from forward_test import fails, receive, replies, same, setting, wait_until_blocked
from harness.checks import PATIENCE_S, expect
from harness.nodes import fields, is_error, wait_for
from harness.resp import encode
from harness.workload import Workers
from ordered_pipelines import OrderedPipelines
from shard_forwarding_cases import PATIENT

OPTIONS = ["--cluster-parallel-pipelines", "yes", "--cluster-split-transactions", "yes",
           "--cluster-split-commands", "yes"]
SCRIPT = "return(redis.call('INCR',KEYS[1]))"
DIGEST = hashlib.sha1(SCRIPT.encode()).hexdigest()
INTERRUPTIONS = [
    "PING", "ECHO e", "NOSUCH", "GET", "LPUSH {a} x", "RENAME {a} {b}", "MGET {a} {b}", "DBSIZE",
    "SELECT 1", "BLPOP {{{b}}}q 0.01", "XREAD STREAMS {{{b}}}s 0", "WAIT 0 1, SELECT 0",
    "MULTI, INCR {a}, GET {a}, EXEC, MULTI, INCR {b}, EXEC", "MULTI, EXEC", "EXEC",
    "ECHO e, MULTI, INCR {b}, EXEC", "MULTI, INCR {a}, INCR {b}, EXEC", "MULTI, INCR {b}, DISCARD",
    "MULTI, INCR {b}, GET, EXEC", "WATCH {b}, INCR {b}, INCR {a}, MULTI, INCR {b}, EXEC",
    "CLIENT REPLY OFF, INCR {b}, INCR {a}, CLIENT REPLY ON", "CLIENT REPLY SKIP", "HELLO 9",
    "EVAL %s 1 {b}, EVALSHA %s 1 {a}" % (SCRIPT, DIGEST)]


def codes(answers):
    return [answer.split()[0] if is_error(answer) else answer for answer in answers]


def check_same_replies(node, a, b):
    text = "".join("INCR {b}, INCR {a}, %s, " % each for each in INTERRUPTIONS)
    lines = ("SCRIPT FLUSH, FLUSHALL, " + text + "QUIT").format(a=a, b=b).split(", ")
    outputs = []
    for value in ("yes", "no"):
        with setting(node, "cluster-parallel-pipelines", value), node.connect() as client:
            client.send(b"".join(encode(*line.split()) for line in lines))
            outputs.append(client.read_until_closed().split(b"\r\n"))
    for place in range(len(outputs[1]) + 1):
        same(*(output[max(0, place - 10):place + 1] for output in outputs))


def check_script_is_known(node, a, b):
    """The second EVAL comes too late to give the script to its group."""
    with node.connect() as client:
        replies(client, "SCRIPT FLUSH", "DEL %s %s" % (a, b))
        same(replies(client, "EVAL %s 1 %s" % (SCRIPT, b), "EVALSHA %s 1 %s" % (DIGEST, a),
                     "EVAL %s 1 %s" % (SCRIPT, a), "INCR " + b), [1, 1, 2, 2])


def check_shared_commits(cluster, node, lines):
    def entries():
        return sum(group.leader().info()["raft_last_index"] for group in cluster.groups.values())
    before = entries()
    with node.connect() as client:
        expect("all commands succeed", not any(map(is_error, replies(client, *lines * 200))))
    used = entries() - before
    expect("200 times %s took %d entries" % (lines, used), 0 < used <= 100)


def check_held_replies(node, other, a, b):
    """The long replies of one group wait there while an earlier reply is missing."""
    value, copies = bytes(200_000), 100
    node.must("SET", a, value)
    with node.connect() as client:
        replies(client, "DEL " + b, "STRLEN " + a)
        other.must("CLIENT", "PAUSE", 600_000, "WRITE")
        client.send(encode("INCR", b) + encode("GET", a) * copies)

        def has_unsent_replies():
            sizes = re.findall(rb"laddr=cluster:0 .* omem=(\d+)", node.must("CLIENT", "LIST"))
            return max(map(int, sizes)) > len(value) * copies // 2
        wait_for("the twin has run the reads", has_unsent_replies)
        time.sleep(0.5)  # Without a limit, the replies would leave in this time.
        expect("most replies stay with the twin", has_unsent_replies())
        other.must("CLIENT", "UNPAUSE")
        same([receive(client) for _ in range(1 + copies)], [1] + [value] * copies)


def case_parallel_pipelines(stage):
    cluster = stage.sharded_cluster(sizes=(1, 2), flags=PATIENT + OPTIONS)
    a, b = (cluster.key_of(name) for name in "ab")
    for node in cluster.nodes:
        check_same_replies(node, a, b)
        for value in ("yes", "no"):
            with setting(node, "cluster-parallel-pipelines", value):
                check_script_is_known(node, a, b)
        check_shared_commits(cluster, node, ["INCR " + a, "PING", "INCR " + b])
        check_shared_commits(cluster, node,
                             ["MULTI", "INCR " + a, "EXEC", "MULTI", "INCR " + b, "EXEC"])
    node = cluster.root.leader()
    node.must("ACL", "SETUSER", "reader", "on", ">p", "~*", "+exists")
    with node.connect() as client:
        same(codes(replies(client, "AUTH reader p", "EXISTS " + b, "EXISTS " + a, "DEL " + b)),
             ["OK", 1, 1, "NOPERM"])
        client.send(("EXISTS %s\r\n\r\nEXISTS %s\r\n" % (b, a)).encode() * 2)
        client.socket.shutdown(socket.SHUT_WR)
        same(client.read_until_closed(), b":1\r\n" * 4)
    check_held_replies(node, cluster.groups["b"].leader(), a, b)


def case_each_key_keeps_its_order_while_slots_move(stage):
    cluster = stage.sharded_cluster(sizes=(1, 1, 1), flags=PATIENT + OPTIONS)
    clients = [OrderedPipelines(node, random.Random(number), lambda node=node: node, number > 0,
                                PATIENCE_S) for number, node in enumerate(cluster.nodes)]
    with Workers(len(clients), lambda number: clients[number].step(), rate=300) as workers:
        for target in "bca" * stage.size(1, 10):
            cluster.tool("move", "4096-12287", target, "--wait")
            goal = min(client.steps for client in clients) + 2
            wait_for("the clients go on", lambda: workers.check()
                     or all(client.steps >= goal for client in clients))
    for client in clients:
        client.close()
        same((client.breaks, client.refused), (0, set()))
        client.verify(cluster.root.leader())


def execute(client, *lines):
    return replies(client, "MULTI", *lines, "EXEC")[-1]


def check_invalidation_follows_its_value(node, a, b):
    with node.connect() as client:
        replies(client, "SET %s old" % a, "HELLO 3", "CLIENT TRACKING ON")
        lines = "MULTI", "GET " + a, "DEL " + a, "GET " + b, "EXEC", "QUIT"
        client.send(b"".join(encode(*line.split()) for line in lines))
        same(re.findall(b"old|invalidate", client.read_until_closed()), [b"old", b"invalidate"])


def check_split_transactions(node, a, b):
    with node.connect() as client:
        for first, second in ((a, b), (b, a)):
            replies(client, "SCRIPT FLUSH", "DEL %s %s" % (a, b))
            same(execute(client, "EVAL %s 1 %s" % (SCRIPT, first),
                         "EVALSHA %s 1 %s" % (DIGEST, second)), [1, 1])
        same(codes(execute(client, "MSET %s 1 %s 2" % (a, b), "PING", "INCR " + b, "LPOP " + a,
                           "PUBLISH c m", "MGET %s no %s" % (b, a), "DEL %s %s" % (a, b))),
             ["OK", "PONG", 3, "WRONGTYPE", 0, [b"3", None, b"1"], 2])
        both = "INCR " + a, "INCR " + b
        fails(execute(client, *both, "RENAME %s %s" % (a, b)), "EXECABORT")
        fails(execute(client, *both, "SELECT 1"), "CROSSSLOT")
        client.must("WATCH", a)
        fails(execute(client, *both), "CROSSSLOT")
        with setting(node, "cluster-split-transactions", "no"):
            fails(execute(client, *both), "CROSSSLOT")
        same(execute(client, *both), [1, 1])


def case_split_transactions(stage):
    cluster = stage.sharded_cluster(flags=PATIENT + OPTIONS + [
        "--eviction-action", "drop", "--maxmemory-policy", "noeviction"])
    first, second = cluster.nodes
    a, b = (cluster.key_of(name) for name in "ab")
    also_b = next(key for key in map(str, range(99)) if cluster.owner_of(key).name == "b")
    for node in cluster.nodes:
        check_invalidation_follows_its_value(node, a, b)
        check_split_transactions(node, a, b)
    with first.connect() as client:
        same(replies(client, "GET " + b, "MULTI", "INCR " + b, "INCR " + also_b, "EXEC")[-1],
             [2, 1])
        with setting(second, "maxmemory", 1):
            same(codes(execute(client, "INCR " + a, "INCR " + b)), [2, "OOM"])
            fails(execute(client, "INCR " + also_b, "INCR " + b), "EXECABORT")


def case_split_transactions_in_a_single_group(stage):
    cluster = stage.own_cluster(size=1, flags=PATIENT + OPTIONS + [
        "--cluster-cross-slot", "refuse"])
    check_split_transactions(cluster.leader(), "a", "b")


def expect_no_wait(node, healthy, dead):
    def is_quick():
        with node.connect() as client:
            start = time.monotonic()
            answers = replies(client, "INCR " + dead, "SET %s 1" % healthy, "GET " + dead)
            return codes(answers) == ["CLUSTERDOWN", "OK", "CLUSTERDOWN"] and (
                time.monotonic() - start < 1.5)
    for value in ("no", "yes"):
        node.must("CONFIG", "SET", "cluster-parallel-pipelines", value)
        wait_for("%s refuses the keys of the group at once" % node, is_quick)


def health_of(node):
    info = fields(node.must("CLUSTER", "INFO"))
    return [info["cluster_" + name] for name in ("state", "slots_ok", "slots_fail", "groups_down")]


def case_group_without_a_majority(stage):
    cluster = stage.sharded_cluster(sizes=(1, 2), flags=OPTIONS)
    a, b = (cluster.key_of(name) for name in "ab")
    node, lost = cluster.root.leader(), cluster.groups["b"].leader()
    (survivor,) = cluster.groups["b"].others(lost)
    survivor.retry("GET", b)
    lost.kill()
    wait_for("the group counts as down", lambda: health_of(node) == ["ok", 8192, 8192, 1])
    wait_for("its node says so too", lambda: health_of(survivor) == ["fail", 8192, 8192, 0])
    for each in (node, survivor):
        expect_no_wait(each, a, b)
    with node.connect() as client:
        same(codes(execute(client, "INCR " + b, "INCR " + a)), ["CLUSTERDOWN", 2])
    cluster.settle()
    wait_for("all slots are served", lambda: health_of(node) == ["ok", 16384, 0, 0])
    same(node.retry("GET", b), None)


def case_root_hangs_during_a_pipeline(stage):
    cluster = stage.sharded_cluster(flags=OPTIONS)
    a, b = (cluster.key_of(name) for name in "ab")
    root, node = cluster.nodes
    node.retry("GET", a)
    with node.connect() as writer, node.connect() as reader:
        root.must("CLIENT", "PAUSE", 600_000, "WRITE")
        writer.send(encode("INCR", a) + encode("SET", b, 1))
        wait_until_blocked(root, 1)
        root.pause()
        same(codes(replies(reader, "GET " + a, "SET %s 1" % b)), ["CLUSTERDOWN", "OK"])
        fails(receive(writer), "UNCERTAIN")
        same(writer.read_until_closed(), b"")
    same(health_of(node), ["ok", 8192, 8192, 1])
    expect_no_wait(node, b, a)
    root.resume()
    root.retry("CLIENT", "UNPAUSE")
    same(node.retry("SET", a, 1), "OK")
