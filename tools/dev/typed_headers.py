"""Turns the declarations of the typed commands into C++ headers and into tables for the manual."""

import math
import re
import textwrap
from dataclasses import dataclass

from typed_declarations import (PARTS, DeclarationError, Declarations, Function, Type, Variable,
                                syntax_of_words)

# The header and the title for each group of the command table.
FAMILIES = {
    "string": ("strings", "strings"),
    "bitmap": ("bitmaps", "bitmaps"),
    "generic": ("keys", "keys and their expiry"),
    "hash": ("hashes", "hashes"),
    "list": ("lists", "lists"),
    "set": ("sets", "sets"),
    "sorted-set": ("sorted_sets", "sorted sets"),
    "stream": ("streams", "streams"),
    "geo": ("geo", "geospatial indexes"),
    "hyperloglog": ("hyperloglog", "HyperLogLog"),
    "bf": ("bloom", "Bloom filters"),
    "json": ("json", "JSON documents"),
    "scripting": ("scripts", "scripts and functions"),
    "pubsub": ("pubsub", "pub/sub"),
    "transactions": ("transactions", "transactions"),
    "connection": ("connection", "the session"),
    "server": ("server", "the whole store"),
}
SHARED = "types"
NOTICE = "// tools/dev/typed-commands generates this file. Do not edit it by hand."
STANDARD_HEADERS = {
    "std::chrono::": "chrono", "int64_t": "cstdint", "std::map<": "map",
    "std::optional<": "optional", r"std::string\b": "string", "std::string_view": "string_view",
    "std::pair<": "utility", "std::vector<": "vector",
}
BY_VALUE = ("Text", "bool", "int64_t", "uint64_t", "double", "seconds", "milliseconds", "Instant",
            "ScoreBound", "optional<int64_t>")


@dataclass
class Row:
    """A command or a subcommand of the command table."""

    name: str  # "GET" or "XINFO STREAM"
    group: str
    summary: str
    arity: int
    keywords: frozenset[str]


def check_function(row: Row, function: Function, types: dict[str, Type]) -> None:
    if not function.name.upper().startswith(re.sub("[ _.]", "", row.name)):
        raise DeclarationError(f"{function.name} is not named after {row.name}")
    syntax = syntax_of_words(function.words, function.parameters, types)
    fewest, most = (count + len(row.name.split()) for count in (syntax.fewest, syntax.most))
    if fewest < abs(row.arity) or most > (row.arity if row.arity > 0 else math.inf):
        raise DeclarationError(f"{function.name} sends {fewest} to {most} words, but the arity of "
                               f"{row.name} is {row.arity}")
    # BITFIELD_RO shares the type of its steps with BITFIELD.
    unknown = syntax.keywords - row.keywords
    if unknown and row.name != "BITFIELD_RO":
        raise DeclarationError(f"{row.name} has no keyword {', '.join(sorted(unknown))}")


def reason_of(row: Row, declared: Declarations) -> str:
    """Why the command has no function. The result is empty if it has one."""
    entry = declared.entries.get(row.name) or declared.entries.get(row.name.split()[0])
    if entry:
        return entry.reason
    if row.name.endswith(" HELP"):
        return "It returns help for interactive use."
    raise DeclarationError(f"{row.name} has neither a function nor a reason why not")


def check(rows: list[Row], declared: Declarations) -> None:
    names = {row.name for row in rows}
    containers = {name.split()[0] for name in names}
    for name, entry in declared.entries.items():
        if name not in names and (entry.functions or name not in containers):
            raise DeclarationError(f"{name} is not in the command table")
    for row in rows:
        if reason_of(row, declared):
            continue
        if row.group not in FAMILIES:
            raise DeclarationError(f"the group {row.group} of {row.name} has no header")
        for function in declared.entries[row.name].functions:
            check_function(row, function, declared.types)


def functions_of(rows: list[Row], declared: Declarations, group: str) -> list[tuple[Row, Function]]:
    return [(row, function) for row in rows if row.group == group and row.name in declared.entries
            for function in declared.entries[row.name].functions]


def types_used(functions: list[Function], types: dict[str, Type]) -> list[str]:
    """The declared types that the functions need. Each comes after those that it needs itself."""
    found: list[str] = []

    def visit(text: str) -> None:
        for name in re.findall(r"\w+", text):
            if name in types and name not in found:
                if types[name].kind == "struct":
                    visit(" ".join(member.type for member in types[name].fields))
                visit(" ".join(p.type for made in types[name].functions for p in made.parameters))
                found.append(name)

    for function in functions:
        visit(" ".join([function.result, *(parameter.type for parameter in function.parameters)]))
    return found


def qualified(code: str) -> str:
    code = re.sub(r"\b(optional|vector|map|pair|string)\b", r"std::\1", code)
    code = re.sub(r"\b(seconds|milliseconds)\b", r"std::chrono::\1", code)
    return re.sub(rf"\b({'|'.join(PARTS)}){{", r"detail::\1{", code)


def comment(text: str) -> list[str]:
    return textwrap.wrap(text, 100, initial_indent="// ", subsequent_indent="// ",
                         break_on_hyphens=False)


def trailing(variable: Variable) -> str:
    return f"  // {variable.comment}" if variable.comment else ""


def parameter_list(function: Function, types: dict[str, Type]) -> str:
    def spelled(parameter: Variable) -> str:
        is_enum = parameter.type in types and types[parameter.type].kind == "enum"
        name = qualified(parameter.type)
        name = name if is_enum or parameter.type in BY_VALUE else f"const {name}&"
        return f"{name} {parameter.name}" + (f" = {parameter.default}" if parameter.default else "")

    return ", ".join(map(spelled, function.parameters))


def function_code(row: Row, function: Function, types: dict[str, Type]) -> list[str]:
    words = [f'"{word}"' for word in row.name.split()] + list(map(qualified, function.words))
    head = "template <typename T = Reply>\n" if function.result == "T" else "inline "
    return [*comment(f"{row.name}: {row.summary}"), *comment(function.comment),
            f"{head}Command<{qualified(function.result)}> {function.name}"
            f"({parameter_list(function, types)}) {{",
            f"return {{Words({', '.join(words)})}};", "}", ""]


def enum_code(declared: Type) -> list[str]:
    name, values = declared.name, declared.fields
    keywords = ", ".join(f'"{value.default}"' for value in values)
    return [f"enum class {name} {{", *(f"{value.name},{trailing(value)}" for value in values), "};",
            f"inline std::string_view Keyword({name} value) {{",
            f"constexpr std::string_view kKeywords[] = {{{keywords}}};",
            "return kKeywords[static_cast<int>(value)];", "}"]


def clause_code(declared: Type, types: dict[str, Type]) -> list[str]:
    lines = [f"struct {declared.name} {{"]
    for made in declared.functions:
        lines += [f"static {declared.name} {made.name}({parameter_list(made, types)}) {{",
                  f"return {{Words({', '.join(map(qualified, made.words))})}};", "}"]
    return [*lines, "", "Words clause;", "",
            "void AppendTo(Words& words) const { words.Add(clause); }", "};"]


def answer_code(declared: Type) -> list[str]:
    name, members = declared.name, [member.name for member in declared.fields]
    if declared.read.endswith("fields"):
        separator = "-" if declared.read.startswith("hyphenated") else "_"
        read = " && ".join(f'ReadField(reply, "{member.replace("_", separator)}", value.{member})'
                           for member in members)
    else:
        read = f"ReadElements(reply, {', '.join('value.' + member for member in members)})"
    lines = ["template <>", f"struct Answer<{name}> {{",
             f"static bool Read(Reply& reply, {name}& value) {{", f"return {read};", "}"]
    if declared.read == "pair":
        lines += [f"static bool ReadPair(Reply& first, Reply& second, {name}& value) {{",
                  f"return ReadValue(first, value.{members[0]}) && "
                  f"ReadValue(second, value.{members[1]});", "}"]
    return [*lines, "};"]


def struct_code(declared: Type) -> list[str]:
    lines = [f"struct {declared.name} {{"]
    lines += [f"{qualified(member.type)} {member.name} = {member.default or '{}'};"
              + trailing(member) for member in declared.fields]
    if declared.words:
        lines += ["", "void AppendTo(Words& words) const {",
                  *(f"words.Add({qualified(word)});" for word in declared.words), "}"]
    if not declared.read:
        return [*lines, "};"]
    return [*lines, "", f"bool operator==(const {declared.name}&) const = default;", "};",
            *answer_code(declared)]


def type_code(declared: Type, types: dict[str, Type]) -> list[str]:
    if declared.kind == "clause":
        code = clause_code(declared, types)
    else:
        code = enum_code(declared) if declared.kind == "enum" else struct_code(declared)
    return [*comment(declared.comment), *code, ""]


def header(about: str, includes: list[str], body: list[str]) -> str:
    code = "\n".join(line for line in body if not line.startswith("//"))
    standard = sorted(name for use, name in STANDARD_HEADERS.items() if re.search(use, code))
    lines = [*comment(about), "//", NOTICE, "#pragma once", ""]
    if standard:
        lines += [*(f"#include <{name}>" for name in standard), ""]
    lines += [f'#include "holdfast/{name}.h"' for name in sorted(includes)]
    if body:
        lines += ["", "namespace holdfast::cmd {", "", *body, "}  // namespace holdfast::cmd"]
    return "\n".join(lines) + "\n"


def headers(rows: list[Row], declared: Declarations) -> dict[str, str]:
    """The unformatted text of each header, by its path below holdfast/."""
    types = declared.types
    functions = {group: functions_of(rows, declared, group) for group in FAMILIES}
    used = {group: types_used([function for _, function in functions[group]], types)
            for group in FAMILIES}
    uses = [name for names in used.values() for name in names]
    if unused := set(types) - set(uses):
        raise DeclarationError(f"no function uses {', '.join(sorted(unused))}")
    shared = [name for name in dict.fromkeys(uses) if uses.count(name) > 1]
    includes = ["command", "command_arguments"]
    made = {f"commands/{SHARED}.h": header(
        "The options that several families of typed commands share. They are plain values.",
        includes, [line for name in shared for line in type_code(types[name], types)])}
    for group, (file, title) in FAMILIES.items():
        own = [name for name in used[group] if name not in shared]
        body = [line for name in own for line in type_code(types[name], types)]
        body += [line for row, function in functions[group]
                 for line in function_code(row, function, types)]
        made[f"commands/{file}.h"] = header(
            f"Typed commands for {title}. Each function only builds a Command, which owns its "
            "arguments, so any thread may call it. Errors are reported when a session runs the "
            "command (holdfast/command.h).",
            includes + [f"commands/{SHARED}"] * (own != used[group]), body)
    made["commands.h"] = header(
        "All typed commands, and iteration with SCAN. A program that needs only some families "
        "compiles faster with their own headers. The reference is docs/cpp-api.md.",
        ["scan", *(f"commands/{file}" for file, _ in FAMILIES.values())], [])
    return made


def short_signature(function: Function) -> str:
    names = [f"[{p.name}]" if p.default else p.name for p in function.parameters]
    return f"{function.name}{'<T>' * (function.result == 'T')}({', '.join(names)})"


def type_row(declared: Type) -> str:
    members = [member.name for member in declared.fields]
    members += [short_signature(made) for made in declared.functions]
    return f"| `{declared.name}` | {', '.join(f'`{member}`' for member in members)} |"


def tables(rows: list[Row], declared: Declarations) -> str:
    """The part of the manual that lists the functions and the commands without one."""
    lines, listed = [], set()
    for group, (file, title) in FAMILIES.items():
        functions = [function for _, function in functions_of(rows, declared, group)]
        lines += [f"### Commands for {title}", "", f"The header is `holdfast/commands/{file}.h`.",
                  "", "| Function | Result | Notes |", "|---|---|---|"]
        lines += [f"| `{short_signature(function)}` | `{function.result}` | {function.comment} |"
                  for function in functions]
        names = [name for name in types_used(functions, declared.types) if name not in listed]
        listed.update(names)
        if names:
            lines += ["", "| Type | Members |", "|---|---|",
                      *(type_row(declared.types[name]) for name in sorted(names))]
        lines.append("")
    with_functions = {name.split()[0] for name, entry in declared.entries.items()
                      if entry.functions}
    without: dict[str, dict[str, None]] = {}
    for row in rows:
        if reason := reason_of(row, declared):
            container = row.name.split()[0]
            without.setdefault(reason, {})[row.name if container in with_functions
                                           else container] = None
    lines += ["### Commands without a function", "", "| Command | Reason |", "|---|---|"]
    lines += [f"| {', '.join(names)} | {reason} |" for reason, names in without.items()]
    return "\n".join(lines) + "\n"
