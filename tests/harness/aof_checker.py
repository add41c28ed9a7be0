"""Runs aof-check, and checks its exit status."""

import subprocess

from harness.checks import PATIENCE_S, expect
from harness.server_process import aof_check


def run_aof_check(*arguments, status=0, program=None, wrapper=(), **options):
    """Returns the completed process, whose output is text. The status None accepts any status.

    `wrapper` is a command that starts the program, and `options` are those of subprocess.run."""
    program = program or aof_check()
    expect("aof-check is built", program)
    defaults = {"stdin": None if "input" in options else subprocess.DEVNULL, "text": True,
                "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "timeout": PATIENCE_S}
    run = subprocess.run([*wrapper, program, *map(str, arguments)], check=False,
                         **defaults | options)
    expect(f"aof-check {arguments} exits with {run.returncode} instead of {status}:\n"
           f"{run.stdout}{run.stderr or ''}", status in (None, run.returncode))
    return run
