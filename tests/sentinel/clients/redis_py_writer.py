"""Writes through redis-py's Sentinel mode. ../writers.py describes the protocol."""

import itertools
import os
import select
import sys
import time

from redis import RedisError
from redis.sentinel import Sentinel

PAUSE_S = int(os.environ["PAUSE_MS"]) / 1000

sentinels = Sentinel([("127.0.0.1", int(port)) for port in os.environ["SENTINELS"].split()],
                     socket_timeout=2)
primary = sentinels.master_for("mymaster", password=os.environ["PASSWORD"], socket_timeout=5)
for number in itertools.count():
    if select.select([sys.stdin], [], [], PAUSE_S)[0]:
        break
    began = time.time()
    try:
        pipeline = primary.pipeline(transaction=False)
        pipeline.set("redis-py:%d" % number, number).execute_command("WAIT", 2, 50)
        _, replicas = pipeline.execute()
        print("ok %d %d %d %d" % (number, began * 1000, time.time() * 1000, replicas), flush=True)
    except RedisError as error:
        print("failed %d %r" % (number, error), flush=True)
