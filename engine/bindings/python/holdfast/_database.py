"""Owns an hf_db, which all users of one directory in this process share.

Each Store, session and listener holds a reference, and the last one to release its reference closes
the hf_db. The order in which they are closed or collected therefore does not matter.

The locks of this package are reentrant, because a signal handler or the garbage collector may call
close() on a thread that already holds them.
"""

import _thread
import contextlib
import fcntl
import logging
import os
import socket
import sys
import threading
import weakref
from collections.abc import Callable
from ctypes import byref, c_void_p

from ._callbacks import CallbackThread
from ._cluster import Cluster, c_options
from ._errors import ForkedError, StoreClosedError, StoreError
from ._fork import after_fork_in_child, notice_fork
from ._library import LogFunction, c_string, c_strings, library, take_error
from ._open_file import OpenFile

_LOCK_FILE = "holdfast.lock"
_FORK_CHECK_SECONDS = 0.5


def _lock_file_identity(directory: str | None) -> tuple[int, int] | None:
    """An open store keeps this file open, so no other file can get its inode number."""
    if directory is None:
        return None
    try:
        status = os.stat(os.path.join(directory, _LOCK_FILE))
    except OSError:
        return None
    return status.st_dev, status.st_ino


def _protect_from_cleaner(directory: str | None) -> OpenFile | None:
    """systemd-tmpfiles deletes old files in /tmp, even open ones, but skips a locked directory."""
    file = None
    if directory is not None:
        with contextlib.suppress(OSError):
            file = OpenFile(directory, os.O_RDONLY | os.O_DIRECTORY)
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    return file


def is_locked(error: Exception) -> bool:
    """Tells whether a store could not be opened because its directory is in use."""
    return f"{_LOCK_FILE} is locked" in str(error)


class Database:
    # The package's exit handler sets this. A store that is opened later may outlive the
    # interpreter, so it must not call a log function.
    exiting = False

    def __init__(self, directory: str | None, settings: dict[str, str],
                 logger: logging.Logger | None, cluster: Cluster | None, reference: object) -> None:
        self.cluster = cluster
        self.directory = directory
        self.name = "an in-memory store" if directory is None else f"the store in {directory}"
        self._forked = False
        self._settings = settings
        self._logger = logger or logging.getLogger("holdfast")
        self._lock = threading.RLock()
        self._references = {reference}
        path = c_string(directory or "")
        words = c_strings([word for pair in settings.items() for word in pair])
        self.callbacks = CallbackThread(self._logger)
        self._log = LogFunction(0) if self.exiting else LogFunction(self.callbacks.on_log)
        error = c_void_p()
        self.handle: int | None = None
        self._protection: OpenFile | None = None

        # The callbacks of a node may block, which must not hold up the log.
        self._roles = None if cluster is None else CallbackThread(self._logger)

        def load() -> None:
            if cluster is None:
                self.handle = library.hf_open_with_log(
                    path, words, len(settings), self._log, None, byref(error))
            else:
                self.handle = library.hf_cluster_open(
                    path, words, len(settings), byref(self._cluster_options), byref(error))

        _open.add(self)
        try:
            if cluster is not None and self._roles is not None:
                self._cluster_options = c_options(cluster, self._roles)
                self._cluster_options.log = self._log
            self._run_without_signals(load)
        except BaseException:
            self.release(reference)
            raise
        finally:
            if self.handle is None:
                self._stop_callbacks()
        if self.handle is None:
            failure = take_error(error, f"open {self.name}")
            if cluster is None and is_locked(failure):
                raise StoreError(f"{failure}; to use one directory in several processes of one "
                                 "machine, open it with shared=True in all of them")
            raise failure
        self._lock_file: tuple[int, int] | None = _lock_file_identity(directory)
        self._protection = _protect_from_cleaner(directory)

    @property
    def forked(self) -> bool:
        notice_fork()
        return self._forked

    def post(self, function: Callable[[], object]) -> None:
        """Runs `function` on a thread that may call the library."""
        self.callbacks.post(function)

    def _stop_callbacks(self) -> None:
        _open.discard(self)
        if self._roles is not None:
            self._roles.stop()
        self.callbacks.stop()

    def _run_without_signals(self, function: Callable[[], None]) -> None:
        """Runs `function` to its end, and then raises what a signal handler raised meanwhile.

        Signal handlers run on the main thread. If the library's log function ran there, ctypes
        would discard their exceptions, such as KeyboardInterrupt. An exception could also come
        between the return of the library and the assignment of its result.
        """
        done = threading.Event()

        def run() -> None:
            try:
                function()
            finally:
                done.set()

        if threading.current_thread() is not threading.main_thread():
            return function()
        raised: list[BaseException] = []
        try:
            _thread.start_new_thread(run, ())
        except RuntimeError:  # The process has too many threads.
            return function()
        except BaseException as error:
            raised.append(error)
        while not done.is_set() and not self.forked:
            try:
                done.wait(_FORK_CHECK_SECONDS)
            except BaseException as error:
                raised.append(error)
        if raised:
            raise raised.pop()
        self.check_process()

    def check_process(self) -> None:
        if self.forked:
            raise ForkedError(
                f"{self.name} was opened before fork() and belongs to the parent process; open "
                "it with shared=True, or call listen() in the parent and connect to it with "
                "redis.Redis")

    def check_options(self, settings: dict[str, str], logger: logging.Logger | None,
                      cluster: Cluster | None) -> None:
        """Refuses options that differ from those with which the store was opened."""
        different = [name for name, value in settings.items() if self._settings.get(name) != value]
        if logger not in (None, self._logger):
            different.append("the logger")
        if cluster not in (None, self.cluster):
            different.append("`cluster`")
        if different:
            raise StoreError(
                f"{self.name} is already open with another value of {', '.join(different)}")

    def check_directory(self) -> None:
        """Refuses a new user if the store's files are gone, because its writes would be lost."""
        if self.handle is not None and _lock_file_identity(self.directory) != self._lock_file:
            raise StoreError(f"{self.name} is still open, but its directory has been deleted, "
                             "moved or replaced; close its clients first")

    def connect_to_node(self) -> socket.socket:
        """Waits while the node replaces its store."""
        reference, error = object(), c_void_p()
        try:
            self.acquire(reference)
            descriptor = library.hf_cluster_connect(self.handle, byref(error))
            if descriptor < 0:
                raise take_error(error, f"connect to {self.name}")
            return socket.socket(fileno=descriptor)
        finally:
            self.release(reference)

    def change_cluster(self, action: str, function: Callable[..., int], *arguments: int) -> None:
        """Calls a function of the library that takes the store, `arguments` and an error."""
        reference, error = object(), c_void_p()
        try:
            self.acquire(reference)
            if function(self.handle, *arguments, byref(error)):
                raise take_error(error, action)
        finally:
            self.release(reference)

    def acquire(self, reference: object) -> None:
        """Keeps `handle` valid until release() is called with the same object."""
        self.check_process()
        with self._lock:
            self._references.add(reference)
            if self.handle is None:
                raise StoreClosedError(f"{self.name} is closed")

    def release(self, reference: object) -> None:
        # Finalization ends every other thread that calls back, also one that the store needs to
        # close. The library's own exit handler closes the store then, without any callback.
        if self.forked or sys.is_finalizing():
            return
        error = c_void_p()
        handle = None
        try:
            with self._lock:
                self._references.discard(reference)
                if self._references or self.handle is None:
                    return
                handle, self.handle = self.handle, None
                failed = library.hf_close(handle, byref(error))
        finally:
            if handle is not None:  # Ctrl-C may have raised an exception when hf_close returned.
                if self._protection is not None:
                    self._protection.close()
                self._stop_callbacks()
        if failed:
            raise take_error(error, f"close {self.name}")


# This set keeps the log function alive for as long as the library may call it.
_open: set[Database] = set()
_by_directory: "weakref.WeakValueDictionary[str, Database]" = weakref.WeakValueDictionary()
# Each directory has a lock of its own, because a node may wait for another one of this process.
_opening: "weakref.WeakValueDictionary[str, threading.RLock]" = weakref.WeakValueDictionary()
_opening_lock = threading.RLock()


def open_database(directory: str | None, settings: dict[str, str], logger: logging.Logger | None,
                  cluster: Cluster | None, reference: object) -> Database:
    """Opens the directory unless this process has it open, and acquires a reference."""
    if directory is None:
        return Database(None, settings, logger, cluster, reference)
    with _opening_lock:
        directory_lock = _opening.setdefault(directory, threading.RLock())
    with directory_lock:
        database = _by_directory.get(directory)
        if database is not None:
            database.check_directory()
            try:
                database.acquire(reference)
                return database
            except StoreClosedError:
                pass
        database = Database(directory, settings, logger, cluster, reference)
        _by_directory[directory] = database
        return database


def recover_node(directory: str, settings: dict[str, str], cluster: Cluster) -> None:
    error = c_void_p()
    words = c_strings([word for pair in settings.items() for word in pair])
    if library.hf_cluster_recover(c_string(directory), words, len(settings),
                                  byref(c_options(cluster)), byref(error)):
        raise take_error(error, f"recover the node in {directory}")


def _after_fork_in_child() -> None:
    global _opening_lock
    _opening_lock = threading.RLock()
    _opening.clear()
    _by_directory.clear()
    for database in _open:
        database._forked = True
        if database._protection is not None:
            database._protection.close()


after_fork_in_child(_after_fork_in_child)
