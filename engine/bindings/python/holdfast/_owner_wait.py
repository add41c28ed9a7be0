"""The wait for the process that owns a shared store. It is neither silent nor endless."""

import time
from collections.abc import Callable

from ._errors import StoreError
from ._shared_folder import SharedFolder

_FIRST_WARNING_SECONDS = 5.0
_LATER_WARNING_SECONDS = 60.0
# The owner may be replaying a long log, and nothing tells that from a hang.
_LONGEST_WAIT_SECONDS = 600.0
# A new owner takes the lock before it replaces the record of the previous one.
_FOREIGN_GRACE_SECONDS = 2.0
# After a longer pause between two attempts, a new wait begins.
_LONGEST_PAUSE_SECONDS = 2.0


class OwnerWait:
    """All threads of a process share it. A race between them can only repeat a warning."""

    def __init__(self, name: str, folder: SharedFolder, warn: Callable[[str], object]) -> None:
        self._name = name
        self._folder = folder
        self._warn = warn
        self._last_attempt: float | None = None
        self._began = self._next_warning = self._foreign_since = 0.0

    def end(self) -> None:
        self._last_attempt = None

    def note_failed_attempt(self) -> None:
        """Raises StoreError if there is no point in trying again."""
        now = time.monotonic()
        if self._last_attempt is None or now - self._last_attempt > _LONGEST_PAUSE_SECONDS:
            self._began = self._foreign_since = now
            self._next_warning = now + _FIRST_WARNING_SECONDS
        self._last_attempt = now
        owner = self._folder.read_owner()
        if owner.is_on_this_machine:
            self._foreign_since = now
        elif now - self._foreign_since >= _FOREIGN_GRACE_SECONDS:
            raise StoreError(
                f"{self._name} is open in {owner.description}, which is on another machine; only "
                "the processes of one machine can share a directory, so give each machine its "
                "own, or connect to a server")
        waited = now - self._began
        if waited >= _LONGEST_WAIT_SECONDS:
            raise StoreError(
                f"{self._name} is owned by {owner.description}, which has not served it for "
                f"{waited:.0f} seconds; resume or end that process, or try again if it is still "
                "loading the data")
        if now >= self._next_warning:
            self._next_warning = now + _LATER_WARNING_SECONDS
            self._warn(f"This process has waited {waited:.0f} seconds for {self._name}. Its owner "
                       f"is {owner.description}, which may be loading or closing it, or may be "
                       "suspended.")
