#!/usr/bin/env python3
"""The commands of docs/getting-started.md print what that page says.

    python3 tests/compat/getting_started_test.py [--server PATH] [--self-test]

The test follows the page from top to bottom, with free ports in place of the page's. The server
runs in the background, and all other commands run in one shell whose output is a terminal. On the
page, `...` stands for any lines, or for a part of a line. Exit code 1 if a command fails or prints
something else.
"""

import os
import pty
import re
import select
import subprocess
import sys
import tempfile
import urllib.request
from functools import partial

from harness.cases import PROBLEMS, run_campaign
from harness.checks import PATIENCE_S, eventually, expect
from harness.server_process import REPOSITORY, aof_check, free_port, server_under_test

PAGE = os.path.join(REPOSITORY, "docs", "getting-started.md")
STEP = re.compile(r"^```(text|console)\n(.*?)^```|<(http://localhost[^>]*)>", re.M | re.S)
PORT = re.compile(r"\b(?:6390|9190)\b")
# These fields depend on timing, so they need only be within a factor of two of the page's.
MEASURED = re.compile(r"^(used_memory_human|hot_keys|cold_keys):([\d.]+)", re.MULTILINE)
STOPS_SERVER = re.compile(r"^kill |\bSHUTDOWN\b")
END = re.compile(r"exit status of the command: (\d+)\r*\n")


def matches(shown, printed):
    """Whether the output of a command is what the page shows."""
    pattern = "".join("(?:.*\n)*" if line == "..."
                      else re.escape(line).replace(r"\.\.\.", ".*") + "\n"
                      for line in MEASURED.sub(r"\1:", shown).splitlines())
    figures = zip(MEASURED.findall(shown), MEASURED.findall(printed))
    return bool(re.fullmatch(pattern, MEASURED.sub(r"\1:", printed))) and all(
        float(said) / 2 <= float(real) <= float(said) * 2 for (_, said), (_, real) in figures)


class Terminals:
    """The reader's two terminals: one runs the server, and the other a shell.

    `prefix` comes before the server's command, and `shell` is the command of the other terminal.
    """

    def __init__(self, folder, prefix, shell):
        self.log = os.path.join(folder, "server.log")
        self.prefix = prefix
        self.server = None
        self.screen, terminal = pty.openpty()
        self.shell = subprocess.Popen(shell, stdin=subprocess.PIPE, text=True, stdout=terminal,
                                      stderr=terminal)
        os.close(terminal)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in filter(None, (self.server, self.shell)):
            process.kill()
            process.communicate()
        os.close(self.screen)

    def server_output(self):
        with open(self.log, encoding="utf-8") as log:
            return log.read()

    def start_server(self, command):
        expect("the first terminal is free", self.server is None)
        with open(self.log, "w", encoding="utf-8") as log:
            self.server = subprocess.Popen(self.prefix + command.split(), stdout=log, stderr=log)
        eventually("the server starts or exits", lambda: self.server.poll() is not None
                   or "Ready to accept connections" in self.server_output(), PATIENCE_S)
        expect("the server starts:\n" + self.server_output(), self.server.poll() is None)

    def run(self, command):
        """Returns what the command has printed."""
        self.shell.stdin.write(f'{{ {command}\n}} </dev/null\n'
                               'echo "exit status of the command: $?"\n')
        self.shell.stdin.flush()
        printed = ""
        while not (end := END.search(printed)):
            expect(f"`{command}` ends", select.select([self.screen], [], [], PATIENCE_S)[0])
            printed += os.read(self.screen, 65536).decode(errors="replace")
        printed = printed[:end.start()].replace("\r", "")
        expect(f"`{command}` succeeds:\n{printed}", end[1] == "0")
        if STOPS_SERVER.search(command):
            self.server.wait(PATIENCE_S)
            self.server = None
        return printed

    def type(self, block):
        for command, shown in re.findall(r"^\$ (.*)\n((?:[^$].*\n)*)", block, re.MULTILINE):
            if command.startswith("holdfast-server "):
                self.start_server(command)
                continue
            printed = self.run(command)
            expect(f"`{command}` prints:\n{shown}but it printed:\n{printed}",
                   matches(shown, printed))


def local_terminals(server, folder):
    """Returns terminals in an empty directory, with the programs under test on their path."""
    programs = os.path.join(folder, "bin")
    directory = os.path.join(folder, "demo")
    os.mkdir(programs)
    os.mkdir(directory)
    os.symlink(server, os.path.join(programs, "holdfast-server"))
    os.symlink(os.path.abspath(aof_check()), os.path.join(programs, "aof-check"))
    prefix = ["env", f"--chdir={directory}", f"PATH={programs}:{os.environ['PATH']}"]
    return Terminals(folder, prefix, [*prefix, "bash", "-o", "pipefail"])


def open_status_page(url):
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with browser.open(url, timeout=PATIENCE_S) as response:
        expect("the address leads to the status page", b"<title>Holdfast" in response.read())


def follow(page, open_terminals):
    """Returns the problems: none, or that of the first step that goes wrong."""
    ours = {port: str(free_port()) for port in ("6390", "9190")}
    steps = STEP.findall(PORT.sub(lambda port: ours[port[0]], page))
    try:
        expect("the page has a configuration, commands and an address",
               {kind for kind, _, _ in steps} == {"text", "console", ""})
        with tempfile.TemporaryDirectory(prefix="holdfast-getting-started-") as folder:
            with open_terminals(folder) as terminals:
                for kind, block, url in steps:
                    if kind == "text":
                        terminals.run(block.strip())
                    elif kind == "console":
                        terminals.type(block)
                    else:
                        open_status_page(url)
    except PROBLEMS as problem:
        return [str(problem)]
    return []


def read_page():
    with open(PAGE, encoding="utf-8") as file:
        return file.read()


def self_test(options):
    problems = [f"{printed!r} passes for {shown!r}" for shown, printed in (
        ("hot_keys:20000\n", "hot_keys:100001\n"), ("...\nOK\n", "OK\nERR\n"), ("", "ERR\n"),
    ) if matches(shown, printed)]
    found = follow(read_page().replace("hello\nOK\n", "hello\nQUEUED\n"),
                   partial(local_terminals, server_under_test(options)))
    if not found or "but it printed:\nOK" not in found[0]:
        problems.append(f"a wrong reply on the page is not found: {found}")
    return problems


if __name__ == "__main__":
    sys.exit(run_campaign(
        __doc__, lambda options: follow(read_page(), partial(local_terminals, options.server)),
        self_test=self_test))
