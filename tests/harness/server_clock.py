"""A clock for time limits that must detect a stalled server, but not a busy machine."""

import glob
import threading
import time

from harness.checks import PATIENCE_S, eventually

TICK_S = 0.05


def busy_threads(pid):
    """The threads of a process that are runnable or wait for the disk."""
    busy = set()
    for path in glob.glob("/proc/%d/task/*/stat" % pid):
        try:
            with open(path, "rb", buffering=0) as stat:
                if stat.read(100).rpartition(b") ")[2][:1] in (b"R", b"D"):
                    busy.add(path)
        except OSError:  # The thread has ended.
            pass
    return busy


class ServerClock:
    """Counts the time that a server spends computing or sleeping, during the `with` block.

    The time in which it waits for a processor or for the disk does not count, and neither does the
    time in which the test itself cannot run. So the clock is never faster than real time, and it
    keeps running if the server deadlocks, waits for a timeout or spins. A disk that never answers
    stops it, so every wait also needs the deadline for hangs.
    """

    def __init__(self, server):
        self._server = server
        self._seconds = 0.0
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stopping.set()
        self._thread.join()

    def now(self):
        return self._seconds

    def wait_until(self, probe, seconds):
        """Returns the first true result of `probe`, or None after `seconds` on this clock."""
        deadline = self.now() + seconds

        def is_decided():
            is_late = self.now() >= deadline  # The probe gets a last chance after the deadline.
            result = probe()
            return [result or None] if result or is_late else None
        return eventually("the server gets %.1f s to run" % seconds, is_decided, PATIENCE_S,
                          longest_pause_s=0.02)[0]

    def sleep(self, seconds):
        self.wait_until(lambda: False, seconds)

    def _sample(self):
        """The server's CPU time, and its busy threads."""
        try:
            return self._server.cpu_seconds(), busy_threads(self._server.pid)
        except (OSError, IndexError):  # The server is being restarted.
            return 0.0, set()

    def _run(self):
        sampled, (cpu_before, busy_before) = time.monotonic(), self._sample()
        while not self._stopping.wait(TICK_S):
            cpu, busy = self._sample()
            now = time.monotonic()
            # A thread that is busy in one sample alone may only have been woken by its timer.
            used = max(cpu - cpu_before, 0 if busy & busy_before else TICK_S)
            self._seconds += min(used, now - sampled)
            sampled, cpu_before, busy_before = now, cpu, busy


def let_run(server, seconds):
    """Gives a server the time to do something that it must not do, which no event can announce."""
    with ServerClock(server) as clock:
        clock.sleep(seconds)
