#!/usr/bin/env python3
"""Runs clusters of real processes through situations in which other replicated stores have failed.

The numbered cases are the acceptance situations of the cluster's design. Every case is short by
default, and then makes no claim about time. `--full` runs them at full length, which takes more
than an hour, and also checks the failover time and that heavy work causes no election.

The cases are in the files *_cases.py whose names do not begin with shard_.

The cases with full disks and with nodes bound to 0.0.0.0 need root.

These commands run longer campaigns:

  situations_test.py --only failover --kills 100
  situations_test.py --only join_under_load --megabytes 1024
  situations_test.py --only 08 --full --minutes 5
  situations_test.py --only bootstrap_orders --full    all 48 combinations of starts and volumes
"""

import sys

from harness.cases import option
from stage import case_files, run_case_files

OPTIONS = [
    option("--full", action="store_true", help="run the cases at full length"),
    option("--kills", type=int, help="for failover_time (2, or 100 with --full)"),
    option("--megabytes", type=int, help="for join_under_load (8, or 1024)"),
    option("--minutes", type=float, default=60, help="for situation 8 with --full"),
]

if __name__ == "__main__":
    sys.exit(run_case_files(__doc__, case_files(sharded=False), OPTIONS))
