#!/usr/bin/env python3
"""Random commands about hashes whose fields expire, to valkey-server and to the server under test.

    python3 tests/compat/field_expiry_test.py [--reference PATH] [--commands N] [--seed N]

redis-server 7.0, with which the other suites compare, knows no such fields. Valkey 9.1 does:
newer_server.py has where it comes from. Each reply is the same byte for byte, in RESP2 and RESP3,
but for orders and for times to live. Times lie far ahead or are over; then some are short, and both
have the same fields when they are over. Each command also comes with every hostile value in every
place.

This command runs a longer campaign:

  field_expiry_test.py --commands 300000 --spill-percent 10
"""

import random
import sys
import time

import argument_abuse
import family_grammars
import newer_server
from command_grammar import mutate
from families.hash import has_options_after_fields, lacks_fields_keyword
from harness.cases import run_campaign
from harness.resp import parse
from reply_rules import acceptable

COMMANDS = {**family_grammars.FAMILIES["hash"], **family_grammars.NEWER}
# Beside them: what becomes of such hashes.
OTHERS = {
    "COPY": (3, lambda v: [v.key(), v.key()] + v.pick([[], [b"REPLACE"]])),
    "RENAME": (2, lambda v: [v.key(), v.key()]),
    "DEL": (1, lambda v: [v.key()]),
    "SET": (1, lambda v: [v.key(), b"string"]),
    "EXISTS": (2, lambda v: [v.key()]),
    "TYPE": (1, lambda v: [v.key()]),
    "OBJECT": (3, lambda v: [b"ENCODING", v.key()]),
}
# Of times that were given as spans.
TOLERANCE = {b"HTTL": 5, b"HPTTL": 5000, b"HEXPIRETIME": 5, b"HPEXPIRETIME": 5000}


def same_times(reference, subject, tolerance):
    first, second = parse(reference), parse(subject)
    return len(first) == len(second) and all(
        one == other or (one > 0 and other > 0 and abs(one - other) <= tolerance)
        for one, other in zip(first, second))


def same(args, reference, subject):
    if acceptable(args, reference, subject):
        return True
    tolerance = TOLERANCE.get(args[0].upper())
    return tolerance is not None and reference[:1] == subject[:1] == b"*" and \
        same_times(reference, subject, tolerance)


def draw(v):
    table = {**COMMANDS, **OTHERS}
    while True:
        name = v.rng.choices(list(table), [weight for weight, _ in table.values()])[0]
        args = [name.encode()] + table[name][1](v)
        if v.chance(0.04):
            args = mutate(v, args)
        if compared(args):
            return args


def compared(args):
    """Commands are not compared if they stall a server, have an invalid cursor (redis-server 7.0
    decides), lack the keyword FIELDS, or name a key "fields" (Valkey takes it for the keyword)."""
    name = args[0].upper()
    if lacks_fields_keyword(args) or has_options_after_fields(args):
        return False
    if family_grammars.unsafe(args) or (len(args) > 1 and args[1].lower() == b"fields"):
        return False
    return name != b"HSCAN" or (len(args) > 2 and args[2].isdigit())


def short_times(servers, rng):
    """Fields that expire in some milliseconds are gone everywhere then. None, or what differs."""
    servers.both("FLUSHALL")
    for key in range(20):
        for field in range(rng.randint(1, 12)):
            span = rng.choice([1, 5, 20, 10 ** 7])
            servers.both("HSETEX", "h%d" % key, "PX", span, "FIELDS", 1, field, span)
    time.sleep(0.03)
    for key in range(20):
        for command in ("HGETALL", "HKEYS", "HVALS"):
            replies = servers.both(command, "h%d" % key)
            if not same([command.encode(), b"h"], *replies):
                return "%s h%d: %s" % (command, key, replies)
    deadline = time.monotonic() + 20
    while time.monotonic() < deadline:
        sizes = servers.both("DBSIZE")
        if sizes[0] == sizes[1]:
            return None
        time.sleep(0.05)
    return "DBSIZE stays %s" % sizes


def hostile_arguments(servers):
    """None, or the first command whose replies differ."""
    for template in argument_abuse.templates(family_grammars.NEWER_TEMPLATES):
        for args in argument_abuse.variants(template):
            if lacks_fields_keyword(args):
                reply = servers.clients[1].raw_command(*args)
                if reply != b"-ERR syntax error\r\n":
                    return "%r: %r instead of a syntax error" % (args, reply)
            if not compared(args):
                continue
            servers.both("DEL", "h")
            servers.both("HSET", "h", "f", "v", "g", "2")
            replies = servers.both(*args)
            if not same(args, *replies):
                return "%r: %r" % (args, replies)
    return None


def run(options):
    rng = random.Random(options.seed)
    checks = [hostile_arguments] + 5 * [lambda servers: short_times(servers, rng)]
    return newer_server.compare(options, draw, same, checks)


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run, options=newer_server.OPTIONS, seed=True))
