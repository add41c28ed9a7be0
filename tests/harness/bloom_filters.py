"""Builds, fills and reads Bloom filters for the suites. A client is a resp.Client with RESP2."""

import struct

PAGED = 1 << 16


def items(first, end):
    """The items have all lengths up to 25 bytes, and bytes above 127."""
    return [b"\xe9" * (number % 21) + b"%d" % number for number in range(first, end)]


def add_items(client, key, first, end):
    return client.must("BF.MADD", key, *items(first, end))


def chunks_of(client, key):
    """Returns the pairs of an iterator and data that BF.SCANDUMP gives."""
    chunks = [client.must("BF.SCANDUMP", key, 0)]
    while chunks[-1][0] != 0:
        chunks.append(client.must("BF.SCANDUMP", key, chunks[-1][0]))
    return chunks[:-1]


def load_chunks(client, key, chunks):
    for iterator, data in chunks:
        client.must("BF.LOADCHUNK", key, iterator, data)


def header_of(options=5, expansion=2, layers=1, total=None, size=64, bits=None, count=0, rate=0.01,
              bits_per_item=9.585, hashes=7, capacity=50, power=0):
    """Returns a header with equal layers. It is valid with the defaults."""
    layer = struct.pack("<QQQddIQB", size, size * 8 if bits is None else bits, count, rate,
                        bits_per_item, hashes, capacity, power)
    total = count * layers if total is None else total
    return struct.pack("<QIII", total, layers, options, expansion) + layer * layers
