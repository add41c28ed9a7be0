"""Brings a small store above `max-disk` without changing its keys."""

from pathlib import Path

SMALLEST_MAX_DISK = 1 << 20


def add_ballast(server):
    """Adds a file that counts towards the limit, and that no snapshot frees."""
    Path(server.folder, "appendonlydir", "ballast").write_bytes(b"x" * 2 * SMALLEST_MAX_DISK)


def exceed_max_disk(server):
    """The store notices the excess with its next measurement. `max-disk 0` ends it."""
    add_ballast(server)
    with server.connect() as client:
        client.must("CONFIG", "SET", "max-disk", SMALLEST_MAX_DISK)
