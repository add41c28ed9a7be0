"""A cluster of three nodes."""

import contextlib
import itertools
import shutil

from harness.checks import wait_until
from harness.nodes import BROKEN, Cluster, is_error
from operator_swarm import cluster_operations
from operator_swarm.deployment import FIXED, MEMORY, Deployment
from operator_swarm.ledger import State, numbers_in
from operator_swarm.servers import Member
from swarm.finding import Finding

SIZE = 3
LEADER_WAIT_MS, SHORT_LEADER_WAIT_MS = 5000, 300
LONGEST_ELECTION_S = 5
# A seed draws each of these once, for all nodes.
SHARED = {
    "read-consistency": ("linearizable", "lease", "stale", "stale"),
    "cluster-redirect": ("forward", "forward", "moved"),
    "cluster-log-retention": ("1gb", 0),
}
EVERY_NODE = {**FIXED, "cluster-leader-wait-ms": LEADER_WAIT_MS, "max-staleness-ms": 1000,
              "cluster-allow-replicaof-with-data": "yes"}


class RaftCluster(Deployment):
    OPERATIONS, OPERATIONS_PER_SEED = cluster_operations.ALL, 4
    REPLICAS = 0
    ROLES = ("the leader", "a follower")

    def __init__(self, seed, options, folder):
        super().__init__(seed, options, folder)
        self.nodes = None
        self.shares_settings = seed % 4 >= 2
        self.is_listed = False  # Whether the nodes have `cluster-initial-group`.
        self.password = 0  # At level 2, a user gets a new password before each operation.

    def start(self):
        self.nodes = Cluster(self.options.server, self.folder, size=0, names=SIZE, level=1)
        shared = {name: self.rng.choice(values) for name, values in SHARED.items()}
        for name in self.nodes.unused_names:
            parameters = {**EVERY_NODE, **shared, **self.rng.choice(MEMORY)}
            self.servers.append(self.adopt(Member(self.nodes, name, parameters, self.new_disk())))
        self.nodes.all_nodes = self.servers
        self.is_listed = self.plans("lose_volume") and self.rng.random() < 0.6
        # The settings of a node that spills suit every memory limit.
        source = max(self.servers, key=lambda node: node.parameters["eviction-action"] == "spill")
        self.nodes.level = 2 if self.shares_settings and self.rng.random() < 0.7 else 1
        self.nodes.form([source, *self.others(source)])
        if self.shares_settings and source.info()["cluster_level"] == 1:
            self.raise_level(source)
        self.primary = self.leader()

    def raise_level(self, source):
        self.nodes.level = 2
        self.note("upgrade the cluster with the settings of %s" % source)
        self.wait("`cluster upgrade` succeeds",
                  lambda: source.tool("upgrade", "--from", source.id, check=False).returncode == 0)

    def verify(self):
        super().verify()
        if not self.shares_settings:
            return
        for node in self.servers if self.password else ():
            self.expect_soon("users", "%s accepts only the newest password" % node, lambda: (
                node.ask("AUTH", "swarm", self.password) == "OK"
                and is_error(node.ask("AUTH", "swarm", self.password - 1), "WRONGPASS")))
        self.password += 1
        self.servers[self.password % SIZE].insist(
            "ACL", "SETUSER", "swarm", "reset", "on", ">%d" % self.password)

    def find_server(self, rng):
        return rng.choice(self.running() or self.servers)

    def has_cold_tier(self, server):
        return True

    def backup_target(self, server):
        return "cluster"

    def promise_of_backup(self, server):
        return State.ACKNOWLEDGED

    def settle(self):
        self.revive_all()
        return self.nodes.settle()

    def leader(self):
        return self.nodes.leader()

    def back_up_without_majority(self, node, as_rdb):
        """The node would wait for a leader in vain, so its time limit is lowered meanwhile. At
        level 2, a node that has restarted refuses CONFIG SET."""
        if not self.shares_settings:
            node.insist("CONFIG", "SET", "cluster-leader-wait-ms", SHORT_LEADER_WAIT_MS)
        self.check_readiness()
        self.backups.attempt(node, as_rdb)
        if not self.shares_settings:
            node.insist("CONFIG", "SET", "cluster-leader-wait-ms", LEADER_WAIT_MS)

    def on_leader(self, *command):
        """Repeats an idempotent command until a leader has accepted it."""
        self.note("%s on the leader" % " ".join(map(str, command)))
        self.wait("the leader accepts %s" % command[0], lambda: self.leader().ask(*command) == "OK")

    def follow(self, primary):
        """A cluster that has keys refuses REPLICAOF."""
        self.on_leader("FLUSHALL")
        self.on_leader("REPLICAOF", primary.host, primary.port)

    def begin_replacement(self, node):
        """Empties a node's directory and lets it join in the place of its former self."""
        self.note("replace %s" % node)
        node.wipe()
        self.wait("`cluster replace` succeeds", lambda: node.tool(
            "replace", node.id, self.leader().peer_address, check=False).returncode == 0)
        self.launch(node)

    def await_candidate(self, nodes, term):
        """The first of the nodes that stands for election or has won it. A transfer may fail, so
        there need be none."""
        def stands(node):
            info = node.info()
            return info.get("raft_role") in ("candidate", "leader") or info.get(
                "raft_term", 0) > term
        return wait_until(lambda: next(filter(stands, nodes), None), LONGEST_ELECTION_S,
                          longest_pause_s=0.002)

    def restart_empty(self, node):
        """With `cluster-initial-group`, the node joins by itself. Otherwise it must refuse to
        start, and name the command that replaces it."""
        self.note("%s loses its volume" % self.describe(node))
        node.wipe()
        usual = node.flags
        if self.is_listed:
            node.flags = usual + ["--cluster-initial-group", "main", *(
                "%s=%s" % (each.name, each.peer_address) for each in self.servers)]
        self.launch(node)
        node.flags = usual
        if not self.is_listed and (node.wait_for_exit() == 0 or "replace" not in node.output()):
            raise Finding("stuck", "the empty %s does not say what to do" % node)

    def expect_no_empty_answer(self, node):
        """A node that has lost its volume may answer a read only with the data."""
        required = self.ledger.at_least(State.ACKNOWLEDGED)
        with contextlib.suppress(*BROKEN):
            contents = self.ledger.try_read(node)
            if not is_error(contents) and not required <= numbers_in(contents):
                self.report(Finding("empty-candidate", "%s serves without the data" % node))

    def expect_own_copy(self, node):
        required = self.ledger.at_least(State.ACKNOWLEDGED)

        def has_data():
            contents = self.ledger.try_read(node, "stale")
            return not is_error(contents) and required <= numbers_in(contents)
        self.expect_soon("emptied", "%s has all acknowledged writes" % node, has_data)

    def await_replacement(self):
        self.settle()
        wanted = {node.id for node in self.servers}
        self.wait("the replaced member is removed",
                  lambda: all(node.member_ids() == wanted for node in self.servers))

    def restore(self, backup, founder):
        """Founds a new cluster on a copy of the backup. The clients are being held."""
        self.note("restore the backup on %s" % founder)
        for node in self.servers:
            node.wipe()
        shutil.copytree(backup.path, founder.folder, dirs_exist_ok=True)
        self.nodes.nodes = []
        self.nodes.form([founder, *self.others(founder)])
        self.ledger.start_again_from(backup.contents, State.ABSENT)
        self.backups.forget()

    def expect_no_primary(self):
        """A new cluster follows no primary until it is told to."""
        def write():
            reply = self.leader().ask("DEL", "any")
            return (reply == 0 or is_error(reply, "READONLY")) and [reply]

        if self.wait("the restored cluster answers a write", write) != [0]:
            self.within(2, lambda: self.leader().ask("DBSIZE") == 0)
            self.report(Finding("restore", "the restored cluster follows the old primary, refuses "
                                "writes, and has %s keys" % self.leader().ask("DBSIZE")))
            self.on_leader("REPLICAOF", "NO", "ONE")
            self.ledger.start_again_from(self.ledger.read(self.leader), State.UNCERTAIN)

    def expect_service(self, damaged):
        """With one damaged node, the cluster must come to serve every key and to take writes."""
        nodes, last = itertools.cycle(self.servers), [None]

        def serves():
            node = next(nodes)
            contents = self.ledger.try_read(node)
            problem = contents if is_error(contents) else node.ask("DEL", "any")
            if not is_error(problem, "MOVED"):
                last[0] = "%s answers %s" % (node, problem)
            return problem == 0

        self.expect_soon("damaged-leader", "the cluster serves all keys and takes writes", serves,
                         lambda: "; %s; the damaged %s is %s, and its /readyz says %s" % (
                             last[0], damaged, damaged.info().get("raft_role", "down"),
                             "ready" if damaged.is_ready() else "not ready"))
