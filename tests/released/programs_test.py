#!/usr/bin/env python3
"""Programs that were written against released versions still compile, link and pass their checks.

    programs_test.py [--compiler PATH] BUILD_FOLDER GROUP

programs/VERSION.tar.xz holds their sources. They are archived because they must never be edited,
not even by a formatter. C sources are also compiled with the headers of their own version (include/
in the archive), which stands for an old binary that loads a newer library.

In the archive of 0.2.0, program.c, program.cc and module.c use the whole API of that version, and
first.c and first.cc use that of 0.1.0. The programs of each later version use what that
version added. With the argument "node", program.c and program.py of 0.3.0 and 0.4.0 run a node of a
cluster.
"""

import argparse
import importlib.machinery
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import types
from pathlib import Path

from harness.checks import LONG_PATIENCE_S

HERE = Path(__file__).resolve().parent
ENGINE = HERE.parent.parent / "engine"
CURRENT_HEADERS = ENGINE / "include"
GO_MODULE = "module program\ngo 1.19\nrequire holdfast v0.0.0\nreplace holdfast => ./package\n"
PKG_CONFIG = """Name: holdfast
Description: The library in the build folder
Version: 0
Cflags: -I"%s"
Libs: -L"%s" -lholdfast
"""


def python_path(with_django):
    """The Python package, and the redis-py and Django that the package's own tests install."""
    runner = types.ModuleType("python_runner")
    runner.__file__ = str(HERE.parent / "embed" / "python" / "run")
    importlib.machinery.SourceFileLoader(runner.__name__, runner.__file__).exec_module(runner)
    packages = runner.DJANGO if with_django else runner.REDIS
    return os.pathsep.join([runner.BINDINGS, runner.installed(packages)])


class Programs:
    """Builds and runs the sources in one folder. A failure raises a SubprocessError."""

    def __init__(self, folder, compiler, build):
        self.folder, self.compiler, self.build = folder, compiler, build
        self.old_headers = folder / "include"
        self.shared_library = build / "engine" / "libholdfast.so"

    def execute(self, *command, cwd=None, **environment):
        subprocess.run(command, cwd=cwd or self.folder, env=os.environ | environment, check=True,
                       timeout=LONG_PATIENCE_S)

    def run(self, *command, **environment):
        """Runs a program in a new folder, where it creates its data directory."""
        self.execute(*command, cwd=tempfile.mkdtemp(dir=self.folder), **environment)

    def compile_c(self, headers, source, output, *more):
        self.execute(self.compiler, "-x", "c", "-std=c11", "-Wall", "-Wextra", "-I%s" % headers,
                     source, "-x", "none", "-o", output, *more)

    def build_module(self, headers, path):
        self.compile_c(headers, "module.c", path, "-shared", "-fPIC")

    def run_c(self, headers, source, *arguments):
        self.compile_c(headers, source, "program", "-pthread", self.shared_library,
                       "-Wl,-rpath,%s" % self.shared_library.parent)
        self.run(self.folder / "program", *arguments)

    def run_cxx(self, source, server_libraries, *arguments):
        libraries = [self.build / "server" / ("libholdfast_%s.a" % name)
                     for name in server_libraries]
        # The static libraries need the same libraries as the shared one of the same build.
        dynamic = subprocess.check_output(["readelf", "--dynamic", self.shared_library], text=True)
        needed = ["-l:" + name for name in re.findall(r"\(NEEDED\).*\[(lib.*)\]", dynamic)]
        self.execute(self.compiler, "-std=gnu++23", "-Wall", "-Wextra", "-I%s" % CURRENT_HEADERS,
                     source, "-o", "program", "-pthread", "-Wl,--strip-debug", *libraries,
                     self.build / "engine" / "libholdfast.a", *needed)
        self.run(self.folder / "program", *arguments)

    def compile_header(self, header):
        self.execute(self.compiler, "-std=gnu++23", "-Wall", "-Wextra", "-I%s" % CURRENT_HEADERS,
                     "-fsyntax-only", "-include", header, "-x", "c++", os.devnull)

    def run_python(self, source, *arguments):
        # -S keeps out the packages of this machine. The program's checks are assert statements.
        self.run(sys.executable, "-B", "-S", self.folder / source, *arguments, PYTHONOPTIMIZE="",
                 PYTHONPATH=python_path(with_django="django" in arguments),
                 HOLDFAST_LIBRARY=str(self.shared_library))

    def run_go(self, source):
        # Go's build cache notices neither changed headers nor changed flags from pkg-config, but it
        # always compiles a copy of the package in a new folder.
        module, libraries = self.folder / "go", str(self.shared_library.parent)
        shutil.copytree(ENGINE / "bindings" / "go", module / "package")
        shutil.copy(self.folder / source, module)
        (module / "go.mod").write_text(GO_MODULE, encoding="utf-8")
        (module / "holdfast.pc").write_text(PKG_CONFIG % (CURRENT_HEADERS, libraries),
                                            encoding="utf-8")
        self.execute("go", "build", "-o", "program", source, cwd=module, CGO_ENABLED="1",
                     PKG_CONFIG_PATH=str(module), GOPROXY="off", GOFLAGS="-mod=mod")
        self.run(module / "program", LD_LIBRARY_PATH=libraries)


# Each of these functions returns the name, the function and the arguments of its steps.
def steps_of_0_2_0(programs):
    folder, old_headers = programs.folder, programs.old_headers
    module, old_module = folder / "new.so", folder / "old.so"
    return [
        ("module.c", programs.build_module, CURRENT_HEADERS, module),
        ("module.c with its own headers", programs.build_module, old_headers, old_module),
        ("program.c", programs.run_c, CURRENT_HEADERS, "program.c", "data", folder, module),
        ("program.c with its own headers", programs.run_c, old_headers, "program.c", "data", folder,
         old_module),
        ("program.cc", programs.run_cxx, "program.cc", [], "data", module),
        ("first.c", programs.run_c, CURRENT_HEADERS, "first.c", "data"),
        ("first.cc", programs.run_cxx, "first.cc", [], "data"),
    ]


def steps_of_0_3_0(programs):
    return [
        ("program.c", programs.run_c, CURRENT_HEADERS, "program.c"),
        ("program.c with its own headers", programs.run_c, programs.old_headers, "program.c"),
        ("typed.cc", programs.run_cxx, "typed.cc", []),
        ("listen.cc", programs.run_cxx, "listen.cc", ["net"]),
        ("program.py", programs.run_python, "program.py"),
    ]


def steps_of_0_4_0(programs):
    killed_owner = programs.folder / "python-shared-killed.tar.gz"
    return [
        ("program.c", programs.run_c, CURRENT_HEADERS, "program.c"),
        ("program.c with its own headers", programs.run_c, programs.old_headers, "program.c"),
        ("typed.cc", programs.run_cxx, "typed.cc", []),
        ("program.py", programs.run_python, "program.py"),
        ("program.py as a successor", programs.run_python, "program.py", "successor", killed_owner),
        ("program.py with Django", programs.run_python, "program.py", "django"),
    ]


def steps_of_0_5_0(programs):
    killed_owner = programs.folder / "python-shared-killed.tar.gz"
    return [
        ("program.c", programs.run_c, CURRENT_HEADERS, "program.c"),
        ("program.c with its own headers", programs.run_c, programs.old_headers, "program.c"),
        ("file.h", programs.compile_header, "file.h"),
        ("program.py as a successor", programs.run_python, "program.py", "successor", killed_owner),
        ("program.py with pip's commands", programs.run_python, "program.py", "commands",
         ENGINE.parent / "pyproject.toml"),
        ("program.py as an operator", programs.run_python, "program.py", "operator",
         programs.build / "server" / "holdfast-server", programs.build / "tools" / "aof-check"),
    ]


def cluster_steps(programs):
    return [
        ("program.c", programs.run_c, CURRENT_HEADERS, "program.c", "node"),
        ("program.c with its own headers", programs.run_c, programs.old_headers, "program.c",
         "node"),
        ("node.cc", programs.run_cxx, "node.cc", ["cluster", "net"]),
        ("program.py", programs.run_python, "program.py", "node"),
    ]


def go_steps(programs):
    return [("program.go", programs.run_go, "program.go")]


# The name of a group begins with the version of its archive.
GROUPS = {
    "0.2.0": steps_of_0_2_0,
    "0.3.0": steps_of_0_3_0,
    "0.3.0_cluster": cluster_steps,
    "0.3.0_go": go_steps,
    "0.4.0": steps_of_0_4_0,
    "0.4.0_cluster": cluster_steps,
    "0.4.0_go": go_steps,
    "0.5.0": steps_of_0_5_0,
    "0.5.0_go": go_steps,
}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--compiler", default="c++")
    parser.add_argument("build_folder", type=Path)
    parser.add_argument("group", choices=GROUPS)
    arguments = parser.parse_args()
    version = arguments.group.partition("_")[0]
    failed = False
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
        with tarfile.open(HERE / "programs" / (version + ".tar.xz")) as archive:
            archive.extractall(folder)
        programs = Programs(Path(folder), arguments.compiler, arguments.build_folder.resolve())
        for name, step, *step_arguments in GROUPS[arguments.group](programs):
            try:
                step(*step_arguments)
                print("%s: ok" % name, flush=True)
            except (subprocess.SubprocessError, OSError) as error:
                print("PROBLEM: %s: %s" % (name, error), flush=True)
                failed = True
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
