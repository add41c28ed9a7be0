"""One file of a standalone store is damaged, while the store runs or while it is stopped.

A bit flips or 4 KB become zeros. In a running store, traffic, a reader or DAMAGE SCRUB finds the
damage, or the server is killed first. The operator deletes, overwrites or discards the damaged
keys. Writes and snapshots go on meanwhile. Keys with an intact copy in the checkpoint and the log
are rebuilt. While keys are damaged, only a PARTIAL backup succeeds, and it replaces no whole one.

For a stopped store, the operator runs `aof-check --fix` at once, or when the server refuses to
start. aof-check must predict whether the server starts, and its repair must succeed.
"""

import glob
import os
import shutil

from swarm import directory, faults, losses, repairs
from swarm.commands import delete
from swarm.configuration import MB, NO_TIER
from swarm.contents import apply
from swarm.datatypes import OK
from swarm.finding import Finding, short
from swarm.framing import DAMAGED
from swarm.model import NEVER, UNKNOWN, Operation
from swarm.population import random_bytes
from swarm.service import require_service, require_snapshot, require_writes
from swarm.traffic import Traffic

SETTINGS = {"eviction-action": "spill", "maxmemory-policy": "allkeys-lru", "max-disk": 0,
            "max-disk-policy": "refuse"}
LONG_LOG = {"appendonly": "yes", "save": "", "max-replay-time": 0, "auto-aof-rewrite-percentage": 0}
VARIANTS = ({},) * 3 + (LONG_LOG,) * 5 + (
    {"max-disk": 96 * MB, "max-disk-policy": "drop-coldest", "appendonly": "no"}, NO_TIER)
SMALL_KEYS = 600


def _whole_backup_path(life):
    return os.path.join(life.folder, "whole")


def _back_up_to_another_disk(life):
    """A backup beside the data shares its tables, and so it would share their damage."""
    life.durability.allow_snapshot()
    shutil.rmtree(life.backup_path, ignore_errors=True)
    if life.ask([(b"BACKUP", b"TO", life.backup_path.encode())]) == [b"OK"]:
        shutil.copytree(life.backup_path, _whole_backup_path(life))
    else:
        raise Finding("backup", "BACKUP TO has failed before any damage")


def _change_small_keys(life, rng):
    """One block holds many of these, and older tables hold the values that must not return."""
    def change(name):
        if rng.random() < 0.15:
            return delete((0, name))
        value = random_bytes(rng, rng.randint(20, 600))
        return Operation((b"SET", name, value), ((0, name),), lambda _: (OK, (value, NEVER)))
    apply(life.server, life.model, [change(b"string:small:%d" % number) for number
                                    in rng.sample(range(SMALL_KEYS), SMALL_KEYS * 2 // 3)])


def _prepare(life, rng):
    """Leaves older and newer versions of the keys in the tables and in the log."""
    variant = rng.choice(VARIANTS)
    settings = {**SETTINGS, **(variant if life.server.reports_tier() else NO_TIER)}
    with life.stopped(clean=True, changes=settings):
        pass
    server, history = life.server, losses.History(life.model)
    history.begin_period(server)
    _change_small_keys(life, rng)
    if server.has_tier and rng.random() < 0.3:
        _back_up_to_another_disk(life)
    else:
        require_snapshot(life, "snapshot")
    for _ in range(rng.randint(1, 2)):
        _change_small_keys(life, rng)
        if rng.random() < 0.7:
            require_snapshot(life, "snapshot")
            history.note_snapshot()
        life.play_quietly(rng.choice((Traffic.fill, Traffic.mix, Traffic.mix, Traffic.sweep)))
        if server.has_tier and rng.random() < 0.8:
            server.ask([(b"DEBUG", b"SPILL")])
        history.begin_period(server)
    history.stop()
    return history


def _strike(life, rng):
    fault = faults.strike(life.data_path, rng)
    life.note("damage: %s" % (fault,))
    return fault


def _checkpoints(life):
    return sorted(glob.glob(os.path.join(life.data_path, "*", "*.checkpoint")))


def _treat_while_running(life, rng, is_rebuildable=False):
    """The store must serve and save all other keys while some are still damaged."""
    if not life.server.has_tier:
        return
    life.durability.allow_snapshots_for_good()  # A repair takes one.
    if rng.random() < 0.5:
        life.note("a reader finds the damage")
        losses.survey(life.server, life.model)
    unreadable, listing = repairs.find_damaged_keys(life.server, life.model)
    life.note("%d keys stay damaged; listed are %s" % (len(unreadable), listing))
    if is_rebuildable and unreadable:
        raise Finding("damage", "%s were not rebuilt from the intact checkpoint and log"
                      % short(sorted(unreadable)))
    if not unreadable and not listing:
        return
    life.counts["keys that stayed damaged"] += len(unreadable)
    require_writes(life, "damage")
    require_snapshot(life, "damage")
    if unreadable and rng.random() < 0.5:
        repairs.check_partial_backups(life, unreadable, _whole_backup_path(life))
    if rng.random() < 0.4:
        with life.stopped(clean=rng.random() < 0.5):
            life.note("the damage must outlast a restart")
        unreadable, _ = repairs.find_damaged_keys(life.server, life.model)
    repairs.give_up(life, rng, unreadable)


def _start_again(life, rng, history, fault, on_disk):
    life.server = server = life.new_server(life.server.configuration)
    listing, is_cut = repairs.start_after_damage(life, server, fix_first=rng.random() < 0.5)
    server.has_tier = server.reports_tier()
    if is_cut and fault.path.endswith(".base.aof"):  # The cut may even divide a collection.
        on_disk.states = dict.fromkeys(on_disk.states, (UNKNOWN,))
    elif is_cut and fault.kind == faults.LOG and server.configuration.logs:
        on_disk = history.after_cut(server, fault)
        life.counts["cuts of the log"] += 1
    life.adopt(on_disk)
    if listing:
        life.note("the repair has listed %s" % listing)
        absent, unreadable = losses.accept_losses(server, life.model, listing)
        life.counts["keys that a repair gave up"] += len(absent)
        if unreadable:
            raise Finding("damage", "%s are damaged after the repair" % short(sorted(unreadable)))
    _treat_while_running(life, rng)


def _require_recovery(life):
    """Snapshots replace the damaged checkpoints and logs, so that aof-check finds nothing then.
    The history would keep them."""
    _, history_keep = life.server.must("CONFIG", "GET", "history-keep")
    life.server.must("CONFIG", "SET", "history-keep", 0)
    require_service(life, "damage")
    for _ in range(life.server.configuration.get("snapshot-keep", 1) - 1):
        require_snapshot(life, "damage")
    directory.check_sound(life.server, life.data_path)
    life.server.must("CONFIG", "SET", "history-keep", history_keep)


def damage_while_stopped(life, rng):
    history = _prepare(life, rng)
    on_disk = life.end_process(clean=rng.random() < 0.3)
    _start_again(life, rng, history, _strike(life, rng), on_disk)
    _require_recovery(life)


def damage_while_running(life, rng):
    """Clients or the scrub find the damage, or the server is killed before anybody has."""
    history = _prepare(life, rng)
    checkpoints = _checkpoints(life)
    fault = _strike(life, rng)
    # No checkpoint has this file, unless a snapshot has linked it just now.
    is_rebuildable = ("/live-tier/" in fault.path and life.server.configuration.logs
                      and life.server.info("persistence")["rdb_bgsave_in_progress"] == "0"
                      and _checkpoints(life) == checkpoints)
    sequel = rng.choice(("kill", "traffic", "traffic", None, None))
    if sequel == "kill":
        _start_again(life, rng, history, fault, life.end_process(clean=False))
    else:
        if sequel == "traffic":
            life.durability.allow_snapshots_for_good()
            life.refusals.add(DAMAGED)
            life.play_quietly(rng.choice((Traffic.mix, Traffic.sweep, Traffic.read)))
            life.refusals.clear()
        _treat_while_running(life, rng, is_rebuildable)
    _require_recovery(life)
