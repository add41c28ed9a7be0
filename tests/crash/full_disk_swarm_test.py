#!/usr/bin/env python3
"""An operator gets out of every state of a full disk without a restart, and loses nothing else.

A seed fills the small volume of a server, an embedded store, a replica or three nodes. Overwrites,
deletions, snapshots, compactions, kills and another program then disturb the store in a random
order. The operator takes one of the manual's ways out: DEL, FLUSHALL, a higher limit or more space.
Writes must then resume, and every key must have its last acknowledged value.

It mounts file systems, so without root it is skipped.

  full_disk_swarm_test.py --seeds 500 --keep-going
  full_disk_swarm_test.py --quota       hides the size of the volumes, as a quota does
"""

import collections
import contextlib
import os
import random
import sys
import tempfile
import threading
import time
import traceback
import zlib
from pathlib import Path

from harness import skips
from harness.campaign import Result, parse_campaign, report_campaign
from harness.cases import PROBLEMS, option
from harness.checks import PATIENCE_S, eventually, expect, wait_until
from harness.nodes import BROKEN, TRANSIENT, Cluster, NamedServer, is_error
from harness.preloading import preloading_wrapper
from harness.replication import await_link, catch_up
from harness.resp import parse
from harness.server_process import built
from harness.small_volume import MEGABYTE, Neighbour, Skipped, Volume, enter_mount_namespace

BATCH_BYTES = 256 << 10
LEAST_VOLUME_BYTES = 8 * MEGABYTE
# OOM is the answer if memory has filled up because nothing can be evicted to the full disk.
REFUSALS = ("MISCONF", "MAXDISK", "OOM", *TRANSIENT)
PAUSE_S = 0.1
NOISE = random.Random(0).randbytes(16 * MEGABYTE)  # Values are parts of it, and do not compress.


class Process(NamedServer):
    def arguments(self):
        return ["--bind", self.host, "--port", str(self.port), "--dir", self.folder, *self.flags]

    def wait_ready(self):
        self.retry("INFO", "server")  # As in Redis, PING fails while snapshots do.


class Single:
    """A server or an embedded store. Clients write to `entry`, and `stores` have small volumes."""

    volume_count = 1

    def __init__(self, binary, folder, paths, flags):
        self.entry = Process(binary, folder, "store", flags, paths[0])
        self.stores = self.processes = [self.entry]

    def start(self):
        for process in self.processes:
            process.start()

    def flush(self):
        self.entry.retry("FLUSHALL", passing=REFUSALS)

    def reader(self):
        """Returns a process on a small volume that has all acknowledged writes."""
        return self.entry


class Replica(Single):
    def __init__(self, binary, folder, paths, flags):
        self.entry = Process(binary, folder, "primary", ["--appendonly", "no", "--save", ""])
        self.primary = [self.entry.host, self.entry.port]
        self.stores = [Process(binary, folder, "replica", [*flags, "--replicaof", *self.primary],
                               paths[0])]
        self.processes = [self.entry, *self.stores]

    def start(self):
        super().start()
        await_link(self.stores[0])

    def flush(self):
        """The replica cannot reach the primary's FLUSHALL, so the manual has these steps."""
        super().flush()
        for command in (["REPLICAOF", "NO", "ONE"], ["FLUSHALL"], ["REPLICAOF", *self.primary]):
            self.stores[0].retry(*command, passing=REFUSALS)

    def reader(self):
        catch_up(self.entry, self.stores[0])
        return self.stores[0]


class Nodes(Single):
    volume_count = 3

    def __init__(self, binary, folder, paths, flags):
        self.cluster = Cluster(binary, folder, size=0, flags=flags, names=len(paths))
        self.stores = self.processes = [self.cluster.new_node(folder=path) for path in paths]
        self.entry = self.stores[0]

    def start(self):
        self.cluster.form(self.stores)


HOSTS = {"server": Single, "embedded": Single, "replica": Replica, "cluster": Nodes}


def draw_settings(rng, host, capacity):
    """A node always has a log and a tier, and only a primary applies max-disk."""
    settings = {"maxmemory": capacity // rng.choice([3, 5]), "snapshot-keep": rng.choice([1, 1, 2])}
    if host != "cluster":
        settings.update(rng.choice([
            {}, {}, {"appendonly": "no"}, {"eviction-action": "drop", "maxmemory": 0}]))
    if host != "replica" and "eviction-action" not in settings and rng.random() < 0.3:
        settings["max-disk"] = capacity // 3
    return settings


class Run:
    """One seed. `possible` has the versions that each key may have, with None for its absence."""

    def __init__(self, seed, options, folder, cleanup):
        self.rng = random.Random(seed)
        self.kind = options.hosts[seed % len(options.hosts)]
        self.capacity = self.rng.choice([32, 48] if self.kind != "cluster" else [48]) * MEGABYTE
        self.value_bytes = self.rng.choice([600, 2000, 9000, 100_000])
        self.settings = draw_settings(self.rng, self.kind, self.capacity)
        self.volumes = [
            cleanup.enter_context(contextlib.closing(Volume("tmpfs", self.capacity // MEGABYTE)))
            for _ in range(HOSTS[self.kind].volume_count)]
        self.host = HOSTS[self.kind](
            options.embedded if self.kind == "embedded" else options.server, folder,
            [os.path.join(volume.path, "data") for volume in self.volumes],
            [word for name, value in self.settings.items() for word in ("--" + name, value)])
        if options.quota:
            for store in self.host.stores:
                store.wrapper = preloading_wrapper("volume_quirks", Path(folder), HIDDEN_QUOTA=1)
        self.possible, self.version, self.steps = {}, 0, []
        self.has_neighbour = False
        self.neighbour_ends = threading.Event()
        self.neighbour = threading.Thread(target=self.keep_filling)
        cleanup.callback(self.close)

    def close(self):
        self.stop_neighbour()
        for process in self.host.processes:
            if process.alive():
                process.kill()
            process.release_ports()

    def value(self, key, version):
        if version is None:
            return None
        label = f"{key} {version} ".encode()
        start = zlib.crc32(label) % (len(NOISE) - self.value_bytes)
        return label + NOISE[start:start + self.value_bytes - len(label)]

    def batches(self, keys):
        size = BATCH_BYTES // self.value_bytes
        return [keys[at:at + size] for at in range(0, len(keys), size)]

    def change(self, keys, deletes=False):
        """Sets or deletes the keys, and returns how many commands were acknowledged."""
        self.version += 1
        version = None if deletes else self.version
        for key in keys:
            self.possible.setdefault(key, {None}).add(version)
        try:
            with self.host.entry.connect() as client:
                replies = client.pipeline([("DEL", key) if deletes else
                                           ("SET", key, self.value(key, version)) for key in keys])
        except BROKEN:  # A failed sync and a lost leadership end the connections.
            self.host.entry.check()
            return 0
        accepted = 0
        for key, reply in zip(keys, map(parse, replies)):
            expect(f"a write is answered {reply}",
                   is_error(reply, *REFUSALS) or not is_error(reply))
            if not is_error(reply):
                self.possible[key] = {version}
                accepted += 1
        return accepted

    def change_until_refused(self, keys, deletes=False):
        for batch in self.batches(keys):
            if not wait_until(lambda: self.change(batch, deletes), 5 * PAUSE_S):
                return

    def some_keys(self, share):
        return [key for key in self.possible if self.rng.random() < share]

    # These steps lead to the state.

    def fill(self):
        self.change_until_refused([f"page:{number:060}"
                                   for number in range(self.capacity // self.value_bytes)])

    def overwrite(self):
        self.change_until_refused(self.some_keys(0.3))

    def delete_some(self):
        self.change_until_refused(self.some_keys(0.2), deletes=True)

    def ask(self, command):
        """The command may fail on a full disk."""
        with contextlib.suppress(*BROKEN):
            self.rng.choice(self.host.stores).command(command)

    def save(self):
        self.ask("SAVE")

    def compact(self):
        self.ask("COMPACT")

    def kill(self):
        if self.settings.get("appendonly") != "no":
            store = self.rng.choice(self.host.stores)
            store.kill()
            store.start()

    def take_free_space(self):
        self.has_neighbour = True
        for volume in self.volumes:
            Neighbour(volume).fill()

    def keep_filling(self):
        while not self.neighbour_ends.wait(0.005):
            self.take_free_space()

    def take_all_that_becomes_free(self):
        if not self.neighbour.is_alive():
            self.take_free_space()
            self.neighbour.start()

    def stop_neighbour(self):
        self.neighbour_ends.set()
        if not self.neighbour.is_alive():
            return
        self.neighbour.join()
        # It may have taken the reserve of a store whose data was nearly all in memory. Even an
        # empty store refuses writes in what is left then.
        for volume in self.volumes:
            path = Neighbour(volume).path
            os.truncate(path, min(os.path.getsize(path), self.capacity - LEAST_VOLUME_BYTES))

    # These steps lead out of it.

    def delete_most(self):
        for batch in self.batches(self.some_keys(0.9)):
            eventually("deletions run", lambda: self.change(batch, deletes=True) == len(batch),
                       PATIENCE_S, longest_pause_s=PAUSE_S)

    def flush(self):
        self.host.flush()
        self.possible = {key: {None} for key in self.possible}

    def raise_limit(self):
        for store in self.host.stores:
            store.retry("CONFIG", "SET", "max-disk", 2 * self.settings["max-disk"])

    def add_space(self):
        for volume in self.volumes:
            volume.resize(8 * self.capacity)
        if "max-disk" in self.settings:
            self.raise_limit()

    def ways_out(self):
        """The manual promises only the first two after another program, and for a replica."""
        ways = [self.flush, self.add_space]
        if not self.has_neighbour and self.kind != "replica":
            ways += [self.delete_most] * 2 + [self.raise_limit] * 3 * ("max-disk" in self.settings)
        return ways

    def expect_writes(self):
        keys = [f"probe:{number}" for number in range(2 * MEGABYTE // self.value_bytes)]

        def takes_writes():
            if all(self.change(batch) == len(batch) for batch in self.batches(keys)):
                return True
            time.sleep(2 * PAUSE_S)  # Each attempt leaves garbage.
            return False
        eventually("writes resume", takes_writes, PATIENCE_S)

    def expect_values(self):
        reader = self.host.reader()

        def read(keys):
            with reader.connect() as client:
                values = list(map(parse, client.pipeline([("GET", key) for key in keys])))
            return not any(is_error(value, *TRANSIENT) for value in values) and values
        for batch in self.batches(list(self.possible)):
            values = eventually("reads work", lambda: read(batch), PATIENCE_S, ignoring=BROKEN)
            for key, value in zip(batch, values):
                expect(f"{key} is {value!r:.60} instead of a version of {self.possible[key]}",
                       any(value == self.value(key, version) for version in self.possible[key]))

    def take(self, step):
        self.steps.append(step.__name__)
        step()

    def run(self):
        """Returns the name of the way out."""
        self.host.start()
        self.take(self.fill)
        steps = [self.overwrite, self.delete_some, self.save, self.compact, self.kill]
        if self.rng.random() < 0.6:
            steps += [self.take_free_space, self.take_all_that_becomes_free]
        for step in self.rng.choices(steps, k=self.rng.randint(2, 7)):
            self.take(step)
        self.stop_neighbour()
        way_out = self.rng.choice(self.ways_out())
        self.take(way_out)
        self.expect_writes()
        self.expect_values()
        self.take(self.kill)
        self.expect_values()
        return way_out.__name__

    def describe(self):
        lines = [f"{self.kind} with {self.settings} and values of {self.value_bytes} bytes, after "
                 + ", ".join(self.steps)]
        for store, volume in zip(self.host.stores, self.volumes):
            reserve = os.path.join(store.folder, "holdfast.reserve")
            held = os.path.getsize(reserve) if os.path.exists(reserve) else 0
            lines += [f"{store}: {volume.describe()}, with a reserve of {held} bytes",
                      *store.log().replace(store.folder, ".").splitlines()[-12:]]
        return "\n".join(lines)


def run_seed(seed, options):
    with contextlib.ExitStack() as cleanup:
        folder = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-full-"))
        run = Run(seed, options, os.path.realpath(folder), cleanup)
        try:
            return Result(seed, None, "", collections.Counter([run.kind, run.run()]))
        except PROBLEMS:
            report = f"PROBLEM in seed {seed}: {run.describe()}\n{traceback.format_exc()}"
            return Result(seed, "problem", report, collections.Counter([run.kind]))


def main():
    options = parse_campaign(__doc__, "16", [
        option("--hosts", type=lambda names: names.split(","), default=list(HOSTS),
               help="the seeds alternate between these (default: %s)" % ",".join(HOSTS)),
        option("--quota", action="store_true", help="the free space does not show the limit")])
    options.embedded = built("tests", "swarm_host")
    if set(options.hosts) - set(HOSTS):
        sys.exit("--hosts takes only " + ", ".join(HOSTS))
    if "embedded" in options.hosts and not options.embedded:
        sys.exit("swarm_host is not built; run `tools/build test holdfast_programs`")
    try:
        enter_mount_namespace()
        Volume("tmpfs", 1).close()
    except Skipped as reason:
        skips.skip("tmpfs", str(reason))
        return skips.exit_status()
    return skips.exit_status(report_campaign(run_seed, options))


if __name__ == "__main__":
    sys.exit(main())
