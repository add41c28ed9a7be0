"""A primary with two replicas under three Sentinels. Any of the servers may be Redis."""

from harness.server_process import REDIS_SERVER, is_redis
from operator_swarm import group_operations
from operator_swarm.deployment import FIXED, MEMORY, Deployment
from operator_swarm.ledger import State
from operator_swarm.sentinels import Sentinels
from operator_swarm.servers import Standalone
from swarm.finding import Finding

# A clean stop must wait for the replicas even on a very slow machine.
EVERY_SERVER = {**FIXED, "shutdown-timeout": 600, "repl-timeout": 600,
                "repl-diskless-sync-delay": 0, "repl-backlog-size": "1mb"}


class Group(Deployment):
    OPERATIONS, OPERATIONS_PER_SEED = group_operations.ALL, 3
    REPLICAS = 2
    REDIS_SERVERS = (0, 0, 0, 1, 1, 2)  # A seed draws how many of the servers are Redis.
    ROLES = ("the primary", "a replica")

    def __init__(self, seed, options, folder):
        super().__init__(seed, options, folder)
        self.sentinels = Sentinels(self)
        self.logs = self.rng.random() < 0.75  # Without the AOF, a kill loses a server's writes.

    def start(self):
        redis = self.rng.sample(range(3), self.rng.choice(self.REDIS_SERVERS))
        if self.plans("lose_volume"):
            redis = []  # A Redis replica copies an empty primary, and an empty one can be promoted.
        for number in range(3):
            binary = REDIS_SERVER if number in redis else self.options.server
            self.servers.append(self.adopt(Standalone(
                binary, self.folder, "s%d" % (number + 1), self._draw_parameters(binary),
                self.new_disk())))
        self.primary = self.servers[0]
        self.primary.start()
        self.sentinels.start()
        self.attach_replicas()

    def _draw_parameters(self, binary):
        rng = self.rng
        parameters = {**EVERY_SERVER, "appendonly": "yes" if self.logs else "no",
                      "appendfsync": rng.choice(("always", "everysec", "no")),
                      "save": rng.choice(('""', "3600 1")) if self.logs else "3600 1",
                      "replica-serve-stale-data": rng.choice(("yes", "yes", "no"))}
        if self.plans("lose_volume"):
            parameters["replica-serve-stale-data"] = "yes"  # The check reads from stopped replicas.
        memory = rng.choice(MEMORY)
        if not is_redis(binary):
            parameters.update(memory)
        elif parameters["appendfsync"] == "everysec":
            parameters["appendfsync"] = "no"  # Redis would delay its writes during a slow sync.
        return parameters

    def attach_replicas(self):
        """Starts the other servers as replicas of `primary`, and lets the Sentinels watch it. A
        replica that has another data set stops its link, and asks for a REPLICAOF."""
        for replica in self.others(self.primary):
            replica.configure(self.primary)
            self.launch(replica)
        for replica in self.others(self.primary):
            self.wait("%s follows %s or stops" % (replica, self.primary), lambda: (
                replica.follows(self.primary) or replica.asks_for_replicaof()))
            if replica.asks_for_replicaof():
                self.note("REPLICAOF on %s, as its error advises" % replica)
                replica.retry("REPLICAOF", self.primary.host, self.primary.port)
        self.watch(self.primary)

    def watch(self, primary):
        self.wait("both replicas follow %s" % primary, lambda: self._is_followed(primary))
        self.sentinels.monitor(primary)

    def find_server(self, rng):
        return self.at_port(self.sentinels.address_for_client(rng)) or self.primary

    def at_port(self, port):
        return next((server for server in self.servers if server.port == port), None)

    def has_cold_tier(self, server):
        return server.is_holdfast and (server.parameters["eviction-action"] == "spill"
                                       or not self.logs)

    def backup_target(self, server):
        return server.name

    def promise_of_backup(self, server):
        return self.promise if server is self.primary else State.CONFIRMED

    def settle(self):
        self.revive_all()
        return self.wait("the Sentinels name a primary that both replicas follow", self._settled)

    def _settled(self):
        primary = self.at_port(self.sentinels.agreed_port())
        if primary and primary.replication().get("role") == "slave":
            # On a slow machine, one Sentinel can undo the promotion that another has just made.
            self.note("the Sentinels take the replica %s for the primary" % primary)
            self.fail_over(primary)
            return None
        return primary and self._is_followed(primary) and self._is_durable() and primary

    def _is_followed(self, primary):
        return (primary.replication().get("role") == "master"
                and all(replica.follows(primary) for replica in self.others(primary)))

    def _is_durable(self):
        """After a full synchronization, Redis has its new data on disk only after a rewrite."""
        states = [server.section("persistence") for server in self.servers
                  if not server.is_holdfast]
        return all(state and not state["aof_rewrite_in_progress"]
                   and not state["aof_rewrite_scheduled"] for state in states)

    def check_convergence(self):
        self.check_confirmation()
        self.check_digests()

    def check_confirmation(self):
        """If WAIT never succeeded, the promise about confirmed writes would be empty."""
        self.expect_soon("unconfirmed", "WAIT counts both replicas", self._confirms)

    def _confirms(self):
        with self.primary.connect() as client:
            client.command("PUBLISH", "any", "")
            return client.command("WAIT", self.REPLICAS, 1000) == self.REPLICAS

    def successor_of(self, old):
        """The server that all Sentinels have made the primary in the place of `old`, or None."""
        new = self.at_port(self.sentinels.agreed_port())
        return new not in (old, None) and new.replication().get("role") == "master" and new

    def fail_over(self, old, at_most_s=None):
        """Lets the Sentinels replace `old`, and returns its successor. If there is a time limit,
        they need not succeed. A promotion may lose writes that a replica had not confirmed."""
        self.promise = State.CONFIRMED
        if not self.sentinels.await_failover(lambda: self.successor_of(old), at_most_s=at_most_s):
            self.note("the Sentinels have promoted no replica")
            return None
        return self._note_successor(old)

    def force_failover(self, sentinel):
        def done():
            view = self.sentinels.view(sentinel)
            if int(view["port"]) == old.port and "failover_in_progress" not in view["flags"]:
                sentinel.ask("SENTINEL", "FAILOVER", view["name"])
            return self.at_port(self.sentinels.agreed_port()) not in (old, None)

        old, self.promise = self.primary, State.CONFIRMED
        self.note("SENTINEL FAILOVER on %s" % sentinel)
        self.sentinels.await_failover(done, automatic=False)
        self.counts["failovers"] += 1

    def _note_successor(self, old):
        # A second failover may have begun before the timers were made long again.
        new = self.wait("the Sentinels agree on the new primary", lambda: self.successor_of(old))
        self.note("the Sentinels have promoted %s" % new)
        self.counts["failovers"] += 1
        return new

    def take_down(self, server, rng):
        """Kills or stops a server in such a way that it has all its data after a restart."""
        if rng.random() < 0.6 and self.logs:
            self.kill(server)
        else:
            self.stop(server)

    def force_full_sync(self, replica):
        """A replica that has been a primary has a history that its own primary does not know."""
        self.note("REPLICAOF NO ONE and back on %s" % replica)
        replica.ask("REPLICAOF", "NO", "ONE")  # With a full disk, it may refuse.
        replica.retry("REPLICAOF", self.primary.host, self.primary.port)

    def full_syncs(self, server):
        return self.wait("%s answers INFO" % server, lambda: server.section("stats"))["sync_full"]

    def keeps_history(self):
        """Whether all servers keep their place in the stream when they stop. Redis does not if it
        starts from an AOF."""
        return not self.logs or all(server.is_holdfast for server in self.servers)

    def expect_no_full_sync(self, primary, before, event):
        self.wait("both replicas follow %s" % primary, lambda: self._is_followed(primary))
        count = self.full_syncs(primary) - before
        if count:
            self.report(Finding("full-sync", "%s caused %d full synchronizations" % (event, count)))

    def expect_higher_offset(self, fresh, stale):
        """Sentinel promotes the replica with the highest offset."""
        def offset_of(server):
            self.wait("%s has loaded its data" % server,
                      lambda: server.section("persistence").get("loading") == 0)
            return self.wait("%s answers INFO" % server, server.replication)["slave_repl_offset"]

        ahead, behind = offset_of(fresh), offset_of(stale)
        if ahead <= behind:
            self.report(Finding("offset", "%s has writes that %s lacks, but their offsets are "
                                "%d and %d" % (fresh, stale, ahead, behind)))
