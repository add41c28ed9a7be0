"""TCP proxies between the nodes of a cluster, with which a test cuts links without privileges.

Each node announces the port of its proxy. All nodes dial from 127.0.0.1, so a proxy finds out from
/proc which node owns a connection. A cut holds bytes back, as a network that drops packets does,
and they are delivered when it heals.
"""

import contextlib
import os
import socket
import threading

from harness.resp import RECEIVE_BYTES


def socket_name(local_port, remote_port):
    """The link in /proc/PID/fd for this end of a loopback connection."""
    ends = ":%04X 0100007F:%04X " % (local_port, remote_port)
    with open("/proc/thread-self/net/tcp", encoding="ascii") as table:
        return next(("socket:[%s]" % row.split()[9] for row in table if ends in row), None)


def has_open(pid, name):
    with contextlib.suppress(OSError):
        for entry in os.scandir("/proc/%d/fd" % pid):
            with contextlib.suppress(OSError):
                if os.readlink(entry.path) == name:
                    return True
    return False


def in_background(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


class Links:
    def __init__(self):
        self._changed = threading.Condition()
        self._cuts = set()  # Each is a pair of the node that dials and the node that accepts.
        self._allowance = {}
        self._listeners = {}

    def listen_for(self, node):
        """Returns the port of a new proxy for the node, which replaces its earlier one."""
        self.forget(node)
        listener = self._listeners[node] = socket.create_server(("127.0.0.1", 0))
        in_background(self._accept, listener, node)
        return listener.getsockname()[1]

    def forget(self, node):
        if node in self._listeners:
            self._listeners.pop(node).shutdown(socket.SHUT_RDWR)

    def cut(self, source, target):
        """Stalls the connections that `source` dials to `target`, which carry its messages."""
        with self._changed:
            self._cuts.add((source, target))

    def isolate(self, node):
        for other in self._listeners:
            self.cut(node, other)
            self.cut(other, node)

    def limit_downloads(self, node, size):
        """Stalls the connections to the node once they have brought it `size` bytes."""
        with self._changed:
            self._allowance[node] = size
            self._changed.notify_all()

    def download_is_stalled(self, node):
        return self._allowance.get(node, 1) <= 0

    def heal(self):
        with self._changed:
            self._cuts.clear()
            self._allowance.clear()
            self._changed.notify_all()

    def _accept(self, listener, target):
        with listener, contextlib.suppress(OSError):
            while True:
                in_background(self._serve, listener.accept()[0], target)

    def _serve(self, near, target):
        with near, contextlib.suppress(OSError):
            name = socket_name(near.getpeername()[1], near.getsockname()[1])
            source = next((node for node in list(self._listeners)
                           if node.process and has_open(node.pid, name)), None)
            self._wait_until_open((source, target))
            with socket.create_connection(("127.0.0.1", target.peer_port)) as far:
                back = in_background(self._copy, far, near, (source, target), None)
                self._copy(near, far, (source, target), target)
                back.join()

    def _wait_until_open(self, link):
        with self._changed:
            self._changed.wait_for(lambda: link not in self._cuts)

    def _charge(self, downloader, size):
        with self._changed:
            if downloader in self._allowance:
                self._allowance[downloader] -= size
                self._changed.wait_for(lambda: not self.download_is_stalled(downloader))

    def _copy(self, reader, writer, link, downloader):
        with contextlib.suppress(OSError):
            writer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := reader.recv(RECEIVE_BYTES):
                self._wait_until_open(link)
                self._charge(downloader, len(data))
                writer.sendall(data)
        self._wait_until_open(link)
        for end in (reader, writer):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
