#!/usr/bin/env python3
"""Every header that a release installed is still installed, and a program can include it alone.

    installed_headers_test.py CMAKE COMPILER BUILD_FOLDER

The headers are installed into a temporary folder and compiled from there, so a header that depends
on a file that is not installed fails too. surface/headers lists the released headers.

Most of the time would go into parsing two common headers again for each family of typed commands.
They are therefore precompiled, and used for the headers that include both before their first
declaration. Those get no declaration from them that they would not get anyway.
"""

import argparse
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from harness.checks import LONG_PATIENCE_S

RELEASED = Path(__file__).resolve().parent / "surface" / "headers"
COMMON_HEADERS = ("holdfast/command.h", "holdfast/command_arguments.h")
BEFORE_FIRST_DECLARATION = re.compile(r"((//.*|#pragma once|#include .*)?\n)*")


def compile_source(compiler, folder, *arguments, source=None):
    return subprocess.run([compiler, "-std=gnu++23", "-I%s" % folder, *arguments], input=source,
                          cwd=folder, capture_output=True, text=True, timeout=LONG_PATIENCE_S,
                          check=False)


def precompile(compiler, folder):
    """Returns the file for the option -include. If it does not compile, the compiler reads its text
    instead, and reports the error for each header."""
    path = folder.parent / "precompiled.h"
    path.write_text("".join("#include <%s>\n" % name for name in COMMON_HEADERS), encoding="ascii")
    compile_source(compiler, folder, "-x", "c++-header", path, "-o", "%s.gch" % path)
    return path


def leading_includes(folder, header):
    """The installed headers that this one includes before its first declaration, at any depth."""
    found, pending = set(), [header]
    while pending:
        start = BEFORE_FIRST_DECLARATION.match((folder / pending.pop()).read_text("utf-8"))[0]
        for name in re.findall(r'^#include "(.+)"', start, re.MULTILINE):
            if name not in found and (folder / name).is_file():
                found.add(name)
                pending.append(name)
    return found


def problem_with(header, compiler, folder, precompiled):
    """Why the header cannot be used from the include folder, or None."""
    # The compiler would also find a copy that is installed on this machine.
    if not (folder / header).is_file():
        return "is no longer installed"
    has_common_headers = leading_includes(folder, header).issuperset(COMMON_HEADERS)
    options = ["-include", precompiled] if has_common_headers else []
    done = compile_source(compiler, folder, *options, "-fsyntax-only", "-x", "c++", "-",
                          source="#include <%s>\n" % header)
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
                       stdout=subprocess.DEVNULL, timeout=LONG_PATIENCE_S, check=True)
        folder = Path(prefix, "include")
        precompiled = precompile(arguments.compiler, folder)
        for header in headers:
            problem = problem_with(header, arguments.compiler, folder, precompiled)
            if problem:
                print("PROBLEM: %s %s" % (header, problem), flush=True)
                failed += 1
    print("%d of %d released headers can be included" % (len(headers) - failed, len(headers)))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
