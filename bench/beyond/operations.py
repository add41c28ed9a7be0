"""A backup and a new replica, which run beside the steady load of bench/cache.py."""

import contextlib
import os
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator

from harness.checks import eventually, expect
from harness.replication import catch_up, info, run, syncs
from harness.server_process import ServerProcess

from .report import progress

BACKUP_PERIOD, REPLICA_PERIOD = 3, 5
LONGEST_SECONDS = 3600


class Operations:
    """It does nothing unless it `is_wanted`. An operation that fails ends the benchmark."""

    def __init__(self, server: ServerProcess, parent: str | None, is_wanted: bool) -> None:
        self.server, self.parent, self.is_wanted = server, parent, is_wanted
        self.replica: ServerProcess | None = None
        self.stack = contextlib.ExitStack()

    def __enter__(self) -> "Operations":
        return self

    def __exit__(self, error_type: object, *_: object) -> None:
        with self.stack:
            if self.replica and not error_type:
                catch_up(self.server, self.replica)
                expect("one synchronization was enough", syncs(self.server)[0] == 1)
                progress(f"The replica has caught up, and has {run(self.replica, 'DBSIZE'):,} of "
                         f"{run(self.server, 'DBSIZE'):,} keys.")

    @contextlib.contextmanager
    def beside(self, period: int) -> Iterator[None]:
        """Begins the operation of this period. Leaving the block waits for its end."""
        operation = {BACKUP_PERIOD: self.back_up, REPLICA_PERIOD: self.add_replica}.get(period)
        with ThreadPoolExecutor(1) as thread:
            running = thread.submit(operation) if operation and self.is_wanted else None
            yield
        if running:
            running.result()

    def new_folder(self) -> tempfile.TemporaryDirectory[str]:
        return tempfile.TemporaryDirectory(prefix="holdfast-bench-", dir=self.parent)

    def back_up(self) -> None:
        began = time.monotonic()
        with self.new_folder() as folder, self.server.connect(timeout_s=LONGEST_SECONDS) as client:
            client.must("BACKUP", "TO", os.path.join(folder, "backup"))
            progress(f"The backup took {time.monotonic() - began:.0f} s.")

    def add_replica(self) -> None:
        began = time.monotonic()
        replica = self.replica = ServerProcess(self.server.binary, self.server.flags,
                                               self.stack.enter_context(self.new_folder()))
        self.stack.callback(replica.kill)
        run(replica, "REPLICAOF", "127.0.0.1", self.server.port)
        eventually("the link is up", lambda: info(replica)["master_link_status"] == "up",
                   LONGEST_SECONDS, longest_pause_s=1)
        progress(f"The synchronization took {time.monotonic() - began:.0f} s.")
