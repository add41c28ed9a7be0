#!/usr/bin/env python3
"""Tests which data a start chooses, and that dump.rdb is current or absent after a client's save
or a `save` rule, also when the server is killed or its disk is full."""

import contextlib
import itertools
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from harness import skips
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.deployment import (COMPATIBLE, NO_PERSISTENCE, add_keys, await_saves, call, dump_of,
                                keys_in_dump, keys_of, make_dump, shut_down)
from harness.resp import ConnectionLost
from harness.server_process import ServerFailed, ServerProcess, aof_check
from harness.small_volume import MEGABYTE, Neighbour, Skipped, Volume, enter_mount_namespace

# Without `save` rules, a stop leaves dump.rdb as it is.
WITHOUT_RULES = COMPATIBLE + ["--save", ""]
DROP = ["--eviction-action", "drop"]


def dumps_below(folder):
    return [path.read_bytes() for path in Path(folder).rglob("dump.rdb")]


def refusal_of(server):
    server.launch()
    expect("the start is refused", server.process.wait(PATIENCE_S) == 1)
    return server.output()


def follow_advice(text):
    subprocess.run(re.search(r"mv '.*\)\"", text)[0], shell=True, check=True)


def case_adopted_file_is_set_aside(binary, folder):
    original = make_dump("old")
    Path(folder, "dump.rdb").write_bytes(original)
    with ServerProcess(binary, ["--save", ""], folder) as server:
        server.terminate()
        before = call(server.start(), "LASTSAVE")
        add_keys(server, "new")
        time.sleep(1)  # LASTSAVE counts whole seconds.
        call(server, "BGREWRITEAOF")
        await_saves(server)
        expect("without rules, a snapshot leaves the file", dump_of(server).exists())
        expect("it does not end a job's wait", call(server, "LASTSAVE") == before)
        call(server, "BGSAVE")
        eventually("LASTSAVE advances", lambda: call(server, "LASTSAVE") > before, PATIENCE_S)
        expect("there is no old file to copy", not dump_of(server).exists())
        expect("Redis's file is kept", dumps_below(folder) == [original])


def adopt(binary, folder, flags):
    data = tempfile.mkdtemp(dir=folder)
    Path(data, "dump.rdb").write_bytes(make_dump("old"))
    return ServerProcess(binary, flags, data)


def await_absence(server):
    eventually("the file is set aside", lambda: not dump_of(server).exists(), PATIENCE_S)


def await_files(message, holds):
    """The server may set a file aside while the condition is reading it."""
    def holds_now():
        with contextlib.suppress(FileNotFoundError):
            return holds()
        return False

    eventually(message, holds_now, PATIENCE_S)


def await_renewal(server, keys):
    await_files("the file is renewed", lambda: keys_in_dump(dump_of(server)) == keys)


def case_rules_set_an_outdated_file_aside(binary, folder):
    def set_rule(server):
        call(server, "CONFIG", "SET", "save", "1 1")

    def restart_after_a_crash(server):
        call(server, "WAITAOF", 1, 0, 0)
        server.kill()
        set_rule(server.start())

    def take_snapshot(server):
        call(server, "BGREWRITEAOF")

    for flags, step in (([], set_rule), (DROP, set_rule), ([], restart_after_a_crash),
                        ([], take_snapshot), (COMPATIBLE, take_snapshot),
                        ([], ServerProcess.terminate)):
        with adopt(binary, folder, flags) as server:
            add_keys(server, "new")
            step(server)
            await_absence(server)
            server.terminate()
            expect("Redis's file is kept", len(dumps_below(server.folder)) == 1)
            expect("no key is lost", keys_of(server.start()) == {"old", "new"})


def case_rules_renew_the_file(binary, folder):
    for flags in ([], DROP, ["--appendonly", "no"]):
        with adopt(binary, folder, COMPATIBLE + flags + ["--save", "1 1"]) as server:
            add_keys(server, "first")
            await_files("Redis's file is replaced", lambda: len(dumps_below(server.folder)) == 2)
            add_keys(server, "second")
            await_renewal(server, {"old", "first", "second"})
            server.kill()
            expect("no key is lost", keys_of(server.start()) == {"old", "first", "second"})


def case_failed_renewal_refuses_no_write(binary, folder):
    with ServerProcess(binary, COMPATIBLE + ["--save", "1 1", "--appendonly", "no"],
                       folder) as server:
        blocker = Path(folder, "temp-dump.rdb.partial")
        for name in ("first", "second"):
            call(server, "SAVE")
            expect("a save removes the old file", not Path(folder, "dump.rdb.outdated").exists())
            blocker.mkdir()
            add_keys(server, name)
            await_absence(server)
            add_keys(server, "later")
            blocker.rmdir()
        left = [path.name for path in Path(folder).glob("*") if re.match("dump|set-", path.name)]
        expect(f"only one old file is kept: {left}", left == ["dump.rdb.outdated"])


def case_unknown_file_is_named(binary, folder):
    with ServerProcess(binary, ["--loglevel", "warning"], folder) as server:
        add_keys(server, "own")
        server.terminate()
        dump_of(server).write_bytes(make_dump("restored"))
        said = subprocess.run([aof_check(), folder], capture_output=True, text=True, check=True)
        expect("the file is not loaded", keys_of(server.start()) == {"own"})
        expect("the server warns", "dump.rdb is not read" in server.output())
        call(server, "SAVE")
        server.terminate()
        follow_advice(said.stdout + said.stderr)
        expect("the advice restores it", keys_of(server.start()) == {"restored"})


def case_known_file_never_replaces_newer_data(binary, folder):
    with ServerProcess(binary, WITHOUT_RULES, tempfile.mkdtemp(dir=folder)) as server:
        add_keys(server, "saved")
        call(server, "SAVE")
        add_keys(server, "newer")
        server.terminate()
        copy = shutil.copytree(server.folder, folder + "/copy", copy_function=shutil.copy)
        for keeps_record in (True, False):
            if not keeps_record:  # The directory now looks like one of version 0.4.0.
                os.unlink(copy + "/appendonlydir/appendonly.aof.dumps")
                os.utime(copy + "/dump.rdb", (0, 0))
            with ServerProcess(binary, WITHOUT_RULES, copy) as other:
                expect("a copy has all keys", keys_of(other) == {"saved", "newer"})
        os.rename(copy + "/dump.rdb", dump_of(server))
        follow_advice(refusal_of(server))
        expect("the advice restores it", keys_of(server.start()) == {"saved"})


def case_stop_renews_only_its_own_file(binary, folder):
    with ServerProcess(binary, COMPATIBLE, tempfile.mkdtemp(dir=folder), start=False) as server:
        dump_of(server).write_bytes(make_dump("adopted"))
        add_keys(server.start(), "first")
        server.terminate()
        expect("the file is current", keys_in_dump(dump_of(server)) == {"adopted", "first"})
        subprocess.run(["cp", "-a", dump_of(server), folder + "/backup"], check=True)
        add_keys(server.start(), "second")
        shut_down(server, "NOSAVE")
        expect("NOSAVE writes nothing", "second" not in keys_in_dump(dump_of(server)))
        blocker = Path(server.start().folder, "temp-dump.rdb.partial")
        blocker.mkdir()
        expect("a failure does not block the stop", server.terminate() == 0)
        expect("it leaves no old file", not dump_of(server).exists())
        blocker.rmdir()
        call(server.start(), "SAVE")
        call(server, "FLUSHALL")
        server.terminate()
        time.sleep(0.05)  # The times of files advance in ticks of the kernel's clock.
        subprocess.run(["cp", "-a", folder + "/backup", dump_of(server)], check=True)
        expect("a copy that is put back is loaded", keys_of(server.start()) == {"adopted", "first"})
        add_keys(server, "third")
        foreign = make_dump("foreign")
        dump_of(server).write_bytes(foreign)
        server.terminate()
        expect("another file stays", dump_of(server).read_bytes() == foreign)


def case_restore_keeps_the_other_data(binary, folder):
    restored = make_dump("restored")
    with ServerProcess(binary, COMPATIBLE, folder) as server:
        add_keys(server, "own")
        server.terminate()
        dump_of(server).write_bytes(restored[:-12])
        expect("a truncated file is refused", "cannot be read" in refusal_of(server))
        expect("nothing has moved", not list(Path(folder).glob("set-aside-*")))
        dump_of(server).write_bytes(restored)
        expect("a sound file is loaded", keys_of(server.start()) == {"restored"})
    with ServerProcess(binary, [], folder + "/set-aside-1") as previous:
        expect("the previous data still opens", keys_of(previous) == {"own"})


def export_into_directory(server):
    subprocess.run(["redis-cli", *server.tool_flags(), "--rdb", dump_of(server)],
                   check=True, capture_output=True)
    time.sleep(0.05)  # The times of files advance in ticks of the kernel's clock.


def case_export_is_no_restore(binary, folder):
    with ServerProcess(binary, COMPATIBLE, folder) as server:
        export_into_directory(server)
        add_keys(server, "first")
        call(server, "BGREWRITEAOF")
        await_saves(server)
        for _ in range(2):
            server.terminate()
            expect("a later snapshot is preferred", keys_of(server.start()) == {"first"})
        export_into_directory(server)
        add_keys(server, "second")
        server.kill()
        expect("a later write is noticed", "may hold newer data" in refusal_of(server))
        dump_of(server).unlink()
        expect("the advice keeps it", keys_of(server.start()) == {"first", "second"})


# Each of these gives the files of the directory "$0" new times.
CHANGES_OF_TIMES = ('chown -R "$(id -u)" "$0"', 'chmod 600 "$0/dump.rdb"', 'touch "$0/dump.rdb"',
                    'mv "$0" "$0.old" && cp -a "$0.old" "$0"',
                    'mv "$0" "$0.old" && cp -r "$0.old" "$0" && touch "$0/dump.rdb"')


def change_times(server, script):
    time.sleep(0.05)  # The times of files advance in ticks of the kernel's clock.
    subprocess.run(["sh", "-c", script, server.folder], check=True)


def keys_after_start(server):
    """Follows the advice to move the file away if the start is refused."""
    try:
        return keys_of(server.start())
    except ServerFailed:
        expect("the start says why it fails", "may hold newer data" in server.output())
        dump_of(server).unlink()
        return keys_of(server.start())


def case_new_times_bring_no_export_back(binary, folder):
    export = make_dump("old")
    for script, ending in itertools.product(CHANGES_OF_TIMES, ("stop", "kill", "0.6.0")):
        with ServerProcess(binary, COMPATIBLE, tempfile.mkdtemp(dir=folder)) as server:
            note = Path(server.folder, "appendonlydir", "appendonly.aof.dumps-seen")
            dump_of(server).write_bytes(export)
            eventually("the file is seen", lambda: f"\n{len(export)}-" in note.read_text())
            call(server, "SET", "new", "x" * 1000)  # A stop takes no snapshot of a tiny log.
            call(server, "WAITAOF", 1, 0, 0)
            if ending == "kill":
                server.kill()
            else:
                server.terminate()
            if ending == "0.6.0":
                note.unlink()
            change_times(server, script)
            keys = keys_of(server.start()) if ending == "stop" else keys_after_start(server)
            expect(f"the data stays after {ending} and {script}", keys == {"new"})


def case_new_times_keep_no_restore_back(binary, folder):
    backup = make_dump("restored")
    for script in CHANGES_OF_TIMES:
        with ServerProcess(binary, COMPATIBLE, tempfile.mkdtemp(dir=folder)) as server:
            Path(folder, "backup").write_bytes(backup)
            add_keys(server, "own")
            server.terminate()
            Path(folder, "backup").rename(dump_of(server))
            change_times(server, script)
            expect(f"the file is loaded after {script}", keys_of(server.start()) == {"restored"})
            add_keys(server, "own")
            server.kill()
            time.sleep(0.05)
            dump_of(server).write_bytes(make_dump("again"))
            change_times(server, CHANGES_OF_TIMES[0])
            expect("it is loaded after a crash", keys_of(server.start()) == {"again"})


def case_restore_before_a_stop_without_a_save(binary, folder):
    """The server changes its log after the file has arrived, but logs no command."""
    with ServerProcess(binary, COMPATIBLE, folder) as server:
        for name in ("first", "second"):
            backup = make_dump(name)
            call(server, "SAVE")
            add_keys(server, "own")
            time.sleep(0.05)  # The times of files and of frames come from different clocks.
            dump_of(server).write_bytes(backup)
            time.sleep(0.05)
            shut_down(server, "NOSAVE")
            expect("the file is loaded", keys_of(server.start()) == {name})


def case_restore_with_chown(binary, folder):
    has_creation_times = subprocess.check_output(["stat", "-c", "%W", folder]).strip() != b"0"
    with ServerProcess(binary, WITHOUT_RULES, folder) as server:
        add_keys(server, "saved")
        call(server, "SAVE")
        backup = shutil.copy(dump_of(server), folder + "/backup")
        call(server, "FLUSHALL")
        server.terminate()
        os.rename(backup, dump_of(server))
        if has_creation_times:
            subprocess.run(["chown", "-R", str(os.getuid()), folder], check=True)
        follow_advice(refusal_of(server))
        expect("the advice restores it", keys_of(server.start()) == {"saved"})


def case_save_under_another_name(binary, folder):
    with ServerProcess(binary, COMPATIBLE + ["--enable-protected-configs", "yes"],
                       folder) as server:
        call(server, "SAVE")
        add_keys(server, "newer")
        call(server, "CONFIG", "SET", "dbfilename", "nightly.rdb")
        call(server, "SAVE")
        server.terminate()
        expect("the first file is not taken for a restore", keys_of(server.start()) == {"newer"})


def case_restore_after_log_is_turned_on(binary, folder):
    flags = COMPATIBLE + ["--eviction-action", "drop"]
    with ServerProcess(binary, flags + NO_PERSISTENCE, folder) as server:
        call(server, "CONFIG", "SET", "appendonly", "yes")
        await_saves(server)
    dump_of(server).write_bytes(make_dump("restored"))
    os.utime(dump_of(server), (0, 0))
    with ServerProcess(binary, flags, folder) as server:
        expect("an old backup is loaded", keys_of(server) == {"restored"})


def case_cache_names_unread_data(binary, folder):
    with ServerProcess(binary, NO_PERSISTENCE, folder) as server:
        add_keys(server, "saved")
        call(server, "SAVE")
        server.terminate()
        server.flags += COMPATIBLE + ["--loglevel", "warning"]
        expect("the server warns", "appendonlydir is not read" in server.start().output())
        server.terminate()
        server.flags += ["--appendonly", "yes"]
        expect("the advice loads it", keys_of(server.start()) == {"saved"})


def case_archive_over_newer_files(binary, folder):
    for action in ("spill", "drop"):
        with ServerProcess(binary, COMPATIBLE + ["--eviction-action", action]) as server:
            call(server, "SAVE")
            logs = Path(server.folder, "appendonlydir")
            archive = shutil.copytree(logs, Path(folder, action))
            call(server, "SAVE")
            add_keys(server, "mistake")
            server.kill()
            dump_of(server).unlink()
            shutil.copytree(archive, logs, dirs_exist_ok=True)
            expect("the mixture is named", "unpacked over" in refusal_of(server))


def case_only_requested_saves_persist(binary, folder):
    def copy_data(name):
        add_keys(server, name)
        call(server, "BACKUP", "TO", f"{folder}/{name}")
        subprocess.run(["redis-cli", *server.tool_flags(), "--rdb", folder + "/export"],
                       check=True, capture_output=True)
        expect("the export is current", name in keys_in_dump(folder + "/export"))

    flags = NO_PERSISTENCE + ["--repl-diskless-sync-delay", "0"]
    with ServerProcess(binary, flags, start=False) as server:
        dump_of(server).write_bytes(make_dump("loaded"))
        expect("the file is loaded", keys_of(server.start()) == {"loaded"})
        copy_data("first")
        call(server, "COMPACT")
        server.terminate()
        dump_of(server).unlink()
        expect("nothing was saved", keys_of(server.start()) == set())
        copy_data("second")
        shut_down(server, "SAVE")
        server.start()
        copy_data("third")
        server.kill()
        expect("the requested save is loaded", keys_of(server.start()) == {"second"})


def case_caches_share_a_directory(binary, folder):
    flags = COMPATIBLE + NO_PERSISTENCE + ["--dbfilename", "cache.rdb"]
    with ServerProcess(binary, COMPATIBLE, folder) as queue:
        add_keys(queue, "job")
        with ServerProcess(binary, flags, folder) as cache, ServerProcess(binary, flags, folder):
            add_keys(cache, "page")
            with cache.connect() as client:
                expect("the cache cannot take the queue's place",
                       "locked" in client.command("CONFIG", "SET", "appendonly", "yes"))
            for _ in range(2):
                call(cache, "SAVE")
                cache.kill()
                expect("the cache has only its key", keys_of(cache.start()) == {"page"})
        left = {path.name for path in Path(folder).glob("holdfast-cache-*/*")}
        expect("the folders are emptied", left == {"holdfast.lock"})
        expect("its own files are replaced", not list(Path(folder).glob("set-aside-*")))
        queue.kill()
        expect("the queue has only its key", keys_of(queue.start()) == {"job"})


def is_killed_in_save(server, calls, number):
    """Runs SAVE, and kills the server at one of the system calls that replace dump.rdb."""
    names = ("", "/dump.rdb", "/temp-dump.rdb.partial", "/temp-dump.rdb.complete", "/set-aside-1",
             "/appendonlydir/temp-appendonly.aof.dumps")
    command = ["strace", "-f", "-o", os.devnull, "-p", str(server.pid), "-e", "trace=" + calls,
               "-e", f"inject={calls}:signal=KILL:when={number}",
               *("-P" + server.folder + name for name in names)]
    with subprocess.Popen(command, stderr=subprocess.PIPE) as tracer:
        try:
            expect("strace attaches", b"attached" in tracer.stderr.readline())
            call(server, "SAVE")
            return False
        except ConnectionLost:
            return True
        finally:
            server.kill()


def case_kill_at_each_step(binary, folder):
    original = make_dump("old")
    for flags, calls in itertools.product(([], NO_PERSISTENCE), ("/^pwrite", "/^rename", "fsync")):
        for number in itertools.count(1):
            data = tempfile.mkdtemp(dir=folder)
            Path(data, "dump.rdb").write_bytes(original)
            with ServerProcess(binary, COMPATIBLE + flags, data) as server:
                add_keys(server, "new")
                killed = is_killed_in_save(server, calls, number)
                step = f"after call {number} of {calls} with {flags}, "
                keys, saved = keys_of(server.start()), keys_in_dump(dump_of(server))
                expect(step + "the file is whole",
                       saved == {"old", "new"} or (killed and saved == {"old"}))
                expect(step + "no key is lost", keys == (saved if flags else {"old", "new"}))
                expect(step + "Redis's file is kept", original in dumps_below(data))
                expect(step + "the log stays", not list(Path(data).glob("set-aside-*/append*")))
                expect(step + "nothing is left over", not list(Path(data).glob("temp-*")))
            if not killed:
                expect(f"a call of {calls} was interrupted", number > 1)
                break


def check_full_disk(binary, volume, flags):
    with ServerProcess(binary, COMPATIBLE + flags, tempfile.mkdtemp(dir=volume.path)) as server:
        call(server, "SET", "large", os.urandom(12 * MEGABYTE))
        call(server, "SAVE")
        add_keys(server, "new")
        for attempt in itertools.count():  # The server may still free the files of earlier saves.
            expect("a save fails on the full disk", attempt < 10)
            previous, saved_at = dump_of(server).read_bytes(), call(server, "LASTSAVE")
            time.sleep(1)  # LASTSAVE counts whole seconds.
            Neighbour(volume).fill(left=MEGABYTE // 2)
            call(server, "BGSAVE")
            await_saves(server)
            if b"rdb_last_bgsave_status:err" in call(server, "INFO"):
                break
            expect("a successful save is current", "new" in keys_in_dump(dump_of(server)))
        expect("LASTSAVE stays", call(server, "LASTSAVE") == saved_at)
        expect("the previous file stays", dump_of(server).read_bytes() == previous)
        expect("nothing is left over", not list(Path(server.folder).glob("temp-*")))
        Neighbour(volume).make_room()
        call(server, "SAVE")
        expect("the next save works", keys_in_dump(dump_of(server)) == {"large", "new"})


def check_rule_without_room(binary):
    volume = Volume("tmpfs", 128)
    try:
        with ServerProcess(binary, WITHOUT_RULES, tempfile.mkdtemp(dir=volume.path)) as server:
            call(server, "CONFIG", "SET", "history-keep", 0)
            for number in range(16):
                call(server, "SET", number, os.urandom(MEGABYTE))
            call(server, "SAVE")
            # A renewal needs 32 MB, and the next snapshot may free 17 MB that the log has reserved.
            Neighbour(volume).fill(left=10 * MEGABYTE)
            call(server, "CONFIG", "SET", "save", "1 1")
            eventually("writes go on until the file is set aside", lambda: call(
                server, "INCR", "counter") and not dump_of(server).exists(), PATIENCE_S)
            eventually("the log says why", lambda: "too little room" in server.output(), PATIENCE_S)
    finally:
        volume.close()


def check_full_cache(binary):
    volume = Volume("tmpfs", 48)
    flags = COMPATIBLE + ["--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru"]
    try:
        with ServerProcess(binary, flags, tempfile.mkdtemp(dir=volume.path)) as server, \
                server.connect(timeout_s=PATIENCE_S) as client:
            for number in itertools.count():
                client.must("SET", number, os.urandom(50_000))
                if number % 20 == 0 and b"evicted_keys:0\r" not in client.must("INFO", "stats"):
                    break
            for command in (("SAVE",), ("BACKUP", "TO", volume.path + "/backup")):
                expect(f"{command} is refused", "deletes keys" in client.command(*command))
            expect("most keys stay", client.must("DBSIZE") > 0.7 * number)
            client.must("FLUSHALL")
            eventually("a save fits again", lambda: client.command("SAVE") == "OK", PATIENCE_S)
    finally:
        volume.close()


def check_mounted_file(binary, folder):
    seed = Path(folder, "dump.rdb")
    seed.write_bytes(make_dump("seed"))
    subprocess.run(["mount", "--bind", seed, seed], check=True)
    try:
        with ServerProcess(binary, [], folder) as server, server.connect() as client:
            expect("the error names the remedy", "import-when-empty" in client.command("SAVE"))
    finally:
        subprocess.run(["umount", seed], check=True)


def case_full_disk_and_mounts(binary, folder):
    try:
        enter_mount_namespace()
        volume = Volume("tmpfs", 256)
    except Skipped as reason:
        skips.skip("full disk", str(reason))
        return
    try:
        check_mounted_file(binary, folder)
        check_full_cache(binary)
        check_rule_without_room(binary)
        for flags in ([], NO_PERSISTENCE + ["--eviction-action", "drop"]):
            check_full_disk(binary, volume, flags)
    finally:
        volume.close()


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
