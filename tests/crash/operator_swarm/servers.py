"""The processes of a seed: standalone servers, Sentinels and the nodes of a cluster."""

import glob
import http.client
import os
import shutil
import subprocess

from harness import metrics_client
from harness.checks import PATIENCE_S
from harness.nodes import BROKEN, NamedServer, Node, fields, is_error, wait_for
from harness.server_process import is_redis
from swarm.finding import Finding

SMALLEST_DAMAGED_TABLE = 32 << 10


class Server(NamedServer):
    """What standalone servers and nodes share. `disk` is a small volume, or None."""

    def __init__(self, *arguments, disk):
        super().__init__(*arguments, folder=disk and os.path.join(disk.path, "data"))
        self.disk = disk
        self.is_holdfast = not is_redis(self.binary)
        self.may_end = False  # A server with damaged files may end by itself.
        self.metrics_port = self.take_port()

    def check(self):
        if self.expected_to_run and not self.alive():
            self.expected_to_run = False
            if not self.may_end:
                raise Finding("crash", "%s ended by itself with status %d"
                              % (self, self.process.returncode))

    def ask(self, *arguments, timeout_s=PATIENCE_S):
        """Runs one command. Returns None if the connection breaks."""
        try:
            return self.command(*arguments, timeout_s=timeout_s)
        except BROKEN:
            return None

    def insist(self, *arguments):
        """Repeats a command until it succeeds. A node refuses some while it reopens its store."""
        def succeeds():
            self.check()
            return not is_error(self.command(*arguments))
        wait_for("%s accepts %s" % (self, " ".join(map(str, arguments))), succeeds)

    def section(self, *names):
        """The fields of these sections of INFO. There are none while the server does not answer."""
        reply = self.ask("INFO", *names)
        return {} if reply is None or is_error(reply) else fields(reply)

    def is_ready(self):
        try:
            return metrics_client.get(self.metrics_port, "/readyz").status == 200
        except (OSError, http.client.HTTPException):
            return False

    def wipe(self):
        """Kills the server and gives it an empty directory."""
        if self.process:
            self.kill()
        shutil.rmtree(self.folder)
        os.mkdir(self.folder)
        self.may_end = False

    def damage_tables(self):
        """Moves all keys to the cold tier and damages its larger files. Returns their number."""
        self.insist("DEBUG", "SPILL")
        self.save()
        self.may_end = True
        damaged = set()
        for path in glob.glob(os.path.join(self.folder, "**", "*.sst"), recursive=True):
            try:
                with open(path, "r+b") as table:
                    facts = os.fstat(table.fileno())
                    if facts.st_size >= SMALLEST_DAMAGED_TABLE:
                        table.seek(facts.st_size // 3)
                        table.write(b"damaged!")
                        damaged.add(facts.st_ino)
            except FileNotFoundError:  # A compaction has replaced the file.
                pass
        return len(damaged)

    def close(self):
        self.expected_to_run = False
        if self.process:
            self.kill()
        self.release_ports()


class Member(Server, Node):
    """A node of a cluster."""

    def __init__(self, cluster, name, parameters, disk=None):
        super().__init__(cluster, name, disk=disk)
        self.parameters = parameters
        for parameter, value in {**parameters, "metrics-port": self.metrics_port}.items():
            self.flags += ["--" + parameter, str(value)]


class Standalone(Server):
    """Holdfast or Redis with a configuration file, which Sentinel makes it rewrite."""

    def __init__(self, binary, folder, name, parameters, disk=None):
        super().__init__(binary, folder, name, disk=disk)
        self.parameters = parameters
        self.config_file = os.path.join(folder, name + ".conf")
        self.configure()

    def configure(self, primary=None):
        """Writes the configuration file anew, for a primary or for a replica of `primary`."""
        parameters = {"bind": self.host, "port": self.port, "dir": self.folder, **self.parameters}
        if self.is_holdfast:
            parameters["metrics-port"] = self.metrics_port
        if primary:
            parameters["replicaof"] = "%s %d" % (primary.host, primary.port)
        with open(self.config_file, "w", encoding="utf-8") as file:
            file.writelines("%s %s\n" % pair for pair in parameters.items())

    def arguments(self):
        return [self.config_file, *self.flags]

    def wait_ready(self):
        wait_for("%s answers" % self, lambda: self.check() or self.ask("PING"))

    def start_from(self, path):
        """Starts the server with the data of a backup or an RDB file. Its directory is empty."""
        if self.is_holdfast:
            self.flags = ["--import", path]
        else:
            shutil.copy(path, os.path.join(self.folder, "dump.rdb"))
            self.flags = ["--appendonly", "no"]  # Otherwise Redis would ignore the file.
        self.launch()
        self.flags = []
        self.retry("DBSIZE")
        if not self.is_holdfast:
            self.retry("CONFIG", "SET", "appendonly", self.parameters["appendonly"])

    def wait_for_exit(self):
        """Redis ignores SIGTERM while it writes its first AOF, so it gets the signal again."""
        if not self.is_holdfast:
            for _ in range(PATIENCE_S):
                try:
                    self.process.wait(1)
                    break
                except subprocess.TimeoutExpired:
                    self.process.terminate()
        return super().wait_for_exit()

    def replication(self):
        return self.section("replication")

    def asks_for_replicaof(self):
        link = self.replication()
        return (link.get("master_link_state") == "stopped"
                and "REPLICAOF" in link["master_link_error"])

    def follows(self, primary):
        """Whether this is a replica of `primary` whose link is up."""
        link = self.replication()
        return link.get("master_port") == primary.port and link["master_link_status"] == "up"
