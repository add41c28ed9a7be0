"""Failover time, planned changes, and the ways into and out of a cluster."""

import os
import random
import signal
import socket
import statistics
import subprocess
import threading
import time

from harness.checks import PATIENCE_S, expect
from harness.nodes import fields, is_error, run_tool, wait_for
from harness.resp import Client
from harness.server_process import REPOSITORY, ServerProcess, descendants
from harness.workload import DONE, Appends, Caller, Load, Workers, expect_filled, fill
from stage import term_of


def time_one_failover(cluster):
    leader = cluster.settle()
    # A node does not vote for one election timeout after its start, and no field shows that.
    time.sleep(1)
    survivor = random.choice(cluster.others(leader))
    caller = Caller(lambda: survivor, timeout_s=PATIENCE_S)
    caller.call("SET", "key", "before")
    start = time.monotonic()
    leader.kill()
    while caller.call("SET", "key", "after")[0] != DONE:
        expect("a write succeeds after the kill", time.monotonic() < start + PATIENCE_S)
        time.sleep(0.001)
    caller.close()
    return (time.monotonic() - start) * 1000


def case_failover_time(stage):
    cluster = stage.shared_cluster()
    times = [time_one_failover(cluster) for _ in range(stage.options.kills or stage.size(2, 100))]
    median = statistics.median(times)
    print("first acknowledged write after each of %d kills: median %.0f ms, maximum %.0f ms"
          % (len(times), median, max(times)), flush=True)
    if stage.full:
        expect("the median is under 100 ms", median < 100)
        expect("no failover takes more than 2 s", max(times) <= 2000)


def restart_each_node(cluster):
    """Returns the outcomes of a client's appends, and whether an election was not planned.

    The client avoids the node that is restarting, as it would behind a load balancer.
    """
    appends, serving, choosing = Appends(), list(cluster.nodes), threading.Lock()

    def step(_):
        with choosing:
            caller = Caller(lambda: random.choice(serving), timeout_s=PATIENCE_S)
            appends.append(caller)
            caller.close()

    def advance():
        goal = appends.counts[DONE] + 10
        wait_for("the client advances", lambda: workers.check() or appends.counts[DONE] >= goal)

    planned_term = term_of(cluster)
    with Workers(1, step, 500) as workers:
        for node in [cluster.leader()] + cluster.followers():
            advance()
            with choosing:
                serving.remove(node)
            planned_term += node is cluster.leader()
            node.stop()
            advance()
            cluster.settle()
            node.retry("GET", "the node has loaded its data")
            serving.append(node)
        advance()
    appends.verify(cluster.leader())
    return appends, term_of(cluster) > planned_term


def case_rolling_restart_fails_no_command(stage):
    cluster = stage.shared_cluster()
    excuses, rounds = stage.size(4, 0), stage.size(1, 10)
    while rounds:
        appends, had_election = restart_each_node(cluster)
        if set(appends.counts) != {DONE} and had_election and excuses:
            print("repeating after an election: %s" % appends.counts, flush=True)
            excuses -= 1
            continue
        expect("no command fails: %s %s" % (appends.counts, appends.errors),
               set(appends.counts) == {DONE})
        rounds -= 1


def case_join_under_load_and_leave(stage):
    cluster = stage.shared_cluster()
    megabytes = stage.options.megabytes or stage.size(8, 1024)
    count = fill(cluster.leader(), megabytes)
    cluster.leader().save()
    with Load(list(cluster.nodes)) as load:
        load.advance()
        start = time.monotonic()
        joiner = cluster.join(wait=False)
        cluster.wait_for_voters(PATIENCE_S + megabytes)
        print("a node joined with %d MB in %.1f s" % (megabytes, time.monotonic() - start))
        load.advance()
    cluster.expect_equal_digests(PATIENCE_S + megabytes)
    status = joiner.tool("status").stdout
    expect("`cluster status` lists all members: " + status,
           all(":%d" % node.port in status for node in cluster.nodes))
    wait_for("`cluster transfer` succeeds",
             lambda: joiner.tool("transfer", joiner.id, check=False).returncode == 0)
    load.appends.verify(joiner)
    expect_filled(joiner, count)
    joiner.expected_to_run = False
    wait_for("`cluster leave` succeeds", lambda: joiner.tool("leave", check=False).returncode == 0)
    cluster.discard(joiner)


def standalone(stage, folder, *flags):
    return ServerProcess(stage.binary, ["--enable-debug-command", "yes", *flags], folder, tls=False)


def case_standalone_becomes_first_node_and_backup_opens_standalone(stage):
    cluster = stage.own_cluster(size=0)
    first = cluster.new_node()
    with standalone(stage, first.folder) as server, server.connect() as client:
        client.must("DEBUG", "POPULATE", 1000)
        client.must("SAVE")
        client.must("RPUSH", "only in the log", 1, 2, 3)
        digest = client.must("DEBUG", "DIGEST")
        server.kill()
    cluster.init(first)
    second = cluster.join()
    expect("both nodes have the data", cluster.expect_equal_digests() == digest)
    second.retry("SET", "written in", "the cluster")
    digest = cluster.expect_equal_digests()
    for node in cluster.nodes:
        expect("the log of %s names its cluster port and its durability" % node,
               ", cluster port " in node.log() and "a majority of the cluster" in node.log())
        backup = os.path.join(stage.folder, "backup-" + node.name)
        node.retry("BACKUP", "TO", backup)
        with standalone(stage, backup) as server, server.connect() as client:
            expect("the backup of %s has the data" % node, client.must("DEBUG", "DIGEST") == digest)
            expect("it is standalone", fields(client.must("INFO"))["cluster_enabled"] == 0)
            client.must("SET", "written in", "the backup")


def case_cluster_enabled_without_init_is_standalone(stage):
    with standalone(stage, stage.folder, "--cluster-enabled", "yes") as server:
        with server.connect() as client:
            client.must("SET", "key", "value")
            expect("it is standalone", fields(client.must("INFO"))["cluster_enabled"] == 0)
        expect("the warning names `cluster init`", "cluster init" in server.output())


VALUE_SIZE = 4096


def case_each_node_spills(stage):
    cluster = stage.own_cluster(flags=["--maxmemory", "4mb"])
    count = fill(cluster.leader(), stage.size(10, 200), VALUE_SIZE)
    for node in cluster.nodes:
        wait_for("%s has cold keys" % node, lambda: node.server_info("tiering")["cold_keys"])
    for number in range(1, 200, 4):  # Followers apply these changes to keys that are cold.
        cluster.leader().retry("SETRANGE", "fill:%d" % number, VALUE_SIZE, "!")
    digest = cluster.expect_equal_digests()
    cluster.leader().kill()
    successor = cluster.leader()
    expect("no key is lost", successor.retry("DBSIZE") == count)
    expect_filled(successor, count, VALUE_SIZE)
    cluster.settle()
    expect("the restart changes nothing", cluster.expect_equal_digests() == digest)


def case_only_the_leader_drops(stage):
    cluster = stage.own_cluster(flags=["--maxmemory", "4mb", "--eviction-action", "drop",
                                       "--maxmemory-policy", "allkeys-lru"])
    for _ in range(2):
        leader = cluster.leader()
        count = fill(leader, stage.size(8, 200), VALUE_SIZE)
        expect("some keys are dropped", 0 < leader.retry("DBSIZE") < count)
        cluster.expect_equal_digests()
        leader.kill()
        cluster.settle()


def free_port_range(count=3):
    """A port P such that `count` ports from P and their peer ports are free and not ephemeral."""
    while True:
        base = random.randrange(11000, 22000)
        try:
            for port in (base + step + peer for step in range(count) for peer in (0, 10000)):
                socket.create_server(("127.0.0.1", port)).close()
            return base
        except OSError:
            continue


def run_serve_cluster(stage, port, visit, *options):
    command = [os.path.join(REPOSITORY, "tools", "serve-cluster"), "--dir",
               os.path.join(stage.folder, "data"), "--port", str(port), *options]
    log_path = os.path.join(stage.folder, "serve-cluster.log")
    with open(log_path, "wb") as log:
        script = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                  env=os.environ | {"HOLDFAST_SERVER": stage.binary})

    def ask(node_port, *arguments):
        if script.poll() is not None:
            with open(log_path, encoding="utf-8", errors="replace") as output:
                expect("tools/serve-cluster keeps running: " + output.read(), False)
        with Client(node_port, timeout_s=PATIENCE_S) as client:
            reply = client.command(*arguments)
        return b"" if is_error(reply) else reply
    try:
        for each in range(port, port + 3):
            wait_for("three voters run",
                     lambda: fields(ask(each, "CLUSTER", "INFO")).get("raft_voters") == 3)
        visit(ask)
    finally:
        children = descendants(script.pid)
        script.terminate()
        try:
            script.wait(PATIENCE_S)
        except subprocess.TimeoutExpired:
            # The logs show whether the script has missed the signal, or a node has not stopped.
            subprocess.run("tail -n 15 serve-cluster.log data/*.log", shell=True, cwd=stage.folder,
                           check=False)
            raise
        finally:
            left = [pid for pid in children if os.path.exists("/proc/%d/fd/0" % pid)]
            for pid in left:
                os.kill(pid, signal.SIGKILL)
    expect("the nodes end with the script", not left)


def case_serve_cluster_script(stage):
    port = free_port_range()

    def write(ask):
        wait_for("a write succeeds", lambda: ask(port + 1, "SET", "key", "value"))
        path = os.path.join(stage.folder, "data", "node2.conf")
        wait_for("the verbs accept the node's file",
                 lambda: "leader" in run_tool(stage.binary, "status", path, check=False).stdout)
    run_serve_cluster(stage, port, write)
    run_serve_cluster(stage, port, lambda ask: wait_for(
        "the second run has the data", lambda: ask(port + 2, "GET", "key") == b"value"))
