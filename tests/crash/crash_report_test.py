#!/usr/bin/env python3
"""A crash leaves a report in the server's log and ends the process with the original signal.

The crashes come from tests/modules/crashing.cc and from signals that the test sends.

  crash_report_test.py [--server PATH] [--only NAME]
"""

import contextlib
import ctypes
import os
import re
import resource
import signal
import subprocess
import sys
import tempfile

from harness.cases import ONLY, run_campaign, run_cases
from harness.checks import eventually, expect
from harness.resp import ConnectionLost, encode
from harness.server_process import REPOSITORY, ServerProcess, is_sanitized


class Target:
    """The server program and the module that crashes it."""

    def __init__(self, binary, folder):
        self.binary, self.folder = binary, folder
        self.module = os.path.join(folder, "crashing.so")
        subprocess.run(["g++", "-std=c++20", "-O0", "-shared", "-fPIC", "-o", self.module,
                        "-I", os.path.join(REPOSITORY, "engine", "include"),
                        os.path.join(REPOSITORY, "tests", "modules", "crashing.cc")], check=True)
        self.version = subprocess.check_output([binary, "--version"], text=True).strip()

    def start(self, *flags, logfile="server.log"):
        return ServerProcess(self.binary, ["--logfile", logfile, "--enable-module-command", "yes",
                                           "--module-directory", self.folder, *flags])

    def load(self, server, how):
        with server.connect() as client, contextlib.suppress(ConnectionLost):
            client.must("MODULE", "LOAD", self.module, how)

    def expect_report(self, server, number, *parts):
        expect_end(server, number)
        log = read_log(server)
        heading = "%s crashed by signal %d (%s)" % (self.version, number, number.name)
        for part in (heading, "End of the crash report", *parts):
            expect("%r is missing from:\n%s" % (part, log), part in log)
        expect("there is more than one report:\n" + log, log.count("crashed by") == 1)
        for line in log.splitlines():
            expect("the line %r has no prefix" % line,
                   re.match(r"%d:M \d\d \w{3} \d{4} [\d:]{8}\.\d{3} [*#] " % server.pid, line))
        return log


def read_log(server):
    with open(os.path.join(server.folder, "server.log")) as log:
        return log.read()


def expect_end(server, number):
    status = server.process.wait(30)
    expect("the exit status is %d, not %s" % (status, number.name), status == -number)


def threads_of(server):
    """One thread id for each thread name."""
    threads = {}
    for thread in os.listdir("/proc/%d/task" % server.pid):
        with contextlib.suppress(OSError), open("/proc/%s/comm" % thread) as name:
            threads[name.read().strip()] = int(thread)
    return threads


def send_to_thread(server, thread, number):
    ctypes.CDLL(None).tgkill(server.pid, thread, int(number))


def case_faults(target):
    for how, number in (("segv", signal.SIGSEGV), ("bus", signal.SIGBUS), ("fpe", signal.SIGFPE),
                        ("ill", signal.SIGILL)):
        with target.start() as server:
            target.load(server, how)
            target.expect_report(server, number, "crashing::Crash", "holdfast::LoadedModules::")


def case_failed_check(target):
    with target.start() as server:
        target.load(server, "check")
        target.expect_report(server, signal.SIGABRT, 'check failed: how != "check"',
                             "crashing::Crash")
        expect("standard error lacks the failed check", "check failed" in server.output())


def case_exception_in_a_command(target):
    with target.start("--io-threads", "1") as server:
        target.load(server, "throw")
        log = target.expect_report(server, signal.SIGABRT, "std::runtime_error",
                                   "thrown by the module", "crashing::Crash")
        expect("the log blames the start:\n" + log, "could not start" not in log)


def case_stack_overflow(target):
    with target.start() as server:
        target.load(server, "own-thread")
        target.expect_report(server, signal.SIGSEGV, "#9 crashing::Recurse")
    for name in ("holdfast-server", "hf-io", "hf-log-sync", "hf-expire", "hf-cold-write"):
        with target.start("--io-threads", "2") as server:
            target.load(server, "on-signal")
            eventually("a thread named " + name, lambda: name in threads_of(server))
            thread = threads_of(server)[name]
            send_to_thread(server, thread, signal.SIGTRAP)
            target.expect_report(server, signal.SIGSEGV, "thread %d (%s)" % (thread, name),
                                 "#9 crashing::Recurse")


def case_many_threads_at_once(target):
    with target.start() as server:
        for thread in threads_of(server).values():
            send_to_thread(server, thread, signal.SIGBUS)
        target.expect_report(server, signal.SIGBUS, "sent by process %d" % os.getpid())


def case_rotated_log(target):
    with target.start() as server:
        path = os.path.join(server.folder, "server.log")
        os.rename(path, path + ".1")
        os.kill(server.pid, signal.SIGSEGV)
        target.expect_report(server, signal.SIGSEGV)


def case_blocked_log(target):
    """The log is a full pipe, and another thread is stuck in it while it holds the log's lock."""
    path = os.path.join(target.folder, "pipe")
    os.mkfifo(path)
    pipe = os.open(path, os.O_RDWR | os.O_NONBLOCK)
    with target.start(logfile=path) as server, server.connect() as client:
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(pipe, b"x")
        client.send(encode("EVAL", "redis.log(redis.LOG_WARNING, 'stuck')", "0"))
        os.kill(server.pid, signal.SIGSEGV)
        expect_end(server, signal.SIGSEGV)
    os.close(pipe)


def case_turned_off(target):
    with target.start() as server:
        with server.connect() as client:
            client.must("CONFIG", "SET", "crash-log-enabled", "no")
        target.load(server, "segv")
        expect_end(server, signal.SIGSEGV)
        expect("there is a report", "crashed by" not in read_log(server))


CASES = [case_faults, case_failed_check, case_exception_in_a_command, case_stack_overflow,
         case_many_threads_at_once, case_rotated_log, case_blocked_log, case_turned_off]
# A sanitizer handles the other signals itself.
SANITIZED_CASES = [case_failed_check, case_exception_in_a_command]


def run(options):
    binary = options.server
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with tempfile.TemporaryDirectory(prefix="holdfast-crash-report-") as folder:
        target = Target(binary, os.path.realpath(folder))
        return run_cases(SANITIZED_CASES if is_sanitized(binary) else CASES,
                         lambda case, _: case(target), options.only)


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run, options=[ONLY]))
