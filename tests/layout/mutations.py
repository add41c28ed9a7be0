"""Checks that each mutation of the scripts omit_*rules.py still matches its source.

Only .ci/full runs those scripts, because they compile for minutes. This check reads their tables.
"""

import runpy
from collections.abc import Iterator
from pathlib import Path

Change = tuple[str, str, str]  # It has a file, a text, and what replaces that text.

CLUSTER_SCRIPT = "tests/cluster/omit_rules.py"
BOOTSTRAP_SCRIPT = "tests/cluster/omit_bootstrap_rules.py"
SHARD_SCRIPT = "tests/cluster/omit_shard_rules.py"
LEDGER_SCRIPT = "tests/unit/engine/persistence/omit_ledger_rules.py"


def check_changes(root: Path, script: str, changes: list[Change]) -> Iterator[str]:
    """Applies the changes in order to one copy of the sources, as the scripts do."""
    texts: dict[str, str] = {}
    for path, old, new in changes:
        if not (root / path).is_file():
            yield f"{script}:1: there is no {path}"
            continue
        text = texts.get(path) or (root / path).read_text(encoding="utf-8")
        if text.count(old) != 1:
            yield f"{script}:1: {path} does not have this text exactly once: {old}"
        texts[path] = text.replace(old, new)


def check(root: Path) -> Iterator[str]:
    cluster, bootstrap, shard, ledger = (
        runpy.run_path(str(root / script))
        for script in (CLUSTER_SCRIPT, BOOTSTRAP_SCRIPT, SHARD_SCRIPT, LEDGER_SCRIPT)
    )
    for rule in cluster["RULES"]:
        yield from check_changes(root, CLUSTER_SCRIPT, rule.changes)
    for script, names in ((BOOTSTRAP_SCRIPT, bootstrap), (LEDGER_SCRIPT, ledger)):
        for each in names["MISTAKES"]:
            yield from check_changes(root, script, [(each.path, each.old, each.new)])
    # This script plants all of its mistakes in one copy, each beside the original expression.
    changes = [
        (f"{shard['RULES']}/{each.source}", each.old, f"({each.new}) : ({each.old})")
        for each in shard["MISTAKES"]
    ]
    yield from check_changes(root, SHARD_SCRIPT, changes)
