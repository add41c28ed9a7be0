#!/usr/bin/env python3
"""The archive needs only glibc 2.34 and the libstdc++ of g++ 11, and works wherever it is unpacked.

    archive_test.py BUILD_FOLDER

This runs on the machine's own libraries. older-system-test runs the archive on the older ones.
"""

import re
import sys
import tempfile
from pathlib import Path

from consumers import HERE, check_c_project, check_keeps_data, copy_project, run
from harness.checks import expect
from harness.server_process import ServerProcess

PACKAGING = HERE.parents[1] / "tools" / "packaging"
SYSTEM_LIBRARIES = {"libc.so.6", "libm.so.6", "libdl.so.2", "librt.so.1", "libpthread.so.0",
                    "libstdc++.so.6", "libgcc_s.so.1"}
# The programs have their own copies of these, but the library must use the system's.
SHARED_WITH_HOST = {"libssl.so.3", "libcrypto.so.3", "libz.so.1"}


def check_libraries(top):
    for file in (*top.glob("bin/*"), top / "lib" / "libholdfast.so"):
        outside = {name for name, path in re.findall(r"(\S+) => (.+)", run("ldd", file))
                   if not path.startswith(str(top))}
        wanted = SHARED_WITH_HOST if file.suffix == ".so" else set()
        expect(f"{file.name} loads {outside} from the system", outside - SYSTEM_LIBRARIES == wanted)
    listed = (top / "share/doc/holdfast/licenses/LIBRARIES").read_text("utf-8")
    for library in top.glob("lib/holdfast*/*"):
        expect(f"{library.name} has no licence", library.name + " is from" in listed)


def check_server(top):
    with ServerProcess(str(top / "bin" / "holdfast-server")) as server:
        with server.connect() as client:
            client.must("SET", "greeting", "hello")
            client.must("SAVE")
        server.kill()
        run(top / "bin" / "aof-check", server.folder)
        with server.start().connect() as client:
            expect("the key is lost", client.must("GET", "greeting") == b"hello")


def check_c_programs(top, folder):
    project = copy_project(folder)
    check_c_project(project, top)
    run("sh", "-c", 'cc "$0.c" -o "$0" $(pkg-config --cflags --libs holdfast) "-Wl,-rpath,$1"',
        project / "c_program", top / "lib", PKG_CONFIG_PATH=str(top / "lib" / "pkgconfig"))
    check_keeps_data(project / "c_program", "pkg-config")


def check_refusals(folder):
    for call, options, named in (("arc4random", (), "GLIBC_2.36"),
                                 ("ZSTD_versionNumber", ("-lzstd",), "libzstd.so.1")):
        source = folder / call / "program.c"
        source.parent.mkdir()
        source.write_text(f"unsigned {call}(void); int main(void) {{ return {call}(); }}")
        run("cc", source, "-o", source.with_suffix(""), *options)
        said = run(sys.executable, "-B", PACKAGING / "portability.py", source.parent, fails=True)
        expect(f"the check does not name {named}: {said}", named in said)


def main(build):
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as name:
        folder = Path(name).resolve()
        archive = run(PACKAGING / "make-archive", build, folder).splitlines()[-1]
        top = folder / "unpacked"
        top.mkdir()
        run("tar", "-xf", archive, "-C", top, "--strip-components=1")
        check_libraries(top)
        check_server(top)
        check_c_programs(top, folder)
        check_refusals(folder)


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).absolute()) if len(sys.argv) == 2 else __doc__)
