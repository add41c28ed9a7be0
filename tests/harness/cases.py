"""What the suites share: a runner for independent cases, and the main function."""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile

from harness import skips
from harness.checks import Failed
from harness.resp import ConnectionLost
from harness.seeds import default_seed
from harness.server_process import ServerFailed, add_server_argument, server_under_test

PROBLEMS = (Failed, ServerFailed, ConnectionLost, OSError, AssertionError,
            subprocess.TimeoutExpired)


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


def option(name, **settings):
    """A command-line option of a suite. The arguments are those of argparse's add_argument."""
    return name, settings


ONLY = option("--only", default="", help="run the cases whose names contain this")


def parse_options(description, options, seed, has_self_test):
    parser = argparse.ArgumentParser(description=description,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    for name, settings in options:
        parser.add_argument(name, **settings)
    if seed:
        parser.add_argument("--seed", type=int, default=default_seed(),
                            help="default: $HOLDFAST_SEED, or else a new seed")
    if has_self_test:
        parser.add_argument("--self-test", action="store_true",
                            help="check that the suite finds a planted fault")
    parser.set_defaults(self_test=False, usage_error=parser.error)
    return parser.parse_args()


def run_campaign(description, campaign, *, options=(), seed=False, self_test=None):
    """The main function of a suite that is not a plain list of cases. It returns the exit status,
    which is 77 if a part was skipped and nothing failed.

    The command line has --server, the given `options`, --seed if `seed` is true, and --self-test
    if there is a `self_test`. `campaign` gets the parsed options and returns a list of problems.
    In the options, `server` is the absolute path of the program, and `usage_error(text)` rejects
    the command line. With --self-test, `self_test` is called in the same way instead. Most
    self-tests need only redis-server, so one that needs Holdfast calls `server_under_test`."""
    parsed = parse_options(description, options, seed, self_test is not None)
    if seed:
        print("seed %d" % parsed.seed, flush=True)
    if parsed.self_test:
        problems, label = self_test(parsed), "SELF-TEST FAILED"
    else:
        parsed.server = server_under_test(parsed)
        problems, label = campaign(parsed), "PROBLEM"
    if not isinstance(problems, list):  # A forgotten `return` must not look like a success.
        raise TypeError("a suite returns a list of problems, not %.80r" % (problems,))
    for problem in problems:
        print("%s%s: %s" % (label, " (seed %d)" % parsed.seed if seed else "", problem))
    if parsed.self_test and not problems:
        print("self-test passed")
    return skips.exit_status(bool(problems))


def call_case(case, options, folder):
    case(options.server, folder)


def run_suite(description, cases, run=call_case, *, options=(), seed=False, self_test=None):
    """The main function of a suite of cases, which adds --only to what `run_campaign` offers.
    `run` gets each selected case, the parsed options and an empty folder."""
    def run_selected(parsed):
        return run_cases(cases, lambda case, folder: run(case, parsed, folder), parsed.only)

    return run_campaign(description, run_selected, options=[ONLY, *options], seed=seed,
                        self_test=self_test)
