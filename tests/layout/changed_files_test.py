#!/usr/bin/env python3
"""Runs tools/dev/changed-files in a temporary git repository."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

TOOL = "tools/dev/changed-files"
DAY_S = 86400
LOG = """// Writes the frames of aof/frame.h
// to the disk.
#include "aof/frame.h"

const char* Name() { return "aof/log"; }
"""
LOG_AFTER_MOVE = """// Writes the frames of
// aof/format/frame.h to the disk.
#include "aof/format/frame.h"

const char* Name() { return "aof/log"; }
"""
SCRIPT = "# Reads aof/log.cc.\nprint(1)\n"


class ChangedFiles(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="holdfast-test-")
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        self.now_s = 1_700_000_000
        (self.root / TOOL).parent.mkdir(parents=True)
        shutil.copy(Path(__file__).resolve().parents[2] / TOOL, self.root / TOOL)
        self.run_program("git", "init", "--initial-branch=main")
        self.write("aof/log.cc", LOG)
        self.write("aof/other.cc", "int other;\n")
        self.write("old.py", SCRIPT)
        self.commit()
        self.run_program("git", "tag", "first")
        self.now_s += 2 * DAY_S

    def run_program(self, *command) -> list[str]:
        environment = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
        for role in ("AUTHOR", "COMMITTER"):
            environment[f"GIT_{role}_NAME"] = "Test"
            environment[f"GIT_{role}_EMAIL"] = "test@example.org"
            environment[f"GIT_{role}_DATE"] = f"{self.now_s} +0000"
        return subprocess.check_output(command, cwd=self.root, env=environment, text=True).split()

    def write(self, path: str, text: str):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text, encoding="utf-8")

    def commit(self):
        self.now_s += 60
        self.run_program("git", "add", "--all")
        self.run_program("git", "commit", "--message=Change")

    def move_files(self, log: str = LOG_AFTER_MOVE):
        (self.root / "aof/log.cc").unlink()
        (self.root / "old.py").unlink()
        self.write("aof/write/log.cc", log)
        self.write("tools/old.py", SCRIPT.replace("aof/", "aof/write/"))

    def changed(self, *arguments: str) -> list[str]:
        return self.run_program(self.root / TOOL, *arguments)

    def test_the_first_commit_adds_every_file(self):
        self.assertEqual(["aof/log.cc", "aof/other.cc"], self.changed("*.cc"))

    def test_a_move_is_no_change_before_or_after_its_commit(self):
        self.write("aof/other.cc", "long other;\n")
        self.commit()
        self.move_files()
        self.assertEqual(["aof/other.cc"], self.changed())
        self.commit()
        self.assertEqual(["aof/other.cc"], self.changed())
        self.assertEqual(["aof/other.cc"], self.changed("--count-includes"))
        self.assertEqual([], self.changed("aof/write"))

    def test_a_branch_is_compared_with_main(self):
        self.write("aof/other.cc", "long other;\n")
        self.commit()
        self.run_program("git", "checkout", "--quiet", "-b", "work")
        self.move_files()
        self.write("aof/new.cc", "int fresh;\n")
        self.commit()
        self.assertEqual(["aof/new.cc"], self.changed())

    def test_a_move_does_not_hide_an_earlier_change(self):
        self.write("aof/log.cc", LOG + "int more;\n")
        self.commit()
        self.write("aof/other.cc", "long other;\n")
        self.commit()
        self.move_files(LOG_AFTER_MOVE + "int more;\n")
        self.commit()
        self.assertEqual(["aof/other.cc", "aof/write/log.cc"], self.changed())

    def test_code_strings_and_the_words_of_comments_count(self):
        self.move_files()
        self.commit()
        for old, new in (("Name", "Path"), ('"aof/log"', '"aof/write/log"'), ("Writes", "Reads")):
            with self.subTest(new):
                self.write("aof/write/log.cc", LOG_AFTER_MOVE.replace(old, new))
                self.assertEqual(["aof/write/log.cc"], self.changed())

    def test_a_new_include_counts_only_on_request(self):
        self.write("aof/other.cc", "#include <string>\n\nint other;\n")
        self.commit()
        self.assertEqual([], self.changed())
        self.assertEqual(["aof/other.cc"], self.changed("--count-includes"))

    def test_a_moved_script_is_not_new_but_a_copy_is(self):
        self.write("copy.cc", "int other;\n")
        self.write("new.py", "print(2)\n")
        self.move_files()
        self.assertEqual(["copy.cc", "new.py"], self.changed("--added-since", "first"))
        self.commit()
        self.assertEqual(["copy.cc", "new.py"], self.changed("--added-since", "first"))

    def move_and_rewrite_log(self):
        self.run_program("git", "mv", "aof/log.cc", "aof/writer.cc")
        self.commit()
        self.write("aof/writer.cc", "int nothing_is_left_of_the_log;\n")
        self.commit()

    def test_a_file_that_was_moved_and_later_rewritten_is_not_new(self):
        self.move_and_rewrite_log()
        self.assertEqual([], self.changed("--added-since", "first"))

    def test_a_file_that_takes_the_name_of_a_moved_one_is_new(self):
        self.move_and_rewrite_log()
        self.write("aof/log.cc", "int another_log;\n")
        self.commit()
        self.assertEqual(["aof/log.cc"], self.changed("--added-since", "first"))

    def test_changed_lines_are_numbered_as_in_the_working_tree(self):
        self.write("aof/log.cc", LOG + "int last;\n")
        self.commit()
        self.run_program("git", "mv", "aof/log.cc", "aof/writer.cc")
        self.commit()
        self.write("aof/writer.cc", "int one;\nint two;\n" + LOG + "int last;\n")
        self.write("aof/new.cc", "int fresh;\n")
        self.assertCountEqual(["aof/new.cc:1-1", "aof/writer.cc:1-2", "aof/writer.cc:8-8"],
                              self.changed("--lines"))

    def test_every_line_of_the_first_commit_is_changed(self):
        self.assertEqual(["aof/log.cc:1-5", "aof/other.cc:1-1"], self.changed("--lines", "*.cc"))


if __name__ == "__main__":
    unittest.main()
