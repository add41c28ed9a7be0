"""Private networks for tests. They need root, and have no connection to the machine's network."""

import contextlib
import ctypes
import fcntl
import os
import socket
import struct
import subprocess

CLONE_NEWNET = 0x40000000
SIOCSIFFLAGS, SIOCSIFADDR, IFF_UP = 0x8914, 0x8916, 1


class NotPermitted(Exception):
    """This machine does not let the test make a network namespace."""


def ip(*arguments):
    subprocess.run(["ip", *arguments], check=True)


@contextlib.contextmanager
def private_network():
    """Moves this thread, and what it starts, into a new network that has only a loopback device."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net", "rb") as original:
        if libc.unshare(CLONE_NEWNET) != 0:
            raise NotPermitted("unshare: " + os.strerror(ctypes.get_errno()))
        try:
            with socket.socket() as handle:
                fcntl.ioctl(handle, SIOCSIFFLAGS, struct.pack("16sh22x", b"lo", IFF_UP))
            yield
        finally:
            if libc.setns(original.fileno(), CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), "cannot return to the original network")


def add_address(address):
    """Gives the loopback device a second IPv4 address. Use it inside `private_network`."""
    with socket.socket() as handle:
        fcntl.ioctl(handle, SIOCSIFADDR, struct.pack("16sH2x4s16x", b"lo:1", socket.AF_INET,
                                                     socket.inet_aton(address)))


class Namespaces:
    """One namespace for each node, joined by a bridge. Use it inside `private_network`.

    It cuts links as links.Links does, but by dropping packets. Clients reach all nodes at any time.
    """

    def __init__(self):
        self._hosts = {}
        self._cuts = set()
        ip("link", "add", "hub", "type", "bridge")
        ip("address", "add", "10.29.0.254/24", "dev", "hub")
        ip("link", "set", "hub", "up")

    @staticmethod
    def _space(name):
        return "holdfast-%d-%s" % (os.getpid(), name)

    def place(self, name):
        """Returns the address of the node with this name, and the wrapper that runs it there."""
        space = self._space(name)
        if name not in self._hosts:
            ip("netns", "add", space)
            self._hosts[name] = "10.29.0.%d" % (len(self._hosts) + 1)
            ip("link", "add", "to-" + name, "type", "veth", "peer", "name", "eth0", "netns", space)
            ip("link", "set", "to-" + name, "master", "hub", "up")
            ip("-n", space, "address", "add", self._hosts[name] + "/24", "dev", "eth0")
            ip("-n", space, "link", "set", "eth0", "up")
            ip("-n", space, "link", "set", "lo", "up")
        return self._hosts[name], ["ip", "netns", "exec", space]

    def _route(self, verb, source, target):
        ip("-n", self._space(source.name), "route", verb, "blackhole", target.host + "/32")

    def cut(self, source, target):
        """Drops the packets from `source` to `target`."""
        if (source, target) not in self._cuts:
            self._route("add", source, target)
            self._cuts.add((source, target))

    def heal(self):
        while self._cuts:
            self._route("delete", *self._cuts.pop())

    def close(self):
        for name in self._hosts:
            ip("netns", "delete", self._space(name))
