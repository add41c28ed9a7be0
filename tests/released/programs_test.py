#!/usr/bin/env python3
"""Programs that were written against released versions still compile, link and pass their checks.

    programs_test.py COMPILER libholdfast.a libholdfast.so

programs/0.2.0.tar.xz holds their sources. They are archived because they must never be edited, not
even by a formatter. program.c, program.cc and module.c use the whole API of 0.2.0; first.c and
first.cc use that of 0.1.0. The C sources of 0.2.0 are also compiled with that version's headers
(include/ in the archive), which stands for an old binary that loads a newer library.
"""

import argparse
import os
import re
import subprocess
import sys
import tarfile
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
CURRENT_HEADERS = os.path.join(HERE, "..", "..", "engine", "include")
TIMEOUT_S = 600


class Programs:
    """Builds and runs the sources in one folder. A failure raises a SubprocessError."""

    def __init__(self, folder, arguments):
        self.folder = folder
        self.compiler = arguments.compiler
        self.static_library = os.path.abspath(arguments.static_library)
        self.shared_library = os.path.abspath(arguments.shared_library)

    def execute(self, *command):
        subprocess.run(command, cwd=self.folder, check=True, timeout=TIMEOUT_S)

    def compile_c(self, headers, source, output, *more):
        self.execute(self.compiler, "-x", "c", "-std=c11", "-Wall", "-Wextra", "-I" + headers,
                     source, "-x", "none", "-o", output, *more)

    def run_program(self, *arguments):
        data = os.path.join(tempfile.mkdtemp(dir=self.folder), "data")
        self.execute("./program", data, *arguments)

    def build_module(self, headers, path):
        self.compile_c(headers, "module.c", path, "-shared", "-fPIC")

    def run_c(self, headers, source, *arguments):
        self.compile_c(headers, source, "program", "-pthread", self.shared_library,
                       "-Wl,-rpath," + os.path.dirname(self.shared_library))
        self.run_program(*arguments)

    def run_cxx(self, source, *arguments):
        # The static library needs the same libraries as the shared one of the same build.
        dynamic = subprocess.check_output(["readelf", "--dynamic", self.shared_library], text=True)
        needed = ["-l:" + name for name in re.findall(r"\(NEEDED\).*\[(lib.*)\]", dynamic)]
        self.execute(self.compiler, "-std=gnu++23", "-Wall", "-Wextra", "-I" + CURRENT_HEADERS,
                     source, "-o", "program", "-pthread", "-Wl,--strip-debug", self.static_library,
                     *needed)
        self.run_program(*arguments)


def steps_of(programs):
    """The name, the function and the arguments of each step."""
    folder = programs.folder
    old_headers = os.path.join(folder, "include")
    module, old_module = os.path.join(folder, "new.so"), os.path.join(folder, "old.so")
    return [
        ("module.c", programs.build_module, CURRENT_HEADERS, module),
        ("module.c with its own headers", programs.build_module, old_headers, old_module),
        ("program.c", programs.run_c, CURRENT_HEADERS, "program.c", folder, module),
        ("program.c with its own headers", programs.run_c, old_headers, "program.c", folder,
         old_module),
        ("program.cc", programs.run_cxx, "program.cc", module),
        ("first.c", programs.run_c, CURRENT_HEADERS, "first.c"),
        ("first.cc", programs.run_cxx, "first.cc"),
    ]


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    for name in ("compiler", "static_library", "shared_library"):
        parser.add_argument(name)
    arguments = parser.parse_args()
    failed = False
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
        with tarfile.open(os.path.join(HERE, "programs", "0.2.0.tar.xz")) as archive:
            archive.extractall(folder)
        for name, step, *step_arguments in steps_of(Programs(folder, arguments)):
            try:
                step(*step_arguments)
                print("%s: ok" % name, flush=True)
            except subprocess.SubprocessError as error:
                print("PROBLEM: %s: %s" % (name, error), flush=True)
                failed = True
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
