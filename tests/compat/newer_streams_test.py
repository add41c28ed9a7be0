#!/usr/bin/env python3
"""The stream commands of Redis 7.4 to 8.8, and the files that Redis 8.8 writes.

Replies and keyspace events are compared with those of redis-server 8.8, which also writes the RDB
files, logs and payloads that are imported. newer_server.py says where it comes from.

The log of these commands must load in Redis 7.0.
"""

import os
import random
import shutil
import subprocess
import sys
import time
from pathlib import Path

from command_grammar import Vocabulary
from events_test import Side, events_of, without
from harness import references
from harness.cases import cases_in, run_suite
from harness.checks import eventually, expect
from harness.replication import await_error, catch_up, follow, syncs
from harness.resp import elements, encode, parse
from harness.seeds import default_seed
from harness.server_process import REDIS_SERVER, ServerFailed, ServerProcess, aof_check
from newer_stream_grammar import corrected, distinct_delivery_times, draw, facts_of, has_word, same

FLAGS = ["--enable-debug-command", "yes", "--save", "", "--appendonly", "yes",
         "--appendfsync", "no"]
SMALL_NODES = ["--stream-node-max-entries", "5", "--notify-keyspace-events", "EA"]
SECTIONS, SECTION = 12, 400  # Each section has a database of its own.
SEED = default_seed()
HOLDER = b"holdfast:released"
FILL = "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i .. '-1', 'f', ('v'):rep(30) .. i) end"


def needs_redis8(case):
    case.needs_redis8 = True
    return case


def redis8(flags=(), folder=None):
    return ServerProcess(references.redis8_server(), FLAGS + list(flags), folder)


def lines_of(text):
    return [line.strip() for line in text.replace("|", "\n").split("\n") if line.strip()]


def run_lines(client, text):
    return [client.must(*line.split()) for line in lines_of(text)]


def streams(server, databases=1, times=True):
    """The facts of all streams, by database and key."""
    found = {}
    with server.connect() as client:
        for database in range(databases):
            client.must("SELECT", database)
            found.update({(database, key): facts_of(client, key, times)
                          for key in client.must("KEYS", "*")})
    return found


def expect_equal(what, found, wanted):
    expect("%s has the same keys" % what, found.keys() == wanted.keys())
    for key, facts in wanted.items():
        for name, value in facts.items():
            expect("%s, %s of %s: %.900r instead of %.900r"
                   % (what, name, key, found[key][name], value), found[key][name] == value)


def rewrite(client):
    client.must("BGREWRITEAOF")
    idle = (b"aof_rewrite_in_progress:0", b"aof_rewrite_scheduled:0")
    eventually("the rewrite ends", lambda: all(line in client.must("INFO") for line in idle))


# ---- random commands

def run_step(v, clients, args):
    """Runs a command by itself, in a transaction or in a script, and returns the raw replies."""
    way = v.rng.random()
    if way < 0.05:
        replies = [client.pipeline([[b"MULTI"], args, [b"EXEC"]]) for client in clients]
        return [raw[1] if raw[1][:1] == b"-" else elements(raw[2])[0] for raw in replies]
    if way < 0.1:
        script = [b"EVAL", b"local r = redis.pcall(unpack(ARGV)) "
                  b"return type(r) == 'table' and r.err and 'refused' or r", b"0"]
        return [client.raw_command(*script, *args) for client in clients]
    return [client.raw_command(*args) for client in clients]


def run_section(servers, section):
    v = Vocabulary(random.Random("%d/%d" % (SEED, section)))
    clients = [server.connect(2 + section % 2) for server in servers]
    sides = [Side(server) for server in servers]
    for client in clients:
        client.must("SELECT", section)
    for _ in range(SECTION):
        args = draw(v)
        if args[0] == b"XREADGROUP" and has_word(args, b"CLAIM"):
            commands = distinct_delivery_times(v, clients[0], args)
            for client in clients:
                client.pipeline(commands)
        if v.chance(0.01):
            clients[1].must("DEBUG", "SPILL")
        replies = run_step(v, clients, args)
        replies[0] = corrected(clients[0], args, replies[0])
        expect("seed %d, section %d, %r: %.900r instead of %.900r"
               % (SEED, section, args, replies[1], replies[0]), same(args, *replies))
    heard = list(without(b"keymiss", *events_of(sides, [])))
    expect("section %d has the same events" % section, heard[0] and heard[0] == heard[1])
    for connection in clients + sides:
        connection.close()


def as_redis7_sees(found):
    """The entries, and the pending entries that exist. Released ones have a consumer there."""
    seen = {}
    for key, facts in found.items():
        existing = {entry[0] for entry in facts[b"entries"]}
        seen[key] = {b"entries": facts[b"entries"], b"pending": [
            (group[b"name"], group[b"last-delivered-id"], entry[0], entry[1] or HOLDER, entry[-1])
            for group in facts[b"groups"] for entry in group[b"pending"] if entry[0] in existing]}
    return seen


def copy_log(server, folder):
    """Copies the log without the zeros at its end, which Redis refuses."""
    copy = shutil.copytree(Path(server.folder, "appendonlydir"), Path(folder, "appendonlydir"))
    for path in copy.glob("*.aof"):
        path.write_bytes(path.read_bytes().rstrip(b"\0"))


def check_log_in_redis7(subject, wanted, folder):
    copy_log(subject, folder)
    with ServerProcess(REDIS_SERVER, FLAGS, folder) as old:
        expect("Redis 7.0 accepts each logged command", "CRITICAL" not in old.output(1 << 20))
        expect_equal("Redis 7.0", as_redis7_sees(streams(old, SECTIONS)), as_redis7_sees(wanted))


@needs_redis8
def case_random_commands(binary, folder):
    with redis8(SMALL_NODES) as reference, ServerProcess(binary, FLAGS + SMALL_NODES) as subject:
        for section in range(SECTIONS):
            run_section([reference, subject], section)
        expect_equal("the result", streams(subject, SECTIONS, False),
                     streams(reference, SECTIONS, False))
        wanted = streams(subject, SECTIONS)
        subject.connect().must("CONFIG", "SET", "appendfsync", "always")
        subject.connect().pipeline([["SET", "flush", "1"], ["DEL", "flush"]])
        subject.kill()
        check_log_in_redis7(subject, wanted, folder)
        expect_equal("a restart", streams(subject.start(), SECTIONS), wanted)
        # Redis's log does not have all that Redis did, so its own replay is the reference.
        reference.connect().must("DEBUG", "LOADAOF")
        log = os.path.join(reference.folder, "appendonlydir")
        with ServerProcess(binary, FLAGS + SMALL_NODES + ["--import", log]) as imported:
            expect_equal("the log of Redis", streams(imported, SECTIONS),
                         streams(reference, SECTIONS))


# ---- files and payloads

def fill_with_all_types(client):
    """The large stream is imported by commands, and the small one as a payload."""
    for key, entries in (("small", 9), ("large", 9000)):
        client.must("EVAL", FILL, 1, key, entries)
        run_lines(client, """
            XGROUP CREATE @ g 0|XGROUP CREATE @ other 3-1|XREADGROUP GROUP g ann COUNT 6 STREAMS @ >
            XNACK @ g FAIL IDS 3 5-1 2-1 4-1|XNACK @ g FATAL IDS 1 8-1 FORCE
            XNACK @ g SILENT IDS 1 1-1
            XCFGSET @ IDMP-DURATION 1000|XADD @ IDMP p one * f v|XADD @ IDMP p one MAXLEN 0 * f v
            XADD @ IDMPAUTO q * f w|XADD @ IDMPAUTO q * f w|XIDMPRECORD @ r two 3-1
            XACKDEL @ g ACKED IDS 1 3-1|XDELEX @ DELREF IDS 1 6-1""".replace("@", key))
    run_lines(client, """
        SET string 5 PXAT 4000000000000|RPUSH list a 1|SADD set a b|SADD numbers 1 2|ZADD zset 1.5 a
        HSET hash f v g w|HPEXPIREAT hash 4000000000000 FIELDS 1 f""")


def expect_same_contents(what, subject, reference):
    expect_equal(what, streams(subject), streams(reference))
    reads = """GET string|PEXPIRETIME string|LRANGE list 0 -1|SORT set ALPHA|SORT numbers
        ZRANGE zset 0 -1 WITHSCORES|HMGET hash f g|HPEXPIRETIME hash FIELDS 2 f g"""
    with subject.connect() as client:
        expect("%s has the other types" % what,
               run_lines(client, reads) == run_lines(reference.connect(), reads))
        for key in ("small", "large"):
            expect_order_of_release(what, client, key)


def expect_order_of_release(what, client, key):
    reply = client.must(*"XREADGROUP GROUP g bob CLAIM 999999999 COUNT 5 STREAMS".split(), key, ">")
    claimed = [entry[0] for entry in reply[0][1]]
    expect("%s keeps the order of release: %r" % (what, claimed),
           claimed == [b"5-1", b"2-1", b"4-1", b"8-1", b"1-1"])


@needs_redis8
def case_files_of_redis(binary, folder):
    with redis8(folder=folder) as reference, reference.connect() as client:
        def check_import(what, name):
            with ServerProcess(binary, FLAGS + ["--import", os.path.join(folder, name)]) as subject:
                expect_same_contents(what, subject, reference)

        client.must("CONFIG", "SET", "appendfsync", "always")
        fill_with_all_types(client)
        check_import("a log", "appendonlydir")
        for preamble in ("no", "yes"):
            client.must("CONFIG", "SET", "aof-use-rdb-preamble", preamble)
            rewrite(client)
            check_import("a rewritten log with preamble=" + preamble, "appendonlydir")
        run_lines(client, "XNACK large other FAIL IDS 1 7-1 FORCE|XDEL large 7-1|SAVE")
        check_import("an RDB file", "dump.rdb")
        with ServerProcess(binary, FLAGS) as subject:
            subject.connect().pipeline([
                ["RESTORE", key, max(0, client.must("PEXPIRETIME", key)),
                 client.must("DUMP", key), "ABSTTL"]
                for key in client.must("KEYS", "*")])
            expect_same_contents("RESTORE", subject, reference)


@needs_redis8
def case_missing_types_are_named(binary, folder):
    with redis8(folder=folder) as reference, ServerProcess(binary, FLAGS) as subject:
        client = reference.connect()
        for command, name in (("ARSET k 0 x", "sparse array"),
                              ("VADD k VALUES 2 1 1 e", "vectorset")):
            run_lines(client, "DEL k|%s|SAVE" % command)
            reply = subject.connect().command("RESTORE", "k", 0, client.must("DUMP", "k"))
            expect("RESTORE names the type: %s" % reply, name in reply and "not supported" in reply)
            importer = ServerProcess(binary, ["--import", os.path.join(folder, "dump.rdb")],
                                     start=False)
            said = ""
            with importer:
                try:
                    importer.start()
                except ServerFailed as failed:
                    said = str(failed)
            expect("the import names the type: " + said,
                   name in said and "not supported" in said and "damage" not in said)
            expect("it names the option: " + said, "skip-unsupported-types" in said)


SKIPS = FLAGS + ["--skip-unsupported-types", "yes"]
# The arrays have each form of element, and each expiry is followed by a key without one.
MISSING_TYPES = """SET before 1|ARSET array 300 5 -1.5 short %s|ARINSERT inserted a b
    PEXPIRE array 9000000|PEXPIRE inserted 9000000|VADD vectors VALUES 2 1 1 e SETATTR {}
    PEXPIRE vectors 9000000|SELECT 2|ARRING ring 2 a b c|SET other 1|SELECT 0""" % ("long" * 20)
WRITES_OF_MISSING_TYPES = """MSET renamed 1 copied 1 restored 1 source 1 moved 0 twin 0
    VADD later VALUES 2 1 2 e|VSETATTR later e {}|VADD later VALUES 2 2 1 f|VREM later f
    MULTI|ARMSET array 1 a 2 b|INCR before|ARDEL array 1|EXEC|ARDELRANGE array 2 2|ARSEEK array 9
    RENAME inserted renamed|COPY array copied REPLACE|COPY array other DB 2 REPLACE
    RENAMENX later newer|MOVE newer 2|PERSIST array|DEL vectors|SET vectors 1
    COPY source twin REPLACE|RENAME source moved|RENAME moved moved"""


def write_missing_types(client):
    run_lines(client, WRITES_OF_MISSING_TYPES)
    client.must("RESTORE", "restored", 0, client.must("DUMP", "array"), "REPLACE")
    client.must("RESTORE", "plain", 0, client.must("DUMP", "before"))


def expect_only_strings(subject, reference):
    """The subject has the strings of the reference, and no other key."""
    with subject.connect() as ours, reference.connect() as theirs:
        for database in (0, 2):
            found = []
            for client in (ours, theirs):
                client.must("SELECT", database)
                found.append({key: (client.must("GET", key), client.must("PEXPIRETIME", key))
                              for key in client.must("KEYS", "*")
                              if client is ours or client.must("TYPE", key) == "string"})
            expect("database %d has %s instead of %s" % (database, *found), found[0] == found[1])


def log_of(server):
    return Path(server.log_path).read_text(encoding="ascii")


@needs_redis8
def case_an_import_skips_missing_types(binary, folder):
    with redis8(folder=folder) as reference:
        client = reference.connect()
        run_lines(client, MISSING_TYPES)
        client.pipeline([["ARSET", b"\xff\n%d" % number, 0, "x"] for number in range(150)]
                        + [["SET", "string %d" % number, 1] for number in range(50)] + [["SAVE"]])
        with ServerProcess(binary, SKIPS + ["--import", folder + "/dump.rdb"]) as subject:
            expect_only_strings(subject, reference)
            said = log_of(subject)
            expect("the list is bounded: " + said, "154 keys" in said and "and 54 more" in said)
        client.must("FLUSHALL")
        run_lines(client, MISSING_TYPES)
        rewrite(client)
        write_missing_types(client)
        client.must("PING")  # Redis has written its log by now.
        with ServerProcess(binary, SKIPS + ["--import", folder + "/appendonlydir"]) as subject:
            expect_only_strings(subject, reference)
            said = log_of(subject)
            expect("the keys are named: " + said, "'ring' of database 2" in said
                   and "'later' of database 0" in said and "9 commands" in said)
        copy = os.path.join(folder, "copy")
        shutil.copytree(folder + "/appendonlydir", copy + "/appendonlydir")
        for _ in range(2):
            with ServerProcess(binary, SKIPS, copy) as subject:
                expect_only_strings(subject, reference)
                subject.kill()
            subprocess.run([aof_check(), "--fix", "--yes", "--skip-unsupported-types", copy],
                           check=True, capture_output=True)
        for number, output in enumerate((["--match", "*", "--export"], ["--export-rdb"])):
            path = os.path.join(folder, "export-%d" % number)
            subprocess.run([aof_check(), "--skip-unsupported-types", *output, path, copy],
                           check=True, capture_output=True)
            with ServerProcess(binary, FLAGS + ["--import", path]) as subject:
                expect_only_strings(subject, reference)


def case_skipping_spares_other_keys(binary, folder):
    path = Path(folder, "commands.aof")
    path.write_bytes(encode("MSET", "a", 1, "b", 2) + encode("RENAMENX", "a", "b"))
    with ServerProcess(binary, SKIPS + ["--import", str(path)]) as subject:
        expect("RENAMENX has no effect", subject.connect().must("MGET", "a", "b") == [b"1", b"2"])


@needs_redis8
def case_a_replica_skips_missing_types(binary, folder):
    with redis8(["--repl-diskless-sync-delay", "0"], folder) as primary, \
            ServerProcess(binary, FLAGS) as replica:
        client, control = primary.connect(), replica.connect()
        follow(replica, primary)
        run_lines(client, MISSING_TYPES)
        await_error(replica, "skip-unsupported-types")
        control.must("CONFIG", "SET", "skip-unsupported-types", "yes")
        follow(replica, primary)
        expect("the keys are named", "'vectors' of database 0 (vectorset)" in log_of(replica))
        write_missing_types(client)
        catch_up(primary, replica)
        expect_only_strings(replica, primary)
        expect("the stream has caused no synchronization", syncs(primary) == (2, 0))


def case_released_entries_survive(binary, folder):
    flags = FLAGS + ["--eviction-action", "drop"]  # Without a cold tier, a rewrite writes commands.
    for name, chosen in (("a checkpoint", FLAGS), ("a rewritten log", flags)):
        with ServerProcess(binary, chosen) as server, \
                ServerProcess(REDIS_SERVER, FLAGS, folder) as old:
            client = server.connect()
            client.must("EVAL", FILL, 1, "s", 9)
            run_lines(client, """XGROUP CREATE s g 0|XREADGROUP GROUP g ann COUNT 6 STREAMS s >
                XNACK s g FAIL IDS 4 5-1 2-1 6-1 4-1|XDEL s 6-1|COPY s copy""")
            old.connect().must("RESTORE", "s", 0, client.must("DUMP", "s"), "REPLACE")
            client.must("RESTORE", "back", 0, old.connect().must("DUMP", "s"))
            wanted = facts_of(client, "s", times=True)
            rewrite(client)
            server.terminate()
            client = server.start().connect()
            for key in ("s", "copy", "back"):
                expect("%s keeps %s" % (name, key), facts_of(client, key, times=True) == wanted)
                client.must("XNACK", key, "g", "FAIL", "FORCE", "IDS", 2, "8-1", "1-1")
                expect_order_of_release(name, client, key)


@needs_redis8
def case_rewritten_log_in_redis(binary, folder):
    """Redis 8.8 limits the counter of a new group to the entries that have been added so far."""
    with ServerProcess(binary, FLAGS + ["--eviction-action", "drop"]) as server:
        client = server.connect()
        client.must("EVAL", FILL, 1, "s", 9)
        run_lines(client, """XGROUP CREATE s g 0|XREADGROUP GROUP g c NOACK STREAMS s >
            XTRIM s MAXLEN 2""")
        rewrite(client)
        copy_log(server, folder)
        with redis8(folder=folder) as loaded:
            expect_equal("Redis 8.8", streams(loaded), streams(server))


def case_last_id_was_set_back(binary, folder):
    """Redis 7.0 lets XSETID go below a deleted ID, so the IDs in a node need not ascend."""
    emptied = "XADD @ 900 f v|XDEL @ 900|XTRIM @ MINID 8|XSETID @ 1|XADD @ 6 f v"
    histories = {
        "behind": "XADD @ 5 f v|XADD @ 900 f v|XDEL @ 900|XSETID @ 5|XADD @ 6 f v",
        "next_node": "XADD @ 3 f v|XADD @ 4 f v|XADD @ 900 f v|XDEL @ 900|XSETID @ 4|XADD @ 6 f v",
        "below_key": "XADD @ 7 f v|" + emptied,
        "at_key": "XADD @ 6 f v|" + emptied}
    nodes = ["--stream-node-max-entries", "3"]
    with ServerProcess(REDIS_SERVER, FLAGS + nodes + ["--appendfsync", "always"], folder) as old:
        for key, history in histories.items():
            run_lines(old.connect(), history.replace("@", key) + "|SAVE")
        wanted = {key: old.connect().must("XRANGE", key, "-", "+") for key in histories}
        for name in ("dump.rdb", "appendonlydir"):
            flags = FLAGS + nodes + ["--import", os.path.join(folder, name)]
            with ServerProcess(binary, flags) as server:
                client = server.connect()
                for key, entries in wanted.items():
                    added = [client.must("XADD", key, 7, "f", "v"), [b"f", b"v"]]
                    expect("%s has the entries of %s" % (name, key),
                           client.must("XRANGE", key, "-", "+") == entries + [added])
                    expect("%s finds 6-0 in %s" % (name, key), client.must("XDEL", key, 6) == 1)


def case_wrong_length_is_recounted(binary, folder):
    with ServerProcess(REDIS_SERVER, ["--rdbcompression", "no"]) as old:
        run_lines(old.connect(), "XADD s 1 f v|XADD s 2 f v")
        value = old.connect().must("DUMP", "s")[1:-10]
    path = os.path.join(folder, "wrong.rdb")
    for right, wrong in ((b"\xff\x02\x02\x00", b"\xff\x03\x02\x00"),  # the length of the stream
                         (b"\x0f\x00\x02\x01", b"\x0f\x00\x05\x01")):  # the count of its node
        expect("the payload has the number", value.count(right) == 1)
        with open(path, "wb") as out:
            out.write(b"REDIS0010\x13\x01s" + value.replace(right, wrong) + b"\xff" + bytes(8))
        with ServerProcess(binary, ["--import", path]) as server:
            expect("the entries are counted", server.connect().must("XLEN", "s") == 2)
            expect("the server warns", "recorded length of 1 stream is wrong" in server.output())


# ---- blocked clients and cold streams

def block(server, line):
    client = server.connect()
    client.send(encode(*line.split()))
    with server.connect() as other:
        eventually("the client waits", lambda: b"blocked_clients:1" in other.must("INFO"))
    return client


def case_blocked_clients(binary, folder):
    with ServerProcess(binary, FLAGS, folder) as server:
        client = server.connect()
        waiting = block(server, "XREAD BLOCK 0 STREAMS s +")
        run_lines(client, "MULTI|XADD s 1 f v|XADD s 2 f v|EXEC")
        expect("+ is the last entry when the client is served",
               parse(waiting.read_reply()) == [[b"s", [[b"2-0", [b"f", b"v"]]]]])
        run_lines(client, "XGROUP CREATE s g 0|XREADGROUP GROUP g ann STREAMS s >")
        waiting = block(server, "XREADGROUP GROUP g bob BLOCK 0 CLAIM 900000 STREAMS s >")
        client.must("XNACK", "s", "g", "FAIL", "IDS", 1, "2-0")
        expect("XNACK wakes the client", parse(waiting.read_reply())[0][1][0][0] == b"2-0")
        client.must("XCLAIM", "s", "g", "ann", 0, "1-0", "IDLE", 899700)
        [claimed] = run_lines(client, "XREADGROUP GROUP g bob BLOCK 15000 CLAIM 900000 STREAMS s >")
        expect("an entry is claimed once it is idle: %r" % claimed,
               claimed and claimed[0][1][0][0] == b"1-0" and claimed[0][1][0][2] >= 900000)
        client.must("XACK", "s", "g", "1-0", "2-0")
        started = time.monotonic()
        reply = run_lines(client, "XREADGROUP GROUP g bob BLOCK 350 CLAIM 1 STREAMS s >")[0]
        expect("retries do not end the wait", reply is None and time.monotonic() - started > 0.3)


def case_plans_name_all_pages(binary, folder):
    with ServerProcess(binary, FLAGS, folder) as server:
        client = server.connect()
        client.must("EVAL", FILL, 1, "s", 20000)
        run_lines(client, """XGROUP CREATE s g 0|XGROUP CREATE s h 0
            XREADGROUP GROUP g ann COUNT 9000 STREAMS s >
            XREADGROUP GROUP h bob COUNT 8000 STREAMS s >""")
        for group in "gh":
            client.must("XACK", "s", group, *("%d-1" % i for i in range(1, 3000) if i % 700))
        for line in lines_of("""XREAD STREAMS s +|XNACK s g FAIL IDS 3 7000-1 4000-1 15000-1 FORCE
                XINFO GROUPS s
                XPENDING s g IDLE 900000 6990 7010 5|XINFO STREAM s FULL|XINFO CONSUMERS s g
                XCLAIM s g cy 900000 4000-1 5000-1|XAUTOCLAIM s g cy 900000 6995 COUNT 1
                XREADGROUP GROUP g cy CLAIM 0 COUNT 50 STREAMS s >|XDELEX s IDS 2 100-1 12000-1
                XDELEX s DELREF IDS 2 5000-1 7500-1|XDELEX s ACKED IDS 2 2000-1 6000-1
                XACKDEL s g IDS 1 6100-1|XACKDEL s g DELREF IDS 2 3500-1 6200-1
                XACKDEL s h ACKED IDS 2 6100-1 7700-1|XTRIM s ACKED MINID 1500
                XADD s ACKED MAXLEN 15000 * f v|XTRIM s DELREF MAXLEN ~ 12000
                XADD s DELREF MINID 8500 * f v"""):
            client.must("DEBUG", "SPILL")
            expect("%s has a result" % line, client.must(*line.split()))
            expect("%s causes no fault" % line,
                   b"cold_page_faults:0\r" in client.must("INFO", "tiering"))


def run(case, options, folder):
    if getattr(case, "needs_redis8", False) and not references.redis8_server():
        references.skip_redis8()
    else:
        case(options.server, folder)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run))
