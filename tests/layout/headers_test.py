#!/usr/bin/env python3
"""Compiles files alone, so that each includes what it uses and the order never matters: builds compile
several sources at once (cmake/units.cmake), which hides what one of them lacks.

Usage: headers_test.py [CACHE_FOLDER [--all | FILE...]]

Default: what changed (tools/dev/changed-files), then the headers that include a changed one, which may
have lived on what it included; at most 24 files, the newest first. --all: every header. A file that
compiled is remembered in CACHE_FOLDER by the hash of itself, of every header of this repository that
it reaches, and of the compiler. The hash does not depend on the path of the clone, so several
clones can share one CACHE_FOLDER.
"""

import hashlib
import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from checks import layer_of, repository_path
from source_tree import Source, read_sources

MOST = 24
FLAGS = ["-std=gnu++23", "-fsyntax-only", "-x", "c++"]
DEFINES = ["-DASIO_STANDALONE", "-DASIO_NO_DEPRECATED", '-DHF_VERSION="0"']


def reached(header: Source, by_path: dict[str, Source]) -> list[Source]:
    found, open_paths = {}, [header.path]
    while open_paths:
        path = open_paths.pop()
        if path in found or path not in by_path:
            continue
        found[path] = by_path[path]
        open_paths += [repository_path(i.path) for i in by_path[path].includes if not i.angled]
    return [found[path] for path in sorted(found)]


def cache_key(header: Source, by_path: dict[str, Source], compiler: str) -> str:
    digest = hashlib.sha256(f"{compiler} {FLAGS} {DEFINES} {header.path}".encode())
    for source in reached(header, by_path):
        digest.update(source.path.encode() + b"\0" + source.text.encode() + b"\0")
    return digest.hexdigest()


def compile_alone(root: Path, path: str) -> str:
    """Empty when the header compiles, else what the compiler says."""
    # Through a file that includes it: as the main file its #pragma once would be a warning.
    with tempfile.NamedTemporaryFile("w", suffix=".cc") as stub:
        stub.write(f'#include "{path}"\n')
        stub.flush()
        command = [
            os.environ.get("CXX", "g++"),
            *FLAGS,
            *DEFINES,
            f"-I{root}",
            f"-I{root}/engine/include",
        ]
        done = subprocess.run([*command, stub.name], capture_output=True, text=True, check=False)
        return "" if done.returncode == 0 else done.stderr or "the compiler failed"


def what_changed(root: Path, sources: list[Source]) -> list[str]:
    command = [str(root / "tools/dev/changed-files"), "--count-includes", "*.h", "*.cc"]
    listed = subprocess.run(command, capture_output=True, text=True, check=True)
    changed = listed.stdout.splitlines()
    headers = {path for path in changed if path.endswith(".h")}
    users = [
        source.path
        for source in sources
        if source.is_header and source.path not in headers
        and any(repository_path(i.path) in headers for i in source.includes if not i.angled)
    ]  # fmt: skip
    files = changed + users
    if len(files) > MOST:
        print(f"The limit of {MOST} files leaves out {len(files) - MOST} of {len(files)}.")
    return files[:MOST]


def broken_files(root: Path, cache: Path | None, only: list[str] | None) -> dict[str, str]:
    """Of the files in `only`; None: of all headers."""
    sources = read_sources(root)
    by_path = {source.path: source for source in sources}
    headers = [source for source in sources if source.is_header and layer_of(source.path)]
    if only is not None:
        headers = [source for source in sources if source.path in only]
    version = [os.environ.get("CXX", "g++"), "--version"]
    compiler = subprocess.run(version, capture_output=True, text=True, check=True).stdout

    def check(header: Source) -> tuple[str, str]:
        mark = cache / cache_key(header, by_path, compiler) if cache else None
        if mark and mark.exists():
            return header.path, ""
        problem = compile_alone(root, header.path)
        if mark and not problem:
            mark.touch()
        return header.path, problem

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        results = dict(pool.map(check, headers))
    print(f"{len(results)} files compiled alone")
    return {path: problem for path, problem in results.items() if problem}


def finds_a_planted_header() -> bool:
    """A header that uses std::string without including it must be found, one that does must not."""
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder)
        (root / "aof").mkdir()
        (root / "aof/lean.h").write_text("#pragma once\ninline std::string Name();\n")
        (root / "aof/whole.h").write_text("#pragma once\n#include <string>\nstd::string Name();\n")
        return list(broken_files(root, None, None)) == ["aof/lean.h"]


def main() -> int:
    root = Path(__file__).resolve().parents[2]
    cache = Path(sys.argv[1]) if len(sys.argv) > 1 else None
    if cache:
        cache.mkdir(parents=True, exist_ok=True)
    if not finds_a_planted_header():
        print("the check did not find a planted header that does not compile alone")
        return 1
    sources = read_sources(root)
    unknown = set(sys.argv[2:]) - {source.path for source in sources}
    if unknown and sys.argv[2:] != ["--all"]:
        print(f"no such source: {', '.join(sorted(unknown))}")
        return 2
    only = sys.argv[2:] or what_changed(root, sources)
    broken = broken_files(root, cache, None if only == ["--all"] else only)
    for path, problem in broken.items():
        print(f"{path}:1: does not compile alone\n{problem}")
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())
