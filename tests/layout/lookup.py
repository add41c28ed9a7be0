"""A model of how C++ looks up a name without a qualifier, given the files that are visible."""

from collections import defaultdict
from os.path import commonprefix

from checks import repository_path
from classes import Name
from declarations import UNNAMED, Declaration, Directive, FileNames, Use
from source_tree import Source


class Index:
    """The declarations of all sources."""

    def __init__(self, sources: list[Source]):
        self.files = {source.path: FileNames(source) for source in sources}
        self.by_name: dict[str, list[Declaration]] = defaultdict(list)
        self.paths_by_name: dict[str, set[str]] = defaultdict(set)
        self.namespaces: set[Name] = set()
        self.directives: list[Directive] = []
        for path, file in self.files.items():
            self.directives += file.directives
            for found in file.declarations:
                self.by_name[found.name].append(found)
                self.paths_by_name[found.name].add(path)
                if found.kind == "namespace":
                    self.namespaces.add((*found.namespace, found.name))

    def reached(self, path: str) -> set[str]:
        """The file and all headers of the repository that it includes, directly or not."""
        found, left = {path}, [path]
        while left:
            for include in self.files[left.pop()].source.includes:
                header = repository_path(include.path)
                if header in self.files and header not in found:
                    found.add(header)
                    left.append(header)
        return found

    def nominated(self, directive: Directive) -> Name | None:
        """The full name of the directive's namespace, or None if it belongs to a library."""
        for depth in range(len(directive.namespace), -1, -1):
            if directive.namespace[:depth] + directive.target in self.namespaces:
                return directive.namespace[:depth] + directive.target
        return None


def named(namespace: Name) -> Name:
    return tuple(part for part in namespace if part != UNNAMED)


def full_name(declaration: Declaration) -> Name:
    return (*named(declaration.namespace), declaration.name)


class View:
    """What the compiler has seen after it has read some of the files."""

    def __init__(self, index: Index, paths: set[str]):
        self.index = index
        self.paths = paths

    def declarations(self, name: str) -> list[Declaration]:
        return [found for found in self.index.by_name.get(name, []) if found.path in self.paths]

    def is_member(self, name: str, classes: Name) -> bool:
        """Whether one of the classes, or a class from which one derives, declares the name."""
        files = [self.index.files[path] for path in self.paths]
        seen, left = set(classes), list(classes)
        while left:
            current = left.pop()
            for file in files:
                if name in file.members.get(current, ()):
                    return True
                left += file.bases.get(current, set()) - seen
                seen.update(left)
        return False

    def namespaces_searched(self, scope: Name, depth: int) -> set[Name]:
        """The namespaces whose names a lookup from `scope` finds at one of its enclosing levels."""
        level = scope[:depth]
        found = {level}
        for directive in self.index.directives:
            home = named(directive.namespace)
            if directive.path in self.paths and named(scope)[: len(home)] == home:
                target = self.index.nominated(directive)
                # The names appear in the innermost namespace that encloses both.
                if target and tuple(commonprefix([home, target])) == level:
                    found.add(target)
        return found | {(*namespace, UNNAMED) for namespace in found}

    def look_up(self, name: str, use: Use) -> list[Declaration]:
        """The declarations of the name in the innermost namespace that has any."""
        ignored = ("function", "variable") if use.is_qualifier else ("namespace",)
        candidates = [found for found in self.declarations(name) if found.kind not in ignored]
        for depth in range(len(use.namespace), -1, -1):
            searched = self.namespaces_searched(use.namespace, depth)
            if found := [one for one in candidates if one.namespace in searched]:
                return found
        return []

    def meanings(self, declaration: Declaration) -> set[Name]:
        """What a declaration stands for. Declarations of one and the same thing give equal sets."""
        if declaration.target:
            target = tuple(declaration.target.removeprefix("::").split("::"))
            originals = [
                found
                for found in self.declarations(target[-1])
                if not found.target and full_name(found)[-len(target) :] == target
            ]
            return {one for found in originals for one in self.meanings(found)} or {target}
        name = (*declaration.namespace, declaration.name)
        if declaration.kind != "function":
            return {name}
        # The overloads in headers belong together, but a source's own function is a separate one.
        is_shared = not declaration.is_static and any(
            found.namespace == declaration.namespace and found.path.endswith(".h")
            for found in self.declarations(declaration.name)
        )
        return {name} if is_shared else {(*name, declaration.path)}
