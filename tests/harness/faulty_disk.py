"""Makes a server's disk slow, full or broken while it runs. faulty_disk.c lists the faults."""

from pathlib import Path

from harness.preloading import preloading_wrapper


def faulty_disk_wrapper(link):
    """Returns a wrapper for a server whose disk has the fault that the symbolic link names.

    The link need not exist yet. The library is built in the link's directory."""
    return preloading_wrapper("faulty_disk", Path(link).parent, HOLDFAST_DISK_FAULT=link)
