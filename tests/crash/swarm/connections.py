"""Connections that work side by side in one thread.

Each lane has keys of its own, so the order of the commands on a key is known although the lanes
race in the server.
"""

import select
import time

from harness.resp import ConnectionLost, ReplyError
from swarm.finding import Finding, short
from swarm.framing import Request

EVERYTHING = 1 << 30
POLL_S = 0.02


def encode(commands):
    parts = []
    for args in commands:
        parts.append(b"*%d\r\n" % len(args))
        parts += [b"$%d\r\n%b\r\n" % (len(arg), arg) for arg in args]
    return b"".join(parts)


class Parser:
    """Parses RESP2 as it arrives. Unlike resp.Client it never reads a long reply twice."""

    def __init__(self):
        self.replies = []
        self._chunks, self._missing = [], 0
        self._open = []  # The arrays that are not complete, each with its length.

    @property
    def in_array(self):
        return bool(self._open)

    def fail_reply(self, error):
        """Discards the incomplete reply, whose place the error takes."""
        self._chunks, self._missing, self._open = [], 0, []
        self.replies.append(ReplyError(error))

    def feed(self, chunk):
        self._chunks.append(chunk)
        self._missing -= len(chunk)
        if self._missing > 0:
            return
        data, at, arrays = b"".join(self._chunks), 0, self._open
        while (end := data.find(b"\r\n", at)) >= 0:
            kind, head, after = data[at], data[at + 1:end], end + 2
            if kind in b"$*" and head == b"-1":
                value = None
            elif kind == 36:  # $
                after += int(head) + 2
                if after > len(data):
                    self._missing = after - len(data)
                    break
                value = data[end + 2:after - 2]
            elif kind == 42:  # *
                value = []
                if head != b"0":
                    arrays.append((value, int(head)))
                    at = after
                    continue
            else:
                value = self._line(kind, head)
            at = after
            while arrays:
                items, length = arrays[-1]
                items.append(value)
                if len(items) < length:
                    break
                value = arrays.pop()[0]
            else:
                self.replies.append(value)
        self._chunks = [data[at:]] if at < len(data) else []

    @staticmethod
    def _line(kind, head):
        if kind == ord(":"):
            return int(head)
        if kind == ord("-"):
            return ReplyError(head.decode("latin-1"))
        if kind == ord("+"):
            return head
        raise Finding("reply", "a reply begins with %r" % (bytes([kind]) + head[:40]))


class Connection:
    """A socket that never blocks, with what is still to be sent and the replies so far."""

    def __init__(self, server, invalidations=False):
        self.server = server
        self.commands = []  # These have been sent, in the order of their replies.
        self.socket, self.route = server.open_socket(invalidations)
        self.socket.setblocking(False)
        self.parser = Parser()
        self.replies = self.parser.replies
        self.output = memoryview(b"")
        self.awaited = 0
        self.progress_at = time.monotonic()
        self.patience = 1  # This multiplies the bound for replies.
        # Otherwise maxmemory-clients could close the connection. It can do so before this command
        # has run, too, so a round makes all its connections before any client takes much memory.
        self.send([(b"CLIENT", b"NO-EVICT", b"ON")])
        complete(self, server.bound_s)
        self.replies.clear()
        self.commands.clear()
        self.awaited = 0

    def fileno(self):
        return self.socket.fileno()

    def close(self):
        self.socket.close()

    @property
    def waiting(self):
        return len(self.replies) < self.awaited or bool(self.output)

    def send(self, commands, replies=None):
        self.commands += commands
        self.output = memoryview(bytes(self.output) + encode(commands))
        self.awaited += len(commands) if replies is None else replies
        self.progress_at = time.monotonic()
        self.write()

    def write(self):
        try:
            self.output = self.output[self.socket.send(self.output):]
        except BlockingIOError:
            pass

    def read(self):
        try:
            chunk = self.socket.recv(1 << 18)
        except BlockingIOError:
            return
        except ConnectionResetError:
            if not self._is_cut_by_damage():
                raise
            chunk = b""
        if not chunk and self._is_cut_by_damage():
            self._go_on_after_damage()
            return
        if not chunk:
            raise ConnectionLost("the server closed a connection (%s)" % self.route)
        self.progress_at = time.monotonic()
        self.parser.feed(chunk)

    def _is_cut_by_damage(self):
        return (self.parser.in_array and self.server.process.process.poll() is None
                and "closed in the middle of a reply" in self.server.process.output(1 << 16))

    def _go_on_after_damage(self):
        """A long reply that meets damage ends its connection. That counts as the damage error,
        which is a finding unless there is damage. The later commands have not run, and are sent
        again."""
        self.parser.fail_reply("IOERR the connection was closed in the middle of a reply")
        answered = len(self.replies)
        successor = Connection(self.server)
        successor.send([args for args in self.commands[:answered] if args[0] == b"SELECT"])
        complete(successor, self.server.bound_s)
        self.socket.close()
        self.socket = successor.socket
        self.output = memoryview(encode(self.commands[answered:]))
        self.progress_at = time.monotonic()

    def describe(self):
        return "a client"


class Lane(Connection):
    """A connection that sends its requests in pipelines of `depth`.

    It starts when the share `delay` of the other lanes' requests has been sent. A blocking command
    in `tail` goes out with the last pipeline, and the lane does not wait for its reply.
    """

    def __init__(self, server, requests, database=0, depth=EVERYTHING, delay=0.0):
        super().__init__(server)
        self.requests = [Request((b"SELECT", b"%d" % database)), *requests]
        self.database, self.depth, self.delay = database, depth, delay
        self.sent = 0
        self.tail = None
        self.leaves = False  # If true, the lane closes after its last pipeline, without reading.

    @property
    def done(self):
        if self.leaves and self.sent == len(self.requests):
            return not self.output
        return self.sent == len(self.requests) and not self.waiting

    def advance(self):
        if self.waiting or self.sent == len(self.requests):
            return
        batch = self.requests[self.sent:self.sent + self.depth]
        self.sent += len(batch)
        commands = [args for request in batch for args in request.commands]
        tail = [self.tail] if self.tail and self.sent == len(self.requests) else []
        self.send(commands + tail, replies=len(commands))

    def answers(self):
        """Each request that was sent, with its replies, or with None if some are missing."""
        at = 0
        for request in self.requests[:self.sent]:
            start, at = at, at + len(request.commands)
            yield request, self.replies[start:at] if at <= len(self.replies) else None

    def describe(self):
        waiting = next((request for request, replies in self.answers() if replies is None), None)
        return "%s %s" % (type(waiting).__name__, short(waiting.commands)) if waiting else "a lane"


def pump(connections, bound_s):
    """Sends and receives once. A connection that has waited for over `bound_s` is a finding."""
    waiting = [each for each in connections if each.waiting]
    readable, writable, _ = select.select(waiting, [each for each in waiting if each.output], [],
                                          POLL_S)
    for each in writable:
        each.write()
    for each in readable:
        each.read()
    now = time.monotonic()
    for each in waiting:
        if now - each.progress_at > bound_s * each.patience and each not in readable:
            raise Finding("hang", "%s got no reply through %s within %.0f s"
                          % (each.describe(), each.route, bound_s * each.patience))


def complete(connection, bound_s):
    """Waits for all the replies that a connection expects, and returns the last one."""
    connection.progress_at = time.monotonic()
    while connection.waiting:
        pump([connection], bound_s)
    return connection.replies[-1] if connection.replies else None


def exchange(lanes, bound_s, observers=(), stop_at=None):
    """Runs the lanes to their end, or until the share `stop_at` of their requests has been sent.

    Observers are connections with a method `observe`, which is called between the turns.
    """
    total = sum(len(lane.requests) for lane in lanes if not lane.delay)
    active = list(lanes)
    while active:
        share = sum(lane.sent for lane in lanes if not lane.delay) / max(total, 1)
        for lane in active:
            if share >= lane.delay or not total:
                lane.advance()
        for observer in observers:
            observer.observe()
        for lane in [lane for lane in active if lane.done]:
            active.remove(lane)
            if lane.leaves:
                lane.close()
        if active:
            pump(active + list(observers), bound_s)
        if stop_at is not None and share >= stop_at:
            return


class Action(Lane):
    """Calls a function when the share `delay` of the round's requests has been sent."""

    def __init__(self, server, function, delay):
        super().__init__(server, [], delay=delay)
        self.function = function

    def advance(self):
        if not self.sent:
            self.function()
        super().advance()


def call_at(round_, delay, function):
    round_.errands.append(round_.own(Action(round_.server, function, delay)))
