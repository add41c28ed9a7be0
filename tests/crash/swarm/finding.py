"""What the swarm test reports when a promise of the server does not hold."""

import reprlib
import time

_SHORT = reprlib.Repr()
_SHORT.maxstring = _SHORT.maxother = 100
_SHORT.maxlevel = 3


class Finding(Exception):
    """A broken promise. The summary groups findings by `kind`, which is one word."""

    def __init__(self, kind, text):
        super().__init__(text)
        self.kind = kind


def short(value):
    """Describes a command, reply or value of any size in about one line."""
    if isinstance(value, bytes) and len(value) > 24:
        return "<%d bytes: %s...>" % (len(value), value[:6].hex())
    if isinstance(value, (list, tuple, frozenset, dict)):
        items = list(value.items() if isinstance(value, dict) else value)
        rest = ", ... %d in all" % len(items) if len(items) > 5 else ""
        return "[%s%s]" % (", ".join(map(short, items[:5])), rest)
    return _SHORT.repr(value)


def wait_until(holds, seconds):
    """Polls `holds` and returns whether it became true in time."""
    deadline = time.monotonic() + seconds
    pause_s = 0.002
    while not holds():
        if time.monotonic() > deadline:
            return False
        time.sleep(pause_s)
        pause_s = min(pause_s * 1.5, 0.1)
    return True
