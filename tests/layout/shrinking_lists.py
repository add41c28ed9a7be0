"""Three rules that older code still breaks. Each has a list of exceptions that may only shrink.

A list is a sorted text file with one entry per line. An entry that is no longer needed is a
violation too, so the change that fixes a file also removes it from the list.
"""

import re
from collections.abc import Iterator
from pathlib import Path

import layers
from checks import place, words_of
from classes import Class, find_classes
from source_tree import Source

SPLIT_CLASSES = "tests/layout/split_classes.txt"
STD_MUTEX_FILES = "tests/layout/std_mutex_files.txt"
PRIVATE_NAMES = "tests/layout/private_names.txt"
MUTEX_WRAPPER = "engine/support/mutex.h"

# A lock type, a reference and a pointer only name a mutex that is declared somewhere else.
STD_MUTEX = re.compile(r"(?<!_lock<)(?<!lock_guard<)\bstd::mutex\b(?!\s*[&*])")


def check_list(name: str, entries: list[str], needed: set[str]) -> Iterator[str]:
    if entries != sorted(set(entries)):
        yield f"{name}:1: the entries must be sorted and unique"
    for entry in entries:
        if entry not in needed:
            yield f'{name}:1: remove "{entry}", which is no longer needed'


def check_split_classes(classes: list[Class], exceptions: list[str]) -> Iterator[str]:
    """The methods of a class are defined in its header and in at most one .cc file."""
    needed: set[str] = set()
    for found in classes:
        if len(found.files) < 2:
            continue
        entries = {f"{found.qualified_name} {path}": path for path in sorted(found.files)}
        needed.update(entries)
        unlisted = [path for entry, path in entries.items() if entry not in exceptions]
        if unlisted:
            yield (
                f"{found.path}:1: {found.qualified_name} is defined in {len(entries)} .cc files, "
                f"but a class may have only one: {', '.join(unlisted)}"
            )
    yield from check_list(SPLIT_CLASSES, exceptions, needed)


def check_std_mutexes(sources: list[Source], exceptions: list[str]) -> Iterator[str]:
    """New code uses the annotated Mutex, whose use Clang can check."""
    needed: set[str] = set()
    for source in sources:
        match = STD_MUTEX.search(source.code) if "std::mutex" in source.code else None
        if not match or source.path == MUTEX_WRAPPER:
            continue
        needed.add(source.path)
        if source.path not in exceptions:
            yield f"{place(source, match)}: use Mutex from {MUTEX_WRAPPER} instead of std::mutex"
    yield from check_list(STD_MUTEX_FILES, exceptions, needed)


def private_word_in(name: str) -> str | None:
    private = layers.PRIVATE_WORDS
    return next((w for w in words_of(name) if w in private or w.removesuffix("s") in private), None)


def check_private_words(
    sources: list[Source], classes: list[Class], exceptions: list[str]
) -> Iterator[str]:
    """New classes and files use the usual terms. Tests are exempt: they name what they test."""
    # Each triple has the file, the entry that the list would need, and the name to check.
    names = [(s.path, stem, stem) for s in sources for stem in [s.path.rpartition(".")[0]]]
    names += [(found.path, found.qualified_name, found.name[-1]) for found in classes]
    needed: set[str] = set()
    for path, entry, name in names:
        word = private_word_in(name)
        if word is None or path.split("/")[0] in layers.CHECKING:
            continue
        needed.add(entry)
        if entry not in exceptions:
            yield f'{path}:1: replace "{word}" in {name} with a term of docs/development/terms.md'
    yield from check_list(PRIVATE_NAMES, exceptions, needed)


def read_list(path: Path) -> list[str]:
    lines = path.read_text(encoding="utf-8").splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def check(root: Path, sources: list[Source]) -> Iterator[str]:
    classes = find_classes(sources)
    yield from check_split_classes(classes, read_list(root / SPLIT_CLASSES))
    yield from check_private_words(sources, classes, read_list(root / PRIVATE_NAMES))
    yield from check_std_mutexes(sources, read_list(root / STD_MUTEX_FILES))
