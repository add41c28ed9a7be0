"""Compiles a small program with one changed source, for the scripts that leave out a rule."""

import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COMPILER = os.environ.get("CXX", "c++")


class ChangedProgram:
    """It compiles the unchanged sources once, and keeps its files in `scratch`."""

    def __init__(self, sources: list[str], libraries: list[str], scratch: Path) -> None:
        self.libraries, self.scratch = libraries, scratch
        self.objects = {path: self._compile(ROOT / path, f"{number}.o")
                        for number, path in enumerate(sources)}

    def _compile(self, source: Path, name: str) -> Path:
        subprocess.run([COMPILER, "-std=c++23", "-O2", "-w", "-DFMT_SHARED", f"-I{ROOT}",
                        f"-I{ROOT}/engine/include", "-c", source, "-o", self.scratch / name],
                       check=True)
        return self.scratch / name

    def build(self, path: str, old: str, new: str) -> Path:
        """Returns the program in which the source at `path` has `new` instead of `old`."""
        text = (ROOT / path).read_text()
        if text.count(old) != 1:
            sys.exit(f"{path} does not have this text exactly once: {old}")
        changed, program = self.scratch / "changed.cc", self.scratch / "program"
        changed.write_text(text.replace(old, new))
        objects = self.objects | {path: self._compile(changed, "changed.o")}
        subprocess.run([COMPILER, *objects.values(), *(f"-l{name}" for name in self.libraries),
                        "-o", program], check=True)
        return program
