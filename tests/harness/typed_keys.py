"""JSON documents and Bloom filters in each of their stored forms, for suites that copy data."""

import json

from harness.checks import expect

FAR_MS = 4102444800000
ITEMS = ["item %d" % number for number in range(40)]
PROBES = ITEMS + ["absent %d" % number for number in range(10)]
# The values are a packed run, a tree that is stored in its row, and a tree in pieces.
DOCUMENTS = {
    "small": {"a": [1, 2.5, None, "text"], "b": {"c": True}},
    "medium": ["element %d" % number for number in range(1500)],
    "large": {"long": "x" * 70000, "rows": [{"n": number} for number in range(1200)]},
}
CAPACITIES = {"tiny": 10, "middling": 10000, "roomy": 200000}


def creating_commands(prefix=""):
    """Each key's name begins with the prefix. One key of each type expires."""
    commands = [("JSON.SET", prefix + name, "$", json.dumps(document))
                for name, document in DOCUMENTS.items()]
    for name, capacity in CAPACITIES.items():
        commands += [("BF.RESERVE", prefix + name, 0.01, capacity),
                     ("BF.MADD", prefix + name, *ITEMS)]
    return commands + [("PEXPIREAT", prefix + name, FAR_MS) for name in ("large", "tiny")]


def create_keys(server, prefix=""):
    with server.connect(timeout_s=120) as client:
        for command in creating_commands(prefix):
            client.must(*command)


def describe_key(client, key):
    """All that commands show of a key."""
    kind = client.must("TYPE", key)
    facts = [kind, client.must("PEXPIRETIME", key)]
    if kind == "ReJSON-RL":
        return facts + [client.must("JSON.GET", key)]
    expect("%s is a filter, but has the type %s" % (key, kind), kind == "MBbloom--")
    return facts + [client.must("BF.INFO", key), client.must("BF.MEXISTS", key, *PROBES)]


def expect_keys(server, situation, prefix=""):
    """Fails unless the server has what `create_keys` made. Returns the digests of the values."""
    with server.connect(timeout_s=120) as client:
        for name in [*DOCUMENTS, *CAPACITIES]:
            kind, expiry_ms, *value = describe_key(client, prefix + name)
            what = "%s, the key %s" % (situation, prefix + name)
            expect("%s has its expiry time" % what,
                   expiry_ms == (FAR_MS if name in ("large", "tiny") else -1))
            if name in DOCUMENTS:
                expect("%s has its document" % what,
                       kind == "ReJSON-RL" and json.loads(value[0]) == DOCUMENTS[name])
            else:
                found = value[1]
                expect("%s has its items and few others: %s" % (what, found),
                       all(found[:len(ITEMS)]) and sum(found[len(ITEMS):]) < 3)
        return [client.must("DEBUG", "DIGEST-VALUE", prefix + name)[0]
                for name in [*DOCUMENTS, *CAPACITIES]]
