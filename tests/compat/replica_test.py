#!/usr/bin/env python3
"""A server that is told to be a replica, and whose primary does not answer, does as redis-server:
it tells what it is, shows its data or hides it, refuses writes, and lets no key expire by itself.

  replica_test.py [--server PATH]
  replica_test.py --self-test     redis passes; one that ignores `replicaof` does not
"""

import os
import shutil
import socket
import sys
import tempfile

from harness.cases import run_cases, run_suite
from harness.checks import PATIENCE_S, Failed, eventually, expect
from harness.resp import Client, encode
from harness.server_clock import let_run
from harness.server_process import REDIS_SERVER, ServerProcess, free_port

EVAL = b"#!lua flags=%s\nreturn redis.call('get', 'k')"
COMMANDS = [line.split() for line in (
    b"PING", b"ROLE", b"GET k", b"SET k w", b"DEL k", b"EXPIRE k 9", b"FLUSHALL", b"SWAPDB 0 1",
    b"DBSIZE", b"EXISTS k", b"TYPE k", b"KEYS *", b"PFCOUNT absent", b"PUBLISH channel message",
    b"MULTI", b"GET k", b"SET k w", b"EXEC", b"MULTI", b"GET k", b"EXEC", b"MULTI", b"ECHO x",
    b"EXEC", b"WATCH k", b"UNWATCH", b"SELECT 0", b"ECHO text", b"LASTSAVE x", b"SCRIPT EXISTS x",
    b"REPLICAOF host 65536", b"REPLICAOF NO", b"WAIT 0 0", b"COMMAND GETKEYS get k",
    b"CONFIG GET slaveof", b"CONFIG SET replicaof x", b"MEMORY USAGE k x",
    b"BLPOP k 1", b"GETEX k", b"GETDEL k", b"OBJECT ENCODING k", b"SORT k", b"SORT k STORE l")
] + [[b"EVAL", text, b"0"] for text in (
    b"return 1", b"return redis.call('get','k')", b"return redis.call('set','k','w')",
    b"return redis.pcall('del','k')['err']", b"#!lua\nreturn 1", EVAL % b"no-writes",
    EVAL % b"allow-stale", EVAL % b"no-writes,allow-stale",
    b"#!lua flags=no-writes,allow-stale\nreturn redis.call('echo', 'x')")
] + [[b"EVAL_RO", b"return redis.call('get','k')", b"0"], [b"FCALL", b"absent", b"0"],
     [b"FUNCTION", b"FLUSH"]]
# Fields of INFO that tell of the server's past.
HISTORY = {b"master_replid", b"master_replid2", b"second_repl_offset", b"slave_read_repl_offset",
           b"slave_repl_offset"}
ONLY_OURS = {b"master_link_state", b"master_link_error", b"master_link_spool_bytes",
             b"repl_spool_bytes"}


class Replica:
    """A server with one key, from before it was a replica of a port at which nobody listens."""

    def __init__(self, binary, closed_port, flags=()):
        self.address = [b"127.0.0.1", b"%d" % closed_port]
        self.server = ServerProcess(binary, ["--save", "", *flags])
        self.client = self.server.connect()
        self.client.must("SET", "k", "v")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.client.close()
        self.server.stop()

    def become(self):
        return self.client.command("REPLICAOF", *self.address)

    def info(self):
        lines = self.client.must("INFO", "replication").split(b"\r\n")
        return [line for line in lines if line.split(b":")[0] not in HISTORY | ONLY_OURS]


def same(what, ours, theirs):
    if ours != theirs:
        raise Failed("%s: %r, redis-server: %r" % (what, ours, theirs))


def case_replies(ours, theirs):
    """In each state that the parameters make."""
    same("REPLICAOF", ours.become(), theirs.become())
    same("REPLICAOF again", ours.become(), theirs.become())
    role = [each.client.must("HELLO", "2")[10:12] for each in (ours, theirs)]
    same("HELLO", *role)
    for name, value in ((b"replica-read-only", b"yes"), (b"replica-serve-stale-data", b"no"),
                        (b"replica-read-only", b"no"), (b"replica-serve-stale-data", b"yes")):
        for each in (ours, theirs):
            each.client.must("CONFIG", "SET", name, value)
        same("INFO", ours.info(), theirs.info())
        for command in COMMANDS:
            same("%s with %s %s" % (command, name.decode(), value.decode()),
                 ours.client.command(*command), theirs.client.command(*command))


def case_expiry(ours, theirs):
    """Who reads an expired key finds none, and it stays until there is a primary again."""
    for each in (ours, theirs):
        each.client.must("CONFIG", "SET", "maxmemory-policy", "noeviction")
        # The transaction keeps the key from expiring while the server is still a primary.
        each.client.pipeline([("MULTI",), ("SET", "short", "v", "PX", 300),
                              ("REPLICAOF", *each.address), ("EXEC",)])
        eventually("it expires", lambda each=each: each.client.must("GET", "short") is None)
    for each in (ours, theirs):
        let_run(each.server, 0.3)  # The expiry cycle gets its chance to delete the key.
    for each in (ours, theirs):
        expect("DBSIZE", each.client.must("DBSIZE") == 2)
        each.client.must("REPLICAOF", "NO", "ONE")
        eventually("it goes", lambda each=each: each.client.must("DBSIZE") == 1)
        each.client.must("SET", "k", "w")
    same("INFO", ours.info(), theirs.info())


def case_last_key_deleted(ours, theirs):
    """A writable replica that a client has emptied goes on answering while it tries to connect."""
    for each in (ours, theirs):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.settimeout(PATIENCE_S)
            each.client.must("CONFIG", "SET", "replica-read-only", "no")
            each.client.must("REPLICAOF", *listener.getsockname())
            each.client.must("DEL", "k")
            # The first attempt may have begun before the deletion.
            for _ in range(2):
                try:
                    listener.accept()[0].close()
                except TimeoutError:
                    raise Failed("the replica does not connect") from None
            same("EXISTS", each.client.command("EXISTS", "k"), 0)


def case_waiters(ours, theirs):
    """Nobody will fill the keys that they wait for."""
    errors = []
    for each in (ours, theirs):
        with Client(each.server.port) as waiter:
            waiter.send(encode("BLPOP", "list", 0))
            eventually("it waits", lambda each=each: b"blocked_clients:1\r" in
                       each.client.must("INFO", "clients"))
            each.become()
            errors.append(waiter.read_reply())
    same("BLPOP", errors[0], errors[1])


def case_start(ours, theirs):
    """From a conf file, which CONFIG REWRITE keeps."""
    for each in (ours, theirs):
        folder = tempfile.mkdtemp(prefix="holdfast-replica-")
        path = os.path.join(folder, "server.conf")
        with open(path, "w") as conf:
            conf.write("slaveof %s %s\n" % tuple(word.decode() for word in each.address))
        with ServerProcess(each.server.binary, [], wrapper=["sh", "-c", 'exec "$0" %s "$@"' % path]
                           ) as server, server.connect() as client:
            expect("a write is refused",
                   str(client.command("SET", "a", "b")).startswith("READONLY"))
            client.must("CONFIG", "REWRITE")
            with open(path) as conf:
                expect("the line stays", "of %s %s\n" % tuple(
                    word.decode() for word in each.address) in conf.read())
            client.must("REPLICAOF", "NO", "ONE")
            client.must("SET", "a", "b")
            client.must("CONFIG", "REWRITE")
            with open(path) as conf:
                expect("the line goes", not any(
                    line.startswith(("replicaof", "slaveof")) for line in conf))
        shutil.rmtree(folder)


CASES = [case_replies, case_expiry, case_last_key_deleted, case_waiters, case_start]


def compare(case, binary):
    port = free_port()
    with Replica(binary, port) as ours, Replica(REDIS_SERVER, port) as theirs:
        case(ours, theirs)


def failures_of(binary):
    return run_cases(CASES, lambda case, _: compare(case, binary))


def self_test(_options):
    if found := failures_of(REDIS_SERVER):
        return ["redis-server does not pass: %s" % found]
    with tempfile.TemporaryDirectory(prefix="holdfast-replica-planted-") as folder:
        planted = os.path.join(folder, "redis-server-that-writes")
        with open(planted, "w") as script:
            script.write('#!/bin/sh\nexec %s "$@" --rename-command REPLICAOF x --replicaof no one\n'
                         % REDIS_SERVER)
        os.chmod(planted, 0o755)
        found = failures_of(planted)
    return [] if len(found) == len(CASES) else ["only these cases noticed the fault: %s" % found]


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, CASES, lambda case, options, _: compare(case, options.server),
                       self_test=self_test))
