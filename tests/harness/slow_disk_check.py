"""Checks the model of slow_disk.c with reads whose cost is known.

`tests/crash/slow_disk_test.py --only model` runs it. The checks run in a process of their own,
which has the library loaded. A pause of that process can only lessen its waits. So lower bounds
apply to the elapsed time, or to reads that are made one after another.
"""

import ctypes
import mmap
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.checks import PATIENCE_S, eventually, expect
from harness.slow_disk import NO_DELAY, SlowDisk, Speed, map_control

PAGE = 4096
CACHE_PAGES = 1024
FILE_PAGES = 4 * CACHE_PAGES
SCATTERED = range(10 * PAGE, 202 * PAGE, 3 * PAGE)  # These are 64 pages.


class OwnDisk(SlowDisk):
    """The disk with which this process was started."""

    def __init__(self):
        self.control = map_control(os.environ["HOLDFAST_SLOW_DISK"])


def read_each(fd, offsets=SCATTERED):
    for offset in offsets:
        os.pread(fd, 100, offset)


def request_each(fd, offsets=SCATTERED):
    for offset in offsets:
        os.posix_fadvise(fd, offset, 100, os.POSIX_FADV_WILLNEED)


def cached_bytes(fd, offset, size=100):
    try:
        return os.preadv(fd, [bytearray(size)], offset, os.RWF_NOWAIT)
    except BlockingIOError:
        return 0


def check_serial_reads_wait_once_each(disk, fd):
    read_each(fd)
    read_each(fd)
    expect("each page costs one request and one wait", disk.counts() == (64, 64 * PAGE, 64))


def check_requested_reads_overlap(disk, fd):
    request_each(fd)
    read_each(fd)
    expect("64 requests take two latencies", disk.counts().requests == 64
           and disk.counts().waits <= 2)


def check_waits_of_threads_count_once(disk, fd):
    disk.reset(Speed(latency_s=PATIENCE_S))
    with ThreadPoolExecutor(4) as pool:
        for offset in SCATTERED[:4]:
            pool.submit(os.pread, fd, 100, offset)
        eventually("all threads wait", lambda: disk.counts().requests == 4)
        waits = disk.counts().waits
        disk.reset(NO_DELAY)
    expect("four waits at once count as one", 1 <= waits < 1.5)


def check_limits(disk, fd):
    for speed in (Speed(0.001, queue_depth=2), Speed(0, reads_per_second=2000),
                  Speed(0, bytes_per_second=2000 * PAGE)):
        disk.reset(speed)
        began = time.monotonic()
        request_each(fd)
        read_each(fd)
        expect("%s serves 2,000 pages a second" % (speed,), time.monotonic() - began >= 63 / 2000)


def check_a_full_queue_blocks(disk, fd):
    disk.reset(Speed(latency_s=0.05, queue_depth=256))
    began = time.monotonic()
    request_each(fd, range(0, 2 * 257 * PAGE, 2 * PAGE))
    expect("the 257th request waits for the first", time.monotonic() - began >= 0.05)


def check_nowait(disk, fd):
    expect("a miss starts nothing", cached_bytes(fd, 9 * PAGE) == 0 and disk.counts().requests == 0)
    read_each(fd, [9 * PAGE])
    expect("a read ends at the first missing page", cached_bytes(fd, 9 * PAGE, 2 * PAGE) == PAGE)
    disk.reset(Speed(latency_s=PATIENCE_S))
    disk.control.nowait_starts_reads = True
    expect("a newer kernel starts the read, and does not wait",
           cached_bytes(fd, 20 * PAGE) == 0 and disk.counts() == (1, PAGE, 0))
    disk.control.nowait_starts_reads = False


def check_sequential_reads(disk, fd):
    for _ in range(512):
        os.read(fd, PAGE)
    expect("the kernel reads ahead", 16 <= disk.counts().requests <= 22
           and disk.counts().bytes <= (512 + 64) * PAGE)
    disk.reset()
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_RANDOM)
    read_each(fd, range(0, 20 * PAGE, PAGE))
    expect("POSIX_FADV_RANDOM prevents that", disk.counts().requests == 20)


def check_large_reads(disk, fd):
    ctypes.CDLL(None).readahead(fd, ctypes.c_int64(0), ctypes.c_size_t(FILE_PAGES * PAGE))
    expect("readahead reads 1,280 KiB in requests of 256 KiB", disk.counts()[:2] == (5, 320 * PAGE))


def check_direct_reads(disk, fd):
    read_each(fd, [PAGE])
    try:
        direct = os.open("data", os.O_RDONLY | os.O_DIRECT)
    except OSError:  # On this file system, no server can make such reads either.
        return
    with mmap.mmap(-1, PAGE) as aligned:
        for _ in range(2):
            os.preadv(direct, [aligned], PAGE)
    os.close(direct)
    expect("O_DIRECT bypasses the cache", disk.counts() == (3, 3 * PAGE, 3))


def check_written_pages_leave_the_cache(disk, fd):
    os.write(fd, bytes(FILE_PAGES * PAGE))
    last = (FILE_PAGES - 1) * PAGE
    expect("only the last pages stay", cached_bytes(fd, last) and not cached_bytes(fd, 0))
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
    expect("POSIX_FADV_DONTNEED drops them", not cached_bytes(fd, last))


def check_unseen_reads(disk, fd):
    expect("plain reads are seen", not disk.unseen_reads(os.getpid(), "."))
    with mmap.mmap(fd, PAGE):
        expect("a mapped file is reported", disk.unseen_reads(os.getpid(), "."))


def run_checks():
    disk = OwnDisk()
    Path("data").write_bytes(bytes(FILE_PAGES * PAGE))
    for check in [value for name, value in globals().items() if name.startswith("check_")]:
        fd = os.open("data", os.O_RDWR)
        disk.reset(Speed())
        try:
            check(disk, fd)
        finally:
            print("%s: %s" % (check.__name__, disk.counts()))
        os.close(fd)


def expect_that_the_model_is_right(folder):
    disk = SlowDisk(folder, NO_DELAY, cache_bytes=CACHE_PAGES * PAGE)
    done = subprocess.run([*disk.wrapper, "PYTHONPATH=%s" % Path(__file__).absolute().parents[1],
                           sys.executable, "-B", "-m", "harness.slow_disk_check"], cwd=folder,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=2 * PATIENCE_S)
    expect("the model passes its checks:\n" + done.stdout, done.returncode == 0)


if __name__ == "__main__":
    run_checks()
