#!/usr/bin/env python3
"""Checks that a store without memory settings stays within the 256 MB of its cgroup.

The server gets 4 GB of all types, including a list and a hash of 1 GB each. The test reads each
collection with one command, and runs the commands of docs/limits.md that need a whole value. It
also suspends a replica, a subscriber and a MONITOR, and adds 500 clients that do not read. The peak
resident size must stay within the limit in each step, and no key may be lost. An embedded store
repeats the fill and the whole loads, and so do two stores of one process with less data.

The limit is imitated, which needs root; without it, the suite reports a skip. The suite needs about
three times its data in free disk space.

  memory_bound_test.py --megabytes 600 --only server     a shorter run
"""

import contextlib
import functools
import multiprocessing
import os
import re
import signal
import sys
import time
from concurrent.futures import ProcessPoolExecutor
from concurrent.futures.process import BrokenProcessPool
from pathlib import Path

from bulk_data import MB, Collection, GiantString, Strings, every_type, item, noise
from embedded_client import EmbeddedClient, load_library
from harness import replication
from harness.cases import cases_in, option
from harness.checks import PATIENCE_S, Failed, eventually, expect, wait_until
from harness.imitated_limit import run_suite_under_limit
from harness.resp import ReplyError, encode, parse
from harness.server_process import ServerProcess, free_port

LIMIT_MB = 256
IDLE_CLIENTS = 500
COMPARE_EVERY = 8  # The final check compares one batch in so many, and counts all items and keys.
# DEBUG is one of the commands that need a whole value.
DEBUG_SETTING = ("enable-debug-command", "yes")

# Each command may succeed or get OOM, and writes only to the key `result`.
WHOLE_LOADS = (
    "SUNION set none", "SUNIONSTORE result set none", "ZUNION 2 zset set",
    "ZUNIONSTORE result 2 zset set", "SINTERSTORE result set set", "SDIFFSTORE result set none",
    "ZINTERSTORE result 2 zset set", "ZDIFFSTORE result 2 zset none",
    "ZRANGESTORE result zset 0 -1",
    "GEOSEARCHSTORE result zset FROMLONLAT -179 -85 BYRADIUS 20000 km",
    "GEORADIUS zset -179 -85 20000 km STORE result",
    "GEORADIUSBYMEMBER zset {member} 20000 km STORE result",
    "SORT list ALPHA", "SORT list ALPHA STORE result", "SORT_RO set ALPHA",
    "SORT list BY weight:* LIMIT 0 10", "SORT_RO zset BY weight:* LIMIT 0 10",
    "DUMP list", "DUMP hash", "DUMP set", "DUMP zset", "DUMP stream", "DUMP json", "DUMP giant",
    "DEBUG OBJECT list", "DEBUG DIGEST-VALUE hash",
    "XREADGROUP GROUP workers second CLAIM 0 STREAMS stream >",
    "HRANDFIELD hash 100000000 WITHVALUES", "JSON.GET json", "GET giant",
    "BITOP XOR result giant long:0", "BITOP NOT result giant", "DIGEST giant",
    "DELEX giant IFEQ other", "DELEX giant IFDEQ 0123456789abcdef", "DELIFEQ giant other",
    "SET giant new IFEQ other", "SET giant new IFDEQ 0123456789abcdef",
    "EVAL return(redis.call('LRANGE',KEYS[1],0,-1)) 1 list")
# These get OOM or the given error. Nobody listens on the port, which the test has reserved.
FAILING_LOADS = {
    "MIGRATE 127.0.0.1 {port} hash 0 1000": "IOERR",
    "LCS giant long:0": "ERR (Insufficient memory|String too long)",
    **dict.fromkeys(("INCR giant", "INCRBY giant 2", "INCRBYFLOAT giant 2", "INCREX giant",
                     "DECR giant", "DECRBY giant 2"), "ERR value is not"),
    **dict.fromkeys(("PFADD giant a", "PFCOUNT giant", "PFMERGE result giant",
                     "PFDEBUG GETREG giant"), "WRONGTYPE")}


class Peaks:
    """Measures the peak resident size of a process in each step. All steps run, even if one of
    them exceeds the limit."""

    def __init__(self, pid):
        self.folder, self.excesses = Path("/proc/%d" % pid), []

    def megabytes(self):
        return int(re.search(r"VmHWM:\s*(\d+)", (self.folder / "status").read_text())[1]) / 1024

    @contextlib.contextmanager
    def step(self, name):
        """The peak includes the time since the previous step."""
        started = time.monotonic()
        notes = []
        yield notes
        peak = self.megabytes()
        (self.folder / "clear_refs").write_text("5")
        print("  %3.0f MB %5.1f s  %s" % (peak, time.monotonic() - started,
                                          ": ".join([name, *notes])), flush=True)
        if peak > LIMIT_MB:
            self.excesses.append("%.0f MB in %s" % (peak, name))

    def check(self):
        expect("the peak is within %d MB, but was %s" % (LIMIT_MB, "; ".join(self.excesses)),
               not self.excesses)


def fill(peaks, clients, data):
    for each in data:
        with peaks.step("fill " + each.key.decode()):
            for client in clients:
                each.fill(client)


def check_sizes(client, data):
    keys = sum(each.keys for each in data)
    expect("there are %d keys" % keys, client.must("DBSIZE") == keys)
    for each in data:
        each.check_size(client)


def check_contents(client, data):
    check_sizes(client, data)
    for each in data:
        each.check(client, COMPARE_EVERY)


def make_all_entries_pending(client):
    client.must("XGROUP", "CREATE", "stream", "workers", 0)
    read = ("XREADGROUP", "GROUP", "workers", "first", "COUNT", 500, "STREAMS", "stream", ">")
    while (reply := client.raw_command(*read)) != b"*-1\r\n":
        expect("XREADGROUP delivers entries, but got %.200r" % reply, reply.startswith(b"*"))


def run_whole_loads(peaks, client, error_of, data, further=()):
    """`error_of` runs a command, and returns its error or None."""
    values = {"{member}": item(0), "{port}": free_port()}
    make_all_entries_pending(client)
    for command in (*further, *WHOLE_LOADS, *FAILING_LOADS):
        pending = client.must("XPENDING", "stream", "workers")
        with peaks.step(command) as notes:
            error = error_of(*(values.get(word, word) for word in command.split()))
            notes.append(error.split()[0] if error else "done")
        if error:
            expect("%s succeeds or gets OOM, but got %s" % (command, error),
                   re.match("OOM |" + FAILING_LOADS.get(command, "OOM "), error))
            expect("%s delivers no entry" % command,
                   client.must("XPENDING", "stream", "workers") == pending)
        else:
            expect("%s fails" % command, command not in FAILING_LOADS)
            client.must("DEL", "result")
        check_sizes(client, data)


def error_on_socket(client, *words):
    reply = client.raw_command(*words)
    return ReplyError(parse(reply)) if reply.startswith(b"-") else None


def start(stack, options, folder):
    os.makedirs(folder, exist_ok=True)
    server = ServerProcess(options.server, ("--" + DEBUG_SETTING[0], DEBUG_SETTING[1]), folder)
    stack.callback(server.kill)
    return server, stack.enter_context(server.connect(timeout_s=PATIENCE_S))


def suspend_replica(peaks, primary, client, options, folder, data):
    """The replica catches up, and is then suspended while the primary gets `data`."""
    with contextlib.ExitStack() as stack:
        replica, replica_client = start(stack, options, os.path.join(folder, "replica"))
        replication.follow(replica, primary)
        client.must("SET", "first", "write")
        client.must("DEL", "first")
        replication.catch_up(primary, replica)
        os.kill(replica.pid, signal.SIGSTOP)
        with peaks.step("a replica is suspended"):
            for each in data:
                each.fill(client)
        os.kill(replica.pid, signal.SIGCONT)
        with peaks.step("the replica catches up"):
            replication.catch_up(primary, replica)
        replica_peaks = Peaks(replica.pid)
        with replica_peaks.step("the replica's own process"):
            check_contents(replica_client, data)
        peaks.excesses += replica_peaks.excesses


def suspend_listeners(server, client):
    """Each of them is sent more than the limit, unless the server disconnects it."""
    with server.connect() as subscriber, server.connect() as monitor:
        ids = [each.must("CLIENT", "ID") for each in (subscriber, monitor)]
        subscriber.must("SUBSCRIBE", "news")
        monitor.must("MONITOR")
        for _ in range(LIMIT_MB + 50):
            client.pipeline([("PUBLISH", "news", noise(0, MB // 100))] * 100)
        eventually("both are disconnected", lambda: not client.must("CLIENT", "LIST", "ID", *ids))


def wait_until_nothing_is_sent(client):
    sent = [None]

    def has_settled():
        time.sleep(2)
        sent.append(int(client.info("stats")["total_net_output_bytes"]))
        return sent[-2] is not None and sent[-1] - sent[-2] < MB
    expect("the server stops sending to the idle clients", wait_until(has_settled))


def add_idle_clients(server, client, data):
    """Half of them ask for a whole collection, and the others send a pipeline of GETs."""
    strings = data[0]
    ranges = [encode(*each.whole) for each in data if isinstance(each, Collection)]
    with contextlib.ExitStack() as stack:
        idle = [stack.enter_context(server.connect(timeout_s=PATIENCE_S))
                for _ in range(IDLE_CLIENTS)]
        for number, each in enumerate(idle):
            each.send(ranges[number % len(ranges)] if number % 2 else b"".join(
                encode("GET", strings.name((number * 100 + n) % strings.count))
                for n in range(2000)))
        wait_until_nothing_is_sent(client)
        strings.check(client, COMPARE_EVERY)


def case_server(options, folder):
    data = every_type(options.megabytes * MB)
    # The replica comes first, which spares it a full synchronization of all data.
    early = [each for each in data if isinstance(each, Strings)]
    with contextlib.ExitStack() as stack:
        server, client = start(stack, options, folder)
        peaks = Peaks(server.pid)
        suspend_replica(peaks, server, client, options, folder, early)
        fill(peaks, [client], [each for each in data if each not in early])
        for each in data:
            if isinstance(each, Collection):
                with peaks.step(each.whole[0] + " of the whole key"):
                    each.read_whole(client)
        run_whole_loads(peaks, client, functools.partial(error_on_socket, client), data)
        with peaks.step("a subscriber and a MONITOR do not read"):
            suspend_listeners(server, client)
        with peaks.step("%d clients do not read" % IDLE_CLIENTS):
            add_idle_clients(server, client, data)
        with peaks.step("compare the contents"):
            check_contents(client, data)
        peaks.check()


def case_growing_string(options, folder):
    """APPEND and GET do not need the whole string, so it may outgrow the request budget."""
    string = GiantString(options.megabytes * MB // 8)
    with contextlib.ExitStack() as stack:
        server, client = start(stack, options, folder)
        peaks = Peaks(server.pid)
        fill(peaks, [client], [string])
        check_contents(client, [string])
        with peaks.step("GET of the whole string"):
            string.read_whole(client)
        peaks.check()


def case_many_short_ranges(options, folder):
    """Each reply is too short to need a reservation of its own, but together they are not."""
    lists, length = 200, 900
    with contextlib.ExitStack() as stack:
        server, client = start(stack, options, folder)
        peaks = Peaks(server.pid)
        for number in range(lists):
            client.must("RPUSH", number, *map(item, range(number, number + length)))
        strings = Strings(LIMIT_MB * MB // 2)
        fill(peaks, [client], [strings])
        with peaks.step("%d clients ask for cold lists and do not read" % IDLE_CLIENTS):
            for number in range(IDLE_CLIENTS):
                stack.enter_context(server.connect(timeout_s=PATIENCE_S)).send(b"".join(
                    encode("LRANGE", (number + 7 * n) % lists, 0, -1) for n in range(12)))
            wait_until_nothing_is_sent(client)
            strings.check(client, COMPARE_EVERY)
        peaks.check()


def use_embedded_stores(server, folder, count, total_bytes):
    library, data, peaks = load_library(server), every_type(total_bytes), Peaks(os.getpid())
    ranges = [" ".join(map(str, each.whole)) for each in data if isinstance(each, Collection)]
    share = LIMIT_MB * MB // 4 // count
    with contextlib.ExitStack() as stack:
        stores = [stack.enter_context(EmbeddedClient(
            library, os.path.join(folder, str(number)), *DEBUG_SETTING)) for number in range(count)]
        eventually("each store has %d MB" % (share // MB), lambda: all(
            int(store.info("memory")["maxmemory"]) == share for store in stores))
        fill(peaks, stores, data)
        for store in stores:
            run_whole_loads(peaks, store, store.error_of, data, ranges)
            with peaks.step("compare the contents"):
                check_contents(store, data)
    peaks.check()


def in_new_process(function, *arguments):
    """The peak of a new process does not include the memory of earlier cases."""
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
        try:
            pool.submit(function, *arguments).result()
        except BrokenProcessPool:
            raise Failed("the process with the embedded stores has crashed") from None


def case_embedded(options, folder):
    in_new_process(use_embedded_stores, options.server, folder, 1, options.megabytes * MB)


def case_two_stores(options, folder):
    in_new_process(use_embedded_stores, options.server, folder, 2, options.megabytes * MB // 4)


if __name__ == "__main__":
    sys.exit(run_suite_under_limit(
        __doc__, cases_in(globals()), LIMIT_MB, lambda case, options, folder: case(options, folder),
        options=[option("--megabytes", type=int, default=4096, help="the size of all data")]))
