"""A primary with replicas under real Sentinels. Each server may be Holdfast or Redis.

Every process has a configuration file, which Sentinel has it rewrite, and keeps its port across
restarts.
"""

import os
import re
import subprocess

from harness.checks import PATIENCE_S, Failed, expect
from harness.nodes import CRASH_REPORT, is_error, reserve_port, wait_for
from harness.replication import attempt, info, run
from harness.server_process import REDIS_SERVER, REPOSITORY, ServerProcess, is_redis

NAME = "mymaster"
NEVER_MS = 600_000  # With this time for detecting a failure, a slow machine causes no failover.


def read_page(name):
    with open(os.path.join(REPOSITORY, "docs", name), encoding="utf-8") as page:
        return page.read()


def manual_settings():
    """The arguments of Group that give it the configuration files of docs/sentinel.md."""
    servers, sentinels = (block.splitlines() for block in re.findall(
        r"^```text\n(.*?)^```", read_page("sentinel.md"), re.MULTILINE | re.DOTALL)[:2])
    password, = (line.split()[1] for line in servers if line.startswith("requirepass "))
    settings = {name: value for _, name, _, value, *_ in map(str.split, sentinels)}
    del settings["monitor"]
    return {"lines": servers, "password": password, "sentinel_settings": settings}


def as_dict(flat):
    return {name.decode(): value.decode() for name, value in zip(flat[::2], flat[1::2])}


def follows(server, primary, offset=0):
    """Whether the server's link to this primary is up, and has reached the offset."""
    state = info(server)
    return (state.get("master_port") == str(primary.port) and state["master_link_status"] == "up"
            and int(state["slave_repl_offset"]) >= offset)


class Member(ServerProcess):
    """A server in `folder` whose configuration file begins with `lines`. It is not started yet."""

    def __init__(self, binary, folder, lines=(), flags=(), password=None):
        os.makedirs(folder)
        super().__init__(binary, flags, folder, start=False, password=password, tls=False,
                         config_file=folder + ".conf", ready_timeout_s=PATIENCE_S)
        self.log_path = folder + ".log"
        self._reserved = reserve_port()
        self.port = self._reserved.getsockname()[1]
        self.configure("bind 127.0.0.1", "port %d" % self.port, "dir " + folder, *lines)

    def __repr__(self):
        return os.path.basename(self.folder)

    def configure(self, *lines):
        with open(self.config_file, "a", encoding="utf-8") as file:
            file.writelines(line + "\n" for line in lines)

    def launch(self):
        with open(self.log_path, "ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen([self.binary, self.config_file, *self.flags],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def shut_down(self):
        status = self.terminate(PATIENCE_S)
        expect("%s exits with 0 after SIGTERM, not %d" % (self, status), status == 0)

    def close(self):
        if self.process:
            self.kill()
        self._reserved.close()

    def retry(self, *command):
        """Runs an idempotent command, and repeats it while the server loads its data or after
        Sentinel has closed the connection."""
        def answer():
            reply = attempt(self, *command)
            return None if is_error(reply, "LOADING") else [reply]
        reply, = wait_for("%s answers %s" % (self, command[0]), answer)
        if is_error(reply):
            raise Failed("%s answers %s with %s" % (self, command[0], reply))
        return reply


class Sentinel(Member):
    def __init__(self, folder, lines):
        super().__init__(REDIS_SERVER, folder, lines, ["--sentinel"])

    def primary(self):
        """What it knows of the primary, or None if it watches none."""
        return next(map(as_dict, run(self, "SENTINEL", "MASTERS")), None)

    def replicas(self):
        """What it knows of the replicas that answer it, by their ports."""
        return {int(state["port"]): state
                for state in map(as_dict, run(self, "SENTINEL", "REPLICAS", NAME))
                if state["flags"] == "slave" and state["runid"]}

    def set_periods(self, milliseconds):
        run(self, "SENTINEL", "DEBUG", "info-period", milliseconds,
            "publish-period", milliseconds)


class Group:
    """Entering the `with` block starts a server for each of `binaries`, the first as the primary,
    and the Sentinels. Those detect no failure until `detect_failures_after` is called, and they
    poll the servers much more often than usual."""

    def __init__(self, folder, binaries, sentinels=3, lines=(), sentinel_settings=(),
                 password=None):
        self.folder = folder
        self.settings = dict(sentinel_settings) | {"down-after-milliseconds": NEVER_MS}
        self.servers, self.sentinels = [], []
        for number, binary in enumerate(binaries):
            own = ["repl-diskless-sync-delay 0"] if is_redis(binary) else ["io-threads 2"]
            own += ["replicaof 127.0.0.1 %d" % self.servers[0].port] if number else []
            self.servers.append(Member(binary, os.path.join(folder, "server-%d" % number),
                                       [*own, *lines], password=password))
        self.primary = self.servers[0]
        self.quorum = sentinels // 2 + 1
        watch = ["sentinel monitor %s 127.0.0.1 %d %d" % (NAME, self.primary.port, self.quorum)]
        watch += [f"sentinel {name} {NAME} {value}" for name, value in self.settings.items()]
        for number in range(sentinels):
            self.sentinels.append(Sentinel(os.path.join(folder, "sentinel-%d" % number), watch))

    def __enter__(self):
        try:
            for server in self.servers:
                server.start()
            self.await_links()
            for sentinel in self.sentinels:
                sentinel.start().set_periods(300)
            self.settle()
        except BaseException:
            self.close(failed=True)
            raise
        return self

    def __exit__(self, kind, *_):
        self.close(failed=kind is not None)

    def close(self, failed):
        for member in self.sentinels + self.servers:
            member.close()
        for member in self.sentinels + self.servers:
            if failed and member.process:
                print("--- %s\n%s" % (member, member.output(1500)), flush=True)
        for server in self.servers if not failed else ():
            with open(server.log_path, encoding="utf-8", errors="replace") as log:
                expect("%s has reported a failed check or a sanitizer's finding" % server,
                       not CRASH_REPORT.search(log.read()))

    def replicas(self):
        """Those that run."""
        return [server for server in self.servers if server is not self.primary and server.alive()]

    def await_links(self):
        for replica in self.replicas():
            wait_for("%s follows %s" % (replica, self.primary),
                     lambda: follows(replica, self.primary))

    def settle(self):
        """Waits until the replicas follow, and every Sentinel is ready for a failover."""
        def ready(sentinel):
            primary, replicas = sentinel.primary(), sentinel.replicas()
            return (primary["port"] == str(self.primary.port) and primary["flags"] == "master"
                    and int(primary["num-other-sentinels"]) == len(self.sentinels) - 1
                    and all(replicas.get(each.port, {}).get("master-link-status") == "ok"
                            and replicas[each.port]["slave-priority"] != "0"
                            for each in self.replicas()))
        self.await_links()
        for sentinel in self.sentinels:
            wait_for("%s knows the whole group" % sentinel, lambda: ready(sentinel))

    def catch_up(self):
        """Waits until the replicas have all that was written before."""
        marker = os.urandom(8).hex().encode()
        wait_for("the primary accepts writes",
                 lambda: attempt(self.primary, "SET", "marker", marker) == "OK")
        for replica in self.replicas():
            wait_for("%s catches up" % replica, lambda: replica.retry("GET", "marker") == marker)

    def poll_every(self, milliseconds):
        """Sets the periods of INFO and of the hello messages, by default 10 and 2 seconds."""
        for sentinel in self.sentinels:
            sentinel.set_periods(milliseconds)

    def detect_failures_after(self, milliseconds):
        for sentinel in self.sentinels:
            run(sentinel, "SENTINEL", "SET", NAME, "down-after-milliseconds", milliseconds)

    def monitor(self):
        """Has the Sentinels watch the primary again after SENTINEL REMOVE."""
        for sentinel in self.sentinels:
            run(sentinel, "SENTINEL", "MONITOR", NAME, "127.0.0.1", self.primary.port, self.quorum)
            for name, value in self.settings.items():
                run(sentinel, "SENTINEL", "SET", NAME, name, value)
            run(sentinel, "CLIENT", "KILL", "TYPE", "pubsub")  # Jedis then asks for the address.

    def force_failover(self):
        """Runs SENTINEL FAILOVER, and returns the new primary."""
        def done():
            state = self.sentinels[0].primary()
            if state["port"] != str(self.primary.port):
                return True
            # Sentinel refuses or aborts a failover if its last INFO of the replicas is too old.
            if "failover_in_progress" not in state["flags"]:
                attempt(self.sentinels[0], "SENTINEL", "FAILOVER", NAME)
            return False
        wait_for("Sentinel completes a failover", done)
        return self.await_failover()

    def await_failover(self):
        """Waits until all Sentinels name the same new primary, and returns it."""
        def agreed():
            ports = {int(sentinel.primary()["port"]) for sentinel in self.sentinels}
            return len(ports) == 1 and ports != {self.primary.port} and ports.pop()
        port = wait_for("the Sentinels name a new primary", agreed)
        promoted = [server for server in self.servers if server.port == port]
        expect("Sentinel promotes a server of the group, not the one on port %d" % port, promoted)
        self.primary, = promoted
        return self.primary

    def rejoin(self, server):
        """Starts a former primary as a replica of the present one."""
        server.configure("replicaof 127.0.0.1 %d" % self.primary.port)
        server.start()
        self.settle()
