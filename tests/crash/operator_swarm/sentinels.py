"""Three real Sentinels with short timers, which fail over only when the operator expects it."""

import time

from nodes import is_error
from operator_swarm.servers import Standalone
from server_process import REDIS_SERVER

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
        self._tell("MONITOR", NAME, primary.host, primary.port, QUORUM)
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

    def await_failover(self, probe, down_after_ms=DOWN_AFTER_MS, at_most_s=None):
        """Lets the Sentinels fail over until `probe` is true, and returns whether it became so.

        On a slow machine, short timers can prevent every failover, because the replicas seem to be
        down or to have been disconnected for too long. The timers therefore grow with the wait."""
        began, factor = time.monotonic(), 1

        def done():
            nonlocal factor
            if time.monotonic() - began > factor * SLOWER_AFTER_S:
                factor *= 2
                self.set_timers(min(NEVER_MS, down_after_ms * factor * 2),
                                FAILOVER_TIMEOUT_MS * factor)
            return probe()

        self.set_timers(down_after_ms)
        if at_most_s:
            result = self.deployment.within(at_most_s, done)
        else:
            result = self.deployment.wait("the Sentinels complete a failover", done)
        self.set_timers(NEVER_MS)
        return bool(result)
