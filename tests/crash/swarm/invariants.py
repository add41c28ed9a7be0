"""What must hold in every configuration: replies come in time, and memory stays near the limit.

The resident size is checked after each round. The manual's formula for it is not checked for a
program without jemalloc, such as a build with a sanitizer or the host of an embedded store.
"""

import contextlib
import glob
import os
import time
from pathlib import Path

from harness.checks import wait_until
from swarm.commands import SCRATCH
from swarm.connections import Connection
from swarm.finding import Finding, short
from swarm.framing import is_refusal
from swarm.population import MB
from textures import MARKER, dictionaries_with

# A write that has waited this long for memory is answered OOM (docs/eviction.md).
MEMORY_WAIT_S = 10
# Every command gets a reply or a clear error within this time. A healthy server needs milliseconds,
# but it may wait for memory first, and a real hang lasts for ever. --time-factor multiplies the
# bound for sanitizer builds.
REPLY_BOUND_S = MEMORY_WAIT_S + 5
# On a machine with more runnable threads for each core than this, the bound grows with the load, up
# to a limit. The server's background threads have a low priority and get almost no time there.
USUAL_LOAD, MOST_LOAD_FACTOR = 2, 6

# used_memory, less the buffers of clients, may pass maxmemory by this much at any time. The server
# holds writers back only above the limit, reads a little ahead in pipelines, and threads report
# their allocations in steps. --memory-factor multiplies it for sanitizer builds.
MEMORY_MARGIN_BYTES = 2 * MB
MEMORY_MARGIN_SHARE = 1 / 8
# A command under way also needs its keys in memory, whatever the limit is. They may be there three
# times: as the value, as its old image or the copy that is being written, and in the log or in Lua.
# Of a collection, most commands need only a few pages (`paged_bytes` in traffic.py).
COPIES_UNDER_WAY = 3

# The formula of docs/eviction.md for the resident size of the server.
RESIDENT_FACTOR, RESIDENT_BYTES = 1.125, 64 * MB

PROBE = (b"SET", SCRATCH + b"probe", b"1")
OBSERVE_EVERY_S = 0.02


def reply_bound_s(options):
    load = os.getloadavg()[0] / len(os.sched_getaffinity(0))
    return REPLY_BOUND_S * options.time_factor * min(max(load / USUAL_LOAD, 1), MOST_LOAD_FACTOR)


def memory_of(info):
    """Clients that send or ask for a lot take memory that no eviction can free."""
    return int(info["used_memory"]) - int(info["mem_clients_normal"])


def describe_memory(info):
    fields = ("used_memory", "maxmemory", "used_memory_dataset", "mem_clients_normal",
              "used_memory_vm_total", "used_memory_scripts", "mem_not_counted_for_evict")
    return ", ".join("%s %.1f MB" % (field, int(info[field]) / MB) for field in fields)


def margin(limit, options):
    return (MEMORY_MARGIN_BYTES + limit * MEMORY_MARGIN_SHARE) * options.memory_factor


def check_probe(reply, refusals):
    if reply not in (b"OK", "OK") and not is_refusal(reply, refusals):
        raise Finding("reply", "a small SET was answered %s" % short(reply))


class Observer(Connection):
    """Repeats one command beside the traffic and hands each reply to `check`."""

    def __init__(self, server, command, check):
        super().__init__(server)
        self.command, self.check = command, check
        self.checked = 0

    def check_replies(self):
        for reply in self.replies[self.checked:]:
            self.check(reply)
        self.checked = len(self.replies)

    def observe(self):
        self.check_replies()
        if not self.waiting and time.monotonic() - self.progress_at > OBSERVE_EVERY_S:
            self.send([self.command])

    def describe(self):
        return short(self.command)


class MemoryCeiling:
    """The most memory that the server may use during one round, or while all keys are read."""

    def __init__(self, limit, used_before, bytes_under_way, options):
        # Memory may begin above the limit: after the limit was lowered, or when the policy finds
        # nothing to evict. It must not grow from there.
        self.bytes = (max(limit, used_before) + margin(limit, options)
                      + COPIES_UNDER_WAY * bytes_under_way) if limit else float("inf")

    def check(self, info):
        if memory_of(info) > self.bytes:
            raise Finding("memory", "memory passed the %.1f MB that this work may take: %s"
                          % (self.bytes / MB, describe_memory(info)))


def check_memory_returns(server, bytes_under_way):
    """Without traffic, a server that may evict every key comes back to its limit."""
    limit = server.configuration["maxmemory"]
    if not limit or not server.configuration.evicts_any_key:
        return
    ceiling = limit + margin(limit, server.options) + COPIES_UNDER_WAY * bytes_under_way
    if not wait_until(lambda: memory_of(server.info("memory")) <= ceiling, server.bound_s):
        raise Finding("memory-stays", "memory stayed above %.1f MB for %.0f s without traffic: %s"
                      % (ceiling / MB, server.bound_s, describe_memory(server.info("memory"))))


def resident_bound(limit):
    return RESIDENT_FACTOR * limit + RESIDENT_BYTES


def formula_applies(server):
    """It needs a limit that the server can keep, and the server's own allocator. A build with a
    sanitizer has another allocator, and so has the host of an embedded store."""
    configuration = server.configuration
    return (configuration["maxmemory"] and configuration.evicts_any_key
            and server.info("memory")["mem_allocator"].startswith("jemalloc"))


def _too_large(server, what, size, bound):
    return Finding("resident", "%s is %.0f MB, but the formula allows %.0f MB: %s" % (
        what, size / MB, bound / MB, describe_memory(server.info("memory"))))


def check_peak_resident_size(server):
    """For a process that has had one limit, and no large requests or replies."""
    bound = resident_bound(server.configuration["maxmemory"])
    if formula_applies(server) and (peak := server.process.peak_rss_bytes()) > bound:
        raise _too_large(server, "the peak of the resident size", peak, bound)


def check_resident_size(server):
    """When the clients have left, the server returns the pages of their requests and replies."""
    bound = resident_bound(server.configuration["maxmemory"])
    if formula_applies(server) and not wait_until(lambda: server.process.rss_bytes() <= bound,
                                                  server.bound_s):
        raise _too_large(server, "the resident size of the idle server",
                         server.process.rss_bytes(), bound)


def check_writes_resume(server):
    """With no other clients, a server that may evict every key has room for a small SET."""
    if server.configuration.evicts_any_key and not wait_until(
            lambda: not is_refusal(server.command(*PROBE), {"OOM"}), server.bound_s):
        raise Finding("refusal", "an idle server answered OOM for %.0f s: %s"
                      % (server.bound_s, describe_memory(server.info("memory"))))


def check_files_are_private(directory):
    """The folder itself belongs to the test. A running server may remove a file at any time."""
    for path in glob.glob(os.path.join(directory, "**", "*"), recursive=True):
        with contextlib.suppress(FileNotFoundError):
            if os.path.isfile(path) and os.stat(path).st_mode & 0o007 and is_reachable(
                    path, directory):
                raise Finding("private", "other users have rights to %s" % path)


def is_reachable(path, directory):
    """Whether other users can enter each folder between the directory and the file."""
    folders = Path(path).relative_to(directory).parents[:-1]
    return all(Path(directory, folder).stat().st_mode & 0o001 for folder in folders)


def check_no_marker(directory):
    """Older checkpoints may keep their dictionaries, as `snapshot-keep` keeps their data too."""
    pattern = os.path.join(directory, "*", "*.checkpoint", "HOLDFAST")
    # One search can miss both checkpoints while one of them replaces the other.
    sealed = glob.glob(pattern) or glob.glob(pattern)
    newest = max(sealed, key=lambda path: int(path.split(".")[-2]))
    if left := dictionaries_with(MARKER, os.path.dirname(newest)):
        raise Finding("dictionary", "after FLUSHALL and a snapshot, user data remains in %s" % left)


def check_dictionaries_retire(server, directory):
    """Empties the store. Returns whether a dictionary on disk had user data before."""
    had_marker = bool(dictionaries_with(MARKER, directory))
    server.must("FLUSHALL")
    if not wait_until(lambda: server.command("SAVE") == "OK", server.long_bound_s):
        server.must("SAVE")
    check_no_marker(directory)
    return had_marker
