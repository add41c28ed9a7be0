"""Checks the folders of FOLDER_ORDERS in layers.py: their includes, READMEs and sizes.

Each check yields "file:line: what is wrong".
"""

from collections import Counter
from collections.abc import Iterator
from posixpath import dirname

import layers
from source_tree import Source

LATER_FOLDERS = {
    folder: order[index + 1 :]
    for order in layers.FOLDER_ORDERS
    for index, folder in enumerate(order)
}
TABLE = "tests/layout/layers.py:1"


def check_order(sources: list[Source], exceptions: tuple[tuple[str, str], ...]) -> Iterator[str]:
    """A header includes no folder that comes after its own."""
    needed: set[tuple[str, str]] = set()
    for source in sources:
        folder = dirname(source.path)
        if not source.is_header or folder not in LATER_FOLDERS:
            continue
        for include in source.includes:
            if dirname(include.path) not in LATER_FOLDERS[folder]:
                continue
            needed.add((source.path, include.path))
            if (source.path, include.path) not in exceptions:
                yield (
                    f'{source.path}:{include.line}: a header of {folder} may not include '
                    f'"{include.path}", whose folder comes later in FOLDER_ORDERS'
                )
    for header, included in exceptions:
        if (header, included) not in needed:
            yield f"{TABLE}: the exception for {included} in {header} is no longer needed"


def check_readmes(pages: dict[str, str]) -> Iterator[str]:
    for folder in LATER_FOLDERS:
        if not pages.get(f"{folder}/README.md"):
            yield f"{folder}/README.md:1: the folder needs a README that says what its job is"


def check_sizes(sources: list[Source]) -> Iterator[str]:
    counts = Counter(dirname(source.path) for source in sources)
    for folder in LATER_FOLDERS:
        limit = layers.LARGER_FOLDERS.get(folder, layers.FOLDER_FILES_MAX)
        if counts[folder] == 0:
            yield f"{TABLE}: {folder} in FOLDER_ORDERS has no source file"
        elif counts[folder] > limit:
            yield f"{TABLE}: {folder} has {counts[folder]} source files, but the limit is {limit}"


def check(sources: list[Source], pages: dict[str, str]) -> Iterator[str]:
    yield from check_order(sources, layers.ORDER_EXCEPTIONS)
    yield from check_readmes(pages)
    yield from check_sizes(sources)
