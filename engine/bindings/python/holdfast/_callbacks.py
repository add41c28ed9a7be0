"""Runs the program's callbacks on a thread of their own.

The library calls back on its own threads, possibly while it holds locks. A logging handler that ran
there could stall the store, or deadlock by calling it. So the functions that the library calls only
add work to a queue.
"""

import _thread
import logging
import sys
import threading
import time
from collections.abc import Callable
from functools import partial
from types import BuiltinFunctionType, FrameType
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from queue import SimpleQueue
else:
    # gevent replaces queue.SimpleQueue with a class that is not safe for the library's threads.
    from _queue import SimpleQueue

_LEVELS = (logging.DEBUG, logging.DEBUG, logging.INFO, logging.WARNING)
_FLUSH_SECONDS = 5.0
_POLL_SECONDS = 0.05


def threads_are_greenlets() -> bool:
    """Tells whether a library such as gevent has monkey-patched threads."""
    return not isinstance(_thread.get_ident, BuiltinFunctionType)


class CallbackThread:
    def __init__(self, logger: logging.Logger) -> None:
        self._logger = logger
        self._queue: "SimpleQueue[Callable[[], object] | None]" = SimpleQueue()
        self._thread = threading.Thread(target=self._run, name="holdfast-callbacks", daemon=True)
        self._thread.start()

    def on_log(self, _context: object, level: int, line: bytes) -> None:
        self.post(partial(self._logger.log, _LEVELS[level], "%s", line.decode(errors="replace")))

    def on_event(self, function: Callable[..., object], _context: object, *values: int) -> None:
        self.post(partial(function, *values))

    def post(self, function: Callable[[], object]) -> None:
        self._queue.put(function)

    def stop(self) -> None:
        """Ends the thread after it has run what is queued."""
        self._queue.put(None)
        # The wait is limited because a handler may need a lock that the caller holds.
        if threading.current_thread() is not self._thread and not sys.is_finalizing():
            self._thread.join(_FLUSH_SECONDS)

    def _next(self) -> Callable[[], object] | None:
        while threads_are_greenlets() and self._queue.empty():
            time.sleep(_POLL_SECONDS)  # A wait on the queue would stop all greenlets.
        return self._queue.get()

    def _run(self) -> None:
        while (function := self._next()) is not None:
            try:
                function()
            except SystemExit:
                pass
            except Exception:
                self._logger.exception("A callback of the store failed")


def called_by_library() -> bool:
    """Tells whether the library is calling back on this thread, which must then not call it.

    The garbage collector and signal handlers can run any code there, such as close().
    """
    entries = (CallbackThread.on_log.__code__, CallbackThread.on_event.__code__)
    frame: FrameType | None = sys._getframe()
    while frame is not None and frame.f_code not in entries:
        frame = frame.f_back
    return frame is not None
