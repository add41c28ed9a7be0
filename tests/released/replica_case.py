"""Checks the directory of a replica, which must resume its primary's stream where it stopped.

The description has the fields of described_case.py, and `primary` is a map of these:

  id, offset  the position in the primary's stream. A replica without one was killed while it loaded
              its primary's data. It must ask for all data again, and must not serve the part.
  database    the database that the stream has selected at that position
  port        the primary's port, if the directory stores it. Otherwise a free port replaces
              {primary} in the options.

The field `expiring` lists the keys of database 0 that a writable replica must delete by itself,
because their time has passed.
"""

import queue

from described_case import (ITEM, answer, check_contents, expect_equal, expect_planted_key,
                            run_probes, start_twice)
from harness.checks import PATIENCE_S
from harness.nodes import fields, wait_for
from harness.resp import encode
from harness.scripted_primary import HANG, ScriptedPrimary
from harness.server_process import ServerProcess


class MockPrimary(ScriptedPrimary):
    """Serves one start of a replica, and advances `position` by the commands that it sends."""

    def __init__(self, position):
        self.position = position
        self.stream = queue.SimpleQueue()
        super().__init__(iter(self.stream.get, None), port=position.get("port", 0))

    def __exit__(self, *exception):
        self.stream.put(HANG)
        super().__exit__(*exception)

    def expect_psync(self, stream_id, offset):
        request = wait_for("the replica sends PSYNC", lambda: self.requests)[0]
        expect_equal("PSYNC", request[:2], [stream_id.encode(), b"%d" % offset])

    def resume(self):
        self.expect_psync(self.position["id"], self.position["offset"] + 1)
        self.stream.put(b"+CONTINUE\r\n")

    def replicate(self, replica, *command):
        """Sends a command without SELECT, and waits until the replica has applied it."""
        def applied():
            info = fields(replica.must("INFO", "replication"))
            return info.get("slave_repl_offset") == self.position["offset"]

        self.stream.put(encode(*command))
        self.position["offset"] += len(encode(*command))
        wait_for("the replica applies %s" % command[0], applied)


def check_resumed(primary, client, wanted):
    primary.resume()
    if "expiring" in wanted:  # DBSIZE counts these keys until they are deleted.
        wait_for("the replica deletes %s" % wanted["expiring"],
                 lambda: client.command("DBSIZE") == len(wanted["keys"]["0"]))
    primary.replicate(client, "SET", ITEM, 1)
    expect_planted_key(client, wanted, primary.position["database"])
    primary.replicate(client, "DEL", ITEM)
    check_contents(client, wanted)


def connect_when_listening(server):
    """A replica without data answers PING with LOADING, so `wait_ready` would never return."""
    def connect():
        expect_equal("the exit status, with the output %s" % server.output(),
                     server.process.poll(), None)
        return server.connect(timeout_s=PATIENCE_S)

    return wait_for("the replica listens", connect)


def start_and_check(binary, files, wanted, first_start):
    has_position = "id" in wanted["primary"]
    with MockPrimary(wanted["primary"]) as primary:
        options = [option.replace("{primary}", str(primary.port)) for option in wanted["options"]]
        with ServerProcess(binary, options, folder=files, start=has_position) as server:
            if not has_position:
                server.launch()
            with connect_when_listening(server) as client:
                if has_position:
                    check_resumed(primary, client, wanted)
                else:
                    primary.expect_psync("?", -1)
                    expect_equal("DBSIZE", answer(client, ["DBSIZE"]), "!LOADING")
                if not first_start:
                    client.must("REPLICAOF", "NO", "ONE")
                    run_probes(client, wanted["final"])


def check(binary, files, wanted):
    start_twice(lambda first_start: start_and_check(binary, files, wanted, first_start))
