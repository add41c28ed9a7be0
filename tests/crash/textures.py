"""Values that compress in different ways, and the check that FLUSHALL retires the dictionaries.

The cold tier trains its dictionaries on rows, so a dictionary contains pieces of values. Each
compressible value repeats a marker, by which a dictionary that was trained on it can be recognized.
"""

import contextlib
import functools
import glob
import os
import random

POOL_BYTES = 2 << 20
TEXTURES = ("json", "words", "hex", "random")
MARKER = b"Qz7mark"


@functools.cache
def pool(texture, marker=MARKER):
    """Returns bytes of which any slice has that texture. Only "random" does not compress."""
    rng = random.Random(0)
    if texture == "random":
        return rng.randbytes(POOL_BYTES)
    if texture == "hex":
        return rng.randbytes(POOL_BYTES // 2).hex().encode()
    if texture == "json":
        form = b'{"id":%%d,"tenant":"%s","trace":"%%x","state":"pending","unit":"EUR"}' % marker
        text = b"".join(form % (rng.getrandbits(30), rng.getrandbits(64)) for _ in range(2500))
    else:
        words = [marker, *b"the order was sent to a wrong address so please refund it".split()]
        text = b" ".join(rng.choices(words, k=40_000))
    # The text is far longer than a dictionary or a page, so repeating it does not help those.
    return (text * (POOL_BYTES // len(text) + 1))[:POOL_BYTES]


def dictionaries_with(marker, directory):
    """Returns the files of dictionaries below a directory that contain the marker."""
    found = []
    for path in glob.glob(os.path.join(directory, "**", "DICTIONARIES*"), recursive=True):
        # A snapshot may remove an older checkpoint meanwhile.
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
            if marker in file.read():
                found.append(path)
    return found
