"""The sizes of new values drift while a few of the old keys stay in use.

Those keys keep the allocator's pages of the old sizes alive, so the resident size grows although
the allocated bytes stay at the limit. A script writes the keys, which is much cheaper than sending
them. They are in a database that the model does not follow.

The peak of the resident size must keep to the formula in docs/eviction.md.
"""

from harness.resp import ReplyError
from swarm import invariants
from swarm.configuration import MB
from swarm.finding import Finding, short
from swarm.service import require_service

DATABASE = b"2"
# Under a smaller limit, the constant of the formula would hide the growth.
LIMIT = 64 * MB
# The allocator has several values of each of these sizes on one run of pages.
SIZES = (800, 1150, 1700, 2400, 3400, 4700, 6800)
STEPS, BATCH, POPULAR_EVERY = 4, 400, 10

VALUE = b"local function value(i) return i .. string.rep('x', ARGV[1] - #tostring(i)) end "
WRITE = VALUE + (b"for i = ARGV[2], ARGV[2] + %d do "
                 b"redis.call('SET', ARGV[1] .. ':' .. i, value(i)) end return 1" % (BATCH - 1))


def _value(name):
    size, number = name.split(b":")
    return number.ljust(int(size), b"x")


def _ask(life, commands):
    replies = life.ask([(b"SELECT", DATABASE), *commands])
    for args, reply in zip(commands, replies[1:]):
        if isinstance(reply, ReplyError):
            raise Finding("reply", "%s was answered %s" % (short(args), short(reply)))
    return replies[1:]


def _write_one_size(life, rng, size, popular):
    batches = LIMIT // size // BATCH
    for batch in range(batches):
        numbers = rng.sample(range(batch * BATCH, (batch + 1) * BATCH), BATCH // POPULAR_EVERY)
        popular.append((b"TOUCH", *(b"%d:%d" % (size, number) for number in numbers)))
        _ask(life, [(b"EVAL", WRITE, b"0", b"%d" % size, b"%d" % (batch * BATCH)),
                    popular[-1], popular[-1]])
        if batch % (batches // 4) == 0:
            for first in range(0, len(popular), 20):
                _ask(life, popular[first:first + 20])


def _check_values(life, rng, popular, may_drop):
    for _, *names in rng.sample(popular, 20):
        for name, value in zip(names, *_ask(life, [(b"MGET", *names)])):
            if value != _value(name) and not (may_drop and value is None):
                raise Finding("contents", "%s has the value %s" % (short(name), short(value)))


def drifting_sizes(life, rng):
    """The peak of the resident size must keep to the formula, and moved values must be intact."""
    settings = {"maxmemory": LIMIT, "max-disk": 0,
                "eviction-action": rng.choice(("spill", "spill", "drop")),
                "maxmemory-policy": rng.choice(("allkeys-lru", "allkeys-lfu", "allkeys-s3fifo",
                                                "allkeys-adaptive"))}
    sizes = sorted(rng.sample(SIZES, STEPS), reverse=rng.random() < 0.3)
    with life.stopped(clean=True, changes=settings):
        life.note("the sizes of values drift: %s" % sizes)
    life.durability.allow_snapshot()
    server, popular = life.server, []
    for size in sizes:
        _write_one_size(life, rng, size, popular)
        invariants.check_peak_resident_size(server)
    _check_values(life, rng, popular, may_drop=settings["eviction-action"] == "drop")
    _ask(life, [(b"FLUSHDB",)])
    if not server.configuration.keeps_nothing:
        require_service(life, "drift")
