#!/usr/bin/env python3
"""After kill -9 and damage to the data directory, the advised repair makes the server start.

With drop and with spill, before and after a snapshot: a flipped byte in a frame, in the header line
of a log file or in the manifest, and a manifest that is lost or empty. The command is taken from
the server's refusal. Only damage to a frame may cost writes, and then only the newest ones.
"""

import glob
import os
import re
import shutil
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "compat"))

from harness.aof_checker import run_aof_check  # noqa: E402
from harness.cases import run_campaign  # noqa: E402
from harness.checks import Failed, expect  # noqa: E402
from harness.server_process import ServerFailed, ServerProcess, aof_check, logged  # noqa: E402
from log_cases import listing, rewrite  # noqa: E402

WRITES = 30
WRITES_PER_SNAPSHOT = 10
DAMAGED_WRITE = 25


def item(number):
    return b"item number %02d" % number


def newest_log(folder):
    files = glob.glob(os.path.join(folder, "appendonlydir", "*.incr.aof"))
    return max(files, key=lambda path: int(path.split(".")[-3]))


def manifest(folder):
    return os.path.join(folder, "appendonlydir", "appendonly.aof.manifest")


def flip(path, text):
    """Changes the last byte of the first occurrence of `text`."""
    with open(path, "r+b") as file:
        file.seek(file.read().index(text) + len(text) - 1)
        file.write(bytes([text[-1] ^ 2]))


# What is done to the directory, and how many writes are left after the repair.
DAMAGES = {
    "frame": (lambda folder: flip(newest_log(folder), item(DAMAGED_WRITE)), DAMAGED_WRITE),
    "header line": (lambda folder: flip(newest_log(folder), b",id="), WRITES),
    "flipped manifest": (lambda folder: flip(manifest(folder), b"key="), WRITES),
    "empty manifest": (lambda folder: os.truncate(manifest(folder), 0), WRITES),
    "lost manifest": (lambda folder: os.remove(manifest(folder)), WRITES),
}


def write_and_kill(binary, flags, folder, snapshots):
    with ServerProcess(binary, flags, folder=folder) as server:
        with server.connect() as client:
            for number in range(WRITES):
                if snapshots and number and number % WRITES_PER_SNAPSHOT == 0:
                    rewrite(server)
                client.must("RPUSH", "items", item(number))
        server.kill()


def refusal(binary, flags, folder):
    try:
        with ServerProcess(binary, flags, folder=folder):
            raise Failed("the server starts on the damaged directory")
    except ServerFailed as failed:
        return str(failed)


def repair(binary, flags, folder, left):
    before = listing(folder)
    said = refusal(binary, flags, folder)
    advice = re.search(r"'aof-check --fix ([^']+)'", said)
    expect("no repair is advised: " + said, advice)
    run_aof_check(advice[1], status=1)
    expect("the refusal or the check changed files", listing(folder) == before)
    fixed = run_aof_check("--fix", "--yes", advice[1], status=None)
    expect("the repair fails: " + fixed.stdout + fixed.stderr, fixed.returncode == 0)
    wanted = [item(number) for number in range(left)]
    for _ in range(2):  # the second start shows that the repaired log takes new writes
        with ServerProcess(binary, flags, folder=folder) as server:
            with server.connect() as client:
                found = client.must("LRANGE", "items", 0, -1)
                expect("after the repair: %r" % found, found == wanted)
                client.must("RPUSH", "items", "more")
                wanted.append(b"more")
            server.kill()


def run_configuration(binary, action, snapshots):
    flags = logged("always", ["--eviction-action", action, "--snapshot-keep", 2,
                              "--aof-ring-size", "1mb"])
    with tempfile.TemporaryDirectory(prefix="holdfast-repair-") as top:
        original = os.path.join(top, "original")
        os.mkdir(original)
        write_and_kill(binary, flags, original, snapshots)
        for name, (damage, left) in DAMAGES.items():
            folder = os.path.join(top, name.replace(" ", "-"))
            shutil.copytree(original, folder)
            damage(folder)
            try:
                repair(binary, flags, folder, left)
            except (Failed, ServerFailed) as failed:
                return "%s, snapshots %s, %s: %s" % (action, snapshots, name, failed)
    return None


def run(options):
    if not aof_check():
        sys.exit("aof-check is not built (or set $AOF_CHECK)")
    for action in ("drop", "spill"):
        for snapshots in (False, True):
            if problem := run_configuration(options.server, action, snapshots):
                return [problem]
        print("%s: every advised repair works" % action, flush=True)
    return []


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run))
