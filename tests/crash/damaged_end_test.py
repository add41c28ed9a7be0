#!/usr/bin/env python3
"""Tests what a start does with damage at the end of the log, and with files that are not its own.

This covers the record of the last sync, aof-load-corrupt-tail-max-size, the manual's recipe for an
init container, and the files that restore scripts for Redis leave behind.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.deployment import add_keys, call, dump_of, keys_of, make_dump
from harness.resp import encode
from harness.server_process import REDIS_SERVER, REPOSITORY, ServerProcess, aof_check

DROP = ["--eviction-action", "drop"]
LIMIT = "--aof-load-corrupt-tail-max-size"


def refusal_of(server):
    server.launch()
    expect("the start is refused", server.process.wait(PATIENCE_S) == 1)
    return server.output()


def first_log(server):
    return Path(server.folder, "appendonlydir", "appendonly.aof.1.incr.aof")


def await_record_of_sync(server):
    """Returns the log without the zeros at its end."""
    def recorded():
        data = first_log(server).read_bytes().rstrip(b"\0")
        return re.search(rb",n=0,[^\n]*\n\Z", data) and data
    return eventually("the idle server records its sync", recorded, PATIENCE_S)


def kill_and_damage(server):
    add_keys(server, "first")
    call(server, "SET", "damaged", "x" * 1000)
    data = await_record_of_sync(server)
    server.kill()
    with open(first_log(server), "r+b") as log:
        log.seek(data.index(b"damaged"))
        log.write(b"D")


def case_idle_server_records_its_sync_once(binary, folder):
    with ServerProcess(binary, DROP, folder) as server:
        add_keys(server, "first")
        await_record_of_sync(server)
        add_keys(server, "second")
        data = await_record_of_sync(server)
        server.terminate()
        expect("the stop adds nothing", first_log(server).read_bytes() == data)
    with ServerProcess(REDIS_SERVER, ["--appendonly", "yes"], folder) as redis:
        expect("Redis loads the log", keys_of(redis) == {"first", "second"})


def case_damage_after_an_idle_crash(binary, folder):
    with ServerProcess(binary, [], folder) as server:
        kill_and_damage(server)
        killed_at = "%.3f" % time.time()
        expect("it is no torn end", "had been synced" in refusal_of(server))
        server.flags = [LIMIT, "1000"]
        expect("a longer end is refused", "does not apply" in refusal_of(server))
        server.flags = [LIMIT, "2kb", "--aof-load-truncated", "no"]
        expect("a shorter end is cut", keys_of(server.start()) == {"first"})
        kept, = Path(folder).glob("appendonlydir/*.torn-*")
        expect("its bytes are kept", b"Damaged" in kept.read_bytes())
        add_keys(server, "later")
        server.kill()
        server.flags = []
        expect("the log goes on", keys_of(server.start()) == {"first", "later"})
        run = subprocess.run([aof_check(), "--at", killed_at, "--restore", folder + "/restored",
                              folder], capture_output=True, text=True, check=True)
        expect("a restore of the lost time names the cut", kept.name in run.stderr)


def case_only_the_last_file_is_cut(binary, folder):
    logs = Path(folder, "appendonlydir")
    logs.mkdir()
    names = [f"appendonly.aof.{number}.incr.aof" for number in (1, 2)]
    (logs / "appendonly.aof.manifest").write_text(
        "".join(f"file {name} seq {number + 1} type i\n" for number, name in enumerate(names)))
    for name in names:
        (logs / name).write_bytes(encode("SET", name, 1) + b"\xff" * 64)
    with ServerProcess(binary, [LIMIT, "1mb"], folder, start=False) as server:
        expect("an earlier file is refused", "does not apply" in refusal_of(server))
        (logs / names[0]).write_bytes(encode("SET", names[0], 1))
        expect("the last one is cut", keys_of(server.start()) == set(names))


def case_recipe_for_an_init_container(binary, folder):
    manual = Path(REPOSITORY, "docs", "container.md").read_text(encoding="utf-8")
    recipe = re.search(r'command: \[sh, -c, "(.*aof-check --fix.*)"\]', manual)[1]

    def run_recipe():
        subprocess.run(recipe.replace("/data", folder), shell=True, check=True, timeout=PATIENCE_S,
                       stdout=subprocess.DEVNULL,
                       env={"PATH": os.path.dirname(aof_check()) + ":" + os.environ["PATH"]})

    Path(folder, "lost+found").mkdir()
    run_recipe()
    with ServerProcess(binary, [], folder) as server:
        kill_and_damage(server)
        for _ in range(2):
            run_recipe()
            expect("the server starts", keys_of(server.start()) == {"first"})
            server.terminate()


def case_new_manifest_beside_the_old_log(binary, folder):
    """The new manifest is that of a script for Redis, or that of a backup of another store."""
    with ServerProcess(binary, DROP) as other:
        add_keys(other, "restored")
        call(other, "BACKUP", "TO", folder + "/backup")
    for is_of_script, saves_first in ((True, False), (False, False), (True, True)):
        with ServerProcess(binary, ["--history-keep", "3600 always"],
                           tempfile.mkdtemp(dir=folder)) as server:
            if saves_first:  # The first file then has no writes.
                call(server, "SAVE")
            add_keys(server, "old")
            server.kill()
            logs = first_log(server).parent
            if is_of_script:
                (logs / "appendonly.aof.1.base.rdb").write_bytes(make_dump("restored"))
                (logs / "appendonly.aof.manifest").write_text(
                    "file appendonly.aof.1.base.rdb seq 1 type b\n")
            else:
                shutil.copytree(folder + "/backup/appendonlydir", logs, dirs_exist_ok=True)
            expect("only the listed data is loaded", keys_of(server.start()) == {"restored"})
            expect("the old log is named", "incr.aof.unlisted is kept" in server.output())


def case_rdb_file_from_a_pipe(binary, folder):
    Path(folder, "dump.rdb").write_bytes(make_dump("piped") + os.urandom(20).hex().encode())
    subprocess.run([aof_check(), folder], check=True, stdout=subprocess.DEVNULL)
    with ServerProcess(binary, [], folder) as server:
        expect("the file is loaded", keys_of(server) == {"piped"})


def case_dump_is_no_file(binary, folder):
    for make in (Path.mkdir, lambda path: path.symlink_to("missing.rdb")):
        with ServerProcess(binary, [], tempfile.mkdtemp(dir=folder), start=False) as server:
            make(dump_of(server))
            server.launch()
            expect("the start is refused", server.process.wait(PATIENCE_S) == 1)
            expect("the error names the cause", "correct the path of its source" in server.output())
            dump_of(server).rename(server.folder + ".away")
            server.start()


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
