"""What happens to a cluster. Each function gets a healthy cluster under load.

It may leave nodes paused or down, because the checks that follow start them again. Every
acknowledged write must survive, unless a restore undoes it.
"""

import contextlib
import time

from harness.nodes import BROKEN
from operator_swarm.earlier_times import restore_earlier_time


def lose_node(cluster, rng):
    """One node stops, crashes or hangs, and the other two go on."""
    cluster.spill_some(rng)
    rng.choice((cluster.stop, cluster.kill, cluster.pause))(cluster.choose_victim(rng))
    cluster.check_readiness()
    cluster.await_writes(steps=4)
    if rng.random() < 0.3:
        cluster.backups.make(rng.choice(cluster.running()))


def lose_majority(cluster, rng):
    """The remaining node must not claim to be ready, nor export less than was acknowledged."""
    survivor = cluster.choose_victim(rng)
    if survivor is not cluster.primary:
        cluster.pause(survivor)
        cluster.await_writes(steps=4)
    for node in cluster.others(survivor):
        rng.choice((cluster.kill, cluster.pause))(node)
    cluster.resume(survivor)
    cluster.back_up_without_majority(survivor, as_rdb=rng.random() < 0.3)


def crash_all(cluster, rng):
    """All nodes crash, and the regular backup runs on the first one that starts."""
    if rng.random() < 0.5:
        cluster.backups.make(rng.choice(cluster.servers))
        cluster.await_writes()
    for node in cluster.servers:
        node.pause()  # No node outlives another for long enough to react.
    for node in cluster.servers:
        cluster.kill(node)
    first = rng.choice(cluster.servers)
    cluster.launch(first)
    cluster.back_up_without_majority(first, as_rdb=rng.random() < 0.3)


def restart_all_in_turn(cluster, rng):
    """Each node is stopped as soon as the one before it says that it is ready."""
    for node in rng.sample(cluster.servers, len(cluster.servers)):
        cluster.stop(node)
        cluster.launch(node)
        cluster.expect_soon("not-ready", "the restarted %s is ready" % node, node.is_ready)
        cluster.check_readiness()


def transfer(cluster, rng):
    cluster.spill_some(rng)
    target = rng.choice(cluster.others(cluster.primary))
    cluster.note("transfer the leadership to %s" % target)
    cluster.nodes.transfer(target)
    cluster.await_writes()


def back_up(cluster, rng):
    """Backups through different nodes go into the same directory."""
    cluster.spill_some(rng)
    for node in rng.sample(cluster.servers, 2):
        cluster.backups.make(node, as_rdb=rng.random() < 0.25)


def back_up_a_lagging_node(cluster, rng):
    """The request is the first thing that a node sees after it has missed writes."""
    node, as_rdb = cluster.choose_victim(rng), rng.random() < 0.3
    if rng.random() < 0.5:
        cluster.pause(node)
        cluster.await_writes(steps=4)
        cluster.backups.attempt(node, as_rdb, meanwhile=lambda: cluster.resume(node))
    else:
        cluster.kill(node)
        cluster.await_writes(steps=4)
        cluster.launch(node)
        node.wait_ready()
        cluster.backups.attempt(node, as_rdb)


def restore(cluster, rng):
    backup = cluster.backups.make(rng.choice(cluster.servers))
    cluster.await_writes()
    with cluster.load.held():
        cluster.restore(backup, rng.choice(cluster.servers))


def restore_backup_of_a_migration(cluster, rng):
    """A backup is made while REPLICAOF fills the cluster. When it is restored, the old primary is
    still running, but is empty."""
    with cluster.load.held():
        source = cluster.backups.open(cluster.backups.make(cluster.primary).path)
        source.retry("SET", "migrated", source.name)
        cluster.follow(source)
        cluster.wait("the cluster has the data of %s" % source,
                     lambda: cluster.leader().ask("GET", "migrated") == source.name.encode()
                     and cluster.leader().section("replication").get("master_link_status") == "up")
        backup = cluster.backups.make(rng.choice(cluster.servers))
        cluster.on_leader("REPLICAOF", "NO", "ONE")
        source.retry("FLUSHALL")
        cluster.restore(backup, rng.choice(cluster.servers))
        cluster.expect_no_primary()
        cluster.dismiss(source)


def interrupt_replacement(cluster, rng):
    """A node joins with an empty disk. It or the leader crashes or hangs while it catches up."""
    node = cluster.choose_victim(rng)
    if rng.random() < 0.7:
        for other in cluster.others(node):
            other.save()
    cluster.begin_replacement(node)
    victim = rng.choice((node, cluster.leader()))
    node.wait_ready()
    time.sleep(rng.choice((0, 0.01, 0.05, 0.1)))
    rng.choice((cluster.kill, cluster.stop, cluster.pause))(victim)
    if victim is node:
        cluster.check_readiness()
    else:
        cluster.back_up_without_majority(node, as_rdb=False)
    cluster.await_replacement()


def lose_volume(cluster, rng):
    """A node loses its volume at some step of a change of the leader, and starts again with its
    configuration. The two others must keep every acknowledged write, and serve without it."""
    old = cluster.primary
    candidate, other = rng.sample(cluster.others(old), 2)
    cause = rng.choice((cluster.kill, cluster.kill, cluster.pause, cluster.stop, None))
    step = rng.choice(("unnoticed", "election", "elected", "snapshot", "afterwards"))
    role = rng.choice(("old leader", "candidate", "candidate", "follower"))
    cluster.note("the %s is going to lose its volume at the step '%s'" % (role, step))
    cluster.spill_some(rng)
    if step in ("unnoticed", "election") and cause and rng.random() < 0.5:
        cluster.pause(other)  # Only the leader and the candidate have the next writes.
        cluster.await_writes(steps=4)
    term = old.info().get("raft_term", 0)
    if cause:
        cause(old)
    else:
        cluster.note("transfer the leadership to %s" % candidate)
        candidate.ask("CLUSTER", "TRANSFER", candidate.id)
    cluster.resume(other)
    if step == "election":
        candidate = cluster.await_candidate((candidate, other), term) or candidate
    elif step != "unnoticed" and cluster.leader() is not old:
        candidate = next((node for node in (candidate, other)
                          if node.info().get("raft_role") == "leader"), candidate)
    other, = cluster.others(old, candidate)
    if step in ("snapshot", "afterwards"):
        cluster.await_writes(steps=4)
    if step == "snapshot":
        make_old_leader_catch_up(cluster, rng, old)
    victim = {"old leader": old, "candidate": candidate, "follower": other}[role]
    cluster.restart_empty(victim)
    cluster.expect_no_empty_answer(victim)
    for node in cluster.others(victim):
        cluster.resume(node)
        if not node.alive():
            cluster.launch(node)
    for node in cluster.others(victim):
        cluster.expect_own_copy(node)
    cluster.await_writes()
    if not cluster.is_listed:
        cluster.begin_replacement(victim)
    cluster.counts["nodes that replaced themselves" if cluster.is_listed
                   else "nodes replaced by hand"] += 1
    cluster.await_replacement()


def make_old_leader_catch_up(cluster, rng, old):
    """It needs a snapshot if the others keep no older log."""
    if old.alive():
        cluster.kill(old)
    cluster.write_filler(cluster.leader(), 2)
    for node in cluster.others(old):
        node.save()
    cluster.launch(old)
    old.wait_ready()
    time.sleep(rng.choice((0, 0.01, 0.05, 0.1)))


def fill_disk(cluster, rng):
    """One node's disk is full for a while, and the other two go on."""
    victim = cluster.choose_victim(rng)
    if not victim.disk:
        return
    with cluster.full_disk(victim):
        cluster.write_filler(cluster.primary, 8, lambda: victim.info().get("raft_problem"))
        cluster.note("its problem is: %s" % (victim.info().get("raft_problem") or "none"))
        cluster.await_writes(steps=4)
        cluster.check_readiness()
        if rng.random() < 0.5:
            cluster.backups.attempt(victim)


def damage_table(cluster, rng):
    """A node with a damaged table must not keep the cluster from serving. Then it is replaced."""
    victim = cluster.choose_victim(rng)
    cluster.note("damage %d tables of %s" % (victim.damage_tables(), cluster.describe(victim)))
    cluster.backups.forget()
    if victim is not cluster.primary and rng.random() < 0.5:
        cluster.note("transfer the leadership to %s" % victim)
        victim.ask("CLUSTER", "TRANSFER", victim.id)
    with contextlib.suppress(*BROKEN):
        cluster.ledger.try_read(victim, "stale")
    cluster.backups.attempt(victim)
    cluster.expect_service(victim)
    cluster.check_readiness()
    cluster.backups.forget()
    cluster.begin_replacement(victim)
    cluster.await_replacement()


# An operation that is listed twice is drawn twice as often.
ALL = (lose_node, lose_node, lose_majority, crash_all, restart_all_in_turn, transfer, back_up,
       back_up_a_lagging_node, restore, restore_backup_of_a_migration, interrupt_replacement,
       restore_earlier_time, fill_disk, damage_table, lose_volume)
