"""Runs clang-tidy on a unit, and remembers the findings outside the clone.

A result holds the findings in all files of the unit. The caller decides which of them to report,
so a result stays valid when the set of changed lines grows.
"""

import functools
import hashlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from dataclasses import asdict, dataclass
from pathlib import Path

from tidy_units import ROOT, LintError, Unit

# This version does not search the headers of libraries, which halves the time of version 19.
CLANG_TIDY = "clang-tidy-22"
# The analyzer follows calls only into small functions, and stops early in a large function.
QUICK_ANALYSIS = "mode=shallow,max-nodes=10000"
RESULT_FORMAT = "1"  # Change this when the parsing or the storing of findings changes.
KEEP_RESULTS_S = 30 * 86400
DIAGNOSTIC = re.compile(r"^(?:(\S.*?):(\d+):\d+: )?(error|warning|note): (.*)$")


@dataclass(frozen=True)
class Finding:
    """A diagnostic with its notes. `places` has the file and line of each, in that order."""

    text: str
    places: list[tuple[str, int]]

    @property
    def heading(self) -> str:
        return self.text.partition("\n")[0]


@dataclass(frozen=True)
class Result:
    findings: list[Finding]
    cpu_s: float | None  # None if the result was remembered.


def without_root(text: str) -> str:
    return re.sub(rf"{re.escape(str(ROOT))}(?![\w.-])", "<root>", text)


def parse_findings(output: str, directory: Path) -> list[Finding]:
    blocks: list[tuple[list[str], list[tuple[str, int]]]] = []
    for line in output.splitlines():
        match = DIAGNOSTIC.match(line)
        if match and match[3] != "note":
            blocks.append(([], []))
        if not blocks:
            continue
        lines, places = blocks[-1]
        if match and match[1]:
            path = (directory / match[1]).resolve()
            name = str(path.relative_to(ROOT) if path.is_relative_to(ROOT) else path)
            places.append((name, int(match[2])))
            line = name + line[match.end(1):]
        lines.append(line)
    return [Finding("\n".join(lines), places) for lines, places in blocks]


@functools.cache
def digest(path: Path) -> str:
    # CMake's joined files include their sources by absolute path.
    data = path.read_bytes().replace(b'#include "' + bytes(ROOT) + b"/", b'#include "<root>/')
    return hashlib.sha256(data).hexdigest()


@functools.cache
def configurations(folder: Path) -> frozenset[Path]:
    """The configuration files that apply to a folder of the repository."""
    if not folder.is_relative_to(ROOT):
        return frozenset()
    return configurations(folder.parent) | frozenset(folder.glob(".clang-tidy"))


class Runner:
    """Checks units. Several threads may call `check`, and several clones may share the cache."""

    def __init__(self, deep: bool) -> None:
        # Findings are told from failures by the exit status, so findings must not be errors.
        self.options = ["--quiet", "--header-filter=.*", "--warnings-as-errors=-*"]
        if not deep:
            words = ("-Xclang", "-analyzer-config", "-Xclang", QUICK_ANALYSIS)
            self.options += [f"--extra-arg={word}" for word in words]
        program = shutil.which(CLANG_TIDY)
        if not program:
            raise LintError(f"{CLANG_TIDY} is not installed")
        # A package gives its files the date of its release, so this is the same on every machine.
        status = os.stat(program)
        self.version = f"{CLANG_TIDY} {status.st_size} {status.st_mtime:.0f}"
        caches = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
        self.cache = caches / "holdfast" / "lint"
        self.cache.mkdir(parents=True, exist_ok=True)

    def key(self, unit: Unit) -> str:
        """A hash of everything that the findings depend on. The clone's path is not part of it."""
        settings = {path for file in unit.inputs for path in configurations(file.parent)}
        files = [*unit.inputs, *sorted(settings)]
        parts = [RESULT_FORMAT, self.version, *self.options, *unit.command.options,
                 *(f"{path} {digest(path)}" for path in files)]
        return hashlib.sha256(os.fsencode(without_root("\n".join(parts)))).hexdigest()

    def check(self, unit: Unit) -> Result:
        entry = self.cache / self.key(unit)
        try:
            stored = json.loads(entry.read_text(encoding="utf-8"))
            os.utime(entry)
            return Result([Finding(**finding) for finding in stored], None)
        except (FileNotFoundError, ValueError):
            pass
        result = self.run(unit)
        # The findings may belong to another text if a file was edited during the run.
        if all(digest(path) == digest.__wrapped__(path) for path in unit.inputs
               if path.is_relative_to(ROOT)):
            with tempfile.NamedTemporaryFile("w", dir=self.cache, delete=False) as file:
                json.dump([asdict(finding) for finding in result.findings], file)
            os.replace(file.name, entry)
        return result

    def run(self, unit: Unit) -> Result:
        command = unit.command
        words = [CLANG_TIDY, *self.options, str(command.main), "--", *command.options]
        with subprocess.Popen(words, cwd=command.directory, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace") as process:
            assert process.stdout
            output = process.stdout.read()
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
        # clang-tidy falls back to its default checks if it cannot read its configuration.
        if process.returncode != 0 or re.search("^Error parsing ", output, re.MULTILINE):
            raise LintError(f"{output}{CLANG_TIDY} could not check {unit.name} "
                            f"(exit status {process.returncode})")
        return Result(parse_findings(output, command.directory), usage.ru_utime + usage.ru_stime)

    def remove_unused_results(self) -> None:
        for entry in self.cache.iterdir():
            try:
                if entry.stat().st_mtime < time.time() - KEEP_RESULTS_S:
                    entry.unlink()
            except FileNotFoundError:
                pass  # Another clone has removed it.
