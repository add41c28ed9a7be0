#!/usr/bin/env python3
"""Runs clusters of real processes through situations in which other replicated stores have failed.

The numbered cases are the acceptance situations of the cluster's design. Every case is short by
default, and then makes no claim about time. `--full` runs them at full length, which takes more
than an hour, and also checks the failover time and that heavy work causes no election.
"""

import sys

import bootstrap_cases
import export_cases
import feature_cases
import full_disk_cases
import health_cases
import hot_key_cases
import monitoring_cases
import operation_cases
import peer_port_cases
import primary_cases
import reachability_cases
import recovery_cases
import repair_cases
import restore_cases
import routing_cases
import safety_cases
import sentinel_cases
import settings_cases
import type_cases
from harness.cases import ONLY, cases_in, option, run_campaign
from stage import run_on_stage

MODULES = (bootstrap_cases,
           safety_cases, recovery_cases, operation_cases, feature_cases, peer_port_cases,
           restore_cases, primary_cases, monitoring_cases, reachability_cases, health_cases,
           export_cases, routing_cases, repair_cases, full_disk_cases, settings_cases,
           hot_key_cases, sentinel_cases, type_cases)
CASES = [case for module in MODULES for case in cases_in(vars(module))]


OPTIONS = [
    ONLY,
    option("--full", action="store_true", help="run the cases at full length"),
    option("--kills", type=int, help="for failover_time (2, or 100 with --full)"),
    option("--megabytes", type=int, help="for join_under_load (8, or 1024)"),
    option("--minutes", type=float, default=60, help="for situation 8 with --full"),
]


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, lambda options: run_on_stage(CASES, options), options=OPTIONS))
