"""Random commands and options that Redis 7.0 lacks, grouped by the server that is their oracle.

A table maps a name to (weight, function that takes a Vocabulary and returns the arguments), as in
command_grammar.py. There are few keys and values, so that conditions often hold.
"""

from command_grammar import FAR_MS, FAR_S, FAR_UNIX_MS, FAR_UNIX_S

LONG = b"0123456789" * 9000  # A cold string of this length is held in pages.
VALUES = [b"1", b"-7", b"2.5", b"", b"hello", b"\xf0\x0f\xaa" * 11, b"9223372036854775806", b"inf"]
# The digests of "1" and "", one that no value has, and one that is too short.
DIGESTS = [b"65cd25028f98f158", b"65CD25028F98F158", b"2d06800538d394c2", b"z" * 16, b"65cd"]
INTEGERS = [b"0", b"1", b"-1", b"5", b"-9", b"9223372036854775807", b"-9223372036854775808"]
FLOATS = [b"0", b"0.1", b"-2.5", b"3", b"1e17", b"1e4932", b"-1e4932", b"inf", b"-inf"]


def key(v):
    return v.pick([b"a", b"b", b"c", b"{t}1"]) if v.chance(0.93) else v.pick([b"h", b"z"])


def value(v):
    return v.pick([LONG, LONG[:-1] + b"x"]) if v.chance(0.06) else v.pick(VALUES)


def some(v, *options):
    """Some of the options in a random order. Each option is a list of words."""
    chosen = [option for option in options if v.chance(0.4)]
    if chosen and v.chance(0.03):
        chosen.append(v.pick(chosen))
    v.rng.shuffle(chosen)
    return [word for option in chosen for word in option]


def expiration(v, plain):
    return v.pick([[b"EX", FAR_S], [b"px", FAR_MS], [b"EXAT", FAR_UNIX_S], [b"PXAT", FAR_UNIX_MS],
                   [plain], [plain], [b"EX", b"0"]])


def comparison(v):
    if v.chance(0.5):
        return [v.case(v.pick([b"IFEQ", b"IFNE"])), value(v)]
    return [v.case(v.pick([b"IFDEQ", b"IFDNE"])), v.pick(DIGESTS)]


def presence(v):
    return [v.pick([b"NX", b"xx"])]


def set_if(v):
    """Redis 8.8 wrongly accepts NX and XX after a comparison, so they come before it."""
    return [key(v), value(v)] + (presence(v) if v.chance(0.1) else []) + comparison(v) + some(
        v, [b"GET"], expiration(v, b"KEEPTTL"))


def msetex(v):
    pairs = [[key(v), value(v)] for _ in range(v.rng.randint(1, 3))]
    return [b"%d" % len(pairs)] + sum(pairs, []) + some(v, presence(v), expiration(v, b"KEEPTTL"))


def increx(v):
    by, numbers = v.pick([(b"BYINT", INTEGERS), (b"BYFLOAT", FLOATS)])
    time = [b"PXAT", b"1"] if v.chance(0.1) else expiration(v, b"PERSIST")
    return [key(v)] + some(v, [by, v.pick(numbers)], [b"SATURATE"], [b"LBOUND", v.pick(numbers)],
                           [b"UBOUND", v.pick(numbers)], time + some(v, [b"ENX"]))


def bitop(v):
    operation = v.pick([b"DIFF", b"DIFF1", b"ANDOR", b"ONE", b"AND", b"OR", b"XOR", b"NOT"])
    return [v.case(operation)] + [key(v) for _ in range(v.rng.randint(2, 5))]


def counted(v):
    sources = [v.pick([b"z", b"y", b"s", b"none"]) for _ in range(v.rng.randint(1, 3))]
    weights = [b"WEIGHTS"] + [v.pick([b"2", b"0.5", b"-3", b"inf", b"-inf"]) for _ in sources]
    return [b"%d" % len(sources)] + sources + some(v, weights) + [b"AGGREGATE", v.case(b"COUNT")]


def scan(name, *words):
    return lambda v: [name, b"0"] + some(v, [b"MATCH", b"m[01]"], [b"COUNT", b"50"],
                                         [v.case(v.pick(words))])


def member(v):
    return b"m%d" % v.rng.randrange(5)


def position(v, spread):
    return [b"%.4f" % (centre + v.rng.uniform(-spread, spread)) for centre in (12, 50)]


def polygon(v):
    count, spread = v.rng.randint(2, 7), v.pick([3, 10, 35])
    corners = [word for _ in range(count) for word in position(v, spread)]
    return [b"BYPOLYGON", b"%d" % count] + corners + some(v, [v.pick([b"ASC", b"DESC"])],
                                                          [b"COUNT", b"3"] + some(v, [b"ANY"]))


def fields_and_options(v, with_values, *options):
    """Redis 8 accepts the options on both sides of the fields."""
    fields = [[member(v)] + [b"1"] * with_values for _ in range(v.rng.randint(1, 2))]
    parts = [[b"FIELDS", b"%d" % len(fields)] + sum(fields, [])]
    parts += [option for option in options if v.chance(0.7)]
    v.rng.shuffle(parts)
    return sum(parts, [])


# These make the data and show it.
SHARED = {
    "DEL": (2, lambda v: [key(v)]),
    "GET": (6, lambda v: [key(v)]),
    "GETRANGE": (2, lambda v: [key(v), b"3", b"9"]),
    "PEXPIRETIME": (5, lambda v: [key(v)]),
    "GETSET": (6, lambda v: [v.pick([b"a", b"b", b"c"]), value(v)]),
    "HSET": (2, lambda v: [b"h", member(v), b"1"]),
    "SADD": (1, lambda v: [b"s", member(v)]),
    "ZADD": (3, lambda v: [v.pick([b"z", b"y"]), v.pick([b"0", b"4", b"inf"]), member(v)]),
    "ZRANGE": (2, lambda v: [b"u", b"0", b"-1", b"WITHSCORES"]),
}
REDIS = {
    **SHARED,
    "SET": (14, set_if),
    "MSETEX": (8, msetex),
    "DELEX": (6, lambda v: [key(v)] + (comparison(v) if v.chance(0.9) else [])),
    "DIGEST": (5, lambda v: [key(v)]),
    "INCREX": (20, increx),
    "BITOP": (8, bitop),
    "HSCAN": (2, scan(b"h", b"NOVALUES")),
    "SSCAN": (1, scan(b"s", b"NOVALUES")),
    "ZUNION": (2, lambda v: counted(v) + [b"WITHSCORES"]),
    "ZINTER": (2, lambda v: counted(v) + [b"WITHSCORES"]),
    "ZUNIONSTORE": (2, lambda v: [b"u"] + counted(v)),
    "ZINTERSTORE": (2, lambda v: [b"u"] + counted(v)),
}
VALKEY = {
    **SHARED,
    "SET": (8, lambda v: [key(v), value(v), b"IFEQ", value(v)] + some(
        v, [b"GET"], expiration(v, b"KEEPTTL"))),
    "MSETEX": (4, msetex),
    "DELIFEQ": (8, lambda v: [key(v), value(v)]),
    "HSCAN": (2, scan(b"h", b"NOVALUES", b"NOSCORES")),
    "ZSCAN": (3, scan(b"z", b"NOSCORES", b"NOSCORES", b"NOVALUES")),
    "GEOADD": (12, lambda v: [b"g"] + position(v, 10) + [b"p%d" % v.rng.randrange(99)]),
    "GEOSEARCH": (10, lambda v: [b"g"] + polygon(v) + some(v, [b"WITHDIST"], [b"WITHHASH"])),
    "GEOSEARCHSTORE": (4, lambda v: [b"u", b"g"] + polygon(v)),
}
# The errors and events of these commands follow Valkey, so only valid forms are compared.
OPTIONS_AFTER_FIELDS = {
    "HSET": SHARED["HSET"],
    "HSETEX": (3, lambda v: [b"h"] + fields_and_options(
        v, True, [v.pick([b"FNX", b"FXX"])], v.pick([[b"KEEPTTL"], [b"PXAT", FAR_UNIX_MS]]))),
    "HGETEX": (2, lambda v: [b"h"] + fields_and_options(
        v, False, v.pick([[b"PERSIST"], [b"EXAT", FAR_UNIX_S]]))),
    "HEXPIREAT": (3, lambda v: [b"h", b"%d" % (int(FAR_UNIX_S) + v.rng.randrange(3))] +
                  fields_and_options(v, False, [v.pick([b"NX", b"XX", b"GT", b"LT"])])),
    "HPEXPIRETIME": (3, lambda v: [b"h", b"FIELDS", b"1", member(v)]),
    "HDEL": (1, lambda v: [b"h", member(v)]),
}


def draw(v, table):
    name = v.rng.choices(list(table), [weight for weight, _ in table.values()])[0]
    return [name.encode()] + table[name][1](v)
