"""A small disk and a memory cgroup for one server."""

import tempfile
from pathlib import Path

from harness.page_cache import CannotLimit, parent_cgroup
from harness.small_volume import Skipped, Volume, enter_mount_namespace


class Cgroup:
    """The kernel kills a process that needs more than `limit`. The page cache counts too."""

    def __init__(self, limit):
        self.limit = limit
        parent, self.version_2 = parent_cgroup()
        self.path = Path(tempfile.mkdtemp(prefix="holdfast-test-", dir=parent))
        try:
            self._set("memory.max" if self.version_2 else "memory.limit_in_bytes", limit)
            swap = "memory.swap.max" if self.version_2 else "memory.swappiness"
            if (self.path / swap).exists():
                self._set(swap, 0)
        except OSError:
            self.remove()
            raise

    def _set(self, name, value):
        (self.path / name).write_text(str(value))

    def wrapper(self):
        return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(self.path / "cgroup.procs")]

    def kills(self):
        text = (self.path / ("memory.events" if self.version_2 else "memory.oom_control"))
        return int(dict(map(str.split, text.read_text().splitlines())).get("oom_kill", 0))

    def remove(self):
        self.path.rmdir()


class Container:
    """The disk is an ext4 image if the machine has loop devices, and otherwise a tmpfs. The files
    on a tmpfs would count as the server's memory, so there is no cgroup then. Raises Skipped if the
    machine permits no mounts. `memory_bytes` is None for a server that needs no limit."""

    def __init__(self, disk_megabytes, memory_bytes):
        enter_mount_namespace()
        self.cgroup, self.why_no_cgroup = None, "the formula does not apply to this build"
        try:
            self.volume = Volume("ext4", disk_megabytes)
        except Skipped as reason:
            self.volume, self.why_no_cgroup = Volume("tmpfs", disk_megabytes), str(reason)
            return
        try:
            self.cgroup = memory_bytes and Cgroup(memory_bytes)
        except (CannotLimit, OSError) as reason:
            self.why_no_cgroup = str(reason)

    def __str__(self):
        return "%s, %s" % (self.volume.name, "in a cgroup of %d MB" % (self.cgroup.limit >> 20)
                           if self.cgroup else "without a cgroup (%s)" % self.why_no_cgroup)

    def close(self):
        self.volume.close()
        if self.cgroup:
            self.cgroup.remove()
