#!/usr/bin/env python3
"""A suite must not pass after a mistyped selection, without a program it needs, with a skip, or
because the arguments of a check are swapped."""

import ast
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from cases import Failed, expect
from server_process import REPOSITORY, SKIPPED

TESTS = Path(REPOSITORY, "tests")
SELECTIONS = re.compile(r'add_argument\(\s*"(--(?:only|families|policies|skip|volume|language))"')
SHARED_MAIN = re.compile(r"\b(?:run_main|run_suite|parse_suite_options)\(")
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
        for folder in ("compat", "crash", "cluster"):
            for path in sorted(set((TESTS / folder).rglob("*.py")) - {Path(__file__).resolve()}):
                source = path.read_text(encoding="utf-8")
                if "expect(" in source:
                    with self.subTest(path=path):
                        self.assertEqual(swapped_calls(source), [])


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
        suites = [*TESTS.glob("compat/*_test.py"), *TESTS.glob("crash/*_test.py"),
                  TESTS / "libraries" / "run"]
        tried = 0
        for suite in suites:
            text = suite.read_text(encoding="utf-8")
            inherited = ["--only"] if SHARED_MAIN.search(text) else []
            for option in SELECTIONS.findall(text) + inherited:
                tried += 1
                with self.subTest(suite=suite.name, option=option):
                    status, output = self.run_script(suite, option, "nosuchcase")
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
