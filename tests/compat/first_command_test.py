#!/usr/bin/env python3
"""A client that connects as soon as the port is open gets no LOADING from a quick start.

It is not left hanging either if the start fails or is stopped.

  first_command_test.py [--server PATH]
"""

import os
import signal
import sys
import time

from harness.cases import cases_in, run_suite
from harness.checks import Failed, expect
from harness.resp import Client, ConnectionLost, encode
from harness.server_process import ServerProcess
from loading_test import KEYS, LOADING, write_log

QUICK_START_S = 2  # kSmallLoadingWait in server/main.cc


def connect_early(server, unix_path=None):
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline and server.alive():
        try:
            return Client(server.port, timeout_s=30, unix_path=unix_path)
        except (ConnectionRefusedError, FileNotFoundError):
            time.sleep(0.001)
    raise Failed("no connection was accepted:\n" + server.output())


def check_starts(binary, folder, tls=False, unix_path=None):
    """The first start is on an empty directory, and the others replay a few keys."""
    flags = ["--unixsocket", unix_path] if unix_path else []
    with ServerProcess(binary, flags, folder=folder, start=False, tls=tls) as server:
        for start in range(4):
            launched = time.monotonic()
            server.launch()
            with connect_early(server, unix_path) as client:
                reply = client.raw_command("INCR", "starts")
                if reply == LOADING and time.monotonic() - launched >= QUICK_START_S:
                    server.wait_ready()  # the machine is busy, and the start really was slow
                    reply = client.raw_command("INCR", "starts")
                expect("the first reply is %r" % reply, reply == b":%d\r\n" % (start + 1))
                client.pipeline([("SET", "key:%d" % i, start) for i in range(1000)])
            server.kill()


def case_tcp(binary, folder):
    check_starts(binary, folder)


def case_tls(binary, folder):
    check_starts(binary, folder, tls=True)


def case_unix_socket(binary, folder):
    check_starts(binary, folder, unix_path=os.path.join(folder, "socket"))


def check_interrupted_start(binary, folder, interrupt, status):
    path = os.path.join(folder, "socket")
    with ServerProcess(binary, ["--unixsocket", path, "--pidfile", "pid"], folder=folder,
                       start=False, tls=False) as server:
        server.launch()
        clients = [connect_early(server, path), connect_early(server)]
        for client in clients:
            try:
                client.send(encode("GET", "absent"))
            except ConnectionLost:
                pass
        interrupt(server)
        for client in clients:
            with client:
                reply = client.read_until_closed()
                expect("the reply is %r" % reply,
                       reply in (b"", LOADING) or (status == 0 and reply == b"$-1\r\n"))
        expect("the exit status is not %d" % status, server.process.wait(30) == status)


def case_failed_start(binary, folder):
    write_log(folder, 5 * KEYS)
    with open(os.path.join(folder, "appendonlydir", "appendonly.aof.1.incr.aof"), "ab") as log:
        log.write(b"garbage\r\n" + encode("SET", "a", "b"))
    check_interrupted_start(binary, folder, lambda server: None, 1)


def case_stopped_start(binary, folder):
    def stop(server):
        # Signals are handled from the moment the pid file exists.
        while server.alive() and not os.path.exists(os.path.join(folder, "pid")):
            time.sleep(0.001)
        server.process.send_signal(signal.SIGTERM)

    write_log(folder, 5 * KEYS)
    check_interrupted_start(binary, folder, stop, 0)


def main():
    return run_suite(__doc__, cases_in(globals()))


if __name__ == "__main__":
    sys.exit(main())
