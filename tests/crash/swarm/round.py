"""One round: lanes of traffic race with each other and with some disturbances."""

import contextlib
import time

from harness.resp import parse_info
from swarm import invariants
from swarm.connections import EVERYTHING, Connection, Lane, complete, exchange
from swarm.contents import settle
from swarm.finding import Finding
from swarm.framing import GAVE_UP_WAITING, Request
from swarm.model import DROPS_ALL
from swarm.server import LONG_WORK_FACTOR


class Killed(Exception):
    """The round has ended in the planned kill -9. Disturbances do not get to their second half."""


class Errand(Request):
    """A command of a disturbance. `reply` stays None until the round has brought it."""

    reply = None

    def results(self, replies, _refusals):
        self.reply = replies[-1]
        return ()


class Round:
    """Disturbances add connections and commands to it before its traffic starts."""

    def __init__(self, life, rng, plan):
        self.life, self.rng = life, rng
        self.server, self.model, self.durability = life.server, life.model, life.durability
        self.cleanup = contextlib.ExitStack()
        self.started_at = time.monotonic()
        depth = rng.choice((4, 16, 100, EVERYTHING))
        self.lanes = [self.own(Lane(self.server.front, requests, database, depth))
                      for database, requests in plan]
        self.errands = []
        self.unread = []
        self.observers = []  # Disturbances may add their own to those that watch the server.
        self.last_before_traffic = []  # Functions that run once all clients have connected.
        self.first_after_traffic = []  # Functions that run before the invariants are checked.
        self.refusals = self.server.configuration.refusals | life.refusals
        self.limits = [self.server.configuration["maxmemory"]]
        self.evicts_any_page = self.server.configuration.evicts_any_page
        self.idle_bytes = 0  # The size of the keys that idle clients may hold in memory.
        self.flush = None  # An errand that empties databases, and their numbers.
        self.observed = rng.random() < 0.7  # INFO makes the server look keys up, which hides cases.

    def own(self, connection):
        """Closes the connection when the round ends."""
        self.cleanup.callback(connection.close)
        return connection

    def connect(self, invalidations=False):
        """A connection that is closed when the round ends."""
        return self.own(Connection(self.server.front, invalidations))

    def send_without_reading(self, commands):
        """Adds a client that sends commands when the traffic starts, and never reads a reply."""
        self.unread.append((self.connect(), [(b"CLIENT", b"NO-EVICT", b"OFF"), *commands]))

    def meanwhile(self, *commands, database=0, to=None):
        """Sends commands on a connection of their own at a random point of the traffic.
        In a cluster, they go to the leader unless `to` names another node."""
        errand = Errand(*([word if isinstance(word, bytes) else str(word).encode() for word in args]
                          for args in commands))
        lane = Lane(to or self.server, [errand], database, delay=self.rng.uniform(0.01, 0.9))
        lane.patience = LONG_WORK_FACTOR
        self.errands.append(self.own(lane))
        return errand

    def allow(self, configuration):
        """The server may have this configuration at some time during the round."""
        self.refusals |= configuration.refusals
        self.limits.append(configuration["maxmemory"])
        self.evicts_any_page &= configuration.evicts_any_page
        self.life.allow(configuration)

    def run(self, disturbances, kill_at):
        with self.cleanup, contextlib.ExitStack() as stack:
            for disturbance in disturbances:
                stack.enter_context(disturbance(self))
            try:
                self._traffic(kill_at)
            except Finding:  # The figures say most while the round's clients are still connected.
                self.life.note("INFO then: " + self.server.figures())
                raise
        self.server.front.await_departures()
        self.server.await_departures()
        invariants.check_writes_resume(self.server)
        invariants.check_resident_size(self.server)

    def bytes_under_way(self, paged):
        """The size of the keys that the lanes and the idle clients may need at the same time."""
        return self.idle_bytes + sum(max(request.paged_bytes if paged else request.bytes
                                         for request in lane.requests) for lane in self.lanes)

    def _traffic(self, kill_at):
        server = self.server
        ceiling = invariants.MemoryCeiling(
            max(self.limits) if all(self.limits) else 0,
            invariants.memory_of(server.info("memory")),
            self.bytes_under_way(self.evicts_any_page), server.options)
        observers = self.observers + (self._observers(ceiling) if self.observed else [])
        for prepare in self.last_before_traffic:
            prepare()
        for connection, commands in self.unread:
            connection.send(commands)
        exchange(self.lanes + self.errands, server.bound_s, observers, kill_at)
        if time.monotonic() - self.started_at >= invariants.MEMORY_WAIT_S:
            self.refusals.add(GAVE_UP_WAITING)
        if kill_at is not None:
            server.crash()
        self._settle()
        if kill_at is not None:
            raise Killed
        for follow in self.first_after_traffic:
            follow()
        ceiling.check(server.info("memory"))
        for observer in observers:
            complete(observer, server.bound_s)
            observer.check_replies()
        invariants.check_probe(server.command(*invariants.PROBE), self.refusals)
        invariants.check_memory_returns(server, self.idle_bytes)

    def _observers(self, ceiling):
        return [self.own(invariants.Observer(
                    self.server, (b"INFO", b"memory"),
                    lambda text: ceiling.check(parse_info(text)))),
                self.own(invariants.Observer(
                    self.server, invariants.PROBE,
                    lambda reply: invariants.check_probe(reply, self.refusals)))]

    def _settle(self):
        model, drops = self.model, self.model.drops
        if self.flush:  # For each lane, a flush is like a drop of its keys at an unknown moment.
            model.drops = DROPS_ALL
        self.life.refused += settle(self.lanes + self.errands, model, self.refusals)
        model.drops = drops
        if self.flush:
            errand, databases = self.flush
            racing = {key for lane in self.lanes for request in lane.requests
                      for operation in request.operations for key in operation.keys}
            model.flush(databases, racing if errand.reply == b"OK" else model.states)
