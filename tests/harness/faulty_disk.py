"""Makes a server's disk slow, full or broken while it runs. faulty_disk.c lists the faults."""

import subprocess
from pathlib import Path


def faulty_disk_wrapper(link):
    """Returns a wrapper for a server whose disk has the fault that the symbolic link names.

    The link need not exist yet. The library is built in the link's directory."""
    library = Path(link).with_name("faulty_disk.so")
    if not library.exists():
        subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library,
                        Path(__file__).with_suffix(".c"), "-ldl"], check=True)
    return ["sh", "-c", 'ASAN_OPTIONS="$ASAN_OPTIONS:verify_asan_link_order=0" exec env "$@"',
            "sh", f"LD_PRELOAD={library}", f"HOLDFAST_DISK_FAULT={link}"]
