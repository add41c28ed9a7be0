#!/usr/bin/env python3
"""A suite must not pass after a mistyped selection, without a program it needs, with a skip, or
because the arguments of a check are swapped."""

import ast
import contextlib
import io
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import harnesses_test
from harness import skips
from harness.cases import option, run_campaign, run_suite
from harness.checks import Failed, eventually, expect, wait_until
from harness.server_process import REPOSITORY, SKIPPED

TESTS = Path(REPOSITORY, "tests")
THIS_FILE = TESTS / "compat" / "suite_rules_test.py"
SELECTIONS = re.compile(
    r'\b(?:add_argument|option)\(\s*"(--(?:only|families|policies|skip|volume|language))"')
SHARED_ONLY = re.compile(r"\b(?:run_main|run_suite)\(|\bONLY\b")
CTEST_SKIP = "3/9 Test #12: compat/streams ...................***Skipped   0.05 sec\n"


def is_text(node):
    """Whether the expression is evidently a string."""
    if isinstance(node, ast.BinOp):
        return is_text(node.left) or (isinstance(node.op, ast.Add) and is_text(node.right))
    return isinstance(node, ast.JoinedStr) or (isinstance(node, ast.Constant)
                                               and isinstance(node.value, str))


def swapped_calls(source):
    """The lines on which `expect` gets a condition first or a message last."""
    return [node.lineno for node in ast.walk(ast.parse(source))
            if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "expect"
            and (isinstance(node.args[0], (ast.Compare, ast.UnaryOp)) or is_text(node.args[-1]))]


class Expect(unittest.TestCase):
    def test_a_false_condition_fails_with_the_message(self):
        expect("it holds", [0])
        with self.assertRaisesRegex(Failed, "^it holds$"):
            expect("it holds", [])

    def test_a_message_that_is_not_a_string_is_rejected(self):
        for condition in (True, False, None, 0, b"reply", []):
            with self.subTest(condition=condition), self.assertRaises(TypeError):
                expect(condition, "the message")

    def test_the_scan_finds_swapped_calls(self):
        source = ('expect("a %d" % n, a == b)\nexpect(reply, "x" in reply)\n'
                  'expect(a == b, what)\nexpect(line, "no %s" % what)\nexpect(line, f"{what}")\n')
        self.assertEqual(swapped_calls(source), [3, 4, 5])

    def test_no_suite_has_a_swapped_call(self):
        """The check at run time misses calls that rarely run, and conditions that are strings."""
        for folder in ("compat", "crash", "cluster", "harness", "package"):
            for path in sorted(set((TESTS / folder).rglob("*.py")) - {THIS_FILE}):
                source = path.read_text(encoding="utf-8")
                if "expect(" in source:
                    with self.subTest(path=path):
                        self.assertEqual(swapped_calls(source), [])


class Polling(unittest.TestCase):
    def test_the_first_true_result_is_returned(self):
        self.assertEqual(eventually("it holds", mock.Mock(side_effect=[0, [], "a", "b"])), "a")

    def test_a_condition_that_stays_false_fails(self):
        self.assertIsNone(wait_until(lambda: False, 0.01))
        with self.assertRaisesRegex(Failed, "^it holds within 0 s$"):
            eventually("it holds", lambda: False, 0)

    def test_only_the_given_exceptions_are_ignored(self):
        self.assertEqual(wait_until(mock.Mock(side_effect=[OSError, 1]), ignoring=OSError), 1)
        with self.assertRaises(OSError):
            eventually("it holds", mock.Mock(side_effect=[OSError, 1]))


class MainFunctions(unittest.TestCase):
    def run_with(self, arguments, main, *positional, server=sys.executable, **keywords):
        """The exit status and the output of a main function of cases.py."""
        output = io.StringIO()
        environment = {"HOLDFAST_SERVER": server, "HOLDFAST_SEED": "7", "HOLDFAST_SKIP_LOG": ""}
        with mock.patch.object(sys, "argv", ["suite", *arguments.split()]), \
                mock.patch.dict(os.environ, environment), \
                mock.patch.object(skips, "_skipped", []), \
                contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
            try:
                status = main("A suite.", *positional, **keywords)
            except SystemExit as ended:
                status = ended.code
        return status, output.getvalue()

    def test_cases_get_the_options_and_the_seed(self):
        seen = []

        def case_first(options):
            seen.append((options.server, options.kills, options.seed))

        def case_second(_):
            expect("the second case fails", False)

        def run(arguments):
            return self.run_with(arguments, run_suite, [case_first, case_second],
                                 lambda case, options, _: case(options), seed=True,
                                 options=[option("--kills", type=int, default=3)])

        status, output = run("--only first")
        self.assertEqual(status, 0, output)
        self.assertTrue(output.startswith("seed 7\n"), output)
        status, output = run("--kills 5 --seed 0")
        self.assertEqual(status, 1, output)
        self.assertIn("PROBLEM (seed 0): second: the second case fails", output)
        self.assertEqual(seen, [(sys.executable, 3, 7), (sys.executable, 5, 0)])

    def test_options_that_a_suite_does_not_have_are_rejected(self):
        for arguments in ("--seed 1", "--self-test", "--only x"):
            self.assertEqual(self.run_with(arguments, run_campaign, lambda _: [])[0], 2)
        status, output = self.run_with("", run_campaign, lambda got: got.usage_error("not both"))
        self.assertEqual(status, 2)
        self.assertIn("not both", output)

    def test_a_skip_gives_77_unless_something_failed(self):
        for problems, wanted in (([], SKIPPED), (["a problem"], 1)):
            def campaign(_):
                skips.skip("a part", "it is absent")
                return problems
            self.assertEqual(self.run_with("", run_campaign, campaign)[0], wanted)

    def test_a_campaign_must_return_a_list(self):
        for result in (None, 0, "", False):
            with self.subTest(result=result), self.assertRaises(TypeError):
                self.run_with("", run_campaign, lambda _: result)

    def test_the_self_test_replaces_the_cases_and_needs_no_server(self):
        def case_fails(*_):
            expect("the case fails", False)

        for problems, wanted in (([], (0, "self-test passed\n")),
                                 (["unnoticed"], (1, "SELF-TEST FAILED: unnoticed\n"))):
            self.assertEqual(self.run_with("--self-test", run_suite, [case_fails], server="/absent",
                                           self_test=lambda _: problems), wanted)
        self.assertEqual(self.run_with("", run_suite, [case_fails], self_test=lambda _: [])[0], 1)


class SelfTests(unittest.TestCase):
    def plant(self, suites):
        """A folder of tests that has these suites."""
        folder = tempfile.TemporaryDirectory(prefix="holdfast-test-")
        self.addCleanup(folder.cleanup)
        for name, text in suites.items():
            path = Path(folder.name, name + "_test.py")
            path.parent.mkdir(exist_ok=True)
            path.write_text(text, encoding="utf-8")
        return Path(folder.name)

    def test_every_way_to_offer_one_is_found(self):
        tests = self.plant({"compat/own": "parser.add_argument(\n'--self-test')",
                            "compat/plain": "run_suite(__doc__, CASES); self.tested = 1",
                            "crash/log": "run_main(__doc__, Cases)",
                            "cluster/shared": "run_suite(__doc__, CASES, self_test=plant)"})
        self.assertEqual(harnesses_test.find_harnesses(tests),
                         ["compat/own", "crash/log", "cluster/shared"])

    def test_finding_none_fails(self):
        with self.assertRaisesRegex(SystemExit, "no suite"):
            harnesses_test.find_harnesses(self.plant({"compat/plain": "run_suite(__doc__, CASES)"}))

    def test_a_self_test_must_run_and_succeed(self):
        suites = {"crash/good": "print('self-test passed')", "crash/ignores": "print('ok')",
                  "crash/bad": "raise SystemExit('self-test FAILED')"}
        tests = self.plant(suites)
        with contextlib.redirect_stdout(io.StringIO()):
            passed = [name for name in suites if harnesses_test.passes(name, tests)]
        self.assertEqual(passed, ["crash/good"])

    def test_the_reason_of_a_failure_is_printed_before_a_long_log(self):
        text = "print('x' * 9000, 'SELF-TEST FAILED: the reason', 'y' * 9000, 'the end'); exit(1)"
        with contextlib.redirect_stdout(io.StringIO()) as output:
            harnesses_test.passes("crash/long", self.plant({"crash/long": text}))
        self.assertRegex(output.getvalue(), r"(?s)FAILED: the reason.{,3000}the end")


class SuiteRules(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="holdfast-test-")
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.skips = self.folder / "skips"  # not the log of the CI run that this test is part of
        self.skips.touch()
        self.programs = self.folder / "bin"
        self.programs.mkdir()

    def run_script(self, script, *arguments, **environment):
        done = subprocess.run(
            [sys.executable, "-B", script, *arguments], stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, timeout=120, check=False,
            env=os.environ | {"HOLDFAST_SKIP_LOG": str(self.skips)} | environment)
        return done.returncode, done.stdout

    def run_without_programs(self, script, *arguments):
        """PATH has only what the test has put into `self.programs`."""
        return self.run_script(script, *arguments, PATH=str(self.programs))

    def check_skips(self):
        return self.run_without_programs(Path(REPOSITORY, ".ci", "check-skips"), self.folder)

    def test_a_mistyped_selection_fails_in_every_suite(self):
        suites = {*TESTS.glob("compat/*_test.py"), *TESTS.glob("crash/*_test.py"),
                  TESTS / "libraries" / "run"}
        tried = 0
        for suite in sorted(suites - {THIS_FILE}):
            text = suite.read_text(encoding="utf-8")
            inherited = ["--only"] if SHARED_ONLY.search(text) else []
            for flag in SELECTIONS.findall(text) + inherited:
                tried += 1
                with self.subTest(suite=suite.name, flag=flag):
                    status, output = self.run_script(suite, flag, "nosuchcase")
                    self.assertNotIn(status, (0, SKIPPED), output)
                    self.assertIn("nosuchcase", output)
        self.assertGreaterEqual(tried, 15)

    def test_selections_that_exclude_each_other_fail(self):
        status, output = self.run_script(TESTS / "libraries/run", "--only=rq", "--language=go")
        self.assertEqual(status, 1, output)
        self.assertIn("exclude each other", output)

    def test_the_clients_fail_without_npm(self):
        status, output = self.run_without_programs(TESTS / "compat/clients_test.py", "--only=npm")
        self.assertEqual(status, 1, output)
        self.assertIn("npm is not installed", output)

    def test_a_library_that_cannot_be_installed_is_an_unexpected_skip(self):
        run = [TESTS / "libraries/run", "--only", "bullmq", "--cache", self.folder / "cache"]
        for more, wanted in (([], SKIPPED), (["--strict"], 1), (["--install-only"], 1)):
            status, output = self.run_without_programs(*run, *more)
            self.assertEqual(status, wanted, output)
            self.assertIn("npm is not installed", output)
        status, output = self.check_skips()
        self.assertEqual(status, 1, output)
        self.assertIn("libraries skipped bullmq unexpectedly", output)

    def test_valkey_may_be_skipped_only_without_micromamba(self):
        status, output = self.run_script(TESTS / "compat/streams_test.py", "--reference", "")
        self.assertEqual(status, SKIPPED, output)
        (self.folder / "suites.log").write_text(CTEST_SKIP, encoding="utf-8")
        self.assertEqual(self.check_skips()[0], 0)
        shutil.copy("/bin/true", self.programs / "micromamba")
        status, output = self.check_skips()
        self.assertEqual(status, 1, output)
        self.assertIn("compat/streams skipped valkey unexpectedly", output)

    def test_a_skip_without_a_recorded_reason_fails(self):
        self.assertEqual(self.check_skips(), (0, "no test was skipped\n"))
        (self.folder / "suites.log").write_text(CTEST_SKIP, encoding="utf-8")
        status, output = self.check_skips()
        self.assertEqual(status, 1, output)
        self.assertIn("compat/streams did not run", output)


if __name__ == "__main__":
    unittest.main()
