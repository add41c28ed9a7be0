#!/usr/bin/env python3
"""Shows that the checks of the swarm test can fail.

Each case plants one fault in a healthy server, behind the model's back, and expects the finding.
"""

import argparse
import glob
import itertools
import os
import pathlib
import random
import signal
import sys
import types

from endurance import ledger, trend
from harness import skips
from harness.cases import cases_in, run_suite
from harness.checks import Failed, expect
from harness.server_process import aof_check, built
from swarm import (command_walk, commands, directory, embedding, faults, full_disk, invariants,
                   losses, repairs, service, sharing)
from swarm.configuration import FIXED, MB, Configuration
from swarm.connections import Connection, Lane, complete, exchange
from swarm.contents import check_contents, settle
from swarm.datatypes import TYPES, Target
from swarm.durability import Durability
from swarm.finding import Finding
from swarm.framing import Single
from swarm.members import Members
from swarm.model import DROPS_ALL, DROPS_EXPIRING, NEVER, Model
from swarm.population import Shape
from swarm.server import Server
from textures import MARKER, pool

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

    def as_life(self):
        """The parts of a Life that the checks after an incident use."""
        return types.SimpleNamespace(
            server=self.server, model=self.model, ask=self.server.ask, note=lambda _: None,
            durability=Durability(self.model, False), folder=self.server.process.folder,
            backup_path="/no/such/folder", disks=[types.SimpleNamespace(describe=str)])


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
                        ("ZPOPMIN", "zset:0"), ("XTRIM", "stream:0", "MAXLEN", 4),
                        ("JSON.DEL", "json:0", "$.k1"), ("BF.ADD", "bloom:0", 20)):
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
    checkpoint = max(glob.glob(os.path.join(folder, "appendonlydir", "*.checkpoint")),
                     key=lambda path: int(path.split(".")[-2]))
    with open(os.path.join(checkpoint, "DICTIONARIES-2"), "ab") as file:
        file.write(MARKER)
    expect_finding("dictionary", lambda: invariants.check_no_marker(folder))


def case_file_that_others_can_read(fixture):
    folder = os.path.join(fixture.server.process.folder, "appendonlydir")
    invariants.check_files_are_private(folder)
    os.chmod(os.path.join(folder, "appendonly.aof.manifest"), 0o644)
    expect_finding("private", lambda: invariants.check_files_are_private(folder))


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


def case_resident_size(fixture):
    server = fixture.server
    server.configuration["maxmemory"] = 8 * MB
    invariants.check_peak_resident_size(server)
    invariants.check_resident_size(server)
    if not invariants.formula_applies(server):
        expect("only another allocator is exempt", server.info("memory")["mem_allocator"] == "libc")
        return
    server.must("EVAL", "for i = 1, 80 do redis.call('SET', i, string.rep('x', 2^20)) end", 0)
    server.bound_s = 0.1
    expect_finding("resident", lambda: invariants.check_resident_size(server))
    server.must("FLUSHALL")
    expect_finding("resident", lambda: invariants.check_peak_resident_size(server))


def case_no_way_out(fixture):
    """The store goes on refusing writes, deletions, snapshots or backups."""
    server, life = fixture.server, fixture.as_life()
    service.require_writes(life, "disk")
    service.require_snapshot(life, "disk")
    full_disk.delete(life, [(b"DEL", b"any")])

    def expect_refusal(code, check):
        life.server = types.SimpleNamespace(bound_s=0.02, has_tier=True)
        expect("the finding has the error " + code, code in expect_finding("disk", check))
    expect_refusal("ERR", lambda: service.require_backup(life, "disk"))
    server.must("CONFIG", "SET", "min-replicas-to-write", 1)
    expect_refusal("NOREPLICAS", lambda: service.require_writes(life, "disk"))
    expect_refusal("NOREPLICAS", lambda: full_disk.delete(life, [(b"DEL", b"any")]))
    server.must("ACL", "SETUSER", "default", "-save")
    expect_refusal("NOPERM", lambda: service.require_snapshot(life, "disk"))


def case_loss_that_is_not_listed(fixture):
    """A listed key may be absent, but it may not be partial or older."""
    server, listing = fixture.server, losses.Listing()

    def accept():
        return losses.accept_losses(server, fixture.model.copy(), listing)
    old = server.must("GET", "string:0")
    fixture.send(commands.set_string(fixture.string))
    server.must("DEL", "string:0")
    listing.keys |= {(1, b"string:0"), (0, b"list:0")}
    listing.ranges += [(1, 0, 16383), (0, 0, 0)]
    expect_finding("contents", accept)
    expect_finding("damage", lambda: losses.check_listed([fixture.string.key], listing))
    listing.ranges.append((0, 1, 16383))
    expect("a key in a range may be lost", accept() == ({fixture.string.key}, set()))
    server.must("SET", "string:0", old)
    expect_finding("contents", accept)
    server.must("DEL", "string:0")
    server.must("RPOP", "list:0")
    expect_finding("contents", accept)


def case_deleted_key_returns_after_damage(fixture):
    fixture.send(commands.delete(fixture.string.key))
    fixture.server.must("SET", "string:0", "old")
    expect_finding("contents", lambda: losses.survey(fixture.server, fixture.model))


def case_damage_that_is_not_local(fixture):
    """A large value in a damaged table answers the error, and too many of them are a finding."""
    server, model = fixture.server, fixture.model
    for number in range(100):
        value = pool("random")[number * 10_000:][:10_000]
        server.must("SET", "string:large:%d" % number, value)
        model.store((0, b"string:large:%d" % number), ((value, NEVER),))
    server.must("SAVE")
    server.must("DEBUG", "SPILL")
    server.stop()
    sizes = faults.files_in(os.path.join(server.process.folder, "appendonlydir"))
    table = max(filter(lambda path: faults.kind_of(path) == faults.TABLE, sizes), key=sizes.get)
    faults.spoil(table, "a flipped bit", 0.5)
    expect_finding("damage", lambda: directory.check_sound(server, server.process.folder))
    server.start()
    unreadable, _ = repairs.find_damaged_keys(server, model)
    expect("the flipped bit has cost a key", unreadable)
    expect_finding("damage", lambda: losses.check_few(model, model.states))
    life = fixture.as_life()
    life.ask = lambda _: [b"OK"]  # A backup succeeds, and DAMAGE DISCARD does nothing.
    expect_finding("damage", lambda: repairs.check_partial_backups(life, unreadable, ""))
    expect_finding("damage", lambda: repairs.give_up(life, random.Random(1), set()))


def case_cut_of_the_log(fixture):
    """The cut must not go back before the fault, and all keys must be of the time of the cut."""
    server, history = fixture.server, losses.History(fixture.model)
    values, marks = [], []
    for _ in range(3):
        history.begin_period(server)
        marks.append(server.must("GET", losses.MARK))
        fixture.send(commands.set_string(fixture.string))
        values.append(server.must("GET", "string:0"))
    history.stop()
    log = (b"." * 1000).join(marks)
    fault = faults.Fault("log.aof", faults.LOG, "a flipped bit", 1500, log)
    server.must("SET", losses.MARK, marks[0])
    expect_finding("damage", lambda: history.after_cut(server, fault))
    server.must("SET", losses.MARK, marks[1])
    expect_finding("contents", lambda: check_contents(server, history.after_cut(server, fault)))
    server.must("SET", "string:0", values[1])
    check_contents(server, history.after_cut(server, fault))


def case_command_that_loads_a_whole_collection(fixture):
    text = expect_finding("whole", lambda: command_walk.check_commands(
        fixture.server, "alone", [("list", "DUMP K")]))
    expect("the finding names the command", "DUMP K on a cold list" in text)


def case_endurance_ledger(fixture):
    server = fixture.server
    server.must("FLUSHALL")
    book, names = ledger.Ledger(server.ask), [ledger.name_of(number, 50) for number in range(3)]
    writes = [(b"SET", names[0], ledger.value_of(names[0])),
              *((b"RPUSH", ledger.QUEUE, ledger.value_of(name)) for name in names[1:])]

    def notices():
        try:
            book.verify()
        except Failed:
            return True
        return not book.count_matches()
    for fault in (("DEL", names[0]), ("APPEND", names[0], "x"), ("RPOP", ledger.QUEUE),
                  ("LSET", ledger.QUEUE, 0, "x"), ("SET", "deleted", 1)):
        server.ask([(b"FLUSHALL",), *writes])
        book.jobs.clear()
        book.resolve(writes)
        expect("the ledger agrees at first", len(book.jobs) == 2 and not notices())
        server.must(*fault)
        expect("the ledger notices " + fault[0], notices())


def case_endurance_trend(_):
    for growing in (None, *range(3)):
        samples = [trend.Sample(*(50 + cycle % 3 + 4 * cycle * (figure == growing)
                                  for figure in range(3))) for cycle in range(12)]
        expect("only the figure that grows is reported",
               [flat for _, flat in trend.judge(samples, 6, 100)]
               == [figure != growing for figure in range(3)])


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


def case_successor_that_forgets(fixture):
    """A takeover passes the check, unless a setting or a user's rule is changed in the file."""
    old, process = fixture.server, fixture.server.process
    if not (library := sharing.library_beside(old.options.server)):
        return expect("only a sanitizer build, which has another allocator, lacks libholdfast.so",
                      old.info("memory")["mem_allocator"] == "libc")
    old.must("SAVE")
    old.stop()
    old.options.python = sharing.python_command(library)
    owner, *successors = hosts = [sharing.SharedHost(
        old.options, process.folder, process.log_path, old.configuration) for _ in range(3)]
    rng = random.Random(1)
    try:
        owner.start()
        takeover = sharing.Takeover(owner, successors[0], rng)
        owner.stop()
        takeover.check()
        check_contents(successors[0], fixture.model)
        takeover = sharing.Takeover(*successors, rng)
        saved = pathlib.Path(process.folder, "holdfast.shared", "settings")
        saved.write_bytes(saved.read_bytes().replace(b"allkeys-lru", b"allkeys-lfu")
                          .replace(b"+set", b"+del"))
        successors[0].crash()
        text = expect_finding("takeover", takeover.check)
        expect("the finding names both losses", "maxmemory-policy" in text and "the users" in text)
    finally:
        for host in reversed(hosts):
            host.kill()
    return None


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
    settings = argparse.Namespace(server=options.server, time_factor=3, memory_factor=1,
                                  aof_check=aof_check(), released=False)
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
