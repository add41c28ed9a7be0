"""Values for a cache that evicts in steps. Only the short ones are stored in their rows.

One command writes a whole value, so an eviction cannot leave a part of it.
"""

import base64
import collections
import random

ITEMS, ITEM_BYTES = 20, 1500
COLLECTION_BYTES = ITEMS * ITEM_BYTES
STRING_BYTES, SHORT_BYTES = 70_000, 3500
STRING_SIZES = {b"string": STRING_BYTES, b"short": SHORT_BYTES, b"large": 1_100_000}

# The command `read` is answered with `reply`, or with `absent` after an eviction.
Value = collections.namedtuple("Value", "write read reply absent")


def value_of(key):
    """The key begins with its type and a colon, and decides the value."""
    kind, rng = key.split(b":")[0], random.Random(key)
    if kind in STRING_SIZES:
        string = rng.randbytes(STRING_SIZES[kind])
        return Value((b"SET", key, string), (b"GET", key), string, None)
    items = [rng.randbytes(ITEM_BYTES) for _ in range(ITEMS)]
    if kind == b"json":
        text = b'["%s"]' % b'","'.join(map(base64.b64encode, items))
        return Value((b"JSON.SET", key, b"$", text), (b"JSON.GET", key), text, None)
    pairs = [word for number, item in enumerate(items) for word in (b"%d" % number, item)]
    return {
        b"hash": Value((b"HSET", key, *pairs), (b"HMGET", key, *pairs[::2]), items, [None] * ITEMS),
        b"list": Value((b"RPUSH", key, *items), (b"LRANGE", key, b"0", b"-1"), items, []),
        b"zset": Value((b"ZADD", key, *pairs), (b"ZRANGE", key, b"0", b"-1"), items, []),
    }[kind]
