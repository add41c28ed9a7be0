"""Limits the page cache of one server with a memory cgroup of version 1 or 2.

A cgroup limits the sum of a process's own memory and its page cache. So the limit follows the
process's own memory, and each server gets the same page cache whatever its resident size is.
"""

import errno
import os
import tempfile
from pathlib import Path


class CannotLimit(Exception):
    """This machine or this user cannot make a memory cgroup. The message says why."""


def parent_cgroup() -> tuple[Path, bool]:
    """Returns the directory in which to make the cgroup, and whether it is of version 2."""
    own = {}
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        own.update(dict.fromkeys(controllers.split(","), path))
    for line in Path("/proc/self/mountinfo").read_text().splitlines():
        fields = line.split()
        root, mount, kind, options = fields[3], fields[4], fields[-3], fields[-1].split(",")
        if kind == "cgroup" and "memory" in options:
            return Path(mount, os.path.relpath(own["memory"], root)), False
        if kind == "cgroup2" and "memory" not in own:
            # Only the root can have both processes and children with a controller.
            ours = Path(mount, os.path.relpath(own[""], root))
            for parent in (ours, ours.parent):
                enabled = parent / "cgroup.subtree_control"
                if enabled.exists() and "memory" in enabled.read_text().split():
                    return parent, True
    raise CannotLimit("the memory controller is not available in this process's cgroup")


class PageCache:
    """A cgroup that starts without a limit. Its owner calls remove() after its process ended."""

    def __init__(self, cache_bytes: int, least_own_bytes: int) -> None:
        self.cache_bytes = cache_bytes
        self.least_own_bytes = least_own_bytes  # This much is allowed before it is used.
        try:
            parent, self.version_2 = parent_cgroup()
            self.path = Path(tempfile.mkdtemp(prefix="holdfast-bench-", dir=parent))
        except OSError as error:
            raise CannotLimit("%s; run the benchmark as root" % error) from error
        # Above memory.high a process is slowed down, whereas above memory.max it may be killed.
        self.limit = self.path / ("memory.high" if self.version_2 else "memory.limit_in_bytes")

    def wrapper(self) -> list[str]:
        """Returns the words that start a command in the cgroup."""
        return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(self.path / "cgroup.procs")]

    def adjust(self) -> bool:
        """Sets the limit. Returns False if too many pages have yet to be written back."""
        counts = dict(line.split() for line in (self.path / "memory.stat").read_text().splitlines())
        own = max(int(counts["anon" if self.version_2 else "rss"]), self.least_own_bytes)
        try:
            self.limit.write_text(str(own + self.cache_bytes))
        except OSError as error:
            if error.errno != errno.EBUSY:
                raise
            return False
        return True

    def remove(self) -> None:
        self.path.rmdir()
