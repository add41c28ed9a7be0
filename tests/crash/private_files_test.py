#!/usr/bin/env python3
"""Checks that other local users can read neither the files nor the secrets of a server.

Everything runs with the umask 0. As root, another user also tries to read the files, and a member
of their group archives them. Anyone else can check only the modes.
"""

import contextlib
import hashlib
import os
import socket
import stat
import subprocess
import sys
import time
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.server_process import ServerProcess, aof_check, free_port

STRANGER = 12345
NOT_OURS = "server-output.txt"  # The harness creates this file.


def mode_of(path):
    return stat.S_IMODE(path.lstat().st_mode)


def modes_in(folder):
    return {path: mode_of(path) for path in [folder, *folder.rglob("*")] if path.name != NOT_OURS}


def as_stranger(*words, group=STRANGER):
    return subprocess.run(words, user=STRANGER, group=group, extra_groups=[], cwd="/",
                          capture_output=True, timeout=PATIENCE_S)


def open_files(path):
    if not path.is_dir():
        return [path] if mode_of(path) & 0o004 and path.name != NOT_OURS else []
    return [file for each in path.iterdir() for file in open_files(each)] \
        if mode_of(path) & 0o001 else []


def expect_unreadable(path):
    expect("others can reach no file, but %s" % open_files(path), not open_files(path))
    if os.geteuid() == 0:
        read = as_stranger("grep", "-rl", "--exclude", NOT_OURS, "", path).stdout
        expect("another user reads nothing, but %r" % read, not read)


def open_folder(folder):
    os.umask(0)
    os.chmod(folder, 0o755)
    data = Path(folder, "data")
    data.mkdir(0o755)
    return Path(folder), data


def run_aof_check(*words):
    done = subprocess.run([aof_check(), *words], capture_output=True, timeout=PATIENCE_S)
    expect("aof-check succeeds: %s" % done, done.returncode == 0)


def case_new_files(binary, folder):
    for action in ("spill", "drop"):
        home = Path(folder, action)
        home.mkdir()
        os.chmod(folder, 0o755)
        home, data = open_folder(home)
        flags = ["--eviction-action", action, "--logfile", home / "log",
                 "--save-writes-rdb", "yes"]
        with ServerProcess(binary, flags, str(data)) as server, server.connect() as client:
            for words in (["SET", "a", "1"], ["SAVE"], ["BACKUP", "TO", str(home / "backup")],
                          ["SET", "b", "2"]):
                client.must(*words)
            run_aof_check("--at", "%.3f" % time.time(), "--restore", home / "restored", data)
            run_aof_check("--export", home / "export.aof", data)
            run_aof_check("--export-rdb", home / "export.rdb", data)
            wrong = [path for path, mode in modes_in(home).items()
                     if mode & 0o027 and path not in (home, data)]
            expect("no mode exceeds 0750, but that of %s" % wrong, not wrong)
            expect("there is a dump", (data / "dump.rdb").exists())
            expect_unreadable(home)
        if os.geteuid() == 0:
            packed = as_stranger("tar", "-C", home / "backup", "-c", ".", group=os.getegid())
            expect("the group can copy the backup: %r" % packed.stderr, packed.returncode == 0)


def case_rotated_log(binary, folder):
    folder, data = open_folder(folder)
    log = folder / "log"
    with ServerProcess(binary, ["--logfile", log], str(data)) as server, server.connect() as client:
        for creates in (False, True):
            rotated = folder / "new"
            rotated.touch(0o644)
            rotated.rename(log) if creates else log.unlink()
            client.must("SAVE")
            eventually("the server writes to the new file",
                       lambda: log.exists() and log.stat().st_size > 0, PATIENCE_S)
            expect("the new file is private", mode_of(log) == 0o640)


def case_files_of_an_older_version(binary, folder):
    folder, data = open_folder(folder)
    flags = ["--logfile", "log", "--save-writes-rdb", "yes"]
    old, renewed = folder / "old", folder / "renewed"
    with ServerProcess(binary, flags, str(data)) as server, server.connect() as client:
        for words in (["SET", "a", "1"], ["SAVE"], ["BACKUP", "TO", str(old)],
                      ["BACKUP", "TO", str(renewed)], ["SET", "b", "2"]):
            client.must(*words)
    for name in ("set-aside-1/dump.rdb", "damaged/000009.sst", "full-sync.rdb.unused", "notes"):
        (data / name).parent.mkdir(0o755, exist_ok=True)
        (data / name).write_text("data")
    (data / "set-aside-2").symlink_to(old)
    subprocess.run(["chmod", "-R", "go=u-w", folder], check=True)
    before = modes_in(old)
    with ServerProcess(binary, flags, str(data)) as server, server.connect() as client:
        expect("the data is there", client.must("MGET", "a", "b") == [b"1", b"2"])
        expect("what is not the store's stays", (mode_of(data), mode_of(data / "notes"))
               == (0o755, 0o644))
        for name in ("notes", "set-aside-2"):
            (data / name).unlink()
        expect_unreadable(data)
        client.must("BACKUP", "TO", str(renewed))
        client.must("BACKUP", "TO", str(folder / "new"))
    expect_unreadable(renewed)
    expect_unreadable(folder / "new")
    expect("the old backup stays as it was", modes_in(old) == before)


def case_process_list(binary, folder):
    flags = ["--requirepass", "--s3cret1", "--MASTERAUTH=s3cret2", "--tls-key-file-pass s3cret3",
             "--tls-client-key-file-pass", "s3cret4", "--user", "a", "on", ">s3cret5", "+@all",
             "--user b on >s3cret6 +@all", "--rename-command", "DEBUG", "s3cret7",
             "--timeout", "77"]
    with ServerProcess(binary, flags, folder, password="--s3cret1") as server:
        shown = Path(f"/proc/{server.pid}/cmdline").read_bytes()
        expect("only the secrets are hidden: %r" % shown,
               b"s3cret" not in shown and shown.endswith(b"\0--timeout\00077\0"))
        with server.connect() as client:
            expect("the value applies", client.must("CONFIG", "GET", "masterauth")[1] == b"s3cret2")
            client.must("AUTH", "a", "s3cret5")
            client.must("AUTH", "b", "s3cret6")


@contextlib.contextmanager
def with_password(binary, folder, password):
    secret = Path(folder, "secret")
    secret.write_text(password + "\n")
    with ServerProcess(binary, [], folder, wrapper=["env", f"HOLDFAST_PASSWORD_FILE={secret}"],
                       config_file=str(Path(folder, "my.conf"))) as server, \
            server.connect() as client:
        expect("a login is needed", str(client.command("GET", "a")).startswith("NOAUTH"))
        client.must("AUTH", password)
        yield client


def accepts(client, password):
    return not str(client.command("AUTH", password)).startswith("WRONGPASS")


def case_replaced_secret(binary, folder):
    conf = Path(folder, "my.conf")
    for name in ("my.conf", "users.acl", "users.json", "users.yaml"):
        users = Path(folder, name)
        users.write_text("" if name.endswith(("conf", "acl")) else "[]")
        conf.write_text("requirepass own\n" + ("" if users == conf else f"aclfile {users}\n"))
        for file in (conf, users):
            file.chmod(0o664)
        with with_password(binary, folder, "first-s3cret") as client:
            client.must("ACL", "SETUSER", "app", "on", ">app", "+@read")
            client.must("ACL", "SETUSER", "default", ">spare")
            if users != conf:
                client.must("ACL", "SAVE")
                client.must("ACL", "LOAD")
            client.must("CONFIG", "REWRITE")
            expect("the password still applies", accepts(client, "first-s3cret"))
        text = conf.read_text() + users.read_text()
        expect("%s has neither the secret nor its hash" % name,
               "s3cret" not in text and hashlib.sha256(b"first-s3cret").hexdigest() not in text)
        expect("the file's own line stays", "requirepass own\n" in text)
        expect("only the others lose their rights", {mode_of(conf), mode_of(users)} == {0o660})
        with with_password(binary, folder, "second-s3cret") as client:
            expect("the old secret is void", not accepts(client, "first-s3cret"))
            expect("the other password stays", accepts(client, "spare"))
        conf.write_text(conf.read_text().replace("requirepass own\n", ""))
        with ServerProcess(binary, [], folder, config_file=str(conf)) as server, \
                server.connect() as client:
            expect("the server is closed without the variable",
                   str(client.command("GET", "a")).startswith("NOAUTH"))


def case_changed_password_is_saved(binary, folder):
    conf = Path(folder, "my.conf")
    conf.touch()
    with with_password(binary, folder, "s3cret") as client:
        client.must("CONFIG", "REWRITE")
        expect("the file gets no password", "requirepass" not in conf.read_text())
        client.must("CONFIG", "SET", "requirepass", "chosen")
        client.must("CONFIG", "REWRITE")
    expect("the operator's value is saved", 'requirepass "chosen"' in conf.read_text())


def case_runtime_directory_of_a_service(binary, folder):
    runtime = Path(folder, "run")
    runtime.mkdir()
    Path(folder, "link").symlink_to(runtime)
    Path(folder, "data").mkdir()
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        notify.bind(f"{folder}/notify")
        service = ["env", f"NOTIFY_SOCKET={folder}/notify", f"RUNTIME_DIRECTORY=/none:{runtime}"]
        flags = ["--supervised", "systemd"]
        with ServerProcess(binary, flags, f"{folder}/data", service) as server, \
                server.connect() as client:
            for target in (runtime, f"{runtime}/backup", f"{folder}/link/backup"):
                reply = str(client.command("BACKUP", "TO", str(target)))
                expect("the refusal advises: %s" % reply, "/var/backups/holdfast" in reply)
            expect("nothing is written", not any(runtime.iterdir()))
            client.must("BACKUP", "TO", f"{runtime}-backup")
        start = subprocess.run([*service, binary, *flags, "--dir", runtime, "--port",
                                str(free_port())], capture_output=True, timeout=PATIENCE_S)
        expect("the data may not lie there: %s" % start,
               start.returncode == 1 and b"""'appendonly no' and 'save ""'""" in start.stdout)
        ServerProcess(binary, [*flags, "--appendonly", "no", "--save", ""], str(runtime),
                      service).stop()


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
