"""A server that stores long strings, and a history of writes that knows their possible values.

The first line of a value is its key and version, from which the rest follows.
"""

import contextlib
import glob
import math
import os
import random
import zlib

from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import info
from harness.resp import ReplyError, encode, parse
from harness.server_process import ServerProcess
from textures import TEXTURES, pool

FLAGS = ["--enable-debug-command", "yes", "--maxmemory", "8mb", "--warmup", "no"]
BATCH = 16
DAY_S = 86_400


def value_of(key, version, size=None):
    """Returns random bytes or text, by default of 1 KB to 200 KB."""
    head = b"%s %d\n" % (key, version)
    rng = random.Random(zlib.crc32(head))
    size = size or int(math.exp(rng.uniform(math.log(1000), math.log(200_000))))
    start = rng.getrandbits(19)
    return head + pool(rng.choice((*TEXTURES, "random", "random")))[start:start + size - len(head)]


def describe(value):
    return "%.30r with %d bytes" % (value, len(value)) if isinstance(value, bytes) else repr(value)


class Store:
    """A server in a new subfolder, and a connection to it."""

    def __init__(self, options, folder, *flags):
        self.folder = os.path.join(folder, "data-%d" % len(os.listdir(folder)))
        os.mkdir(self.folder)
        self.server = ServerProcess(options.server, [*FLAGS, *flags], self.folder,
                                    ready_timeout_s=PATIENCE_S)
        self.client = self.server.connect(timeout_s=PATIENCE_S)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.client.close()
        self.server.kill()

    def restart(self):
        self.server.kill()
        self.client.close()
        self.client = self.server.start().connect(timeout_s=PATIENCE_S)

    def must(self, *command):
        return self.client.must(*command)

    def field(self, name):
        return int(info(self.server, "everything")[name])

    def run(self, commands):
        for at in range(0, len(commands), BATCH):
            yield from map(parse, self.client.pipeline(commands[at:at + BATCH]))

    def write(self, values, *options):
        replies = set(self.run([("SET", key, value, *options) for key, value in values.items()]))
        expect("SET is answered %r" % replies, replies == {"OK"})

    def read(self, keys):
        return zip(keys, self.run([("GET", key) for key in keys]))

    def expect_values(self, when, values):
        for key, found in self.read(list(values)):
            expect("%s, %r is %s instead of %s"
                   % (when, key, describe(found), describe(values[key])), found == values[key])

    def piece_tables(self):
        """Returns the size of each live piece table. The tests store no paged values."""
        sizes = {}
        for path in glob.glob(os.path.join(self.folder, "live-tier", "*.sst")):
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as table:
                size = table.seek(0, os.SEEK_END)
                table.seek(max(0, size - 65_536))
                if b"holdfast.pieces" in table.read():
                    sizes[path] = size
        return sizes

    def table_bytes(self):
        """Returns the size of all tables, including those of checkpoints."""
        sizes = {}
        for path in glob.glob(os.path.join(self.folder, "**", "*.sst"), recursive=True):
            with contextlib.suppress(FileNotFoundError):
                status = os.stat(path)
                sizes[status.st_ino] = status.st_size
        return sum(sizes.values())

    def spill(self):
        self.must("DEBUG", "SPILL")
        eventually("strings are stored in piece tables", self.piece_tables)


class History:
    """Makes random writes, and knows the versions that each key may have. None means absent."""

    def __init__(self, rng, keys, evicts):
        self.rng, self.evicts, self.version = rng, evicts, 0
        self.evicted = 0
        self.keys = [b"key:%d" % number for number in range(keys)]
        self.allowed = {key: {None} for key in self.keys}

    def draw(self, keys):
        """Returns a command for each key, and the versions that the key may have after it."""
        for key in keys:
            self.version += 1
            write, chance = ("SET", key, value_of(key, self.version)), self.rng.random()
            if chance < 0.08:
                yield ("DEL", key), {None}
            elif chance < 0.16:
                yield (*write, "PX", self.rng.randrange(1, 3000)), {self.version, None}
            else:
                yield (*write, *(("EX", DAY_S) if chance < 0.4 else ())), {self.version}

    def write(self, store, keys):
        writes = list(self.draw(keys))
        for (command, versions), reply in zip(writes, store.run([each for each, _ in writes])):
            expect("%r is answered %r" % (command[:2], reply), not isinstance(reply, ReplyError))
            self.allowed[command[1]] = versions

    def write_without_waiting(self, store, keys):
        for command, versions in self.draw(keys):
            store.client.send(encode(*command))
            self.allowed[command[1]] |= versions

    def check(self, store, when, keys):
        """What a read has seen is final, except that the key may still expire or be evicted."""
        for key, found in store.read(keys):
            allowed = self.allowed[key]
            if found is None:
                expect("%s, %r is absent instead of %r" % (when, key, allowed),
                       self.evicts or None in allowed)
                self.evicted += None not in allowed
                self.allowed[key] = {None}
                continue
            versions = {each for each in allowed if each and found == value_of(key, each)}
            expect("%s, %r is %s, but its version must be in %r"
                   % (when, key, describe(found), allowed), versions)
            expires = None in allowed and store.must("PTTL", key) != -1
            self.allowed[key] = versions | ({None} if expires else set())
