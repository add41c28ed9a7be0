"""Random configurations of the server, and what each of them allows the server to do."""

from swarm.model import DROPS_ALL, DROPS_EXPIRING, DROPS_NONE

MB = 1 << 20
YES_NO = ("yes", "no")
POLICIES = ("allkeys-lru", "allkeys-lfu", "allkeys-random", "allkeys-s3fifo",
            "allkeys-adaptive", "allkeys-adaptive") * 3 + (
    "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "volatile-adaptive",
    "volatile-adaptive", "noeviction")
RARE_SAVES, FREQUENT_SAVES = "3600 1", "1 20"

# Every start draws each of these. A value that is listed more often is drawn more often.
MAIN = {
    "eviction-action": ("spill", "spill", "drop"),
    "maxmemory": (8 * MB,) * 7 + (9 * MB, 12 * MB, 16 * MB, 24 * MB, 64 * MB, 0, 0),
    "maxmemory-policy": POLICIES,
    "appendonly": ("yes", "yes", "no"),
    "appendfsync": ("always", "everysec", "no"),
    "save": ("", "", RARE_SAVES, RARE_SAVES, FREQUENT_SAVES),
    "max-disk": (0,) * 6 + (4 * MB, 24 * MB, 96 * MB),
    "max-disk-policy": ("refuse", "drop-coldest"),
    "max-disk-admission": ("yes", "yes", "no"),
}

# A start draws a few of these, and CONFIG SET changes them. Parameters that are in none of the
# tables are set to the value that they have.
TUNING = {
    "maxmemory-samples": (1, 5, 64),
    "maxmemory-size-weight": (0, 50, 100),
    "maxmemory-eviction-tenacity": (0, 10, 100),
    "maxmemory-clients": (0, 2 * MB, "25%"),
    "client-output-buffer-limit": ("pubsub 2mb 0 0", "pubsub 32mb 8mb 60"),
    "auto-aof-rewrite-percentage": (0, 20, 100),
    "auto-aof-rewrite-min-size": (4 * MB, 64 * MB),
    "max-replay-time": (0, 50, 1000),
    "snapshot-keep": (1, 2, 3),
    "history-keep": (0, 2, 3600, "3600 always"),
    "stop-writes-on-bgsave-error": YES_NO,
    "rdbcompression": YES_NO,
    "compaction-rate-limit": (0, 10_000_000, 100_000_000),
    "cold-scrub-rate": (0, 400 << 10, 50 * MB),
    "warmup": YES_NO,
    "cold-collection-limit": (0, 1024 * MB),  # The model expects no refusal of a read.
    "lfu-log-factor": (0, 10, 100),
    "lfu-decay-time": (0, 1),
    "cache-advice": YES_NO,
    "lazyfree-lazy-user-flush": YES_NO,
    "hash-max-listpack-entries": (0, 4, 512),
    "hash-max-listpack-value": (0, 64, 4096),
    "list-max-listpack-size": (-5, -2, 3),
    "set-max-intset-entries": (0, 512),
    "set-max-listpack-entries": (0, 128),
    "set-max-listpack-value": (0, 64, 4096),
    "zset-max-listpack-entries": (0, 128),
    "zset-max-listpack-value": (0, 64, 4096),
    "hll-sparse-max-bytes": (0, 3000),
    "stream-node-max-bytes": (0, 100, 4096),
    "stream-node-max-entries": (0, 2, 100),
    "slowlog-log-slower-than": (-1, 0, 10000),
    "slowlog-max-len": (0, 128),
    "latency-monitor-threshold": (0, 1),
    "latency-tracking": YES_NO,
    "notify-keyspace-events": ("", "KEA", "EAnm"),
    "tracking-table-max-keys": (0, 10, 1_000_000),
    "loglevel": ("verbose", "notice"),
    "tcp-keepalive": (0, 300),
    "timeout": (0, 3600),
    "maxclients": (200, 1000),
}

# CONFIG SET cannot change these.
AT_START = {
    "io-threads": (1, 2, 0, 4),
    "cold-compression": ("zstd", "lz4"),
    "cold-read-threads": (0, 0, 1, 4),
    "cold-name-lists-from": (0, 0, 16 * MB),
    "aof-ring-size": (0, 0, 0, 256 << 10),
}

# A slow script must end in the bound for replies, so BUSY is never an expected reply.
FIXED = {"busy-reply-threshold": 3_600_000, "enable-debug-command": "yes"}

# These keep all keys in memory and in the log. A directory without a checkpoint has no tier then.
NO_TIER = {"eviction-action": "drop", "maxmemory": 0, "appendonly": "yes", "max-disk": 0}

# With --released, the test leaves these out, because the last release does not have them.
UNRELEASED = ("cold-name-lists-from",)


def as_released(settings):
    return {name: value for name, value in settings.items() if name not in UNRELEASED}


class Configuration(dict):
    """Parameters and their values."""

    @classmethod
    def draw(cls, rng):
        drawn = cls(FIXED)
        for name, values in {**MAIN, **AT_START}.items():
            drawn[name] = rng.choice(values)
        for name in rng.sample(list(TUNING), rng.randrange(8)):
            drawn[name] = rng.choice(TUNING[name])
        return drawn

    def flags(self, released=False):
        return [word for name, value in (as_released(self) if released else self).items()
                for word in ("--" + name, str(value))]

    @property
    def logs(self):
        return self["appendonly"] == "yes"

    @property
    def keeps_tier(self):
        """Whether a server that starts this way has a cold tier, which snapshots need."""
        return self["eviction-action"] == "spill" or (not self.logs and self["save"] != "")

    @property
    def keeps_nothing(self):
        return not self.logs and not self.keeps_tier

    @property
    def saves_by_itself(self):
        return self["save"] == FREQUENT_SAVES or self["max-disk"] != 0

    @property
    def evicts_any_key(self):
        return self["maxmemory-policy"].startswith("allkeys")

    @property
    def evicts_any_page(self):
        return self["eviction-action"] == "spill" and self.evicts_any_key

    @property
    def drops(self):
        """The volume is taken to be ample. An incident that fills it chooses the disk's policy."""
        if self["max-disk"] and self["max-disk-policy"] == "drop-coldest":
            return DROPS_EXPIRING if self["maxmemory-policy"].startswith("volatile") else DROPS_ALL
        if (self["eviction-action"] == "spill" or not self["maxmemory"]
                or self["maxmemory-policy"] == "noeviction"):
            return DROPS_NONE
        return DROPS_ALL if self.evicts_any_key else DROPS_EXPIRING

    @property
    def refusals(self):
        """The codes of the errors with which a command that adds data may be refused."""
        return {code for code, limit in (("OOM", "maxmemory"), ("MAXDISK", "max-disk"))
                if self[limit]}
