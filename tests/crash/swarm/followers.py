"""What happens to a follower while the traffic runs.

These disturbances are generators, like those in disturbances.py, but they also get the follower.
No client of the round uses that node, and a round has at most one of them.
"""

import contextlib

from harness.resp import parse_info
from swarm import invariants
from swarm.configuration import MAIN, as_released
from swarm.connections import call_at
from swarm.disturbances import accepted


def _kill(round_, follower):
    round_.life.standings.pop(follower)
    follower.process.kill()
    round_.life.counts["killed nodes"] += 1


def is_killed(round_, follower):
    """It misses the rest of the round, and the leader's snapshot may pass it meanwhile."""
    call_at(round_, round_.rng.uniform(0.01, 0.9), lambda: _kill(round_, follower))
    saves = round_.rng.random() < 0.7
    yield
    if saves:
        round_.server.process.save()


def restarts(round_, follower):
    """It catches up while the traffic goes on."""
    down, up = sorted(round_.rng.uniform(0.01, 0.9) for _ in range(2))
    call_at(round_, down, lambda: _kill(round_, follower))
    call_at(round_, up, follower.launch)
    yield


def keeps_to_its_memory_limit(round_, follower):
    """Only the leader may drop keys, so a follower has to keep its limit only if it can spill."""
    configuration = follower.configuration
    if configuration.evicts_any_page and not configuration["max-disk"]:
        ceiling = invariants.MemoryCeiling(
            configuration["maxmemory"], invariants.memory_of(follower.info("memory")),
            round_.bytes_under_way(paged=True), follower.options)
        round_.observers.append(round_.own(invariants.Observer(
            follower, (b"INFO", b"memory"),
            lambda text: ceiling.check(parse_info(text)))))
        yield
        invariants.check_memory_returns(follower, 0)
    else:
        yield


def takes_a_snapshot(round_, follower):
    name = round_.rng.choice(("BGSAVE", "SAVE", "BGREWRITEAOF"))
    errand = round_.meanwhile([name], to=follower)
    yield
    accepted("%s on a follower" % name, errand.reply, "in progress")
    follower.await_snapshots()


def spills_everything(round_, follower):
    """The entries that follow then apply to cold keys."""
    errand = round_.meanwhile(["DEBUG", "SPILL"], to=follower)
    yield
    accepted("DEBUG SPILL on a follower", errand.reply, "do not match the key counts")


def changes_its_eviction(round_, follower):
    changes = {name: round_.rng.choice(MAIN[name])
               for name in ("maxmemory", "maxmemory-policy", "eviction-action")}
    if follower.options.released:
        changes = as_released(changes)
    round_.life.note("CONFIG SET %s on %s" % (changes, follower))
    errand = round_.meanwhile(["CONFIG", "SET", *(word for pair in changes.items()
                                                  for word in pair)], to=follower)
    follower.configuration.update(changes)
    yield
    accepted("CONFIG SET on a follower", errand.reply)


# A disturbance that is listed more often is drawn more often.
FOLLOWER_DISTURBANCES = [contextlib.contextmanager(function) for function in (
    is_killed, is_killed, restarts, keeps_to_its_memory_limit, keeps_to_its_memory_limit,
    takes_a_snapshot, spills_everything, changes_its_eviction)]
