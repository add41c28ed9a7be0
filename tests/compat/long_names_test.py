#!/usr/bin/env python3
"""Long members, fields and names are found in cold pages, although nodes keep only their prefixes.

Two servers get the same random commands, and their replies must be equal. One keeps everything in
memory. On the other, the pages are moved to the cold tier every few commands, and no command may
cause a fault, which is a read of a page that its plan did not ask for.

  long_names_test.py --steps 5000 --seed 2    a longer campaign
"""

import os
import random
import sys

from harness.cases import cases_in, option, run_suite
from harness.checks import expect
from harness.server_process import ServerProcess

FLAGS = ["--enable-debug-command", "yes", "--save", ""]
SPECIAL_SCORES = ["0", "-0", "inf", "-inf", "0.5"]
FAR_MS = 4_000_000_000_000
KEYS = 6  # One spill serves a command on each of them.


class Names:
    """Draws names from a small range, so that many commands meet an existing one."""

    def __init__(self, rng, prefix_bytes, padding_bytes):
        self.rng, self.prefix, self.padding = rng, "p" * prefix_bytes, "." * padding_bytes

    def at(self, number):
        return "%s%03d%s" % (self.prefix, number, self.padding)

    def one(self):
        return self.at(self.rng.randrange(200))

    def neighbours(self):
        first = self.rng.randrange(200)
        return [self.at(first + self.rng.randrange(6)) for _ in range(self.rng.randint(1, 8))]

    def bound(self):
        name = self.one()
        return self.rng.choice("[(") + name[:len(self.prefix) + self.rng.choice((1, 2, 3, 9999))]


def sorted_set(rng, key, names, scores):
    def additions(members):
        return ["ZADD", key, *[word for name in members for word in (rng.choice(scores), name)]]

    yield additions([names.at(number) for number in rng.sample(range(200), 120)])
    while True:
        yield rng.choice([
            additions(names.neighbours()),
            additions(names.neighbours()),
            ["ZREM", key, *names.neighbours()[:3]],
            ["ZRANK", key, names.one()],
            ["ZCOUNT", key, rng.choice(("", "(")) + rng.choice(scores), rng.choice(scores)],
            ["ZRANGEBYSCORE", key, "(" + rng.choice(scores), "inf", "LIMIT", 0, 2],
            ["ZLEXCOUNT", key, names.bound(), names.bound()],
            ["ZREVRANGEBYLEX", key, names.bound(), "-", "LIMIT", 0, 2],
            [rng.choice(("ZPOPMIN", "ZPOPMAX")), key]])


def expiring_hash(rng, key, names):
    def fields(chosen):
        return ["FIELDS", len(chosen), *chosen]

    def additions(chosen):
        pairs = [word for name in chosen for word in (name, "v")]
        return ["HSETEX", key, "PXAT", FAR_MS + rng.randrange(3), "FIELDS", len(chosen), *pairs]

    yield additions([names.at(number) for number in range(120)])
    while True:
        yield rng.choice([
            additions(names.neighbours()),
            ["HPEXPIREAT", key, FAR_MS + rng.randrange(3), *fields(names.neighbours())],
            ["HPERSIST", key, *fields([names.one()])],
            ["HPEXPIRETIME", key, *fields(names.neighbours())],
            ["HDEL", key, *names.neighbours()[:2]]])


def stream(rng, key, names):
    script = """
        for i = 1, 50 do redis.call('XADD', KEYS[1], i .. '-1', 'f', 'v') end
        for _, name in ipairs(ARGV) do redis.call('XGROUP', 'CREATE', KEYS[1], name, 0) end
        for _, name in ipairs(ARGV) do
            redis.call('XGROUP', 'CREATECONSUMER', KEYS[1], ARGV[1], name)
        end"""
    group = names.at(200)
    yield ["EVAL", script, 1, key, group, *[names.at(number) for number in range(0, 200, 3)]]
    while True:
        yield rng.choice([
            ["XGROUP", "CREATE", key, names.one(), 0],
            ["XGROUP", "DESTROY", key, names.one()],
            ["XGROUP", "CREATECONSUMER", key, group, names.one()],
            ["XGROUP", "DELCONSUMER", key, group, names.one()],
            ["XREADGROUP", "GROUP", group, names.one(), "COUNT", 1, "STREAMS", key, ">"],
            ["XREADGROUP", "GROUP", names.one(), names.one(), "COUNT", 1, "STREAMS", key, ">"],
            ["XPENDING", key, group]])


def case_sorted_sets_with_one_score(rng, key, names):
    return sorted_set(rng, key, names, ["0", "-0"])


def case_sorted_sets_with_few_scores(rng, key, names):
    return sorted_set(rng, key, names, SPECIAL_SCORES)


def case_sorted_sets_with_many_scores(rng, key, names):
    return sorted_set(rng, key, names, SPECIAL_SCORES + [str(score) for score in range(60)])


def case_hashes_whose_fields_expire(rng, key, names):
    return expiring_hash(rng, key, names)


def case_groups_and_consumers(rng, key, names):
    return stream(rng, key, names)


def counter(client, name):
    return int(client.info("tiering")[name])


def compare(options, case, reference, cold):
    rng = random.Random(options.seed)
    shapes = [(0, 2100), (2100, 0), (0, 700), (700, 0), (62, 900), (900, 900)]
    sources = [case(rng, "key%d" % i, Names(rng, *shapes[i])) for i in range(KEYS)]
    for step in range(options.steps):
        for command in map(next, sources):
            what = "step %d, %.40s," % (step, command)
            expect(what + " has the right reply",
                   cold.command(*command) == reference.command(*command))
            expect(what + " causes no fault", counter(cold, "cold_page_faults") == 0)
        if rng.randrange(3) > 0:
            cold.must("DEBUG", "SPILL")
    expect("the commands have read cold pages", counter(cold, "cold_pages_read") > options.steps)


def run(case, options, folder):
    folders = [os.path.join(folder, name) for name in ("reference", "cold")]
    for each in folders:
        os.mkdir(each)
    with ServerProcess(options.server, FLAGS, folders[0]) as reference, \
            ServerProcess(options.server, FLAGS, folders[1]) as cold:
        compare(options, case, reference.connect(), cold.connect())


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run, options=[
        option("--seed", type=int, default=1, help="default: 1"),
        option("--steps", type=int, default=40, help="commands on each key (default: 40)")]))
