"""Installs the packages of a library's case from the registries that this machine's package tools
are set up for, and says how the case is then run.

Each case has a folder of its own in the cache, named after its packages: two libraries never share
dependencies, and a case whose packages have not changed installs nothing. Debian's packages are the
exception: they are installed as tools/install-packages does it.
"""

import contextlib
import fcntl
import hashlib
import os
import shutil
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from xml.sax.saxutils import escape

from harness.bounded import run_bounded
from harness.checks import LONG_PATIENCE_S
from harness.server_process import REPOSITORY

DONE = ".installed"  # a folder without it was left half-way


class NotInstalled(Exception):
    """What is missing on this machine, in a line."""


class NotBuilt(Exception):
    """What the compiler says of a case."""


@dataclass(frozen=True)
class Command:
    """How a case is run."""

    arguments: list[str]
    environment: dict[str, str]


@dataclass(frozen=True)
class Place:
    """Where packages are put, and how long one tool may take for it."""

    folder: str
    timeout_s: float


def run_tool(place: Place, *arguments: str) -> None:
    """Its last words are the reason if it fails."""
    ended = run_bounded(arguments, place.timeout_s, place.folder)
    name = os.path.basename(arguments[0])
    if ended.status is None:
        raise NotInstalled("%s took more than %d s" % (name, place.timeout_s))
    if ended.status != 0:
        lines = [line.strip() for line in ended.said.splitlines() if line.strip()]
        errors = [line for line in lines if "error" in line.lower()] or lines[-1:] or ["no output"]
        raise NotInstalled("%s: %s" % (name, errors[0][:200]))


@contextlib.contextmanager
def only_one(folder: str) -> Iterator[None]:
    """Cases that share packages, and other runs, wait for each other."""
    with open(folder + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def install_npm(place: Place, packages: Sequence[str]) -> None:
    # The scripts of packages compile faster variants of what they also have in JavaScript.
    run_tool(place, "npm", "install", "--prefix", place.folder, "--no-audit", "--no-fund",
             "--ignore-scripts", "--save-exact", *packages)


def run_npm(folder: str, case: str) -> Command:
    return Command(["node", case], {"NODE_PATH": os.path.join(folder, "node_modules")})


def install_pip(place: Place, packages: Sequence[str]) -> None:
    run_tool(place, sys.executable, "-m", "pip", "install", "--quiet", "--target", place.folder,
             *packages)


def run_pip(folder: str, case: str) -> Command:
    return Command([sys.executable, "-B", case], {"PYTHONPATH": folder})


def install_go(place: Place, packages: Sequence[str]) -> None:
    run_tool(place, "go", "mod", "init", "case")
    run_tool(place, "go", "get", *packages)


def run_go(folder: str, case: str) -> Command:
    program = os.path.join(folder, "case")
    with only_one(os.path.dirname(folder)):  # what cases share is compiled once
        # tools/dev/lint cannot vet these programs, because their modules exist only here.
        for command in (["go", "build", "-o", program, case], ["go", "vet", case]):
            built = run_bounded(command, LONG_PATIENCE_S, folder)
            if built.status != 0:
                raise NotBuilt(built.said or "go took more than %d s" % LONG_PATIENCE_S)
    return Command([program], {})


def install_maven(place: Place, packages: Sequence[str]) -> None:
    rows = "".join("<dependency><groupId>%s</groupId><artifactId>%s</artifactId>"
                   "<version>%s</version></dependency>" % tuple(map(escape, package.split(":")))
                   for package in packages)
    with open(os.path.join(place.folder, "pom.xml"), "w") as pom:
        pom.write("<project><modelVersion>4.0.0</modelVersion><groupId>case</groupId>"
                  "<artifactId>case</artifactId><version>1</version>"
                  "<dependencies>%s</dependencies></project>" % rows)
    run_tool(place, "mvn", "--batch-mode", "--quiet", "dependency:copy-dependencies",
             "-DoutputDirectory=%s" % os.path.join(place.folder, "jars"))


def run_maven(folder: str, case: str) -> Command:
    return Command(["java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                    "-cp", os.path.join(folder, "jars", "*"), case], {})


def install_debian(place: Place, packages: Sequence[str]) -> None:
    with only_one(os.path.dirname(place.folder)):  # apt has a lock of its own, and does not wait
        run_tool(place, os.path.join(REPOSITORY, "tools", "install-packages"), "--named", *packages)


def run_with(interpreter: str) -> Callable[[str, str], Command]:
    return lambda folder, case: Command([interpreter, case], {})


@dataclass(frozen=True)
class Language:
    """Programs it needs, how packages are installed, how a case is run."""

    programs: tuple[str, ...]
    install: Callable[[Place, Sequence[str]], None]
    run: Callable[[str, str], Command]


LANGUAGES = {
    "javascript": Language(("node", "npm"), install_npm, run_npm),
    "python": Language((), install_pip, run_pip),
    "go": Language(("go",), install_go, run_go),
    "java": Language(("java", "mvn"), install_maven, run_maven),
    "ruby": Language(("apt-get",), install_debian, run_with("ruby")),
    "perl": Language(("apt-get",), install_debian, run_with("perl")),
    "php": Language(("apt-get",), install_debian, run_with("php")),
}


def install(cache: str, timeout_s: float, language: str, packages: Sequence[str],
            case: str) -> Command:
    """Raises NotInstalled with the reason, NotBuilt if the case itself is at fault."""
    means = LANGUAGES[language]
    missing = [program for program in means.programs if shutil.which(program) is None]
    if missing:
        raise NotInstalled("%s is not installed" % " and ".join(missing))
    name = hashlib.sha256("\n".join(packages).encode()).hexdigest()[:16]
    folder = os.path.join(cache, language, name)
    os.makedirs(os.path.dirname(folder), exist_ok=True)
    with only_one(folder):
        if not os.path.exists(os.path.join(folder, DONE)):
            shutil.rmtree(folder, ignore_errors=True)
            os.mkdir(folder)
            means.install(Place(folder, timeout_s), packages)
            with open(os.path.join(folder, DONE), "w") as done:
                done.write("\n".join(packages) + "\n")
    return means.run(folder, case)
