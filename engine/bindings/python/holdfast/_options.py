"""Checks the arguments of the synchronous and the asynchronous client.

redis-py connects to localhost:6379 when it is given nothing else. These checks ensure that a client
of this package only ever talks to its embedded store.
"""

import inspect
from collections.abc import Sequence
from typing import Any

from ._store import Store

NO_URL = "an embedded store has no URL; pass its directory to holdfast.Redis"

_POOL_OPTIONS = {"max_connections", "cache", "cache_config", "cache_factory", "metadata_resolver"}


def pool_options(options: dict[str, Any], base: type) -> dict[str, Any]:
    """Converts the options of a client to those of its pool.

    It refuses what `base`, the connection class of redis-py, does not take, such as `host`.
    """
    unknown = sorted(options.keys() - inspect.signature(base).parameters.keys() - _POOL_OPTIONS)
    if unknown:
        raise TypeError(
            f"a client of an embedded store does not take {', '.join(unknown)}; pass configuration "
            "parameters as `settings`, and use redis.Redis to connect to a server")
    # None is the default of a client, but a connection does not accept it.
    return options | {"retry_on_error": options.get("retry_on_error") or []}


def store_of_pool(pool: Any, connection_class: type, others: Sequence[object]) -> Store:
    """Returns the store of a pool that the caller has made. `others` are the other arguments."""
    store = pool.connection_kwargs.get("store")
    if not isinstance(store, Store) or not issubclass(pool.connection_class, connection_class):
        raise TypeError("the pool must be created with the Connection class of this package as "
                        "`connection_class`, and with a holdfast.Store as `store`")
    if any(others):
        raise TypeError("`connection_pool` cannot be combined with a directory or other options")
    return store
