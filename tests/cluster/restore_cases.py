"""New clusters that are made from the files of an old one, and aof-check on the files of a node."""

import glob
import os
import re
import shlex
import subprocess
import time

from harness.aof_checker import run_aof_check
from harness.checks import PATIENCE_S, expect
from harness.nodes import TESTS, wait_for
from harness.replication import info, peer, run, syncs
from harness.server_process import REDIS_SERVER, ServerProcess
from harness.workload import Load


def checker_of(node):
    """The aof-check that was built with the node's server."""
    return os.path.join(os.path.dirname(os.path.dirname(node.binary)), "tools", "aof-check")


def check(node, *options):
    return run_aof_check(*options, node.folder, status=None, program=checker_of(node),
                         stderr=subprocess.STDOUT)


def files_of(folder):
    """The size and the time of the last change of each file and folder."""
    paths = glob.glob(os.path.join(folder, "**"), recursive=True)
    return {path: (os.stat(path).st_size, os.stat(path).st_mtime_ns) for path in paths}


class Manual:
    """Runs the commands of the manual's procedure, with the test's addresses, paths and time."""

    def __init__(self):
        path = os.path.join(TESTS, "..", "docs", "cluster-recovery.md")
        with open(path, encoding="utf-8") as page:
            sections = dict(part.split("\n", 1) for part in page.read().split("\n## "))
        # The steps with commands are numbered through both sections.
        text = sections["Point-in-time restore of a cluster"] + sections["Creating the new cluster"]
        blocks = re.findall(r"^( *)```text\n(.*?)^ *```", text, re.M | re.S)
        self.settings = [word for line in blocks[0][1].splitlines()
                         for word in ("--" + line).split()]
        self.steps = [block.splitlines() for indent, block in blocks if indent]
        self.values = {}

    def follow(self, step, node):
        """Runs the commands of a step on the node's machine, and returns what they have printed."""
        home, said = os.path.dirname(node.folder), ""
        words = node.arguments()
        with open(os.path.join(home, "node.conf"), "w", encoding="utf-8") as file:
            file.writelines("%s %s\n" % (name[2:], value)
                            for name, value in zip(words[::2], words[1::2]))
        programs = {"aof-check": [checker_of(node)], "holdfast-server": [node.binary],
                    "redis-cli": ["redis-cli", "-p", str(node.port)]}
        for line in self.steps[step - 1]:
            program, *words = shlex.split(re.sub(r"node\d\.conf", "node.conf", line))
            if words == ["node.conf"]:
                node.start()
                continue
            command = programs.get(program, [program]) + [self.values.get(w, w) for w in words]
            done = subprocess.run(command, cwd=home, stdin=subprocess.DEVNULL, text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                                  timeout=PATIENCE_S)
            expect("%s succeeds: %s" % (line, done.stdout), done.returncode == 0)
            said += done.stdout
        return said


def case_manual_undoes_a_flushall(stage):
    manual = Manual()
    cluster = stage.own_cluster(size=0, flags=manual.settings + ["--maxmemory", "8mb"])
    nodes = [cluster.new_node(folder=os.path.join(stage.folder, name, "data")) for name in "abc"]
    cluster.form(nodes)
    leader = cluster.leader()
    leader.retry("MSET", "in the checkpoint", 1, "changed later", 1)
    leader.retry("FUNCTION", "LOAD", "REPLACE",
                 "#!lua name=kept\nredis.register_function('one', function() return 1 end)")
    cluster.expect_equal_digests()
    for node in nodes:
        node.save()
    for turn in range(18):  # This fills a segment of the log, which a snapshot could then delete.
        leader.retry("SET", "large", str(turn % 10) * (1 << 20))
    leader.retry("EVAL", "redis.call('SELECT', 3) redis.call('HSET', 'h', 'f', 'v')", 0)
    leader.retry("SET", "changed later", 2, "EX", 100000)
    digest = cluster.expect_equal_digests()
    time.sleep(0.01)  # The mistake needs a millisecond of its own.
    leader.retry("FLUSHALL")
    leader.retry("SET", "after the mistake", 1)
    cluster.expect_equal_digests()
    for node in nodes:
        node.save()
    leader.retry("SET", "after the snapshot", 1)

    for node in nodes:
        node.expected_to_run = False
        manual.follow(1, node)
        node.wait_for_exit()
    before = [files_of(node.folder) for node in nodes]
    reports = {node: manual.follow(2, node) for node in nodes}
    chosen = max(nodes, key=lambda node: [
        int(number) for number in re.search(r"term (\d+), entry (\d+)", reports[node]).groups()])
    moment = re.search(r"FLUSHALL in .* before it is ([\d.]+)", reports[chosen]).group(1)
    manual.values = {"1798122600.249": moment, "10.0.0.1:16379": chosen.peer_address,
                     "/backups/restore.aof": os.path.join(stage.folder, "restore.aof")}
    expect("the export warns", "never committed" in manual.follow(3, chosen))
    rdb = check(chosen, "--truncate-to-timestamp", moment, "--export-rdb",
                os.path.join(stage.folder, "dump.rdb"))
    expect("an RDB file is exported: " + rdb.stdout, rdb.returncode == 0)
    expect("no directory has changed", [files_of(node.folder) for node in nodes] == before)
    for node in nodes:
        manual.follow(4, node)
    manual.follow(5, chosen)
    for node in cluster.others(chosen):
        manual.follow(6, node)
    cluster.settle()
    expect("the new cluster has the data of that time", cluster.expect_equal_digests() == digest)
    expect("it has the function", cluster.leader().retry("FCALL", "one", 0) == 1)
    redis = stage.enter(peer(REDIS_SERVER, folder=stage.folder))
    expect("the RDB file has that data too", run(redis, "GET", "changed later") == b"2")


def history_of(node):
    """The node's numbers of checkpoints and of bytes of history."""
    return (len(glob.glob(node.folder + "/appendonlydir/*.checkpoint")),
            int(info(node, "everything")["history_bytes"]))


def restore(stage, node, moment):
    """Returns a server with the node's data of that time."""
    target = os.path.join(stage.folder, "restored-%s-%s" % (node, moment))
    restored = check(node, "--at", moment, "--restore", target)
    expect("%s restores %s: %s" % (node, moment, restored.stdout), restored.returncode == 0)
    return stage.enter(ServerProcess(node.binary, ["--enable-debug-command", "yes"], target))


def fill_segment(node):
    """Without the history, the next snapshot would delete a segment of the log."""
    for turn in range(18):
        node.retry("SET", "large", str(turn % 10) * (1 << 20))


def case_a_flush_is_undone_after_all_nodes_have_restarted(stage):
    cluster = stage.own_cluster(size=3)
    leader = cluster.leader()
    leader.retry("MSET", *(word for number in range(500) for word in ("key:%d" % number, number)))
    fill_segment(leader)
    cluster.expect_equal_digests()
    digest = leader.retry("DEBUG", "DIGEST")
    time.sleep(0.01)  # The mistake needs a millisecond of its own.
    leader.retry("FLUSHALL")
    for turn in range(3):
        cluster.leader().retry("SET", "after the mistake", turn)
        cluster.expect_equal_digests()
        for node in cluster.nodes:
            node.stop()
        for node in cluster.nodes:
            node.start()
    cluster.settle()
    for node in cluster.nodes:
        wait_for("%s keeps one older checkpoint and its log" % node,
                 lambda: history_of(node)[0] == 2 and history_of(node)[1] > 18 << 20)
        listing = check(node, "--history").stdout
        moment = re.search(r"FLUSHALL.*?(\d{10}\.\d{3})", listing, re.S).group(1)
        expect("INFO gives a time before the flush",
               0 < int(info(node, "everything")["history_earliest_time"]) <= float(moment))
        restored = restore(stage, node, moment)
        expect("the flush is undone", run(restored, "DEBUG", "DIGEST") == digest)
    for node in cluster.nodes:
        node.must("CONFIG", "SET", "history-keep", 0)
        node.retry("COMPACT")
        wait_for("%s erases its history" % node, lambda: history_of(node) == (1, 0)
                 and node.info()["raft_log_bytes"] < 16 << 20)


def case_the_history_of_a_node_yields_to_space_and_age(stage):
    cluster = stage.own_cluster(size=1)
    node = cluster.leader()
    for limit in (("max-disk", "16mb"), ("history-keep", 1)):
        node.must("CONFIG", "SET", "max-disk", 0)
        fill_segment(node)
        node.stop()
        node.start()
        wait_for("the node has a history", lambda: history_of(node)[1] > 18 << 20)
        node.must("CONFIG", "SET", *limit)
        wait_for("it yields to %s" % limit[0], lambda: history_of(node) == (1, 0)
                 and node.info()["raft_log_bytes"] < 16 << 20)
        expect("no key is lost", node.retry("STRLEN", "large") == 1 << 20)


def case_check_accepts_a_busy_node_and_advises_for_a_damaged_one(stage):
    cluster = stage.own_cluster(size=1)
    node = cluster.leader()
    node.retry("SET", "in the checkpoint", 1)
    node.save()
    with Load(cluster.nodes) as load:
        for _ in range(stage.size(3, 200)):
            load.advance(10)
            checked = check(node)
            expect("a running node has no damage: " + checked.stdout,
                   checked.returncode == 0 or "torn end" in checked.stdout)
    node.kill()
    cluster.nodes.remove(node)
    with open(min(glob.glob(node.folder + "/appendonlydir/raft/*.aof")), "r+b") as segment:
        segment.seek(600)
        segment.write(b"damaged!")
    checked = check(node)
    expect("the damage is found: " + checked.stdout, checked.returncode == 1)
    successor = cluster.new_node()
    successor.tool("init", "--import", re.search(r"--import (\S+),", checked.stdout).group(1))
    expect("the advice works", successor.start().retry("GET", "in the checkpoint") == b"1")


def case_new_cluster_follows_no_primary(stage):
    primary = stage.enter(peer(REDIS_SERVER))
    run(primary, "SET", "from the primary", 1)
    cluster = stage.own_cluster(size=1)
    old, backup = cluster.leader(), os.path.join(stage.folder, "backup")
    old.retry("REPLICAOF", "127.0.0.1", primary.port)
    run(primary, "SET", "from the stream", 1)
    wait_for("the cluster follows", lambda: old.command("DBSIZE") == 2)
    wait_for("a backup is made", lambda: old.command("BACKUP", "TO", backup) == "OK")
    old.kill()
    run(primary, "FLUSHALL")
    served = syncs(primary)
    restored = cluster.new_node(folder=backup)
    restored.tool("init")
    expect("the recovery names the primary",
           "was a replica of 127.0.0.1" in old.tool("recover", "--force-single").stdout)
    for node in (restored, old):
        node.start().retry("SET", "writable", 1)
        expect("%s has kept its keys" % node, node.retry("DBSIZE") == 3)
    expect("no new cluster has asked the primary for data", syncs(primary) == served)
