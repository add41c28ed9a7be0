"""Reads the repository's C++ sources: includes, text without comments, and where functions lie."""

import re
import subprocess
from dataclasses import dataclass
from functools import cache, cached_property
from pathlib import Path

CXX_SUFFIXES = (".cc", ".h")
# A search is many times quicker if every alternative of its pattern begins with a fixed character.
# For that reason a pattern for a whole line begins with the newline before it.
INCLUDE = re.compile(r'\n[ \t]*#[ \t]*include[ \t]*([<"])([^>"\n]+)[>"]')
DIRECTIVE = re.compile(r"\n[ \t]*#(?:.*\\[ \t]*\n)*.*")
COMMENT_OR_LITERAL = re.compile(
    r"//[^\n]*|/\*.*?(?:\*/|\Z)"
    r'|R"([^()\\\s]{0,16})\(.*?(?:\)\1"|\Z)'
    r'|"[^"\\\n]*(?:\\.[^"\\\n]*)*"'
    r"|'[^'\\\n]*(?:\\.[^'\\\n]*)*'",
    re.DOTALL,
)
PUNCTUATION = re.compile(r"[{};]")
BRACE = re.compile(r"[{}]")
LABELS = re.compile(r"\s*(?:(?:public|private|protected)\s*:(?!:)\s*)*")


@dataclass(frozen=True)
class Include:
    line: int
    path: str
    angled: bool


@dataclass(frozen=True)
class Function:
    head: str  # The text before the body.
    first_line: int
    last_line: int

    @property
    def name(self) -> str:
        return function_name(self.head)

    @property
    def lines(self) -> int:
        return self.last_line - self.first_line + 1


@dataclass
class Source:
    """One C++ file. `code` has comments, literals and preprocessor lines blanked, lines kept."""

    path: str
    text: str

    @cached_property
    def pieces(self) -> list[tuple[int, int]]:
        return find_pieces(self.text)

    @cached_property
    def code(self) -> str:
        return blank_preprocessor(blank_comments_and_literals(self.text, self.pieces))

    @cached_property
    def comments(self) -> str:
        """Only the comments, each on the line on which it stands in the file."""
        out, done = [], 0
        for start, end in self.pieces:
            if self.text[start] == "/":
                out += ["\n" * self.text.count("\n", done, start) or " ", self.text[start:end]]
                done = end
        return "".join(out)

    @property
    def lines(self) -> int:
        return self.text.count("\n")

    @property
    def is_header(self) -> bool:
        return self.path.endswith(".h")

    @cached_property
    def includes(self) -> list[Include]:
        return [
            Include(self.text.count("\n", 0, match.start()) + 1, match[2], match[1] == "<")
            for match in INCLUDE.finditer("\n" + self.text)
        ]

    @cached_property
    def functions(self) -> list[Function]:
        return FunctionScanner(self.code).scan()


def tracked_files(root: Path) -> list[str]:
    """Files git tracks or would track; without git (an archive) what lies in the folder."""
    listed = subprocess.run(
        ["git", "-C", str(root), "ls-files", "--cached", "--others", "--exclude-standard"],
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    if listed.returncode == 0:
        names = listed.stdout.splitlines()
    else:
        names = [str(path.relative_to(root)) for path in root.rglob("*")]
        names = [name for name in names if name.split("/")[0] not in ("build", "out", "data")]
    return sorted(name for name in set(names) if (root / name).is_file())


def read_sources(root: Path) -> list[Source]:
    return [
        Source(name, (root / name).read_text(encoding="utf-8"))
        for name in tracked_files(root)
        if name.endswith(CXX_SUFFIXES)
    ]


def read_pages(root: Path) -> dict[str, str]:
    """The text of each Markdown page by its path."""
    return {
        name: (root / name).read_text(encoding="utf-8")
        for name in tracked_files(root)
        if name.endswith(".md")
    }


def blank(text: str) -> str:
    if "\n" not in text:
        return " " * len(text)
    return "\n".join([" " * len(line) for line in text.split("\n")])


def find_pieces(text: str) -> list[tuple[int, int]]:
    """The start and the end of each comment and of each string or character literal."""
    found, at = [], 0
    while match := COMMENT_OR_LITERAL.search(text, at):
        start, at = match.span()
        if text[start] == "'" and is_digit_separator(text, start):
            at = start + 1
        else:
            found.append((start, at))
    return found


def blank_comments_and_literals(text: str, pieces: list[tuple[int, int]]) -> str:
    out, done = [], 0
    for start, end in pieces:
        first = text[start]
        if first == "/":
            out += [text[done:start], blank(text[start:end])]
        elif first == "R":
            out += [text[done:start], '""', blank(text[start + 2 : end])]
        else:
            out += [text[done : start + 1], blank(text[start + 1 : end - 1]), first]
        done = end
    return "".join(out) + text[done:]


def is_digit_separator(text: str, at: int) -> bool:
    return at > 0 and re.search(r"\b[0-9][0-9A-Za-z']*$", text[max(0, at - 24) : at]) is not None


def blank_preprocessor(code: str) -> str:
    return DIRECTIVE.sub(lambda match: blank(match[0]), "\n" + code)[1:]


class FunctionScanner:
    """Finds function bodies by braces: one pass over blanked code with a stack of scopes.

    A brace at namespace or class level opens a body when the text before it has a parameter list
    and is no class, namespace or initializer. Everything inside a body belongs to it, lambdas too.
    """

    def __init__(self, code: str):
        self.code = code
        self.head_start = 0  # where the declaration that is being read begins
        self.scopes = []  # (kind, index of the head)
        self.found = []

    def scan(self) -> list[Function]:
        code, position, parens = self.code, 0, 0
        while match := PUNCTUATION.search(code, position):
            at, char = match.start(), match[0]
            parens += code.count("(", position, at) - code.count(")", position, at)
            position = at + 1
            if char == "{":
                self.open(at, parens)
                if self.scopes[-1][0] == "open":
                    self.head_start = position
                else:
                    end = closing_brace(code, position)
                    parens += code.count("(", at, end) - code.count(")", at, end)
                    position = end
            elif char == "}":
                self.close(at)
            elif parens == 0:
                self.end_declaration(at)
        if self.scopes or parens + code.count("(", position) != code.count(")", position):
            raise ValueError("braces do not balance: functions cannot be counted")
        return self.found

    def end_declaration(self, at: int):
        self.head_start = at + 1

    def open(self, at: int, parens: int):
        if parens > 0:
            self.scopes.append(("nested", at))
            return
        head = self.code[self.head_start : at].lstrip()
        self.scopes.append((classify(head), self.head_start))

    def close(self, at: int):
        if not self.scopes:
            return
        kind, start = self.scopes.pop()
        if kind == "function":
            self.record(start, at)
        if kind in ("function", "open"):
            self.head_start = at + 1

    def record(self, start: int, end: int):
        head = self.code[start : self.code.find("{", start)]
        label = LABELS.match(head)
        start += label.end()
        self.found.append(
            Function(
                head[label.end() :],
                self.code.count("\n", 0, start) + 1,
                self.code.count("\n", 0, end) + 1,
            )
        )


def closing_brace(code: str, start: int) -> int:
    """The index of the brace that ends the block in which `start` lies, or the end of the code."""
    depth = 1
    for match in BRACE.finditer(code, start):
        depth += 1 if match[0] == "{" else -1
        if depth == 0:
            return match.start()
    return len(code)


def without_groups(text: str, opening: str, closing: str) -> str:
    """`text` with each outermost group replaced by its two brackets."""
    out = ""
    while (start := text.find(opening)) >= 0:
        out += text[: start + 1]
        end = text.find(closing, start)
        while end >= 0 and text.count(opening, start, end) > text.count(closing, start, end + 1):
            end = text.find(closing, end + 1)
        text = text[end:] if end >= 0 else ""
    return out + text


def without_template_lists(text: str) -> str:
    while "template" in text and (match := re.search(r"\btemplate\s*<", text)):
        depth, at = 1, match.end()
        while at < len(text) and depth > 0:
            depth += {"<": 1, ">": -1}.get(text[at], 0)
            at += 1
        text = text[: match.start()] + " " + text[at:]
    return text


@cache
def classify(head: str) -> str:
    """What a brace after `head` opens: "open" (namespace, class), "function" or "nested"."""
    flat = without_groups(without_groups(without_template_lists(head), "(", ")"), "{", "}")
    if "operator" in flat:
        flat = re.sub(r"\boperator\s*(\(\)|[^\w\s(]+)", "operator_", flat)
    flat = re.sub(r"\b(alignas|decltype|__attribute__)\s*\(\)", " ", flat)
    linkage = "extern" in flat and re.search(r"\bextern\s*\"[^\"]*\"", flat)
    if ("namespace" in flat and re.search(r"\bnamespace\b", flat)) or (linkage and "(" not in flat):
        return "open"
    type_word = re.search(r"\b(class|struct|union|enum)\b", flat)
    plain = without_groups(flat.replace("->", "  "), "<", ">")
    if type_word and not re.search(r"\w\s*\(\)", plain):
        return "nested" if type_word.group(1) == "enum" else "open"
    if "=" in plain or "(" not in plain:
        return "nested"
    # A member initializer in braces: Foo() : a_{1}, b_(2) { ... } opens its body further on.
    initializers = re.search(r"\)\s*(noexcept\s*(\(\))?\s*)?:(?!:)", flat)
    if initializers and re.search(r"[\w>]\s*$", flat):
        return "nested"
    return "function"


def function_name(head: str) -> str:
    flat = without_template_lists(head)
    match = re.search(
        r"((?:[\w~]+(?:<[^<>]*>)?::)*(?:operator\s*(?:\(\)|[^\w\s(]+|\w+)|~?\w+))\s*\(", flat
    )
    if not match:
        return "(unnamed)"
    if re.fullmatch(r"[A-Z][A-Z_]+", match.group(1)):  # TEST(Suite, Name)
        return " ".join(flat[match.start() : flat.find(")") + 1].split())
    return match.group(1)
