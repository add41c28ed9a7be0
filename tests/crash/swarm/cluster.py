"""Seeds that run a cluster of three nodes instead of one server.

The traffic, the disturbances and the model are those of the other seeds. The operator works on the
leader, and the clients of a round use the leader or a follower. Each node has its own
configuration, so one may spill while another drops keys. A seed ends by comparing the digests.

The log is always on, and reads are `linearizable` or `lease`. In some seeds, `cluster init` finds
existing data. kill -9 hits the leader, the clients' node or all nodes during the traffic, and
between rounds the leader may hand over or get SIGTERM.

The cluster is at level 1, so it has no JSON documents or Bloom filters.
tests/cluster/shard_swarm_test.py has those.

On an overloaded machine, an election or a snapshot that the seed did not plan can close its
clients. The seed then skips its remaining rounds and only compares the digests. The summary says
how many seeds ended in this way.
"""

import contextlib
import functools
import os

from harness.resp import ConnectionLost, ReplyError
from swarm.configuration import Configuration
from swarm.disturbances import switch_log
from swarm.durability import Durability
from swarm.finding import Finding
from swarm.followers import FOLLOWER_DISTURBANCES
from swarm.life import Life
from swarm.members import Failed, Members
from swarm.replicas import attach_replica

# These seeds are odd, so they never embed the store.
CLUSTERED_EVERY, FIRST_CLUSTERED = 20, 3
# After an election or the installation of a snapshot, clients get errors or are closed. That can
# explain findings of these kinds, but never wrong contents.
EXCUSABLE = ("reply", "waiter", "messages", "snapshot")
FAILOVER_ERRORS = ("UNCERTAIN", "CLUSTERDOWN", "LOADING")


def is_clustered(seed, choice):
    """`choice` is the value of --cluster."""
    return choice == "all" or (choice == "some" and seed % CLUSTERED_EVERY == FIRST_CLUSTERED)


class ClusterLife(Life):
    """`server` is the leader. Nodes that are down are started again before each round."""

    clustered = True
    ROUNDS = 5
    RESTART_SHARE = 0.3

    def __init__(self, seed, options, folder):
        super().__init__(seed, options, folder)
        self.first["appendonly"] = "yes"
        standalone_only = (switch_log.__name__, attach_replica.__name__)
        self.disturbances = [name for name in self.disturbances if name not in standalone_only]
        self.members = None
        self.standings = {}  # For the nodes that the seed is using, what `standing` was before.
        self.leadership = None  # This is the leader's `standing` when the nodes were last gathered.
        self.installed = {}  # For each process id, the number of snapshots that it has installed.

    def log_paths(self):
        return [member.process.log_path for member in self.members or ()] + super().log_paths()

    def run(self):
        try:
            self.members = Members(self.options, os.path.join(self.folder, "cluster"), self.first)
            self.data_path = self.members.all[0].process.folder
            if not self._run_undisturbed():
                self.note("an unplanned election or snapshot ends the seed early")
                self.counts["interrupted"] += 1
                self.gather(after_a_kill=True)
            self.note("compare the digests")
            self.members.compare_digests(self.model.states)
            self.members.cluster.check_logs()
        except Failed as failure:
            self._check_processes()
            raise Finding("cluster", "expected that %s" % failure) from None
        for member in self.members:
            if "which failed and is skipped" in member.process.log():
                raise Finding("replay", "a command of the log did not fit the data of %s" % member)

    def _run_undisturbed(self):
        try:
            super().run()
        except (Finding, ConnectionLost, OSError) as error:
            self._check_processes()
            if getattr(error, "kind", "reply") in EXCUSABLE and any(
                    member.process.alive() and member.standing() != before
                    for member, before in self.standings.items()):
                self.note("the clients saw: %s" % error)
                return False
            raise
        return True

    def _check_processes(self):
        for member in self.members or ():
            status = member.exit_status(wait_s=0.2)
            if status not in (None, 0, -9):
                raise Finding("crash", "%s ended with status %d" % (member, status))

    def close(self, keep_files):
        if self.members:
            self.members.close()
        super().close(keep_files)
        self.counts.update(clustered=1, installed=sum(self.installed.values()))

    def _configure(self, member, configuration):
        member.configure(configuration, self.rng)
        self.note("start %s: %s" % (member, " ".join(
            word or "''" for word in member.configuration.flags())))

    def _start(self, configuration, on_disk, flags=()):
        """Forms the cluster. Its first node may begin with data, which the others then fetch."""
        alike = self.rng.random() < 0.6
        for member in self.members:
            self._configure(member, configuration)
            configuration = configuration if alike else Configuration.draw(self.rng)
        self.model = on_disk
        self.members.form(flags)
        self.gather()
        self.compare()

    def gather(self, after_a_kill=False):
        """Waits for all nodes. Any of them may have led meanwhile, but now only one drops keys."""
        self.standings = {}
        self.server = self.members.gather()
        for member in self.members:
            self.installed[member.process.pid] = member.standing().snapshots_installed
        if after_a_kill:
            for member in sorted(self.members, key=lambda member: member is self.server):
                member.undo_errands()
        if self.server.standing() != self.leadership:
            self.leadership = self.server.standing()
            self._allow_any_leader()
        self._count()
        self.model = self.model.copy()
        self.durability = Durability(self.model, logged=True)
        self.allow(self.server.configuration)
        self.server.front = self.server

    def _meet_incident(self):
        self.gather()
        super()._meet_incident()

    def play_quietly(self, pattern):
        self._choose_front(0.5)
        super().play_quietly(pattern)
        self.gather()

    def ask(self, commands):
        try:
            replies = [None if isinstance(reply, ReplyError) and reply.startswith(FAILOVER_ERRORS)
                       else reply for reply in self.server.ask(commands)]
        except (ConnectionLost, OSError):
            replies = [None] * len(commands)
        if None in replies:
            self.note("a failover has interrupted %s" % commands[0][0].decode())
            self.gather()
        return replies

    @contextlib.contextmanager
    def stopped(self, clean, changes=()):
        """All nodes are down inside the block."""
        self.note("%s for all nodes" % ("SIGTERM" if clean else "kill -9"))
        self._allow_any_leader()
        for member in self.members:
            member.client.close()
            if clean:
                member.process.stop()
            else:
                member.process.kill()
        yield
        for member in self.members if changes else ():
            self._configure(member, {**member.configuration, **changes})
        self.gather()

    def directories(self):
        return [member.process.folder for member in self.members]

    def _allow_any_leader(self):
        self.model.drops = max(self.model.drops,
                               *(member.configuration.drops for member in self.members))

    def _choose_front(self, share_of_followers):
        """Returns a follower that the clients do not use."""
        leader = self.server
        front, spare = self.rng.sample([each for each in self.members if each is not leader], 2)
        leader.front = front if self.rng.random() < share_of_followers else leader
        self.standings = {member: member.standing() for member in (leader, leader.front)}
        return spare

    def _play(self, plan, disturbances, kill_at):
        rng = self.rng
        self.gather()
        spare, leader = self._choose_front(0.6), self.server
        self.standings[spare] = spare.standing()
        chosen = rng.choice(FOLLOWER_DISTURBANCES)
        leader.victims = rng.choice(([leader], [leader], [leader.front], self.members.all))
        self.note("  %s leads, the clients use %s, %s %s%s" % (
            leader, leader.front, spare, chosen.__name__,
            "" if kill_at is None else ", the kill hits %s" % leader.victims))
        if kill_at is not None:
            self.counts["killed nodes"] += len(leader.victims)
        super()._play(plan, [*disturbances, functools.partial(chosen, follower=spare)], kill_at)

    def end_process(self, clean):
        """The leader hands over, because it is told to or because it stops."""
        self.gather()
        leader = self.server
        if self.rng.random() < 0.5:
            self.note("SIGTERM for %s" % leader)
            leader.client.close()
            leader.process.stop()
        else:
            successor = self._choose_front(0)
            self.note("%s hands over to %s" % (leader, successor))
            # Each node has its own max-disk, and one that exceeds it is not made the leader.
            self.members.cluster.transfer(successor.process, excuse="max-disk")
        return self.model

    def _restart(self, _on_disk):
        self._allow_any_leader()
        for member in self.members:
            same, drawn = self.rng.random() < 0.5, Configuration.draw(self.rng)
            if not member.process.alive():
                self._configure(member, member.configuration if same else drawn)
        self.gather(after_a_kill=True)
        self.compare()

    def compare(self):
        self._choose_front(0.5)
        super().compare()
        self.server.front.reconnect()  # A follower keeps a connection to the leader for a client.

    def _finish(self):
        self.gather()
        self.compare()
