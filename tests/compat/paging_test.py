#!/usr/bin/env python3
"""Commands on large collections give the same results wherever the pages of those collections are.

Three servers get the same random commands on collections of 100 KB to 1 MB. The reference has no
memory limit. The "spilled" server moves every page to the cold tier before each step, and the
"limited" server has far less memory than data. Their replies and digests must be equal.

The test also counts the pieces that each command reads and the faults that it causes. A fault is a
read of a page that the plan of the command did not ask for.

  paging_test.py --steps 1000000 --seed 7    a long campaign
  paging_test.py --only zset --report        one kind of collection, with each command's figures
  paging_test.py --self-test                 one server gets a change that the others do not get

DEBUG APPLY gives the servers the same time and random numbers, but it reads pages as a replay does.
A command that needs neither is therefore mostly sent as a client would send it.
"""

import argparse
import collections
import contextlib
import itertools
import os
import random
import shutil
import sys
import tempfile
import time

import family_grammars
from cases import PROBLEMS, Failed, eventually, expect, select_names
from command_grammar import Vocabulary
from paging_grammar import (ANY_TYPE, ELEMENT, END, KINDS, LEAST_ITEMS, MANY, MOST_ITEMS, Arguments,
                            field)
from resp import encode
from seeds import default_seed
from server_process import ServerProcess, add_server_argument, server_under_test
from stamped_commands_test import FIRST_STAMP_MS

FLAGS = ["--enable-debug-command", "yes", "--appendonly", "yes", "--appendfsync", "no",
         "--save", "", "--io-threads", "2", "--busy-reply-threshold", "3600000"]
# Only the limited server takes snapshots while the test runs.
SERVERS = {"reference": ["--max-replay-time", 0], "spilled": ["--max-replay-time", 0],
           "limited": ["--maxmemory", "5mb"]}
KEYS = 27  # They are shared among the selected kinds, and hold about three times the limit.
PAST_MS = 1_000_000_000_000
TIMEOUT_S = 120
STEPS_PER_DIGEST = 1000

# A cold collection of average size has over 250 pieces. A path from its root to a page has 2 or 3,
# an element may lie on several paths, and the server reads up to 27 pages ahead at each end.
MOST_MEAN_PIECES = {ELEMENT: 20, END: 70}
MOST_FAULTY_SHARE = 0.01
MOST_ERROR_SHARE = 0.05

RUN_COMMANDS = """local replies, at = {}, 1
while at <= #ARGV do
  replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
  at = at + ARGV[at] + 1
end
return replies"""
# These commands wait for the key "awaited", which then appears as a copy of a cold collection.
BLOCKING = {
    "list": ("BLPOP awaited 0", "BRPOP awaited 0", "BLMOVE awaited other side side 0",
             "BLMPOP 0 1 awaited side COUNT many"),
    "zset": ("BZPOPMIN awaited 0", "BZPOPMAX awaited 0", "BZMPOP 0 1 awaited MIN COUNT many"),
    "stream": ("XREAD COUNT few BLOCK 0 STREAMS awaited id",)}
RANDOM_PICKS = {"set": "SRANDMEMBER", "hash": "HRANDFIELD", "zset": "ZRANDMEMBER"}


class Peer:
    """One of the servers, with a second connection for blocking commands."""

    def __init__(self, name, server):
        self.name, self.server = name, server
        self.client = server.connect(timeout_s=TIMEOUT_S)
        self.waiter = server.connect(timeout_s=TIMEOUT_S)
        self.client.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        # For each cost class and name of a step, these count the steps, pieces and faults.
        self.figures = collections.defaultdict(collections.Counter)
        self.counted = [0, 0]

    def info(self, section, *names):
        text = self.client.must("INFO", section)
        return [int(text.split(b"\r\n%s:" % name.encode())[1].split(b"\r\n")[0]) for name in names]

    def spill(self):
        if self.name == "spilled":
            self.client.must("DEBUG", "SPILL")

    def measure(self, label, action):
        self.spill()
        replies = action(self)
        self.count(label)
        return replies

    def count(self, label):
        """Attributes the pieces and faults since the last call to the label."""
        before, after = self.counted, self.info("tiering", "cold_pages_read", "cold_page_faults")
        self.figures[label].update(steps=1, pieces=after[0] - before[0],
                                   faults=after[1] - before[1], faulty=after[1] > before[1])
        self.counted = after

    def total(self, name):
        return sum(figures[name] for figures in self.figures.values())


class Campaign:
    """Draws the steps of a seed and runs each of them on all servers."""

    def __init__(self, peers, seed, kinds):
        self.reference, self.tested = peers[0], peers[1:]
        self.rng = random.Random(seed)
        self.vocabulary = Vocabulary(self.rng)
        self.vocabulary.key = lambda: self.rng.choice((b"a", b"b"))
        self.keys = {kind: ["%s:%d" % (kind, number) for number in range(KEYS // len(kinds))]
                     for kind in kinds}
        self.new_ids = itertools.count(MOST_ITEMS)
        self.now_ms = FIRST_STAMP_MS
        self.steps = self.errors = 0
        self.history = collections.deque(maxlen=6)
        for kind, keys in self.keys.items():
            for key in keys:
                self.fill(kind, key)

    def stamp(self, commands):
        self.now_ms += self.rng.choice((0, 0, 1, 5, 300))
        return [["DEBUG", "APPLY", self.now_ms, self.rng.getrandbits(62), *command]
                for command in commands]

    def ask(self, *command):
        """Nothing has expired at the time of this stamp, so the reference removes nothing."""
        return self.reference.client.command("DEBUG", "APPLY", PAST_MS, 0, *command)

    def fill(self, kind, key):
        commands = [["DEL", key], *KINDS[kind].fill(key, self.rng.randint(LEAST_ITEMS, MOST_ITEMS))]
        if kind == "timed-stream":
            commands = [self.stamp([command])[0] if command[0] != "XADD" else command
                        for command in commands]
        for first in range(0, len(commands), 200):
            batch = commands[first:first + 200]
            data = b"".join(encode(*command) for command in batch)
            for peer in (self.reference, *self.tested):
                peer.client.send(data)
                for _ in batch:
                    reply = peer.client.read_reply()
                    expect("the %s server answers %r while %s is filled" % (
                        peer.name, reply[:200], key), reply[:1] != b"-")
        for peer in self.tested:
            peer.count((MANY, "filling a " + kind))

    def arguments(self, kind):
        """Picks two keys of the kind, and fills the first anew if it has become small."""
        keys = self.rng.sample(self.keys[kind], 2)
        while (size := self.ask(KINDS[kind].size_command, keys[0])) < KINDS[kind].least_size:
            self.fill(kind, keys[0])
        return Arguments(self.rng, keys, size, self.ask, self.new_ids)

    def compare(self, name, action, cost=MANY, text=""):
        """Runs one step. `action` gets each server in turn and returns a list of replies."""
        self.steps += 1
        self.history.append("step %d, %s: %.600s" % (self.steps, name, text))
        expected = action(self.reference)
        for peer in self.tested:
            found = peer.measure((cost, name), action)
            for position, (ours, theirs) in enumerate(zip(found, expected, strict=True)):
                if ours != theirs:
                    same = max(0, len(os.path.commonprefix([ours, theirs])) - 50)
                    raise Failed("reply %d differs; from byte %d on:\n  reference: %r\n  %s: %r" % (
                        position, same, theirs[same:same + 300], peer.name, ours[same:same + 300]))
        return expected

    def send(self, name, commands, cost=MANY):
        return self.compare(name, lambda peer: peer.client.pipeline(commands), cost, commands)

    def send_each(self, *commands):
        for command in commands:
            self.send(command[0], [command])

    def compare_digests(self):
        self.send("DEBUG DIGEST", self.stamp([["DEBUG", "DIGEST"]]))

    def step(self):
        kind = self.rng.choice(list(self.keys))
        scenario, = self.rng.choices(list(SCENARIOS), list(SCENARIOS.values()))
        scenario(self, kind, self.arguments(kind))


def single_command(campaign, kind, arguments):
    rng = campaign.rng
    template = rng.choice(ANY_TYPE if rng.random() < 0.07 else KINDS[kind].templates)
    commands = [arguments.expand(template.words)]
    if template.stamped or rng.random() < 0.2:
        commands = campaign.stamp(commands)
    reply, = campaign.send(template.words[0], commands, template.cost)
    campaign.errors += reply[:1] == b"-"


def _several_commands(campaign, kind, arguments):
    """Returns commands that mostly use the same key, and whether they must be stamped."""
    rng = campaign.rng
    chosen = rng.choices(KINDS[kind].templates, k=rng.randint(2, 5))
    commands = [arguments.expand(template.words) for template in chosen]
    if rng.random() < 0.2:  # The later commands then use a collection that has just arrived.
        commands.insert(rng.randrange(2), ["COPY", arguments.other(), arguments.key(), "REPLACE"])
    return commands, any(template.stamped for template in chosen) or kind == "timed-stream"


def transaction(campaign, kind, arguments):
    commands, stamped = _several_commands(campaign, kind, arguments)
    commands = [["MULTI"], *commands, ["EXEC"]]
    campaign.send("EXEC on " + kind, campaign.stamp(commands) if stamped else commands)


def script(campaign, kind, arguments):
    commands, stamped = _several_commands(campaign, kind, arguments)
    keys = arguments.keys[:campaign.rng.randrange(3)]  # A script need not declare its keys.
    call = [["EVAL", RUN_COMMANDS, len(keys), *keys,
             *(word for command in commands for word in (len(command), *command))]]
    campaign.send("EVAL on " + kind, campaign.stamp(call) if stamped else call)


def pipeline(campaign, kind, arguments):
    commands, stamped = _several_commands(campaign, kind, arguments)
    campaign.send("pipeline on " + kind, campaign.stamp(commands) if stamped else commands)


def other_grammar(campaign, kind, arguments):
    """The grammars of the differential test add rare options and invalid arguments."""
    if not KINDS[kind].family:
        return
    family = family_grammars.FAMILIES[KINDS[kind].family]
    campaign.send_each(["COPY", arguments.key(), "a"], ["COPY", arguments.other(), "b"])
    for name in campaign.rng.choices(sorted(family), k=6):
        command = [name.encode(), *family[name][1](campaign.vocabulary)]
        if not family_grammars.unsafe(command):
            campaign.send(name, campaign.stamp([command]))
    campaign.send("DEBUG DIGEST-VALUE", campaign.stamp([["DEBUG", "DIGEST-VALUE", "a", "b"]]))
    campaign.send_each(["DEL", "a", "b"])


def renaming(campaign, _kind, arguments):
    key, other = arguments.keys
    campaign.send_each(["RENAME", key, "aside"], ["RENAMENX", other, key],
                       ["RENAME", "aside", other])


def moving(campaign, kind, arguments):
    campaign.send_each(["MOVE", arguments.key(), 1], ["SWAPDB", 0, 1])
    arguments.keys[1] = arguments.key() + ":moved"
    single_command(campaign, kind, arguments)
    campaign.send_each(["DEL", arguments.other(), "result"], ["SWAPDB", 0, 1])
    campaign.send("MOVE", [["SELECT", 1], ["MOVE", arguments.key(), 0], ["SELECT", 0]])


def expiring(campaign, kind, arguments):
    """A key or some fields get a time to live that has ended for every later command."""
    if kind == "expiring-hash":
        fields = [field(arguments.index()) for _ in range(arguments.many())]
        campaign.send("HPEXPIRE", [["DEBUG", "APPLY", PAST_MS, 0, "HPEXPIRE", arguments.key(), 1000,
                                    "FIELDS", len(fields), *fields]])
        single_command(campaign, kind, arguments)
        return
    campaign.send_each(["COPY", arguments.key(), "dying"])
    campaign.send("PEXPIRE", campaign.stamp([["PEXPIRE", "dying", 1]]))
    campaign.now_ms += 2
    campaign.send("DEL", campaign.stamp([[KINDS[kind].size_command, "dying"], ["DEL", "dying"]]))


def dump_and_restore(campaign, _kind, arguments):
    """The payloads may differ, because they show how the items are divided into pages."""
    def action(peer):
        payload = peer.client.must("DUMP", arguments.key())
        return peer.client.pipeline([["RESTORE", arguments.other(), 0, payload, "REPLACE"]])
    campaign.compare("DUMP and RESTORE", action, text=arguments.keys)


def sorting_by_fields(campaign, kind, arguments):
    if "hash" in kind:
        numbers = range(len(campaign.keys[kind]))
        campaign.send_each(["DEL", "numbers"], ["RPUSH", "numbers", *numbers])
        by, get = ("%s:*->%s" % (kind, arguments.field().decode()) for _ in range(2))
        campaign.send("SORT BY a field", [["SORT", "numbers", "BY", by, "GET", get, "ALPHA"]])


def random_picks(campaign, kind, arguments):
    """Without a stamp each server picks other members, so only their number is compared."""
    key, count = arguments.key(), arguments.few()

    def pick(peer):
        return [b"%d" % len(peer.client.must(RANDOM_PICKS[kind], key, count))]

    def pop_and_add(peer):
        return [peer.client.raw_command("SADD", key, *peer.client.must("SPOP", key, count))]

    if kind in RANDOM_PICKS:
        campaign.compare(RANDOM_PICKS[kind], pick, text=[key, count])
    if kind == "set":
        campaign.compare("SPOP", pop_and_add, text=[key, count])


def _serve(campaign, blocking, waking):
    def action(peer):
        peer.waiter.send(encode(*blocking))
        eventually("the client waits", lambda: peer.info("clients", "total_blocking_keys") == [1],
                   TIMEOUT_S)
        peer.spill()
        return [peer.client.raw_command(*waking), peer.waiter.read_reply()]
    campaign.compare("served " + blocking[0], action, text=[blocking, waking])


def blocking_command(campaign, kind, arguments):
    key = arguments.key()
    if kind in BLOCKING:
        blocking = arguments.expand(campaign.rng.choice(BLOCKING[kind]).split())
        if kind == "stream":  # The stream must have an entry behind the ID.
            blocking[-1] = campaign.rng.choice(("0", arguments.early_id()))
        _serve(campaign, blocking, [campaign.rng.choice(("COPY", "RENAME")), key, "awaited"])
        campaign.send_each(["RENAME", "awaited", key])
    if kind == "stream":
        campaign.send_each(["XGROUP", "CREATE", key, "waiting", "$"])
        _serve(campaign, ["XREADGROUP", "GROUP", "waiting", "c", "BLOCK", 0, "STREAMS", key, ">"],
               ["XADD", key, arguments.new_id(), "f", arguments.member()])
        campaign.send_each(["XGROUP", "DESTROY", key, "waiting"])


SCENARIOS = {single_command: 150, transaction: 8, script: 8, pipeline: 8, other_grammar: 3,
             renaming: 2, moving: 1, expiring: 3, dump_and_restore: 1, sorting_by_fields: 3,
             random_picks: 4, blocking_command: 6}


def report(peer, everything):
    """Prints the totals, and the figures of all commands or of those that caused faults."""
    print("%s: %d pieces read, %d faults in %d of %d steps" % (
        peer.name, *map(peer.total, ("pieces", "faults", "faulty", "steps"))))
    for (cost, name), figures in sorted(peer.figures.items()):
        if everything or figures["faults"]:
            print("  %-8s %-26s %7d steps %8.1f pieces each %7d faults in %d steps" % (
                cost, name, figures["steps"], figures["pieces"] / figures["steps"],
                figures["faults"], figures["faulty"]))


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
              if cost != MANY and figures["pieces"] > MOST_MEAN_PIECES[cost] * figures["steps"]]
    expect("these commands read too many pieces: " + ", ".join(costly), not costly)


def start_peers(stack, binary):
    """All servers start from one directory, because the order of members belongs to a data set."""
    top = stack.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-paging-"))
    peers = []
    with ServerProcess(binary, FLAGS) as origin:
        origin.terminate()
        for name, flags in SERVERS.items():
            folder = shutil.copytree(origin.folder, os.path.join(top, name))
            server = ServerProcess(binary, FLAGS + flags, folder=folder)
            stack.callback(server.kill)
            peers.append(Peer(name, server))
    return peers


def run(peers, options, kinds):
    """Returns the first problem as text, or None."""
    campaign = None
    try:
        campaign = Campaign(peers, options.seed, kinds)
        if options.self_test:
            peers[1].client.must("LSET", "list:0", LEAST_ITEMS // 2, "altered")
            campaign.compare_digests()
        while campaign.steps < options.steps:
            until = min(campaign.steps + STEPS_PER_DIGEST, options.steps)
            while campaign.steps < until:
                campaign.step()
            campaign.compare_digests()
        campaign.history.clear()
        check_figures(campaign)
    except PROBLEMS as problem:
        ended = ["the %s server has ended:\n%s" % (peer.name, peer.server.output())
                 for peer in peers if not peer.server.alive()]
        return "\n".join([*(campaign.history if campaign else ()), str(problem), *ended])
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--steps", type=int, default=3000)
    parser.add_argument("--seed", type=int, default=default_seed())
    parser.add_argument("--only", default="", help="use the kinds whose names contain this")
    parser.add_argument("--report", action="store_true", help="print the figures of each command")
    parser.add_argument("--self-test", action="store_true")
    options = parser.parse_args()
    kinds = select_names(list(KINDS), ["list" if options.self_test else options.only])
    started = time.monotonic()
    with contextlib.ExitStack() as stack:
        peers = start_peers(stack, server_under_test(options))
        problem = run(peers, options, kinds)
    if options.self_test:
        noticed = problem is not None and "step 1, DEBUG DIGEST" in problem and "differs" in problem
        print("self-test passed" if noticed else "SELF-TEST FAILED: %s" % problem)
        return 0 if noticed else 1
    for peer in peers[1:]:
        report(peer, options.report)
    print("seed %d, %.0f s: %s" % (options.seed, time.monotonic() - started,
                                   "PROBLEM\n" + problem if problem else "equal"))
    return 1 if problem else 0


if __name__ == "__main__":
    sys.exit(main())
