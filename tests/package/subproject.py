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

from consumers import HERE, PROGRAMS, call_directly, check_keeps_data, copy_project, expect, run

BUILD_TIMEOUT_S = 7200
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
    expect(own and ours, "compiler commands are missing")
    return own, ours


def check_configuration(folder, *options):
    """Configures the consumer without a build type, and returns its build folder."""
    copy_project(folder)
    build = folder / "subproject"
    own, ours = configure(build, *options)
    for words in ours:
        expect("-O2" in words and "-DNDEBUG" in words, f"this is not optimized: {words}")
        expect("-Werror" not in words, f"a warning would stop the parent's build: {words}")
    for words in own:
        added = [word for word in words if re.match(r"-[DOWfm]|-I(?!.*/engine/include$)", word)]
        expect(not added, f"Holdfast added {added} to the parent's options")
    cache = (build / "CMakeCache.txt").read_text("utf-8")
    found = [match[0] for match in UNWANTED.finditer(cache)]
    expect(not found, f"Holdfast put this in the parent's cache: {found}")
    programs = re.findall(r"^build (\S+): \w+_EXECUTABLE_LINKER",
                          (build / "build.ninja").read_text("utf-8"), re.MULTILINE)
    expect(sorted(programs) == sorted(PROGRAMS), f"the build has the programs {programs}")
    for script in (build / "_deps").rglob("cmake_install.cmake"):
        expect("file(INSTALL" not in script.read_text("utf-8"), f"{script} installs files")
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
            expect(levels == expected, f"with {option}, Holdfast is compiled with {levels}")
        print(f"subproject: {option} is respected", flush=True)


def check_without_asio(build, prefix):
    """Turns the build into a C project on a machine without Asio, which reuses its objects."""
    configure(build, "-DLANGUAGES=C", "-DHOLDFAST_LISTEN=OFF")
    run("cmake", "--build", build, timeout=BUILD_TIMEOUT_S)
    program, data = build / "c_program", prefix / "data"
    call_directly(program, data, "SET", "greeting", "hello")
    expect(call_directly(program, data, "GET", "greeting") == "hello", "the key is lost")
    said = run(program, data, fails=True)
    expect("Asio" in said, f"hf_listen does not name what is missing: {said}")
    print(f"subproject of a C project, without Asio: the store works, and hf_listen says: {said}")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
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
        expect(installed == ["c_program"], f"the parent installed {installed}")
        check_without_asio(build, prefix)


if __name__ == "__main__":
    main()
