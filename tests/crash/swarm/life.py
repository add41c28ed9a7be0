"""One seed from the first start to the last check: rounds of traffic, with restarts in between.

About a third of the seeds have a collection of two or three times the usual maxmemory. The values
change between JSON, words, hexadecimal digits and random bytes, and some sorted sets have equal
scores. aof-check must agree with the server, and backups must open. Most seeds with a cold tier end
with FLUSHALL and a snapshot, whose dictionaries must contain no user data.
"""

import collections
import contextlib
import os
import random
import shutil
import time

from harness.small_volume import Volume
from swarm import replicas, slow_readers  # noqa: F401 (They register disturbances.)
from swarm import clients, directory, embedding, incidents, population, repairs
from swarm.configuration import MB, Configuration
from swarm.contents import check_contents
from swarm.disturbances import DISTURBANCES
from swarm.durability import Durability
from swarm.finding import Finding
from swarm.invariants import (MemoryCeiling, check_dictionaries_retire, check_files_are_private,
                              memory_of)
from swarm.model import Model
from swarm.round import Killed, Round
from swarm.server import Server
from swarm.traffic import MODULE_FAMILIES, PATTERNS, Traffic, subset

SMALLEST_LIMIT = 8 * MB
# These shares of the seeds have a giant collection. It tests most where pages can be evicted.
GIANT_SHARE, GIANT_SHARE_WITH_PAGING = 0.1, 0.7


class Life:
    """Owns the server processes of a seed, and the folder with their directories."""

    clustered = False
    ROUNDS = 7
    ROUNDS_WITH_INCIDENT = 3  # The incident comes before the last of them.
    RESTART_SHARE = 0.14
    IDLE_SHARE = 0.02  # This share of the rounds is followed by a pause.

    def __init__(self, seed, options, folder):
        self.seed, self.options, self.folder = seed, options, folder
        self.rng = random.Random(seed)
        self.data_path = os.path.join(folder, "data")
        self.backup_path = os.path.join(folder, "backup")
        self.log_path = os.path.join(folder, "server.log")
        self.history = []
        self.servers = []
        self.server = self.durability = None
        self.model = Model()
        self.counts = collections.Counter()
        self.refused = 0
        self.refusals = set()  # An incident lets the rounds get these errors too.
        self.disks = []
        self.incident = incidents.choose(seed, options.incidents, self.clustered)
        self.first = Configuration.draw(self.rng)
        scale = options.scale
        if self.incident:
            self.first.update(self.incident.first_settings)
            scale *= self.incident.scale
        pages = self.first.evicts_any_page and self.first["maxmemory"]
        with_giant = self.rng.random() < (GIANT_SHARE_WITH_PAGING if pages else GIANT_SHARE)
        left_out = MODULE_FAMILIES if self.clustered else ()
        # A later configuration may have the smallest limit, so collections are sized for that one.
        self.traffic = Traffic(self.rng, int(SMALLEST_LIMIT * options.collection_share),
                               with_giant, scale, left_out)
        # The bytes of the values have their own random source, so they do not shift the commands.
        self.value_rng = random.Random("%d/values" % seed)
        population.draw_members(self.value_rng, self.traffic.shapes)
        self.disturbances = subset(self.rng, DISTURBANCES, 0.5)
        self.embedded = embedding.is_embedded(seed, options.embedded)
        self.routes = embedding.draw_routes(seed)

    def note(self, text):
        self.history.append(text)
        if self.options.verbose:
            print("seed %d: %s" % (self.seed, text), flush=True)

    def log_paths(self):
        return [self.log_path, self.log_path + ".replica"]

    def run(self):
        self.note(self.traffic.describe())
        if self.embedded:
            self.note("the store is embedded in " + self.options.host)
        os.makedirs(self.data_path, exist_ok=True)
        self._first_start()
        rounds = self.ROUNDS_WITH_INCIDENT if self.incident else self.ROUNDS
        for number in range(rounds):
            if self.incident and number == rounds - 1:
                self._meet_incident()
            # Each round has its own random source, so a reply cannot shift later choices.
            self.rng = self.traffic.rng = random.Random("%d/%d" % (self.seed, number))
            if number == 0 or self.value_rng.random() < 0.4:
                population.draw_textures(self.value_rng, self.traffic.shapes)
            self._round(number)
            if self.value_rng.random() < self.IDLE_SHARE:
                self.note("a pause, in which the idle work of the tier runs")
                time.sleep(self.options.idle_seconds)
        self.rng = random.Random("%d/end" % self.seed)
        self._finish()

    def _meet_incident(self):
        name = self.incident.run.__name__
        self.note("incident: " + name)
        self.counts[name] += 1
        self.rng = self.traffic.rng = random.Random("%d/incident" % self.seed)
        self.incident.run(self, random.Random("%d/%s" % (self.seed, name)))

    def ask(self, commands):
        """Returns the replies to a pipeline. In a cluster, a failover may turn some into None."""
        return self.server.ask(commands)

    def play_quietly(self, pattern):
        """A round without disturbances."""
        self.note("a round of %s" % pattern.__name__)
        Round(self, self.rng, self.traffic.plan(pattern, self.rng.choice((1, 2, 4)))).run([], None)

    @contextlib.contextmanager
    def stopped(self, clean, changes=()):
        """The server is down inside the block, and then starts with changes to its parameters."""
        on_disk = self.end_process(clean)
        yield
        configuration = Configuration({**self.server.configuration, **dict(changes)})
        self._note_start(configuration)
        self.server = self.new_server(configuration)
        self.server.start()
        self.server.has_tier = self.server.reports_tier()
        self.adopt(on_disk)

    def directories(self):
        return [self.data_path]

    def move_to_small_disks(self, room):
        for path in self.directories():
            self.disks.append(Volume.holding(path, room))

    def _finish(self):
        if self.rng.random() < 0.5:
            self.compare()
        else:
            self._restart(self.end_process(self.rng.random() < 0.25))
        self._damage_and_repair()

    def close(self, keep_files):
        for server in self.servers:
            server.kill()
        for disk in self.disks:
            disk.close(keep_files)
        self._count()
        self.counts["refused"] = self.refused
        self.counts["embedded"] = int(self.embedded)

    def _count(self):
        self.counts.update(checked=self.model.checked, unchecked=self.model.unchecked)

    def allow(self, configuration):
        """Widens the model for a configuration. It stays that wide until the process ends."""
        self.model.drops = max(self.model.drops, configuration.drops)
        if configuration.saves_by_itself:
            self.durability.allow_snapshots_for_good()

    def _round(self, number):
        rng = self.rng
        pattern = rng.choice(PATTERNS) if number else Traffic.fill
        groups = {DISTURBANCES[name][0]: name
                  for name in rng.sample(self.disturbances, len(self.disturbances))
                  if rng.random() < 0.25}
        if pattern is Traffic.read:  # A typical worker reads its data and then waits for a job.
            groups.setdefault("lanes", clients.workers_that_wait.__name__)
        restarts = rng.random() < self.RESTART_SHARE
        kill_at = rng.random() if restarts and rng.random() < 0.6 else None
        plan = self.traffic.plan(pattern, rng.choice((1, 1, 2, 3, 4, 8)))
        self.note("round %d: %s on %d lanes%s%s" % (
            number, pattern.__name__, len(plan), "".join(", " + name for name in groups.values()),
            "" if kill_at is None else ", kill -9 at %.0f%%" % (100 * kill_at)))
        try:
            self._play(plan, [DISTURBANCES[name][1] for name in groups.values()], kill_at)
        except Killed:
            on_disk = self.durability.on_disk()
        else:
            if not restarts:
                return
            on_disk = self.end_process(clean=True)
        self.rng = random.Random("%d/%d/restart" % (self.seed, number))
        self._restart(on_disk)

    def _play(self, plan, disturbances, kill_at):
        Round(self, self.rng, plan).run(disturbances, kill_at)

    def end_process(self, clean):
        """Returns the model of what the directory holds afterwards."""
        self.note("SIGTERM" if clean else "kill -9")
        server = self.server
        if not clean:
            server.crash()
            return self.durability.on_disk()
        server.stop()
        return self.durability.on_disk(server.has_tier and server.configuration["save"] != "")

    def new_server(self, configuration, path=None, flags=()):
        args = (self.options, path or self.data_path, self.log_path, Configuration(configuration),
                flags)
        # The server opens the backups, which shows that it can read an embedded store's files.
        in_host = self.embedded and path is None
        self.servers.append(embedding.Host(self.routes, *args) if in_host else Server(*args))
        self.servers[-1].process.serves_metrics = not in_host
        return self.servers[-1]

    def _first_start(self):
        origin = self.rng.choice(("empty",) * 6 + ("in place", "import"))
        flags, on_disk = (), Model()
        if origin != "empty" and not self.first.keeps_nothing:
            self.note("a log of an old Redis, " + origin)
            path = os.path.join(self.data_path if origin == "in place" else self.folder,
                                "appendonly.aof")
            _, requests = self.traffic.plan(Traffic.fill, 1)[0]
            on_disk = directory.write_old_log(path, [
                request for request in requests[:len(requests) // 2]
                if request.commands[0][0] != b"XLEN"])
            if origin == "import":
                flags = ("--import", path, "--import-when-empty", "yes")
        self._start(self.first, on_disk, flags)

    def _restart(self, on_disk):
        same = self.rng.random() < 0.3
        drawn = Configuration.draw(self.rng)
        self._start(self.server.configuration if same else drawn, on_disk)

    def _note_start(self, configuration):
        self.note("start: " + " ".join(word or "''" for word in configuration.flags()))

    def _start(self, configuration, on_disk, flags=()):
        rng = self.rng
        self._note_start(configuration)
        failure, delay_s, checks = rng.random(), rng.uniform(0, 0.15), rng.random() < 0.5
        if failure < 0.15:
            self.note("a start on a taken port comes first")
            directory.start_on_taken_port(self.new_server(configuration, flags=flags))
        elif failure < 0.25 and not configuration.drops:
            self.note("a start that is killed comes first")
            directory.kill_during_start(self.new_server(configuration, flags=flags), delay_s)
        elif failure > 0.7:
            self.note("the use record is exchanged for an earlier one, or removed")
            directory.exchange_use_record(self.data_path, os.path.join(self.folder, "old.usage"))
        self.server = self.new_server(configuration, flags=flags)
        if checks and directory.holds_data_set(self.data_path):
            if not directory.check_agreement(self.server, self.data_path):
                raise Finding("start", "the server refused a directory that nobody has damaged")
        else:
            self.server.start()
        self.adopt(on_disk)
        self.compare()

    def adopt(self, on_disk, has_tier=False):
        """The server has just started on a directory with these contents. With `has_tier`, it has
        read them even if its configuration calls for neither a log nor a tier."""
        configuration = self.server.configuration
        unread = configuration.keeps_nothing and not has_tier
        self._count()
        self.model = Model() if unread else on_disk
        self.durability = Durability(self.model, configuration.logs, on_disk if unread else None)
        self.allow(configuration)

    def compare(self):
        self.note("compare the contents")
        server = self.server
        ceiling = MemoryCeiling(server.configuration["maxmemory"], memory_of(server.info("memory")),
                                max(shape.bytes for shape in self.traffic.shapes), self.options)
        check_contents(server.front, self.model)
        ceiling.check(server.info("memory"))

    def check_backup(self, model, in_place):
        """A backup must be sound, open as a store, and hold what there was at some moment."""
        self.note("open the backup")
        restored = os.path.join(self.folder, "restored")
        plain = Configuration({**self.first, "eviction-action": "spill", "appendonly": "yes",
                               "max-disk": 0})
        status, said = self.server.run_aof_check(self.backup_path)
        if status != 0:
            raise Finding("backup", "aof-check ends with %d for a backup: %s" % (status, said))
        if in_place:
            os.rename(self.backup_path, restored)
        else:
            os.mkdir(restored)
        server = self.new_server(plain, restored,
                                 () if in_place else ("--import", self.backup_path))
        if not server.try_start():
            raise Finding("backup", "the server refused to open a backup")
        check_contents(server, model)
        if in_place:
            self._check_dump(server, model, plain, restored)
        server.crash()
        shutil.rmtree(restored)

    def _check_dump(self, server, model, plain, directory):
        """A compatible cache must load what SAVE writes, beside the server that owns the folder."""
        self.note("write dump.rdb, and load it into a private folder")
        server.must("CONFIG", "SET", "save-writes-rdb", "yes")
        server.must("SAVE")
        cache = self.new_server(Configuration({**plain, "appendonly": "no", "save": ""}), directory,
                                ("--redis-compatible", "yes"))
        if not cache.try_start():
            raise Finding("backup", "the server refused to load the dump.rdb of SAVE")
        check_contents(cache, model)
        cache.crash()

    def _damage_and_repair(self):
        """The server and aof-check must agree on a damaged log, and the repair must work."""
        check_files_are_private(self.data_path)
        if self.rng.random() > 0.2 or not self.durability.logged:
            if self.server.has_tier:
                self.note("FLUSHALL and a snapshot")
                self.counts["retired"] += check_dictionaries_retire(self.server, self.data_path)
            return self.server.crash()
        self.end_process(clean=self.rng.random() < 0.5)
        done = directory.damage(self.data_path, self.rng)
        if done is None:
            return None
        self.note("damage: " + done)
        server = self.new_server(self.server.configuration)
        if not directory.check_agreement(server, self.data_path):
            status, said = server.run_aof_check("--fix", "--yes", self.data_path)
            if status != 0 and repairs.MOVE_AWAY in server.process.output():
                self.note("no part of the log can be read, so it is moved away")
                repairs.remove_log_and_tier(self.data_path)
                status = 0
            if status != 0 or not server.try_start():
                raise Finding("aof-check", "the server does not start after aof-check --fix, which "
                              "ended with %d: %s" % (status, said))
        return server.crash()
