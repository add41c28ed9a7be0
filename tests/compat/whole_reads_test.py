#!/usr/bin/env python3
"""Commands that list a collection larger than maxmemory read it without loading it.

Two servers get the same collections, and only one of them has a memory limit. Their replies must be
equal. The limited server must stay near its limit, and must not cause a page fault.

A damaged page must give only an error.
"""

import contextlib
import glob
import os
import select
import sys

from harness.cases import ONLY, cases_in, run_campaign, run_cases
from harness.checks import eventually, expect
from harness.resp import encode
from harness.server_process import ServerProcess

LIMIT = 2 << 20
ITEMS = 6000
ITEM_BYTES = 600  # Each collection takes almost twice the limit.
FLAGS = ["--enable-debug-command", "yes", "--appendonly", "no", "--save", "",
         "--io-threads", "2", "--busy-reply-threshold", "3600000"]
FAR_FUTURE_MS = 4_000_000_000_000

READS = """HGETALL hash; HKEYS hash; HVALS hash; HGETALL expiring; HKEYS expiring; SMEMBERS set
    LRANGE list 0 -1; LRANGE list 77 -123; LRANGE large 0 -1; LRANGE large 3 -4
    ZRANGE zset 0 -1 WITHSCORES; ZRANGE zset 55 -77 REV; ZREVRANGE zset 1 -2 WITHSCORES
    ZRANGEBYSCORE zset (10 5500 LIMIT 5 5000; ZREVRANGEBYSCORE zset +inf 99 WITHSCORES
    ZRANGEBYLEX lex [00100 +; ZRANGE lex (05900 - BYLEX REV LIMIT 7 -1
    XRANGE stream - +; XRANGE stream 123 5511; XRANGE stream (500-0 + COUNT 5001
    XRANGE stream 7 5007 COUNT 5500; XREVRANGE stream + -; XREVRANGE stream 5900 321
    XREVRANGE stream 5555 - COUNT 5000; XREVRANGE stream + 1001 COUNT 5500"""
READS = [read.split() for read in READS.replace("\n", ";").split(";")]
UNORDERED = {"HGETALL": 2, "HKEYS": 1, "HVALS": 1, "SMEMBERS": 1}  # These are the items' widths.


def item(number, size=ITEM_BYTES):
    return (b"%05d" % number).ljust(size, b"x")


def filling_commands():
    for first in range(0, ITEMS, 500):
        numbers = range(first, first + 500)
        for key in ("hash", "expiring"):
            yield ["HSET", key, *(word for n in numbers for word in (n, item(n)))]
        yield ["SADD", "set", *map(item, numbers)]
        yield ["RPUSH", "list", *map(item, numbers)]
        yield ["ZADD", "zset", *(word for n in numbers for word in (n, item(n)))]
        yield ["ZADD", "lex", *(word for n in numbers for word in (0, item(n)))]
    yield from (["RPUSH", "large", item(n, 150_000)] for n in range(30))
    yield from (["XADD", "stream", n + 1, "f", item(n)] for n in range(ITEMS))
    yield ["XGROUP", "CREATE", "stream", "group", 0]
    yield ["XREADGROUP", "GROUP", "group", "consumer", "COUNT", 300, "STREAMS", "stream", ">"]
    yield ["XDEL", "stream", *range(3000, 3100)]
    yield ["HPEXPIREAT", "expiring", FAR_FUTURE_MS, "FIELDS", ITEMS // 3, *range(0, ITEMS, 3)]
    yield ["HPEXPIRE", "expiring", 1, "FIELDS", ITEMS // 6, *range(1, ITEMS, 6)]


def figures(client, *names):
    info = client.info()
    return [int(info[name]) for name in names]


def read_long_reply(client, command, meanwhile=lambda: None):
    """Returns all bytes that the command is answered with. Parsing them would take too long."""
    end = b"$3\r\nend\r\n"
    client.send(encode(*command) + encode("ECHO", "end"))
    while not select.select([client.socket], [], [], 0.002)[0]:
        meanwhile()
    meanwhile()
    received = bytearray()
    while not received.endswith(end):
        chunk = client.socket.recv(1 << 20)
        expect("the connection stays open during %s" % command, chunk)
        received += chunk
    return bytes(received[:-len(end)])


def comparable(command, raw):
    """Each server has its own hash seed, which decides the order of a hash or a set."""
    width = UNORDERED.get(command[0])
    if width is None:
        return raw
    header, *lines = raw.split(b"\r\n")[:-1]
    return header, sorted(zip(*[iter(lines)] * (2 * width))), len(lines)


class Servers:
    def __init__(self, reference, limited):
        self.reference, self.limited = reference, limited
        self.control = limited.connect()
        commands = list(filling_commands())
        for server in (reference, limited):
            with server.connect(timeout_s=120) as client:
                client.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
                for first in range(0, len(commands), 500):
                    replies = client.pipeline(commands[first:first + 500])
                    expect("the collections are filled", all(raw[:1] != b"-" for raw in replies))
                eventually("the fields expire", lambda: client.must("HLEN", "expiring") < ITEMS)
        self.control.must("DEBUG", "SPILL")
        self.control.must("CONFIG", "SET", "maxmemory", LIMIT)

    def figure(self, name):
        return figures(self.control, name)[0]

    def used_memory(self):
        """Leaves out the reply itself, which is in the client's buffer or in a script's table."""
        used, *replies = figures(self.control, "used_memory", "mem_clients_normal",
                                 "used_memory_lua")
        return used - sum(replies)

    def expect_reply(self, command, raw, protocol=2):
        with self.reference.connect(protocol) as client:
            expected = read_long_reply(client, command)
        expect("%s is answered %.60r" % (command, expected), expected[:1] in b"*%~")
        expect("%s has the same reply on both servers, not %.60r" % (command, raw),
               comparable(command, raw) == comparable(command, expected))

    def compare(self, command, protocol=2):
        """Returns the highest used_memory that was seen during and after the command."""
        used = []
        with self.limited.connect(protocol) as client:
            raw = read_long_reply(client, command, lambda: used.append(self.used_memory()))
        self.expect_reply(command, raw, protocol)
        return max(used)

    def expect_walk(self, command, protocol=2):
        highest = self.compare(command, protocol)
        expect("%s takes used_memory to %d" % (command, highest), highest < LIMIT * 1.25)


def case_cold_collections(servers):
    for command in READS:
        servers.control.must("DEBUG", "SPILL")
        servers.expect_walk(command)


def case_partly_cold_in_resp3(servers):
    for command in (["HGETALL", "expiring"], ["SMEMBERS", "set"], ["LRANGE", "list", 1, -2],
                    ["ZRANGE", "zset", 0, -1, "REV", "WITHSCORES"], ["XRANGE", "stream", "-", "+"]):
        servers.control.pipeline([read for n in range(0, ITEMS, 701) for read in (
            ["HGET", "expiring", n], ["SISMEMBER", "set", item(n)], ["LINDEX", "list", n],
            ["ZRANGE", "zset", n, n], ["XRANGE", "stream", n, n])])
        servers.expect_walk(command, protocol=3)


def case_script(servers):
    servers.expect_walk(["EVAL", "return redis.call('LRANGE', KEYS[1], 0, -1)", 1, "list"])


def case_short_range_stays_in_memory(servers):
    servers.control.must("DEBUG", "SPILL")
    for command in (["LRANGE", "list", 5000, 5020], ["XRANGE", "stream", 5000, "+", "COUNT", 20]):
        servers.compare(command)
        before = servers.figure("cold_pages_read")
        servers.compare(command)
        expect("%s reads nothing again" % command, servers.figure("cold_pages_read") == before)


def case_sort_reads_only_the_fields(servers):
    for server in (servers.reference, servers.limited):
        with server.connect() as client:
            client.must("RPUSH", "names", "hash", "expiring", "absent")
    servers.control.must("DEBUG", "SPILL")
    before = servers.figure("cold_pages_read")
    servers.compare(["SORT", "names", "BY", "*->7", "ALPHA", "GET", "*->9", "GET", "*->13"])
    pieces = servers.figure("cold_pages_read") - before
    expect("SORT reads %d pieces" % pieces, 0 < pieces < 50)


def case_transaction(servers):
    replies = []
    servers.control.must("DEBUG", "SPILL")
    for server in (servers.reference, servers.limited):
        with server.connect() as client:
            replies.append(client.pipeline([
                ["MULTI"], ["LRANGE", "list", 0, 1999], ["XRANGE", "stream", 1, 2000], ["EXEC"],
                ["MULTI"], ["RPUSH", "large", "new"], ["LRANGE", "large", 0, -1], ["EXEC"]]))
    expect("the transactions have the same replies", replies[0] == replies[1])


def case_unreadable_page(servers):
    """This damages the limited server's files, so it is the last case."""
    client = servers.control
    client.must("DEBUG", "SPILL")
    for path in glob.glob(os.path.join(servers.limited.folder, "live-tier", "*.sst")):
        with contextlib.suppress(FileNotFoundError), open(path, "r+b") as table:
            size = os.path.getsize(path)
            for offset in range(size // 4, size * 3 // 4, max(size // 8, 20_000)):
                os.pwrite(table.fileno(), b"damaged", offset)
    failed = 0
    for command in READS[::4]:
        raw = read_long_reply(client, command)
        if raw.startswith(b"-IOERR"):
            expect("nothing follows the error of %s" % command, raw.count(b"\r\n") == 1)
            failed += 1
        else:
            servers.expect_reply(command, raw)
    expect("some read meets the damage", failed > 0)


def run_on_two_servers(options):
    with ServerProcess(options.server, FLAGS) as reference, \
            ServerProcess(options.server, FLAGS) as limited:
        servers = Servers(reference, limited)

        def run(case, _):
            faults = servers.figure("cold_page_faults")
            case(servers)
            expect("there is no page fault", servers.figure("cold_page_faults") == faults)

        return run_cases(cases_in(globals()), run, options.only)


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run_on_two_servers, options=[ONLY]))
