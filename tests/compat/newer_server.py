"""Random commands beside a valkey-server of version 9.1, whose words and rules are ours where
redis-server 7.0, with which the other suites compare, lacks them or has others.

Its path is --reference, $HOLDFAST_VALKEY_SERVER, or where tools/dev/install-references puts it.
Without one, a suite reports the comparison as skipped and exits with 77.
"""

import random

from command_grammar import Vocabulary
from harness.cases import option
from harness.references import skip_valkey, valkey_server
from harness.server_process import ServerProcess, memory_only

SECTION = 400
# The policy is Redis's default, and not ours.
SUBJECT_FLAGS = ["--enable-debug-command", "yes", "--maxmemory-policy", "noeviction"]
SECTION_OPTIONS = [
    option("--commands", type=int, default=40000),
    option("--spill-percent", type=int, default=2, metavar="N",
           help="before N percent of the commands every key moves to the cold tier"),
    option("--section", type=int, default=None, help="run only this section"),
]
OPTIONS = [
    option("--reference", default=valkey_server(),
           help="the valkey-server to compare with, 9.1 or later"),
    *SECTION_OPTIONS,
]


class Servers:
    def __init__(self, reference, subject, protocol):
        self.clients = [server.connect(protocol) for server in (reference, subject)]

    def both(self, *args):
        return [client.raw_command(*args) for client in self.clients]


def run_section(servers, arguments, section, draw, same):
    """None, or the commands up to the first whose replies differ, and these."""
    v = Vocabulary(random.Random("%d/%d" % (arguments.seed, section)))
    servers.both("FLUSHALL")
    sent = []
    for _ in range(SECTION):
        args = draw(v)
        sent.append(args)
        if v.chance(arguments.spill_percent / 100):
            servers.clients[1].must("DEBUG", "SPILL")
        replies = servers.both(*args)
        if not same(args, *replies):
            return sent, replies
    return None


def compare(arguments, draw, same, checks=()):
    """Sections of commands that `draw` makes of a Vocabulary; then `checks`, which take the Servers
    and say what differs. Returns a list of problems."""
    if not arguments.reference:
        skip_valkey()
        return []
    path = arguments.server
    failures = []
    with ServerProcess(arguments.reference, memory_only(None)) as reference, \
            ServerProcess(path, memory_only(path, SUBJECT_FLAGS)) as subject:
        sections = range(max(1, arguments.commands // SECTION))
        if arguments.section is not None:
            sections = [arguments.section]
        for section in sections:
            found = run_section(Servers(reference, subject, 2 + section % 2), arguments, section,
                                draw, same)
            if found is None:
                continue
            failures.append("section %d: the reference has %r, and the subject %r"
                            % (section, *found[1]))
            print("MISMATCH (--seed %d --section %d)" % (arguments.seed, section))
            for args in found[0][-12:]:
                print("    %s" % b" ".join(repr(arg).encode()[1:] for arg in args).decode())
            print("  reference %r\n  subject   %r" % tuple(found[1]), flush=True)
            if len(failures) == 10:
                break
        for check in checks:
            differs = check(Servers(reference, subject, 2))
            if differs:
                failures.append(differs)
                print("MISMATCH: %s" % differs)
                break
    print("%d sections of %d commands, seed %d: %d mismatches"
          % (len(sections), SECTION, arguments.seed, len(failures)))
    return failures
