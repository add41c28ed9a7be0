#!/usr/bin/env python3
"""Random JSON and BF commands give the replies and events of Redis 8.8 with its modules.

No package has those modules. Without --modules, the test therefore runs fixed commands, and
compares the replies with recorded digests. json_bloom/recorded_replies.txt names their source.

The commands run in RESP2 and RESP3. They use only paths that Redis accepts, and ask for no size in
bytes. Where Redis answers in a random order, as JSON.GET does for several paths, the members are
sorted first. A RESP3 double with many digits is compared by its value. About 1% of the commands are
left out, because they meet a fault of Redis that json_bloom/reference.py lists.

  json_bloom_test.py                                           the recorded sections
  json_bloom_test.py --modules FOLDER --commands 200000        new commands beside a running Redis
  json_bloom_test.py --modules FOLDER --commands 200000 --cold every command finds all pages evicted
  json_bloom_test.py --modules FOLDER --record                 after a change of the grammar
"""

import collections
import sys

from harness.cases import option, run_campaign
from harness.references import MODULES, redis_with_modules
from harness.replication import info
from harness.server_process import ServerProcess, memory_only, server_under_test
from json_bloom import recording
from json_bloom.grammar import SECTION_COMMANDS, draw_section
from json_bloom.reference import expected_replies, run_section

EVENTS = [b"(the events of the section)"]  # This stands for the command of the last reply.
COLD_RECORDED_SECTIONS = (2, 4, 7)  # These have filters, large documents and small ones.
MOST_SHRINKING_RUNS = 60


def start_subject(binary):
    return ServerProcess(binary, memory_only(binary, ["--enable-debug-command", "yes"]))


def run_on_subject(subject, section, left_out, cold):
    def send(client, command):
        if cold:
            client.must("DEBUG", "SPILL")
        return client.raw_command(*command)
    return run_section(subject, section, send, left_out)


def show(command):
    return " ".join("%.300s" % repr(word)[1:] for word in command)


class Comparison:
    """Compares Holdfast with a running Redis."""

    def __init__(self, redis, subject, cold):
        self.redis, self.subject, self.cold = redis, subject, cold
        self.counts = collections.Counter()

    def first_difference(self, section):
        """None, or the place of the first different reply, and that reply from both servers."""
        expected = expected_replies(self.redis, section)
        left_out = {place for place, reply in enumerate(expected) if reply is None}
        found = run_on_subject(self.subject, section, left_out, self.cold)
        self.counts.update("left out" if not reply else "errors" if reply[:1] == b"-" else "others"
                           for reply in expected[:-1])
        return next(((place, *replies) for place, replies in enumerate(zip(expected, found))
                     if replies[0] != replies[1]), None)

    def shrink(self, section, difference):
        """Removes commands as long as the last one still gets different replies."""
        tail = section.commands[difference[0]:difference[0] + 1]
        head, runs = section.commands[:difference[0]], 0
        size = len(head)
        while size and runs < MOST_SHRINKING_RUNS:
            size, start = size // 2 if size < 4 else size // 3, 0
            while size and start < len(head) and runs < MOST_SHRINKING_RUNS:
                shorter = head[:start] + head[start + size:]
                again = self.first_difference(section._replace(commands=shorter + tail))
                runs += 1
                if again and again[0] == len(shorter):
                    head, difference = shorter, again
                else:
                    start += size
        return head + (tail or [EVENTS]), difference

    def describe(self, section, difference):
        commands, (_, theirs, ours) = self.shrink(section, difference)
        same = next((at for at, pair in enumerate(zip(theirs, ours)) if pair[0] != pair[1]), 0)
        # The lengths of two strings often differ before their contents do.
        if theirs[:1] == ours[:1] == b"$":
            bodies = (reply.partition(b"\n")[2] for reply in (theirs, ours))
            same = next((at for at, pair in enumerate(zip(*bodies)) if pair[0] != pair[1]), 0)
        start = max(0, same - 80)
        return "%s, RESP%d:\n    %s\n  from byte %d on:\n    Redis    %r\n    Holdfast %r" % (
            section.name, section.protocol, "\n    ".join(map(show, commands[-8:])), start,
            theirs[start:start + 240], ours[start:start + 240])


def check_cold_reads(subject, sections):
    tiering = info(subject, "tiering")
    reads = int(tiering["cold_reads"])
    print("%d cold reads, %s pieces and %s page faults"
          % (reads, tiering["cold_pages_read"], tiering["cold_page_faults"]))
    return [] if reads > sections * SECTION_COMMANDS // 4 else ["few commands met a cold key"]


def compare_with_redis(options):
    numbers = options.section or range(max(1, options.commands // SECTION_COMMANDS))
    problems = []
    with redis_with_modules(options.modules) as redis, start_subject(options.server) as subject:
        comparison = Comparison(redis, subject, options.cold)
        for number in numbers:
            section = draw_section(options.seed, number)
            if difference := comparison.first_difference(section):
                problems.append(comparison.describe(section, difference))
            if len(problems) == options.most_problems:
                break
        if not problems:
            print("beside a running Redis, %(errors)d errors and %(others)d other replies are "
                  "equal, and %(left out)d commands were left out" % comparison.counts)
        return problems or (check_cold_reads(subject, len(numbers)) if options.cold else [])


def compare_with_record(subject, number, record, cold):
    """Returns a list with the first difference of a section."""
    section = draw_section(recording.SEED, number)
    left_out = {place for place, mark in enumerate(record.marks) if mark == recording.LEFT_OUT}
    replies = run_on_subject(subject, section, left_out, cold)
    found = recording.Record.of(section.commands, replies)
    if found.commands != record.commands:
        return ["the commands of %s have changed, so run --record again" % section.name]
    if found == record:
        return []
    differing = ["%s gets %.300r" % (show(command), reply) for command, reply, ours, theirs
                 in zip([*section.commands, EVENTS], replies, found.marks, record.marks)
                 if ours != theirs]
    return ["%s, unlike in Redis; for details, give --modules FOLDER --seed %d --section %d%s" % (
        differing[0] if differing else "a reply differs", recording.SEED, number, " --cold" * cold)]


def compare_with_recording(options):
    records = recording.load()
    if len(records) != recording.SECTIONS:
        return ["the recording has %d sections" % len(records)]
    with start_subject(options.server) as subject:
        problems = [problem for cold, numbers in ((False, range(recording.SECTIONS)),
                                                  (True, COLD_RECORDED_SECTIONS))
                    for number in numbers
                    for problem in compare_with_record(subject, number, records[number], cold)]
        print("%d commands were compared with recorded replies; Redis itself did not run"
              % (len(records) * SECTION_COMMANDS))
        return problems + check_cold_reads(subject, len(COLD_RECORDED_SECTIONS))


def record(options):
    sections = [draw_section(recording.SEED, number) for number in range(recording.SECTIONS)]
    with redis_with_modules(options.modules) as redis:
        first, second = ([recording.Record.of(section.commands, expected_replies(redis, section))
                          for section in sections] for _ in range(2))
    if first != second:
        return ["Redis does not repeat its replies, so they were not recorded"]
    recording.save(first)
    return []


def main(options):
    if options.record:
        return record(options)
    if options.modules:
        return compare_with_redis(options)
    if options.cold or options.section or options.commands != DEFAULT_COMMANDS:
        options.usage_error("--cold, --section and --commands need --modules")
    return compare_with_recording(options)


def self_test(options):
    """Another default for new filters must be noticed."""
    with start_subject(server_under_test(options)) as subject, subject.connect() as client:
        number = COLD_RECORDED_SECTIONS[0]
        record = recording.load()[number]
        if problems := compare_with_record(subject, number, record, cold=False):
            return problems
        client.must("CONFIG", "SET", "bf-initial-size", 101)
        noticed = compare_with_record(subject, number, record, cold=False)
    return [] if noticed and "unlike in Redis" in noticed[0] else ["the change went unnoticed"]


DEFAULT_COMMANDS = 20000
OPTIONS = [
    MODULES,
    option("--commands", type=int, default=DEFAULT_COMMANDS),
    option("--section", type=int, nargs="+", metavar="N", help="run only these sections"),
    option("--cold", action="store_true", help="evict every page before every command"),
    option("--most-problems", type=int, default=10, metavar="N", help="stop after N differences"),
    option("--record", action="store_true", help="replace the recorded replies"),
]

if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, main, options=OPTIONS, seed=True, self_test=self_test))
