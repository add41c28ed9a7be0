"""Chooses the commands of a seed. The choice depends on the seed alone, never on replies."""

import itertools

from swarm import commands, framing
from swarm.datatypes import TYPES, Target
from swarm.model import LATER
from swarm.population import MB, draw_population

# One round ends at the first of these bounds; --scale multiplies them. The bytes are those of the
# keys that the commands touch, because a cold key is read and written whole.
ROUND_OPERATIONS = 400
ROUND_BYTES = 8 * MB
SWEEP_BYTES = 32 * MB
WORKERS, WORKER_READS = 12, 60  # Together they read more than the smallest limit holds.
GROUP_BYTES = 2 * MB  # A transaction or script ends when its keys reach this size.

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


class Traffic:
    """The keys, command families and framings of one seed."""

    def __init__(self, rng, largest_collection, scale):
        self.rng, self.scale = rng, scale
        self.families = subset(rng, commands.FAMILIES, 0.5) or ["string"]
        self.framings = subset(rng, FRAMINGS, 0.25)
        kinds = [family for family in self.families if family in TYPES]
        self.shapes = draw_population(rng, kinds, largest_collection, scale)
        self.counter = itertools.count(1)
        self.home = 0  # Most keys are in this database, and the others in database 1 - home.
        self.expiring_share = rng.choice((0, 0, 0.5, 1))
        rows = [row for family in self.families for row in commands.FAMILIES[family]]
        self.commands = {kind: [function for of, function in rows if of in (None, kind)]
                         or [commands.whole] for kind in TYPES}

    def describe(self):
        return "%d keys of %.0f MB; %s" % (
            len(self.shapes), sum(shape.bytes for shape in self.shapes) / MB,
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
        """Random commands on random keys, or on a few keys only."""
        work = []
        for shapes, database in zip(shares, databases):
            shapes = shapes[:self.rng.choice((8, len(shapes), len(shapes)))]
            picks = (self.rng.choice(shapes)
                     for _ in range(int(ROUND_OPERATIONS * self.scale) // len(shares) + 1))
            work.append(self._frame(
                [(shape, self.rng.choice(self.commands[shape.kind])(
                    self.target(shape, database, self.rng.random() < 0.15)))
                 for shape in self._within(picks, ROUND_BYTES / len(shares))], self._framing()))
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
        return [self._frame([(shape, chosen[shape.kind](self.target(shape, database)))
                             for shape in self._within(shapes, SWEEP_BYTES / len(shares))], way)
                for shapes, database in zip(shares, databases)]

    def _within(self, shapes, budget):
        budget *= self.scale
        for shape in shapes:
            yield shape
            budget -= shape.bytes
            if budget <= 0:
                return

    def _framing(self):
        return self.rng.choice(self.framings + [None] * 2)

    def _frame(self, work, way):
        """Turns a list of (shape, operation) into requests."""
        most = self.rng.choice((1, 5, 100) if way else (1, 1, 1, 50))
        requests, group, size = [], [], 0
        for place, (shape, operation) in enumerate(work, 1):
            group.append((shape, operation))
            size += shape.bytes * len(operation.keys)
            if len(group) == most or size >= GROUP_BYTES or place == len(work):
                requests += self._requests(group, size, way)
                group, size = [], 0
        return requests

    def _requests(self, group, size, way):
        operations = [operation for _, operation in group]
        forms = {(operation.args[0], len(operation.args)) for operation in operations}
        if way:
            request = FRAMINGS[way](self, operations)
        elif len(group) > 1 and forms == {(b"GET", 2)}:
            request = framing.Mget(operations)
        elif len(group) > 1 and forms == {(b"SET", 3)}:
            request = framing.Mset(operations)
        else:
            singles = [framing.Single(operation) for operation in operations]
            for single, (shape, operation) in zip(singles, group):
                single.bytes = shape.bytes * len(operation.keys)
            return singles
        request.bytes = size
        return [request]


PATTERNS = (Traffic.read, *[Traffic.mix] * 4, *[Traffic.sweep] * 4, Traffic.read, Traffic.fill)
