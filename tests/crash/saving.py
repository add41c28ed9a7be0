"""Takes a snapshot on a server that may also start snapshots by itself."""

from harness.checks import PATIENCE_S, eventually, expect
from harness.resp import Client


def save(client: Client) -> None:
    """Waits for a running snapshot, which makes SAVE fail. Every other error fails the test."""
    def has_saved() -> bool:
        reply = client.command("SAVE")
        expect("SAVE is answered %r" % reply, reply == "OK" or "already in progress" in reply)
        return bool(reply == "OK")

    eventually("the running snapshot ends", has_saved, PATIENCE_S)
