#!/usr/bin/env python3
"""Clients move money between accounts: by scripts that name their keys and scripts that do not, by
transactions with and without a script in them. Meanwhile keys go to the cold tier, and the server
is killed. Whoever adds all accounts up, at any moment and after each start, finds the same sum.

  scripts_test.py --self-test      redis-server, then with a client that moves money in two steps

This command runs a longer campaign:

  scripts_test.py --clients 64 --rounds 40 --seconds 10
"""

import random
import sys
import threading
import time

from harness.cases import option, run_campaign
from harness.resp import ConnectionLost
from harness.server_process import (REDIS_SERVER, ServerFailed, ServerProcess, is_redis, logged,
                                    surviving_kills)

ACCOUNTS = [b"account:%d" % i for i in range(40)]
START = 1000
SUM = START * len(ACCOUNTS)
FLAGS = ["--enable-debug-command", "yes", "--io-threads", "4"]
TAKE = b"redis.call('DECRBY', %s, ARGV[1]) redis.call('INCRBY', %s, ARGV[1])"
MOVE = TAKE % (b"KEYS[1]", b"KEYS[2]")
MOVE_UNNAMED = TAKE % (b"ARGV[2]", b"ARGV[3]")
ADD_UP = b"""local sum = 0
for i = 0, ARGV[1] - 1 do sum = sum + redis.call('GET', 'account:' .. i) end
return sum"""


def move_by_script(client, a, b, amount):
    client.must("EVAL", MOVE, 2, a, b, amount)


def move_unnamed(client, a, b, amount):
    client.must("EVAL", MOVE_UNNAMED, 0, amount, a, b)


def move_in_exec(client, a, b, amount):
    client.pipeline([("MULTI",), ("EVAL", MOVE, 2, a, b, amount), ("INCR", "moves"), ("EXEC",)])


def move_watched(client, a, b, amount):
    client.must("WATCH", a, b)
    left, right = client.must("MGET", a, b)
    client.pipeline([("MULTI",), ("SET", a, int(left) - amount), ("SET", b, int(right) + amount),
                     ("EXEC",)])


def move_in_two_steps(client, a, b, amount):
    """The planted bug."""
    client.must("DECRBY", a, amount)
    time.sleep(0.001)
    client.must("INCRBY", b, amount)


MOVES = [move_by_script, move_by_script, move_unnamed, move_in_exec, move_watched]


def sums(client):
    """By a command, a script and a transaction."""
    yield sum(map(int, client.must("MGET", *ACCOUNTS)))
    yield client.must("EVAL", ADD_UP, 0, len(ACCOUNTS))
    client.pipeline([("MULTI",), *(("GET", account) for account in ACCOUNTS)])
    yield sum(map(int, client.must("EXEC")))


class Bank:
    def __init__(self, server, moves, spills):
        self.server, self.moves, self.spills = server, moves, spills
        self.done = 0
        self.open = True
        self.problems = []

    def _work(self, step, seed):
        rng = random.Random(seed)
        try:
            with self.server.connect(timeout_s=60) as client:
                while self.open:
                    step(client, rng)
        except (ConnectionLost, OSError):
            if self.open:
                self.problems.append("a client was disconnected")
        except (AssertionError, TypeError, ValueError) as error:
            self.problems.append(repr(error)[:300])

    def _move(self, client, rng):
        a, b = rng.sample(ACCOUNTS, 2)
        rng.choice(self.moves)(client, a, b, rng.randrange(100))
        self.done += 1

    def _look(self, client, _):
        for found in sums(client):
            if found != SUM:
                self.problems.append("all accounts have %r together, not %d" % (found, SUM))
                self.open = False

    def _spill(self, client, _):
        client.must("DEBUG", "SPILL")
        time.sleep(0.02)

    def run(self, clients, seconds, seed, ends):
        """`ends` comes while all are at work."""
        steps = [self._move] * clients + [self._look] * 2 + [self._spill] * self.spills
        threads = [threading.Thread(target=self._work, args=(step, "%s/%d" % (seed, i)))
                   for i, step in enumerate(steps)]
        for thread in threads:
            thread.start()
        until = time.monotonic() + seconds
        while self.open and time.monotonic() < until:
            time.sleep(0.01)
        self.open = False
        ends()
        for thread in threads:
            thread.join(60)
            if thread.is_alive():
                self.problems.append("a client waits without an end")


def run_rounds(binary, options, moves=tuple(MOVES)):
    policy = surviving_kills(binary, "everysec")
    server = ServerProcess(binary, logged(policy, FLAGS[:2] if is_redis(binary) else FLAGS))
    done = 0
    try:
        with server.connect() as client:
            client.must("MSET", *(part for account in ACCOUNTS for part in (account, START)))
        for number in range(options.rounds):
            bank = Bank(server, moves, 0 if is_redis(binary) else 1)
            bank.run(options.clients, options.seconds, "%d/%d" % (options.seed, number),
                     server.kill if number % 2 == 0 else lambda: None)
            if number % 2 == 0:
                server.start()
            with server.connect(timeout_s=60) as client:
                bank.problems += ["after round %d: %r" % (number, found)
                                  for found in sums(client) if found != SUM]
            done += bank.done
            if bank.problems:
                return bank.problems + [server.output()]
        print("%d moves by %d clients, %d rounds" % (done, options.clients, options.rounds))
        return [] if done else ["nothing moved"]
    except (ConnectionLost, ServerFailed, AssertionError) as error:
        return [repr(error), server.output()]
    finally:
        server.stop()


def self_test(options):
    options.seconds = min(options.seconds, 1)  # The planted fault shows within milliseconds.
    if found := run_rounds(REDIS_SERVER, options):
        return ["redis-server does not pass: %s" % found]
    if not run_rounds(REDIS_SERVER, options, (move_in_two_steps,)):
        return ["money on its way went unnoticed"]
    return []


OPTIONS = [
    option("--clients", type=int, default=16),
    option("--rounds", type=int, default=4, help="each second one ends with kill -9"),
    option("--seconds", type=float, default=4, help="of a round"),
]


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, lambda options: run_rounds(options.server, options),
                          options=OPTIONS, seed=True, self_test=self_test))
