#!/usr/bin/env python3
"""MIGRATE: its replies and effects beside those of redis-server, and what a failed one leaves.

The source must keep the keys that the target has not confirmed.
"""

import socket
import sys

from harness import certificates
from harness.cases import cases_in, run_suite
from harness.checks import eventually, expect
from harness.replication import MixedLoad, attempt, contents, expect_equal, info, peer, run
from harness.resp import encode
from harness.server_process import REDIS_SERVER, ServerProcess, logged

USER = ["--requirepass", "secret", "--user", "mover", "on", ">pass", "~*", "+@all"]
# T is the address of the target, which has the key `taken`.
LINES = """\
MIGRATE T a 0 5000
MIGRATE T a 0 5000 AUTH wrong
MIGRATE T a 0 5000 COPY AUTH secret
MIGRATE T a 0 5000 AUTH secret
MIGRATE T a 0 5000 REPLACE AUTH2 mover pass
MIGRATE T a 0 5000 AUTH secret
MIGRATE T _ 0 5000 AUTH secret KEYS b absent taken
MIGRATE T _ 3 0 AUTH secret KEYS list short
MIGRATE T keys 99 5000 AUTH secret
MIGRATE T _ 0 5000 KEYS
MIGRATE T c 0 5000 KEYS c
MIGRATE T c 0 5000 AUTH
MIGRATE T c 0 5000 AUTH2 mover
MIGRATE T c 0 5000 OTHER
MIGRATE T c x 5000
MIGRATE T c 0 x
MIGRATE T c 0
MULTI
SET d 4
MIGRATE T d 0 5000 AUTH secret
EXISTS d
EXEC
COMMAND GETKEYS MIGRATE h 1 keys 0 1 AUTH keys
COMMAND GETKEYS MIGRATE h 1 _ 0 1 AUTH2 keys keys KEYS a keys b
RESTORE-ASKING e 0 nonsense"""


def play(source):
    with source, peer(REDIS_SERVER, *USER, password="secret") as target, source.connect() as client:
        client.must("MSET", "a", 1, "b", 2, "c", 3, "taken", "here", "keys", 5)
        client.must("RPUSH", "list", *range(2000))
        client.must("SET", "short", 1, "EX", 1000)
        run(target, "SET", "taken", "there")
        replies = []
        for line in LINES.splitlines():
            words = line.replace(" T ", " 127.0.0.1 %d " % target.port).split()
            replies.append((line, client.command(*("" if word == "_" else word for word in words))))
        return replies + [contents(each, exact_times=False) for each in (source, target)]


def case_as_redis(binary, _folder):
    for ours, theirs in zip(play(ServerProcess(binary)), play(peer(REDIS_SERVER))):
        expect("%.400r, but redis-server: %.400r" % (ours, theirs), ours == theirs)


def case_cold_keys_with_tls_and_a_restart(binary, _folder):
    flags = ["--maxmemory", "4mb", "--tls-cluster", "yes", *certificates.shared().server_flags]
    with ServerProcess(binary, logged("everysec", flags), tls=False) as source, \
            ServerProcess(binary, tls=True) as target:
        with MixedLoad(source, value_bytes=3000, field_expiry=True) as load:
            load.await_more(100)
        before = contents(source, field_expiry=True, exact_times=False)
        with source.connect() as client:
            for database in (0, 3):
                client.must("SELECT", database)
                client.must("MIGRATE", "127.0.0.1", target.port, "", database, 20_000, "KEYS",
                            *client.must("KEYS", "*"))
        expect("one connection is kept", info(source, "stats")["migrate_cached_sockets"] == "1")
        expect("all keys have arrived",
               contents(target, field_expiry=True, exact_times=False) == before)
        source.kill()
        expect("they stay deleted", contents(source.start()) == {})


def case_target_that_does_not_answer(binary, _folder):
    with ServerProcess(binary) as source, socket.create_server(("127.0.0.1", 0)) as silent, \
            source.connect() as client:
        port = silent.getsockname()[1]
        client.must("SET", "k", "v")
        reply = client.command("MIGRATE", "127.0.0.1", port, "k", 0, 100)
        expect(repr(reply), reply == "IOERR error or timeout reading to target instance")
        expect("the key stays", client.must("GET", "k") == b"v")
        client.send(encode("MIGRATE", "127.0.0.1", port, "k", 0, 10**9))
        eventually("it waits", lambda: info(source, "clients")["blocked_clients"] == "1")
        expect("other keys are served", attempt(source, "SET", "{other}", 1) == "OK")
        expect("a stop does not wait for it", source.terminate(20) == 0)


def case_restarted_target(binary, _folder):
    """The kept connection is dead by then, and a new one is opened."""
    with ServerProcess(binary) as source, peer(REDIS_SERVER) as target:
        for key in "ab":
            run(source, "SET", key, 1)
            run(source, "MIGRATE", "127.0.0.1", target.port, key, 0, 5000, "COPY")
            run(target, "CLIENT", "KILL", "TYPE", "normal")
        expect("both keys", expect_equal(source, target) == 2)


def case_inner_commands_are_not_shown(binary, _folder):
    with peer(binary, "--slowlog-log-slower-than", "0") as source, peer(REDIS_SERVER) as target:
        run(source, "SET", "k", 1)
        run(source, "SLOWLOG", "RESET")
        run(source, "MIGRATE", "127.0.0.1", target.port, "k", 0, 5000)
        names = {entry[3][0].lower() for entry in run(source, "SLOWLOG", "GET")}
        expect("only MIGRATE is shown", names & {b"migrate", b"pttl", b"dump"} == {b"migrate"})


def case_permissions(binary, _folder):
    with ServerProcess(binary) as source, peer(REDIS_SERVER) as target, source.connect() as client:
        client.must("MSET", "mine:1", 1, "theirs", 2)
        client.must("ACL", "SETUSER", "u", "on", "nopass", "~mine:*", "+migrate")
        client.must("AUTH", "u", "x")
        start = ["MIGRATE", "127.0.0.1", target.port, "", 0, 5000, "KEYS", "mine:1"]
        expect("another's key is refused", client.command(*start, "theirs").startswith("NOPERM"))
        expect("its own key moves", client.command(*start) == "OK")


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
