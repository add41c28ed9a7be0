#!/usr/bin/env python3
"""The clock for time limits notices every kind of stall, and ignores a wait for the CPU."""

import contextlib
import os
import signal
import sys
import time

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, expect
from harness.server_clock import ServerClock
from harness.server_process import ServerProcess

SPIN = "import time\nend = time.monotonic() + %d\nwhile time.monotonic() < end: pass" % PATIENCE_S


@contextlib.contextmanager
def spinning():
    """A stand-in for a server in an endless loop. All of them share one processor."""
    with ServerProcess(SPIN, wrapper=[sys.executable, "-c"], start=False, tls=False) as spinner:
        spinner.launch()
        spinner.wrapper = []  # The interpreter itself is the process to watch.
        os.sched_setaffinity(spinner.pid, {min(os.sched_getaffinity(0))})
        yield spinner


def expect_running_clock(server):
    with ServerClock(server) as clock:
        started = time.monotonic()
        clock.sleep(0.3)
        expect("the clock is not fast", time.monotonic() - started > 0.2)


def case_sleeping_server(binary, _folder):
    with ServerProcess(binary) as server:
        expect_running_clock(server)


def case_spinning_or_stopped_server(_binary, _folder):
    with spinning() as server:
        expect_running_clock(server)
        server.process.send_signal(signal.SIGSTOP)
        try:
            expect_running_clock(server)
        finally:
            server.kill()


def case_starved_server(_binary, _folder):
    with spinning() as server, spinning() as rival:
        os.sched_setscheduler(server.pid, os.SCHED_IDLE, os.sched_param(0))
        with ServerClock(server) as clock, ServerClock(rival) as control:
            control.sleep(0.6)
            expect("the clock shows %.2f s" % clock.now(), clock.now() < control.now() / 2)
        rival.kill()


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
