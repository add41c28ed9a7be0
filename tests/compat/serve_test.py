#!/usr/bin/env python3
"""tools/serve gives a store its `dir` only where the configuration names none, in whatever form
that was saved, and keeps its arguments out of the process list while it builds. What it would build
and start are stand-ins."""

import os
import shutil
import subprocess
import sys

from harness.cases import run_cases
from harness.checks import expect
from harness.server_process import REPOSITORY

SERVER = "build/release/server/holdfast-server"
TEXT = "# of ours\ntimeout 7\n%s\nport 7000\n"
FORMS = {
    "plain": lambda text: text.encode(),
    "windows": lambda text: text.replace("\n", "\r\n").encode(),
    "old mac": lambda text: text.replace("\n", "\r").encode(),
    "marked": lambda text: text.encode("utf-8-sig"),
    "UTF-16": lambda text: text.encode("utf-16"),
    "UTF-16 of big ends": lambda text: b"\xfe\xff" + text.encode("utf-16-be"),
}


def put(path, data, mode=0o644):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(data)
    os.chmod(path, mode)


def make_clone(folder):
    os.makedirs(folder + "/tools")
    shutil.copy(os.path.join(REPOSITORY, "tools", "serve"), folder + "/tools/serve")
    for program in ("tools/install-packages", "tools/build", SERVER):
        put(os.path.join(folder, program), b'#!/bin/sh\necho "$@"\n', 0o755)


def case_secrets(folder):
    make_clone(folder)
    put(folder + "/tools/build", b"#!/bin/sh\ncat /proc/$PPID/cmdline >&2\nenv >&2\n", 0o755)
    put(os.path.join(folder, SERVER), b'#!/bin/sh\nprintf "%s\\0" "$@"\n', 0o755)
    words = [b"--requirepass", b"s3cret '\" $(id) \xff\n*", b"--save", b""]
    run = subprocess.run([folder + "/tools/serve", *words], check=True, capture_output=True,
                         umask=0)
    expect("the build sees no secret", b"serve\0" in run.stderr and b"s3cret" not in run.stderr)
    expect("the server gets every word", run.stdout.split(b"\0")[-5:-1] == words)
    expect("the data directory is private", os.stat(folder + "/data").st_mode & 0o777 == 0o750)


def case_dir(folder):
    make_clone(folder)

    def gives_dir(text, form):
        put(folder + "/my.conf", form(text))
        run = subprocess.run([folder + "/tools/serve", "my.conf"], cwd=folder, check=True,
                             capture_output=True, text=True)
        return "--dir" in run.stdout

    put(folder + "/more.conf", b"dir /srv\n")
    for name, form in FORMS.items():
        expect("%s: none is named" % name, gives_dir(TEXT % "appendonly yes", form))
        for line in ("dir /srv", 'DIR "/srv"', "include more.conf", "dir=/srv",
                     "include=more.conf"):
            expect("%s: %s" % (name, line), not gives_dir(TEXT % line, form))
        expect("%s: the first line" % name, not gives_dir("dir /srv\n", form))


if __name__ == "__main__":
    sys.exit(1 if run_cases([case_dir, case_secrets], lambda case, folder: case(folder)) else 0)
