#!/usr/bin/env python3
"""Makes files that were built on Debian 12 run with glibc 2.34 and the libstdc++ of g++ 11.

  portability.py FOLDER

It changes the programs and shared libraries below FOLDER. It then fails if one of them needs a
newer system, or a library that is neither the system's nor in the folder.
"""

import os
import re
import struct
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

# manylinux_2_34 promises these libraries and versions.
SYSTEM_LIBRARY = re.compile(r"(ld-linux-[\w-]+|lib(c|m|dl|rt|pthread|stdc\+\+|gcc_s|z))\.so\.\d+")
NEWEST_VERSIONS = {"GLIBC": (2, 34), "GLIBCXX": (3, 4, 29), "CXXABI": (1, 3, 13), "GCC": (11, 0),
                   "ZLIB": (1, 2, 9)}

# g++ 12 gave this function a new version, in which a thread can be cancelled. That is the only
# difference, and neither Holdfast nor RocksDB cancels threads.
WAIT_SYMBOL = "_ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE"
NEW_WAIT_VERSION, OLD_WAIT_VERSION = "GLIBCXX_3.4.30", "GLIBCXX_3.4.11"


def read_elf(path: Path, *options: str) -> str:
    return subprocess.run(["readelf", "--wide", *options, path], text=True, check=True,
                          stdout=subprocess.PIPE, env={**os.environ, "LC_ALL": "C"}).stdout


def elf_hash(name: str) -> int:
    value = 0
    for byte in name.encode():
        value = (value << 4) + byte
        value = (value ^ (value & 0xF0000000) >> 24) & 0x0FFFFFFF
    return value


def needed_versions(path: Path) -> Iterator[tuple[str, str, int]]:
    """Yields a library, a version that the file needs of it, and the offset of that record."""
    section = read_elf(path, "--version-info").partition("Version needs section")[2]
    library, start = "", 0
    for line in section.splitlines():
        if found := re.search(r"Offset: (\w+)", line):
            start = int(found[1], 16)
        elif found := re.search(r"File: (\S+)", line):
            library = found[1]
        elif found := re.search(r"(\w+): +Name: (\S+)", line):
            yield library, found[2], start + int(found[1], 16)


def ask_for_the_old_wait(path: Path) -> None:
    """Leaves the file alone if it needs anything else of the new version."""
    symbols = re.findall(r"(\S+)@" + re.escape(NEW_WAIT_VERSION), read_elf(path, "--dyn-syms"))
    if symbols != [WAIT_SYMBOL]:
        return
    record = next(at for _, version, at in needed_versions(path) if version == NEW_WAIT_VERSION)
    strings = re.findall(r"\.dynstr +STRTAB +\w+ (\w+)", read_elf(path, "--section-headers"))[0]
    with path.open("r+b") as file:
        file.seek(record)
        _, _, _, name = struct.unpack("<IHHI", file.read(12))  # This is an Elf64_Vernaux.
        file.seek(record)
        file.write(struct.pack("<I", elf_hash(OLD_WAIT_VERSION)))
        file.seek(int(strings, 16) + name)
        file.write(OLD_WAIT_VERSION.encode())  # Both names have the same length.


def is_old_enough(version: str) -> bool:
    found = re.fullmatch(r"([A-Z]+)_([\d.]+)", version)
    return (found is not None
            and tuple(map(int, found[2].split("."))) <= NEWEST_VERSIONS.get(found[1], ()))


def problems_of(path: Path, bundled: set[str]) -> Iterator[str]:
    for library in re.findall(r"\(NEEDED\).*\[(.+)\]", read_elf(path, "--dynamic")):
        if not SYSTEM_LIBRARY.fullmatch(library) and library not in bundled:
            yield f"{path.name} needs {library}, which is not included"
    for library, version, _ in needed_versions(path):
        if SYSTEM_LIBRARY.fullmatch(library) and not is_old_enough(version):
            yield f"{path.name} needs {version} of {library}"


def is_elf(path: Path) -> bool:
    if path.is_symlink() or not path.is_file():
        return False
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def main(folder: Path) -> int:
    files = sorted(filter(is_elf, folder.rglob("*")))
    bundled = {path.name for path in folder.rglob("*.so*")}
    problems = [] if files else [f"{folder} has no programs or libraries"]
    for path in files:
        ask_for_the_old_wait(path)
        problems += problems_of(path, bundled)
    for problem in problems:
        print("portability:", problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])) if len(sys.argv) == 2 else __doc__)
