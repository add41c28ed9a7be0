#!/usr/bin/env python3
"""An installation works after it has been moved, and the files of the Debian package are current.

    installed_test.py BUILD_FOLDER

It also checks how Holdfast configures itself as a subproject. The library is not compiled again.

Programs are built against the installation with CMake and pkg-config. Each stores a key, is killed,
and must find the key again.
"""

import re
import sys
import tempfile
from pathlib import Path

import subproject
from consumers import HERE, check_installation, run
from harness.checks import expect

ROOT = HERE.parents[1]
PACKAGING = ROOT / "tools" / "packaging"


def check_relocatable(prefix, build, first_prefix):
    for file in [*prefix.rglob("*.cmake"), *prefix.rglob("*.pc")]:
        text = file.read_text("utf-8")
        for path in (ROOT, build, first_prefix, "/usr/lib"):
            expect(f"{file.name} contains the path {path}", f"{path}/" not in text)


def check_programs(prefix):
    package = next(prefix.rglob("holdfast.pc")).read_text("utf-8")
    version = re.search(r"^Version: (.+)$", package, re.MULTILINE)[1]
    for name in ("holdfast-server", "aof-check"):
        said = run(prefix / "bin" / name, "--version")
        expect(f"{name} --version prints {said}, not {version}", said.split()[-1] == version)
        page = (PACKAGING / f"{name}.1").read_text("utf-8").replace("\\-", "-")
        usage = run(prefix / "bin" / name, "--help").partition("Examples:")[0]
        for option in set(re.findall(r"--[a-z-]+", usage)) - {"--name"}:
            expect(f"the man page of {name} lacks {option}", option in page)
    print("the programs print their version, and their man pages have every option")


def check_configuration(prefix, build, folder):
    page = run(sys.executable, "-B", PACKAGING / "configuration_man_page.py",
               build / "tools" / "config_rows").replace("\\-", "-")
    for row in run(build / "tools" / "config_rows").splitlines():
        name = row.split("\t")[1]
        expect(f"holdfast.conf(5) lacks {name}", f"\\fB{name}\\fR" in page)
    # The server reports the first wrong line. If that is the added one, it accepted all the others.
    text = (PACKAGING / "holdfast.conf").read_text("utf-8")
    examples = re.sub(r"^#(?=[a-z])", "", text, flags=re.MULTILINE)
    file = folder / "examples.conf"
    file.write_text(examples.replace("/var/lib/holdfast", str(folder)) + "last-line yes\n", "utf-8")
    said = run(prefix / "bin" / "holdfast-server", file, fails=True)
    expect(f"the server refuses an example of holdfast.conf:\n{said}", "last-line" in said)
    print("holdfast.conf(5) has every parameter, and the examples of holdfast.conf are valid")


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    build = Path(sys.argv[1]).resolve()
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as name:
        folder = Path(name)
        run("cmake", "--install", build, "--prefix", folder / "first")
        prefix = folder / "moved"
        (folder / "first").rename(prefix)
        check_relocatable(prefix, build, folder / "first")
        check_programs(prefix)
        check_configuration(prefix, build, folder)
        check_installation(prefix)
        subproject.check_configuration(folder, f"-DFETCHCONTENT_SOURCE_DIR_HOLDFAST={ROOT}",
                                       "-DREPOSITORY=unused", "-DREVISION=unused")


if __name__ == "__main__":
    main()
