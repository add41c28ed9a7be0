"""A light, paced load of clients that write through all failures and record what they are told."""

import contextlib
import random
import threading
import time

from harness.nodes import BROKEN, NOTHING_RAN, is_error
from harness.resp import parse
from operator_swarm.ledger import COUNTER, COUNTER_DATABASE, INCREMENTS, Kind, State, first_error

CLIENTS = 2
PAUSE_S = 0.09
FIRST_TIMEOUT_S = 1
WAIT_MS = 200
# After any other error, such as UNCERTAIN or MISCONF, the write may have been applied.
REFUSALS = NOTHING_RAN + ("READONLY", "MASTERDOWN", "NOREPLICAS", "EXECABORT", "OOM")


class Rejected(Exception):
    """The server has answered with an error, so the client looks for another server."""


def state_after(reply):
    """What the reply to a single write or to EXEC says about the write."""
    if reply is None or is_error(reply, *REFUSALS):
        return State.ABSENT
    return State.UNCERTAIN if first_error(reply) else State.ACKNOWLEDGED


class Writer(threading.Thread):
    """One client. It holds `busy` during each step, and finds a server within the step."""

    def __init__(self, load, seed):
        super().__init__(daemon=True)
        self.load, self.ledger, self.rng = load, load.ledger, random.Random(seed)
        self.busy = threading.Lock()
        self.client = None
        self.timeout_s = FIRST_TIMEOUT_S

    def run(self):
        while not self.load.ended.wait(self.rng.uniform(0, 2 * PAUSE_S)):
            with self.busy:
                try:
                    self.step()
                except Exception as failure:  # The operator's thread reports it.
                    self.load.failure = failure
                    return

    def step(self):
        started = time.monotonic()
        try:
            if not self.client:
                self.client = self.load.find_server(self.rng).connect(timeout_s=self.timeout_s)
            self.rng.choice((self.write_pipeline, self.write_transaction, self.count))()
            self.load.steps += 1
        except (Rejected, *BROKEN) as problem:
            self.load.last_problem = str(problem)
            self.disconnect()
            if time.monotonic() - started >= self.timeout_s:
                self.timeout_s *= 2  # On a slow machine, the client becomes more patient.

    def disconnect(self):
        if self.client:
            self.client.close()
        self.client = None

    def call(self, *command):
        reply = self.client.command(*command)
        if is_error(reply):
            raise Rejected(reply)
        return reply

    def record(self, writes, replies):
        """Notes the reply to each write, and asks the replicas to confirm the writes."""
        for write, reply in zip(writes, replies):
            write.state = state_after(reply)
        if first_error(replies):
            raise Rejected(first_error(replies))
        replicas = self.load.replicas
        if not replicas or self.call("WAIT", replicas, WAIT_MS) >= replicas:
            self.ledger.confirm(write.number for write in writes
                                if write.state is State.ACKNOWLEDGED)

    def write_pipeline(self):
        writes = [self.ledger.add(self.rng.choice((Kind.SET, Kind.PUSH))) for _ in range(4)]
        replies = self.client.pipeline([write.commands()[0] for write in writes])
        self.record(writes, [parse(reply) for reply in replies])

    def execute(self, write, commands):
        self.call("MULTI")
        self.record([write], [parse(self.client.pipeline([*commands, ("EXEC",)])[-1])])

    def write_transaction(self):
        write = self.ledger.add(Kind.BOTH)
        self.execute(write, write.commands())

    def count(self):
        """The second increment reads at once what the first has written."""
        self.call("SELECT", COUNTER_DATABASE)
        for _ in range(2):
            self.call("WATCH", COUNTER)
            value = int(self.call("GET", COUNTER) or 0)
            write = self.ledger.add(Kind.INCREMENT)
            self.execute(write, [("SET", COUNTER, value + 1), ("RPUSH", INCREMENTS, write.number)])
        self.call("SELECT", 0)


class Load:
    """`find_server(rng)` names the server for a new connection. A write is confirmed when
    `replicas` replicas have it, or by its reply if that number is 0."""

    def __init__(self, ledger, seed, find_server, replicas):
        self.ledger, self.find_server, self.replicas = ledger, find_server, replicas
        self.ended = threading.Event()
        self.steps = 0  # This counts the steps that got no error.
        self.last_problem = self.failure = None
        self.writers = [Writer(self, "%s %d" % (seed, number)) for number in range(CLIENTS)]

    def start(self):
        for writer in self.writers:
            writer.start()

    def check(self):
        if self.failure:
            raise self.failure

    @contextlib.contextmanager
    def held(self):
        """Waits for the steps under way, and disconnects the clients until the block ends."""
        with contextlib.ExitStack() as locks:
            for writer in self.writers:
                locks.enter_context(writer.busy)
                writer.disconnect()
                writer.timeout_s = FIRST_TIMEOUT_S
            yield

    def close(self):
        """The servers have been killed, so no step waits for long."""
        self.ended.set()
        for writer in self.writers:
            if writer.is_alive():
                writer.join()
            writer.disconnect()
