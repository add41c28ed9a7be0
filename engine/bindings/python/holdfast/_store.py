"""A program's handle to an embedded store, which owns the sessions and listeners made from it."""

import atexit
import contextlib
import logging
import math
import os
import socket
import sys
import threading
import time
import weakref
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TypeAlias

from ._callbacks import called_by_library
from ._channel import Channel
from ._cluster import Cluster
from ._database import Database, open_database, recover_node
from ._errors import StoreClosedError, StoreError
from ._fork import after_fork_in_child, notice_fork
from ._library import NO_TCP_PORT, ListenOptions, c_strings, library
from ._listener import Listener
from ._session import Session
from ._shared import SharedDirectory, join_directory

Location: TypeAlias = "str | os.PathLike[str] | Store | None"
Settings: TypeAlias = "Mapping[str, str | int | float | bool | os.PathLike[str]]"

_EXIT_SECONDS = 5.0
_MOST_THREADS = 128


def _resolve(directory: "str | os.PathLike[str]") -> str:
    path = os.fsdecode(directory)
    if not path:
        raise ValueError("the directory is empty; pass None for a store that persists nothing")
    if path == ":memory:":  # SQLite and DuckDB use this name for a database in memory.
        raise ValueError('":memory:" is not special here; pass None for a store that persists '
                         'nothing, or "./:memory:" for a directory of that name')
    if "://" in path:
        raise ValueError("an embedded store takes a directory, not a URL")
    return os.path.realpath(path)


def _setting_text(name: str, value: object) -> str:
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, (str, int, float, os.PathLike)):
        return os.fsdecode(value) if isinstance(value, os.PathLike) else str(value)
    raise TypeError(f"the setting {name} must be a string, a number, a bool or a path")


def _setting_texts(settings: "Settings | None") -> dict[str, str]:
    return {name.lower(): _setting_text(name, value) for name, value in (settings or {}).items()}


def recover_cluster(directory: "str | os.PathLike[str]", cluster: Cluster, *,
                    settings: "Settings | None" = None) -> None:
    """Makes a closed node the only member of a new cluster, after a majority was lost for good.

    The arguments are those with which the node is opened. Acknowledged writes may be lost, and the
    other old members must never start again with their directories.
    """
    recover_node(_resolve(directory), _setting_texts(settings), cluster)


class Store:
    """Opens the store in `directory`, or an in-memory store if that is None.

    `settings` are configuration parameters, such as {"appendfsync": "always"}. `logger` receives
    the store's messages, and defaults to the logger named "holdfast". With `cluster`, the store is
    a node of a cluster. With `shared`, other processes can open the directory in the same way.

    If this process already has the directory open, or if `directory` is another Store, both
    objects refer to the same store. It stays open until all of them are closed.
    """

    _database: Database | SharedDirectory

    def __init__(self, directory: Location = None, *, settings: "Settings | None" = None,
                 logger: logging.Logger | None = None, cluster: Cluster | None = None,
                 shared: bool = False) -> None:
        notice_fork(store_is_open=bool(_stores))
        texts = _setting_texts(settings)
        if shared and (directory is None or cluster is not None):
            raise ValueError("shared=True needs a directory, and cannot be combined with `cluster`")
        if shared and isinstance(directory, Store) and not directory.shared:
            raise ValueError(f"{directory!r} was opened without shared=True")
        self._settings: dict[str, str] = texts
        self._lock = threading.RLock()
        self._reference = object()
        self._closed = False
        self._exiting = False
        self._sessions: "weakref.WeakSet[Session]" = weakref.WeakSet()
        self._node_sockets: "weakref.WeakSet[socket.socket]" = weakref.WeakSet()
        self._channels: "weakref.WeakSet[Channel]" = weakref.WeakSet()
        self._listeners: list[Listener] = []
        self._private_listener: Listener | None = None
        if isinstance(directory, Store):
            directory._check_open()
            directory._database.acquire(self._reference)
            self._database = directory._database
            self._settings = directory._settings | texts
        elif shared and directory is not None:
            self._database = join_directory(_resolve(directory), texts, logger, self._reference)
        else:
            path = None if directory is None else _resolve(directory)
            self._database = open_database(path, texts, logger, cluster, self._reference)
        try:
            self._database.check_options(texts, logger, cluster)
        except BaseException:
            self.close()
            raise
        _stores[self._reference] = self

    @property
    def directory(self) -> str | None:
        """The absolute path of the data directory, or None for an in-memory store."""
        return self._database.directory

    @property
    def shared(self) -> bool:
        """Whether the store was opened with shared=True."""
        return isinstance(self._database, SharedDirectory)

    @property
    def socket_path(self) -> str | None:
        """The Unix socket of a shared store, for libraries that only accept a URL."""
        return self._database.socket_path if isinstance(self._database, SharedDirectory) else None

    @property
    def closed(self) -> bool:
        return self._closed

    def listen(self, port: int | None = 6379, *, addresses: str | Sequence[str] = "127.0.0.1",
               threads: int = 1, on_shutdown: Callable[[], object] | None = None) -> Listener:
        """Serves network clients until the result or this object is closed.

        Port 0 selects a free port. With None, only the settings tls-port and unixsocket apply. If a
        client sends SHUTDOWN, `on_shutdown` is called on another thread. Without that function the
        command is refused.
        """
        if port is not None and not 0 <= port <= 65535:
            raise ValueError("the port must be between 0 and 65535, or None")
        if not 1 <= threads <= _MOST_THREADS:
            raise ValueError(f"the number of threads must be between 1 and {_MOST_THREADS}")
        names = [addresses] if isinstance(addresses, str) else list(addresses)
        options = ListenOptions(addresses=c_strings(names), address_count=len(names),
                                port=NO_TCP_PORT if port is None or not names else port,
                                threads=threads)
        self._check_open()
        with self._lock:
            self._check_open()
            listener = Listener(self._own_database(), options, on_shutdown, owner=self)
            self._listeners = [old for old in self._listeners if not old.closed] + [listener]
        return listener

    def upgrade_cluster(self, *, from_this_node: bool = False) -> None:
        """Raises this node's cluster to level 2 for good, so that it shares users and parameters.

        If the settings of the nodes differ, it fails unless `from_this_node` chooses these.
        """
        self._node().change_cluster("upgrade the cluster", library.hf_cluster_upgrade,
                                    from_this_node)

    def apply_cluster_settings(self) -> None:
        """Gives the cluster the users and shared parameters with which this node was opened."""
        self._node().change_cluster("apply the settings", library.hf_cluster_apply)

    def close(self) -> None:
        """Ends the connections and listeners of this object, after their running commands.

        If no other object has the store open, this also syncs its files and unlocks its directory.
        """
        self._close(math.inf)

    def __enter__(self) -> "Store":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        if not hasattr(self, "_database") or self._exiting or self._closed:
            return
        if isinstance(self._database, SharedDirectory) and not sys.is_finalizing():
            self._database.run_or_post(self.close)
        else:
            self.close()

    def __repr__(self) -> str:
        return f"holdfast.Store({self.directory!r}{', shared=True' if self.shared else ''})"

    def __copy__(self) -> "Store":
        return self

    def __deepcopy__(self, _memo: object) -> "Store":
        """Libraries copy the options of a connection pool, which include this object."""
        return self

    def __reduce__(self) -> "tuple[Callable[[], Store], tuple[()]]":
        if not isinstance(self._database, SharedDirectory):
            raise TypeError("an embedded store cannot be passed to another process; open it with "
                            "shared=True, or call listen() and connect to it with redis.Redis")
        self._check_open()
        return partial(Store, self.directory, settings=self._settings, shared=True), ()

    def _check_open(self) -> None:
        if self._database.forked:
            self._database.check_process()
        if self._closed:
            if self._exiting and threading.current_thread() is not threading.main_thread():
                raise SystemExit  # This ends a daemon thread without a traceback.
            raise StoreClosedError(f"this handle to {self._database.name} is closed")

    def _own_database(self) -> Database:
        if isinstance(self._database, SharedDirectory):
            raise StoreError("a shared store cannot listen, because it moves between processes; "
                             "other programs can connect to its socket_path")
        return self._database

    def _node(self) -> Database:
        self._check_open()
        if isinstance(self._database, SharedDirectory) or self._database.cluster is None:
            raise StoreError(f"{self._database.name} is not a node of a cluster")
        return self._database

    def _new_channel(self) -> Channel:
        assert isinstance(self._database, SharedDirectory)
        with self._lock:
            self._check_open()
            channel = Channel(self._database, self._check_open)
            self._channels.add(channel)
        return channel

    def _new_session(self) -> Session:
        self._check_open()  # After fork(), the lock may be held by a thread that is gone.
        with self._lock:
            self._check_open()
            session = Session(self._own_database(), self._check_open)
            self._sessions.add(session)
        return session

    def _new_socket(self) -> socket.socket:
        self._check_open()
        database = self._own_database()
        pair_end = None if database.cluster is None else database.connect_to_node()
        with self._lock:
            if pair_end is not None:
                self._node_sockets.add(pair_end)
                if self._closed:
                    pair_end.close()
            self._check_open()
            if pair_end is not None:
                return pair_end
            if self._private_listener is None:
                options = ListenOptions(port=NO_TCP_PORT, socket_pairs_only=True)
                self._private_listener = Listener(database, options)
                self._listeners.append(self._private_listener)
            return self._private_listener.connect()

    def _close(self, deadline: float) -> None:
        self._closed = True
        if self._database.forked:
            return
        if called_by_library():
            self._database.post(self.close)
            return
        with self._lock:
            sessions, listeners = list(self._sessions), list(self._listeners)
            node_sockets, channels = list(self._node_sockets), list(self._channels)
        for channel in channels:
            channel.close()
        for pair_end in node_sockets:
            with contextlib.suppress(OSError):
                pair_end.shutdown(socket.SHUT_RDWR)
        for listener in listeners:
            listener.close()
        for session in sessions:
            session.close(deadline)
        self._database.release(self._reference)


_stores: "weakref.WeakValueDictionary[object, Store]" = weakref.WeakValueDictionary()


def _replace_locks_in_child() -> None:
    """A shared store stays usable after fork(), but its lock may be held by a vanished thread."""
    for entry in _stores.valuerefs():
        if (store := entry()) is not None:
            store._lock = threading.RLock()


after_fork_in_child(_replace_locks_in_child)


@atexit.register
def _close_all() -> None:
    """Closes the stores while the interpreter can still run their callbacks."""
    Database.exiting = True
    stores = [store for entry in _stores.valuerefs() if (store := entry()) is not None]
    for store in stores:
        store._exiting = True
    deadline = time.monotonic() + _EXIT_SECONDS
    with contextlib.ExitStack() as stack:  # It continues with the others if one of them fails.
        for store in stores:
            stack.callback(store._close, deadline)
