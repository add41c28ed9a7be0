#!/usr/bin/env python3
"""Runs the offline tools on a data directory, and then the server as that directory's owner.

As root, the directory belongs to another user. Anyone else can test only a directory of their own.
"""

import os
import subprocess
import sys
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.server_process import ServerProcess, aof_check, free_port

IS_ROOT = os.geteuid() == 0
OWNER = (12345, 23456) if IS_ROOT else (os.geteuid(), os.getegid())
# The shell opens the program first, because the owner may not be able to reach the build folder.
AS_OWNER = ["sh", "-c", 'exec setpriv --reuid %d --regid %d --clear-groups /proc/self/fd/3 "$@" '
            '3<"$0"' % OWNER] if IS_ROOT else []
CERTIFICATES_BESIDE = ["--cluster-tls-key-file", "../node.key", "--cluster-tls-cert-file",
                       "../node.crt", "--cluster-tls-ca-cert-file", "../ca.crt"]


def tool(*words):
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=60)
    expect("%s succeeds: %s" % (words, done.stdout), done.returncode == 0)
    return done.stdout


def owned_directory(folder, name):
    os.chmod(folder, 0o755)
    data = Path(folder, name)
    data.mkdir(0o750)
    os.chown(data, *OWNER)
    return data


def expect_owned(data):
    files = [path for path in data.rglob("*") if path.name != "server-output.txt"]
    foreign = [path for path in files if (path.lstat().st_uid, path.lstat().st_gid) != OWNER]
    expect("all files belong to the owner, but not %s" % foreign, files and not foreign)
    exposed = [path for path in files if path.lstat().st_mode & 0o007]
    expect("all files are closed to others, but not %s" % exposed, not exposed)


def server_of_owner(binary, data, flags=()):
    return ServerProcess(binary, flags, str(data), wrapper=AS_OWNER)


def case_standalone_repair(binary, folder):
    data = owned_directory(folder, "data")
    with server_of_owner(binary, data) as server, server.connect() as client:
        client.must("SET", "kept", "yes")
        client.must("SAVE")
    for manifest in data.glob("appendonlydir/*.manifest"):
        manifest.unlink()
    os.chmod(folder, 0o700)  # Root's permission to read is still needed to reach the directory.
    tool(aof_check(), "--fix", "--yes", data)
    expect("the manifest is rebuilt", any(data.glob("appendonlydir/*.manifest")))
    expect_owned(data)
    os.chmod(folder, 0o755)
    with server_of_owner(binary, data) as server, server.connect() as client:
        expect("the owner's server has the data", client.must("GET", "kept") == b"yes")


def case_standalone_link(binary, folder):
    """A link in the directory must not give its owner a file in a place that is closed to it."""
    data, closed = owned_directory(folder, "data"), Path(folder, "closed")
    closed.mkdir(0o555)
    server_of_owner(binary, data).stop()
    (data / "holdfast.lock").unlink()
    (data / "holdfast.lock").symlink_to(closed / "file")
    os.lchown(data / "holdfast.lock", *OWNER)
    tool(binary, "cluster", "certificates", folder, "node")
    for words in ([aof_check(), "--fix", "--yes", data],
                  [binary, "cluster", "init", "--dir", data, *CERTIFICATES_BESIDE]):
        subprocess.run(words, capture_output=True, timeout=60)
        expect("%s creates no file there" % words, not any(closed.iterdir()))


def case_cluster_verbs(binary, folder):
    first, second = owned_directory(folder, "first"), owned_directory(folder, "second")
    certificates = Path(folder, "certificates")
    tool(binary, "cluster", "certificates", certificates, "node")
    certificates.chmod(0o755)
    peer_port = free_port()
    flags = ["--cluster-port", str(peer_port), "--cluster-tls-key-file", certificates / "node.key",
             "--cluster-tls-cert-file", certificates / "node.crt",
             "--cluster-tls-ca-cert-file", certificates / "ca.crt"]
    output = tool(binary, "cluster", "init", "--dir", first, *flags)
    expect_owned(first)
    expect("init finds no files of root: " + output, "chown -R" not in output)
    advice = "chown %d %s/node.key" % (OWNER[0], certificates)
    expect("init warns if the owner cannot read the key: " + output, (advice in output) == IS_ROOT)
    for file in certificates.iterdir():
        os.chown(file, *OWNER)
    output = tool(binary, "cluster", "recover", "--force-single", "--dir", first, *flags)
    expect("a readable key gives no warning: " + output, "chown" not in output)
    expect_owned(first)
    with server_of_owner(binary, first, flags) as server, server.connect() as client:
        eventually("the owner's node accepts a write",
                   lambda: client.command("SET", "key", "value") == "OK", PATIENCE_S)
        # This directory does not exist yet, so it gets the owner of its parent.
        tool(binary, "cluster", "join", f"127.0.0.1:{peer_port}", "--dir", second / "new", *flags,
             "--cluster-port", str(free_port()))
        expect_owned(second)


def case_cluster_from_copied_data(binary, folder):
    data = owned_directory(folder, "data")
    with ServerProcess(binary, folder=str(data)) as server:
        expect("a server of root warns", ("chown -R" in server.output()) == IS_ROOT)
    tool(binary, "cluster", "certificates", folder, "node")
    output = tool(binary, "cluster", "init", "--dir", data, *CERTIFICATES_BESIDE)
    expect("init warns of root's files: " + output,
           (f"chown -R {OWNER[0]} {data}" in output) == IS_ROOT)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
