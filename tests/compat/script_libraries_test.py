#!/usr/bin/env python3
"""The libraries cjson, cmsgpack, struct and bit against redis-server: random calls give scripts the
same results and the same errors.

Usage: script_libraries_test.py [--calls N] [--seed N] [--only KIND] [--reference PATH]
Needs tests/script_runner, which is built with the tests. Exit code 1 at a difference.

This command runs a longer campaign:

  script_libraries_test.py --calls 3000000
"""

import argparse
import os
import random
import subprocess
import sys

from harness.seeds import default_seed
from harness.server_process import REDIS_SERVER, ServerProcess, built, memory_only
from script_values import KINDS

CALLS_IN_A_SCRIPT = 40
SHOWN = 1000  # bytes of each text in a message

# Writes results so that nothing of them is lost but the order of tables, which differs with keys
# over 31 bytes: Debian's Lua hashes only some of their bytes. The settings of cjson are those
# of the script.
PRELUDE = r"""
local cjson = cjson.new()
local function show(v, depth)
  if type(v) == 'number' then return string.format('%.17g', v) end
  if type(v) == 'string' then return string.format('%q', v) end
  if type(v) == 'userdata' then return v == cjson.null and 'null' or 'userdata' end
  if type(v) ~= 'table' then return tostring(v) end
  if depth > 20 then return '...' end
  local items = {}
  for key, item in pairs(v) do
    items[#items + 1] = show(key, depth + 1) .. '=' .. show(item, depth + 1)
  end
  table.sort(items)
  return '{' .. table.concat(items, ',') .. '}'
end
local function all(...)
  local results = {}
  for i = 1, select('#', ...) do results[i] = show((select(i, ...)), 0) end
  return table.concat(results, ' ')
end
local out = {}
local function try(call)
  local text = all(pcall(call))
  out[#out + 1] = #text .. ':' .. text
end
"""


def script_of(calls):
    lines = ["try(function() return %s end)" % call for call in calls]
    return (PRELUDE + "\n".join(lines) + "\nreturn table.concat(out)").encode()


def answers(text):
    """The results of a script's calls; a text that is none is one answer."""
    found = []
    while text:
        size, colon, rest = text.partition(b":")
        if not colon or not size.isdigit():
            return [text]
        found.append(rest[:int(size)])
        text = rest[int(size):]
    return found


class Runner:
    """Our libraries in a process of their own."""

    def __init__(self, path):
        self.process = subprocess.Popen([path], stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def run(self, script):
        self.process.stdin.write(b"%d\n%s" % (len(script), script))
        self.process.stdin.flush()
        size = self.process.stdout.readline()
        if not size:
            return b"the process ended with %d" % self.process.wait(20)
        return self.process.stdout.read(int(size))

    def stop(self):
        self.process.stdin.close()
        return self.process.wait(20)


def compare(redis, runner, calls):
    """None, or the first call whose results differ, and these."""
    script = script_of(calls)
    theirs = redis.command("EVAL", script, 0)
    theirs = answers(theirs if isinstance(theirs, bytes) else str(theirs).encode())
    ours = answers(runner.run(script))
    for call, one, other in zip(calls, theirs, ours):
        if one != other:
            return call, one, other
    if len(theirs) != len(ours):
        return calls[min(len(theirs), len(ours)) - 1], theirs[-1], ours[-1]
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--calls", type=int, default=100000)
    parser.add_argument("--seed", type=int, default=default_seed())
    parser.add_argument("--only", choices=KINDS, help="calls of this kind alone")
    parser.add_argument("--reference", default=REDIS_SERVER, help="the server to compare with")
    parser.add_argument("--runner", default=built("tests", "script_runner"))
    arguments = parser.parse_args()
    if not arguments.runner or not os.access(arguments.runner, os.X_OK):
        sys.exit("tests/script_runner is not built")
    rng = random.Random(arguments.seed)
    kinds = [arguments.only] if arguments.only else list(KINDS)
    runner = Runner(arguments.runner)
    flags = memory_only(arguments.reference)
    with ServerProcess(arguments.reference, flags) as server, server.connect() as redis:
        for begin in range(0, arguments.calls, CALLS_IN_A_SCRIPT):
            calls = [KINDS[rng.choice(kinds)](rng) for _ in range(CALLS_IN_A_SCRIPT)]
            difference = compare(redis, runner, calls)
            if difference:
                call, theirs, ours = difference
                print("--seed %d, call %d: %s\n  reference: %r\n  ours:      %r"
                      % (arguments.seed, begin, call[:SHOWN], theirs[:SHOWN], ours[:SHOWN]))
                return 1
    if runner.stop() != 0:
        print("the runner ended with %d" % runner.process.returncode)
        return 1
    print("%d calls, seed %d: all the same" % (arguments.calls, arguments.seed))
    return 0


if __name__ == "__main__":
    sys.exit(main())
