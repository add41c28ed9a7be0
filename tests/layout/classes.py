"""Finds the classes of the C++ sources, with their members, methods and implementation files.

This is a text scan. It does not expand macros, and it does not see classes inside functions.
"""

import re
from collections import defaultdict
from dataclasses import dataclass, field

from source_tree import FunctionScanner, Source, without_groups, without_template_lists

Name = tuple[str, ...]  # A qualified name, such as ("holdfast", "aof", "LogWriter").

ACCESS_LABEL = re.compile(r"\b(?:public|private|protected)\s*:(?!:)")
ANNOTATION = re.compile(r"\[\[.*?\]\]|\b(?:alignas|decltype|__attribute__|HF_\w+)(?:\s*\(\))?")
OPERATOR = re.compile(r"\boperator\b\s*(?:\(\)|[^(]+)")
NAMESPACE = re.compile(r"\bnamespace\b\s*([\w:]*)")
CLASS = re.compile(r"\b(?:class|struct|union)\b\s*((?:\w+::)*\w+)?")
FUNCTION = re.compile(r"[^=(]*?((?:\b\w+::)*~?\b\w+)\s*\(\)")
NOT_A_MEMBER = re.compile(
    r"(?:using|typedef|friend|static_assert|enum)\b|(?:class|struct|union) \w+$|.*= delete$"
)


@dataclass
class Class:
    name: Name
    path: str  # The file that has the class's body.
    members: int = 0  # Data members that are not static.
    methods: int = 0  # Includes constructors and each overload, but not deleted methods.
    files: set[str] = field(default_factory=set)  # The .cc files that define its methods.

    @property
    def qualified_name(self) -> str:
        return "::".join(self.name)


def outline(declaration: str) -> str:
    """The declaration without labels, attributes, template arguments and bracketed contents."""
    text = " ".join(declaration.split())
    if "public" in text or "private" in text or "protected" in text:
        text = ACCESS_LABEL.sub(" ", text)
    text = without_groups(without_groups(without_template_lists(text), "(", ")"), "{", "}")
    text = ANNOTATION.sub(" ", text)
    if "operator" in text:
        text = OPERATOR.sub("operator_", text)
    return without_groups(text.replace("->", " "), "<", ">").replace("<>", "").strip()


class ClassScanner(FunctionScanner):
    """Collects the class bodies of one file, and the methods that it defines outside of them."""

    def __init__(self, source: Source):
        super().__init__(source.code)
        self.source = source
        self.enclosing: list[tuple[Name, Class | None]] = [((), None)]
        self.classes: list[Class] = []
        # For each definition such as A::B::Run(): the enclosing namespace and ("A", "B").
        self.definitions: set[tuple[Name, Name]] = set()

    def open(self, at: int, parens: int) -> None:
        super().open(at, parens)
        kind, start = self.scopes[-1]
        if kind == "function":
            self.add_declaration(outline(self.code[start:at]), has_body=True)
        elif kind == "open":
            self.enter(outline(self.code[start:at]))

    def close(self, at: int) -> None:
        if self.scopes and self.scopes[-1][0] == "open":
            self.enclosing.pop()
        super().close(at)

    def record(self, start: int, end: int) -> None:
        """The lengths of functions are not needed here."""

    def end_declaration(self, at: int) -> None:
        text = outline(self.code[self.head_start : at])
        self.add_declaration(text, has_body=text.endswith("= default"))
        super().end_declaration(at)

    def enter(self, head: str) -> None:
        namespace, keyword = NAMESPACE.search(head), CLASS.search(head)
        match = namespace or keyword
        name = self.enclosing[-1][0] + (tuple(match[1].split("::")) if match and match[1] else ())
        entered = None
        if keyword and keyword[1] and not namespace:
            entered = Class(name, self.source.path)
            self.classes.append(entered)
        self.enclosing.append((name, entered))

    def add_declaration(self, text: str, has_body: bool) -> None:
        scope, owner = self.enclosing[-1]
        function = FUNCTION.match(text) if "()" in text else None
        if owner is None:
            if function and has_body and "::" in function[1]:
                self.definitions.add((scope, tuple(function[1].split("::")[:-1])))
        elif not text or NOT_A_MEMBER.match(text):
            return
        elif function:
            owner.methods += 1
            if has_body and not self.source.is_header:
                owner.files.add(self.source.path)
        elif not re.search(r"\bstatic\b", text):
            owner.members += 1 + text.count(",")


def look_up(scope: Name, name: Name, path: str, known: dict[Name, list[Class]]) -> Class | None:
    """The class that `name` means in a namespace of a file. The innermost namespace wins, and a
    class whose body is in a .cc file is visible only there."""
    for depth in range(len(scope), -1, -1):
        candidates = known.get(scope[:depth] + name, [])
        visible = [found for found in candidates if found.path == path]
        visible += [found for found in candidates if found.path.endswith(".h")]
        if visible:
            return visible[0]
    return None


def find_classes(sources: list[Source]) -> list[Class]:
    known: dict[Name, list[Class]] = defaultdict(list)
    definitions: list[tuple[Name, Name, str]] = []
    for source in sources:
        scanner = ClassScanner(source)
        try:
            scanner.scan()
        except ValueError:
            continue  # The check of function lengths reports unbalanced braces.
        for found in scanner.classes:
            known[found.name].append(found)
        if not source.is_header:
            definitions += [(scope, name, source.path) for scope, name in scanner.definitions]
    for scope, name, path in definitions:
        owner = look_up(scope, name, path, known)
        if owner:
            owner.files.add(path)
    return [found for same_name in known.values() for found in same_name]
