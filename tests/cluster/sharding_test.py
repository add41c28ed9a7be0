#!/usr/bin/env python3
"""Runs sharded clusters of real processes. The cases are in the files shard_*_cases.py.

Every case is short by default, and then makes no claim about time. `--full` runs them at full size.

Sharded clusters found themselves, serve both kinds of clients, share their settings, move slots,
and are backed up and restored. At full size, the moves carry data of 20 times maxmemory.
"""

import sys

from harness.cases import option
from stage import case_files, run_case_files

OPTIONS = [option("--full", action="store_true", help="run the cases at full size")]

if __name__ == "__main__":
    sys.exit(run_case_files(__doc__, case_files(sharded=True), OPTIONS))
