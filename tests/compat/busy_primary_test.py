#!/usr/bin/env python3
"""Replicas join a primary whose clients go on writing, while the stream waits on its disk.

A proxy stalls each synchronization, as a large data set would. The cases with a full volume need
root, and are skipped otherwise.
"""

import contextlib
import os
import socket
import sys
import threading

from harness import skips
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.faulty_disk import faulty_disk_wrapper
from harness.links import in_background
from harness.replication import attempt, catch_up, expect_equal, follow, info, peer, run, syncs
from harness.resp import encode
from harness.server_clock import let_run
from harness.server_process import REDIS_SERVER, ServerProcess, is_sanitized, logged, memory_only
from harness.small_volume import MEGABYTE, Neighbour, Skipped, Volume, enter_mount_namespace

NOISE = os.urandom(MEGABYTE // 4)
NO_LOG = ["--save", "", "--appendonly", "no"]
OUTPUT_LIMIT = "client-output-buffer-limit"


def connect_with_small_buffer(server):
    """Most of the bytes that this socket does not read stay with the server."""
    connection = socket.socket()
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
    connection.settimeout(PATIENCE_S)
    connection.connect(("127.0.0.1", server.port))
    return connection


class StallingProxy(contextlib.AbstractContextManager):
    """Connects the replica to the primary, and holds the bytes back after the first megabyte."""

    def __init__(self, replica, primary):
        self._primary = primary
        self._stalled, self._released = threading.Event(), threading.Event()
        self._listener = socket.create_server(("127.0.0.1", 0))
        in_background(self._accept)
        run(replica, "REPLICAOF", *self._listener.getsockname())
        expect("the transfer begins", self._stalled.wait(PATIENCE_S))

    def __exit__(self, *_):
        self.release()
        self._listener.shutdown(socket.SHUT_RDWR)

    def release(self):
        self._released.set()

    def _accept(self):
        with self._listener, contextlib.suppress(OSError):
            while True:
                in_background(self._serve, self._listener.accept()[0])

    def _serve(self, near):
        with near, contextlib.suppress(OSError), connect_with_small_buffer(self._primary) as far:
            in_background(self._copy, far, near)
            self._copy(near, far)

    def _copy(self, reader, writer):
        passed = 0
        with contextlib.suppress(OSError):
            while data := reader.recv(MEGABYTE):
                passed += len(data)
                if passed > MEGABYTE:
                    self._stalled.set()
                    self._released.wait()
                writer.sendall(data)
        for end in (reader, writer):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


def fill(server, megabytes=8):
    with server.connect() as client:
        for number in range(megabytes * 16):
            client.must("SET", "old:%d" % number, os.urandom(MEGABYTE // 16))


def write(server, megabytes):
    """Adds to the stream but hardly to the data. The list shows a lost or repeated part."""
    with server.connect(timeout_s=PATIENCE_S) as client:
        for number in range(megabytes * 4):
            client.must("SET", "page", NOISE)
            client.must("RPUSH", "order", number)


def spooled(server):
    return int(info(server)["repl_spool_bytes"])


def await_spooled(server, megabytes):
    eventually("%d MB wait on disk" % megabytes, lambda: spooled(server) >= megabytes * MEGABYTE)


def nameless_bytes(server):
    """The size of the temporary files that the server has open."""
    total = 0
    for entry in os.scandir("/proc/%d/fd" % server.pid):
        with contextlib.suppress(OSError):
            if os.readlink(entry.path).endswith(".tmp (deleted)"):
                total += os.stat(entry.path).st_size
    return total


def await_freed(server):
    eventually("the files are freed", lambda: spooled(server) == 0 and nameless_bytes(server) == 0)


def await_dropped(server, reason):
    eventually("the log says %r" % reason, lambda: reason in server.output())
    await_freed(server)


@contextlib.contextmanager
def idle_replica(primary):
    """A client that asks for the stream, and reads only what the test reads."""
    with connect_with_small_buffer(primary) as connection:
        connection.sendall(encode("PSYNC", "?", -1))
        eventually("it is online", lambda: "online" in info(primary).get("slave0", ""))
        yield connection


def case_stream_beyond_the_default_limit_and_max_disk(binary, _folder):
    """The limit of another class of clients must not make that of replicas count as set."""
    flags = NO_LOG + ["--maxmemory", "8mb", "--max-disk", "64mb", "--max-disk-policy",
                      "drop-coldest", "--" + OUTPUT_LIMIT, "pubsub 1mb 0 0"]
    with ServerProcess(binary, flags, tls=False) as primary, \
            ServerProcess(binary, NO_LOG, tls=False) as replica:
        fill(primary)
        with StallingProxy(replica, primary) as proxy:
            before = primary.rss_bytes()
            write(primary, 270)
            await_spooled(primary, 260)
            growth = (primary.peak_rss_bytes() - before) // MEGABYTE
            expect("the primary has grown by %d MB" % growth, growth < 130 or is_sanitized(binary))
            proxy.release()
            catch_up(primary, replica)
            expect("one synchronization was enough", syncs(primary) == (1, 0))
            expect("no key was evicted", info(primary, "stats")["evicted_keys"] == "0")
            expect_equal(primary, replica)
            await_freed(primary)
            await_freed(replica)


def case_replicas_of_a_replica_attach_at_different_times(binary, _folder):
    flags = memory_only(binary, ["--eviction-action", "drop"])
    with ServerProcess(binary, flags, tls=False) as top, \
            ServerProcess(binary, flags, tls=False) as middle, \
            peer(REDIS_SERVER) as first, ServerProcess(binary, flags, tls=False) as second:
        fill(top)
        follow(middle, top)
        with StallingProxy(first, middle) as first_proxy:
            write(top, 8)
            with StallingProxy(second, middle) as second_proxy:
                write(top, 12)
                await_spooled(middle, 20)
                for proxy, replica in ((second_proxy, second), (first_proxy, first)):
                    proxy.release()
                    write(top, 2)
                    catch_up(top, replica)
                    expect_equal(top, replica)
                expect("each needed one synchronization", syncs(middle) == (2, 0))
                await_freed(middle)


@contextlib.contextmanager
def slow_rdb_file(binary, folder, flags):
    """Yields a primary that writes an RDB file until the block ends, and then checks the result."""
    fault = os.path.join(folder, "fault")
    with ServerProcess(binary, flags, wrapper=faulty_disk_wrapper(fault), tls=False) as primary, \
            ServerProcess(binary, NO_LOG + ["--repl-timeout", 4], tls=False) as replica:
        run(primary, "CONFIG", "SET", "repl-ping-replica-period", 1)
        fill(primary)
        os.symlink("replica-rdb", fault)
        try:
            run(replica, "REPLICAOF", "127.0.0.1", primary.port)
            eventually("the file is being written", lambda: os.path.exists(fault + ".reached"),
                       PATIENCE_S)
            yield primary
            expect("the file is not ready", "wait_bgsave" in info(primary)["slave0"])
        finally:
            os.unlink(fault)
        catch_up(primary, replica)
        expect("one synchronization was enough", syncs(primary) == (1, 0))
        expect_equal(primary, replica)


def case_writing_the_rdb_file_outlasts_repl_timeout(binary, folder):
    with slow_rdb_file(binary, folder, NO_LOG) as primary:
        write(primary, 12)
        await_spooled(primary, 4)
        let_run(primary, 5)


def case_checkpoint_of_the_rdb_file_is_outside_max_disk(binary, folder):
    flags = NO_LOG + ["--maxmemory", "4mb", "--max-disk", "14mb", "--max-disk-policy", "refuse"]
    with slow_rdb_file(binary, folder, flags) as primary:
        eventually("the snapshot has ended",
                   lambda: info(primary, "persistence")["rdb_bgsave_in_progress"] == "0")
        for _ in range(3):
            fill(primary)  # It fails if a write is refused.
            run(primary, "COMPACT")


def case_flushall_starts_the_waiting_stream_over(binary, folder):
    with slow_rdb_file(binary, folder, NO_LOG + ["--eviction-action", "drop"]) as primary:
        run(primary, "FLUSHALL")
        write(primary, 12)
        await_spooled(primary, 4)


def case_space_is_freed_and_a_later_delay_is_spooled_too(binary, _folder):
    def read(connection, size):
        while size > 0:
            size -= len(connection.recv(min(size, MEGABYTE)) or expect("it is connected", False))

    with ServerProcess(binary, NO_LOG, tls=False) as primary, idle_replica(primary) as connection:
        write(primary, 48)
        await_spooled(primary, 36)
        before = nameless_bytes(primary)
        read(connection, 24 * MEGABYTE)
        eventually("files are freed", lambda: nameless_bytes(primary) < before - 12 * MEGABYTE)
        read(connection, 24 * MEGABYTE)
        await_freed(primary)
        offset = info(primary)["master_repl_offset"]
        connection.sendall(encode("REPLCONF", "ACK", offset))
        eventually("it has caught up", lambda: "offset=" + offset in info(primary)["slave0"])
        let_run(primary, 0.3)
        write(primary, 48)
        await_spooled(primary, 16)


def case_limits_that_are_set_apply(binary, _folder):
    for name, value, reason in ((OUTPUT_LIMIT, "replica 12mb 0 0", "hard limit"),
                                (OUTPUT_LIMIT, "replica 0 12mb 0", "soft limit"),
                                ("repl-spool-limit", "12mb", "repl-spool-limit")):
        with ServerProcess(binary, NO_LOG, tls=False) as primary, idle_replica(primary):
            run(primary, "CONFIG", "SET", name, value)
            write(primary, 26)
            await_dropped(primary, reason)


def case_default_limit_applies_once_it_is_set(binary, folder):
    path = os.path.join(folder, "holdfast.conf")
    with open(path, "w", encoding="utf-8") as file:
        file.write("appendonly no\n")
    with ServerProcess(binary, NO_LOG, tls=False, config_file=path) as primary, \
            idle_replica(primary):
        run(primary, "CONFIG", "SET", OUTPUT_LIMIT, "replica 256mb 64mb 60")
        write(primary, 270)
        await_dropped(primary, "hard limit")
        run(primary, "CONFIG", "REWRITE")
        with open(path, encoding="utf-8") as file:
            expect("the file keeps the limit", "replica 256mb 64mb 60" in file.read())


def case_only_a_silent_replica_times_out(binary, _folder):
    """Redis sends empty lines while it loads the RDB file."""
    with ServerProcess(binary, NO_LOG, tls=False) as primary, idle_replica(primary) as connection:
        write(primary, 16)
        await_spooled(primary, 4)
        for step in range(20):
            connection.sendall(b"\n")
            let_run(primary, 0.25)
            if step == 4:
                run(primary, "CONFIG", "SET", "repl-timeout", 3)
        expect("a loading replica stays", spooled(primary) > 0)
        await_dropped(primary, "neither read nor sent")


def case_either_side_is_killed_halfway(binary, _folder):
    def expect_no_temporary_file(server):
        names = [name for name in os.listdir(server.folder) if name.startswith("temp-")]
        expect("no file is left: %s" % names, not names)

    with ServerProcess(binary, logged("no"), tls=False) as primary, \
            ServerProcess(binary, logged("no"), tls=False) as replica:
        fill(primary)
        with StallingProxy(replica, primary):
            write(primary, 8)
            await_spooled(primary, 2)
            replica.kill()
            await_freed(primary)
        expect_no_temporary_file(replica.start())
        with StallingProxy(replica, primary):
            write(primary, 8)
            await_spooled(primary, 2)
            primary.kill()
            expect_no_temporary_file(primary)
        follow(replica, primary.start())
        catch_up(primary, replica)
        expect("all keys are there", expect_equal(primary, replica) == 130)
        expect_no_temporary_file(replica)


def small_volume(megabytes):
    try:
        return Volume("tmpfs", megabytes)
    except Skipped as reason:
        skips.skip("tmpfs", str(reason))
        return None


def case_full_volume_drops_the_replica_first(binary, _folder):
    volume = small_volume(96)
    if not volume:
        return
    with contextlib.closing(volume):
        for policy, persistence in (("refuse", logged("no")), ("drop-coldest", NO_LOG)):
            folder = os.path.join(volume.path, policy)
            os.mkdir(folder)
            flags = persistence + ["--maxmemory", "4mb", "--max-disk-policy", policy]
            with ServerProcess(binary, flags, folder, tls=False) as primary:
                with idle_replica(primary):
                    fill(primary)
                    for _ in range(100):
                        write(primary, 1)  # It fails if a write is refused.
                        if "has ended" in primary.output():
                            break
                    await_dropped(primary, "no room for the stream that waits for it")
                write(primary, 4)
                expect("no key was evicted", run(primary, "DBSIZE") == 130)
                run(primary, "FLUSHALL")
                eventually("a snapshot succeeds", lambda: attempt(primary, "SAVE") == "OK")


def case_small_stream_outlasts_a_full_volume(binary, _folder):
    """The RDB file has taken the space, so another attempt would end in the same way."""
    volume = small_volume(400)
    if not volume:
        return

    def lacks_space():
        fields = info(primary, "everything")
        return int(fields["disk_bytes"]) > int(fields["disk_limit_bytes"]) * 3 / 4

    flags = NO_LOG + ["--maxmemory", "8mb", "--max-disk-policy", "drop-coldest"]
    with contextlib.closing(volume), \
            ServerProcess(binary, flags, volume.path, tls=False) as primary, \
            ServerProcess(binary, NO_LOG, tls=False) as replica:
        fill(primary, 128)
        with StallingProxy(replica, primary) as proxy:
            write(primary, 6)
            await_spooled(primary, 1)
            Neighbour(volume).fill(left=40 * MEGABYTE)
            eventually("the store lacks space", lacks_space)
            let_run(primary, 0.3)
            Neighbour(volume).make_room()
            proxy.release()
            catch_up(primary, replica)
            expect("one synchronization was enough", syncs(primary) == (1, 0))


def case_older_checkpoint_makes_room_for_the_rdb_file(binary, _folder):
    """No write reaches the replica, so only the failed transfer can cause a snapshot."""
    volume = small_volume(128)
    if not volume:
        return
    flags = NO_LOG + ["--maxmemory", "64mb", "--snapshot-keep", "2"]
    with contextlib.closing(volume), \
            ServerProcess(binary, NO_LOG, tls=False) as primary, \
            ServerProcess(binary, flags, volume.path, tls=False) as replica:
        fill(primary, 24)
        fill(replica, 40)
        for command in ("SAVE", "FLUSHALL", "SAVE"):
            run(replica, command)
        Neighbour(volume).fill(left=20 * MEGABYTE)
        follow(replica, primary)
        catch_up(primary, replica)
        expect("the first transfer did not fit", "was not received" in replica.output())
        expect("all keys are there", expect_equal(primary, replica) == 24 * 16)


if __name__ == "__main__":
    with contextlib.suppress(Skipped):
        enter_mount_namespace()
    sys.exit(run_suite(__doc__, cases_in(globals())))
