"""One process of the server under test, with a connection for administration."""

import contextlib
import signal
import socket
import subprocess

from harness.checks import wait_until
from harness.resp import ConnectionLost, ReplyError, parse_info
from harness.server_process import ServerFailed, ServerProcess
from swarm.connections import Connection, complete
from swarm.finding import Finding, short
from swarm.invariants import reply_bound_s

# A start, a stop, a snapshot or a check handles all the data, so it gets more time than a reply.
LONG_WORK_FACTOR = 6
LONG_WORK = (b"SAVE", b"BACKUP", b"DAMAGE", b"DEBUG")

FIGURES = ("used_memory", "maxmemory", "used_memory_dataset", "mem_clients_normal",
           "used_memory_scripts", "used_memory_vm_total", "mem_not_counted_for_evict",
           "connected_clients", "blocked_clients", "hot_keys", "dirty_keys", "clean_keys",
           "cold_keys", "leaving_bytes", "cold_memory_bytes", "disk_bytes", "evicted_keys",
           "rdb_bgsave_in_progress", "durability", "tombstones", "disk_full", "disk_reserve_bytes",
           "compaction_in_progress", "cold_damaged_keys")


class Server:
    """`configuration` follows CONFIG SET. The log of all processes of a seed is `log_path`."""

    def __init__(self, options, directory, log_path, configuration, flags=()):
        self.options, self.configuration = options, configuration
        self.bound_s = reply_bound_s(options)
        self.long_bound_s = self.bound_s * LONG_WORK_FACTOR
        self.has_tier = configuration.keeps_tier
        flags = configuration.flags(options.released) + list(flags)
        self.process = ServerProcess(options.server, flags, directory, start=False,
                                     ready_timeout_s=self.long_bound_s, tls=False)
        self.process.log_path = log_path
        self.client = None
        self.front = self  # Clients that work on data connect to this server.
        self.lasting_replicas = 0  # These stay connected between the rounds.
        self.fixed = {}  # CONFIG SET cannot give these parameters another value.

    @property
    def port(self):
        return self.process.port

    def open_socket(self, invalidations=False):
        """Returns a connected socket for a new client, and the name of its route to the store.
        With `invalidations`, the route must deliver the messages of CLIENT TRACKING."""
        connected = socket.create_connection(("127.0.0.1", self.port))
        connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connected, "TCP"

    def try_start(self):
        """Returns whether the server opened its directory. Only a clean refusal returns False."""
        while True:
            try:
                self.process.start()
            except ServerFailed as failure:
                status = self.process.process.returncode
                if status > 0 and status < 128:
                    return False
                kind = "hang" if status == -signal.SIGKILL else "crash"
                raise Finding(kind, "the start failed: %s" % str(failure).split("\n")[0]) from None
            self.client = self.process.connect(timeout_s=self.bound_s)
            if int(self.info("server")["process_id"]) == self.process.pid:
                self.must("CLIENT", "NO-EVICT", "ON")
                # A start goes on behind such a command, but a log of ours must never have one.
                if "which failed and is skipped" in self.process.output(last_bytes=1 << 16):
                    raise Finding("replay", "a command of the log did not fit the data")
                return True
            self.kill()  # The server of another seed got the port first.

    def start(self):
        if not self.try_start():
            raise Finding("start", "the server refused to start")

    def command(self, *args):
        try:
            return self.client.command(*args)
        except ConnectionLost as lost:
            if "closed" in str(lost) or "reset" in str(lost):
                raise
            raise Finding("hang", "%s got no reply within %.0f s"
                          % (short(args), self.bound_s)) from None

    def must(self, *args):
        reply = self.command(*args)
        if isinstance(reply, ReplyError):
            raise Finding("reply", "%s was answered %s" % (short(args), short(reply)))
        return reply

    def ask(self, commands):
        """Sends a pipeline on a new connection, and returns the replies."""
        with contextlib.closing(Connection(self)) as connection:
            connection.patience = LONG_WORK_FACTOR if commands[0][0] in LONG_WORK else 1
            connection.send(commands)
            complete(connection, self.bound_s)
            return connection.replies

    def info(self, section):
        return parse_info(self.must("INFO", section))

    def reports_tier(self):
        """Unlike `has_tier`, this is also true if only the directory's checkpoint calls for one."""
        return self.info("tiering")["tier_enabled"] == "1"

    def await_snapshots(self):
        """Waits until no snapshot or rewrite is running or due. None may have failed."""
        busy = ("rdb_bgsave_in_progress", "aof_rewrite_in_progress", "aof_rewrite_scheduled")
        info = {}

        def idle():
            info.update(self.info("persistence"))
            return all(info[field] == "0" for field in busy)
        if not wait_until(idle, self.long_bound_s):
            raise Finding("hang", "a snapshot did not end within %.0f s" % self.long_bound_s)
        for field in ("rdb_last_bgsave_status", "aof_last_bgrewrite_status"):
            if info[field] != "ok":
                raise Finding("snapshot", "%s is %s" % (field, info[field]))

    def await_departures(self):
        """Commands of a client that has left may still run until the server has noticed it."""
        if not wait_until(lambda: int(self.info("clients")["connected_clients"])
                          <= 1 + self.lasting_replicas, self.bound_s):
            raise Finding("hang", "clients that left %.0f s ago are still connected:\n%s"
                          % (self.bound_s, self.must("CLIENT", "LIST").decode()))

    def figures(self):
        """The fields of INFO that help to understand a finding, if the server still answers."""
        try:
            with self.process.connect(timeout_s=2) as client:
                info = client.info("everything")
        except (ConnectionLost, OSError, AssertionError) as error:
            return "no reply (%s)" % error
        return " ".join("%s:%s" % (field, info[field]) for field in FIGURES if field in info)

    def exit_status(self, wait_s=0):
        """The status of a process that has ended, or None."""
        try:
            return self.process.process.wait(wait_s) if self.process.process else None
        except subprocess.TimeoutExpired:
            return None

    def kill(self):
        if self.process.process:
            self.process.kill()
        if self.client:
            self.client.close()

    def crash(self):
        """Kills a server that must have been alive until now."""
        self.kill()
        if self.exit_status() != -signal.SIGKILL:
            raise Finding("crash", "the server ended with status %d" % self.exit_status())

    def stop(self):
        self.client.close()
        status = self.process.terminate(self.long_bound_s)
        if status != 0:
            raise Finding("hang" if status == -signal.SIGKILL else "crash",
                          "after SIGTERM the server ended with status %d" % status)

    def run_aof_check(self, *args):
        """Returns its exit status and the end of what it printed."""
        status, said = self.run_aof_check_in_full(*args)
        return status, said[-600:]

    def run_aof_check_in_full(self, *args):
        try:
            run = subprocess.run([self.options.aof_check, *args], stdin=subprocess.DEVNULL,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                                 timeout=self.long_bound_s)
        except subprocess.TimeoutExpired:
            raise Finding("hang", "aof-check did not end") from None
        said = run.stdout.decode("utf-8", "replace").strip()
        if run.returncode not in (0, 1, 2):
            raise Finding("crash", "aof-check ended with status %d: %s"
                          % (run.returncode, said[-600:]))
        return run.returncode, said


def log_tail(path, lines=15):
    with open(path, errors="replace") as log:
        return [line.rstrip()[:240] for line in log.readlines()[-lines:]]
