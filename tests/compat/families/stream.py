"""Random commands of the stream family.

Ids are given, as a clock's would differ, and mostly ascend. redis-server 7.0 creates a consumer
when he is given something, 7.2 when he asks: allowed_differences.py has what that changes.
"""

GROUPS = [b"g", b"g", b"g", b"h", b"", b"bin\x01"]
CONSUMERS = [b"alice", b"alice", b"bob", b"carol", b"7"]
LONG_AGO = b"100000000"


def _key(v):
    """Mostly of two, so that what is pending, deleted and claimed meets."""
    return v.pick([b"a", b"b"]) if v.chance(0.7) else v.key()


def _next_id(v):
    v.last_id = getattr(v, "last_id", 0) + v.rng.choice([0, 1, 1, 1, 2, 50])
    return b"%d-%d" % (v.last_id // 4 + 1, v.last_id % 4 + 1)


def _id(v):
    if v.chance(0.05):
        return v.pick([b"0", b"0-0", b"1", b"007-1", b"5-", b"-5", b"x", b"$", b"1-1-1", b"(1",
                       b"18446744073709551615-18446744073709551615", b"18446744073709551616"])
    last = getattr(v, "last_id", 0)
    number = max(0, last - v.rng.choice([0, 1, 2, 5, 20, 100]))
    return b"%d-%d" % (number // 4 + 1, number % 4 + 1) if v.chance(0.8) else b"%d" % (number // 4)


def _bound(v):
    return v.pick([b"-", b"+", _id(v), _id(v), b"(" + _id(v)])


def _new_id(v):
    return v.pick([_next_id(v)] * 8 + [b"%d-*" % (getattr(v, "last_id", 0) // 4 + 1), _id(v)])


def _fields(v):
    if v.chance(0.6):
        return [b"name", v.element(), b"2", v.element()]
    return [item for _ in range(v.rng.choice([1, 2, 5])) for item in (v.element(), v.element())]


def _trim(v):
    word, value = v.pick([(b"MAXLEN", b"%d" % v.rng.choice([0, 1, 5, 10, 50, 100, 120])),
                          (b"MINID", _id(v))])
    mark = v.pick([[], [b"="], [b"~"], [b"~"]])
    limit = [v.case(b"LIMIT"), v.count()] if mark == [b"~"] and v.chance(0.3) else []
    return [v.case(word)] + mark + [value] + limit


def _add(v):
    options = _trim(v) if v.chance(0.1) else []
    if v.chance(0.05):
        options += [v.case(b"NOMKSTREAM")]
    return [_key(v)] + options + [_new_id(v)] + _fields(v)


def _count(v):
    return [v.case(b"COUNT"), v.pick([b"1", b"2", b"10", b"0", b"-1"])] if v.chance(0.5) else []


def _streams(v, special):
    keys = [_key(v) for _ in range(v.rng.choice([1, 1, 2, 3]))]
    return [v.case(b"STREAMS")] + keys + [v.pick([special, special, b"0", _id(v)]) for _ in keys]


def _read_group(v):
    who = [v.case(b"GROUP"), v.pick(GROUPS), v.pick(CONSUMERS)]
    noack = [v.case(b"NOACK")] if v.chance(0.1) else []
    keys = [_key(v) for _ in range(v.rng.choice([1, 1, 1, 2, 3]))]
    return who + _count(v) + noack + [v.case(b"STREAMS")] + keys + \
        [v.pick([b">", b">", b"0", _id(v)]) for _ in keys]


def _group(v):
    sub = v.pick([b"CREATE"] * 6 + [b"CREATECONSUMER", b"DELCONSUMER", b"DESTROY", b"SETID"])
    args = [v.case(sub), _key(v), v.pick(GROUPS)]
    if sub in (b"CREATE", b"SETID"):
        args += [v.pick([b"0", b"$", _id(v)])]
        if v.chance(0.2):
            args += [v.case(b"ENTRIESREAD"), v.pick([b"0", b"5", b"-1", b"-2"])]
    if sub == b"CREATE" and v.chance(0.5):
        args += [v.case(b"MKSTREAM")]
    return args + ([v.pick(CONSUMERS)] if sub in (b"CREATECONSUMER", b"DELCONSUMER") else [])


def _pending(v):
    if v.chance(0.4):
        return [_key(v), v.pick(GROUPS)]
    idle = [v.case(b"IDLE"), v.pick([b"0", LONG_AGO])] if v.chance(0.3) else []
    who = [v.pick(CONSUMERS)] if v.chance(0.4) else []
    count = v.pick([b"1", b"5", b"100"])
    return [_key(v), v.pick(GROUPS)] + idle + [_bound(v), _bound(v), count] + who


def _claim(v):
    ids = [_id(v) for _ in range(v.rng.choice([1, 2, 8]))]
    return [_key(v), v.pick(GROUPS), v.pick(CONSUMERS), v.pick([b"0", b"0", LONG_AGO])] + ids + \
        v.options([b"FORCE", b"JUSTID", lambda: [b"RETRYCOUNT", b"7"], lambda: [b"LASTID", _id(v)],
                   lambda: [b"IDLE", b"%d000" % int(LONG_AGO)], lambda: [b"TIME", b"1000"]], 3)


def _auto_claim(v):
    idle = v.pick([b"0", b"0", LONG_AGO])
    return [_key(v), v.pick(GROUPS), v.pick(CONSUMERS), idle, _bound(v)] + \
        v.options([b"JUSTID", lambda: [b"COUNT", v.pick([b"1", b"3", b"0"])]])


def _set_id(v):
    """Never below what was deleted, which 7.0 allows."""
    v.last_id = getattr(v, "last_id", 0) + 40
    return [_key(v), _next_id(v)] + v.options(
        [lambda: [b"ENTRIESADDED", v.pick([b"0", b"1000"])], lambda: [b"MAXDELETEDID", _id(v)]])


def _info(v):
    sub = v.pick([b"STREAM", b"STREAM", b"GROUPS", b"CONSUMERS"])
    args = [v.case(sub), _key(v)] + ([v.pick(GROUPS)] if sub == b"CONSUMERS" else [])
    if sub == b"STREAM" and v.chance(0.5):
        args += [v.case(b"FULL")] + (_count(v) if v.chance(0.5) else [])
    return args


def unsafe(args):
    """What waits, what takes its id from the clock, and ids that 7.0 lets go back."""
    name, words = args[0].upper(), [arg.upper() for arg in args[1:]]
    if name in (b"XREAD", b"XREADGROUP"):
        return b"BLOCK" in words
    if name == b"XADD":
        return b"*" in args or b"*\x00" in args
    return name == b"XSETID" and len(args) > 2 and len(args[2]) < 4


# newer_stream_grammar.py builds its commands from these.
known_id, next_id, trim = _id, _next_id, _trim

WEIGHT = 24
COMMANDS = {
    "XACK": (6, lambda v: [_key(v), v.pick(GROUPS), _id(v), _id(v)]),
    "XADD": (30, _add),
    "XAUTOCLAIM": (5, _auto_claim),
    "XCLAIM": (6, _claim),
    "XDEL": (6, lambda v: [_key(v)] + [_id(v) for _ in range(v.rng.choice([1, 3]))]),
    "XGROUP": (14, _group),
    "XINFO": (8, _info),
    "XLEN": (4, lambda v: [v.absent_or_key()]),
    "XPENDING": (8, _pending),
    "XRANGE": (6, lambda v: [v.absent_or_key(), _bound(v), _bound(v)] + _count(v)),
    "XREAD": (6, lambda v: _count(v) + _streams(v, b"$")),
    "XREADGROUP": (16, _read_group),
    "XREVRANGE": (6, lambda v: [v.absent_or_key(), _bound(v), _bound(v)] + _count(v)),
    "XSETID": (2, _set_id),
    "XTRIM": (4, lambda v: [_key(v)] + _trim(v)),
}

TEMPLATES = """
XADD x 9-1 f v|XADD x MAXLEN ~ 9 LIMIT 9 9-2 f v|XADD x NOMKSTREAM 9-3 f v|XLEN x
XRANGE x - + COUNT 1
XREVRANGE x + - COUNT 1|XDEL x 9-1|XTRIM x MAXLEN = 1|XTRIM x MINID 1-1|XREAD COUNT 1 STREAMS x 0
XGROUP CREATE x g 0 MKSTREAM ENTRIESREAD 0|XGROUP SETID x g 0|XGROUP CREATECONSUMER x g c
XREADGROUP GROUP g c COUNT 1 NOACK STREAMS x 0|XACK x g 9-1|XPENDING x g - + 1 c|XPENDING x g
XCLAIM x g c 0 9-1 JUSTID|XAUTOCLAIM x g c 0 0 COUNT 1|XINFO GROUPS x|XGROUP DELCONSUMER x g c
XGROUP DESTROY x g
"""
