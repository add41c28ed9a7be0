#!/usr/bin/env python3
"""The AOF is synced every second although the wall clock is set back.

The server's clock runs an hour ahead of the kernel's. A wait until a time on the wall clock
therefore lasts an hour too long, as it does if the clock is set back during the wait.
"""

import sys
from pathlib import Path

from harness.cases import cases_in, run_suite
from harness.checks import eventually
from harness.replication import info, run
from harness.server_process import ServerProcess, logged
from harness.shifted_clock import ShiftedClock

HOUR_S = 3600


def case_syncs_go_on(binary, folder):
    clock = ShiftedClock(Path(folder))
    clock.jump(2 * HOUR_S)
    with ServerProcess(binary, logged("everysec"), wrapper=clock.wrapper) as server:
        for number in range(2):
            run(server, "SET", "key", number)
            eventually("the write is synced",
                       lambda: info(server, "persistence")["aof_unsynced_bytes"] == "0")
            clock.jump(-HOUR_S)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
