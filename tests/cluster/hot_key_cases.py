"""Followers learn from the leader which keys are hot, so a cache keeps them under a new leader."""

import itertools
import re

from harness.checks import expect
from harness.nodes import wait_for
from harness.resp import parse
from stage import without_election

POLICIES = ("allkeys-adaptive", "allkeys-s3fifo", "allkeys-lru", "allkeys-lfu")
VALUE = b"v" * 4000
HOT = ["hot:%d" % number for number in range(100)]
IDLE = ["idle:%d" % number for number in range(500)]


def for_keys(node, command, keys, *arguments, stale=False):
    """Runs the command for each key in one pipeline. With `stale`, a follower answers itself."""
    with node.connect() as client:
        if stale:
            client.must("READONLY")
        return [parse(reply) for reply in
                client.pipeline([(command, key, *arguments) for key in keys])]


def write_keys(node, keys):
    for first in range(0, len(keys), 100):
        replies = for_keys(node, "SET", keys[first:first + 100], VALUE)
        expect("the keys are written: %s" % set(replies), set(replies) == {"OK"})


def start_policy(cluster, policy):
    for node in cluster.nodes:
        # The first change makes a repeated attempt forget the keys that were evicted before.
        node.retry("CONFIG", "SET", "maxmemory-policy", "allkeys-random")
        node.retry("CONFIG", "SET", "maxmemory-policy", policy)
    leader = cluster.leader()
    leader.must("FLUSHALL", "SYNC")
    return leader


def has_ranks(node, policy):
    """Whether the node ranks every hot key above every idle one."""
    mask = {"allkeys-adaptive": 7, "allkeys-s3fifo": 3, "allkeys-lru": 0xffffff,
            "allkeys-lfu": 0xff}[policy]
    with node.connect() as client:
        replies = client.pipeline([("DEBUG", "OBJECT", key) for key in HOT + IDLE[-20:]])
    states = [re.search(rb" lru:(\d+)", reply) for reply in replies]
    if not all(states):
        return False
    ranks = [int(state[1]) & mask for state in states]
    return min(ranks[:len(HOT)]) > max(ranks[len(HOT):])


def expect_hot_keys_stay(cluster, policy):
    leader = start_policy(cluster, policy)
    successor = cluster.others(leader)[0]
    write_keys(leader, HOT + IDLE)
    wait_for("%s learns the ranks of %s" % (successor, policy),
             lambda: for_keys(leader, "GET", HOT * 3) and has_ranks(successor, policy))
    cluster.transfer(successor)
    batches = itertools.count()
    while sum(for_keys(successor, "EXISTS", IDLE)) > len(IDLE) * 3 // 4:
        batch = next(batches)
        expect("idle keys are evicted", batch < 200)
        write_keys(successor, ["new:%d:%d" % (batch, number) for number in range(100)])
    kept = sum(for_keys(successor, "EXISTS", HOT))
    expect("%s keeps the hot keys, not only %d" % (policy, kept), kept >= len(HOT) * 9 // 10)


def expect_ranks_follow_a_hand_over(cluster, policy):
    """The reads come too late for the periodic message."""
    leader = start_policy(cluster, policy)
    successor = cluster.others(leader)[0]
    write_keys(leader, HOT + IDLE[-20:])
    cluster.expect_equal_digests()  # A follower ignores the ranks of keys that it lacks.
    for_keys(leader, "GET", HOT * 3)
    cluster.transfer(successor)
    wait_for("%s learns the ranks" % successor, lambda: has_ranks(successor, policy))


def count_cold_hot_keys(node):
    """EXISTS looks a cold key up on disk, and leaves it there."""
    before = node.server_info("tiering")["cold_reads"]
    present = for_keys(node, "EXISTS", HOT, stale=True)
    return node.server_info("tiering")["cold_reads"] - before if set(present) == {1} else None


def expect_hot_keys_are_loaded(cluster, policy):
    leader = start_policy(cluster, policy)
    follower = cluster.others(leader)[0]
    write_keys(leader, HOT)
    cluster.expect_equal_digests()
    wait_for("%s spills the keys" % follower,
             lambda: follower.must("DEBUG", "SPILL") and count_cold_hot_keys(follower))
    write_keys(leader, ["filler:%d" % number for number in range(2000)])  # This fills the memory.
    wait_for("%s loads the hot keys of %s" % (follower, policy),
             lambda: for_keys(leader, "GET", HOT * 3) and count_cold_hot_keys(follower) == 0)


def expect_ranks_of_an_older_leader_count(cluster):
    """The default of version 0.4.0 is S3-FIFO."""
    leader = start_policy(cluster, "allkeys-adaptive")
    leader.must("CONFIG", "SET", "maxmemory-policy", "allkeys-s3fifo")
    follower = cluster.others(leader)[0]
    write_keys(leader, HOT + IDLE[-20:])
    wait_for("%s learns the ranks" % follower,
             lambda: for_keys(leader, "GET", HOT) and has_ranks(follower, "allkeys-adaptive"))


def case_hot_keys_survive_a_transfer(stage):
    cluster = stage.own_cluster(flags=["--maxmemory", "8mb", "--eviction-action", "drop"])
    for policy in POLICIES:
        without_election(cluster, lambda policy=policy: expect_hot_keys_stay(cluster, policy))
    for policy in POLICIES[:2]:
        without_election(cluster,
                         lambda policy=policy: expect_ranks_follow_a_hand_over(cluster, policy))
    cluster.expect_equal_digests()


def case_ranks_of_an_older_leader_count(stage):
    cluster = stage.own_cluster(size=2, level=1,
                                flags=["--maxmemory", "8mb", "--eviction-action", "drop"])
    without_election(cluster, lambda: expect_ranks_of_an_older_leader_count(cluster))


def case_followers_load_hot_keys(stage):
    cluster = stage.own_cluster(flags=["--maxmemory", "8mb"])
    for policy in stage.size(POLICIES[:1], POLICIES):
        without_election(cluster, lambda policy=policy: expect_hot_keys_are_loaded(cluster, policy))
    cluster.expect_equal_digests()
