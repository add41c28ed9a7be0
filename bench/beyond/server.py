"""One server of the benchmark: its turns, the loads that it gets, and what they cost it."""

import argparse
import contextlib
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from typing import Iterator, NamedTuple

from harness.page_cache import CannotLimit, PageCache
from harness.server_process import ServerProcess, is_redis, logged
from harness.slow_disk import SlowDisk

from .disk_use import DiskUse, disk_use
from .workloads import BATCH, CLIENTS, DataSet, Workload

HOLDFAST, WITH_LZ4, BASELINE, KVROCKS = "Holdfast", "Holdfast, LZ4", "Baseline", "Kvrocks"
LONGEST_SAVE_SECONDS = 3600
LONGEST_BACKGROUND_SECONDS = 300
WATCH_SECONDS = 0.1
TICK_SECONDS = 0.05
# A server is busy during a tick in which it uses more of one core, or moves more bytes, than this.
BUSY_CPU_SHARE = 0.1
BUSY_BYTES = 1 << 20  # One step of the scrub reads less.
# A server has finished when it has not been busy for so long. Holdfast starts some of its work
# only after an idle second, whereas Kvrocks starts a compaction as soon as one is due.
QUIET_SECONDS = 1.25
QUIET_SECONDS_OF_KVROCKS = 0.25


class Counters(NamedTuple):
    cpu_seconds: float = 0
    read_bytes: int = 0  # These come from the device, not from the page cache.
    written_bytes: int = 0
    cancelled_bytes: int = 0  # These were written, but removed before they reached the device.
    read_requests: int = 0  # Only the slow disk counts these.

    def since(self, earlier: "Counters") -> "Counters":
        return Counters._make(now - then for now, then in zip(self, earlier))


class Sample(NamedTuple):
    commands: int
    seconds: float
    p99_seconds: tuple[float, ...]  # If clients run beside the load, each of them has one.
    used: Counters
    peak_rss_bytes: int
    peak_disk: DiskUse
    out_of_time: bool


class Background(NamedTuple):
    """The work that followed a load."""
    busy_seconds: float
    used: Counters
    peak_rss_bytes: int
    peak_disk: DiskUse
    disk: DiskUse


def check_page_cache_limit(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> None:
    if arguments.page_cache:
        try:
            PageCache(0, 0).remove()
        except CannotLimit as error:
            parser.error("--page-cache needs a memory cgroup, but none can be made: %s" % error)


def flags_of(name: str, binary: str, memory_mb: int, data: DataSet,
             kvrocks_workers: int = 0) -> list[object]:
    if name == KVROCKS:
        return ["--rocksdb.block_cache_size", memory_mb // 2,
                "--rocksdb.write_buffer_size", data.write_buffer_mb * memory_mb // 64,
                "--rocksdb.cache_index_and_filter_blocks", "yes",
                "--workers", kvrocks_workers or os.cpu_count(),
                "--rocksdb.max_write_buffer_number", 2,
                "--rocksdb.compression", "lz4",
                "--log-dir", "stdout"]
    flags = logged("everysec", [] if is_redis(binary) else ["--maxmemory", memory_mb << 20])
    return [*flags, "--cold-compression", "lz4"] if name == WITH_LZ4 else flags


class Server:
    """A server that is suspended except during its turns. `stack` ends it and removes its files.

    With a `disk`, the page cache and the counts of reads are those of that model."""

    def __init__(self, name: str, arguments: argparse.Namespace, flags: list[object],
                 stack: contextlib.ExitStack,
                 process_type: type[ServerProcess] = ServerProcess,
                 disk: SlowDisk | None = None) -> None:
        self.name = name
        self.arguments = arguments
        self.loads = 0
        self.peak_disk = DiskUse()
        self.cache = None
        self.cache_is_limited = False
        self.disk = disk
        wrapper = disk.wrapper if disk else []
        if arguments.page_cache and not disk:
            self.cache = PageCache(arguments.page_cache << 20, arguments.memory * 3 << 19)
            stack.callback(self.cache.remove)
            wrapper = self.cache.wrapper()
        folder = stack.enter_context(
            tempfile.TemporaryDirectory(prefix="holdfast-bench-", dir=arguments.dir))
        self.process = process_type(arguments.binaries[name], flags, folder=folder, tls=False,
                                    start=False, ready_timeout_s=600, wrapper=wrapper)
        stack.callback(lambda: self.process.process and self.process.kill())
        self.process.start()
        os.kill(self.pid, signal.SIGSTOP)

    @property
    def pid(self) -> int:
        return self.process.process.pid

    def limit_page_cache(self) -> None:
        self.cache_is_limited = True
        while self.cache and not self.cache.adjust():
            os.sync()

    def watch(self, ended: threading.Event) -> None:
        ticks = 0
        while not ended.wait(WATCH_SECONDS):
            if self.cache and self.cache_is_limited:
                self.cache.adjust()
            ticks += 1
            if ticks % 3 == 0:  # A look at the disk takes a millisecond or two.
                self.note_disk()

    def note_disk(self) -> DiskUse:
        now = disk_use(self.process.folder, self.pid)
        self.peak_disk = self.peak_disk.highest(now)
        return now

    @contextlib.contextmanager
    def turn(self) -> Iterator[None]:
        with open("/proc/%d/clear_refs" % self.pid, "w") as file:
            file.write("5")  # This resets the peak RSS.
        self.peak_disk = DiskUse()
        ended = threading.Event()
        watcher = threading.Thread(target=self.watch, args=[ended])
        watcher.start()
        os.kill(self.pid, signal.SIGCONT)
        try:
            yield
        finally:
            ended.set()
            watcher.join()
        os.kill(self.pid, signal.SIGSTOP)
        self.note_disk()
        if self.disk and (unseen := self.disk.unseen_reads(self.pid, self.process.folder)):
            sys.exit("The slow disk cannot measure %s: %s." % (self.name, ", ".join(unseen)))

    def counters(self) -> Counters:
        with open("/proc/%d/io" % self.pid) as lines:
            io = {name: int(count) for name, count in (line.split(":") for line in lines)}
        # This is the clock id that clock_getcpuclockid() returns. It is finer than /proc/PID/stat.
        cpu_seconds = time.clock_gettime(~self.pid << 3 | 2)
        requests, read_bytes, _ = self.disk.counts() if self.disk else (0, io["read_bytes"], 0)
        return Counters(cpu_seconds, read_bytes, io["write_bytes"], io["cancelled_write_bytes"],
                        requests)

    def start_load(self, work: str, elements: int, seconds: float, commands: int = 0,
                   clients: int = CLIENTS, batch: int = BATCH,
                   filled: int = 0) -> "subprocess.Popen[str]":
        self.loads += 1  # Each load has its own seed, so it does not repeat the previous one.
        words = [self.arguments.load_program, self.process.port, work, clients, batch, elements,
                 commands, seconds, self.loads, filled, self.arguments.values]
        return subprocess.Popen([str(word) for word in words], text=True, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE)

    def output_of(self, work: str, load: "subprocess.Popen[str]") -> list[str]:
        output, errors = load.communicate()
        if load.returncode:
            sys.exit("%s failed on %s: %s\nThe server's status is %s, and its last output was:\n%s"
                     % (work, self.name, errors.strip(), self.process.process.poll(),
                        self.process.output(1500)))
        return output.split()

    def run(self, work: str, elements: int, seconds: float, commands: int = 0,
            clients: int = CLIENTS, batch: int = BATCH, filled: int = 0,
            beside: tuple[str, ...] = ()) -> Sample:
        before = self.counters()
        with self.turn():
            load = self.start_load(work, elements, seconds, commands, clients, batch, filled)
            others = [self.start_load(other, elements, seconds, clients=1, batch=1)
                      for other in beside]
            count, elapsed, p99, out_of_time = self.output_of(work, load)
            p99s = [self.output_of(name, other)[2] for name, other in zip(beside, others)]
        return Sample(int(count), float(elapsed), tuple(map(float, p99s or [p99])),
                      self.counters().since(before), self.process.peak_rss_bytes(), self.peak_disk,
                      out_of_time == "1")

    def finish_background_work(self, quiet_seconds: float = 0) -> Background:
        """Lets the server run until it has been quiet for a while. Quiet ticks do not count."""
        usual = QUIET_SECONDS_OF_KVROCKS if self.name == KVROCKS else QUIET_SECONDS
        first = last = self.counters()
        busy_seconds = 0.0
        with self.turn():
            started = now = busy_at = time.monotonic()
            while now - busy_at < max(usual, quiet_seconds):
                if busy_at - started > LONGEST_BACKGROUND_SECONDS * max(1, self.arguments.scale):
                    sys.exit("%s does not finish its background work." % self.name)
                time.sleep(TICK_SECONDS)
                earlier, last, then, now = last, self.counters(), now, time.monotonic()
                used = last.since(earlier)
                if (used.cpu_seconds > BUSY_CPU_SHARE * (now - then)
                        or used.read_bytes + used.written_bytes > BUSY_BYTES):
                    busy_seconds += now - then
                    busy_at = now
        return Background(busy_seconds, last.since(first), self.process.peak_rss_bytes(),
                          self.peak_disk, self.note_disk())

    def start_after_kill(self, workload: Workload, elements: int, seconds: float) -> float:
        """Kills the server under load, and returns the time from its start to its first PONG."""
        # A fill goes on with new elements.
        filled = elements if workload.work.startswith("fill") else 0
        with self.turn():
            load = self.start_load(workload.work, 10**11 if filled else elements, seconds + 60,
                                   batch=workload.batch, filled=filled)
            with contextlib.suppress(subprocess.TimeoutExpired):
                load.wait(seconds)
                self.output_of(workload.work, load)  # It can only have failed.
            self.process.kill()
            load.communicate()
            started = time.monotonic()
            self.process.start()
            return time.monotonic() - started

    @contextlib.contextmanager
    def without_limit(self) -> Iterator[None]:
        """Lifts Holdfast's memory limit for the block. Then it takes one snapshot and restarts."""
        with self.turn(), self.process.connect() as client:
            client.must("CONFIG", "SET", "maxmemory", 0, "max-replay-time", 0,
                        "auto-aof-rewrite-percentage", 0)
        yield
        with self.turn():
            with self.process.connect(timeout_s=LONGEST_SAVE_SECONDS) as client:
                client.must("SAVE")
            self.process.kill()
            self.process.start()
