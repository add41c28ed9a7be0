"""A server under the Sentinels loses its volume at some step of a failover, and starts empty with
the configuration file that it had.

Every other server must keep the confirmed writes. The only excuse is a REPLICAOF that the server
has counted in its own statistics, and that it had not carried out before the loss. The operator
then recovers the group from a server that has the data, as docs/sentinel.md describes.
"""

import time

from harness.checks import wait_until
from operator_swarm.ledger import State, numbers_in
from operator_swarm.synchronization import SYNC_STAGES, await_stage
from swarm.finding import Finding

# The Sentinel that leads a failover logs these events, in this order.
EVENTS = {"noticed": "+sdown master", "election": "+try-failover", "selection": "+selected-slave",
          "promotion": "+promoted-slave", "reconfiguration": "+slave-reconf-sent"}
LATE_STEPS = ("synchronization", "afterwards")
STEPS = {
    "failure": ("unnoticed", "unnoticed", *EVENTS, *LATE_STEPS),
    "SENTINEL FAILOVER": ("selection", "promotion", "reconfiguration", *LATE_STEPS),
    "FAILOVER": ("waiting", "promotion", "rewritten"),
}
CAUSES = ("failure",) * 4 + ("SENTINEL FAILOVER", "FAILOVER")
MORE_THAN_THE_BACKLOG_MB = 3


class Survivors:
    """Knows which writes each server must keep, and which REPLICAOF commands it has carried out."""

    def __init__(self, group):
        self.group = group
        self.required = set()
        self._carried_out = {}  # This maps each process to a number of REPLICAOF commands.
        self.observe()

    def observe(self):
        self.required = self.group.ledger.at_least(State.CONFIRMED)
        for server in self.group.running():
            info = server.section("replication", "commandstats")
            if info.get("role") == "master" or info.get("master_link_status") == "up":
                self._carried_out[server.process] = orders_in(info)

    def was_ordered(self, server):
        info = self.group.wait("%s answers INFO" % server,
                               lambda: server.section("replication", "commandstats"))
        return (info["role"] == "slave"
                and orders_in(info) > self._carried_out.get(server.process, 0))

    def has_data(self, server):
        return self.required <= numbers_in(self.group.ledger.read(lambda: server))

    def check(self, server):
        """Returns whether a server that has kept its volume has the data."""
        if self.has_data(server):
            return True
        if not self.was_ordered(server):
            raise Finding("emptied", "%s has given up its data, although no REPLICAOF has ordered "
                          "that" % server)
        self.group.note("a REPLICAOF has emptied %s" % server)
        self.group.counts["copies emptied by REPLICAOF"] += 1
        return False


def orders_in(info):
    """The number of REPLICAOF commands that a server has run, under either of their names."""
    return sum(int(info.get(name, "calls=0").split(",")[0].partition("=")[2])
               for name in ("cmdstat_replicaof", "cmdstat_slaveof"))


def lose_volume(group, rng):
    """The seed chooses what begins the failover, the step, and the server that loses its volume."""
    cause = rng.choice(CAUSES)
    step = rng.choice(STEPS[cause])
    role = rng.choice(("old primary", "candidate", "candidate", "other replica"))
    if step in ("unnoticed", "noticed", "election", "waiting") and rng.random() < 0.4:
        role = "old primary"
    group.note("%s: the %s is going to lose its volume at the step '%s'" % (cause, role, step))
    group.spill_some(rng)
    group.promise = State.CONFIRMED
    old, survivors = group.primary, Survivors(group)
    reach = reach_step_of_command if cause == "FAILOVER" else reach_step_of_sentinels
    candidate = reach(group, rng, cause, step)
    other, = group.others(old, candidate)
    victim = {"old primary": old, "candidate": candidate, "other replica": other}[role]
    if step == "synchronization":
        begin_synchronization(group, rng, other, candidate)
    # Paused Sentinels stay at their step until the empty server is back.
    waiting = group.sentinels.all if step in EVENTS and rng.random() < 0.5 else []
    for sentinel in waiting:
        sentinel.pause()
    survivors.observe()
    restart_empty(group, victim)
    for sentinel in waiting:
        sentinel.resume()
    for server in group.servers:
        group.resume(server)
    if not old.alive() and rng.random() < 0.3:
        group.launch(old)
    watched = cause != "FAILOVER"
    primary = await_rest(group) if watched else await_rest_without_sentinels(group)
    recover(group, rng, survivors, victim, primary)


def reach_step_of_sentinels(group, rng, cause, step):
    """Returns the replica that the Sentinels have selected, or any before they have done so."""
    old, leader = group.primary, group.sentinels.all[0]
    candidate, start = rng.choice(group.others(old)), len(leader.log())
    if cause == "failure" and rng.random() < 0.25:
        group.pause(old)
    elif cause == "failure":
        group.take_down(old, rng)
    if step == "unnoticed":
        return candidate
    if step in LATE_STEPS and cause == "failure":
        return group.fail_over(old)
    if step in LATE_STEPS:
        group.force_failover(leader)
        return group.find_primary()

    def is_reached():
        if cause != "failure" and "+selected-slave" not in leader.log()[start:]:
            leader.ask("SENTINEL", "FAILOVER", group.sentinels.view(leader)["name"])
        # Some steps last only a tenth of a second, so this looks more often than other waits. A
        # replica that seems down is not reconfigured, and the failover then just ends.
        return wait_until(lambda: any(event in leader.log()[start:] for event in (
            EVENTS[step], "+switch-master")), 1, longest_pause_s=0.003)
    group.sentinels.await_failover(is_reached, automatic=cause == "failure", goes_on=True)
    selected = leader.log()[start:].rpartition("+selected-slave slave ")[2]
    return next((server for server in group.others(old)
                 if selected.startswith("%s:%d " % (server.host, server.port))), candidate)


def reach_step_of_command(group, rng, _, step):
    """FAILOVER is no REPLICAOF, so it is no excuse for the primary that it makes a replica."""
    old, new = group.primary, rng.choice(group.others(group.primary))
    group.sentinels.remove()
    if step == "waiting":
        group.pause(new)
        old.must("INCR", "marks")
    group.note("FAILOVER from %s to %s" % (old, new))
    old.must("FAILOVER", "TO", new.host, new.port)
    if step != "waiting":
        group.wait("%s follows %s" % (old, new), lambda: old.follows(new))
    if step == "rewritten":
        for server in (old, new):
            server.retry("CONFIG", "REWRITE")
    return new


def begin_synchronization(group, rng, replica, primary):
    """The replica misses more than the backlog holds, so it needs no REPLICAOF for this."""
    group.wait("%s follows %s" % (replica, primary), lambda: replica.follows(primary))
    replica.retry("CONFIG", "REWRITE")
    group.stop(replica)
    group.write_filler(primary, MORE_THAN_THE_BACKLOG_MB)
    group.launch(replica)
    replica.wait_ready()
    stage = rng.choice(("transfer", *SYNC_STAGES))
    if await_stage(replica, stage):
        group.note("%s is in the stage %s" % (replica, stage))
        group.counts["interrupted synchronizations"] += 1


def restart_empty(group, victim):
    group.note("%s loses its volume" % victim)
    victim.wipe()
    group.backups.forget()
    group.launch(victim)
    link = group.wait("%s answers INFO" % victim, victim.replication)
    source = group.at_port(link.get("master_port"))
    if source and source not in group.running() and link["slave_priority"] != 0:
        group.report(Finding("empty-candidate", "%s has no data and no primary, but its priority "
                             "is %d" % (victim, link["slave_priority"])))


def is_at_rest(group, server):
    """Whether a server is going to keep its present data until somebody steps in."""
    link = server.replication()
    if link.get("role") != "slave":
        return link.get("master_failover_state") == "no-failover"
    source = group.at_port(link["master_port"]).replication()
    if link["master_link_status"] == "up":
        return link["master_replid"] == source.get("master_replid")
    return link["master_link_state"] == "stopped" or source.get("master_link_status") == "down"


def await_rest(group):
    """Returns the Sentinels' primary once they have nothing left to do."""
    def resting_primary():
        primary = group.at_port(group.sentinels.agreed_port())
        running = group.running()
        return (primary in running and primary.replication().get("role") == "master"
                and all(server.replication().get("master_port") == primary.port
                        for server in running if server is not primary)
                and all(is_at_rest(group, server) for server in running) and primary)

    while True:  # A further failover may have begun before the timers were made long again.
        group.sentinels.await_failover(resting_primary)
        primary = resting_primary()
        if primary:
            group.note("the Sentinels name %s" % primary)
            return primary


def await_rest_without_sentinels(group):
    """A FAILOVER whose target cannot catch up waits until the operator aborts it."""
    def rests():
        if time.monotonic() > abort_time:
            group.primary.ask("FAILOVER", "ABORT")
        return all(is_at_rest(group, server) for server in group.servers)

    abort_time = time.monotonic() + 3
    group.wait("all links are up or have stopped", rests)


def recover(group, rng, survivors, victim, primary):
    """`primary` is the server that the Sentinels name, or None if they watch none."""
    holders = [server for server in group.running() if server is not victim
               and survivors.check(server)]
    if primary and survivors.has_data(primary):
        return
    if primary is victim and len(holders) == 2 and rng.random() < 0.7:
        group.note("the operator stops the empty primary, so that the Sentinels replace it")
        group.stop(victim)
        group.fail_over(victim)
        group.counts["recoveries by the Sentinels"] += 1
        return
    if primary:
        group.sentinels.remove()  # They would send REPLICAOF to the server that has the data.
    for server in group.others(*group.running()):
        group.launch(server)
        if survivors.check(server):
            holders.append(server)
    with group.load.held():
        promote_by_hand(group, holders[0] if holders else primary)
        if holders:
            group.counts["recoveries by hand"] += 1
        else:
            group.ledger.start_again_from(group.ledger.read(lambda: primary), State.UNCERTAIN)


def promote_by_hand(group, new):
    group.note("REPLICAOF NO ONE on %s, and REPLICAOF on the others" % new)
    new.retry("REPLICAOF", "NO", "ONE")
    for server in group.others(new):
        server.retry("REPLICAOF", new.host, new.port)
    for server in group.servers:
        server.retry("CONFIG", "REWRITE")
    group.primary = new
    group.watch(new)
