"""Reads, writes and swaps registers, and has Porcupine check their history."""

import itertools
import json
import os
import subprocess
import time

from harness.checks import expect
from harness.nodes import TESTS
from harness.workload import DONE, REFUSED, UNKNOWN

SWAP = """local found = redis.call('GET', KEYS[1]) or ''
if found == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end
return found"""
KEYS_AT_ONCE = 3
OPERATIONS_PER_GENERATION = 600  # The search for a linearization needs short histories.


def build_checker(folder):
    """Returns the path of the program. Go downloads Porcupine on the first use."""
    program = os.path.join(folder, "checker")
    built = subprocess.run(["go", "build", "-buildvcs=false", "-o", program, "."], text=True,
                           cwd=os.path.join(TESTS, "cluster", "checker"), capture_output=True,
                           timeout=600, check=False)
    expect("the checker builds: " + built.stderr, built.returncode == 0)
    return program


class Registers:
    """Every value is written only once, so a read identifies the write that it saw."""

    def __init__(self):
        self.history = []
        self._numbers = itertools.count()
        self._newest = {}  # A swap expects the value that some client last saw.

    def step(self, client, caller, rng):
        number = next(self._numbers)
        key = "register:%d:%d" % (number // OPERATIONS_PER_GENERATION, rng.randrange(KEYS_AT_ONCE))
        kind = rng.choice(("read", "read", "write", "swap"))
        return self.perform(client, caller, kind, key, str(number))

    def perform(self, client, caller, kind, key, value=""):
        expected = self._newest.get(key, "")
        command = {"read": ("GET", key), "write": ("SET", key, value),
                   "swap": ("EVAL", SWAP, 1, key, expected, value)}[kind]
        operation = {"client": client, "key": key, "kind": kind, "value": value,
                     "expected": expected, "call": time.monotonic_ns()}
        outcome, reply = caller.call(*command)
        operation["return"] = time.monotonic_ns()
        if outcome == DONE and kind == "write":
            self._newest[key] = value
        elif outcome == DONE:
            found = operation["found"] = (reply or b"").decode()
            self._newest[key] = value if kind == "swap" and found == expected else found
        # A refused write is left out, so the history is illegal if anybody sees its value.
        if outcome != REFUSED and (outcome, kind) != (UNKNOWN, "read"):
            self.history.append(operation | {"unknown": outcome == UNKNOWN})
        return outcome

    def keys(self):
        return sorted({operation["key"] for operation in self.history})

    def illegal_keys(self, checker, folder):
        """The keys whose history is not linearizable. No operation may be under way."""
        # A write without an answer whose value nobody saw may as well never have happened. Each one
        # that stayed in the history would double the search.
        seen = {operation.get("found") for operation in self.history}
        path = os.path.join(folder, "history.jsonl")
        with open(path, "w", encoding="utf-8") as file:
            for operation in self.history:
                if not operation["unknown"] or operation["value"] in seen:
                    print(json.dumps(operation), file=file)
        with open(path, encoding="utf-8") as file:
            run = subprocess.run([checker, folder], stdin=file, capture_output=True, text=True,
                                 check=False)
        verdicts = [line.split() for line in run.stdout.splitlines()]
        expect("the checker decides every key: %s%s" % (run.stdout, run.stderr),
               run.returncode == 0 and verdicts[-1] != ["checked", "0"]
               and all(verdict != "unknown" for verdict, _ in verdicts))
        return [key for verdict, key in verdicts if verdict == "illegal"]
