"""A follower whose disk is slow. tests/crash/slow_disk_test.py has the jobs of a single server."""

import random

from harness.checks import expect
from harness.nodes import STEADY, wait_for
from harness.slow_disk import NO_DELAY, SlowDisk, Speed
from harness.workload import fill

FLAGS = STEADY + ["--cold-scrub-rate", 0, "--warmup", "no"]
CHANGED_KEYS = 400


def case_follower_reads_cold_keys_together(stage):
    cluster = stage.own_cluster(size=2, flags=FLAGS)
    disk = SlowDisk(stage.folder, NO_DELAY)
    follower = cluster.join(cluster.new_node(wrapper=disk.wrapper))
    leader = cluster.leader()
    keys = fill(leader, 8, 1000)
    cluster.expect_equal_digests()
    follower.retry("DEBUG", "SPILL")
    follower.save()
    follower.retry("COMPACT")
    follower.save()
    follower.pause()  # It then gets all changes at once, however slowly the leader makes them.
    with leader.connect() as client:
        client.pipeline([("APPEND", "fill:%d" % number, "+")
                         for number in random.Random(1).sample(range(keys), CHANGED_KEYS)])
    last_index = leader.info()["raft_last_index"]
    disk.reset(Speed(latency_s=0.003))
    follower.resume()
    wait_for("the follower applies the changes",
             lambda: follower.info().get("raft_applied_index", 0) >= last_index)
    counts = disk.counts()
    expect("the follower took %s" % (counts,), 0 < counts.waits <= CHANGED_KEYS / 4)
    disk.reset(NO_DELAY)
    cluster.expect_equal_digests()
