#!/usr/bin/env python3
"""Runs sharded clusters of real processes. The cases are in the files shard_*_cases.py.

Every case is short by default, and then makes no claim about time. `--full` runs them at full size.
"""

import glob
import importlib
import os
import sys

from harness.cases import ONLY, cases_in, option, run_campaign
from stage import run_on_stage

FILES = sorted(glob.glob(os.path.join(os.path.dirname(__file__), "shard_*_cases.py")))
MODULES = [importlib.import_module(os.path.basename(path)[:-3]) for path in FILES]
CASES = [case for module in MODULES for case in cases_in(vars(module))]
OPTIONS = [ONLY, option("--full", action="store_true", help="run the cases at full size")]

if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, lambda options: run_on_stage(CASES, options), options=OPTIONS))
