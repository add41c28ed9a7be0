"""Three real Sentinels with short timers, which fail over only when the operator expects it."""

import time

from harness.nodes import is_error
from harness.server_process import REDIS_SERVER
from operator_swarm.servers import Standalone

NAME = "main"
COUNT, QUORUM = 3, 2
NEVER_MS = 3_600_000
DOWN_AFTER_MS, FAILOVER_TIMEOUT_MS = 300, 2000
# After a stall of the machine, TILT mode would suspend the Sentinels for 30 seconds.
TIMERS = ("info-period", 500, "publish-period", 400, "ask-period", 200, "tilt-trigger", NEVER_MS)
SLOWER_AFTER_S = 8


class Sentinels:
    def __init__(self, deployment):
        self.deployment = deployment
        self.all = []

    def start(self):
        for number in range(1, COUNT + 1):
            sentinel = Standalone(REDIS_SERVER, self.deployment.folder, "sentinel%d" % number, {})
            sentinel.flags = ["--sentinel"]
            self.all.append(self.deployment.adopt(sentinel))
            sentinel.launch()
        self._tell("DEBUG", *TIMERS)

    def _tell(self, *words):
        for sentinel in self.all:
            sentinel.retry("SENTINEL", *words)

    def monitor(self, primary):
        """All Sentinels vote, but only the first has a quorum that lets it start a failover by
        itself. This avoids split votes, each of which would cost several seconds."""
        for sentinel in self.all:
            sentinel.retry("SENTINEL", "MONITOR", NAME, primary.host, primary.port,
                           QUORUM if sentinel is self.all[0] else COUNT + 1)
        self.set_timers(NEVER_MS)

    def remove(self):
        self._tell("REMOVE", NAME)

    def set_timers(self, down_after_ms, failover_timeout_ms=FAILOVER_TIMEOUT_MS):
        self._tell("SET", NAME, "down-after-milliseconds", down_after_ms,
                   "failover-timeout", failover_timeout_ms)

    def view(self, sentinel):
        """What a Sentinel knows about the primary. It is empty if the Sentinel watches none."""
        reply = sentinel.ask("SENTINEL", "MASTER", NAME)
        if reply is None or is_error(reply):
            return {}
        words = [word.decode() for word in reply]
        return dict(zip(words[::2], words[1::2]))

    def address_for_client(self, rng):
        """The port that a random Sentinel gives to a client, or None."""
        reply = rng.choice(self.all).ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)
        return int(reply[1]) if isinstance(reply, list) else None

    def agreed_port(self):
        """The primary's port if all Sentinels agree on it, know all others and plan nothing."""
        ports = set()
        for sentinel in self.all:
            view = self.view(sentinel)
            if ("failover_in_progress" in view["flags"] or "_down" in view["flags"]
                    or int(view["num-slaves"]) < self.deployment.REPLICAS
                    or int(view["num-other-sentinels"]) < COUNT - 1):
                return None
            ports.add(int(view["port"]))
        return ports.pop() if len(ports) == 1 else None

    def await_failover(self, probe, automatic=True, at_most_s=None, goes_on=False):
        """Lets the Sentinels fail over until `probe` is true, and returns whether it became so.
        With `goes_on`, they may continue afterwards.

        Sentinel promotes no replica that seems down, or whose link has been down for ten times
        `down-after-milliseconds`. With fixed short timers, a slow machine could thus prevent every
        failover. The timers therefore grow with the duration of the operation."""
        next_change = 0

        def done():
            nonlocal next_change
            elapsed_s = time.monotonic() - self.deployment.operation_began
            if elapsed_s >= next_change:
                next_change = max(2 * elapsed_s, elapsed_s + SLOWER_AFTER_S)
                share_ms = int(elapsed_s * 1000 / 4)
                self.set_timers(max(DOWN_AFTER_MS, share_ms) if automatic else NEVER_MS,
                                max(FAILOVER_TIMEOUT_MS, share_ms))
            return probe()

        if at_most_s:
            result = self.deployment.within(at_most_s, done)
        else:
            result = self.deployment.wait("the Sentinels complete a failover", done)
        if not goes_on:
            self.set_timers(NEVER_MS)
        return bool(result)
