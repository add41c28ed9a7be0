"""The producer and the workers of bench/queue_move.py. This file is not a case of the catalogue.

It enqueues numbered jobs with Dramatiq until its input is closed, and runs them meanwhile. It then
waits for the queue to empty, and prints the numbers of jobs, of lost ones and of repeated ones.
"""

import collections
import os
import sys
import threading
import time

import dramatiq
import redis
from dramatiq.brokers.redis import RedisBroker

DRAIN_TIMEOUT_MS = 60_000


def main():
    runs = collections.Counter()
    broker = RedisBroker(url=os.environ["REDIS_URL"])

    @dramatiq.actor(broker=broker)
    def job(number):
        time.sleep(0.004)  # The workers are slower than the producer, so a backlog moves too.
        runs[number] += 1

    worker = dramatiq.Worker(broker, worker_threads=2, worker_timeout=100)
    worker.start()
    ending = threading.Thread(target=sys.stdin.read)
    ending.start()
    jobs = 0
    while ending.is_alive():
        try:
            job.send(jobs)
            jobs += 1
        except redis.ConnectionError:
            pass  # The job was not acknowledged, so the application sends it again.
        time.sleep(0.001)
    broker.join(job.queue_name, timeout=DRAIN_TIMEOUT_MS)
    worker.stop()
    print(jobs, sum(runs[number] == 0 for number in range(jobs)),
          sum(count > 1 for count in runs.values()))


if __name__ == "__main__":
    main()
