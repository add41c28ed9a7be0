#!/usr/bin/env python3
"""A group with the configuration files of docs/sentinel.md can replace its primary as that page
says, and Sentinel's user lacks no permission for it."""

import sys

from harness.cases import cases_in, run_suite
from harness.checks import expect
from harness.replication import run
from harness.sentinel_group import Group, manual_settings
from harness.server_process import REDIS_SERVER
from harness.workload import expect_filled, fill


def replace_primary(folder, binaries):
    with Group(folder, binaries, sentinels=1, **manual_settings()) as group:
        group.catch_up()
        filled = fill(group.primary, 1)
        old = group.primary
        old.shut_down()
        group.force_failover()
        group.rejoin(old)
        group.catch_up()
        for server in group.servers:
            expect_filled(server, filled)
            denied = run(server, "ACL", "LOG")
            expect("%s has denied nothing: %s" % (server, denied), not denied)
        group.sentinels[0].shut_down()
        for server in group.replicas() + [group.primary]:
            server.shut_down()
        for server in group.servers:
            server.start()
        expect("the new primary starts as one", run(group.primary, "ROLE")[0] == b"master")
        group.await_links()  # Sentinel has had the servers record their new roles.


def case_only_holdfast(server, folder):
    replace_primary(folder, [server] * 3)


def case_holdfast_replaces_redis(server, folder):
    replace_primary(folder, [REDIS_SERVER, server, server])


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
