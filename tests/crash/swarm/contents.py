"""Compares everything that a server holds with the model."""

import time

from swarm.commands import SCRATCH, delete, expiry_time
from swarm.connections import Lane, exchange
from swarm.datatypes import type_of
from swarm.finding import Finding, short
from swarm.framing import Single
from swarm.model import ABSENT, SOON, SOON_MS, UNKNOWN

DATABASES = (0, 1)


def settle(lanes, model, refusals):
    """Tells the model what the lanes have sent and heard. Returns the number of refusals."""
    refused = 0
    for lane in lanes:
        for request, replies in lane.answers():
            if replies is not None:
                try:
                    refused += request.settle(model, replies, refusals)
                except Finding as finding:
                    raise Finding(finding.kind,
                                  "%s (through %s)" % (finding, lane.route)) from finding
            else:
                for operation in request.operations:
                    model.attempt(operation)
    return refused


def apply(server, model, operations):
    """Sends operations, each to the database of its first key, and allows no refusal."""
    for database in DATABASES:
        lane = Lane(server, [Single(operation) for operation in operations
                             if operation.keys[0][0] == database], database, depth=64)
        try:
            exchange([lane], server.bound_s)
        finally:
            lane.close()
        settle([lane], model, ())


def await_expiries(model):
    if any(state and state[1] == SOON for states in model.states.values() for state in states):
        time.sleep((SOON_MS + 5) / 1000)
        model.expire()


def check_contents(server, model):
    """Reads every key that may exist, and makes sure that there are no others."""
    await_expiries(model)
    keys = [key for key, states in model.states.items() if states != ABSENT]
    for database in DATABASES:
        _check_names(server, model, database, [key for key in keys if key[0] == database])
    apply(server, model, [operation for key in keys for operation in _reading(model, key)])


def _reading(model, key):
    if UNKNOWN in model.possible(key):
        return [delete(key)]
    return [type_of(key[1]).read_all(key), expiry_time(key)]


def _check_names(server, model, database, keys):
    server.must("SELECT", database)
    listed, cursor = set(), None
    while cursor != b"0":
        cursor, names = server.must("SCAN", cursor or 0, "COUNT", 1000)
        listed.update(name for name in names if not name.startswith(SCRATCH))
    server.must("SELECT", 0)
    extra = listed - {name for _, name in keys}
    missing = [key[1] for key in keys if key[1] not in listed
               and None not in model.possible(key) and UNKNOWN not in model.possible(key)]
    for names, what in ((extra, "should be absent"), (missing, "are missing")):
        if names:
            raise Finding("contents", "SCAN of database %d: %s %s"
                          % (database, short(sorted(names)), what))
