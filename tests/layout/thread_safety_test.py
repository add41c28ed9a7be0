#!/usr/bin/env python3
"""Checks that a Clang build rejects mistakes in the use of engine/support/mutex.h.

Usage: thread_safety_test.py BUILD_FOLDER

The build itself runs Clang's thread-safety analysis on every source. This test compiles planted
mistakes with the compiler and the options that the build uses for the engine, and expects an error
for each. The build folder only has to be configured.
"""

import json
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

from shrinking_lists import MUTEX_WRAPPER

COUNTER = f"""#include "{MUTEX_WRAPPER}"
struct Counter {{
  void Reset() HF_REQUIRES(mutex) {{ count = 0; }}
  holdfast::Mutex mutex;
  int count HF_GUARDED_BY(mutex) = 0;
}};
"""
CORRECT = "void Use(Counter& c) { const holdfast::MutexLock lock(c.mutex); c.Reset(); ++c.count; }"
# Each mistake, by the words with which Clang must report it.
MISTAKES = {
    "writing variable 'count' requires holding": "void Write(Counter& c) { c.count = 1; }",
    "calling function 'Reset' requires holding": "void Call(Counter& c) { c.Reset(); }",
    "is still held at the end of function": "void Leak(Counter& c) { c.mutex.Lock(); }",
}


def engine_command(build: Path) -> tuple[list[str], str] | None:
    """The command for one of the engine's objects without its input and output, and its folder."""
    for entry in json.loads((build / "compile_commands.json").read_text(encoding="utf-8")):
        words = shlex.split(entry["command"])
        output = Path(entry["directory"], words[words.index("-o") + 1]).resolve()
        if output.is_relative_to(build / "engine") and entry["file"].endswith((".cc", ".cxx")):
            return words[: words.index("-o")], entry["directory"]
    return None


def compile_planted(command: list[str], directory: str) -> str:
    """What the compiler reports about the correct code and the mistakes."""
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
        planted = Path(folder, "planted.cc")
        planted.write_text(COUNTER + "\n".join([CORRECT, *MISTAKES.values()]), encoding="utf-8")
        options = ["-fsyntax-only", "-fdiagnostics-color=never", str(planted)]
        done = subprocess.run(
            [*command, *options], cwd=directory, capture_output=True, text=True, check=False
        )
    return done.stderr


def main() -> int:
    if len(sys.argv) != 2 or not Path(sys.argv[1], "compile_commands.json").is_file():
        print("usage: thread_safety_test.py BUILD_FOLDER, which must have compile_commands.json")
        return 2
    found = engine_command(Path(sys.argv[1]).resolve())
    if not found:
        print(f"{sys.argv[1]} does not compile the engine")
        return 1
    report = compile_planted(*found)
    errors = [line for line in report.splitlines() if ": error: " in line]
    missed = [words for words in MISTAKES if not any(words in error for error in errors)]
    if missed or len(errors) != len(MISTAKES):
        print(f"This build must report exactly the {len(MISTAKES)} planted mistakes as errors.")
        print(shlex.join(found[0]), report or "The compiler reported nothing.", sep="\n")
        return 1
    print(f"The build rejects all {len(MISTAKES)} planted mistakes.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
