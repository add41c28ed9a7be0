"""The side of the Python programs in the protocol that clients_test.py describes."""

import itertools
import os
import select
import sys
import time

PORT = int(os.environ["REDIS_PORT"])
URL = os.environ["REDIS_URL"]
FAILOVERS = int(os.environ["FAILOVERS"])
PAUSE_S = 0.05
JOB_WAIT_S = 3


def repeat(step, errors):
    """Calls `step` with 0, 1, 2 and so on until the standard input ends. Returns the numbers of
    the steps that succeeded. A step may fail with one of `errors`."""
    succeeded = []
    for number in itertools.count():
        if select.select([sys.stdin], [], [], PAUSE_S)[0]:
            return succeeded
        try:
            step(number)
        except errors as error:
            print("step failed: %s: %s" % (type(error).__name__, error), flush=True)
        else:
            succeeded.append(number)
            print("step ok", flush=True)


def run_jobs(enqueue, has_run, *errors):
    """Each step enqueues a job and waits until a worker has run it.

    A worker that does not learn which job it has taken cannot run it. These queues deliver such a
    job again only after minutes, or never, so one job may be left for each failover.
    """
    acknowledged = []

    def step(number):
        enqueue(number)
        acknowledged.append(number)
        deadline = time.monotonic() + JOB_WAIT_S
        while not has_run(number):
            if time.monotonic() > deadline:
                raise TimeoutError("the job has not run")
            time.sleep(0.02)

    succeeded = repeat(step, (*errors, TimeoutError))
    left, deadline = acknowledged, time.monotonic() + 10 * JOB_WAIT_S
    while len(left := [number for number in left if not has_run(number)]) > FAILOVERS:
        assert time.monotonic() < deadline, "these jobs have not run: %s" % left
        time.sleep(PAUSE_S)
    assert not set(left) & set(succeeded), "results are lost: %s" % left
