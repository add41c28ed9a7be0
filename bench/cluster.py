#!/usr/bin/env python3
"""A cluster of three Holdfast nodes beside a standalone server and a cluster of three etcd nodes.

All servers run on 127.0.0.1 and sync every write before they reply. One system at a time is under
load, the rounds are interleaved, and the tables show medians. CPU is the user and system time of
all threads of all processes of that system. The load generator, bench/cluster_load, is built with
Go on each run. It uses etcd's native gRPC API, and the same keys and values for every system.

  cluster.py                           3 rounds of 1.5 seconds for each row, about 3 minutes
  cluster.py --before OLD              also compares the standalone server with an older build
  cluster.py --rounds 1 --seconds 1    only checks that the script works
  cluster.py --parts writes --rounds 7 --seconds 5 --dir /mnt/other-disk

The comparison with etcd needs Debian's packages etcd-server and etcd-client.
"""

import argparse
import collections
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile

from compare import fill_in_order, flags_for, in_turn, machine, median_of, ratio, table, version
from harness.nodes import Cluster, reserve_port, wait_for
from harness.server_process import ServerProcess, add_server_argument, server_under_test

BENCH = os.path.dirname(os.path.abspath(__file__))
KEYS = 100000
PARTS = ("writes", "reads")
CONSISTENCIES = ("linearizable", "lease", "stale")

# `consistency` is the cluster's read-consistency during a load of GETs.
Load = collections.namedtuple("Load", "command clients batch consistency", defaults=[None])
BATCHED, CROWD = Load("SET", 16, 16), Load("SET", 256, 1)
WRITES = (Load("SET", 1, 1), Load("SET", 16, 1), CROWD, BATCHED)
READ = Load("GET", 16, 1)
EVERYSEC_LOADS = (Load("SET", 16, 1), BATCHED, Load("GET", 16, 16))

ALWAYS, EVERYSEC = "standalone, `always`", "standalone, `everysec`"
LEADER, FOLLOWER, ETCD = "cluster, through the leader", "cluster, through a follower", "etcd"
BEFORE = ", before"

# Each target is a load, the system to compare the cluster with, and the least ratio of their rates.
TARGETS = ((BATCHED, ALWAYS, 0.5), (CROWD, ETCD, 10))


class Standalone:
    """A system under test has `processes`, and `prepare` returns the load generator's options."""

    def __init__(self, server: ServerProcess) -> None:
        self.processes = [server]

    def prepare(self, _load: Load) -> list[object]:
        return ["-port", self.processes[0].port]


class ThroughNode:
    """The Holdfast cluster, as the clients of its leader or of one follower see it."""

    def __init__(self, cluster: Cluster, leads: bool) -> None:
        self.cluster, self.leads, self.processes = cluster, leads, cluster.nodes

    def prepare(self, load: Load) -> list[object]:
        for node in self.processes:
            node.must("CONFIG", "SET", "read-consistency", load.consistency or "linearizable")
        node = self.cluster.leader() if self.leads else self.cluster.followers()[0]
        return ["-port", node.port]


class EtcdMember(ServerProcess):
    """One etcd process with its default settings. Its peers use no TLS, unlike Holdfast's."""

    def __init__(self, folder: str) -> None:
        os.mkdir(folder, 0o700)
        super().__init__("etcd", folder=folder, start=False)
        self.name = os.path.basename(folder)
        self.reserved = [reserve_port(), reserve_port()]
        self.port, peer_port = (holder.getsockname()[1] for holder in self.reserved)
        self.url, self.peer_url = ("http://127.0.0.1:%d" % port for port in (self.port, peer_port))

    def launch_among(self, members: list["EtcdMember"]) -> None:
        peers = ",".join("%s=%s" % (member.name, member.peer_url) for member in members)
        command = ["etcd", "--name", self.name, "--data-dir", self.folder,
                   "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
                   "--listen-peer-urls", self.peer_url,
                   "--initial-advertise-peer-urls", self.peer_url, "--initial-cluster", peers,
                   "--logger", "zap", "--log-level", "error"]
        with open(self.log_path, "wb") as log:
            self.log_start = 0
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log)

    def leads(self) -> bool:
        if not self.alive():
            sys.exit("etcd has ended:\n" + self.output())
        run = subprocess.run(["etcdctl", "--endpoints", self.url, "endpoint", "status", "-w=json"],
                             env={**os.environ, "ETCDCTL_API": "3"}, capture_output=True,
                             check=False, timeout=60)
        if run.returncode:
            return False
        status = json.loads(run.stdout)[0]["Status"]
        return status.get("leader") == status["header"]["member_id"]

    def __exit__(self, *_: object) -> None:
        if self.process:
            self.kill()
        for holder in self.reserved:
            holder.close()


class Etcd:
    """Three etcd nodes. Their clients connect to the leader, which is the fastest way."""

    def __init__(self, stack: contextlib.ExitStack, folder: str, connections: int) -> None:
        self.connections = connections
        self.processes = [stack.enter_context(EtcdMember(os.path.join(folder, "etcd%d" % number)))
                          for number in (1, 2, 3)]
        for member in self.processes:
            member.launch_among(self.processes)
        self.leader()

    def leader(self) -> EtcdMember:
        return wait_for("etcd elects a leader",
                        lambda: next(filter(EtcdMember.leads, self.processes), None))

    def prepare(self, _load: Load) -> list[object]:
        return ["-protocol", "etcd", "-port", self.leader().port, "-connections", self.connections]


System = Standalone | ThroughNode | Etcd
Sample = dict[str, float]
Samples = dict[tuple[Load, str], list[Sample]]


def build_generator(folder: str) -> str:
    """Returns the path of the load generator. Go downloads its modules on the first use."""
    program = os.path.join(folder, "cluster_load")
    subprocess.run(["go", "build", "-buildvcs=false", "-o", program, "."], check=True,
                   cwd=os.path.join(BENCH, "cluster_load"))
    return program


def plan(arguments: argparse.Namespace) -> dict[Load, list[str]]:
    """For each load, the names of the systems that get it."""
    cases: dict[Load, list[str]] = collections.defaultdict(list)
    if "writes" in arguments.parts:
        for load in WRITES:
            cases[load] += [ALWAYS, LEADER, FOLLOWER] + [ETCD] * (load.batch == 1)
            cases[load] += [ALWAYS + BEFORE] * bool(arguments.before)
    if "reads" in arguments.parts:
        cases[READ].append(ALWAYS)
        for consistency in CONSISTENCIES:
            cases[READ._replace(consistency=consistency)] += [LEADER, FOLLOWER]
    if arguments.before:
        for load in EVERYSEC_LOADS:
            cases[load] += [EVERYSEC, EVERYSEC + BEFORE]
    return cases


def start_systems(names: set[str], arguments: argparse.Namespace, stack: contextlib.ExitStack,
                  folder: str) -> dict[str, System]:
    """Starts the named systems. Holdfast gets all keys at once, so that every GET finds one."""
    systems: dict[str, System] = {}
    for name, policy in ((ALWAYS, "always"), (EVERYSEC, "everysec")):
        for suffix, binary in (("", arguments.subject), (BEFORE, arguments.before)):
            if name + suffix in names:
                server = stack.enter_context(ServerProcess(
                    binary, flags_for(binary, policy, arguments.io_threads),
                    tempfile.mkdtemp(dir=folder)))
                stack.callback(server.kill)
                fill_in_order(server, KEYS)
                systems[name + suffix] = Standalone(server)
    if LEADER in names:
        cluster = stack.enter_context(Cluster(
            arguments.subject, os.path.join(folder, "cluster"),
            flags=flags_for(arguments.subject, "always", arguments.io_threads)))
        fill_in_order(cluster.leader(), KEYS)
        systems.update({LEADER: ThroughNode(cluster, True), FOLLOWER: ThroughNode(cluster, False)})
    if ETCD in names:
        systems[ETCD] = Etcd(stack, folder, arguments.etcd_connections)
    return systems


def measure(generator: str, system: System, load: Load, seconds: float) -> Sample:
    """One sample: the rate, latencies in ms, and CPU times in microseconds for each command."""
    def cpu_seconds() -> float:
        return sum(process.cpu_seconds() for process in system.processes)

    command = [generator, *system.prepare(load), "-clients", load.clients, "-batch", load.batch,
               "-keys", KEYS, "-duration", "%fs" % seconds, "-read=%s" % (load.command == "GET")]
    with subprocess.Popen([str(word) for word in command], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True) as run:
        assert run.stdout
        ready = run.stdout.readline()
        before = cpu_seconds()
        result, _ = run.communicate("\n" if ready else None)
    if run.returncode:
        sys.exit("the load generator failed at %s" % describe(load))
    sample = json.loads(result)
    sample["cpu"] = (cpu_seconds() - before) / sample["commands"] * 1e6
    return sample


def collect(arguments: argparse.Namespace) -> Samples:
    """Returns the samples of all rounds, by load and name of the system."""
    cases = plan(arguments)
    samples: Samples = {(load, name): [] for load, names in cases.items() for name in names}
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(
            tempfile.TemporaryDirectory(prefix="holdfast-bench-", dir=arguments.dir))
        generator = build_generator(folder)
        systems = start_systems({name for _, name in samples}, arguments, stack, folder)
        for number in range(arguments.rounds):
            print("round %d of %d" % (number + 1, arguments.rounds), file=sys.stderr)
            for load, names in cases.items():
                for name in in_turn(names, number):
                    samples[load, name].append(
                        measure(generator, systems[name], load, arguments.seconds))
    return samples


def describe(load: Load) -> str:
    words = [load.command, "%d client%s" % (load.clients, "s" * (load.clients > 1))]
    if load.batch > 1:
        words.append("batches of %d" % load.batch)
    if load.consistency:
        words.append("`%s`" % load.consistency)
    return ", ".join(words)


def compared(first: list[Sample], second: list[Sample]) -> list[str]:
    """The cells that compare two lists of samples: rates, CPU times, and rates round by round."""
    return ["**%s**" % ratio(median_of(first, "rate"), median_of(second, "rate")),
            ratio(median_of(second, "cpu"), median_of(first, "cpu")),
            " ".join(ratio(one["rate"], other["rate"]) for one, other in zip(first, second))]


def report_targets(samples: Samples) -> None:
    rows = []
    for load, other, least in TARGETS:
        for name in (LEADER, FOLLOWER):
            ours, theirs = samples[load, name], samples[load, other]
            met = median_of(ours, "rate") >= least * median_of(theirs, "rate")
            rows.append([describe(load), name, other, *compared(ours, theirs),
                         "%g: %s" % (least, "met" if met else "**missed**")])
    table("Targets (a ratio above 1 favours the cluster)",
          ["Load", "System", "Compared with", "Rate ratio", "CPU ratio", "Rate ratios by round",
           "Target"], rows)


def report_before(samples: Samples, path: str) -> None:
    table("The standalone server beside %s (a ratio above 1 favours this build)" % path,
          ["Load", "System", "Rate ratio", "CPU ratio", "Rate ratios by round"],
          [[describe(load), name, *compared(ours, samples[load, name + BEFORE])]
           for (load, name), ours in samples.items() if (load, name + BEFORE) in samples])


def report_figures(samples: Samples, arguments: argparse.Namespace) -> None:
    table("Medians of %d rounds of %g s, with %d keys of 16 bytes and values of 32 bytes"
          % (arguments.rounds, arguments.seconds, KEYS),
          ["Load", "System", "Commands/s", "Median latency, ms", "p99, ms",
           "Server CPU, µs/command", "Client CPU, µs/command"],
          [[describe(load), name, "{:,.0f}".format(median_of(found, "rate")),
            *("%.3f" % median_of(found, field) for field in ("p50", "p99")),
            *("%.1f" % median_of(found, field) for field in ("cpu", "client_cpu"))]
           for (load, name), found in samples.items()])
    print("\nThe latency of a batch is the time until its last reply. All servers and clients "
          "share %s." % machine())


def absolute_path(path: str) -> str:
    return os.path.abspath(path)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--before", type=absolute_path, metavar="SERVER",
                        help="an older build to compare the standalone server with")
    parser.add_argument("--parts", nargs="*", choices=PARTS, default=PARTS)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=1.5, help="length of one measurement")
    parser.add_argument("--io-threads", type=int, default=1, help="of each Holdfast process")
    parser.add_argument("--etcd-connections", type=int, default=1, metavar="N",
                        help="gRPC connections that etcd's clients share")
    parser.add_argument("--dir", type=absolute_path,
                        help="where the servers keep their data (default: the temporary folder)")
    arguments = parser.parse_args()
    arguments.subject = server_under_test(arguments)
    if arguments.rounds < 1 or arguments.seconds <= 0 or not plan(arguments):
        parser.error("these options leave nothing to measure")
    tools = {"go": "golang-go"}
    if "writes" in arguments.parts:
        tools.update(etcd="etcd-server", etcdctl="etcd-client")
    for tool, package in tools.items():
        if not shutil.which(tool):
            sys.exit("%s is not installed: apt-get install %s" % (tool, package))
    return arguments


def main() -> int:
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The servers are then stopped too.
    others = ["etcd"] * ("writes" in arguments.parts) + [arguments.before] * bool(arguments.before)
    print("%s; load average %.1f" % ("; ".join(map(version, [arguments.subject, *others])),
                                     os.getloadavg()[0]), flush=True)
    samples = collect(arguments)
    if "writes" in arguments.parts:
        report_targets(samples)
    if arguments.before:
        report_before(samples, arguments.before)
    report_figures(samples, arguments)
    return 0


if __name__ == "__main__":
    sys.exit(main())
