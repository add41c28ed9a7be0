#!/usr/bin/env python3
"""The moves of docs/migrate.md lose no write if the source has a replica and a Sentinel.

The suite reads the numbered steps from the page while clients write. It runs the commands of a step
as they are written, with free ports in place of the page's. It then does what the sentences of the
step ask for, which it recognizes by the phrases in `Move.actions`.

The data moves to a server or a cluster, and back. Redis may fail over during the move.
"""

import contextlib
import os
import re
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, Failed, expect
from harness.nodes import TRANSIENT, Cluster, Node, reserve_port, wait_for
from harness.replication import attempt, info, run
from harness.sentinel_group import NAME, NEVER_MS, Group, Member, follows, read_page
from harness.server_process import REDIS_SERVER, REPOSITORY
from harness.workload import DONE, Load, expect_filled, fill

LIVE, WITH_A_FILE = "Moving without stopping Redis", "Moving back with a dump.rdb"
REDIS_PORT, HOLDFAST_PORT, UNUSED_PORT, SENTINEL_PORT = "6379", "6380", "6399", "26379"
CODE = re.compile(r"```text\n(.*?)```", re.DOTALL)
ERROR = re.compile(r"[A-Z]{3,} ")  # redis-cli prints an error reply and exits with 0.


def steps_of(page, heading):
    """The sentences and the commands of each numbered step under the heading."""
    section = re.search(r"^#+ %s\n(.*?)^#" % re.escape(heading), page, re.MULTILINE | re.DOTALL)
    expect("the page has the section %r" % heading, section)
    return [(" ".join(CODE.sub("", step).split()),
             [shlex.split(line) for block in CODE.findall(step)
              for line in block.strip().splitlines()])
            for step in re.findall(r"^\d+\. (.*\n(?:(?: .*)?\n)*)", section[1], re.MULTILINE)]


def run_command(words, ports, folder):
    """Runs a command with other ports, and repeats it if an election in a cluster got in the way.
    `ports` returns the replacement for each port of the page."""
    def succeeds():
        replacements = ports()
        command = [str(replacements.get(word, word)) for word in words]
        done = subprocess.run(command, cwd=folder, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=PATIENCE_S, check=False)
        said = done.stdout + done.stderr
        if any(code in said for code in TRANSIENT + ("closed the connection", "reset by peer")):
            return False
        expect("`%s` succeeds: %s" % (" ".join(words), said),
               done.returncode == 0 and not ERROR.match(said))
        return True
    wait_for("`%s` is answered" % " ".join(words), succeeds)


class Move:
    """A live move from the primary of `source` to a server or a cluster. If the source has a
    replica to spare, its primary is killed as soon as the target follows it."""

    def __init__(self, source, target):
        self.source, self.target = source, target
        self.sentinel, = source.sentinels
        self.unused = reserve_port()
        self.is_cluster = isinstance(target, Cluster)
        self.nodes = target.nodes if self.is_cluster else [target]
        self.addresses = [source.primary]  # The clients connect to these.
        self.load = Load(self.addresses, clients=3, rate=150)
        self.actions = {"`master_link_status` is `up`": self.follow_for_a_while,
                        "`slave_repl_offset` has reached": self.await_offset,
                        "Point the clients to Holdfast": self.point_clients,
                        "stop Redis": lambda: self.source.primary.shut_down()}

    def entry(self):
        return self.target.leader() if self.is_cluster else self.target

    def await_link(self, offset=0):
        wait_for("the target follows %s up to the offset %d" % (self.source.primary, offset),
                 lambda: follows(self.entry(), self.source.primary, offset))

    def await_offset(self):
        self.await_link(int(info(self.source.primary)["master_repl_offset"]))

    def follow_for_a_while(self):
        self.await_link()
        wait_for("Sentinel finds the target", self.sentinel_knows_target)
        if len(self.source.replicas()) > 1:
            self.fail_over()
        self.load.advance()

    def sentinel_knows_target(self):
        announced = int(run(self.entry(), "CONFIG", "GET", "replica-announce-port")[1])
        if announced:
            return int(self.sentinel.primary()["num-slaves"]) > len(self.source.replicas())
        return self.entry().port in self.sentinel.replicas()

    def fail_over(self):
        old = self.source.primary
        run(old, "CLIENT", "PAUSE", 600_000, "WRITE")  # The failover itself must lose nothing.
        offset = int(info(old)["master_repl_offset"])
        for replica in self.source.replicas():
            wait_for("%s catches up" % replica, lambda: follows(replica, old, offset))
        old.kill()
        self.source.detect_failures_after(1000)  # Sentinel waits for replicas that are not down.
        self.addresses[:] = [self.source.force_failover()]
        self.source.detect_failures_after(NEVER_MS)
        run_command("redis-cli -p 6380 REPLICAOF 127.0.0.1 6379".split(), self.ports,
                    self.source.folder)
        self.await_link()
        self.source.settle()

    def ports(self, node=None):
        return {REDIS_PORT: self.source.primary.port, HOLDFAST_PORT: (node or self.entry()).port,
                UNUSED_PORT: self.unused.getsockname()[1], SENTINEL_PORT: self.sentinel.port}

    def point_clients(self):
        self.addresses[:] = self.nodes

    def take_step(self, text, commands):
        if self.is_cluster and "For a standalone server only" in text:
            return
        for node in self.nodes if "on every node" in text else [None]:
            for words in commands:
                run_command(words, lambda: self.ports(node), self.source.folder)
        for phrase in [phrase for phrase in self.actions if phrase in text]:
            self.actions.pop(phrase)()

    def let_sentinel_act(self):
        """If Sentinel still watches the stopped source, it fails over now."""
        watched = self.sentinel.primary()
        if not watched or watched["port"] != str(self.source.primary.port):
            return

        def redirected():
            if self.sentinel.primary()["port"] == watched["port"]:
                attempt(self.sentinel, "SENTINEL", "FAILOVER", NAME)
            return any(follows(self.entry(), replica) for replica in self.source.replicas())
        wait_for("Sentinel makes the target follow a replica of the source", redirected)

    def follow(self, page):
        filled = fill(self.source.primary, 1)
        with self.unused, self.load:
            self.load.advance()
            for text, commands in steps_of(page, LIVE):
                self.take_step(text, commands)
            expect("the page asks for these steps: %s" % list(self.actions), not self.actions)
            self.load.advance(50)
        self.let_sentinel_act()
        self.load.appends.verify(self.entry())
        expect_filled(self.entry(), filled)
        print("all %d acknowledged writes are there" % self.load.appends.counts[DONE])


@contextlib.contextmanager
def new_server(binary, folder):
    with contextlib.closing(Member(binary, os.path.join(folder, "target"))) as server:
        yield server.start()


def move_to_server(page, source, binary):
    with new_server(binary, source.folder) as target:
        move = Move(source, target)
        move.follow(page)
        expect("Sentinel names the target to its clients",
               source.sentinels[0].primary()["port"] == str(target.port))
        target.shut_down()
        target.start()
        expect("the target is a primary after a restart", info(target)["role"] == "master")
        move.load.appends.verify(target)


def watched_group(folder, binary, fails_over=False):
    """If the target has the default priority, Sentinel promotes it only in a group that fails over
    during the move. In the other groups it prefers their own replica."""
    return Group(folder, [binary] * (3 if fails_over else 2), sentinels=1,
                 lines=["replica-priority %d" % (200 if fails_over else 50)])


def case_standalone_from_redis(options, page, folder):
    with watched_group(folder, REDIS_SERVER) as source:
        move_to_server(page, source, options.server)


def case_standalone_during_a_failover(options, page, folder):
    with watched_group(folder, REDIS_SERVER, fails_over=True) as source:
        move_to_server(page, source, options.server)


def case_standalone_back_to_redis(options, page, folder):
    with watched_group(folder, options.server) as source:
        move_to_server(page, source, REDIS_SERVER)


class NodeWithFile(Node):
    """A node that has a configuration file for CONFIG REWRITE."""

    def arguments(self):
        with open(self.folder + ".conf", "a", encoding="utf-8") as file:
            return [file.name, *super().arguments()]


def move_back_with_a_file(page, cluster, source, appends):
    """The new Redis takes the port of the old one, whose replica and Sentinel still run."""
    redis = source.primary

    def ports():
        return {REDIS_PORT: redis.port, HOLDFAST_PORT: cluster.leader().port,
                SENTINEL_PORT: source.sentinels[0].port}

    def start_redis(words):
        command = [str(redis.port) if word == REDIS_PORT else word for word in words]
        with open(redis.log_path, "ab") as log:
            redis.process = subprocess.Popen([*command, "--bind", "127.0.0.1"], cwd=source.folder,
                                             stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        redis.wait_ready()

    def has_aof():
        state = info(redis, "persistence")
        return state["aof_rewrite_in_progress"] == state["aof_rewrite_scheduled"] == "0"

    for text, commands in steps_of(page, WITH_A_FILE):
        if "wait until they have its data" in text:
            run(redis, "CONFIG", "SET", "repl-diskless-sync-delay", 0)
            source.catch_up()
        for words in commands:
            if words[0] == "redis-server":
                start_redis(words)
            else:
                run_command(words, ports, source.folder)
        if "`aof_rewrite_scheduled` are 0" in text:
            wait_for("Redis has written its AOF", has_aof)
    expect("Sentinel names Redis to its clients",
           run(source.sentinels[0], "SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)[1]
           == b"%d" % redis.port)
    for server in source.servers:
        appends.verify(server)


@contextlib.contextmanager
def moved_to_cluster(page, source, binary):
    """Yields the cluster and the writes of the clients."""
    with Cluster(binary, os.path.join(source.folder, "cluster"), size=0, names=3) as cluster:
        cluster.all_nodes += [NodeWithFile(cluster, name) for name in cluster.unused_names]
        cluster.form(cluster.all_nodes)
        move = Move(source, cluster)
        move.follow(page)
        cluster.leader().stop()
        cluster.settle()
        for node in cluster.nodes:
            expect("%s forbids REPLICAOF" % node,
                   node.retry("CONFIG", "GET", "cluster-allow-replicaof-with-data")[1] == b"no")
            node.retry("SET", "written after a restart", 1)
        yield cluster, move.load.appends


def case_cluster_from_redis_and_back(options, page, folder):
    with watched_group(folder, REDIS_SERVER) as source, \
            moved_to_cluster(page, source, options.server) as (cluster, appends):
        move_back_with_a_file(page, cluster, source, appends)


def case_cluster_during_a_failover(options, page, folder):
    with watched_group(folder, REDIS_SERVER, fails_over=True) as source, \
            moved_to_cluster(page, source, options.server) as (cluster, appends):
        appends.verify(cluster.leader())


def run_case(case, options, folder):
    case(options, Path(options.page).read_text(encoding="utf-8"), folder)


def self_test(_):
    """Without its SENTINEL commands, the page must lose writes, even with Redis as the target."""
    page = re.sub(r".*redis-cli.* SENTINEL .*\n", "", read_page("migrate.md"))
    with tempfile.TemporaryDirectory(prefix="holdfast-case-") as folder, \
            watched_group(folder, REDIS_SERVER) as source:
        try:
            move_to_server(page, source, REDIS_SERVER)
        except Failed as failed:
            lost = re.search("is still there|has it at None", str(failed))
            return [] if lost else ["the move fails for another reason: %s" % failed]
    return ["the lost writes were not noticed"]


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run_case, self_test=self_test, options=[
        option("--page", default=Path(REPOSITORY, "docs", "migrate.md"),
               help="the file to follow")]))
