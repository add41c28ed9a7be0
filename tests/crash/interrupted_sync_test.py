#!/usr/bin/env python3
"""A replica of Redis is stopped while it loads its primary's data, and the primary goes away.

The replica must end with a whole data set, and aof-check must not export a part of one.
"""

import os
import sys

from harness.aof_checker import run_aof_check
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect, wait_until
from harness.disk_limit import exceed_max_disk
from harness.replication import attempt, await_error, peer, run
from harness.server_process import REDIS_SERVER, ServerFailed, ServerProcess, logged

KEYS = 5000


def hold_in_load(replica):
    """`max-disk` holds the load up after the deletion, so the stop does not depend on timing."""
    run(replica, "SET", "old", 1)
    exceed_max_disk(replica)
    eventually("the limit applies", lambda: "MAXDISK" in str(attempt(replica, "SET", "old", 1)))
    with peer(REDIS_SERVER, "--enable-debug-command", "yes") as primary:
        run(primary, "DEBUG", "POPULATE", KEYS)
        run(replica, "REPLICAOF", "127.0.0.1", primary.port)
        await_error(replica, "MAXDISK")
    expect("clients get no part", attempt(replica, "DBSIZE").startswith("LOADING"))


def expect_no_export(replica, target):
    for option in ("--export", "--export-rdb"):
        result = run_aof_check(option, target, replica.folder, status=None)
        expect("%s is refused: %s" % (option, result),
               result.returncode != 0 and "full-sync.rdb" in result.stderr)
        expect("no file is left", not os.listdir(os.path.dirname(target)))
    result = run_aof_check(replica.folder, status=None)
    expect("a check warns: %s" % result,
           result.returncode == 0 and "the data is incomplete" in result.stderr)


class EagerlyWrittenServer(ServerProcess):
    """After each start, a client sends writes without a pause until LOADING ends."""

    def wait_ready(self):
        def accepts_writes():
            if not self.alive():
                raise ServerFailed(self.output())
            with self.connect() as client:
                for _ in range(1000):
                    for reply in client.pipeline([("DEL", "absent")] * 20):
                        if not reply.startswith(b"-LOADING"):
                            expect("the first write gets %r" % reply, reply == b":0\r\n")
                            return True
            return False
        expect("the server starts", wait_until(accepts_writes, PATIENCE_S, ignoring=OSError,
                                               longest_pause_s=0.002))


def check_stop(binary, folder, flags, stop):
    target = os.path.join(folder, "dump.rdb")
    with EagerlyWrittenServer(binary, flags) as replica:
        hold_in_load(replica)
        stop(replica)
        expect_no_export(replica, target)
        kept = os.path.join(replica.folder, "full-sync.rdb")
        result = run_aof_check("--export-rdb", target, kept, status=None)
        expect("the advice works: %s" % result, result.returncode == 0)
        with peer(REDIS_SERVER, folder=folder) as redis:
            expect("the export has all keys", run(redis, "DBSIZE") == KEYS)
        expect("the start completes the load", run(replica.start(), "DBSIZE") == KEYS)
        run(replica, "SET", "new", 1)
        eventually("the file is removed", lambda: not os.path.exists(kept))
        result = run_aof_check("--export", os.path.join(folder, "whole.aof"), replica.folder,
                               status=None)
        expect("whole data is exported: %s" % result, result.returncode == 0)


def case_kill_with_a_log(binary, folder):
    check_stop(binary, folder, logged("always"), ServerProcess.kill)


def case_sigterm_without_a_log(binary, folder):
    check_stop(binary, folder, ["--appendonly", "no"], ServerProcess.terminate)


def case_promotion_at_max_disk(binary, _folder):
    with ServerProcess(binary, logged("no")) as replica:
        hold_in_load(replica)
        run(replica, "REPLICAOF", "NO", "ONE")
        expect("it has all keys", run(replica, "DBSIZE") == KEYS)
        eventually("the limit applies again",
                   lambda: "MAXDISK" in str(attempt(replica, "SET", "k", 1)))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
