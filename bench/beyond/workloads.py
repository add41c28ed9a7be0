"""The data sets and workloads of the benchmark, and the ratios to Kvrocks that they aim for."""

from typing import NamedTuple

HASHES = 240  # This must equal kHashes in collection_load.cc.
CLIENTS = 32
BATCH = 16
# Small values come in so many times the number, or most data sets would fit into memory.
MORE_OF_SMALL_VALUES = 4
LONGEST_START_SECONDS = 3  # This is the target for a start after kill -9.
# These are the targets for uniform GETs on the slow disk, by its reads a second.
SLOW_DISK_TARGETS = {16_000: 1.2, 3_000: 0.95}


class Workload(NamedTuple):
    name: str
    title: str
    target: float | None  # This is the lowest ratio of throughput to Kvrocks's.
    p99_target: float = 1  # This is the highest ratio of p99 latency to Kvrocks's.
    writes: bool = True
    batch: int = BATCH
    load: str = ""  # This is the WORK of collection_load.cc if that is not the name.
    beside: tuple[str, ...] = ()  # One client runs each of these meanwhile, and their p99 counts.

    @property
    def work(self) -> str:
        return self.load or self.name


class DataSet(NamedTuple):
    keys: int
    elements_per_key: int  # --scale multiplies this number.
    fill: str  # The fill gets a row in the table if it is one of the workloads.
    workloads: list[Workload]  # They must run in this order.
    write_buffer_mb: int = 8  # This is the size of one of Kvrocks's write buffers.
    fill_clients: int = 1  # One client keeps the elements in order.
    fill_batch: int = BATCH


# In the first two data sets, each element is a key.
DATA_SETS = [
    DataSet(1, 1_200_000, "fill-strings", [
        Workload("fill-strings", "SET of new keys, up to {size} strings", 1.7),
        Workload("zipf", "90% GET and 10% SET, Zipf 0.99 over {size} strings", 1.7),
        Workload("get", "GET, uniform over {size} strings", 1.4, 1.2, writes=False),
        Workload("get-unpipelined", "GET without a pipeline, uniform over {size} strings",
                 1.2, 1.2, writes=False, batch=1, load="get"),
        Workload("set", "SET, uniform over {size} strings", 1.5),
        Workload("hot-keys", "The p99 of INCR; GET on hot keys, beside that SET", None,
                 load="set", beside=("hot-incr", "hot-get")),
        # This comes last so that the other rows meet no TTLs. A TTL may add 20% to a SET's cost.
        Workload("set-ttl", "SET with a TTL of 12 to 24 hours, uniform over {size} strings",
                 1.25)],
            write_buffer_mb=16, fill_clients=CLIENTS),
    DataSet(1, 120_000, "fill-small-hashes", [
        Workload("hset-small", "HSET, uniform over {size} hashes of 10 fields", 1.3)],
        write_buffer_mb=16),
    DataSet(1, 800_000, "rpush", [
        Workload("rpush", "RPUSH to one list, up to {size} items", 3),
        Workload("rpush-lpop", "RPUSH and LPOP on a list of {size} items", 3)],
        fill_clients=CLIENTS),
    # A stream takes only one entry in each command.
    DataSet(1, 800_000, "fill-stream", [
        Workload("xadd-xrange", "XADD and XRANGE of 10 at a random ID, stream of {size} entries",
                 2)], fill_batch=512),
    DataSet(HASHES, 5000, "fill-hashes", [
        Workload("hget", "HGET, uniform over {keys} hashes of {size} fields", 1.5, writes=False),
        Workload("hset", "HSET of an existing field, {keys} hashes of {size} fields", 1.4)]),
    # ZRANGE goes by score because Kvrocks finds a rank by walking from the start of the set.
    DataSet(1, 1_310_720, "fill-zset", [
        Workload("zscore", "ZSCORE, uniform over {size} members", 1.2, writes=False),
        Workload("zrange", "ZRANGE of 10 at a random score, {size} members", 1.1, writes=False),
        Workload("zadd", "ZADD of a random new score, {size} members", 0.9, 2)]),
]
