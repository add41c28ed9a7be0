"""A node exports its data only if it has every write that was acknowledged before."""

import os
import select
import socket

from harness.checks import expect
from harness.nodes import BROKEN, TRANSIENT, is_error, wait_for
from harness.replication import peer, run
from harness.resp import encode, parse
from stage import configured, without_election

LIBRARY = "#!lua name=exported\nredis.register_function('exported', function() return '%s' end)"
# These are the requests of redis-cli --rdb and --functions-rdb, and of other tools.
FILE_REQUESTS = ([["SYNC"]],
                 [["REPLCONF", "rdb-filter-only", "functions"], ["SYNC"]],
                 [["REPLCONF", "rdb-only", 1], ["PSYNC", "?", -1]])


def keys_of_backup(stage, path):
    with peer(stage.binary, "--import", path) as restored:
        wait_for("the backup is loaded", lambda: run(restored, "INFO").count(b"\nloading:0"))
        return sorted(run(restored, "KEYS", "*"))


def expect_refusal(reply):
    expect("the export is refused with advice, not with %.200r" % (reply,),
           is_error(reply, "CLUSTERDOWN") and "STALE" in reply)


def send_requests(stage, node, requests):
    client = stage.enter(node.connect())
    for request in requests[:-1]:
        client.must(*request)
    client.send(encode(*requests[-1]))
    return client


def has_reply(client, seconds=0):
    return bool(select.select([client.socket], [], [], seconds)[0])


def receive_file(client):
    """The node closes the connection after the file. A refusal is one line."""
    with client.socket.makefile("rb") as stream:
        first = stream.readline()
        return first if first.startswith(b"-") else stream.read()


def case_lagging_follower_waits_before_it_exports(stage):
    cluster = stage.shared_cluster(cuttable=True)
    backup = os.path.join(stage.folder, "backup")

    def ask_while_behind(write, requests):
        leader, follower = cluster.leader(), cluster.followers()[0]
        cluster.links.cut(leader, follower)
        leader.must(*write)
        client = send_requests(stage, follower, requests)
        wait_for("the export is blocked or answered",
                 lambda: has_reply(client) or "b" in follower.client_info(client).get("flags", ""))
        # A running export also counts as blocked, so nothing may arrive for a while.
        expect("the export waits while the follower is behind", not has_reply(client, 0.2))
        cluster.links.heal()
        return client

    def export_while_behind():
        client = ask_while_behind(["SET", "newest", 1], [["BACKUP", "TO", backup]])
        reply = parse(client.read_reply())
        expect("the backup is made, not answered with %r" % reply, reply == "OK")
        expect("the backup has the write", keys_of_backup(stage, backup) == [b"newest"])
        for number, requests in enumerate(FILE_REQUESTS):
            mark = "version %d" % number
            client = ask_while_behind(["FUNCTION", "LOAD", "REPLACE", LIBRARY % mark], requests)
            expect("%s gives the newest data" % requests, mark.encode() in receive_file(client))
    with configured(cluster, "cluster-leader-wait-ms", 60000), \
            configured(cluster, "rdbcompression", "no"):
        without_election(cluster, export_while_behind)
    cluster.leader().retry("FUNCTION", "FLUSH")


def case_cut_off_leader_exports_nothing(stage):
    """It is asked while it still believes that it leads, and its own reads may be stale."""
    cluster = stage.shared_cluster(cuttable=True)
    backup = os.path.join(stage.folder, "backup")
    target = stage.enter(socket.create_server(("127.0.0.1", 0)))
    leader = cluster.leader()
    leader.retry("SET", "key", "old")
    requests = [["BACKUP", "TO", backup], ["SYNC"], ["FUNCTION", "DUMP"],
                ["MIGRATE", "127.0.0.1", target.getsockname()[1], "key", 0, 100, "COPY"]]
    clients = [stage.enter(leader.connect()) for _ in requests]
    for client in clients:
        client.must("READONLY")
    cluster.links.isolate(leader)
    for client, request in zip(clients, requests):
        client.send(encode(*request))
    for client, request in zip(clients, requests):
        try:
            reply = parse(client.read_reply())
        except BROKEN:  # The node may reopen its store.
            continue
        expect("%s is refused, not answered with %.100r" % (request[0], reply),
               is_error(reply, *TRANSIENT))
    expect("there is no backup", not os.path.exists(backup))
    target.setblocking(False)
    try:
        target.accept()
    except BlockingIOError:
        return
    expect("MIGRATE has not connected to its target", False)


def case_node_without_a_leader_keeps_the_good_backup(stage):
    """At level 2, the restarted node would refuse the requests for want of its users."""
    cluster = stage.own_cluster(level=1, flags=["--cluster-leader-wait-ms", 0])
    usual, known, restarted = (os.path.join(stage.folder, name) for name in "abc")
    leader = cluster.leader()
    leader.retry("SET", "first", 1)
    survivor = cluster.others(leader)[0]
    survivor.retry("BACKUP", "TO", usual)
    leader.retry("SET", "second", 2)
    leader.retry("BACKUP", "TO", usual)
    cluster.expect_equal_digests()
    cluster.kill_all_but(survivor)
    survivor.must("BACKUP", "TO", known, "STALE")
    expect("STALE exports all that is known to be committed",
           keys_of_backup(stage, known) == [b"first", b"second"])
    survivor.kill()
    leader.start()
    files = [send_requests(stage, leader, requests) for requests in FILE_REQUESTS]
    with leader.connect() as client:
        client.send(encode("BACKUP", "TO", restarted, "stale"))
        expect_refusal(leader.command("BACKUP", "TO", usual))
        expect("STALE works after a restart", parse(client.read_reply()) == "OK")
    for client in files:
        expect_refusal(parse(client.read_reply()))
    expect("the usual backup is whole", keys_of_backup(stage, usual) == [b"first", b"second"])
