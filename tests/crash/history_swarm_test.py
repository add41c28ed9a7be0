#!/usr/bin/env python3
"""Each restore has the data of its point in the history, or fails with a next step that works.

A seed runs one server through writes, flushes, snapshots, stops and kills. Its clock jumps in both
directions. An operator damages and repairs the retained files, and puts other directories in the
place of the server's, which must then stay as they are. A model has the data after each write.

  history_swarm_test.py --seeds 300 --keep-going
"""

import collections
import json
import os
import random
import re
import shutil
import sys
import tempfile
import time
import traceback
from pathlib import Path

from harness.aof_checker import run_aof_check
from harness.campaign import Result, parse_campaign, report_campaign
from harness.cases import PROBLEMS
from harness.checks import PATIENCE_S, expect
from harness.deployment import await_saves, call
from harness.server_process import ServerProcess
from harness.shifted_clock import ShiftedClock

POSITION = re.compile(r"\d+\.\d{3}@\d+")
PAUSE_S = 0.003  # The times of the log have milliseconds.
Mark = collections.namedtuple("Mark", "time state")


def check(*arguments):
    run = run_aof_check(*arguments, status=None)
    return run.returncode, run.stdout, run.stderr


def contents_of_files(folder):
    return {path: path.read_bytes() for path in Path(folder).rglob("*") if path.is_file()}


class Run:
    """A state is an index into `states`, which has the list `journal` after each write."""

    def __init__(self, seed, binary, folder):
        self.rng, self.binary, self.folder = random.Random(seed), binary, Path(folder)
        self.clock = ShiftedClock(self.folder)
        self.mode = self.rng.choice(([], ["--eviction-action", "drop"]))
        flags = ["--history-keep", 1000000, "--snapshot-keep", self.rng.choice((1, 1, 3))]
        self.data = self.folder / "data"
        self.data.mkdir()
        self.server = ServerProcess(binary, flags + self.mode, str(self.data), self.clock.wrapper,
                                    start=False)
        self.server.log_path = str(self.folder / "server-output.txt")
        self.states, self.marks, self.flushed = [[]], [], []
        self.set_back_in = set()  # The clock went back while the data had one of these states.
        self.has_damage = False
        self.steps, self.counts = [], collections.Counter()

    def run(self):
        self.server.start()
        self.write()
        operations = [self.write] * 3 + [self.mark] * 2 + [self.flush, self.jump, self.save] * 2
        operations += [self.restart, self.damage, self.replace_directory]
        for operation in self.rng.choices(operations, k=24):
            self.steps.append(operation.__name__)
            operation()
        if self.rng.random() < 0.5:
            self.restart()
        self.restore_listed_events()
        for mark in self.rng.sample(self.marks, min(len(self.marks), 3)):
            self.restore_time(mark)
        if self.has_damage:
            self.repair()

    def write(self):
        item = b"item-%d" % len(self.states)
        call(self.server, "RPUSH", "journal", item)
        self.states.append(self.states[-1] + [item])

    def mark(self):
        time.sleep(PAUSE_S)
        self.marks.append(Mark("%.3f" % self.clock.now(), len(self.states) - 1))
        time.sleep(PAUSE_S)

    def flush(self):
        self.write()
        time.sleep(PAUSE_S)
        self.flushed.append(self.states[-1])
        call(self.server, "FLUSHALL")
        self.states.append([])

    def jump(self):
        seconds = self.rng.choice((-3600, -600, -600, -2, 2, 600))
        self.steps[-1] += " %d" % seconds
        self.clock.jump(seconds)
        if seconds < 0:
            self.set_back_in.add(len(self.states) - 1)

    def save(self):
        await_saves(self.server)
        with self.server.connect(timeout_s=PATIENCE_S) as client:
            client.command("SAVE")  # The server may just have begun a snapshot of its own.
        await_saves(self.server)

    def restart(self):
        self.rng.choice((self.server.kill, self.server.terminate))()
        self.server.start()
        expect("a start has the data", self.journal(self.server) == self.states[-1])

    def damage(self):
        """Flips a bit in a retained log, which a start script may then truncate."""
        self.server.terminate()
        logs = self.data / "appendonlydir"
        manifest = (logs / "appendonly.aof.manifest").read_text()
        retained = [path for path in sorted(logs.glob("*.incr.aof"))
                    if "\nfile " + path.name not in manifest and b"item-" in path.read_bytes()]
        if retained:
            path = self.rng.choice(retained)
            data = bytearray(path.read_bytes())
            data[self.rng.choice([found.start() for found in re.finditer(b"item-", data)])] ^= 1
            path.write_bytes(data)
            status, said, _ = check(self.data)
            expect("a check reports the damage: " + said,
                   status == 1 and (self.has_damage or path.name in said))
            self.has_damage = True
            if self.rng.random() < 0.5:
                self.steps[-1] += " and fix"
                check("--fix", "--yes", path)
                expect("a check reports the gap", check(self.data)[0] == 1)
        self.server.start()

    def replace_directory(self):
        """A restored or copied directory takes the place of the data, or only of the log."""
        await_saves(self.server)
        other, own = self.folder / "other", self.folder / "own"
        if self.rng.random() < 0.5:
            expect("the present is restored", check("--restore", other, self.data)[0] == 0)
        else:
            shutil.copytree(self.data / "appendonlydir", other / "appendonlydir")
        self.write()
        await_saves(self.server)
        part = self.rng.choice(("", "appendonlydir"))
        os.rename(self.data / part, own)
        os.rename(other / part, self.data / part)
        before = contents_of_files(self.data / "appendonlydir")
        with self.server.connect(timeout_s=PATIENCE_S) as client:
            expect("a save is refused", str(client.command("SAVE")).startswith("ERR"))
        stops = self.rng.random() < 0.5
        if stops:
            self.server.terminate()
        expect("the other data is untouched",
               contents_of_files(self.data / "appendonlydir") == before)
        shutil.rmtree(self.data / part)
        shutil.rmtree(other, ignore_errors=True)
        os.rename(own, self.data / part)
        if stops:
            self.server.start()
        await_saves(self.server)
        call(self.server, "SAVE")

    @staticmethod
    def journal(server):
        return call(server, "LRANGE", "journal", 0, -1)

    def restore(self, when):
        """Returns the restored list, or None, and what aof-check has said."""
        output = self.folder / "restored"
        _, said, errors = check("--at", when, "--restore", output, self.data)
        if not output.exists():
            return None, said + errors
        with ServerProcess(self.binary, ["--eviction-action", "drop"], str(output)) as server:
            found = self.journal(server)
            server.kill()
        shutil.rmtree(output)
        self.counts["restores"] += 1
        expect(f"{when} has a state of the model: {found}", found in self.states)
        return found, said + errors

    def restore_listed_events(self):
        status, listing, errors = check("--history", "--json", self.data)
        expect("the history is listed: " + errors, status == self.has_damage)
        events = json.loads(listing)["events"]
        expect(f"all flushes are listed: {listing}",
               self.has_damage or len(events) == len(self.flushed))
        for number in self.rng.sample(range(len(events)), min(len(events), 3)):
            found, said = self.restore(events[number]["before"])
            expect(f"{events[number]} restores {found}: {said}", found in self.flushed
                   and (self.has_damage or found == self.flushed[number]))

    def restore_time(self, mark):
        """The log has no trace of a time if the clock went back between the writes around it."""
        if float(mark.time) > time.time() or mark.state in self.set_back_in:
            return
        wanted = self.states[mark.state]
        is_exact = not (self.has_damage and self.set_back_in)
        found, said = self.restore(mark.time)
        if found is not None:
            expect(f"{mark.time} restores {found} instead of {wanted}: {said}",
                   found == wanted or not is_exact)
            return
        self.counts["refusals"] += 1
        is_ambiguous = "ambiguous" in said and self.set_back_in
        expect("a refusal has a cause: " + said, is_ambiguous or self.has_damage)
        offered = [self.restore(position)[0] for position in POSITION.findall(said)]
        expect("its positions can be restored: " + said,
               None not in offered and (offered or not is_exact))
        expect("one of them has the data: " + said, self.has_damage or wanted in offered)

    def repair(self):
        self.server.terminate()
        status, said, errors = check("--fix", "--yes", self.data)
        expect("the directory is repaired: " + said + errors,
               status == 0 and check(self.data)[0] == 0 and check("--history", self.data)[0] == 0)
        expect("the data stays", self.journal(self.server.start()) == self.states[-1])


def run_seed(seed, options):
    with tempfile.TemporaryDirectory(prefix="holdfast-history-") as folder:
        run = Run(seed, options.server, os.path.realpath(folder))
        try:
            run.run()
            return Result(seed, None, "", run.counts)
        except PROBLEMS:
            report = "PROBLEM in seed %d with %s after %s:\n%s\n%s" % (
                seed, run.server.flags, ", ".join(run.steps), traceback.format_exc(),
                run.server.output(1500))
            return Result(seed, "problem", report, run.counts)
        finally:
            run.server.kill()


if __name__ == "__main__":
    sys.exit(int(report_campaign(run_seed, parse_campaign(__doc__, "4"))))
