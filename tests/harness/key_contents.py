"""Reads all keys of a server with ordinary commands, and hashes each value in a canonical form.

The digests in the released archives were computed from exactly this form, so it must not change.
"""

import hashlib
import json

from harness.resp import ReplyError, parse

COMMANDS_AT_ONCE = 500


def as_json(reply):
    """A reply with its bytes decoded as Latin-1, as the archives store replies."""
    if isinstance(reply, list):
        return [as_json(element) for element in reply]
    return reply.decode("latin-1") if isinstance(reply, bytes) else reply


def as_map(flat):
    return dict(zip(flat[::2], flat[1::2]))


def run_all(client, commands):
    """The replies of pipelined commands. An error reply raises AssertionError."""
    replies = []
    for start in range(0, len(commands), COMMANDS_AT_ONCE):
        replies += map(parse, client.pipeline(commands[start : start + COMMANDS_AT_ONCE]))
    for command, reply in zip(commands, replies):
        if isinstance(reply, ReplyError):
            raise AssertionError("%.100r: %s" % (command, reply))
    return replies


def read_hash(client, key):
    fields = sorted(as_map(client.must("HGETALL", key)).items())
    expiries = client.must("HPEXPIRETIME", key, "FIELDS", len(fields), *dict(fields))
    return [[name, value, expiry] for (name, value), expiry in zip(fields, expiries)]


def read_sorted_set(client, key):
    scores = as_map(client.must("ZRANGE", key, 0, -1, "WITHSCORES"))
    return [[member, float(score).hex()] for member, score in scores.items()]


def read_group(group):
    """A consumer group, without the times at which its consumers were last seen: those are not
    always stored (docs/development/formats.md)."""
    consumers = sorted([consumer[b"name"], [entry[0] for entry in consumer[b"pending"]]]
                       for consumer in map(as_map, group[b"consumers"]))
    fields = (b"name", b"last-delivered-id", b"entries-read", b"pending")
    return [group[field] for field in fields] + [consumers]


def read_stream(client, key):
    info = as_map(client.must("XINFO", "STREAM", key, "FULL", "COUNT", 0))
    fields = (b"length", b"last-generated-id", b"max-deleted-entry-id", b"entries-added")
    return [[info[field] for field in fields], client.must("XRANGE", key, "-", "+"),
            sorted(read_group(as_map(group)) for group in info[b"groups"])]


def read_filter(client, key):
    """The SHA-256 of a Bloom filter's chunks, which does not depend on their size."""
    digest, position = hashlib.sha256(), 0
    while True:
        position, chunk = client.must("BF.SCANDUMP", key, position)
        if position == 0:
            return digest.hexdigest()
        digest.update(chunk)


READERS = {
    "list": lambda client, key: client.must("LRANGE", key, 0, -1),
    "set": lambda client, key: sorted(client.must("SMEMBERS", key)),
    "zset": read_sorted_set,
    "hash": read_hash,
    "stream": read_stream,
    "ReJSON-RL": lambda client, key: client.must("JSON.GET", key),
    "MBbloom--": read_filter,
}


def scan_keys(client):
    keys, cursor = set(), None
    while cursor != b"0":
        cursor, page = client.must("SCAN", cursor or 0, "COUNT", 1000)
        keys.update(page)
    if len(keys) != client.must("DBSIZE"):
        raise AssertionError("SCAN finds %d keys, which is not what DBSIZE says" % len(keys))
    return sorted(keys)


def describe_keys(client, keys):
    """{key in hex: [type, expiry in ms, SHA-256 of the value]} in the selected database."""
    kinds = run_all(client, [("TYPE", key) for key in keys])
    expiries = run_all(client, [("PEXPIRETIME", key) for key in keys])
    # Most keys are strings, so they are read in a pipeline.
    strings = [key for key, kind in zip(keys, kinds) if kind == "string"]
    values = dict(zip(strings, run_all(client, [("GET", key) for key in strings])))
    described = {}
    for key, kind, expiry in zip(keys, kinds, expiries):
        value = json.dumps(as_json(values[key] if key in values else READERS[kind](client, key)))
        described[key.hex()] = [kind, expiry, hashlib.sha256(value.encode()).hexdigest()]
    return described


def databases_with_keys(client):
    if b"\ncluster_group:" in client.must("INFO", "cluster"):
        # In a sharded cluster, INFO counts only the keys of the node's own group.
        count = int(client.must("CONFIG", "GET", "databases")[1])
        return [str(number) for number in range(count)
                if run_all(client, [("SELECT", number), ("DBSIZE",)])[1]]
    lines = client.must("INFO", "keyspace").decode().splitlines()
    return [line[2:].split(":")[0] for line in lines if line.startswith("db")]


def describe_all(client):
    """{database: {key in hex: its description}} for every database that has keys."""
    described = {}
    for database in databases_with_keys(client):
        client.must("SELECT", database)
        described[database] = describe_keys(client, scan_keys(client))
    return described
