#!/usr/bin/env python3
"""Every header that a release installed is still installed, and a program can include it alone.

    installed_headers_test.py CMAKE COMPILER BUILD_FOLDER

The headers are installed into a temporary folder and compiled from there, so a header that depends
on a file that is not installed fails too. surface/headers lists the released headers.
"""

import argparse
import subprocess
import sys
import tempfile
from pathlib import Path

RELEASED = Path(__file__).resolve().parent / "surface" / "headers"
TIMEOUT_S = 300


def problem_with(header, compiler, folder):
    """Why the header cannot be used from the include folder, or None."""
    # The compiler would also find a copy that is installed on this machine.
    if not (folder / header).is_file():
        return "is no longer installed"
    done = subprocess.run(
        [compiler, "-std=gnu++23", "-fsyntax-only", "-I%s" % folder, "-x", "c++", "-"],
        input="#include <%s>\n" % header, cwd=folder, capture_output=True, text=True,
        timeout=TIMEOUT_S, check=False)
    return None if done.returncode == 0 else "does not compile:\n" + done.stderr


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    for name in ("cmake", "compiler", "build_folder"):
        parser.add_argument(name)
    arguments = parser.parse_args()
    headers = RELEASED.read_text(encoding="ascii").split()
    failed = 0
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as prefix:
        subprocess.run([arguments.cmake, "--install", arguments.build_folder, "--component",
                        "headers", "--prefix", prefix],
                       stdout=subprocess.DEVNULL, timeout=TIMEOUT_S, check=True)
        for header in headers:
            problem = problem_with(header, arguments.compiler, Path(prefix, "include"))
            if problem:
                print("PROBLEM: %s %s" % (header, problem), flush=True)
                failed += 1
    print("%d of %d released headers can be included" % (len(headers) - failed, len(headers)))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
