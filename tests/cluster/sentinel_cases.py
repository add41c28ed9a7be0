"""Nodes answer as Redis Sentinel does. clients_test.py runs the client libraries against them."""

import os

from harness.checks import expect
from harness.nodes import is_error, wait_for
from harness.resp import encode, parse
from stage import without_election

NAME = "shop"
SWITCH = b"+switch-master"
# Redis Sentinel gives these fields for instances that are up, in this order.
INSTANCE_FIELDS = ("name ip port runid flags link-pending-commands link-refcount last-ping-sent "
                   "last-ok-ping-reply last-ping-reply down-after-milliseconds ")
SERVER_FIELDS = INSTANCE_FIELDS + "info-refresh role-reported role-reported-time "
MASTER_FIELDS = SERVER_FIELDS + ("config-epoch num-slaves num-other-sentinels quorum "
                                 "failover-timeout parallel-syncs")
REPLICA_FIELDS = SERVER_FIELDS + ("master-link-down-time master-link-status master-host "
                                  "master-port slave-priority slave-repl-offset replica-announced")
SENTINEL_FIELDS = INSTANCE_FIELDS + "last-hello-message voted-leader voted-leader-epoch"
MODULE = """#!lua name=own
redis.register_command{name = 'sentinel', arity = -1, callback = function() return 'own' end}
"""


def as_dict(reply, protocol=2):
    pairs = reply if protocol == 3 else zip(reply[::2], reply[1::2])
    return {name.decode(): value.decode() for name, value in pairs}


def address_of(node):
    return [node.host.encode(), b"%d" % node.port]


def expect_listed(replies, protocol, field_names, flags, nodes):
    instances = [as_dict(reply, protocol) for reply in replies]
    expect("the fields are Sentinel's: %s" % instances,
           all(list(instance) == field_names.split() for instance in instances))
    listed = sorted((each["runid"], each["ip"], int(each["port"]), each["flags"])
                    for each in instances)
    expect("the nodes %s are listed: %s" % (nodes, listed),
           listed == sorted((node.id, node.host, node.port, flags) for node in nodes))


def expect_replies(cluster, node, protocol):
    leader = cluster.leader()
    with node.connect(protocol) as client:
        def ask(*arguments):
            return client.command("SENTINEL", *arguments)

        def ask_until_all_are_up(verb):  # A slow node counts as down for a while.
            return wait_for("%s lists no node as down" % node, lambda: (
                (reply := ask(verb, NAME)) and "s_down" not in str(reply) and reply))
        wait_for("%s reaches all nodes" % node, lambda: ask("CKQUORUM", NAME).startswith("OK 3 "))
        expect("it names the leader", ask("GET-MASTER-ADDR-BY-NAME", NAME) == address_of(leader))
        master = ask("MASTER", NAME)
        for masters in ([master], ask("MASTERS")):
            expect_listed(masters, protocol, MASTER_FIELDS, "master", [leader])
        counts = [as_dict(master, protocol)[name]
                  for name in ("name", "num-slaves", "num-other-sentinels", "quorum")]
        expect("it counts the members: %s" % counts, counts == [NAME, "2", "2", "2"])
        for verb in ("REPLICAS", "SLAVES"):
            expect_listed(ask_until_all_are_up(verb), protocol, REPLICA_FIELDS, "slave",
                          cluster.others(leader))
        expect_listed(ask_until_all_are_up("SENTINELS"), protocol, SENTINEL_FIELDS, "sentinel",
                      cluster.others(node))
        expect("it has the node's ID", ask("MYID").decode() == node.id)
        expect("it has a help text", ask("HELP")[0].startswith("SENTINEL <subcommand>"))
        expect("another name has no address",
               client.raw_command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "other")
               == {2: b"*-1\r\n", 3: b"_\r\n"}[protocol])
        for verb in ("MASTER", "REPLICAS", "SENTINELS", "CKQUORUM", "FAILOVER"):
            expect("%s refuses another name" % verb,
                   ask(verb, NAME.upper()) == "ERR No such master with that name")
        expect("nodes cannot be reconfigured",
               is_error(ask("REMOVE", NAME), "ERR unknown subcommand"))


def subscribe(stage, node, protocol, *channels, after_write=False):
    client = stage.enter(node.connect(protocol))
    client.send((encode("SET", "k", "v") if after_write else b"") + encode("SUBSCRIBE", *channels))
    if after_write:
        expect("the write succeeds", parse(client.read_reply()) == "OK")
    for count, channel in enumerate(channels, 1):
        confirmation = parse(client.read_reply())
        expect("it subscribes: %s" % confirmation, confirmation == [b"subscribe", channel, count])
    return client


def await_switch(client, leader):
    """A slow machine may have caused other elections before."""
    while True:
        kind, channel, message = parse(client.read_reply())
        words = message.split()
        expect("it is a switch: %s" % message,
               (kind, channel, words[0], len(words)) == (b"message", SWITCH, NAME.encode(), 5))
        if words[3:] == address_of(leader):
            return


def reply_after_switches(client, *command):
    reply = client.command(*command)
    while isinstance(reply, list) and reply[0] == b"message":
        reply = parse(client.read_reply())
    return reply


def expect_subscriptions_survive(stage, cluster):
    old = cluster.leader()
    listeners = [subscribe(stage, node, protocol, SWITCH, b"+replica-reconf-done",
                           after_write=protocol == 3)
                 for node in cluster.nodes for protocol in (2, 3)]
    ordinary = subscribe(stage, old, 2, SWITCH, b"+4930123456")
    expect("the failover begins",
           cluster.others(old)[0].command("SENTINEL", "FAILOVER", NAME) == "OK")
    new = cluster.leader(cluster.others(old))
    for client in listeners:
        await_switch(client, new)
    ordinary.read_until_closed()
    cluster.transfer(old)
    for client in listeners:
        await_switch(client, old)
    for resp2, resp3 in zip(listeners[::2], listeners[1::2]):
        expect("RESP2 is in subscribed mode", reply_after_switches(resp2, "PING") == [b"pong", b""])
        expect("RESP2 runs no other command",
               is_error(reply_after_switches(resp2, "GET", "k"), "ERR Can't execute"))
        expect("RESP3 runs other commands", reply_after_switches(resp3, "SET", "k", "v") == "OK")
        for client in (resp2, resp3):
            expect("it unsubscribes", reply_after_switches(client, "UNSUBSCRIBE", SWITCH)
                   == [b"unsubscribe", SWITCH, 1])
            expect("RESET ends the rest", client.command("RESET") == "RESET"
                   and client.command("PING") == "PONG")


def expect_added_command_wins(cluster, module):
    for node in cluster.nodes:
        node.retry("MODULE", "LOAD", module)
        expect("the node warns", "hides the built-in SENTINEL" in node.log())
    expect("the module's command runs", cluster.nodes[0].retry("SENTINEL", "MYID") == b"own")
    for node in cluster.nodes:
        node.retry("MODULE", "UNLOAD", "own")
        expect("the built-in command returns", node.retry("SENTINEL", "MYID").decode() == node.id)


def expect_no_master_without_majority(stage, cluster):
    survivor = cluster.followers()[0]
    listener = subscribe(stage, survivor, 2, SWITCH)
    cluster.kill_all_but(survivor)
    wait_for("it names no leader",
             lambda: survivor.must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME) is None)
    expect("the master is down",
           "s_down" in as_dict(survivor.must("SENTINEL", "MASTERS")[0])["flags"])
    wait_for("it has no quorum",
             lambda: is_error(survivor.command("SENTINEL", "CKQUORUM", NAME), "NOQUORUM 1 "))
    expect("it cannot fail over",
           is_error(survivor.command("SENTINEL", "FAILOVER", NAME), "NOGOODSLAVE"))
    late_listener = subscribe(stage, survivor, 3, SWITCH)
    cluster.settle()
    cluster.transfer(survivor)
    for client in (listener, late_listener):
        await_switch(client, survivor)


def case_sentinel_commands(stage):
    module = os.path.join(stage.folder, "own.lua")
    with open(module, "w", encoding="utf-8") as file:
        file.write(MODULE)
    cluster = stage.own_cluster(flags=["--cluster-sentinel-name", NAME, "--enable-module-command",
                                       "yes", "--module-directory", stage.folder])
    for node in cluster.nodes:
        for protocol in (2, 3):
            without_election(cluster, lambda n=node, p=protocol: expect_replies(cluster, n, p))
    without_election(cluster, lambda: expect_subscriptions_survive(stage, cluster))
    expect_added_command_wins(cluster, module)
    without_election(cluster, lambda: expect_no_master_without_majority(stage, cluster))


def case_no_sentinel_without_its_name(stage):
    cluster = stage.shared_cluster()
    follower = cluster.followers()[0]
    for name in ("", NAME, ""):
        follower.retry("CONFIG", "SET", "cluster-sentinel-name", name)
        unknown = is_error(follower.command("SENTINEL", "MASTERS"), "ERR unknown command")
        expect("the command is known only with a name", unknown != bool(name))
        expect("COMMAND lists it only with a name",
               (follower.must("COMMAND", "INFO", "sentinel") == [None]) != bool(name))

    def publish():
        with follower.connect() as client:
            client.must("SUBSCRIBE", SWITCH)
            expect("the channel is an ordinary one", follower.must("PUBLISH", SWITCH, "text") >= 1)
    without_election(cluster, publish)
