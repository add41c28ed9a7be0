#!/usr/bin/env python3
"""Random commands of the stream family, to valkey-server and to the server under test.

    python3 tests/compat/streams_test.py [--reference PATH] [--commands N] [--seed N]

redis-server 7.0, with which differential_test.py compares, creates consumers later, and counts
otherwise how far a group is once entries were deleted. Valkey 9.1 does as we do: newer_server.py
has where it comes from. Each reply is the same byte for byte, but for times and for the nodes of
Redis's tree. The lag of a group follows Redis 8, with which newer_streams_test.py compares it.

This command runs a longer campaign:

  streams_test.py --commands 400000 --spill-percent 10
"""

import sys

import family_grammars
import newer_server
from command_grammar import mutate
from harness.cases import run_campaign
from harness.resp import parse

COMMANDS = family_grammars.FAMILIES["stream"]
TIMES = (b"idle", b"inactive", b"seen-time", b"active-time")


def facts(value):
    """A reply of XINFO without what is free. Of times only whether there is one."""
    if not isinstance(value, list) or not value:
        return value
    is_map = isinstance(value[0], list) and len(value[0]) == 2
    if (value[0][0] if is_map else value[0]) not in (b"name", b"length"):
        return [facts(item) for item in value]
    pairs = dict(value if is_map else zip(value[::2], value[1::2]))
    pairs.pop(b"radix-tree-nodes", None)
    pairs.pop(b"lag", None)
    for name in TIMES:
        if name in pairs:
            pairs[name] = pairs[name] >= 0
    if isinstance(pairs.get(b"pending"), list):
        pairs[b"pending"] = [entry[:-2] + entry[-1:] for entry in pairs[b"pending"]]
    return [(name, item if name in (b"entries", b"pending") else facts(item))
            for name, item in pairs.items()]


def same(args, reference, subject):
    if reference == subject:
        return True
    if reference[:1] != subject[:1] or reference[:1] not in (b"*", b"%"):
        return False
    first, second = parse(reference), parse(subject)
    if args[0].upper() == b"XPENDING":
        first, second = ([entry[:2] + entry[3:] if isinstance(entry, list) else entry
                          for entry in reply] for reply in (first, second))
        return first == second
    return args[0].upper() == b"XINFO" and facts(first) == facts(second)


def draw(v):
    while True:
        name = v.rng.choices(list(COMMANDS), [weight for weight, _ in COMMANDS.values()])[0]
        args = [name.encode()] + COMMANDS[name][1](v)
        if v.chance(0.04):
            args = mutate(v, args)
        if not family_grammars.unsafe(args):
            return args


def run(options):
    return newer_server.compare(options, draw, same)


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run, options=newer_server.OPTIONS, seed=True))
