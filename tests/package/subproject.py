#!/usr/bin/env python3
"""Checks Holdfast as a subproject that FetchContent gets from the git URL of this clone.

    subproject.py [--configure-only]

It fetches HEAD, so changes that are not committed are left out. It compiles the whole library with
optimization, which takes some minutes; --configure-only stops before that.
"""

import argparse
import json
import os
import re
import tempfile
from pathlib import Path

from consumers import HERE, PROGRAMS, call_directly, check_keeps_data, copy_project, run
from harness.checks import LONG_PATIENCE_S, expect

BUILD_TIMEOUT_S = 10 * LONG_PATIENCE_S
# What a library must not look for, and what it must not set for the whole build.
UNWANTED = re.compile(r"^(\w*(JEMALLOC|GTest|Python|CCACHE)\w*|CMAKE_PROJECT_VERSION\w*|"
                      r"CMAKE_INSTALL_\w+DIR|LUA_\w+|CMAKE_BUILD_TYPE|CMAKE_CXX_FLAGS):\w+=.+",
                      re.MULTILINE)


def configure(build, *options):
    """Returns the words of the compiler commands of the consumer, and of Holdfast's."""
    run("cmake", "-S", build.parent / "consumer", "-B", build, "-G", "Ninja",
        "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", *options, CFLAGS="", CXXFLAGS="", CMAKE_BUILD_TYPE="")
    own, ours = [], []
    for entry in json.loads((build / "compile_commands.json").read_text("utf-8")):
        (own if Path(entry["file"]).stem in PROGRAMS else ours).append(entry["command"].split())
    expect("compiler commands are missing", own and ours)
    return own, ours


def check_configuration(folder, *options):
    """Configures the consumer without a build type, and returns its build folder."""
    copy_project(folder)
    build = folder / "subproject"
    own, ours = configure(build, *options)
    for words in ours:
        expect(f"this is not optimized: {words}", "-O2" in words and "-DNDEBUG" in words)
        expect(f"a warning would stop the parent's build: {words}", "-Werror" not in words)
    for words in own:
        added = [word for word in words if re.match(r"-[DOWfm]|-I(?!.*/engine/include$)", word)]
        expect(f"Holdfast added {added} to the parent's options", not added)
    cache = (build / "CMakeCache.txt").read_text("utf-8")
    found = [match[0] for match in UNWANTED.finditer(cache)]
    expect(f"Holdfast put this in the parent's cache: {found}", not found)
    programs = re.findall(r"^build (\S+): \w+_EXECUTABLE_LINKER",
                          (build / "build.ninja").read_text("utf-8"), re.MULTILINE)
    expect(f"the build has the programs {programs}", sorted(programs) == sorted(PROGRAMS))
    for script in (build / "_deps").rglob("cmake_install.cmake"):
        expect(f"{script} installs files", "file(INSTALL" not in script.read_text("utf-8"))
    print(f"subproject: all {len(ours)} compiler commands of Holdfast have -O2 -DNDEBUG, "
          "and the parent's settings are unchanged", flush=True)
    return build


def check_user_choice(folder, source):
    for name, option, expected in (("debug", "-DCMAKE_BUILD_TYPE=Debug", []),
                                   ("release", "-DCMAKE_BUILD_TYPE=Release", ["-O3"]),
                                   ("flags", "-DCMAKE_CXX_FLAGS=-O1", ["-O1"])):
        _, ours = configure(folder / name, *source, option)
        for words in ours:
            levels = [word for word in words if word.startswith("-O")]
            expect(f"with {option}, Holdfast is compiled with {levels}", levels == expected)
        print(f"subproject: {option} is respected", flush=True)


def check_without_asio(build, prefix):
    """Turns the build into a C project on a machine without Asio, which reuses its objects."""
    configure(build, "-DLANGUAGES=C", "-DHOLDFAST_LISTEN=OFF")
    run("cmake", "--build", build, timeout=BUILD_TIMEOUT_S)
    program, data = build / "c_program", prefix / "data"
    call_directly(program, data, "SET", "greeting", "hello")
    expect("the key is lost", call_directly(program, data, "GET", "greeting") == "hello")
    said = run(program, data, fails=True)
    expect(f"hf_listen does not name what is missing: {said}", "Asio" in said)
    print(f"subproject of a C project, without Asio: the store works, and hf_listen says: {said}")


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--configure-only", action="store_true")
    arguments = parser.parse_args()
    root = HERE.parents[1]
    source = [f"-DREPOSITORY={root.as_uri()}",
              "-DREVISION=" + run("git", "-C", root, "rev-parse", "HEAD").strip()]
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as name:
        folder = Path(name)
        build = check_configuration(folder, *source)
        check_user_choice(folder, source)
        if arguments.configure_only:
            return
        jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL", os.cpu_count())
        run("cmake", "--build", build, "--parallel", jobs, timeout=BUILD_TIMEOUT_S)
        for program in PROGRAMS:
            check_keeps_data(build / program, "FetchContent")
        prefix = folder / "prefix"
        run("cmake", "--install", build, "--prefix", prefix)
        installed = [path.name for path in prefix.rglob("*") if not path.is_dir()]
        expect(f"the parent installed {installed}", installed == ["c_program"])
        check_without_asio(build, prefix)


if __name__ == "__main__":
    main()
