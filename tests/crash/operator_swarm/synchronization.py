"""Catches a replica in the middle of a full synchronization."""

import contextlib
import time

from harness.nodes import BROKEN, fields, is_error

SYNC_STAGES = ("transfer", "loading", "loading", "loading")
LONGEST_WATCH_S = 20


def catch_synchronization(group, replica, stage):
    """Starts a full synchronization, and returns in the given stage unless it passes unseen.
    Redis answers no client while it loads so little data, so it gets only one attempt."""
    for _ in range(3 if replica.is_holdfast else 1):
        group.force_full_sync(replica)
        if await_stage(replica, stage):
            group.note("%s is in the stage %s" % (replica, stage))
            group.counts["interrupted synchronizations"] += 1
            return


def await_stage(replica, stage):
    deadline = time.monotonic() + LONGEST_WATCH_S
    # A Sentinel closes the clients of a server that it reconfigures.
    with contextlib.suppress(*BROKEN), replica.connect() as client:
        while time.monotonic() < deadline:
            link = fields(client.command("INFO", "replication"))
            if link.get("master_link_status") == "up":
                break
            if link.get("master_sync_in_progress") if stage == "transfer" else is_loading(client):
                return True
            time.sleep(0.001)
    return False


def is_loading(client):
    """A load takes only milliseconds, so this asks often, and with a cheaper command than INFO."""
    for _ in range(30):
        if is_error(client.command("PING"), "LOADING"):
            return True
        time.sleep(0.001)
    return False
