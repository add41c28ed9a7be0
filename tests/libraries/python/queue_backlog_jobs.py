"""The producer and the workers of bench/queue_backlog.py. This file is not a case of the catalogue.

  queue_backlog_jobs.py LIBRARY produce JOB_BYTES JOBS    enqueues the jobs 0 to JOBS - 1
  queue_backlog_jobs.py LIBRARY work JOB_BYTES PATH       runs jobs until the queue is empty

The program prints one line when it has imported its library, and starts when its input is closed.
The workers write to PATH the number of each job that arrived with the right body.
"""

import base64
import hashlib
import os
import sys
import time

WORKER_THREADS = 2
POLL_S = 0.1


class Dramatiq:
    """Dramatiq keeps the bodies in a hash and their random IDs in a list. It uses a Lua script."""

    def __init__(self, url, job):
        # With the default of two jobs for each thread, the workers would mostly sleep.
        os.environ["dramatiq_queue_prefetch"] = "64"
        import dramatiq
        from dramatiq.brokers.redis import RedisBroker

        self.broker = RedisBroker(url=url)
        self.actor = dramatiq.actor(job, broker=self.broker)
        self.worker = dramatiq.Worker(self.broker, worker_threads=WORKER_THREADS,
                                      worker_timeout=int(POLL_S * 1000))
        self.enqueue = self.actor.send

    def drain(self):
        self.worker.start()
        self.broker.join(self.actor.queue_name, interval=int(POLL_S * 1000))
        self.worker.stop()


class Huey:
    """Huey keeps the bodies in a list. It uses LPUSH and BRPOP."""

    def __init__(self, url, job):
        import huey

        self.huey = huey.RedisHuey("backlog", url=url, read_timeout=POLL_S)
        self.enqueue = self.huey.task()(job)

    def drain(self):
        consumer = self.huey.create_consumer(workers=WORKER_THREADS, periodic=False)
        consumer.start()
        while self.huey.pending_count():
            time.sleep(POLL_S)
        consumer.stop(graceful=True)


LIBRARIES = {"dramatiq": Dramatiq, "huey": Huey}


def body_of(number, size):
    """Returns text that differs for each job and that the cold tier cannot compress much."""
    return base64.b64encode(hashlib.shake_128(b"%d" % number).digest(size))[:size].decode()


def main():
    name, role, size, argument = sys.argv[1:]
    done = []

    def job(number, body):
        if body == body_of(number, int(size)):
            done.append(number)

    library = LIBRARIES[name](os.environ["REDIS_URL"], job)
    print("ready", flush=True)
    sys.stdin.read()
    if role == "produce":
        for number in range(int(argument)):
            library.enqueue(number, body_of(number, int(size)))
    else:
        library.drain()
        with open(argument, "w") as output:
            output.writelines("%d\n" % number for number in done)


if __name__ == "__main__":
    main()
