#!/usr/bin/env python3
"""Builds a job backlog of ten times maxmemory with a real queue library, kills the server, and
drains the backlog. Checks that every job ran once, and measures the latency of another client.

  bench/queue_backlog.py                      uses huey, which keeps its jobs in a list
  bench/queue_backlog.py --library dramatiq   uses Dramatiq, which keeps them in a hash
  bench/queue_backlog.py --backlog 1          only checks that the script works

The library is installed as for tests/libraries/run. No worker runs while the backlog is built. The
server uses `appendfsync everysec` and gets SIGKILL after it has acknowledged the last job.

The other client sends 1,000 commands a second, nine GETs to each SET, to 1,000 small keys. Its
usual latency comes from a second server that does the same work without a memory limit. The two
servers take turns of a quarter of a second, so that both see the same noise of the machine. The one
that waits is suspended together with its library, so its background work falls into its own turns.
To save time, the second server gets only a quarter of the jobs and a quarter as many turns, unless
--full-baseline is given. With fewer jobs it takes fewer snapshots, so the comparison is stricter.

The exit status is 1 if a job was lost, damaged or repeated. Latencies do not affect it.
"""

import argparse
import bisect
import collections
import contextlib
import math
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence

from compare import machine, ratio, table
from harness.catalogue import CASES
from harness.checks import LONG_PATIENCE_S
from harness.installing import Command, NotInstalled, install
from harness.resp import encode
from harness.server_process import (REPOSITORY, ServerProcess, add_server_argument, logged,
                                    server_under_test)

TESTS = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "tests")
JOBS_PROGRAM = os.path.join(TESTS, "libraries", "python", "queue_backlog_jobs.py")
OTHER_KEYS = 1000
OTHER_VALUE = b"v" * 32
OTHER_INTERVAL_S = 0.001
COMMANDS_PER_TURN = 250
IDLE_TURNS = 4
BASELINE_DIVISOR = 4
IDLE, BUILD, DRAIN = "idle", "building the backlog", "draining the backlog"


def other_command(number: int) -> tuple[bytes, bytes]:
    """Returns a request of the other client and the reply that it expects."""
    key = "other:%d" % (number % OTHER_KEYS)
    if number % 10 == 0:
        return encode("SET", key, OTHER_VALUE), b"+OK\r\n"
    return encode("GET", key), b"$%d\r\n%s\r\n" % (len(OTHER_VALUE), OTHER_VALUE)


class Side:
    """One server, with the library's current process and the other client's measurements."""

    def __init__(self, name: str, server: ServerProcess, jobs: int) -> None:
        self.name = name
        self.server = server
        self.jobs = jobs
        self.library: subprocess.Popen[bytes] | None = None
        self.done_path = os.path.join(server.folder, "jobs-done.txt")
        self.latencies: dict[str, list[float]] = collections.defaultdict(list)
        self.seconds: dict[str, float] = collections.defaultdict(float)
        self.client = server.connect()
        for number in range(OTHER_KEYS):
            self.client.must("SET", "other:%d" % number, OTHER_VALUE)

    def info(self, field: str) -> int:
        lines = self.client.must("INFO", "everything").decode().splitlines()
        return int(dict(line.split(":", 1) for line in lines if ":" in line)[field])

    def crash_and_restart(self) -> float:
        """Returns the number of seconds until the server answered again."""
        self.client.close()
        self.server.kill()
        started = time.monotonic()
        self.server.start()
        self.client = self.server.connect()
        return time.monotonic() - started

    def start_library(self, command: Command, *arguments: object) -> None:
        """Starts the producer or the workers, which then wait for their first turn."""
        url = {"REDIS_URL": "redis://127.0.0.1:%d/0" % self.server.port}
        self.library = subprocess.Popen(command.arguments + [str(word) for word in arguments],
                                        env=os.environ | command.environment | url,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.library.stdin and self.library.stdout
        if not self.library.stdout.readline():
            sys.exit("The library did not start.")
        self.library.send_signal(signal.SIGSTOP)
        self.library.stdin.close()

    def library_is_running(self) -> bool:
        if self.library and self.library.poll():
            sys.exit("The library failed on the server %s." % self.name)
        return self.library is not None and self.library.returncode is None

    def end_library(self) -> None:
        if self.library:
            self.library.kill()
            self.library.wait()

    def send_signal(self, number: int) -> None:
        if self.library:
            self.library.send_signal(number)
        self.server.process.send_signal(number)

    def take_turn(self, phase: str) -> None:
        """Runs the other client at its fixed rate. A command that a slow reply has delayed counts
        from the time at which it was due, so a stall is charged in full. A late wake-up of this
        process is not charged."""
        self.send_signal(signal.SIGCONT)
        self.client.must("PING")  # The time that the server takes to resume is not measured.
        started = awake = time.monotonic()
        due = [started + step * OTHER_INTERVAL_S for step in range(COMMANDS_PER_TURN)]
        while due and (phase == IDLE or self.library_is_running()):
            if (early := due[0] - time.monotonic()) > 0:
                time.sleep(early)
                awake = time.monotonic()
            count = max(1, bisect.bisect(due, time.monotonic()))
            self.ask(phase, [max(start, awake) for start in due[:count]])
            del due[:count]
        self.seconds[phase] += time.monotonic() - started
        self.send_signal(signal.SIGSTOP)

    def ask(self, phase: str, starts: Sequence[float]) -> None:
        """Sends one command for each start time in a pipeline, and records the latencies."""
        latencies = self.latencies[phase]
        numbers = range(len(latencies), len(latencies) + len(starts))
        requests, replies = zip(*map(other_command, numbers))
        self.client.send(b"".join(requests))
        for start, expected in zip(starts, replies):
            if (reply := self.client.read_reply()) != expected:
                sys.exit("The server %s gave the other client the reply %r." % (self.name, reply))
            latencies.append(time.monotonic() - start)

    def percentile_ms(self, phase: str, percent: float) -> float:
        ordered = sorted(self.latencies[phase])
        return ordered[int((len(ordered) - 1) * percent / 100)] * 1e3


@contextlib.contextmanager
def suspended(sides: Sequence[Side]) -> Iterator[None]:
    try:
        for side in sides:
            side.send_signal(signal.SIGSTOP)
        yield
    finally:
        for side in sides:
            side.send_signal(signal.SIGCONT)


def measure_idle(sides: Sequence[Side]) -> None:
    with suspended(sides):
        for _ in range(IDLE_TURNS):
            for side in sides:
                side.take_turn(IDLE)


def measure_library(sides: Sequence[Side], phase: str, timeout_s: float) -> None:
    """Shares the time between the servers in proportion to their jobs, until both are done."""
    with suspended(sides):
        while busy := [side for side in sides if side.library_is_running()]:
            side = min(busy, key=lambda side: side.seconds[phase] / side.jobs)
            side.take_turn(phase)
            if side.seconds[phase] > timeout_s:
                sys.exit("The server %s is still %s after %g s." % (side.name, phase, timeout_s))


def check_jobs(side: Side) -> bool:
    """Prints how many jobs ran, and returns whether each of them ran exactly once."""
    with open(side.done_path) as done:
        numbers = [int(line) for line in done]
    missing = len(set(range(side.jobs)) - set(numbers))
    repeated = len(numbers) - len(set(numbers))
    print("Server %s: %d jobs ran, %d were lost or damaged, and %d were repeated."
          % (side.name, len(numbers), missing, repeated))
    return not missing and not repeated


def print_latencies(limited: Side, usual: Side) -> None:
    rows = []
    for phase in (IDLE, BUILD, DRAIN):
        for side in (usual, limited):
            p99_ratio = ratio(side.percentile_ms(phase, 99), usual.percentile_ms(phase, 99))
            rows.append([phase, side.name,
                         "" if phase == IDLE else "%.0f" % (side.jobs / side.seconds[phase]),
                         len(side.latencies[phase]),
                         *("%.2f" % side.percentile_ms(phase, rank) for rank in (50, 99, 100)),
                         "**%s**" % p99_ratio if side is limited else ""])
    table("Latency of the other client", ["phase", "server", "jobs/s", "commands", "p50 ms",
                                          "p99 ms", "longest ms", "p99 / usual"], rows)
    print()


def print_memory(side: Side, phase: str) -> None:
    print("Server %s, after %s: %.0f MB used, peak RSS %.0f MB, %d page faults."
          % (side.name, phase, side.info("used_memory") / 2**20,
             side.server.peak_rss_bytes() / 2**20, side.info("cold_page_faults")), flush=True)


def run(limited: Side, usual: Side, command: Command, arguments: argparse.Namespace) -> bool:
    """Returns whether every job ran exactly once on both servers."""
    sides = (usual, limited)
    measure_idle(sides)
    for side in sides:
        side.start_library(command, arguments.library, "produce", arguments.job_bytes, side.jobs)
    measure_library(sides, BUILD, arguments.timeout)
    for side in sides:
        print_memory(side, BUILD)
        print("Server %s restarted in %.1f s." % (side.name, side.crash_and_restart()))
        side.start_library(command, arguments.library, "work", arguments.job_bytes, side.done_path)
    measure_library(sides, DRAIN, arguments.timeout)
    for side in sides:
        print_memory(side, DRAIN)
    print_latencies(limited, usual)
    return all([check_jobs(side) for side in sides])


@contextlib.contextmanager
def started(name: str, binary: str, maxmemory_mb: int, jobs: int) -> Iterator[Side]:
    flags = logged("everysec", ["--maxmemory", "%dmb" % maxmemory_mb])
    with ServerProcess(binary, flags, tls=False) as server:
        side = Side(name, server, jobs)
        try:
            yield side
        finally:
            side.end_library()


def positive(text: str) -> int:
    if int(text) <= 0:
        raise argparse.ArgumentTypeError("must be greater than 0")
    return int(text)


def read_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--library", choices=("huey", "dramatiq"), default="huey")
    parser.add_argument("--maxmemory-mb", type=positive, default=16, metavar="N",
                        help="the memory limit (default: %(default)s)")
    parser.add_argument("--backlog", type=positive, default=10, metavar="N",
                        help="the job bodies take N times the memory limit (default: %(default)s)")
    parser.add_argument("--job-bytes", type=positive, default=10240, metavar="N",
                        help="the size of a job's body (default: %(default)s)")
    parser.add_argument("--full-baseline", action="store_true",
                        help="give the server without a limit as many jobs as the other")
    parser.add_argument("--timeout", type=positive, default=300, metavar="SECONDS",
                        help="the time that a server gets for each phase (default: %(default)s)")
    parser.add_argument("--cache", default=os.path.join(REPOSITORY, "build", "libraries"),
                        help="where the library is installed (default: %(default)s)")
    return parser.parse_args()


def main() -> int:
    arguments = read_arguments()
    binary = server_under_test(arguments)
    case = next(case for case in CASES if case.name == arguments.library)
    try:
        command = install(arguments.cache, LONG_PATIENCE_S, case.language, case.packages,
                          JOBS_PROGRAM)
    except NotInstalled as reason:
        sys.exit("%s cannot be installed: %s" % (case.name, reason))
    # SIGTERM must run the cleanup too, or it would leave suspended processes behind.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    limit_mb = arguments.maxmemory_mb
    jobs = math.ceil(arguments.backlog * (limit_mb << 20) / arguments.job_bytes)
    usual_jobs = jobs if arguments.full_baseline else math.ceil(jobs / BASELINE_DIVISOR)
    print("%s enqueues %d jobs of %d bytes, on %s."
          % (case.name, jobs, arguments.job_bytes, machine()), flush=True)
    with (started("with %d MB" % limit_mb, binary, limit_mb, jobs) as limited,
          started("without a limit", binary, 0, usual_jobs) as usual):
        return 0 if run(limited, usual, command, arguments) else 1


if __name__ == "__main__":
    sys.exit(main())
