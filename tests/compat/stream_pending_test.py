#!/usr/bin/env python3
"""Commands on one consumer's pending entries read few pages, however many its group has.

Every page is moved to the cold tier before each command. No command may cause a fault, which is a
read of a page that its plan did not ask for.
"""

import sys

from harness.cases import cases_in, run_suite
from harness.checks import expect
from harness.server_process import ServerProcess

FLAGS = ["--enable-debug-command", "yes", "--save", ""]
BACKLOG = 20000  # The group's list of these pending entries has over 400 pages.
OWN = [b"7-1", b"10000-1", b"%d-1" % BACKLOG]
# A command follows up to a dozen paths from the root, each with two or three pieces.
MOST_PIECES = 40
FILL = "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i .. '-1', 'f', 'v') end"


def counters(client):
    info = client.info("tiering")
    return [int(info["cold_pages_read"]), int(info["cold_page_faults"])]


def cold(client, command, *more):
    """Runs the command on a cold stream, checks what it has read, and returns its reply."""
    client.must("DEBUG", "SPILL")
    before, _ = counters(client)
    reply = client.must(*command.split(), *more)
    after, faults = counters(client)
    expect("%s reads 1 to %d pieces, not %d" % (command, MOST_PIECES, after - before),
           0 < after - before <= MOST_PIECES)
    expect("%s causes no fault" % command, faults == 0)
    return reply


def ids(entries):
    return [entry[0] for entry in entries]


def fields(reply):
    return dict(zip(reply[::2], reply[1::2]))


def check_reads(client):
    expect("XPENDING lists the consumer's entries",
           ids(cold(client, "XPENDING s g - + 10 live")) == OWN)
    expect("XPENDING keeps to its range",
           ids(cold(client, "XPENDING s g 8 15000 10 live")) == OWN[1:2])
    expect("XREADGROUP returns the history",
           ids(cold(client, "XREADGROUP GROUP g live STREAMS s 0")[0][1]) == OWN)
    group = fields(fields(cold(client, "XINFO STREAM s FULL COUNT 3"))[b"groups"][0])
    listed = {each[b"name"]: ids(each[b"pending"]) for each in map(fields, group[b"consumers"])}
    expect("XINFO lists the first entries of each consumer",
           listed == {b"dead": [b"1-1", b"2-1", b"3-1"], b"live": OWN})


def case_beside_a_large_backlog(client):
    check_reads(client)
    expect("XACK finds the entry", cold(client, "XACK s g", OWN[0]) == 1)
    expect("DELCONSUMER counts the rest", cold(client, "XGROUP DELCONSUMER s g live") == 2)
    expect("the backlog stays", client.must("XPENDING", "s", "g")[0] == BACKLOG - len(OWN))


def case_after_restore(client):
    client.must("RESTORE", "s", 0, client.must("DUMP", "s"), "REPLACE")
    check_reads(client)


def run(case, options, folder):
    with ServerProcess(options.server, FLAGS, folder) as server:
        client = server.connect()
        client.must("EVAL", FILL, 1, "s", BACKLOG)
        client.must("XGROUP", "CREATE", "s", "g", 0)
        client.must("XREADGROUP", "GROUP", "g", "dead", "STREAMS", "s", ">")
        cold(client, "XCLAIM s g live 0", *OWN)
        case(client)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run))
