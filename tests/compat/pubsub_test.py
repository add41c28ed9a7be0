#!/usr/bin/env python3
"""Pub/sub as its clients see it: random conversations beside redis-server, the order of messages
over all threads, a log that stands still, subscribers that do not read, and very many of them.

    python3 tests/compat/pubsub_test.py [--server PATH] [--only CASE] [--steps N] [--seed N]

This command runs a longer campaign:

  pubsub_test.py --steps 100000 --only conversations
"""

import os
import random
import re
import select
import subprocess
import sys
import threading

from harness.cases import option, run_suite
from harness.checks import SHORT_PATIENCE_S, eventually, expect
from harness.resp import ConnectionLost, TimedOut, encode, parse
from harness.server_clock import let_run
from harness.server_process import REDIS_SERVER, ServerProcess, is_redis
from sockets_test import STALLED_SYNC

CHANNELS = ["news", "news.art", "weather", "a b", ""]
PATTERNS = ["*", "news*", "n?ws", "[a-x]*", "none"]


def named(rng, names):
    return rng.sample(names, rng.randint(1, 3))


def step_of(rng):
    """A command of a subscriber; some are refused while it hears something."""
    return rng.choice([
        lambda: ["SUBSCRIBE"] + named(rng, CHANNELS),
        lambda: ["UNSUBSCRIBE"] + named(rng, CHANNELS),
        lambda: ["PSUBSCRIBE"] + named(rng, PATTERNS),
        lambda: ["PUNSUBSCRIBE"] + named(rng, PATTERNS),
        lambda: ["SSUBSCRIBE"] + named(rng, CHANNELS),
        lambda: ["SUNSUBSCRIBE"] + named(rng, CHANNELS),
        lambda: [rng.choice(["UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE"])],
        lambda: ["GET", "k"],
        lambda: ["PING"],
        lambda: ["SUBSCRIBE"],
        lambda: ["CLIENT", "GETNAME"],
        lambda: ["HELLO", rng.choice(["2", "3"])],
        lambda: ["MULTI"],
        lambda: ["EXEC"],
        lambda: ["RESET"],
    ])()


def publisher_step(rng):
    return rng.choice([
        lambda: ["PUBLISH", rng.choice(CHANNELS), rng.choice(["", "hi", "\r\n", "x" * 5000])],
        lambda: ["PUBLISH", rng.choice(CHANNELS), "again"],
        lambda: ["SPUBLISH", rng.choice(CHANNELS), "shard"],
        lambda: ["PUBSUB", "CHANNELS"] + rng.sample(PATTERNS, rng.randint(0, 1)),
        lambda: ["PUBSUB", "SHARDCHANNELS"],
        lambda: ["PUBSUB", "NUMSUB"] + named(rng, CHANNELS),
        lambda: ["PUBSUB", "SHARDNUMSUB"] + named(rng, CHANNELS),
        lambda: ["PUBSUB", "NUMPAT"],
        lambda: ["PUBSUB", "CHANNELS", "a", "b"],
        lambda: ["PUBLISH", "news"],
    ])()


NESTED = b"-ERR MULTI calls can not be nested\r\n"


def heard(client, mark, in_multi=False):
    """All that the client got up to the answer to its last question, which in a transaction must be
    one that is not queued. Names of one step come in any order."""
    client.send(encode("MULTI") if in_multi else encode("PING", mark))
    replies = []
    while True:
        reply = client.read_reply()
        if reply == NESTED if in_multi else mark.encode() in reply:
            return sorted(replies)
        replies.append(reply)


def leaves_all(command):
    return len(command) == 1 and command[0].endswith("UNSUBSCRIBE")


def comparable(command, replies):
    # HELLO's version and id are not the same.
    replies = [re.sub(rb"(version|id)\r\n(\$\d+\r\n|:)[\d.]+", rb"\1", reply) for reply in replies]
    if leaves_all(command):  # in any order, so that the counts go with other names
        return sorted(re.sub(rb":\d+\r\n$", b"", reply) for reply in replies)
    if command[:2] in (["PUBSUB", "CHANNELS"], ["PUBSUB", "SHARDCHANNELS"]):
        return [sorted(parse(reply), key=str) if reply[:1] == b"*" else reply for reply in replies]
    return replies


def case_conversations(binary, _, options):
    """Each command of each client has the same effects on all clients as in redis-server."""
    if is_redis(binary):
        return
    rng = random.Random(options.seed)
    with ServerProcess(binary) as ours, ServerProcess(REDIS_SERVER, ["--save", ""]) as theirs:
        pairs = [(ours.connect(), theirs.connect()) for _ in range(5)]
        in_multi = set()
        for number in range(options.steps):
            who = rng.randrange(len(pairs))
            command = step_of(rng) if who else publisher_step(rng)
            if who in in_multi and command[0] not in ("EXEC", "RESET"):
                # Several names give several replies, of which EXEC's length counts one: what
                # comes behind them would be taken for the answer to something else.
                if command[0] in ("MULTI", "HELLO") or leaves_all(command) or len(command) > 2:
                    continue
            for client in pairs[who]:
                client.send(encode(*command))
            if command == ["MULTI"]:  # refused, where a subscriber may not do that
                begun = [client.read_reply() for client in pairs[who]]
                expect("MULTI: %s" % begun, begun[0] == begun[1])
                if begun[0] == b"+OK\r\n":
                    in_multi.add(who)
            elif command[0] in ("EXEC", "RESET"):
                in_multi.discard(who)
            for other, pair in enumerate(pairs):
                if other in in_multi and other != who:
                    continue  # what it hears meanwhile is looked at with its next command
                got = [comparable(command, heard(client, "mark%d" % number, other in in_multi))
                       for client in pair]
                expect("seed %d, step %d: client %d sent %s, client %d got\n%s\n"
                       "with redis-server\n%s"
                       % (options.seed, number, who, command, other, *got), got[0] == got[1])


def case_order(binary, _, options):
    """All subscribers hear all messages in one order, whatever threads they and the publishers are
    on, and each publisher's in his."""
    count = options.steps
    with ServerProcess(binary, [] if is_redis(binary) else ["--io-threads", "4"]) as server:
        subscribers = [server.connect(timeout_s=60) for _ in range(8)]
        for client in subscribers:
            client.must("SUBSCRIBE", "one")
            client.must("SUBSCRIBE", "two")

        def publish(number):
            with server.connect(timeout_s=60) as client:
                for start in range(0, count, 100):
                    client.pipeline([["PUBLISH", ("one", "two")[i % 2], "%d:%d" % (number, i)]
                                     for i in range(start, start + 100)])
        threads = [threading.Thread(target=publish, args=(number,)) for number in range(4)]
        for thread in threads:
            thread.start()
        orders = []
        for client in subscribers:
            orders.append([parse(client.read_reply())[2] for _ in range(4 * count)])
        for thread in threads:
            thread.join()
        expect("one order for all", all(order == orders[0] for order in orders))
        for number in range(4):
            mine = [int(text.split(b":")[1]) for text in orders[0]
                    if text.startswith(b"%d:" % number)]
            expect("publisher %d's order" % number, mine == list(range(count)))


def case_stalled_log(binary, folder, _):
    """appendfsync always: nobody hears of a change that is not on the disk, and no subscriber is
    cut off because the disk is slow. redis-server stands still meanwhile."""
    if is_redis(binary):
        return
    stalled, library = (os.path.join(folder, name) for name in ("stalled", "sync.so"))
    subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", '-DSTALLED="%s"' % stalled, "-o", library,
                    "-"], input=STALLED_SYNC.encode(), check=True)
    wrapper = ["env", "LD_PRELOAD=" + library, "ASAN_OPTIONS=verify_asan_link_order=0"]
    flags = ["--appendfsync", "always", "--save", "",
             "--client-output-buffer-limit", "pubsub", "1mb", "0", "0"]
    with ServerProcess(binary, flags, wrapper=wrapper) as server:
        subscriber, writer, reader = (server.connect() for _ in range(3))
        subscriber.must("SUBSCRIBE", "news")
        expect("a first message", reader.must("PUBLISH", "news", "0") == 1)
        expect("it comes", parse(subscriber.read_reply())[2] == b"0")
        with open(stalled, "w"):
            pass
        writer.send(encode("SET", "k", "v"))
        writer.send(encode("PUBLISH", "news", "x" * 4000) * 1000)
        reader.must("PING")
        let_run(server, 1)  # The server gets the time to deliver a message too early.
        subscriber.socket.settimeout(0.01)
        try:
            expect("it got %r" % subscriber.socket.recv(100), False)
        except TimeoutError:
            pass
        subscriber.socket.settimeout(20)
        os.unlink(stalled)
        for _ in range(1000):
            expect("a message", len(parse(subscriber.read_reply())[2]) == 4000)
        expect("replies", writer.read_reply() == b"+OK\r\n")
        expect("receivers", {writer.read_reply() for _ in range(1000)} == {b":1\r\n"})


def used_memory(client):
    return int(client.info("memory")["used_memory"])


def case_slow_subscriber(binary, _, __):
    """Who does not read is cut off at the limit of his class; the others hear everything."""
    with ServerProcess(binary, ["--save", ""]) as server, server.connect() as admin:
        admin.must("CONFIG", "SET", "client-output-buffer-limit", "pubsub 4mb 0 0")
        slow, good = server.connect(), server.connect()
        for client in (slow, good):
            client.must("SUBSCRIBE", "news")
        before = used_memory(admin)
        receivers = []
        for number in range(3000):
            receivers.append(admin.must("PUBLISH", "news", "%05d" % number + "x" * 9995))
            expect("message %d" % number, parse(good.read_reply())[2][:5] == b"%05d" % number)
        expect("it was cut off: %s" % receivers[-1], receivers[0] == 2 and receivers[-1] == 1)
        expect("memory", used_memory(admin) - before < 20 << 20)
        try:
            slow.read_until_closed()
        except TimedOut:
            raise
        except ConnectionLost:
            pass


def case_shared_memory(binary, _, __):
    """One message to many who do not read takes the memory of one."""
    if is_redis(binary):
        return
    with ServerProcess(binary, ["--save", "", "--io-threads", "2"]) as server, \
            server.connect() as admin:
        subscribers = [server.connect() for _ in range(200)]
        for client in subscribers:
            client.must("SUBSCRIBE", "news")
        before = used_memory(admin)
        for _ in range(10):
            expect("receivers", admin.must("PUBLISH", "news", "x" * 1000000) == 200)
        for client in subscribers:
            expect("delivery begins", select.select([client.socket], [], [], SHORT_PATIENCE_S)[0])
        let_run(server, 0.2)  # The server gets the time to copy the later messages too.
        grown = used_memory(admin) - before
        expect("it grew by %d MB" % (grown >> 20), grown < 100 << 20)
        for client in subscribers:
            for _ in range(10):
                expect("a message", len(client.read_reply()) > 1000000)
            client.close()
        eventually("it is free again", lambda: used_memory(admin) - before < 4 << 20)


LEAVING = ([["UNSUBSCRIBE", "news"], ["ECHO", "end"]],
           [["MULTI"], ["UNSUBSCRIBE", "news"], ["ECHO", "end"], ["EXEC"]])
LEFT = b">3\r\n$11\r\nunsubscribe\r\n$4\r\nnews\r\n:0\r\n"
ANSWERS = ([LEFT, b"$3\r\nend\r\n"],
           [b"*2\r\n" + LEFT + b"$3\r\nend\r\n"])


def case_leaving(binary, _, __):
    """Who unsubscribes while others publish hears nothing behind the answer, in EXEC neither."""
    with ServerProcess(binary) as server:
        ended = threading.Event()

        def publish():
            with server.connect() as client:
                while not ended.is_set():
                    client.pipeline([["PUBLISH", "news", "x"]] * 50)
        thread = threading.Thread(target=publish)
        thread.start()
        try:
            with server.connect() as client:
                client.must("HELLO", "3")
                for number in range(300):
                    client.must("SUBSCRIBE", "news")
                    client.send(b"".join(encode(*command) for command in LEAVING[number % 2]))
                    replies = [client.read_reply()]
                    while b"end" not in replies[-1]:
                        replies.append(client.read_reply())
                    answers = [reply for reply in replies
                               if b"$7\r\nmessage" not in reply and reply[:1] != b"+"]
                    expect("%s" % replies[-5:], answers == ANSWERS[number % 2] and
                           answers == replies[-len(answers):])
        finally:
            ended.set()
            thread.join()


CASES = [case_conversations, case_order, case_stalled_log, case_slow_subscriber,
         case_shared_memory, case_leaving]


def run_case(case, options, folder):
    case(options.server, folder, options)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, CASES, run_case, seed=True,
                       options=[option("--steps", type=int, default=3000)]))
