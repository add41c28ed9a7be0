"""Disturbances by clients that pause for a whole round, and then must get all their replies.

They hold memory only during the traffic. Otherwise maxmemory-clients could close a new connection
of another disturbance before that has turned on CLIENT NO-EVICT.
"""

import select

from swarm.commands import SCRATCH, whole
from swarm.connections import complete, encode, pump
from swarm.contents import DATABASES
from swarm.datatypes import TYPES
from swarm.disturbances import accepted, disturbance
from swarm.finding import Finding, short
from swarm.model import ABSENT, NEVER, UNKNOWN, Model
from swarm.population import MB, log_uniform, random_bytes

RANGE_KINDS = ("list", "hash", "set", "zset", "stream")
LEAST_RANGE_BYTES = 5 * MB // 4  # The server sends a reply of over 1 MB in parts.
OWN_LIST, OWN_STRING = SCRATCH + b"range", SCRATCH + b"pipelined"
# SWAPDB may have moved the string. These commands end in database 0.
DELETION = [args for database in reversed(DATABASES)
            for args in ((b"SELECT", b"%d" % database), (b"DEL", OWN_STRING))]


def _ask(round_, connection, *commands):
    connection.send(commands)
    return complete(connection, round_.server.bound_s)


def _large_collection(round_):
    """Returns the target of the largest collection of the traffic that is well filled, or None."""
    traffic = round_.life.traffic
    large = [shape for shape in traffic.shapes if shape.kind in RANGE_KINDS
             and shape.items * shape.item_bytes > LEAST_RANGE_BYTES]
    for shape in sorted(large, key=lambda shape: -shape.bytes):
        target = traffic.target(shape, traffic.home)
        states = round_.model.possible(target.key)
        items = target.type.entries(shape) if shape.kind == "stream" else shape.items
        if UNKNOWN not in states and any(state and len(state[0]) > items // 2 for state in states):
            return target
    return None


class PausedRange:
    """It reads a collection of the traffic, or else a list of its own that another client changes
    and deletes. `earlier` is the model of that key when the reply began."""

    def __init__(self, round_):
        self.round, self.client, self.earlier = round_, round_.connect(), Model()
        rng, self.items = round_.rng, None
        if target := _large_collection(round_):
            self.operation, size = whole(target), target.shape.bytes
        else:
            size, item_bytes = rng.randint(LEAST_RANGE_BYTES, 3 * MB), log_uniform(rng, 300, 50_000)
            self.items = tuple(random_bytes(rng, item_bytes) for _ in range(size // item_bytes))
            self.operation = TYPES["list"].read_all((0, OWN_LIST))
            round_.meanwhile([b"RPOP", OWN_LIST, 3], [b"LPOP", OWN_LIST], [b"UNLINK", OWN_LIST],
                             to=round_.server.front)
        round_.idle_bytes += size

    def _make_list(self):
        """Returns its possible states. One command makes it, so it is whole or absent."""
        reply = _ask(self.round, self.client, (b"DEL", OWN_LIST), (b"RPUSH", OWN_LIST, *self.items))
        if not accepted("RPUSH", reply, *self.round.refusals):
            return ABSENT
        return ((self.items, NEVER), *(ABSENT if self.round.model.drops else ()))

    def begin(self):
        client, args, key = self.client, self.operation.args, self.operation.keys[0]
        self.earlier.store(key, self._make_list() if self.items else self.round.model.possible(key))
        _ask(self.round, client, (b"SELECT", b"%d" % key[0]))
        client.send([args, (b"PING",)])
        if not select.select([client], [], [], self.round.server.bound_s)[0]:
            raise Finding("hang", "%s got no reply through %s" % (short(args), client.route))
        client.read()

    def finish(self):
        if (last := complete(self.client, self.round.server.bound_s)) != b"PONG":
            raise Finding("reply", "a PING behind a range was answered %s" % short(last))
        accepted(short(self.operation.args), self.client.replies[-2])
        self.earlier.acknowledge(self.operation, self.client.replies[-2])


class PausedPipeline:
    """It alternates between a GET of a long string and an ECHO that shows the order."""

    def __init__(self, round_):
        self.round, self.client, self.home = round_, round_.connect(), round_.life.traffic.home
        rng = round_.rng
        self.value = random_bytes(rng, log_uniform(rng, 5000, 200_000))
        self.echoes = [b"%d" % n for n in range(rng.randint(2 * MB, 8 * MB) // len(self.value))]
        self.echoes.append(random_bytes(rng, log_uniform(rng, 10, 500_000)))
        requests = encode([args for echo in self.echoes
                           for args in ((b"GET", OWN_STRING), (b"ECHO", echo))])
        cut = len(requests) - rng.randint(1, len(self.echoes[-1]))
        self.start, self.rest = requests[:cut], requests[cut:]
        self.is_stored = False
        round_.idle_bytes += len(self.value)

    def begin(self):
        client = self.client
        reply = _ask(self.round, client, *DELETION, (b"SET", OWN_STRING, self.value))
        self.is_stored = accepted("SET", reply, *self.round.refusals)
        client.replies.clear()
        client.output, client.awaited = memoryview(self.start), 2 * len(self.echoes)
        while not client.replies:
            pump([client], self.round.server.bound_s)

    def finish(self):
        round_, client = self.round, self.client
        client.output = memoryview(bytes(client.output) + self.rest)
        _ask(round_, client, *DELETION)
        replies = client.replies[:-len(DELETION)]
        for reply in replies:
            accepted("a command of a paused pipeline", reply)
        allowed = [self.value if self.is_stored else None]
        if round_.model.drops or round_.flush or round_.life.traffic.home != self.home:
            allowed.append(None)
        if replies[1::2] != self.echoes or any(reply not in allowed for reply in replies[::2]):
            raise Finding("contents", "a paused pipeline was answered %s (through %s)"
                          % (short(replies), client.route))


def _pause_during_traffic(round_, client):
    round_.last_before_traffic.append(client.begin)
    round_.first_after_traffic.append(client.finish)


@disturbance("ranges")
def client_that_pauses_in_a_range(round_):
    """The reply must be the value from before the round, whatever the traffic does to the key."""
    _pause_during_traffic(round_, PausedRange(round_))
    yield


@disturbance("pipelines")
def client_that_pauses_in_a_pipeline(round_):
    """It stops reading megabytes of replies, and stops sending in the middle of a request."""
    _pause_during_traffic(round_, PausedPipeline(round_))
    yield
