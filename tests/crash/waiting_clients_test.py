#!/usr/bin/env python3
"""Clients wait for lists while others fill them, close their connections and end their waits, and
all keys go to the cold tier now and then. Every element is delivered once or is still there, what
one client takes of one list comes in order, and a restart gives the same data set.

Under ThreadSanitizer this is the run that looks for races among waiters (tools/dev/sanitize).

  waiting_clients_test.py --self-test      redis-server, then with elements that are taken twice

This command runs a longer campaign:

  waiting_clients_test.py --elements 100000 --clients 50
"""

import random
import sys
import threading
import time

from harness.cases import option, run_campaign
from harness.checks import PATIENCE_S
from harness.resp import ConnectionLost, encode
from harness.server_process import REDIS_SERVER, ServerFailed, ServerProcess, is_redis, logged

FLAGS = ["--enable-debug-command", "yes"]
KEYS = [b"queue:%d" % i for i in range(4)]
SHORT_WAIT = b"0.05"


class Shared:
    """What all threads know."""

    def __init__(self, server):
        self.server = server
        self.pushing = True
        self.problems = []
        self.lock = threading.Lock()

    def tell(self, problem):
        with self.lock:
            self.problems.append(problem)


class Producer:
    """Puts numbered elements behind lists, alone or several in a transaction."""

    def __init__(self, shared, number, elements, seed):
        self.shared = shared
        self.name = b"p%d" % number
        self.elements = elements
        self.rng = random.Random(seed)
        self.pushed = []

    def run(self):
        with self.shared.server.connect(timeout_s=PATIENCE_S) as client:
            while len(self.pushed) < self.elements:
                batch = [b"%s:%d" % (self.name, len(self.pushed) + i)
                         for i in range(self.rng.choice([1, 1, 1, 2, 5]))]
                key = self.rng.choice(KEYS)
                commands = [(b"RPUSH", key, *batch)]
                if self.rng.random() < 0.2:
                    commands = [(b"MULTI",), *((b"RPUSH", key, one) for one in batch), (b"EXEC",)]
                client.pipeline(commands)
                self.pushed += batch


class Consumer:
    """Takes elements in every way that waits; now and then it goes while it waits."""

    def __init__(self, shared, number, seed):
        self.shared = shared
        self.rng = random.Random(seed)
        self.moved = b"moved:%d" % number
        self.taken = []
        self.left = 0  # each time it may have taken an element along

    def _command(self):
        keys = self.rng.sample(KEYS, self.rng.choice([1, 2, 4]))
        return self.rng.choice([
            (b"BLPOP", *keys, SHORT_WAIT),
            (b"BLPOP", *keys, SHORT_WAIT),
            (b"BLMPOP", SHORT_WAIT, b"%d" % len(keys), *keys, b"LEFT", b"COUNT", b"3"),
            (b"BLMOVE", keys[0], self.moved, b"LEFT", b"RIGHT", SHORT_WAIT)])

    def _take(self, client):
        command = self._command()
        reply = client.command(*command)
        if reply is None or isinstance(reply, str):  # in vain, or ended by CLIENT UNBLOCK
            return False
        if command[0] == b"BLMPOP":
            self.taken += reply[1]
        elif command[0] == b"BLPOP":
            self.taken.append(reply[1])
        return True

    def run(self):
        client = self.shared.server.connect(timeout_s=PATIENCE_S)
        idle = 0
        while self.shared.pushing or idle < 5:
            idle = 0 if self._take(client) else idle + 1
            if self.shared.pushing and self.rng.random() < 0.01:
                client.send(encode(b"BLPOP", *KEYS, b"0"))
                client.close()
                self.left += 1
                client = self.shared.server.connect(timeout_s=PATIENCE_S)
        client.close()


def disturb(shared, rng, tiered):
    """Ends waits, and makes all keys cold."""
    with shared.server.connect(timeout_s=PATIENCE_S) as client:
        while shared.pushing:
            lines = client.must("CLIENT", "LIST").decode().splitlines()
            waiting = [line.split()[0][3:] for line in lines if " cmd=bl" in line]
            if waiting:
                client.command("CLIENT", "UNBLOCK", rng.choice(waiting),
                               rng.choice(["ERROR", "TIMEOUT"]))
            if tiered and rng.random() < 0.2:
                client.must("DEBUG", "SPILL")
            time.sleep(0.002)


def started(shared, *targets):
    def guarded(target):
        try:
            target()
        except (ConnectionLost, OSError, AssertionError) as error:
            shared.tell("a thread ended early: %r" % error)
    threads = [threading.Thread(target=guarded, args=(target,), daemon=True) for target in targets]
    for thread in threads:
        thread.start()
    return threads


def ended(shared, threads):
    for thread in threads:
        thread.join(300)
        if thread.is_alive():
            shared.tell("a client did not come to its end")


def numbers_in_order(taken):
    """Whether the elements of each producer come in the order in which he pushed them: those that
    went through different lists may not."""
    newest = {}
    for element in taken:
        producer, number = element.split(b":")
        if newest.get(producer, -1) >= int(number):
            return False
        newest[producer] = int(number)
    return True


def account(shared, producers, consumers):
    """Every element was taken once or is still there."""
    with shared.server.connect(timeout_s=PATIENCE_S) as client:
        there = [element for key in KEYS + [consumer.moved for consumer in consumers]
                 for element in client.must("LRANGE", key, "0", "-1")]
    found = there + [element for consumer in consumers for element in consumer.taken]
    pushed = [element for producer in producers for element in producer.pushed]
    if len(set(found)) != len(found):
        shared.tell("%d elements were delivered twice" % (len(found) - len(set(found))))
    missing = set(pushed) - set(found)
    if len(missing) > sum(consumer.left for consumer in consumers):
        shared.tell("%d elements are lost: %r" % (len(missing), sorted(missing)[:5]))
    if set(found) - set(pushed):
        shared.tell("elements that nobody pushed: %r" % sorted(set(found) - set(pushed))[:5])


def run_round(binary, seed, arguments, plant=False):
    server = ServerProcess(binary, logged("everysec", FLAGS + (
        [] if is_redis(binary) else ["--io-threads", "4"])))
    shared = Shared(server)
    producers = [Producer(shared, i, arguments.elements, "%s/p%d" % (seed, i)) for i in range(4)]
    consumers = [Consumer(shared, i, "%s/c%d" % (seed, i)) for i in range(arguments.clients)]
    try:
        begun = time.monotonic()
        taking = started(shared, *(consumer.run for consumer in consumers))
        other = started(shared, lambda: disturb(shared, random.Random(seed), not is_redis(binary)))
        ended(shared, started(shared, *(producer.run for producer in producers)))
        shared.pushing = False
        ended(shared, taking + other)
        if plant:
            consumers[0].taken += consumers[1].taken[:1]
        account(shared, producers, consumers)
        digests = []
        for _ in range(2):
            with server.connect(timeout_s=PATIENCE_S) as client:
                digests.append(client.must("DEBUG", "DIGEST"))
            server.terminate()
            server.start()
        if digests[0] != digests[1]:
            shared.tell("the log gives another data set")
        print("  %d elements, %d taken, %d clients left while they waited, %.0f s: %d problems"
              % (sum(len(p.pushed) for p in producers), sum(len(c.taken) for c in consumers),
                 sum(c.left for c in consumers), time.monotonic() - begun, len(shared.problems)),
              flush=True)
    except (ConnectionLost, ServerFailed, AssertionError) as error:
        shared.tell("%r\n%s" % (error, server.output()))
    finally:
        server.stop(remove=True)
    return shared.problems


def one_producer(binary, elements):
    """Nobody else: what one client takes of one list comes in the order of the pushes."""
    server = ServerProcess(binary, logged("no", FLAGS))
    shared = Shared(server)
    taken = []

    def take():
        with server.connect(timeout_s=PATIENCE_S) as client:
            while len(taken) < elements:
                taken.append(client.command(b"BLPOP", KEYS[0], b"0")[1])

    try:
        taking = started(shared, take)
        with server.connect(timeout_s=PATIENCE_S) as client:
            client.pipeline([(b"RPUSH", KEYS[0], b"p:%d" % i) for i in range(elements)])
        ended(shared, taking)
        if not numbers_in_order(taken):
            shared.tell("elements came out of order")
    finally:
        server.stop(remove=True)
    return shared.problems


def self_test(options):
    if run_round(REDIS_SERVER, options.seed, options) or one_producer(REDIS_SERVER, 1000):
        return ["redis-server does not pass"]
    found = run_round(REDIS_SERVER, options.seed, options, plant=True)
    if not any("twice" in problem for problem in found):
        return ["an element that was delivered twice went unnoticed"]
    return []


def run(options):
    return (run_round(options.server, options.seed, options)
            + one_producer(options.server, options.elements))


OPTIONS = [
    option("--clients", type=int, default=12),
    option("--elements", type=int, default=4000, help="of each of 4 producers"),
]


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run, options=OPTIONS, seed=True, self_test=self_test))
