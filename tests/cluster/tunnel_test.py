#!/usr/bin/env python3
"""The clients of a follower share tunnels to the leader, and their pipelines share commits.

The cases share one cluster of three nodes. Each begins with all nodes running and no keys.

A slow client must stall no other, and the leader must close the idle sessions of forwarded clients.
Many clients must survive a failover while one does not read.

This command runs a longer campaign:

  tunnel_test.py --only failover --clients 5000
"""

import collections
import contextlib
import os
import re
import resource
import socket
import ssl
import struct
import sys
import tempfile
import threading

from forward_test import (BULK, COPIES, VALUE, expect_output_to_wait_on_leader, fails, named_client,
                          receive, replies, same, setting, wait_until_blocked)
from harness.cases import ONLY, cases_in, option, run_campaign, run_cases
from harness.checks import PATIENCE_S, expect
from harness.disk_limit import SMALLEST_MAX_DISK, add_ballast
from harness.nodes import STEADY, Cluster, is_error, wait_for
from harness.resp import encode

IO_THREADS = 2
OPEN, DATA, CREDIT = range(3)
WINDOW_BYTES = 2 << 20


def twins(leader):
    """Maps the address of each forwarded client to the fields of its twin in CLIENT LIST."""
    lines = (dict(word.split("=", 1) for word in line.split())
             for line in leader.must("CLIENT", "LIST").decode().splitlines())
    return {line["addr"]: line for line in lines
            if line["laddr"] == "cluster:0" and line["addr"] != "probe:0"}


def address(client):
    return "%s:%d" % client.socket.getsockname()


def case_slow_readers_stall_no_other_client(_, leader, follower):
    leader.must("SET", "large", VALUE)
    with contextlib.ExitStack() as stack:
        slow = stack.enter_context(named_client(follower))
        slow.send(encode("GET", "large") * COPIES)
        expect_output_to_wait_on_leader(leader, follower)
        others = [stack.enter_context(follower.connect()) for _ in range(8)]
        for client in others:
            client.must("WATCH", "a")  # This keeps its twin open.
            expect("the replies arrive", client.pipeline([("GET", "large")] * 4) == [BULK] * 4)
        found = twins(leader)
        sockets = [found[address(client)]["fd"] for client in others]
        expect("the twins share the sockets %s" % sockets,
               len(set(sockets)) <= IO_THREADS and found[address(slow)]["fd"] in sockets)
    wait_for("the twins end with their clients", lambda: not twins(leader))


def case_only_twins_without_state_are_closed_when_idle(_, leader, follower):
    with contextlib.ExitStack() as stack:
        watcher, subscriber, tracker, target, blocked, plain = (
            stack.enter_context(follower.connect(3)) for _ in range(6))
        watcher.must("WATCH", "watched")
        subscriber.must("SUBSCRIBE", "c")
        tracker.must("CLIENT", "TRACKING", "ON", "REDIRECT", target.must("CLIENT", "ID"))
        tracker.must("GET", "tracked")
        blocked.send(encode("BLPOP", "q", 0))
        wait_until_blocked(leader, 1)
        same(replies(plain, "SELECT 1", "INCR n"), ["OK", 1])
        wait_for("the idle twin ends", lambda: address(plain) not in twins(leader))
        same(set(twins(leader)), set(map(address, (watcher, subscriber, tracker, target, blocked))))
        same(replies(plain, "WAIT 2 0", "INCR n"), [2, 2])
        same(replies(watcher, "MULTI", "SET tracked 1", "RPUSH q x", "PUBLISH c m", "EXEC")[-1],
             ["OK", 1, 1])
        same([receive(client) for client in (target, blocked, subscriber)],
             [[b"invalidate", [b"tracked"]], [b"q", b"x"], [b"message", b"c", b"m"]])


def frame(twin, kind, payload=b""):
    return struct.pack("<QBI", twin, kind, len(payload)) + payload


def dial_tunnel(cluster, node):
    """The test takes the place of a follower, with a spare certificate of its own cluster."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(os.path.join(cluster.certificates, "ca.crt"))
    stem = os.path.join(cluster.certificates, cluster.unused_names[0])
    context.load_cert_chain(stem + ".crt", stem + ".key")
    connection = socket.create_connection((node.host, node.peer_port), PATIENCE_S)
    connection.sendall(b"M")
    return context.wrap_socket(connection)


def case_leader_keeps_to_the_credit_and_ends_a_broken_tunnel(cluster, leader, _):
    leader.must("SET", "large", VALUE)
    received = collections.defaultdict(bytes)
    with dial_tunnel(cluster, leader) as tunnel, tunnel.makefile("rb") as incoming:
        def read_until(twin, size):
            while len(received[twin]) < size:
                number, kind, length = struct.unpack("<QBI", incoming.read(13))
                same(kind, DATA)
                received[number] += incoming.read(length)

        copies = WINDOW_BYTES // len(BULK) + 2
        tunnel.sendall(frame(1, OPEN) + frame(1, DATA, encode("GET", "large") * copies))
        read_until(1, WINDOW_BYTES)
        tunnel.sendall(frame(2, OPEN) + frame(2, DATA, encode("PING") + encode("BLPOP", "q", 0)))
        read_until(2, len(b"+PONG\r\n"))
        same(len(received[1]), WINDOW_BYTES)
        tunnel.sendall(frame(1, CREDIT, struct.pack("<I", 1000)))
        read_until(1, WINDOW_BYTES + 1000)
        expect("the reply goes on", received[1] == (BULK * copies)[:WINDOW_BYTES + 1000])
        tunnel.sendall(frame(3, DATA, b"This twin was never opened."))
        same(incoming.read(), b"")
    wait_for("the twins end", lambda: not twins(leader))
    same([leader.must("RPUSH", "q", "x"), leader.must("LLEN", "q")], [1, 1])


def case_offset_of_the_leader_includes_each_acknowledged_write(_, leader, follower):
    """The cases below count entries with this offset, however quickly their writes end."""
    with follower.connect() as client, leader.connect() as observer:
        def offset():
            text = observer.must("INFO", "replication")
            return int(re.search(rb"master_repl_offset:(\d+)", text)[1])

        for _ in range(200):
            before = offset()
            client.must("INCR", "n")
            expect("the offset has passed %d" % before, offset() > before)


def case_pipelines_share_commits(_, leader, follower):
    """Without sharing, each repetition would take at least one entry of the log."""
    for lines in (["MULTI", "INCR n", "EXEC"], ["INCR n", "PING", "ECHO e"],
                  ["SELECT 1", "INCR n", "SELECT 0"], ["WATCH w", "MULTI", "INCR n", "EXEC"],
                  ["RPUSH q x", "BLPOP q 0"], ["INCR m", "XREAD STREAMS s 0"],
                  ["XADD s * f v", "XREAD COUNT 1 BLOCK 0 STREAMS s 0"]):
        before = leader.info()["raft_last_index"]
        with follower.connect() as client:
            expect("all commands succeed", not any(map(is_error, replies(client, *lines * 300))))
        entries = leader.info()["raft_last_index"] - before
        expect("300 times %s took %d entries" % (lines, entries), 0 < entries <= 100)
    same(leader.must("GET", "n"), b"900")


def case_pipelines_of_long_values_share_commits(_, leader, follower):
    with follower.connect() as client:
        client.must("INCR", "n")
        before = leader.info()["raft_last_index"]
        client.pipeline([("SET", "long", VALUE[:30000])] * 200)
        entries = leader.info()["raft_last_index"] - before
    expect("200 writes took %d entries" % entries, 0 < entries <= 120)


TRANSACTIONS = [
    "MULTI, INCR n, PING, GET n, EXEC", "MULTI, EXEC", "MULTI, LPUSH n x, BLPOP none 0, EXEC",
    "MULTI, INCR n, NOSUCH, EXEC", "MULTI, INCR n, GET, EXEC", "MULTI, INCR n, DISCARD", "EXEC",
    "MULTI, MULTI, INCR n, EXEC", "MULTI, WATCH n, INCR n, EXEC", "MULTI, SELECT 2, INCR n, EXEC",
    "WATCH n, INCR n, MULTI, INCR n, EXEC", "WATCH n, MULTI, INCR n, EXEC, MULTI, INCR n, EXEC",
    "WATCH n, INCR n, UNWATCH, MULTI, INCR n, EXEC", "MULTI, EVAL return(1) 0, ECHO e, EXEC",
    "SELECT 01, SELECT 99, SELECT x", "SELECT 3, MULTI, INCR n, EXEC", "PING a b",
    "CLIENT REPLY OFF, INCR n, MULTI, INCR n, EXEC, SELECT 4, INCR n, CLIENT REPLY ON",
    "CLIENT REPLY SKIP, MULTI, INCR n, EXEC",
    "SUBSCRIBE c d, PING, UNSUBSCRIBE c d, MULTI, INCR n, EXEC, SELECT 5"]


def case_pipelined_transactions_get_the_replies_of_the_leader(_, leader, follower):
    lines = ", ".join("INCR n, %s, CLIENT GETNAME, INCR n" % each for each in TRANSACTIONS * 2)
    data = b"".join(encode(*line.split()) for line in ("FLUSHALL, %s, QUIT" % lines).split(", "))
    for protocol in (2, 3):
        outputs = []
        for node in (follower, leader):
            with node.connect(protocol) as client:
                client.send(data)
                outputs.append(client.read_until_closed().split(b"\r\n"))
        for place in range(len(outputs[1])):
            same(outputs[0][max(0, place - 10):place + 1], outputs[1][max(0, place - 10):place + 1])
        same(len(outputs[0]), len(outputs[1]))


def case_leader_refuses_one_transaction_of_a_pipeline(_, leader, follower):
    with follower.connect() as client, setting(leader, "maxmemory", 1):
        got = replies(client, "GET n", "MULTI", "INCR n", "GET n", "EXEC", "GET n")
    same(got[:4] + got[5:], [None, "OK", "QUEUED", "QUEUED", None])
    fails(got[4], "EXECABORT Transaction discarded because of: OOM")


def case_disk_limit_of_a_follower_refuses_no_transaction(_, leader, follower):
    leader.must("SET", "long", VALUE)
    add_ballast(follower)
    with follower.connect() as client, setting(follower, "max-disk", SMALLEST_MAX_DISK):
        wait_for("the follower is at its limit", lambda: follower.info()["raft_problem"])
        same([client.command(*line.split()) for line in ("MULTI", "INCR n", "PING", "EXEC")],
             ["OK", "QUEUED", "QUEUED", [1, "PONG"]])
        same(replies(client, "INCR n", "MULTI", "INCR n", "EXEC"), [2, "OK", "QUEUED", [3]])


def case_commands_behind_a_blocked_one_wait(_, leader, follower):
    pipeline = encode("INCR", "n") + encode("BLPOP", "q", 0) + encode("INCR", "n")
    with follower.connect() as client:
        client.send(pipeline)
        same(receive(client), 1)
        wait_until_blocked(follower, 1)
        same(follower.client_info(client)["cmd"], "blpop")
        follower.must("CLIENT", "PAUSE", 600_000, "WRITE")
        leader.must("RPUSH", "q", "x")
        got = receive(client), leader.must("GET", "n")
        follower.must("CLIENT", "UNPAUSE")
        same((*got, receive(client)), ([b"q", b"x"], b"1", 2))
    with follower.connect() as client:
        client.send(pipeline)
        wait_until_blocked(leader, 1)
    wait_until_blocked(leader, 0)
    same(leader.must("GET", "n"), b"3")


def case_lost_watch_fails_a_pipelined_transaction(_, leader, follower):
    with follower.connect() as client:
        client.must("WATCH", "a")
        same(leader.must("CLIENT", "KILL", "ADDR", address(client)), 1)
        same(client.must("GET", "a"), None)
        same(replies(client, "INCR n", *["MULTI", "INCR a", "EXEC"] * 2),
             [1, "OK", "QUEUED", None, "OK", "QUEUED", [1]])


def case_many_clients_survive_a_failover(cluster, leader, follower):
    """Half of the clients have a read under way when the leader dies. One client reads last."""
    def everybody_counts():
        for client in clients:
            client.send(encode("INCR", "n"))
        return sorted((receive(client) for client in clients), key=lambda n: (is_error(n), n))

    count = cluster.clients
    leader.must("SET", "large", VALUE)
    with contextlib.ExitStack() as stack:
        slow = stack.enter_context(named_client(follower))
        slow.send(encode("GET", "large") * COPIES)
        expect_output_to_wait_on_leader(leader, follower)
        followers = cluster.others(leader)
        clients = [stack.enter_context(followers[number % 2].connect()) for number in range(count)]
        same(everybody_counts(), list(range(1, count + 1)))
        leader.pause()
        for client in clients[:count // 2]:
            client.send(encode("GET", "n"))
        leader.kill()
        same({receive(client) for client in clients[:count // 2]}, {b"%d" % count})
        # A write that is sent before a node has noticed the loss would get UNCERTAIN.
        for node in followers:
            wait_for("%s has given up its twins" % node, lambda node=node: node.command(
                "GET", "n") == b"%d" % count)
        same(everybody_counts(), list(range(count + 1, 2 * count + 1)))
        expect("the slow client has lost no reply",
               all(slow.read_reply() == BULK for _ in range(COPIES)))


def case_pipelined_transactions_run_once_while_the_leader_changes(cluster, leader, follower):
    lines = ["SELECT 1", "MULTI", "INCR n", "INCR n", "EXEC", "SELECT 0", "PING"] * 20
    results, done = [], threading.Event()

    def count():
        with follower.connect() as client:
            while not done.wait(0.002):
                results.extend(replies(client, *lines))
        results.append("done")

    def progress():
        goal = len(results) + len(lines)
        wait_for("the client goes on", lambda: len(results) > goal or not thread.is_alive())

    thread = threading.Thread(target=count)
    thread.start()
    try:
        for target in (*cluster.others(leader, follower), follower, leader):
            progress()
            cluster.transfer(target)
        progress()
    finally:
        done.set()
        thread.join()
    same(results.pop(), "done")
    for number in range(len(results) // 7):
        same(results[7 * number:7 * number + 7],
             ["OK", "OK", "QUEUED", "QUEUED", [2 * number + 1, 2 * number + 2], "OK", "PONG"])


def run_on_one_cluster(options):
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    flags = ["--cluster-leader-wait-ms", 60000, *STEADY, "--io-threads", IO_THREADS]
    with tempfile.TemporaryDirectory(prefix="holdfast-tunnel-") as folder, \
            Cluster(options.server, folder, flags=flags) as cluster:
        cluster.clients = options.clients

        def run(case, _):
            leader = cluster.settle()
            leader.retry("FLUSHALL")
            case(cluster, leader, cluster.others(leader)[0])
        failures = run_cases(cases_in(globals()), run, options.only)
        if failures:
            cluster.show_logs()
    return failures


OPTIONS = [ONLY, option("--clients", type=int, default=200, help="for the case with a failover")]

if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run_on_one_cluster, options=OPTIONS))
