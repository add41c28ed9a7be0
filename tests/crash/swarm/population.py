"""The keys that a seed works on, and the bytes that go into them.

The name of a key begins with its type. Its shape bounds how large it gets, so the cost of a command
is known without looking at the server, and a seed sends the same commands on every run.
"""

import math

from textures import TEXTURES, pool

MB = 1 << 20
LARGEST_VALUE = MB
# These bound the work of a seed; --scale multiplies them.
MOST_KEYS = 1500
MOST_ITEMS = 24_000
VOLUMES = (2 * MB, 12 * MB, 24 * MB, 32 * MB, 32 * MB)
# A seed draws the sizes of its strings from one of these ranges. The server treats values of over
# 64 KiB differently, so the ranges lie on both sides of that size.
STRING_SIZES = ((1, 300), (1, LARGEST_VALUE), (1, LARGEST_VALUE), (60_000, 200_000),
                (4000, 60_000), (4000, 60_000), (20_000, 60_000), (20_000, 60_000))
# Some seeds put most of their volume into one giant collection, which is then two or three times as
# large as the usual maxmemory.
GIANT_LEAST_VOLUME, GIANT_ITEMS = 24 * MB, (1500, 6000)

ITEM_OVERHEAD = 48  # An item takes about this much memory besides its bytes.


def log_uniform(rng, least, most):
    return int(math.exp(rng.uniform(math.log(least), math.log(max(least, most) + 1))))


def random_bytes(rng, size, texture="random"):
    start = rng.getrandbits(20)
    return pool(texture)[start:start + size]


class Shape:
    """A key's name, type and size. Its twin is the destination of RENAME, COPY and the like."""

    def __init__(self, kind, number, items, item_bytes, giant=False):
        self.kind, self.items, self.item_bytes, self.giant = kind, items, item_bytes, giant
        self.name = b"%s:%d" % (kind.encode(), number)
        self.twin = self.name + b":twin"
        self.bytes = items * (item_bytes + ITEM_OVERHEAD)
        self.texture = self.member_texture = "random"
        self.has_ties = False  # The members have a common prefix and few scores.

    def value(self, rng):
        return random_bytes(rng, self.item_bytes, self.texture)

    def member(self, index):
        """The member of a set or sorted set with this index."""
        start = 0 if self.has_ties else index * 37 % MB
        text = pool(self.member_texture)[start:start + self.item_bytes - 1]
        return text + b":%d" % index if self.has_ties else b"%d:" % index + text

    def score(self, rng):
        return rng.getrandbits(16) % (3 if self.has_ties else 1 << 16)


def draw_members(rng, shapes):
    """The members of a key stay the same for the whole seed."""
    for shape in shapes:
        shape.member_texture, shape.has_ties = rng.choice(TEXTURES), rng.random() < 0.4


def draw_textures(rng, shapes):
    """From now on, the new values of all keys have one texture, or a mix of two."""
    textures = rng.choices(TEXTURES, k=rng.choice((1, 1, 2)))
    for shape in shapes:
        shape.texture = rng.choice(textures)


def draw_population(rng, kinds, largest_collection, with_giant, scale):
    """Strings and collections of the given kinds, in random order."""
    volume = max(rng.choice(VOLUMES), GIANT_LEAST_VOLUME if with_giant else 0) * scale
    collections = [kind for kind in kinds if kind != "string"]
    shapes, giants = [], []
    # A Bloom filter of the swarm test is nearly empty, so it takes little memory.
    fillable = [kind for kind in collections if kind != "bloom"]
    if fillable and with_giant:
        items = max(1, int(log_uniform(rng, *GIANT_ITEMS) * scale))
        item_bytes = int(volume * rng.uniform(0.65, 0.8)) // items
        giants.append(Shape(rng.choice(fillable), -1, items, item_bytes, giant=True))
        volume -= giants[0].bytes
    if collections:
        shapes = _collections(rng, collections, volume * rng.choice((0.1, 0.3, 0.6, 0.9)),
                              largest_collection, MOST_ITEMS * scale)
    volume -= sum(shape.bytes for shape in shapes)
    least, most = rng.choice(STRING_SIZES)
    while volume > 0 and len(shapes) < MOST_KEYS * scale:
        size = min(log_uniform(rng, least, most), LARGEST_VALUE)
        shapes.append(Shape("string", len(shapes), 1, size))
        volume -= size
    shapes += giants
    rng.shuffle(shapes)
    return shapes


def _collections(rng, kinds, volume, largest, items_left):
    shapes = []
    least, most = rng.choice(((1, largest), (1, largest), (largest // 16, largest),
                              (2000, 60_000), (50_000, 400_000)))
    while volume > 0 and len(shapes) < MOST_KEYS // 2:
        size = min(log_uniform(rng, least, most), largest)
        items = log_uniform(rng, 1, max(1, min(size // 50, items_left // 3)))
        items = max(items, math.ceil(size / LARGEST_VALUE))
        item_bytes = max(1, size // items - ITEM_OVERHEAD)
        shapes.append(Shape(rng.choice(kinds), len(shapes), items, item_bytes))
        volume -= shapes[-1].bytes
        items_left -= items
    return shapes
