"""What the manual and the error messages tell an operator to do about damage."""

import os
import shutil

from harness.resp import ReplyError
from swarm import directory, losses
from swarm.contents import apply
from swarm.datatypes import OK
from swarm.finding import Finding, short
from swarm.losses import Listing
from swarm.model import ABSENT, NEVER, Matching, Operation

CUT_REPORTS = ("The cut removes", "torn end of")
MOVE_AWAY = "move the log away, together with the folder live-tier if there is one"


def remove_log_and_tier(path):
    shutil.rmtree(os.path.join(path, directory.LOG_FOLDER))
    shutil.rmtree(os.path.join(path, "live-tier"), ignore_errors=True)


def start_after_damage(life, server, fix_first, may_start_empty=False):
    """Runs aof-check --fix at once, or when the server has refused to start and has advised it.
    Returns what the repair has listed as lost, and whether a cut of the log was reported."""
    path, said = server.process.folder, ""
    if fix_first or not directory.check_forecast(server, path):
        advice = ("aof-check", MOVE_AWAY) if may_start_empty else ("aof-check",)
        if not fix_first and not any(words in server.process.output() for words in advice):
            raise Finding("damage", "the server refuses to start, and does not name aof-check")
        status, said = server.run_aof_check_in_full("--fix", "--yes", path)
        life.note("aof-check --fix: " + said[-300:].replace("\n", " | "))
        if status == 0:
            directory.check_sound(server, path)
        elif may_start_empty and MOVE_AWAY in said:
            remove_log_and_tier(path)
        else:
            raise Finding("damage", "aof-check --fix ended with %d: %s" % (status, said[-600:]))
        server.start()
    reports = said + server.process.output(last_bytes=1 << 16)
    return Listing.of_repair(said), any(words in reports for words in CUT_REPORTS)


def find_damaged_keys(server, model):
    """Has the server repair what it can. Returns the keys that stay damaged, and their listing."""
    left, = server.ask([(b"DAMAGE", b"SCRUB")])
    if isinstance(left, ReplyError):
        raise Finding("damage", "DAMAGE SCRUB was answered " + left)
    unreadable = losses.survey(server, model)
    listing = Listing.of_server(server)
    losses.check_listed(unreadable, listing)
    losses.check_few(model, unreadable)
    gauge = int(server.info("tiering")["cold_damaged_keys"])
    if unreadable and not (left and gauge):
        raise Finding("damage", "%s are damaged, but DAMAGE SCRUB answered %d, and INFO has %d"
                      % (short(sorted(unreadable)), left, gauge))
    return unreadable, listing


def _backup(life, path, *option):
    return life.ask([(b"BACKUP", b"TO", path.encode(), *option)])[0]


def check_partial_backups(life, unreadable, whole_path):
    """Only PARTIAL saves the rest, and never over the whole backup that may be in `whole_path`."""
    path = os.path.join(life.folder, "partial")
    reply = _backup(life, path)
    if not isinstance(reply, ReplyError) or "PARTIAL" not in reply:
        raise Finding("damage", "with damaged keys, BACKUP TO was answered %s" % short(reply))
    if os.path.exists(whole_path) and _backup(life, whole_path, b"PARTIAL") == OK:
        raise Finding("damage", "a partial backup has replaced a whole one")
    if (reply := _backup(life, path, b"PARTIAL")) != OK:
        raise Finding("damage", "BACKUP TO with PARTIAL was answered %s" % short(reply))
    server = life.new_server({**life.server.configuration, "appendonly": "yes"}, path)
    server.start()
    model = life.model.copy()
    if more := losses.survey(server, model) - unreadable:
        raise Finding("damage", "in the partial backup, %s are damaged too" % short(sorted(more)))
    server.crash()
    shutil.rmtree(path)


def _replacement(key, overwrites):
    if overwrites and key[1].startswith(b"string:"):
        return Operation((b"SET", key[1], b"again"), (key,), lambda _: (OK, (b"again", NEVER)))
    count = Matching("0 or 1", lambda reply: reply in (0, 1))  # The key's existence may be lost.
    return Operation((b"DEL", key[1]), (key,), lambda _: (count, None), clears=True)


def give_up(life, rng, unreadable):
    """Deletes or overwrites the damaged keys, and discards them or what is listed after that."""
    server, way = life.server, rng.choice(("delete", "overwrite", "discard"))
    life.note("%s the damaged keys" % way)
    if way != "discard":
        apply(server, life.model, [_replacement(key, way == "overwrite") for key in unreadable])
        unreadable = ()
    listing = Listing.of_server(server)
    if known := listing.keys & life.model.states.keys() - set(unreadable):
        raise Finding("damage", "%s can be read, but are listed" % short(sorted(known)))
    if listing:
        if isinstance(reply := life.ask([(b"DAMAGE", b"DISCARD")])[0], ReplyError):
            raise Finding("damage", "DAMAGE DISCARD was answered " + reply)
        for key in unreadable:
            life.model.store(key, ABSENT)
    if listing := Listing.of_server(server):
        raise Finding("damage", "after DAMAGE DISCARD, %s are still listed" % listing)
