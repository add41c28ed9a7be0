"""Small disks that only this process and its children see, and that vanish when they have ended."""

import ctypes
import os
import shutil
import subprocess

from harness.small_volume import Skipped

CLONE_NEWNS = 0x00020000
MS_REC, MS_PRIVATE = 1 << 14, 1 << 18
AMPLE_BYTES = 2 << 30  # A tmpfs takes memory only for the files that it holds.


def enter_mount_namespace():
    """Raises Skipped if the machine does not permit it. Call it before any thread is started."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(CLONE_NEWNS) != 0 or libc.mount(
            b"none", b"/", None, ctypes.c_ulong(MS_REC | MS_PRIVATE), None) != 0:
        raise Skipped("no mount namespace: " + os.strerror(ctypes.get_errno()))


def used_bytes(path):
    facts = os.statvfs(path)
    return (facts.f_blocks - facts.f_bfree) * facts.f_frsize


class SmallDisk:
    """Moves the directory of a stopped server to a tmpfs that has `room` bytes free."""

    def __init__(self, path, room):
        self.path = path
        os.rename(path, path + ".moved")
        os.mkdir(path)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=%d" % AMPLE_BYTES, "tmpfs", path],
                       check=True)
        _copy_contents(path + ".moved", path)
        shutil.rmtree(path + ".moved")
        self.resize(used_bytes(path) + room)

    def resize(self, size):
        self.size = size
        subprocess.run(["mount", "-o", "remount,size=%d" % size, self.path], check=True)

    def describe(self):
        return "%.1f of %.1f MB are used" % (used_bytes(self.path) / 2**20, self.size / 2**20)

    def close(self, keep_files):
        if keep_files:
            _copy_contents(self.path, self.path + ".kept")
        subprocess.run(["umount", "--lazy", self.path], check=False)
        if keep_files:
            os.rename(self.path + ".kept", self.path)


def _copy_contents(source, target):
    """Unlike shutil, cp keeps the hard links between the checkpoints and the cold tier."""
    subprocess.run(["cp", "-a", source + "/.", target], check=True)
