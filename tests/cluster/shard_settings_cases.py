"""The groups of a sharded cluster share users, parameters, functions and channels."""

import itertools
import os
import ssl

from harness.checks import PATIENCE_S, expect
from harness.nodes import TRANSIENT, is_error, wait_for
from harness.resp import Client, parse
from harness.server_process import reserve_port

LIBRARY = "#!lua name=shared\nredis.register_function('answer', function() return %d end)"
PUBLISHER = "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('PUBLISH', 'orders', ARGV[1])"
UNCONFIRMED = "has not confirmed a change"


def ask_peer_port(node, *request):
    """Sends CLUSTER GROUP with the node's own certificate."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    folder = node.cluster.certificates
    context.load_verify_locations(os.path.join(folder, "ca.crt"))
    context.load_cert_chain(*(os.path.join(folder, node.name + end) for end in (".crt", ".key")))
    with Client(node.peer_port, node.host, PATIENCE_S) as client:
        client.send(b"T")
        client.socket = context.wrap_socket(client.socket)
        return client.command("CLUSTER", "GROUP", *request)


def expect_shared(cluster, what, change, holds):
    """After the reply to `change`, `holds` is true at once. On a very slow machine a node may count
    as unreachable. An election or a warning of the root shows that, and it then catches up."""
    def signs_of_slowness():
        return ([node.log().count(UNCONFIRMED) for node in cluster.root.nodes],
                [node.info().get("raft_term") for node in cluster.nodes if node.alive()])
    before = signs_of_slowness()
    change()
    if not holds():
        expect("%s when the change is answered" % what, signs_of_slowness() != before)
        wait_for(what, holds)


def logs_in(node, password):
    return node.retry("PING") and node.command("AUTH", "app", password) == "OK"


def names_master(node, leader):
    address = node.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop")
    return address == [leader.host.encode(), b"%d" % leader.port]


def messages_before_mark(subscriber, publisher, key):
    """One relay keeps its order, so the mark arrives after all that the group has relayed."""
    publisher.retry("EVAL", PUBLISHER, 1, key, "mark")
    messages = (tuple(parse(subscriber.read_reply())[1:]) for _ in itertools.count())
    return list(itertools.takewhile(lambda message: message != (b"orders", b"mark"), messages))


def check_requests(root, other):
    expect("each node knows its group's name",
           [node.must("CLUSTER", "GROUPNAME") for node in (root, other)] == [b"a", b"b"])
    expect("a client without a certificate is refused",
           is_error(root.command("CLUSTER", "GROUP", "seed"), "NOPERM"))
    seeds = [ask_peer_port(node, "seed") for node in (root, other)]
    expect("the groups have one hash key: %s" % seeds, seeds[0] == seeds[1] and len(seeds[0]) == 32)
    for node, request in ((root, ["unknown"]), (root, ["settings"]), (root, ["publish", "odd"]),
                          (root, ["settings", "b", "x", "1", "1"]), (other, ["publish", "c", "m"]),
                          (other, ["settings", "a", "0", "0", "0"])):
        expect("%s refuses %s" % (node, request), is_error(ask_peer_port(node, *request), "ERR "))
    wait_for("Sentinel clients of the other group find the root", lambda: names_master(other, root))
    expect("only the root fails over for Sentinel clients",
           is_error(other.command("SENTINEL", "FAILOVER", "shop"), "ERR only"))


def check_users_and_functions(cluster, root, other):
    key = cluster.key_of("b")
    expect_shared(cluster, "the other group has a new user",
                  lambda: other.must("ACL", "SETUSER", "app", "on", ">old", "+@all", "~*"),
                  lambda: logs_in(other, "old") and logs_in(root, "old"))
    with other.connect() as client:
        client.must("AUTH", "app", "old")
        expect_shared(cluster, "the other group has the new password",
                      lambda: root.must("ACL", "SETUSER", "app", "resetpass", ">new"),
                      lambda: logs_in(other, "new") and not logs_in(other, "old"))
        expect("a new password closes no connection", client.command("PING") == "PONG")
        expect_shared(cluster, "the other group refuses a deleted user",
                      lambda: root.must("ACL", "DELUSER", "app"), lambda: not logs_in(other, "new"))
        expect("the user's connection is closed", client.read_until_closed() == b"")
    for number in (1, 2):
        expect_shared(cluster, "the other group runs version %d of a function" % number,
                      lambda: root.must("FUNCTION", "LOAD", "REPLACE", LIBRARY % number),
                      lambda: other.command("FCALL", "answer", 1, key) == number)


def check_messages(cluster, root, other):
    key = cluster.key_of("b")

    def set_everywhere(name, value):
        expect_shared(cluster, "the other group has " + name,
                      lambda: root.must("CONFIG", "SET", name, value),
                      lambda: other.must("CONFIG", "GET", name)[1] == value.encode())
    set_everywhere("notify-keyspace-events", "gE")
    with root.connect() as subscriber:
        for channel in ("orders", "__keyevent@0__:del"):
            subscriber.must("SUBSCRIBE", channel)
        expect("the relay does not count as a receiver",
               other.must("EVAL", PUBLISHER, 1, key, "first") == 0)
        other.must("DEL", key)
        heard = messages_before_mark(subscriber, other, key)
        expect("the root's subscriber gets the message and the event: %s" % heard,
               heard == [(b"orders", b"first"), (b"__keyevent@0__:del", key.encode())])
        set_everywhere("cluster-redirect", "moved")
        expect("the key is deleted", other.must("DEL", key) == 1)
        expect("events stay in their group for cluster clients",
               not messages_before_mark(subscriber, other, key))


def case_groups_share_settings_and_messages(stage):
    cluster = stage.sharded_cluster(flags=["--cluster-sentinel-name", "shop"])
    root, other = (group.leader() for group in cluster.groups.values())
    key = cluster.key_of("b")
    check_requests(root, other)
    check_users_and_functions(cluster, root, other)
    check_messages(cluster, root, other)

    other.kill()
    warnings = root.log().count(UNCONFIRMED)
    root.must("ACL", "SETUSER", "app", "on", ">late", "+@all", "~*")
    expect("the root answers once it has given up on the group",
           root.log().count(UNCONFIRMED) > warnings)
    root.kill()
    other.start()
    expect("the group has logged the function", other.retry("FCALL", "answer", 1, key) == 2)
    root.start()
    wait_for("the group copies the change that it has missed", lambda: logs_in(other, "late"))
    expect_shared(cluster, "the other group has no function",
                  lambda: root.retry("FUNCTION", "FLUSH"),
                  lambda: is_error(other.command("FCALL", "answer", 1, key), "ERR Function not"))


def case_a_replica_admits_no_group(stage):
    node = stage.own_cluster(size=1, level=1).leader()
    unused_port = stage.enter(reserve_port()).getsockname()[1]

    def add_group():
        return ask_peer_port(node, "add", "b", "1", "2", "127.0.0.1", unused_port, unused_port)

    def expect_refusal(words):
        wait_for("the root refuses with '%s'" % words,
                 lambda: is_error(reply := add_group()) and words in reply)
        expect("it has made no map", node.must("CLUSTER", "MAP") == b"")
    expect_refusal("cluster upgrade")
    wait_for("the level rises", lambda: node.command("CLUSTER", "UPGRADE") == "OK")
    node.must("CONFIG", "SET", "cluster-cross-slot", "refuse")
    node.must("REPLICAOF", "127.0.0.1", unused_port)
    expect_refusal("REPLICAOF NO ONE")
    node.retry("REPLICAOF", "NO", "ONE")
    wait_for("the root admits the group", lambda: not is_error(add_group()))


def expect_relay(root, other, key):
    """A message may be lost while a leader changes, but none may arrive twice."""
    numbers = itertools.count()

    def heard_in_one_attempt():
        with root.leader().connect(timeout_s=2) as subscriber:
            if is_error(subscriber.command("SUBSCRIBE", "orders")):
                return None
            sent = [b"%d" % next(numbers) for _ in range(3)]
            for message in sent:
                other.leader().command("EVAL", PUBLISHER, 1, key, message)
            heard = []
            while sent[-1] not in heard:
                heard.append(parse(subscriber.read_reply())[2])
            return [int(message) for message in heard]
    heard = wait_for("the new leader relays messages", heard_in_one_attempt)
    expect("they arrive once and in order: %s" % heard, heard == sorted(set(heard)))


def case_settings_and_hints_survive_the_loss_of_leaders(stage):
    cluster = stage.sharded_cluster(sizes=(3, 3), flags=["--cluster-sentinel-name", "shop"])
    root, other = cluster.groups.values()
    key = cluster.key_of("b")
    for number, group in enumerate([other, root] * stage.size(1, 5)):
        password = "password%d" % number
        group.leader().kill()
        root.leader().retry("ACL", "SETUSER", "app", "reset", "on", ">" + password, "+@all", "~*")
        root.leader().retry("FUNCTION", "LOAD", "REPLACE", LIBRARY % number)
        for node in root.running() + other.running():
            wait_for("%s has the password" % node, lambda: logs_in(node, password))
            wait_for("%s names the root's leader" % node, lambda: names_master(node, root.leader()))
            wait_for("%s reaches the function in the other group" % node,
                     lambda: node.command("FCALL", "answer", 1, key) == number)
        expect_relay(root, other, key)
        cluster.settle()
    refusal = wait_for("a follower refuses a request", lambda: (
        is_error(reply := ask_peer_port(other.followers()[0], "map")) and reply))
    expect("it says why: %s" % refusal,
           refusal == "ERR this node is not the leader" or is_error(refusal, *TRANSIENT))
    for node in other.nodes:
        with node.connect() as client:
            client.must("READONLY")
            wait_for("%s has the function in its own store" % node,
                     lambda: b"return %d end" % number in client.raw_command(
                         "FUNCTION", "LIST", "WITHCODE"))
    for node in cluster.nodes:
        node.stop()
