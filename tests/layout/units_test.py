#!/usr/bin/env python3
"""Checks that each source means the same in its unity unit as it does when it is compiled alone.

Usage: units_test.py BUILD_FOLDER

A source sees everything that the earlier sources of its unit (cmake/units.cmake) declare or
include. The compiler rejects a name that is defined twice, but silently accepts three other cases:

- A name hides one in an outer namespace.
- A function overloads one of another source, so that a call may choose the wrong one.
- A macro or a `using namespace` stays in force in the following sources.

The build folder only has to be configured. Overloads are accepted if they need different numbers of
arguments or are all declared in headers. The test does not examine operators, or functions such as
PrintTo that only a library's templates call.
"""

import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path

from declarations import Declaration, FileNames, Use
from lookup import Index, View
from source_tree import read_sources

ROOT = Path(__file__).resolve().parents[2]
MACRO = re.compile(r"^[ \t]*#[ \t]*(define|undef)[ \t]+(\w+)", re.MULTILINE)
WORD = re.compile(r"\w+")


def read_units(build: Path, root: Path) -> list[list[str]]:
    """The sources of each unit in their order. Units of an earlier configuration are left out."""
    units = set()
    for entry in json.loads((build / "compile_commands.json").read_text(encoding="utf-8")):
        file = Path(entry["directory"], entry["file"])
        if file.parent.name == "Unity":
            included = re.findall(r'^#include "(.+)"', file.read_text(encoding="utf-8"), re.M)
            paths = [Path(name).resolve() for name in included]
            units.add(tuple(str(p.relative_to(root)) for p in paths if p.is_relative_to(root)))
    return [list(unit) for unit in sorted(units)]


def where(declaration: Declaration) -> str:
    return f"{declaration.path}:{declaration.line}"


def difference(name: str, use: Use, alone: View, joined: View) -> str:
    """How the unit changes the meaning of one use of a name; empty if it does not."""
    before, after = alone.look_up(name, use), joined.look_up(name, use)
    meant = {meaning for found in before for meaning in joined.meanings(found)}
    foreign = [found for found in after if not joined.meanings(found) <= meant]
    if not before:
        # The name comes from a library, from the arguments' namespaces or from another source.
        foreign = [found for found in foreign if not found.path.endswith(".h")]
        effect = "is found, which this file does not see when it is compiled alone"
    elif set(before) <= set(after):
        counts = {count for found in before for count in found.arguments}
        foreign = [found for found in foreign if not counts.isdisjoint(found.arguments)]
        effect = f"competes with {where(before[0])}"
    else:
        effect = f"hides {where(before[0])}"
    if not foreign or alone.is_member(name, use.classes):
        return ""
    return f"in the unit, {where(foreign[0])} {effect}"


def check_names(file: FileNames, alone: View, joined: View) -> Iterator[str]:
    added = joined.paths - alone.paths
    index = alone.index
    # A directive of an earlier source can change the meaning of a name that has no new declaration.
    relevant = joined.paths if any(d.path in added for d in index.directives) else added
    for name in sorted(set(WORD.findall(file.code)) & index.paths_by_name.keys()):
        if index.paths_by_name[name].isdisjoint(relevant):
            continue
        seen = set()
        for use in file.uses(name):
            context = (use.namespace, use.classes, use.is_qualifier)
            if context not in seen and (problem := difference(name, use, alone, joined)):
                yield f"{file.source.path}:{use.line}: {name}: {problem}"
                break
            seen.add(context)


def check_macros(file: FileNames, macros: dict[str, str]) -> Iterator[str]:
    for name, origin in macros.items():
        if match := re.search(rf"\b{name}\b", file.source.text):
            line = file.line_at(match.start())
            yield f"{file.source.path}:{line}: {name}: {origin} leaves this macro defined"


def check_library_directives(index: Index, unit: list[str]) -> Iterator[str]:
    """The names of a library are unknown here, so its namespace must not reach another source.
    The standard's literals are harmless, because no other code can declare their suffixes."""
    for path, following in zip(unit, unit[1:]):
        for directive in index.files[path].directives:
            if not index.nominated(directive) and not directive.target[-1].endswith("literals"):
                name = "::".join(directive.target)
                yield f"{path}:{directive.line}: using namespace {name} also applies to {following}"


def check_unit(index: Index, unit: list[str]) -> Iterator[str]:
    unit = [path for path in unit if path in index.files]  # Generated sources are not examined.
    yield from check_library_directives(index, unit)
    earlier: set[str] = set()
    macros: dict[str, str] = {}
    for source in unit:
        reached = index.reached(source)
        # A header is compiled where it is first included, which is before the source's own code.
        for path in sorted(reached - earlier) if earlier else []:
            visible = reached if path == source else reached - {source}
            alone, joined = View(index, visible), View(index, visible | earlier)
            yield from check_names(index.files[path], alone, joined)
            yield from check_macros(index.files[path], macros)
        earlier |= reached
        for action, name in MACRO.findall(index.files[source].source.text):
            if action == "define":
                macros[name] = source
            else:
                macros.pop(name, None)


def main() -> int:
    if len(sys.argv) != 2 or not Path(sys.argv[1], "compile_commands.json").is_file():
        print("usage: units_test.py BUILD_FOLDER, where CMake has written compile_commands.json")
        return 2
    units = read_units(Path(sys.argv[1]), ROOT)
    index = Index(read_sources(ROOT))
    if not any(path in index.files for unit in units for path in unit):
        print(f"{sys.argv[1]} has no unity unit with sources from {ROOT}")
        return 1
    violations = sorted({line for unit in units for line in check_unit(index, unit)})
    for line in violations:
        print(line)
    print(f"{len(units)} units with {sum(map(len, units))} sources: {len(violations)} violations")
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main())
