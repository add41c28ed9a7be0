"""Runs the worker program of a queue library beside a test program."""

import os
import subprocess
import sys
import threading


def start_worker(*arguments, restarts=0):
    """Runs `python -m ARGUMENTS` in this folder. If the worker ends more than `restarts` times,
    this program fails. clients_test.py ends the worker with the rest of the process group."""
    def supervise():
        for _ in range(restarts + 1):
            status = subprocess.call([sys.executable, "-B", "-m", *arguments],
                                     stdin=subprocess.DEVNULL,
                                     cwd=os.path.dirname(os.path.abspath(__file__)))
            print("step failed: the worker has ended with status %d" % status, flush=True)
        os._exit(1)

    threading.Thread(target=supervise, daemon=True).start()
