#!/usr/bin/env python3
"""The tests of the tests: runs every suite that has a --self-test, which must find a planted fault.

  harnesses_test.py --list                  prints the names of these suites, one on each line
  harnesses_test.py --only crash/kill9      runs the self-test of one suite
"""

import argparse
import os
import re
import subprocess
import sys
import time
from pathlib import Path

TESTS = Path(__file__).resolve().parent.parent
FOLDERS = ("compat", "crash", "cluster")
# A suite defines the option itself, passes `self_test` to a main function of cases.py, or calls
# log_cases.run_main. Any mention counts: a suite that is chosen by mistake fails and is noticed,
# but one that is missed would not be.
HAS_SELF_TEST = re.compile(r"--self-test\b|\bself_test\b|\brun_main\(")
ABOUT_SELF_TESTS = {"compat/harnesses", "compat/suite_rules"}


def find_harnesses(tests=TESTS):
    """The names of the suites that have a self-test, such as crash/kill9."""
    names = ["%s/%s" % (folder, path.name.removesuffix("_test.py"))
             for folder in FOLDERS for path in sorted((tests / folder).glob("*_test.py"))
             if HAS_SELF_TEST.search(path.read_text(encoding="utf-8"))]
    names = [name for name in names if name not in ABOUT_SELF_TESTS]
    if not names:
        sys.exit("no suite in %s has a self-test" % tests)
    return names


def shortened(output, kept=1000):
    """Keeps the reason of a failure, which a long log of the server may follow."""
    reason = max(output.upper().find("SELF-TEST FAILED"), 0)
    if len(output) - reason <= 2 * kept:
        return output[-2 * kept:]
    return "%s\n[...]\n%s" % (output[reason:reason + kept], output[-kept:])


def passes(name, tests=TESTS):
    started, cpu_s = time.monotonic(), sum(os.times()[2:4])
    run = subprocess.run([sys.executable, "-B", tests / (name + "_test.py"), "--self-test"],
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                         errors="replace", check=False, timeout=300)
    # A suite that ignores its command line also exits with 0, but it does not mention a self-test.
    passed = run.returncode == 0 and "self-test" in run.stdout
    print("%-28s %s, %.1f s, %.1f s of CPU"
          % (name, "ok" if passed else "FAILED", time.monotonic() - started,
             sum(os.times()[2:4]) - cpu_s), flush=True)
    if not passed:
        print("exit status %d; its output:\n%s" % (run.returncode, shortened(run.stdout)))
    return passed


def main():
    names = find_harnesses()
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--list", action="store_true", help="print the names and run nothing")
    parser.add_argument("--only", choices=names, metavar="NAME", help="a name that --list prints")
    options = parser.parse_args()
    selected = [options.only] if options.only else names
    if options.list:
        print("\n".join(selected))
        return 0
    return 0 if all([passes(name) for name in selected]) else 1


if __name__ == "__main__":
    sys.exit(main())
