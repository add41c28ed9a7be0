"""Gives a program a slow disk with a small page cache, and counts its reads and its waits.

    disk = SlowDisk(folder)
    server = ServerProcess(binary, flags, wrapper=disk.wrapper)
    disk.reset()
    ...
    expect("few waits", disk.counts().waits < 100)

slow_disk.c describes the model, and slow_disk_check.py checks it.
"""

import contextlib
import ctypes
import mmap
import os
import tempfile
from pathlib import Path
from typing import NamedTuple, Optional, Union

from harness.preloading import preloading_wrapper

MOST_QUEUE_DEPTH = 256


class Speed(NamedTuple):
    """A limit of 0 means that there is none."""
    latency_s: float = 0.0005
    reads_per_second: int = 0
    bytes_per_second: int = 0
    queue_depth: int = 32  # The disk works on so many requests at once.


NO_DELAY = Speed(latency_s=0)


class Counts(NamedTuple):
    requests: int
    bytes: int
    waits: float  # This is the time in which at least one thread waited, divided by the latency.

    def __str__(self) -> str:
        return "%.0f waits, %d requests and %.1f MB" % (self.waits, self.requests, self.bytes / 1e6)


class Control(ctypes.Structure):
    """The struct of the same name in slow_disk.c."""
    _fields_ = [(name, ctypes.c_int64) for name in (
        "generation", "latency_ns", "reads_per_second", "bytes_per_second", "queue_depth",
        "cache_bytes", "nowait_starts_reads", "requests", "bytes", "waited_ns")]


def map_control(path: str) -> Control:
    with open(path, "r+b") as file:
        return Control.from_buffer(mmap.mmap(file.fileno(), 0))


class SlowDisk:
    """The programs that start with `wrapper` share the settings and the counts. Each of them has
    its own cache and queue. All regular files that they read are slow.

    The library and a small control file are put into `folder`. Disks that share a folder share the
    library, which takes half a second to build. On Linux 6.1, a read with RWF_NOWAIT that misses
    the cache starts no request. With `nowait_starts_reads` it does, as on newer kernels."""

    def __init__(self, folder: Union[str, Path], speed: Speed = Speed(), cache_bytes: int = 8 << 20,
                 nowait_starts_reads: bool = False) -> None:
        descriptor, path = tempfile.mkstemp(prefix="slow-disk-", dir=os.path.abspath(folder))
        os.write(descriptor, bytes(Control()))
        os.close(descriptor)
        self.control = map_control(path)
        self.control.cache_bytes = cache_bytes
        self.control.nowait_starts_reads = nowait_starts_reads
        self.speed = speed
        self.reset()
        self.wrapper = preloading_wrapper("slow_disk", Path(path).parent, HOLDFAST_SLOW_DISK=path)

    def reset(self, speed: Optional[Speed] = None) -> None:
        """Empties the cache, ends the current waits, and begins to count anew."""
        self.speed = speed or self.speed
        if not 1 <= self.speed.queue_depth <= MOST_QUEUE_DEPTH:
            raise ValueError("the queue depth must be between 1 and %d" % MOST_QUEUE_DEPTH)
        self.control.latency_ns = round(self.speed.latency_s * 1e9)
        self.control.reads_per_second = self.speed.reads_per_second
        self.control.bytes_per_second = self.speed.bytes_per_second
        self.control.queue_depth = self.speed.queue_depth
        self.control.generation += 1
        self._before = self._totals()

    def counts(self) -> Counts:
        """Returns what has happened since the last reset."""
        requests, size, waited_ns = (now - then for now, then in zip(self._totals(), self._before))
        latency_ns = self.control.latency_ns
        return Counts(requests, size, waited_ns / latency_ns if latency_ns else 0)

    def _totals(self) -> tuple[int, int, int]:
        return self.control.requests, self.control.bytes, self.control.waited_ns

    @staticmethod
    def unseen_reads(pid: int, folder: Union[str, Path]) -> list[str]:
        """Lists the ways in which the process now reads past the model. Its data is in `folder`."""
        process, inside = Path("/proc/%d" % pid), os.path.realpath(folder) + "/"
        found = {"it maps " + line[line.index(inside):]
                 for line in (process / "maps").read_text().splitlines()
                 if inside in line and "/slow-disk-" not in line and not line.endswith(".so")}
        for link in (process / "fd").iterdir():
            with contextlib.suppress(FileNotFoundError):  # The process has closed it meanwhile.
                if "[io_uring]" in os.readlink(link):
                    found.add("it uses io_uring")
        return sorted(found)
