#!/usr/bin/env python3
"""Scripts that use any keys, named or not, cold or not, run on all threads beside functions, MSET,
transactions and FLUSHALL. Whatever each of them found and wrote, there is an order in which they
could have run one after the other; after a kill -9 what is there fits to it.

  serial_order_test.py --self-test     redis-server, then with a transaction without MULTI

On a failure, the test prints the shortest contradiction.

This command runs a longer campaign:

  serial_order_test.py --clients 64 --rounds 40 --seconds 10
"""

import random
import sys
import threading
import time

from harness.cases import option, run_campaign
from harness.resp import ConnectionLost, parse
from harness.server_process import REDIS_SERVER, ServerFailed, ServerProcess, is_redis, logged
from serial_order import Operation, SerialOrder

KEYS = [b"key:%d" % i for i in range(30)]
FLAGS = ["--enable-debug-command", "yes", "--io-threads", "4"]
MOST_AT_ONCE = 6
# Scripts are given their name, how many keys to write, and the keys, unless they are named. The
# first has no loop: it may write on its client's thread.
STRAIGHT = b"""local keys = #KEYS > 0 and KEYS or {ARGV[3], ARGV[4], ARGV[5]}
local first, second = redis.call('GET', keys[1]), redis.call('GET', keys[2])
redis.call('SET', keys[1], ARGV[1])
local third = redis.call('GET', keys[3])
redis.call('SET', keys[2], ARGV[1])
return {first, second, third}"""
EACH = b"""local keys = #KEYS > 0 and KEYS or {unpack(ARGV, 3)}
local found = {}
for i, key in ipairs(keys) do
  found[i] = redis.call('GET', key)
  if i <= tonumber(ARGV[2]) then redis.call('SET', key, ARGV[1]) end
end
return found"""
LIBRARY = b"""#!lua name=order
redis.register_function('straight', function(KEYS, ARGV) %s end)
redis.register_function('each', function(KEYS, ARGV) %s end)
redis.register_function{function_name='look', flags={'no-writes'}, callback=function(KEYS, ARGV)
  %s end}""" % (STRAIGHT, EACH, EACH)


class Asked(Operation):
    """An operation with its commands; `found` takes the values of `keys` from their replies, or
    None if it did nothing."""

    def __init__(self, name, commands, keys, writes, found=lambda replies: replies[-1]):
        text = "; ".join(" ".join(map(_short, command[:3])) for command in commands)
        super().__init__(name, text, writes=writes, answered=False)
        self.commands, self.keys, self.found = commands, keys, found


def _short(word):
    text = word.decode() if isinstance(word, bytes) else str(word)
    return text if len(text) < 20 else "..."


def pairs(keys, name):
    return [part for key in keys for part in (key, name)]


def script(rng, name):
    command, straight, each = rng.choice([("EVAL", STRAIGHT, EACH), ("FCALL", "straight", "each")])
    keys = rng.sample(KEYS, 3)
    writes = 2
    if rng.random() < 0.5:
        keys = rng.sample(KEYS, rng.randrange(1, 8))
        writes = rng.randrange(len(keys) + 1)
        straight = each
    named = rng.choice([len(keys), 0])
    words = [*keys, name, writes] if named else [name, writes, *keys]
    return Asked(name, [(command, straight, named, *words)], keys, keys[:writes])


def look(rng, name):
    keys = rng.sample(KEYS, rng.randrange(2, 10))
    command = rng.choice([("MGET",), ("EVAL_RO", EACH, len(keys)), ("FCALL_RO", "look", len(keys))])
    arguments = [] if command == ("MGET",) else [name, 0]
    return Asked(name, [(*command, *keys, *arguments)], keys, [])


def transaction(rng, name):
    keys = rng.sample(KEYS, rng.randrange(1, 8))
    writes = keys[:rng.randrange(len(keys)) + 1]
    return Asked(name, [("MULTI",), ("MGET", *keys), ("MSET", *pairs(writes, name)), ("EXEC",)],
                 keys, writes, lambda replies: replies[-1][0])


def transaction_with_script(rng, name):
    inside = script(rng, name)
    return Asked(name, [("MULTI",), *inside.commands, ("PING",), ("EXEC",)], inside.keys,
                 inside.writes, lambda replies: replies[-1][0])


def watched(rng, name):
    keys = rng.sample(KEYS, rng.randrange(1, 4))
    return Asked(name, [("WATCH", *keys), ("MGET", *keys), ("MULTI",), ("MSET", *pairs(keys, name)),
                        ("EXEC",)], keys, keys, lambda replies: replies[-1] and replies[1])


def renewal(_, name):
    return Asked(name, [("MULTI",), ("MGET", *KEYS), ("FLUSHALL",), ("MSET", *pairs(KEYS, name)),
                        ("EXEC",)], KEYS, KEYS, lambda replies: replies[-1][0])


def blind(rng, name):
    keys = rng.sample(KEYS, rng.randrange(1, 10))
    return Asked(name, [("MSET", *pairs(keys, name))], [], keys, lambda _: [])


def transaction_without_multi(rng, name):
    """The planted bug."""
    whole = transaction(rng, name)
    return Asked(name, whole.commands[1:-1], whole.keys, whole.writes, lambda replies: replies[0])


KINDS = [script] * 12 + [look] * 4 + [transaction] * 3 + [transaction_with_script, watched, renewal]


class Client:
    """Sends some operations at a time, in two pieces that are cut anywhere."""

    def __init__(self, traffic, number, seed):
        self.traffic, self.number = traffic, number
        self.rng = random.Random(seed)
        self.operations = []

    def work(self):
        with self.traffic.server.connect(timeout_s=60) as connection:
            while self.traffic.open:
                kinds = self.rng.choices(self.traffic.kinds, k=self.rng.randrange(MOST_AT_ONCE) + 1)
                if self.rng.random() < 0.95:
                    self._ask(connection, kinds)
                    continue
                with self.traffic.blind:
                    self._ask(connection, kinds + [blind])

    def _ask(self, connection, kinds):
        asked = [kind(self.rng, b"%s.%d.%d" % (self.traffic.name, self.number,
                                               len(self.operations) + i))
                 for i, kind in enumerate(kinds)]
        for operation in asked:
            operation.client = self.number
            operation.began = time.monotonic()
        self.operations += asked
        commands = [command for operation in asked for command in operation.commands]
        cut = self.rng.randrange(len(commands) + 1)
        answers = []
        try:
            for piece in (commands[:cut], commands[cut:]):
                began = time.monotonic()
                replies = connection.pipeline(piece)
                answers += [(reply, began, time.monotonic()) for reply in replies]
        finally:
            for operation in asked:
                operation.ended = time.monotonic()  # if it ran at all
        for operation in asked:
            self._take(operation, answers[:len(operation.commands)])
            del answers[:len(operation.commands)]

    def _take(self, operation, answers):
        if any(reply.startswith(b"-") or b"\r\n-" in reply for reply, _, _ in answers):
            raise AssertionError("%s was answered %r" % (operation.text, answers))
        found = operation.found([parse(reply) for reply, _, _ in answers])
        if found is None:
            return
        if len(found) != len(operation.keys) or None in found:
            raise AssertionError("%s found %r" % (operation.text, found))
        operation.reads = list(zip(operation.keys, found))
        operation.answered = True
        _, operation.began, operation.ended = answers[-1]


class Traffic:
    """One round: from an MSET of all keys to an MGET of all."""

    def __init__(self, server, name, kinds):
        self.server, self.name, self.kinds = server, name, kinds
        self.blind = threading.Lock()  # one at a time, so that the clock tells their order
        self.open = True
        self.problems = []

    def _guarded(self, work):
        try:
            work()
        except (ConnectionLost, OSError) as error:
            if self.open:
                self.problems.append("a client was disconnected: %s" % error)
        except (AssertionError, TypeError, ValueError, IndexError) as error:
            self.problems.append(repr(error)[:2000])
            self.open = False

    def _spill(self):
        with self.server.connect(timeout_s=60) as client:
            while self.open:
                client.must("DEBUG", "SPILL")
                time.sleep(0.02)

    def _of_all(self, kind, command):
        """Alone."""
        operation = Operation(b"%s.%s" % (self.name, kind), command, began=time.monotonic())
        with self.server.connect(timeout_s=60) as client:
            if command == "MSET":
                client.must(command, *pairs(KEYS, operation.name))
                operation.writes = KEYS
            else:
                operation.reads = [(key, value or b"nothing")
                                   for key, value in zip(KEYS, client.must(command, *KEYS))]
        operation.ended = time.monotonic()
        return operation

    def run(self, clients, seconds, seed, is_killed):
        """The operations."""
        first = self._of_all(b"first", "MSET")
        clients = [Client(self, i, "%s/%d" % (seed, i)) for i in range(clients)]
        works = [client.work for client in clients]
        if not is_redis(self.server.binary):
            works.append(self._spill)
        threads = [threading.Thread(target=self._guarded, args=(work,)) for work in works]
        for thread in threads:
            thread.start()
        until = time.monotonic() + seconds
        while self.open and time.monotonic() < until:
            time.sleep(0.01)
        self.open = False
        if is_killed:
            self.server.kill()
        for thread in threads:
            thread.join(60)
            if thread.is_alive():
                self.problems.append("a client waits without an end")
        if is_killed:
            self.server.start()
        return [first, *(operation for client in clients for operation in client.operations),
                self._of_all(b"last", "MGET")]


def run_rounds(binary, options, kinds=tuple(KINDS)):
    server = ServerProcess(binary, logged("always", FLAGS[:2] if is_redis(binary) else FLAGS))
    done = 0
    try:
        with server.connect() as client:
            client.must("FUNCTION", "LOAD", LIBRARY)
        for number in range(options.rounds):
            is_killed = number % 2 == 0
            with server.connect() as client:
                client.must("CONFIG", "SET", "appendfsync", "always" if is_killed else "no")
            traffic = Traffic(server, b"%d" % number, kinds)
            operations = traffic.run(options.clients, options.seconds,
                                     "%s/%d" % (options.seed, number), is_killed)
            problem = not traffic.problems and SerialOrder(operations).problem()
            if traffic.problems or problem:
                return traffic.problems + ([problem] if problem else []) + [server.output()]
            done += sum(operation.answered for operation in operations)
        print("%d operations by %d clients, %d rounds" % (done, options.clients, options.rounds))
        return []
    except (ConnectionLost, ServerFailed, AssertionError) as error:
        return [repr(error), server.output()]
    finally:
        server.stop()


def story(*operations):
    """Of operations that each begin when the one before has ended, unless `beside` it."""
    told = [Operation(b"0", "first", writes=[b"a", b"b"], client=0, began=0, ended=1)]
    for i, (reads, writes, beside) in enumerate(operations, 1):
        reads = [(b"%c" % key, b"%c" % value) for key, value in zip(reads[::2], reads[1::2])]
        told.append(Operation(b"%d" % i, "", reads, [b"%c" % key for key in writes], client=i,
                              began=2 if beside else 2 * i, ended=2 * i + 1))
    return told


# Each ends with a look at both keys. Whether there is an order.
STORIES = [
    (True, story((b"a0", b"a", 1), (b"b0", b"b", 1), (b"a1b2", b"", 0))),
    (True, story((b"a0b2", b"a", 1), (b"b0", b"b", 1), (b"a1b2", b"", 0))),
    (False, story((b"a0b0", b"a", 1), (b"a0b0", b"b", 1), (b"a1b2", b"", 0))),  # write skew
    (False, story((b"a0", b"a", 1), (b"a0", b"a", 1), (b"a2b0", b"", 0))),  # an update is lost
    (False, story((b"a0", b"a", 0), (b"a0", b"", 0), (b"a1b0", b"", 0))),  # an old value, by time
    (False, story((b"", b"ab", 1), (b"", b"ab", 1), (b"a1b2", b"", 0))),  # halves of two
    (True, story((b"", b"ab", 1), (b"", b"a", 1), (b"a2b1", b"", 0))),
    (False, story((b"a0", b"a", 0), (b"a0b0", b"", 0))),  # what was written is gone
    (False, story((b"a7b0", b"", 0))),  # nobody wrote it
    (False, story((b"a0b3", b"a", 1), (b"a1", b"a", 1), (b"a2b0", b"b", 1), (b"a2b3", b"", 0))),
]


def self_test(options):
    for number, (has_order, operations) in enumerate(STORIES):
        if has_order != (SerialOrder(operations).problem() is None):
            return ["story %d: %s" % (number, SerialOrder(operations).problem())]
    if found := run_rounds(REDIS_SERVER, options):
        return ["redis-server does not pass: %s" % "\n".join(found)]
    found = run_rounds(REDIS_SERVER, options, (*KINDS, transaction_without_multi))
    if not found or "no order" not in found[0]:
        return ["a transaction without MULTI went unnoticed: %s" % found]
    return []


OPTIONS = [
    option("--clients", type=int, default=16),
    option("--rounds", type=int, default=4, help="each second one ends with kill -9"),
    option("--seconds", type=float, default=0.7, help="of a round"),
]


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, lambda options: run_rounds(options.server, options),
                          options=OPTIONS, seed=True, self_test=self_test))
