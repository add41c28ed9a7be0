#!/usr/bin/env python3
"""Plants findings in a small repository, and checks that tools/dev/tidy reports them.

It needs clang-tidy, so .ci/run runs it and tools/test does not.
"""

import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
JOINED = "build/lint/Unity/unity_UnifiedSource_engine_cxx.cxx"
BAD_NAME = "int bad_name() { return 1; }\n"
NAMING = "readability-identifier-naming"
FAULTS = """int ReadNull() {
  int* pointer = nullptr;
  return *pointer;
}
int ReadFreed() {
  int* pointer = new int(1);
  delete pointer;
  return *pointer;
}
"""
OLD = BAD_NAME + "int Read(const int* pointer) { return *pointer; }\n"


class Lint(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="holdfast-test-")
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name).resolve()
        self.root = self.folder / "clone"
        (self.root / "tools/dev").mkdir(parents=True)
        for pattern in (".clang-tidy", "tools/dev/tidy*", "tools/dev/changed-files"):
            for path in REPOSITORY.glob(pattern):
                shutil.copy(path, self.root / path.relative_to(REPOSITORY))
        self.write(".gitignore", "/build\n")
        self.write("engine/old.cc", OLD)
        self.git("init", "--initial-branch=main")
        self.commit()
        self.git("tag", "old")
        self.write("engine/new.cc", '#include "engine/new.h"\n')
        self.write("engine/new.h", "#pragma once\n")
        self.write("tests/new_test.cc", "// This test does not include engine/new.h.\n")
        self.commit()
        self.git("checkout", "-b", "work")
        self.commit()
        self.configure()

    def run_program(self, *command):
        environment = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1",
                       "XDG_CACHE_HOME": str(self.folder / "cache")}
        return subprocess.run(command, cwd=self.root, env=environment, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def git(self, *arguments):
        self.run_program("git", "-c", "user.name=Test", "-c", "user.email=test@example.org",
                         *arguments).check_returncode()

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message=Change")

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text, encoding="utf-8")

    def configure(self, options="", joined=JOINED):
        """Writes the files that CMake would write."""
        self.write(joined, "".join(f'#include "{self.root}/engine/{name}.cc"\n'
                                   for name in ("old", "new")))
        self.write("build/lint/compile_commands.json", json.dumps([
            {"directory": f"{self.root}/build/lint", "file": f"{self.root}/{main}",
             "command": f"clang++-19 -I{self.root} {options} -o unit.o -c {self.root}/{main}"}
            for main in (joined, "tests/new_test.cc")]))

    def lint(self, status, *arguments):
        done = self.run_program("tools/dev/tidy", "--old-commit=old", "--jobs=1", *arguments)
        self.assertEqual(status, done.returncode, done.stdout)
        return done.stdout

    def assert_finding(self, output, place, check):
        self.assertRegex(output, rf"(?m)^{place}:\d+: error: .*\[{check}\]$")

    def test_the_analyzer_sees_the_sources_of_a_joined_unit(self):
        self.write("engine/new.cc", FAULTS)
        output = self.lint(1)
        self.assert_finding(output, "engine/new.cc:3", "clang-analyzer-core.NullDereference")
        self.assert_finding(output, "engine/new.cc:8", "clang-analyzer-cplusplus.NewDelete")

    def test_a_joined_unit_that_the_analyzer_would_skip_is_an_error(self):
        self.configure(joined="build/lint/Unity/unity_0_cxx.cxx")
        self.assertIn("the analyzer would skip", self.lint(1, "--all"))

    def test_a_source_that_an_ordinary_source_includes_is_analyzed_alone(self):
        self.configure(joined="build/lint/generated.cc")
        self.write("engine/new.cc", FAULTS)
        self.assert_finding(self.lint(1), "engine/new.cc:3", "clang-analyzer-core.NullDereference")

    def test_new_tests_headers_and_files_outside_the_build_are_checked(self):
        paths = ("tests/new_test.cc", "engine/new.h", "engine/unused.h", "docs/example.cc",
                 "tests/module.c")
        for path in paths:
            self.write(path, BAD_NAME.replace("name", Path(path).stem))
        output = self.lint(1)
        for path in paths:
            self.assert_finding(output, f"{path}:1", NAMING)

    def test_a_member_that_is_used_without_its_lock_is_reported(self):
        self.write("engine/new.cc", """struct __attribute__((capability("mutex"))) Mutex {};
struct Counter {
  Mutex mutex;
  int count __attribute__((guarded_by(mutex))) = 0;
};
void Reset(Counter& counter) { counter.count = 0; }
""")
        self.assert_finding(self.lint(1), "engine/new.cc:6",
                            "clang-diagnostic-thread-safety-analysis")

    def test_a_file_outside_the_build_finds_the_public_headers(self):
        self.write("engine/include/holdfast/db.h", "#pragma once\n")
        self.write("docs/example.cc", "#include <holdfast/db.h>\n")
        self.assertIn("1 checked", self.lint(0))

    def test_a_file_that_does_not_compile_fails_every_time(self):
        self.write("engine/old.cc", OLD + "int Broken() { return missing; }\n")
        for _ in range(2):
            self.assertIn("could not check engine", self.lint(1))
        self.write("docs/example.cc", '#include "missing.h"\n')
        self.assertIn("'missing.h' file not found", self.lint(1))

    def test_an_old_file_is_reported_only_on_its_changed_lines(self):
        self.write("engine/old.cc", "int GoodName();\n" + OLD)
        self.assertIn("1 checked", self.lint(0))
        self.write("engine/old.cc", "int worse_name();\n" + OLD)
        output = self.lint(1)
        self.assert_finding(output, "engine/old.cc:1", NAMING)
        self.assertNotIn("bad_name", output)

    def test_a_fault_that_new_code_causes_in_an_old_file_is_reported(self):
        self.write("engine/new.cc", "int ReadNull() { return Read(nullptr); }\n")
        self.assert_finding(self.lint(1), "engine/old.cc:2", "clang-analyzer-core.NullDereference")

    def test_an_unchanged_new_file_is_checked_on_request(self):
        self.write("tests/new_test.cc", BAD_NAME)
        self.commit()
        self.git("branch", "--force", "main")
        self.commit()
        self.assertIn("in 0 units", self.lint(0))
        for argument in ("--all", "tests/new_test.cc"):
            self.assert_finding(self.lint(1, argument), "tests/new_test.cc:1", NAMING)

    def test_another_clone_finds_the_results_and_applies_its_own_filter(self):
        self.assertIn("2 checked", self.lint(0, "--all"))
        self.root = self.root.rename(self.folder / "another")
        self.configure()
        self.assertIn("2 remembered", self.lint(0, "--all"))
        empty_tree = self.run_program("git", "hash-object", "-t", "tree", "/dev/null").stdout
        output = self.lint(1, "--all", f"--old-commit={empty_tree.strip()}")
        self.assertIn("2 remembered", output)
        self.assert_finding(output, "engine/old.cc:1", NAMING)

    def test_a_remembered_result_does_not_hide_an_edit(self):
        macro = "#define WRONG_PREFIX 1"
        for clean in ("#define HF_PREFIX 1\n", macro + "  // NOLINT\n"):
            self.write("engine/new.h", clean)
            self.lint(0)
            self.write("engine/new.h", macro + "\n")
            self.assert_finding(self.lint(1), "engine/new.h:1", NAMING)

    def test_a_remembered_result_does_not_hide_new_options_or_settings(self):
        self.write("engine/new.h", "#ifdef HF_MORE\nint worse_name();\n#endif\nint GoodName();\n")
        self.lint(0)
        self.configure("-DHF_MORE")
        self.assert_finding(self.lint(1), "engine/new.h:2", NAMING)
        self.configure()
        settings = (self.root / ".clang-tidy").read_text(encoding="utf-8")
        self.write(".clang-tidy", settings.replace(": CamelCase", ": lower_case"))
        self.assert_finding(self.lint(1), "engine/new.h:4", NAMING)
        self.write(".clang-tidy", "Mistyped: true\n")
        self.assertIn("could not check", self.lint(1))


if __name__ == "__main__":
    unittest.main()
