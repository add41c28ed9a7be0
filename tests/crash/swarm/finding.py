"""What the swarm test reports when a promise of the server does not hold."""

import reprlib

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
