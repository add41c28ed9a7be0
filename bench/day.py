#!/usr/bin/env python3
"""Takes a disk cache through an operator's day, and measures each step.

  bench/day.py                         uses `max-disk 1gb`
  bench/day.py --size 1024 10240       also shows how each step grows with the size
  bench/day.py --baseline OLD          compares with other builds of Holdfast
  bench/day.py --slow-disk 16000       runs on the model of a cloud disk
  bench/day.py --size 100              only checks that the script works

The server has `max-disk-policy drop-coldest`, a tenth of the size as `maxmemory`, and otherwise its
defaults. It is filled with random values of 400 to 1,200 bytes, which have a TTL. Then it serves,
is killed, has a deletion undone, and is saved, searched, backed up, checked, restarted and flushed.
docs/development/benchmarks.md describes the steps.

The load comes from bench/cache_load.cc (`tools/build bench cache_load` builds it), and verifies
every value that it reads. Each build needs its aof-check, either in the server's folder or where
the build puts it. After a failed step the day goes on if it can, but the script's status is 1.

The builds take each step one after another, and those that wait are suspended. Each needs disk
space of about 1.3 times the size, and the backup needs the size once more.
"""

import argparse
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from beyond.disk_speed import add_slow_disk_arguments, describe, speeds_of
from beyond.report import MB, progress
from beyond.server import BASELINE, HOLDFAST, Counters, Server, check_page_cache_limit
from cache import LONG_TTL_SECONDS, Result
from compare import in_turn, machine, ratio, table, version
from harness.cases import PROBLEMS
from harness.checks import expect
from harness.resp import Client
from harness.server_process import add_server_argument, built, first_program, server_under_test
from harness.slow_disk import SlowDisk

# These amounts are those of a day with 10 GB. They shrink in proportion to the size.
FULL_SIZE_MB = 10240
FILLED_KEYS = 10_500_000
REQUESTED_KEYS = 100_000_000
SERVE_SECONDS, OVERWRITE_SECONDS, SERVE_AFTER_KILL_SECONDS = 135, 15, 20

SMALLEST_SIZE_MB = 100
CLIENTS = 64
SMALLEST_BYTES, LARGEST_BYTES = 400, 1200
LONGEST_STEP_SECONDS = 86400
DELETED_KEYS, DELETED_PATTERN = [f"page:{number}" for number in range(100, 300)], "page:[12]??"
FOUND_KEYS, FOUND_PATTERN = [f"page:{number}" for number in range(50, 60)], "page:5?"


class Step(NamedTuple):
    seconds: float
    used: Counters
    grows: bool  # The step's job is proportional to the size of the store.
    remark: str = ""


Steps = dict[str, Step]


def aof_check_of(server: str) -> str | None:
    folder = Path(server).parent
    return first_program([str(folder / "aof-check"), str(folder.parent / "tools" / "aof-check")])


class Day(Server):
    """One build's store, and the steps that it has taken."""

    def __init__(self, name: str, arguments: argparse.Namespace,
                 stack: contextlib.ExitStack) -> None:
        self.scratch = Path(stack.enter_context(
            tempfile.TemporaryDirectory(prefix="holdfast-day-", dir=arguments.dir)))
        self.steps: Steps = {}
        self.failed = False
        flags = ["--maxmemory", arguments.memory * MB, "--max-disk", arguments.size * MB,
                 "--max-disk-policy", "drop-coldest"]
        super().__init__(name, arguments, flags, stack, disk=self.new_disk(arguments))
        self.process.ready_timeout_s = LONGEST_STEP_SECONDS
        self.limit_page_cache()

    def new_disk(self, arguments: argparse.Namespace) -> SlowDisk | None:
        if not arguments.speeds:
            return None
        return SlowDisk(self.scratch, arguments.speeds[0],
                        (arguments.page_cache or arguments.memory) * MB)

    def take(self, part: Callable[["Day"], None]) -> None:
        if self.failed and not self.process.alive():
            return
        try:
            if part is Day.undo_deletion:
                # The snapshots of an eviction would remove the history that the restore needs.
                work = self.finish_background_work()
                self.record("Background work", Step(work.busy_seconds, work.used, grows=True))
            with self.turn():
                part(self)
        except PROBLEMS as problem:
            self.failed = True
            print(f"\n{part.__name__} failed on {self.name} with {self.arguments.size:,} MB: "
                  f"{problem}\nThe server's last output was:\n{self.process.output(1500)}")
            if self.process.alive():
                os.kill(self.pid, signal.SIGSTOP)

    def connect(self) -> Client:
        return self.process.connect(timeout_s=LONGEST_STEP_SECONDS)

    def ask(self, *command: object) -> object:
        with self.connect() as client:
            return client.must(*command)

    def field(self, name: str) -> str:
        with self.connect() as client:
            text = client.must("INFO", "tiering").decode()
        return str(text.split(f"\n{name}:")[1].split()[0])

    def empty_page_cache(self) -> None:
        if self.disk:
            self.disk.reset()
            return
        for folder, _, names in os.walk(self.process.folder):
            for name in names:
                # The server may have removed the file meanwhile.
                with contextlib.suppress(FileNotFoundError), open(Path(folder, name), "rb") as file:
                    os.fdatasync(file.fileno())
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def record(self, title: str, step: Step) -> None:
        self.steps[title] = step
        progress(f"{self.arguments.size:,} MB, {self.name}, {title}: {step.seconds:.2f} s, "
                 f"{step.used.cpu_seconds:.2f} s of CPU time, {step.used.read_bytes / MB:,.0f} MB "
                 f"read. {step.remark}")

    @contextlib.contextmanager
    def step(self, title: str, grows: bool, cold: bool = True) -> Iterator[list[str]]:
        """Measures the server during the block, which may add remarks to the list."""
        if cold:
            self.empty_page_cache()
        before = self.counters() if self.process.alive() else Counters()
        remarks: list[str] = []
        began = time.monotonic()
        yield remarks
        self.record(title, Step(time.monotonic() - began, self.counters().since(before), grows,
                                " ".join(remarks)))

    def load(self, title: str, mode: str, full_keys: int, full_seconds: float = 0) -> None:
        """Without a duration, the load makes one request for each key."""
        self.loads += 1
        share = self.arguments.size / FULL_SIZE_MB
        keys = round(full_keys * share)
        words = [self.arguments.load_program, self.process.port, "resp", CLIENTS, keys, "random",
                 "uniform", SMALLEST_BYTES, LARGEST_BYTES, LONG_TTL_SECONDS,
                 0 if full_seconds else keys, full_seconds * share or LONGEST_STEP_SECONDS,
                 self.loads, 0, mode]
        with self.step(title, grows=True) as remarks:
            done = subprocess.run(list(map(str, words)), capture_output=True, text=True)
            expect(f"the load failed: {done.stderr.strip()}", done.returncode == 0)
            result = Result(**json.loads(done.stdout))
            expect("the server closed a connection", not result.disconnected)
            remarks.append(f"{result.rate:,.0f} requests a second, longest wait "
                           f"{result.longest_seconds:.2f} s, {result.refused:,} refused, peak RSS "
                           f"{self.process.peak_rss_bytes() / MB:,.0f} MB, peak disk "
                           f"{self.peak_disk.total / MB:,.0f} MB")

    def run_aof_check(self, title: str, grows: bool, *options: object) -> None:
        self.empty_page_cache()
        disk = self.new_disk(self.arguments)  # The server's reads must not count for this step.
        words = [*(disk.wrapper if disk else self.process.wrapper),
                 aof_check_of(self.process.binary), *options, self.process.folder]
        began = time.monotonic()
        with subprocess.Popen(list(map(str, words)), stdin=subprocess.DEVNULL, text=True,
                              errors="replace", stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT) as program:
            assert program.stdout
            output = program.stdout.read()
            _, status, usage = os.wait4(program.pid, 0)
            program.returncode = os.waitstatus_to_exitcode(status)
        expect(f"aof-check failed:\n{output[-1500:]}", program.returncode == 0)
        used = Counters(usage.ru_utime + usage.ru_stime,
                        disk.counts().bytes if disk else usage.ru_inblock * 512,
                        read_requests=disk.counts().requests if disk else 0)
        self.record(title, Step(time.monotonic() - began, used, grows,
                                f"peak RSS {usage.ru_maxrss // 1024:,} MB"))

    def ask_between_snapshots(self, title: str, grows: bool, *command: object) -> None:
        """Repeats the step until it does not meet a snapshot that the server has begun itself."""
        with self.connect() as client:
            while True:
                while b"rdb_bgsave_in_progress:1" in client.must("INFO", "persistence"):
                    time.sleep(0.1)
                self.empty_page_cache()
                before, began = self.counters(), time.monotonic()
                reply = str(client.command(*command))
                if "already in progress" not in reply:
                    break
                time.sleep(0.1)
        expect(f"{command[0]} was answered {reply}", reply == "OK")
        self.record(title, Step(time.monotonic() - began, self.counters().since(before), grows))

    def fill(self) -> None:
        self.load("Fill", "fill", FILLED_KEYS)

    def serve(self) -> None:
        self.load("Serve", "cache-aside", REQUESTED_KEYS, SERVE_SECONDS)

    def overwrite_and_kill(self) -> None:
        self.load("Overwrite", "overwrite", FILLED_KEYS, OVERWRITE_SECONDS)
        with self.step("INFO after the overwrites", grows=False, cold=False):
            self.ask("INFO")
        with self.step("DBSIZE after that", grows=True, cold=False) as remarks:
            remarks.append(f"{self.ask('DBSIZE'):,} keys")
        self.process.kill()
        with self.step("Start after a kill", grows=False):
            self.process.start()
        self.load("Serve after the kill", "cache-aside", REQUESTED_KEYS, SERVE_AFTER_KILL_SECONDS)

    def undo_deletion(self) -> None:
        before = f"{time.time():.3f}"
        time.sleep(0.01)  # The restore includes the writes of that millisecond.
        deleted = {key for key in DELETED_KEYS if self.ask("DEL", key)}
        time.sleep(1.1)  # The log is synced once a second.
        self.run_aof_check("List the history", False, "--history")
        export = self.scratch / "keys.resp"
        self.run_aof_check("Restore 200 keys", False, "--at", before, "--match", DELETED_PATTERN,
                           "--export", export)
        # The export may also have keys that were evicted just before the deletion.
        exported = export.read_bytes()
        missing = [key for key in deleted if f"\r\n{key}\r\n".encode() not in exported]
        expect(f"{len(deleted)} keys were deleted, and the export lacks {len(missing)} of them",
               deleted and not missing)

    def save(self) -> None:
        self.ask_between_snapshots("SAVE", True, "SAVE")
        self.ask("SET", "changed", 1)
        self.ask_between_snapshots("SAVE of one key", False, "SAVE")

    def search(self) -> None:
        with self.step("RANDOMKEY", grows=False):
            self.ask("RANDOMKEY")
        with self.step("KEYS with ten matches", grows=True):
            found = self.ask("KEYS", FOUND_PATTERN)
        expect("KEYS has missed a key", isinstance(found, list)
               and all(key.encode() in found for key in FOUND_KEYS if self.ask("EXISTS", key)))

    def back_up(self) -> None:
        self.ask_between_snapshots("Backup", True, "BACKUP", "TO", self.scratch / "backup")
        shutil.rmtree(self.scratch / "backup")

    def check_and_restart(self) -> None:
        with self.step("Stop", grows=False):
            os.kill(self.pid, signal.SIGTERM)
            os.waitid(os.P_PID, self.pid, os.WEXITED | os.WNOWAIT)  # Its counters remain readable.
        expect("the server stopped with an error", self.process.process.wait() == 0)
        self.run_aof_check("aof-check", True)
        with self.step("Start after the stop", grows=False):
            self.process.start()
        with self.step("Warm-up", grows=True, cold=False) as remarks:
            while self.field("tier_warmup_state") == "running":
                time.sleep(0.1)
            remarks.append(f"{int(self.field('tier_warmup_loaded')):,} keys")

    def flush(self) -> None:
        with self.step("FLUSHALL", grows=False):
            self.ask("FLUSHALL")


PARTS = [Day.fill, Day.serve, Day.overwrite_and_kill, Day.undo_deletion, Day.save, Day.search,
         Day.back_up, Day.check_and_restart, Day.flush]


def run_days(arguments: argparse.Namespace, size_mb: int) -> list[Day]:
    sized = argparse.Namespace(**vars(arguments), size=size_mb, memory=size_mb // 10,
                               scale=size_mb / SMALLEST_SIZE_MB)
    with contextlib.ExitStack() as stack:
        days = [Day(name, sized, stack) for name in arguments.binaries]
        for number, part in enumerate(PARTS):
            for day in in_turn(days, number):
                day.take(part)
    return days


def print_steps(size_mb: int, days: list[Day]) -> None:
    rows = []
    for title in dict.fromkeys(title for day in days for title in day.steps):
        ours = days[0].steps.get(title)
        for day in (day for day in days if title in day.steps):
            step = day.steps[title]
            rows.append([title, day.name, f"{step.seconds:.2f}",
                         ratio(ours.seconds, step.seconds) if ours and step is not ours else "-",
                         f"{step.used.cpu_seconds:.2f}", f"{step.used.read_bytes / MB:,.1f}",
                         f"{step.used.read_requests:,}" if day.disk else "-", step.remark])
    table(f"The day with {size_mb:,} MB",
          ["Step", "Server", "Seconds", "Holdfast's seconds by these", "CPU seconds", "MB read",
           "Reads", "Remark"], rows)


def print_growth(small_mb: int, large_mb: int, small: list[Day], large: list[Day]) -> None:
    rows = []
    for before, after in zip(small, large):
        for title in (title for title in before.steps if title in after.steps):
            first, second = before.steps[title], after.steps[title]
            rows.append([title, before.name, f"{large_mb / small_mb if first.grows else 1:.3g}",
                         ratio(second.seconds, first.seconds),
                         ratio(second.used.cpu_seconds, first.used.cpu_seconds),
                         ratio(second.used.read_bytes, first.used.read_bytes)])
    table(f"The factors of growth from {small_mb:,} MB to {large_mb:,} MB",
          ["Step", "Server", "The job", "Seconds", "CPU time", "Bytes read"], rows)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--baseline", nargs="+", default=[], metavar="PATH",
                        help="other builds of Holdfast to compare with")
    parser.add_argument("--size", dest="sizes", type=int, nargs="+", default=[1024], metavar="MB",
                        help="the values of max-disk (default: 1024)")
    parser.add_argument("--page-cache", type=int, default=0, metavar="MB",
                        help="limits each server's page cache (default: no limit, or as much as "
                        "maxmemory on the slow disk)")
    add_slow_disk_arguments(parser, several=False)
    parser.add_argument("--dir", help="where the servers store data (default: the temporary "
                        "directory)")
    parser.add_argument("--load-program", metavar="PATH", default=built("bench", "cache_load"),
                        help="the load generator (default: the built cache_load)")
    arguments = parser.parse_args()
    arguments.speeds = speeds_of(parser, arguments)
    if min(arguments.sizes) < SMALLEST_SIZE_MB or arguments.page_cache < 0:
        parser.error(f"--size must be at least {SMALLEST_SIZE_MB}, and --page-cache must not be "
                     "negative")
    if not arguments.speeds:
        check_page_cache_limit(parser, arguments)
    if not arguments.load_program or not os.access(arguments.load_program, os.X_OK):
        parser.error("cache_load was not found: run `tools/build bench cache_load`")
    arguments.load_program = os.path.abspath(arguments.load_program)
    arguments.dir = arguments.dir and os.path.abspath(arguments.dir)
    arguments.binaries = {HOLDFAST: server_under_test(arguments)}
    for number, path in enumerate(arguments.baseline, 1):
        name = f"{BASELINE} {number}" if len(arguments.baseline) > 1 else BASELINE
        arguments.binaries[name] = os.path.abspath(path)
    for path in arguments.binaries.values():
        if not os.access(path, os.X_OK) or not aof_check_of(path):
            parser.error(f"{path} or its aof-check was not found")
    return arguments


def main() -> int:
    arguments = parse_arguments()
    # A suspended server cannot handle a signal itself, so this script must live to end it.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit("The benchmark was interrupted."))
    print(f"The machine has {machine()}.")
    for speed in arguments.speeds:
        print(f"The disk is a model with {describe(speed)}.")
    print()
    for name, binary in arguments.binaries.items():
        print(f"- {name}: {version(binary)}", flush=True)
    sizes, days = sorted(set(arguments.sizes)), {}
    for size in sizes:
        days[size] = run_days(arguments, size)
        print_steps(size, days[size])
    for small, large in zip(sizes, sizes[1:]):
        print_growth(small, large, days[small], days[large])
    return int(any(day.failed for same_size in days.values() for day in same_size))


if __name__ == "__main__":
    sys.exit(main())
