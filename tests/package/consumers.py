#!/usr/bin/env python3
"""Builds the programs of consumer/ against an installed Holdfast, and checks that they keep data.

    consumers.py PREFIX

Each program stores a key, is killed with SIGKILL, and must find the key when it runs again.
"""

import contextlib
import os
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.checks import LONG_PATIENCE_S, expect

HERE = Path(__file__).resolve().parent
PROGRAMS = ("c_program", "cpp_program", "server_program")
# With these options, CMake behaves as if the development files of the dependencies were missing.
NO_DEPENDENCIES = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("fmt", "OpenSSL")]
# Linking takes much longer if it copies the debug information of the static libraries.
STRIP = "-Wl,--strip-debug"
# tools/install-packages installs Ninja but not make, and a user may have only make.
GENERATOR = "Ninja" if shutil.which("ninja") else "Unix Makefiles"


def run(*command, fails=False, timeout=LONG_PATIENCE_S, **variables):
    """Returns the output of the command, which gets `variables` added to its environment."""
    words = [str(word) for word in command]
    done = subprocess.run(words, env={**os.environ, **variables}, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=timeout, check=False)
    expect(f"{shlex.join(words)} exited with status {done.returncode}:\n{done.stdout[-4000:]}",
           (done.returncode != 0) == fails)
    return done.stdout


@contextlib.contextmanager
def killed_afterwards(*command):
    """Starts a consumer and gives the first line that it prints."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as process:
        try:
            ready, _, _ = select.select([process.stdout], [], [], LONG_PATIENCE_S)
            line = process.stdout.readline() if ready else ""
            expect(f"{command} printed nothing", line)
            yield line.strip()
        finally:
            process.kill()
            process.wait()
    expect(f"{command} ended before it was killed", process.returncode == -signal.SIGKILL)


def call_directly(program, data, *command):
    with killed_afterwards(program, data, *command) as reply:
        return reply


def call_over_tcp(program, data, *command):
    with killed_afterwards(program, data) as port:
        with socket.create_connection(("127.0.0.1", int(port)), LONG_PATIENCE_S) as client:
            client.sendall(" ".join(command).encode() + b"\r\n")
            with client.makefile(encoding="ascii") as replies:
                line = replies.readline().strip()
                is_string = line.startswith("$") and line != "$-1"
                return replies.readline().strip() if is_string else line.removeprefix("+")


def check_keeps_data(program, route):
    calls = {"c_program": (call_directly, call_over_tcp), "cpp_program": (call_directly,),
             "server_program": (call_over_tcp,)}
    for call in calls[program.name]:
        with tempfile.TemporaryDirectory(prefix="holdfast-test-") as data:
            replies = [call(program, data, "SET", "greeting", "hello"),
                       call(program, data, "GET", "greeting")]
        expect(f"{route}: {program.name} got the replies {replies}", replies == ["OK", "hello"])
    print(f"{route}: {program.name} finds its key after SIGKILL", flush=True)


def copy_project(folder):
    return Path(shutil.copytree(HERE / "consumer", folder / "consumer"))


def check_find_package(project, prefix):
    build = project.parent / "find-package"
    run("cmake", "-S", project, "-B", build, "-G", GENERATOR, f"-DCMAKE_PREFIX_PATH={prefix}",
        LDFLAGS=STRIP)
    expect("find_package found another installation",
           f"holdfast_DIR:PATH={prefix}/" in (build / "CMakeCache.txt").read_text("utf-8"))
    run("cmake", "--build", build)
    for name in PROGRAMS:
        check_keeps_data(build / name, "find_package")
    said = run("cmake", build, "-DCOMPONENTS=cpp", *NO_DEPENDENCIES, fails=True)
    expect(f"find_package does not name the missing library:\n{said}", "libfmt-dev" in said)


def check_c_project(project, prefix):
    build = project.parent / "only-c"
    run("cmake", "-S", project, "-B", build, "-G", GENERATOR, f"-DCMAKE_PREFIX_PATH={prefix}",
        "-DLANGUAGES=C", *NO_DEPENDENCIES)
    run("cmake", "--build", build)
    check_keeps_data(build / "c_program", "find_package without C++")


def check_pkg_config(project, prefix):
    build = project.parent / "pkg-config"
    build.mkdir()
    folder = next(prefix.glob("lib*/**/pkgconfig/holdfast.pc")).parent
    for package, compiler, source in (("holdfast", "cc", "c_program.c"),
                                      ("holdfast-cpp", "c++", "cpp_program.cc"),
                                      ("holdfast-server", "c++", "server_program.cc")):
        options = run("pkg-config", "--cflags", "--libs", package, PKG_CONFIG_PATH=str(folder))
        program = build / Path(source).stem
        run(compiler, project / source, "-o", program, *shlex.split(options), STRIP,
            f"-Wl,-rpath,{folder.parent}")
        check_keeps_data(program, "pkg-config")


def check_installation(prefix):
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
        project = copy_project(Path(folder))
        with ThreadPoolExecutor(2) as pool:
            checks = (check_find_package, check_pkg_config, check_c_project)
            for result in [pool.submit(check, project, prefix) for check in checks]:
                result.result()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    check_installation(Path(sys.argv[1]).absolute())
