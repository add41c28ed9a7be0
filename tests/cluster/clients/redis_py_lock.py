"""Each step takes a new lock, which must stay with its holder until the end."""

from redis import Redis, RedisError
from steps import URL, repeat

client = Redis.from_url(URL)
locks = {}


def step(number):
    locks[number] = client.lock("redis-py-lock:%d" % number, timeout=3600)
    if not locks[number].acquire(blocking=False):
        # The client sends a command again after a lost connection, and then finds its own lock.
        raise RedisError("the new lock is taken")


for number in repeat(step, RedisError):
    rival = client.lock(locks[number].name, timeout=3600)
    assert not rival.acquire(blocking=False), "lock %d has two holders" % number
    locks[number].release()
    assert rival.acquire(blocking=False), "lock %d is not released" % number
