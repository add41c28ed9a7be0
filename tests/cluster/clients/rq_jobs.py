"""RQ's own worker program runs jobs.

The worker exits on any error reply, including UNCERTAIN, so it needs a supervisor. It may be
started again once for each failover.
"""

import operator

from redis import Redis, RedisError
from rq import Queue
from rq.job import Job
from steps import FAILOVERS, URL, run_jobs
from workers import start_worker

client = Redis.from_url(URL)
queue = Queue(connection=client)
start_worker("rq.cli", "worker", "--url", URL, "--quiet", restarts=FAILOVERS)
run_jobs(lambda n: queue.enqueue(operator.neg, n, job_id="job-%d" % n, result_ttl=3600),
         lambda n: Job.fetch("job-%d" % n, client).return_value() == -n, RedisError)
