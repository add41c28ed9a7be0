"""Finds and runs the cases of the files *_cases.py, and gives them their options and clusters."""

import contextlib
import importlib
import os
import signal
import sys
import tempfile
import time
from pathlib import Path

from harness import skips
from harness.cases import ONLY, PROBLEMS, cases_in, option, run_campaign, run_cases
from harness.checks import PATIENCE_S, eventually
from harness.groups import ShardedCluster
from harness.nodes import Cluster


class Stage:
    def __init__(self, options, shared_folder):
        self.options, self.binary, self.full = options, options.server, options.full
        self.folder = None  # This is the present case's own folder.
        self._shared_folder = shared_folder
        self._shared = {}
        self._cleanups = None
        self._started = 0

    def size(self, short, full):
        return full if self.full else short

    def run(self, case, folder):
        self.folder = folder
        with contextlib.ExitStack() as self._cleanups:
            case(self)

    def _new_cluster(self, parent, **options):
        self._started += 1
        return Cluster(self.binary, os.path.join(parent, "cluster-%d" % self._started), **options)

    def own_cluster(self, **options):
        """A cluster that ends with the case. The options are those of Cluster."""
        return self.enter(self._new_cluster(self.folder, **options))

    def sharded_cluster(self, **options):
        """A cluster that ends with the case. The options are those of ShardedCluster."""
        self._started += 1
        folder = os.path.join(self.folder, "cluster-%d" % self._started)
        return self.enter(ShardedCluster(self.binary, folder, **options))

    def shared_cluster(self, cuttable=False):
        """Three healthy nodes without keys. They must have equal digests when the case ends."""
        return self.enter(self._borrow(cuttable))

    def enter(self, context):
        """Enters a context that lasts until the end of the case."""
        return self._cleanups.enter_context(context)

    def defer(self, function, *arguments):
        self._cleanups.callback(function, *arguments)

    @contextlib.contextmanager
    def _borrow(self, cuttable):
        cluster = self._shared.pop(cuttable, None)
        cluster = cluster or self._new_cluster(self._shared_folder, cuttable=cuttable).__enter__()
        try:
            yield cluster
            cluster.settle()
            cluster.expect_equal_digests()
            cluster.leader().retry("FLUSHALL")
            cluster.check_logs()
        except BaseException:
            cluster.close(failed=True)
            raise
        self._shared[cuttable] = cluster

    def close(self):
        with contextlib.ExitStack() as stack:
            for cluster in self._shared.values():
                stack.callback(cluster.close)


def run_on_stage(cases, options):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The nodes and volumes are removed.
    with tempfile.TemporaryDirectory(prefix="holdfast-clusters-") as shared_folder:
        stage = Stage(options, shared_folder)

        def run(case, folder):
            start = time.monotonic()
            try:
                stage.run(case, folder)
            finally:
                print("%5.1f s  " % (time.monotonic() - start), end="")
        try:
            return run_cases(cases, run, options.only)
        finally:
            stage.close()


def case_files(sharded):
    """The NAME of each file NAME_cases.py that is about sharded clusters, or of each other one."""
    paths = sorted(Path(__file__).parent.glob("*_cases.py"))
    return [path.name.removesuffix("_cases.py") for path in paths
            if path.name.startswith("shard_") == sharded]


def run_case_files(description, names, options):
    """The main function of a script that runs these files. ctest runs each of them by itself."""
    def run_selected(parsed):
        if parsed.file:
            skips.set_suite_name("cluster/" + parsed.file)
        modules = [importlib.import_module(name + "_cases")
                   for name in ([parsed.file] if parsed.file else names)]
        return run_on_stage([case for each in modules for case in cases_in(vars(each))], parsed)

    one_file = option("--file", choices=names, metavar="NAME",
                      help="run only the cases of NAME_cases.py")
    return run_campaign(description, run_selected, options=[ONLY, one_file, *options])


@contextlib.contextmanager
def configured(cluster, name, value):
    """Sets a parameter on all nodes for a while. A node that restarts keeps the setting."""
    original, flags = cluster.nodes[0].retry("CONFIG", "GET", name)[1], cluster.flags
    cluster.flags = flags + ["--" + name, value]
    for node in cluster.nodes:
        node.retry("CONFIG", "SET", name, value)
    yield
    cluster.flags = flags
    cluster.settle()
    for node in cluster.nodes:
        node.retry("CONFIG", "SET", name, original)


def term_of(cluster):
    return max(node.info().get("raft_term", 0) for node in cluster.running())


def without_election(cluster, action, attempts=5):
    """Runs steps that need a steady leader. They may fail only if a slow machine has caused an
    election meanwhile, and are then repeated."""
    for attempt in range(1, attempts + 1):
        cluster.settle()
        term = term_of(cluster)
        try:
            return action()
        except PROBLEMS as problem:
            leader = cluster.settle()
            leader.retry("SET", "a leader commits", attempt)
            leader.retry("DEL", "a leader commits")  # The steps may compare all keys.
            if attempt == attempts or term_of(cluster) == term:
                raise
            print("repeating after an election: %s" % problem, flush=True)


def until_conclusive(what, steps):
    """Repeats steps that return False if the machine was too slow for them to prove `what`. A
    failure of the steps is never repeated."""
    eventually("the machine is fast enough to check that " + what, steps, PATIENCE_S)
