"""Plain clients use all groups of a sharded cluster through any node."""

import hashlib
import itertools
import os
import ssl
import threading

from forward_test import fails, receive, replies, same, wait_until_blocked
from harness.checks import expect
from harness.groups import SLOTS_PER_SHARD, slot_of
from harness.nodes import BROKEN, fields, is_error, wait_for
from harness.resp import Client, TimedOut, encode
from harness.server_process import reserve_port

# A slow machine must not turn a wait for a leader into CLUSTERDOWN, or cause an election.
PATIENT = ["--cluster-leader-wait-ms", "60000", "--cluster-election-timeout-ms", "3000"]


def scan_step(client, cursor):
    cursor, keys = client.must("SCAN", cursor, "COUNT", 7)
    return int(cursor), keys


def scan_all(client, cursor=0):
    found = []
    while True:
        cursor, keys = scan_step(client, cursor)
        found += keys
        if cursor == 0:
            return found


def shard_range(key):
    first = slot_of(key) // SLOTS_PER_SHARD * SLOTS_PER_SHARD
    return "%d-%d" % (first, first + SLOTS_PER_SHARD - 1)


def check_keys(client, a, b):
    same(replies(client, "SET %s 1" % a, "INCR " + b, "INCR " + b, "PING", "INCR " + a,
                 "MULTI", "INCR " + b, "GET " + b, "EXEC", "SELECT 1", "GET " + b, "SELECT 0"),
         ["OK", 1, 2, "PONG", 2, "OK", "QUEUED", "QUEUED", [3, b"3"], "OK", None, "OK"])
    same(client.must("WAIT", 0, 0), 0)
    same(client.must("WAIT", 1, 20), 0)  # One of the groups has no replica.
    fails(client.command("RENAME", a, b), "CROSSSLOT")
    names = [b"name%d" % number for number in range(40)]
    same(client.must("MSET", *(word for name in names for word in (name, name))), "OK")
    same(client.must("MGET", "absent", *names, names[0]), [None, *names, names[0]])
    same(client.must("EXISTS", "absent", *names), len(names))
    same(client.must("UNLINK", a, b, "absent"), 2)
    same(client.must("DBSIZE"), len(names))
    same(sorted(client.must("KEYS", "*")), sorted(names))
    same(sorted(scan_all(client)), sorted(names))
    fails(client.command("SCAN", "x"), "ERR")
    same(client.must("FLUSHALL"), "OK")
    same(replies(client, "DBSIZE", "RANDOMKEY", "SET %s 1" % b, "RANDOMKEY", "FLUSHDB", "GET " + b),
         [0, None, "OK", b.encode(), "OK", None])
    answers = replies(client, "MULTI", "DBSIZE", "EXEC")
    fails(answers[1], "ERR")
    fails(answers[2], "EXECABORT")


def check_watches(client, other, keys):
    for key in keys:
        transaction = ["MULTI", "SET %s mine" % key, "EXEC"]
        client.must("WATCH", key)
        same(replies(client, *("GET " + each for each in keys), *transaction)[-1], ["OK"])
        client.must("WATCH", key)
        other.must("SET", key, "theirs")
        same(replies(client, *transaction)[-1], None)
        client.must("WATCH", key)
        fails(client.command("WATCH", next(each for each in keys if each != key)), "CROSSSLOT")
        same(replies(client, "UNWATCH", "DEL " + key), ["OK", 1])


def check_scripts(client, keys):
    for number, key in enumerate(keys):
        text = "return %d" % number
        digest = hashlib.sha1(text.encode()).hexdigest()
        same(client.must("EVAL", text, 1, key), number)
        same([client.must("EVALSHA", digest, 1, each) for each in keys], [number] * 2)
    digest = client.must("SCRIPT", "LOAD", "return 7")
    same([client.must("EVALSHA", digest, 1, key) for key in keys], [7, 7])
    same(client.must("SCRIPT", "EXISTS", digest, "0" * 40), [1, 0])
    client.must("SCRIPT", "FLUSH")
    for key in keys:
        fails(client.command("EVALSHA", digest, 1, key), "NOSCRIPT")


def check_own_script_cache(node, key):
    """A follower runs the scripts of stale reads from its own cache."""
    with node.connect() as client:
        client.must("CLUSTER", "CONSISTENCY", "stale")
        same(client.must("EVAL_RO", "return 8", 1, key), 8)
        client.must("SCRIPT", "FLUSH")
        digest = hashlib.sha1(b"return 8").hexdigest()
        fails(client.command("EVALSHA_RO", digest, 1, key), "NOSCRIPT")
        client.must("SCRIPT", "LOAD", "return 8")
        same(node.server_info("memory")["number_of_cached_scripts"], 1)


def check_kill(node, key):
    with node.connect() as client:
        fails(client.command("SCRIPT", "KILL"), "NOTBUSY")
        client.send(encode("EVAL", "while true do end", 1, key))
        wait_for("the script is killed", lambda: node.command("SCRIPT", "KILL") == "OK")
        fails(receive(client), "ERR")


def check_blocking(cluster, node, other, keys):
    for key in keys:
        with node.connect() as client:
            number = client.must("CLIENT", "ID")
            client.send(encode("BLPOP", key, 0) * 2)
            wait_for("the client is unblocked", lambda: node.must("CLIENT", "UNBLOCK", number))
            same(receive(client), None)
            wait_until_blocked(cluster.owner_of(key).leader(), 1)
            other.must("RPUSH", key, "x")
            same(receive(client), [key.encode(), b"x"])


def check_subscriptions(node, other, a, b):
    with node.connect() as client:
        same(client.must("SUBSCRIBE", "c"), [b"subscribe", b"c", 1])
        same(client.must("SSUBSCRIBE", a), [b"ssubscribe", a.encode(), 1])
        fails(client.command("SSUBSCRIBE", b), "ERR")
        fails(client.command("GET", b), "ERR")
        same(other.must("PUBLISH", "c", "m"), 1)
        same(receive(client), [b"message", b"c", b"m"])
        same([reply[2] for reply in replies(client, "UNSUBSCRIBE", "SUNSUBSCRIBE")], [0, 0])
        same(client.must("SSUBSCRIBE", b), [b"ssubscribe", b.encode(), 1])
        same(other.must("PUBSUB", "SHARDNUMSUB", a, b), [a.encode(), 0, b.encode(), 1])
        same(other.must("SPUBLISH", b, "m"), 1)
        same(receive(client), [b"smessage", b.encode(), b"m"])
        same(replies(client, "SUNSUBSCRIBE", "GET " + b), [[b"sunsubscribe", b.encode(), 0], None])


def check_tracking(node, other, keys):
    def expect_invalidations(client):
        for key in keys:
            other.must("SET", key + "{%s}" % key, "not cached")
            other.must("SET", key, "v")
            same(receive(client), [b"invalidate", [key.encode()]])

    with node.connect(3) as client:
        fails(client.command("CLIENT", "TRACKING", "ON", "REDIRECT", 1), "ERR")
        client.must("CLIENT", "TRACKING", "ON", "OPTIN")
        for key in keys:
            replies(client, "CLIENT CACHING YES", "GET " + key, "GET %s{%s}" % (key, key))
        expect_invalidations(client)
        same(replies(client, "CLIENT TRACKING OFF", "CLIENT TRACKING ON BCAST"), ["OK", "OK"])
        for key in keys:
            other.must("DEL", key)
            same(receive(client), [b"invalidate", [key.encode()]])


def case_plain_clients_use_any_node(stage):
    flags = PATIENT + ["--cluster-split-commands", "yes"]
    cluster = stage.sharded_cluster(sizes=(1, 2), flags=flags)
    keys = [cluster.key_of(name) for name in "ab"]
    other = stage.enter(cluster.root.leader().connect())
    for node in cluster.nodes:
        with node.connect() as client:
            check_keys(client, *keys)
            check_watches(client, other, keys)
            check_scripts(client, keys)
        check_own_script_cache(node, cluster.key_of(node.cluster.name))
        check_blocking(cluster, node, other, keys)
        check_subscriptions(node, other, *keys)
        check_tracking(node, other, keys)
        other.must("FLUSHALL")
    other.must("CONFIG", "SET", "busy-reply-threshold", 10)
    check_kill(cluster.root.leader(), keys[1])
    other.must("CONFIG", "SET", "requirepass", "secret")
    for node in cluster.nodes:
        wait_for("%s wants a login" % node, lambda: is_error(node.command("PING"), "NOAUTH"))
        fails(node.command("FLUSHALL"), "NOAUTH")
    other.must("CONFIG", "SET", "requirepass", "")


def case_redirections_plain_port_and_lost_group(stage):
    cluster = stage.sharded_cluster(flags=PATIENT + ["--cluster-redirect", "moved"])
    first, second = (group.leader() for group in cluster.groups.values())
    a, b = (cluster.key_of(name) for name in "ab")
    port = stage.enter(reserve_port()).getsockname()[1]
    first.flags += ["--cluster-plain-port", port]
    first.stop()
    cluster.settle()
    same(first.command("GET", b), "MOVED %d %s:%d" % (slot_of(b), second.host, second.port))
    same(second.command("GET", a), "MOVED %d %s:%d" % (slot_of(a), first.host, first.port))
    same(second.retry("PUBLISH", "c", "m"), 0)
    with Client(port, timeout_s=120) as plain:
        same(replies(plain, "SET %s 1" % a, "SET %s 2" % b, "DBSIZE"), ["OK", "OK", 2])
        same(fields(plain.must("INFO", "server"))["redis_mode"], "standalone")
        same(first.must("DBSIZE"), 1)
        fails(plain.command("MGET", a, b), "CROSSSLOT")
        fails(plain.command("CLUSTER", "GROUP", "seed"), "NOPERM")
        same(replies(plain, "MULTI", "WATCH " + b, "DISCARD"),
             ["OK", "ERR WATCH inside MULTI is not allowed", "OK"])
        second.kill()
        first.must("CONFIG", "SET", "cluster-leader-wait-ms", 100)
        answers = replies(plain, "GET " + b, "INCR " + a, "INCR " + b, "DBSIZE", "GET " + a)
        same([is_error(answer, "CLUSTERDOWN") or answer for answer in answers],
             [True, 2, True, True, b"2"])
        first.must("CONFIG", "SET", "cluster-leader-wait-ms", 60000)
        second.start()
        same(plain.must("INCR", b), 3)


def is_closed_by(client, *command):
    try:
        return is_error(client.command(*command), "UNCERTAIN")  # Its twin has been closed.
    except TimedOut:
        raise
    except BROKEN:
        return True


def case_split_commands_in_a_single_group(stage):
    cluster = stage.own_cluster(size=2, flags=PATIENT + [
        "--cluster-split-commands", "yes", "--cluster-cross-slot", "refuse"])
    leader = cluster.leader()
    with leader.connect(protocol=3) as client:
        same(replies(client, "MSET a 1 b 2", "WAIT 1 0", "MGET a b"), ["OK", 1, [b"1", b"2"]])
        client.must("CLIENT", "TRACKING", "ON")
        fails(client.command("MGET", "a", "b"), "CROSSSLOT")
    keys = ["key%d" % number for number in range(20)]
    leader.must("MSET", *(word for key in keys for word in (key, bytes(10000))))
    leader.must("CONFIG", "SET", "client-output-buffer-limit", "normal 100kb 0 0")
    with leader.connect() as client:
        for _ in range(3):
            same(client.must("MGET", *keys[:4]), [bytes(10000)] * 4)
        expect("a long reply exceeds the limit", is_closed_by(client, "MGET", *keys))


def case_plain_port_is_no_way_around_tls(stage):
    cluster = stage.own_cluster(size=1)
    node = cluster.leader()
    port = stage.enter(reserve_port()).getsockname()[1]
    authority, certificate, key = (os.path.join(cluster.certificates, name)
                                   for name in ("ca.crt", node.name + ".crt", node.name + ".key"))
    node.stop()
    node.flags += ["--port", 0, "--tls-port", node.port, "--cluster-plain-port", port,
                   "--tls-cert-file", certificate, "--tls-key-file", key,
                   "--tls-ca-cert-file", authority]
    node.launch()
    context = ssl.create_default_context(cafile=authority)
    context.check_hostname = False
    context.load_cert_chain(certificate, key)

    def answers():
        node.check()
        with Client(port, tls=context) as client:
            return client.command("PING") == "PONG"
    wait_for("the plain port answers with TLS", answers)
    with Client(port) as client:
        expect("the plain port refuses a client without TLS", is_closed_by(client, "PING"))
    open_port = stage.enter(reserve_port()).getsockname()[1]
    for setting in (("port", open_port), ("tls-port", 0)):
        with Client(port, tls=context) as client:
            client.must("CONFIG", "SET", *setting)
        expect("the plain port keeps TLS after a change of " + setting[0], answers())
        with Client(port) as client:
            expect("it still refuses a client without TLS", is_closed_by(client, "PING"))


class Counter(threading.Thread):
    """Increments keys in pipelines, and checks that each increment runs once."""

    def __init__(self, node, keys):
        super().__init__(daemon=True)
        self.node, self.keys = node, keys
        self.rounds, self.problem, self.stopping = 0, None, threading.Event()

    def run(self):
        try:
            with self.node.connect() as client:
                while not self.stopping.wait(0.01):
                    same(replies(client, *("INCR " + key for key in self.keys)),
                         [self.rounds + 1] * len(self.keys))
                    self.rounds += 1
        except Exception as error:  # The case reports it.
            self.problem = error

    def finish(self):
        before = self.rounds
        wait_for("the counter goes on", lambda: self.problem or self.rounds > before)
        self.stopping.set()
        self.join()
        expect("the counter on %s failed: %r" % (self.node, self.problem), self.problem is None)


def case_plain_clients_follow_moving_slots(stage):
    cluster = stage.sharded_cluster(flags=PATIENT)
    source, target = (group.leader() for group in cluster.groups.values())
    tag = "{%s}" % cluster.key_of("a")
    stays = "{%s}" % cluster.key_of("b")
    names = [b"name%d" % number for number in range(60)]
    names += [b"%s%d" % (tag.encode(), number) for number in range(20)]
    client = stage.enter(source.connect())
    same(replies(client, *("SET %s v" % name.decode() for name in names)), ["OK"] * len(names))
    client.must("XADD", tag + "stream", "1-1", "f", "old")
    counters = [Counter(node, [prefix + "n%s" % node for prefix in (tag, stays)])
                for node in cluster.nodes]
    for counter in counters:
        stage.defer(counter.stopping.set)
        counter.start()
    wait_for("the counters exist", lambda: all(each.rounds or each.problem for each in counters))
    size = client.must("DBSIZE")
    poppers, readers, watchers, subscribers = (
        [stage.enter(node.connect()) for node in cluster.nodes] for _ in range(4))
    for popper, reader, watcher, subscriber in zip(poppers, readers, watchers, subscribers):
        popper.send(encode("BLPOP", tag + "list", 3600))
        reader.send(encode("XREAD", "BLOCK", 3600000, "STREAMS", tag + "stream", "$"))
        watcher.must("WATCH", tag + "0")
        subscriber.must("SSUBSCRIBE", tag)
    wait_until_blocked(source, 4)
    cursor, scanned = scan_step(client, 0)
    monitor = stage.enter(target.connect())
    monitor.must("MONITOR")

    def has_moved():
        same(client.must("DBSIZE"), size)
        return cluster.owner_of(tag).name == "b"
    cluster.tool("move", shard_range(tag), "b")
    wait_for("the slots have moved", has_moved)
    for counter in counters:
        counter.finish()
    resumed = []
    while len(resumed) < 4:
        words = str(receive(monitor)).replace('"', "").split("] ")[1].split()
        if words[0] in ("BLPOP", "XREAD"):
            resumed.append(words)
    for words in resumed:
        left_s = float(words[2]) / (1 if words[0] == "BLPOP" else 1000)
        expect("%s has its remaining timeout" % words, 3000 < left_s < 3600 and "$" not in words)
    client.must("RPUSH", tag + "list", "x", "x")
    client.must("XADD", tag + "stream", "2-1", "f", "new")
    for popper, reader, watcher, subscriber in zip(poppers, readers, watchers, subscribers):
        same(receive(popper)[1], b"x")
        same(receive(reader)[0][1], [[b"2-1", [b"f", b"new"]]])
        same(replies(watcher, "MULTI", "DEL " + tag + "0", "EXEC")[-1], None)
        same(subscriber.read_until_closed(), b"")
    scanned += scan_all(client, cursor)
    same((len(scanned), set(names) - set(scanned)), (size, set()))


def follow_redirections(clients, port, *command):
    """Runs a command like a cluster client that follows three redirections."""
    for _ in range(4):
        reply = clients[port].command(*command)
        if not is_error(reply, "MOVED"):
            return reply
        port = int(reply.rsplit(":", 1)[1])
    return reply


def case_keyspace_stays_whole_during_a_drain(stage):
    flags = PATIENT + ["--cluster-redirect", "moved"]
    cluster = stage.sharded_cluster(sizes=(1, 1, 1), flags=flags)
    node = cluster.groups["c"].leader()
    port = stage.enter(reserve_port()).getsockname()[1]
    node.flags += ["--cluster-plain-port", port]
    node.stop()
    cluster.settle()
    plain = stage.enter(Client(port, timeout_s=120))
    clients = {each.port: stage.enter(each.connect()) for each in cluster.nodes}
    counter = cluster.key_of("b")
    names = sorted([counter.encode()] + [b"name%d" % number for number in range(30)])
    same(replies(plain, *("SET %s 0" % name.decode() for name in names)), ["OK"] * len(names))
    counts = itertools.count(1)

    def is_drained(name):
        for first in clients:
            same(follow_redirections(clients, first, "INCR", counter), next(counts))
        same(plain.must("INCR", counter), next(counts))
        same(plain.must("DBSIZE"), len(names))
        same(sorted(plain.must("KEYS", "*")), names)
        same(sorted(scan_all(plain)), names)
        return name not in cluster.map().owners
    for _ in range(stage.size(1, 5)):
        cluster.tool("drain", "b")
        wait_for("the group is drained", lambda: is_drained("b"))
        cluster.tool("rebalance", "--weight", "b=1")
    same(replies(plain, "FLUSHALL", "DBSIZE"), ["OK", 0])
    cluster.tool("rebalance", "--wait")
    same(plain.must("KEYS", "*"), [])
