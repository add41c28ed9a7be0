"""Random commands of the hash family."""

import family_grammars


def _some(v, draw, low=1, high=4):
    return [draw() for _ in range(v.rng.randint(low, high))]


def _set(v):
    count = v.rng.choice([1, 1, 2, 3, 40])
    return [v.key()] + [item for _ in range(count) for item in (v.element(), v.value())]


def _random_field(v):
    count = v.pick([[], [v.index()], [v.index(), v.case(b"WITHVALUES")], [v.index(), b"nonsense"]])
    return [v.absent_or_key()] + count


def _scan(v):
    return [v.absent_or_key(), v.pick([b"0", b"0", b"0", b"x", b"12345"])] + v.options(
        [lambda: [b"MATCH", v.pattern()], lambda: [b"COUNT", v.count()], b"nonsense", b"TYPE"])


def _fields(v, draw=None):
    """FIELDS and fields, or pairs; the number is sometimes another one."""
    count = v.rng.choice([1, 1, 1, 2, 3])
    items = [item for _ in range(count)
             for item in ([v.element(), v.value()] if draw else [v.element()])]
    said = count if v.chance(0.97) else v.rng.randint(0, 4)
    return [v.case(b"FIELDS"), b"%d" % said] + items


NO_TIMES = [b"-1", b"x", b"", b"1.5", b" 1", b"9223372036854775807", b"9223372036854775808",
            b"9223372036854775", b"-9223372036854775808"]


def _span(v, unit_ms):
    """What lies far ahead, or is over at once: no reply depends on the time it takes."""
    span_ms = v.rng.choice([0, 10 ** 8, 2 * 10 ** 8, 10 ** 9])
    if span_ms:  # with two equal spans, GT would depend on whether a millisecond has passed
        span_ms += 10 ** 4 * v.rng.randrange(10 ** 5)
    return v.pick(NO_TIMES) if v.chance(0.05) else b"%d" % (span_ms // unit_ms)


def _moment(v, unit_ms):
    at_ms = v.rng.choice([0, 1, 10 ** 12, 4 * 10 ** 12, 4 * 10 ** 12 + 1700, 5 * 10 ** 12])
    return v.pick(NO_TIMES) if v.chance(0.05) else b"%d" % (at_ms // unit_ms)


def _expire(draw, unit_ms):
    return lambda v: [v.key(), draw(v, unit_ms)] + [
        v.case(v.pick([b"NX", b"XX", b"GT", b"LT"]))
        for _ in range(v.rng.choice([0, 0, 0, 1, 1, 2]))
    ] + _fields(v)


def _expiration(v, plain):
    return v.pick([[], [], [v.case(plain)],
                   [v.case(b"EX"), _span(v, 1000)], [v.case(b"PX"), _span(v, 1)],
                   [v.case(b"EXAT"), _moment(v, 1000)], [v.case(b"PXAT"), _moment(v, 1)]])


def _set_expiring(v):
    options = [_expiration(v, b"KEEPTTL")]
    for words in ([b"NX", b"XX"], [b"FNX", b"FXX"]):
        options.append([v.case(v.pick(words))] if v.chance(0.2) else [])
    v.rng.shuffle(options)
    return [v.key()] + sum(options, []) + _fields(v, draw=True)


def unsafe(args):
    return family_grammars.asks_for_many(args, (b"HRANDFIELD",))


def lacks_fields_keyword(args):
    """Whether the keyword FIELDS is missing in a command where Valkey 9.1.0 does not check it. That
    version accepts any word in its place, while we reply with a syntax error."""
    unchecked = (b"HEXPIRETIME", b"HGETDEL", b"HPERSIST", b"HPEXPIRETIME", b"HPTTL", b"HTTL")
    return args[0].upper() in unchecked and len(args) > 4 and args[2].upper() != b"FIELDS"


def has_options_after_fields(args):
    """Whether an option follows the fields. Like Redis 8 we accept that, but Valkey does not."""
    options = b"NX XX GT LT FNX FXX EX PX EXAT PXAT KEEPTTL PERSIST".split()
    words = [word.upper() for word in args]
    at = words.index(b"FIELDS", 2) if b"FIELDS" in words[2:-1] else None
    if at is None or not words[at + 1].isdigit():
        return False
    end = at + 2 + int(words[at + 1]) * (2 if words[0] == b"HSETEX" else 1)
    return end < len(words) and words[end] in options


WEIGHT = 24
COMMANDS = {
    "HDEL": (6, lambda v: [v.key()] + _some(v, v.element)),
    "HEXISTS": (3, lambda v: [v.absent_or_key(), v.element()]),
    "HGET": (5, lambda v: [v.absent_or_key(), v.element()]),
    "HGETALL": (5, lambda v: [v.absent_or_key()]),
    "HINCRBY": (6, lambda v: [v.key(), v.element(), v.integer()]),
    "HINCRBYFLOAT": (5, lambda v: [v.key(), v.element(), v.increment()]),
    "HKEYS": (3, lambda v: [v.absent_or_key()]),
    "HLEN": (3, lambda v: [v.absent_or_key()]),
    "HMGET": (4, lambda v: [v.absent_or_key()] + _some(v, v.element)),
    "HMSET": (3, _set),
    "HRANDFIELD": (4, _random_field),
    "HSCAN": (4, _scan),
    "HSET": (12, _set),
    "HSETNX": (4, lambda v: [v.key(), v.element(), v.value()]),
    "HSTRLEN": (3, lambda v: [v.absent_or_key(), v.element()]),
    "HVALS": (3, lambda v: [v.absent_or_key()]),
}

# redis-server 7.0 lacks them: field_expiry_test.py draws them beside those above.
NEWER = {
    "HEXPIRE": (4, _expire(_span, 1000)),
    "HEXPIREAT": (4, _expire(_moment, 1000)),
    "HEXPIRETIME": (3, lambda v: [v.absent_or_key()] + _fields(v)),
    "HGETDEL": (3, lambda v: [v.key()] + _fields(v)),
    "HGETEX": (5, lambda v: [v.key()] + _expiration(v, b"PERSIST") + _fields(v)),
    "HPERSIST": (3, lambda v: [v.key()] + _fields(v)),
    "HPEXPIRE": (4, _expire(_span, 1)),
    "HPEXPIREAT": (6, _expire(_moment, 1)),
    "HPEXPIRETIME": (5, lambda v: [v.absent_or_key()] + _fields(v)),
    "HPTTL": (2, lambda v: [v.absent_or_key()] + _fields(v)),
    "HSETEX": (10, _set_expiring),
    "HTTL": (3, lambda v: [v.absent_or_key()] + _fields(v)),
}
NEWER_TEMPLATES = """
HEXPIRE h FAR_S NX FIELDS 2 f g|HPEXPIRE h FAR_MS FIELDS 1 f|HEXPIREAT h FAR_S LT FIELDS 1 f
HPEXPIREAT h FAR_MS GT FIELDS 1 f|HEXPIRETIME h FIELDS 2 f x|HPEXPIRETIME h FIELDS 1 f
HTTL h FIELDS 1 f|HPTTL h FIELDS 1 f|HPERSIST h FIELDS 2 f g|HGETDEL h FIELDS 2 f x
HGETEX h EX FAR_S FIELDS 1 f|HGETEX h PERSIST FIELDS 1 f
HSETEX h FNX PX FAR_MS FIELDS 2 x v y w|HSETEX h XX FXX KEEPTTL FIELDS 1 f v
"""

TEMPLATES = """
HSET h f v g 2|HGET h f|HMGET h f g|HDEL h f g|HGETALL h|HKEYS h|HVALS h|HLEN h|HSTRLEN h f
HEXISTS h f|HSETNX h f v|HMSET h f v|HINCRBY h g 3|HINCRBYFLOAT h g 1.5|HSCAN h 0 MATCH f* COUNT 10
HRANDFIELD h|HRANDFIELD h 1 WITHVALUES
"""
