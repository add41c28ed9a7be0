#!/usr/bin/env python3
"""Libraries of functions are replaced while the log is rewritten, or snapshots are made, and the
server is killed. After each start they are as they were last acknowledged, or shown.

  functions_test.py --self-test      redis-server, then with functions that nobody has asked for
"""

import random
import sys
import threading
import time

from harness.cases import option, run_campaign
from harness.resp import ConnectionLost, ReplyError
from harness.server_process import (REDIS_SERVER, ServerFailed, ServerProcess, is_redis, logged,
                                    surviving_kills)

LIBRARIES = 4
CODE = "#!lua name=lib%d\nredis.register_function('version%d', function() return %d end)"


class Versions:
    """One client replaces the libraries, another calls them; versions only grow, 0: deleted."""

    def __init__(self, server, seen, spare=0):
        self.server, self.spare = server, spare
        self.sent = dict(seen)  # what may be there
        self.least = dict(seen)  # acknowledged, or shown
        self.open = True
        self.problems = []

    def _guarded(self, work):
        try:
            with self.server.connect(timeout_s=60) as client:
                while self.open:
                    work(client)
        except (ConnectionLost, OSError):
            if self.open:
                self.problems.append("a client was disconnected")

    def _replace(self, client, rng):
        library = rng.randrange(LIBRARIES)
        version = self.sent[library] + 1 + self.spare
        self.sent[library] = version
        client.must("FUNCTION", "LOAD", "REPLACE", CODE % (library, library, version))
        self.least[library] = version

    def _look(self, client):
        for library in range(LIBRARIES):
            found = version_of(client, library)
            self.least[library] = max(self.least[library], found)

    def _save(self, client, rng):
        client.command(rng.choice(["BGSAVE", "BGREWRITEAOF"]))  # an error if one runs already
        time.sleep(rng.random() / 20)

    def run(self, rng, seconds):
        works = [lambda client: self._replace(client, rng), self._look,
                 lambda client: self._save(client, random)]
        threads = [threading.Thread(target=self._guarded, args=(work,)) for work in works]
        for thread in threads:
            thread.start()
        time.sleep(seconds)
        self.open = False
        self.server.kill()
        for thread in threads:
            thread.join()


def version_of(client, library):
    version = client.command("FCALL", "version%d" % library, 0)
    return 0 if isinstance(version, ReplyError) else version


def run_kills(binary, options, flags, seed, spare=0):
    rng = random.Random(seed)
    server = ServerProcess(binary, flags)
    seen = dict.fromkeys(range(LIBRARIES), 0)
    try:
        for number in range(options.kills):
            versions = Versions(server, seen, spare)
            versions.run(rng, rng.uniform(0.02, 0.3))
            server.start()
            with server.connect(timeout_s=60) as client:
                seen = {library: version_of(client, library) for library in range(LIBRARIES)}
            for library, version in seen.items():
                least, most = versions.least[library], versions.sent[library] - spare
                if not least <= version <= most:
                    versions.problems.append("kill %d: library %d has version %d, not %d to %d"
                                             % (number, library, version, least, most))
            if versions.problems:
                return versions.problems + [server.output()[-2000:]]
        return [] if any(seen.values()) else ["nothing was loaded"]
    except (ConnectionLost, ServerFailed, AssertionError) as error:
        return [repr(error), server.output()[-2000:]]
    finally:
        server.stop()


def run_all(binary, options, spare=0):
    policies = options.policies.split(",")
    if not set(policies) <= {"always", "everysec", "no"}:
        options.usage_error("--policies %s: choose from always, everysec and no" % options.policies)
    problems = []
    stores = [[]] if is_redis(binary) else [[], ["--eviction-action", "drop"]]
    for policy in policies:
        for store in stores:
            flags = logged(surviving_kills(binary, policy), store)
            found = run_kills(binary, options, flags, options.seed, spare)
            problems += ["%s %s: %s" % (policy, " ".join(store), problem) for problem in found]
    return problems


def self_test(options):
    if found := run_all(REDIS_SERVER, options):
        return ["redis-server does not pass: %s" % found]
    if not run_all(REDIS_SERVER, options, spare=1):
        return ["a version that nobody had sent went unnoticed"]
    return []


OPTIONS = [
    option("--kills", type=int, default=8, help="for each policy and kind of store"),
    option("--policies", default="always,everysec"),
]


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, lambda options: run_all(options.server, options),
                          options=OPTIONS, seed=True, self_test=self_test))
