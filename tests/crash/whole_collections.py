"""Finds the commands that load a whole collection although docs/limits.md does not list them.

`findings(client)` walks the server's command table. It runs each command that has a key on a cold
value of about a megabyte, in forms that have a small reply, and measures what stays in memory.
Without maxmemory nothing is evicted, so that is exactly what the command has loaded. A small
cold-collection-limit makes commands use their windows, and refuses those that need more.

The server must be a writable primary with `eviction-action spill` and `enable-debug-command`, and
no other client may use it meanwhile. Both parameters are restored, and the keys are deleted. All
other keys are cold afterwards.
"""

import contextlib
import json
import os
import re

from harness.resp import ReplyError, parse

HERE = os.path.dirname(os.path.abspath(__file__))
MANUAL = os.path.join(HERE, "..", "..", "docs", "limits.md")
HEADING = "## Commands that need a whole collection"
PREFIX = "{whole}:"
ITEMS, PENDING, ITEM_BYTES, STRING_BYTES = 3000, 8000, 300, 1_000_000
COLLECTION_LIMIT = 100_000
MOST_LOADED = 300_000
FUTURE = 4_000_000_000

# K is a copy of the large value, L the original, S a small set or sorted set, and D an absent key.
# @7 is the item with that number. A form that begins with "!" is known to need the whole value.
FORMS = {
    "list": """LLEN K; LINDEX K 1500; LRANGE K 1500 1502; LSET K 1500 x; LPUSH K x; RPUSH K x
        LPUSHX K x; RPUSHX K x; LPOP K; RPOP K 2; BLPOP K 1; BRPOP K 1; LMPOP 1 K LEFT
        BLMPOP 1 1 K RIGHT; LMOVE K D LEFT RIGHT; BLMOVE K K LEFT RIGHT 1; RPOPLPUSH K D
        BRPOPLPUSH K D 1; LTRIM K 1500 1600; LPOS K absent; LPOS K @5 RANK -1; LPOS K @2900 COUNT 0
        LPOS K twin RANK 900; LINSERT K AFTER @2900 x; LINSERT K BEFORE absent x; LREM K 0 @5
        LREM K -1 @5; LREM K 0 twin; LREM K -700 twin; LREM K 1 absent
        SORT K ALPHA LIMIT 5 3; SORT_RO K ALPHA DESC LIMIT 0 3; SORT K LIMIT 0 1
        SORT K BY nosort DESC LIMIT 2500 3; SORT K ALPHA LIMIT 0 3 STORE D
        SORT K ALPHA LIMIT 0 3 GET # GET {whole}:*; !SORT K ALPHA STORE D
        !SORT_RO K BY {whole}:* LIMIT 0 1; !DUMP K
        COPY K D; RENAME K D; RENAMENX K D; MOVE K 0; DEL K; UNLINK K; EXISTS K; TOUCH K; TYPE K
        EXPIRE K 9999; PEXPIRE K 9999999; EXPIREAT K %(s)d; PEXPIREAT K %(s)d000; PERSIST K; TTL K
        PTTL K; EXPIRETIME K; PEXPIRETIME K; MEMORY USAGE K SAMPLES 0; OBJECT ENCODING K
        OBJECT FREQ K; OBJECT IDLETIME K; OBJECT REFCOUNT K; RESTORE K 0 x; RESTORE-ASKING K 0 x""",
    "hash": """HLEN K; HGET K 7; HMGET K 7 8; HEXISTS K 7; HSTRLEN K 7; HSET K 7 x; HMSET K 7 x
        HSETNX K new x; HDEL K 7; HINCRBY K new 1; HINCRBYFLOAT K new 1; HRANDFIELD K 3
        HSCAN K 0; HSCAN K 0 MATCH 277? COUNT 99999; HGETDEL K FIELDS 1 7
        HGETEX K PERSIST FIELDS 1 7; HSETEX K EXAT %(s)d FIELDS 1 7 x; HEXPIRE K 9999 FIELDS 1 7
        HPEXPIRE K 9999999 FIELDS 1 7; HEXPIREAT K %(s)d FIELDS 1 7; HPEXPIREAT K 1 FIELDS 1 7
        HPERSIST K FIELDS 1 7; HTTL K FIELDS 1 7; HPTTL K FIELDS 1 7; HEXPIRETIME K FIELDS 1 7
        HPEXPIRETIME K FIELDS 1 7""",
    "set": """SCARD K; SADD K x; SREM K @7; SISMEMBER K @7; SMISMEMBER K @7 x; SMOVE K D @7; SPOP K
        SRANDMEMBER K -3; SSCAN K 0 MATCH 0277?x* COUNT 99999; SINTER S K; SINTER K D; SINTER K L S
        SINTERCARD 2 K L; SINTERCARD 2 K L LIMIT 9; SINTERSTORE D K S; SINTERSTORE K K S; SDIFF S K
        SDIFF K L; SDIFFSTORE D S K; SDIFFSTORE D K S S S L; ZINTER 2 K S WITHSCORES; ZDIFF 2 K L
        SORT K ALPHA LIMIT 9 2; SORT K BY nosort LIMIT 9 2 STORE D; !SUNION K S
        !SUNIONSTORE D K S; !SDIFFSTORE D K S; !SINTERSTORE D K L""",
    "zset": """ZCARD K; ZADD K 5 x; ZINCRBY K 1 @7; ZREM K @7; ZSCORE K @7; ZMSCORE K @7 x
        ZRANK K @1500; ZREVRANK K @1500; ZCOUNT K 5 2900; ZRANDMEMBER K 3; ZRANGE K 1500 1502
        ZREVRANGE K 1500 1502; ZRANGE K -inf +inf BYSCORE LIMIT 2900 2; ZPOPMIN K; ZPOPMAX K 2
        ZRANGEBYSCORE K 0 +inf LIMIT 2900 2; ZREVRANGEBYSCORE K +inf 0 LIMIT 2900 2; BZPOPMIN K 1
        BZPOPMAX K 1; ZMPOP 1 K MIN; BZMPOP 1 1 K MAX; ZSCAN K 0 MATCH 0277?x* COUNT 99999
        ZRANGESTORE D K 1500 1502; ZREMRANGEBYRANK K 100 180; ZREMRANGEBYRANK K 1 -2
        ZREMRANGEBYSCORE K -inf (800; ZREMRANGEBYSCORE K 2600 +inf; ZINTER 2 K S WITHSCORES
        ZINTER 2 K D; ZINTERCARD 2 K L; ZINTERSTORE D 2 S K AGGREGATE MAX; ZDIFF 2 S K; ZDIFF 2 K L
        ZDIFFSTORE D 2 S K; SORT K ALPHA DESC LIMIT 0 2; !ZUNION 2 K S; !ZUNIONSTORE D 2 K S
        !ZRANGESTORE D K 0 -1; !ZDIFFSTORE D 2 K S; !ZINTERSTORE D 2 K L""",
    "lex": """ZLEXCOUNT K [00005 [02900; ZRANGEBYLEX K - + LIMIT 2900 2
        ZREVRANGEBYLEX K + - LIMIT 2900 2; ZREMRANGEBYLEX K [00500 (02000""",
    "geo": """GEOADD K 1 1 x; GEOPOS K @7; GEOHASH K @7; GEODIST K @7 @2900
        GEOSEARCH K FROMLONLAT 11.1 41.3 BYRADIUS 900 km ASC COUNT 5 WITHDIST WITHCOORD
        GEOSEARCH K FROMMEMBER @7 BYBOX 2000 2000 km DESC COUNT 3
        GEOSEARCH K FROMLONLAT 14 46 BYRADIUS 400 km COUNT 3 ANY
        GEOSEARCH K FROMLONLAT 14.5 46.5 BYRADIUS 400 km
        GEOSEARCHSTORE D K FROMMEMBER @7 BYRADIUS 900 km COUNT 5 STOREDIST
        GEORADIUS K 11 41 900 km COUNT 5 STORE D; GEORADIUS_RO K 11 41 900 km COUNT 5
        GEORADIUSBYMEMBER K @2999 900 km COUNT 3; GEORADIUSBYMEMBER_RO K @7 900 km COUNT 1
        !GEOSEARCHSTORE D K FROMMEMBER @7 BYRADIUS 900 km; !GEORADIUS K 11 41 900 km STORE D
        !GEORADIUSBYMEMBER K @7 900 km STORE D""",
    "stream": """XLEN K; XADD K 9000 f v; XADD K MAXLEN 9 9000 f v; XRANGE K 4000 + COUNT 2
        XREVRANGE K + - COUNT 2; XREAD COUNT 2 STREAMS K 4000; XDEL K 4000; XSETID K 9000
        XDELEX K DELREF IDS 1 4000; XACKDEL K g ACKED IDS 1 4000; XACK K g 4000
        XNACK K g FAIL IDS 1 4000; XCLAIM K g new 0 4000 JUSTID; XAUTOCLAIM K g new 0 4000 COUNT 2
        XAUTOCLAIM K g new 999999999 0 COUNT 99999; XPENDING K g; XPENDING K g - + 2
        XPENDING K g IDLE 999999999 - + 2; XPENDING K g IDLE 999999999 - + 2 one
        XREADGROUP GROUP g one COUNT 2 STREAMS K 4000; XREADGROUP GROUP g one STREAMS K >
        XINFO STREAM K; XINFO STREAM K FULL; XINFO GROUPS K; XINFO CONSUMERS K g
        XGROUP CREATE K new 0; XGROUP SETID K g 0; XGROUP CREATECONSUMER K g new
        XGROUP DELCONSUMER K g one; XGROUP DESTROY K g; XTRIM K MAXLEN 9; XTRIM K MINID ~ 7000
        XTRIM K MAXLEN 9 DELREF; XTRIM K MINID 7000 ACKED; XTRIM K MAXLEN ~ 9 LIMIT 6000 DELREF
        XADD K DELREF MAXLEN 9 9000 f v; XADD K ACKED MINID 7000 9000 f v
        XCFGSET K IDMP-DURATION 1; XIDMPRECORD K a b 1-0
        !XREADGROUP GROUP g one COUNT 1 CLAIM 999999999 STREAMS K >""",
    "json": """JSON.GET K $.list[1500].n; JSON.GET K .object.m2900 .numbers[9000]
        JSON.GET K $.list[?@.n==7].n; JSON.GET K $..absent; JSON.GET K $.small[?@==$.list[-1].n]
        JSON.MGET K L $.list[-1].n; JSON.RESP K $.small; JSON.TYPE K $.object.m7; JSON.OBJKEYS K
        JSON.OBJLEN K .object; JSON.STRLEN K $.list[2900].text; JSON.ARRLEN K $.*
        JSON.DEBUG MEMORY K; JSON.ARRTRIM K $.list 1500 1502
        JSON.ARRINDEX K $.numbers 19999; JSON.SET K $.object.m1500 1; JSON.SET K $.object.new 1 NX
        JSON.SET K $.list []; JSON.SET K $ 1; JSON.SET K $.list[::500].n 1
        JSON.MSET K $.small 1 D $ 2 K $.list[2900].n 3; JSON.MERGE K $.small[0] {}
        JSON.MERGE K $ {"object":{"m7":null,"new":1},"list":2}; JSON.NUMINCRBY K $.numbers[15000] 1
        JSON.NUMMULTBY K $.list[7].n 2; JSON.NUMPOWBY K $.list[2000:2003].n 2; JSON.TOGGLE K .flag
        JSON.STRAPPEND K $.object.m2999 "x"; JSON.ARRAPPEND K $.list 1; JSON.ARRPOP K $.list
        JSON.ARRINSERT K $.list 1500 1; JSON.ARRPOP K $.numbers 9000
        JSON.CLEAR K $.object; JSON.DEL K $.list[1500]; JSON.DEL K $.object.m7; JSON.DEL K $.small
        JSON.DEL K $.list[?@.n>2990]; JSON.FORGET K""",
    "string": """STRLEN K; GETRANGE K 500000 500009; SUBSTR K 0 9; SETRANGE K 500000 x; APPEND K x
        GETBIT K 77; SETBIT K 77 1; BITFIELD K SET u8 77 1; BITFIELD_RO K GET u8 77; BITCOUNT K
        BITCOUNT K 9 -9 BIT; BITPOS K 1; BITPOS K 1 0 -2; SET K x; SETNX K x; SETEX K 9999 x
        PSETEX K 9999999 x; MSET K x; MSETNX K x; MSETEX 1 K x; !SET K x IFEQ y; !DELIFEQ K y
        !DELEX K IFEQ y; !DIGEST K; !BITOP NOT D K; !LCS K D LEN; !INCR K; !DECR K; !INCRBY K 1
        !DECRBY K 1; !INCRBYFLOAT K 1; !INCREX K; !PFADD K x; !PFCOUNT K; !PFMERGE D K
        !PFDEBUG ENCODING K""",
    "bloom": """BF.ADD K x; BF.ADD K @7; BF.MADD K x y z; BF.INSERT K NOCREATE ITEMS x @7
        BF.EXISTS K @7; BF.EXISTS K x; BF.MEXISTS K @7 x @8; BF.CARD K; BF.INFO K; BF.DEBUG K
        BF.SCANDUMP K 0; BF.SCANDUMP K 1100000; BF.LOADCHUNK K 500000 x; BF.RESERVE K 0.1 1
        !DUMP K""",
}
# The reply of these commands is the whole value, so they have no form with a small one.
WHOLE_REPLIES = "get getdel getex getset mget hgetall hkeys hvals smembers"
# These only name keys or channels, or call other commands. MIGRATE calls DUMP.
NO_VALUES = """eval eval_ro evalsha evalsha_ro fcall fcall_ro migrate watch spublish ssubscribe
    sunsubscribe"""
# These forms are answered with an error. An error of any other shows that it is mistyped.
REFUSED = re.compile(r"!|MOVE |OBJECT (FREQ|IDLETIME)|RESTORE|XCFGSET|XIDMPRECORD|SORT K LIMIT|"
                     r"BF.RESERVE")

CALL = "return redis.pcall(unpack(ARGV))"
FRAMINGS = {
    "alone": lambda words: [words],
    "in MULTI": lambda words: [["MULTI"], words, ["EXEC"]],
    # A transaction with such a command cannot move to another thread.
    "in MULTI with CLIENT": lambda words: [["MULTI"], ["CLIENT", "GETREDIR"], words, ["EXEC"]],
    "in a script": lambda words: [["EVAL", CALL, 0, *words]],
}


def item(number):
    return (b"%05d" % number).ljust(ITEM_BYTES, b"x")


def filling_commands():
    for first in range(0, ITEMS, 500):
        numbers = range(first, first + 500)
        for name, key, words in (
                ("RPUSH", "list", lambda n: [item(n), "twin"][:1 + (n % 3 == 0)]),
                ("HSET", "hash", lambda n: [n, item(n)]), ("SADD", "set", lambda n: [item(n)]),
                ("ZADD", "zset", lambda n: [n, item(n)]), ("ZADD", "lex", lambda n: [0, item(n)]),
                # The last places lie on the same spot, so their distances are equal.
                ("GEOADD", "geo", lambda n: [10 + min(n, 2990) % 60 / 20,
                                             40 + min(n, 2990) // 60 / 15, item(n)])):
            yield [name, PREFIX + key, *(word for n in numbers for word in words(n))]
    yield ["HEXPIREAT", PREFIX + "hash", FUTURE, "FIELDS", ITEMS // 2, *range(1, ITEMS, 2)]
    yield ["SETRANGE", PREFIX + "string", STRING_BYTES, "x"]
    yield ["BF.RESERVE", PREFIX + "bloom", 0.01, 800_000]
    yield ["BF.MADD", PREFIX + "bloom", *map(item, range(500))]
    yield ["SADD", PREFIX + "small set", item(7), item(2000), "x"]
    yield ["ZADD", PREFIX + "small zset", 0.5, item(7), 9999, item(2000), 1, "x"]
    yield ["JSON.SET", PREFIX + "json", "$", json.dumps({
        "small": [7, 2999], "list": [{"n": n, "text": "x" * 150} for n in range(ITEMS)],
        "object": {"m%d" % n: "x" * 150 for n in range(ITEMS)}, "flag": True,
        "numbers": list(range(20_000))})]
    stream = PREFIX + "stream"
    yield ["EVAL", "for id = 1, ARGV[1] do redis.call('XADD', KEYS[1], id, 'f', ARGV[2]) end", 1,
           stream, PENDING, "v" * 60]
    yield ["XGROUP", "CREATE", stream, "g", 0]
    for consumer, count in (("one", PENDING - 100), ("two", 100)):
        yield ["EVAL", "redis.call(unpack(ARGV))", 0, "XREADGROUP", "GROUP", "g", consumer,
               "COUNT", count, "STREAMS", stream, ">"]
    yield ["XACK", stream, "g", *range(1, PENDING, 40)]


def all_keys():
    return [PREFIX + name for name in (*FORMS, "small set", "small zset", "K", "D")]


def all_forms():
    """Returns pairs of a kind of value and a form."""
    return [(kind, form.strip()) for kind, text in FORMS.items()
            for form in re.split("[;\n]", text % {"s": FUTURE})]


def words_of(kind, form):
    keys = {"K": "K", "D": "D", "L": kind, "S": "small " + kind}
    return [PREFIX + keys[word] if word in keys else item(int(word[1:])) if word[0] == "@" else word
            for word in form.lstrip("!").split()]


def listed_commands():
    """Returns the names in the first column of the manual's table."""
    with open(MANUAL, encoding="utf-8") as manual:
        section = manual.read().split(HEADING)[1].split("\n## ")[0]
    cells = [line.split("|")[1] for line in section.splitlines() if line.startswith("|")]
    return {name.lower() for cell in cells for name in re.findall("`([^`]+)`", cell)}


def commands_with_keys(rows):
    """Yields names such as "xinfo stream". Commands that a module has added are left out."""
    for name, _, flags, *_, key_specs, subcommands in rows:
        is_added = "module" in flags and not name.startswith((b"json.", b"bf."))
        if (key_specs or "movablekeys" in flags) and not is_added:
            yield name.decode().replace("|", " ")
        yield from commands_with_keys(subcommands)


def name_of(form, names):
    words = form.lstrip("!").lower().split()
    return " ".join(words[:2]) if " ".join(words[:2]) in names else words[0]


def counters(client):
    info = client.info("tiering")
    return [int(info["hot_bytes"]), int(info["cold_page_faults"])]


@contextlib.contextmanager
def cold_values(client):
    """Creates the large values, and sets the parameters under which they are measured."""
    names = ("maxmemory", "cold-collection-limit")
    before = [word for name in names for word in client.must("CONFIG", "GET", name)]
    client.must("CONFIG", "SET", "maxmemory", 0, "cold-collection-limit", 0)
    try:
        for command in filling_commands():
            client.must(*command)
        client.must("DEBUG", "SPILL")
        client.must("CONFIG", "SET", "cold-collection-limit", COLLECTION_LIMIT)
        yield
    finally:
        client.command("DEL", *all_keys())
        client.must("CONFIG", "SET", *before)


def begin_form(client, kind):
    """The copy shares the cold pages of the original, and has none of them in memory."""
    client.must("DEL", PREFIX + "K", PREFIX + "D")
    client.must("COPY", PREFIX + kind, PREFIX + "K")


def run_form(client, kind, form, framing):
    """Returns the reply of the command itself, or the error that has ended its transaction."""
    commands = FRAMINGS[framing](words_of(kind, form))
    reply = parse(client.pipeline(commands)[-1])
    return reply[-1] if len(commands) > 1 and isinstance(reply, list) else reply


def measure(client, kind, form, framing):
    """Returns whether the form needs the whole value, and what else is wrong with it."""
    begin_form(client, kind)
    bytes_before, faults_before = counters(client)
    reply = run_form(client, kind, form, framing)
    bytes_after, faults_after = counters(client)
    failed = isinstance(reply, ReplyError)
    whole = bytes_after - bytes_before > MOST_LOADED or failed and "cold-collection-limit" in reply
    if failed and not whole and not REFUSED.match(form):
        return whole, "is answered %.100s" % reply
    return whole, "causes a page fault" if faults_after > faults_before else None


def findings(client, framings=tuple(FRAMINGS), forms=None, listed=None):
    """Returns a sentence for each problem. `client` is a connected resp.Client with RESP2."""
    forms, listed = forms or all_forms(), listed or listed_commands()
    names = set(commands_with_keys(client.must("COMMAND")))
    tried = {name_of(form, names) for _, form in forms}
    found = ["%s has no form in whole_collections.py" % name.upper()
             for name in sorted(names - tried - set((WHOLE_REPLIES + " " + NO_VALUES).split()))]
    with cold_values(client):
        for kind, form in forms:
            name, known = name_of(form, names), form.startswith("!")
            # A command may have been renamed or disabled.
            for framing in () if name not in names else framings[:1] if known else framings:
                whole, problem = measure(client, kind, form, framing)
                if whole and not known:
                    problem = "needs the whole value"
                elif whole and name not in listed:
                    problem = "needs the whole value, but docs/limits.md does not list it"
                elif known and not whole:
                    problem = "no longer needs the whole value"
                if problem:
                    found.append("%s on a cold %s, %s, %s" % (form, kind, framing, problem))
    return found
