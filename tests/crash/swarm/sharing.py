"""Seeds that open the store with shared=True in processes of tests/crash/swarm_shared_host.py.

The traffic, the disturbances and the model are those of the other seeds. In most rounds a second
process opens the directory, and takes over when the owner closes the store or is killed. These
choices have their own random source, so they do not change the seed's keys or configurations.
"""

import contextlib
import os
import random
import runpy
import sys
import time

from harness.checks import wait_until
from harness.resp import ConnectionLost
from harness.server_process import REPOSITORY
from swarm import clients, disturbances, incidents, slow_readers
from swarm.configuration import Configuration
from swarm.connections import call_at, complete
from swarm.disturbances import DISTURBANCES
from swarm.finding import Finding
from swarm.framing import GAVE_UP_WAITING
from swarm.invariants import MEMORY_WAIT_S
from swarm.life import Life
from swarm.replicas import attach_replica
from swarm.round import Killed, Round
from swarm.server import Server

# These seeds never embed the store or run a cluster.
SHARED_EVERY, FIRST_SHARED = 20, 13
HOST = os.path.join(REPOSITORY, "tests", "crash", "swarm_shared_host.py")
# A closing owner waits this long for its clients, and then treats them as after a kill.
CLOSE_WAIT_S = 10
USER, PASSWORD = b"swarm", b"secret"
# The summary has these counts.
OUTCOMES = ("handovers under load", "idle handovers", "killed owners",
            "connections lost in a kill", "closes that timed out")

CONFIGURING = {name for name, (group, _) in DISTURBANCES.items() if group == "configuration"}
# After a kill, the test would not know which settings the successor must have. Tracking
# names a client ID, which the successor does not know.
NOT_WITH_A_KILL = {*CONFIGURING, disturbances.switch_log.__name__, clients.tracking.__name__}
# A handover loses messages and tracking, and waits for clients that do not read. The log decides
# whether it keeps the data.
NOT_WITH_A_HANDOVER = {each.__name__ for each in (
    clients.subscribers, clients.tracking, clients.clients_that_stop_reading,
    slow_readers.client_that_pauses_in_a_range, slow_readers.client_that_pauses_in_a_pipeline,
    disturbances.switch_log)}


def is_shared(seed, options):
    return options.shared == "all" or (
        options.shared == "some" and seed % SHARED_EVERY == FIRST_SHARED
        and options.embedded != "all" and options.cluster != "all"
        and not incidents.choose(seed, options.incidents, clustered=False))


def library_beside(server):
    """Returns the shared library of the server's build, or None. A sanitizer build has none."""
    path = os.path.join(os.path.dirname(os.path.dirname(server)), "engine", "libholdfast.so")
    return path if os.path.exists(path) else None


def python_command(library):
    """Returns the words that start Python with the package of this checkout and its redis-py."""
    tests = runpy.run_path(os.path.join(REPOSITORY, "tests", "embed", "python", "run"))
    path = os.pathsep.join([tests["BINDINGS"], tests["installed"](tests["REDIS"])])
    return ["env", "PYTHONPATH=" + path, "HOLDFAST_LIBRARY=" + library, sys.executable, "-B", "-S"]


class SharedHost(Server):
    """A process of the host. All its connections pass through channels of the Python package."""

    def __init__(self, options, *args):
        super().__init__(options, *args)
        self.process.binary, self.process.wrapper = HOST, options.python

    def join(self, owner):
        """Starts without settings, so that it can get them only from the owner."""
        self.process.flags = []
        self.has_tier = owner.has_tier
        while True:
            self.process.start()
            self.client = self.process.connect(timeout_s=self.long_bound_s)
            if self.owner_id() == owner.process.pid:
                return self.must("CLIENT", "NO-EVICT", "ON")
            self.kill()  # The server of another seed got the port first.

    def owner_id(self):
        return int(self.info("server")["process_id"])

    def await_departures(self):
        """A channel that is between two owners holds commands, but is not a client of either."""
        if not wait_until(lambda: self.must("RELAYED") == 1, self.bound_s):
            raise Finding("hang", "the host still relays for clients that have left")
        super().await_departures()

    def settings(self):
        flat = self.must("CONFIG", "GET", "*")
        # The names with "ziplist" are aliases of those with "listpack".
        return {name.decode(): value for name, value in zip(flat[::2], flat[1::2])
                if b"ziplist" not in name}

    def inheritance(self):
        """Returns what must stay the same when the owner changes, apart from the data."""
        return {**self.settings(), "the users": self.must("ACL", "LIST"),
                "the connection's user": self.must("ACL", "WHOAMI"),
                "the connection's name": self.must("CLIENT", "GETNAME")}


class Takeover:
    """A second process that has opened the owner's directory, and what it must inherit."""

    def __init__(self, owner, successor, rng):
        self.owner, self.successor = owner, successor
        self.close_began_at = None
        successor.join(owner)
        successor.configuration = owner.configuration
        self.configuration = dict(owner.configuration)
        number = rng.randrange(1, 1000)
        owner.must("CONFIG", "SET", "acllog-max-len", number)
        owner.must("ACL", "SETUSER", USER, "on", b">" + PASSWORD, "allkeys", "allchannels", "+@all")
        owner.must("ACL", "SETUSER", "user:%d" % number, "%%R~%d:*" % number, "+@read", "(+set ~x)")
        successor.must("AUTH", USER, PASSWORD)
        successor.must("CLIENT", "SETNAME", "operator:%d" % number)
        self.expected = successor.inheritance()

    def begin_close(self):
        self.close_began_at = time.monotonic()
        self.owner.process.process.terminate()

    def close_may_have_timed_out(self):
        return bool(self.close_began_at) and time.monotonic() - self.close_began_at >= CLOSE_WAIT_S

    def check(self):
        """The owner has ended. The successor's connection must have resumed without an error."""
        successor = self.successor
        found = successor.inheritance()
        if successor.owner_id() != successor.process.pid:
            raise Finding("takeover", "the remaining process is not the owner")
        # CONFIG GET may spell a value differently, so the values that the round has changed are set
        # again, which must have no effect.
        changes = {name: value for name, value in successor.configuration.items()
                   if value != self.configuration.get(name)}
        if changes:
            successor.must("CONFIG", "SET", *(word for pair in changes.items() for word in pair))
            again = successor.settings()
            derived = {"maxmemory", "cold-collection-limit"} - successor.configuration.keys()
            self.expected = {name: again[name] if name in changes or name in derived else value
                             for name, value in self.expected.items()}
        lost = ["%s is %s instead of %s" % (name, found[name], value)
                for name, value in self.expected.items() if found[name] != value]
        if lost:
            raise Finding("takeover", "after the takeover, " + ", ".join(lost))
        if "which failed and is skipped" in successor.process.output(last_bytes=1 << 16):
            raise Finding("replay", "a command of the log did not fit the data")


def _allow_aborted_transactions(round_):
    """A channel queues an open transaction again at the successor. If that one is full and refuses,
    the client sees only the EXECABORT, which blames previous errors."""
    if round_.refusals:
        round_.refusals.add("previous errors")


class RoundWithSurvivors(Round):
    """The lanes outlive the kill. Each must get its outstanding replies, or lose its connection."""

    def _settle(self):
        _allow_aborted_transactions(self)
        for lane in self.lanes:
            if lane.fileno() >= 0:
                try:
                    complete(lane, self.server.long_bound_s)
                except (ConnectionLost, ConnectionError):
                    self.life.counts["connections lost in a kill"] += 1
        if time.monotonic() - self.started_at >= MEMORY_WAIT_S:
            self.refusals.add(GAVE_UP_WAITING)
        super()._settle()


class SlowClose(Exception):
    """A closing owner has given up on its clients, as it may on an overloaded machine."""


def _without(names, chosen):
    return [each for each in chosen if each.__name__ not in names]


class SharedLife(Life):
    """Between the rounds there is one process, `server`, which owns the store."""

    ROUNDS = 5

    def __init__(self, seed, options, folder):
        super().__init__(seed, options, folder)
        self.sharing_rng = random.Random("%d/sharing" % seed)
        # A shared store has no TCP port for a replica.
        self.disturbances = [name for name in self.disturbances if name != attach_replica.__name__]
        self.counts["shared"] = 1

    def run(self):
        self.note("the store is shared by processes of " + HOST)
        try:
            super().run()
        except SlowClose:
            self.note("a close of over %d s ends the seed early" % CLOSE_WAIT_S)
            self.counts["closes that timed out"] += 1

    def new_server(self, configuration, path=None, flags=()):
        if path is not None:  # The server opens the backups.
            return super().new_server(configuration, path, flags)
        self.servers.append(SharedHost(self.options, self.data_path, self.log_path,
                                       Configuration(configuration), flags))
        return self.servers[-1]

    def _play(self, plan, chosen, kill_at):
        rng = random.Random(self.sharing_rng.random())
        ending = rng.choice(("close", "close", "kill", None))
        if rng.random() < 0.5:
            chosen = [*_without(CONFIGURING, chosen),
                      DISTURBANCES[disturbances.change_parameters.__name__][1]]
        if kill_at is not None or ending is None:
            super()._play(plan, chosen, kill_at)
        elif ending == "kill":
            self._kill_during_round(plan, _without(NOT_WITH_A_KILL, chosen), rng)
        elif self._handover_changes_nothing():
            self._close_during_round(plan, _without(NOT_WITH_A_HANDOVER, chosen), rng)
        else:
            super()._play(plan, chosen, None)
            takeover = self._add_successor(rng, "closes the store after the round", chosen)
            self._adopt_successor(takeover, self.end_process(clean=True))
            self.counts["idle handovers"] += 1

    def _handover_changes_nothing(self):
        """Otherwise the lanes would have to know at which command the owner has changed."""
        server, configuration = self.server, self.server.configuration
        return server.has_tier == configuration.keeps_tier and (
            configuration.logs or configuration["save"] != "")

    def _add_successor(self, rng, ending, chosen):
        self.note("the owner %s, and another process takes over; the round has %s"
                  % (ending, ", ".join(each.__name__ for each in chosen) or "no disturbances"))
        return Takeover(self.server, self.new_server(self.server.configuration), rng)

    def _adopt_successor(self, takeover, on_disk):
        self.server = server = takeover.successor
        takeover.check()
        server.has_tier = server.reports_tier()
        server.await_departures()
        self.adopt(on_disk, server.has_tier)
        self.compare()

    def _kill_during_round(self, plan, chosen, rng):
        """No command may run twice. The successor's channels send it the commands that cannot have
        run, which the model can follow only if the log is on. Otherwise the lanes use the owner."""
        takeover = self._add_successor(rng, "is killed during the round", chosen)
        kind = Round
        if self.durability.logged:
            kind, self.server.front = RoundWithSurvivors, takeover.successor
        with contextlib.suppress(Killed):
            kind(self, self.rng, plan).run(chosen, rng.random())
        self._adopt_successor(takeover, self.durability.on_disk())
        self.counts["killed owners"] += 1

    def _close_during_round(self, plan, chosen, rng):
        """All clients use the successor. Each command must run exactly once, without an error."""
        takeover = self._add_successor(rng, "closes the store during the round", chosen)
        owner, self.server = self.server, takeover.successor
        owner.client.close()
        server = self.server
        server.bound_s = server.long_bound_s  # A reply may wait for a close and a start.
        server.fixed = {name: server.configuration[name] for name in ("save", "eviction-action")}
        self.durability.allow_snapshot()

        def hand_over(round_):
            call_at(round_, rng.uniform(0.01, 0.9), takeover.begin_close)
            round_.first_after_traffic.insert(0, owner.stop)
            round_.limits.append(0)  # A start may load more than the limit, if it cannot evict.
            _allow_aborted_transactions(round_)
            return contextlib.nullcontext()
        try:
            super()._play(plan, [*chosen, hand_over], None)
        except (ConnectionLost, ConnectionError):
            timed_out = takeover.close_may_have_timed_out()
            owner.stop()  # It may have crashed.
            if timed_out:
                raise SlowClose from None
            raise
        server.bound_s, server.fixed = owner.bound_s, {}
        takeover.check()
        self.compare()
        self.counts["handovers under load"] += 1
