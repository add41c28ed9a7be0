#!/usr/bin/env python3
"""Large JSON documents survive every way of storing them, and may be larger than memory.

--megabytes sets the size of the document in which one field is changed. That case prints its cost.

Random edits of a cold document match a model, also in a replica and a replay. Changing one field of
a large document reads few pages.

These commands run longer campaigns:

  json_storage_test.py --edits 5000
  json_storage_test.py --megabytes 100
"""

import contextlib
import json
import random
import sys
import threading
import time

from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import info
from harness.resp import encode
from harness.server_process import ServerProcess

FLAGS = ["--enable-debug-command", "yes", "--save", "", "--appendonly", "yes", "--warmup", "no",
         "--appendfsync", "no", "--auto-aof-rewrite-percentage", 0, "--max-replay-time", 0,
         "--repl-diskless-sync-delay", 0]
WINDOWS = ["--cold-collection-limit", 100_000]
MB = 1 << 20


class Fixture:
    """Owns the servers and connections of one case."""

    def __init__(self, options, stack):
        self.options, self.stack = options, stack

    def connect(self, server):
        return self.stack.enter_context(server.connect(timeout_s=PATIENCE_S))

    def start(self, *flags):
        server = self.stack.enter_context(
            ServerProcess(self.options.server, [*FLAGS, *flags], ready_timeout_s=PATIENCE_S))
        return server, self.connect(server)

    def replica_of(self, server, *flags):
        replica, client = self.start(*flags, "--replicaof", "127.0.0.1", server.port)
        eventually("the replica has the data",
                   lambda: info(replica)["master_link_status"] == "up", PATIENCE_S)
        return replica, client

    def restart(self, server):
        server.terminate(PATIENCE_S)
        return self.connect(server.start())


def figure(server, name):
    return int(info(server, "everything")[name])


def text_of(value):
    return json.dumps(value, separators=(",", ":"))


def digest_of(client):
    return client.must("DEBUG", "DIGEST")


def make_value(rng, records):
    """Returns a value that has about so many records."""
    if records <= 1:
        string = "s" * rng.choice([1, 40, 300, 3000])
        return rng.choice([None, True, rng.randrange(1000), string, {}])
    count = min(records - 1, rng.choice([2, 5, 60, 400]))
    children = [make_value(rng, (records - 1) // count) for _ in range(count)]
    return children if rng.random() < 0.5 else {"m%d" % i: v for i, v in enumerate(children)}


def remove_member(members, name):
    """The last member takes the place of the removed one."""
    items = list(members.items())
    place, last = list(members).index(name), items.pop()
    items[place:place + 1] = [last] if place < len(items) else []
    members.clear()
    members.update(items)


def merged(value, patch):
    if not isinstance(patch, dict):
        return patch
    value = value if isinstance(value, dict) else {}
    for name, member in patch.items():
        if member is not None:
            value[name] = merged(value.get(name), member)
        elif name in value:
            remove_member(value, name)
    return value


class Model:
    """A document in Python. Each edit changes it, and returns the command that does the same."""

    def __init__(self, rng):
        self.rng = rng
        self.root = {"part%d" % number: make_value(rng, 300) for number in range(3)}

    def edit(self):
        path, node = "$", self.root
        while self.rng.random() < 0.8:
            steps = range(len(node)) if isinstance(node, list) else node
            steps = [step for step in steps if isinstance(node[step], (list, dict))]
            if not steps:
                break
            step = self.rng.choice(steps)
            path, node = "%s[%s]" % (path, text_of(step)), node[step]
        value = make_value(self.rng, self.rng.choice([1, 1, 9, 120]))
        return (self.edit_array if isinstance(node, list) else self.edit_object)(path, node, value)

    def edit_array(self, path, array, value):
        index, choice = self.rng.randint(0, len(array)), self.rng.randrange(7)
        if index == len(array) or choice < 2:
            array.insert(index, value)
            return ["JSON.ARRINSERT", path, index, text_of(value)]
        if choice == 2:
            array[index] = value
            return ["JSON.SET", "%s[%d]" % (path, index - len(array)), text_of(value)]
        if choice == 3:
            del array[index]
            return ["JSON.ARRPOP", path, index]
        if choice == 4:
            del array[index::7]
            return ["JSON.DEL", "%s[%d::7]" % (path, index)]
        if choice == 5:
            array[:] = array[index // 4:len(array) - index // 4]
            return ["JSON.ARRTRIM", path, index // 4, -1 - index // 4]
        array[:] = [item + 1 if type(item) is int else item for item in array]
        return ["JSON.NUMINCRBY", path + "[*]", 1]

    def edit_object(self, path, members, value):
        names = self.rng.sample(sorted(members), min(len(members) // 2, self.rng.choice([1, 1, 9])))
        fresh, choice = "n%d" % self.rng.getrandbits(40), self.rng.randrange(5)
        if not names or choice == 0:
            members[fresh] = value
            return ["JSON.SET", "%s.%s" % (path, fresh), text_of(value)]
        if choice == 1:
            members[names[0]] = value
            return ["JSON.MSET", "%s.%s" % (path, names[0]), text_of(value)]
        if choice == 2:
            for name in sorted(names):
                remove_member(members, name)
            return ["JSON.DEL", path + text_of(names)]
        patches = [None, None, 5, {"m0": None, "m1": 6}]
        changes = [(name, self.rng.choice(patches)) for name in names]
        changes += [(fresh, value), (fresh + "x", 7)]
        patch = text_of(dict(self.rng.sample(changes, len(changes))))
        merged(members, json.loads(patch))
        return ["JSON.MERGE", path, patch]


class WideModel(Model):
    """Its containers have indexes of several levels, or are about to get one. Most children have
    long strings, so an edit finds few records in the pages that it has read for others."""

    def __init__(self, rng):
        super().__init__(rng)
        self.root = {"flat": ["f" * 300] * 200}
        for size in 7, 30, 60, 126, 2400:
            self.root["a%d" % size] = [self.child() for _ in range(size)]
            self.root["o%d" % size] = {"m%d" % number: self.child() for number in range(size)}

    def child(self):
        return ["c" * self.rng.choice([1, 1, 1, 400]) for _ in range(self.rng.randrange(4))]

    def edit(self):
        name = self.rng.choice(list(self.root))
        path, node = "$." + name, self.root[name]
        value = self.child() if self.rng.random() < 0.9 else make_value(self.rng, 1200)
        if node and self.rng.random() < 0.3:
            step = self.rng.choice(range(len(node)) if isinstance(node, list) else list(node))
            if isinstance(node[step], (list, dict)):
                path, node = "%s[%s]" % (path, text_of(step)), node[step]
        if isinstance(node, list) and self.rng.random() < 0.2:
            added = [self.child() for _ in range(self.rng.choice([1, 70]))]
            node += added
            return ["JSON.ARRAPPEND", path, *map(text_of, added)]
        return (self.edit_array if isinstance(node, list) else self.edit_object)(path, node, value)


def check_random_edits(fixture, model):
    """The document is cold before every other edit. A replica and a replay repeat the edits."""
    server, client = fixture.start(*WINDOWS)
    client.must("JSON.SET", "d", "$", text_of(model.root))
    replica_server, replica = fixture.replica_of(server, *WINDOWS)
    for number in range(fixture.options.edits):
        name, *arguments = model.edit()
        if number % 2 == 0:
            client.must("DEBUG", "SPILL")
            replica.must("DEBUG", "SPILL")
        client.must(name, "d", *arguments)
        if number % 10 == 9:
            expect("the document is right after edit %d" % number,
                   client.must("JSON.GET", "d").decode() == text_of(model.root))
    eventually("the replica has caught up", lambda: client.must("WAIT", 1, 100) == 1, PATIENCE_S)
    expect("pages were read", figure(server, "cold_pages_read") > 0)
    expect("there was no page fault",
           figure(server, "cold_page_faults") == figure(replica_server, "cold_page_faults") == 0)
    digest = digest_of(client)
    expect("the replica has the same", digest_of(replica) == digest)
    expect("the replay gives the same", digest_of(fixture.restart(server)) == digest)


def case_random_edits(fixture):
    check_random_edits(fixture, Model(random.Random(fixture.options.seed)))


def case_random_edits_of_wide_containers(fixture):
    check_random_edits(fixture, WideModel(random.Random(fixture.options.seed)))


def case_one_child_of_a_wide_cold_container(fixture):
    """Each container has about 1,000 pages, and has grown from an empty one."""
    server, client = fixture.start()
    children = [["x" * 100] * (1 + number % 3) for number in range(10_000)]
    client.must("JSON.SET", "d", "$", '{"a":[],"o":{}}')
    client.must("JSON.ARRAPPEND", "d", "$.a", *map(text_of, children))
    client.must("JSON.MERGE", "d", "$.o", text_of({"m%d" % n: v for n, v in enumerate(children)}))
    for command in ("GET $.a[-1]", "GET $.a[7000:7003]", "GET $.o.m9000", "GET $.o.none",
                    "SET $.a[9000] 1", "NUMINCRBY $.a[9000] 1", "SET $.a[-3:][0] {}", "ARRPOP $.a",
                    "ARRINSERT $.a 8000 [1]", "ARRAPPEND $.a [1]", "DEL $.a[6000]", "SET $.o.new 1",
                    "ARRAPPEND $.o.m8000 1", "DEL $.o.m5000", "MSET $.o.m7000 1 d $.o.other 2",
                    'MERGE $.o {"m6000":null,"merged":1}', "ARRTRIM $.a 3000 -3000"):
        client.must("DEBUG", "SPILL")
        name, *arguments = command.split()
        before = figure(server, "cold_pages_read")
        client.must("JSON." + name, "d", *arguments)
        pages = figure(server, "cold_pages_read") - before
        expect("%s reads few pages, not %d" % (command, pages), 0 < pages < 100)
    expect("there was no page fault", figure(server, "cold_page_faults") == 0)


def fill_with_awkward_documents(client):
    """Their commands are cut within arrays, objects and arrays that have a precision."""
    members = {"member%d" % n: None if n % 9 == 0 else "x" * 150 for n in range(3500)}
    nested = [1, {"a": [[members, "y" * 300_000], 2], "b": {}}]
    client.must("JSON.SET", "nested", "$", text_of(nested))
    client.must("JSON.SET", "array", "$", text_of([[n, "z" * 60] for n in range(7000)]))
    client.must("JSON.SET", "floats", "$", '{"v":[0.1],"in":[{"w":[0.3]},[0.7],[]]}',
                "FPHA", "FP16")
    client.must("JSON.SET", "floats", "$.long", text_of([n / 7 for n in range(18_000)]),
                "FPHA", "FP32")
    client.must("JSON.SET", "vector", "$", "[0.1,0.2]", "FPHA", "BF16")
    client.must("JSON.SET", "scalar", "$", "7")


def case_rewrite_and_rdb(fixture):
    """A store without a tier rewrites its log as commands, and a replica loads an RDB file."""
    server, client = fixture.start("--eviction-action", "drop", "--aof-use-rdb-preamble", "no")
    fill_with_awkward_documents(client)
    digest = digest_of(client)
    client.must("BGREWRITEAOF")
    eventually("the log is rewritten", lambda: figure(server, "aof_rewrites") == 1 and
               figure(server, "aof_rewrite_in_progress") == 0, PATIENCE_S)
    expect("the rewritten log gives the same", digest_of(fixture.restart(server)) == digest)
    replica_server, replica = fixture.replica_of(server, *WINDOWS)
    expect("the replica has the same", digest_of(replica) == digest)
    replica.must("DEBUG", "SPILL")
    _, second = fixture.replica_of(replica_server)
    expect("cold documents are exported", digest_of(second) == digest)
    expect("the precisions are kept", second.must("JSON.GET", "floats", "$.in") ==
           b'[[{"w":[0.3]},[0.7],[]]]')


def case_beside_a_writer(fixture):
    """An edit that works on a draft loses none of the changes that are made meanwhile."""
    server, client = fixture.start()
    client.must("JSON.SET", "d", "$", text_of({"count": 0, "n": {"a": 0}, "pad": [0] * 12_000}))
    writer, done, counts = fixture.connect(server), threading.Event(), []

    def count():
        while not done.is_set():
            counts.append(writer.must("JSON.NUMINCRBY", "d", ".count", 1))

    thread = threading.Thread(target=count)
    thread.start()
    try:
        for _ in range(10):
            client.must("JSON.NUMINCRBY", "d", "$..a", 1)
    finally:
        done.set()
        thread.join()
    expect("all increments count", client.must("JSON.GET", "d", "count", "n") ==
           b'{"count":%d,"n":{"a":10}}' % len(counts))


def case_log_that_begins_during_an_edit(fixture):
    """The edit is long and holds no lock, so the AOF is usually turned on in the middle of it."""
    server, client = fixture.start("--appendonly", "no")
    client.must("JSON.SET", "d", "$", text_of([0] * 150_000))
    client.must("SAVE")
    writer, started = fixture.connect(server), server.cpu_seconds()
    writer.send(encode("JSON.SET", "d", "$[*]", 1))
    eventually("the edit has begun", lambda: server.cpu_seconds() > started, PATIENCE_S)
    client.must("CONFIG", "SET", "appendonly", "yes", "appendfsync", "always")
    expect("the edit succeeds", writer.read_reply() == b"+OK\r\n")
    client.must("SET", "later", 1)
    client.must("WAITAOF", 1, 0, 0)
    server.kill()
    server.flags += ["--appendonly", "yes"]
    expect("the edit is kept",
           fixture.connect(server.start()).must("JSON.GET", "d", "$[0,-1]") == b"[1,1]")


def case_unusual_names_in_a_cold_document(fixture):
    """Redis cannot express the path of the first name. The second exceeds the limit of clients."""
    server, client = fixture.start()
    replica_server, replica = fixture.replica_of(server)
    filler = ["x" * 1000] * 50
    client.must("JSON.SET", "d", "$", text_of({" a": 1, "p": filler,
                                               "n" * 140_000: {"p": filler, "v": 1}}))
    for path in ('$["\\u0020a"]', "$..v"):
        eventually("the replica has caught up", lambda: client.must("WAIT", 1, 100), PATIENCE_S)
        client.must("DEBUG", "SPILL")
        replica.must("DEBUG", "SPILL")
        expect("%s changes" % path, client.must("JSON.NUMINCRBY", "d", path, 1) == b"[2]")
    eventually("the replica has caught up", lambda: client.must("WAIT", 1, 100), PATIENCE_S)
    expect("there was no page fault",
           figure(server, "cold_page_faults") == figure(replica_server, "cold_page_faults") == 0)
    expect("the replica has the same", digest_of(replica) == digest_of(client))


def file_traffic(server):
    with open("/proc/%d/io" % server.pid) as counters:
        fields = dict(line.split(": ") for line in counters)
    return int(fields["rchar"]), int(fields["wchar"])


def case_one_field_of_a_cold_document(fixture):
    """The document has a member for each megabyte, with 32 groups of 32 items of 1 KiB."""
    megabytes = fixture.options.megabytes
    limit = 16 * MB if megabytes > 16 else megabytes * MB // 2
    server, client = fixture.start()
    rng = random.Random(1)
    client.must("JSON.SET", "d", "$", "{}")
    for part in range(megabytes):
        groups = [[{"n": 0, "text": rng.randbytes(504).hex()} for _ in range(32)]
                  for _ in range(32)]
        client.must("JSON.SET", "d", "$.part%d" % part, text_of(groups))
    client.must("SAVE")
    server.flags += ["--maxmemory", str(limit)]
    client = fixture.restart(server)
    path = "$.part%d[20][20].n" % (megabytes * 2 // 3)
    before, began = file_traffic(server), time.monotonic()
    expect("the field changes", client.must("JSON.NUMINCRBY", "d", path, 1) == b"[1]")
    seconds, hot_bytes = time.monotonic() - began, figure(server, "hot_bytes")
    client.must("DEBUG", "SPILL")
    read, written = (now - then for now, then in zip(file_traffic(server), before))
    pages = figure(server, "cold_pages_read")
    print("%d MB: %.1f ms, %d pages and nodes, %d bytes read, %d written, %d in memory"
          % (megabytes, seconds * 1000, pages, read, written, hot_bytes))
    expect("only the way to the field is read", 0 < pages < 50)
    expect("little is in memory", hot_bytes < min(limit, 200_000 + 8000 * megabytes))
    expect("the change was stored", client.must("JSON.GET", "d", path) == b"[1]")
    expect("a search of the whole document finds it",
           client.must("JSON.GET", "d", "$.*.*[?@.n == 1].n") == b"[1]")
    expect("the search stays within the limit", figure(server, "hot_bytes") <= limit)
    expect("there was no page fault", figure(server, "cold_page_faults") == 0)


def case_results_do_not_depend_on_hash_keys(fixture):
    """Each server draws other keys for the indexes of its objects."""
    wide = {"m%d" % number: number for number in range(3000)}
    patch = {"m%d" % number: None if number % 2 else {"n": 1} for number in range(2000, 4000)}
    commands = [("JSON.SET", "d", "$", text_of(wide)), ("JSON.MERGE", "d", "$", text_of(patch)),
                ("JSON.DEL", "d", "$[?@ < 2000]"), ("JSON.GET", "d"), ("JSON.OBJKEYS", "d"),
                ("JSON.DEBUG", "MEMORY", "d"), ("DUMP", "d"), ("DEBUG", "DIGEST")]
    clients = [fixture.start()[1] for _ in range(3)]
    for command in commands:
        first, *others = [client.must(*command) for client in clients]
        expect(command[0] + " gives one reply", all(reply == first for reply in others))


def run_case(case, options, _folder):
    with contextlib.ExitStack() as stack:
        case(Fixture(options, stack))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run_case, seed=True, options=[
        option("--edits", type=int, default=120, help="number of random edits"),
        option("--megabytes", type=int, default=8, help="size of the large document")]))
