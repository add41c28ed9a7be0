#!/usr/bin/env python3
"""A long value for which the system has no memory gets an OOM reply, and the host goes on.

Each case runs with more and more free address space until it succeeds. Below that point every
attempt must be refused, so no amount of free memory lies between a refusal and a success.

Usage: no_memory_test.py PATH_OF_LIBHOLDFAST
"""

import contextlib
import ctypes
import resource
import tempfile
import unittest
from pathlib import Path

from ctypes_test import ERROR, HF, INTEGER, Session, close_store, open_store, value_of

# This is more than a heap of glibc's malloc holds, so every copy is a mapping of its own.
SIZE = 66 << 20
LONG = b"x" * SIZE
OFFSET = b"%d" % SIZE
BIT = b"%d" % (8 * SIZE)
REFUSAL = b"OOM the system has no memory for a value of this size"
SET_LONG = (b"SETRANGE", b"source", OFFSET, b"x")

# The name of each case, the commands that prepare it, and the commands that are tried.
CASES = {
    "set": ([], [(b"SET", b"k", LONG, b"EX", b"1000")]),
    "name": ([], [(b"SET", LONG, b"v")]),
    "hset": ([], [(b"HSET", b"k", b"f", LONG)]),
    "rpush": ([], [(b"RPUSH", b"k", LONG)]),
    "xadd": ([], [(b"XADD", b"k", b"*", b"f", LONG)]),
    "setrange": ([], [(b"SETRANGE", b"k", OFFSET, b"x")]),
    "setbit": ([], [(b"SETBIT", b"k", BIT, b"1")]),
    "bitfield": ([], [(b"BITFIELD", b"k", b"SET", b"u8", b"0", b"1", b"SET", b"u8", BIT, b"1")]),
    "append": ([SET_LONG], [(b"APPEND", b"source", b"y" * 5000000)]),
    "bitop": ([SET_LONG], [(b"BITOP", b"NOT", b"k", b"source")]),
    "get": ([SET_LONG], [(b"GET", b"source")]),
    "mget": ([SET_LONG], [(b"MGET", b"source", b"k")]),
    "dump": ([SET_LONG], [(b"DUMP", b"source")]),
    "copy": ([SET_LONG], [(b"COPY", b"source", b"k"), (b"SETBIT", b"k", b"0", b"1")]),
    "multi": ([], [(b"MULTI",), (b"SET", b"k", LONG), (b"EXEC",)]),
    "xadd in multi": ([], [(b"MULTI",), (b"XADD", b"k", b"*", b"f", LONG), (b"EXEC",)]),
    "script": ([], [(b"EVAL", b"return redis.call('SET', KEYS[1], ARGV[1])", b"1", b"k", LONG)]),
}


@contextlib.contextmanager
def free_address_space(size):
    used = int(Path("/proc/self/statm").read_text().split()[0]) * resource.getpagesize()
    before = resource.getrlimit(resource.RLIMIT_AS)
    resource.setrlimit(resource.RLIMIT_AS, (used + size, before[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_AS, before)


def errors_of(session, commands, free):
    errors = []
    with free_address_space(free):
        for words in commands:
            args = (ctypes.c_char_p * len(words))(*words)
            lengths = (ctypes.c_size_t * len(words))(*map(len, words))
            reply = HF.hf_execute(session.handle, args, lengths, len(words))
            if HF.hf_reply_type_of(reply) == ERROR:
                errors.append(value_of(reply)[1])
            HF.hf_reply_free(reply)
    return errors


@contextlib.contextmanager
def opened(folder):
    quiet = (b"save", b"", b"auto-aof-rewrite-percentage", b"0", b"warmup", b"no")
    db = open_store(folder, b"appendfsync", b"no", *quiet)
    session = Session(db)
    try:
        yield session
    finally:
        session.close()
        close_store(db)


@contextlib.contextmanager
def new_store():
    with tempfile.TemporaryDirectory() as folder, opened(folder) as session:
        yield session


class NoMemory(unittest.TestCase):
    def expect_refusals_and_then_success(self, session, commands):
        for halves in range(1, 26, 2):
            errors = errors_of(session, commands, halves * SIZE // 2)
            if not errors:
                self.assertGreater(halves, 1, "half of the value's size was enough")
                return
            self.assertRegex(errors[0], REFUSAL + b"|not enough memory")
        self.fail("the command was refused although there was enough memory")

    def test_commands(self):
        for name, (preparation, commands) in CASES.items():
            with self.subTest(name), new_store() as session:
                print(name, flush=True)  # An abort leaves no other trace.
                for words in preparation:
                    session(*words)
                self.expect_refusals_and_then_success(session, commands)

    def test_a_refused_command_changes_nothing(self):
        with new_store() as session:
            for name in ("set", "hset", "setbit", "bitfield", "multi"):
                self.assertEqual(REFUSAL, errors_of(session, CASES[name][1], SIZE // 2)[0])
            self.assertEqual((INTEGER, 0), session(b"DBSIZE"))

    def test_a_cold_value(self):
        command = (b"GETRANGE", b"source", OFFSET, OFFSET)
        with tempfile.TemporaryDirectory() as folder:
            with opened(folder) as session:
                session(*SET_LONG)
                session(b"SAVE")
            with opened(folder) as session:
                self.assertEqual([REFUSAL], errors_of(session, [(b"GET", b"source")], SIZE // 2))
                self.assertEqual([], errors_of(session, [command], SIZE // 2))
                self.assertEqual(b"x", session(*command)[1])


if __name__ == "__main__":
    unittest.main()
