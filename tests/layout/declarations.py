"""Finds the names that a C++ file declares in namespaces and classes, and where it uses a name.

This is a text scan that relies on the project's format. It does not expand macros.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from classes import CLASS, FUNCTION, NAMESPACE, Name, outline
from source_tree import FunctionScanner, Source, without_groups

UNNAMED = "(unnamed)"  # The name of an unnamed namespace.
ANY_NUMBER = range(256)

FUNCTION_POINTER = re.compile(r"[^=({<]*\(\*(?:const )?(\w+)(?:\[\w*\])?\)\(")
USING_NAMESPACE = re.compile(r"using namespace ([\w:]+)$")
USING_NAME = re.compile(r"using ([\w:]*::(\w+))$")
ALIAS = re.compile(r"(using|namespace) (\w+) =")
TYPE = re.compile(r"(?:enum class|enum|class|struct|union|concept) +(\w+)(?!\w|::)")
VARIABLE = re.compile(r"[^=({\[]*[\s*&](\w+)\s*(?:[={\[]|$)")
PLAIN_ENUM = re.compile(r"\benum\b(?!\s+class)[^{(]*\{(.*)\}", re.DOTALL)
TEST = re.compile(r"\s*(?:TYPED_)?TEST(?:_[FP])?\((\w+),\s*\w+\)")
TEMPLATE_PARAMETER = re.compile(r"\b(?:typename|class)(?:\.\.\.)? (\w+)(?=[,>]| =)")
BASES = re.compile(r"(?<!:):(?!:)(.*)", re.DOTALL)
# What precedes a name that is being declared. An operator differs by the space before it.
AFTER_TYPE = re.compile(r"(?:\b(\w+)|[\w>][*&]+|[^\s-]>) $")
NOT_TYPES = frozenset(
    """return co_return co_await co_yield new delete throw case else do const constexpr consteval
    constinit static inline extern mutable thread_local explicit virtual friend public protected
    private operator requires sizeof""".split()
)


@dataclass(frozen=True)
class Declaration:
    """A name in a namespace. `target` is what an alias or a using-declaration stands for."""

    namespace: Name
    name: str
    kind: str  # "namespace", "type", "using", "function" or "variable".
    path: str
    line: int
    target: str = ""
    is_static: bool = False
    arguments: range = ANY_NUMBER  # The numbers of arguments with which a function can be called.


@dataclass(frozen=True)
class Directive:
    """A `using namespace` outside of functions."""

    namespace: Name
    target: Name
    path: str
    line: int


@dataclass(frozen=True)
class Region:
    """One declaration or function, with the scopes in which its names are looked up."""

    start: int
    end: int
    namespace: Name
    classes: Name
    declared: str


@dataclass(frozen=True)
class Use:
    line: int
    namespace: Name
    classes: Name
    is_qualifier: bool  # It stands before "::", where only types and namespaces are considered.


def declared_by(text: str, code: str) -> tuple[str, str, str]:
    """The name, kind and target of the declaration `code`, whose outline is `text`."""
    if match := USING_NAME.match(text):
        return match[2], "using", match[1]
    if match := ALIAS.match(text):
        kind = "type" if match[1] == "using" else "namespace"
        return match[2], kind, "".join(code.partition("=")[2].split())
    if text.startswith(("friend ", "static_assert", "using ")):
        return "", "", ""
    if match := FUNCTION_POINTER.match(code):
        return match[1], "type" if text.startswith("typedef ") else "variable", ""
    if match := FUNCTION.match(text):
        is_macro = match.start(1) == 0 and match[1].isupper()
        return ("", "", "") if is_macro else (match[1], "function", "")
    if match := TYPE.match(text):
        return match[1], "type", ""
    if match := VARIABLE.match(text):
        return match[1], "variable", ""
    return "", "", ""


def argument_counts(code: str) -> range:
    """How many arguments the first parameter list in `code` accepts."""
    inner = without_groups(code.partition("(")[2], "(", ")").replace("()", "").partition(")")[0]
    listed = without_groups(without_groups(inner.replace("->", ""), "{", "}"), "<", ">")
    if "..." in listed or "<" in listed.replace("<>", ""):
        return ANY_NUMBER
    parameters = [] if listed.strip() in ("", "void") else listed.split(",")
    return range(sum("=" not in parameter for parameter in parameters), len(parameters) + 1)


class FileNames(FunctionScanner):
    """The declarations of one file. Classes are known by their names without any scope."""

    def __init__(self, source: Source):
        super().__init__(source.code)
        self.source = source
        self.enclosing: list[tuple[Name, Name]] = [((), ())]  # The namespace and the classes.
        self.declarations: list[Declaration] = []
        self.directives: list[Directive] = []
        self.members: dict[str, set[str]] = defaultdict(set)
        self.bases: dict[str, set[str]] = defaultdict(set)
        self.regions: list[Region] = []
        self.function_head = ""  # The outline of the function that is being read.
        with suppress(ValueError):  # layout_test.py reports unbalanced braces.
            self.scan()

    def open(self, at: int, parens: int) -> None:
        super().open(at, parens)
        kind, start = self.scopes[-1]
        if kind == "nested":
            return
        head = outline(self.code[start:at])
        if kind == "function":
            self.function_head = head
        elif match := NAMESPACE.search(head):
            self.enter_namespace(match[1] or UNNAMED, at)
        elif match := CLASS.search(head):
            self.enter_class(match[1] or UNNAMED, head[match.end() :], start, at)
        else:
            self.enclosing.append(self.enclosing[-1])  # extern "C"

    def close(self, at: int) -> None:
        if self.scopes and self.scopes[-1][0] == "open":
            self.enclosing.pop()
        super().close(at)

    def record(self, start: int, end: int) -> None:
        self.add(start, end, self.function_head)

    def end_declaration(self, at: int) -> None:
        self.add(self.head_start, at, outline(self.code[self.head_start : at]))
        super().end_declaration(at)

    def line_at(self, at: int) -> int:
        return self.code.count("\n", 0, at) + 1

    def enter_namespace(self, name: str, at: int) -> None:
        namespace = self.enclosing[-1][0]
        path, line = self.source.path, self.line_at(at)
        for part in name.split("::"):
            self.declarations.append(Declaration(namespace, part, "namespace", path, line))
            namespace += (part,)
        self.enclosing.append((namespace, ()))

    def enter_class(self, name: str, rest: str, start: int, at: int) -> None:
        namespace, classes = self.enclosing[-1]
        parts = tuple(name.split("::"))
        if len(parts) == 1:
            self.declare(name, "type", at)
        if bases := BASES.search(rest):
            self.bases[parts[-1]].update(re.findall(r"\w+", bases[1]))
        self.members[parts[-1]].update(TEMPLATE_PARAMETER.findall(self.code, start, at))
        self.regions.append(Region(start, at, namespace, classes, name))
        self.enclosing.append((namespace, classes + parts))

    def declare(self, name: str, kind: str, at: int, **details: Any) -> None:
        namespace, classes = self.enclosing[-1]
        if classes:
            self.members[classes[-1]].add(name)
        else:
            path, line = self.source.path, self.line_at(at)
            self.declarations.append(Declaration(namespace, name, kind, path, line, **details))

    def add(self, start: int, end: int, text: str) -> None:
        namespace, classes = self.enclosing[-1]
        code = self.code[start:end]
        if match := USING_NAMESPACE.match(text):
            nominated, line = tuple(match[1].split("::")), self.line_at(end)
            self.directives.append(Directive(namespace, nominated, self.source.path, line))
            return
        qualified, kind, target = declared_by(text, code)
        *owners, name = qualified.split("::")
        if kind == "function" and not owners and not classes:
            at = start + max(0, code.find(f"{name}("))
            arguments = argument_counts(self.code[at:end].partition(") {")[0] + ")")
            self.declare(name, kind, at, is_static=text.startswith("static "), arguments=arguments)
        elif name and not owners:
            self.declare(name, kind, start + code.find(name), target=target)
        if text.startswith("enum"):
            enumerators = PLAIN_ENUM.search(code)
            for enumerator in re.findall(r"(?:^|,)\s*(\w+)", enumerators[1] if enumerators else ""):
                self.declare(enumerator, "variable", start + code.find(enumerator))
            return
        declared = "" if owners else name
        if test := TEST.match(code):
            # The body of a test is a method of a class that derives from the fixture.
            start, owners = start + test.end(), [test[1]]
        self.regions.append(Region(start, end, namespace, classes + tuple(owners), declared))

    def uses(self, name: str) -> Iterator[Use]:
        """The places where `name` is looked up without a qualifier and is not a local name."""
        word = re.compile(rf"{name}\b(?<![\w.~]{name})(?<!::{name})(?<!->{name})")
        using = re.compile(rf"using [\w:]*::{name};")
        for region in self.regions:
            local = using.search(self.code, region.start, region.end)
            end = local.start() if local else region.end
            matches = list(word.finditer(self.code, region.start, end))
            for match in matches[1:] if name == region.declared else matches:
                at = match.start()
                is_qualifier = self.code.startswith("::", match.end())
                before = AFTER_TYPE.search(self.code[max(region.start, at - 80) : at])
                if before and before[1] not in NOT_TYPES and not is_qualifier:
                    break
                yield Use(self.line_at(at), region.namespace, region.classes, is_qualifier)
