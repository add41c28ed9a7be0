"""Checks that a condition holds now or becomes true, and defines the deadline for hangs.

Some tests copy this module to a machine without the repository, so it imports no other module of
the package.
"""

import os
import time

# Only a test that fails waits this long. A time limit of the product needs a constant of its own.
# The server lowers the priority of its snapshots, which can then take minutes on a busy machine.
PATIENCE_S = int(os.environ.get("HOLDFAST_PATIENCE_S", 240))
# This bounds a download, a compilation or a whole program.
LONG_PATIENCE_S = 3 * PATIENCE_S
# By default, this is shorter than the server's own timeouts, such as repl-timeout. A test then does
# not pass merely because one of them has expired.
SHORT_PATIENCE_S = max(20, PATIENCE_S // 12)


class Failed(Exception):
    """What was expected does not hold."""


def expect(what, holds):
    """Raises Failed with the message `what` unless `holds` is true."""
    if not isinstance(what, str):  # With swapped arguments, the check would always pass.
        raise TypeError("expect takes a message and then a condition, but the message is %.80r"
                        % (what,))
    if not holds:
        raise Failed(what)


def wait_until(probe, seconds=PATIENCE_S, *, ignoring=(), longest_pause_s=0.1):
    """Returns the first true result of `probe`, or None if there is none in time. An exception of
    a type in `ignoring` counts as a false result."""
    deadline, pause_s = time.monotonic() + seconds, 0.002
    while True:
        try:
            if result := probe():
                return result
        except ignoring:
            pass
        if time.monotonic() >= deadline:
            return None
        time.sleep(pause_s)
        pause_s = min(pause_s * 1.5, longest_pause_s)


def eventually(what, probe, seconds=SHORT_PATIENCE_S, *, ignoring=(), longest_pause_s=0.01):
    """Like `wait_until`, but raises Failed with the message `what` when the time is up."""
    result = wait_until(probe, seconds, ignoring=ignoring, longest_pause_s=longest_pause_s)
    expect("%s within %d s" % (what, seconds), result)
    return result
