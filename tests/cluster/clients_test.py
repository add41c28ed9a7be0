#!/usr/bin/env python3
"""Stock cluster clients and queue, lock and session libraries work across kill -9 of the leader.

The programs in clients/ run side by side, with the packages that tests/libraries pins. Each knows
only the address of one follower. A program repeats a step, such as a write or a job, and prints
"step ok" or "step failed: REASON" for it. After every kill, all programs must succeed again while
the old leader is still down. When its standard input ends, a program checks that nothing that was
acknowledged is lost, and exits with 0.

The programs for the libraries' Sentinel modes know all nodes instead. Their steps succeed only on
the leader, although a follower would forward them. They must also follow a planned transfer.

By default, only the programs run whose packages `tests/libraries/run --quick` installs.

--full adds go-redis, Jedis, Lettuce, Celery, Huey, Dramatiq and Flask-Session. `--full --only
sentinel Sentinel` runs only the Sentinel modes, also beside a node whose users are out of date.
"""

import collections
import contextlib
import os
import re
import signal
import subprocess
import sys
import time
from dataclasses import dataclass

from harness import skips
from harness.bounded import end_group
from harness.cases import option, run_campaign, run_cases, select_names
from harness.catalogue import CASES, Case
from harness.checks import LONG_PATIENCE_S, PATIENCE_S, expect
from harness.installing import NotInstalled, install
from harness.nodes import TESTS, Cluster, is_error, wait_for
from harness.server_process import REPOSITORY

JAVA_LOGGER = "org.slf4j:slf4j-simple:1.7.36"
LIBRARIES = {case.name: case for case in (
    *CASES,
    Case("jedis", "java", "", ("redis.clients:jedis:6.0.0", JAVA_LOGGER), ""),
    Case("lettuce", "java", "", ("io.lettuce:lettuce-core:6.7.1.RELEASE", JAVA_LOGGER), ""))}
# The user `finder` has the permissions that docs/sentinel.md gives it.
SENTINEL_FLAGS = ("--cluster-sentinel-name shop --user app on >app-secret ~* &* +@all "
                  "--user finder on >finder-secret &* +@connection -@dangerous +sentinel "
                  "-sentinel|failover +subscribe +psubscribe").split()
STEPS = 3  # A program has recovered when so many further steps have succeeded.


@dataclass(frozen=True)
class Program:
    file: str
    library: str  # The program uses the packages of this case of tests/libraries.
    cluster_client: bool = False
    sentinel_client: bool = False

    @property
    def name(self):
        return os.path.splitext(self.file)[0]


PROGRAMS = (
    Program("redis_py_cluster.py", "redis-py lock", cluster_client=True),
    Program("ioredis-cluster.js", "redlock", cluster_client=True),
    Program("go_redis_cluster.go", "redis_rate", cluster_client=True),
    Program("bullmq.js", "bullmq"),
    Program("rq_jobs.py", "rq"),
    Program("celery_jobs.py", "celery"),
    Program("huey_jobs.py", "huey"),
    Program("dramatiq_jobs.py", "dramatiq"),
    Program("redlock.js", "redlock"),
    Program("redis_py_lock.py", "redis-py lock"),
    Program("connect-redis.js", "connect-redis"),
    Program("flask_sessions.py", "flask-session"),
    Program("redis_py_sentinel.py", "redis-py lock", sentinel_client=True),
    Program("ioredis-sentinel.js", "redlock", sentinel_client=True),
    Program("go_redis_sentinel.go", "redis_rate", sentinel_client=True),
    Program("JedisSentinel.java", "jedis", sentinel_client=True),
    Program("LettuceSentinel.java", "lettuce", sentinel_client=True),
)


class Running:
    """One program, in a process group of its own."""

    def __init__(self, name, command, nodes, failovers, folder):
        self.name, self.longest_recovery_s = name, 0
        self.problem = None  # A program that has failed does not keep the others from being tested.
        self.log_path = os.path.join(folder, name + ".log")
        port = nodes[0].port
        environment = {"REDIS_PORT": str(port), "REDIS_URL": "redis://127.0.0.1:%d/0" % port,
                       "SENTINELS": " ".join(str(node.port) for node in nodes),
                       "FAILOVERS": str(failovers),
                       "JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                command.arguments, env=os.environ | command.environment | environment,
                stdin=subprocess.PIPE, stdout=log, stderr=log, start_new_session=True)

    def output(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as log:
            return log.read()

    def successes(self):
        return self.output().count("step ok\n")

    def fail(self, problem):
        self.problem = "%s %s" % (self.name, problem)
        print("--- %s:\n%s" % (self.problem, self.output().replace("step ok\n", "")[-3000:]))
        end_group(self.process.pid)

    def wait_for_final_check(self):
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(PATIENCE_S)
        if not self.problem and self.process.returncode != 0:
            self.fail("does not pass its final check")

    def summary(self):
        reasons = collections.Counter(re.findall("step failed: (.{0,100})", self.output()))
        recovery = "; the longest recovery took %.1f s" % self.longest_recovery_s
        return "  %-18s %5d steps succeeded, %d failed%s%s" % (
            self.name, self.successes(), reasons.total(),
            recovery if self.longest_recovery_s else "",
            "".join("\n%8d %s" % (count, reason) for reason, count in reasons.most_common(3)))

    def close(self):
        end_group(self.process.pid)
        self.process.stdin.close()
        self.process.wait()


def wait_for_progress(programs, steps=STEPS):
    """Returns the seconds that each program needed for its next successful steps."""
    goals = {each: each.successes() + steps for each in programs if not each.problem}
    start, seconds = time.monotonic(), {}
    while goals:
        time.sleep(0.02)
        waited = time.monotonic() - start
        for program, goal in goals.items():
            if program.successes() >= goal:
                seconds[program] = waited
            elif program.process.poll() is not None:
                program.fail("has ended")
            elif waited > PATIENCE_S:
                program.fail("makes no progress")
        goals = {each: goals[each] for each in goals if each not in seconds and not each.problem}
    return seconds


def fail_over(cluster, entry, programs):
    """Kills the leader, which is not `entry`, and starts it again once the programs work."""
    if cluster.leader() is entry:
        cluster.transfer(cluster.others(entry)[0])
    wait_for_progress(programs)
    cluster.leader().kill()
    for program, seconds in wait_for_progress(programs).items():
        program.longest_recovery_s = max(program.longest_recovery_s, seconds)
    cluster.settle()


def lists_all_nodes(node):
    return len(node.retry("CLUSTER", "SLOTS")[0][2:]) == 3


def finish(programs):
    for program in programs:
        program.process.stdin.close()
    for program in programs:
        program.wait_for_final_check()
        print(program.summary())
    problems = [program.problem for program in programs if program.problem]
    expect("; ".join(problems), not problems)


def run_programs(options, commands, flags, folder):
    uses_sentinel = flags is SENTINEL_FLAGS
    with Cluster(options.server, folder, flags=flags, names=3) as cluster, \
            contextlib.ExitStack() as stack:
        entry = cluster.followers()[0]
        wait_for("%s lists all nodes" % entry, lambda: lists_all_nodes(entry))
        nodes = [entry, *cluster.others(entry)]
        programs = [stack.enter_context(contextlib.closing(
            Running(program.name, command, nodes, options.failovers, folder)))
            for program, command in commands.items()]
        wait_for_progress(programs)
        for _ in range(options.failovers):
            fail_over(cluster, None if uses_sentinel else entry, programs)
        if uses_sentinel:
            cluster.transfer(cluster.followers()[0])
            wait_for_progress(programs)
        finish(programs)
        cluster.expect_equal_digests()


def run_beside_outdated_node(options, commands, folder):
    """The first node that the programs ask has restarted, and cannot learn the current users."""
    with Cluster(options.server, folder, flags=SENTINEL_FLAGS, cuttable=True, names=3) as cluster, \
            contextlib.ExitStack() as stack:
        outdated = cluster.followers()[0]
        cluster.expect_equal_digests()
        outdated.save()
        outdated.kill()
        cluster.links.isolate(outdated)
        outdated.start()
        expect("the node refuses SENTINEL",
               is_error(outdated.command("SENTINEL", "MASTERS"), "CLUSTERDOWN"))
        nodes = [outdated, *cluster.others(outdated)]
        programs = [stack.enter_context(contextlib.closing(
            Running(program.name, command, nodes, 0, folder)))
            for program, command in commands.items()]
        wait_for_progress(programs)
        finish(programs)


def install_programs(offered, options):
    """Returns the command of each selected program."""
    names = select_names([program.name for program in offered], options.only)
    commands = {}
    for program in (each for each in offered if each.name in names):
        library = LIBRARIES[program.library]
        try:
            commands[program] = install(options.cache, LONG_PATIENCE_S, library.language,
                                        library.packages,
                                        os.path.join(TESTS, "cluster", "clients", program.file))
        except NotInstalled as reason:
            skips.skip(program.name, str(reason))
    return commands


CACHE = option("--cache", default=os.path.join(REPOSITORY, "build", "libraries"),
               help="where libraries are installed (default: %(default)s)")
OPTIONS = [
    option("--full", action="store_true", help="run all programs, and more failovers"),
    option("--failovers", type=int, help="per cluster (1, or 10 with --full)"),
    option("--only", nargs="+", help="run the programs whose names contain these"),
    CACHE,
]


def run(options):
    options.failovers = options.failovers or (10 if options.full else 1)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The programs and nodes are ended.
    offered = [each for each in PROGRAMS if options.full or LIBRARIES[each.library].quick]
    commands = install_programs(offered, options)
    cluster_clients = {each: command for each, command in commands.items() if each.cluster_client}
    sentinel_clients = {each: commands.pop(each) for each in list(commands) if each.sentinel_client}

    def case_followers_forward(folder):
        run_programs(options, commands, ["--cluster-redirect", "forward"], folder)

    def case_followers_redirect(folder):
        run_programs(options, cluster_clients, ["--cluster-redirect", "moved"], folder)

    def case_nodes_answer_as_sentinels(folder):
        run_programs(options, sentinel_clients, SENTINEL_FLAGS, folder)

    def case_clients_skip_an_outdated_sentinel(folder):
        run_beside_outdated_node(options, sentinel_clients, folder)

    wanted = {case_followers_forward: commands, case_followers_redirect: cluster_clients,
              case_nodes_answer_as_sentinels: sentinel_clients,
              case_clients_skip_an_outdated_sentinel: options.full and sentinel_clients}
    cases = [case for case, programs in wanted.items() if programs]
    return run_cases(cases, lambda case, folder: case(folder)) if cases else []


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run, options=OPTIONS))
