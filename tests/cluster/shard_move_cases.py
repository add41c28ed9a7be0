"""Cases of sharding_test.py in which slots move with their data.

Each command goes to the cluster and to a standalone server. The two must give the same replies, and
must have the same keys, values and expiry times after a move.
"""

import contextlib
import itertools
import os
import random
import re
import threading
import time

from harness.checks import PATIENCE_S, expect
from harness.disk_limit import SMALLEST_MAX_DISK
from harness.groups import SLOTS_PER_SHARD, key_in, map_of, slot_of
from harness.nodes import NOTHING_RAN, STEADY, is_error, wait_for
from harness.resp import parse
from harness.server_process import ServerProcess

MEGABYTE = 1 << 20
MAXMEMORY = 4 * MEGABYTE
MOVING_SLOTS = "0-1023,2048-2111"
MOVING_SHARDS = [*range(16), 32]
MOVING_TAGS = [key_in(0, 63), key_in(500, 900), key_in(1023, 1023), key_in(2048, 2048)]
TAGS = MOVING_TAGS + [key_in(1024, 1024), key_in(2112, 2112)]  # These two stay in the group a.
DATABASES = (0, 3, 15)
FAR_MS = 4102444800000
DELIVERED_MS = 1234567890123
CRAWL = 20000  # At this rate, a copy lasts longer than a test waits for anything.
SCRIPT = "redis.call('INCRBY', KEYS[1], 3) return redis.call('RPUSH', KEYS[2], ARGV[1])"
LIBRARY = "#!lua name=l\nredis.register_function('f', function() return 1 end)"


def named(tag, name):
    return "{%s}%s" % (tag, name)


def small_keys(tag):
    """Commands that make a key of each type, with all that such a key can carry."""
    def key(name):
        return named(tag, name)
    stream = key("stream")
    return [
        ("SET", key("text"), "text", "PXAT", FAR_MS), ("SET", key("empty"), ""),
        ("SET", key("number"), -5), ("SET", key("long name" * 200), b"\0\r\n\xff"),
        ("PFADD", key("sketch"), *range(300)), ("SETBIT", key("bits"), 100000, 1),
        ("RPUSH", key("list"), "", 7, *range(200)), ("PEXPIREAT", key("list"), FAR_MS + 1),
        ("SADD", key("integers"), *range(20)), ("SADD", key("set"), "a", "", 3),
        ("ZADD", key("scores"), "-inf", "low", 0.1, "tenth", 1e300, "high", 2, "two"),
        ("HSET", key("hash"), "a", 1, "b", 2, "c", 3),
        ("HPEXPIREAT", key("hash"), FAR_MS + 2, "FIELDS", 2, "a", "b"),
        *(("XADD", stream, "1-%d" % number, "n", number) for number in range(1, 8)),
        ("XGROUP", "CREATE", stream, "readers", 0), ("XGROUP", "CREATE", stream, "late", "$"),
        ("XGROUP", "CREATECONSUMER", stream, "readers", "idle"),
        ("XREADGROUP", "GROUP", "readers", "first", "COUNT", 4, "STREAMS", stream, ">"),
        ("XCLAIM", stream, "readers", "second", 0, "1-2", "TIME", DELIVERED_MS, "RETRYCOUNT", 9),
        ("XDEL", stream, "1-3"), ("XADD", key("trimmed"), "MAXLEN", 0, "5-5", "n", 1)]


def large_keys(rng, megabytes):
    """Commands for so much data in the moving slots. The hash alone is larger than memory."""
    tag, hash_bytes = MOVING_TAGS[1], max(5 * MAXMEMORY // 4, megabytes * MEGABYTE // 4)
    for first in range(0, hash_bytes // 2000, 50):
        yield ("HSET", named(tag, "large hash"), *itertools.chain.from_iterable(
            (field, rng.randbytes(2000)) for field in range(first, first + 50)))
    yield ("HPEXPIREAT", named(tag, "large hash"), FAR_MS, "FIELDS", 2, 5, 1500)
    yield ("SET", named(tag, "long text"), rng.randbytes(MEGABYTE + 1), "PXAT", FAR_MS)
    for number in range(1, 301):
        yield ("XADD", named(tag, "large stream"), "%d-0" % number, "n", rng.randbytes(500))
    yield ("XGROUP", "CREATE", named(tag, "large stream"), "readers", 0)
    yield ("XREADGROUP", "GROUP", "readers", "first", "COUNT", 200, "STREAMS",
           named(tag, "large stream"), ">")
    members = [rng.randbytes(100) for _ in range(1000)]
    yield ("RPUSH", named(tag, "large list"), *members)
    yield ("SADD", named(tag, "large set"), *members)
    yield ("ZADD", named(tag, "large scores"), *itertools.chain.from_iterable(
        (rng.randrange(1000) / 8, member) for member in members))
    yield from plain_keys(rng, (megabytes - 1) * MEGABYTE - hash_bytes)


def small_module_keys(tag):
    """These are apart from `small_keys`, which is also sent to a Redis without modules."""
    def key(name):
        return named(tag, name)
    return [("JSON.SET", key("document"), "$", '{"n":1,"é":[1.0,-0.0,null,{"n":2}],"log":[]}'),
            ("PEXPIREAT", key("document"), FAR_MS + 3), ("JSON.SET", key("scalar"), "$", '""'),
            ("JSON.SET", key("vector"), "$", "[0.1,2.5]", "FPHA", "FP16"),
            ("BF.MADD", key("filter"), *range(350)), ("BF.RESERVE", key("empty filter"), 0.1, 5)]


def large_module_keys(rng):
    document, plain, paged = (named(MOVING_TAGS[1], "large " + name)
                              for name in ("document", "filter", "paged filter"))
    rows = ('{"n":%d,"text":"%s"}' % (number, rng.randbytes(100).hex()) for number in range(1000))
    return [("JSON.SET", document, "$", "[%s]" % ",".join(rows)),
            ("BF.INSERT", plain, "CAPACITY", 200_000, "ITEMS", *range(100)),
            ("BF.INSERT", paged, "CAPACITY", 200_000, "PAGED", "ITEMS", *range(20))]


def module_writes(rng, tag, number):
    def key(name):
        return named(tag, name)
    writes = [("JSON.NUMINCRBY", key("document"), "$..n", 1), ("BF.ADD", key("filter"), -number),
              ("JSON.ARRAPPEND", key("document"), "$.log", number)]
    if tag == MOVING_TAGS[1]:
        writes += [("JSON.DEL", key("large document"), "$[%d]" % rng.randrange(100)),
                   ("BF.ADD", key(rng.choice(("large filter", "large paged filter"))), -number)]
    return writes


def plain_keys(rng, total_bytes):
    for number in range(total_bytes // 16000):
        yield ("SET", named(rng.choice(MOVING_TAGS), number), rng.randbytes(16000))


def some_writes(rng, tag, number):
    """A lost or repeated command of these changes the data or a later reply."""
    def key(name):
        return named(tag, name)
    return rng.choice([
        [("INCR", key("number")), ("APPEND", key("text"), number)],
        [("RPUSH", key("list"), number), ("LMOVE", key("list"), key("taken"), "LEFT", "RIGHT")],
        [("EVAL", SCRIPT, 2, key("number"), key("list"), number)],
        [("MULTI",), ("HINCRBY", key("hash"), "a", 1), ("ZINCRBY", key("scores"), 0.5, "two"),
         ("EXEC",)],
        [("XADD", key("stream"), "%d-0" % (number + 2), "n", number),
         ("XREADGROUP", "GROUP", "readers", "third", "COUNT", 1, "STREAMS", key("stream"), ">")],
        [("COPY", key("list"), key("copy"), "DB", 3, "REPLACE"),
         ("SUNIONSTORE", key("union"), key("set"), key("integers"))],
        [("SET", key("traveller"), number), ("RENAME", key("traveller"), key(-number)),
         ("MOVE", key(-number), 15)],
        [("HSET", key("large hash"), rng.randrange(3000), number),
         ("SETRANGE", key("long text"), rng.randrange(1000), number)],
        [("APPEND", key(rng.randrange(300)), number), ("DEL", key(rng.randrange(300)))],
        [("XAUTOCLAIM", key("stream"), "readers", "fourth", 0, 0, "COUNT", 2, "JUSTID"),
         ("XTRIM", key("stream"), "MAXLEN", 6), ("XACK", key("stream"), "readers", "1-4")],
        [("ZUNIONSTORE", key("sum"), 2, key("sum"), key("scores")), ("ZPOPMIN", key("sum")),
         ("BITOP", "XOR", key("bits"), key("bits"), key("text")),
         ("HINCRBYFLOAT", key("hash"), "b", 0.25),
         ("GETEX", key("empty"), "PXAT", FAR_MS + number)],
        [("PFADD", key("sketch"), number), ("PFCOUNT", key("sketch")),
         ("SORT", key("integers"), "DESC", "STORE", key("sorted"))]])


def describe_stream(client, key):
    """All that a stream holds beside its entries, except for the times of this run."""
    def pairs(reply):
        return {name: value for name, value in zip(reply[::2], reply[1::2])
                if not name.startswith((b"radix", b"seen", b"active", b"entries-r", b"lag"))}
    stream = pairs(client.must("XINFO", "STREAM", key, "FULL", "COUNT", 0))
    stream[b"groups"] = [pairs(group) for group in stream[b"groups"]]
    for group in stream[b"groups"]:
        group[b"pending"] = [(entry, consumer, time_ms == DELIVERED_MS, deliveries)
                             for entry, consumer, time_ms, deliveries in group[b"pending"]]
        group[b"consumers"] = [(consumer[b"name"], consumer[b"pel-count"])
                               for consumer in map(pairs, group[b"consumers"])]
    return stream, client.must("XINFO", "GROUPS", key)


def describe(client, keys):
    replies = client.pipeline([command for key in keys for command in (
        ("DEBUG", "DIGEST-VALUE", key), ("PEXPIRETIME", key), ("TYPE", key))])
    described = {}
    for number, key in enumerate(keys):
        described[key] = facts = [parse(reply) for reply in replies[3 * number:3 * number + 3]]
        expect("%r can be described: %s" % (key, facts), not any(map(is_error, facts)))
        if facts[2] == "hash":
            facts.append(client.must("HPEXPIRETIME", key, "FIELDS", 5, "a", "b", "c", 5, 1500))
        if facts[2] == "stream":
            facts.append(describe_stream(client, key))
    return described


class Pair:
    """A cluster with the groups a and b, and the standalone server that it is compared with."""

    def __init__(self, stage, sizes, flags=()):
        self.cluster = stage.sharded_cluster(sizes=sizes, flags=["--maxmemory", MAXMEMORY, *flags])
        self.source, self.target = self.cluster.groups["a"], self.cluster.groups["b"]
        folder = os.path.join(stage.folder, "standalone")
        os.makedirs(folder)
        volatile = ["--appendonly", "no", "--save", "", "--enable-debug-command", "yes"]
        self.standalone = stage.enter(ServerProcess(stage.binary, volatile, folder, tls=False))
        self.uncertain_tags = set()

    @contextlib.contextmanager
    def clients(self, database=0):
        with self.source.leader().connect() as own, self.standalone.connect() as other:
            own.must("SELECT", database)
            other.must("SELECT", database)
            yield own, other

    def load(self, commands, database=0):
        commands = iter(commands)
        with self.clients(database) as (own, other):
            while batch := list(itertools.islice(commands, 20)):
                replies = own.pipeline(batch)
                expect("the data is loaded: %.300r" % replies,
                       replies == other.pipeline(batch) and b"-" not in [r[:1] for r in replies])

    def load_small_keys(self):
        for database in DATABASES:
            for tag in TAGS if database == 0 else TAGS[::3]:
                self.load(small_keys(tag) + small_module_keys(tag), database)

    def write(self, clients, tag, commands):
        """Only an election makes a write fail, and the keys of its tag are then left out."""
        replies = clients[0].pipeline(commands)
        if any(is_error(parse(reply), "UNCERTAIN", *NOTHING_RAN) for reply in replies):
            self.uncertain_tags.add(tag)
        expected = clients[1].pipeline(commands)
        expect("%s gives %r, not %r" % (commands, expected, replies),
               tag in self.uncertain_tags or replies == expected)

    @contextlib.contextmanager
    def writing(self):
        """Writes in the background. It yields a function that waits for so many more writes."""
        rng, stop, done, failures = random.Random(2), threading.Event(), [], []

        def run():
            try:
                with self.clients() as clients:
                    while not stop.wait(0.005):
                        tag = rng.choice(TAGS)
                        draw = module_writes if rng.random() < 0.15 else some_writes
                        self.write(clients, tag, draw(rng, tag, len(done) + 1))
                        done.append(tag)
            except Exception as error:  # The case's own thread raises it.
                failures.append(error)

        def await_writes(count):
            wanted = len(done) + count
            wait_for("writes go on", lambda: failures or len(done) >= wanted)
        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield await_writes
        finally:
            stop.set()
            thread.join()
        if failures:
            raise failures[0]

    def set_rate(self, rate):
        self.source.leader().retry("CONFIG", "SET", "cluster-move-rate", rate)
        wait_for("the target has the rate", lambda: self.target.leader().command(
            "CONFIG", "GET", "cluster-move-rate")[1:] == [b"%d" % rate])

    def await_copying(self, after=0):
        """Returns the ID of a later move than `after`, once its target is writing keys."""
        indexes = {}

        def probe():
            leader = self.target.leader()
            moves = map_of(leader).moves
            if not moves or int(moves[0][0]) <= after:
                return None
            index = leader.info().get("raft_commit_index", 0)
            first = indexes.setdefault((moves[0][0], leader), index)
            # Deletions raise the index too, and a move that has no chunk yet survives a failover.
            copying = r"move %s of .* is copying: \d+ of \d+ keys and [1-9]" % moves[0][0]
            return (index >= first + 3
                    and re.search(copying, self.cluster.tool("status", check=False).stdout)
                    and int(moves[0][0]))
        return wait_for("the target copies keys", probe)

    def await_owner(self, name, seconds=PATIENCE_S):
        def arrived():
            slot_map = self.cluster.map()
            return not slot_map.moves and {slot_map.owners[i] for i in MOVING_SHARDS} == {name}
        wait_for("the slots belong to %s" % name, arrived, seconds)
        self.cluster.settle()

    def expect_equal_data(self):
        expect("some moving keys are compared", set(MOVING_TAGS) - self.uncertain_tags)
        skipped = tuple(named(tag, "").encode() for tag in self.uncertain_tags)
        owners = self.cluster.map().owners
        for database, (name, group) in itertools.product(DATABASES, self.cluster.groups.items()):
            with self.clients(database) as (own, other), group.leader().connect() as owner:
                owner.must("SELECT", database)
                keys, expected_keys = (
                    sorted(key for key in client.must("KEYS", "*") if not key.startswith(skipped))
                    for client in (own, other))
                expect("the keys are the same: %.500r" % (set(keys) ^ set(expected_keys)),
                       keys == expected_keys)
                keys = [key for key in keys if owners[slot_of(key) // SLOTS_PER_SHARD] == name]
                found, expected = describe(owner, keys), describe(other, keys)
            for key in keys:
                expect("%r in database %d is %.2000r, not %.2000r"
                       % (key, database, expected[key], found[key]), found[key] == expected[key])
        for group in self.cluster.groups.values():
            if len(group.nodes) > 1:
                group.expect_equal_digests()


def outlive_expiry(pair):
    """Logs expiry times that have passed, but were taken back, before the target applies them."""
    text, fields = named(MOVING_TAGS[0], "reprieved"), named(MOVING_TAGS[0], "reprieved fields")
    pair.load([("MULTI",), ("SET", text, "v", "PX", 100), ("APPEND", text, "w"), ("PERSIST", text),
               ("HSET", fields, "a", 1), ("HPEXPIRE", fields, 100, "FIELDS", 1, "a"),
               ("HPERSIST", fields, "FIELDS", 1, "a"), ("EXEC",)])
    time.sleep(0.1)


def case_move_more_than_memory_under_writes(stage):
    pair = Pair(stage, (1, 2), STEADY + ["--cluster-leader-wait-ms", "60000"])
    pair.load_small_keys()
    pair.load(large_keys(random.Random(1), stage.size(3, 20) * MAXMEMORY // MEGABYTE))
    pair.load(large_module_keys(random.Random(1)))
    source = pair.source.leader()
    source.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
    source.must("SET", named(MOVING_TAGS[0], "expired"), "v", "PX", 1)
    pair.set_rate(CRAWL)
    with pair.writing() as await_writes:
        pair.cluster.tool("move", MOVING_SLOTS, "b")
        pair.await_copying()
        outlive_expiry(pair)
        source.must("FUNCTION", "LOAD", LIBRARY)
        await_writes(100)
        # The backup's snapshot replaces the checkpoint that the move is reading.
        source.must("BACKUP", "TO", os.path.join(stage.folder, "backup"), "GROUP")
        expect("the slots have not moved yet", pair.cluster.map().owners[0] == "a")
        pair.set_rate(0)
        pair.await_owner("b", stage.size(1, 10) * PATIENCE_S)
        await_writes(20)
    for node in pair.target.nodes:
        peak = node.server_info()["used_memory_peak"]
        expect("%s has stayed near its limit, not at %d bytes" % (node, peak), peak < 2 * MAXMEMORY)
    with pair.clients() as (own, other):
        wait_for("the target deletes the key that arrived expired",
                 lambda: pair.uncertain_tags or own.command("DBSIZE") == other.must("DBSIZE"))
    pair.target.transfer(pair.target.followers()[0])  # This node has the keys only from the log.
    pair.expect_equal_data()


def case_move_survives_a_disk_limit_kills_and_cancel(stage):
    pair = Pair(stage, stage.size((1, 1), (3, 3)))
    pair.load_small_keys()
    pair.load(plain_keys(random.Random(1), 3 * MEGABYTE))
    # A target judges its room by its cold tier, so its own keys have to exceed the limit.
    pair.load(("SET", named(key_in(9000, 9000), number), os.urandom(SMALLEST_MAX_DISK // 10))
              for number in range(15))
    for node in pair.target.nodes:
        node.save()
    pair.set_rate(CRAWL)
    pair.cluster.tool("move", MOVING_SLOTS, "b")
    move = pair.await_copying()
    for node in pair.target.nodes:
        node.must("CONFIG", "SET", "max-disk", SMALLEST_MAX_DISK)
    wait_for("the move is given up", lambda: not pair.cluster.map().moves)
    wait_for("the status says why", lambda: re.search(
        "max-disk|room", pair.cluster.tool("status", check=False).stdout))
    for node in pair.target.nodes:
        node.must("CONFIG", "SET", "max-disk", 0)
    move = pair.await_copying(after=move)
    for group in (pair.target, pair.source):
        group.leader().kill()
        group.settle()
        move = pair.await_copying(after=move)
    pair.cluster.tool("cancel")
    owners = pair.cluster.map().owners
    expect("no slots have moved, not even empty ones while the target was full",
           {owners[shard] for shard in MOVING_SHARDS} == {"a"})
    pair.await_owner("a")
    # The next copy must not find what the earlier ones have left of these keys.
    pair.load([command for tag in MOVING_TAGS for command in (
        ("DEL", named(tag, "hash"), named(tag, "set")), ("LPOP", named(tag, "list")),
        ("DEL", *(named(tag, number) for number in range(100))))])
    pair.set_rate(0)
    for name in "ba":
        pair.cluster.tool("move", MOVING_SLOTS, name)
        pair.await_owner(name)
        pair.cluster.groups[name].leader().kill()
        pair.cluster.settle()
        pair.expect_equal_data()


def case_move_into_a_small_cache(stage):
    """Incoming keys must not be dropped, so a target that drops keys has to spill them."""
    cluster = stage.sharded_cluster(sizes=(1, 2), flags=[
        "--eviction-action", "drop", "--maxmemory-policy", "allkeys-lru"])
    source, target = cluster.groups["a"].leader(), cluster.groups["b"]
    values = {key: value for _, key, value in plain_keys(random.Random(1), 3 * MAXMEMORY)}
    with source.connect() as client:
        for key, value in values.items():
            client.must("SET", key, value)
    for node in target.nodes:
        node.must("CONFIG", "SET", "maxmemory", MAXMEMORY)
    cluster.tool("move", MOVING_SLOTS, "b", "--wait")
    cluster.settle()
    for node in target.nodes:
        peak = node.server_info()["used_memory_peak"]
        expect("%s has stayed near its limit, not at %d bytes" % (node, peak), peak < 2 * MAXMEMORY)
    sample = list(values)[::20]
    found = {key: source.retry("GET", key) for key in sample}
    expect("most keys have arrived", sum(map(bool, found.values())) > len(sample) // 2)
    expect("no value has changed", all(found[key] in (None, values[key]) for key in sample))
    target.expect_equal_digests()
