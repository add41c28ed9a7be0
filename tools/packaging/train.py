#!/usr/bin/env python3
"""Runs the training load on a build that counts its branches. tools/build-profiled calls it.

The load runs on the server without the AOF, with it and beyond its memory, and then on the shared
library. The server listens only on a Unix socket in a temporary folder. The script fails if a
command returns an error, or if a part of the training did not happen or left no profile.
"""

import argparse
import contextlib
import ctypes
import multiprocessing
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

from training_load import Command, TrainingLoad, encode

PATIENCE_S = 300
CLIENTS = 4
SOCKET = "server.sock"  # It is relative, because the path of a socket must be short.
END = "end of the pipeline"
END_REPLY = END.encode() + b"\r\n"
# No value of the load contains a line break, or begins with a minus sign and a capital letter.
ERROR = re.compile(rb"^-[A-Z].*", re.MULTILINE)


class TrainingError(Exception):
    pass


def requests_of(pipeline: Iterable[Command]) -> bytes:
    return b"".join(map(encode, [*pipeline, ("ECHO", END)]))


def checked(replies: bytes) -> bytes:
    if error := ERROR.search(replies):
        raise TrainingError("a command failed: " + error[0].decode(errors="replace").strip())
    return replies


class Client:
    def __init__(self) -> None:
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(PATIENCE_S)
        self.socket.connect(SOCKET)

    def send(self, pipeline: Iterable[Command]) -> None:
        self.socket.sendall(requests_of(pipeline))

    def receive(self) -> bytes:
        replies = b""
        while not replies.endswith(END_REPLY):
            if not (more := self.socket.recv(1 << 20)):
                raise TrainingError("the server closed the connection")
            replies = checked(replies + more)
        return replies

    def call(self, *pipeline: Command) -> bytes:
        self.send(pipeline)
        return self.receive()

    def info(self, field: str) -> int:
        found = re.search(rb"^%s:(\d+)" % field.encode(), self.call(("INFO", "everything")), re.M)
        if not found:
            raise TrainingError(f"INFO has no field {field}")
        return int(found[1])

    def expect_some(self, field: str) -> None:
        if self.info(field) == 0:
            raise TrainingError(f"{field} is 0, so the load has missed a part of the server")


@contextlib.contextmanager
def new_counts(build: Path) -> Iterator[None]:
    """Checks that the process inside this block has added to the profile when it ended."""
    def newest() -> int:
        return max((file.stat().st_mtime_ns for file in build.rglob("*.gcda")), default=0)

    before = newest()
    yield
    if newest() == before:
        raise TrainingError(f"no profile was written to {build}")


def wait_until_ready(server: subprocess.Popen[bytes]) -> Client:
    deadline = time.monotonic() + PATIENCE_S
    while server.poll() is None and time.monotonic() < deadline:
        with contextlib.suppress(FileNotFoundError, ConnectionRefusedError):
            client = Client()
            client.socket.sendall(b"PING\r\n")
            if client.socket.recv(1024) == b"+PONG\r\n":
                return client
        time.sleep(0.02)
    raise TrainingError("the server did not start")


@contextlib.contextmanager
def serving(build: Path, folder: str, *options: str) -> Iterator[Client]:
    """Runs a server. It ends without a snapshot, so the next one in that folder replays the AOF."""
    os.makedirs(folder, exist_ok=True)
    # The server changes to its folder before it opens the socket.
    command = [str(build / "server/holdfast-server"), "--port", "0", "--dir", folder,
               "--unixsocket", "../" + SOCKET, "--loglevel", "warning", *options]
    with new_counts(build), open("server.log", "wb") as log:
        server = subprocess.Popen(command, stdout=log, stderr=log)
        try:
            client = wait_until_ready(server)
            yield client
            client.socket.sendall(encode(("SHUTDOWN", "NOSAVE")))
            if server.wait(PATIENCE_S) != 0:
                raise TrainingError(f"the server ended with status {server.returncode}")
        finally:
            server.kill()
            server.wait()


def run_clients(load: TrainingLoad, count: int) -> None:
    """Sends about `count` commands. Each client has one pipeline under way."""
    clients = [Client() for _ in range(CLIENTS)]
    for client in clients:
        client.send([])
    for number, pipeline in enumerate(load.pipelines(count)):
        clients[number % CLIENTS].receive()
        clients[number % CLIENTS].send(pipeline)
    for client in clients:
        client.receive()
        client.socket.close()


def train_server(build: Path) -> None:
    load = TrainingLoad(seed=1)
    fill = list(load.fill())
    with serving(build, "memory", "--appendonly", "no", "--save", "") as client:
        client.call(*fill)
        run_clients(load, 100_000)
    with serving(build, "durable", "--io-threads", "2") as client:
        client.call(*fill, ("SAVE",))
        run_clients(load, 60_000)
    with serving(build, "durable", "--appendfsync", "always") as client:
        run_clients(load, 10_000)
        client.call(("CONFIG", "SET", "appendfsync", "everysec", "maxmemory", "12mb"), ("BGSAVE",))
        run_clients(load, 60_000)
        client.expect_some("spilled_keys")
        client.expect_some("loaded_keys")


def use_library(build: Path) -> None:
    """Uses the store through RESP, as the Python and Go packages do, and through hf_execute."""
    library = ctypes.CDLL(str(build / "engine/libholdfast.so"))
    pointer, size = ctypes.c_void_p, ctypes.c_size_t
    for function in (library.hf_open, library.hf_session_new, library.hf_execute):
        function.restype = pointer
    error = ctypes.c_char_p()
    db = pointer(library.hf_open(b"embedded", None, size(0), ctypes.byref(error)))
    if not db:
        raise TrainingError(f"the library cannot open a store: {error.value!r}")
    stream, direct = (pointer(library.hf_session_new(db)) for _ in range(2))

    def feed(pipeline: Iterable[Command]) -> None:
        requests, data, length = requests_of(pipeline), pointer(), size()
        output = ctypes.byref(data), ctypes.byref(length)
        status = library.hf_session_feed(stream, requests, size(len(requests)), *output)
        checked(ctypes.string_at(data, length.value))
        while status > 0:
            status = library.hf_session_read(stream, ctypes.c_int64(1000), *output)
            checked(ctypes.string_at(data, length.value))
        if status < 0:
            raise TrainingError("the library ended the session")

    def execute(command: Command) -> None:
        words = [str(word).encode() for word in command]
        reply = pointer(library.hf_execute(direct, (ctypes.c_char_p * len(words))(*words),
                                           (size * len(words))(*map(len, words)), size(len(words))))
        error_type = 3  # This is HF_REPLY_ERROR.
        if not reply or library.hf_reply_type_of(reply) == error_type:
            raise TrainingError(f"{command[0]} failed in the library")
        library.hf_reply_free(reply)

    load = TrainingLoad(seed=2)
    feed(load.fill())
    for pipeline in load.pipelines(20_000):
        feed(pipeline)
    for pipeline in load.pipelines(10_000):
        for command in pipeline:
            execute(command)
    library.hf_session_free(stream)
    library.hf_session_free(direct)
    if library.hf_close(db, ctypes.byref(error)) != 0:
        raise TrainingError(f"the library cannot close its store: {error.value!r}")


def train_library(build: Path) -> None:
    """The library writes its profile when its process exits, so it gets a process of its own."""
    process = multiprocessing.get_context("spawn").Process(target=use_library, args=(build,),
                                                           daemon=True)
    with new_counts(build):
        process.start()
        process.join(PATIENCE_S)
        if process.exitcode != 0:
            raise TrainingError("the training of the shared library failed")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="a build with HOLDFAST_PROFILE=generate")
    build = parser.parse_args().build.resolve()
    with tempfile.TemporaryDirectory(prefix="holdfast-training-") as folder, \
            contextlib.chdir(folder):
        try:
            train_server(build)
            os.remove("server.log")
            train_library(build)
        except (TrainingError, OSError, subprocess.TimeoutExpired) as error:
            with contextlib.suppress(FileNotFoundError):
                sys.stderr.write(Path("server.log").read_text(errors="replace")[-4000:])
            sys.exit(f"train.py: {error}")


if __name__ == "__main__":
    main()
