"""Finds the translation units through which clang-tidy can check a set of files."""

import json
import os
import shlex
import subprocess
import tempfile
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SCANNER = "clang-scan-deps-22"
COMPILER = "/usr/bin/clang++-22"
INCLUDE_OPTIONS = (f"-I{ROOT}", f"-I{ROOT}/engine/include")
# The builds report the other warnings, but g++ cannot check the annotations of locks.
WARNINGS = ("-Wno-everything", "-Wthread-safety")
# The static analyzer skips included sources unless the name of the main file contains this word.
JOINED_MARK = "UnifiedSource"


class LintError(Exception):
    """The files cannot be checked."""


@dataclass(frozen=True)
class Command:
    """How to parse one main file. `options` has neither the compiler nor input and output files."""

    main: Path
    directory: Path
    options: tuple[str, ...]


@dataclass(frozen=True)
class Unit:
    """A translation unit. `inputs` has every file that the compiler reads for it."""

    command: Command
    inputs: tuple[Path, ...]

    @property
    def name(self) -> str:
        main = self.command.main
        if JOINED_MARK in main.name:
            target = main.parents[1].name.removesuffix(".dir")
            group = main.stem.split(JOINED_MARK)[1].removesuffix("_cxx").strip("_")
            return f"{group} (in {target})"
        return os.path.relpath(main, ROOT)

    @cached_property
    def sources(self) -> list[Path]:
        return [path for path in self.inputs if path.suffix in (".cc", ".c")]

    @cached_property
    def covered_files(self) -> set[Path]:
        """The inputs, without the included sources that the analyzer would skip."""
        main = self.command.main
        skipped = set() if JOINED_MARK in main.name else set(self.sources) - {main.resolve()}
        return set(self.inputs) - skipped

    @cached_property
    def size(self) -> int:
        """An estimate of the work. A byte of a source costs more than a byte of a header."""
        return sum(path.stat().st_size for path in [*self.inputs, *self.sources * 30])


def read_commands(build: Path) -> list[Command]:
    commands = []
    for entry in json.loads((build / "compile_commands.json").read_text(encoding="utf-8")):
        words = shlex.split(entry["command"])[1:]
        for option in ("-o", "-c"):
            position = words.index(option)
            del words[position:position + 2]
        options = [word for word in words if not word.startswith("-W")]
        directory = Path(entry["directory"])
        commands.append(Command(directory / entry["file"], directory, (*options, *WARNINGS)))
    # A source that the build generates does not exist, because nothing is built.
    return [command for command in commands if command.main.exists()]


def scan(commands: list[Command], jobs: int) -> list[Unit]:
    """Asks Clang's preprocessor which files each command reads."""
    if not commands:
        return []
    entries = [{"directory": str(command.directory), "file": str(command.main),
                "arguments": [COMPILER, *command.options, "-c", str(command.main), f"-o{index}"]}
               for index, command in enumerate(commands)]
    with tempfile.NamedTemporaryFile("w", prefix="holdfast-lint-", suffix=".json") as database:
        json.dump(entries, database)
        database.flush()
        done = subprocess.run([SCANNER, "-compilation-database", database.name, "-j", str(jobs)],
                              capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise LintError(f"some files cannot be preprocessed:\n{done.stderr}")
    paths: dict[str, Path] = {}
    units = {}
    for rule in done.stdout.replace("\\\n", "").splitlines():
        target, *names = [word.replace("\0", " ") for word in rule.replace("\\ ", "\0").split()]
        for name in set(names) - paths.keys():
            paths[name] = Path(name).resolve()
        index = int(target.removesuffix(":"))
        units[index] = Unit(commands[index], tuple(dict.fromkeys(paths[name] for name in names)))
    return [units[index] for index in range(len(commands))]


def command_for(path: Path, units: list[Unit]) -> Command:
    """A command that parses the file alone, with the options of the nearest compiled source."""
    def nearness(unit: Unit) -> tuple[bool, int]:
        shared = (len(os.path.commonpath([path, source])) for source in unit.sources)
        return path in unit.inputs, max(shared, default=0)

    if path.suffix == ".c":
        return Command(path, ROOT, ("-x", "c", "-std=gnu11", *INCLUDE_OPTIONS, "-w"))
    nearest = max(units, key=nearness).command
    language = ("-x", "c++-header") if path.suffix == ".h" else ()
    return Command(path, nearest.directory, (*nearest.options, *INCLUDE_OPTIONS, *language))


def units_for(files: list[Path], build: Path, jobs: int, alone: bool) -> list[Unit]:
    """Returns units that together cover all the files, the largest first.

    A file that no unit of the build covers is checked alone. With `alone`, every file is.
    """
    units = sorted(scan(read_commands(build), jobs), key=lambda unit: (unit.size, unit.name))
    readers: dict[Path, list[Unit]] = {}
    for unit in units:
        if unit.command.main.suffix == ".cxx" and JOINED_MARK not in unit.command.main.name:
            raise LintError(f"the analyzer would skip the sources of {unit.command.main}, "
                            f"because its name does not contain {JOINED_MARK}")
        for path in [] if alone else unit.covered_files:
            readers.setdefault(path, []).append(unit)
    chosen: list[Unit] = []
    covered: set[Path] = set()
    # Sources come first, because their units already include most of the headers.
    for headers in (False, True):
        left = []
        for path in files:
            if (path.suffix == ".h") != headers or (path in covered and not alone):
                continue
            if path in readers:
                # Prefer the unit of a header's own source, and otherwise the smallest one.
                own = [unit for unit in readers[path] if path.with_suffix(".cc") in unit.sources]
                chosen.append((own or readers[path])[0])
                covered.update(chosen[-1].covered_files)
            else:
                left.append(command_for(path, units))
        for unit in scan(left, jobs):
            chosen.append(unit)
            covered.update(unit.covered_files)
    return sorted(chosen, key=lambda unit: -unit.size)
