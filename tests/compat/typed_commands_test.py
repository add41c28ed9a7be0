#!/usr/bin/env python3
"""The typed C++ commands are up to date and tested, and their generator refuses contradictions."""

import functools
import importlib.machinery
import importlib.util
import re
import shutil
import sys
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import expect
from harness.server_process import REPOSITORY

ROOT = Path(REPOSITORY)
sys.path.insert(0, str(ROOT / "tools" / "dev"))

import typed_declarations  # noqa: E402
import typed_headers  # noqa: E402

LOADER = importlib.machinery.SourceFileLoader("generator", str(ROOT / "tools/dev/typed-commands"))
generator = importlib.util.module_from_spec(importlib.util.spec_from_loader("generator", LOADER))
LOADER.exec_module(generator)

read_table = functools.cache(generator.read_table)
TEXTS = typed_declarations.read_texts(ROOT / generator.DECLARATIONS)
UNIT_TESTS = ROOT / "tests/unit/engine/embed/typed_functions_test.cc"


def case_generated_files_are_current(binary, _folder):
    stale = generator.stale_files(ROOT, generator.generate(ROOT, read_table(binary)))
    expect(f"{stale} are current: run tools/dev/typed-commands", not stale)


def case_stale_files_are_found(binary, folder):
    root, made = Path(folder), generator.generate(ROOT, read_table(binary))
    shutil.copytree(ROOT / generator.INCLUDE, root / generator.INCLUDE)
    commands = root / generator.INCLUDE / "commands"
    strings = commands / "strings.h"
    strings.write_text(strings.read_text().replace('"GETDEL"', '"GET"'))
    (commands / "geo.h").rename(commands / "old.h")
    stale = {Path(name).name for name in generator.stale_files(root, made)}
    expect(f"the planted faults are found, not {stale}",
           stale == {"strings.h", "geo.h", "old.h", "cpp-api.md"})


def case_contradictions_are_refused(binary, _folder):
    get = "command GET\n  optional<string> Get(Text key)\n"
    for replacement, complaint in [
        ("", "GET has neither a function nor a reason"),
        (get + "command GOT\n  none It is gone.\n", "GOT is not in the command table"),
        (get + get, "GET is declared twice"),
        ("command GET\n", "needs either functions or a reason"),
        (get.replace("Text key", ""), "sends 1 to 1 words"),
        (get.replace("Text key", "Texts keys"), "sends 2 to inf words"),
        (get.replace("key", "key, SetOptions options"), "the arity of GET is 2"),
        (get.replace("Get", "Fetch"), "is not named after GET"),
        (get + '    words "NX"\n', "does not use key"),
        (get.replace("Text key", "Side side"), "GET has no keyword LEFT, RIGHT"),
        (get.replace("Text", "Key"), "the type Key is not declared"),
    ]:
        texts = {name: text.replace(get, replacement) for name, text in TEXTS.items()}
        try:
            typed_headers.check(read_table(binary), typed_declarations.parse(texts))
            said = "nothing"
        except typed_declarations.DeclarationError as error:
            said = str(error)
        expect(f"the generator says '{complaint}', not '{said}'", complaint in said)


def argument_counts(name, code):
    """The number of arguments of each call of the function in `code`, which has no literals."""
    counts = []
    for call in re.finditer(rf"(?<![\w:.]){name}(?:<[\w:]+>)?\(", code):
        end, depth = call.end(), 1
        while depth:
            depth += (code[end] == "(") - (code[end] == ")")
            end += 1
        counts.append(len(typed_declarations.split_list(code[call.end():end - 1])))
    return counts


def untested(code):
    """The functions, options, keywords and fields of results that `code` does not use."""
    code = re.sub(r'"(?:\\.|[^"\\])*"|//.*', "0", code)
    declared = typed_declarations.parse(TEXTS)
    functions = [(f.name, f) for entry in declared.entries.values() for f in entry.functions]
    functions += [(f"{t.name}::{f.name}", f) for t in declared.types.values() for f in t.functions]
    calls = {name: sorted(argument_counts(name, code)) for name, _ in functions}
    missing = []
    for name, function in functions:
        required = sum(not parameter.default for parameter in function.parameters)
        fitting = [count for count in calls[name] if required <= count <= len(function.parameters)]
        if fitting:
            calls[name].remove(fitting[0])  # One call does not count for two overloads.
        else:
            missing.append(name)
    for name, declared_type in declared.types.items():
        for member in declared_type.fields:
            if declared_type.kind == "enum":
                pattern = rf"{name}::{member.name}\b"
            elif declared_type.read:
                pattern = rf"HF_SHOW\({name},[^)]*\bv\.{member.name}\b"
            else:
                pattern = rf"\.{member.name} = " if name.endswith("Options") else ""
            if not re.search(pattern, code):
                missing.append(f"{name}::{member.name}")
    return missing


def case_every_function_is_tested(_binary, _folder):
    code = UNIT_TESTS.read_text()
    expect(f"{UNIT_TESTS.name} uses {untested(code)}", not untested(code))
    for removed, name in [('RPop("l", 5)', "RPop"), (".no_ack", "XReadGroupOptions::no_ack"),
                          ("GeoUnit::kFeet", "GeoUnit::kFeet")]:
        expect(f"a missing {removed} is found", untested(code.replace(removed, "0")) == [name])


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
