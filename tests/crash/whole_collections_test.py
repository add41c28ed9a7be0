#!/usr/bin/env python3
"""A command's memory follows its reply, not its key.

The forms of the commands are those of whole_collections.py. Most cases make commands use their
windows with a small cold-collection-limit, so that the values can be small too.

No command loads a whole cold value unless docs/limits.md lists it. Commands that work in a window
give the same results as in memory, also on a replica, in a replay and beside a writer. A damaged
page gives only an error.
"""

import contextlib
import os
import re
import sys
import threading

import whole_collections as whole
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.resp import ReplyError
from harness.server_process import ServerProcess
from table_blocks import damage_live_tables
from whole_collections import PREFIX, item

# Snapshots happen only when a case asks for them, so that it knows what a restart replays.
FLAGS = ["--enable-debug-command", "yes", "--save", "", "--appendonly", "yes",
         "--appendfsync", "no", "--auto-aof-rewrite-percentage", 0, "--max-replay-time", 0,
         "--busy-reply-threshold", 3_600_000, "--warmup", "no"]
WINDOWS = ["--cold-collection-limit", whole.COLLECTION_LIMIT]
WINDOWED = re.compile(r"L(POS|INSERT|REM)|SORT|[SZ](INTER|DIFF)|ZREMRANGE|ZPOP|GEO(SEARCH|RADIUS)|"
                      r"BIT(COUNT|POS)|X(ADD|TRIM|AUTOCLAIM|GROUP DEL|PENDING K g IDLE)")
# These have large replies, so the walk through the command table does not try them.
MORE_FORMS = [("zset", "ZPOPMIN K 270"), ("zset", "ZPOPMAX K 290"), ("set", "SDIFF K S"),
              ("zset", "ZINTER 2 K L WITHSCORES"),
              ("stream", "XAUTOCLAIM K g new 0 9 COUNT 5000"),
              ("geo", "GEOSEARCH K FROMMEMBER @7 BYRADIUS 900 km ASC COUNT 9999")]
UNORDERED = ("SINTER ", "SDIFF ")


class Fixture:
    """Owns the servers and connections of one case."""

    def __init__(self, binary, stack):
        self.binary, self.stack = binary, stack

    def connect(self, server):
        return self.stack.enter_context(server.connect(timeout_s=PATIENCE_S))

    def start(self, *flags):
        server = self.stack.enter_context(
            ServerProcess(self.binary, [*FLAGS, *flags], ready_timeout_s=PATIENCE_S))
        return server, self.connect(server)

    def filled(self, *flags):
        server, client = self.start(*flags)
        for command in whole.filling_commands():
            client.must(*command)
        return server, client


def windowed_forms():
    return [(kind, form) for kind, form in whole.all_forms() if WINDOWED.match(form)] + MORE_FORMS


def expect_no_faults(what, client):
    expect(what + " causes no page fault", whole.counters(client)[1] == 0)


def case_command_table(fixture):
    found = whole.findings(fixture.start()[1])
    expect("\n".join(found), not found)


def case_planted_findings(fixture):
    forms = [("list", "SORT K ALPHA STORE D"), ("list", "!DUMP K"), ("list", "!LLEN K"),
             ("string", "BITOP NOT D K")]
    found = "\n".join(whole.findings(fixture.start()[1], ("alone",), forms, {"sort", "llen"}))
    for finding in ("LREM has no form", "XINFO STREAM has no form", "STORE D .* needs the whole",
                    "DUMP .* does not list it", "LLEN .* no longer", "BITOP .* needs the whole"):
        expect("the walk reports %r" % finding, re.search(finding, found))


def case_same_as_in_memory(fixture):
    """The changed copies are kept, and the replica and the replay make them in windows too."""
    _, hot = fixture.filled("--appendonly", "no")
    server, cold = fixture.filled(*WINDOWS)
    cold.must("SAVE")
    cold.must("DEBUG", "SPILL")
    _, replica = fixture.start(*WINDOWS, "--replicaof", "127.0.0.1", server.port)
    eventually("the replica has the data",
               lambda: b"master_link_status:up" in replica.must("INFO", "replication"), PATIENCE_S)
    replica.must("DEBUG", "SPILL")
    framings = list(whole.FRAMINGS)
    for number, (kind, form) in enumerate(windowed_forms()):
        replies = []
        for client in (hot, cold):
            whole.begin_form(client, kind)
            reply = whole.run_form(client, kind, form, framings[number % len(framings)])
            replies.append(sorted(reply) if form.startswith(UNORDERED) else reply)
            if client.must("DEL", PREFIX + "D") == 0 and re.match("LREM|ZREM|X[ATG]|ZPOP", form):
                client.must("RENAME", PREFIX + "K", "result:%d" % number)
        expect("%s is answered %.200r, not %.200r" % (form, *replies[::-1]),
               replies[0] == replies[1])
        if "STORE" in form:
            expect("%s stores the same" % form, stored_by(hot, kind, form) == stored_by(
                cold, kind, form))
    expect_no_faults("a window", cold)
    expected = summary(hot)
    expect("the results are the same", summary(cold) == expected)
    eventually("the replica has caught up", lambda: cold.must("WAIT", 1, 100) == 1, PATIENCE_S)
    expect_no_faults("a window of a replica", replica)
    expect("the replica has the same", summary(replica) == expected)
    server.kill()
    restarted = fixture.connect(server.start())
    expect_no_faults("a window of a replay", restarted)
    expect("the replay gives the same", summary(restarted) == expected)


def stored_by(client, kind, form):
    whole.begin_form(client, kind)
    whole.run_form(client, kind, form, "alone")
    target = whole.words_of(kind, "K" if form.split()[1:3] == ["K", "K"] else "D")[0]
    return client.must("DEBUG", "DIGEST-VALUE", target), client.must("OBJECT", "ENCODING", target)


def summary(client):
    """The digest does not cover pending entries, or the second tree of a sorted set."""
    client.must("CONFIG", "SET", "cold-collection-limit", 0)
    result = [client.must("DEBUG", "DIGEST")]
    for key in sorted(client.must("KEYS", "result:*")):
        kind = client.must("TYPE", key)
        if kind == "stream":
            result.append(client.must("XPENDING", key, "g"))
        elif kind == "zset":
            result.append(client.must("ZINTERCARD", 2, key, key))
            result.append(len(client.must("ZSCAN", key, 0, "COUNT", 99999, "NOSCORES")[1]))
    return result


def case_beside_a_writer(fixture):
    """A removal ends although its list keeps changing, and it loses none of those changes."""
    server, client = fixture.filled(*WINDOWS)
    client.must("DEBUG", "SPILL")
    key, other, done, pushed = PREFIX + "list", fixture.connect(server), threading.Event(), []

    def push():
        while not done.is_set():
            other.must("RPUSH", key, len(pushed))
            pushed.append(b"%d" % len(pushed))

    writer = threading.Thread(target=push, daemon=True)
    writer.start()
    removed = range(100, whole.ITEMS, 150)
    try:
        counts = [client.must("LREM", key, 0, item(number)) for number in removed]
        counts.append(client.must("LREM", key, 0, "twin"))
    finally:
        done.set()
        writer.join()
    expect("LREM is answered %s" % counts, counts == [1] * len(removed) + [whole.ITEMS // 3])
    expected = [item(number) for number in range(whole.ITEMS) if number not in removed] + pushed
    for what in ("the list", "the replayed list"):
        client.must("CONFIG", "SET", "cold-collection-limit", 0)
        expect(what + " has all other changes", client.must("LRANGE", key, 0, -1) == expected)
        server.kill()
        client = fixture.connect(server.start())


def case_damaged_pages(fixture):
    """No plan can foresee the pages of the later commands of these transactions."""
    server, client = fixture.start(*WINDOWS, "--appendonly", "no")
    values = [os.urandom(1000) for _ in range(1000)]
    client.must("RPUSH", "list", *values)
    client.must("SADD", "set", *values)
    client.must("DEBUG", "SPILL")
    client.pipeline([["LINDEX", "list", 0], ["SISMEMBER", "set", "x"]])
    damage_live_tables(server.pid, server.folder, 20_000, 20_000)
    client.must("SADD", "hot", 1, 2, 3)
    reply = client.command("LREM", "list", 0, values[0])
    expect("LREM is answered %r" % reply, isinstance(reply, ReplyError) and "IOERR" in reply)
    length = client.command("LLEN", "list")
    expect("LREM has changed nothing", length == len(values) or isinstance(length, ReplyError))
    for commands in ([["SRANDMEMBER", "hot", -9], ["SRANDMEMBER", "set"]] * 20,
                     [["LPOP", "list"]] * 200):
        client.pipeline([["MULTI"], ["CLIENT", "SETNAME", "x"], *commands, ["EXEC"]])
    expect_no_faults("a transaction with CLIENT SETNAME", client)


def run_case(case, options, _):
    with contextlib.ExitStack() as stack:
        case(Fixture(options.server, stack))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run_case))
