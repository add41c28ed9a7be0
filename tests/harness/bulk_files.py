"""RDB files with one large collection of each kind, and a measure of a server's I/O."""

import random
import struct

KINDS = ("hash", "set", "zset", "timed-hash")
FIRST_FIELD_MS = 4_000_000_000_000


def length(number: int) -> bytes:
    if number < 64:
        return bytes([number])
    return struct.pack(">H", 0x4000 | number) if number < 16384 else struct.pack(">BI", 128, number)


def string(data: bytes) -> bytes:
    return length(len(data)) + data


def element(kind: str, number: int, size: int, rng: random.Random) -> bytes:
    name = b"%d" % number
    if kind == "set":
        return string(name + rng.randbytes(size))
    if kind == "zset":  # Some scores repeat.
        return string(name + rng.randbytes(size)) + struct.pack("<d", rng.randrange(99999) / 4 - 9)
    time = length(rng.randrange(3) and rng.randrange(1, 10**9)) if kind == "timed-hash" else b""
    return time + string(name) + string(rng.randbytes(size))


def write_dump(path: str, kinds: tuple[str, ...], elements: int, size: int = 200) -> int:
    """Each kind is the name of its key. Returns the size of the file, which has no checksum."""
    rng = random.Random(1)
    with open(path, "wb") as file:
        file.write(b"REDIS0012\xfe\x00")
        for kind in kinds:
            file.write(b"\xfc" + struct.pack("<q", 2 * FIRST_FIELD_MS))
            file.write(bytes([{"hash": 4, "set": 2, "zset": 5, "timed-hash": 24}[kind]]))
            file.write(string(kind.encode()))
            if kind == "timed-hash":
                file.write(struct.pack("<q", FIRST_FIELD_MS))
            file.write(length(elements))
            file.writelines(element(kind, number, size, rng) for number in range(elements))
        file.write(b"\xff" + bytes(8))
        return file.tell()


def io_bytes(pid: int, counter: str) -> int:
    """`counter` is rchar or wchar. Both include the process's sockets."""
    with open("/proc/%d/io" % pid) as file:
        return next(int(line.split()[1]) for line in file if line.startswith(counter))
