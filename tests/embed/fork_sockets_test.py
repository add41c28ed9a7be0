#!/usr/bin/env python3
"""Forks a program that serves stores through the C API, and then kills it while the child lives.

Usage: fork_sockets_test.py PATH_OF_LIBHOLDFAST [Standalone | Node]
"""

import contextlib
import ctypes
import json
import os
import socket
import ssl
import subprocess
import sys
import tempfile
import unittest
from ctypes import POINTER, byref, c_char_p, c_int, c_int64, c_size_t, c_void_p
from pathlib import Path

from harness.checks import PATIENCE_S, eventually

LIBRARY = os.path.abspath(sys.argv.pop(1))
HF = ctypes.CDLL(LIBRARY)


class ListenOptions(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("addresses", c_void_p), ("address_count", c_size_t),
                ("port", c_int), ("threads", c_int), ("on_shutdown", c_void_p),
                ("context", c_void_p), ("socket_pairs_only", c_int)]


class ClusterOptions(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("address", c_char_p), ("peer_port", c_int),
                ("client_port", c_int), ("peers", POINTER(c_char_p)), ("peer_count", c_size_t),
                ("certificate_file", c_char_p), ("key_file", c_char_p), ("ca_file", c_char_p),
                ("join_timeout_ms", c_int64), ("store_timeout_ms", c_int64), ("found", c_int),
                ("callbacks_and_context", c_void_p * 4)]


def texts(words):
    return (c_char_p * len(words))(*(str(word).encode() for word in words))


def create(function, *arguments):
    error = c_char_p()
    function.restype = c_void_p
    return c_void_p(function(*arguments, byref(error)) or sys.exit(error.value.decode()))


def open_store(directory, settings, *cluster):
    words = texts([word for pair in settings.items() for word in pair])
    function = HF.hf_cluster_open if cluster else HF.hf_open
    return create(function, directory.encode(), words, c_size_t(len(settings)), *cluster)


def open_standalone(port, tls_port):
    """The process has both ends of a replica's link, and both ends of a socket pair."""
    primary = open_store("primary", {
        "unixsocket": os.path.abspath("socket"), "tls-port": tls_port, "tls-auth-clients": "no",
        "tls-cert-file": os.path.abspath("node-1.crt"),
        "tls-key-file": os.path.abspath("node-1.key")})
    listener = create(HF.hf_listen, primary,
                      byref(ListenOptions(size=ctypes.sizeof(ListenOptions), port=port)))
    replica = open_store("replica", {"replicaof": f"127.0.0.1 {port}"})
    pair = HF.hf_listener_connect(listener, None)
    assert pair >= 0
    return [listener], [replica, primary], [pair]


def open_nodes(*ports):
    peers = [f"127.0.0.1:{port}" for port in ports[:2]]
    nodes = []
    for index in range(2):
        options = ClusterOptions(
            size=ctypes.sizeof(ClusterOptions), peer_port=ports[index],
            client_port=ports[2 + index], peers=texts(peers), peer_count=2, found=index == 0,
            certificate_file=b"node-%d.crt" % (index + 1), key_file=b"node-%d.key" % (index + 1),
            ca_file=b"ca.crt")
        nodes.append(open_store(f"node{index}", {"cluster-election-timeout-ms": 1000},
                                byref(options)))
    return [], nodes, []


def be_child(listeners, stores, own_sockets):
    """Reuses the numbers of the lost sockets, closes the stores, and lives until stdin ends."""
    for descriptor in own_sockets:
        os.close(descriptor)
    reused = [os.dup(0) for _ in range(200)]
    for listener in listeners:
        HF.hf_listener_free(listener)
    for store in stores:
        HF.hf_close(store, None)
    for descriptor in reused:
        os.close(descriptor)
    links = {}
    for entry in Path("/proc/self/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            links[int(entry.name)] = os.readlink(entry)
    print(json.dumps([n for n, link in links.items() if n > 2 and link.startswith("socket:")]),
          flush=True)
    sys.stdin.read()


def be_host(kind, *ports):
    handles = {"standalone": open_standalone, "nodes": open_nodes}[kind](*map(int, ports))
    print("open", flush=True)
    if sys.stdin.readline() and os.fork() == 0:
        try:
            be_child(*handles)
        except OSError as error:
            print(json.dumps(str(error)), flush=True)
        finally:
            os._exit(0)
    sys.stdin.read()
    os._exit(0)


class Client:
    def __init__(self, connection):
        self.connection = connection
        self.input = connection.makefile("rb")

    def __call__(self, line):
        self.connection.sendall(line.encode() + b"\r\n")
        reply = self.input.readline().decode().strip()
        if reply.startswith("$") and reply != "$-1":
            return self.input.read(int(reply[1:]) + 2).decode().strip()
        return reply

    def is_disconnected(self):
        with contextlib.suppress(ConnectionError, ssl.SSLError):
            return self.input.read() == b""
        return True

    def close(self):
        self.input.close()
        self.connection.close()


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.assertEqual(HF.hf_cluster_make_certificates(self.folder.encode(), 2, None), 0)

    def reserve_port(self):
        """No other process is given the port, but the host can listen on it."""
        reserved = self.enterContext(socket.socket())
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        return reserved.getsockname()[1]

    def start(self, kind, ports):
        host = self.enterContext(subprocess.Popen(
            [sys.executable, "-B", "-W", "ignore::DeprecationWarning", os.path.abspath(__file__),
             LIBRARY, "--host", kind, *map(str, ports)],
            cwd=self.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.assertEqual(host.stdout.readline(), "open\n")
        return host

    def fork(self, host):
        print("fork", file=host.stdin, flush=True)
        self.assertEqual(json.loads(host.stdout.readline()), [], "the child has these sockets")

    def connect(self, address, tls=False):
        is_path = isinstance(address, str)
        connection = socket.socket(socket.AF_UNIX if is_path else socket.AF_INET)
        connection.settimeout(PATIENCE_S)
        connection.connect(address if is_path else ("127.0.0.1", address))
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            connection = context.wrap_socket(connection)
        return self.enterContext(contextlib.closing(Client(connection)))

    def wait_for(self, address, line, expected):
        """A node disconnects its clients when it replaces its store, so each try reconnects."""
        def attempt():
            client = self.connect(address)
            if expected in client(line):
                return client
            client.close()
            return None
        return eventually(f"{line} returns {expected}", attempt, PATIENCE_S,
                          ignoring=ConnectionError, longest_pause_s=0.05)

    def kill(self, host, clients):
        host.kill()
        host.wait()
        self.assertEqual([client.is_disconnected() for client in clients], [True] * len(clients))


class Standalone(Case):
    def test_the_child_keeps_no_listener_client_or_replica_link(self):
        ports = port, tls_port = self.reserve_port(), self.reserve_port()

        def connect_all():
            return [self.connect(port), self.connect(tls_port, tls=True),
                    self.connect(self.folder + "/socket")]

        host = self.start("standalone", ports)
        clients = connect_all()
        self.assertEqual([client("INCR n") for client in clients], [":1", ":2", ":3"])
        self.wait_for(port, "INFO replication", "state=online")
        self.fork(host)

        clients += connect_all()
        self.assertEqual([client("INCR n") for client in clients], [f":{n}" for n in range(4, 10)])
        self.assertEqual(clients[-1]("WAIT 1 0"), ":1")
        self.kill(host, clients)
        self.start("standalone", ports)
        self.assertEqual([client("GET n") for client in connect_all()], ["9"] * 3)


class Node(Case):
    def test_the_child_keeps_no_peer_port_or_link(self):
        ports = [self.reserve_port() for _ in range(4)]
        host = self.start("nodes", ports)
        # One of the nodes forwards this write to the other.
        clients = [self.wait_for(port, "SET key before", "+OK") for port in ports[2:]]
        self.fork(host)

        clients += [self.wait_for(port, "SET key after", "+OK") for port in ports[2:]]
        self.kill(host, clients)
        self.start("nodes", ports)
        self.wait_for(ports[3], "GET key", "after")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--host"]:
        be_host(*sys.argv[2:])
    unittest.main()
