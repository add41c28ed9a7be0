"""Makes a process and its children see a cgroup's memory limit, which the kernel does not enforce.

A test can therefore measure how far a server exceeds the limit. The machine's cgroups are not
changed, because a tmpfs hides them in a private mount namespace.
"""

import subprocess
from pathlib import Path

from harness import skips
from harness.cases import ONLY, call_case, run_campaign, run_cases, select_names
from harness.small_volume import Skipped, enter_mount_namespace

CGROUPS = Path("/sys/fs/cgroup")


def imitate_memory_limit(megabytes: int) -> None:
    """Raises Skipped if mounts are not permitted. Call it before any thread is started."""
    enter_mount_namespace()
    mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", CGROUPS],
                             capture_output=True, text=True, check=False)
    if mounted.returncode != 0:
        raise Skipped("cannot hide the cgroups: " + mounted.stderr)
    (CGROUPS / "memory.max").write_text("%d\n" % (megabytes << 20))


def run_suite_under_limit(description, cases, megabytes, run=call_case, *, options=()):
    """Like `run_suite`, but all cases see the limit. Without mounts, it skips the part "tmpfs"."""
    def run_selected(parsed):
        # A mistyped selection is an error even if the suite would be skipped.
        select_names([case.__name__.removeprefix("case_") for case in cases], [parsed.only])
        try:
            imitate_memory_limit(megabytes)
        except Skipped as reason:
            skips.skip("tmpfs", str(reason))
            return []
        return run_cases(cases, lambda case, folder: run(case, parsed, folder), parsed.only)

    return run_campaign(description, run_selected, options=[ONLY, *options])
