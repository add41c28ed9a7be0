#!/usr/bin/env python3
"""A store works on volumes that lack a call, report no size or have folders of their own. An error
that endangers data still stops it."""

import errno
import os
import stat
import subprocess
import sys
import tempfile
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.preloading import preloading_wrapper
from harness.server_process import ServerProcess, aof_check

KEYS = 500


def server_on(binary, folder, *flags, data=None, **quirks):
    wrapper = preloading_wrapper("volume_quirks", Path(folder), **quirks)
    return ServerProcess(binary, ["--enable-debug-command", "yes", "--maxmemory", "8mb", *flags],
                         folder=data or tempfile.mkdtemp(dir=folder), wrapper=wrapper)


def must(server, *command):
    with server.connect(timeout_s=PATIENCE_S) as client:
        return client.must(*command)


def fill(server):
    with server.connect(timeout_s=PATIENCE_S) as client:
        for number in range(KEYS):
            client.must("SET", number, os.urandom(20_000))
        return client.must("DEBUG", "DIGEST")


def expect_main_job(binary, folder, warning="", **quirks):
    """It fills beyond memory, saves, backs up, kills, restarts and synchronizes a replica."""
    with server_on(binary, folder, "--repl-diskless-sync-delay", "0", **quirks) as server:
        expect("the start warns once", not warning or server.output().count(warning) == 1)
        fill(server)
        must(server, "SAVE")
        must(server, "COMPACT")
        must(server, "BACKUP", "TO", tempfile.mkdtemp(dir=folder))
        digest = fill(server)
        server.kill()
        expect("the restart has the data", must(server.start(), "DEBUG", "DIGEST") == digest)
        with server_on(binary, folder, **quirks) as replica:
            must(replica, "REPLICAOF", "127.0.0.1", server.port)
            eventually("the replica synchronizes", lambda: b"master_link_status:up" in
                       must(replica, "INFO", "replication"), PATIENCE_S)
            expect("the replica has the data", must(replica, "DEBUG", "DIGEST") == digest)


def case_no_size(binary, folder):
    for error in (0, errno.ENOSYS):
        expect_main_job(binary, folder, "reports no size", STATVFS_ERRNO=error)


def case_missing_calls(binary, folder):
    expect_main_job(binary, folder, "cannot sync a directory", SYNC_DIRECTORY_ERRNO=errno.EINVAL,
                    CHMOD_ERRNO=errno.EPERM, FALLOCATE_ERRNO=errno.EINVAL)


def case_a_failed_sync_stays_an_error(binary, folder):
    wrapper = preloading_wrapper("volume_quirks", Path(folder), SYNC_DIRECTORY_ERRNO=errno.EIO)
    command = [*wrapper, binary, "--port", "0", "--unixsocket", os.path.join(folder, "socket"),
               "--dir", tempfile.mkdtemp(dir=folder)]
    run = subprocess.run(command, capture_output=True, text=True, check=False, timeout=PATIENCE_S)
    expect("the start fails", run.returncode != 0)
    expect("it names the cause", "cannot sync directory" in run.stdout + run.stderr)


def case_a_failed_measurement_is_not_an_unknown_size(binary, folder):
    with server_on(binary, folder, STATVFS_ERRNO=errno.EIO) as server:
        expect("the volume does not count as one without a size",
               "reports no size" not in server.output())


def case_a_cache_on_a_volume_without_a_size(binary, folder):
    limit = 8 << 20
    with server_on(binary, folder, "--max-disk", str(limit), "--max-disk-policy", "drop-coldest",
                   STATVFS_ERRNO=0) as server:
        fill(server)
        must(server, "DEBUG", "SPILL")
        eventually("max-disk deletes keys", lambda: must(server, "DBSIZE") < KEYS, PATIENCE_S)
        expect("writes go on", fill(server))


def case_a_secret_is_not_written_into_a_readable_leftover(binary, folder):
    file = Path(folder, "holdfast.conf")
    file.write_text("maxclients 100\n")
    file.chmod(0o600)
    wrapper = preloading_wrapper("volume_quirks", Path(folder), CHMOD_ERRNO=errno.EOPNOTSUPP)
    leftover = Path(folder, "holdfast.conf.rewrite-tmp")
    leftover.write_text("left by a crash")
    leftover.chmod(0o666)
    with ServerProcess(binary, config_file=str(file), wrapper=wrapper) as server:
        must(server, "CONFIG", "SET", "masterauth", "a secret")
        must(server, "CONFIG", "REWRITE")
    expect("the file has the secret", "a secret" in file.read_text())
    expect("only its owner may read it", stat.S_IMODE(file.stat().st_mode) == 0o600)


def case_folders_of_the_volume(binary, folder):
    data, backup, restored = (Path(folder, name) for name in ("data", "backup", "restored"))
    foreign = [volume / name / "hourly.0" for name in (".snapshot", "#recycle")
               for volume in (data / "live-tier", backup, restored)]
    for path in foreign:
        path.parent.mkdir(parents=True)
        path.touch()
        os.truncate(path, 1 << 30)
    with server_on(binary, folder, "--max-disk", "200mb", data=str(data)) as server:
        for _ in range(2):
            digest = fill(server)
            must(server, "BACKUP", "TO", str(backup))
    subprocess.run([aof_check(), "--at", "now", "--restore", restored, data], check=True,
                   capture_output=True, timeout=PATIENCE_S)
    with server_on(binary, folder, data=str(restored)) as server:
        expect("the restore has the data", must(server, "DEBUG", "DIGEST") == digest)
    expect("the folders stay", all(path.exists() for path in foreign))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
