#!/usr/bin/env python3
"""Runs Clang's thread-safety analysis on the code that uses engine/support/mutex.h.

Usage: thread_safety_test.py [FILE...]

The builds use g++, which ignores the annotations. This check only parses the files, so it needs no
build. It first makes sure that Clang rejects some planted mistakes.
"""

import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from headers_test import DEFINES, FLAGS
from shrinking_lists import MUTEX_WRAPPER
from source_tree import Source, read_sources

ROOT = Path(__file__).resolve().parents[2]
CLANG = "clang++-19"
WARNINGS = ["-Wno-everything", "-Werror=thread-safety"]
WRAPPER_NAMES = re.compile(r"\b(?:MutexLock|CondVar|HF_GUARDED_BY|HF_REQUIRES)\b")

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


def included_by(source: Source) -> set[str]:
    return {include.path for include in source.includes}


def implements(source: Source, header: Source) -> bool:
    """Whether the source is the header's own, or defines a method of one of its classes."""
    if source.path == header.path.removesuffix(".h") + ".cc":
        return True
    names = re.findall(r"^(?:class|struct) (\w+)[^;\n]*$", header.text, re.MULTILINE)
    return any(re.search(rf"^(?:\w.* )?{name}::~?\w+\(", source.text, re.M) for name in names)


def files_to_check(sources: list[Source]) -> list[str]:
    """The sources that use the wrapper, and each header that uses it but has no such source."""
    users = [s for s in sources if MUTEX_WRAPPER in included_by(s) or WRAPPER_NAMES.search(s.text)]
    headers = {user.path: user for user in users if user.is_header}
    chosen = {user.path for user in users if not user.is_header}
    covered: set[str] = set()
    for source in sources:
        if source.is_header:
            continue
        included = included_by(source) & headers.keys()
        if source.path in chosen or any(implements(source, headers[path]) for path in included):
            chosen.add(source.path)
            covered |= included
    return sorted(chosen | (headers.keys() - covered))


def analyze(path: str) -> str:
    """What Clang reports about the file; empty if it finds nothing."""
    command = [CLANG, *FLAGS, *DEFINES, *WARNINGS, "-I.", "-Iengine/include", path]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    return "" if done.returncode == 0 else done.stderr or f"{path}: Clang failed"


def self_test() -> str:
    """Empty if Clang accepts the correct code and reports every planted mistake."""
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
        planted = Path(folder, "planted.cc")
        planted.write_text(COUNTER + "\n".join([CORRECT, *MISTAKES.values()]), encoding="utf-8")
        report = analyze(str(planted))
    if report.count(": error: ") == len(MISTAKES) and all(words in report for words in MISTAKES):
        return ""
    return f"Clang did not report exactly the {len(MISTAKES)} planted mistakes.\n{report}"


def main() -> int:
    subprocess.run([ROOT / "tools/install-packages", "build", "tests", "checks"], check=True)
    problem = self_test()
    if problem:
        print(problem)
        return 1
    files = [os.path.abspath(name) for name in sys.argv[1:]] or files_to_check(read_sources(ROOT))
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        reports = [report for report in pool.map(analyze, files) if report]
    for report in reports:
        print(report)
    print(f"thread safety: {len(files)} files checked, {len(reports)} with errors")
    return 1 if reports else 0


if __name__ == "__main__":
    sys.exit(main())
