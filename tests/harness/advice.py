"""Sends a trace through a server, and reads its hit ratio and its cache advice."""

import random
from collections.abc import Sequence

from harness.resp import Client

KEYS_PER_CALL = 100
READ_THROUGH = """
local bytes, random_bytes, at = tonumber(ARGV[1]), ARGV[3], 0
local value = string.rep('v', bytes)
for key in string.gmatch(ARGV[2], '%d+') do
  if not redis.call('GET', key) then
    redis.call('SET', key, random_bytes and string.sub(random_bytes, at + 1, at + bytes) or value)
    at = at + bytes
  end
end"""


def read_through(client: Client, trace: Sequence[int], value_bytes: int,
                 compressible: bool = True) -> None:
    """Reads each key, and writes it if it is missing, as an application uses a cache."""
    script = client.must("SCRIPT", "LOAD", READ_THROUGH)
    for at in range(0, len(trace), KEYS_PER_CALL):
        values = [] if compressible else [random.randbytes(value_bytes * KEYS_PER_CALL)]
        client.must("EVALSHA", script, 0, value_bytes,
                    " ".join(map(str, trace[at:at + KEYS_PER_CALL])), *values)


def total_hit_ratio(client: Client) -> float:
    """Returns the share of all lookups that found their key, in memory or on disk."""
    info = client.info("stats")
    hits, misses = int(info["keyspace_hits"]), int(info["keyspace_misses"])
    return hits / (hits + misses)


def real_hit_ratio(client: Client) -> float:
    """Returns the share of all lookups that were answered from memory."""
    return total_hit_ratio(client) * float(client.info("tiering")["hot_hit_ratio"])


def advice_rows(client: Client, first_field: str) -> list[dict[str, str]]:
    return [dict(field.split("=") for field in value.split(","))
            for value in client.info("advice").values() if value.startswith(first_field + "=")]


def predictions(client: Client) -> dict[tuple[str, float], float]:
    """Returns the advised hit ratios by policy and memory factor."""
    rows = advice_rows(client, "policy")
    return {(row["policy"], float(row["memory_factor"])): float(row["hit_ratio"]) for row in rows}


def disk_predictions(client: Client) -> dict[float, float]:
    """Returns the advised hit ratios by disk factor."""
    rows = advice_rows(client, "disk_factor")
    return {float(row["disk_factor"]): float(row["hit_ratio"]) for row in rows}
