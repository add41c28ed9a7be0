"""Runs a command for a bounded time, and ends whatever it has started and left."""

import contextlib
import os
import signal
import subprocess
from collections.abc import Mapping, Sequence
from dataclasses import dataclass


@dataclass(frozen=True)
class Ended:
    status: int | None  # None: its time was over
    said: str


def end_group(leader: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(leader, signal.SIGKILL)


def run_bounded(arguments: Sequence[str], timeout_s: float, folder: str | None = None,
                environment: Mapping[str, str] | None = None) -> Ended:
    with subprocess.Popen(arguments, cwd=folder, env=os.environ | (environment or {}),
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace",
                          start_new_session=True) as process:
        try:
            said, _ = process.communicate(timeout=timeout_s)
            return Ended(process.returncode, said)
        except subprocess.TimeoutExpired:
            end_group(process.pid)
            return Ended(None, process.communicate()[0])
        finally:
            end_group(process.pid)
