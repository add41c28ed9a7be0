"""Chooses the commands of a seed. The choice depends on the seed alone, never on replies."""

import itertools

from swarm import commands, framing
from swarm.datatypes import TYPES, Target
from swarm.model import LATER
from swarm.population import MB, draw_population

# One round ends at the first of these bounds; --scale multiplies them. The bytes are those that
# the commands need in memory, because the server may have to read and write all of them.
ROUND_OPERATIONS = 400
ROUND_BYTES = 8 * MB
SWEEP_BYTES = 32 * MB
WORKERS, WORKER_READS = 12, 60  # Together they read more than the smallest limit holds.
GROUP_BYTES = 2 * MB  # A transaction or script ends when its keys reach this size.

# These commands need all of a collection. The others need a few elements, which may be the ten of a
# scan and their neighbours, and the pages that the server reads ahead.
NEED_EVERY_PAGE = {datatype.read_command[0] for datatype in TYPES.values()} | {
    b"DUMP", b"SORT_RO", b"SUNIONSTORE", b"ZUNIONSTORE", b"JSON.CLEAR"}
ELEMENTS_NEEDED, READ_AHEAD_BYTES = 16, 256 << 10

# The last release does not have these. Neither do the clusters of this test, which stay at level 1
# so that each node can have its own eviction settings.
MODULE_FAMILIES = ("json", "bloom")

# A sweep prefers these, whatever the families of the seed are, because they change a key of any
# type and size with a request of a few bytes.
BATCH_JOBS = (commands.expire, commands.pexpireat, commands.persist, commands.rename, commands.copy,
              commands.move, commands.delete_key)


def _unique_script(traffic, operations):
    return framing.Script(operations, b" -- %d %s" % (next(traffic.counter), b"." * 40_000))


# The ways to put several operations into one request.
FRAMINGS = {
    "transactions": lambda _, operations: framing.Transaction(operations),
    "scripts": lambda _, operations: framing.Script(operations),
    "loaded scripts": lambda _, operations: framing.LoadedScript(operations),
    "functions": lambda _, operations: framing.Function(operations),
    "unique scripts": _unique_script,
}


def subset(rng, names, share):
    return [name for name in names if rng.random() < share]


def paged_bytes(shape, operation):
    """The memory that an operation needs if the server can evict the other pages of its keys."""
    needed = shape.bytes
    if shape.kind != "string" and operation.args[0] not in NEED_EVERY_PAGE:
        needed = min(needed, sum(map(len, operation.args)) + READ_AHEAD_BYTES
                     + ELEMENTS_NEEDED * TYPES[shape.kind].element_bytes(shape))
    return needed * len(operation.keys)


class Traffic:
    """The keys, command families and framings of one seed."""

    def __init__(self, rng, largest_collection, with_giant, scale, left_out=()):
        self.rng, self.scale = rng, scale
        self.families = [family for family in subset(rng, commands.FAMILIES, 0.5)
                         if family not in left_out] or ["string"]
        self.framings = subset(rng, FRAMINGS, 0.25)
        kinds = [family for family in self.families if family in TYPES]
        self.shapes = draw_population(rng, kinds, largest_collection, with_giant, scale)
        self.counter = itertools.count(1)
        self.home = 0  # Most keys are in this database, and the others in database 1 - home.
        self.expiring_share = rng.choice((0, 0, 0.5, 1))
        rows = [row for family in self.families for row in commands.FAMILIES[family]]
        self.commands = {kind: [function for of, function in rows if of in (None, kind)]
                         or [commands.whole] for kind in TYPES}

    def describe(self):
        return "%d keys of %.0f MB%s; %s" % (
            len(self.shapes), sum(shape.bytes for shape in self.shapes) / MB,
            "".join(", with a %s of %.0f MB" % (shape.kind, shape.bytes / MB)
                    for shape in self.shapes if shape.giant),
            ", ".join(self.families + self.framings))

    def plan(self, pattern, lanes):
        """Returns (database, requests) for each lane. No two lanes share a key."""
        self.rng.shuffle(self.shapes)
        if pattern is Traffic.read and lanes > 1:
            lanes = WORKERS
        lanes = min(lanes, len(self.shapes))
        databases = [1 - self.home if pattern is Traffic.mix and self.rng.random() < 0.15
                     else self.home for _ in range(lanes)]
        work = pattern(self, [self.shapes[lane::lanes] for lane in range(lanes)], databases)
        return list(zip(databases, work))

    def target(self, shape, database, on_twin=False):
        return Target(self.rng, self.counter, shape, database, on_twin)

    # Each pattern returns the requests of every lane.

    def fill(self, shares, databases):
        """Writes every key anew, at its full size."""
        return [self._frame([(shape, operation) for shape in shapes
                             for operation in self._filling(self.target(shape, database))], None)
                for shapes, database in zip(shares, databases)]

    def _filling(self, target):
        operations = target.type.fill(target)
        if target.shape.kind != "string":
            operations.insert(0, commands.delete(target.key))
            if target.shape.kind == "stream":  # The replies of XADD do not show a dropped key.
                for place in range(len(operations), 1, -8):
                    operations.insert(place, commands.size(target))
        if self.rng.random() < self.expiring_share:
            operations.append(commands.with_expiry(
                target, (b"EXPIRE", target.name, b"999999"), LATER))
        return operations

    def mix(self, shares, databases):
        """Random commands on random keys, or on a few keys only. A giant collection gets more."""
        work = []
        for shapes, database in zip(shares, databases):
            giants = [shape for shape in shapes if shape.giant]
            shapes = shapes[:self.rng.choice((8, len(shapes), len(shapes)))]
            shapes += giants * len(shapes)
            picks = (self.rng.choice(shapes)
                     for _ in range(int(ROUND_OPERATIONS * self.scale) // len(shares) + 1))
            drawn = ((shape, self.rng.choice(self.commands[shape.kind])(
                self.target(shape, database, self.rng.random() < 0.15))) for shape in picks)
            work.append(self._frame(self._within(drawn, ROUND_BYTES / len(shares)),
                                    self._framing()))
        return work

    def sweep(self, shares, databases):
        """The same command on one key after another, as a batch job would send it."""
        chosen = {kind: self.rng.choice(functions) for kind, functions in self.commands.items()}
        if self.rng.random() < 0.7:
            chosen = dict.fromkeys(TYPES, self.rng.choice(BATCH_JOBS))
        return self._sweep(shares, databases, chosen)

    def read(self, shares, databases):
        """Reads one whole key after another. Of several workers each reads one short pipeline."""
        if len(shares) > 1:
            shares = [shapes[:WORKER_READS] for shapes in shares]
        return self._sweep(shares, databases, dict.fromkeys(TYPES, commands.whole))

    def _sweep(self, shares, databases, chosen):
        way = self._framing()
        return [self._frame(self._within(((shape, chosen[shape.kind](self.target(shape, database)))
                                          for shape in shapes), SWEEP_BYTES / len(shares)), way)
                for shapes, database in zip(shares, databases)]

    def _within(self, work, budget):
        """Returns the first pairs of shape and operation that together use up the budget."""
        budget *= self.scale
        taken = []
        for shape, operation in work:
            taken.append((shape, operation))
            budget -= paged_bytes(shape, operation) // len(operation.keys)
            if budget <= 0:
                break
        return taken

    def _framing(self):
        return self.rng.choice(self.framings + [None] * 2)

    def _frame(self, work, way):
        """Turns a list of (shape, operation) into requests."""
        most = self.rng.choice((1, 5, 100) if way else (1, 1, 1, 50))
        requests, group, size = [], [], 0
        for place, (shape, operation) in enumerate(work, 1):
            group.append((shape, operation))
            size += paged_bytes(shape, operation)
            if len(group) == most or size >= GROUP_BYTES or place == len(work):
                requests += self._requests(group, way)
                group, size = [], 0
        return requests

    def _requests(self, group, way):
        operations = [operation for _, operation in group]
        forms = {(operation.args[0], len(operation.args)) for operation in operations}
        if way:
            request = FRAMINGS[way](self, operations)
        elif len(group) > 1 and forms == {(b"GET", 2)}:
            request = framing.Mget(operations)
        elif len(group) > 1 and forms == {(b"SET", 3)}:
            request = framing.Mset(operations)
        else:
            return [_sized(framing.Single(operation), [(shape, operation)])
                    for shape, operation in group]
        return [_sized(request, group)]


def _sized(request, group):
    uses = {(shape, key) for shape, operation in group for key in operation.keys}
    request.paged_bytes = sum(paged_bytes(shape, operation) for shape, operation in group)
    request.bytes = max(request.paged_bytes, sum(shape.bytes for shape, _ in uses))
    return request


PATTERNS = (Traffic.read, *[Traffic.mix] * 4, *[Traffic.sweep] * 4, Traffic.read, Traffic.fill)
