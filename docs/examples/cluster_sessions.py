"""Login sessions that three processes of a web application share without another service.

Each process embeds one node of a cluster. To keep the example short, the processes read their
requests from a pipe instead of serving HTTP.
"""

# Output:
#   all processes see: ada ada ada
#   the leader's process was killed
#   the other two see: ada ada
#   after a logout on one of them, the other sees: nobody

import contextlib
import secrets
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from typing import TypeVar

import redis  # type: ignore[import]

import holdfast

IDLE_TIMEOUT_SECONDS = 1800
FAILOVER_SECONDS = 30
T = TypeVar("T")


def repeated(operation: Callable[[], T]) -> T:
    """Repeats an operation that a failover has interrupted.

    The first attempt may have taken effect, so this suits only operations that can run twice.
    """
    deadline = time.monotonic() + FAILOVER_SECONDS
    while True:
        try:
            return operation()
        except (redis.ConnectionError, redis.ResponseError) as error:
            passes = (isinstance(error, (redis.ConnectionError, redis.exceptions.ClusterDownError))
                      or str(error).startswith("UNCERTAIN"))
            if not passes or time.monotonic() > deadline:
                raise
        time.sleep(0.05)


def handle(store: redis.Redis, request: str, argument: str) -> object:
    if request == "login":
        token = secrets.token_hex(16)
        repeated(lambda: store.set("session:" + token, argument, ex=IDLE_TIMEOUT_SECONDS))
        return token
    if request == "user":
        user = repeated(lambda: store.getex("session:" + argument, ex=IDLE_TIMEOUT_SECONDS))
        return user or "nobody"
    if request == "logout":
        return repeated(lambda: store.delete("session:" + argument))
    return store.info("replication")["role"]


def run_application(number: int, ports: list[int]) -> None:
    cluster = holdfast.Cluster(
        peer_port=ports[number - 1],
        peers=[f"127.0.0.1:{port}" for port in ports],
        found=number == 1,
        certificate_file=f"certificates/node-{number}.crt",
        key_file=f"certificates/node-{number}.key",
        ca_file="certificates/ca.crt",
    )
    with holdfast.Redis(f"sessions-{number}", cluster=cluster, decode_responses=True) as store:
        for line in sys.stdin:
            request, _, argument = line.strip().partition(" ")
            print(handle(store, request, argument), flush=True)


def free_ports(count: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        taken = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        ports = [str(listener.getsockname()[1]) for listener in taken]
    return ports


def ask(process: "subprocess.Popen[str]", request: str) -> str:
    assert process.stdin and process.stdout
    print(request, file=process.stdin, flush=True)
    return str(process.stdout.readline()).strip()


def demonstrate() -> None:
    holdfast.make_certificates("certificates", 3)
    ports = free_ports(3)
    with contextlib.ExitStack() as stack:  # A process ends when its input is closed.
        processes = [
            stack.enter_context(subprocess.Popen([sys.executable, __file__, number, *ports],
                                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                 text=True))
            for number in "123"]
        token = ask(processes[1], "login ada")
        print("all processes see:", *(ask(process, "user " + token) for process in processes))

        leader = next(process for process in processes if ask(process, "role") == "master")
        leader.kill()
        leader.wait()
        processes.remove(leader)
        print("the leader's process was killed")
        print("the other two see:", *(ask(process, "user " + token) for process in processes))

        ask(processes[0], "logout " + token)
        print("after a logout on one of them, the other sees:", ask(processes[1], "user " + token))


if __name__ == "__main__":
    if len(sys.argv) == 1:
        demonstrate()
    else:
        run_application(int(sys.argv[1]), [int(port) for port in sys.argv[2:]])
