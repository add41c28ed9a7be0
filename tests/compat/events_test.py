#!/usr/bin/env python3
"""Keyspace events of random commands, as redis-server and the server under test tell them.

    python3 tests/compat/events_test.py [--commands N] [--seed N] [--spill-percent N]

Both have notify-keyspace-events KEAmn, and a client that hears all. After each command, or
transaction, what was heard must be the same, in the same order. Streams and hashes whose fields
expire are compared with Valkey 9.1 (see newer_server.py); without it, that part is skipped.

This command runs a longer campaign:

  events_test.py --commands 300000
"""

import os
import random
import sys

import family_grammars
import newer_server
from command_grammar import GENERIC, STRING, Vocabulary, mutate, sets_past_time, without_near_expiry
from families.hash import has_options_after_fields, lacks_fields_keyword
from harness import references
from harness.cases import option, run_campaign
from harness.resp import Client, encode, parse
from harness.server_process import (PROMPT_TIMEOUTS, REDIS_SERVER, ServerProcess, is_redis,
                                    memory_only)
from server_grammar import unsafe

FLAGS = ["--notify-keyspace-events", "KEAmn", "--enable-debug-command", "yes",
         "--maxmemory-policy", "noeviction", *PROMPT_TIMEOUTS]
MARK = b"__keyevent@mark"
# SORT in Redis takes an overflow that an earlier command met for one of its own (errno). This one,
# which changes nothing, makes it forget.
FORGET_OVERFLOW = [b"INCRBYFLOAT", b"nokey", b"text"]
SECTION = 400
STREAM = family_grammars.FAMILIES["stream"]
OLDER = {**STRING, **GENERIC, **{name: drawn for family in family_grammars.FAMILIES.values()
                                 for name, drawn in family.items() if family is not STREAM}}
STREAM_NAMES = {name.encode() for name in STREAM}
# Consumers that a command creates are told of since Redis 7.2.
NEWER = {**family_grammars.FAMILIES["hash"], **STREAM, **family_grammars.NEWER}


class Side:
    """A server, who sends it commands, and who hears its events."""

    def __init__(self, server):
        self.sender = Client(server.port)
        self.listener = Client(server.port)
        self.listener.raw_command("PSUBSCRIBE", "__key*")
        self.unanswered = 0

    def close(self):
        self.sender.close()
        self.listener.close()

    def send(self, commands):
        """Sends the commands, and then a message that marks the end of their events."""
        sent = []
        for args in commands:
            forget = [FORGET_OVERFLOW] if args[0].upper().startswith(b"SORT") else []
            sent += forget + [args]
        sent.append([b"PUBLISH", MARK, b""])
        self.sender.send(b"".join(encode(*args) for args in sent))
        self.unanswered = len(sent)

    def events(self):
        """The events of the commands that were sent last, as (channel, payload) pairs."""
        for _ in range(self.unanswered):
            self.sender.read_reply()
        heard = []
        while True:
            _, _, channel, payload = parse(self.listener.read_reply())
            if channel == MARK:
                return heard
            heard.append((channel, payload))


def draw(v, table):
    name = v.rng.choices(list(table), [weight for weight, _ in table.values()])[0]
    args = [name.encode()] + table[name][1](v)
    # Where an option stands for the key, Valkey looks the key up, or names another one.
    mutable = name not in ("HGETEX", "HSETEX")
    return without_near_expiry(mutate(v, args) if mutable and v.chance(0.04) else args)


def unlike_valkey(args):
    """Invalid cursors follow redis-server 7.0, and a missing keyword FIELDS is always an error."""
    if lacks_fields_keyword(args) or has_options_after_fields(args):
        return True
    return args[0].upper() == b"HSCAN" and not (len(args) > 2 and args[2].isdigit())


def step(v, table):
    """One command, or a transaction."""
    commands = []
    while len(commands) < (v.rng.randint(1, 5) if v.chance(0.1) else 1):
        args = draw(v, table)
        if unsafe(args) or sets_past_time(args) or (table is NEWER and unlike_valkey(args)):
            continue
        commands.append(args)
    return [[b"MULTI"]] + commands + [[b"EXEC"]] if len(commands) > 1 else commands


def without(word, *heard):
    return ([event for event in events if word not in b"".join(event)] for events in heard)


def same(commands, one, other):
    """SORT looks at the elements of a set in an order that is nobody's business, and Redis looks
    for a stream once or several times. Whether a time to live is greater than that of a moment ago
    is up to the clock. Of keys that SORT names in a transaction ours tells no misses on disk."""
    names = [args[0].upper() for args in commands]
    sorts = any(name.startswith(b"SORT") for name in names)
    if sorts or any(name in STREAM_NAMES for name in names):
        one, other = without(b"keymiss", one, other)
    if any(arg.upper() in (b"GT", b"LT") for args in commands for arg in args[1:]):
        one, other = without(b"expire", one, other)
    return sorted(one) == sorted(other) if sorts else one == other


def show(events):
    return ", ".join("%s %s" % (channel.decode("latin-1"), payload[:40].decode("latin-1"))
                     for channel, payload in events) or "nothing"


def events_of(sides, commands):
    """Both servers get the commands before either is read, which saves most of the waiting."""
    for side in sides:
        side.send(commands)
    return [side.events() for side in sides]


def run_section(sides, v, table, spill_percent):
    """None, or the commands up to the first of which others are heard, and what was."""
    events_of(sides, [[b"FLUSHALL"]])
    sent = []
    for _ in range(SECTION):
        commands = step(v, table)
        sent.append(commands)
        if v.chance(spill_percent / 100):
            sides[1].sender.raw_command("DEBUG", "SPILL")
        heard = events_of(sides, commands)
        if not same(commands, *heard):
            return sent, heard
    return None


def compare(reference_path, subject_path, table, arguments):
    failures = []
    subject_flags = [] if is_redis(subject_path) else ["--set-max-listpack-entries", "0"]
    with ServerProcess(reference_path, memory_only(None, FLAGS)) as reference, \
            ServerProcess(subject_path,
                          memory_only(subject_path, FLAGS + subject_flags)) as subject:
        sections = range(max(1, arguments.commands // SECTION))
        if arguments.section is not None:
            sections = [arguments.section]
        for section in sections:
            sides = [Side(server) for server in (reference, subject)]
            v = Vocabulary(random.Random("%d/%d" % (arguments.seed, section)))
            found = run_section(sides, v, table, arguments.spill_percent)
            for side in sides:
                side.close()
            if found is None:
                continue
            failures.append("section %d: the reference has %s, and the subject %s"
                            % (section, *map(show, found[1])))
            print("MISMATCH (--seed %d --section %d)" % (arguments.seed, section))
            for commands in found[0][-8:]:
                print("    %s" % "; ".join(" ".join(repr(arg)[1:60] for arg in args)
                                           for args in commands))
            print("  reference %s\n  subject   %s" % tuple(map(show, found[1])), flush=True)
            if len(failures) == arguments.max_failures:
                break
    print("%d sections of %d commands beside %s, seed %d: %d mismatches"
          % (len(sections), SECTION, os.path.basename(reference_path), arguments.seed,
             len(failures)))
    return failures


OPTIONS = [
    option("--reference", default=references.valkey_server(),
           help="a valkey-server, 9.1 or later, for streams and fields that expire"),
    option("--max-failures", type=int, default=10),
    *newer_server.SECTION_OPTIONS,
]


def run(options):
    failures = compare(REDIS_SERVER, options.server, OLDER, options)
    if options.reference:
        failures += compare(options.reference, options.server, NEWER, options)
    else:
        references.skip_valkey()
    return failures


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run, options=OPTIONS, seed=True))
