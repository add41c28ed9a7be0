#!/usr/bin/env python3
"""Holdfast and redis-server side by side: one Markdown table per part, ratios first.

Both servers stand ready, one at a time is under load, rounds are interleaved and medians taken.
CPU is the server's own (user and system time of all its threads).

  compare.py                                 all parts, 3 rounds, some minutes
  compare.py --parts speed --policies off --pipelines 1 16 --rounds 5
  compare.py --parts replay --replay-sets 10000000
  compare.py --short                         proves that it runs
  compare.py --server /usr/bin/redis-server  redis-server against itself: the noise
  compare.py --parts scaling                 1, 2, 4, 8 I/O threads pinned (16 cores)
  compare.py --parts headline --also build/valkey/bin/valkey-server
                                             the table of docs/performance.md
  compare.py --parts headline --baseline OLD also compares this build with another one
  compare.py --parts defaults --baseline OLD what the automatic snapshots cost under full load
  compare.py --parts restarts                starts after kill -9, with default settings
"""

import argparse
import contextlib
import ctypes
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

from harness.server_process import (REDIS_SERVER, ServerProcess, add_server_argument, dropping,
                                    is_redis, logged, memory_only, server_under_test)
from paced import paced
from rounds import Ratio, paired_ratio, run_until_precise

KEYS = 1000000
REQUESTS = {("off", 1): 300000, ("off", 16): 2000000, ("off", 100): 4000000,
            ("everysec", 1): 300000, ("everysec", 16): 2000000, ("everysec", 100): 3000000,
            ("always", 1): 60000, ("always", 16): 400000, ("always", 100): 1000000}
# The requests of one turn of the headline table, by pipeline depth. The machine's speed drifts, so
# many short turns compare the servers better than a few long ones.
HEADLINE_TURN = {1: 30000, 16: 300000}


def table(title, header, rows):
    print("\n### %s\n" % title)
    print("| " + " | ".join(header) + " |")
    print("|" + "---|" * len(header))
    for row in rows:
        print("| " + " | ".join(str(cell) for cell in row) + " |")
    sys.stdout.flush()


def ratio(first, second):
    return "%.2f" % (first / second) if second else "-"


def flags_for(binary, policy, io_threads):
    threads = ["--io-threads", io_threads]
    if policy == "off":
        return memory_only(binary, threads)
    return logged(policy, threads + ["--auto-aof-rewrite-percentage", "0"])


def benchmark(server, test, requests, pipeline, clients=50, threads=1, keys=KEYS, wrapper=()):
    """(ops/s, p50 ms, p99 ms) as redis-benchmark reports them. `test`: its name for one, or a list,
    the words of a command."""
    command = list(wrapper) + ["redis-benchmark", *server.tool_flags(), "-n", requests, "-c", clients,
                               "-P", pipeline, "-r", keys, "-d", 32, "--csv"]
    if threads > 1:
        command += ["--threads", threads]
    command += test if isinstance(test, list) else ["-t", test]
    run = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                         check=True, timeout=600)
    # The first column has the command, whose quotes and commas are not escaped.
    names, values = (line.rstrip('"').split('","')[::-1] for line in run.stdout.splitlines()[:2])
    row = dict(zip(names, values))
    return float(row["rps"]), float(row["p50_latency_ms"]), float(row["p99_latency_ms"])


def exact_cpu_seconds(server: ServerProcess) -> float:
    """Reads the process's CPU clock. The figures in /proc are rounded to 10 ms."""
    clock = ctypes.c_int()
    if ctypes.CDLL(None).clock_getcpuclockid(server.pid, ctypes.byref(clock)) != 0:
        raise ProcessLookupError("the server has ended")
    return time.clock_gettime(clock.value)


def measure(server, test, requests, pipeline, **more):
    before, started = exact_cpu_seconds(server), time.monotonic()
    rate, p50, p99 = benchmark(server, test, requests, pipeline, **more)
    wall = time.monotonic() - started
    cpu = (exact_cpu_seconds(server) - before) / requests * 1e6
    return {"rate": rate, "p50": p50, "p99": p99, "cpu": cpu, "wall": wall}


def median_of(samples, name):
    return statistics.median(sample[name] for sample in samples)


class Pair:
    """Both servers with the same settings, and the order in which a round visits them."""

    def __init__(self, arguments, policy, io_threads=1):
        self.servers = {}
        for side, binary in (("ours", arguments.subject), ("redis", arguments.reference)):
            self.servers[side] = ServerProcess(binary, flags_for(binary, policy, io_threads),
                                               tls=arguments.tls)

    def __enter__(self):
        return self.servers

    def __exit__(self, *_):
        for server in self.servers.values():
            server.stop()


def alternate(number):
    return ("ours", "redis") if number % 2 == 0 else ("redis", "ours")


def speed(arguments):
    for policy in arguments.policies:
        rows = []
        for pipeline in arguments.pipelines:
            requests = max(1000, REQUESTS.get((policy, pipeline), 500000) // arguments.divide)
            with Pair(arguments, policy) as servers:
                fill = max(10000, 2 * KEYS // arguments.divide)
                for server in servers.values():
                    benchmark(server, "set", fill, 100)
                samples = {}
                for number in range(arguments.rounds):
                    for test in ("set", "get"):
                        for side in alternate(number):
                            samples.setdefault((side, test), []).append(
                                measure(servers[side], test, requests, pipeline))
            rows += [speed_row(policy, pipeline, test, samples) for test in ("set", "get")]
        table("Speed, log %s, %d rounds: Redis's CPU by ours, our ops/s by Redis's"
              % (policy, arguments.rounds),
              ["-P", "", "CPU ratio", "ops/s ratio", "CPU s/Mop ours", "Redis", "ops/s ours",
               "Redis", "p50 ms ours", "Redis", "p99 ms ours", "Redis", "CPU ratios by round"], rows)


def speed_row(policy, pipeline, test, samples):
    ours, redis = samples["ours", test], samples["redis", test]
    cpu = [median_of(side, "cpu") for side in (ours, redis)]
    rate = [median_of(side, "rate") for side in (ours, redis)]
    spread = " ".join(ratio(r["cpu"], o["cpu"]) for o, r in zip(ours, redis))
    return [pipeline, test.upper(), "**%s**" % ratio(cpu[1], cpu[0]), "**%s**" % ratio(*rate),
            "%.3f" % cpu[0], "%.3f" % cpu[1], "%.0f k" % (rate[0] / 1e3),
            "%.0f k" % (rate[1] / 1e3)] + [
                "%.3f" % median_of(side, name) for name in ("p50", "p99") for side in (ours, redis)
            ] + [spread]


def defaults(arguments: argparse.Namespace) -> None:
    """Measures the CPU of SETs with default settings, and with the log but no snapshots.

    The turns are long, because snapshots are rare. Each has a new server, whose background work
    ends with it."""
    usual = ["--io-threads", 1]
    sides = {"log alone": (arguments.subject, flags_for(arguments.subject, "everysec", 1)),
             "defaults": (arguments.subject, usual)}
    if arguments.baseline:
        sides["baseline, log alone"] = (arguments.baseline, sides["log alone"][1])
        sides["baseline, defaults"] = (arguments.baseline, usual)
    requests = 60 * KEYS // arguments.divide
    samples: dict[str, list[dict[str, float]]] = {side: [] for side in sides}
    for number in range(arguments.rounds):
        for side in in_turn(sides, number):
            with ServerProcess(*sides[side]) as server:
                sample = measure(server, "set", requests, 100)
                with server.connect() as client:
                    found = re.search(rb"aof_rewrites:(\d+)", client.must("INFO", "persistence"))
                samples[side].append({**sample, "snapshots": int(found[1]) if found else 0})
                server.kill()
    alone = {side: median_of(samples[side.replace("defaults", "log alone")], "cpu")
             for side in sides}
    table("%d SETs in pipelines of 100, %d rounds" % (requests, arguments.rounds),
          ["", "CPU by that of the log alone", "CPU us/SET", "SET/s", "Snapshots"],
          [[side, ratio(median_of(own, "cpu"), alone[side]), "%.2f" % median_of(own, "cpu"),
            "%.0f" % median_of(own, "rate"), "%.0f" % median_of(own, "snapshots")]
           for side, own in samples.items()])


def restarts(arguments: argparse.Namespace) -> None:
    """Measures the start after kill -9, with default settings and a steady rate of SETs."""
    rows = []
    for rate in (10000, 50000):
        with ServerProcess(arguments.subject, [], ready_timeout_s=600) as server:
            benchmark(server, "set", KEYS // arguments.divide, 100)
            cells = []
            for number in range(arguments.rounds):
                # The turns differ in length, so the kills come at different times after a snapshot.
                seconds = max(1, (6 + 5 * number) // arguments.divide)
                paced(server.port, seconds, "sets:set:%d:0:%d:32" % (rate, KEYS))
                with server.connect() as client:
                    found = re.search(rb"aof_estimated_replay_ms:(\d+)", client.must("INFO"))
                server.kill()
                started = time.monotonic()
                server.start()
                cells.append("%.0f (%s)" % ((time.monotonic() - started) * 1e3,
                                            found[1].decode() if found else "-"))
            server.kill()
        rows.append([format(rate, ","), ", ".join(cells)])
    table("Milliseconds from a start after kill -9 to the first PONG (and INFO's estimate)",
          ["SET/s", "Each kill"], rows)


def fill_in_order(server, count, arguments=b""):
    """`count` SETs of 16-byte keys and 32-byte values, in pipelines; `arguments` as raw bulks."""
    extra = arguments.split()
    head = b"*%d\r\n$3\r\nSET\r\n$16\r\nkey:" % (3 + len(extra))
    tail = b"\r\n$32\r\n" + b"v" * 20 + b"%012d\r\n" + b"".join(
        b"$%d\r\n%s\r\n" % (len(word), word) for word in extra)
    one = head + b"%012d" + tail
    batch = 1000
    many = one * batch
    with server.connect(timeout_s=120) as client:
        for start in range(0, count, batch):
            numbers = [n for i in range(start, start + batch) for n in (i, i)]
            client.send(many % tuple(numbers))
            for _ in range(batch):
                if client.read_reply() != b"+OK\r\n":
                    raise AssertionError("SET refused")


def bytes_per_key(binary, count, extra=b""):
    """How much the resident memory of a server without a log grows for each key."""
    with ServerProcess(binary, flags_for(binary, "off", 1)) as server:
        benchmark(server, "ping_mbulk", 10000, 10)
        before = server.rss_bytes()
        fill_in_order(server, count, extra)
        time.sleep(1)
        return (server.rss_bytes() - before) / count


def memory(arguments):
    count = max(100000, KEYS // arguments.divide)
    rows = []
    for name, extra in (("no TTL", b""), ("with TTL", b"EX 1000000")):
        found = {}
        for side, binary in (("ours", arguments.subject), ("redis", arguments.reference)):
            found[side] = bytes_per_key(binary, count, extra)
        rows.append([name, "**%.1f**" % found["ours"], "%.1f" % found["redis"],
                     ratio(found["redis"], found["ours"])])
    table("RSS growth in bytes per key: %d keys of 16 bytes, values of 32" % count,
          ["", "ours", "Redis", "Redis by ours"], rows)


def in_turn(names, number):
    """The order in which round `number` visits the servers: each round starts one further on."""
    names = list(names)
    first = number % len(names)
    return names[first:] + names[:first]


def await_written_log(server):
    """Redis and Valkey postpone their writes to the AOF while a sync is slow."""
    with server.connect() as client:
        while re.search(rb"aof_buffer_length:[1-9]", client.must("INFO", "persistence")):
            time.sleep(0.05)


def replay_seconds(binaries, count, rounds):
    """For each name in `binaries`, the median time from a start after kill -9 to the first PONG."""
    servers, waits = {}, {side: [] for side in binaries}
    try:
        for side, binary in binaries.items():
            servers[side] = ServerProcess(binary, flags_for(binary, "everysec", 1),
                                          ready_timeout_s=600)
            fill_in_order(servers[side], count)
            await_written_log(servers[side])
            servers[side].kill()  # a clean stop of ours leaves nothing to replay
        for number in range(rounds):
            for side in in_turn(binaries, number):
                started = time.monotonic()
                servers[side].start()
                waits[side].append(time.monotonic() - started)
                with servers[side].connect() as client:
                    size = client.must("DBSIZE")
                if size != count:
                    raise AssertionError("%s replayed %d of %d keys" % (side, size, count))
                servers[side].kill()
    finally:
        for server in servers.values():
            server.stop()
    return {side: statistics.median(waits[side]) for side in binaries}


def replay(arguments):
    count = max(50000, arguments.replay_sets // arguments.divide)
    seconds = replay_seconds({"ours": arguments.subject, "redis": arguments.reference}, count,
                             arguments.rounds)
    ours, redis = seconds["ours"], seconds["redis"]
    table("Replay of a log of %d SETs, from start to the first PONG, %d rounds"
          % (count, arguments.rounds), ["rate ratio", "ours s", "Redis s", "ours SETs/s", "Redis"],
          [["**%s**" % ratio(redis, ours), "%.2f" % ours, "%.2f" % redis,
            "%.2f M" % (count / ours / 1e6), "%.2f M" % (count / redis / 1e6)]])


def rdb(arguments):
    """One dump.rdb of redis-server's, loaded by both without a log, and imported by ours with one."""
    count = max(50000, KEYS // arguments.divide)
    folder = tempfile.mkdtemp(prefix="holdfast-rdb-")
    kinds = {"ours": (arguments.subject, lambda path: memory_only(path, dropping(path))),
             "redis": (arguments.reference, memory_only),
             "import": (arguments.subject, lambda _: logged("everysec", [
                 "--import", os.path.join(folder, "dump.rdb")]))}
    found = {kind: [] for kind in kinds}
    try:
        with ServerProcess(arguments.reference, memory_only(arguments.reference),
                           folder=folder) as server:
            fill_in_order(server, count)
            with server.connect(timeout_s=120) as client:
                client.must("SAVE")
        for number in range(arguments.rounds):
            for kind in alternate(number) + ("import",):
                binary, flags = kinds[kind]
                server = ServerProcess(binary, flags(binary), start=False, ready_timeout_s=600,
                                       folder=None if kind == "import" else folder)
                started = time.monotonic()
                server.start()
                wall = time.monotonic() - started
                found[kind].append({"wall": wall, "cpu": server.cpu_seconds(),
                                    "peak": server.peak_rss_bytes() / 1e6,
                                    "rss": server.rss_bytes() / 1e6})
                with server.connect() as client:
                    if client.must("DBSIZE") != count:
                        raise AssertionError("%s does not hold %d keys" % (kind, count))
                server.kill()
                server.stop()
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    redis = median_of(found["redis"], "wall")
    rows = []
    for kind, name in (("ours", "no log"), ("import", "--import, with a log"),
                       ("redis", "redis-server, no log")):
        wall, cpu, peak, rss = (median_of(found[kind], key)
                                for key in ("wall", "cpu", "peak", "rss"))
        rows.append([name, "**%s**" % ratio(redis, wall), "%.2f" % wall, "%.2f" % cpu,
                     "%.2f M" % (count / wall / 1e6), "%.0f" % peak, "%.0f" % rss])
    table("Load of a dump.rdb of %d keys of 16 bytes, values of 32, from start to the first PONG, "
          "%d rounds" % (count, arguments.rounds),
          ["", "rate ratio", "s", "CPU s", "keys/s", "peak RSS MB", "RSS MB"], rows)


def fsyncs(arguments):
    """Syncs per write at `always`, counted by strace from start to end of the server."""
    rows = []
    for pipeline in arguments.pipelines:
        requests = max(2000, {1: 30000}.get(pipeline, 200000) // arguments.divide)
        cells = []
        for binary in (arguments.subject, arguments.reference):
            report = "/tmp/holdfast-strace-%d" % os.getpid()
            wrapper = ["strace", "-f", "-qq", "--seccomp-bpf", "-c", "-o", report, "-e",
                       "trace=fsync,fdatasync,sync_file_range,msync"]
            server = ServerProcess(binary, flags_for(binary, "always", 1), wrapper=wrapper)
            rate, _, _ = benchmark(server, "set", requests, pipeline)
            server.stop()
            with open(report) as lines:
                text = lines.read()
            os.unlink(report)
            calls = sum(int(line.split()[3]) for line in text.splitlines()
                        if re.search(r"(sync|range)$", line))
            cells += ["%.3f" % (calls / requests), "%d" % calls, "%.0f k" % (rate / 1e3)]
        rows.append([pipeline] + cells)
    table("Syncs per write at `always`, 50 clients (under strace)",
          ["-P", "ours", "calls", "ops/s", "Redis", "calls", "ops/s"], rows)


def scaling(arguments):
    """Several I/O threads on cores of their own, clients on the others."""
    cores = os.cpu_count()
    rows = []
    for threads in (1, 2, 4, 8):
        if threads + 8 > cores and not arguments.short:
            print("scaling: %d threads need %d cores, here are %d" % (threads, threads + 8, cores))
            break
        servers = "0-%d" % (threads - 1) if threads < cores else "0-%d" % (cores - 1)
        clients = "%d-%d" % (threads, min(cores - 1, threads + 7)) if threads < cores else servers
        cells = [threads]
        for pipeline in (1, 16):
            requests = max(10000, {1: 1000000, 16: 8000000}[pipeline] // arguments.divide)
            rates = []
            with ServerProcess(arguments.subject, flags_for(arguments.subject, "off", threads),
                               wrapper=["taskset", "-c", servers]) as server:
                benchmark(server, "set", max(10000, 2 * KEYS // arguments.divide), 100)
                for _ in range(arguments.rounds):
                    for test in ("set", "get"):
                        rates.append((test, benchmark(
                            server, test, requests, pipeline, clients=200, threads=8,
                            wrapper=["taskset", "-c", clients])[0]))
            cells += ["%.0f k" % (statistics.median(rate for name, rate in rates if name == test)
                                  / 1e3) for test in ("set", "get")]
        rows.append(cells)
    table("I/O threads pinned, 200 clients on other cores, log off",
          ["threads", "SET -P 1", "GET -P 1", "SET -P 16", "GET -P 16"], rows)


def headline_samples(arguments, binaries):
    """The samples of SET and GET with `everysec`, by server, command and pipeline depth."""
    samples = {}
    with contextlib.ExitStack() as stack:
        servers = {side: stack.enter_context(ServerProcess(path, flags_for(path, "everysec", 1)))
                   for side, path in binaries.items()}
        for server in servers.values():
            benchmark(server, "set", 2 * KEYS // arguments.divide, 100)
        for pipeline, requests in HEADLINE_TURN.items():
            requests //= 10 if arguments.short else 1
            for test in ("set", "get"):
                row = run_until_precise(
                    servers, lambda side: measure(servers[side], test, requests, pipeline),
                    arguments.most_rounds)
                samples.update({(side, test, pipeline): own for side, own in row.items()})
    return samples


def headline_ratios(samples: dict[tuple[object, str, int], list[dict[str, float]]],
                    others: dict[object, str]) -> None:
    """Prints how this build, which is side 0, compares with the others, and how certain that is."""
    def compared(side: object, test: str, pipeline: int, name: str) -> Ratio:
        return paired_ratio(samples[0, test, pipeline], samples[side, test, pipeline], name)

    table("This build's figure divided by the other's, with its 95% confidence interval",
          ["", "-P", "Rounds", *others.values()],
          [[title % test.upper(), pipeline, len(samples[0, test, pipeline]),
            *(compared(side, test, pipeline, name) for side in others)]
           for name, title in (("rate", "%s per second"), ("cpu", "CPU time per %s"))
           for pipeline in HEADLINE_TURN for test in ("set", "get")])


def headline_rows(arguments, binaries, samples):
    """The rows of the headline table, each as (title, function that formats, value by server)."""
    def medians(test, pipeline, name):
        return {side: median_of(samples[side, test, pipeline], name) for side in binaries}

    depths = {1: "no pipelining", 16: "pipelines of 16"}
    rows = [("%s per second, %s" % (test.upper(), depth),
             lambda rate: format(int(round(rate, -3)), ","), medians(test, pipeline, "rate"))
            for pipeline, depth in depths.items() for test in ("set", "get")]
    rows += [("Server CPU time per SET, " + depth, "{:.2f} µs".format,
              medians("set", pipeline, "cpu")) for pipeline, depth in depths.items()]
    rows.append(("Memory per key", "{:.0f} bytes".format,
                 {side: bytes_per_key(path, KEYS // 10 if arguments.short else KEYS)
                  for side, path in binaries.items()}))
    count = max(50000, arguments.replay_sets // arguments.divide)
    rows.append(("Restart after a crash, {:,} SETs in the AOF".format(count), "{:.2f} s".format,
                 replay_seconds(binaries, count, arguments.rounds)))
    return rows


def headline(arguments):
    """The headline table: this build, the reference and the servers of --also, in one run."""
    shown = dict(enumerate([arguments.subject, arguments.reference, *arguments.also]))
    baseline = {"baseline": arguments.baseline} if arguments.baseline else {}
    samples = headline_samples(arguments, {**shown, **baseline})
    rows = headline_rows(arguments, {**shown, **baseline}, samples)
    table("Headline figures, medians",
          [""] + [product(path) for path in shown.values()],
          [[title] + [text(values[side]) for side in shown] for title, text, values in rows])
    print("\nThe machine has %s." % machine())
    headline_ratios(samples, {**{side: product(path) for side, path in shown.items() if side != 0},
                              **{side: side for side in baseline}})
    if baseline:
        table("This build beside %s" % arguments.baseline,
              ["", "this build", "baseline", "ratio"],
              [[title, text(values[0]), text(values["baseline"]),
                ratio(values[0], values["baseline"])] for title, text, values in rows])


def product(path):
    """The name and the version of a server, such as "Redis 7.0.15"."""
    line = version(path)
    number = re.search(r"\d+\.\d+\.\d+", line)
    return "%s %s" % (line.split()[0], number[0]) if number else path


def machine():
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        text = file.read()
    model = re.search(r"^model name\s*: (.+)$", text, re.MULTILINE)
    memory_bytes = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return "%d %scores (%s) and %.0f GiB of memory" % (
        os.cpu_count(), "virtual " if " hypervisor" in text else "",
        model[1] if model else os.uname().machine, memory_bytes / 2**30)


PARTS = {"speed": speed, "memory": memory, "replay": replay, "rdb": rdb, "fsyncs": fsyncs,
         "scaling": scaling, "headline": headline, "defaults": defaults, "restarts": restarts}


def version(path):
    try:
        run = subprocess.run([path, "--version"], capture_output=True, text=True, check=False,
                             timeout=5, cwd=tempfile.gettempdir())
    except subprocess.TimeoutExpired:
        return path
    return (run.stdout or run.stderr).strip().split("\n")[0][:100]


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--reference", default=REDIS_SERVER, type=os.path.abspath)
    parser.add_argument("--also", nargs="*", default=[], type=os.path.abspath, metavar="SERVER",
                        help="headline: more servers to compare with, such as valkey-server")
    parser.add_argument("--baseline", type=os.path.abspath, metavar="SERVER",
                        help="headline and defaults: another build of Holdfast to compare with")
    parser.add_argument("--parts", nargs="*", choices=sorted(PARTS), default=None)
    parser.add_argument("--policies", nargs="*", default=["off", "everysec", "always"])
    parser.add_argument("--pipelines", nargs="*", type=int, default=[1, 16, 100])
    parser.add_argument("--tls", action="store_true", help="speed over TLS 1.3")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--most-rounds", type=int, default=40, metavar="N",
                        help="headline: a rate is measured until a difference of 5%% would show, "
                             "but for at most N rounds (default: 40)")
    parser.add_argument("--replay-sets", type=int, default=1000000)
    parser.add_argument("--short", action="store_true", help="a tenth of everything, one round")
    parser.add_argument("--divide", type=int, default=1, metavar="N",
                        help="divides the numbers of requests by N, for a slow machine")
    arguments = parser.parse_args()
    arguments.subject = server_under_test(arguments)
    if arguments.short:
        arguments.divide, arguments.rounds, arguments.most_rounds = 10, 1, 1
    if arguments.most_rounds < 1:
        parser.error("--most-rounds must be positive")
    for tool in ("redis-benchmark", "strace"):
        if not shutil.which(tool):
            sys.exit("%s is not installed: apt-get install redis-tools strace" % tool)
    print("ours: %s\nreference: %s\ncores: %d, load %.1f"
          % (version(arguments.subject), version(arguments.reference), os.cpu_count(),
             os.getloadavg()[0]))
    if is_redis(arguments.subject):
        print("note: redis-server stands in for both; the ratios show the noise")
    parts = arguments.parts or ["speed", "memory", "replay", "rdb", "fsyncs"]
    for part in parts:
        PARTS[part](arguments)
    return 0


if __name__ == "__main__":
    sys.exit(main())
