"""A small file system of a test's own, and another program that fills it and makes room."""

import errno
import os
import shutil
import subprocess
import tempfile

MEGABYTE = 1 << 20


class Skipped(Exception):
    """The machine cannot run this; carries why."""


class Volume:
    """A file system of its own, mounted in a temporary folder."""

    def __init__(self, kind, megabytes):
        if os.geteuid() != 0:
            raise Skipped("only root may mount file systems")
        self.kind = kind
        self.megabytes = megabytes
        self.name = "%s of %d MB" % (kind, megabytes)
        self.folder = tempfile.mkdtemp(prefix="holdfast-disk-")
        self.path = os.path.join(self.folder, "volume")
        os.mkdir(self.path)
        if kind == "tmpfs":
            command = ["mount", "-t", "tmpfs", "-o", "size=%dm" % megabytes, "tmpfs", self.path]
        else:
            image = os.path.join(self.folder, "image")
            with open(image, "wb") as file:
                file.truncate(megabytes * MEGABYTE)
            self._run(["mkfs.ext4", "-q", "-m", "0", image])
            command = ["mount", "-o", "loop", image, self.path]
        self._mount = command
        self._run(command)

    def turn_read_only(self):
        """As ext4 does by itself after an error, with files open for writing."""
        subprocess.run(["mount", "-o", "remount,abort", self.path], check=True)

    def mount_again(self):
        """Nobody uses it any more."""
        subprocess.run(["umount", self.path], check=True)
        subprocess.run(self._mount, check=True)

    def _run(self, command):
        try:
            run = subprocess.run(command, capture_output=True, text=True, check=False)
            problem = run.stderr.strip() if run.returncode else None
        except OSError as error:
            problem = str(error)
        if problem:
            shutil.rmtree(self.folder, ignore_errors=True)
            raise Skipped("%s: %s" % (" ".join(command[:3]), problem))

    def close(self):
        subprocess.run(["umount", self.path], check=False)
        shutil.rmtree(self.folder, ignore_errors=True)


def allocate(file, offset, size):
    """It allocates nothing on a tmpfs if the server takes some of the space meanwhile."""
    try:
        os.posix_fallocate(file, offset, size)
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise


class Neighbour:
    """The other program: it has one file on the volume."""

    def __init__(self, volume):
        self.path = os.path.join(volume.path, "neighbour")

    def fill(self, left=0):
        """Takes all that is free but for `left` bytes."""
        file = os.open(self.path, os.O_WRONLY | os.O_CREAT)
        try:
            facts = os.fstatvfs(file)
            size, free = os.fstat(file).st_size, facts.f_bavail * facts.f_frsize
            if free > left + MEGABYTE:
                allocate(file, size, free - left - MEGABYTE)
            at = os.fstat(file).st_size
            while left == 0 or os.fstatvfs(file).f_bavail * facts.f_frsize > left:
                at += os.pwrite(file, b"\xff" * 4096, at)
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
        finally:
            os.close(file)

    def make_room(self):
        if os.path.exists(self.path):
            os.unlink(self.path)
