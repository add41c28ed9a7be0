#!/usr/bin/env python3
"""A file that is compressed, encrypted or of another kind is named as such, and is never changed.

Each file goes through aof-check, its repair, an import and a start in its directory.
"""

import bz2
import gzip
import io
import lzma
import random
import sys
import tarfile
import zipfile
import zlib
from pathlib import Path

from harness.aof_checker import run_aof_check
from harness.cases import cases_in, run_suite
from harness.checks import Failed, expect
from harness.resp import encode
from harness.server_process import ServerFailed, ServerProcess

LOG = encode("SELECT", 0) + encode("SET", "key", "value") * 20
RDB = b"REDIS0010\xfe\x00\x00\x03key\x05value\xff" + bytes(8)
NOISE = random.Random(1).randbytes(5000)


def as_tar(data):
    with tarfile.open(fileobj=(packed := io.BytesIO()), mode="w") as archive:
        member = tarfile.TarInfo("#member")
        member.size = len(data)
        archive.addfile(member, io.BytesIO(data))
    return packed.getvalue()


def as_zip(data):
    with zipfile.ZipFile(packed := io.BytesIO(), "w") as archive:
        archive.writestr("member", data)
    return packed.getvalue()


WRAPPED = [("gzip", gzip.compress(RDB)), ("bzip2", bz2.compress(LOG)), ("xz", lzma.compress(RDB)),
           ("tar", as_tar(LOG)), ("zip", as_zip(LOG)), ("encrypted", b"Salted__" + NOISE),
           ("rdbcompression lz4", b"VCS\x01\x01\x00\x01" + NOISE),
           ("rdbcompression zstd", b"VCS\x01\x02\x00\x01" + NOISE),
           ("zlib", zlib.compress(RDB)),
           ("text editor", b"\xef\xbb\xbf" + LOG), ("text editor", LOG.decode().encode("utf-16"))]
UNKNOWN = [("may be compressed", b"\x01\x02\x03" + RDB[:9] + b"\xfa\x09redis-ver" + NOISE),
           ("may be compressed", NOISE), ("may be compressed", b"*" + NOISE),
           ("may be compressed", b"#" + NOISE), ("may be compressed", b"#\x01\x02"),
           ("text file", b"# Notes\nSET key value\n"), ("line endings", LOG.replace(b"\r", b""))]


def refusal_of_start(binary, folder, *flags):
    try:
        with ServerProcess(binary, flags, str(folder)):
            raise Failed(f"the server starts in {folder}")
    except ServerFailed as failed:
        return str(failed)


def check_file(binary, data, file, cause, content):
    """`data` is the data directory that has the file."""
    file.write_bytes(content)
    before = sorted(data.rglob("*"))
    texts = []
    for path in file, data:
        for options in [], ["--fix", "--yes"]:
            run = run_aof_check(*options, path, status=2)
            texts.append(run.stdout + run.stderr)
    expect(f"aof-check has left files for {cause}", sorted(data.rglob("*")) == before)
    (empty := data.with_name(data.name + "-import")).mkdir()
    texts += [refusal_of_start(binary, empty, "--import", file), refusal_of_start(binary, data)]
    for text in texts:
        expect(f"{cause} is named, and no repair is advised: {text}",
               cause in text and "damage" not in text and "--fix" not in text)
    expect(f"the file for {cause} is unchanged", file.read_bytes() == content)


def check_single_files(binary, folder, name, files):
    for number, (cause, content) in enumerate(files):
        (data := Path(folder, str(number))).mkdir()
        check_file(binary, data, data / name, cause, content)


def case_dump(binary, folder):
    check_single_files(binary, folder, "dump.rdb", WRAPPED)


def case_single_log(binary, folder):
    check_single_files(binary, folder, "appendonly.aof", WRAPPED[:1] + UNKNOWN)


def case_files_of_a_manifest(binary, folder):
    base, incr = "appendonly.aof.1.base.rdb", "appendonly.aof.1.incr.aof"
    manifest = f"file {base} seq 1 type b\nfile {incr} seq 1 type i\n".encode()
    for name, (cause, content) in (base, WRAPPED[6]), (incr, UNKNOWN[1]):
        (log := Path(folder, name, "appendonlydir")).mkdir(parents=True)
        for each, text in (base, RDB), (incr, LOG), ("appendonly.aof.manifest", manifest):
            (log / each).write_bytes(text)
        check_file(binary, log.parent, log / name, cause, content)
    (file := log / "appendonly.aof.manifest").write_bytes(packed := gzip.compress(manifest))
    said = run_aof_check("--fix", "--yes", log, status=2).stderr
    expect("a compressed manifest stays: " + said, "gzip" in said and file.read_bytes() == packed)


def case_damaged_beginning(_, folder):
    file = Path(folder, "appendonly.aof")
    for content in b"x" + LOG[1:], bytes(30) + LOG[30:]:
        file.write_bytes(content)
        said = run_aof_check(file, status=1).stdout
        expect("a backup is advised: " + said, "Restore a backup" in said and "--fix" not in said)
        run_aof_check("--fix", "--yes", file, status=2)
        expect("the file is unchanged", file.read_bytes() == content)
    file.write_bytes(LOG[:7])
    run_aof_check("--fix", "--yes", file)
    expect("a first command that is incomplete is still removed", file.read_bytes() == b"")


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals()),
                       lambda case, options, folder: case(options.server, folder)))
