#!/usr/bin/env python3
"""Commands that are sent to a follower behave as if they had been sent to the leader.

The cases share one cluster of three nodes. Each begins with all nodes running and no keys.
"""

import contextlib
import re
import socket
import sys
import tempfile
import threading
import time

from harness.cases import ONLY, cases_in, run_campaign, run_cases
from harness.checks import expect
from harness.nodes import STEADY, Cluster, fields, is_error, wait_for
from harness.resp import encode, parse
from stage import until_conclusive


def same(actual, expected):
    expect("got %.300r instead of %.300r" % (actual, expected), actual == expected)


def fails(reply, code):
    expect("got %.300r instead of the error %s" % (reply, code), is_error(reply, code))


def replies(client, *lines):
    """Sends the commands as one pipeline. Their arguments are separated by spaces."""
    return [parse(raw) for raw in client.pipeline([line.split() for line in lines])]


def receive(client):
    return parse(client.read_reply())


def wait_until_blocked(node, count):
    """A request of another group can count as blocked for a moment, so it is left out."""
    def are_blocked():
        listed = re.findall(rb" flags=\w*b.* cmd=(?!cluster)", node.must("CLIENT", "LIST"))
        return len(listed) == count == fields(node.must("INFO", "clients"))["blocked_clients"]
    wait_for("%d clients are blocked on %s" % (count, node), are_blocked)


def case_pipeline(_, leader, follower):
    """Local and forwarded commands alternate, and the replies equal the leader's own."""
    lines = ["FLUSHALL", "SET a 1", "PING", "INCR a", "GET", "NOSUCH x", "SELECT 3", "GET a",
             "HSET h f v", "HGETALL h", "LPUSH h x", "ECHO e", "BLPOP none 0.01", "ZADD z 1.5 m",
             "ZSCORE z m", "SELECT 0", "EVAL return(KEYS[1]) 1 k", "MGET a b"] * 3
    commands = [line.split() for line in lines]
    for protocol in (2, 3):
        with leader.connect(protocol) as direct, follower.connect(protocol) as client:
            same(client.pipeline(commands), direct.pipeline(commands))
    before = follower.info()["forwarded_commands"]
    with follower.connect() as client:
        same(replies(client, *["INCR n"] * 3000), list(range(1, 3001)))
        same(follower.info()["forwarded_commands"] - before, 3000)
        same(client.must("WAIT", 2, 0), 2)
        value = bytes(range(256)) * 8192
        same(client.must("SET", "large", value), "OK")
        same(client.must("GET", "large"), value)
        client.send(b'SET inline "a\\x41"\r\nGET inline\r\n*1\r\n$x\r\n')
        same(client.read_until_closed(),
             b"+OK\r\n$2\r\naA\r\n-ERR Protocol error: invalid bulk length\r\n")


def case_client_reply(_, __, follower):
    with follower.connect() as client:
        client.send(b"CLIENT REPLY SKIP\r\nINCR n\r\nINCR n\r\nCLIENT REPLY OFF\r\nINCR n\r\n"
                    b"MULTI\r\nINCR n\r\nEXEC\r\nCLIENT REPLY ON\r\nINCR n\r\nQUIT\r\n")
        same(client.read_until_closed(), b":2\r\n+OK\r\n:5\r\n+OK\r\n")


def case_transactions(_, leader, follower):
    with follower.connect() as client:
        same(replies(client, "MULTI", "SET a 1", "SELECT 2", "CLIENT SETNAME x", "SET a 2", "EXEC",
                     "GET a", "CLIENT GETNAME", "SELECT 0", "GET a")[5:],
             [["OK"] * 4, b"2", b"x", "OK", b"1"])
        fails(replies(client, "MULTI", "INCR a", "GET", "EXEC")[-1], "EXECABORT")
        same(replies(client, "WATCH a", "MULTI", "INCR a", "EXEC")[-1], [2])
        for ending, result in (([], None), (["UNWATCH"], [8]), (["MULTI", "DISCARD"], [8]),
                               (["RESET"], [8])):
            client.must("WATCH", "a")
            leader.must("SET", "a", 7)
            same(replies(client, *ending, "MULTI", "INCR a", "EXEC")[-1], result)
        # Only the leader knows that it is full, so EXEC has to give the reason.
        leader.must("CONFIG", "SET", "maxmemory", 1)
        refused = replies(client, "MULTI", "INCR a", "GET a", "EXEC")
        leader.must("CONFIG", "SET", "maxmemory", 0)
        same(refused[:3], ["OK", "QUEUED", "QUEUED"])
        fails(refused[3], "EXECABORT Transaction discarded because of: OOM")
        same(replies(client, "MULTI", "GET a", "EXEC")[-1], [b"8"])
        # The twin is lost with its watch.
        client.must("WATCH", "a")
        same(leader.must("CLIENT", "KILL", "ADDR", "%s:%d" % client.socket.getsockname()), 1)
        same(client.must("GET", "a"), b"8")
        same(replies(client, "MULTI", "INCR a", "EXEC", "GET a")[2:], [None, b"8"])


def case_users_of_level_1(cluster, *_):
    with Cluster(cluster.binary, cluster.folder + "/level-1", 2, STEADY, level=1) as own:
        check_users_of_each_node(own.leader(), *own.followers())


def case_shared_users(_, leader, follower):
    follower.must("ACL", "SETUSER", "ann", "on", ">secret", "+@all", "~a*")
    with follower.connect() as client:
        client.must("AUTH", "ann", "secret")
        done, denied = replies(client, "SET a 1", "SET b 1")
        same(done, "OK")
        fails(denied, "NOPERM")
    leader.must("ACL", "DELUSER", "ann")


def check_users_of_each_node(leader, follower):
    follower.must("ACL", "SETUSER", "ann", "on", ">secret", "+@all", "~a*")
    with follower.connect() as client:
        client.must("AUTH", "ann", "secret")
        fails(client.command("SET", "a", 1), "NOPERM the user does not exist")
        leader.must("ACL", "SETUSER", "ann", "on", ">other", "+@all", "-multi", "~*")
        done, denied, read = replies(client, "SET a 1", "SET b 1", "GET a")
        same((done, read), ("OK", b"1"))
        fails(denied, "NOPERM")
        fails(replies(client, "MULTI", "INCR a", "EXEC")[-1],
              "EXECABORT Transaction discarded because of: NOPERM")
        same(replies(client, "RESET", "MGET a b"), ["RESET", [b"1", None]])


def case_blocking(_, leader, follower):
    with follower.connect() as client:
        number = client.must("CLIENT", "ID")
        client.send(encode("BLPOP", "q", 0) * 3)
        wait_until_blocked(follower, 1)
        same(follower.must("CLIENT", "UNBLOCK", number), 1)
        same(receive(client), None)
        follower.must("RPUSH", "q", "x")
        same(receive(client), [b"q", b"x"])
        wait_until_blocked(leader, 1)
    wait_until_blocked(leader, 0)
    same(leader.must("RPUSH", "q", "y"), 1)
    with follower.connect() as client:
        client.send(b"INCR n\r\nPING\r\nINCR n\r\nBLPOP q 0\r\n")
        client.socket.shutdown(socket.SHUT_WR)
        same(client.read_until_closed(), b":1\r\n+PONG\r\n:2\r\n*2\r\n$1\r\nq\r\n$1\r\ny\r\n")


def case_subscriptions(_, leader, follower):
    with follower.connect() as old, follower.connect(3) as new:
        same(replies(old, "SUBSCRIBE c", "PING"), [[b"subscribe", b"c", 1], [b"pong", b""]])
        fails(old.command("SELECT", 1), "ERR Can't execute")
        same(replies(new, "SUBSCRIBE c", "PING", "GET a"), [[b"subscribe", b"c", 1], "PONG", None])
        same(follower.must("PUBLISH", "c", "m"), 2)
        same([receive(old), receive(new)], [[b"message", b"c", b"m"]] * 2)
        same(replies(old, "UNSUBSCRIBE", "PING")[1], "PONG")
        same(replies(new, "RESET", "PING"), ["RESET", "PONG"])
        wait_for("the twin ends", lambda: leader.must("PUBSUB", "NUMSUB", "c") == [b"c", 0])


def case_tracking(_, leader, follower):
    with follower.connect(3) as listener, follower.connect() as client:
        number = listener.must("CLIENT", "ID")
        fails(client.command("CLIENT", "TRACKING", "ON", "REDIRECT", number + 1000), "ERR")
        client.must("CLIENT", "TRACKING", "ON", "REDIRECT", number)
        same(replies(client, "CLIENT GETREDIR", "READONLY", "GET a"), [number, "OK", None])
        leader.must("SET", "a", 1)
        same(receive(listener), [b"invalidate", [b"a"]])


def case_output_limit(_, leader, follower):
    leader.must("SET", "large", b"x" * (1 << 20))
    for node in (follower, leader):
        node.must("CONFIG", "SET", "client-output-buffer-limit", "normal 100kb 0 0")
        with follower.connect() as client:
            client.send(encode("GET", "large"))
            expect("no part of the value is sent", b"xxx" not in client.read_until_closed())
        node.must("CONFIG", "SET", "client-output-buffer-limit", "normal 0 0 0")


@contextlib.contextmanager
def setting(node, name, value):
    original = node.must("CONFIG", "GET", name)[1]
    node.must("CONFIG", "SET", name, value)
    try:
        yield
    finally:
        node.must("CONFIG", "SET", name, original)


def named_client(node, protocol=2):
    client = node.connect(protocol)
    client.must("CLIENT", "SETNAME", "slow")
    return client


def client_field(node, field):
    """A number from the CLIENT LIST line of the named client or its twin, or None."""
    for line in node.must("CLIENT", "LIST").decode().splitlines():
        if " name=slow " in line:
            return int(dict(word.split("=", 1) for word in line.split())[field])
    return None


def expect_output_to_wait_on_leader(leader, follower):
    def rests():
        before = client_field(leader, "omem"), client_field(follower, "omem")
        time.sleep(0.2)  # The output must stay the same for this time.
        held = client_field(follower, "tot-mem")
        expect("the follower holds %d bytes" % held, held < 24 << 20)
        return all(before) and before[0] == client_field(leader, "omem")
    wait_for("the output waits on the leader", rests)


VALUE = bytes(range(256)) * 1024
BULK = b"$%d\r\n%s\r\n" % (len(VALUE), VALUE)
COPIES = 200  # These are 50 MB, which is more than the sockets can hold.


def case_slow_reader(cluster, leader, follower):
    """The replies wait on the leader, even after it has stopped leading."""
    leader.must("SET", "large", VALUE)
    with named_client(follower) as client:
        client.send((encode("GET", "large") + encode("INCR", "n")) * COPIES)
        expect_output_to_wait_on_leader(leader, follower)
        cluster.transfer(cluster.others(leader, follower)[0])
        # The client must stay slow for longer than the second after which a twin of a former
        # leader is normally given up.
        time.sleep(1.5)
        for number in range(1, COPIES + 1):
            same((client.read_reply() == BULK, receive(client)), (True, number))


def case_slow_reader_of_one_long_reply(_, leader, follower):
    leader.must("SET", "large", VALUE)
    with named_client(follower, 3) as client, follower.connect() as tracker:
        replies(tracker, "READONLY", "CLIENT TRACKING ON REDIRECT %d" % client.must("CLIENT", "ID"),
                "GET tracked")
        client.send(encode("MGET", *["large"] * COPIES))
        expect_output_to_wait_on_leader(leader, follower)
        leader.must("SET", "tracked", 1)
        wait_for("the follower has the write", lambda: tracker.must("GET", "tracked"))
        expect("the reply is whole", client.read_reply() == b"*%d\r\n" % COPIES + BULK * COPIES)
        same(receive(client), [b"invalidate", [b"tracked"]])
    wait_for("the twin ends", lambda: client_field(leader, "id") is None)
    with named_client(follower) as client:
        client.send(encode("MGET", *["large"] * COPIES))
        expect_output_to_wait_on_leader(leader, follower)
        leader.must("CLIENT", "KILL", "ID", client_field(leader, "id"))
        part = client.read_until_closed()
        expect("nothing follows a reply that was cut short",
               (b"*%d\r\n" % COPIES + BULK * COPIES).startswith(part))


def case_slow_subscriber(_, leader, follower):
    unlimited = ("client-output-buffer-limit", "pubsub 0 0 0")
    with setting(leader, *unlimited), setting(follower, *unlimited), \
            named_client(follower) as client, leader.connect() as publisher:
        client.must("SUBSCRIBE", "c")
        publisher.pipeline([("PUBLISH", "c", VALUE)] * COPIES)
        expect_output_to_wait_on_leader(leader, follower)
        for _ in range(COPIES):
            expect("no message is lost", receive(client) == [b"message", b"c", VALUE])


def case_client_that_sends_before_it_reads(_, leader, follower):
    """Neither its requests nor its replies fit into the sockets."""
    leader.must("SET", "large", VALUE)
    commands = [("GET", "large")] * 100 + [("EXISTS", VALUE)] * 100
    for limit in ("1gb", "2mb"):
        with setting(follower, "client-query-buffer-limit", limit), follower.connect() as client:
            expect("all replies arrive",
                   client.pipeline(commands) == [BULK] * 100 + [b":0\r\n"] * 100)


def case_limits_end_a_slow_reader(_, leader, follower):
    leader.must("SET", "large", VALUE)
    for name, value in [("client-output-buffer-limit", "normal 4mb 0 0"), ("timeout", 1),
                        ("client-output-buffer-limit", "normal 0 4mb 0")]:
        with named_client(follower) as client, setting(follower, name, value):
            client.send(encode("GET", "large") * COPIES)
            wait_for("%s closes it" % name, lambda: client_field(follower, "id") is None)


def case_twins_do_not_count_towards_maxclients(_, leader, follower):
    with contextlib.ExitStack() as stack, setting(leader, "maxclients", 5):
        for _ in range(8):
            stack.enter_context(follower.connect()).must("GET", "a")
        same(leader.command("PING"), "PONG")


def case_moved(_, leader, follower):
    moved = "MOVED 12182 %s:%d" % (leader.host, leader.port)
    with follower.connect() as client:
        same(replies(client, "CONFIG SET cluster-redirect moved", "DBSIZE", "SET foo 1", "MULTI",
                     "SET foo 1", "EXEC", "SPUBLISH c m", "CONFIG SET cluster-redirect forward",
                     "GET foo"), ["OK", 0, moved, "OK", "QUEUED", moved, 0, "OK", None])


def case_planned_changes(cluster, leader, follower):
    """No command fails or runs twice while the leadership moves and the leader stops."""
    third, = cluster.others(leader, follower)
    results, done = [], threading.Event()

    def count():
        with follower.connect() as client:
            while not done.is_set():
                batch = replies(client, "INCR n", "INCR n", "MULTI", "INCR n", "EXEC")
                results.extend(batch[:2] + batch[4])
        results.append("done")

    def progress():
        goal = len(results) + 9
        wait_for("the client goes on", lambda: len(results) > goal or not thread.is_alive())

    thread = threading.Thread(target=count)
    with follower.connect() as watcher, follower.connect() as remote, leader.connect() as local:
        watcher.must("WATCH", "a")
        remote.must("SUBSCRIBE", "c")
        local.must("SUBSCRIBE", "c")
        thread.start()
        try:
            progress()
            cluster.transfer(third)
            same([remote.read_until_closed(), local.read_until_closed()], [b"", b""])
            same(replies(watcher, "MULTI", "SET a 1", "EXEC")[-1], None)
            for target in (follower, leader):
                progress()
                cluster.transfer(target)
            progress()
            leader.stop()
            progress()
        finally:
            done.set()
            thread.join()
    same([(place, got) for place, got in enumerate(results, 1) if got != place],
         [(len(results), "done")])


def check_quick_transfers(cluster):
    """Passes the leadership around once, and expects no further change of the leader.

    A node starts an election by itself only after it has heard no leader for the election timeout.
    An earlier change must come from a request. A later one proves nothing, and gives False.
    """
    def reach_all_nodes():
        cluster.leader().retry("SET", "heard", 1)
        cluster.expect_equal_digests()

    timeout_s = int(cluster.leader().must("CONFIG", "GET", "cluster-election-timeout-ms")[1]) / 1000
    start = time.monotonic()
    reach_all_nodes()
    leader = cluster.leader()
    term = leader.info()["raft_term"]
    targets = [*cluster.others(leader), leader]
    for target in targets:
        cluster.transfer(target)
    # Nothing may happen for two heartbeats, in which a node would repeat an open request.
    time.sleep(timeout_s / 5)
    reach_all_nodes()  # Even a slow node has now had the chance to do so.
    actual, expected = (cluster.leader(), leader.info()["raft_term"]), (leader, term + len(targets))
    if time.monotonic() - start < timeout_s:
        same(actual, expected)
    return actual == expected


def case_finished_transfer_is_not_requested_again(cluster, *_):
    """Each node leads for less than a heartbeat, which is the interval between its requests."""
    for _ in range(3):
        until_conclusive("a finished transfer is not repeated",
                         lambda: check_quick_transfers(cluster))


def case_lost_leader(_, leader, follower):
    """A read is repeated on the next leader, but a write is not. A blocked client is closed."""
    with follower.connect() as reader, follower.connect() as writer, follower.connect() as idle, \
            follower.connect() as blocked:
        blocked.send(encode("BLPOP", "queue", "0"))
        wait_for("the client blocks", lambda: b"flags=b" in idle.must("CLIENT", "LIST"))
        for client in (reader, writer, idle):
            client.must("INCR", "n")
        leader.pause()
        reader.send(encode("GET", "n"))
        writer.send(encode("INCR", "m") * 2)
        same(writer.read_until_closed(),
             b"-UNCERTAIN the connection to the leader was lost, so the command may or may not "
             b"have taken effect\r\n")
        same(receive(reader), b"3")
        same(blocked.read_until_closed(), b"")
        same(idle.must("INCR", "n"), 4)


def case_no_evict_protects_a_new_twin(_, leader, follower):
    """While one protected client exceeds the limit, the leader evicts every other one at once."""
    with leader.connect() as operator, leader.connect() as large, follower.connect() as client:
        for each in (operator, large, client):
            each.must("CLIENT", "NO-EVICT", "ON")
        large.must("MULTI")
        large.must("SET", "queued", b"x" * (1 << 20))
        evicted = fields(operator.must("INFO", "stats"))["evicted_clients"]
        operator.must("CONFIG", "SET", "maxmemory-clients", "256kb")
        try:
            same(client.command("INCR", "n"), 1)
            with leader.connect():
                wait_for("an unprotected client is evicted", lambda: evicted < fields(
                    operator.must("INFO", "stats"))["evicted_clients"])
            same(client.command("INCR", "n"), 2)
        finally:
            operator.must("CONFIG", "SET", "maxmemory-clients", 0)


def case_no_leader(cluster, _, follower):
    """If each command of the pipeline waited, its replies would take more than ten minutes."""
    follower.must("CONFIG", "SET", "cluster-leader-wait-ms", 300)
    cluster.kill_all_but(follower)
    with follower.connect() as client:
        down = "CLUSTERDOWN The cluster is down"
        same(replies(client, *["INCR n"] * 3000, "MULTI", "INCR n", "EXEC", "PING"),
             [down] * 3000 + ["OK", "QUEUED", down, "PONG"])
        client.must("CONFIG", "SET", "cluster-leader-wait-ms", 60000)
        client.send(encode("INCR", "n"))
        cluster.settle()
        same(receive(client), 1)


def run_on_one_cluster(options):
    flags = ["--cluster-leader-wait-ms", "60000", *STEADY]
    with tempfile.TemporaryDirectory(prefix="holdfast-forward-") as folder, \
            Cluster(options.server, folder, flags=flags) as cluster:
        def run(case, _):
            leader = cluster.settle()
            leader.retry("FLUSHALL")
            # A leader that was paused closes its port for a while before it applies that command.
            cluster.expect_equal_digests()
            case(cluster, leader, cluster.others(leader)[0])
        failures = run_cases(cases_in(globals()), run, options.only)
        if failures:
            cluster.show_logs()
    return failures


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run_on_one_cluster, options=[ONLY]))
