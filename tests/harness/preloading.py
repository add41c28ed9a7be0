"""Builds the C files of this package as libraries for LD_PRELOAD, and starts programs with them."""

import subprocess
from pathlib import Path


def preloading_wrapper(name: str, folder: Path, **variables: object) -> list[str]:
    """Returns the words that start a command with the library NAME.c and the given variables.

    The library is built in `folder` unless it is there already."""
    library = folder / (name + ".so")
    if not library.exists():
        subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library,
                        Path(__file__).with_name(name + ".c"), "-ldl"], check=True)
    return ["sh", "-c", 'ASAN_OPTIONS="$ASAN_OPTIONS:verify_asan_link_order=0" exec env "$@"',
            "sh", f"LD_PRELOAD={library}", *(f"{key}={value}" for key, value in variables.items())]
