#!/usr/bin/env python3
"""Data directories and backups move between builds, such as those with different RocksDB versions.

    exchange_files.py BUILD_FOLDER BUILD_FOLDER...

For each pair, the builds alternate in changing one directory and are killed each time. The other
build then verifies and opens that directory and a backup of it.
"""

import itertools
import os
import random
import subprocess
import sys
import tempfile

from harness import typed_keys
from harness.checks import PATIENCE_S, expect
from harness.resp import parse
from harness.server_process import ServerProcess

ROUNDS = 4
# The values are stored in their rows, in tables of separate strings, and in pieces.
COUNT_BY_BYTES = {200: 20_000, 8000: 500, 2_000_000: 2}
BATCH = 500


def start(build, folder):
    return ServerProcess(os.path.join(build, "server", "holdfast-server"),
                         ["--maxmemory", "8mb", "--enable-debug-command", "local"], folder)


def send(client, commands):
    return [parse(reply) for first in range(0, len(commands), BATCH)
            for reply in client.pipeline(commands[first:first + BATCH])]


def change(client, model, rng, number):
    """Deletes a fifth of the keys, and adds strings that compress by half, and a large hash."""
    deleted = rng.sample(sorted(model), len(model) // 5)
    commands = [("DEL", key) for key in deleted]
    for key in deleted:
        del model[key]
    for size, count in COUNT_BY_BYTES.items():
        for index in range(count):
            key = f"{number}:{size}:{index}"
            model[key] = rng.randbytes(size // 2).hex().encode()
            commands.append(("SET", key, model[key], *(("EX", 100_000) if index % 3 else ())))
    fields = model[f"hash:{number}"] = {b"%d" % n: rng.randbytes(100) for n in range(20_000)}
    commands += [("HSET", f"hash:{number}", *pair) for pair in fields.items()]
    expect("all writes succeed", all(reply in ("OK", 1) for reply in send(client, commands)))


def expect_data(build, folder, model):
    subprocess.run([os.path.join(build, "tools", "aof-check"), folder], check=True,
                   stdout=subprocess.DEVNULL, timeout=PATIENCE_S)
    with start(build, folder) as server, server.connect(timeout_s=PATIENCE_S) as client:
        replies = send(client, [("HGETALL" if isinstance(value, dict) else "GET", key)
                                for key, value in model.items()])
        for (key, value), reply in zip(model.items(), replies):
            found = dict(zip(reply[::2], reply[1::2])) if isinstance(reply, list) else reply
            expect(f"{build} has the value of {key}", found == value)
        typed_keys.expect_keys(server, build)
        expect(f"{build} has no other keys", client.must("DBSIZE") == len(model)
               + len(typed_keys.DOCUMENTS) + len(typed_keys.CAPACITIES))
        server.kill()


def exchange(builds, top):
    rng, model, data = random.Random(1), {}, tempfile.mkdtemp(dir=top)
    for number in range(ROUNDS):
        writer, reader = builds[number % 2], builds[1 - number % 2]
        backup = tempfile.mkdtemp(dir=top)
        with start(writer, data) as server, server.connect(timeout_s=PATIENCE_S) as client:
            if number == 0:
                typed_keys.create_keys(server)
            change(client, model, rng, number)
            client.must("COMPACT" if number >= 2 else "SAVE")
            client.must("BACKUP", "TO", backup)
            server.kill()
        for folder in (backup, data):
            expect_data(reader, folder, model)
        print(f"{reader} has read {len(model)} keys from {writer}", flush=True)


def main(builds):
    for pair in itertools.combinations(map(os.path.abspath, builds), 2):
        with tempfile.TemporaryDirectory() as top:
            exchange(pair, top)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]) if len(sys.argv) > 2 else __doc__)
