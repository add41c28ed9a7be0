"""Random stream commands with the additions of Redis 7.4 to 8.8, and the comparison of replies.

Valkey lacks most of these additions, so they are not part of families/stream.py.
"""

import time

import family_grammars
from command_grammar import mutate
from harness.resp import ReplyError, parse

STREAM = family_grammars.MODULES["stream"]
# Only Redis 8 reports the first seven. The others are times, or depend on the layout in memory.
FREE_FIELDS = {b"idmp-duration", b"idmp-maxsize", b"pids-tracked", b"iids-tracked", b"iids-added",
               b"iids-duplicates", b"nacked-count", b"radix-tree-keys", b"radix-tree-nodes",
               b"idle", b"inactive", b"seen-time", b"active-time"}


def _key(v):
    return v.pick([b"a", b"a", b"b"]) if v.chance(0.95) else v.key()


def _group(v):
    return v.pick([b"g", b"g", b"h"]) if v.chance(0.95) else b"none"


def _references(v):
    words = [b"KEEPREF", b"DELREF", b"DELREF", b"ACKED", b"ACKED", b"ACKED"]
    return [v.case(v.pick(words))] if v.chance(0.85) else []


def _ids(v):
    ids = [STREAM.known_id(v) for _ in range(v.rng.choice([1, 2, 6]))]
    return [v.case(b"IDS"), b"%d" % len(ids)] + ids


def _shuffled(v, *parts):
    return [word for part in v.rng.sample(parts, len(parts)) for word in part]


def _add(v):
    options = _shuffled(v, STREAM.trim(v), _references(v)) if v.chance(0.15) else []
    return [_key(v)] + options + [STREAM.next_id(v), b"f", v.element()]


def _nack(v):
    count = [v.case(b"RETRYCOUNT"), v.pick([b"0", b"7", b"-1"])] if v.chance(0.2) else []
    force = [v.case(b"FORCE")] if v.chance(0.3) else []
    mode = v.case(v.pick([b"SILENT", b"FAIL", b"FATAL"]))
    return [_key(v), _group(v), mode] + _shuffled(v, _ids(v), count, force)


def _read_group(v):
    idle = v.pick([None, None, b"0", STREAM.LONG_AGO, b"9" * 17, b"-1"])
    keys = [_key(v) for _ in range(v.rng.choice([1, 1, 2]))]
    options = _shuffled(v, [v.case(b"GROUP"), _group(v), v.pick(STREAM.CONSUMERS)],
                        [v.case(b"CLAIM"), idle] if idle else [],
                        [b"COUNT", v.pick([b"1", b"3", b"10"])] if v.chance(0.7) else [],
                        [b"NOACK"] if v.chance(0.15) else [])
    return options + [b"STREAMS"] + keys + [v.pick([b">"] * 12 + [b"0", b"0", b"+"]) for _ in keys]


def _read(v):
    keys = [_key(v) for _ in range(v.rng.choice([1, 2]))]
    count = [b"COUNT", b"3"] if v.chance(0.3) else []
    return count + [b"STREAMS"] + keys + [v.pick([b"+", b"+", b"$"]) for _ in keys]


NEWER = [
    (b"XACK", 8, lambda v: [_key(v), _group(v)] + _ids(v)[2:]),
    (b"XACKDEL", 6, lambda v: [_key(v), _group(v)] + _shuffled(v, _references(v), _ids(v))),
    (b"XADD", 45, _add),
    (b"XDELEX", 6, lambda v: [_key(v)] + _shuffled(v, _references(v), _ids(v))),
    (b"XGROUP", 3, lambda v: [b"CREATE", _key(v), _group(v), b"0", b"MKSTREAM"]),
    (b"XNACK", 10, _nack),
    (b"XREAD", 3, _read),
    (b"XREADGROUP", 18, _read_group),
    (b"XTRIM", 5, lambda v: [_key(v)] + _shuffled(v, STREAM.trim(v), _references(v))),
]
OLDER = [(name.encode(), weight / 2, make) for name, (weight, make) in STREAM.COMMANDS.items()]


def has_word(args, word):
    return word in (arg.upper() for arg in args)


def draw(v):
    """Redis 8 limits ENTRIESREAD to the number of added entries, which 7.2 and Valkey do not."""
    while True:
        name, _, make = v.rng.choices(NEWER + OLDER, [row[1] for row in NEWER + OLDER])[0]
        args = [name] + make(v)
        if v.chance(0.06):
            args = mutate(v, args)
        # A stream that is named twice could claim entries with equal delivery times.
        named_twice = has_word(args, b"CLAIM") and b"0" in args and \
            any(args.count(key) > 1 for key in (b"a", b"b"))
        # Redis 8.8 ends such a trim too early.
        ends_early = has_word(args, b"ACKED") and has_word(args, b"MAXLEN")
        if not (family_grammars.unsafe(args) or has_word(args, b"ENTRIESREAD") or named_twice
                or ends_early):
            return args


def distinct_delivery_times(v, client, args):
    """Commands that give a delivery time of its own to each entry that XREADGROUP could claim.

    The order in which entries are claimed would otherwise depend on the clocks of the two servers.
    They also acknowledge the deleted entries, which Redis 8.8 would leave pending.
    """
    commands = []
    for key in dict.fromkeys(args):
        for group in facts_of(client, key).get(b"groups", []):
            existing = {entry[0] for entry in client.must("XRANGE", key, "-", "+")}
            commands += [[b"XACK", key, group[b"name"], entry[0]]
                         for entry in group[b"pending"] if entry[0] not in existing]
            owned = [entry for entry in group[b"pending"] if entry[1] and entry[0] in existing]
            now_ms = int(time.time() * 1000)
            for (entry_id, owner, _), ago_ms in zip(owned, v.rng.sample(range(9000), len(owned))):
                time_ms = now_ms - ago_ms - v.pick([200_000, 5_000_000_000])
                commands.append([b"XCLAIM", key, group[b"name"], owner, b"0", entry_id, b"JUSTID",
                                 b"TIME", b"%d" % time_ms])
    return commands


def facts(value, times=False):
    """A reply of XINFO as dictionaries without FREE_FIELDS. `times` keeps the delivery times."""
    if not isinstance(value, list) or not value:
        return value
    is_map = isinstance(value[0], list) and len(value[0]) == 2
    if (value[0][0] if is_map else value[0]) not in (b"name", b"length"):
        return [facts(item, times) for item in value]
    pairs = value if is_map else zip(value[::2], value[1::2])
    found = {name: facts(item, times) if name in (b"groups", b"consumers") else item
             for name, item in pairs if name not in FREE_FIELDS}
    if isinstance(found.get(b"pending"), list) and not times:
        found[b"pending"] = [entry[:-2] + entry[-1:] for entry in found[b"pending"]]
    return found


def facts_of(client, key, times=False):
    """All that XINFO says about a stream, or nothing if the key holds none."""
    reply = client.command("XINFO", "STREAM", key, "FULL", "COUNT", 0)
    return {} if isinstance(reply, ReplyError) else facts(reply, times)


def _rough_idle_times(value, rough):
    """Replaces the third element of each entry in a reply of XPENDING or XREADGROUP."""
    if not isinstance(value, list):
        return value
    if len(value) == 4 and isinstance(value[2], int):
        return value[:2] + [rough(value[2])] + value[3:]
    return [_rough_idle_times(item, rough) for item in value]


def same(args, reference, subject):
    if reference == subject:
        return True
    if reference.replace(b"an ID, '+', or '$'", b"an ID or '$'") == subject:
        return True  # The older wording is that of Redis 7.2 and Valkey.
    if reference[:1] != subject[:1] or reference[:1] not in (b"*", b"%"):
        return False
    replies = [parse(reference), parse(subject)]
    name = args[0].upper()
    if name == b"XINFO":
        return facts(replies[0]) == facts(replies[1])
    rough = {b"XPENDING": lambda idle: idle < 0,
             b"XREADGROUP": lambda idle: len(str(idle))}.get(name)
    return rough is not None and \
        _rough_idle_times(replies[0], rough) == _rough_idle_times(replies[1], rough)


def corrected(client, args, raw):
    """Redis 8.8 calls an absent entry still referenced. Later versions do not."""
    result = {b"XDELEX": -1, b"XACKDEL": 1}.get(args[0].upper())
    if result is None or raw[:1] != b"*":
        return raw
    results = parse(raw)
    first = [arg.upper() for arg in args].index(b"IDS", 2) + 2
    for at, entry_id in enumerate(args[first:first + len(results)]):
        whole = entry_id if b"-" in entry_id else entry_id + b"-0"
        if results[at] == 2 and not client.must("XRANGE", args[1], whole, whole):
            results[at] = result
    return b"*%d\r\n" % len(results) + b"".join(b":%d\r\n" % each for each in results)
