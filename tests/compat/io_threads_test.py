#!/usr/bin/env python3
"""By default, clients on the server's machine leave one I/O thread unused, and others do not."""

import contextlib
import os
import re
import sys
from pathlib import Path

from harness import skips
from harness.cases import cases_in, run_suite
from harness.checks import expect
from harness.namespaces import NotPermitted, add_address, private_network
from harness.resp import Client
from harness.server_process import ServerProcess

REMOTE = "10.29.0.1"  # It exists only in the test's private network.


def threads_used(server, host):
    """Counts the epoll sets that have one of many new clients. Each I/O thread has its own."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(server.port, host=host))
                   for _ in range(min(os.cpu_count(), 128) + 8)]
        sockets = {re.search(rb" fd=(\d+)", client.must("CLIENT", "INFO"))[1] for client in clients}
        count = 0
        for path in Path(f"/proc/{server.pid}/fdinfo").iterdir():
            with contextlib.suppress(FileNotFoundError):
                count += not sockets.isdisjoint(re.findall(rb"tfd:\s*(\d+)", path.read_bytes()))
        return count


def case_a_given_number_applies_to_local_clients(binary, folder):
    with ServerProcess(binary, ["--io-threads", 3], folder) as server:
        used = threads_used(server, "127.0.0.1")
        expect(f"the clients use 3 threads, not {used}", used == 3)


def case_the_default_leaves_local_clients_a_core(binary, folder):
    flags = ["--io-threads", 0, "--bind", "127.0.0.1", REMOTE, "--protected-mode", "no"]
    try:
        with private_network():
            add_address(REMOTE)
            with ServerProcess(binary, flags, folder) as server:
                remote, local = threads_used(server, REMOTE), threads_used(server, "127.0.0.1")
                expect(f"remote clients use {remote} threads, and local ones {local}",
                       local == max(remote - 1, 1))
    except NotPermitted as reason:
        skips.skip("remote client", str(reason))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
