"""Reads the declarations of the typed C++ commands from tools/dev/typed_commands/*.txt.

A block starts in the first column, and indentation nests its lines. A line that starts with "|" is
a comment for the generated header, and one that starts with "#" is ignored. Types are written as in
C++, but without "std::" and without "const &".

    command SET                       A command, a subcommand, or several separated by commas.
      bool Set(Text key, Text value)  A function. The result type T makes it a template.
        | Returns ...
        words key, "GET", value       What follows the name. The default is the parameters in order.
    command SETEX
      none It is deprecated.          The reason why there is no function. For a container such as
                                      CLIENT, it covers the subcommands that have no block.
    enum When
      kAbsent NX // Comment.          A value and its keyword, if it has one.
    struct SetOptions
      bool keep_ttl = false // Comment.
      words Flag{"KEEPTTL", keep_ttl} The words that the struct adds to a command.
      read elements                   How it is read from a reply: see READS.
    clause Trim                       A type that is built by one of several functions.
      MinId(Text id)
        words "MINID", id

A word is a keyword in quotes, a C++ expression, or one of the PARTS of command_arguments.h.
"""

import math
import re
from dataclasses import dataclass, field
from pathlib import Path

PARTS = ("Flag", "Option", "Repeated", "Counted", "Bounds", "Unzipped", "InSeconds")
# An array with one element for each field; the same for two fields, which may also be neighbours in
# a flat array; a map with the fields' names; the same with hyphens in place of underscores.
READS = ("elements", "pair", "fields", "hyphenated fields")
ONE_WORD = ("Text", "string", "bool", "int64_t", "uint64_t", "double", "seconds", "milliseconds",
            "Instant", "ScoreBound", "LexBound")
LISTS = {"Texts": "Items<Text>", "TextPairs": "Items<TextPair>"}


class DeclarationError(Exception):
    """The declarations are malformed, or they contradict the command table."""


@dataclass
class Line:
    text: str
    place: str
    children: list["Line"] = field(default_factory=list)


@dataclass
class Variable:
    """A parameter or a field."""

    type: str
    name: str
    default: str
    comment: str


@dataclass
class Function:
    result: str
    name: str
    parameters: list[Variable]
    comment: str
    words: list[str]


@dataclass
class Entry:
    """What is declared for one command: functions, or the reason why it has none."""

    functions: list[Function]
    reason: str


@dataclass
class Type:
    kind: str  # "enum", "struct" or "clause"
    name: str
    comment: str
    fields: list[Variable] = field(default_factory=list)  # An enum's keywords are the defaults.
    words: list[str] = field(default_factory=list)
    read: str = ""
    functions: list[Function] = field(default_factory=list)


@dataclass
class Declarations:
    entries: dict[str, Entry] = field(default_factory=dict)
    types: dict[str, Type] = field(default_factory=dict)


def split_list(text: str) -> list[str]:
    """Splits at the commas that are not inside brackets or quotes."""
    items, depth = [""], 0
    for token in re.findall(r'"(?:\\.|[^"\\])*"|->|.', text, re.DOTALL):
        depth += (token in ("(", "{", "<")) - (token in (")", "}", ">"))
        if token == "," and depth == 0:
            items.append("")
        else:
            items[-1] += token
    return [item.strip() for item in items if item.strip()]


def outline(text: str, file_name: str) -> list[Line]:
    path = [Line("", file_name)]
    for number, raw in enumerate(text.splitlines(), 1):
        if not raw.strip() or raw.startswith("#"):
            continue
        line = Line(raw.strip(), f"{file_name}:{number}")
        depth = (len(raw) - len(raw.lstrip())) // 2
        if depth >= len(path):
            raise DeclarationError(f"{line.place}: the line is indented too far")
        path[depth].children.append(line)
        path[depth + 1:] = [line]
    return path[0].children


def take(block: Line, keyword: str) -> str:
    """Removes the lines of the block that start with the keyword, and returns their text."""
    found = [line for line in block.children if line.text.startswith(keyword + " ")]
    block.children = [line for line in block.children if line not in found]
    return " ".join(line.text[len(keyword) + 1:] for line in found)


def groups(pattern: str, text: str, place: str) -> list[str]:
    match = re.fullmatch(pattern, text)
    if not match:
        raise DeclarationError(f"{place}: cannot read '{text}'")
    return list(match.groups(""))


def parse_variable(text: str, place: str) -> Variable:
    return Variable(*groups(r"([\w<>, ]+) (\w+)(?: = (.+?))?(?: // (.+))?", text, place))


def parse_function(line: Line) -> Function:
    result, name, listed = groups(r"(?:(.+?) )?(\w+)\((.*)\)", line.text, line.place)
    parameters = [parse_variable(text, line.place) for text in split_list(listed)]
    words = split_list(take(line, "words")) or [parameter.name for parameter in parameters]
    for parameter in parameters:
        if not re.search(rf"\b{parameter.name}\b", " ".join(words)):
            raise DeclarationError(f"{line.place}: {name} does not use {parameter.name}")
    comment = take(line, "|")
    if line.children:
        raise DeclarationError(f"{line.children[0].place}: cannot read '{line.children[0].text}'")
    return Function(result, name, parameters, comment, words)


def parse_type(kind: str, name: str, block: Line) -> Type:
    declared = Type(kind, name, take(block, "|"))
    if kind == "enum":
        declared.fields = [
            Variable(name, *groups(r"(k\w+)(?: ([A-Z\d]+))?(?: // (.+))?", line.text, line.place))
            for line in block.children]
    elif kind == "clause":
        declared.functions = [parse_function(line) for line in block.children]
    else:
        declared.words, declared.read = split_list(take(block, "words")), take(block, "read")
        if declared.read not in ("", *READS):
            raise DeclarationError(f"{block.place}: cannot read 'read {declared.read}'")
        declared.fields = [parse_variable(line.text, line.place) for line in block.children]
    return declared


def parse(texts: dict[str, str]) -> Declarations:
    """Parses the text of each file, which is given by the file's name."""
    found = Declarations()
    for block in (block for name, text in texts.items() for block in outline(text, name)):
        kind, names = groups(r"(command|enum|struct|clause) (.+)", block.text, block.place)
        for name in split_list(names):
            if name in found.entries or name in found.types:
                raise DeclarationError(f"{block.place}: {name} is declared twice")
        if kind != "command":
            found.types[names] = parse_type(kind, names, block)
            continue
        reason = take(block, "none")
        entry = Entry([parse_function(line) for line in block.children], reason)
        if bool(entry.functions) == bool(reason):
            raise DeclarationError(f"{block.place}: {names} needs either functions or a reason")
        found.entries |= dict.fromkeys(split_list(names), entry)
    return found


def read_texts(folder: Path) -> dict[str, str]:
    return {path.name: path.read_text(encoding="utf-8") for path in sorted(folder.glob("*.txt"))}


@dataclass
class Syntax:
    """How many words something adds to a command, and which keywords may be among them."""

    fewest: float = 0
    most: float = 0
    keywords: frozenset[str] = frozenset()

    def __add__(self, other: "Syntax") -> "Syntax":
        return Syntax(self.fewest + other.fewest, self.most + other.most,
                      self.keywords | other.keywords)

    def or_nothing(self) -> "Syntax":
        return Syntax(0, self.most, self.keywords)

    def repeated(self) -> "Syntax":
        return Syntax(self.fewest, math.inf, self.keywords)


def syntax_of_type(name: str, types: dict[str, Type]) -> Syntax:
    """A list of Items counts as having at least one item."""
    outer, _, inner = LISTS.get(name, name).removesuffix(">").partition("<")
    if outer in ("optional", "vector", "Items"):
        one = syntax_of_type(inner, types)
        return {"optional": one.or_nothing(), "vector": one.repeated().or_nothing(),
                "Items": one.repeated()}[outer]
    if name in ONE_WORD:
        return Syntax(1, 1)
    if name == "TextPair":
        return Syntax(2, 2)
    if name not in types:
        raise DeclarationError(f"the type {name} is not declared")
    declared = types[name]
    if declared.kind == "struct":
        return syntax_of_words(declared.words, declared.fields, types)
    forms = [syntax_of_words(made.words, made.parameters, types) for made in declared.functions]
    forms += [Syntax(1, 1, frozenset([value.default])) if value.default else Syntax()
              for value in declared.fields]
    return Syntax(min(form.fewest for form in forms), max(form.most for form in forms),
                  sum(forms, Syntax()).keywords)


def syntax_of_word(word: str, scope: list[Variable], types: dict[str, Type]) -> Syntax:
    if word.startswith('"'):
        return Syntax(1, 1, frozenset([word.strip('"')]))
    if match := re.fullmatch(rf"({'|'.join(PARTS)}){{(.*)}}", word):
        part, inner = match[1], split_list(match[2])
        if part == "Flag":
            return syntax_of_word(inner[0], scope, types).or_nothing()
        whole = syntax_of_words(inner[:2], scope, types)
        return {"Option": whole.or_nothing(), "Repeated": whole.or_nothing(),
                "Counted": Syntax(1, 1) + whole}.get(part, whole)
    name, _, member = word.partition(".")
    variable = next((variable for variable in scope if variable.name == name), None)
    if variable and not member:
        syntax = syntax_of_type(variable.type, types)
        may_be_empty = variable.type in LISTS and variable.default
        return syntax.or_nothing() if may_be_empty else syntax
    if variable and member.isidentifier() and variable.type in types:
        return syntax_of_word(member, types[variable.type].fields, types)
    return Syntax(1, 1)  # Any other expression is a number.


def syntax_of_words(words: list[str], scope: list[Variable], types: dict[str, Type]) -> Syntax:
    return sum((syntax_of_word(word, scope, types) for word in words), Syntax())
