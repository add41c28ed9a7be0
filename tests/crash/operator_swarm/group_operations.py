"""What happens to a primary with replicas. Each function gets a healthy group under load.

It may leave servers paused or down, because the checks that follow start them again. Every
acknowledged write must survive, unless the function lets the Sentinels promote a replica. Then the
writes that WAIT has confirmed on both replicas must survive.

Except for `lose_volume`, the functions do nothing that loses confirmed writes with Redis too. In
particular, a server that has lost data never returns as the primary, and cannot be promoted before
it has synchronized.
"""

import time

from harness.nodes import wait_for
from harness.server_clock import let_run
from operator_swarm.earlier_times import restore_earlier_time
from operator_swarm.ledger import State
from operator_swarm.lost_volumes import lose_volume
from operator_swarm.synchronization import SYNC_STAGES, catch_synchronization
from swarm.finding import Finding

PROMOTION_CHANCE_S = 8


def restart(group, rng):
    """A server stops cleanly and starts again, which needs no full synchronization."""
    victim = group.choose_victim(rng)
    before = 0 if victim is group.primary else group.full_syncs(group.primary)
    group.stop(victim)
    group.check_readiness()
    group.launch(victim)
    if group.keeps_history():
        group.expect_no_full_sync(group.primary, before, "the clean restart of %s" % victim)


def crash(group, rng):
    """One server or all of them crash, and return before the Sentinels react."""
    group.spill_some(rng)
    victims = rng.choice(([group.choose_victim(rng)], rng.sample(group.servers, 3)))
    for victim in victims:
        if group.logs or victim is not group.primary:
            group.kill(victim)
        else:
            group.stop(victim)
    group.check_readiness()
    for victim in victims:
        group.launch(victim)
        time.sleep(rng.uniform(0, 0.1))


def lose_primary(group, rng):
    """The primary crashes or hangs, and the Sentinels replace it. Replicas may restart first."""
    old = group.primary
    group.spill_some(rng)
    rng.choice((group.kill, group.kill, group.pause))(old)
    group.check_readiness()
    for replica in group.others(old):
        if rng.random() < 0.3:
            group.take_down(replica, rng)
            group.launch(replica)
    group.fail_over(old)
    group.await_writes()


def stop_primary_with_lagging_replicas(group, rng):
    """A clean stop waits for the replicas, so the failover after it loses no acknowledged write."""
    old = group.primary
    for replica in group.others(old):
        group.pause(replica)
    group.write_filler(old, rng.choice((1, 6)))
    let_run(old, 0.3)  # The clients' writes get ahead of the replicas, unless they wait for them.
    group.note("SIGTERM to " + group.describe(old))
    old.expected_to_run = False
    old.process.terminate()
    wait_for("%s begins to stop" % old, lambda: not old.alive() or "SIGTERM" in old.output(1 << 20))
    let_run(old, 0.2)  # A server that does not wait for its replicas gets the time to end.
    for replica in group.others(old):
        group.resume(replica)
    if old.wait_for_exit() != 0:
        raise Finding("crash", "%s ended with status %d" % (old, old.process.returncode))
    with group.load.held():
        group.ledger.confirm(group.ledger.at_least(State.ACKNOWLEDGED))
    group.fail_over(old)


def restart_primary_while_a_replica_is_away(group, rng):
    """The replica that has missed writes must not look like the better one afterwards."""
    old = group.primary
    stale, fresh = rng.sample(group.others(old), 2)
    group.stop(stale)
    group.stop(old)
    group.launch(old)
    group.await_writes()
    group.wait("%s confirms a write" % fresh, lambda: confirm_one_write(old))
    group.take_down(old, rng)
    group.launch(stale)
    if group.keeps_history():
        group.expect_higher_offset(fresh, stale)
    if rng.random() < 0.5:
        group.fail_over(old)


def confirm_one_write(primary):
    with primary.connect() as client:
        return client.command("INCR", "marks") and client.command("WAIT", 1, 1000) == 1


def sentinel_failover(group, rng):
    group.spill_some(rng)
    group.force_failover(rng.choice(group.sentinels.all))


def failover_command(group, rng):
    """FAILOVER loses no acknowledged write. The Sentinels are told of the change afterwards."""
    old, new = group.primary, rng.choice(group.others(group.primary))
    before = group.full_syncs(new)
    group.sentinels.remove()
    reply = old.ask("FAILOVER", "TO", new.host, new.port)
    group.note("FAILOVER from %s to %s: %s" % (old, new, reply))
    if reply != "OK":
        group.report(Finding("failover", "%s answers FAILOVER with %s" % (old, reply)))
        group.watch(old)
        return
    group.wait("%s follows %s" % (old, new), lambda: old.follows(new))
    group.counts["failovers"] += 1
    group.primary = new
    group.others(old, new)[0].retry("REPLICAOF", new.host, new.port)
    for server in group.servers:
        server.retry("CONFIG", "REWRITE")
    group.watch(new)
    group.expect_no_full_sync(new, before, "FAILOVER")


def interrupt_synchronization(group, rng):
    """The replica or the primary stops, crashes, hangs or makes a backup in the middle."""
    replica = rng.choice(group.others(group.primary))
    victim = rng.choice((replica, group.primary))
    event = rng.choice(("down", "down", "pause", "backup"))
    group.spill_some(rng)
    catch_synchronization(group, replica, rng.choice(SYNC_STAGES))
    if event == "backup":
        group.backups.attempt(victim)
    elif event == "pause":
        group.pause(victim)
        time.sleep(0.3)  # This is the length of the fault.
    else:
        group.take_down(victim, rng)
    group.check_readiness()


def promote_after_interrupted_synchronization(group, rng):
    """The replica whose synchronization was interrupted is the only server that comes back."""
    old = group.primary
    replica, other = rng.sample(group.others(old), 2)
    catch_synchronization(group, replica, rng.choice(SYNC_STAGES))
    if replica.is_holdfast:
        group.take_down(replica, rng)
    else:
        group.stop(replica)  # Redis confirms writes before it has rewritten its AOF.
    group.take_down(other, rng)
    group.take_down(old, rng)
    group.launch(replica)
    replica.wait_ready()
    group.check_readiness()
    group.fail_over(old, at_most_s=PROMOTION_CHANCE_S)


def back_up(group, rng):
    """A second backup goes into the same directory, which makes it incremental."""
    server = rng.choice(group.servers)
    group.spill_some(rng)
    for _ in range(rng.choice((1, 2))):
        group.backups.make(server, as_rdb=rng.random() < 0.25)
        group.await_writes()


def back_up_without_primary(group, rng):
    replica = choose_among(group, rng, lambda server: (
        server is not group.primary and group.has_cold_tier(server)
        and server.parameters["replica-serve-stale-data"] == "yes"))
    if replica:
        group.take_down(group.primary, rng)
        group.backups.make_without_link(replica)


def restore(group, rng):
    """Any server becomes the primary with the data of a backup. The others keep their newer data,
    which a full synchronization must replace."""
    source, new = rng.choice(group.servers), rng.choice(group.servers)
    backup = group.backups.make(source, as_rdb=not new.is_holdfast)
    group.await_writes()
    with group.load.held():
        group.sentinels.remove()
        for server in group.servers:
            group.take_down(server, rng)
        group.note("restore the backup on %s" % new)
        new.wipe()
        new.configure()
        new.start_from(backup.path)
        group.ledger.start_again_from(backup.contents, State.ABSENT)
        group.primary = new
        group.attach_replicas()
        group.backups.forget()


def fill_disk(group, rng):
    """The disk of one server is full for a while, perhaps during a full synchronization."""
    victim = choose_among(group, rng, lambda server: server.is_holdfast and server.disk)
    if not victim:
        return
    with group.full_disk(victim):
        group.write_filler(group.primary, 2)
        if rng.random() < 0.5:
            group.force_full_sync(rng.choice(group.others(group.primary))
                                  if victim is group.primary else victim)
        if rng.random() < 0.5:
            group.backups.attempt(victim)
        let_run(victim, 0.4)  # This is the length of the fault.
        group.check_readiness()


def damage_table(group, rng):
    """The damage must reach no client, backup or replica. Then the server is replaced."""
    victim = choose_among(group, rng, group.has_cold_tier)
    if not victim:
        return
    group.note("damage %d tables of %s" % (victim.damage_tables(), group.describe(victim)))
    group.backups.forget()
    group.backups.attempt(victim, as_rdb=rng.random() < 0.5)
    primary = group.primary
    if victim is primary:
        group.force_full_sync(rng.choice(group.others(victim)))
        let_run(victim, 0.3)  # The server gets the time to pass the damage on.
    group.check_readiness()
    group.kill(victim)
    if victim is primary:
        primary = group.fail_over(victim)
    group.note("empty the directory of %s" % victim)
    victim.wipe()
    victim.configure(primary)
    group.backups.forget()


def choose_among(group, rng, qualifies):
    candidates = [server for server in (group.primary, *group.servers) if qualifies(server)]
    if not candidates:
        group.note("no server is suitable")
    return candidates and rng.choice(candidates)


# An operation that is listed twice is drawn twice as often.
ALL = (restart, crash, lose_primary, lose_primary, stop_primary_with_lagging_replicas,
       restart_primary_while_a_replica_is_away, sentinel_failover, failover_command,
       interrupt_synchronization, interrupt_synchronization,
       promote_after_interrupted_synchronization, promote_after_interrupted_synchronization,
       back_up, back_up_without_primary, restore, restore_earlier_time, fill_disk, damage_table,
       lose_volume)
