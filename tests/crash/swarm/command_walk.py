"""No command may load a whole collection unless docs/limits.md lists it."""

import whole_collections
from swarm.finding import Finding
from swarm.service import require_snapshot

# The warm-up would load keys while the walk measures what a command loads.
SETTINGS = {"eviction-action": "spill", "maxmemory-policy": "allkeys-lru", "max-disk": 0,
            "warmup": "no"}


def check_commands(server, framing, forms=None):
    with server.process.connect(timeout_s=server.long_bound_s) as client:
        client.must("CLIENT", "NO-EVICT", "ON")
        if found := whole_collections.findings(client, (framing,), forms):
            raise Finding("whole", "; ".join(found))


def walk_the_command_table(life, rng):
    """Unlike whole_collections_test.py, this runs with the seed's configuration and data."""
    framing = rng.choice(list(whole_collections.FRAMINGS))
    with life.stopped(clean=True, changes=SETTINGS):
        life.note("the commands run " + framing)
    life.durability.allow_snapshot()
    check_commands(life.server, framing)
    require_snapshot(life, "snapshot")  # An earlier one may have the keys of the walk.
