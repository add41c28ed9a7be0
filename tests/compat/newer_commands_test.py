#!/usr/bin/env python3
"""The commands that are newer than Redis 7.2, compared with Redis 8.8 and Valkey 9.1.

Random commands give the same replies and keyspace events, also on cold keys, in transactions and in
scripts. Our log of them loads in our server and in redis-server 7.0. The logs of both peers load in
our server. docs/redis-differences.md lists exactly the commands that we lack.
"""

import glob
import os
import random
import re
import shutil
import sys
import time

import family_grammars
import log_cases
import newer_grammar
import newer_server
from command_grammar import Vocabulary, mutate, sets_past_time, without_near_expiry
from events_test import OLDER, Side, events_of
from harness import references
from harness.cases import cases_in, run_suite
from harness.checks import Failed, expect
from harness.resp import ReplyError, parse
from harness.seeds import default_seed
from harness.server_process import REDIS_SERVER, REPOSITORY, ServerProcess, logged, memory_only
from reply_rules import acceptable
from server_grammar import unsafe

SEED = default_seed()
SECTIONS, SECTION = 8, 350
FLAGS = logged("no", ["--notify-keyspace-events", "EAmn", *newer_server.SUBJECT_FLAGS])
PEERS = {"redis8": (references.redis8_server(), references.skip_redis8),
         "valkey": (references.valkey_server(), references.skip_valkey)}
CALL = b"return redis.pcall(unpack(ARGV))"
IN_SCRIPTS = (b"SET", b"MSETEX", b"DELEX", b"DELIFEQ", b"DIGEST", b"BITOP", b"GEOSEARCHSTORE")


def peer(name):
    """Returns the path of a peer, or None after recording that it is skipped."""
    path, skip = PEERS[name]
    if not path:
        skip()
    return path


def contents(server):
    """Returns all keys with their values and expiry times, including those of hash fields."""
    found = log_cases.data_set(server)
    with server.connect() as client:
        for (database, key), facts in found.items():
            if facts[0][0] == "hash":
                fields = [field for field, _ in facts[0][1]]
                client.must("SELECT", database)
                times = client.command("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
                # Older servers lack the command, and none of their fields expires.
                facts.append([-1] * len(fields) if isinstance(times, ReplyError) else times)
    return found


def expect_contents(what, expected, server):
    try:
        log_cases.compare(what, expected, contents(server))
    except Failed as failed:
        raise Failed("seed %d: %s" % (SEED, failed)) from failed


def has_two_replies_in_redis(args):
    """Redis 8.8 sends both the old value and an error for SET with GET and an invalid digest."""
    words = [word.upper() for word in args]
    return words[0] == b"SET" and b"GET" in words and any(
        word in (b"IFDEQ", b"IFDNE") and len(digest) != 16 for word, digest in zip(words, args[1:]))


def follows_another_server(name, args):
    """Whether an older Redis, or the other peer, decides the reply to this broken command."""
    if args[0].endswith(b"SCAN"):
        return args[2:3] != [b"0"]
    if args[0].startswith(b"GEO"):
        return b"BYPOLYGON" not in args or any(word.lower().startswith(b"0x") for word in args)
    if args[0] in (b"SET", b"MSETEX"):
        return name == "valkey"
    return args[0].decode() in newer_grammar.SHARED


def next_command(v, name, table):
    """Returns a command, and the commands that send it."""
    while True:
        args = newer_grammar.draw(v, table)
        is_intact = table is newer_grammar.OPTIONS_AFTER_FIELDS or v.chance(0.88)
        if not is_intact:
            args = mutate(v, args)
            if follows_another_server(name, args) or sets_short_time(args):
                continue
        if not has_two_replies_in_redis(args):
            return args, framed(v, args, is_intact)


def sets_short_time(args):
    """Whether a key may expire during the test. The servers would not notice it simultaneously."""
    least = {b"EX": 10 ** 6, b"PX": 10 ** 9, b"EXAT": 4 * 10 ** 9, b"PXAT": 4 * 10 ** 12}
    return any(word.upper() in least and number.isdigit() and 0 < int(number) < least[word.upper()]
               for word, number in zip(args, args[1:]))


def framed(v, args, is_intact):
    """Returns the commands that send `args` alone, in a transaction or in a script. The servers
    report a wrong number of arguments differently in the last two, and Lua rounds large numbers."""
    if is_intact and args[0] != b"PEXPIRETIME" and v.chance(0.1):
        return [[b"MULTI"], args, [b"EXEC"]]
    if is_intact and args[0] in IN_SCRIPTS and v.chance(0.1):
        return [[b"EVAL", CALL, b"0", *args]]
    return [args]


def compare_section(sides, v, name, table):
    for _ in range(SECTION):
        args, commands = next_command(v, name, table)
        if v.chance(0.03):
            sides[1].sender.must("DEBUG", "SPILL")
        replies = [side.sender.pipeline(commands)[-1] for side in sides]
        shown = "seed %d: %.400r" % (SEED, [[word[:30] for word in words] for words in commands])
        expect("%s: replies %.300r and %.300r" % (shown, *replies),
               acceptable(commands[-1], *replies) and (
                   replies[0] == replies[1] or commands[-1][0] == b"PEXPIRETIME"))
        events = events_of(sides, [])
        if (name, args[0]) == ("valkey", b"MSETEX"):  # The order of the events is that of Redis.
            events = [sorted(heard) for heard in events]
        expect("%s: events %r and %r" % (shown, *events),
               events[0] == events[1] or table is newer_grammar.OPTIONS_AFTER_FIELDS)


def import_log(binary, source, folder):
    """Starts our server on the commands that the peer `source` has logged."""
    logs = glob.glob(source.folder + "/appendonlydir/*.incr.aof")
    path = shutil.copy((logs or [source.folder + "/appendonly.aof"])[0], folder)
    return ServerProcess(binary, ["--import", path])


def compare_with(name, table, binary, folder, loads_in_redis7=True):
    if not peer(name):
        return
    with ServerProcess(peer(name), FLAGS) as reference, \
            ServerProcess(binary, FLAGS + ["--max-replay-time", "0"]) as subject:
        sides = [Side(reference), Side(subject)]
        for section in range(SECTIONS):
            for side in sides:
                side.sender.must("HELLO", 2 + section % 2)
                side.sender.must("SELECT", section)
            v = Vocabulary(random.Random("%d/%d" % (SEED, section)))
            compare_section(sides, v, name, table)
        with import_log(binary, reference, folder) as imported:
            expect_contents("the log of " + name, contents(reference), imported)
        expected = contents(subject)
        subject.kill()
        if loads_in_redis7:
            with open(subject.folder + "/appendonlydir/appendonly.aof.1.incr.aof", "rb") as log, \
                    open(folder + "/appendonly.aof", "wb") as copy:
                copy.write(log.read().rstrip(b"\0"))  # The file has preallocated space at its end.
            with ServerProcess(REDIS_SERVER, logged("no"), folder=folder) as old:
                expect_contents("our log in redis-server 7.0", expected, old)
        expect_contents("our log after a restart", expected, subject.start())


def case_commands_of_redis(binary, folder):
    compare_with("redis8", newer_grammar.REDIS, binary, folder)


def case_commands_of_valkey(binary, folder):
    compare_with("valkey", newer_grammar.VALKEY, binary, folder)


def case_options_after_fields(binary, folder):
    compare_with("redis8", newer_grammar.OPTIONS_AFTER_FIELDS, binary, folder,
                 loads_in_redis7=False)


def is_logged_faithfully(args):
    """Both peers extend a string without logging it when all writes of a BITFIELD fail."""
    return args[0] != b"BITFIELD" or b"FAIL" not in map(bytes.upper, args)


def import_mixed_log(binary, path, folder, seed, count=6000):
    """Sends random commands of all types but streams to a peer, and imports its log."""
    v = Vocabulary(random.Random(seed))
    tables = [OLDER] * 4 + [family_grammars.NEWER, newer_grammar.REDIS, newer_grammar.VALKEY,
                            newer_grammar.OPTIONS_AFTER_FIELDS]
    with ServerProcess(path, logged("no")) as source, source.connect() as client:
        for number in range(count):
            if number % 100 == 0:
                client.must("SELECT", number // 100 % 16)
            args = without_near_expiry(newer_grammar.draw(v, v.pick(tables)))
            if is_logged_faithfully(args) and not (
                    unsafe(args) or sets_past_time(args) or has_two_replies_in_redis(args)):
                client.raw_command(*args)  # Valkey 9.1.0 stalls on some pipelines of these.
        with import_log(binary, source, folder) as imported:
            expect_contents("the log of " + path, contents(source), imported)


def case_logs_of_all_commands(binary, folder):
    for path in filter(None, map(peer, PEERS)):
        import_mixed_log(binary, path, folder, SEED)


def expect_same_replies(binary, name, commands):
    if not peer(name):
        return
    with ServerProcess(peer(name), memory_only(None)) as reference, \
            ServerProcess(binary, memory_only(binary)) as subject:
        servers = newer_server.Servers(reference, subject, 3)
        for args in commands:
            replies = servers.both(*args)
            expect("%r: %r and %r" % (args, *replies), replies[0] == replies[1])


def case_key_flags_and_errors(binary, _):
    lines = ["SET k v IFEQ x", "SET k v IFDNE x GET", "DELEX k", "DELEX k IFNE x", "DELEX k x y",
             "DIGEST k", "INCREX k", "MSETEX 2 a 1 b 2 NX"]
    commands = [["COMMAND", "GETKEYSANDFLAGS", *line.split()] for line in lines]
    commands += [["CLIENT", "KILL", "MAXAGE", age] for age in ("0", "-1", "x", "1.5", "", "9999")]
    expect_same_replies(binary, "redis8", commands + [["LOLWUT", "VERSION", "x"]])


def case_client_capa(binary, _):
    lines = ["CLIENT CAPA redirect", "CLIENT CAPA future REDIRECT", "CLIENT CAPA",
             "COMMAND INFO client|capa"]
    expect_same_replies(binary, "valkey", [line.split() for line in lines])


def case_scripts_of_valkey(binary, _):
    sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
    library = """#!lua name=a
        local kind = type(server.VALKEY_VERSION_NUM) --[[ a[[1]
        ]] server.register_function('f', function()
            return {kind, server.call('ECHO', [[[[]])} end)"""
    scripts = [
        "return server == redis", "return server.call('PING')", "return server.SERVER_NAME",
        "return {type(server.VALKEY_VERSION), type(__server__err__handler)}",
        "local n = {} for k in pairs(server) do n[#n + 1] = k end table.sort(n) return n",
        "return {[[a[[b]], [[\n[[ ]=] ]==]], [=[ [[ ]] ]=], '[[ [[ ]]', \"\\\"[[ [[ ]]\", [[[[]]}",
        "-- [[ [[ \nreturn ']]' --[==[ [[ [[ ]==]", "return [[ [[" + "=" * 2000 + "]]",
        "return loadstring('return [[x[[y]]')()"]
    expect_same_replies(binary, "valkey", [
        ["SCRIPT", "SHOW", sha], ["SCRIPT", "LOAD", "return 1"], ["SCRIPT", "SHOW", sha],
        ["SCRIPT", "SHOW", sha.upper()], ["SCRIPT", "SHOW", "x"], ["SCRIPT", "SHOW"],
        ["FUNCTION", "LOAD", library], ["FCALL", "f", 0], *(["EVAL", text, 0] for text in scripts)])


def case_invalid_bit_ranges(binary, _):
    ranges = ("x 1", "0 x", "0 1 x", "-1 -2 x", "0 1 BIT x", "0 9223372036854775808")
    lines = [f"{form % key} {words}" for form in ("BITCOUNT %s", "BITPOS %s 0")
             for key in ("string", "hash", "absent") for words in ranges]
    expect_same_replies(binary, "valkey", map(str.split, [
        "SET string v", "HSET hash f v", "BITCOUNT absent 0", "BITPOS absent 0 x", *lines]))


def case_stream_reads_do_not_block_in_scripts(binary, _):
    reads = ["XREAD BLOCK 0 STREAMS s $", "XREAD BLOCK 0 STREAMS s 0", "XREAD BLOCK -1 STREAMS s 0",
             "XREADGROUP GROUP g c BLOCK 0 STREAMS s >"]
    lines = ["XGROUP CREATE s g 0 MKSTREAM", *reads, "XADD s 1 f v", *reads, *reads]
    expect_same_replies(binary, "valkey", [["EVAL", CALL, 0, *line.split()] for line in lines])


def case_client_info_counts_watches(binary, _):
    with ServerProcess(binary, memory_only(binary)) as server, server.connect() as client:
        for line, count in (("WATCH a b a", 2), ("UNWATCH", 0)):
            client.must(*line.split())
            info = client.must("CLIENT", "INFO")
            expect(f"{count} keys are watched after {line}", b" watch=%d " % count in info)


def case_kill_by_age(binary, _):
    with ServerProcess(binary, memory_only(binary)) as server, server.connect() as old:
        old.must("PING")
        time.sleep(2)  # The age of the connection is the subject of this case.
        with server.connect() as young, server.connect() as admin:
            young.must("PING")
            expect("one client is old enough", admin.must("CLIENT", "KILL", "MAXAGE", 2) == 1)
            expect("it is closed", old.read_until_closed() == b"")
            young.must("PING")


def case_tracking(binary, _):
    with ServerProcess(binary, memory_only(binary)) as server, server.connect(3) as reader, \
            server.connect() as writer:
        reader.must("CLIENT", "TRACKING", "ON")
        for line in ("MSETEX 1 k 1", "INCREX k", "SET k 3 IFEQ 2", "DELEX k IFNE 2",
                     "BITOP ONE k j", "DELIFEQ k 1"):
            writer.must("SET", "j", 1)
            reader.must("DIGEST", "k")
            writer.must(*line.split())
            expect(line + " invalidates", parse(reader.read_reply()) == [b"invalidate", [b"k"]])


def case_cursors_survive_lua_numbers(binary, _):
    script = """local cursor, seen = 0, 0
        repeat
          ARGV[tonumber(KEYS[1])] = tostring(cursor)
          local page = redis.call(unpack(ARGV))
          cursor, seen = tonumber(page[1]), seen + #page[2]
        until cursor == 0
        return seen"""
    with ServerProcess(binary, memory_only(binary, newer_server.SUBJECT_FLAGS)) as server, \
            server.connect() as client:
        pairs = [word for number in range(3000) for word in (number, "m%d" % number)]
        for command in (["MSET"], ["HSET", "h"], ["ZADD", "z"], ["SADD", "s"]):
            client.must(*command, *pairs)
        for state in ("in memory", "cold"):
            for line, count in (("SCAN 0", 3003), ("HSCAN h 0 NOVALUES", 3000), ("SSCAN s 0", 6000),
                                ("ZSCAN z 0 NOSCORES", 3000)):
                words = line.split()
                seen = client.command("EVAL", script, 1, words.index("0") + 1, *words)
                expect("%s, %s: %s" % (line, state, seen), seen == count)
            client.must("DEBUG", "SPILL")


def case_partly_cold_values(binary, _):
    """The commands ask for the pages that they need, and read a string that is held in pages."""
    text = random.Random(SEED).randbytes(1 << 20)
    with ServerProcess(binary, logged("no", newer_server.SUBJECT_FLAGS)) as server, \
            server.connect() as client:
        client.must("SET", "k", text)
        digest = client.must("DIGEST", "k")
        client.must("HSET", "h", *(word for n in range(20000) for word in (n, "v" * 30)))
        client.must("GEOADD", "g", *(word for n in range(20000) for word in (n / 200, 5, n)))
        for args, expected in [
            (["DIGEST", "k"], digest), (["DELIFEQ", "k", text[:-1] + bytes([text[-1] ^ 1])], 0),
            (["SET", "k", text, "IFEQ", text], "OK"), (["BITOP", "ONE", "d", "k"], len(text)),
            (["DELEX", "k", "IFDNE", digest], 0), (["HSCAN", "h", 0, "NOVALUES"], None),
            (["ZSCAN", "g", 0, "NOSCORES"], None),
            (["HSETEX", "h", "FIELDS", 1, 7, "w", "EX", 9999], 1),
            (["HGETEX", "h", "FIELDS", 1, 7, "PERSIST"], [b"w"]),
            ("GEOSEARCHSTORE d g BYPOLYGON 4 1.001 4 2.001 4 2.001 6 1.001 6".split(), 200),
        ]:
            client.must("DEBUG", "SPILL")
            client.must("GETRANGE", "k", 0, 1)
            reply = client.must(*args)
            expect("%s: %.99r" % (args[0], reply), expected in (None, reply))
            expect("%s causes no page fault" % args[0],
                   b"cold_page_faults:0\r" in client.must("INFO", "tiering"))


def command_names(path):
    with ServerProcess(path, memory_only(path)) as server, server.connect() as client:
        return {name.decode().upper().replace("|", " ") for name in client.must("COMMAND", "LIST")}


def documented_as_missing():
    """Reads the table of missing commands. In it, `A (B, C)` stands for the subcommands of A."""
    with open(os.path.join(REPOSITORY, "docs", "redis-differences.md"), encoding="utf-8") as page:
        section = page.read().split("## Missing commands\n")[1].split("\n#")[0]
    names = set()
    for cell in re.findall(r"^\|[^|]+\| ([A-Z][-A-Z ,()]+) \|$", section, re.MULTILINE):
        for name, subcommands in re.findall(r"([-A-Z]+)(?: \(([^)]+)\))?", cell):
            names |= {name + " " + sub for sub in subcommands.split(", ") if sub} or {name}
    return names


def case_missing_commands_are_documented(binary, _):
    paths = [peer(name) for name in PEERS]
    if not all(paths):
        return
    missing = set().union(*map(command_names, paths)) - command_names(binary)
    missing = {name for name in missing if " " not in name or name.split()[0] not in missing}
    documented = documented_as_missing()
    expect("missing but not listed: %s; listed but not missing: %s"
           % (sorted(missing - documented), sorted(documented - missing)), missing == documented)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
