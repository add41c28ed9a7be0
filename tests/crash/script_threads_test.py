#!/usr/bin/env python3
"""Fast scripts run on their I/O thread, and its other clients are served if one has to wait.

The server has one I/O thread. A disk read is held until the test releases it, so a client that gets
a reply meanwhile has not waited for the disk.

A script that waits for that read, or never ends, must still be atomic.
"""

import contextlib
import os
import select
import socket
import sys
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, Failed, eventually, expect
from harness.faulty_disk import faulty_disk_wrapper
from harness.resp import encode, parse
from harness.server_process import ServerProcess

# The keys `first`, `second` and `other`, and those with the tag {cold}, are in four shards.
COUNT = """local count = redis.call('INCR', 'first')
if ARGV[1] then
  redis.log(redis.LOG_WARNING, 'reading ' .. ARGV[1] .. '.')
  while ARGV[2] do end
  assert(redis.call('GET', ARGV[1]))
end
redis.call('INCR', 'second')
return count"""
FAST = ("EVAL", COUNT, 0)
# A script whose last run was preempted counts as slow, and its next run is on the script thread.
ATTEMPTS = 20


class Stage:
    def __init__(self, binary, folder, stack):
        self.fault = Path(folder, "fault")
        wrapper = faulty_disk_wrapper(self.fault)
        self.stack = stack
        self.server = stack.enter_context(ServerProcess(
            binary, ["--io-threads", 1, "--enable-debug-command", "yes"], wrapper=wrapper))
        stack.callback(self.release_reads)
        self.client, self.other = self.connect(), self.connect()
        self.cold_keys = ["{cold}%d" % i for i in range(2 * ATTEMPTS)]
        self.client.pipeline([("SET", key, key * 2000) for key in self.cold_keys])
        self.client.must("DEBUG", "SPILL")
        self.client.must("MSET", "first", 0, "second", 0, "other", 0)

    def connect(self):
        return self.stack.enter_context(self.server.connect(timeout_s=PATIENCE_S))

    def release_reads(self):
        self.fault.unlink(missing_ok=True)

    def switches(self, thread):
        """Counts the context switches of the threads with this name."""
        count = 0
        for path in Path("/proc/%d/task" % self.server.pid).glob("*/status"):
            with contextlib.suppress(OSError):
                lines = path.read_text().splitlines()
                if lines[0].split()[1] == thread:
                    count += sum(int(line.split()[1]) for line in lines if "ctxt_switches" in line)
        return count

    def standby_serves(self):
        """Another client writes and reads. Returns whether the standby thread has answered."""
        before = self.switches("hf-io-standby")
        for i in range(40):
            self.other.must("SET", "other", i)
            expect("the other client reads its write", int(self.other.must("GET", "other")) == i)
            if self.switches("hf-io-standby") > before + 10:
                return True
        return False

    def begin(self, *more):
        """Pipelines a fast script and one that does not end. Returns the reply of the first."""
        key = self.cold_keys.pop()
        self.client.pipeline([FAST] * 5)
        self.client.send(encode(*FAST) + encode(*FAST, key, *more))
        eventually("the script has written", lambda: f"reading {key}." in self.server.output())
        return parse(self.client.read_reply())

    def hold_on_io_thread(self):
        for _ in range(ATTEMPTS):
            self.fault.symlink_to("silent")
            count = self.begin()
            if self.standby_serves():
                expect("the script waits for the disk", not has_reply(self.client))
                return count
            self.release_reads()
            self.client.read_reply()
        raise Failed("the script never waited for the disk on its I/O thread")

    def expect_counts(self, count):
        found = self.connect().must("MGET", "first", "second")
        expect(f"both keys are {count}, not {found}", found == [b"%d" % count] * 2)


def has_reply(client):
    return len(client.buffer) > client.position or select.select([client.socket], [], [], 0)[0]


def case_fast_scripts_stay(stage):
    before = stage.switches("hf-offload")
    for count in range(1, 501):
        expect("each script runs once", stage.client.must(*FAST) == count)
    switches = stage.switches("hf-offload") - before
    expect(f"the script thread ran {switches} times for 500 scripts", switches < 250)
    replies = stage.client.pipeline([FAST, FAST, ("GET", "second")] * 100)
    expect("a pipeline keeps its order", [int(parse(reply)) for reply in replies] ==
           [count + step for count in range(500, 700, 2) for step in (1, 2, 2)])
    stage.server.kill()
    stage.server.start()
    stage.expect_counts(700)


def case_pipeline_before_end_of_input(stage):
    slow = ("EVAL", "for i = 1, 500000 do end " + COUNT, 0)
    stage.client.send(encode(*FAST) * 500 + encode(*slow) * 20)
    stage.client.socket.shutdown(socket.SHUT_WR)
    replies = stage.client.read_until_closed().split()
    expect(f"all 520 scripts are answered, not {len(replies)}", len(replies) == 520)


def case_pipeline_before_close(stage):
    script = "for i = 1, 20000 do end return redis.call('INCR', 'first')"
    with stage.server.connect() as client:
        client.send(encode("EVAL", script, 0) * 100)  # The server gets this in one read.
    eventually("all scripts have run", lambda: stage.other.must("GET", "first") == b"100")


def case_held_read(stage):
    for policy in ("everysec", "always"):
        stage.client.must("CONFIG", "SET", "appendfsync", policy)
        count = stage.hold_on_io_thread()
        reader, next_script = stage.connect(), stage.connect()
        reader.send(encode("MGET", "first", "second"))
        next_script.send(encode("EVAL", "return redis.call('GET', 'second')", 0))
        eventually("both wait for the script",
                   lambda: b"blocked_clients:3" in stage.other.must("INFO", "clients"))
        expect("the other client is still served", stage.standby_serves())
        stage.release_reads()
        expect("the script ran once", parse(stage.client.read_reply()) == count + 1)
        found = [*parse(reader.read_reply()), parse(next_script.read_reply())]
        expect(f"the others see all of the script, not {found}", found == [b"%d" % (count + 1)] * 3)


def case_kill_during_held_read(stage):
    count = stage.hold_on_io_thread()
    stage.server.kill()
    stage.release_reads()
    stage.server.start()
    stage.expect_counts(count)


def case_client_killed_during_held_read(stage):
    client_id = stage.client.must("CLIENT", "ID")
    count = stage.hold_on_io_thread()
    stage.other.must("CLIENT", "KILL", "ID", client_id)
    expect("the client gets no reply", not stage.client.read_until_closed())
    stage.release_reads()
    stage.expect_counts(count + 1)


def case_endless_writer(stage):
    stage.other.must("CONFIG", "SET", "busy-reply-threshold", 50)
    count = stage.begin("forever")
    expect("a reader gets BUSY", str(stage.other.command("GET", "first")).startswith("BUSY"))
    expect("SIGTERM ends the server", stage.server.terminate(PATIENCE_S) == 0)
    stage.server.start()
    stage.expect_counts(count)


def case_script_kill(stage):
    script = ("EVAL", "while ARGV[1] do end return redis.call('INCR', 'first')", 0)
    stage.client.pipeline([script] * 10)
    stage.client.send(encode(*script, "forever"))
    eventually("the script is killed", lambda: stage.other.command("SCRIPT", "KILL") == "OK")
    expect("its client is told", b"killed" in stage.client.read_reply())
    expect("the script runs again", stage.client.must(*script) == 11)


def case_declared_keys_exceed_the_free_memory(stage):
    """The texts of scripts cannot be evicted, so each of them leaves less room for the keys."""
    keys = ["large%d" % i for i in range(32)]
    stage.client.must("CONFIG", "SET", "maxmemory", "8mb")
    stage.client.pipeline([("SET", key, os.urandom(50_000)) for key in keys])
    stage.client.must("DEBUG", "SPILL")
    for number in range(45):
        stage.other.must("SCRIPT", "LOAD", "return %d -- %s" % (number, "x" * 200_000))
        expect("the script runs", stage.client.must("EVAL", "return #KEYS", 32, *keys) == 32)


def run(case, options, folder):
    with contextlib.ExitStack() as stack:
        case(Stage(options.server, folder, stack))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), run))
