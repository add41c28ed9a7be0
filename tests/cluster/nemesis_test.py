#!/usr/bin/env python3
"""Clients use a cluster of real processes while a nemesis inflicts faults on it.

No acknowledged append may be lost or doubled, no refused one may appear, all nodes must end with
the same digest, and Porcupine must find the history of the registers linearizable. With
`--consistency stale` it must find a history that is not, which shows that the check can fail.
The seed fixes the choice of faults, but not the timing of the processes.

The faults are kills, pauses, restarts, cut links, transfers, joins, removals, replacements, and
slow, full or failing disks. The test needs Go, for Porcupine
(https://github.com/anishathalye/porcupine), and a C compiler. By default it needs no privileges:
TCP proxies cut the links, and a preloaded library makes the disks fail.

This command runs a longer campaign:

  nemesis_test.py --minutes 30
"""

import contextlib
import os
import random
import shutil
import signal
import sys
import tempfile
import time

from harness import skips
from harness.cases import PROBLEMS, option, run_campaign
from harness.checks import PATIENCE_S, expect
from harness.namespaces import Namespaces, private_network
from harness.nodes import Cluster, wait_for
from harness.workload import DONE, Appends, Caller, Workers
from nemesis import Machines, Nemesis
from registers import Registers, build_checker

CLIENTS = 10


class Clients:
    """Clients on all nodes, which share the registers and the lists."""

    def __init__(self, cluster, options):
        self.cluster, self.rate = cluster, options.rate
        self.registers, self.appends = Registers(), Appends()
        self._rngs = [random.Random("%d %d" % (options.seed, number)) for number in range(CLIENTS)]
        self._callers = [Caller(lambda number=number: self._node_of(number))
                         for number in range(CLIENTS)]

    def _node_of(self, number):
        nodes = list(self.cluster.nodes)
        return nodes[number % len(nodes)]

    def _step(self, number):
        caller, rng = self._callers[number], self._rngs[number]
        if rng.random() < 0.01:
            caller.close()  # The clients spread over the nodes that have joined.
        choice = rng.random()
        if choice < 0.7:
            self.registers.step(number, caller, rng)
        elif choice < 0.97:
            self.appends.append(caller)
        else:
            self.appends.read(caller)

    def running(self):
        return Workers(CLIENTS, self._step, self.rate)

    def wait_for_service(self, workers):
        goal = self.appends.counts[DONE] + 10
        wait_for("writes are acknowledged again",
                 lambda: self.cluster.check() or workers.check()
                 or self.appends.counts[DONE] >= goal)

    def verify(self):
        """Checks the lists, and adds a last read of each register to the history."""
        leader = self.cluster.settle()
        self.cluster.expect_equal_digests()
        self.appends.verify(leader)
        caller = Caller(lambda: leader)
        for key in self.registers.keys():
            wait_for("%s is read" % key,
                     lambda: self.registers.perform(CLIENTS, caller, "read", key) == DONE)
        caller.close()


def inflict_faults(nemesis, clients, seconds, longest_fault_s):
    start = time.monotonic()
    with clients.running() as workers:
        clients.wait_for_service(workers)
        while time.monotonic() - start < seconds:
            began = time.monotonic()
            faults = nemesis.run_round(longest_fault_s)
            repaired = time.monotonic()
            clients.wait_for_service(workers)
            print("%7.1f s  %s; service after %.1f s"
                  % (began - start, faults, time.monotonic() - repaired), flush=True)
    clients.verify()


def start_cluster(options, folder, stack):
    flags = ["--read-consistency", options.consistency, "--cluster-log-retention", "256kb",
             "--auto-aof-rewrite-min-size", "4mb"]
    namespaces = None
    if options.namespaces:
        stack.enter_context(private_network())
        namespaces = stack.enter_context(contextlib.closing(Namespaces()))
        flags += ["--protected-mode", "no"]
    cluster = Cluster(options.server, folder, 0, flags, cuttable=not namespaces)
    machines = stack.enter_context(contextlib.closing(
        Machines(cluster, namespaces, options.volumes)))
    stack.enter_context(cluster)
    cluster.form([machines.new_node() for _ in range(options.nodes)])
    return machines


def run(options, folder):
    checker = build_checker(folder) if shutil.which("go") else None
    if not checker:
        skips.skip("porcupine", "go is not installed")
    with contextlib.ExitStack() as stack:
        machines = start_cluster(options, folder, stack)
        nemesis = Nemesis(machines, random.Random(options.seed))
        clients = Clients(machines.cluster, options)
        seconds = options.minutes * 60
        if options.consistency == "stale":
            deadline = time.monotonic() + max(seconds, PATIENCE_S)
            illegal = []
            while checker and not illegal:
                expect("Porcupine finds a stale read", time.monotonic() < deadline)
                inflict_faults(nemesis, clients, 2, 2)
                illegal = clients.registers.illegal_keys(checker, folder)
            print("as expected, these keys are not linearizable: %s" % illegal)
        else:
            inflict_faults(nemesis, clients, seconds, 2 if seconds < 60 else 5)
            illegal = checker and clients.registers.illegal_keys(checker, folder)
            expect("the history is linearizable, but not for %s" % illegal, not illegal)
        print("faults: %s\nappends: %s, errors: %s\nregisters: %d operations on %d keys"
              % (dict(nemesis.counts), dict(clients.appends.counts), dict(clients.appends.errors),
                 len(clients.registers.history), len(clients.registers.keys())))


OPTIONS = [
    option("--minutes", type=float, default=1 / 3),
    option("--rate", type=float, default=150, help="operations a second, in total"),
    option("--nodes", type=int, default=3, choices=(3, 4, 5), help="at the start"),
    option("--consistency", default="linearizable", choices=("linearizable", "lease", "stale")),
    option("--namespaces", action="store_true",
           help="cut links between network namespaces instead of in proxies (as root)"),
    option("--volumes", action="store_true",
           help="give each node a tmpfs that is really filled (as root)"),
    option("--keep", action="store_true",
           help="keep the logs, the data and the history after a failure"),
]


def run_in_new_folder(options):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The nodes and namespaces are removed.
    folder = os.path.realpath(tempfile.mkdtemp(prefix="holdfast-nemesis-"))
    failed = True
    try:
        run(options, folder)
        failed = False
        return []
    except PROBLEMS as problem:
        return [str(problem)]
    finally:
        if failed and options.keep:
            print("the files are in " + folder)
        else:
            shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run_in_new_folder, options=OPTIONS, seed=True))
