"""The programs in clients/, which write through the Sentinel modes of client libraries.

A program sends `SET LIBRARY:N N` and `WAIT 2 50` in one pipeline, for N = 0, 1, 2 and so on, until
its standard input ends. It prints "ok N BEGAN_MS ENDED_MS REPLICAS" or "failed N REASON" for each.
"""

import collections
import os
import subprocess
import threading

from harness.checks import LONG_PATIENCE_S, PATIENCE_S, Failed, expect
from harness.installing import install
from harness.nodes import wait_for

CLIENTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "clients")
LIBRARIES = {
    "redis-py": ("python", ("redis==8.2.1",), "redis_py_writer.py"),
    "Jedis": ("java", ("redis.clients:jedis:6.0.0", "org.slf4j:slf4j-simple:1.7.36"),
              "JedisWriter.java"),
    "ioredis": ("javascript", ("ioredis@5.9.3",), "ioredis-writer.js"),
}
LIGHT_JVM = {"JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}

Write = collections.namedtuple("Write", "number began_ms ended_ms replicas")


def install_library(name, cache):
    """Returns the command that runs the library's program."""
    language, packages, file = LIBRARIES[name]
    return install(cache, LONG_PATIENCE_S, language, packages, os.path.join(CLIENTS, file))


class Writer:
    """One running program. `writes` lists its acknowledged writes."""

    def __init__(self, name, command, group, pause_ms):
        self.name, self.writes = name, []
        self._other_lines = collections.deque(maxlen=10)
        settings = {"SENTINELS": " ".join(str(each.port) for each in group.sentinels),
                    "PASSWORD": group.primary.password, "PAUSE_MS": str(pause_ms)}
        self._process = subprocess.Popen(
            command.arguments, env=os.environ | LIGHT_JVM | command.environment | settings,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self._process.stdout:
            if line.startswith("ok "):
                self.writes.append(Write(*map(int, line.split()[1:])))
            else:
                self._other_lines.append(line)

    def await_write(self, after_ms, replicas=0):
        """The first write that began after that time, and that so many replicas confirmed."""
        def find():
            expect("%s is running" % self.name, self._process.poll() is None)
            first = None
            for write in reversed(self.writes):
                if write.began_ms <= after_ms:
                    break
                first = write if write.replicas >= replicas else first
            return first
        try:
            return wait_for("%s has a write that %d replicas confirm" % (self.name, replicas), find)
        except Failed as failed:
            raise Failed("%s. Its last write is %s, and its last messages are:\n%s"
                         % (failed, self.writes[-1:], "".join(self._other_lines))) from None

    def finish(self):
        self._process.stdin.close()
        status = self._process.wait(PATIENCE_S)
        self._reader.join()
        expect("%s exits with 0: %s" % (self.name, "".join(self._other_lines)), status == 0)

    def close(self):
        self._process.kill()
        self._process.wait()

    def lost(self, server, writes):
        """Those of these writes that the server lacks."""
        missing = []
        for first in range(0, len(writes), 500):
            batch = writes[first:first + 500]
            values = server.retry("MGET", *("%s:%d" % (self.name, each.number) for each in batch))
            missing += [write for write, value in zip(batch, values)
                        if value != b"%d" % write.number]
        return missing
