#!/usr/bin/env python3
"""Commands on large values give the same results wherever the pages of those values are.

Three servers get the same random commands on collections and strings of 70 KB to 2 MB. The
reference has no memory limit. On the "spilled" server every step finds all pages of its keys cold,
and the "limited" server has far less memory than data. Their replies and digests must be equal.

A step is a command, a transaction, a script or a short pipeline. Evicting every page is slow, so it
is done once for each round. A round has one batch for each kind of value, and no two of its steps
share a key (paging_scenarios.py). More keys therefore make a long run faster.

The test also counts the pieces that each command reads and the faults that it causes. A fault is a
read of a page that the plan of the command did not ask for.

Commands on one element must read few pieces, and fewer than 1% of the steps may cause a fault.

  paging_test.py --steps 1000000 --keys 48 --no-limited    a long campaign
  paging_test.py --only zset --report    one kind of value, with each command's figures
  paging_test.py --self-test             one server gets a change that the others do not get

DEBUG APPLY gives the servers the same time and random numbers, but it reads pages as a replay does.
A command that needs neither is therefore mostly sent as a client would send it.
"""

import collections
import contextlib
import os
import random
import shutil
import sys
import tempfile
import time

from harness.cases import PROBLEMS, option, run_campaign, select_names
from harness.checks import PATIENCE_S, Failed, expect
from harness.resp import encode
from harness.server_process import ServerProcess, server_under_test
from paging_grammar import ELEMENT, END, KINDS, WHOLE
from paging_scenarios import PAST_MS, Keys
from stamped_commands_test import FIRST_STAMP_MS

FLAGS = ["--enable-debug-command", "yes", "--appendonly", "yes", "--appendfsync", "no",
         "--save", "", "--io-threads", "2", "--busy-reply-threshold", "3600000"]
# Only the limited server takes snapshots while the test runs.
SERVERS = {"reference": ["--max-replay-time", 0], "spilled": ["--max-replay-time", 0],
           "limited": ["--maxmemory", "5mb"]}
LEAST_KEYS = 80  # They hold about three times the limit.
ROUNDS_PER_DIGEST = 1000
UNPIPELINED_SHARE = 0.1  # In a pipeline, the server reads the pages of later commands ahead.

# A collection has at least 40 pieces, and about 100 on average. A path from its root to a page has
# 2 to 4, an element may lie on several paths, and the server reads up to 27 pages ahead at an end.
MOST_MEAN_PIECES = {ELEMENT: 20, END: 55}
SPARE_STEPS = 4  # The mean of a few steps may be higher.
MOST_FAULTY_SHARE = 0.01
MOST_ERROR_SHARE = 0.05


class Peer:
    """One of the servers, with a second connection for blocking commands."""

    def __init__(self, name, server):
        self.name, self.server = name, server
        self.client = server.connect(timeout_s=PATIENCE_S)
        self.waiter = server.connect(timeout_s=PATIENCE_S)
        self.client.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        # For each cost class and name of a step, these count the steps, pieces and faults.
        self.figures = collections.defaultdict(collections.Counter)
        self.counted = [0, 0]

    def info(self, section, *names):
        fields = self.client.info(section)
        return [int(fields[name]) for name in names]

    def spill(self):
        if self.name == "spilled":
            self.client.must("DEBUG", "SPILL")

    def count(self, label, steps):
        """Attributes the pieces and faults since the last call to so many steps with the label."""
        before, after = self.counted, self.info("tiering", "cold_pages_read", "cold_page_faults")
        faults = after[1] - before[1]
        self.figures[label].update(steps=steps, pieces=after[0] - before[0], faults=faults,
                                   faulty=min(faults, steps))
        self.counted = after

    def total(self, name):
        return sum(figures[name] for figures in self.figures.values())


class Campaign:
    """Draws the batches of a seed and runs each of them on all servers."""

    def __init__(self, peers, seed):
        self.reference, self.tested = peers[0], peers[1:]
        self.rng = random.Random(seed)
        self.now_ms = FIRST_STAMP_MS
        self.rounds = self.steps = self.errors = 0
        self.activity = ""

    def stamp(self, commands):
        self.now_ms += self.rng.choice((0, 0, 1, 5, 30))
        return [["DEBUG", "APPLY", self.now_ms, self.rng.getrandbits(62), *command]
                for command in commands]

    def ask(self, *command):
        """Runs a command that changes nothing on the reference. For DUMP, the stamp keeps the
        reference from removing expired fields."""
        stamp = ["DEBUG", "APPLY", PAST_MS, 0] if command[0] == "DUMP" else []
        return self.reference.client.command(*stamp, *command)

    def compare(self, commands, action=None, pipelined=True):
        """Runs the commands or the action on all servers, and returns the replies."""
        peers = (self.reference, *self.tested)
        if action:
            replies = list(map(action, peers))
        else:
            replies = [[] for _ in peers]
            size = 200 if pipelined else 1
            for part in (commands[at:at + size] for at in range(0, len(commands), size)):
                data = b"".join([encode(*command) for command in part])
                for peer in peers:
                    peer.client.send(data)
                for peer, found in zip(peers, replies):
                    found += [peer.client.read_reply() for _ in part]
        for peer, found in zip(self.tested, replies[1:]):
            if found != replies[0]:
                raise Failed(difference(peer.name, commands, replies[0], found))
        return replies[0]

    def prepare(self, commands):
        """Runs commands that are not steps, and that must succeed."""
        self.activity = "before round %d" % (self.rounds + 1)
        for command, reply in zip(commands, self.compare(commands)):
            if reply[:1] == b"-":
                raise Failed("%.200s is answered with %r" % (command, reply))
        for peer in self.tested:
            peer.count((WHOLE, "fills and digests"), 0)

    def compare_digests(self):
        self.prepare(self.stamp([["DEBUG", "DIGEST"]]))

    def run_round(self, batches):
        self.rounds += 1
        for peer in self.tested:
            peer.spill()
        for name, steps, cost, action in batches:
            self.activity = "round %d, %s: %.300s" % (self.rounds, name, steps[:1])
            commands = [] if action else [command for step in steps for command in step]
            replies = self.compare(commands, action, self.rng.random() >= UNPIPELINED_SHARE)
            self.steps += len(steps)
            self.errors += sum(reply[:1] == b"-" for reply in replies)
            for peer in self.tested:
                peer.count((cost, name), len(steps))


def difference(name, commands, expected, found):
    position = next(at for at, reply in enumerate(found) if reply != expected[at])
    theirs, ours = expected[position], found[position]
    same = max(0, len(os.path.commonprefix([ours, theirs])) - 50)
    return "reply %d differs; from byte %d on:\n  to: %.600s\n  reference: %r\n  %s: %r" % (
        position, same, commands[position:position + 1], theirs[same:same + 300], name,
        ours[same:same + 300])


def report(peer, everything):
    """Prints the totals, and the figures of all commands or of those that caused faults."""
    print("%s: %d pieces read, %d faults in at most %d of %d steps" % (
        peer.name, *map(peer.total, ("pieces", "faults", "faulty", "steps"))))
    for (cost, name), figures in sorted(peer.figures.items()):
        if everything or figures["faults"]:
            print("  %-8s %-26s %7d steps %8.1f pieces each %7d faults" % (
                cost, name, figures["steps"], figures["pieces"] / max(1, figures["steps"]),
                figures["faults"]))


def check_figures(campaign):
    expect("%d commands were answered with an error" % campaign.errors,
           campaign.errors <= MOST_ERROR_SHARE * campaign.steps)
    for peer in campaign.tested:
        expect("the %s server read hardly any pages" % peer.name,
               peer.total("pieces") > campaign.steps)
        expect("%d steps caused faults on the %s server" % (peer.total("faulty"), peer.name),
               peer.total("faulty") < MOST_FAULTY_SHARE * campaign.steps)
    # The limited server is left out, because its figures include work between the commands.
    costly = ["%s (%.0f)" % (name, figures["pieces"] / figures["steps"])
              for (cost, name), figures in campaign.tested[0].figures.items()
              if cost in MOST_MEAN_PIECES
              and figures["pieces"] > MOST_MEAN_PIECES[cost] * (figures["steps"] + SPARE_STEPS)]
    expect("these commands read too many pieces: " + ", ".join(costly), not costly)


def start_peers(stack, binary, names):
    """All servers start from one directory, because the order of members belongs to a data set."""
    top = stack.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-paging-"))
    peers = []
    with ServerProcess(binary, FLAGS) as origin:
        origin.terminate()
        for name in names:
            folder = shutil.copytree(origin.folder, os.path.join(top, name))
            server = ServerProcess(binary, FLAGS + SERVERS[name], folder=folder)
            stack.callback(server.kill)
            peers.append(Peer(name, server))
    return peers


def run(peers, options, kinds):
    """Returns the first problem as text, or None."""
    campaign = Campaign(peers, options.seed)
    try:
        count = options.keys or LEAST_KEYS // len(kinds)
        all_keys = [Keys(campaign, kind, count) for kind in kinds]
        if options.self_test:
            peers[1].client.must("LSET", "list:0", 500, "altered")
            campaign.compare_digests()
        while campaign.steps < options.steps:
            campaign.run_round([next(keys.batches) for keys in all_keys])
            if campaign.rounds % ROUNDS_PER_DIGEST == 0 or campaign.steps >= options.steps:
                campaign.compare_digests()
        campaign.activity = "after the last round"
        check_figures(campaign)
    except PROBLEMS as problem:
        ended = ["the %s server has ended:\n%s" % (peer.name, peer.server.output())
                 for peer in peers if not peer.server.alive()]
        return "\n".join([campaign.activity, str(problem), *ended])
    return None


OPTIONS = [
    option("--steps", type=int, default=4000),
    option("--keys", type=int, help="the number of keys of each kind, at least 2"),
    option("--no-limited", action="store_true", help="leave out the limited server"),
    option("--only", default="", help="use the kinds whose names contain this"),
    option("--report", action="store_true", help="print the figures of each command"),
]


def server_names(options):
    return [name for name in SERVERS if name != "limited" or not options.no_limited]


def self_test(options):
    with contextlib.ExitStack() as stack:
        peers = start_peers(stack, server_under_test(options), server_names(options))
        problem = run(peers, options, ["list"]) or ""
    noticed = all(words in problem for words in ("before round 1", "DIGEST", "differs"))
    return [] if noticed else ["a changed list element went unnoticed: %s" % problem]


def compare(options):
    kinds = select_names(list(KINDS), [options.only])
    started = time.monotonic()
    with contextlib.ExitStack() as stack:
        peers = start_peers(stack, options.server, server_names(options))
        problem = run(peers, options, kinds)
        cpu_s = time.process_time() + sum(peer.server.cpu_seconds() for peer in peers
                                          if peer.server.alive())
    for peer in peers[1:]:
        report(peer, options.report)
    print("%.0f s, %.0f s of CPU" % (time.monotonic() - started, cpu_s))
    return [problem] if problem else []


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, compare, options=OPTIONS, seed=True, self_test=self_test))
