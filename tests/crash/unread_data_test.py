#!/usr/bin/env python3
"""A server that persists refuses to start empty beside data. The refusal changes no file, and its
advice works."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, expect
from harness.deployment import (COMPATIBLE, NO_PERSISTENCE, add_keys, call, dump_of, keys_of,
                                make_dump)
from harness.resp import encode
from harness.server_process import REDIS_SERVER, ServerProcess, aof_check

DROP = ["--eviction-action", "drop"]


def files_in(folder):
    """A start creates the lock file, and makes `live-tier` anew if it has a data set."""
    has_data_set = Path(folder, "appendonlydir").exists()
    return {path: path.read_bytes() for path in Path(folder).rglob("*")
            if path.is_file() and not path.name.startswith("holdfast.")
            and path.name != "server-output.txt"
            and not (has_data_set and "live-tier" in path.parts)}


def server_in(binary, data, flags=()):
    server = ServerProcess(binary, list(flags), str(data), start=False)
    server.log_path = f"{data}.log"
    return server


def refusal_of(binary, data, flags=()):
    before = files_in(data)
    with server_in(binary, data, flags) as server:
        for _ in range(2):
            server.launch()
            expect("the start is refused", server.process.wait(PATIENCE_S) == 1)
        expect("no file has changed", files_in(data) == before)
        return server.output().splitlines()[-1]


def keys_with(binary, data, flags=()):
    with server_in(binary, data, flags) as server:
        return keys_of(server.start())


def advised_settings(refusal):
    settings = re.findall(r"'(\w+ [^']+)'", refusal.partition("start with")[2].split(". ")[0])
    return [word for setting in settings for word in shlex.split("--" + setting)]


def move_named_files(refusal, folder):
    names = re.search(r"not needed, move (.*) out of", refusal)[1].split(" and ")
    subprocess.run(f"mv {' '.join(names)} {tempfile.mkdtemp(dir=folder)}", shell=True, check=True)


def make_store(binary, folder, flags=()):
    data = Path(tempfile.mkdtemp(dir=folder))
    with server_in(binary, data, flags) as server:
        add_keys(server.start(), "key")
        server.terminate()
    return data


def case_other_names_of_the_log(binary, folder):
    for mode in ([], DROP, ["--appendonly", "no"], COMPATIBLE):
        for names in (["--appenddirname", "aof"], ["--appendfilename", "other.aof"]):
            data = make_store(binary, folder, mode)
            refusal = refusal_of(binary, data, mode + names)
            expect("the advice loads the data",
                   keys_with(binary, data, mode + advised_settings(refusal)) == {"key"})
            move_named_files(refusal_of(binary, data, mode + names), folder)
            expect("the other advice works too", not keys_with(binary, data, mode + names))


def case_dir_is_the_log_directory(binary, folder):
    data = make_store(binary, folder)
    refusal = refusal_of(binary, data / "appendonlydir")
    expect("the advice loads the data",
           keys_with(binary, data, advised_settings(refusal)) == {"key"})


def case_outdated_dump_beside_the_log(binary, folder):
    data = Path(tempfile.mkdtemp(dir=folder))
    (data / "dump.rdb").write_bytes(make_dump("old"))
    with server_in(binary, data, ["--save", "", "--appenddirname", "aof"]) as server:
        add_keys(server.start(), "new")
        server.terminate()
    expect("the file is not loaded", "may be outdated" in refusal_of(binary, data))
    (data / "dump.rdb").write_bytes(make_dump("restored"))
    expect("a backup beside a renamed log is loaded", keys_with(binary, data) == {"restored"})


def case_single_files_of_redis(binary, folder):
    for name, contents in (("redis.rdb", make_dump("key")), ("redis.aof", encode("SET", "key", 1))):
        data = Path(tempfile.mkdtemp(dir=folder))
        (data / name).write_bytes(contents)
        expect("the advice loads the data",
               keys_with(binary, data, advised_settings(refusal_of(binary, data))) == {"key"})


def case_tables_without_their_log(binary, folder):
    data = Path(tempfile.mkdtemp(dir=folder))
    with server_in(binary, data) as server:
        add_keys(server.start(), "key")
        call(server, "SAVE")
        server.kill()
    away = shutil.move(data / "appendonlydir", folder + "/away")
    expect("the cause is named", "has left tables" in refusal_of(binary, data))
    shutil.move(away, data / "appendonlydir")
    with server_in(binary, data) as server:
        expect("the log loads again", keys_of(server.start()) == {"key"})
        server.kill()
    shutil.rmtree(data / "appendonlydir")
    (data / "appendonlydir").mkdir()  # A volume that is not mounted looks like this.
    move_named_files(refusal_of(binary, data), folder)
    expect("the advice starts a new store", not keys_with(binary, data))


def case_tables_beside_a_log_that_is_lost(binary, folder):
    data = Path(tempfile.mkdtemp(dir=folder))
    with server_in(binary, data) as server:
        add_keys(server.start(), "key")
        server.kill()
        log, = data.glob("appendonlydir/*.incr.aof")
        log.write_bytes(b"\xff" * 4096)
        server.launch()
        expect("the start is refused", server.process.wait(PATIENCE_S) == 1)
        (data / "live-tier").mkdir(exist_ok=True)
        (data / "live-tier" / "000999.sst").write_text("what a kill leaves")
        repair = subprocess.run([aof_check(), "--fix", "--yes", data], text=True, check=False,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        for said in (server.output(), repair.stdout):
            expect("the advice names the tables", "together with the folder live-tier" in said)
    for name in ("appendonlydir", "live-tier"):
        shutil.move(data / name, folder)
    expect("the advice starts a new store", not keys_with(binary, data))


def case_dump_in_an_emptied_store(binary, folder):
    for end in (ServerProcess.terminate, ServerProcess.kill):
        data = Path(tempfile.mkdtemp(dir=folder))
        (data / "dump.rdb").write_bytes(make_dump("adopted"))
        with server_in(binary, data, ["--save", "", "--appendfsync", "always"]) as server:
            call(server.start(), "FLUSHALL")
            end(server)
            expect("an adopted file does not stop it", not keys_of(server.start()))
            end(server)
            dump_of(server).write_bytes(make_dump("restored"))
            server.launch()
            expect("the start is refused", server.process.wait(PATIENCE_S) == 1)
            subprocess.run(re.findall(r"mv '.*\)\"", server.output())[-1], shell=True, check=True)
            expect("the advice restores it", keys_of(server.start()) == {"restored"})


def case_failed_import_leaves_no_obstacle(binary, folder):
    log = Path(folder, "damaged.aof")
    commands = b"".join(encode("SET", number, os.urandom(100_000)) for number in range(300))
    log.write_bytes(commands + b"noise\r\n" + encode("SET", "key", 1))
    data = Path(tempfile.mkdtemp(dir=folder))
    with server_in(binary, data, ["--maxmemory", "4mb", "--import", str(log)]) as server:
        server.launch()
        expect("the import fails", server.process.wait(PATIENCE_S) == 1)
    (data / "live-tier").mkdir(exist_ok=True)
    (data / "live-tier" / "000999.sst").write_text("what a kill leaves")
    expect("a new store starts", not keys_with(binary, data))


def case_files_without_data(binary, folder):
    data = Path(tempfile.mkdtemp(dir=folder))
    (data / "empty.rdb").write_bytes(make_dump())
    (data / "notes.rdb").write_text("not an RDB file")
    (data / "program.manifest").write_text("<assembly/>")
    (data / "empty.aof").touch()
    for name in ("first", "second"):
        expect("the store starts", not keys_with(binary, data, ["--appenddirname", name]))


def case_files_of_a_running_server(binary, folder):
    for program, flags in ((binary, COMPATIBLE + NO_PERSISTENCE),
                           (binary, COMPATIBLE + NO_PERSISTENCE + DROP),
                           (REDIS_SERVER, ["--appendonly", "yes", "--appenddirname", "redis"])):
        data = Path(tempfile.mkdtemp(dir=folder))
        own = ["--dbfilename", "own.rdb"]
        with server_in(program, data, flags) as other:
            add_keys(other.start(), "page")
            call(other, "SAVE")
            expect("the store starts beside it", not keys_with(binary, data, own))
        expect("its file counts afterwards", "dump.rdb" in refusal_of(binary, data, own))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
