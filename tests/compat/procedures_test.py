#!/usr/bin/env python3
"""Runs an operator's procedures on Redis and on Holdfast with `redis-compatible yes` and otherwise
the same options, and compares the keys that remain.

A procedure is a generator that gets a server that has not been started, and yields what it sees.

The procedures cover backups, restores, restarts, kills, a full cache and a return to Redis.
"""

import functools
import os
import sys
import tempfile
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, expect
from harness.deployment import (COMPATIBLE, NO_PERSISTENCE, add_keys, await_saves, call, dump_of,
                                keys_in_dump, keys_of, make_dump, shut_down)
from harness.resp import encode
from harness.server_process import PROMPT_TIMEOUTS, REDIS_SERVER, ServerProcess

LOG = ["--appendonly", "yes", "--appendfsync", "always"]
SNAPSHOTS = ["--appendonly", "no", "--save", "3600 1"]
CACHE = ["--maxmemory", "32mb", "--maxmemory-policy", "allkeys-lru"]
DROP = ["--eviction-action", "drop"]
# Each row has the options of both servers, and those of Holdfast alone.
EXPLICIT = [(LOG, []), (LOG + ["--save", ""], DROP), (SNAPSHOTS + CACHE, []),
            (NO_PERSISTENCE + CACHE, []), (NO_PERSISTENCE, DROP)]
# With the default options, a kill loses less than in Redis, because the AOF is on.
ALL = [([], []), *EXPLICIT]
WITHOUT_LOG = [row for row in ALL if "yes" not in row[0]]


def compared(rows):
    def decorate(procedure):
        def observe(binary, flags, folder):
            with ServerProcess(binary, flags, tempfile.mkdtemp(dir=folder), start=False) as server:
                return list(procedure(server))

        @functools.wraps(procedure)
        def case(binary, folder):
            for flags, own in rows:
                theirs = observe(REDIS_SERVER, flags + PROMPT_TIMEOUTS, folder)
                ours = observe(binary, flags + own + COMPATIBLE, folder)
                expect(f"with {flags + own}, Redis has {theirs} and Holdfast {ours}",
                       theirs == ours)
        return case
    return decorate


@compared(ALL)
def case_back_up_and_restart(server):
    server.start()
    for name in ("first", "second"):
        add_keys(server, name)
        call(server, "BGSAVE")
        await_saves(server)
        yield keys_in_dump(dump_of(server))
    add_keys(server, "unsaved")
    server.terminate()
    yield keys_of(server.start())


@compared(ALL)
def case_restore(server):
    add_keys(server.start(), "wanted")
    call(server, "SAVE")
    backup = dump_of(server).read_bytes()
    add_keys(server, "unwanted")
    call(server, "SAVE")
    server.terminate()
    dump_of(server).write_bytes(backup)
    yield keys_of(server.start())
    add_keys(server, "later")
    server.terminate()
    yield keys_of(server.start())


@compared(ALL[:1])
def case_move_backups_away(server):
    server.start()
    backups = []
    for name in ("first", "later"):
        add_keys(server, name)
        call(server, "SAVE")
        backups.append(dump_of(server).read_bytes())
        dump_of(server).unlink()
    server.terminate()
    dump_of(server).write_bytes(backups[0])
    yield keys_of(server.start())


@compared([(NO_PERSISTENCE, [])])
def case_set_save_rules_before_a_restart(server):
    add_keys(server.start(), "kept")
    call(server, "CONFIG", "SET", "save", "3600 1")
    server.terminate()
    yield keys_of(server.start())


@compared(EXPLICIT)
def case_kill(server):
    add_keys(server.start(), "saved")
    call(server, "SAVE")
    add_keys(server, "unsaved")
    server.kill()
    yield keys_of(server.start())
    call(server, "FLUSHALL")
    server.kill()
    yield keys_of(server.start())


@compared(WITHOUT_LOG)
def case_move_and_return(server):
    dump_of(server).write_bytes(make_dump("current"))
    Path(server.folder, "appendonly.aof").write_bytes(encode("SET", "outdated", "value"))
    yield keys_of(server.start())
    add_keys(server, "after the move")
    shut_down(server, "SAVE")
    # Redis reads the manifest even if its AOF is off, and refuses one that lists a checkpoint.
    flags = SNAPSHOTS + PROMPT_TIMEOUTS + ["--appenddirname", "redis-aof"]
    with ServerProcess(REDIS_SERVER, flags, server.folder) as redis:
        yield keys_of(redis)
        add_keys(redis, "after the return")
    yield keys_of(server.start())


@compared(WITHOUT_LOG[1:])
def case_turn_the_log_on(server):
    dump_of(server).write_bytes(make_dump("restored"))
    call(server.start(), "CONFIG", "SET", "appendonly", "yes", "appendfsync", "always")
    await_saves(server)
    add_keys(server, "logged")
    server.kill()
    server.flags += LOG
    yield keys_of(server.start())


@compared([(flags + ["--maxmemory", "10mb", "--maxmemory-policy", policy], ["--max-disk", "24mb"])
           for flags, policy in ((NO_PERSISTENCE, "allkeys-lru"), (SNAPSHOTS, "volatile-lru"),
                                 (["--appendonly", "yes"], "volatile-ttl"),
                                 (NO_PERSISTENCE, "noeviction"))])
def case_overfill(server):
    """Holdfast keeps more keys, so this compares which kinds of keys are lost."""
    add_keys(server.start(), "lasting")
    with server.connect(timeout_s=PATIENCE_S) as client:
        names = {f"page:{i}" for i in range(2400)}
        accepted = {name for name in names
                    if client.command("SET", name, os.urandom(20_000), "EX", 9999) == "OK"}
    left = keys_of(server)
    yield {"refuses": accepted != names, "evicts": not accepted <= left}
    if "allkeys-lru" not in server.flags:
        yield "lasting" in left


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
