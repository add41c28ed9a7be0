"""What the suites of replication share: a load of all data types, and comparisons of two servers.

The servers may be Holdfast, Redis from version 6.2 on, or Valkey.
"""

import os
import random
import shutil
import threading

from harness import references
from harness.checks import PATIENCE_S, SHORT_PATIENCE_S, Failed, eventually, expect
from harness.resp import ConnectionLost, ReplyError, parse
from harness.server_clock import let_run
from harness.server_process import REDIS_SERVER, ServerProcess, free_port

DATABASES = (0, 3)
FAR_FUTURE_MS = 4_000_000_000_000
LIBRARY = "#!lua name=shop\nredis.register_function('stock', function() return 7 end)"
# Redis would wait five seconds for more replicas before a full synchronization.
PEER_FLAGS = ["--save", "", "--repl-diskless-sync-delay", "0", "--repl-backlog-size", "64mb"]


def peers() -> list[str]:
    """Debian's redis-server and the newer references. A missing one is reported as a skip."""
    found = [REDIS_SERVER]
    for path, skip in ((references.redis8_server(), references.skip_redis8),
                       (references.valkey_server(), references.skip_valkey)):
        if path:
            found.append(path)
        else:
            skip()
    return found


def peer(binary: str, *flags, **options) -> ServerProcess:
    return ServerProcess(binary, [*PEER_FLAGS, *flags], **options)


class Primary(ServerProcess):
    """A server that keeps its port when it restarts, so that its replicas reconnect."""

    def launch(self):
        self.port = self.port or free_port()
        self._spawn()

    def lose_files(self):
        self.kill()
        shutil.rmtree(self.folder)
        os.mkdir(self.folder)


def run(server, *command):
    """Runs one command on a new connection, and fails on an error."""
    with server.connect(timeout_s=PATIENCE_S) as client:
        return client.must(*command)


def attempt(server, *command):
    with server.connect(timeout_s=PATIENCE_S) as client:
        return client.command(*command)


def info(server, section: str = "replication") -> dict[str, str]:
    with server.connect(timeout_s=PATIENCE_S) as client:
        return client.info(section)


def data_bytes(server) -> int:
    """The used memory without the replication buffers, which grow with the duration of a load."""
    memory = info(server, "memory")
    return int(memory["used_memory"]) - int(memory.get("mem_total_replication_buffers", 0))


def syncs(primary) -> tuple[int, int]:
    """The numbers of full and of partial synchronizations that the primary has served."""
    stats = info(primary, "stats")
    return int(stats["sync_full"]), int(stats["sync_partial_ok"])


def follow(replica, primary) -> None:
    run(replica, "REPLICAOF", "127.0.0.1", primary.port)
    await_link(replica)


def await_link(replica) -> None:
    try:
        eventually("the link is up", lambda: info(replica).get("master_link_status") == "up",
                   PATIENCE_S)
    except Failed as failed:
        raise Failed("%s: %s\n%s" % (failed, info(replica), replica.output())) from None


def await_error(replica, text: str, seconds: int = SHORT_PATIENCE_S) -> dict[str, str]:
    """Waits until INFO names this cause, and returns the fields of that moment."""
    fields: dict[str, str] = {}

    def shown() -> bool:
        fields.clear()
        fields.update(info(replica))
        return text in fields.get("master_link_error", "")
    try:
        eventually("the link reports %r" % text, shown, seconds)
    except Failed as failed:
        raise Failed("%s: %s" % (failed, fields)) from None
    return fields


def catch_up(primary, replica) -> None:
    """Waits until the replica has applied all that the primary has sent so far."""
    await_link(replica)
    offset = int(info(primary)["master_repl_offset"])
    try:
        eventually("the replica reaches offset %d" % offset,
                   lambda: int(info(replica)["slave_repl_offset"]) >= offset, PATIENCE_S)
    except Failed as failed:
        raise Failed("%s: %s" % (failed, info(replica))) from None


def await_received(primary, replica) -> None:
    offset = int(info(primary)["master_repl_offset"])
    eventually("the replica has received offset %d" % offset,
               lambda: int(info(replica)["slave_read_repl_offset"]) >= offset, PATIENCE_S)


def expect_key_outlives_its_time(primary, replica) -> None:
    """The primary removes a key's time while the link is down, and a client reads the key."""
    while True:
        run(primary, "SET", "kept", "v", "PX", 1500)
        catch_up(primary, replica)
        run(replica, "CONFIG", "SET", "masterauth", "wrong", "masteruser", "nobody")
        run(primary, "CLIENT", "KILL", "TYPE", "replica")
        saved = run(primary, "PERSIST", "kept") == 1
        eventually("the key is hidden", lambda: run(replica, "GET", "kept") is None)
        let_run(replica, 0.3)  # The expiry cycle gets its chance.
        run(replica, "CONFIG", "SET", "masterauth", "", "masteruser", "")
        catch_up(primary, replica)
        if saved:  # On a slow machine the key may have expired on the primary.
            break
    expect("the link was resumed", syncs(primary)[0] == 1)
    expect("the key is back", run(replica, "GET", "kept") == b"v")


def knows(server, command: str) -> bool:
    return run(server, "COMMAND", "INFO", command) != [None]


class MixedLoad:
    """Changes keys of all types in a thread, from entering the `with` block until leaving it.

    `field_expiry` adds hash fields that expire. Some keys expire while the load runs.

    The load rests after about 7 MB, until `await_more` is called. Otherwise, it could outrun the
    primary's backlog while a slow machine delays the replica.
    """

    def __init__(self, server, keys: int = 400, value_bytes: int = 100, field_expiry: bool = False):
        self.server, self.keys, self.value_bytes = server, keys, value_bytes
        self.field_expiry = field_expiry
        self.rng = random.Random(1)
        self.batches = self._last_batch = 0
        self._stop = threading.Event()
        self._failure: Exception | None = None
        self._thread = threading.Thread(target=self._loop)

    def __enter__(self):
        self._stop.clear()
        self._allow_more()
        self._thread = threading.Thread(target=self._loop)
        self._thread.start()
        return self

    def __exit__(self, kind, *_):
        self._stop.set()
        self._thread.join()
        if self._failure and kind is None:
            raise Failed("the load failed: %s" % self._failure)
        if kind is None:
            self._delete_short_lived()

    def fill(self, batches: int) -> None:
        with self.server.connect(timeout_s=PATIENCE_S) as client:
            for _ in range(batches):
                self._send_batch(client)

    def await_more(self, batches: int = 10) -> None:
        wanted = self.batches + batches
        self._allow_more(batches)
        eventually("the load goes on", lambda: self.batches >= wanted or self._failure, PATIENCE_S)

    def _allow_more(self, least: int = 0) -> None:
        batch_bytes = 2000 + 11 * self.value_bytes
        self._last_batch = self.batches + max(least, (7 << 20) // batch_bytes)

    def _loop(self) -> None:
        try:
            with self.server.connect(timeout_s=PATIENCE_S) as client:
                while not self._stop.wait(0.002):
                    if self.batches < self._last_batch:
                        self._send_batch(client)
        except (Failed, ConnectionLost, OSError) as failure:
            self._failure = failure

    def _delete_short_lived(self) -> None:
        with self.server.connect() as client:
            for database in DATABASES:
                client.must("SELECT", database)
                client.must("DEL", *("short:%d" % number for number in range(self.keys)))

    def _send_batch(self, client) -> None:
        commands = [["SELECT", self.rng.choice(DATABASES)]]
        while len(commands) < 50:
            commands += self._draw()
        for command, raw in zip(commands, client.pipeline(commands)):
            reply = parse(raw)
            if isinstance(reply, ReplyError) and not reply.startswith(("BUSYGROUP", "ERR no such")):
                raise Failed("%s was answered %s" % (command[:2], reply))
        self.batches += 1

    def _draw(self) -> list[list]:
        rng = self.rng
        number, other = rng.randrange(self.keys), rng.randrange(self.keys)
        value, item = rng.randbytes(self.value_bytes), rng.randrange(200)
        string, count, hash_, list_, set_, zset, stream = (
            "%s:%d" % (kind, number) for kind in ("s", "n", "h", "l", "set", "z", "x"))
        choices = [
            [["SET", string, value]], [["SET", string, value, "PXAT", FAR_FUTURE_MS + item]],
            [["APPEND", string, "x"]], [["SETRANGE", string, item, "y"]], [["DEL", string]],
            [["SETBIT", string, item, 1]], [["RENAME", string, "s:%d" % other]],
            [["INCR", count]], [["INCRBYFLOAT", "f:%d" % number, 0.25]],
            [["SET", "short:%d" % number, item, "PX", 1 + item]], [["INCR", "short:%d" % number]],
            [["HSET", hash_, item, value]], [["HDEL", hash_, item]], [["HINCRBY", hash_, "n", 3]],
            [["RPUSH", list_, value, item]], [["LPOP", list_]],
            [["LMOVE", list_, "l:%d" % other, "LEFT", "RIGHT"]],
            [["PEXPIREAT", list_, FAR_FUTURE_MS]], [["PERSIST", list_]],
            [["SADD", set_, item, item + 1, value]], [["SPOP", set_]],
            [["SINTERSTORE", "common:%d" % number, set_, "set:%d" % other]],
            [["ZADD", zset, item / 4, value]], [["ZINCRBY", zset, 1.5, item]], [["ZPOPMIN", zset]],
            [["GEOADD", "g:%d" % number, item / 2, item / 4, item]],
            [["PFADD", "p:%d" % number, item]], [["PUBLISH", "news", item]],
            [["XADD", stream, "MAXLEN", 30, "*", "f", value]],
            [["XGROUP", "CREATE", stream, "g", 0, "MKSTREAM"],
             ["XREADGROUP", "GROUP", "g", "c%d" % (item % 3), "COUNT", 2, "STREAMS", stream, ">"]],
            [["MULTI"], ["INCR", count], ["LPUSH", list_, item], ["SADD", set_, item], ["EXEC"]],
            [["EVAL", "redis.call('incr', KEYS[1]) return redis.call('spop', KEYS[2])", 2, count,
              set_]],
            [["HSET", "large", rng.randrange(5000), value]], [["RPUSH", "long", value]],
        ]
        if self.field_expiry:
            choices += [[["HSET", hash_, item, 1],
                         ["HPEXPIREAT", hash_, FAR_FUTURE_MS + item, "FIELDS", 1, item]],
                        [["HPERSIST", hash_, "FIELDS", 1, item]]]
        return rng.choice(choices)


_READS = {"string": ["GET"], "hash": ["HGETALL"], "list": ["LRANGE", 0, -1], "set": ["SMEMBERS"],
          "zset": ["ZRANGE", 0, -1, "WITHSCORES"], "stream": ["XRANGE", "-", "+"]}


def _ask_each(client, commands: list[list]) -> list:
    return [parse(raw) for start in range(0, len(commands), 200)
            for raw in client.pipeline(commands[start:start + 200])]


def _groups(client, key: bytes) -> list:
    groups = []
    for flat in client.must("XINFO", "GROUPS", key):
        group = dict(zip(flat[::2], flat[1::2]))
        pending = client.must("XPENDING", key, group[b"name"], "-", "+", 100_000)
        groups.append((group[b"name"], group[b"last-delivered-id"],
                       [(entry, consumer, count) for entry, consumer, _, count in pending]))
    return groups


def _normal(client, key: bytes, kind: str, value, field_expiry: bool):
    if kind == "hash":
        fields = sorted(zip(value[::2], value[1::2]))
        times = field_expiry and client.must("HPEXPIRETIME", key, "FIELDS", len(fields),
                                             *(name for name, _ in fields))
        return fields, times
    if kind == "zset":
        return [(member, float(score)) for member, score in zip(value[::2], value[1::2])]
    if kind == "stream":
        return value, _groups(client, key)
    if key.startswith(b"p:"):  # Equal HyperLogLogs may differ in their bytes.
        return client.must("PFCOUNT", key)
    return sorted(value) if kind == "set" else value


def contents(server, field_expiry: bool = False, exact_times: bool = True) -> dict:
    """The type, value and expiry of every key, read with ordinary commands."""
    found = {}
    with server.connect(timeout_s=PATIENCE_S) as client:
        for database in DATABASES:
            client.must("SELECT", database)
            keys = client.must("KEYS", "*")
            kinds = _ask_each(client, [["TYPE", key] for key in keys])
            values = _ask_each(client, [[_READS[kind][0], key, *_READS[kind][1:]]
                                        for key, kind in zip(keys, kinds)])
            times = _ask_each(client, [["PEXPIRETIME" if exact_times else "PTTL", key]
                                       for key in keys])
            for key, kind, value, expiry in zip(keys, kinds, values, times):
                found[database, key] = (kind, _normal(client, key, kind, value, field_expiry),
                                        expiry if exact_times else expiry > 0)
    return found


def expect_equal(first, second, field_expiry: bool = False) -> int:
    """Fails unless both servers hold the same data. Returns the number of keys."""
    exact_times = knows(first, "pexpiretime") and knows(second, "pexpiretime")
    ours, theirs = (contents(each, field_expiry, exact_times) for each in (first, second))
    for key in sorted(ours.keys() | theirs.keys()):
        if ours.get(key) != theirs.get(key):
            raise Failed("key %s differs: %.300r and %.300r" %
                         (key, ours.get(key), theirs.get(key)))
    return len(ours)
