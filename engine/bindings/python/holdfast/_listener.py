"""Owns an hf_listener, which serves network clients on threads of the library."""

import ctypes
import socket
import threading
from collections.abc import Callable
from ctypes import byref, c_void_p
from functools import partial

from ._database import Database
from ._errors import StoreClosedError
from ._library import ListenOptions, ShutdownFunction, library, take_error


class Listener:
    """Serves a store to network clients until it is closed. `listen()` creates it."""

    def __init__(self, database: Database, options: ListenOptions,
                 on_shutdown: Callable[[], object] | None = None, owner: object = None) -> None:
        """`owner` is kept alive while this listens, because its finalizer would close this."""
        self._database = database
        self._owner = owner
        self._lock = threading.RLock()
        self._reference = object()
        self._options = options
        self._options.size = ctypes.sizeof(ListenOptions)
        if on_shutdown is not None:
            self._options.on_shutdown = ShutdownFunction(
                partial(database.callbacks.on_event, on_shutdown))
        error = c_void_p()
        database.acquire(self._reference)
        self._handle: int | None = library.hf_listen(
            database.handle, byref(self._options), byref(error))
        if self._handle is None:
            database.release(self._reference)
            raise take_error(error, "listen")
        self._port: int = library.hf_listener_port(self._handle)

    @property
    def port(self) -> int | None:
        """The port that was opened for plain TCP, or None if there is none."""
        return self._port if self._port > 0 else None

    @property
    def closed(self) -> bool:
        return self._handle is None

    def connect(self) -> socket.socket:
        """Returns a socket that is connected to the store. The caller must close it."""
        self._database.check_process()
        error = c_void_p()
        with self._lock:
            if self._handle is None:
                raise StoreClosedError("the listener is closed")
            descriptor = library.hf_listener_connect(self._handle, byref(error))
        if descriptor < 0:
            raise take_error(error, f"connect to {self._database.name}")
        return socket.socket(fileno=descriptor)

    def close(self) -> None:
        """Stops listening and disconnects the clients of this listener."""
        if self._database.forked:
            return
        with self._lock:
            handle, self._handle = self._handle, None
            try:
                library.hf_listener_free(handle)
            finally:
                self._database.release(self._reference)
        self._owner = None

    def __enter__(self) -> "Listener":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
