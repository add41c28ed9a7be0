#!/usr/bin/env python3
"""tools/dev/stress selects the right tests and hides no failure. It runs in a small repository."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.server_process import REPOSITORY, descendants

SUITE = """def helper(): return 1
def case_first(): return helper()
def case_second(): return 2
run_suite()
"""
UNIT = "int Fixture() { return 1; }\nTEST(A, One) { f(1); }\nTEST_F(A, Two) {\n  f(2);\n}\n"
CTEST = """add_test(crash/planted sh -c [[echo run >>runs; echo "number $(wc -l <runs) $*"
  test $(wc -l <runs) != 3]] {root}/tests/crash/planted_test.py)
add_test(cluster/some true {root}/tests/cluster/driver.py)
add_test(skipping sh -c "exit 77")
add_test(hanging sleep 600)
add_test(unbuilt {repository}/tests/timed unbuilt {root}/simulation)
add_test(waiting sh -c "touch started; while [ -e started ]; do sleep 0.1; done")
add_test(unit.1 sh -c [[echo "Running 0 tests $GTEST_SHARD_INDEX$1"]] {root}/unit_test)
set_tests_properties(skipping PROPERTIES SKIP_RETURN_CODE 77)
set_tests_properties(hanging PROPERTIES TIMEOUT 0.2)
set_tests_properties(unit.1 PROPERTIES FAIL_REGULAR_EXPRESSION "Running 0 tests"
                     ENVIRONMENT GTEST_SHARD_INDEX=0)
"""


class Project:
    def __init__(self, folder):
        self.root = Path(folder)
        self.tool = self.root / "tools/dev/stress"
        self.build = self.root / "build/test"
        shutil.copytree(Path(REPOSITORY, "tools/dev"), self.tool.parent)
        self.write("tests/crash/planted_test.py", SUITE)
        self.write("tests/cluster/some_cases.py", "def case_old(): pass\n")
        self.write("tests/unit/a_test.cc", UNIT)
        self.write("build/test/CTestTestfile.cmake",
                   CTEST.format(root=folder, repository=REPOSITORY))
        self.write("build/test/tests/unit_test_sources.txt",
                   "unit_test %s/tests/unit/a_test.cc\n" % folder)
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith("GIT_")}
        self.environment.update(HOLDFAST_BUILD=str(self.build), TMPDIR=folder)
        for command in ("init -q", "add tests", "-c user.name=t -c user.email=t@t commit -qm t"):
            subprocess.run(["git", *command.split()], cwd=folder, env=self.environment, check=True)

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def expect(self, arguments, status, text):
        done = subprocess.run([self.tool, *arguments.split()], env=self.environment, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                              timeout=PATIENCE_S)
        expect("%r exits with %d and prints %r" % (arguments, done.returncode, done.stdout),
               done.returncode == status and text in done.stdout)
        return done.stdout

    def expect_selection(self, *names):
        listed = self.expect("--list", 0, "").split()
        expect("the selection is %s" % listed, sorted(listed) == sorted(names))

    def kept_output(self):
        return [log.read_text() for log in self.root.glob("holdfast-stress-*/*")]


def case_failure_of_the_third_run(project):
    project.expect("crash/planted:first --runs 4", 1, "1 of 4 runs failed")
    kept = project.kept_output()
    expect("the kept output is %s" % kept, kept == ["number 3 --only first\n"])
    project.expect("crash/planted --runs 3 --jobs 2", 0, "all 3 runs passed")
    expect("each repetition ran", (project.build / "runs").read_text() == "run\n" * 7)


def case_runs_that_prove_nothing(project):
    output = project.expect("skipping hanging A.Two --runs 1", 1, "FAILED in 3 of 3 runs")
    for reason in ("was skipped", "did not end", "printed 'Running 0 tests'"):
        expect("%r is in %r" % (reason, output), reason in output)
    expect("the unit test has a filter and no shard",
           any("tests --gtest_filter=A.Two:" in text for text in project.kept_output()))


def case_wrong_selections(project):
    project.expect("", 1, "no test differs from HEAD")
    project.expect("--since nosuch", 1, "nosuch")
    project.expect("crash/planted crash/plantde", 1, "no test is called crash/plantde")
    project.expect("crash/planted:third", 1, "has no case 'third'")
    project.expect("crash/planted:helper --list", 1, "has no case 'helper'")
    project.expect("cluster/some:first --list", 1, "has no case 'first'")
    project.expect("unbuilt --list", 1, "run tools/build test all suite_programs")
    project.write("tests/crash/planted_test.py", 'CASES = {"third": print}\n')
    project.expect("crash/planted:third --list", 0, "crash/planted:third")
    project.expect("crash/planted:CASES --list", 1, "has no case 'CASES'")
    project.expect("A.Three", 1, "no test is called A.Three")
    project.expect("crash/planted --runs 0", 2, "--runs")


def case_changed_tests(project):
    project.write("tests/crash/planted_test.py", "# A comment\n" + SUITE.replace("1", "3"))
    project.write("tests/cluster/some_cases.py", "def case_old(): pass\ndef case_new(): pass\n")
    project.write("tests/unit/a_test.cc", UNIT.replace("f(2)", "f(3)") + "TEST_P(B, New) {\n}\n")
    project.expect_selection("crash/planted:first", "cluster/some:new", "A.Two", "B.New")
    project.write("tests/crash/planted_test.py", SUITE.replace("suite()", "suite(1)"))
    project.write("tests/unit/a_test.cc", UNIT.replace("return 1", "return 2"))
    project.expect_selection("crash/planted", "cluster/some:new", "A.One", "A.Two")


def command_line(pid):
    """It is empty once the process has ended."""
    try:
        return Path("/proc/%d/cmdline" % pid).read_bytes()
    except OSError:
        return b""


def case_load_ends_with_a_killed_tool(project):
    started = project.build / "started"
    with subprocess.Popen([project.tool, "waiting"], env=project.environment) as tool:
        try:
            eventually("the test starts", started.exists, PATIENCE_S)
            load = [pid for pid in descendants(tool.pid) if b"stress_load" in command_line(pid)]
        finally:
            tool.kill()
    started.unlink()
    expect("the load has %d processes" % len(load), len(load) == len(os.sched_getaffinity(0)) + 1)
    eventually("the load ends", lambda: not any(map(command_line, load)), PATIENCE_S)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()), lambda case, _, folder: case(Project(folder))))
