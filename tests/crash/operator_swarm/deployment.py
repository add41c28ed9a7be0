"""What both topologies share: the course of a seed, and the checks between its operations."""

import collections
import contextlib
import os
import random
import shutil
import time
from pathlib import Path

from harness.checks import PATIENCE_S, Failed
from harness.nodes import CRASH_REPORT, is_error, wait_for
from harness.resp import parse
from harness.shifted_clock import ShiftedClock
from harness.small_volume import Neighbour, Volume
from operator_swarm.backups import Backups
from operator_swarm.ledger import Kind, Ledger, State, first_error
from operator_swarm.load import Load
from operator_swarm.servers import Server
from swarm.finding import Finding

VOLUME_MEGABYTES = 96
FILLER_BYTES = 256 << 10
FIXED = {"io-threads": 1, "enable-debug-command": "yes"}
# No choice lets a server delete a key: with `drop`, the data is far smaller than the limit.
MEMORY = (
    {"eviction-action": "drop", "maxmemory": 0},
    {"eviction-action": "drop", "maxmemory": "64mb", "maxmemory-policy": "noeviction"},
    {"eviction-action": "spill", "maxmemory": 0},
    {"eviction-action": "spill", "maxmemory": "4mb", "maxmemory-policy": "allkeys-lru"},
    {"eviction-action": "spill", "maxmemory": "8mb", "maxmemory-policy": "allkeys-s3fifo"},
    {"eviction-action": "spill", "maxmemory": "8mb", "maxmemory-policy": "allkeys-adaptive"},
)
BATCH = 250


class Deployment:
    """The servers of a seed, their clients and their operator.

    A subclass has OPERATIONS, OPERATIONS_PER_SEED, REPLICAS and ROLES, and defines these methods:

      start()                    creates and starts `servers`, and sets `primary`
      find_server(rng)           chooses the server for a client's new connection
      settle()                   ends all faults, and returns the primary once all follow it
      promise_of_backup(server)  the least State of the writes that its backup must have
      backup_target(server)      the name of the directory for its backups
      has_cold_tier(server)      whether it has table files and accepts BACKUP TO
    """

    # A seed draws the number and the size of the values that it begins with.
    FIRST_DATA = ((200, 6000), (300, 200), (1000, 300))

    def __init__(self, seed, options, folder):
        self.options, self.folder = options, folder
        self.rng = random.Random(seed)
        self.patience_s = PATIENCE_S
        self.history, self.ignored = [], {}
        self.counts = collections.Counter()
        self.servers, self.processes, self.volumes = [], [], []
        self.primary = None  # This is the primary or the leader when an operation begins.
        self.promise = State.ACKNOWLEDGED  # Such writes must survive the present operation.
        self.ledger = Ledger(seed)
        self.load = Load(self.ledger, seed, self.find_server, self.REPLICAS)
        self.backups = Backups(self)
        self.plan = []
        self.clock = None  # The Holdfast servers share it if the seed restores an earlier time.
        self._started = self.operation_began = time.monotonic()

    def run(self):
        self.draw_plan()
        if self.plans("restore_earlier_time"):
            self.clock = ShiftedClock(Path(self.folder))
        self.begin()
        self.load.start()
        for operation, seed in self.plan:
            self.note("== " + operation.__name__)
            self.counts[operation.__name__] += 1
            self.await_writes()
            self.operation_began = time.monotonic()
            operation(self, random.Random(seed))
            self.verify()
        for process in self.processes:
            if CRASH_REPORT.search(process.log()):
                raise Finding("crash", "%s has logged a failed check" % process)

    def draw_plan(self):
        """Each operation has a seed of its own, so that a race in one does not change the next."""
        offered = [operation for operation in self.OPERATIONS
                   if operation.__name__ in self.options.offered]
        self.plan = [(self.rng.choice(offered), self.rng.random())
                     for _ in range(self.options.operations or self.OPERATIONS_PER_SEED)]

    def plans(self, name):
        return any(operation.__name__ == name for operation, _ in self.plan)

    def begin(self):
        self.start()
        for server in self.servers:
            self.note("%s is %s with %s" % (
                server, os.path.basename(server.binary),
                ", ".join("%s %s" % pair for pair in server.parameters.items())))
        count, size = self.rng.choice(self.FIRST_DATA)
        self.note("the first data is %d values of %d bytes" % (count, size))
        writes = [self.ledger.add(Kind.SET, size) for _ in range(count)]
        for first in range(0, count, BATCH):
            self.wait("the first data is written", lambda: self._store(writes[first:first + BATCH]))
        self.verify()

    def _store(self, writes):
        with self.primary.connect() as client:
            replies = client.pipeline([write.commands()[0] for write in writes])
        if first_error([parse(reply) for reply in replies]):
            self.find_primary()
            return False
        for write in writes:
            write.state = State.ACKNOWLEDGED
        return True

    def new_disk(self):
        """A small volume if the seed is going to fill one, and otherwise None."""
        if not self.options.mounts or not self.plans("fill_disk"):
            return None
        self.volumes.append(Volume("tmpfs", VOLUME_MEGABYTES))
        return self.volumes[-1]

    def adopt(self, process):
        if self.clock and isinstance(process, Server) and process.is_holdfast:
            process.wrapper = self.clock.wrapper
        self.processes.append(process)
        return process

    def dismiss(self, process):
        process.close()
        self.processes.remove(process)
        shutil.rmtree(process.folder)

    def close(self):
        for process in self.processes:
            process.close()
        self.load.close()
        for volume in self.volumes:
            volume.close()

    def note(self, text):
        line = "%6.2f %s" % (time.monotonic() - self._started, text)
        self.history.append(line)
        if self.options.verbose:
            print(line, flush=True)

    def report(self, finding):
        """Ends the seed, unless findings of this kind are to be ignored."""
        if finding.kind not in self.options.ignore:
            raise finding
        self.note("ignored (%s): %s" % (finding.kind, finding))
        self.ignored.setdefault(finding.kind, finding)

    def report_all(self, findings):
        for finding in findings:
            self.report(finding)

    def wait(self, what, probe, seconds=None):
        """Returns the first true result of `probe`, or raises Failed."""
        def checked():
            self.load.check()
            for process in self.processes:
                process.check()
            return probe()
        return wait_for(what, checked, seconds or self.patience_s)

    def within(self, seconds, probe):
        """Returns the first true result of `probe`, or None. It is for what need not happen."""
        try:
            return self.wait("", probe, seconds)
        except Failed:
            return None

    def expect_soon(self, kind, what, probe, details=lambda: ""):
        """Reports a finding unless `probe` becomes true. The deadline is for failures only."""
        if not self.within(self.patience_s, probe):
            self.report(Finding(kind, "expected that %s within %d s%s"
                                % (what, self.patience_s, details())))

    def running(self):
        return [server for server in self.servers if server.alive() and not server.paused]

    def others(self, *excluded):
        return [server for server in self.servers if server not in excluded]

    def choose_victim(self, rng):
        """The primary is chosen as often as the others together."""
        return rng.choice([self.primary, self.primary, *self.others(self.primary)])

    def describe(self, server):
        return "%s (%s)" % (server, self.ROLES[server is not self.primary])

    def kill(self, server):
        self.note("kill -9 " + self.describe(server))
        server.kill()

    def stop(self, server):
        self.note("SIGTERM to " + self.describe(server))
        server.stop()

    def pause(self, server):
        self.note("SIGSTOP to " + self.describe(server))
        server.pause()

    def resume(self, server):
        if server.paused:
            self.note("SIGCONT to %s" % server)
            server.resume()

    def launch(self, server):
        self.note("start %s" % server)
        server.launch()

    def revive_all(self):
        for server in self.servers:
            server.check()
            self.resume(server)
            if not server.alive():
                self.launch(server)

    def spill_some(self, rng):
        """Makes all keys of about half the servers cold."""
        for server in self.servers:
            if rng.random() < 0.5 and server.parameters.get("eviction-action") == "spill":
                self.note("DEBUG SPILL on %s" % server)
                server.ask("DEBUG", "SPILL")

    @contextlib.contextmanager
    def full_disk(self, server):
        self.note("fill the disk of " + self.describe(server))
        neighbour = Neighbour(server.disk)
        neighbour.fill()
        yield
        self.note("make room on the disk of %s" % server)
        neighbour.make_room()

    def write_filler(self, server, megabytes, enough=lambda: False):
        """Overwrites one key, to use up the space that a log has claimed or a socket's buffer."""
        for _ in range((megabytes << 20) // FILLER_BYTES):
            if enough() or server.ask("SET", "filler", bytes(FILLER_BYTES), timeout_s=2) != "OK":
                break
        server.ask("DEL", "filler", timeout_s=2)

    def await_writes(self, steps=2):
        """The clients must get their writes through."""
        wanted = self.load.steps + steps
        self.expect_soon("unavailable", "the clients can write", lambda: self.load.steps >= wanted,
                         lambda: "; their last problem was: %s" % self.load.last_problem)

    def check_readiness(self):
        """No server may go on saying that it is ready while it does not answer a read."""
        for server in self.running():
            if server.is_holdfast:
                self.check_readiness_of(server)

    def check_readiness_of(self, server):
        replies = []

        def consistent():
            if not server.is_ready():
                return True
            replies.append(server.ask("EXISTS", "any", timeout_s=1 + len(replies)))
            return replies[-1] == 0 or is_error(replies[-1], "MOVED")
        self.expect_soon("ready", "%s answers a read or stops being ready" % server, consistent,
                         lambda: "; its last reply was: %s" % replies[-1])

    def check_convergence(self):
        self.check_digests()

    def check_digests(self):
        digests = {}

        def equal():
            digests.update((server, server.ask("DEBUG", "DIGEST")) for server in self.servers)
            first, *rest = digests.values()
            return first and not is_error(first) and rest == [first] * len(rest)
        self.expect_soon("diverged", "all servers have the same data", equal,
                         lambda: "; their digests are %s" % digests)

    def find_primary(self):
        self.primary = self.settle()
        return self.primary

    def verify(self):
        """Ends all faults, and checks the data. Afterwards, every server has every write that has
        survived, so all of those count as confirmed."""
        self.find_primary()
        with self.load.held():
            contents = self.ledger.read(self.find_primary)
            required = self.ledger.at_least(self.promise)
            self.report_all(self.ledger.findings(contents, required, self.describe(self.primary)))
            self.check_convergence()
            self.ledger.start_again_from(contents, State.UNCERTAIN)
        for server in self.servers:
            if server.is_holdfast:
                self.expect_soon("not-ready", "the healthy %s is ready" % server, server.is_ready)
        self.note("checked %d %s writes on %s"
                  % (len(required), self.promise.name.lower(), self.describe(self.primary)))
        self.promise = State.ACKNOWLEDGED
