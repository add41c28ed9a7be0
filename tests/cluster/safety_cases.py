"""Situations 1 to 10: what clients may see while leaders change and links are cut."""

import collections
import itertools
import random
import time

from harness.checks import expect
from harness.nodes import BROKEN, TRANSIENT, is_error, wait_for
from harness.resp import encode, parse
from harness.server_process import ServerProcess, memory_only
from harness.workload import DONE, MEGABYTE, REFUSED, Appends, Caller, Load, Subscribers, Workers
from stage import configured, term_of, without_election


def depose_by_cut(cluster, leader):
    """Isolates the leader, and returns its successor."""
    cluster.links.isolate(leader)
    return cluster.leader(among=cluster.others(leader))


def reply_or_none(client):
    """The next reply, or None if it is a transient error or the connection ends instead."""
    try:
        reply = parse(client.read_reply())
    except BROKEN:
        return None
    return None if is_error(reply, "UNBLOCKED", *TRANSIENT) else [reply]


def case_01_leader_kills_lose_no_write(stage):
    cluster = stage.shared_cluster()
    with Load(cluster.nodes) as load:
        for _ in range(stage.size(3, 30)):
            load.advance()
            cluster.leader().kill()
            load.appends.verify(cluster.leader())
            cluster.settle()
    load.appends.verify(cluster.leader())


def case_02_forwarded_push_happens_at_most_once(stage):
    cluster = stage.shared_cluster()
    with Load(cluster.nodes, clients=9, rate=900) as load:
        for _ in range(stage.size(1, 20)):
            for _ in range(3):
                load.advance()
                cluster.transfer(random.choice(cluster.followers()))
            load.advance()
            cluster.leader().pause()
            cluster.leader()
            cluster.settle()
        load.advance()
    load.appends.verify(cluster.leader())


class TransactionClient:
    """Pipelines transactions whose replies name the client and show its protocol."""

    def __init__(self, number, node):
        self.key, self.node, self.protocol = "client:%d" % number, node, 2 + number % 2
        self.client = None
        self.completed = 0
        self._numbers = itertools.count()

    def _transaction(self):
        token = b"%s/%d" % (self.key.encode(), next(self._numbers))
        bulk = b"$%d\r\n%s\r\n" % (len(token), token)
        commands = [("MULTI",), ("DEL", self.key), ("HSET", self.key, token, token),
                    ("HGETALL", self.key), ("ECHO", token), ("EXEC",)]
        ending = b":1\r\n" + (b"%1\r\n" if self.protocol == 3 else b"*2\r\n") + bulk * 3
        allowed = [[b"+OK\r\n"]] + [[b"+QUEUED\r\n"]] * 4
        allowed.append([b"*4\r\n:%d\r\n%s" % (deleted, ending) for deleted in (0, 1)])
        return list(zip(commands, allowed))

    def step(self):
        steps = self._transaction() + self._transaction() + self._transaction()
        try:
            self.client = self.client or self.node.connect(self.protocol, timeout_s=10)
            self.client.send(b"".join(encode(*command) for command, _ in steps))
            for command, allowed in steps:
                raw = self.client.read_reply()
                expect("%s of %s gets its own reply, not %r" % (command[0], self.key, raw),
                       raw in allowed or is_error(parse(raw), "EXECABORT", *TRANSIENT))
                self.completed += command == ("EXEC",) and raw in allowed
        except BROKEN:
            self.close()

    def close(self):
        if self.client:
            self.client.close()
        self.client = None


def case_03_pipelined_transactions_get_their_own_replies(stage):
    cluster = stage.shared_cluster(cuttable=True)
    clients = [TransactionClient(number, cluster.nodes[number % 3]) for number in range(50)]
    for client in clients:
        stage.defer(client.close)

    def all_advance():
        before = [client.completed for client in clients]
        wait_for("every client completes a transaction", lambda: workers.check() or all(
            client.completed > count for client, count in zip(clients, before)))

    with Workers(50, lambda number: clients[number].step(), stage.size(200, 1000)) as workers:
        for _ in range(stage.size(1, 30)):
            all_advance()
            depose_by_cut(cluster, cluster.leader())
            cluster.settle()
        all_advance()


def case_04_refused_writes_never_appear(stage):
    cluster = stage.shared_cluster(cuttable=True)
    appends = Appends()
    callers = {node: Caller(lambda node=node: node, timeout_s=10) for node in cluster.nodes}
    for caller in callers.values():
        stage.defer(caller.close)

    def collect(code, nodes):
        goal = appends.errors[code] + 4
        wait_for("writes are answered with " + code, lambda: [
            appends.append(callers[node]) for node in nodes] and appends.errors[code] >= goal)

    with configured(cluster, "cluster-leader-wait-ms", "20"):
        for _ in range(stage.size(1, 20)):
            with configured(cluster, "cluster-redirect", "moved"):
                collect("MOVED", cluster.nodes)
            cut_off = [cluster.leader(), cluster.followers()[0]]
            for node in cut_off:
                cluster.links.isolate(node)
            for node in cut_off:
                collect("CLUSTERDOWN", [node])
            cluster.settle()
            for caller in callers.values():
                wait_for("a write succeeds", lambda: appends.append(caller) == DONE)
    expect("writes were refused", appends.counts[REFUSED] >= 12)
    appends.verify(cluster.leader())


def block_on(node, key):
    """Returns a client that waits in BLPOP on the leader `node`."""
    client = node.connect()
    client.send(encode("BLPOP", key, 0))
    wait_for("BLPOP blocks", lambda: node.server_info("clients")["blocked_clients"], seconds=10)
    return client


def show_nothing_uncommitted(cluster, subscribers):
    leader, waiter = without_election(
        cluster, lambda: (cluster.leader(), block_on(cluster.leader(), "queue")))
    with waiter, leader.connect() as writer, leader.connect() as reader:
        cluster.links.isolate(leader)
        writer.send(encode("EVAL", "redis.call('SET', 'doomed', 1) redis.call('RPUSH', 'queue', 1)"
                           "return redis.call('PUBLISH', 'news', 'doomed')", 0))
        time.sleep(0.05)  # This only makes it likely that the read comes second.
        reader.send(encode("GET", "doomed"))
        cluster.leader(among=cluster.others(leader)).retry("SET", "survivor", 1)
        for name, client in (("write", writer), ("read", reader), ("BLPOP", waiter)):
            reply = reply_or_none(client)
            expect("the cut-off leader answers the %s with %s" % (name, reply), not reply)
    # The successor has committed an entry of its own term, so the write can never win.
    cluster.settle()
    subscribers.synchronize()
    expect("the write is gone", leader.retry("EXISTS", "doomed", "queue") == 0)
    expect("no subscriber heard it", not any(map(subscribers.messages, cluster.nodes)))


def keep_what_was_shown(cluster):
    def pop():
        leader = cluster.leader()
        leader.retry("DEL", "queue")
        with block_on(leader, "queue") as waiter, leader.connect() as writer:
            writer.send(encode("RPUSH", "queue", "first", "second"))
            expect("BLPOP gets the element", reply_or_none(waiter) == [[b"queue", b"first"]])
            for node in cluster.nodes:
                node.kill()
    without_election(cluster, pop)
    leader = cluster.settle()
    expect("the push and the pop stand", leader.retry("LRANGE", "queue", 0, -1) == [b"second"])
    leader.retry("DEL", "queue")


def case_05_what_was_shown_is_never_undone(stage):
    cluster = stage.shared_cluster(cuttable=True)
    with Load(cluster.nodes, rate=60) as load, Subscribers(cluster.nodes, "news") as subscribers:
        for _ in range(stage.size(1, 20)):
            load.advance(5)
            show_nothing_uncommitted(cluster, subscribers)
            with load.paused():
                cluster.expect_equal_digests()
            keep_what_was_shown(cluster)
    load.appends.verify(cluster.leader())


def expect_first_read(node, value):
    """The first read that a node answers at all must give the newest value."""
    def read():
        node.check()
        reply = node.command("GET", "register")
        return None if is_error(reply, *TRANSIENT) else [reply]
    found, = wait_for("%s answers a read" % node, read)
    expect("%s reads %r instead of %r" % (node, found, value), found == value)


def case_06_reads_are_never_old_or_empty(stage):
    cluster = stage.shared_cluster()
    values = (b"%d" % number for number in itertools.count())
    for mode in ("linearizable", "lease") * stage.size(1, 15):
        with configured(cluster, "read-consistency", mode):
            paused = cluster.leader()
            paused.retry("SET", "register", next(values))
            with paused.connect() as reader:
                reader.command("GET", "register")
                paused.pause()
                successor, value = cluster.leader(), next(values)
                successor.retry("SET", "register", value)
                reader.send(encode("GET", "register"))
                paused.resume()
                reply = reply_or_none(reader)
                expect("the paused leader reads %s in %s mode" % (reply, mode),
                       reply in (None, [value]))
            killed, value = cluster.settle(), next(values)
            killed.retry("SET", "register", value)
            killed.kill()
            expect_first_read(cluster.running()[0], value)
            killed.launch()
            expect_first_read(killed, value)


def case_07_cut_off_leader_cannot_remove_the_others(stage):
    cluster = stage.shared_cluster(cuttable=True)
    for _ in range(stage.size(1, 10)):
        alone = cluster.settle()
        cluster.links.isolate(alone)
        caller, appends = Caller(lambda: alone, timeout_s=0.3), Appends()

        def insist():
            for other in cluster.others(alone):
                try:
                    alone.command("CLUSTER", "FORGET", other.id, timeout_s=0.3)
                except BROKEN:
                    pass  # The node is reopening its store.
            expect("the cut-off leader acknowledges nothing", appends.append(caller) != DONE)
        insist()
        successor = cluster.leader(among=cluster.others(alone))
        successor.retry("SET", "history", "of the majority")
        committed = wait_for("%s answers" % alone, alone.info)["raft_commit_index"]
        for _ in range(stage.size(2, 40)):
            insist()
        expect("the cut-off leader commits nothing",
               wait_for("%s answers" % alone, alone.info)["raft_commit_index"] <= committed)
        caller.close()
        alone.kill()  # Otherwise it would pass the requests on to its successor after the cut.
        alone.start()
        cluster.settle()
        expect("there is one history", alone.retry("GET", "history") == b"of the majority"
               and not alone.retry("KEYS", "appends:*"))
        expect("all are still members", alone.member_ids() == {node.id for node in cluster.nodes})


SPIN = """redis.call('SET', KEYS[1], 'begun')
local finish = os.clock() + ARGV[1]
while os.clock() < finish do end
return redis.call('SET', KEYS[1], 'ended')"""


def case_08_heavy_work_causes_no_election(stage):
    cluster = stage.shared_cluster()
    term = term_of(cluster)
    value = random.randbytes(MEGABYTE) * stage.size(8, 256)
    end = time.monotonic() + stage.size(0, stage.options.minutes * 60)
    with Load(cluster.nodes, rate=stage.size(200, 1000)) as load:
        cluster.leader().retry("EVAL", SPIN, 1, "script", stage.size(1, 8))
        cluster.followers()[0].retry("SET", "large", value)
        expect("the large value is intact", cluster.leader().retry("GET", "large") == value)
        while True:
            for node in cluster.nodes:
                load.advance(stage.size(20, 5000))
                node.save()
            if time.monotonic() > end:
                break
    load.appends.verify(cluster.leader())
    if stage.full:
        expect("there was no election", term_of(cluster) == term)


EXACT_COMMANDS = [
    ("FLUSHALL",), ("SET", "n", 1), ("INCR", "n"), ("LPUSH", "n", 1), ("SET", "n", 5, "NX"),
    ("XADD", "s", "1-1", "f", "v"), ("XGROUP", "CREATE", "s", "g", 0),
    ("XREADGROUP", "GROUP", "g", "c", "BLOCK", 10, "STREAMS", "s", ">"), ("XPENDING", "s", "g"),
    ("XREAD", "BLOCK", 10, "STREAMS", "s", "$"), ("BLPOP", "none", 0.01), ("RPUSH", "l", 1, 2),
    ("BLMOVE", "l", "m", "LEFT", "RIGHT", 0), ("ZADD", "z", 1.5, "a"), ("BZPOPMIN", "z", 0),
    ("WATCH", "n"), ("INCR", "n"), ("MULTI",), ("INCR", "n"), ("EXEC",),
    ("WATCH", "n"), ("MULTI",), ("INCR", "n"), ("SELECT", 3), ("SET", "n", 3), ("EXEC",),
    ("GET", "n"), ("SELECT", 0), ("GET", "n"), ("MULTI",), ("NOSUCH",), ("EXEC",),
    ("EVAL", "redis.call('SET', 'half', 1) return redis.error_reply('ERR stop')", 0),
    ("GET", "half"), ("PFADD", "h", 1, 2), ("PFCOUNT", "h"), ("DBSIZE",)]
CHANCE = """redis.call('SADD', 'pool', 1, 2, 3, 4, 5, 6, 7, 8, 9)
local value = table.concat({math.random(), redis.call('TIME')[2], redis.call('SPOP', 'pool'),
                            redis.call('XADD', 's', '*', 'f', 'v'), tostring({})}, ' ')
redis.call('SET', 'brief', 1, 'PX', 20)
redis.call('SET', 'chance', value)
return value"""


def use_stateful_commands(cluster, node, protocol, reference):
    other = random.choice(cluster.others(node))
    with node.connect(protocol) as client, reference.connect(protocol) as standalone:
        for command in EXACT_COMMANDS:
            ours, theirs = client.raw_command(*command), standalone.raw_command(*command)
            expect("%s answers %s with %r, not %r" % (node, command, ours, theirs), ours == theirs)
        value = client.must("EVAL", CHANCE, 0)
        expect("all nodes have the script's value", other.must("GET", "chance") == value)
        client.must("WATCH", "chance")
        other.must("APPEND", "chance", "!")
        expect("a write through another node ends a watch",
               parse(client.pipeline([("MULTI",), ("DEL", "chance"), ("EXEC",)])[-1]) is None)
        client.send(encode("BLPOP", "jobs", 0))
        other.must("RPUSH", "jobs", "job")
        expect("BLPOP is served", parse(client.read_reply()) == [b"jobs", b"job"])
        wait_for("the key expires", lambda: node.must("EXISTS", "brief") == 0)


def case_09_any_node_answers_as_a_standalone_server(stage):
    cluster = stage.shared_cluster()
    with ServerProcess(stage.binary, memory_only(stage.binary), tls=False) as reference:
        for node, protocol in list(itertools.product(cluster.nodes, (2, 3))) * stage.size(1, 50):
            without_election(
                cluster, lambda: use_stateful_commands(cluster, node, protocol, reference))
            cluster.expect_equal_digests()


def publish_through_all(cluster, numbers, count):
    """Returns the messages that were acknowledged."""
    callers = [Caller(lambda node=node: node, timeout_s=10) for node in cluster.nodes]
    published = []

    def publish(number):
        message = b"%d" % next(numbers)
        if callers[number].call("PUBLISH", "news", message)[0] == DONE:
            published.append(message)
    with Workers(len(callers), publish, 1000) as workers:
        wait_for("messages are published", lambda: workers.check() or len(published) >= count)
    for caller in callers:
        caller.close()
    return published


def expect_one_order(subscribers, nodes):
    heard = {node: subscribers.messages(node) for node in nodes}
    for node, messages in heard.items():
        repeated = [message for message, n in collections.Counter(messages).items() if n > 1]
        expect("%s repeats no message: %s" % (node, repeated), not repeated)
    for first, second in itertools.combinations(heard.values(), 2):
        common = set(first) & set(second)
        expect("subscribers hear one order",
               [each for each in first if each in common]
               == [each for each in second if each in common])


def case_10_subscribers_hear_one_order(stage):
    cluster = stage.shared_cluster(cuttable=True)
    numbers, count = itertools.count(), stage.size(100, 2000)

    def lose_nothing():
        subscribers.synchronize()
        published = set(publish_through_all(cluster, numbers, count))
        subscribers.synchronize()
        for node in cluster.nodes:
            expect("%s hears every message" % node, published <= set(subscribers.messages(node)))

    with Subscribers(cluster.nodes, "news") as subscribers:
        for _ in range(stage.size(1, 10)):
            without_election(cluster, lose_nothing)
            leader = cluster.leader()
            with leader.connect() as writer:  # Its write makes the leader reopen its store.
                cluster.links.isolate(leader)
                writer.send(encode("SET", "uncommitted", 1))
                depose_by_cut(cluster, leader)
            cluster.settle()
            cluster.followers()[0].kill()
            publish_through_all(cluster, numbers, count // 4)
        without_election(cluster, lose_nothing)
    expect_one_order(subscribers, cluster.nodes)
