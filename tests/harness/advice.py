"""Sends a trace through a server, and reads its hit ratio and its cache advice."""

from collections.abc import Sequence

from harness.resp import Client

KEYS_PER_CALL = 100
READ_THROUGH = """
local value = string.rep('v', ARGV[1])
for key in string.gmatch(ARGV[2], '%d+') do
  if not redis.call('GET', key) then redis.call('SET', key, value) end
end"""


def read_through(client: Client, trace: Sequence[int], value_bytes: int) -> None:
    """Reads each key, and writes it if it is missing, as an application uses a cache."""
    script = client.must("SCRIPT", "LOAD", READ_THROUGH)
    for at in range(0, len(trace), KEYS_PER_CALL):
        client.must("EVALSHA", script, 0, value_bytes,
                    " ".join(map(str, trace[at:at + KEYS_PER_CALL])))


def figures(client: Client, *sections: str) -> dict[str, str]:
    lines = client.must("INFO", *sections).decode().splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


def real_hit_ratio(client: Client) -> float:
    """Returns the share of all lookups that were answered from memory."""
    info = figures(client, "stats", "tiering")
    hits, misses = int(info["keyspace_hits"]), int(info["keyspace_misses"])
    return hits * float(info["hot_hit_ratio"]) / (hits + misses)


def predictions(client: Client) -> dict[tuple[str, float], float]:
    """Returns the advised hit ratios by policy and memory factor."""
    rows = [dict(field.split("=") for field in value.split(","))
            for value in figures(client, "advice").values() if value.startswith("policy=")]
    return {(row["policy"], float(row["memory_factor"])): float(row["hit_ratio"]) for row in rows}
