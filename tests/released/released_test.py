#!/usr/bin/env python3
"""The files that a released version wrote still open, with everything that they held.

    released_test.py [--server PATH] [--only NAME] [--clusters | --sharded] VERSION

VERSION.tar.xz holds data directories as that version left them (stopped, killed, with and without a
log, larger than memory), each beside a NAME.json. For 0.1.0, which had only strings, that file is
{database: {key in hex: [value, expiry in ms]}}; described_case.py has the format of later versions.
A new release adds its archive, and the existing ones are never edited. Each run also plants
differences and must find them.

The clusters need libraft, so they are checked separately, with --clusters and --sharded.
"""

import argparse
import hashlib
import json
import os
import sys
import tarfile
import tempfile
from pathlib import Path

import cluster_case
import described_case
import replica_case
import sharded_case
from harness.aof_checker import run_aof_check
from harness.cases import PROBLEMS, select_names
from harness.checks import expect
from harness.resp import parse
from harness.server_process import ServerProcess, add_server_argument, server_under_test

HERE = Path(__file__).resolve().parent
# How the directories were served that need other options than the defaults.
OPTIONS = {
    "drop-log": ["--eviction-action", "drop"],
    "drop-log-killed": ["--eviction-action", "drop"],
    "no-log-snapshots": ["--appendonly", "no"],
}
KEYS_AT_ONCE = 500


def shown(value):
    """A value as the .json files write it: in hex, long ones as length and hash."""
    if value is None or len(value) < 5000:
        return None if value is None else value.hex()
    return "len:%d:%s" % (len(value), hashlib.sha256(value).hexdigest())


def differences(client, wanted):
    """The keys, as (database, key in hex), whose value or expiry is another; (database, None) where
    there are more or fewer keys."""
    found = []
    for database, keys in wanted.items():
        client.must("SELECT", database)
        if client.must("DBSIZE") != len(keys):
            found.append((database, None))
        names = list(keys)
        for at in range(0, len(names), KEYS_AT_ONCE):
            some = names[at:at + KEYS_AT_ONCE]
            commands = [command for name in some for command in
                        (("GET", bytes.fromhex(name)), ("PEXPIRETIME", bytes.fromhex(name)))]
            replies = [parse(reply) for reply in client.pipeline(commands)]
            found += [(database, name) for name, value, expiry
                      in zip(some, replies[0::2], replies[1::2])
                      if [shown(value), expiry] != keys[name]]
    return found


def finds_a_planted_difference(client, wanted):
    """Another value and a missing key must be told."""
    database, keys = next((name, keys) for name, keys in wanted.items() if keys)
    name = next(iter(keys))
    altered = dict(keys, **{name: ["00ff", -1], "ff00ff": ["31", -1]})
    return differences(client, {database: altered}) == [(database, None), (database, name),
                                                        (database, "ff00ff")]


def check_strings(binary, folder, wanted):
    """Checks a directory of version 0.1.0."""
    def start(_first_start):
        with ServerProcess(binary, options, folder=folder) as server, server.connect() as client:
            found = differences(client, wanted)
            expect("%d keys differ: %s" % (len(found), found[:3]), not found)
            expect("this test did not find what was planted",
                   finds_a_planted_difference(client, wanted))

    options = OPTIONS.get(os.path.basename(folder), [])
    described_case.start_twice(start)


def check_case(binary, folder, wanted):
    if wanted.get("aof_check", True):
        nodes = wanted["cluster"]["nodes"] if "cluster" in wanted else wanted.get("groups", [])
        for directory in [os.path.join(folder, node["name"]) for node in nodes] or [folder]:
            run_aof_check(directory)
    if "cluster" in wanted:
        cluster_case.check(binary, folder, wanted)
    elif "groups" in wanted:
        sharded_case.check(binary, folder, wanted)
    elif "import" in wanted:
        sharded_case.check_import(binary, folder, wanted)
    elif "primary" in wanted:
        replica_case.check(binary, folder, wanted)
    elif "keys" in wanted:
        described_case.check(binary, folder, wanted)
    else:
        check_strings(binary, folder, wanted)


def kind_of(wanted):
    if "groups" in wanted or "import" in wanted:
        return "sharded"
    return "cluster" if "cluster" in wanted else "standalone"


def unpack(version, folder):
    """Returns the description of each case by its name."""
    with tarfile.open(HERE / (version + ".tar.xz")) as archive:
        archive.extractall(folder)
    return {path.stem: json.loads(path.read_text(encoding="ascii"))
            for path in sorted(Path(folder).glob("*.json"))}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("version", choices=[path.name.removesuffix(".tar.xz")
                                            for path in sorted(HERE.glob("*.tar.xz"))])
    kinds = parser.add_mutually_exclusive_group()
    kinds.add_argument("--clusters", dest="kind", action="store_const", const="cluster",
                       help="check the clusters of one group instead of the standalone servers")
    kinds.add_argument("--sharded", dest="kind", action="store_const", const="sharded",
                       help="check the sharded clusters instead of the standalone servers")
    parser.set_defaults(kind="standalone")
    parser.add_argument("--only", default="", help="run the cases whose names contain this")
    add_server_argument(parser)
    arguments = parser.parse_args()
    # aof_check() finds the checker that was built with this server.
    binary = os.environ["HOLDFAST_SERVER"] = server_under_test(arguments)
    failed = False
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
        cases = unpack(arguments.version, folder)
        names = [name for name in cases if kind_of(cases[name]) == arguments.kind]
        for name in select_names(names, [arguments.only]):
            try:
                check_case(binary, os.path.join(folder, name), cases[name])
                print("%s of %s: ok" % (name, arguments.version), flush=True)
            except PROBLEMS as problem:
                print("PROBLEM: %s of %s: %s" % (name, arguments.version, problem), flush=True)
                failed = True
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
