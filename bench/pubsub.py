#!/usr/bin/env python3
"""What PUBLISH costs the server, and whether very many subscribers hear everything.

  bench/pubsub.py                                 50 subscribers, beside redis-server
  bench/pubsub.py --reference PATH/valkey-server  more servers to compare with
  bench/pubsub.py --pipeline 1                    one message a round trip
  bench/pubsub.py --many                          10,000 subscribers, 1,000 messages a second

CPU is that of the server's process, for each message to all subscribers.
"""

import argparse
import multiprocessing
import os
import resource
import select
import socket
import subprocess
import threading
import time
from multiprocessing.connection import Connection

from harness.resp import encode
from harness.server_process import (REDIS_SERVER, TICKS_PER_S, ServerProcess, add_server_argument,
                                    server_under_test)

PAYLOAD = b"x" * 100
MESSAGE = b"*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$100\r\n" + PAYLOAD + b"\r\n"
SUBSCRIBED = b"*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n"


def cpu_seconds(pid: int) -> float:
    with open("/proc/%d/stat" % pid) as file:
        fields = file.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / TICKS_PER_S


def memory_mb(pid: int) -> int:
    with open("/proc/%d/statm" % pid) as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") >> 20


def drain(port: int, subscribers: int, messages: int, pipe: Connection) -> None:
    """Reads until every subscriber has got all bytes of all messages."""
    poll, clients, missing = select.epoll(), {}, {}
    for _ in range(subscribers):
        client = socket.create_connection(("127.0.0.1", port))
        client.sendall(encode("SUBSCRIBE", "news"))
        clients[client.fileno()] = client
        missing[client.fileno()] = len(SUBSCRIBED) + messages * len(MESSAGE)
        poll.register(client.fileno(), select.EPOLLIN)
    buffer = bytearray(1 << 20)
    said = left = subscribers
    while left:
        for number, _ in poll.poll():
            got = clients[number].recv_into(buffer)
            if not got:
                pipe.send("a subscriber was cut off")
                return
            before, missing[number] = missing[number], missing[number] - got
            if said and before > messages * len(MESSAGE) >= missing[number]:
                said -= 1
                if not said:
                    pipe.send("all subscribed")
            left -= missing[number] == 0
    pipe.send("all heard")


class Listeners:
    """A process of subscribers."""

    def __init__(self, server: ServerProcess, subscribers: int, messages: int) -> None:
        self.pipe, end = multiprocessing.Pipe()
        self.process = multiprocessing.Process(target=drain, args=(server.port, subscribers,
                                                                   messages, end))
        self.process.start()
        self.expect("all subscribed")

    def expect(self, what: str) -> None:
        said = self.pipe.recv() if self.pipe.poll(300) else "nothing"
        if said != what:
            raise SystemExit("%s instead of %r" % (said, what))

    def end(self) -> None:
        self.expect("all heard")
        self.process.join()


def measure(binary: str, options: argparse.Namespace) -> None:
    """Microseconds of the server's CPU for each message, while publishers send what it can take."""
    with ServerProcess(binary, ["--save", "", "--appendonly", "no"]) as server:
        listeners = Listeners(server, options.subscribers, options.messages)
        before, start = cpu_seconds(server.process.pid), time.monotonic()
        subprocess.run(["redis-benchmark", *server.tool_flags(), "-q", "-n", str(options.messages),
                        "-c", str(options.publishers), "-P", str(options.pipeline),
                        "PUBLISH", "news", PAYLOAD], check=True, stdout=subprocess.DEVNULL)
        listeners.end()
        used, seconds = cpu_seconds(server.process.pid) - before, time.monotonic() - start
        print("%-20s %6.1f us of CPU a message, %6.0f messages/s" % (
            os.path.basename(binary), 1e6 * used / options.messages, options.messages / seconds),
            flush=True)


def many(binary: str, subscribers: int, per_second: int, seconds: int) -> None:
    """A steady stream to very many."""
    count = per_second * seconds
    flags = ["--save", "", "--appendonly", "no", "--maxclients", subscribers + 100]
    with ServerProcess(binary, flags) as server:
        listeners = Listeners(server, subscribers, count)
        idle_mb = most_mb = memory_mb(server.process.pid)
        before, start = cpu_seconds(server.process.pid), time.monotonic()
        # It does not wait for replies: a turn of the server takes what has come meanwhile.
        with server.connect(timeout_s=300) as client:
            replies = threading.Thread(target=lambda: [client.read_reply() for _ in range(count)])
            replies.start()
            for number in range(0, count, 10):
                client.send(encode("PUBLISH", "news", PAYLOAD) * 10)
                most_mb = max(most_mb, memory_mb(server.process.pid))
                time.sleep(max(0, start + (number + 10) / per_second - time.monotonic()))
            replies.join()
        published = time.monotonic() - start
        listeners.end()
        print("%s: %d subscribers heard %d messages each; published in %.1f s, heard in %.1f s; "
              "%.1f s of CPU; memory %d MB, at most %d MB"
              % (os.path.basename(binary), subscribers, count, published, time.monotonic() - start,
                 cpu_seconds(server.process.pid) - before, idle_mb, most_mb), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--reference", action="append", default=[REDIS_SERVER])
    parser.add_argument("--subscribers", type=int, default=50)
    parser.add_argument("--publishers", type=int, default=50)
    parser.add_argument("--pipeline", type=int, default=16)
    parser.add_argument("--messages", type=int, default=100_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--many", action="store_true")
    parser.add_argument("--seconds", type=int, default=10)
    options = parser.parse_args()
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    binary = server_under_test(options)
    if options.many:
        return many(binary, max(options.subscribers, 10_000), 1000, options.seconds)
    for _ in range(options.rounds):
        for server in [binary] + options.reference:
            measure(server, options)


if __name__ == "__main__":
    main()
