"""Disturbances by clients that wait, listen, stop reading or leave."""

from harness.checks import wait_until
from harness.resp import ReplyError
from swarm.commands import SCRATCH, whole
from swarm.connections import EVERYTHING, complete
from swarm.datatypes import TYPES
from swarm.disturbances import accepted, disturbance
from swarm.finding import Finding, short
from swarm.model import Operation
from swarm.population import MB, log_uniform, random_bytes

JOB = b"job"
UNREAD_BYTES = 12 * MB  # This is more than the kernel's socket buffers take.


class Waiter:
    """A blocking command at the end of a lane's pipeline, and the write that wakes it."""

    def __init__(self, round_, lane):
        self.lane, self.operation = lane, None
        queue = SCRATCH + b"queue:%d" % next(round_.life.traffic.counter)
        lists = [key for request in lane.requests for each in request.operations
                 for key in each.keys[:1] if key[1].startswith(b"list:")]
        self.push, self.pop = (b"RPUSH", queue, JOB), (b"LPOP", queue)
        way = round_.rng.randrange(5)
        if way == 0:
            lane.tail, self.expected = (b"BZPOPMIN", queue, b"0"), [queue, JOB, b"1"]
            self.push, self.pop = (b"ZADD", queue, b"1", JOB), (b"ZSCORE", queue, JOB)
        elif way == 1:
            lane.tail = (b"XREAD", b"BLOCK", b"0", b"STREAMS", queue, b"0")
            self.expected = [[queue, [[b"1-0", [JOB, JOB]]]]]
            self.push, self.pop = (b"XADD", queue, b"1-0", JOB, JOB), None
        elif way == 2 or not lists:
            lane.tail, self.expected = (b"BLPOP", queue, b"0"), [queue, JOB]
        else:
            lane.tail, self.expected = (b"BLMOVE", queue, lists[0][1], b"LEFT", b"RIGHT", b"0"), JOB
            self.operation = Operation(lane.tail, lists[:1], lambda state: (
                JOB, TYPES["list"].state((*(state[0] if state else ()), JOB), state)))
        lane.depth = EVERYTHING

    def answered(self):
        self.lane.read()
        return len(self.lane.replies) > self.lane.awaited

    def wake(self, round_, writer):
        server, lane = round_.server, self.lane
        if not self.answered():
            writer.send([(b"SELECT", b"%d" % lane.database), self.push, self.pop or (b"PING",)])
            overtaken = complete(writer, server.bound_s)
            if not accepted(short(self.push), writer.replies[-2], *round_.refusals):
                return
            if self.pop and overtaken is not None and not wait_until(self.answered, 0.2):
                raise Finding("waiter", "%s was overtaken by a later pop" % short(lane.tail))
        lane.awaited += 1
        reply = complete(lane, server.bound_s)
        if self.operation and not accepted(short(lane.tail), reply, *round_.refusals):
            return
        if reply != self.expected:
            raise Finding("waiter", "%s was answered %s" % (short(lane.tail), short(reply)))
        if self.operation:
            round_.model.acknowledge(self.operation, reply)


@disturbance("lanes")
def workers_that_wait(round_):
    server, writer = round_.server, round_.connect()
    waiters = [Waiter(round_, lane) for lane in round_.lanes]
    yield
    # Each waiter has a key of its own. blocked_clients would also count those that wait for memory.
    if not wait_until(lambda: int(server.info("clients")["total_blocking_keys"]) + sum(
            waiter.answered() for waiter in waiters) >= len(waiters), server.bound_s):
        raise Finding("hang", "blocking commands neither waited nor were answered")
    for waiter in waiters:
        waiter.wake(round_, writer)


@disturbance("lanes")
def clients_that_leave(round_):
    for lane in round_.lanes[::2]:
        lane.leaves, lane.depth = True, min(lane.depth, 16)
        round_.idle_bytes += max(request.bytes for request in lane.requests)
    yield


@disturbance("readers")
def clients_that_stop_reading(round_):
    traffic = round_.life.traffic
    for _ in range(round_.rng.randint(1, 2)):
        shapes, size = [], 0
        while size < UNREAD_BYTES and len(shapes) < 400:
            shapes.append(round_.rng.choice(traffic.shapes))
            size += shapes[-1].bytes
        round_.idle_bytes += max(shape.bytes for shape in shapes)
        round_.send_without_reading([(b"SELECT", b"%d" % traffic.home)] + [
            whole(traffic.target(shape, traffic.home)).args for shape in shapes])
    yield


def _listener(round_, *commands, invalidations=False):
    listener = round_.connect(invalidations)
    listener.send([(b"CLIENT", b"ID"), *commands])
    complete(listener, round_.server.bound_s)
    return listener


@disturbance("subscribers")
def subscribers(round_):
    """One subscriber must get every message in order, while another one never reads."""
    rng = round_.rng
    reader = _listener(round_, (b"SUBSCRIBE", b"news"))
    round_.send_without_reading([(b"PSUBSCRIBE", b"*")])
    messages = [random_bytes(rng, log_uniform(rng, 1, 20_000)) for _ in range(40)]
    noise = [random_bytes(rng, 200_000)] * rng.choice((0, 40))
    round_.meanwhile(*([b"PUBLISH", b"news", message] for message in messages),
                     *([b"PUBLISH", b"noise", message] for message in noise),
                     to=round_.server.front)
    yield
    reader.awaited += len(messages)
    complete(reader, round_.server.bound_s)
    if reader.replies[2:] != [[b"message", b"news", message] for message in messages]:
        raise Finding("messages", "a subscriber got %s" % short(reader.replies[2:]))


@disturbance("tracking")
def tracking(round_):
    """The lanes' reads are tracked, and a change of a tracked key must be announced."""
    server, marker = round_.server, SCRATCH + b"tracked"
    listener = _listener(round_, (b"SUBSCRIBE", b"__redis__:invalidate"), invalidations=True)
    track = (b"CLIENT", b"TRACKING", b"ON", b"REDIRECT", b"%d" % listener.replies[0])
    for lane in round_.lanes:
        lane.requests[0].commands += (track + round_.rng.choice(((), (), (b"BCAST",))),)
    tracker = round_.connect()
    yield
    tracker.send([track, (b"GET", marker)])
    complete(tracker, server.bound_s)
    if isinstance(server.command("SET", marker, 1), ReplyError):
        return

    def announced():
        listener.read()
        return any(marker in (message[2] or ()) for message in listener.replies[2:])
    if not wait_until(announced, server.bound_s):
        raise Finding("messages", "the change of a tracked key was not announced")


RELEASE = b"""redis.call('DEL', KEYS[1])
redis.call('XGROUP', 'CREATE', KEYS[1], 'g', '0', 'MKSTREAM')
for id = 1, 3 do redis.call('XADD', KEYS[1], id, 'f', 'v') end
redis.call('XREADGROUP', 'GROUP', 'g', 'a', 'STREAMS', KEYS[1], '>')
return redis.call('XNACK', KEYS[1], 'g', 'FAIL', 'IDS', 2, 3, 1)"""
CLAIM = b"""if redis.call('EXISTS', KEYS[1]) == 0 then return {} end
local read = redis.call('XREADGROUP', 'GROUP', 'g', 'b', 'CLAIM', 9999999, 'STREAMS', KEYS[1], '>')
local first, second = read[1][2][1][1], read[1][2][2][1]
local deleted = redis.call('XACKDEL', KEYS[1], 'g', 'ACKED', 'IDS', 2, first, second)
return {first, second, deleted, redis.call('XLEN', KEYS[1]), redis.call('DEL', KEYS[1])}"""


@disturbance("released jobs")
def released_jobs(round_):
    """Jobs that were released before the round are claimed after it, in the order of their release.
    A full server may refuse the scripts, and the key may be dropped meanwhile."""
    queue = SCRATCH + b"released:%d" % next(round_.life.traffic.counter)
    excuses = round_.refusals
    released = accepted("XNACK", round_.server.command("EVAL", RELEASE, 1, queue), *excuses)
    yield
    reply = round_.server.command("EVAL", CLAIM, 1, queue) if released else []
    if accepted("CLAIM", reply, *excuses) and reply not in ([], [b"3-0", b"1-0", [1, 1], 1, 1]):
        raise Finding("reply", "released jobs were claimed as %s" % short(reply))
