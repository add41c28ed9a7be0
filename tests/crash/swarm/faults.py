"""Flips a bit or loses a block in any file of a data directory, as a failing disk would."""

import collections
import contextlib
import os

BLOCK_BYTES = 4096
TABLE, LOG, OTHER = "table", "log", "other"
KINDS = (TABLE,) * 6 + (LOG,) * 2 + (OTHER,) * 2


class Fault(collections.namedtuple("Fault", "path kind how offset intact")):
    """`intact` is what the file held before."""

    def __str__(self):
        return "%s at offset %d of %d in %s" % (
            self.how, self.offset, len(self.intact), os.path.join(*self.path.split("/")[-2:]))


def kind_of(path):
    return TABLE if path.endswith(".sst") else LOG if path.endswith(".aof") else OTHER


def files_in(directory):
    """The sizes of the files that are not empty, by path. A file with several links counts once."""
    found = {}
    for folder, _, names in sorted(os.walk(directory)):
        for path in sorted(os.path.join(folder, name) for name in names):
            with contextlib.suppress(FileNotFoundError):
                facts = os.stat(path)
                if facts.st_size:
                    found.setdefault(facts.st_ino, (path, facts.st_size))
    return dict(found.values())


def spoil(path, how, place, bit=0):
    """`place` is a share of the file's length. Returns the fault, or None if nothing changed."""
    with open(path, "r+b") as file:
        intact = file.read()
        if kind_of(path) == LOG:  # The zeros at the end are space for later writes.
            intact = intact.rstrip(b"\0")
        if not intact:
            return None
        offset = int(len(intact) * place)
        if how == "a flipped bit":
            spoiled = bytes([intact[offset] ^ 1 << bit])
        else:
            offset -= offset % BLOCK_BYTES
            spoiled = bytes(min(BLOCK_BYTES, len(intact) - offset))
        if intact.startswith(spoiled, offset):
            return None
        os.pwrite(file.fileno(), spoiled, offset)
    return Fault(path, kind_of(path), how, offset, intact)


def strike(directory, rng):
    """Damages one file. Small files and the ends of files, which hold indexes, get a fair share."""
    kind, by_size = rng.choice(KINDS), rng.random() < 0.5
    how = rng.choice(("a flipped bit", "a lost block"))
    while True:
        sizes = files_in(directory)
        paths = [path for path in sizes if kind_of(path) == kind] or list(sizes)
        weights = [sizes[path] if by_size and kind != OTHER else 1 for path in paths]
        place = rng.random() if rng.random() < 0.8 else 1 - rng.uniform(1e-9, 0.02)
        with contextlib.suppress(FileNotFoundError):  # A running server replaces its files.
            if fault := spoil(rng.choices(paths, weights)[0], how, place, rng.randrange(8)):
                return fault
        kind = rng.choice(KINDS)
