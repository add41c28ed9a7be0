"""A small file system of a test's own, and another program that fills it and makes room."""

import contextlib
import ctypes
import errno
import os
import shutil
import subprocess
import tempfile
import threading

MEGABYTE = 1 << 20
AMPLE_BYTES = 2 << 30  # A tmpfs takes memory only for the files that it holds.
CLONE_NEWNS = 0x00020000
MS_REC, MS_PRIVATE = 1 << 14, 1 << 18


class Skipped(Exception):
    """The machine cannot run this; carries why."""


def enter_mount_namespace():
    """Makes later mounts private to this process and its children, so that they vanish with them.

    Raises Skipped if the machine does not permit it. Call it before any thread is started."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(CLONE_NEWNS) != 0 or libc.mount(
            b"none", b"/", None, ctypes.c_ulong(MS_REC | MS_PRIVATE), None) != 0:
        raise Skipped("no mount namespace: " + os.strerror(ctypes.get_errno()))


def _copy_contents(source, target):
    """Unlike shutil, cp keeps the hard links between the checkpoints and the cold tier."""
    subprocess.run(["cp", "-a", source + "/.", target], check=True)


class Volume:
    """A file system of its own, mounted in a temporary folder or on the empty folder `path`."""

    def __init__(self, kind, megabytes, path=None):
        if os.geteuid() != 0:
            raise Skipped("only root may mount file systems")
        self.kind = kind
        self.megabytes = megabytes
        self.name = "%s of %d MB" % (kind, megabytes)
        needs_folder = path is None or kind != "tmpfs"
        self.folder = tempfile.mkdtemp(prefix="holdfast-disk-") if needs_folder else None
        self.path = path or os.path.join(self.folder, "volume")
        os.makedirs(self.path, exist_ok=True)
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

    @classmethod
    def holding(cls, path, room):
        """Moves the directory of a stopped server to a tmpfs that has `room` bytes free."""
        os.rename(path, path + ".moved")
        volume = cls("tmpfs", AMPLE_BYTES // MEGABYTE, path)
        _copy_contents(path + ".moved", path)
        shutil.rmtree(path + ".moved")
        volume.resize(volume.used_bytes() + room)
        return volume

    def used_bytes(self):
        facts = os.statvfs(self.path)
        return (facts.f_blocks - facts.f_bfree) * facts.f_frsize

    def resize(self, size_bytes):
        """Only a tmpfs can change its size."""
        self.megabytes = size_bytes / MEGABYTE
        subprocess.run(["mount", "-o", "remount,size=%d" % size_bytes, self.path], check=True)

    def describe(self):
        return "%.1f of %.1f MB are used" % (self.used_bytes() / MEGABYTE, self.megabytes)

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
            self._remove_folder()
            raise Skipped("%s: %s" % (" ".join(command[:3]), problem))

    def _remove_folder(self):
        if self.folder:
            shutil.rmtree(self.folder, ignore_errors=True)

    def close(self, keep_files=False):
        """With `keep_files`, a volume that was mounted on a given path leaves its files there."""
        if keep_files:
            _copy_contents(self.path, self.path + ".kept")
        subprocess.run(["umount", "--lazy", self.path], check=False)
        if keep_files:
            os.rename(self.path + ".kept", self.path)
        self._remove_folder()


@contextlib.contextmanager
def peak_of_files(volume, folder):
    """Yields a list whose item is the peak size of a store's files, without its reserve.

    A walk through the folders would not see one moment, so it asks the volume."""
    reserve, peak, ended = os.path.join(folder, "holdfast.reserve"), [0], threading.Event()

    def reserved():
        with contextlib.suppress(FileNotFoundError):
            return os.path.getsize(reserve)
        return 0

    def watch():
        while not ended.wait(0.005):
            before, used = reserved(), volume.used_bytes()
            peak[0] = max(peak[0], used - max(before, reserved()))
    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield peak
    finally:
        ended.set()
        thread.join()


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
        file = os.open(self.path, os.O_WRONLY | os.O_CREAT, 0o600)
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
