"""Measures the disk space that a server's files take, with hard links counted once."""

import contextlib
import os
import stat
from typing import Iterator, NamedTuple

LOG_ENDINGS = (".aof", ".log")  # The second is that of Kvrocks's write-ahead log.


class DiskUse(NamedTuple):
    tier: int = 0  # This counts all but the log: tables, scratch files and checkpoints.
    live: int = 0  # This is the part of `tier` that is not kept only by a checkpoint.
    log: int = 0
    total: int = 0  # The tier and the log may have their peaks at different times.

    def highest(self, other: "DiskUse") -> "DiskUse":
        return DiskUse._make(max(pair) for pair in zip(self, other))


def paths_of(folder: str, pid: int) -> Iterator[tuple[str, str]]:
    """Yields the name of each file and a path to it, also for open files that were unlinked."""
    for parent, _, names in os.walk(folder):
        for name in names:
            path = os.path.join(parent, name)
            yield path, path
    with contextlib.suppress(OSError), os.scandir("/proc/%d/fd" % pid) as descriptors:
        for descriptor in descriptors:
            with contextlib.suppress(OSError):
                name = os.readlink(descriptor.path)
                if name.startswith(folder + os.sep) and name.endswith(" (deleted)"):
                    yield name.removesuffix(" (deleted)"), descriptor.path


def disk_use(folder: str, pid: int) -> DiskUse:
    tier: dict[int, int] = {}
    live: dict[int, int] = {}
    log: dict[int, int] = {}
    folder = os.path.realpath(folder)
    for name, path in paths_of(folder, pid):
        try:
            status = os.stat(path)
        except OSError:  # The server has removed the file meanwhile.
            continue
        if not stat.S_ISREG(status.st_mode):
            continue
        size = status.st_blocks * 512
        if name.endswith(LOG_ENDINGS) and "/live-tier/" not in name:
            log[status.st_ino] = size
            continue
        tier[status.st_ino] = size
        if ".checkpoint" not in name.removeprefix(folder):
            live[status.st_ino] = size
    tier_bytes, log_bytes = sum(tier.values()), sum(log.values())
    return DiskUse(tier_bytes, sum(live.values()), log_bytes, tier_bytes + log_bytes)
