#!/usr/bin/env python3
"""Libraries of functions are replaced while the log is rewritten, or snapshots are made, and the
server is killed. After each start they are as they were last acknowledged, or shown.

  functions_test.py --self-test      redis-server, then with functions that nobody has asked for
"""

import argparse
import os
import random
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "compat"))

from resp import ConnectionLost, ReplyError  # noqa: E402
from seeds import default_seed  # noqa: E402
from server_process import (REDIS_SERVER, ServerFailed, ServerProcess,  # noqa: E402
                            add_server_argument, is_redis, logged, server_under_test)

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


def run_all(binary, options, seed, spare=0):
    problems = []
    stores = [[]] if is_redis(binary) else [[], ["--eviction-action", "drop"]]
    for policy in options.policies.split(","):
        for store in stores:
            found = run_kills(binary, options, logged(policy, store), seed, spare)
            problems += ["%s %s: %s" % (policy, " ".join(store), problem) for problem in found]
    return problems


def self_test(options, seed):
    if found := run_all(REDIS_SERVER, options, seed):
        print("SELF-TEST FAILED: redis-server does not pass: %s" % found)
        return 1
    if not run_all(REDIS_SERVER, options, seed, spare=1):
        print("SELF-TEST FAILED: a version that nobody had sent went unnoticed")
        return 1
    print("self-test passed")
    return 0


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--kills", type=int, default=8, help="for each policy and kind of store")
    parser.add_argument("--policies", default="always,everysec")
    parser.add_argument("--seed", type=int, default=None)
    parser.add_argument("--self-test", action="store_true")
    options = parser.parse_args()
    if not set(options.policies.split(",")) <= {"always", "everysec", "no"}:
        parser.error("--policies %s: choose from always, everysec and no" % options.policies)
    seed = default_seed() if options.seed is None else options.seed
    print("seed %d" % seed)
    if options.self_test:
        return self_test(options, seed)
    problems = run_all(server_under_test(options), options, seed)
    for problem in problems:
        print("PROBLEM (seed %d): %s" % (seed, problem))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
