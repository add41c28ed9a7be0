"""The load of tools/dev/stress: one busy process for each processor, and one that flushes writes.

Each process ends at a deadline, or as soon as its standard input is closed. The kernel closes that
pipe when the tool ends, even by SIGKILL. The one file has no name, so it cannot be left behind.
"""

import contextlib
import os
import select
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

BLOCK_BYTES = 1 << 20
FILE_BLOCKS = 32
WRITE_PAUSE_S = 0.05  # This limits the writes to 20 MB a second.


class LoadEnded(Exception):
    """A part of the load ended before the tests did, so their success proves too little."""


@contextlib.contextmanager
def running(most_seconds: float) -> Iterator[None]:
    """Keeps the load running during the `with` block."""
    kinds = ["disk", *["cpu"] * len(os.sched_getaffinity(0))]
    with contextlib.ExitStack() as stack:  # Leaving a Popen closes its pipe and waits for it.
        workers = [stack.enter_context(subprocess.Popen(
            [sys.executable, "-B", __file__, kind, str(most_seconds)], stdin=subprocess.PIPE,
            process_group=0)) for kind in kinds]
        yield
        if any(worker.poll() is not None for worker in workers):
            raise LoadEnded("the load ended before the tests did")


def is_wanted(deadline: float, pause_s: float) -> bool:
    return time.monotonic() < deadline and not select.select([sys.stdin], [], [], pause_s)[0]


def load_cpu(deadline: float) -> None:
    while is_wanted(deadline, 0):
        sum(range(100_000))


def load_disk(deadline: float) -> None:
    block, written = os.urandom(BLOCK_BYTES), 0
    with tempfile.TemporaryFile(prefix="holdfast-stress-") as file:
        while is_wanted(deadline, WRITE_PAUSE_S):
            os.pwrite(file.fileno(), block, written % FILE_BLOCKS * BLOCK_BYTES)
            os.fsync(file.fileno())
            written += 1


if __name__ == "__main__":
    {"cpu": load_cpu, "disk": load_disk}[sys.argv[1]](time.monotonic() + float(sys.argv[2]))
