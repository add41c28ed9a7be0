"""Digests of the replies that Redis gave, for machines that do not have its modules.

A line of the file describes one section. It has a digest of the commands, a digest of all replies,
and one character for each reply. The second digest decides the test, and the characters only tell
which reply is the first to differ. A dash marks a command that is left out.
"""

import hashlib
import os
import string
import zlib
from typing import NamedTuple

from harness.resp import encode

FOLDER = os.path.dirname(os.path.abspath(__file__))
REPLIES_PATH = os.path.join(FOLDER, "recorded_replies.txt")
SEED, SECTIONS = 1, 40
LEFT_OUT = "-"
_CHARACTERS = string.ascii_letters + string.digits


def _digest(parts):
    return hashlib.sha256(b"".join(parts)).hexdigest()[:16]


class Record(NamedTuple):
    commands: str
    replies: str
    marks: str

    @classmethod
    def of(cls, commands, replies):
        return cls(_digest(encode(*command) for command in commands),
                   _digest(filter(None, replies)),
                   "".join(_CHARACTERS[zlib.crc32(reply) % len(_CHARACTERS)] if reply else LEFT_OUT
                           for reply in replies))


def save(records):
    with open(REPLIES_PATH, "w", encoding="ascii") as file:
        file.write("# json_bloom_test.py --record wrote this from Redis 8.8.0 with its modules.\n")
        file.writelines(" ".join(record) + "\n" for record in records)


def load():
    with open(REPLIES_PATH, encoding="ascii") as file:
        return [Record(*line.split()) for line in file if not line.startswith("#")]
