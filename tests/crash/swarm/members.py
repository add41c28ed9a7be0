"""The nodes of a seed that runs a cluster, and the checks that compare them with each other."""

import collections
import contextlib

from harness.nodes import Cluster, Failed, wait_for
from swarm.configuration import MAIN, MB, Configuration
from swarm.finding import Finding, short
from swarm.server import Server

SIZE = 3
# A timeout that is longer than the default makes unplanned elections rare on a busy machine.
ELECTION_TIMEOUT_MS = 2000
# A command must get its reply in the bound for replies, so CLUSTERDOWN is never expected.
LEADER_WAIT_MS = 3_600_000

# Every start of a node draws each of these. The model allows no stale reads.
NODE_PARAMETERS = {
    "read-consistency": ("linearizable", "linearizable", "lease"),
    "cluster-log-retention": (1024 * MB, 1024 * MB, 4 * MB),
}

Standing = collections.namedtuple("Standing", "term role snapshots_installed")


class Member(Server):
    """One node, across its restarts. `front` is the node that the clients of a round use."""

    def __init__(self, options, node, configuration, fixed):
        super().__init__(options, node.folder, node.log_path, configuration)
        self.process, self.fixed, self.has_tier = node, fixed, True
        self.victims = [self]

    def __repr__(self):
        return self.process.name

    def configure(self, configuration, rng):
        """Chooses the parameters of the next start."""
        own = {name: rng.choice(values) for name, values in NODE_PARAMETERS.items()}
        self.configuration = Configuration({**configuration, **own, **self.fixed})
        self.process.flags = self.configuration.flags(self.options.released)

    def launch(self):
        """Starts the node with its present configuration, and does not wait for it."""
        self.process.flags = self.configuration.flags(self.options.released)
        self.process.launch()

    def open_socket(self, invalidations=False):
        return super().open_socket(invalidations)[0], self.process.name

    def reconnect(self):
        """A node closes its clients when it reopens its store, and after some failovers."""
        if self.client:
            self.client.close()
        self.client = self.process.connect(timeout_s=self.bound_s)
        self.must("CLIENT", "NO-EVICT", "ON")

    def undo_errands(self):
        """A round that ended early may have left a pause or a new configuration behind."""
        self.must("CLIENT", "UNPAUSE")
        self.await_departures()
        self.must("CLIENT", "UNPAUSE")
        self.must("CONFIG", "SET", *(word for name in MAIN
                                     for word in (name, self.configuration[name])))

    def standing(self):
        """A value that changes with an election, and when the node installs a snapshot."""
        info = wait_for("%s answers" % self, lambda: self.process.check() or self.process.info(),
                        self.bound_s)
        return Standing(*(info["raft_" + name] for name in Standing._fields))

    def crash(self):
        """A round calls this on its leader. It kills the nodes that were chosen for the round."""
        for victim in self.victims:
            victim.process.kill()


class Members:
    """Three nodes in `folder`. All keep the `hll-sparse-max-bytes` of `configuration`."""

    def __init__(self, options, folder, configuration):
        fixed = {"appendonly": "yes", "appendfsync": "always",
                 "hll-sparse-max-bytes": configuration.get("hll-sparse-max-bytes", 3000)}
        self.cluster = Cluster(options.server, folder, size=0, names=SIZE, flags=[
            "--cluster-election-timeout-ms", ELECTION_TIMEOUT_MS,
            "--cluster-leader-wait-ms", LEADER_WAIT_MS])
        self.all = [Member(options, self.cluster.new_node(), configuration, fixed)
                    for _ in range(SIZE)]
        self.bound_s = self.all[0].long_bound_s

    def __iter__(self):
        return iter(self.all)

    def form(self, flags=()):
        """The first node founds the cluster with `flags`, and the others join it. Level 1 lets each
        node have its own parameters."""
        first, *others = (member.process for member in self)
        if self.all[0].options.released:
            first.tool("init", *flags)
        else:
            first.init_at_level_1(*flags)
        self.cluster.nodes.append(first.start())
        for node in others:
            self.cluster.join(node, wait=False)

    def replace(self, member):
        """Gives the member a new node with an empty directory, as `cluster replace` requires."""
        lost = member.process
        self.cluster.discard(lost)
        member.process = self.cluster.replace(lost, self.cluster.new_node(lost.flags))

    def gather(self):
        """Starts the nodes that are down, waits for all to catch up, and returns the leader."""
        self.cluster.check()
        for member in self:
            if not member.process.alive():
                member.launch()
        node = self.cluster.settle()
        node.retry("EXISTS", "any")  # A new leader answers when it has applied the whole log.
        committed = node.info().get("raft_commit_index", 0)
        for member in self:
            wait_for("%s catches up" % member, lambda node=member.process: (
                node.check() or node.info().get("raft_applied_index", -1) >= committed),
                self.bound_s)
            member.process.retry("INFO", "server")
            member.reconnect()
        return next(member for member in self if member.process is node)

    def compare_digests(self, keys):
        """All nodes must come to hold the same data. `keys` serve to say where they differ."""
        try:
            self.cluster.expect_equal_digests(self.bound_s)
        except Failed as failure:
            self.cluster.check()
            raise Finding("digest", "expected that %s; these keys differ: %s"
                          % (failure, short(self._differing(keys)))) from None

    def _differing(self, keys):
        found = []
        for member in self:
            member.reconnect()
        for database, name in keys:
            digests = set()
            for member in self:
                member.must("SELECT", database)
                digests.update(member.must("DEBUG", "DIGEST-VALUE", name))
            if len(digests) > 1:
                found.append((database, name))
        return found

    def close(self):
        for member in self:
            member.process.expected_to_run = False
            member.kill()
        with contextlib.suppress(Failed), contextlib.redirect_stdout(None):
            self.cluster.close()  # The seed has checked the logs, and reports them itself.
