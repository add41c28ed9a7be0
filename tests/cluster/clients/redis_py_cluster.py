"""redis-py's cluster client writes keys of many slots, and no acknowledged one is lost."""

from redis.cluster import RedisCluster
from redis.exceptions import RedisClusterException, RedisError
from steps import PORT, repeat

client = RedisCluster(host="127.0.0.1", port=PORT, decode_responses=True)
assert (len(client.get_primaries()), len(client.get_replicas())) == (1, 2)
for number in repeat(lambda n: client.set("redis-py:%d" % n, n),
                     (RedisError, RedisClusterException)):
    assert client.get("redis-py:%d" % number) == str(number), "write %d is lost" % number
