#!/usr/bin/env python3
"""Restores, checks and backups read only what they need, and do not wait for each value.

    python3 tests/crash/large_restore_test.py [--server PATH] [--only CASE]

The cases count the bytes and the waits on a model of a slow disk. A restore that reads little must
still notice all damage that concerns its keys.
"""

import os
import random
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from harness.aof_checker import run_aof_check
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, expect
from harness.key_contents import describe_all, run_all
from harness.server_process import ServerProcess
from harness.slow_disk import SlowDisk, Speed

QUIET = ("--save", "", "--warmup", "no", "--cold-scrub-rate", 0)
# A time or a full check would also read the history, which the shares of the tables leave out.
WITHOUT_HISTORY = (*QUIET, "--history-keep", 0)


def send(server, *commands):
    with server.connect(timeout_s=PATIENCE_S) as client:
        return run_all(client, commands)


def contents(server):
    with server.connect(timeout_s=PATIENCE_S) as client:
        return describe_all(client)


def value_of(key, size):
    return random.Random(key).randbytes(size)


def strings(prefix, count, size):
    return [("SET", f"{prefix}{n}", value_of(f"{prefix}{n}", size)) for n in range(count)]


def lists(prefix, count, items):
    return [("RPUSH", f"{prefix}{n}", *(value_of(f"{prefix}{n}:{i}", 900) for i in range(items)))
            for n in range(count)]


def tables_in(directory):
    return list(Path(directory).glob("appendonlydir/*.checkpoint/*.sst"))


def stored_bytes(directory):
    return sum(table.stat().st_size for table in tables_in(directory))


def kill_and_trim(server, hole_bytes=0):
    """Replaces the log's preallocated space, whose size and kind depend on the machine."""
    server.kill()
    for log in Path(server.folder).glob("appendonlydir/*.incr.aof"):
        size = len(log.read_bytes().rstrip(b"\0"))
        os.truncate(log, size)
        os.truncate(log, size + hole_bytes)


def damage(directory, needle):
    """Changes a byte of the first copy of `needle` in the checkpoint."""
    for table in tables_in(directory):
        at = table.read_bytes().find(needle)
        if at >= 0:
            with open(table, "r+b") as file:
                file.seek(at)
                file.write(bytes([needle[0] ^ 1]))
            return
    raise AssertionError("the bytes are in no table")


def check(*arguments, status=0, disk=None):
    if disk is not None:
        disk.reset()
    return run_aof_check(*arguments, status=status, wrapper=disk.wrapper if disk else (),
                         timeout=10 * PATIENCE_S)


def restore(source, folder, *patterns, more=(), status=0, disk=None):
    """Returns the exported commands, or None if there is no file."""
    output = Path(folder, "keys.resp")
    matches = [word for pattern in patterns for word in ("--match", pattern)]
    check(*matches, *more, "--export", output, source, status=status, disk=disk)
    exported = output.read_bytes() if output.exists() else None
    for path in Path(folder).glob("keys.resp*"):
        expect(f"{path} is no leftover", path.suffix in (".resp", ".lost-keys"))
        path.unlink()
    return exported


def expect_share(what, disk, size, most):
    expect(f"{what} reads less than {most} of {size} bytes: {disk.counts()}",
           disk.counts().bytes < most * size)


def case_selection_skips_other_values(binary, folder):
    disk = SlowDisk(folder)
    with ServerProcess(binary, WITHOUT_HISTORY) as server, \
            tempfile.TemporaryDirectory(dir="/dev/shm") as other_file_system:
        send(server, *strings("key:", 1500, 8192), *lists("list:", 4, 1000), ("SAVE",),
             ("APPEND", "key:7", "logged"), ("APPEND", "key:8", "logged"))
        kill_and_trim(server, hole_bytes=32 << 20)
        size = stored_bytes(server.folder)
        for place in (folder, other_file_system):
            for pattern in ("key:7", "k?y:7"):
                exported = restore(server.folder, place, pattern, more=("--at", "now"), disk=disk)
                expect("the value is exported", value_of("key:7", 8192) + b"logged" in exported)
                expect_share(f"{pattern} to {place}", disk, size, 0.25)


def case_more_tables_than_open_files(binary, folder):
    most_files = 64
    with ServerProcess(binary, QUIET) as server, \
            tempfile.TemporaryDirectory(dir="/dev/shm") as other_file_system:
        for batch in range(most_files + 10):
            send(server, *strings(f"key:{batch}:", 8, 40_000), ("SAVE",))
        kill_and_trim(server)
        expect("the store has many tables", len(tables_in(server.folder)) > most_files)
        for place in (folder, other_file_system):
            output = Path(place, "keys.resp")
            run_aof_check("--match", "key:7:1", "--export", output, server.folder,
                          wrapper=["prlimit", f"--nofile={most_files}"], timeout=10 * PATIENCE_S)
            expect("the value is exported", value_of("key:7:1", 40_000) in output.read_bytes())


def case_rows_are_read_once_or_looked_up(binary, folder):
    disk = SlowDisk(folder)
    with ServerProcess(binary, WITHOUT_HISTORY) as server:
        send(server, *strings("page:", 20000, 1000), *strings("{tag}:", 3, 1000),
             ("SET", "odd*name", "found"), ("SAVE",),
             *(("APPEND", f"page:{n}", "x") for n in range(300, 20000, 10)))
        kill_and_trim(server)
        size = stored_bytes(server.folder)
        for patterns, keys, most in ((["page:[12]??"], 200, 1.3), (["{tag}:*"], 3, 0.3),
                                     (["page:5", "page:5", r"odd\*name", "none"], 2, 0.15)):
            exported = restore(server.folder, folder, *patterns, disk=disk)
            expect(f"{patterns} select {keys} keys", exported.count(b"\r\n$3\r\nSET\r\n") == keys)
            expect_share(patterns, disk, size, most)
            expect(f"the reads are large: {disk.counts()}", disk.counts().waits < 150)
        check(server.folder, disk=disk)
        expect_share("a full check", disk, size, 1.3)


def case_selected_keys_depend_on_others(binary, folder):
    """Each command in the chain needs another pass over the log, until all of it is replayed."""
    def chain(length):
        return [("APPEND", "link:0", "+"),
                *(command for n in range(length) for command in (
                    ("RENAME", f"link:{n}", f"link:{n + 1}"), ("APPEND", f"link:{n + 1}", n))),
                ("RENAME", f"link:{length}", "my:chain")]

    for length in (0, 1, 6):
        with ServerProcess(binary, QUIET) as server:
            send(server, ("MSET", "link:0", "saved", "my:gone", 1, "old", 2), ("RPUSH", "queue", 1),
                 ("SADD", "set", 1), ("SAVE",), *chain(length), ("RENAME", "old", "my:old"),
                 ("MSET", "other", 1, "my:one", 2), ("DEL", "other", "my:gone"),
                 ("RPUSH", "queue", 2), ("LMOVE", "queue", "my:queue", "RIGHT", "LEFT"),
                 ("SADD", "set", 2), ("SUNIONSTORE", "my:set", "set"), ("MOVE", "my:one", 3),
                 ("SELECT", 2), ("SET", "source", 5), ("COPY", "source", "my:copy", "DB", 3),
                 ("SWAPDB", 3, 4))
            exported = restore(server.folder, folder, "my:*")
            send(server, ("DEL", "queue", "set"), ("SELECT", 2), ("DEL", "source"))
            wanted = contents(server)
            send(server, ("FLUSHALL",))
            subprocess.run(["redis-cli", *server.tool_flags(), "--pipe"], input=exported,
                           capture_output=True, check=True)
            expect(f"the keys are right after {length} links", contents(server) == wanted)


def case_damaged_values(binary, folder):
    with ServerProcess(binary, QUIET) as server:
        send(server, *strings("key:", 200, 8192), *lists("list:", 2, 300), ("SAVE",),
             ("APPEND", "key:2", "x"), ("COPY", "key:3", "copy"), ("APPEND", "key:100", "x"))
        server.kill()
        for key in ("key:1", "key:2", "key:3"):
            damage(server.folder, value_of(key, 8192)[4000:4020])
        damage(server.folder, value_of("list:0:150", 900)[400:420])
        check(server.folder, status=1)
        for pattern, key, size in (("key:10?", "key:100", 8192), ("list:1", "list:1:7", 900)):
            expect(f"{pattern} does not need the damaged values",
                   value_of(key, size) in restore(server.folder, folder, pattern))
        for pattern in ("key:1", "key:2", "copy", "key:1*", "list:0"):
            expect(f"{pattern} is refused",
                   restore(server.folder, folder, pattern, status=1) is None)
        rest = restore(server.folder, folder, "key:1*", more=["--skip-damaged"], status=1)
        expect("the other keys can be exported",
               value_of("key:199", 8192) in rest and b"\r\nkey:1\r\n" not in rest)


def case_damaged_rows(binary, folder):
    with ServerProcess(binary, QUIET) as server:
        send(server, *strings("key:", 500, 1000), ("SAVE",))
        server.kill()
        damage(server.folder, value_of("key:1", 1000)[500:520])
        # The damaged block may have had any name.
        for pattern in ("key:1", "key:22?"):
            expect(f"{pattern} is refused",
                   restore(server.folder, folder, pattern, status=1) is None)
        # These two keys are thousands of slots apart.
        expect("a key in another block is found",
               value_of("key:2", 1000) in restore(server.folder, folder, "key:2"))


def case_older_checkpoint_replaces_damage(binary, folder):
    with ServerProcess(binary, [*QUIET, "--snapshot-keep", 2]) as server:
        send(server, ("SET", "first", 1), ("SAVE",), *strings("key:", 20, 8192), ("SAVE",))
        server.kill()
        damage(server.folder, value_of("key:1", 8192)[4000:4020])
        expect("the key comes from the log",
               value_of("key:1", 8192) in restore(server.folder, folder, "key:1", status=1))


def case_values_are_read_together(binary, folder):
    disk = SlowDisk(folder, cache_bytes=5 << 20)
    for name, commands in (("strings", strings("key:", 1600, 5000)),
                           ("small lists", lists("list:", 1500, 6)),
                           ("lists in pages", lists("list:", 100, 90)),
                           ("one list", lists("list:", 1, 9000))):
        with ServerProcess(binary, QUIET) as server:
            send(server, *commands, ("SAVE",))
            kill_and_trim(server)
            for mode in ((), ("--export",), ("--export-rdb",), ("--match", "*", "--export")):
                output = Path(folder, "output")
                check(*mode, *([output] if mode else []), server.folder, disk=disk)
                output.unlink(missing_ok=True)
                expect(f"{name} with {mode} take {disk.counts()}", disk.counts().waits < 250)


def case_repeated_backup(binary, folder):
    disk = SlowDisk(folder, Speed(latency_s=0.0001))
    with tempfile.TemporaryDirectory(dir="/dev/shm") as target, \
            ServerProcess(binary, QUIET, wrapper=disk.wrapper) as server:
        send(server, *strings("row:", 6000, 1000), *strings("key:", 700, 8192),
             *strings("long:", 5, 1200000), *lists("list:", 2, 3500), *lists("small:", 800, 8))
        # A compaction between the backups would add its own reads, and make its tables new.
        send(server, ("SAVE",), ("COMPACT",))
        send(server, ("BACKUP", "TO", target), ("SET", "row:1", "new"),
             ("LSET", "list:0", 1000, "new"))
        disk.reset()
        send(server, ("BACKUP", "TO", target))
        expect_share("a repeated backup", disk, stored_bytes(target), 1.15)
        for key, size in (("row:5", 1000), ("long:1", 1200000), ("list:1:70", 900)):
            needle = value_of(key, size)[400:420]
            damage(target, needle)
            send(server, ("SET", "row:1", key), ("BACKUP", "TO", target))
            expect(f"the damaged copy of {key} is replaced",
                   any(needle in table.read_bytes() for table in tables_in(target)))
        check(target)


def case_progress(binary, folder):
    with ServerProcess(binary, QUIET) as server:
        send(server, *strings("key:", 200, 60000), ("SAVE",))
        short = check(server.folder)
        expect("a short check is silent: " + short.stderr, short.stderr == "")
        slow = SlowDisk(folder, Speed(bytes_per_second=stored_bytes(server.folder) // 7))
        output = Path(folder, "keys.resp")
        run = check("--match", "*", "--export", output, server.folder, disk=slow)
        expect("a long restore shows its progress: " + run.stderr, re.search(
            r"^Exporting the keys: \d+% .* after \d+ s, about \d+ s left$", run.stderr, re.M))
        expect("the standard output has none: " + run.stdout, "%" not in run.stdout)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
