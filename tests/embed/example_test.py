"""Runs a program of docs/examples in an empty folder, and checks that it prints what the comment
"Output:" in its source says.

    example_test.py SOURCE [PROGRAM]     A Python example needs no PROGRAM.
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from harness.checks import LONG_PATIENCE_S


def main():
    source, *program = map(os.path.abspath, sys.argv[1:])
    mark = "//" if program else "#"
    comment = re.search(rf"^{mark} Output:\n((?:{mark}   .*\n)+)", Path(source).read_text("utf-8"),
                        re.M)
    if comment is None:
        sys.exit(f"{source} does not say what it prints")
    expected = re.sub(rf"^{mark}   ", "", comment[1], flags=re.M)
    with tempfile.TemporaryDirectory(prefix="holdfast-example-") as folder:
        done = subprocess.run(program or [sys.executable, source], cwd=folder,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=LONG_PATIENCE_S, check=False)
    if done.returncode != 0 or done.stdout != expected:
        sys.exit(f"MISMATCH: {source} promises\n{expected}"
                 f"but it exited with {done.returncode} and printed\n{done.stdout}")


if __name__ == "__main__":
    main()
