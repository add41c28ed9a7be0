"""What an operator does to the server while the traffic runs.

A disturbance is a generator that takes the Round. Its first half runs before the traffic, and its
second half afterwards, unless the round ends in a kill. A round has at most one of each group.
"""

import contextlib
import glob
import json
import os
import random
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

from harness.metrics_client import get, parse_metrics
from harness.resp import ReplyError
from swarm.configuration import MAIN, TUNING, Configuration, as_released
from swarm.contents import DATABASES
from swarm.finding import Finding, short

DISTURBANCES = {}  # For each name, the group and the context manager.


def disturbance(group):
    def register(function):
        DISTURBANCES[function.__name__] = (group, contextlib.contextmanager(function))
        return function
    return register


def accepted(what, reply, *excuses):
    """Whether a command succeeded. It may only fail with an error that contains an excuse."""
    if not isinstance(reply, ReplyError):
        return True
    if not any(excuse in reply for excuse in excuses):
        raise Finding("reply", "%s was answered %s" % (what, short(reply)))
    return False


def _without_tier(round_, excuse):
    return [] if round_.server.has_tier else [excuse]


@disturbance("persistence")
def snapshot(round_):
    name = round_.rng.choice(("BGSAVE", "BGSAVE", "SAVE", "BGREWRITEAOF"))
    image = round_.durability.begin_snapshot()
    errand = round_.meanwhile([name])
    yield
    made = accepted(name, errand.reply, "in progress", *_without_tier(round_, "nowhere to save"))
    round_.server.await_snapshots()
    image.stop()
    # Without persistence, the checkpoint of BGREWRITEAOF need not become the data set.
    if made and round_.server.has_tier and name != "BGREWRITEAOF":
        round_.durability.complete_snapshot(image)


@disturbance("persistence")
def backup(round_):
    def forget_earlier_backup():
        """Without a tier and a log, each process has a data set of its own."""
        if not round_.server.has_tier:
            shutil.rmtree(round_.life.backup_path, ignore_errors=True)

    forget_earlier_backup()
    image = round_.durability.begin_snapshot()
    errand = round_.meanwhile(["BACKUP", "TO", round_.life.backup_path])
    opens_in_place = round_.rng.random() < 0.3
    yield
    image.stop()
    if accepted("BACKUP TO", errand.reply):
        round_.life.check_backup(image.restored(), opens_in_place)
    forget_earlier_backup()


@disturbance("persistence")
def switch_log(round_):
    server, durability = round_.server, round_.durability
    wanted = "no" if server.configuration.logs else "yes"
    if wanted == "no":
        durability.turn_log_off()
    else:
        durability.allow_snapshot()
    errand = round_.meanwhile(["CONFIG", "SET", "appendonly", wanted])
    yield
    if accepted("CONFIG SET appendonly", errand.reply, "in progress"):
        server.configuration["appendonly"] = wanted
        if wanted == "yes":
            server.await_snapshots()
            durability.complete_log()


@disturbance("databases")
def flush(round_):
    database = round_.rng.choice((None, *DATABASES))
    mode = round_.rng.choice(("ASYNC", "ASYNC", "SYNC"))
    if round_.server.configuration["save"]:  # With rules for snapshots, a flush makes one.
        round_.durability.allow_snapshot()
    errand = round_.meanwhile(["FLUSHALL" if database is None else "FLUSHDB", mode],
                              database=database or 0, to=round_.server.front)
    round_.flush = errand, DATABASES if database is None else (database,)
    yield
    accepted("a flush", errand.reply)


@disturbance("databases")
def swap_databases(round_):
    """The lanes would not know which database they are in, so this races only with background work:
    snapshots, evictions, and the loads of clients that do not read."""
    def swap():
        if round_.lanes[0].tail is None and not any(lane.leaves for lane in round_.lanes):
            round_.server.must("SWAPDB", *DATABASES)
            round_.model.swap(*DATABASES)
            round_.life.traffic.home ^= 1
    round_.first_after_traffic.append(swap)
    yield


@disturbance("eviction")
def spill_everything(round_):
    errand = round_.meanwhile(["DEBUG", "SPILL"]) if round_.server.has_tier else None
    yield
    if errand:
        reply = errand.reply
        # The command compares the tier with the counts of keys, which traffic changes meanwhile.
        if reply == "ERR the tier has keys that do not match the key counts":
            reply = round_.server.command("DEBUG", "SPILL")
        accepted("DEBUG SPILL", reply)
        _look_up_missing_keys(round_.server)


def _look_up_missing_keys(server):
    """These misses make the shards build their filters of cold keys during the next rounds."""
    for first in range(0, 20_000, 200):
        reply = server.command("EXISTS", *("missing:%d" % n for n in range(first, first + 200)))
        if accepted("EXISTS", reply, "is damaged") and reply != 0:
            raise Finding("reply", "%d keys exist that were never written" % reply)


def _maintain(round_, *words):
    """Returns the errand, or None if the server has no cold tier."""
    if not round_.server.has_tier:
        return None
    round_.durability.allow_snapshot()
    return round_.meanwhile(words)


@disturbance("maintenance")
def compact(round_):
    errand = _maintain(round_, "COMPACT")
    yield
    if errand:
        accepted("COMPACT", errand.reply)


@disturbance("maintenance")
def scrub(round_):
    """Compactions replace the tables meanwhile, which must not be taken for damage."""
    errand = _maintain(round_, "DAMAGE", "SCRUB")
    yield
    if errand:
        accepted("DAMAGE SCRUB", errand.reply)
        if (damaged := round_.server.info("tiering")["cold_damaged_keys"]) != "0":
            raise Finding("damage", "a scrub of intact tables gave cold_damaged_keys:" + damaged)


def _reconfigure(round_, names):
    server = round_.server
    changes = {name: round_.rng.choice({**MAIN, **TUNING}[name]) for name in names}
    if server.options.released:
        changes = as_released(changes)
    changes.update({name: value for name, value in server.fixed.items() if name in changes})
    wanted = Configuration({**server.configuration, **changes})
    round_.allow(wanted)
    round_.life.note("CONFIG SET %s" % changes)
    errand = round_.meanwhile(["CONFIG", "SET", *(word for pair in changes.items()
                                                  for word in pair)])

    def follow():
        if accepted("CONFIG SET %s" % changes, errand.reply,
                    *_without_tier(round_, "the store was started")):
            server.configuration.update(changes)
    round_.first_after_traffic.append(follow)


@disturbance("configuration")
def change_memory_limit(round_):
    _reconfigure(round_, ["maxmemory"])
    yield


@disturbance("configuration")
def change_parameters(round_):
    main = [name for name in MAIN if name != "appendonly"]
    _reconfigure(round_, round_.rng.sample(main, round_.rng.randint(1, 2))
                 + round_.rng.sample(list(TUNING), 6))
    yield


@disturbance("configuration")
def set_any_parameter(round_):
    """Sets parameters to the values that they have, so a new one is covered without a table row."""
    rng = random.Random(round_.rng.random())  # The server's list must not shift the seed's choices.
    flat = round_.server.must("CONFIG", "GET", "*")
    settings = sorted(pair for pair in zip(flat[::2], flat[1::2]) if pair[0] != b"appendonly")
    round_.meanwhile(*(["CONFIG", "SET", *pair] for pair in rng.sample(settings, 60)))
    yield


def _scrape(port, stop):
    while True:
        for path, parse in (("/metrics", parse_metrics), ("/status.json", json.loads)):
            reply = get(port, path)
            if reply.status == 200:
                parse(reply.text)
            elif "long command" not in reply.text:
                raise Finding("reply", "%s was answered %s" % (path, short(reply.text)))
        if stop.wait(0.1):
            return


@disturbance("monitoring")
def scrape_metrics(round_):
    """Only standalone servers have the port here. After a kill, the scraper's error is ignored."""
    port, stop = getattr(round_.server.process, "metrics_port", None), threading.Event()
    with ThreadPoolExecutor(1) as pool:
        scraper = pool.submit(_scrape, port, stop) if port else None
        try:
            yield
        finally:
            stop.set()
    if scraper:
        scraper.result()


@disturbance("name lists")
def spoil_name_lists(round_):
    """The lists are only a cache, so none of this may change a reply."""
    lists = sorted(glob.glob(os.path.join(round_.life.folder, "**", "*.names"), recursive=True))
    rng = random.Random(round_.rng.random())
    for path in rng.sample(lists, rng.randint(0, len(lists))):
        with contextlib.suppress(FileNotFoundError):
            how = rng.choice(("delete", "damage", "truncate", "replace"))
            if how == "delete":
                os.remove(path)
            elif how == "replace":
                os.replace(rng.choice(lists), path)
            else:
                with open(path, "r+b") as file:
                    file.seek(rng.randint(0, os.fstat(file.fileno()).st_size))
                    file.write(b"\xff\x00")
                    if how == "truncate":
                        file.truncate()
    yield


@disturbance("pause")
def pause_clients(round_):
    """The pause ends by itself, or is lifted. A waiter that missed the latter would hang."""
    mode = round_.rng.choice(("WRITE", "ALL"))
    if round_.rng.random() < 0.5:
        errand = round_.meanwhile(["CLIENT", "PAUSE", round_.rng.randint(1, 100), mode])
    else:
        # A WAIT that times out keeps the pause in force for a while. ALL would hold it back too.
        delay = [["WAIT", 1, round_.rng.randint(1, 100)]] if mode == "WRITE" else []
        errand = round_.meanwhile(["CLIENT", "PAUSE", 10**8, mode], *delay, ["CLIENT", "UNPAUSE"])
    yield
    accepted("a pause", errand.reply)
