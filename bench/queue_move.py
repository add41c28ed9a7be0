#!/usr/bin/env python3
"""Moves a Dramatiq queue from Redis to Holdfast while jobs are enqueued and processed.

It follows the steps of docs/migrate.md. The library connects through a relay that stands for a DNS
name or a load balancer: at the switch the relay closes its connections once, and leads new ones to
Holdfast. The library is installed as for tests/libraries/run.
The exit status is 1 if a job was lost.
"""

import argparse
import contextlib
import os
import socket
import subprocess
import sys
import threading
import time

from harness.catalogue import CASES
from harness.checks import LONG_PATIENCE_S
from harness.installing import Command, install
from harness.replication import catch_up, follow, info, peer, run
from harness.server_process import (REDIS_SERVER, REPOSITORY, ServerProcess, add_server_argument,
                                    logged, server_under_test)

TESTS = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "tests")
JOBS_PROGRAM = os.path.join(TESTS, "libraries", "python", "queue_move_jobs.py")
PHASE_S = 2


class Relay:
    """Passes connections on to one port at a time."""

    def __init__(self, target_port: int) -> None:
        self.target_port = target_port
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self.listener.getsockname()[1]
        self.sockets: list[socket.socket] = []
        self.lock = threading.Lock()
        threading.Thread(target=self._accept, daemon=True).start()

    def switch(self, target_port: int) -> None:
        with self.lock:
            self.target_port = target_port
            for each in self.sockets:
                with contextlib.suppress(OSError):
                    each.shutdown(socket.SHUT_RDWR)

    def _accept(self) -> None:
        while True:
            client, _ = self.listener.accept()
            with self.lock:
                server = socket.create_connection(("127.0.0.1", self.target_port))
                self.sockets += [client, server]
            for pair in ((client, server), (server, client)):
                threading.Thread(target=self._copy, args=pair, daemon=True).start()

    @staticmethod
    def _copy(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)


def move(old: ServerProcess, new: ServerProcess, command: Command) -> int:
    relay = Relay(old.port)
    environment = command.environment | {"REDIS_URL": "redis://127.0.0.1:%d/0" % relay.port}
    with subprocess.Popen(command.arguments, env=environment, text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as library:
        try:
            time.sleep(PHASE_S)
            follow(new, old)
            time.sleep(PHASE_S)
            paused_at = time.monotonic()
            run(old, "CLIENT", "PAUSE", 600_000, "WRITE")
            catch_up(old, new)
            run(new, "REPLICAOF", "NO", "ONE")
            waiting = run(new, "HLEN", "dramatiq:default.msgs")
            relay.switch(new.port)
            pause_ms = (time.monotonic() - paused_at) * 1000
            time.sleep(PHASE_S)
            report, _ = library.communicate(timeout=120)
        finally:
            library.kill()
    jobs, lost, repeated = map(int, report.split())
    print("%d jobs, of which %d were waiting at the switch: %d lost, %d repeated. "
          "Writes were paused for %.0f ms, and Holdfast has run %s commands." %
          (jobs, waiting, lost, repeated, pause_ms, info(new, "stats")["total_commands_processed"]))
    return 0 if lost == 0 and waiting > 0 else 1


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--source", default=REDIS_SERVER, help="the Redis or Valkey to move from")
    parser.add_argument("--cache", default=os.path.join(REPOSITORY, "build", "libraries"))
    arguments = parser.parse_args()
    case = next(case for case in CASES if case.name == "dramatiq")
    command = install(arguments.cache, LONG_PATIENCE_S, case.language, case.packages,
                      JOBS_PROGRAM)
    with peer(arguments.source) as old, \
            ServerProcess(server_under_test(arguments), logged("everysec")) as new:
        return move(old, new, command)


if __name__ == "__main__":
    sys.exit(main())
