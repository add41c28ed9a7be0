#!/usr/bin/env python3
"""Fills and drains a small disk again and again, in a container that is sized by the manual.

The disk is three times as large as maxmemory, and the memory cgroup has the limit that the formula
for the resident size gives. The server has its default settings otherwise. Each cycle writes keys
and jobs until the server refuses them, reads all of them back, removes them, and waits until writes
return. Many keys expire, and the sizes of the values drift.

No acknowledged write may be lost, and the resident size must keep to the formula. A long run also
requires that the resident size, the disk use and the CPU time of the idle server stay flat. A kill
would hide a leak, so the server is killed only in the first 40% of the run and at its end, and the
figures of the time between are compared.

The last of those cycles are compared with the first ones that drained the disk in the same ways. A
measurement is flat if its late median is at most 1.1 times its early one, plus a margin. The margin
is 4 MB for the peak of the resident size, a tenth of the disk for the disk use after a drain, and
1% of a core for the idle CPU time. A trend needs nine cycles, and a run of ten minutes or more
fails if it has fewer.

The test needs root. The disk is an ext4 image. Without loop devices it is a tmpfs, and there is no
cgroup, because the files would count as the server's memory. The formula is checked even then.

  endurance_test.py                                       a few seconds, as in CI
  endurance_test.py --seconds 1800 --maxmemory-mb 32      half an hour
"""

import glob
import itertools
import os
import random
import signal
import sys
import time

from endurance import trend
from endurance.container import Container
from endurance.workload import WAYS, Workload
from harness import skips
from harness.campaign import leave
from harness.cases import PROBLEMS, option, run_campaign
from harness.checks import PATIENCE_S, expect
from harness.resp import ConnectionLost
from harness.server_process import ServerProcess
from harness.small_volume import MEGABYTE, Skipped
from swarm.connections import Parser, encode
from swarm.invariants import resident_bound
from swarm.service import await_rest

DISK_FACTOR = 3
KILLS_END_AT = 0.4
LONG_RUN_S = 600  # A run of this length fails if it has too few cycles to show a trend.


class PacedServer:
    """The server and one connection. Requests are delayed to keep to a share of one core."""

    def __init__(self, options, container):
        # The history would look like a leak of disk space.
        flags = ["--maxmemory", "%dmb" % options.maxmemory_mb, "--history-keep", 0]
        self.process = ServerProcess(
            options.server, flags, container.volume.path, start=False, tls=False,
            wrapper=container.cgroup.wrapper() if container.cgroup else (),
            ready_timeout_s=PATIENCE_S)
        self.process.log_path = os.path.join(container.volume.folder, "server.log")
        self.cores = options.cores
        self.socket = self.paced_at = None
        self.kills = self.peak = 0

    def start(self):
        self.socket = self.process.start().connect(timeout_s=PATIENCE_S).socket
        self.paced_at = time.monotonic(), self._cpu_seconds()

    def _cpu_seconds(self):
        return time.process_time() + self.process.cpu_seconds()

    def _pace(self):
        at, used = self.paced_at
        if time.monotonic() - at > 0.1:
            now_used = self._cpu_seconds()
            time.sleep(max(0, at + (now_used - used) / self.cores - time.monotonic()))
            self.paced_at = time.monotonic(), now_used

    def _receive(self, parser, count):
        while len(parser.replies) < count:
            if not (chunk := self.socket.recv(1 << 16)):
                raise ConnectionLost("the server closed the connection")
            parser.feed(chunk)
        return parser.replies

    def ask(self, commands):
        self._pace()
        self.socket.sendall(encode(commands))
        return self._receive(Parser(), len(commands))

    def kill_during(self, commands, answered):
        """Kills the server after that many replies, starts it again, and returns all replies."""
        parser = Parser()
        self.socket.sendall(encode(commands))
        self._receive(parser, answered)
        self.peak = max(self.peak, self.process.peak_rss_bytes())
        self.process.kill()
        self.kills += 1
        try:
            self._receive(parser, len(commands))
        except (ConnectionLost, ConnectionResetError):
            pass
        self.socket.close()
        self.start()
        return parser.replies

    def take_peak(self):
        """Returns the peak of the resident size since the last call."""
        peak, self.peak = max(self.peak, self.process.peak_rss_bytes()), 0
        with open("/proc/%d/clear_refs" % self.process.pid, "w") as file:
            file.write("5")
        return peak

    def _thread_seconds(self):
        """Unlike the process's total, these figures are finer than a clock tick."""
        seconds = {}
        for path in glob.glob("/proc/%d/task/*/schedstat" % self.process.pid):
            try:
                with open(path) as file:
                    seconds[path] = int(file.read().split()[0]) / 1e9
            except OSError:  # The thread has ended.
                pass
        return seconds or {"process": self.process.cpu_seconds()}

    def idle_percent(self, seconds):
        """Leaves the server alone for twice that time, and measures the second half."""
        time.sleep(seconds)
        before = self._thread_seconds()
        time.sleep(seconds)
        return 100 * sum(used - before.get(thread, 0)
                         for thread, used in self._thread_seconds().items()) / seconds


def run_cycles(options, container, server):
    """Returns the samples of the cycles that have followed the last kill."""
    rng, limit = random.Random(options.seed), options.maxmemory_mb * MEGABYTE
    workload, samples, started = Workload(server, rng, limit), [], time.monotonic()
    for cycle in itertools.count():
        elapsed = time.monotonic() - started
        if cycle and elapsed >= options.seconds:
            break
        way = WAYS[cycle % len(WAYS)]
        kills = cycle == 0 or (elapsed < KILLS_END_AT * options.seconds and rng.random() < 0.6)
        written = workload.fill(way, rng.uniform(0, DISK_FACTOR * limit) if kills else None)
        full = container.volume.used_bytes()
        workload.ledger.verify()
        workload.drain(way)
        workload.await_service()
        await_rest(server.ask, PATIENCE_S)
        idle = server.idle_percent(min(options.seconds / 60, 2.5))
        sample = trend.Sample(server.take_peak() / MEGABYTE,
                              container.volume.used_bytes() / MEGABYTE, idle)
        samples = [] if kills else [*samples, sample]
        print("%5.0f s  %-6s %s wrote %4.0f MB, disk %4.0f MB; peak resident size %.0f MB, then "
              "disk %.0f MB and idle CPU %.1f%%" % (
                  time.monotonic() - started, way, "kill" if kills else "    ",
                  written / MEGABYTE, full / MEGABYTE, *sample), flush=True)
        if options.bound:
            expect("the resident size has passed the %d MB of the formula"
                   % (options.bound // MEGABYTE), sample.resident * MEGABYTE <= options.bound)
    server.kill_during([(b"PING",)], 1)
    workload.ledger.verify()
    workload.await_service()
    print("%d cycles and %d kills; %.0f MB were written, and %d values were read back"
          % (cycle, server.kills, workload.written / MEGABYTE, workload.ledger.verified))
    return samples


def judge(options, samples):
    if len(samples) < trend.LEAST_SAMPLES:
        text = "%d cycles without a kill are too few to show a trend" % len(samples)
        print(text)
        return [text] if options.seconds >= LONG_RUN_S else []
    verdicts = trend.judge(samples, len(WAYS), DISK_FACTOR * options.maxmemory_mb)
    print("\n".join(line for line, _ in verdicts))
    return [line for line, flat in verdicts if not flat]


def uses_its_own_allocator(binary):
    """A build with a sanitizer does not, and needs far more memory than the formula gives."""
    with ServerProcess(binary, ["--save", "", "--appendonly", "no"], tls=False) as server:
        with server.connect() as client:
            return b"mem_allocator:jemalloc" in client.must("INFO", "memory")


def campaign(options):
    signal.signal(signal.SIGTERM, leave)
    options.bound = (int(resident_bound(options.maxmemory_mb * MEGABYTE))
                     if uses_its_own_allocator(options.server) else None)
    try:
        container = Container(DISK_FACTOR * options.maxmemory_mb, options.bound)
    except Skipped as reason:
        skips.skip("tmpfs", str(reason))
        return []
    server = PacedServer(options, container)
    try:
        print("maxmemory %d MB, %s" % (options.maxmemory_mb, container), flush=True)
        server.start()
        return judge(options, run_cycles(options, container, server))
    except PROBLEMS as problem:
        print(server.process.output())
        killed = container.cgroup and container.cgroup.kills()
        return ["%s%s" % ("the kernel killed the server for lack of memory: " if killed else "",
                          problem)]
    finally:
        if server.process.process:
            server.process.kill()
        container.close()


def main():
    return run_campaign(__doc__, campaign, seed=True, options=[
        option("--seconds", type=float, default=5, help="start no cycle after this time"),
        option("--maxmemory-mb", type=int, default=16),
        option("--cores", type=float, default=0.5,
               help="the CPU time that the script and the server may take together, per second")])


if __name__ == "__main__":
    sys.exit(main())
