"""Reports what a suite cannot test on this machine, so that a skip never looks like a success.

A suite calls `skip` for each part that it leaves out and returns `exit_status`. If
$HOLDFAST_SKIP_LOG names a file, each skip is appended to it; .ci/check-skips compares that file
with the skips that CI expects.
"""

import os
import sys

from harness.server_process import REPOSITORY, SKIPPED

_skipped = []
_suite_name = None


def set_suite_name(name):
    """A script that ctest runs under several names calls this with the present one."""
    global _suite_name
    _suite_name = name


def suite_name():
    """The name of the running suite in ctest, such as compat/streams or libraries."""
    path = os.path.relpath(os.path.realpath(sys.argv[0]), os.path.join(REPOSITORY, "tests"))
    return _suite_name or path.removesuffix("_test.py").removesuffix("/run")


def skip(part, reason):
    """Records that `part` of the running suite is not tested."""
    reason = " ".join(reason.split())
    _skipped.append(part)
    print("SKIPPED %s: %s" % (part, reason), flush=True)
    log = os.environ.get("HOLDFAST_SKIP_LOG")
    if log:
        with open(log, "a", encoding="utf-8") as file:
            file.write("%s\t%s\t%s\n" % (suite_name(), part, reason))


def exit_status(failed=False):
    """1 after a failure, 77 if any part was skipped, and 0 only if everything ran and passed."""
    if failed:
        return 1
    return SKIPPED if _skipped else 0
