"""Dramatiq's worker threads go on running jobs."""

import dramatiq
from dramatiq.brokers.redis import RedisBroker
from redis import RedisError
from steps import URL, run_jobs

broker = RedisBroker(url=URL)
dramatiq.set_broker(broker)
done = set()


@dramatiq.actor
def note(number):
    done.add(number)


dramatiq.Worker(broker, worker_threads=1, worker_timeout=100).start()
run_jobs(note.send, done.__contains__, RedisError)
