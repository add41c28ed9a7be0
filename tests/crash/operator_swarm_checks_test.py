#!/usr/bin/env python3
"""Shows that the checks of the swarm test with an operator can fail.

Each case plants faults in healthy servers, behind the ledger's back, and expects the findings.
"""

import contextlib
import sys

from harness.cases import cases_in, run_suite
from harness.checks import Failed, expect
from harness.resp import ReplyError
from operator_swarm.cluster import RaftCluster
from operator_swarm.group import Group
from operator_swarm.group_operations import confirm_one_write
from operator_swarm.ledger import COUNTER, COUNTER_DATABASE, Kind, State
from operator_swarm.load import state_after
from operator_swarm.lost_volumes import Survivors
from operator_swarm_test import parse_options
from swarm.finding import Finding


class PlainGroup(Group):
    """Three Holdfast servers with a log. The clients send only what a case asks for."""

    REDIS_SERVERS = (0,)
    FIRST_DATA = ((20, 20),)

    def __init__(self, options, folder):
        super().__init__(1, options, folder)
        self.logs = True

    def plans(self, name):
        return name == "lose_volume"  # This lets a replica without a link answer reads.


class PlainCluster(RaftCluster):
    FIRST_DATA = ((20, 20),)

    def __init__(self, options, folder):
        super().__init__(1, options, folder)


@contextlib.contextmanager
def running(topology, server, folder):
    deployment = topology(parse_options(["--server", server]), folder)
    try:
        deployment.begin()
        yield deployment
    except Finding as finding:
        raise Failed("an unplanned finding (%s): %s" % (finding.kind, finding)) from None
    finally:
        deployment.close()


def expect_finding(kind, check, *arguments):
    try:
        check(*arguments)
    except Finding as finding:
        expect("the kind is %s, not %s: %s" % (kind, finding.kind, finding), finding.kind == kind)
    else:
        raise Failed("the check has missed a fault of the kind %s" % kind)


def expect_lasting(deployment, kind, check, *arguments):
    """The planted fault never ends, so the check needs no long deadline."""
    usual, deployment.patience_s = deployment.patience_s, 0.3
    expect_finding(kind, check, *arguments)
    deployment.patience_s = usual


def send(deployment, kind, state, commands=lambda write: write.commands()):
    """Sends what `commands` makes of a new write, and records the write with the given state."""
    write = deployment.ledger.add(kind)
    for command in commands(write):
        deployment.primary.must(*command)
    write.state = state
    return write


def plant_wrong_data(group):
    primary = group.primary
    write = send(group, Kind.SET, State.ACKNOWLEDGED, lambda write: [])
    expect_finding("lost", group.verify)
    group.promise = State.CONFIRMED  # A promotion may lose this write, but no confirmed one.
    group.verify()
    group.promise, write.state = State.CONFIRMED, State.CONFIRMED
    expect_finding("lost", group.verify)
    primary.must("SET", write.key, "another value")
    expect_finding("wrong-value", group.verify)
    primary.must("SET", write.key, write.value)

    write = send(group, Kind.BOTH, State.UNCERTAIN, lambda write: write.commands()[:1])
    expect_finding("torn", group.verify)
    push = write.commands()[1]
    primary.must(*push, write.number)
    expect_finding("repeated", group.verify)
    primary.must("RPOP", push[1])

    write = send(group, Kind.SET, State.ABSENT)
    expect_finding("refused", group.verify)
    primary.must("DEL", write.key)

    group.load.writers[0].client = client = primary.connect()
    group.load.writers[0].count()
    client.must("SELECT", COUNTER_DATABASE)
    client.must("DECR", COUNTER)
    expect_finding("counter", group.verify)
    with primary.connect() as client:
        client.must("SELECT", COUNTER_DATABASE)
        client.must("INCR", COUNTER)
    group.verify()


def plant_wrong_backup(deployment):
    server = deployment.primary
    deployment.backups.make(server)
    write = send(deployment, Kind.SET, State.ACKNOWLEDGED, lambda write: [])
    expect_finding("backup", deployment.backups.make, server)
    expect_finding("backup", deployment.backups.make, server, True)
    write.state = State.UNCERTAIN


def plant_wrong_replication(group):
    replica, other = group.others(group.primary)
    replica.must("CONFIG", "SET", "replica-read-only", "no")
    replica.must("SET", "only here", 1)
    expect_lasting(group, "diverged", group.check_digests)

    before = group.full_syncs(group.primary)
    group.expect_no_full_sync(group.primary, before, "nothing")
    group.force_full_sync(replica)
    expect_finding("full-sync", group.expect_no_full_sync, group.primary, before, "the case")

    group.verify()
    group.sentinels.remove()  # They would repair the replica.
    other.must("REPLICAOF", other.host, other.take_port())  # Nothing listens on this port.
    expect_lasting(group, "unconfirmed", group.check_confirmation)
    send(group, Kind.SET, State.ACKNOWLEDGED)
    group.wait("a replica has the write", lambda: confirm_one_write(group.primary))
    expect_finding("offset", group.expect_higher_offset, other, replica)


def plant_emptied_replica(group):
    """A REPLICAOF that the replica has carried out before the loss is no excuse."""
    replica = group.others(group.primary)[0]
    group.force_full_sync(replica)
    group.verify()
    survivors = Survivors(group)
    expect("a healthy replica has the data", survivors.check(replica))
    replica.must("CONFIG", "SET", "replica-read-only", "no")
    replica.must("FLUSHALL")
    expect_finding("emptied", survivors.check, replica)
    group.sentinels.remove()  # They would repair the replica.
    replica.must("REPLICAOF", replica.host, replica.take_port())  # Nothing listens on this port.
    expect("a later REPLICAOF excuses the loss", not survivors.check(replica))
    group.force_full_sync(replica)
    group.watch(group.primary)
    group.verify()


def plant_wrong_service(group):
    primary = group.primary
    group.check_readiness()
    group.wait("the primary is ready", primary.is_ready)
    primary.must("ACL", "SETUSER", "default", "-exists", "-mget")
    expect_lasting(group, "ready", group.check_readiness_of, primary)
    expect_finding("unreadable", group.ledger.read, lambda: primary)

    primary.must("CONFIG", "SET", "min-replicas-to-write", 3)
    primary.must("ACL", "SETUSER", "default", "+@all")
    group.load.start()
    expect_lasting(group, "unavailable", group.await_writes)

    primary.process.kill()
    primary.process.wait()
    expect_finding("crash", group.revive_all)


def case_primary_with_replicas(server, folder):
    with running(PlainGroup, server, folder) as group:
        plant_wrong_data(group)
        plant_wrong_backup(group)
        plant_emptied_replica(group)
        plant_wrong_replication(group)
        plant_wrong_service(group)


def case_cluster(server, folder):
    with running(PlainCluster, server, folder) as cluster:
        cluster.expect_no_primary()
        write = send(cluster, Kind.SET, State.ACKNOWLEDGED, lambda write: [])
        expect_finding("empty-candidate", cluster.expect_no_empty_answer, cluster.primary)
        expect_lasting(cluster, "emptied", cluster.expect_own_copy, cluster.primary)
        write.state = State.UNCERTAIN
        cluster.expect_service(cluster.primary)
        source = cluster.backups.open(cluster.backups.make(cluster.primary).path)
        cluster.follow(source)
        expect_finding("restore", cluster.expect_no_primary)
        expect_lasting(cluster, "damaged-leader", cluster.expect_service, cluster.primary)


def case_only_a_clear_refusal_counts_as_one(*_):
    for reply, state in (("OK", State.ACKNOWLEDGED), (["OK", 3], State.ACKNOWLEDGED),
                         (None, State.ABSENT), (ReplyError("READONLY x"), State.ABSENT),
                         (ReplyError("UNCERTAIN x"), State.UNCERTAIN),
                         (ReplyError("MISCONF x"), State.UNCERTAIN),
                         (["OK", ReplyError("OOM x")], State.UNCERTAIN)):
        expect("the reply %r means %s" % (reply, state.name), state_after(reply) is state)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
