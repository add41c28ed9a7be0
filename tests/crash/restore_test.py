#!/usr/bin/env python3
"""aof-check finds a mistake, and restores the data from before it beside a running server.

    python3 tests/crash/restore_test.py [--server PATH] [--only CASE] [--scale N] [--stride N]

The restore is also killed at its steps, runs out of disk space, and loses its source files.

This command runs a longer campaign:

  restore_test.py --stride 1 --scale 20
"""

import contextlib
import hashlib
import itertools
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

from harness import skips, typed_keys
from harness.aof_checker import run_aof_check
from harness.cases import cases_in, option, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.key_contents import describe_all, run_all
from harness.server_process import REDIS_SERVER, ServerFailed, ServerProcess, aof_check
from harness.small_volume import Skipped, Volume, enter_mount_namespace

DROP = ("--eviction-action", "drop")
RESTORE, EXPORT = ("--restore",), ("--match", "*", "--export")
FAR_MS = typed_keys.FAR_MS


def check(*arguments, **options):
    return run_aof_check(*arguments, timeout=10 * PATIENCE_S, **options)


def history(server):
    return json.loads(check("--history", "--json", server.folder).stdout)


def send(server, *commands):
    with server.connect(timeout_s=PATIENCE_S) as client:
        return run_all(client, commands)


def contents(server):
    with server.connect(timeout_s=PATIENCE_S) as client:
        return describe_all(client)


def mark_time():
    """Returns a time that is after all earlier writes and before all later ones."""
    time.sleep(0.02)
    now = time.time()
    time.sleep(0.02)
    return "%.3f" % now


def pipe(server, path):
    with open(path, "rb") as commands:
        run = subprocess.run(["redis-cli", *server.tool_flags(), "--pipe"], stdin=commands,
                             text=True, capture_output=True, check=False)
    expect("the commands load: " + run.stdout + run.stderr[:500], "errors: 0," in run.stdout)


def take_output(binary, path, flags=()):
    """Returns the keys in a restored directory or in a file of commands, and deletes it."""
    is_file = os.path.isfile(path)
    with ServerProcess(binary, ["--save", "", *flags], None if is_file else path) as server:
        if is_file:
            pipe(server, path)
        found = contents(server)
    (os.unlink if is_file else shutil.rmtree)(path)
    return found


def digests_of_files(folder):
    return {path: hashlib.sha256(path.read_bytes()).digest()
            for path in Path(folder).rglob("*") if path.is_file()}


def strings(prefix, count, size=20):
    rng = random.Random(prefix)
    return [("SET", f"{prefix}{number}", rng.randbytes(size)) for number in range(count)]


def all_types(prefix, items):
    names = [f"item{number:020}" for number in range(items)]
    pairs = [part for pair in enumerate(names) for part in pair]
    return [("SET", prefix + "empty", ""), ("SET", prefix.encode() + b"\r\n\0\xff", 1),
            ("SET", prefix + "long", random.Random(1).randbytes(items * 600), "PXAT", FAR_MS),
            ("RPUSH", prefix + "list", *names), ("PEXPIREAT", prefix + "list", FAR_MS),
            ("SADD", prefix + "set", *names), ("ZADD", prefix + "zset", *pairs),
            ("HSET", prefix + "hash", *pairs),
            ("HPEXPIREAT", prefix + "hash", FAR_MS, "FIELDS", 1, 1),
            *(("XADD", prefix + "stream", "*", "name", name) for name in names[:300]),
            ("XGROUP", "CREATE", prefix + "stream", "group", 0),
            ("XREADGROUP", "GROUP", "group", "reader", "COUNT", 2,
             "STREAMS", prefix + "stream", ">"),
            ("PFADD", prefix + "count", *names)]


def release_files(server):
    """Makes the server replace its base or checkpoint and its log, and delete the old files."""
    old = set(Path(server.folder).glob("appendonlydir/appendonly.aof.[0-9]*"))
    has_history = server.binary != REDIS_SERVER
    if has_history:
        send(server, ("CONFIG", "SET", "history-keep", 0))
    send(server, ("BGREWRITEAOF",))
    eventually("the old files are gone", lambda: not any(path.exists() for path in old)
               and not re.search(rb"(save|rewrite)_in_progress:1", send(server, ("INFO",))[0]),
               PATIENCE_S)
    if has_history:
        send(server, ("CONFIG", "SET", "history-keep", 3600))


def make_mistake(server):
    """Returns the time before a FLUSHALL, and the keys that the server had then."""
    send(server, *strings("saved:", 100, 2000), *all_types("saved:", 3))
    release_files(server)
    send(server, *strings("logged:", 100, 2000), ("LPOP", "saved:list"))
    wanted, before = contents(server), mark_time()
    send(server, ("FLUSHALL",))
    return before, wanted


@contextlib.contextmanager
def writing(server):
    """Increments a counter meanwhile, and then checks and deletes it."""
    done, replies = threading.Event(), []

    def write():
        with server.connect(timeout_s=PATIENCE_S) as client:
            while not done.wait(0.002):
                replies.append(client.command("INCR", "load"))
    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        done.set()
        writer.join()
    expect("no increment is lost", int(send(server, ("GETDEL", "load"))[0]) == len(replies))


def interruption(folder, step, signal_number, text=""):
    """Returns an environment in which aof-check gets a signal before a step."""
    library = os.path.join(folder, "steps.so")
    if not os.path.exists(library):
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library,
                        Path(__file__).with_name("signal_at_step.c")], check=True)
    return {**os.environ, "LD_PRELOAD": library, "ASAN_OPTIONS": "verify_asan_link_order=0",
            "HOLDFAST_STEP": str(step), "HOLDFAST_STEP_SIGNAL": str(int(signal_number)),
            "HOLDFAST_STEP_TEXT": text}


def restore_prefix(options, folder, flags):
    output = os.path.join(folder, "users.resp")
    with ServerProcess(options.server, ["--databases", 40, *flags]) as server:
        send(server, *strings("user:", 1000 * options.scale, 10000), *all_types("user:", 2000),
             *strings("other:", 1000 * options.scale, 10000))
        server.terminate()
        server.start()
        send(server, ("RENAME", "other:0", "user:renamed"), ("RPUSH", "user:list", "logged"),
             *typed_keys.creating_commands("user:"),
             ("SELECT", 30), *all_types("user:", 3), ("SWAPDB", 30, 31))
        wanted = contents(server)
        mark_time()
        send(server, ("DEL", *send(server, ("KEYS", "user:*"))[0]))
        send(server, ("SET", "other:1", "newer"), ("DEL", "other:2"), ("SET", "user:new", 1))
        wanted["0"].update(contents(server)["0"])
        del wanted["0"][b"other:2".hex()]
        send(server, ("SET", "user:hash", "of another type"), ("RPUSH", "user:list", "newer"))
        server.terminate()
        server.start()
        with writing(server):
            event, = history(server)["events"]
            check("--at", event["before"], "--match", "user:*", "--export", output, server.folder)
            pipe(server, output)
        expect("the prefix is back, and the other writes are kept", contents(server) == wanted)
        expect("no temporary file is left", os.listdir(folder) == ["users.resp"])


def case_prefix_of_data_larger_than_memory(options, folder):
    restore_prefix(options, folder, ["--maxmemory", "4mb"])


def case_prefix_with_drop(options, folder):
    restore_prefix(options, folder, DROP)


def case_flushall_after_sigterm(options, folder):
    output = os.path.join(folder, "restored")
    rewriting = (*DROP, "--auto-aof-rewrite-min-size", "1mb")
    for flags in ((), rewriting, ("--appenddirname", "logs", "--appendfilename", "my.aof")):
        with ServerProcess(options.server, flags) as server:
            send(server, *all_types("", 3))
            wanted = contents(server)
            mark_time()
            send(server, ("FLUSHALL",), *strings("later:", 2, 1 << 20))
            if flags == rewriting:
                eventually("the log is rewritten", lambda: b"aof_rewrites:0" not in (
                    info := send(server, ("INFO",))[0]) and b"rewrite_in_progress:1" not in info,
                    PATIENCE_S)
            server.terminate()
            files = digests_of_files(server.folder)
            event, = history(server)["events"]
            run = check("--at", event["before"], "--restore", output + "/", server.folder)
            expect("later writes are not reported as a fault: " + run.stdout,
                   "are left out" in run.stdout and "at offset" not in run.stdout)
            check(output)
            expect("the keys are back", take_output(options.server, output, flags) == wanted)
            expect("the source is unchanged", digests_of_files(server.folder) == files)


def case_files_of_redis(options, folder):
    output = os.path.join(folder, "restored")
    with ServerProcess(REDIS_SERVER, ["--appendonly", "yes"]) as redis:
        send(redis, *strings("key:", 10), ("SAVE",))
        wanted = contents(redis)
        redis.terminate()
        for source in (redis.folder, os.path.join(redis.folder, "dump.rdb")):
            expect("there are no times", "no write has a time" in check("--history", source).stdout)
            check("--restore", output, source)
            expect("the keys are restored", take_output(options.server, output) == wanted)


def case_time_before_base(options, folder):
    """Redis writes its base as an RDB file, whose time is in whole seconds."""
    timestamps = ("--appendonly", "yes", "--aof-timestamp-enabled", "yes")
    for binary, flags in ((options.server, DROP), (REDIS_SERVER, timestamps)):
        with ServerProcess(binary, flags) as server:
            send(server, ("SET", "a", 1))
            before = mark_time()
            time.sleep(1)
            send(server, ("FLUSHALL",))
            release_files(server)
            time.sleep(1)  # Redis logs a timestamp only once in a second, even in a new file.
            send(server, ("SET", "b", 1))
            server.terminate()
            files = digests_of_files(server.folder)
            for mode in (("--yes",), (*RESTORE, os.path.join(folder, "out"))):
                run = check("--truncate-to-timestamp", before, *mode, server.folder, status=2)
                expect("the refusal has a reason", "earlier than the base file" in run.stderr)
            changed = digests_of_files(server.folder).items() ^ files.items()
            expect("only lock files are added: %r" % changed,
                   all("lock" in str(name).lower() for name, _ in changed))
            check("--at", "now", *RESTORE, os.path.join(folder, "out"), server.folder)
            shutil.rmtree(os.path.join(folder, "out"))


def case_writes_without_times(options, folder):
    with ServerProcess(REDIS_SERVER, ["--appendonly", "yes"]) as redis:
        def restore(when, status=0):
            return check("--at", when, *RESTORE, os.path.join(folder, when), redis.folder,
                         status=status).stderr
        send(redis, ("SET", "a", 1))
        before = mark_time()
        send(redis, ("FLUSHALL",))
        redis.terminate()
        expect("the log of Redis is refused", "no timestamps" in restore(before, status=2))
        with ServerProcess(options.server, folder=redis.folder) as server:
            send(server, ("SET", "b", 1))
            server.terminate()
            expect("an adopted log causes a warning", "no timestamps" in restore(before))
            expect("a later time causes none", "no timestamps" not in restore("now"))


def case_flushall_before_a_shutdown_that_writes_rdb(options, folder):
    output = os.path.join(folder, "out")
    saving = ("--redis-compatible", "yes", "--shutdown-on-sigterm", "save")
    for flags in (saving, (*saving, *DROP)):
        with ServerProcess(options.server, flags) as server:
            before, wanted = make_mistake(server)
            server.terminate()
            expect("the RDB file is written", Path(server.folder, "dump.rdb").exists())
            check("--at", before, *RESTORE, output, server.folder)
            expect("the keys are back", take_output(options.server, output, flags) == wanted)


def case_start_after_a_killed_restore(options, folder):
    output = os.path.join(folder, "out")
    with ServerProcess(options.server) as server:
        before, wanted = make_mistake(server)
        arguments = ("--at", before, *RESTORE, output, server.folder)
        for exists in (True, False):
            if exists:
                os.mkdir(output)
            check(*arguments, status=-signal.SIGKILL,
                  env=interruption(folder, 1, signal.SIGKILL, "-files/data"))
            os.makedirs(output, exist_ok=True)
            for flags in ((), ("--appendonly", "no", "--save", "")):
                with ServerProcess(options.server, flags, output, start=False) as early:
                    early.log_path = os.path.join(folder, "refusal.txt")
                    with contextlib.suppress(ServerFailed):
                        early.start()
                    expect("the start is refused",
                           not early.alive() and "has not finished" in early.output())
            check(*arguments)
            expect("the restore can be repeated", take_output(options.server, output) == wanted)


def case_selection(options, folder):
    output = os.path.join(folder, "keys.resp")
    with ServerProcess(options.server) as server:
        send(server, ("SET", "a", 0), ("SELECT", 2), ("MSET", "a", 1, "b", 2, "c", 3),
             ("SET", "brief", 4, "PX", 200), ("SAVE",))
        before = mark_time()
        time.sleep(0.2)
        check("--at", before, "--match", "none", "--export", output, server.folder, status=2)
        check("--at", before, "--match=a", "--match", "b*", "--match-db", "2", "--export", output,
              server.folder)
        send(server, ("FLUSHALL",), ("SELECT", 2), ("SET", "brief", "new"))
        pipe(server, output)
        expect("only the selected keys that have not expired are written",
               send(server, ("DBSIZE",), ("SELECT", 2), ("MGET", "a", "b", "c", "brief"))
               == [0, "OK", [b"1", b"2", None, b"new"]])


def case_time_before_the_first_write(options, folder):
    def warns(moment, mode, status=0):
        output = os.path.join(folder, moment + mode[-1])
        run = check("--at", moment, *mode, output, server.folder, status=status)
        return "earlier than the first write" in run.stderr

    early = mark_time()
    with ServerProcess(options.server) as server:
        send(server, ("SET", "a", 1))
        logged = mark_time()
        send(server, ("SET", "a", 2))
        expect("a selection says why no key matches", warns(early, EXPORT, status=2))
        for mode in RESTORE, ("--export",), ("--export-rdb",):
            expect(f"{mode} says why its output is empty", warns(early, mode))
        expect("a time after the first write gets no warning", not warns(logged, EXPORT))
        send(server, ("SAVE",))
        saved = mark_time()
        send(server, ("SET", "a", 3))
        expect("a time just after a snapshot gets no warning", not warns(saved, EXPORT))


def case_listing(options, _):
    with ServerProcess(options.server, DROP) as server:
        send(server, *((*command, "PX", 1) for command in strings("session:", 150)))
        eventually("the keys expire", lambda: send(server, ("DBSIZE",)) == [0])
        send(server, *strings("user:", 150), *strings("few:", 5), *strings("cart:", 120))
        for commands in ([("DEL", "user:0"), ("DEL", *(f"user:{n}" for n in range(1, 150)))],
                         [("UNLINK", f"few:{n}") for n in range(5)],
                         [("DEL", f"cart:{n}") for n in range(120)],
                         [("SELECT", 3), ("SET", "a", 1), ("FLUSHDB",)]):
            mark_time()
            send(server, ("MULTI",), *commands, ("EXEC",))
        listed = history(server)
        expect(f"the events are told apart: {listed}", listed["expired_keys"] == 150 and [
            tuple(map(event.get, ("kind", "database", "prefix", "keys")))
            for event in listed["events"]
        ] == [("deleted", 0, "user:", 150), ("unknown", 0, "cart:", 120),
              ("flushdb", 3, None, None)])


def case_expired_since(options, folder):
    output = os.path.join(folder, "out")
    with ServerProcess(options.server) as server:
        names = ("short", "long", "list", "hash")
        for lifetime_ms in (300, 3000, 30_000):  # A slow machine may need the longer ones.
            deadline = int(time.time() * 1000) + lifetime_ms
            send(server, ("SET", "short", 1), ("SET", "long", bytes(2 << 20)),
                 ("RPUSH", "list", 1), ("HSET", "hash", "brief", 1, "lasting", 2),
                 ("HPEXPIREAT", "hash", deadline, "FIELDS", 1, "brief"),
                 *(("PEXPIREAT", name, deadline) for name in names[:3]))
            before = mark_time()
            send(server, ("FLUSHALL",))
            if time.time() * 1000 < deadline:
                break
        time.sleep(max(0, deadline / 1000 + 0.01 - time.time()))
        for option_words, keys, fields in (((), 1, 1), (("--keep-expired",), 4, 2)):
            run = check("--at", before, *option_words, *EXPORT, output, server.folder)
            expect("they are counted: " + run.stdout, "3 keys and 1 hash field" in run.stdout)
            pipe(server, output)
            os.unlink(output)
            expect("the option decides",
                   send(server, ("EXISTS", *names), ("HLEN", "hash")) == [keys, fields])
        expect("they have no TTL", send(server, *(("TTL", name) for name in names)) == [-1] * 4)
        run = check("--at", before, "--export", output, server.folder)
        expect("a whole export counts them too", "3 keys and 1 hash field" in run.stdout)


def case_whole_export_has_the_state(options, folder):
    output = os.path.join(folder, "out")
    library = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
    with ServerProcess(options.server, ["--enable-debug-command", "yes"]) as server:
        check("--export", output, server.folder)
        expect("an empty store gives an empty file", os.path.getsize(output) == 0)
        send(server, ("RPUSH", "saved", "a"), ("FUNCTION", "LOAD", library), ("SET", "", "unnamed"))
        for first_step in (("PING",), ("SAVE",)):
            send(server, first_step, ("INCRBY", "balance", 100), ("APPEND", "text", "x"),
                 ("SET", "card", "secret"), ("DEL", "card"), ("SELECT", 3), ("RPUSH", "list", "a"))
            digest = send(server, ("DEBUG", "DIGEST"))
            os.unlink(output)
            check("--export", output, server.folder)
            with open(output, "rb") as export:
                expect("it has no deleted value", b"secret" not in export.read())
            pipe(server, output)
            expect("a load repeats no write", send(server, ("DEBUG", "DIGEST")) == digest)
            send(server, ("FLUSHALL",), ("FUNCTION", "FLUSH"))
            pipe(server, output)
            expect("it has all keys and functions",
                   send(server, ("DEBUG", "DIGEST"), ("FCALL", "f", 0)) == digest + [1])


def case_times_and_refusals(options, folder):
    output = os.path.join(folder, "out")
    with ServerProcess(options.server) as server:
        def resolve(text, status=0):
            run = check("--at", text, "--restore", output, server.folder, status=status,
                        env={**os.environ, "TZ": "CET-1CEST,M3.5.0,M10.5.0/3"})
            shutil.rmtree(output, ignore_errors=True)
            return status or float(re.search(r"time is .*Unix time ([\d.]+)", run.stdout)[1])
        for text in ("2024-07-01 12:30:00 UTC", "2024-07-01T12:30Z", "2024-07-01 14:30",
                     "2024-07-01 2:30 PM", "2024-07-01T18:00:00.999+05:30", "@1719837000",
                     "2024-07-01 05:30:00 -0700", "2024-07-01 14:30 UTC+2", "1719837000.999123",
                     "01 Jul 2024 14:30:00.999", "Mon Jul  1 14:30:00 CEST 2024",
                     "Mon Jul  1 02:30:00 PM CEST 2024", "Mon  1 Jul 12:30:00 UTC 2024",
                     "Mon Jul  1 09:30:00 -03 2024", "Mon, 01 Jul 2024 05:30:00 -0700"):
            expect(f"'{text}' is understood", resolve(text) == 1719837000.999)
        for text, seconds in (("now", 0), ("10 minutes ago", 600), ("an hour ago", 3600),
                              ("1h30m ago", 5400), ("1.5 hours ago", 5400), ("90s ago", 90)):
            expect(f"'{text}' is understood",
                   time.time() - 0.01 <= resolve(text) + seconds <= time.time() + 0.01)
        expect("yesterday is understood", int(time.time() // 86400)
               <= resolve("yesterday 0:00 UTC") // 86400 + 1 <= time.time() // 86400)
        for text in ("", "soon", "10 minutes", "5 ms ago", "2024-02-30 10:00", "2024-07-01",
                     "24:00", "14.30", "2024-07-01 10:00 CST", "2024-10-27 02:30",
                     "2024-03-31 02:30", "999999999 weeks ago", "2999-01-01 00:00",
                     "1719837000000", "Mon Jul  1 14:30:00 CET 2024", "31 Jun 2024 10:00",
                     "Jul 1 14:30", "1719837000.999@1"):
            resolve(text, status=2)
        send(server, ("SET", "a", 1), ("SAVE",))
        for arguments in (("--at", "now"), ("--match", "*"), ("--match", "*", *RESTORE, output),
                          ("--history", "--fix"), ("--fix", *RESTORE, output),
                          (*RESTORE, server.folder), (*EXPORT, server.log_path),
                          ("--at", "1 day ago", *RESTORE, output)):
            check(*arguments, server.folder, status=2)
        expect("a refusal leaves no file", os.listdir(folder) == [])


def case_source_is_removed_meanwhile(options, folder):
    """The first link fails then, as it would on another file system."""
    output = os.path.join(folder, "out")
    for flags, mode, step in (((), RESTORE, "link /"), ((), EXPORT, "link /"),
                              (DROP, RESTORE, "-files/data"), (DROP, EXPORT, "-files/store-")):
        with ServerProcess(options.server, flags) as server:
            before, wanted = make_mistake(server)
            arguments = ("--at", before, *mode, output, server.folder)
            with subprocess.Popen([aof_check(), *arguments], stdout=subprocess.DEVNULL,
                                  env=interruption(folder, 1, signal.SIGSTOP, step)) as tool:
                try:
                    expect("the restore is paused",
                           os.WIFSTOPPED(os.waitpid(tool.pid, os.WUNTRACED)[1]))
                    expect("a second one is refused", "lock" in check(*arguments, status=2).stderr)
                    release_files(server)
                finally:
                    tool.send_signal(signal.SIGCONT)
            expect("the restore succeeds", tool.returncode == 0)
            expect("it has the keys", take_output(options.server, output, flags) == wanted)


def case_damaged_source(options, folder):
    output = os.path.join(folder, "out")
    with ServerProcess(options.server) as server:
        before, wanted = make_mistake(server)
        server.kill()
        table = max(Path(server.folder).glob("*/*.checkpoint/*.sst"), key=os.path.getsize)
        with open(table, "r+b") as file:
            file.seek(50000)
            file.write(b"damage")
        for mode in (RESTORE, EXPORT):
            for path in Path(folder).glob("*.lost-keys"):
                path.unlink()
            check("--at", before, *mode, output, server.folder, status=1)
            expect("nothing is restored", os.listdir(folder) == [])
            check("--at", before, "--skip-damaged", *mode, output, server.folder, status=1)
            found = take_output(options.server, output)["0"]
            expect("the other keys are restored",
                   len(found) > 150 and found.items() < wanted["0"].items())


def case_kills(options, folder):
    """Each attempt begins with what the one before it has left."""
    output = os.path.join(folder, "out")
    with ServerProcess(options.server) as server:
        before, wanted = make_mistake(server)
        server.kill()
        files = digests_of_files(server.folder)
        for mode, exists, stride in ((RESTORE, False, 1), (RESTORE, True, options.stride),
                                     (EXPORT, False, options.stride)):
            for step in itertools.count(1, stride):
                if exists:
                    os.makedirs(output, exist_ok=True)
                run = check("--at", before, *mode, output, server.folder, status=None,
                            env=interruption(folder, step, signal.SIGKILL))
                expect(f"step {step} fails: {run.stderr}", run.returncode in (0, -signal.SIGKILL))
                expect("the source is unchanged", digests_of_files(server.folder) == files)
                if run.returncode == 0 or os.path.exists(output + "/appendonlydir" * exists):
                    expect(f"the output is complete at step {step}",
                           take_output(options.server, output) == wanted)
                if run.returncode == 0:
                    break
            expect("the restore was killed at many steps", step > 20)
            expect("the leftovers are gone", os.listdir(folder) == ["steps.so"])


def case_full_disk(options, _):
    try:
        enter_mount_namespace()
        volume = Volume("tmpfs", 1)
    except Skipped as reason:
        skips.skip("tmpfs", str(reason))
        return
    output = os.path.join(volume.path, "out")
    with contextlib.closing(volume), ServerProcess(options.server) as server:
        before, wanted = make_mistake(server)
        server.kill()
        files = digests_of_files(server.folder)
        for mode in (RESTORE, EXPORT):
            for size in itertools.count(4096, options.stride * 20480):
                volume.resize(size)
                run = check("--at", before, *mode, output, server.folder, status=None)
                if run.returncode == 0:
                    break
                expect(f"{size} bytes are reported as too few: {run.stderr}", size < 8 << 20
                       and run.returncode == 2 and re.search("space|full", run.stderr))
                expect("nothing is left", os.listdir(volume.path) == [])
            expect("the disk was too small at first", size > 4096)
            volume.resize(256 << 20)
            expect("the output is complete", take_output(options.server, output) == wanted)
        check("--at", before, *RESTORE, volume.path, server.folder)
        with ServerProcess(options.server, folder=volume.path) as restored:
            expect("a mount point can be the target", contents(restored) == wanted)
        expect("the source is unchanged", digests_of_files(server.folder) == files)


if __name__ == "__main__":
    sys.exit(run_suite(
        __doc__, cases_in(globals()), lambda case, options, folder: case(options, folder),
        options=[option("--scale", type=int, default=1, help="the size of the data, in 20 MB"),
                 option("--stride", type=int, default=7,
                        help="1 kills at every step, and tries the most sizes of the disk")]))
