"""The commands of one connection agree with each other, although some of them run on the leader."""

import hashlib
import socket
import threading
import time

from harness.checks import expect
from harness.nodes import is_error, wait_for
from harness.replication import peer, run
from harness.resp import encode, parse
from harness.server_process import REDIS_SERVER
from stage import configured, until_conclusive, without_election

GET = "return redis.call('GET', KEYS[1])"


def same(actual, expected):
    expect("got %.300r instead of %.300r" % (actual, expected), actual == expected)


def digest_of(text):
    return hashlib.sha1(text.encode()).hexdigest()


def replies_while_behind(cluster, follower, write, clients):
    """Sends each client's commands while the follower lacks `write`.

    `clients` has a connection, its commands, and the name of the one that the follower must reach
    before it may catch up. Returns the replies, and whether the follower got that far. On a slow
    machine it may lose its leader first, and then cannot forward the earlier commands.
    """
    def has_reached_commands():
        return all(follower.client_info(client).get("cmd") in (name, commands[-1][0].lower())
                   for client, commands, name in clients)

    def has_lost_leader():
        info = follower.info()
        return info.get("cluster_state") != "ok" or not info["raft_leader_id"]

    for client, _, _ in clients:
        client.must("PING")  # CLIENT LIST must not show a command of an earlier step.
    leader = cluster.leader()
    cluster.links.cut(leader, follower)
    if write:
        leader.must(*write)
    for client, commands, _ in clients:
        client.send(b"".join(encode(*command) for command in commands))
    wait_for("the follower reaches the commands or loses its leader",
             lambda: has_reached_commands() or has_lost_leader())
    reached = has_reached_commands()
    cluster.links.heal()
    return [[parse(client.read_reply()) for _ in commands]
            for client, commands, _ in clients], reached


def case_reads_after_watch_are_current(stage):
    cluster = stage.shared_cluster(cuttable=True)
    reads = [["GET", "n"], ["EVAL_RO", GET, 1, "n"], ["GETRANGE", "n", 0, -1]]

    def read_while_behind():
        follower = cluster.followers()[0]
        cluster.leader().must("SET", "n", "old")
        cluster.expect_equal_digests()
        with follower.connect() as plain, follower.connect(3) as tracking:
            for client in plain, tracking:
                client.must("READONLY")
            tracking.must("CLIENT", "TRACKING", "ON")
            commands = [["WATCH", "n"], *reads]
            replies, reached_reads = replies_while_behind(
                cluster, follower, ["SET", "n", "new"],
                [(plain, commands, "getrange"), (tracking, commands, "get")])
            same(replies, [["OK", b"new", b"new", b"new"]] * 2)
            cluster.leader().must("SET", "n", "newer")
            expect("the key is still tracked", b"invalidate" in tracking.read_reply())
            plain.must("UNWATCH")
            forwarded = follower.info()["forwarded_commands"]
            plain.must("GET", "n")
            same(follower.info()["forwarded_commands"], forwarded)
            # CLIENT LIST does not show a forwarded EXEC, so ECHO marks the end.
            commands = [["MULTI"], ["READWRITE"], ["GET", "n"], ["EXEC"], ["ECHO", "end"]]
            (replies,), reached_exec = replies_while_behind(
                cluster, follower, ["SET", "n", "newest"], [(plain, commands, "echo")])
            same(replies[-2], ["OK", b"newest"])
        return reached_reads and reached_exec
    with configured(cluster, "cluster-leader-wait-ms", 60000):
        until_conclusive("reads after WATCH are current",
                         lambda: without_election(cluster, read_while_behind))


def case_watch_with_stale_reads_ends_with_its_leader(stage):
    cluster = stage.shared_cluster()

    def watch_across_a_transfer():
        cluster.leader().retry("DEL", "n")
        clients = [stage.enter(node.connect()) for node in cluster.nodes]
        for client in clients:
            client.must("WATCH", "n")
        successor = cluster.followers()[0]
        cluster.transfer(successor)
        successor.retry("SET", "n", 1)
        for client in clients:
            same(client.must("GET", "n"), b"1")
            same(parse(client.pipeline([["MULTI"], ["INCR", "n"], ["EXEC"]])[-1]), None)
    with configured(cluster, "read-consistency", "stale"), \
            configured(cluster, "cluster-leader-wait-ms", 60000):
        without_election(cluster, watch_across_a_transfer)


def check_script_calls(cluster):
    leader, follower = cluster.leader(), cluster.followers()[0]
    leader.must("SET", "a", 1)
    cluster.expect_equal_digests()
    loaded, queued, evaluated, foreign, local = ("%s -- %d" % (GET, n) for n in range(5))
    evaluated = "if #KEYS == 0 then return end " + evaluated
    with follower.connect() as client:
        def call(text):
            return client.command("EVALSHA_RO", digest_of(text), 1, "a")
        client.must("READONLY")
        client.pipeline([["EVAL", evaluated, 0], ["SCRIPT", "LOAD", loaded],
                         ["MULTI"], ["SCRIPT", "LOAD", queued], ["EXEC"]])
        leader.must("SCRIPT", "LOAD", foreign)
        forwarded = follower.info()["forwarded_commands"]
        same([call(loaded), call(queued), client.command("EVAL_RO", local, 1, "a"), call(local)],
             [b"1"] * 4)
        same(follower.info()["forwarded_commands"], forwarded)
        same([call(evaluated), call(foreign)], [b"1"] * 2)
        replies = client.pipeline([["MULTI"], ["EVALSHA_RO", digest_of(foreign), 1, "a"], ["EXEC"]])
        same(parse(replies[-1]), [b"1"])
        texts = [loaded, queued, evaluated, foreign, local]
        same(client.must("SCRIPT", "EXISTS", *map(digest_of, texts)), [1] * 5)
        client.must("EVAL_RO", "return 7", 0)
        same(client.command("EVALSHA", digest_of("return 7"), 0), 7)
        client.must("EVAL_RO", local, 1, "a")
        client.pipeline([["PUBLISH", "channel", "first in the batch"], ["SCRIPT", "FLUSH"]])
        same(client.must("SCRIPT", "EXISTS", *map(digest_of, texts)), [0] * 5)
        expect("no script is left", all(is_error(call(text), "NOSCRIPT") for text in texts))


def case_loaded_script_can_be_called_on_a_follower(stage):
    cluster = stage.shared_cluster()
    for redirect in ("forward", "moved"):
        with configured(cluster, "cluster-redirect", redirect):
            without_election(cluster, lambda: check_script_calls(cluster))


def case_loaded_function_can_be_called_on_a_follower(stage):
    cluster = stage.shared_cluster(cuttable=True)
    library = ("#!lua name=versions\nredis.register_function{function_name='version', "
               "callback=function() return %d end, flags={'no-writes'}}")

    def call_while_behind():
        follower = cluster.followers()[0]
        cluster.leader().must("FUNCTION", "FLUSH")
        with follower.connect() as client:
            client.must("READONLY")
            for version in (1, 2):
                cluster.expect_equal_digests()
                commands = [["FUNCTION", "LOAD", "REPLACE", library % version],
                            ["FCALL_RO", "version", 0]]
                start = time.monotonic()
                (replies,), reached = replies_while_behind(cluster, follower, None,
                                                           [(client, commands, "fcall_ro")])
                # After two election timeouts, a stale read runs with what the follower has.
                if time.monotonic() - start >= 2:
                    return False
                same(replies, [b"versions", version])
                if not reached:
                    return False
        return True
    with configured(cluster, "cluster-leader-wait-ms", 60000):
        until_conclusive("a call waits for its library",
                         lambda: without_election(cluster, call_while_behind))
    cluster.leader().retry("FUNCTION", "FLUSH")


def case_script_on_a_follower_can_be_killed_there(stage):
    cluster = stage.shared_cluster()
    with configured(cluster, "busy-reply-threshold", 10):
        cluster.expect_equal_digests()
        follower = cluster.followers()[0]
        with follower.connect() as client:
            client.must("READONLY")
            client.send(encode("EVAL_RO", "while true do end", 0))
            wait_for("the script is killed", lambda: follower.command("SCRIPT", "KILL") == "OK")
            expect("its client is told", b"killed" in client.read_reply())


def start_proxy(stage, node):
    """Returns a port whose connections lead to the node."""
    listener = stage.enter(socket.create_server(("127.0.0.1", 0)))
    stage.defer(listener.shutdown, socket.SHUT_RDWR)

    def serve():
        try:
            while True:
                with listener.accept()[0] as near, node.connect() as far:
                    far.send(near.recv(4096))
                    near.sendall(far.read_reply())
                    near.recv(1)
        except OSError:
            pass
    threading.Thread(target=serve, daemon=True).start()
    return listener.getsockname()[1]


def case_cluster_refuses_a_harmful_primary(stage):
    cluster = stage.shared_cluster()
    leader, follower = cluster.leader(), cluster.followers()[0]

    def expect_refusal(node, words, *commands):
        def attempt():
            with node.connect() as client:
                reply = parse(client.pipeline(commands)[-1])
            return not is_error(reply, "CLUSTERDOWN", "UNCERTAIN") and [reply]
        reply, = wait_for("REPLICAOF is answered", attempt)
        expect("%s is refused, not answered with %r" % (commands, reply),
               is_error(reply) and words in reply)

    for host in ("127.0.0.1", "LOCALHOST", "127.1"):
        for member in leader, follower:
            expect_refusal(follower, "itself", ["REPLICAOF", host, member.port])
    expect_refusal(leader, "itself", ["SLAVEOF", "localhost", follower.peer_port])
    expect_refusal(leader, "itself", ["MULTI"], ["REPLICAOF", "localhost", leader.port], ["EXEC"])
    expect_refusal(leader, "itself", ["REPLICAOF", "127.0.0.1", start_proxy(stage, follower)])

    primary = stage.enter(peer(REDIS_SERVER))
    run(primary, "SET", "theirs", 1)
    follow = ["REPLICAOF", "127.0.0.1", primary.port]
    library = "#!lua name=ours\nredis.register_function('one', function() return 1 end)"
    leader.retry("FUNCTION", "LOAD", "REPLACE", library)
    expect_refusal(follower, "FUNCTION FLUSH", follow)
    leader.retry("FUNCTION", "FLUSH")
    leader.retry("EVAL", "redis.call('SELECT', 9) redis.call('SET', 'ours', 1)", 0)
    expect_refusal(follower, "cluster-allow-replicaof-with-data", follow)
    leader.retry("DEBUG", "SPILL")
    expect_refusal(leader, "FLUSHALL", ["MULTI"], follow, ["EXEC"])
    leader.retry("FLUSHALL")
    follower.retry(*follow)
    wait_for("the empty cluster is filled", lambda: leader.command("GET", "theirs") == b"1")
    follower.retry(*follow)

    successor = stage.enter(peer(REDIS_SERVER))
    run(successor, "SET", "theirs", 2)
    follower.retry("REPLICAOF", "127.0.0.1", successor.port)
    wait_for("a replica follows a new primary", lambda: leader.command("GET", "theirs") == b"2")
    follower.retry("REPLICAOF", "NO", "ONE")
    expect_refusal(follower, "FLUSHALL", follow)
