#!/usr/bin/env python3
"""Tests the container image's entry point, settings and health check without a container.

The servers listen on a Unix socket instead of a port, because the image's `bind` is a wildcard.
container_run.py tests the real image, including the network and the memory limit.
"""

import contextlib
import os
import subprocess
import sys
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.resp import Client, encode
from harness.server_process import aof_check

ROOT = Path(__file__).resolve().parents[2]
ENTRYPOINT = ROOT / "tools/packaging/container/entrypoint"
PASSWORD = b"--s3cret \"'\\x41 $(id) #\xff\xc2\xa0\nport 1 "
EVERYWHERE, LOOPBACK = b"* -::*", b"127.0.0.1 -::1"


class Image:
    """Runs commands with the environment that the Dockerfile sets."""

    def __init__(self, binary, folder, **variables):
        self.folder = Path(folder)
        self.environment = {
            "PATH": os.pathsep.join([os.path.dirname(binary), os.path.dirname(aof_check()),
                                     os.environ["PATH"]]),
            "HOLDFAST_CONTAINER": "1", "HOLDFAST_HEALTH_SOCKET": self.folder.name, **variables}
        self.listening = ["--port", "0", "--unixsocket", "socket"]

    def run(self, *words):
        done = subprocess.run([ENTRYPOINT, *words], cwd=self.folder, env=self.environment,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60)
        return done.returncode, done.stdout.decode(errors="replace")

    def health(self):
        return self.run("holdfast-server", "health")

    def log(self):
        return (self.folder / "log").read_bytes()

    def connect(self):
        return Client(0, unix_path=str(self.folder / "socket"), timeout_s=60)

    @contextlib.contextmanager
    def started(self, *words):
        with open(self.folder / "log", "wb") as log:
            server = subprocess.Popen([ENTRYPOINT, *words, *self.listening], cwd=self.folder,
                                      env=self.environment, stdout=log, stderr=log)
        try:
            yield server
            server.terminate()
            expect("SIGTERM ends the server with status 0", server.wait(60) == 0)
        finally:
            server.kill()
            server.wait()

    @contextlib.contextmanager
    def serving(self, *words):
        with self.started(*words) as self.server:
            eventually("the server is ready or has ended",
                       lambda: b"Ready to" in self.log() or self.server.poll() is not None,
                       PATIENCE_S)
            expect("the server runs: %r" % self.log(), self.server.poll() is None)
            with self.connect() as client:
                yield client


def setting(client, name):
    return client.must("CONFIG", "GET", name)[1]


def case_commands(binary, folder):
    image = Image(binary, folder)
    for words, text in ((["--version"], "Holdfast"), (["aof-check", "--version"], "aof-check"),
                        (["cluster", "--help"], "certificates"), (["echo", "a  b"], "a  b")):
        status, output = image.run(*words)
        expect("%s prints %r: %s" % (words, text, output), status == 0 and text in output)


def case_valkey_cli(binary, folder):
    image = Image(binary, folder)
    with image.serving():
        result = image.run(ENTRYPOINT.with_name("valkey-cli"), "-s", "socket", "-t", "2", "ECHO",
                           "-t")
        expect("only the option -t is left out: %r" % (result,), result == (0, "-t\n"))


def case_password(binary, folder):
    file = Path(folder, "password")
    file.write_bytes(PASSWORD + b"\r\n")
    Path(folder, "redis.conf").write_text("requirepass old\n")
    for variables in ({"HOLDFAST_PASSWORD": PASSWORD},
                      {"HOLDFAST_PASSWORD": "", "HOLDFAST_PASSWORD_FILE": str(file)}):
        image = Image(binary, folder, **variables)
        with image.serving("redis.conf", "--loglevel", "debug") as client:
            expect("a login is needed", str(client.command("PING")).startswith("NOAUTH"))
            expect("the health check needs no login", image.health()[0] == 0)
            client.must("AUTH", PASSWORD)
            expect("the server is meant for the network", setting(client, "bind") == EVERYWHERE)
            expect("the process list hides the password",
                   b"s3cret" not in Path(f"/proc/{image.server.pid}/cmdline").read_bytes())
        expect("the log hides the password", b"s3cret" not in image.log())


def case_unusable_password(binary, folder):
    Path(folder, "empty").write_text("\n")
    for password, file, reason in (("", "s3cret", "No such file"), ("", folder, "Is a directory"),
                                   ("", "empty", "is empty"), ("s3cret", "empty", "is set too"),
                                   ("s3cret" * 700, "", "longer than 4096"),
                                   ("", "/dev/zero", "longer than 4096")):
        for container in ("1", ""):
            image = Image(binary, folder, HOLDFAST_CONTAINER=container, HOLDFAST_PASSWORD=password,
                          HOLDFAST_PASSWORD_FILE=file)
            status, output = image.run(*image.listening)
            expect("the start is refused with %r: %s" % (reason, output),
                   status == 1 and reason in output and "s3cret" not in output)


def case_rewrite(binary, folder):
    conf = Path(folder, "redis.conf")
    conf.write_text("daemonize yes\n")
    with Image(binary, folder, HOLDFAST_PASSWORD="s3cret").serving("redis.conf") as client:
        client.must("AUTH", "s3cret")
        client.must("CONFIG", "REWRITE")
    text = conf.read_text()
    expect("the file gets nothing from the environment: %s" % text,
           "s3cret" not in text and "\nbind " not in text and "daemonize yes\n" in text)


def case_arguments_of_tini(binary, folder):
    """Both programs are stand-ins that print their arguments."""
    for name, script in (("tini", 'echo "$*" >&2; shift 2; exec "$@"'),
                         ("holdfast-entrypoint", 'printf "%s\\0" "$@"; env >environment')):
        Path(folder, name).write_text("#!/bin/sh\n%s\n" % script)
        Path(folder, name).chmod(0o755)
    words = [b"--requirepass", PASSWORD, b"", *b"a b c d e f g h *".split()]
    done = subprocess.run([ENTRYPOINT.with_name("init"), *words], cwd=folder, capture_output=True,
                          env={"PATH": folder + os.pathsep + os.environ["PATH"]}, timeout=60)
    expect("tini gets no secret: %s" % done,
           done.stderr.startswith(b"-s --") and b"s3cret" not in done.stderr)
    expect("the entry point gets every word", done.stdout.split(b"\0")[:-1] == words)
    expect("it inherits no copy", b"HOLDFAST_WORD" not in Path(folder, "environment").read_bytes())


def case_network(binary, folder):
    image = Image(binary, folder, HOLDFAST_PASSWORD="")
    Path(folder, "users.acl").write_text("user app on >pw ~* +@all\n")
    for words, bind in ((["holdfast-server"], LOOPBACK), (["--protected-mode", "no"], EVERYWHERE),
                        (["--aclfile", "users.acl"], EVERYWHERE),
                        (["--protected-mode", "no", "--bind", "127.0.0.1"], b"127.0.0.1")):
        with image.serving(*words) as client:
            expect("%s gives bind %r" % (words, bind), setting(client, "bind") == bind)
        expect("the log explains a closed port, and only that",
               (b"There is no password" in image.log()) == (bind == LOOPBACK))


def case_configuration_file(binary, folder):
    Path(folder, "redis.conf").write_text("daemonize yes\ninclude memory.conf\n")
    Path(folder, "memory.conf").write_text("maxmemory 33mb\n")
    with Image(binary, folder).serving("redis.conf") as client:
        expect("the server stays in the foreground", setting(client, "daemonize") == b"no")
        expect("the file's maxmemory is kept", int(setting(client, "maxmemory")) == 33 << 20)


def case_configuration_file_of_any_name(binary, folder):
    Path(folder, "config").write_text("maxmemory 33mb\n")
    with Image(binary, folder).serving("./config") as client:
        expect("the file is read", int(setting(client, "maxmemory")) == 33 << 20)


def case_umask(binary, folder):
    for given, expected in (("0022", "0027"), ("0002", "0002")):
        _, output = Image(binary, folder).run(
            "sh", "-c", f'umask {given} && exec "$0" sh -c umask', ENTRYPOINT)
        expect("the umask %s becomes %s: %s" % (given, expected, output),
               output.strip() == expected)


def case_variables_of_other_images(binary, folder):
    password = {"REDIS_PASSWORD": "s3cret"}
    for variables in (password, {"VALKEY_EXTRA_FLAGS": "--requirepass s3cret"}):
        status, output = Image(binary, folder, **variables).run("--protected-mode", "no")
        expect("%s stops the start: %s" % (variables, output),
               status == 1 and "set HOLDFAST_PASSWORD" in output and "s3cret" not in output)
    # The start gets as far as the unusable directory if the password is in effect.
    for variables, words in ((password | {"HOLDFAST_PASSWORD": "s3cret"}, []),
                             (password, ["--requirepass", "s3cret"])):
        _, output = Image(binary, folder, **variables).run("--dir", "/dev/null/data", *words)
        expect("%s %s is accepted: %s" % (variables, words, output),
               "/dev/null/data" in output and "REDIS_PASSWORD" not in output)
    _, output = Image(binary, folder, REDIS_ARGS="--maxmemory 1gb").run("--version")
    expect("unread options get a warning: " + output, "does not read REDIS_ARGS" in output)


def case_outside_the_image(binary, folder):
    image = Image(binary, folder, HOLDFAST_CONTAINER="", HOLDFAST_HEALTH_SOCKET="",
                  HOLDFAST_PASSWORD="s3cret")
    with image.serving("--protected-mode", "no") as client:
        expect("a login is needed", str(client.command("PING")).startswith("NOAUTH"))
        client.must("AUTH", "s3cret")
        expect("bind has its usual default", setting(client, "bind") == LOOPBACK)
    expect("'health' is the name of a file", "CONFIG FILE ERROR" in image.health()[1])


def case_health(binary, folder):
    image = Image(binary, folder)
    status, output = image.health()
    expect("a missing server is unhealthy", status == 1 and "cannot be reached" in output)
    with image.serving("--maxclients", "1") as client:
        client.must("PING")
        expect("the check gives the reason", image.health() == (
            1, "The server has reached maxclients.\n"))
        client.must("CONFIG", "SET", "maxclients", "2")
        expect("the server becomes healthy", image.health() == (0, "The server is ready.\n"))


def case_health_while_loading(binary, folder):
    # The replay of this log would take minutes, and the stop interrupts it.
    Path(folder, "appendonly.aof").write_bytes(
        encode("SETBIT", "bits", 1 << 27, 1) + encode("BITOP", "NOT", "bits", "bits") * 100_000)
    image = Image(binary, folder, HOLDFAST_PASSWORD="s3cret")
    with image.started("holdfast-server"):
        eventually("the check says that the server is loading",
                   lambda: image.health() == (1, "The server is loading its data.\n"), PATIENCE_S)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
