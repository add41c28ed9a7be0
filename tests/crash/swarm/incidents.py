"""Which incident a seed meets between two of its rounds.

An incident is a function that takes the Life and a random source. It brings a fault about, does
only what the error messages and the manual advise, and then requires a store that works. A seed
with an incident has fewer rounds and less data, so that it costs little more than another.

Given alone, `--incidents damage_on_a_node` implies `--cluster all`.
"""

import argparse
import collections

from swarm import command_walk, damage, damaged_copies, drift, full_cache, full_disk
from swarm.configuration import NO_TIER

# A seed starts with `first_settings`, and its data and work are multiplied by `scale`.
Incident = collections.namedtuple("Incident", "run scale first_settings", defaults=({},))

RUNNING = Incident(damage.damage_while_running, 0.4, damage.SETTINGS)
STOPPED = Incident(damage.damage_while_stopped, 0.4, damage.SETTINGS)
STOPPED_WITHOUT_TIER = Incident(damage.damage_while_stopped, 0.4, NO_TIER)
REPLICA = Incident(damaged_copies.damage_on_a_replica, 0.4, damage.SETTINGS)
NODE = Incident(damaged_copies.damage_on_a_node, 0.4, damage.SETTINGS)
FULL_DISK = Incident(full_disk.full_disk, 0.2)
FULL_CACHE = Incident(full_cache.full_cache, 0.1)
DRIFT = Incident(drift.drifting_sizes, 0.2)
WALK = Incident(command_walk.walk_the_command_table, 0.2)

# Seeds take these in turn. The lengths are prime, so that the seeds that embed the store or run a
# cluster get every entry too.
STANDALONE = (
    None, None, RUNNING, None, STOPPED, FULL_DISK, None, None, None, STOPPED,
    None, REPLICA, RUNNING, None, None, None, None, DRIFT, None, RUNNING,
    FULL_DISK, None, STOPPED, None, FULL_CACHE, FULL_CACHE, RUNNING, None, None, FULL_DISK,
    None, STOPPED_WITHOUT_TIER, None, None, REPLICA, None, None, WALK, None, None,
    None)
CLUSTERED = (NODE, FULL_DISK, None, NODE, None, None, None)

NAMES = tuple({each.run.__name__: None for each in STANDALONE + CLUSTERED if each})
# The summary has these counts, which show whether the faults have had an effect.
OUTCOMES = ("refusals by a full disk", "keys that stayed damaged", "keys that a repair gave up",
            "cuts of the log", "replaced nodes")


def parse_choice(text):
    if text not in ("some", "all", "none") and not set(text.split(",")) <= set(NAMES):
        raise argparse.ArgumentTypeError("the incidents are " + ", ".join(NAMES))
    return text


def _offered(choice, clustered):
    table = CLUSTERED if clustered else STANDALONE
    return [each for each in table if choice == "some"
            or each and (choice == "all" or each.run.__name__ in choice.split(","))]


def needs_a_cluster(choice):
    return bool(_offered(choice, clustered=True)) and not _offered(choice, clustered=False)


def choose(seed, choice, clustered):
    """`choice` is the value of --incidents. Returns None for a seed without an incident."""
    offered = _offered(choice, clustered)
    return offered[seed % len(offered)] if offered else None
