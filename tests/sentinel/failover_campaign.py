#!/usr/bin/env python3
"""Kills a primary under three Sentinels again and again while client libraries write, and compares
Holdfast with Redis.

Each group has a primary and two replicas, with the configuration of docs/sentinel.md. Holdfast has
data of several times its `maxmemory`, and Redis has the same data in memory. Redis saves an RDB
file, because it needs that file to resume after a restart. A killed primary is started again as it
was, and Sentinel turns it into a replica. The Sentinels poll every second, so that this takes less
time than usual. Planned operations follow the kills.

The campaign fails if a write is lost that WAIT confirmed on both replicas, if an operation that is
meant to be safe loses any write, or if Holdfast needs more full synchronizations than Redis.

It is run by hand, and takes about 5 minutes on 2 cores. It installs redis-py, Jedis and ioredis,
and needs npm, Java and Maven.

These commands run longer campaigns:

  failover_campaign.py --kills 100
  failover_campaign.py --times 20
"""

import collections
import contextlib
import os
import signal
import statistics
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from harness.cases import PROBLEMS, option, run_campaign, select_names
from harness.checks import expect
from harness.nodes import is_error, wait_for
from harness.replication import attempt, info, run
from harness.sentinel_group import NAME, NEVER_MS, Group, follows, manual_settings
from harness.server_process import REDIS_SERVER, REPOSITORY, is_redis
from harness.workload import fill, value_of
from writers import LIBRARIES, Writer, install_library

VALUE_BYTES = 4096
KILL = "kill -9 of the primary, the failover and its return"
FORCED = "SENTINEL FAILOVER"
# These may lose writes that not all replicas have confirmed. A server that has such writes needs a
# full synchronization, with Redis too. That depends on the moment, so this many are always allowed.
MAY_LOSE = {KILL: 1, FORCED: 2}
INTERRUPTED = threading.Event()


def now_ms():
    return time.time() * 1000


class Results:
    def __init__(self):
        self.failover_ms = collections.defaultdict(list)  # The keys are libraries.
        self.full_syncs = collections.defaultdict(list)  # These keys are operations.
        self.lost = collections.Counter()
        self.confirmed = collections.Counter()  # These keys are the replies of WAIT.
        self.confirmed_lost = collections.Counter()
        self.problems = []


class Campaign:
    """The operations on one group. Each begins and ends with a whole group that takes writes."""

    def __init__(self, options, group, writers, results):
        self.options, self.group, self.writers, self.results = options, group, writers, results
        self._syncs_of_ended_processes = 0

    def full_syncs(self):
        return self._syncs_of_ended_processes + sum(map(self._served, self.group.servers))

    @staticmethod
    def _served(server):
        return int(wait_for("%s answers INFO" % server, lambda: info(server, "stats"))["sync_full"])

    def end(self, server, kill=False):
        self._syncs_of_ended_processes += self._served(server)
        if kill:
            server.kill()
        else:
            server.shut_down()

    def await_writes(self):
        since = now_ms()
        for writer in self.writers:
            writer.await_write(since, replicas=2)

    def measure(self, name, operation):
        expect("the campaign is not interrupted", not INTERRUPTED.is_set())
        self.await_writes()
        syncs, marks = self.full_syncs(), [len(writer.writes) for writer in self.writers]
        operation()
        self.group.settle()
        self.await_writes()
        self.results.full_syncs[name].append(self.full_syncs() - syncs)
        self.results.lost[name] += sum(len(writer.lost(self.group.primary, writer.writes[mark:]))
                                       for writer, mark in zip(self.writers, marks))

    def kill_primary(self):
        """Sentinel detects failures only here, so that a busy machine causes no other failover."""
        old = self.group.primary
        self.group.detect_failures_after(self.options.down_after_ms)
        self.end(old, kill=True)
        killed_ms = now_ms()
        self.group.await_failover()
        self.group.detect_failures_after(NEVER_MS)
        for writer in self.writers:
            write = writer.await_write(killed_ms)
            self.results.failover_ms[writer.name].append(write.ended_ms - killed_ms)
        old.start()

    def restart_replica(self):
        replica = self.group.replicas()[0]
        self.end(replica)
        replica.start()

    def restart_primary(self):
        self.end(self.group.primary)
        self.group.primary.start()

    def replace_primary(self):
        """These are the steps of docs/sentinel.md."""
        old = self.group.primary
        self.end(old)
        self.group.force_failover()
        self.group.rejoin(old)

    def hand_over(self):
        """Runs FAILOVER while Sentinel does not watch, as docs/sentinel.md says."""
        group, old, new = self.group, self.group.primary, self.group.replicas()[0]
        for sentinel in group.sentinels:
            run(sentinel, "SENTINEL", "REMOVE", NAME)
        reply = attempt(old, "FAILOVER", "TO", "127.0.0.1", new.port)
        expect("FAILOVER is accepted: %s" % reply, not is_error(reply))
        wait_for("the old primary follows the new one", lambda: follows(old, new))
        group.primary = new
        for replica in group.replicas():
            run(replica, "REPLICAOF", "127.0.0.1", new.port)
        group.await_links()
        group.monitor()
        # The campaign measures how the clients fare by themselves in this time. Jedis asks for the
        # address after 5 s, and may keep an old connection.
        time.sleep(10)
        run(old, "CLIENT", "KILL", "TYPE", "normal")

    def run(self):
        for _ in range(self.options.kills):
            self.measure(KILL, self.kill_primary)
        self.measure("A clean restart of a replica", self.restart_replica)
        self.measure("A clean restart of the primary", self.restart_primary)
        self.measure("A clean stop of the primary, the failover and its return",
                     self.replace_primary)
        self.measure(FORCED, self.group.force_failover)
        self.measure("FAILOVER", self.hand_over)

    def verify(self, filled):
        for writer in self.writers:
            writer.finish()
        self.group.catch_up()
        for writer in self.writers:
            lost = {write for server in self.group.servers
                    for write in writer.lost(server, writer.writes)}
            self.results.confirmed.update(write.replicas for write in writer.writes)
            self.results.confirmed_lost.update(write.replicas for write in lost)
        for first in range(0, filled, 100):
            numbers = range(first, min(filled, first + 100))
            values = [value_of(number, VALUE_BYTES) for number in numbers]
            for server in self.group.servers:
                expect("%s has the values from fill:%d on" % (server, first),
                       server.retry("MGET", *("fill:%d" % each for each in numbers)) == values)


def run_group(options, binary, commands):
    results, settings = Results(), manual_settings()
    # After a split vote, the Sentinels wait twice this long before they vote again.
    settings["sentinel_settings"]["failover-timeout"] = 10_000
    if not is_redis(binary):
        settings["lines"].append("maxmemory %dmb" % options.maxmemory_mb)
    try:
        with contextlib.ExitStack() as stack:
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-sentinel-"))
            group = stack.enter_context(Group(folder, [binary] * 3, **settings))
            group.catch_up()
            filled = fill(group.primary, options.maxmemory_mb * options.times, VALUE_BYTES)
            group.catch_up()
            group.poll_every(1000)
            writers = [stack.enter_context(contextlib.closing(
                Writer(name, command, group, options.pause_ms))) for name, command in commands]
            campaign = Campaign(options, group, writers, results)
            try:
                campaign.run()
            except PROBLEMS as problem:  # The writes up to here are checked all the same.
                results.problems.append(str(problem))
            campaign.verify(filled)
    except PROBLEMS as problem:
        results.problems.append(str(problem))
    return results


def print_table(title, rows, results, cell):
    print("\n| %s |\n%s|" % (" | ".join([title, *results]), "|---" * (1 + len(results))))
    for row in rows:
        print("| %s |" % " | ".join([str(row), *(cell(each, row) for each in results.values())]))


def print_tables(results):
    def times(result, library):
        values = [each / 1000 for each in result.failover_ms[library]]
        return "%.1f s (%.1f s)" % (statistics.median(values), max(values)) if values else "-"

    def syncs(result, operation):
        counts = result.full_syncs[operation]
        if len(counts) > 1:
            return "%d in %d rounds" % (sum(counts), len(counts))
        return str(counts[0]) if counts else "-"

    libraries = dict.fromkeys(name for each in results.values() for name in each.failover_ms)
    operations = dict.fromkeys(name for each in results.values() for name in each.full_syncs)
    print_table("From the kill to the next write: median (longest)", libraries, results, times)
    print_table("Full synchronizations after", operations, results, syncs)
    print_table("Acknowledged writes lost by", operations, results,
                lambda result, name: str(result.lost[name]) if result.full_syncs[name] else "-")
    print_table("Writes lost, by the reply of WAIT", (2, 1, 0), results,
                lambda result, count: "%d of %d" % (result.confirmed_lost[count],
                                                    result.confirmed[count]))
    print(flush=True)


def problems_of(results):
    problems = []
    for product, result in results.items():
        found = list(result.problems)
        if result.confirmed_lost[2]:
            found.append("%d writes are lost that both replicas had confirmed"
                         % result.confirmed_lost[2])
        found += ["%s loses %d writes" % (name, count) for name, count in result.lost.items()
                  if count and name not in MAY_LOSE]
        for name, counts in result.full_syncs.items() if "Redis" in results else ():
            theirs = results["Redis"].full_syncs[name]
            allowed = max(theirs + [MAY_LOSE.get(name, 0)])
            if counts and theirs and max(counts) > allowed:
                found.append("%s needs %d full synchronizations, and with Redis %d"
                             % (name, max(counts), allowed))
        problems += ["%s: %s" % (product, text) for text in found]
    return problems


def compare(options):
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: INTERRUPTED.set())
    commands = [(name, install_library(name, options.cache))
                for name in select_names(list(LIBRARIES), options.libraries)]
    binaries = {"Holdfast": options.server} | ({} if options.alone else {"Redis": REDIS_SERVER})
    with ThreadPoolExecutor(1 if options.in_turn else 2) as pool:
        results = dict(zip(binaries, pool.map(lambda binary: run_group(options, binary, commands),
                                              binaries.values())))
    print_tables(results)
    return problems_of(results)


OPTIONS = [
    option("--kills", type=int, default=20),
    option("--maxmemory-mb", type=int, default=8),
    option("--times", type=int, default=5, help="the data as a multiple of maxmemory"),
    option("--down-after-ms", type=int, default=1500, help="Sentinel's down-after-milliseconds"),
    option("--pause-ms", type=int, default=40, help="the pause of a client between two writes"),
    option("--libraries", nargs="+", metavar="NAME", help="default: " + " ".join(LIBRARIES)),
    option("--alone", action="store_true", help="leave out the group of Redis"),
    option("--in-turn", action="store_true", help="run the two groups one after the other"),
    option("--cache", default=os.path.join(REPOSITORY, "build", "libraries"),
           help="where the libraries are installed"),
]

if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, compare, options=OPTIONS))
