"""Celery's own worker program runs jobs, and must not end during a failover."""

from celery import Celery
from kombu.exceptions import OperationalError
from redis import RedisError
from steps import URL, run_jobs
from workers import start_worker

app = Celery("celery_jobs", broker=URL, backend=URL)
# Without this, the worker exits on any error reply, including UNCERTAIN.
app.conf.broker_channel_error_retry = True


@app.task(name="negate")
def negate(number):
    return -number


if __name__ == "__main__":
    start_worker("celery", "-q", "-A", "celery_jobs", "worker", "--concurrency", "1")
    run_jobs(lambda n: negate.apply_async((n,), task_id="job-%d" % n),
             lambda n: app.backend.get_task_meta("job-%d" % n, cache=False)["result"] == -n,
             RedisError, OperationalError)
