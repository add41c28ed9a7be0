#!/usr/bin/env python3
"""Checks that hf_session_feed and hf_session_read return the bytes that a server sends, and that
the examples in docs/c-api.md compile and run.

    stream_test.py libholdfast.so holdfast-server COMPILER
"""

import ctypes
import re
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

from harness.checks import PATIENCE_S

LIBRARY, SERVER, COMPILER = sys.argv[1:4]
ROOT = Path(__file__).resolve().parents[2]
CLOSED = -1
SETTINGS = {"enable-debug-command": "local", "proto-max-bulk-len": "1mb"}

HF = ctypes.CDLL(LIBRARY)
HF.hf_open.restype = HF.hf_session_new.restype = ctypes.c_void_p

# Each step is a client's number and what it sends. After the step, the test waits until that client
# has received everything, unless the step ends with "...". A step without bytes only waits.
SCENES = {
    "types": [(0, b"HSET h f v\r\nHGETALL h\r\nZADD z 1.5 m\r\nZSCORE z m\r\nSADD s m\r\n"
                  b"SMEMBERS s\r\nGET none\r\nLPOP none 2\r\nLPOP h\r\nNOSUCH a\r\nGET\r\n"
                  b"DEBUG PROTOCOL bignum\r\nDEBUG PROTOCOL true\r\nDEBUG PROTOCOL verbatim\r\n")],
    "inline": [(0, b"\r\n\nECHO 'a b'\nECHO \"\\x00\\n\"\r\n*0\r\n*-1\r\nPING\r\n")],
    "long value": [(0, b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$300000\r\n" + b"v" * 300000 + b"\r\n"),
                   (0, b"GET k\r\nPING\r\nMGET k k\r\n")],
    "long pipeline": [(0, b"INCR n\r\n" * 2000)],
    "bad quotes": [(0, b"PING\r\nECHO \"a\r\nPING\r\n")],
    "bad count": [(0, b"PING\r\n*x\r\n")],
    "bad length": [(0, b"*1\r\n$1048577\r\n")],
    "long line": [(0, b"a" * 70000)],
    "browser": [(0, b"POST / HTTP/1.1\r\nSET k v\r\n"), (1, b"GET k\r\n")],
    "quit": [(0, b"PING\r\nQUIT\r\nSET k v\r\n"), (1, b"GET k\r\n")],
    "hello": [(0, b"HELLO 4\r\nHELLO 3 SETNAME n\r\nGET k\r\nHELLO 2\r\nCLIENT GETNAME\r\n")],
    "transaction": [(0, b"WATCH k\r\nMULTI\r\nINCR k\r\n"), (1, b"SET k 5\r\n"),
                    (0, b"EXEC\r\nMULTI\r\nINCR k\r\nBLPOP l 0\r\nEXEC\r\n"),
                    (0, b"MULTI\r\nNO\r\nEXEC\r\n")],
    "client reply": [(0, b"CLIENT REPLY SKIP\r\nINCR k\r\nINCR k\r\nCLIENT REPLY OFF\r\nINCR k\r\n"
                         b"BLPOP l 0.01\r\nCLIENT REPLY ON\r\nGET k\r\n")],
    "reset": [(0, b"SELECT 2\r\nSET k v\r\nMULTI\r\nRESET\r\nGET k\r\n")],
    "script": [(0, b"EVAL \"for i=1,3000000 do end return {1,'a',redis.call('INCR','k')}\" 0\r\n"
                   b"GET k\r\n")],
    "blocking": [(0, b"PING\r\nBLPOP l 0\r\nLLEN l\r\n..."), (1, b"RPUSH l a b\r\n"), (0, b""),
                 (0, b"BZPOPMIN z 0.01\r\nWAIT 1 10\r\n")],
    "pubsub": [(0, b"SUBSCRIBE a b\r\nPSUBSCRIBE a*\r\nSSUBSCRIBE s\r\nGET k\r\n"),
               (1, b"PUBLISH a 1\r\nSPUBLISH s 2\r\n"), (0, b""),
               (0, b"UNSUBSCRIBE b a\r\nPUNSUBSCRIBE\r\nRESET\r\n"), (1, b"PUBLISH a 3\r\n")],
    "own message": [(0, b"MULTI\r\nSUBSCRIBE a\r\nPUBLISH a 1\r\nEXEC\r\n"), (0, b"")],
    "tracking": [(0, b"CLIENT TRACKING ON\r\nGET k\r\nGET j\r\n"), (1, b"SET k v\r\n"), (0, b""),
                 (1, b"FLUSHALL\r\n"), (0, b"")],
    "broadcast": [(0, b"CLIENT TRACKING ON BCAST PREFIX p\r\n"), (1, b"MSET p1 a q b\r\n"),
                  (0, b"")],
    "monitor": [(0, b"MONITOR\r\n"), (1, b"SET k \"a\\nb\"\r\n"), (0, b"")],
    "kill": [(0, b"PING\r\n"), (1, b"CLIENT KILL TYPE normal\r\n"), (0, b"")],
    "acl": [(0, b"ACL SETUSER u on >p ~a* +get +ping +acl\r\nAUTH u x\r\nAUTH u p\r\nGET a\r\n"
                b"GET b\r\nSET a 1\r\nACL WHOAMI\r\n"), (1, b"ACL DELUSER u\r\n"), (0, b"")],
    "password": [(0, b"CONFIG SET requirepass p\r\n"), (1, b"GET k\r\n"), (2, b"*11\r\n"),
                 (1, b"AUTH p\r\n*11\r\n$4\r\nMGET\r\n" + b"$1\r\nk\r\n" * 10),
                 (0, b"CONFIG SET requirepass ''\r\n")],
}  # fmt: skip


class SocketClient:
    def __init__(self, path):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(PATIENCE_S)
        self.socket.connect(path)
        self.received = b""
        self.closed = False

    def send(self, data):
        try:
            self.socket.sendall(data)
        except (BrokenPipeError, ConnectionResetError):
            pass

    def receive(self):
        try:
            data = self.socket.recv(1 << 20)
        except ConnectionResetError:
            data = b""
        self.received += data
        self.closed = not data

    def close(self):
        self.send(b"QUIT\r\n")
        while not self.closed:
            self.receive()
        self.socket.close()


class StreamClient:
    def __init__(self, db):
        self.session = ctypes.c_void_p(HF.hf_session_new(db))
        HF.hf_session_set_protocol(self.session, 2)
        self.received = b""
        self.closed = False

    def call(self, function, *arguments):
        replies, size = ctypes.c_void_p(), ctypes.c_size_t()
        status = function(self.session, *arguments, ctypes.byref(replies), ctypes.byref(size))
        self.received += ctypes.string_at(replies, size.value)
        self.closed = status == CLOSED
        return status != 1 or size.value > 0

    def send(self, data):
        self.call(HF.hf_session_feed, data, ctypes.c_size_t(len(data)))

    def receive(self):
        if not self.call(HF.hf_session_read, ctypes.c_int64(PATIENCE_S * 1000)):
            raise TimeoutError(self.received)

    def close(self):
        self.send(b"QUIT\r\n")
        while not self.closed:
            self.receive()
        HF.hf_session_free(self.session)


def play(connect, protocol, steps):
    """Returns what each client has received, without times, addresses and client IDs."""
    clients = {}
    for number, data in [(0, b"FLUSHALL\r\n")] + steps:
        if number not in clients:
            clients[number] = connect()
            if protocol == 3:
                clients[number].send(b"HELLO 3\r\n")
        client = clients[number]
        marks = client.received.count(b"'MARK'")
        waits = not data.endswith(b"...")
        # MARK is an unknown command in every state, and its error follows all earlier output.
        client.send(data + b"MARK\r\n" if waits else data[:-3])
        while waits and not client.closed and client.received.count(b"'MARK'") == marks:
            client.receive()
    for client in clients.values():
        client.close()
    varying = rb"(?<=\$2\r\nid\r\n):\d+|\+\d+\.\d+ \[0 \S+\]"
    return [re.sub(varying, b"?", client.received) for client in clients.values()]


class SameBytes(unittest.TestCase):
    def start_server(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="holdfast-test-"))
        path = folder + "/socket"
        options = {"port": "0", "unixsocket": path, "dir": folder, "appendonly": "no", "save": "",
                   "io-threads": "1", **SETTINGS}  # fmt: skip
        words = [word for name, value in options.items() for word in ("--" + name, value)]
        server = self.enterContext(subprocess.Popen([SERVER, *words], stdout=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        deadline = time.monotonic() + PATIENCE_S
        while True:
            self.assertIsNone(server.poll())
            self.assertLess(time.monotonic(), deadline)
            with socket.socket(socket.AF_UNIX) as probe:
                if probe.connect_ex(path) == 0:
                    probe.sendall(b"DBSIZE\r\n")
                    if probe.recv(100).startswith(b":"):
                        return path
            time.sleep(0.01)

    def test_a_stream_returns_what_a_server_sends(self):
        self.maxDiff = 4000
        path = self.start_server()
        words = [word.encode() for pair in SETTINGS.items() for word in pair]
        settings = (ctypes.c_char_p * len(words))(*words)
        db = ctypes.c_void_p(HF.hf_open(None, settings, ctypes.c_size_t(len(SETTINGS)), None))
        for name, steps in SCENES.items():
            for protocol in (2, 3):
                with self.subTest(name, protocol=protocol):
                    expected = play(lambda: SocketClient(path), protocol, steps)
                    self.assertEqual(expected, play(lambda: StreamClient(db), protocol, steps))
        self.assertEqual(0, HF.hf_close(db, None))


class Manual(unittest.TestCase):
    def test_the_examples_compile_and_run(self):
        page = (ROOT / "docs" / "c-api.md").read_text(encoding="utf-8")
        program, fragment = re.findall(r"```c\n(.*?)```", page, re.DOTALL)
        source = program + "void subscribe(hf_db* db) {\n" + fragment + "}\n"
        library = Path(LIBRARY).resolve()
        with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
            subprocess.run(
                [COMPILER, "-x", "c", "-std=c99", "-pedantic", "-Wall", "-Wextra", "-Werror",
                 f"-I{ROOT}/engine/include", "-", "-x", "none", library,
                 f"-Wl,-rpath,{library.parent}", "-o", "app"],
                input=source, text=True, cwd=folder, check=True,
            )  # fmt: skip
            for visit in (1, 2):
                output = subprocess.check_output(["./app"], cwd=folder, timeout=PATIENCE_S)
                self.assertEqual(b"visit %d\n+OK\r\n$5\r\nhello\r\n" % visit, output)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
