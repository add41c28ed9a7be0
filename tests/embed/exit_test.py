#!/usr/bin/env python3
"""A store may be used and closed at any moment of a program's exit, and its data is saved.

Usage: exit_test.py PATH_OF_LIBHOLDFAST FOLDER_OF_HOSTS [TEST...]

Each case runs exit_host.cc, which must end with status 0, and then runs it again to read the data.
These environment variables are its arguments:

    MODE                  when the store is opened and closed (kModes)
    DIRECTORY             the data directory
    APPENDONLY, ACTION    the settings appendonly and eviction-action
    LISTEN                if set, the store has a listener with a blocked client
    PEER_PORT             if set, the store is the only node of a cluster
    LIBRARY, DLCLOSE      what exit_host_dlopen loads, and whether it unloads that again
    SECOND_LIBRARY        what exit_host_dlopen loads after LIBRARY, and does not use
    LAST                  the value of the key "last" that the mode check_only expects
"""

import concurrent.futures
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
from harness.checks import PATIENCE_S  # noqa: E402
from harness.server_process import reserve_port  # noqa: E402

LIBRARY, HOSTS = Path(sys.argv.pop(1)).resolve(), Path(sys.argv.pop(1)).resolve()
# glibc overwrites freed memory with these settings, so that a use of it does not go unnoticed.
POISON = {"GLIBC_TUNABLES": "glibc.malloc.tcache_count=0:glibc.malloc.perturb=165"}
# In these modes, the program reads all keys, sets "last" to "late" and closes the store itself.
CLOSING_MODES = ("global", "static_constructor", "function_static", "atexit_before_open",
                 "atexit_after_open", "opened_during_exit", "reopened_during_exit",
                 "main_thread_local", "other_thread_local", "thread_key", "exit_in_other_thread",
                 "pthread_exit")


def run_host(linking, arguments):
    """Returns a description of the failure, or None."""
    try:
        ended = subprocess.run([HOSTS / f"exit_host_{linking}"], capture_output=True, text=True,
                               env={**os.environ, **POISON, **arguments}, timeout=PATIENCE_S)
    except subprocess.TimeoutExpired:
        return f"{arguments['MODE']} does not end"
    if ended.returncode == 0 and not ended.stderr:
        return None
    return f"{arguments['MODE']} ends with {ended.returncode}: {ended.stderr}"


def run_case(linking, mode, arguments):
    with tempfile.TemporaryDirectory() as folder:
        arguments = {"DIRECTORY": folder, "APPENDONLY": "no", "ACTION": "spill",
                     "LIBRARY": str(LIBRARY), **arguments}
        last = "late" if mode in CLOSING_MODES else "early"
        return (run_host(linking, {**arguments, "MODE": mode})
                or run_host("static", {**arguments, "MODE": "check_only", "LAST": last}))


def case(linking, mode, **arguments):
    return linking, mode, arguments


class ExitTest(unittest.TestCase):
    def check(self, cases):
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            failures = list(pool.map(lambda each: run_case(*each), cases))
        for each, failure in zip(cases, failures):
            with self.subTest(each):
                self.assertIsNone(failure)


class Standalone(ExitTest):
    def test_program_closes_the_store(self):
        self.check([case(linking, mode)
                    for linking in ("static", "shared") for mode in CLOSING_MODES])

    def test_other_settings(self):
        self.check([case("static", mode, **settings)
                    for mode in ("global", "static_constructor", "left_open")
                    for settings in ({"APPENDONLY": "yes"}, {"ACTION": "drop"}, {"LISTEN": "yes"})])

    def test_store_is_left_open(self):
        self.check([case("static", "exit_in_command", APPENDONLY="yes"),
                    case("shared", "exit_on_shutdown", LISTEN="yes"),
                    case("static", "left_open_in_child"),
                    *(case(linking, "left_open") for linking in ("static", "shared", "dlopen"))])

    def test_exit_does_not_wait_for_a_store_that_cannot_close(self):
        self.check([case("static", mode, APPENDONLY="yes")
                    for mode in ("blocked_logger", "exit_while_closing")])

    def test_exit_waits_for_a_store_that_is_being_opened(self):
        self.check([case("dlopen", "exit_while_opening")])

    def test_child_of_an_exit_handler_can_exit(self):
        self.check([case("shared", "fork_in_atexit")])

    def test_library_is_loaded_later(self):
        self.check([case("dlopen", "atexit_before_dlopen", LISTEN="yes"),
                    case("dlopen", "atexit_before_dlopen", DLCLOSE="yes"),
                    case("dlopen", "atexit_before_open", DLCLOSE="yes"),
                    case("dlopen", "only_fill", DLCLOSE="yes")])

    def test_process_has_two_copies_of_the_library(self):
        with tempfile.TemporaryDirectory(dir=HOSTS) as folder:
            self.check([case("dlopen", "only_fill", SECOND_LIBRARY=shutil.copy(LIBRARY, folder))])

    def test_plugin_has_a_global_store(self):
        plugin = str(HOSTS / "libexit_plugin.so")
        self.check([case("dlopen", "static_constructor", LIBRARY=plugin, DLCLOSE=unloads)
                    for unloads in ("", "yes")])


class Node(ExitTest):
    def test_node(self):
        for linking, mode in (("static", "global"), ("static", "static_constructor"),
                              ("shared", "left_open"), ("dlopen", "atexit_before_dlopen")):
            with reserve_port() as holder:
                self.check([case(linking, mode, PEER_PORT=str(holder.getsockname()[1]))])


if __name__ == "__main__":
    unittest.main()
