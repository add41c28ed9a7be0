"""Cases of sharding_test.py for `cluster import`.

The sources are Debian's redis-server, or the server that HOLDFAST_IMPORT_SOURCE names.
"""

import contextlib
import itertools
import os
import random
import select
import shutil
import signal
import socket
import socketserver
import subprocess
import threading
import time
from pathlib import Path

from harness import certificates
from harness.checks import PATIENCE_S, expect
from harness.disk_limit import SMALLEST_MAX_DISK, add_ballast
from harness.groups import key_in, slot_of
from harness.nodes import CRASH_REPORT, is_error, wait_for
from harness.replication import knows, peer, run, syncs
from harness.resp import parse
from harness.server_process import REDIS_SERVER, ServerProcess, free_port
from shard_move_cases import (FAR_MS, LIBRARY, MAXMEMORY, MEGABYTE, describe_stream, large_keys,
                              named, small_keys, some_writes)

SOURCE = os.environ.get("HOLDFAST_IMPORT_SOURCE", REDIS_SERVER)
MASTER_SLOTS = [(0, 5460), (5461, 10922), (10923, 16383)]
# The second master has keys of both groups.
IMPORT_TAGS = [key_in(0, 63), key_in(6000, 8000), key_in(9000, 10000), key_in(16000, 16383)]
DEBUG = ("--enable-debug-command", "yes")
FOLLOWING = "is following the source"


class Importer:
    """An import command that runs in the background."""

    def __init__(self, stage, node, *operands, password=None):
        self.path = os.path.join(stage.folder, "import-%d.log" % len(os.listdir(stage.folder)))
        secret = {"HOLDFAST_SOURCE_PASSWORD": password} if password else {}
        with open(self.path, "wb") as log:
            self.process = subprocess.Popen(
                [stage.binary, "cluster", "import", *operands, *node.arguments()],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={**os.environ, **secret})
        stage.defer(self.kill)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def output(self):
        with open(self.path, encoding="utf-8", errors="replace") as log:
            return log.read()

    def await_line(self, text, times=1):
        def printed():
            has_ended, output = self.process.poll() is not None, self.output()
            expect("the import prints %r: %s" % (text, output),
                   not has_ended or output.count(text) >= times)
            return output.count(text) >= times
        wait_for("the import prints %r %d times" % (text, times), printed)

    @contextlib.contextmanager
    def starting_over(self):
        before = self.output().count(FOLLOWING)
        yield
        self.await_line(FOLLOWING, before + 1)

    def expect_end(self, status, text):
        ended, output = self.process.wait(PATIENCE_S), self.output()
        expect("the import ends with %d and %r, not with %d: %s" % (status, text, ended, output),
               ended == status and text in output and not CRASH_REPORT.search(output))


class WritingProxy(socketserver.ThreadingTCPServer):
    """Passes connections to a primary. It runs the commands `writes` before each INFO."""

    daemon_threads = True

    def __init__(self, stage, primary):
        super().__init__(("127.0.0.1", 0), None)
        self.primary, self.port, self.writes = primary, self.server_address[1], []
        threading.Thread(target=self.serve_forever).start()
        stage.defer(self.server_close)
        stage.defer(self.shutdown)

    def finish_request(self, request, client_address):
        with contextlib.suppress(OSError), socket.create_connection(
                ("127.0.0.1", self.primary.port)) as server:
            while True:
                ready = select.select([request, server], [], [])[0][0]
                if not (data := ready.recv(65536)):
                    return
                if ready is request and b"INFO" in data:
                    for command in self.writes:
                        run(self.primary, *command)
                (server if ready is request else request).sendall(data)


def url_of(server):
    return "redis://127.0.0.1:%d" % server.port


def expect_refusal(cluster, text, *words):
    refused = cluster.tool(*words, check=False)
    expect("%s fails with %r: %s" % (words, text, refused.stdout),
           refused.returncode == 1 and text in refused.stdout)


def finish(cluster):
    """On a slow machine the import's command may seem silent, or may be starting over."""
    def finishes():
        result = cluster.tool("import", "--finish", check=False)
        expect("--finish succeeds: %s" % result.stdout, result.returncode == 0
               or "does not answer" in result.stdout or "is incomplete" in result.stdout)
        return result.returncode == 0
    wait_for("the import is finished", finishes)


def abort(cluster):
    said = cluster.tool("import", "--abort").stdout
    expect("the abort says that settings stay: " + said, "cluster apply" in said
           or "No import is open" in said)
    expect("the cluster has no functions", not cluster.root.leader().retry("FUNCTION", "LIST"))
    for name, group in cluster.groups.items():
        expect("it accepts writes", group.leader().retry("DEL", cluster.key_of(name)) == 0)
        expect("it has no keys", group.leader().retry("DBSIZE") == 0)


def send(server, commands, database=0):
    """Commands for field expiry are left out if the server does not know them."""
    has_field_expiry = knows(server, "hpexpireat")
    commands = (each for each in commands if has_field_expiry or each[0] != "HPEXPIREAT")
    with server.connect(timeout_s=PATIENCE_S) as client:
        client.must("SELECT", database)
        while batch := list(itertools.islice(commands, 50)):
            errors = [reply for reply in client.pipeline(batch) if reply.startswith(b"-")]
            expect("the source accepts the commands: %s" % errors, not errors)


def data_of(servers, field_expiry=False, databases=(0, 3)):
    """The digest and expiry time of each key. Each server is asked for its own keys.

    Servers with field expiry have other digests for hashes and scores, so those values are read.
    """
    found = {}
    for server, database in itertools.product(servers, databases):
        with server.connect(timeout_s=PATIENCE_S) as client:
            if database and is_error(client.command("SELECT", database)):
                continue
            for key in client.must("KEYS", "*"):
                facts = [parse(reply) for reply in client.pipeline([
                    ("TYPE", key), ("PEXPIRETIME", key), ("DEBUG", "DIGEST-VALUE", key)])]
                expect("%r can be described: %s" % (key, facts), not any(map(is_error, facts)))
                if key.endswith(b"sketch"):  # Equal HyperLogLogs may differ in their bytes.
                    facts[2] = client.must("PFCOUNT", key)
                if facts[0] == "stream":
                    groups = describe_stream(client, key)[0][b"groups"]
                    facts.append([{**group, b"nacked-count": 0} for group in groups])
                if facts[0] == "hash" and field_expiry:
                    facts.append(client.must("HPEXPIRETIME", key, "FIELDS", 3, "a", "c", 1500))
                    fields = client.must("HGETALL", key)
                    facts[2] = hash(frozenset(zip(fields[::2], fields[1::2])))
                if facts[0] == "zset" and field_expiry:
                    items = client.must("ZRANGE", key, 0, -1, "WITHSCORES")
                    facts[2] = hash(tuple(zip(items[::2], map(float, items[1::2]))))
                found[database, key] = facts
    return found


def leaders_of(cluster):
    return [group.leader() for group in cluster.groups.values()]


def expect_same_data(sources, cluster):
    """The cluster has `cluster-redirect moved`, or only one group."""
    field_expiry = knows(sources[0], "hpexpireat")
    wanted = data_of(sources, field_expiry)
    for leader in leaders_of(cluster):
        leader.retry("DBSIZE")
    found = data_of(leaders_of(cluster), field_expiry)
    expect("the sources have keys", wanted)
    for key in sorted(wanted.keys() | found.keys()):
        expect("%.200r is %.500r, not %.500r" % (key, wanted.get(key), found.get(key)),
               wanted.get(key) == found.get(key))


def small_cluster(stage, sizes=(1, 1)):
    return stage.sharded_cluster(
        sizes=sizes, flags=["--maxmemory", MAXMEMORY, "--cluster-redirect", "moved"])


def start_redis_cluster(stage):
    """Returns three masters, and a replica of the first."""
    bus_ports = [free_port() for _ in range(4)]
    nodes = [stage.enter(peer(SOURCE, *DEBUG, "--cluster-enabled", "yes", "--cluster-port", port,
                              "--cluster-node-timeout", 600000)) for port in bus_ports]
    for epoch, (node, slots) in enumerate(zip(nodes, MASTER_SLOTS), 1):
        run(node, "CLUSTER", "SET-CONFIG-EPOCH", epoch)
        run(node, "CLUSTER", "ADDSLOTSRANGE", *slots)
    for first, second in itertools.combinations(range(4), 2):
        run(nodes[first], "CLUSTER", "MEET", "127.0.0.1", nodes[second].port, bus_ports[second])
    wait_for("the Redis Cluster has formed", lambda: all(
        b"cluster_state:ok" in run(node, "CLUSTER", "INFO")
        and run(node, "CLUSTER", "NODES").count(b"master") == 4 for node in nodes))
    run(nodes[3], "CLUSTER", "REPLICATE", run(nodes[0], "CLUSTER", "MYID"))
    return nodes[:3], nodes[3]


def master_of(masters, tag):
    return next(node for node, (_, last) in zip(masters, MASTER_SLOTS) if slot_of(tag) <= last)


@contextlib.contextmanager
def busy(masters):
    """Writes to all masters. It yields a function that waits for so many more writes."""
    rng, stop, done = random.Random(3), threading.Event(), []

    def write():
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(node.connect(timeout_s=PATIENCE_S)) for node in masters]
            while not stop.wait(0.02):
                tag = rng.choice(IMPORT_TAGS)
                master_of(clients, tag).pipeline(some_writes(rng, tag, len(done) + 1))
                done.append(tag)

    def await_writes(count):
        wanted = len(done) + count
        wait_for("writes go on", lambda: len(done) >= wanted)
    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield await_writes
    finally:
        stop.set()
        thread.join()


def reshard(importer, source, target, key):
    slot = slot_of(key)
    source_id, target_id = (run(node, "CLUSTER", "MYID") for node in (source, target))
    run(target, "CLUSTER", "SETSLOT", slot, "IMPORTING", source_id)
    run(source, "CLUSTER", "SETSLOT", slot, "MIGRATING", target_id)
    importer.await_line("it is moving slots")
    run(source, "MIGRATE", "127.0.0.1", target.port, key, 0, PATIENCE_S * 1000)
    for node in (target, source):
        run(node, "CLUSTER", "SETSLOT", slot, "NODE", target_id)


def case_import_of_a_busy_redis_cluster(stage):
    masters, replica = start_redis_cluster(stage)
    cluster = small_cluster(stage)
    traveller = key_in(5461, 5470)
    run(masters[1], "SET", traveller, "its slot moves")
    for tag in IMPORT_TAGS:
        send(master_of(masters, tag), small_keys(tag))
    for master in masters:
        run(master, "FUNCTION", "LOAD", LIBRARY)
    leader = cluster.root.leader()
    importer = Importer(stage, leader, url_of(replica))
    with busy(masters) as await_writes:
        importer.await_line(FOLLOWING)
        with importer.starting_over():
            reshard(importer, masters[1], masters[2], traveller)
        await_writes(10)
    send(masters[0], large_keys(random.Random(1), stage.size(6, 20 * MAXMEMORY // MEGABYTE)))
    wait_for("the replica has caught up", lambda: run(masters[0], "DEBUG", "DIGEST")
             == run(replica, "DEBUG", "DIGEST"))
    with importer.starting_over():
        run(replica, "CLUSTER", "FAILOVER", "TAKEOVER")
        masters[0] = replica
    with busy(masters) as await_writes:
        await_writes(stage.size(60, 1000))
    for node in leaders_of(cluster):
        used = node.server_info("memory")["used_memory"]
        expect("%s uses only %d bytes" % (node, used), used < 2 * MAXMEMORY)
    finish(cluster)
    importer.expect_end(0, "The import is finished")
    expect_same_data(masters, cluster)
    other = cluster.groups["b"].leader()
    wait_for("all groups have the function", lambda: other.command("FCALL", "f", 0) == 1)


def expect_closed(cluster):
    leader, key = cluster.root.leader(), cluster.key_of("a")
    for command in (("SET", key, 1), ("GET", key), ("DEL", key, key), ("FLUSHALL",), ("DBSIZE",),
                    ("FUNCTION", "FLUSH"), ("EVAL", "return 1", 1, key)):
        reply = leader.command(*command)
        expect("%s is refused, not answered %r" % (command, reply),
               is_error(reply, "LOADING the cluster is importing"))
    expect("INFO shows the import", leader.server_info()["cluster_importing"] == 1)
    expect("the status shows it", "An import is in the phase" in cluster.tool("status").stdout)


def case_import_follows_a_primary(stage):
    cluster = small_cluster(stage)
    primary = stage.enter(peer(SOURCE, *DEBUG))
    own, other = cluster.key_of("a"), cluster.key_of("b")
    run(primary, "ACL", "SETUSER", "reader", "on", ">secret", "+info", "+psync", "+replconf")
    run(primary, "SET", "flushed", 1)
    proxy = WritingProxy(stage, primary)
    login = (url_of(proxy), "--masteruser", "reader")
    expect_refusal(cluster, "WRONGPASS", "import", *login)
    importer = Importer(stage, cluster.root.leader(), *login, password="secret")
    importer.await_line(FOLLOWING)
    expect_closed(cluster)
    expect_refusal(cluster, "an import is open", "import", url_of(primary))
    expect_refusal(cluster, "an import is open", "move", "0-63", "b")
    with importer.starting_over():
        run(primary, "FLUSHALL")
    run(primary, "CLIENT", "KILL", "TYPE", "replica")
    wait_for("the stream is resumed", lambda: syncs(primary)[1] > 0)
    send(primary, small_keys(IMPORT_TAGS[3]), database=3)
    # The key's first time has passed when it arrives, and the source has removed that time since.
    importer.process.send_signal(signal.SIGSTOP)
    send(primary, [("MULTI",), ("SET", "kept", 1, "PX", 500), ("PERSIST", "kept"), ("EXEC",),
                   ("MSET", own, 1, other, 2), ("UNLINK", own, other), ("SADD", own, "x", "y"),
                   ("SMOVE", own, other, "x"), ("MSETNX", named(own, 1), 1, named(other, 1), 2),
                   ("FUNCTION", "LOAD", LIBRARY), ("SET", "clock", 1, "PX", 600)])
    wait_for("that time passes", lambda: not run(primary, "EXISTS", "clock"))
    importer.process.send_signal(signal.SIGCONT)
    proxy.writes = [("INCR", "late writes")]
    finisher = Importer(stage, cluster.root.leader(), "--finish")
    finisher.await_line("they are still writing")
    proxy.writes = []
    finisher.expect_end(0, "the cluster serves its keys")
    importer.expect_end(0, "The import is finished")
    expect_same_data([primary], cluster)
    expect("the function has arrived", cluster.root.leader().retry("FCALL", "f", 0) == 1)
    expect_refusal(cluster, "the cluster is not empty", "import", url_of(primary))


def case_import_that_fails_can_be_aborted(stage):
    cluster = stage.sharded_cluster()
    primary = stage.enter(peer(SOURCE, tls=True))
    flags = certificates.shared().server_flags
    lines = ("%s %s\n" % (name[2:], value) for name, value in zip(flags[::2], flags[1::2]))
    operands = ("rediss://127.0.0.1:%d" % primary.port,
                write_file(stage, "tls.conf", "".join(lines).encode()), "--temp-dir", stage.folder)
    own, other = cluster.key_of("a"), cluster.key_of("b")
    send(primary, [("SET", own, 1), ("FUNCTION", "LOAD", LIBRARY)])
    importer = Importer(stage, cluster.root.leader(), *operands)
    importer.await_line(FOLLOWING)
    expect_closed(cluster)
    abort(cluster)
    importer.expect_end(1, "the import has been aborted")
    importer = Importer(stage, cluster.root.leader(), *operands)
    importer.await_line(FOLLOWING)
    run(primary, "RENAME", own, other)
    importer.expect_end(1, "on a key of another group")
    # The importer must be silent for 15 s. --finish waits for that itself, but its polling costs
    # processor time.
    time.sleep(14)
    expect_refusal(cluster, "does not answer", "import", "--finish")
    cluster.tool("import", "--finish", "--accept-loss")
    expect("the older data is served", cluster.root.leader().retry("GET", own) == b"1")


def save_rdb(stage, name, commands):
    """Returns the server and the path of its RDB file."""
    server = stage.enter(peer(SOURCE, *DEBUG, "--dbfilename", name))
    send(server, commands)
    run(server, "SAVE")
    return server, os.path.join(server.folder, name)


def write_file(stage, name, content):
    with open(os.path.join(stage.folder, name), "wb") as file:
        file.write(content)
    return file.name


def fill_disks(group, is_full):
    for node in group.running():
        add_ballast(node)
        node.retry("CONFIG", "SET", "max-disk", SMALLEST_MAX_DISK if is_full else 0)
    if is_full:
        wait_for("the limit applies", lambda: is_error(
            group.leader().command("SET", key_in(16000, 16383), 1), "MAXDISK"))
        group.leader().retry("FLUSHALL")


def case_import_of_files_survives_faults(stage):
    cluster = small_cluster(stage, sizes=(1, stage.size(1, 3)))
    first, first_path = save_rdb(stage, "first.rdb", small_keys(IMPORT_TAGS[0]))
    second, second_path = save_rdb(stage, "second.rdb", small_keys(IMPORT_TAGS[3]))
    with open(first_path, "rb") as file:
        good = file.read()
    for name, content in (("cut.rdb", good[:-20]), ("sum.rdb", good[:-1] + bytes([good[-1] ^ 1])),
                          ("module.rdb", b"REDIS0009\xfe\x00\x07\x01k\x81" + bytes(20))):
        path = write_file(stage, name, content)
        expect_refusal(cluster, name + " cannot be imported", "import", second_path, path)
    expect("a dry run lists the files", "second.rdb has 13 keys" in cluster.tool(
        "import", first_path, second_path, "--dry-run").stdout)
    expect("nothing has changed", cluster.root.leader().info()["cluster_import_phase"] == "none")
    copy = write_file(stage, "copy.rdb", good)
    expect_refusal(cluster, "is in two sources", "import", first_path, copy)
    expect_refusal(cluster, "the import is incomplete", "import", "--finish")
    group = cluster.groups["b"]
    abort(cluster)

    fill_disks(group, True)
    importer = Importer(stage, cluster.root.leader(), first_path, second_path)
    importer.await_line("MAXDISK")
    importer.kill()
    abort(cluster)
    importer = Importer(stage, cluster.root.leader(), first_path, second_path)
    importer.await_line("MAXDISK")  # The batch has arrived, and cannot end.
    group.leader().kill()
    cluster.settle()
    fill_disks(group, False)
    importer.expect_end(0, "changed its leader in the middle of a batch")
    finish(cluster)
    expect_same_data([first, second], cluster)


def case_import_of_backups(stage):
    folder = os.path.join(stage.folder, "standalone")
    os.makedirs(folder)
    source = stage.enter(ServerProcess(stage.binary, DEBUG, folder, tls=False))
    send(source, small_keys(IMPORT_TAGS[0]))
    send(source, small_keys(IMPORT_TAGS[3]), database=3)
    run(source, "FUNCTION", "LOAD", LIBRARY)
    run(source, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
    send(source, [("SET", "late", 1, "PXAT", FAR_MS), ("SET", "brief", 1, "PX", 1)])
    whole, parts = (os.path.join(stage.folder, name) for name in ("whole", "parts"))
    run(source, "BACKUP", "TO", whole)
    run(source, "DEL", "brief")
    cluster = small_cluster(stage)
    expect_refusal(cluster, "not a backup", "import", folder)
    cluster.tool("import", whole)
    finish(cluster)
    expect_same_data([source], cluster)

    os.makedirs(parts)
    cluster.tool("backup", parts)
    single = stage.sharded_cluster(sizes=())
    group = single.new_group("main")
    group.level = 1
    group.init(group.new_node())
    expect_refusal(single, "cluster upgrade", "import", parts)
    single.tool("upgrade")
    expect_refusal(single, "no part of the sharded backup has", "import", os.path.join(parts, "b"))
    # A part is no folder of the volume, even if its name begins with a dot and it is damaged.
    Path(parts, ".snapshot", "hourly.0").mkdir(parents=True)
    Path(parts, ".DS_Store").write_text("of a file manager")
    loose = shutil.copytree(parts, parts + "-loose", ignore=shutil.ignore_patterns("a", "b"))
    for entry in Path(loose).iterdir():
        if entry.is_file() and entry.name != ".DS_Store":
            entry.unlink()
    damaged = shutil.copytree(Path(parts, "b"), Path(loose, ".b"))
    next(damaged.rglob("appendonly.aof.manifest")).write_text("damage")
    expect_refusal(single, ".b", "import", loose, "--accept-loss")
    single.tool("import", parts)
    expect("the group is closed", is_error(group.leader().command("DEL", 1, 2), "LOADING"))
    finish(single)
    expect_same_data([source], single)
    expect("it allows several slots", group.leader().retry("MSET", 1, 1, 2, 2) == "OK")
    expect("the function has arrived", group.leader().retry("FCALL", "f", 0) == 1)
