"""Cases of a test that each stand for themselves: what becomes of one stops no other."""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import time

from resp import ConnectionLost
from server_process import ServerFailed, add_server_argument, server_under_test


class Failed(Exception):
    """What was expected does not hold."""


PROBLEMS = (Failed, ServerFailed, ConnectionLost, OSError, AssertionError,
            subprocess.TimeoutExpired)


def expect(what, holds):
    """Raises Failed with the message `what` unless `holds` is true."""
    if not isinstance(what, str):  # With swapped arguments, the check would always pass.
        raise TypeError("expect takes a message and then a condition, but the message is %.80r"
                        % (what,))
    if not holds:
        raise Failed(what)


def eventually(what, holds, seconds=20):
    deadline = time.monotonic() + seconds
    while not holds():
        expect("%s within %d s" % (what, seconds), time.monotonic() < deadline)
        time.sleep(0.01)


def select_names(names, words):
    """The names that contain one of the words, or all of them if there are no words. A word that
    matches nothing ends the program: a mistyped selection must not pass by running no test."""
    for word in words or [""]:
        if not any(word in name for name in names):
            sys.exit("no case matches %r; the cases are: %s" % (word, ", ".join(names)))
    return [name for name in names if not words or any(word in name for word in words)]


def run_cases(cases, run, only=""):
    """Those that failed, and why. `run` gets each function whose name contains `only`, and a folder
    for it. The program ends with an error if there is no such function."""
    named = [(case.__name__.removeprefix("case_"), case) for case in cases]
    selected = select_names([name for name, _ in named], [only])
    failures = []
    for name, case in named:
        if name not in selected:
            continue
        folder = os.path.realpath(tempfile.mkdtemp(prefix="holdfast-case-"))
        try:
            run(case, folder)
            print("%-24s ok" % name, flush=True)
        except PROBLEMS as failed:
            failures.append("%s: %s" % (name, failed))
            print("%-24s FAILED: %s" % (name, failed), flush=True)
        finally:
            shutil.rmtree(folder, ignore_errors=True)
    return failures


def cases_in(namespace):
    """The functions whose names begin with "case_", in the order of their definition."""
    return [case for name, case in namespace.items() if name.startswith("case_")]


def parse_suite_options(description):
    """Reads --server and --only. In the result, `server` is the absolute path of the program."""
    parser = argparse.ArgumentParser(description=description.split("\n\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--only", default="", help="run the cases whose names contain this")
    options = parser.parse_args()
    options.server = server_under_test(options)
    return options


def call_case(case, binary, folder):
    case(binary, folder)


def run_suite(description, cases, run=call_case):
    """The main function of a suite; returns its exit status. `run` gets each selected case, the
    server program and an empty folder."""
    options = parse_suite_options(description)
    failures = run_cases(cases, lambda case, folder: run(case, options.server, folder),
                         options.only)
    for failure in failures:
        print("PROBLEM: %s" % failure)
    return 1 if failures else 0
