#!/usr/bin/env python3
"""By default, local clients use the last I/O thread only while the server is the bottleneck.

A connection that moves to another thread keeps its session and gets its messages.
"""

import contextlib
import os
import re
import sys
from pathlib import Path

from harness import skips
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.namespaces import NotPermitted, add_address, private_network
from harness.resp import Client, encode, parse
from harness.server_process import ServerProcess

REMOTE = "10.29.0.1"  # It exists only in the test's private network.
DEFAULT = ["--io-threads", 0, "--enable-debug-command", "yes"]


@contextlib.contextmanager
def many_clients(server, host="127.0.0.1"):
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(Client(server.port, host, PATIENCE_S))
               for _ in range(2 * min(os.cpu_count(), 128) + 8)]


def threads_used(server, clients):
    """Counts the epoll sets that have one of the clients. Each I/O thread has its own."""
    sockets = {re.search(rb" fd=(\d+)", client.must("CLIENT", "INFO"))[1] for client in clients}
    count = 0
    for path in Path(f"/proc/{server.pid}/fdinfo").iterdir():
        with contextlib.suppress(FileNotFoundError):
            count += not sockets.isdisjoint(re.findall(rb"tfd:\s*(\d+)", path.read_bytes()))
    return count


def all_threads(server):
    """The main thread is an I/O thread too."""
    count = 1
    for path in Path(f"/proc/{server.pid}/task").glob("*/comm"):
        with contextlib.suppress(OSError):
            count += path.read_text() == "hf-io\n" and int(path.parent.name) != server.pid
    return count


def await_light_load(server, clients):
    """No thread is spared if a CPU quota already leaves cores unused."""
    def spares_a_thread():
        threads = all_threads(server)
        return threads_used(server, clients) == threads - (threads >= max(os.cpu_count(), 2))
    eventually("local clients leave a core free", spares_a_thread, PATIENCE_S)


def load_heavily(server, clients):
    def uses_all_threads():
        for _ in range(25):
            for client in clients:
                client.send(encode("DEBUG", "SLEEP", "0.005") + encode("INCR", "count"))
            for client in clients:
                expect("the replies keep their order", parse(client.read_reply()) == "OK"
                       and parse(client.read_reply()) > 0)
        return threads_used(server, clients) == all_threads(server)
    eventually("slow commands use all threads", uses_all_threads, PATIENCE_S)


def case_an_explicit_number_applies_to_local_clients(binary, folder):
    with ServerProcess(binary, ["--io-threads", 3], folder) as server:
        with many_clients(server) as clients:
            expect("the clients use 3 threads", threads_used(server, clients) == 3)


def case_remote_clients_use_all_threads(binary, folder):
    flags = [*DEFAULT, "--bind", "127.0.0.1", REMOTE, "--protected-mode", "no"]
    try:
        with private_network():
            add_address(REMOTE)
            with ServerProcess(binary, flags, folder) as server, many_clients(server) as local:
                await_light_load(server, local)
                with many_clients(server, REMOTE) as remote:
                    expect("they use all", threads_used(server, remote) == all_threads(server))
    except NotPermitted as reason:
        skips.skip("remote client", str(reason))


def case_sessions_survive_moves(binary, folder):
    with ServerProcess(binary, DEFAULT, folder) as server, many_clients(server) as clients:
        await_light_load(server, clients)
        ids = [client.must("CLIENT", "ID") for client in clients]
        for client in clients:
            client.pipeline([("SELECT", 3), ("WATCH", "count")])
        load_heavily(server, clients)
        await_light_load(server, clients)
        for client, number in zip(clients, ids):
            expect("the ID stays", client.must("CLIENT", "ID") == number)
            expect("the database stays", b" db=3 " in client.must("CLIENT", "INFO"))
            expect("the watch stays", client.pipeline([("MULTI",), ("EXEC",)])[1] == b"*-1\r\n")
        load_heavily(server, clients)
        expect("the server stops cleanly", server.terminate(PATIENCE_S) == 0)


def case_others_reach_a_moved_connection(binary, folder):
    with ServerProcess(binary, DEFAULT, folder, tls=True) as server:
        with many_clients(server) as clients, server.connect(timeout_s=PATIENCE_S) as other:
            load_heavily(server, clients)
            for client in clients:
                client.send(encode("BLPOP", "list", 0) + encode("SUBSCRIBE", "channel"))
            blocked = b"blocked_clients:%d\r" % len(clients)
            eventually("all are blocked", lambda: blocked in other.must("INFO"), PATIENCE_S)
            other.must("RPUSH", "list", *["item"] * len(clients))
            for client in clients:
                expect("it gets an item", parse(client.read_reply()) == [b"list", b"item"])
                client.read_reply()
            other.must("PUBLISH", "channel", "text")
            for client in clients:
                expect("it gets the message", parse(client.read_reply())[-1] == b"text")
            other.must("CLIENT", "KILL", "TYPE", "pubsub")
            expect("all are closed", not any(client.read_until_closed() for client in clients))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
