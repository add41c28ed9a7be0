#!/usr/bin/env python3
"""Checks the derived memory limit, replies that are sent in parts, and the request budget.

The servers see an imitated cgroup limit of 96 MB, which gives a maxmemory of 28 MB and a request
budget of 7.5 MB. The imitation needs root; without it, the suite reports a skip. Clients that pause
use a Unix socket, whose buffer is much smaller than their replies. memory_bound_test.py checks the
resident size with much more data.
"""

import contextlib
import os
import random
import socket
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.cases import cases_in
from harness.checks import PATIENCE_S, eventually, expect
from harness.imitated_limit import run_suite_under_limit
from harness.resp import Client, ReplyError, encode, parse
from harness.server_process import ServerProcess, memory_only

MB = 1 << 20
LIMIT_MB, DERIVED_MB = 96, 28
ITEM_BYTES, ITEMS = 2000, 1800
POOL = random.Random(1).randbytes(MB)


def item(number):
    start = number * 40_503 % (len(POOL) - ITEM_BYTES)
    return b"%08d" % number + POOL[start:start + ITEM_BYTES - 8]


class Server(ServerProcess):
    """It closes its clients when it stops. `client` is for the commands that need no pause."""

    def __init__(self, binary, folder, *flags, **options):
        self.unix_path = os.path.join(folder, "socket")
        self.clients = contextlib.ExitStack()
        super().__init__(binary, memory_only(binary, [
            "--unixsocket", self.unix_path, "--enable-debug-command", "yes", *flags]),
            folder, **options)
        self.client = self.tcp_client()

    def __exit__(self, *_):
        self.clients.close()
        self.kill()

    def tcp_client(self):
        return self.clients.enter_context(self.connect(timeout_s=PATIENCE_S))

    def unix_client(self, protocol=2):
        client = Client(0, timeout_s=PATIENCE_S, unix_path=self.unix_path)
        self.clients.enter_context(client).must("HELLO", protocol)
        return client

    def number(self, section, field):
        return int(self.client.info(section)[field])

    def expect_limit(self, megabytes, when):
        limits = (int(self.client.must("CONFIG", "GET", "maxmemory")[1]),
                  self.number("memory", "maxmemory"))
        expect("maxmemory is %d MB %s, not %s" % (megabytes, when, limits),
               limits == (megabytes * MB,) * 2)


def write(client, commands):
    for first in range(0, len(commands), 100):
        for reply in client.pipeline(commands[first:first + 100]):
            expect("a write is accepted, but got %r" % reply[:200], not reply.startswith(b"-"))


ADDITIONS = {
    "list": lambda n: ("RPUSH", "list", item(n)),
    "hash": lambda n: ("HSET", "hash", n, item(n)),
    "set": lambda n: ("SADD", "set", item(n)),
    "zset": lambda n: ("ZADD", "zset", n, item(n)),
    "stream": lambda n: ("XADD", "stream", "%d-1" % n, "f", item(n)),
}


def fill(client, key, count=ITEMS):
    write(client, [ADDITIONS[key](n) for n in range(count)])


def begin_reply(client, *commands):
    """Sends the commands, and returns when the first reply has begun, without reading it."""
    client.send(b"".join(encode(*command) for command in commands))
    client.socket.recv(1, socket.MSG_PEEK)


def expect_oom(what, reply):
    expect("%s gets OOM, not %.100r" % (what, reply),
           isinstance(reply, ReplyError) and reply.startswith("OOM"))


def case_derived_limit(binary, folder):
    path = Path(folder, "holdfast.conf")
    path.touch()
    with Server(binary, folder, config_file=str(path)) as server:
        server.expect_limit(DERIVED_MB, "by default")
        expect("the start logs the limit", "maxmemory is %dmb" % DERIVED_MB in server.output())
        server.client.must("CONFIG", "REWRITE")
        expect("CONFIG REWRITE does not save the limit", "maxmemory " not in path.read_text())
        server.client.must("CONFIG", "SET", "eviction-action", "drop")
        server.expect_limit(0, "after a change to drop")
        server.client.must("CONFIG", "SET", "eviction-action", "spill")
        server.expect_limit(DERIVED_MB, "after a change back to spill")
        server.client.must("CONFIG", "SET", "maxmemory", 0)
        server.expect_limit(0, "after it was turned off")
        server.client.must("CONFIG", "REWRITE")
    with Server(binary, folder, config_file=str(path)) as server:
        server.expect_limit(0, "after a restart with the rewritten file")


def case_no_derived_limit(binary, folder):
    for flags in (("--eviction-action", "drop"), ("--maxmemory", "0")):
        with Server(binary, folder, *flags) as server:
            server.expect_limit(0, "with %s %s" % flags)
            expect("no limit is logged", "Further data moves" not in server.output())


def case_noeviction(binary, folder):
    """A derived limit moves keys to the disk under every policy, and refuses no write."""
    count = 2000
    with Server(binary, folder, "--maxmemory-policy", "noeviction") as server:
        write(server.client, [("SET", n, item(n) * 10) for n in range(count)])
        expect("some keys are on disk", server.number("tiering", "cold_keys") > 0)
        expect("no key is lost", server.client.must("EXISTS", *range(count)) == count)


def ranges(protocol):
    """Returns for each key some commands with a long reply, and the replies that they must get."""
    def pairs(rows):
        return [list(row) for row in rows] if protocol == 3 else [x for row in rows for x in row]

    def scored(numbers):
        return pairs((item(n), float(n) if protocol == 3 else b"%d" % n) for n in numbers)

    items = [item(n) for n in range(ITEMS)]
    entries = [[b"%d-1" % n, [b"f", item(n)]] for n in range(ITEMS) if not is_deleted(n)]
    return {
        "list": [("LRANGE list 0 -1", items), ("LRANGE list 17 -30", items[17:-29])],
        "hash": [("HGETALL hash", sorted([b"%d" % n, item(n)] for n in range(ITEMS)))],
        "set": [("SMEMBERS set", items)],
        "zset": [("ZRANGE zset 0 -1 WITHSCORES", scored(range(ITEMS))),
                 ("ZREVRANGE zset 5 -8", items[::-1][5:-7]),
                 ("ZRANGE zset (9 +inf BYSCORE LIMIT 3 1700", items[13:1713])],
        "stream": [("XRANGE stream - +", entries),
                   ("XRANGE stream (1-1 + COUNT 1501", entries[1:1502]),
                   ("XREVRANGE stream + - COUNT 1501", entries[::-1][:1501])],
    }


def is_deleted(entry):
    """These are single entries of the stream, and a run that is longer than a page."""
    return entry % 50 == 0 or 900 <= entry < 1000


def in_order(key, raw, protocol):
    """Parses a reply, and sorts it if the order of its elements is not defined."""
    kind = {"hash": b"%", "set": b"~"}.get(key, b"*") if protocol == 3 else b"*"
    expect("the reply begins with %r, not %r" % (kind, raw[:100]), raw.startswith(kind))
    reply = parse(raw)
    if key == "hash" and protocol == 2:
        reply = [list(pair) for pair in zip(reply[::2], reply[1::2])]
    return sorted(reply) if key in ("hash", "set") else reply


def changes(key):
    """These commands touch both ends and the middle of the collection."""
    numbers = range(1, ITEMS, 97)
    removals = {"list": lambda n: ("LSET", key, n, "changed"), "hash": lambda n: ("HDEL", key, n),
                "set": lambda n: ("SREM", key, item(n)), "zset": lambda n: ("ZREM", key, item(n)),
                "stream": lambda n: ("XDEL", key, "%d-1" % n)}
    return [*map(removals[key], numbers), ADDITIONS[key](ITEMS)]


def check_range(server, key, command, expected, protocol, is_cold):
    client = server.client
    client.must("COPY", "original", key, "REPLACE")
    if is_cold:
        client.must("DEBUG", "SPILL")
    reader = server.unix_client(protocol)
    reader_id = reader.must("CLIENT", "ID")
    begin_reply(reader, command.split())
    listed = dict(field.split(b"=", 1) for field in
                  client.must("CLIENT", "LIST", "ID", reader_id).split())
    expect("%s is not buffered whole: %s" % (command, listed), int(listed[b"omem"]) < 2 * MB)
    write(client, changes(key))
    if is_cold:
        client.must("DEL", key)
    expect("%s gives the earlier value (RESP%d, cold: %s)" % (command, protocol, is_cold),
           in_order(key, reader.read_reply(), protocol) == expected)
    expect("the connection goes on", reader.must("PING") == "PONG")
    reader.close()


def case_ranges_of_one_instant(binary, folder):
    replies = {protocol: ranges(protocol) for protocol in (2, 3)}
    with Server(binary, folder) as server:
        for key in ADDITIONS:
            fill(server.client, key)
            if key == "stream":
                server.client.must("XDEL", key, *("%d-1" % n for n in range(ITEMS)
                                                  if is_deleted(n)))
            server.client.must("RENAME", key, "original")
            for protocol, is_cold in ((2, False), (3, True)):
                for command, expected in replies[protocol][key]:
                    check_range(server, key, command, expected, protocol, is_cold)
            server.client.must("DEL", key, "original")


def case_requests_behind_a_range(binary, folder):
    """They run in order after the range, also if the client has closed its sending side."""
    items = [item(n) for n in range(ITEMS)]
    whole = ("LRANGE", "list", 0, -1)
    expected = [items, ITEMS + 1, [*items, b"last"], b"last", items]
    with Server(binary, folder) as server:
        fill(server.client, "list")
        for connect in (server.unix_client, server.tcp_client):
            for half_closes in (False, True):
                client = connect()
                client.send(b"".join(encode(*command) for command in (
                    whole, ("RPUSH", "list", "last"), whole, ("RPOP", "list"), whole)))
                if half_closes and not server.tls:
                    client.socket.shutdown(socket.SHUT_WR)
                for number, reply in enumerate(expected):
                    expect("reply %d is right" % number, parse(client.read_reply()) == reply)
                if half_closes and not server.tls:
                    expect("the server closes the connection", client.read_until_closed() == b"")


def case_invalidations_follow_a_range(binary, folder):
    with Server(binary, folder) as server:
        fill(server.client, "list")
        reader = server.unix_client(3)
        reader.must("CLIENT", "TRACKING", "ON")
        reader.must("GET", "other")
        begin_reply(reader, ("LRANGE", "list", 0, -1))
        server.client.must("SET", "other", 1)
        server.client.must("LPOP", "list")
        expect("the range is intact", parse(reader.read_reply()) == list(map(item, range(ITEMS))))
        pushes = sorted(parse(reader.read_reply()) for _ in range(2))
        expect("both keys are invalidated: %.200r" % pushes,
               pushes == [[b"invalidate", [b"list"]], [b"invalidate", [b"other"]]])


def expect_replies(client, reply, count):
    """Compares bytes, because parsing so many replies would take seconds."""
    with client.socket.makefile("rb") as replies:
        for _ in range(count // 1000):
            expect("all replies are right", replies.read(len(reply) * 1000) == reply * 1000)


def case_sending_before_reading(binary, folder):
    """The replies to the GETs, and the SETs themselves, are much larger than the budget."""
    key = "k" * 50
    with Server(binary, folder) as server:
        server.client.must("SET", key, item(0))
        client = server.unix_client()
        client.send(encode("GET", key) * 20_000)
        held = server.number("memory", "mem_clients_normal")
        expect("the unread replies are not all buffered: %d bytes" % held, held < 10 * MB)
        expect_replies(client, b"$%d\r\n%b\r\n" % (ITEM_BYTES, item(0)), 20_000)
        client.send(encode("SET", key, "v") * 300_000)
        expect_replies(client, b"+OK\r\n", 300_000)


WHOLE_LOADS = ("DUMP list", "SORT list ALPHA", "SORT list ALPHA STORE result", "SUNION set none",
               "SUNIONSTORE result set", "SINTERSTORE result set set", "SDIFFSTORE result set none",
               "ZUNIONSTORE result 1 set", "LPOP list 4900", "SPOP set 4900")


def case_whole_loads(binary, folder):
    count = 5000
    with Server(binary, folder) as server:
        client = server.client

        def expect_refusal(what, reply):
            expect_oom(what, reply)
            expect("%s changes nothing" % what, client.pipeline([
                ("LLEN", "list"), ("SCARD", "set"), ("GET", "result")])
                == [b":%d\r\n" % count] * 2 + [b"$3\r\nold\r\n"])

        fill(client, "list", count)
        fill(client, "set", count)
        client.must("SET", "result", "old")
        for is_cold in (False, True):
            if is_cold:
                client.must("DEBUG", "SPILL")
            for command in WHOLE_LOADS:
                expect_refusal(command, client.command(*command.split()))
            expect_refusal("a transaction", parse(client.pipeline([
                ("MULTI",), ("LRANGE", "list", 0, -1), ("DEL", "list"), ("EXEC",)])[-1]))
            expect_refusal("a transaction that renames the list", parse(client.pipeline([
                ("MULTI",), ("RENAME", "list", "taken"), ("LRANGE", "taken", 0, -1),
                ("DEL", "taken"), ("EXEC",)])[-1]))
            expect_refusal("a transaction with a script", parse(client.pipeline([
                ("MULTI",), ("EVAL", "return redis.call('LRANGE', KEYS[1], 0, -1)", 1, "list"),
                ("DEL", "list"), ("EXEC",)])[-1])[-1])
            expect_refusal("a script", client.command(
                "EVAL", "redis.call('LRANGE', KEYS[1], 0, -1) redis.call('DEL', KEYS[1])", 1,
                "list"))
        expect("a short range in a transaction is served", parse(client.pipeline([
            ("MULTI",), ("LRANGE", "list", 0, 99), ("EXEC",)])[-1])
            == [list(map(item, range(100)))])
        eventually("the reservations are released",
                   lambda: server.number("memory", "request_budget_used_bytes") < MB)


def case_unforeseen_replies_of_a_transaction(binary, folder):
    """No plan foresees the reply of HGET, so the transaction has begun when memory runs out."""
    reads = [("HGET", "hash", "field")] * 50

    def run(*commands):
        replies = parse(client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1])
        expect("the transaction begins, but got %.100r" % replies, isinstance(replies, list))
        return replies

    with Server(binary, folder) as server:
        client = server.client
        client.must("HSET", "hash", "field", POOL[:MB // 4])
        for reply in run(*reads, ("SET", "credit", 1), ("DEL", "hash"))[-3:]:
            expect_oom("the rest of a transaction that has not written", reply)
        expect("nothing has changed", client.must("KEYS", "*") == [b"hash"])
        *_, read, moved, deleted, flushed, credited = run(
            ("DECRBY", "debit", 5), *reads, ("RENAME", "hash", "taken"), ("DEL", "taken"),
            ("FLUSHDB",), ("INCRBY", "credit", 5))
        for reply in (read, moved, deleted, flushed):
            expect_oom("a command that could lose the unread hash", reply)
        expect("the other writes have run",
               credited == 5 and client.must("MGET", "debit", "credit") == [b"-5", b"5"])
        expect("the hash is there", client.must("HLEN", "hash") == 1)


def case_script_that_lacks_memory_in_a_transaction(binary, folder):
    """Only the request budget stops later writes, whoever has chosen the limit."""
    def last_reply(script):
        return parse(client.pipeline([("MULTI",), ("INCR", "runs"), ("EVAL", script, 0),
                                      ("DEL", "list"), ("EXEC",)])[-1])[-1]

    for flags in ([], ["--maxmemory", "%dmb" % DERIVED_MB]):
        with Server(binary, folder, *flags) as server:
            client = server.client
            fill(client, "list", 5000)
            for call in ("call", "pcall"):
                expect_oom("DEL of a key that the script has not declared",
                           last_reply("return redis.%s('LRANGE', 'list', 0, -1)" % call))
            expect("a script's own error stops no write",
                   last_reply("return redis.error_reply('OOM of my own')") == 1)


def case_string_beyond_the_budget(binary, folder):
    """APPEND and GET need no copy of it, and GET gives the value of one instant."""
    parts = [item(n) * 250 for n in range(2 * DERIVED_MB)]
    value = b"".join(parts)
    with Server(binary, folder) as server:
        client = server.client
        for part in parts:
            client.must("APPEND", "grown", part)
        client.must("SET", "stored", value[:-1234])
        for key, expected in (("grown", value), ("stored", value[:-1234])):
            client.must("DEBUG", "SPILL")
            reader = server.unix_client()
            begin_reply(reader, ("GET", key), ("PING",))
            held = server.number("memory", "request_budget_used_bytes")
            expect("the string is not held whole: %d bytes" % held, held < 4 * MB)
            client.must("SETRANGE", key, len(expected) - 10, "changed")
            client.must("DEL", key)
            expect("GET gives the whole value", parse(reader.read_reply()) == expected)
            expect("the connection goes on", parse(reader.read_reply()) == "PONG")


def case_blocked_clients(binary, folder):
    """The limit is an explicit one, because a derived limit never refuses a write."""
    count = 600
    with Server(binary, folder, "--maxmemory", "8mb") as server:
        before = server.number("memory", "used_memory")
        workers = [server.unix_client() for _ in range(count)]
        for worker in workers:
            worker.send(encode("BLPOP", "jobs", 0))
        eventually("all workers wait",
                   lambda: server.number("clients", "blocked_clients") == count, PATIENCE_S)
        eventually("the workers give up their buffers",
                   lambda: server.number("memory", "used_memory") - before < count * 3072)
        server.client.must("RPUSH", "jobs", *range(count))
        jobs = sorted(int(parse(worker.read_reply())[1]) for worker in workers)
        expect("each worker gets one job", jobs == list(range(count)))


def case_burst_of_uploads(binary, folder):
    """All requests have begun before any of them ends, as on a network."""
    count, value = 64, POOL[:500_000]
    requests = [encode("SET", n, value) for n in range(count)]
    with Server(binary, folder, "--maxmemory", "16mb") as server:
        clients = [server.unix_client() for _ in range(count)]
        for client, request in zip(clients, requests):
            client.send(request[:50_000])

        def finish(client, request):
            client.send(request[50_000:])
            return parse(client.read_reply())
        with ThreadPoolExecutor(count) as pool:
            replies = set(pool.map(finish, clients, requests))
        expect("all uploads are accepted: %s" % replies, replies == {"OK"})
        expect("all values are whole", server.client.pipeline(
            [("STRLEN", n) for n in range(count)]) == [b":%d\r\n" % len(value)] * count)


def case_listeners_that_do_not_read(binary, folder):
    """The messages amount to a third of maxmemory, far below client-output-buffer-limit."""
    message = b"m" * 50_000
    with Server(binary, folder) as server:
        for command in (("SUBSCRIBE", "news"), ("MONITOR",)):
            idle, reader = server.unix_client(), server.unix_client()
            idle_id = idle.must("CLIENT", "ID")
            idle.must(*command)
            reader.must(*command)
            for _ in range(DERIVED_MB * MB // 3 // len(message)):
                server.client.must("PUBLISH", "news", message)
                expect("the reader gets each message", message in reader.read_reply())
            eventually("the idle client of %s is disconnected" % command[0],
                       lambda: not server.client.must("CLIENT", "LIST", "ID", idle_id))
            server.client.must("PUBLISH", "news", "the end")
            while b"the end" not in reader.read_reply():
                pass
            reader.close()


if __name__ == "__main__":
    sys.exit(run_suite_under_limit(__doc__, cases_in(globals()), LIMIT_MB))
