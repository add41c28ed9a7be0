"""Nodes together with modules, users, a disk limit and many clients."""

import collections
import contextlib
import os
import time

from harness.checks import expect
from harness.disk_limit import exceed_max_disk
from harness.nodes import STEADY, TRANSIENT, is_error, wait_for
from harness.server_process import REPOSITORY
from harness.workload import MEGABYTE, expect_filled, fill, value_of
from stage import without_election

MODULES = os.path.join(REPOSITORY, "tests", "modules")
SHOP = os.path.join(MODULES, "shop.lua")


def reopen_store_of(cluster, leader):
    """Cuts the leader off while it has an uncommitted write, so that it must discard its store."""
    reopens = leader.info()["raft_store_reopens"]
    with leader.connect() as client:
        cluster.links.isolate(leader)
        client.send(b"SET uncommitted 1\r\n")
        cluster.leader(cluster.others(leader))
        wait_for("the store is reopened",
                 lambda: leader.info().get("raft_store_reopens", 0) > reopens)
    cluster.settle()


def case_modules_and_users_outlive_a_store(stage):
    cluster = stage.own_cluster(cuttable=True, level=1, flags=[
        "--enable-module-command", "yes", "--module-directory", MODULES, *STEADY])
    leader = cluster.leader()
    leader.must("MODULE", "LOAD", SHOP)
    leader.must("ACL", "SETUSER", "clerk", "on", ">secret", "~*", "+shop.total", "+get")
    leader.retry("SET", "stock", 10)
    # The log has the effects of a module's command, so the followers do not need the module.
    expect("the module works", leader.must("SHOP.RESERVE", "stock", "basket", 3) == [7, 3])
    cluster.expect_equal_digests()
    reopen_store_of(cluster, leader)
    cluster.transfer(leader)
    with leader.connect() as client:
        client.must("AUTH", "clerk", "secret")
        expect("the module is still there", client.must("SHOP.TOTAL", "stock", "basket") == 10)
        expect("the user is still restricted", is_error(client.command("DEL", "stock"), "NOPERM"))


DISK_LIMIT = 12 * MEGABYTE
VALUE_SIZE = 16 << 10
LIMITED = ["--maxmemory", "4mb", "--max-disk", DISK_LIMIT]


def case_max_disk_refuses_only_live_data(stage):
    """The log that is kept for an absent member must not use up the limit."""
    cluster = stage.own_cluster(flags=LIMITED + STEADY)
    cluster.followers()[0].kill()
    leader = cluster.leader()
    count = fill(leader, 2 * DISK_LIMIT // MEGABYTE, VALUE_SIZE, distinct=50)
    expect_filled(leader, count, VALUE_SIZE)
    numbers = iter(range(count, 4 * DISK_LIMIT // VALUE_SIZE))
    with leader.connect() as client:
        refused = next((number for number in numbers if is_error(client.command(
            "SET", "fill:%d" % number, value_of(number, VALUE_SIZE)), "MAXDISK")), None)
    expect("new data is refused in the end", refused)
    expect("half of the limit is usable, not %d values" % refused,
           refused * VALUE_SIZE > DISK_LIMIT // 2)
    leader.retry("FLUSHALL")
    wait_for("writes are accepted again", lambda: leader.command("SET", "key", "value") == "OK")
    cluster.settle()
    cluster.expect_equal_digests()


def case_only_the_leader_drops_cold_keys(stage):
    cluster = stage.own_cluster(flags=LIMITED + ["--max-disk-policy", "drop-coldest"])
    leader = cluster.leader()
    # On a busy machine, the work that makes room can stand still until a write is refused.
    count = fill(leader, stage.size(16, 64), VALUE_SIZE, passing=(*TRANSIENT, "MAXDISK"))
    wait_for("cold keys are dropped", lambda: leader.retry("DBSIZE") < count)
    cluster.expect_equal_digests()
    kept = leader.retry("DBSIZE")
    expect("a quarter of the limit is usable, not %d values" % kept,
           kept * VALUE_SIZE > DISK_LIMIT // 4)


def case_only_the_leader_rejects_new_values(stage):
    cluster = stage.own_cluster(flags=LIMITED + ["--max-disk-policy", "drop-coldest",
                                                 "--max-disk-admission", "yes"])
    leader, numbers = cluster.leader(), iter(range(20 * DISK_LIMIT // VALUE_SIZE))

    def rejected(node):
        return int(node.server_info("tiering")["admission_rejected_keys"])

    with leader.connect() as client:
        while rejected(leader) < 100:
            keys = ["page:%d" % number for _, number in zip(range(50), numbers)]
            expect("the full cache rejects values", keys)
            client.pipeline([command for key in keys for command in (
                ("GET", key), ("SET", key, os.urandom(VALUE_SIZE)))])
    cluster.expect_equal_digests()
    expect("no follower rejects a value", not any(map(rejected, cluster.followers())))


def case_a_follower_above_its_disk_limit_comes_to_rest(stage):
    """It may not drop keys, so further compactions would achieve nothing."""
    cluster = stage.own_cluster(size=2, flags=["--maxmemory", "4mb"])
    fill(cluster.leader(), 6, VALUE_SIZE)
    cluster.expect_equal_digests()
    follower = cluster.followers()[0]
    follower.retry("CONFIG", "SET", "max-disk-policy", "drop-coldest")
    follower.retry("CONFIG", "SET", "max-disk", "2mb")

    def rests():
        before = follower.server_info("tiering")["compactions"]
        time.sleep(8)  # No compaction may run for longer than the pause between two rounds.
        return 0 < before == follower.server_info("tiering")["compactions"]
    wait_for("the follower stops compacting", rests, 60)


def case_only_the_leaders_limits_refuse_a_transaction(stage):
    cluster = stage.own_cluster(size=2, flags=["--maxmemory-policy", "noeviction"])

    def transaction_through(node):
        with node.connect() as client:
            return client.pipeline([("MULTI",), ("SET", "key", 1), ("EXEC",)])

    def check():
        leader, follower = cluster.leader(), cluster.followers()[0]
        leader.retry("SET", "key", 0)
        try:
            exceed_max_disk(follower)
            wait_for("the follower is at its limit",
                     lambda: "max-disk" in str(follower.info().get("raft_problem", "")))
            for limit in 0, 1:
                follower.retry("CONFIG", "SET", "maxmemory", limit)
                replies = transaction_through(follower)
                expect("the transaction runs: %s" % replies, replies[-1] == b"*1\r\n+OK\r\n")
            leader.retry("CONFIG", "SET", "maxmemory", 1)
            replies = transaction_through(follower)
            expect("EXEC names the leader's limit: %s" % replies,
                   replies[-1].startswith(b"-EXECABORT") and b"OOM" in replies[-1])
        finally:
            for node in cluster.nodes:
                node.retry("CONFIG", "SET", "max-disk", 0, "maxmemory", 0)
    without_election(cluster, check)


def case_many_clients_begin_to_forward_at_once(stage):
    """No command may wait so long for its twin that it gets CLUSTERDOWN."""
    cluster = stage.shared_cluster()

    def forward():
        follower = cluster.followers()[0]
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(follower.connect(timeout_s=300))
                       for _ in range(stage.size(300, 3000))]
            for client in clients:
                client.send(b"SET key value\r\n")
            replies = collections.Counter(client.read_reply() for client in clients)
        expect("all commands succeed: %s" % replies, set(replies) == {b"+OK\r\n"})
    without_election(cluster, forward)
