#!/usr/bin/env python3
"""Shows that the checks of the swarm test can fail.

Each case plants one fault in a healthy server, behind the model's back, and expects the finding.
"""

import argparse
import glob
import itertools
import os
import random
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "compat"))

import skips  # noqa: E402
from cases import Failed, cases_in, expect, run_suite  # noqa: E402
from server_process import built  # noqa: E402
from swarm import commands, embedding, invariants  # noqa: E402
from swarm.configuration import FIXED, MB, Configuration  # noqa: E402
from swarm.connections import Connection, Lane, complete, exchange  # noqa: E402
from swarm.contents import check_contents, settle  # noqa: E402
from swarm.datatypes import TYPES, Target  # noqa: E402
from swarm.durability import Durability  # noqa: E402
from swarm.finding import Finding  # noqa: E402
from swarm.framing import Single  # noqa: E402
from swarm.members import Members  # noqa: E402
from swarm.model import DROPS_ALL, DROPS_EXPIRING, Model  # noqa: E402
from swarm.population import Shape  # noqa: E402
from swarm.server import Server  # noqa: E402
from textures import MARKER  # noqa: E402

PLAIN = {**FIXED, "eviction-action": "spill", "appendonly": "no", "save": "", "maxmemory": 0,
         "maxmemory-policy": "allkeys-lru", "max-disk": 0}


class Fixture:
    """A server and a model that agree on one key of each type."""

    def __init__(self, options, folder):
        self.server = Server(options, folder, os.path.join(folder, "server.log"),
                             Configuration(PLAIN))
        self.model = Model()
        rng, counter = random.Random(1), iter(range(1, 1000))
        self.targets = {kind: Target(rng, counter, Shape(kind, 0, 5, 10), 0) for kind in TYPES}
        self.string = self.targets["string"]

    def start(self):
        self.server.start()
        for target in self.targets.values():
            self.send(*target.type.fill(target))
        self.compare()

    def send(self, *operations):
        lane = Lane(self.server, [Single(operation) for operation in operations])
        try:
            exchange([lane], self.server.bound_s)
        finally:
            lane.close()
        settle([lane], self.model, ())

    def compare(self):
        check_contents(self.server, self.model)

    def restart(self, model):
        self.server.crash()
        self.server.start()
        self.model = model


def expect_finding(kind, check):
    """Returns the text of the finding."""
    try:
        check()
    except Finding as finding:
        expect("a finding of the kind %s, not: %s" % (kind, finding), finding.kind == kind)
        return str(finding)
    raise Failed("the planted fault was not noticed")


def case_lost_key(fixture):
    fixture.server.must("DEL", "string:0")
    expect_finding("contents", fixture.compare)
    fixture.model.drops = DROPS_EXPIRING  # This key does not expire.
    expect_finding("contents", fixture.compare)
    fixture.model.drops = DROPS_ALL
    fixture.compare()


def case_lost_item(fixture):
    fixture.model.drops = DROPS_ALL  # A key may be dropped, but not a part of it.
    for name, *rest in (("HDEL", "hash:0", 1), ("RPOP", "list:0"), ("SPOP", "set:0"),
                        ("ZPOPMIN", "zset:0"), ("XTRIM", "stream:0", "MAXLEN", 4)):
        fixture.server.must(name, *rest)
        expect_finding("contents", fixture.compare)
        fixture.server.must("DEL", rest[0])
        fixture.compare()


def case_stale_value(fixture):
    fixture.model.drops = DROPS_ALL
    old = fixture.server.must("GET", "string:0")
    fixture.send(commands.set_string(fixture.string))
    fixture.server.must("SET", "string:0", old)
    expect_finding("contents", fixture.compare)


def case_user_data_in_a_dictionary(fixture):
    folder = fixture.server.process.folder
    invariants.check_dictionaries_retire(fixture.server, folder)
    checkpoint, = glob.glob(os.path.join(folder, "appendonlydir", "*.checkpoint"))
    with open(os.path.join(checkpoint, "DICTIONARIES-2"), "ab") as file:
        file.write(MARKER)
    expect_finding("dictionary", lambda: invariants.check_no_marker(folder))


def case_members_out_of_order(fixture):
    zset = TYPES["zset"]
    expect("the order counts", zset.decode([b"a", b"1", b"b", b"1"])
           != zset.decode([b"b", b"1", b"a", b"1"]))


def case_deleted_key_returns(fixture):
    fixture.send(commands.delete(fixture.string.key))
    fixture.server.must("SET", "string:0", "old")
    expect_finding("contents", fixture.compare)


def case_lost_expiry(fixture):
    fixture.send(commands.pexpireat(fixture.string))
    fixture.server.must("PERSIST", "string:0")
    expect_finding("contents", fixture.compare)


def case_unanswered_write(fixture):
    """It may be there or not, but once it was read it must stay."""
    old = fixture.server.must("GET", "string:0")
    write = commands.set_string(fixture.string)
    fixture.model.attempt(write)
    fixture.server.must(*write.args)
    fixture.compare()
    fixture.server.must("SET", "string:0", old)
    expect_finding("contents", fixture.compare)


def case_write_lost_in_a_kill(fixture):
    """This server has no log, so a model that believes in one must notice the loss."""
    with_log, without_log = Durability(fixture.model, True), Durability(fixture.model, False)
    fixture.server.must("SAVE")
    fixture.send(commands.set_string(fixture.string))
    fixture.restart(with_log.on_disk())
    expect_finding("contents", fixture.compare)
    fixture.model = without_log.on_disk()
    fixture.compare()


def case_older_snapshot(fixture):
    durability = Durability(fixture.model, False)
    fixture.server.must("SAVE")
    fixture.send(commands.set_string(fixture.string))
    durability.complete_snapshot(durability.begin_snapshot())  # The server does not make this one.
    fixture.restart(durability.on_disk())
    expect_finding("contents", fixture.compare)


def case_refusal_without_a_limit(fixture):
    fixture.server.must("CONFIG", "SET", "maxmemory", 1)
    expect_finding("reply", lambda: fixture.send(commands.set_string(fixture.string)))


def case_memory_overrun(fixture):
    server = fixture.server
    ceiling = invariants.MemoryCeiling(8 * MB, 0, 0, server.options)
    ceiling.check(server.info("memory"))
    server.must("SETRANGE", "large", 16 * MB, "x")
    expect_finding("memory", lambda: ceiling.check(server.info("memory")))
    server.configuration["maxmemory"], server.bound_s = 8 * MB, 0.1
    expect_finding("memory-stays", lambda: invariants.check_memory_returns(server, 0))


def case_hang(fixture):
    fixture.server.must("CLIENT", "PAUSE", 60_000, "WRITE")
    fixture.server.bound_s = 0.1
    expect_finding("hang", lambda: fixture.send(commands.set_string(fixture.string)))


def case_crash(fixture):
    os.kill(fixture.server.process.pid, signal.SIGTERM)
    fixture.server.exit_status(wait_s=60)
    expect_finding("crash", fixture.server.crash)


def case_embedded_routes(fixture):
    """Each relay uses an embedded session, and a wrong reply on it is noticed and attributed."""
    old, process = fixture.server, fixture.server.process
    old.must("SAVE")
    old.stop()
    old.options.host = built("tests", "swarm_host")
    expect("swarm_host is built", old.options.host)
    host = fixture.server = embedding.Host(None, old.options, process.folder, process.log_path,
                                           old.configuration)
    host.start()
    for route in (embedding.TCP, *embedding.RELAYS):
        host.routes = itertools.repeat(route)
        fixture.compare()
        connection = Connection(host)
        connection.send([(b"CLIENT", b"INFO")])
        has_address = b" addr=127.0.0.1:" in complete(connection, host.bound_s)
        connection.close()
        expect("only TCP clients have an address", has_address == (route == embedding.TCP))
        host.must("APPEND", "string:0", "x")
        expect("the finding names " + route, route in expect_finding("contents", fixture.compare))
        fixture.model.drops = DROPS_ALL
        host.must("DEL", "string:0")
        fixture.compare()
        fixture.send(commands.set_string(fixture.string))
    host.stop()


def case_nodes_that_differ(fixture):
    """Each node leads a cluster of its own here, so equally long logs can hold different data."""
    members = Members(fixture.server.options, os.path.join(fixture.server.process.folder, "nodes"),
                      Configuration(PLAIN))
    keys = [(0, b"same"), (0, b"other")]
    try:
        if "libraft" in members.all[0].process.tool("init", check=False).stdout:
            return skips.skip("cluster", "this server cannot run a cluster")
        for member in members.all[1:]:
            member.process.tool("init")
        for member in members:
            members.cluster.nodes.append(member.process.start())
            member.process.retry("MSET", "same", 1, "other", 1)
        members.compare_digests(keys)
        for member in members:
            member.process.must("SET", "other", int(member is members.all[0]))
        text = expect_finding("digest", lambda: members.compare_digests(keys))
        expect("only the key that differs is named", "other" in text and "same" not in text)
    finally:
        members.close()
    return None


def run_case(case, options, folder):
    settings = argparse.Namespace(server=options.server, time_factor=3, memory_factor=1)
    fixture = Fixture(settings, folder)
    try:
        fixture.start()
        case(fixture)
    except Finding as finding:
        raise Failed("an unexpected finding: %s" % finding) from finding
    finally:
        fixture.server.kill()


def main():
    return run_suite(__doc__, cases_in(globals()), run_case)


if __name__ == "__main__":
    sys.exit(main())
