#!/usr/bin/env python3
"""The Bloom filter commands give the replies and the bytes of Redis 8.8.

The expected values of the cases named "redis_..." were recorded from Redis 8.8 with RedisBloom
8.8.0. To check them again, run this suite with

    --server redis-server --module redisbloom.so --only redis_
"""

import hashlib
import random
import struct
import sys

import bloom_recording as recorded
from dump_payload import seal
from harness.bloom_filters import PAGED, add_items, chunks_of, header_of, items, load_chunks
from harness.cases import cases_in, option, run_suite
from harness.checks import expect
from harness.resp import ReplyError
from harness.server_process import ServerProcess, memory_only

EXACT_SIZE, WIDE_HASH = 1, 4
BAD_DATA = "ERR received bad data"


def fingerprint(value):
    return hashlib.sha256(repr(value).encode()).hexdigest()[:16]


def expect_recorded(name, value):
    expect("%s has the fingerprint %s" % (name, fingerprint(value)),
           fingerprint(value) == recorded.FINGERPRINTS[name])


def case_redis_replies(server, _):
    for protocol in (2, 3):
        with server.connect(protocol) as client:
            client.must("FLUSHALL")
            for command, *replies in recorded.REPLIES:
                reply = client.raw_command(*command.split(" "))
                expect("%s is answered %r in RESP%d" % (command, reply, protocol),
                       reply.replace(b"\r\n", b"|").decode() == replies[0 if protocol == 2 else -1])


def case_redis_sizes(_, client):
    headers = []
    for rate in ("0.9", "0.25", "0.1", "0.03", "0.01", "0.001", "0.0001", "1e-6", "1e-9", "1e-300"):
        for capacity in (1, 7, 100, 4999, 100_000):
            for words in ((), ("NONSCALING",)):
                client.must("BF.RESERVE", "f", rate, capacity, *words)
                headers.append(client.must("BF.SCANDUMP", "f", 0))
                client.must("DEL", "f")
    expect_recorded("sizes", headers)


def case_redis_bits(_, client):
    """The filters are a pack, a small tree, one with zero pages, and one with a long header."""
    for name, words, count in (("pack", "0.01 100", 600), ("tree", "0.001 100 EXPANSION 3", 5000),
                               ("sparse", "0.0001 2000000", 300),
                               ("pack to sparse", "0.01 50 EXPANSION 2000", 500),
                               ("many layers", "0.1 3 EXPANSION 1", 270),
                               ("full", "0.05 500 NONSCALING", 700)):
        client.must("BF.RESERVE", name, *words.split())
        added = client.raw_command("BF.MADD", name, *items(0, count))
        found = client.must("BF.MEXISTS", name, *items(count // 2, count * 2))
        layers = client.must("BF.DEBUG", name)
        expect_recorded(name, (added, found, layers, chunks_of(client, name)))


def case_redis_old_filters(_, client):
    """Old versions had hashes of 32 bits, and sizes that are powers of two."""
    for options, power in ((0, 0), (0, 9), (WIDE_HASH, 9), (EXACT_SIZE, 0)):
        key = "old %d %d" % (options, power)
        client.must("BF.LOADCHUNK", key, 1, header_of(options=options, power=power))
        expect_recorded(key, (add_items(client, key, 0, 500), chunks_of(client, key)))


def case_redis_chunks(_, client):
    client.must("BF.RESERVE", "f", 0.01, 13_000_000)
    add_items(client, "f", 0, 50)
    chunks = chunks_of(client, "f")
    expect("a chunk has at most 16 MiB", [(end, len(data)) for end, data in chunks] == [
        (1, 73), (16777217, 16777216), (17920105, 1142888)])
    load_chunks(client, "copy", chunks)
    expect("the copy has the items", client.must("BF.MEXISTS", "copy", *items(0, 50)) == [1] * 50)
    client.must("BF.LOADCHUNK", "copy", 4011, b"\xff" * 20)
    data = client.must("BF.SCANDUMP", "copy", 3991)[1]
    expect("a chunk may begin anywhere", data[:21] == b"\xff" * 20 + chunks[1][1][4010:4011])


def case_redis_payloads(_, client):
    """The bodies are compared, because the version in the footer differs."""
    for name, (commands, payload) in recorded.PAYLOADS.items():
        for command in commands:
            client.must(*command.replace("KEY", name).split())
        client.must("RESTORE", "restored", 0, bytes.fromhex(payload), "REPLACE")
        expect("%s is restored" % name, chunks_of(client, "restored") == chunks_of(client, name))
        client.must("CONFIG", "SET", "rdbcompression", "no")
        expect_recorded("dump of " + name, client.must("DUMP", name)[:-10])


def case_redis_bad_headers(_, client):
    good = header_of()
    for what, header in (("a short header", good[:-1]), ("a long header", good + b"x"),
                         ("no layer", struct.pack("<QIII", 0, 0, 5, 2)),
                         ("an unknown option", header_of(options=16)),
                         ("a wrong sum", header_of(total=1)), ("no bits", header_of(size=0)),
                         ("too many bits", header_of(bits=520)),
                         ("a high power", header_of(power=10)),
                         ("a wrong number of hashes", header_of(hashes=6)),
                         ("an error rate of 1", header_of(rate=1.0))):
        expect(what + " is refused", client.command("BF.LOADCHUNK", "f", 1, header) == BAD_DATA)
    expect("no key was created", client.must("EXISTS", "f") == 0)


def case_redis_last_layer(_, client):
    """Each layer halves the error rate, until a double cannot hold it."""
    client.must("BF.RESERVE", "f", "1e-320", 1, "EXPANSION", 1)
    expect("growth ends", client.must("BF.MADD", "f", *items(0, 14))
           == [1] * 8 + [0] + [1] * 3 + ["ERR problem inserting into filter"] * 2)
    client.must("RESTORE", "g", 0, client.must("DUMP", "f"))
    expect("the filter can be restored", chunks_of(client, "g") == chunks_of(client, "f"))


def case_more_than_2_to_the_32_bits(_, client):
    """Old versions of RedisBloom then found every item, or used only a part of the filter."""
    client.must("BF.RESERVE", "f", "1e-6", 600_000_000)
    expect("all items are new", add_items(client, "f", 0, 20) == [1] * 20)
    expect("only they are found",
           client.must("BF.MEXISTS", "f", *items(0, 40)) == [1] * 20 + [0] * 20)
    size = client.must("BF.INFO", "f", "SIZE")[0]
    tail = client.must("BF.SCANDUMP", "f", size - (16 << 20))[1]
    expect("bits are set near the end", size > 1 << 31 and tail.count(0) < len(tail))


def case_copies_are_independent(_, client):
    """The later items find nodes that are no longer shared, above pages that still are."""
    client.must("BF.RESERVE", "f", 0.01, 200_000)
    add_items(client, "f", 0, 200)
    before = chunks_of(client, "f")
    client.must("COPY", "f", "g")
    add_items(client, "g", 200, 400)
    expect("the original is unchanged", chunks_of(client, "f") == before)
    add_items(client, "f", 200, 400)
    expect("both get the same bits", chunks_of(client, "f") == chunks_of(client, "g") != before)


def case_more_hashes_than_are_located_at_once(_, client):
    """Nearly all bits are set, so many items lack only one of their last bits."""
    client.must("BF.RESERVE", "f", 1e-7, 5000)
    size, generator = client.must("BF.INFO", "f", "SIZE")[0] - 96, random.Random(1)
    client.must("BF.LOADCHUNK", "f", size + 1,
                bytes(255 & ~(1 << generator.randrange(24)) for _ in range(size)))
    replies = [client.pipeline([[name, "f", item] for name in ("BF.EXISTS", "BF.ADD", "BF.EXISTS")])
               for item in items(0, 300)]
    expect("exactly the absent items are added",
           {b"".join(each) for each in replies} == {b":0\r\n:1\r\n:1\r\n", b":1\r\n:0\r\n:1\r\n"})


def case_limits_of_headers(_, client):
    for what, header in (("a layer of 64 GiB", header_of(size=64 << 30)),
                         ("a size that overflows", header_of(size=(1 << 61) + 64, bits=512)),
                         ("NaN", header_of(rate=float("nan"))),
                         ("no hashes", header_of(hashes=0, bits_per_item=0.0)),
                         ("1,387 hashes", header_of(hashes=1387, bits_per_item=2000.0)),
                         ("1,101 layers", header_of(layers=1101)),
                         ("a part of a page", header_of(options=PAGED | 5, size=4008))):
        expect(what + " is refused", client.command("BF.LOADCHUNK", "f", 1, header) == BAD_DATA)
    for key, header in (("layers", header_of(layers=1100, capacity=0)),
                        ("items", header_of(count=(1 << 63) - 1, capacity=1 << 63)),
                        ("rate", header_of(rate=5e-324, capacity=0))):
        client.must("BF.LOADCHUNK", key, 1, header)
        expect("the filter %r cannot grow" % key,
               client.command("BF.ADD", key, "x") == "ERR problem inserting into filter")
        expect("it is unchanged", client.must("BF.SCANDUMP", key, 0)[1] == header)


def case_damaged_payloads(_, client):
    client.must("BF.INSERT", "f", "CAPACITY", 2, "ITEMS", *items(0, 5))
    body = client.must("DUMP", "f")[:-10]
    refused = 0
    for at in range(1, len(body)):
        reply = client.command("RESTORE", "g", 0, seal(body[:at] + b"\x7f" + body[at + 1:]))
        if isinstance(reply, ReplyError):
            refused += 1
            expect("a refused value creates no key", client.must("EXISTS", "g") == 0)
        else:
            load_chunks(client, "h", chunks_of(client, "g"))
            client.must("DEL", "g", "h")
    expect("only %d changes were refused" % refused, refused > 40)


def case_size_limits(_, client):
    client.must("CONFIG", "SET", "eviction-action", "drop", "maxmemory", "64mb")
    too_large = "ERR the filter would be larger than maxmemory"
    expect("BF.RESERVE is refused", client.command("BF.RESERVE", "f", 0.01, 10**8) == too_large)
    expect("BF.LOADCHUNK is refused",
           client.command("BF.LOADCHUNK", "f", 1, header_of(size=65 << 20)) == too_large)
    expect("no key was created", client.must("EXISTS", "f") == 0)
    client.must("BF.LOADCHUNK", "f", 1, header_of(count=2000, capacity=2000, expansion=32768))
    before = chunks_of(client, "f")
    expect("it does not grow", client.must("BF.MADD", "f", "a", "b") == [too_large] * 2)
    expect("it is unchanged", chunks_of(client, "f") == before)
    client.must("CONFIG", "SET", "eviction-action", "spill", "max-disk", "1gb")
    expect("it grows if it can spill", client.must("BF.ADD", "f", "a") == 1)
    expect("max-disk applies", client.command("BF.RESERVE", "g", 0.01, 10**9)
           == "ERR the filter would be larger than max-disk")
    client.must("CONFIG", "SET", "max-disk", 0)
    expect("the fixed limit applies", client.command("BF.RESERVE", "g", "1e-200", 10**9)
           == "ERR the filter would be larger than 64 GiB")


def case_paged(_, client):
    """The fingerprint is Holdfast's own. It shows that stored filters keep their meaning."""
    client.must("BF.RESERVE", "f", 0.01, 20_000, "NONSCALING", "PAGED")
    add_items(client, "f", 0, 20_000)
    expect("it has its items", all(client.must("BF.MEXISTS", "f", *items(0, 20_000))))
    wrong = sum(client.must("BF.MEXISTS", "f", *items(20_000, 40_000)))
    expect("%d of 20,000 absent items are found" % wrong, 150 < wrong < 250)
    client.must("BF.INSERT", "g", "PAGED", "CAPACITY", 50, "EXPANSION", 9, "ITEMS", *items(0, 2000))
    expect("BF.DEBUG names the option", client.must("BF.DEBUG", "g")[0].endswith(b" paged:1"))
    chunks = chunks_of(client, "g")
    expect("its fingerprint is %s" % fingerprint(chunks), fingerprint(chunks) == "ba26dbcec2890492")
    payload = client.must("DUMP", "g")
    client.must("BF.ADD", "plain", "x")
    expect("it has its own RDB type", payload[:10] != client.must("DUMP", "plain")[:10])
    client.must("RESTORE", "restored", 0, payload)
    load_chunks(client, "loaded", chunks)
    for key in ("restored", "loaded"):
        expect("the %s filter is the same" % key, chunks_of(client, key) == chunks)
    client.must("BF.RESERVE", "paged", 0.01, 10)
    expect("a key is not an option", client.must("BF.DEBUG", "paged")[0] == b"size:0")


def case_permissions(server, client):
    client.must("ACL", "SETUSER", "reader", "on", "nopass", "%R~*", "+@bloom")
    with server.connect() as reader:
        reader.must("AUTH", "reader", "x")
        expect("a reader can check", reader.must("BF.EXISTS", "f", "x") == 0)
        for command in (("BF.ADD", "f", "x"), ("BF.RESERVE", "f", 0.1, 1), ("GET", "f"),
                        ("BF.LOADCHUNK", "f", 1, header_of())):
            expect(command[0] + " is denied", str(reader.command(*command)).startswith("NOPERM"))


def run_case(case, options, _):
    flags = memory_only(options.server, ["--loadmodule", options.module] if options.module else [])
    with ServerProcess(options.server, flags) as server, server.connect(timeout_s=180) as client:
        case(server, client)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run_case,
                       options=[option("--module", help="load this module into the server")]))
