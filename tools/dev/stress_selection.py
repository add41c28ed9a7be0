"""Turns names or a change into the tests that tools/dev/stress runs. ctest has their commands."""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

from stress_changes import changed_cases, changed_unit_tests, unit_tests

ROOT = Path(__file__).resolve().parents[2]
DEFAULT_TIMEOUT_S = 1500  # This is also the default of ctest.
TAKES_ONLY = re.compile(r'\brun_suite\(|\bONLY\b|"--only"')


class SelectionError(Exception):
    """The selection is empty, or names a test that cannot be run."""


@dataclass(frozen=True)
class Test:
    name: str
    command: list[str]
    folder: str
    environment: dict[str, str]
    timeout_s: float
    skip_status: int | None
    forbidden_output: list[str]
    required_output: list[str]


def output_of(*command: str) -> str:
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, errors="replace",
                          check=False)
    if done.returncode != 0:
        raise SelectionError(f"{' '.join(command)} failed: {done.stderr.strip()}")
    return done.stdout


def parse_test(entry: dict[str, Any]) -> Test:
    properties = {item["name"]: item["value"] for item in entry.get("properties", [])}
    # A unit test must run whichever part of its program it belongs to.
    environment = dict(setting.split("=", 1) for setting in properties.get("ENVIRONMENT", [])
                       if not re.match("GTEST_(TOTAL_SHARDS|SHARD_INDEX)=", setting))
    # ctest gives no command if the program is missing, but it does not look behind tests/timed.
    command = entry.get("command", [])
    if command and command[0].endswith("/tests/timed") and not shutil.which(command[2]):
        command = []
    return Test(entry["name"], command, properties["WORKING_DIRECTORY"],
                environment, properties.get("TIMEOUT") or DEFAULT_TIMEOUT_S,
                properties.get("SKIP_RETURN_CODE"), properties.get("FAIL_REGULAR_EXPRESSION", []),
                properties.get("PASS_REGULAR_EXPRESSION", []))


def script_of(test: Test) -> Path | None:
    """The Python file that has the cases of a suite."""
    scripts = [ROOT / f"tests/{test.name}_cases.py",
               *(Path(word) for word in test.command if word.endswith(".py"))]
    return next((script for script in scripts if script.is_file()), None)


def has_case(script: Path, case: str) -> bool:
    """Whether --only accepts this name. A part of the name of a `case_*` function is enough."""
    text = script.read_text()
    if names := re.findall(r"^def case_(\w+)", text, re.MULTILINE):
        return any(case in name for name in names)
    # Other suites name their cases by functions or strings, which may be in a module beside them.
    # Only the suite knows which of those are cases, and it fails if this check misses a mistake.
    for module in set(re.findall(r"^(?:from|import) (\w+)", text, re.MULTILINE)) - {"harness"}:
        for file in (*script.parent.glob(f"{module}.py"), *script.parent.glob(f"{module}/*.py")):
            text += file.read_text()
    return bool(re.search(rf'(def |def case_|"){re.escape(case)}\b', text))


def changed_test_files(since: str) -> Iterator[tuple[str, str]]:
    """Yields the path of each changed source in tests/, and its former text."""
    patterns = ("--", "tests/*.py", "tests/*.cc", "tests/*.h")
    fields = iter(output_of("git", "diff", "-z", "--name-status", "--find-renames",
                            "--diff-filter=AMR", since, *patterns).split("\0")[:-1])
    for status in fields:
        former = next(fields)
        path = next(fields) if status.startswith("R") else former
        yield path, "" if status == "A" else output_of("git", "show", f"{since}:{former}")
    added = output_of("git", "ls-files", "-z", "--others", "--exclude-standard", *patterns)
    yield from ((path, "") for path in added.split("\0")[:-1])


class Catalogue:
    """The tests of one build."""

    def __init__(self, build: Path) -> None:
        self.build = build.resolve()
        listed = output_of("ctest", "--test-dir", str(self.build), "-C", "suites",
                           "--show-only=json-v1")
        self.tests = {entry["name"]: parse_test(entry) for entry in json.loads(listed)["tests"]}
        if not self.tests:
            raise SelectionError(f"{build} has no tests; run tools/build test")

    def find(self, name: str) -> list[Test]:
        suite, colon, case = name.partition(":")
        if suite not in self.tests:
            if found := list(self.find_unit_tests(name)):
                return found
            raise SelectionError(f"no test is called {name}")
        test = self.tests[suite]
        if not test.command:
            raise SelectionError(f"{suite} is not built; run tools/build test all suite_programs")
        if not colon:
            return [test]
        case = case.removeprefix("case_")
        script = script_of(test)
        if not case or not script or not has_case(script, case):
            raise SelectionError(f"{suite} has no case {case!r}")
        return [replace(test, name=f"{suite}:{case}", command=[*test.command, "--only", case])]

    def find_unit_tests(self, pattern: str) -> Iterator[Test]:
        """A parameterized or typed test runs with all its parameters."""
        if parts := re.fullmatch(r"(?:\w+/)?([\w*]+)(?:/\w+)?\.([\w*]+)(?:/.+)?", pattern):
            pattern = f"{parts[1]}.{parts[2]}"
        for line in (self.build / "tests/unit_test_sources.txt").read_text().splitlines():
            program, path = line.split(" ", 1)
            for name in unit_tests(Path(path).read_text()) if os.path.exists(path) else ():
                if fnmatchcase(name, pattern):
                    yield self.unit_test(program, name)

    def unit_test(self, program: str, name: str) -> Test:
        # Only the first part of a program fails if its filter matches nothing.
        test = next((test for test in self.tests.values()
                     if test.command and Path(test.command[-1]).name == program), None)
        if not test:
            raise SelectionError(f"{program} is not built; run tools/build test")
        typed = name.replace(".", "/*.")
        selection = f"--gtest_filter={name}:{name}/*:*/{name}/*:{typed}:*/{typed}"
        return replace(test, name=name, command=[*test.command, selection])

    def suites_of(self, path: str) -> list[str]:
        """The tests that run a script, a file of cluster cases, or a module of a suite's folder."""
        if cases := re.fullmatch(r"tests/(cluster/\w+)_cases\.py", path):
            return [cases[1]]
        folder = os.path.dirname(path).removeprefix("tests/")
        return [name for name, test in self.tests.items()
                if name == folder or str(ROOT / path) in test.command]

    def changed_in(self, path: str, old: str) -> list[str]:
        new = (ROOT / path).read_text()
        if not path.endswith(".py"):
            if unit_tests(new):
                return changed_unit_tests(old, new)
        elif suites := self.suites_of(path):
            cases = changed_cases(old, new)
            if cases is None or (cases and not (path.endswith("_cases.py")
                                                or TAKES_ONLY.search(new))):
                return suites
            return [f"{suite}:{case}" for suite in suites for case in cases]
        print(f"stress: {path} is not a test; name the tests that use it", file=sys.stderr)
        return []

    def changed_names(self, since: str) -> list[str]:
        names = [name for path, old in changed_test_files(since)
                 for name in self.changed_in(path, old)]
        if not names:
            raise SelectionError(f"no test differs from {since}; name the tests, or use --since")
        return names
