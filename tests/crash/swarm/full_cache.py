"""A cache fills with short strings, or with long ones and collections, until it evicts in steps.

The new keys are in a database that the model does not follow. They have TTLs, so under a volatile
policy the model still requires all of its keys that have none. Some of them answer a miss, so that
admission rejects them.
"""

from cached_values import COLLECTION_BYTES, SHORT_BYTES, STRING_BYTES, value_of
from harness.resp import ReplyError
from swarm.configuration import MB
from swarm.finding import Finding, short
from swarm.service import require_service

DATABASE = b"2"
SETTINGS = {"eviction-action": "spill", "maxmemory": 16 * MB, "appendonly": "yes", "max-disk": 0,
            "max-disk-policy": "drop-coldest", "snapshot-keep": 1, "compaction-rate-limit": 0,
            "max-disk-admission": "yes"}
POLICIES = ("volatile-lru", "volatile-ttl", "volatile-adaptive", "allkeys-lru", "allkeys-s3fifo",
            "allkeys-adaptive")
KINDS = (b"string", b"hash", b"json", b"list", b"zset")
KEYS_OF_KIND = 5
BATCH_BYTES = KEYS_OF_KIND * (STRING_BYTES + (len(KINDS) - 1) * COLLECTION_BYTES)
SHORT_KEYS = BATCH_BYTES // SHORT_BYTES
LEAST_LIMIT = 24 * MB
# The model's keys may have to stay, so the limit is a multiple of their size.
LIMIT_BY_OTHER_DATA = 10
MOST_WRITTEN_LIMITS = 4
MOST_FILES_BY_LIMIT = 1.25  # This is the bound of the smallest limits.
STEPS_REPORT = "were deleted in steps"


def _ask(life, commands):
    replies = life.ask([(b"SELECT", DATABASE), *commands])[1:]
    for args, reply in zip(commands, replies):
        if isinstance(reply, ReplyError):
            raise Finding("cache", "%s was answered %s" % (short(args), short(reply)))
    return replies


def _spill(life):
    """Collections would stay in their rows if a slow machine landed few of them at once."""
    reply, = life.ask([(b"DEBUG", b"SPILL")])
    if isinstance(reply, ReplyError):
        raise Finding("cache", "DEBUG SPILL was answered %s" % short(reply))


def _write_batch(life, keys, is_short):
    kinds, count = ((b"short",), SHORT_KEYS) if is_short else (KINDS, KEYS_OF_KIND)
    new = [b"%s:%d" % (kind, len(keys) + number) for number in range(count) for kind in kinds]
    if not is_short and len(keys) % 3 == 0:
        new.append(b"large:%d" % len(keys))
    _ask(life, [command for key in new
                for command in (value_of(key).write, (b"EXPIRE", key, b"86400"))])
    _spill(life)
    keys += new


def _answer_misses(life, keys, is_short):
    """Goes on until a value is rejected. A cache that was full only of garbage has to fill up.

    The model's keys may lift the mean size above that of the short values, which are then admitted.
    """
    for _ in range(MOST_WRITTEN_LIMITS * life.server.configuration["max-disk"] // BATCH_BYTES):
        tiering = life.server.info("tiering")
        if tiering.get("admission_rejected_keys") != "0":
            return
        is_short = is_short and int(tiering["admission_threshold_bytes"]) <= SHORT_BYTES
        kind = b"short" if is_short else b"string"
        count = SHORT_KEYS if is_short else BATCH_BYTES // STRING_BYTES
        new = [b"%s:%d" % (kind, len(keys) + number) for number in range(count)]
        _ask(life, [command for key in new for command in (
            value_of(key).read, (*value_of(key).write, b"EX", b"86400"))])
        keys += new
    raise Finding("cache", "the full cache rejects no value: " + life.server.figures())


def _change_ttls(life, keys, limit):
    """Each command logs little, and makes the tier write a row again."""
    _ask(life, [(b"EXPIRE", key, b"90000") for key in keys])
    _spill(life)
    if int(life.server.info("tiering")["disk_bytes"]) > MOST_FILES_BY_LIMIT * limit:
        raise Finding("cache", "the files exceed their bound: " + life.server.figures())


def _present(life, keys):
    """Returns those of the keys that were not evicted, after checking their values."""
    found = set()
    for first in range(0, len(keys), 10):
        values = {key: value_of(key) for key in keys[first:first + 10]}
        for key, reply in zip(values, _ask(life, [value.read for value in values.values()])):
            if reply == values[key].reply:
                found.add(key)
            elif reply != values[key].absent:
                raise Finding("contents", "%s has the value %s" % (short(key), short(reply)))
    return found


def full_cache(life, rng):
    """No write may be refused, and no evicted key may return after a kill."""
    with life.stopped(clean=True, changes={**SETTINGS, "maxmemory-policy": rng.choice(POLICIES)}):
        pass
    _spill(life)
    other_bytes = int(life.server.info("tiering")["cold_disk_bytes"])
    limit = max(LEAST_LIMIT, LIMIT_BY_OTHER_DATA * other_bytes)
    life.note("fill a cache of %d MB" % (limit // MB))
    life.server.configuration["max-disk"] = limit
    life.allow(life.server.configuration)
    life.server.must("CONFIG", "SET", "max-disk", limit)
    keys, is_short = [], rng.random() < 0.5
    for _ in range(MOST_WRITTEN_LIMITS * limit // BATCH_BYTES):
        _write_batch(life, keys, is_short)
        if STEPS_REPORT in life.server.process.output(last_bytes=MB):
            break
    else:
        raise Finding("cache", "the cache does not evict in steps: " + life.server.figures())
    _change_ttls(life, keys, limit)
    _answer_misses(life, keys, is_short)
    evicted = set(keys) - set(*_ask(life, [(b"KEYS", b"*")]))
    _write_batch(life, keys, is_short)
    with life.stopped(clean=False):
        life.note("%d of %d keys were evicted" % (len(evicted), len(keys)))
    present = _present(life, keys)
    if present & evicted:
        raise Finding("cache", "the evicted keys %s are back" % short(sorted(present & evicted)))
    if len(present) < (len(keys) - len(evicted)) / 2:
        raise Finding("cache", "only %d keys are left after the kill" % len(present))
    _ask(life, [(b"FLUSHDB",)])
    require_service(life, "cache")
