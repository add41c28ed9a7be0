"""Cases about a log: each a method of an object, run by name; what they compare.

Used by log_loads_in_redis_test.py and rdb_import_test.py.
"""

import argparse
import functools
import glob
import os
import shutil
import subprocess
import tempfile
import time

from harness.checks import Failed
from harness.resp import ConnectionLost, parse
from harness.seeds import default_seed
from harness.server_process import (REDIS_SERVER, ServerFailed, ServerProcess, add_server_argument,
                                    aof_check, logged, server_under_test)
from reply_rules import stream_facts

DATABASES = 16
KEY = object()
READ = {"string": ("GET", KEY), "list": ("LRANGE", KEY, 0, -1), "hash": ("HGETALL", KEY),
        "set": ("SMEMBERS", KEY), "zset": ("ZRANGE", KEY, 0, -1, "WITHSCORES"),
        "stream": ("XINFO", "STREAM", KEY, "FULL", "COUNT", 0)}


@functools.lru_cache(maxsize=1024)  # Most replies are the same from each server that is compared.
def comparable(kind, reply):
    """The elements of a collection: those of hashes and sets sorted, scores as numbers."""
    value = parse(reply)
    if kind == "stream":
        # How full its nodes are is not in the commands that make it.
        return [fact for fact in stream_facts(value, stored=True) if fact[0] != b"radix-tree-keys"]
    if kind in ("hash", "zset"):
        value = list(zip(value[::2], value[1::2]))
    if kind == "zset":
        return [(member, float(score)) for member, score in value]
    return value if kind == "list" else sorted(value)


def data_set(server):
    """{(database, key): [value, expiry in unix ms]} of all keys that have not expired: a string's as
    its reply, of others the type and what they hold."""
    found = {}
    with server.connect(timeout_s=60) as client:
        for database in range(DATABASES):
            client.must("SELECT", database)
            keys = client.must("KEYS", "*")
            kinds = [str(parse(kind)) for kind in client.pipeline([("TYPE", key) for key in keys])]
            reads = [READ.get(kind, READ["string"]) for kind in kinds]
            replies = client.pipeline([command for key, read in zip(keys, reads) for command in (
                [key if part is KEY else part for part in read], ("PEXPIRETIME", key))])
            for i, (key, kind) in enumerate(zip(keys, kinds)):
                value, expiry = replies[2 * i:2 * i + 2]
                if kind in READ and kind != "string":
                    value = (kind, comparable(kind, value))
                found[database, key] = [value, expiry]
    return found


def first_difference(expected, found):
    """Of two long values the part that tells them apart."""
    pairs = (list, tuple)
    if isinstance(expected, pairs) and isinstance(found, pairs) and len(expected) == len(found):
        for position, (a, b) in enumerate(zip(expected, found)):
            if a != b:
                named = position and isinstance(expected[0], bytes)
                return (expected[0] if named else position, *first_difference(a, b))
    return expected, found


def compare(what, expected, found):
    if expected == found:
        return
    missing = [key for key in expected if key not in found]
    extra = [key for key in found if key not in expected]
    other = [(key, *first_difference(expected[key], found[key])) for key in expected
             if key in found and expected[key] != found[key]]
    raise Failed("%s: of %d expected keys, %d are missing and %d differ, and there are %d others\n"
                 "missing: %.300r\nothers: %.300r\ndifferent: %.500r"
                 % (what, len(expected), len(missing), len(other), len(extra), missing, extra, other))


def rewrite(server, *command):
    with server.connect(timeout_s=30) as client:
        client.must(*(command or ("BGREWRITEAOF",)))
        for _ in range(3000):
            info = client.must("INFO", "persistence")
            if b"aof_rewrite_in_progress:0" in info and b"aof_rewrite_scheduled:0" in info:
                return
            time.sleep(0.01)
    raise Failed("%s does not end" % (command or "BGREWRITEAOF"))


def copy_of(folder):
    copy = tempfile.mkdtemp(prefix="holdfast-log-")
    shutil.copytree(folder, copy, dirs_exist_ok=True)
    return copy


def copy_for_redis(folder):
    """A new folder with what redis-server can load: the same, or all of it as one plain log where
    there is a checkpoint, on which redis-server must not start."""
    copy = copy_of(folder)
    manifests = glob.glob(os.path.join(folder, "appendonlydir", "*.manifest"))
    if not any(b" type c" in open(path, "rb").read() for path in manifests):
        return copy
    try:
        with ServerProcess(REDIS_SERVER, logged("everysec"), folder=copy):
            raise Failed("redis-server starts on a directory with a checkpoint")
    except ServerFailed as refused:
        if "Unknown AOF file type" not in str(refused):
            raise Failed("redis-server: %s" % refused) from refused
    shutil.rmtree(copy)
    os.mkdir(copy)
    run = subprocess.run([aof_check(), "--export", os.path.join(copy, "appendonly.aof"), folder],
                         capture_output=True, check=False)
    if run.returncode:
        raise Failed("export: exit %d: %r %r" % (run.returncode, run.stdout[-400:],
                                                 run.stderr[-400:]))
    return copy


def incremental_files(folder):
    return sorted(glob.glob(os.path.join(folder, "appendonlydir", "*.incr.aof")))


def listing(folder):
    """Names and contents of the log's files (a lock or output file beside them is no matter)."""
    found = {}
    for root, _, names in os.walk(os.path.join(folder, "appendonlydir")):
        for path in [os.path.join(root, name) for name in names]:
            with open(path, "rb") as file:
                found[os.path.relpath(path, folder)] = hash(file.read())
    return found


def run_cases(cases, only=None):
    """Names and reasons of the failed cases."""
    known = [name[5:] for name in dir(cases) if name.startswith("case_")]
    for name in set(only or ()) - set(known):
        raise SystemExit("no case is named %r; the cases are: %s" % (name, ", ".join(known)))
    failures = []
    for name in sorted(dir(cases)):
        if not name.startswith("case_") or only and name[5:] not in only:
            continue
        started = time.monotonic()
        try:
            getattr(cases, name)()
            print("%-28s ok, %.1f s" % (name[5:], time.monotonic() - started), flush=True)
        except (Failed, ServerFailed, ConnectionLost, OSError, AssertionError) as failed:
            print("%-28s FAILED" % name[5:], flush=True)
            failures.append("%s: %s: %s" % (name[5:], type(failed).__name__, failed))
    return failures


def run_main(description, make_cases, size, default_size, self_test):
    """The program around the cases: make_cases(binary, seed, size[, plant=True]); `size` is the name
    of the option that says how much. `self_test`, (size, case): with redis-server under test
    nothing may fail, and with a planted fault that one case must. Returns the exit code."""
    parser = argparse.ArgumentParser(description=description.split("\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--seed", type=int, default=None)
    parser.add_argument("--" + size, type=int, default=default_size)
    parser.add_argument("--only", nargs="*")
    parser.add_argument("--self-test", action="store_true")
    arguments = parser.parse_args()
    seed = default_seed() if arguments.seed is None else arguments.seed
    print("seed %d" % seed)
    if arguments.self_test:
        small, planted_case = self_test
        clean = run_cases(make_cases(REDIS_SERVER, seed, small))
        planted = run_cases(make_cases(REDIS_SERVER, seed, small, plant=True), [planted_case])
        passed = not clean and len(planted) == 1
        print("self-test %s %s" % ("passed" if passed else "FAILED", clean))
        return 0 if passed else 1
    failures = run_cases(make_cases(server_under_test(arguments), seed,
                                    getattr(arguments, size)), arguments.only)
    for failure in failures:
        print("PROBLEM (seed %d): %s" % (seed, failure))
    return 1 if failures else 0
