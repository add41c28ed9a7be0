"""Makes backups and RDB exports, opens each in a server of its own, and checks its contents."""

import collections
import itertools
import os
import shutil
import subprocess

from harness.checks import PATIENCE_S
from harness.nodes import BROKEN, is_error
from harness.resp import encode, parse
from operator_swarm.servers import Standalone
from swarm.finding import Finding

OPENER = {"appendonly": "no", "save": '""', "io-threads": 1}

Backup = collections.namedtuple("Backup", "path required contents")


class Backups:
    def __init__(self, deployment):
        self.deployment = deployment
        self.folder = os.path.join(deployment.folder, "backups")
        os.mkdir(self.folder)
        self._newest = {}  # This maps each target to the last backup that answered OK.
        self._numbers = itertools.count(1)

    def forget(self):
        """Deletes all backups. They belong to an earlier data set, or share damaged files."""
        shutil.rmtree(self.folder)
        os.mkdir(self.folder)
        self._newest.clear()

    def make(self, server, as_rdb=False):
        """Repeats the attempt until it succeeds, as it must on a healthy server."""
        return self.deployment.wait("%s makes a backup" % server,
                                    lambda: self.attempt(server, as_rdb))

    def attempt(self, server, as_rdb=False, meanwhile=lambda: None):
        """Returns the checked backup, or None if the server has refused. A refusal must leave the
        earlier backup in the target whole. `meanwhile` is called once the request is under way."""
        deployment = self.deployment
        required = deployment.ledger.at_least(deployment.promise_of_backup(server))
        if as_rdb or not deployment.has_cold_tier(server):
            path = os.path.join(self.folder, "%d.rdb" % next(self._numbers))
            request, refusal = "redis-cli --rdb", fetch_rdb(server, path, meanwhile)
        else:
            path = os.path.join(self.folder, deployment.backup_target(server))
            request, refusal = "BACKUP TO", back_up(server, path, meanwhile)
        deployment.note("%s on %s: %s" % (request, server, refusal or "OK"))
        deployment.counts["refused backups" if refusal else "backups"] += 1
        if not refusal:
            self._newest[path] = self.verify(path, required, "the backup from %s" % server)
            return self._newest[path]
        # If the connection has broken, the backup may still be running.
        deployment.wait("%s ends its backup" % server, lambda: not server.alive() or server.section(
            "persistence").get("backup_in_progress", 0) == 0)
        if path in self._newest:
            self.verify(path, self._newest[path].required, "the backup before the refused one")
        return None

    def make_without_link(self, replica):
        """A replica whose link is down makes a backup only with STALE."""
        deployment = self.deployment
        deployment.wait("the link of %s is down" % replica,
                        lambda: replica.replication().get("master_link_status") == "down")
        required = deployment.ledger.at_least(deployment.promise_of_backup(replica))
        path = os.path.join(self.folder, "stale%d" % next(self._numbers))
        reply = replica.ask("BACKUP", "TO", path)
        if not is_error(reply) or "STALE" not in reply:
            deployment.report(Finding("backup", "%s has no link, but answers BACKUP TO with %s"
                                      % (replica, reply)))
        deployment.note("BACKUP TO with STALE on %s" % replica)
        replica.insist("BACKUP", "TO", path, "STALE")
        deployment.counts["backups"] += 1
        self.verify(path, required, "the stale backup from %s" % replica)

    def open(self, path):
        """Starts a server with the data of a backup. The caller closes it."""
        deployment = self.deployment
        server = deployment.adopt(Standalone(deployment.options.server, deployment.folder,
                                             "copy%d" % next(self._numbers), OPENER))
        server.start_from(path)
        return server

    def verify(self, path, required, what):
        try:
            server = self.open(path)
        except Finding as crash:
            raise Finding("backup", "%s does not open: %s" % (what, crash)) from None
        contents = self.deployment.ledger.read(lambda: server)
        self.deployment.report_all(
            self.deployment.ledger.findings(contents, required, what, "backup"))
        self.deployment.dismiss(server)
        return Backup(path, required, contents)


def back_up(server, path, meanwhile):
    """Returns the reason of a refusal, or None."""
    try:
        with server.connect() as client:
            client.send(encode("BACKUP", "TO", path))
            meanwhile()
            reply = parse(client.read_reply())
    except BROKEN as error:
        return str(error)
    return reply if is_error(reply) else None


def fetch_rdb(server, path, meanwhile):
    """Returns the reason of a refusal, or None."""
    with subprocess.Popen(["redis-cli", *server.tool_flags(), "--rdb", path], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as tool:
        try:
            meanwhile()
            output = tool.communicate(timeout=PATIENCE_S)[0]
        finally:
            tool.kill()
    if tool.returncode == 0:
        return None
    return output.strip().rpartition("\n")[2] or "status %d" % tool.returncode
