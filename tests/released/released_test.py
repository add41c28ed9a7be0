#!/usr/bin/env python3
"""What an earlier version had, this one has: its data directories open with all that they held, and
none of its commands, parameters, INFO fields, options of aof-check, C functions and module
functions is gone.

    released_test.py [--server PATH] [--library libholdfast.so] [data | surface]...

VERSION.tar.xz holds data directories as that version left them (stopped, killed, with and without a
log, larger than memory), each beside a NAME.json. For 0.1.0, which had only strings, that file is
{database: {key in hex: [value, expiry in ms]}}; described_case.py has the format of later versions.
surface/ has a list a file, one name a line. A new release adds its archive and its new names; what
stands here stays. Each run also plants losses and must find them.
"""

import argparse
import ctypes
import glob
import hashlib
import json
import os
import re
import subprocess
import sys
import tarfile
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "compat"))

import described_case  # noqa: E402
from resp import parse  # noqa: E402
from server_process import (REPOSITORY, ServerProcess, add_server_argument,  # noqa: E402
                            logged, server_under_test)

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


def run_aof_check(binary, argument):
    """The aof-check that was built with the server."""
    checker = os.environ.get("AOF_CHECK") or os.path.join(
        os.path.dirname(os.path.dirname(os.path.abspath(binary))), "tools", "aof-check")
    run = subprocess.run([checker, argument], capture_output=True, text=True, check=False)
    return run.returncode, (run.stdout + run.stderr).strip()


def check_directory(binary, folder, wanted, options):
    """None, or what is wrong."""
    if wanted.get("aof_check", True):
        status, said = run_aof_check(binary, folder)
        if status != 0:
            return "aof-check says: " + said[-500:]
    if "keys" in wanted:
        return described_case.check(binary, folder, wanted)
    for start in ("first", "second"):  # the second one reads what the first one left
        with ServerProcess(binary, options, folder=folder) as server, server.connect() as client:
            found = differences(client, wanted)
            if found:
                return "%d keys differ after the %s start, %s" % (len(found), start, found[:3])
            if not finds_a_planted_difference(client, wanted):
                return "this test did not find what was planted"
    return None


def check_data(binary, _):
    problems = []
    for archive in sorted(glob.glob(os.path.join(HERE, "*.tar.xz"))):
        with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
            with tarfile.open(archive) as packed:
                packed.extractall(folder)
            for listed in sorted(glob.glob(os.path.join(folder, "*.json"))):
                name = os.path.basename(listed)[:-len(".json")]
                with open(listed, encoding="ascii") as file:
                    wanted = json.load(file)
                problem = check_directory(binary, listed[:-len(".json")], wanted,
                                          OPTIONS.get(name, []))
                title = "%s of %s" % (name, os.path.basename(archive)[:-len(".tar.xz")])
                print("%s: %s" % (title, problem or "opens, all keys are there"), flush=True)
                if problem:
                    problems.append(title)
    return problems


def listed_names(name):
    with open(os.path.join(HERE, "surface", name), encoding="ascii") as file:
        return file.read().split()


def lower_case(names):
    return {name.decode().lower() for name in names}


def present_names(binary, library):
    """For each list of surface/ what there is today."""
    with ServerProcess(binary, logged("everysec")) as server, server.connect() as client:
        info = client.must("INFO", "everything").decode()
        names = {
            "commands": lower_case(client.must("COMMAND", "LIST")),
            "parameters": lower_case(client.must("CONFIG", "GET", "*")[0::2]),
            "info-fields": {line.split(":")[0] for line in info.splitlines() if ":" in line},
        }
    names["aof-check-options"] = set(re.findall(r"--[a-z][a-z-]+",
                                                run_aof_check(binary, "--help")[1]))
    names["module-functions"] = module_functions()
    names["c-functions"] = declared_functions()
    if library:
        loaded = ctypes.CDLL(library)
        names["c-functions"] = {name for name in names["c-functions"]
                                if hasattr(loaded, name.rstrip("("))}
    return names


def declared_functions():
    text = ""
    for header in glob.glob(os.path.join(REPOSITORY, "engine/include/holdfast/*.h")):
        with open(header, encoding="utf-8") as file:
            text += re.sub(r"//.*", "", file.read())
    return set(re.findall(r"\bhf_[a-z_]+\(", text))


def module_functions():
    """The members of hf_module_api. programs_test.py checks that they keep their positions."""
    with open(os.path.join(REPOSITORY, "engine/include/holdfast/module.h"),
              encoding="utf-8") as file:
        table = re.search(r"struct hf_module_api \{.*?\} hf_module_api;", file.read(), re.DOTALL)
    return set(re.findall(r"\(\*(\w+)\)\(", table[0]))


def gone(released, present):
    return [name for name in released if name not in present]


def check_surface(binary, library):
    problems = []
    for kind, present in sorted(present_names(binary, library).items()):
        released = listed_names(kind)
        lost = gone(released, present)
        print("%s: %d of %d are there" % (kind, len(released) - len(lost), len(released)))
        problems += ["%s: '%s' is gone" % (kind, name) for name in lost]
        taken_away = released[len(released) // 2]
        if taken_away not in gone(released, present - {taken_away}):
            problems.append("%s: this test did not see that '%s' was taken away"
                            % (kind, taken_away))
    return problems


CHECKS = {"data": check_data, "surface": check_surface}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("checks", nargs="*", help="data, surface (default: both)")
    parser.add_argument("--library", dest="shared_object",
                        help="the shared library, whose functions are looked up")
    add_server_argument(parser)
    arguments = parser.parse_args()
    for name in set(arguments.checks) - set(CHECKS):
        parser.error("there is no check named %s" % name)
    binary = server_under_test(arguments)
    problems = []
    for name in arguments.checks or CHECKS:
        problems += CHECKS[name](binary, arguments.shared_object)
    for problem in problems:
        print("FAILED: " + problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
