"""Huey's own consumer program runs jobs, and must not end during a failover."""

from huey import RedisExpireHuey
from redis import RedisError
from steps import URL, run_jobs
from workers import start_worker

huey = RedisExpireHuey("huey_jobs", url=URL)


@huey.task()
def negate(number):
    return -number


if __name__ == "__main__":
    import huey_jobs  # The consumer finds a job by the name of its module.
    results = {}
    start_worker("huey.bin.huey_consumer", "huey_jobs.huey", "--quiet")
    run_jobs(lambda n: results.update({n: huey_jobs.negate(n).id}),
             lambda n: huey.result(results[n], preserve=True) == -n, RedisError)
