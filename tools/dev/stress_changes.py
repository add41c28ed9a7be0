"""Compares two versions of a test file, and names the cases that are new or changed."""

import ast
import re
from collections.abc import Iterable

# A body ends in its first line, or at the first brace in the first column.
UNIT_TEST = re.compile(r"^(?:TYPED_)?TEST(?:_F|_P)?\(\s*(\w+),\s*(\w+)\)(?:[^\n]*\}$|.*?^\}$)",
                       re.MULTILINE | re.DOTALL)
COMMENT_OR_INCLUDE = re.compile(r"^\s*(?://|#include).*| // .*", re.MULTILINE)


def unit_tests(source: str) -> dict[str, str]:
    """Maps the name of each test of a C++ file to its text."""
    return {f"{test[1]}.{test[2]}": test[0] for test in UNIT_TEST.finditer(source)}


def changed_unit_tests(old: str, new: str) -> list[str]:
    """A change outside the tests, such as in a fixture, counts for every test of the file."""
    def code(text: str) -> list[str]:
        return COMMENT_OR_INCLUDE.sub("", text).split()

    before, after = unit_tests(old), unit_tests(new)
    if code(UNIT_TEST.sub("", old)) != code(UNIT_TEST.sub("", new)):
        return list(after)
    return [name for name, text in after.items() if code(text) != code(before.get(name, ""))]


class Script:
    """The top-level statements of a Python file, without its imports and docstrings."""

    def __init__(self, source: str) -> None:
        module = ast.parse(source)
        for node in ast.walk(module):
            if (isinstance(node, (ast.Module, ast.ClassDef, ast.FunctionDef))
                    and ast.get_docstring(node) is not None):
                del node.body[0]
        self.statements = [statement for statement in module.body
                           if not isinstance(statement, (ast.Import, ast.ImportFrom))]
        self.definitions: dict[str, ast.stmt] = {}
        for statement in self.statements:
            if isinstance(statement, (ast.FunctionDef, ast.ClassDef)):
                self.definitions[statement.name] = statement
            elif isinstance(statement, ast.Assign):
                for target in statement.targets:
                    self.definitions.update(dict.fromkeys(names_in(target), statement))
        self.cases = {name: statement for name, statement in self.definitions.items()
                      if name.startswith("case_")}

    def used_by(self, roots: Iterable[ast.stmt]) -> set[ast.stmt]:
        """The statements and all definitions that they use, directly or not."""
        found: set[ast.stmt] = set()
        pending = list(roots)
        while pending:
            if (statement := pending.pop()) not in found:
                found.add(statement)
                pending += [self.definitions[name] for name in names_in(statement)
                            if name in self.definitions]
        return found

    def code_of_case(self, name: str) -> set[str]:
        return set(map(ast.dump, self.used_by([self.cases[name]] if name in self.cases else [])))

    def shared_code(self) -> set[str]:
        """The code that runs the cases, which is all that they do not account for."""
        of_cases = self.used_by(self.cases.values())
        return set(map(ast.dump, self.used_by(set(self.statements) - of_cases)))


def names_in(node: ast.AST) -> list[str]:
    return [child.id for child in ast.walk(node) if isinstance(child, ast.Name)]


def changed_cases(old: str, new: str) -> list[str] | None:
    """The `case_*` functions that changed or use a changed definition, without the prefix.
    Returns None if the change concerns the whole suite."""
    before, after = Script(old), Script(new)
    if before.shared_code() != after.shared_code():
        return None
    return [name.removeprefix("case_") for name in after.cases
            if before.code_of_case(name) != after.code_of_case(name)]
