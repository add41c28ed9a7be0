#!/usr/bin/env python3
"""Stock cluster clients work through a rebalance from two groups to three, and a drain back to two.

The programs run side by side, as in clients_test.py, with the libraries' default settings apart
from longer timeouts and the two that LettuceShards.java explains. All of them connect before the
third group exists. No step may fail, and a program checks every reply. Step N of the program P
does this:

1. It appends N to the list P:list:M, where M is N modulo LISTS.
2. It runs SCRIPT on that list and on {P:list:M}:copy, which has the same slot by its hash tag.
3. It increments P:counter:0, P:counter:1 and so on in one pipeline, for COUNTERS keys.

At the end, the keys must show each step exactly once.

Django's caches use a plain connection to another cluster, whose slots move too.

`redis-cli --cluster check` must pass after each change. This script is run by hand. It installs
redis-py, Jedis, Lettuce, go-redis and ioredis, and needs npm, Go, Java and Maven.
"""

import contextlib
import dataclasses
import signal
import subprocess
import sys

from clients_test import CACHE, Program, Running, finish, install_programs, wait_for_progress
from harness.cases import option, run_campaign, run_cases
from harness.checks import PATIENCE_S, expect
from harness.groups import SLOTS_PER_SHARD, ShardedCluster, slot_of
from harness.nodes import wait_for

LISTS, COUNTERS = 24, 16
SCRIPT = "return redis.call('RPUSH', KEYS[2], redis.call('LINDEX', KEYS[1], -1))"
LOAD = {"LISTS": str(LISTS), "COUNTERS": str(COUNTERS), "SCRIPT": SCRIPT}
FLAGS = ["--cluster-redirect", "moved", "--cluster-leader-wait-ms", "60000",
         "--cluster-election-timeout-ms", "2000"]  # A busy machine must not cause a failover.

DJANGO = Program("django_shards.py", "django-redis")
PROGRAMS = (
    DJANGO,
    Program("redis_py_shards.py", "redis-py lock"),
    Program("ioredis-shards.js", "redlock"),
    Program("go_redis_shards.go", "redis_rate"),
    Program("JedisShards.java", "jedis"),
    Program("LettuceShards.java", "lettuce"),
)


def list_keys(program):
    return ["%s:list:%d" % (program.name, number) for number in range(LISTS)]


def counter_keys(program):
    return ["%s:counter:%d" % (program.name, number) for number in range(COUNTERS)]


def owner_name(slot_map, key):
    return slot_map.owners[slot_of(key) // SLOTS_PER_SHARD]


def wait_for_view(cluster):
    """Waits until every node lists all nodes, and one master for each group."""
    def complete(node):
        lines = node.retry("CLUSTER", "NODES").splitlines()
        return (len(lines) == len(cluster.nodes)
                and sum(b"master" in line for line in lines) == len(cluster.groups))
    cluster.settle()
    wait_for("all nodes list each other", lambda: all(map(complete, cluster.nodes)))


def expect_check_passes(cluster):
    wait_for_view(cluster)
    command = ["redis-cli", "--cluster", "check", "127.0.0.1:%d" % cluster.nodes[0].port]
    run = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                         stderr=subprocess.STDOUT, text=True, check=False, timeout=PATIENCE_S)
    expect("redis-cli --cluster check passes:\n" + run.stdout,
           run.returncode == 0 and "[WARNING]" not in run.stdout and "[ERR]" not in run.stdout
           and "All nodes agree" in run.stdout and "All 16384 slots covered" in run.stdout)


def move_slots(cluster, programs, *command):
    """Runs the operator's command, and then lets the programs use each of their keys again."""
    before, steps = cluster.map(), [program.successes() for program in programs]
    cluster.tool(*command, "--wait")
    print("  steps during %s: %s" % (command[0], ", ".join(
        "%s %d" % (each.name, each.successes() - count) for each, count in zip(programs, steps))))
    expect_check_passes(cluster)
    after = cluster.map()
    for program in programs:
        for keys in (list_keys(program), counter_keys(program)):
            expect("one of %s has moved" % keys,
                   any(owner_name(before, key) != owner_name(after, key) for key in keys))
    wait_for_progress(programs, LISTS + 1)


def expect_each_step_once(cluster, programs):
    slot_map = cluster.map()
    leaders = {name: group.leader() for name, group in cluster.groups.items()}

    def expect_reply(wanted, command, key, *arguments):
        reply = leaders[owner_name(slot_map, key)].retry(command, key, *arguments)
        expect("%s should be %s, and is %s" % (key, wanted, reply), reply == wanted)

    for program in programs:
        steps = program.successes()
        for first, key in enumerate(list_keys(program)):
            numbers = [b"%d" % number for number in range(first, steps, LISTS)]
            expect_reply(numbers, "LRANGE", key, 0, -1)
            expect_reply(numbers, "LRANGE", "{%s}:copy" % key, 0, -1)
        for key in counter_keys(program):
            expect_reply(b"%d" % steps, "GET", key)
    sizes = {name: leader.retry("DBSIZE") for name, leader in leaders.items()}
    expect("the groups have no further keys: %s" % sizes,
           sum(sizes.values()) == len(programs) * (2 * LISTS + COUNTERS))


def run_programs(options, commands, folder):
    size = 3 if options.full else 1
    with ShardedCluster(options.server, folder, (size, size), FLAGS) as cluster, \
            contextlib.ExitStack() as stack:
        def start(program):
            command = commands[program]
            command = dataclasses.replace(command, environment=command.environment | LOAD)
            return stack.enter_context(contextlib.closing(
                Running(program.name, command, cluster.nodes, 0, folder)))

        expect_check_passes(cluster)
        programs = [start(program) for program in commands]
        wait_for_progress(programs)
        third = cluster.add_group(size).name
        expect_check_passes(cluster)
        wait_for_progress(programs, LISTS)
        for _ in range(options.rounds):
            move_slots(cluster, programs, "rebalance", "--weight", third + "=1")
            expect("three groups have slots", len(set(cluster.map().owners)) == 3)
            move_slots(cluster, programs, "drain", third)
            expect("the drained group has no slots", third not in cluster.map().owners)
        for program in programs:
            if not program.problem and "step failed" in program.output():
                program.fail("has a failed step")
        finish(programs)
        for program in programs:
            if repeated := program.output().count("sent again"):
                print("  %s itself sent %d commands again after MOVED" % (program.name, repeated))
        expect_each_step_once(cluster, programs)
        for group in cluster.groups.values():
            group.expect_equal_digests()


def run_django(options, command, folder):
    flags = [*FLAGS, "--cluster-redirect", "forward", "--cluster-split-commands", "yes",
             "--cluster-split-transactions", "yes", "--cluster-parallel-pipelines", "yes"]
    size = 3 if options.full else 1
    with ShardedCluster(options.server, folder, (size, size), flags) as cluster, \
            contextlib.closing(Running(DJANGO.name, command, cluster.nodes, 0, folder)) as program:
        wait_for_progress([program])
        for target in "abab" * options.rounds:
            cluster.tool("move", "2048-14335", target, "--wait")
            wait_for_progress([program])
        finish([program])


OPTIONS = [
    option("--full", action="store_true", help="give each group three nodes instead of one"),
    option("--rounds", type=int, default=1, help="how often to rebalance and drain"),
    option("--only", nargs="+", help="run the programs whose names contain these"),
    CACHE,
]


def run(options):
    if options.rounds < 1:
        options.usage_error("--rounds must be at least 1")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The programs and nodes are ended.
    commands = install_programs(PROGRAMS, options)
    django = commands.pop(DJANGO, None)

    def case_rebalance_and_drain(folder):
        run_programs(options, commands, folder)

    def case_django_caches(folder):
        run_django(options, django, folder)

    cases = [case_rebalance_and_drain] * bool(commands) + [case_django_caches] * bool(django)
    return run_cases(cases, lambda case, folder: case(folder)) if cases else []


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run, options=OPTIONS))
