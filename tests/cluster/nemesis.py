"""The faults that nemesis_test.py inflicts on a cluster, and the machines that its nodes run on.

A fault is a context manager: it begins on entry and is repaired on exit.
"""

import collections
import contextlib
import os
import time

from harness.faulty_disk import faulty_disk_wrapper
from harness.nodes import BROKEN, wait_for
from harness.small_volume import Neighbour, Volume
from harness.workload import value_of

VOLUME_MEGABYTES = 192
FEWEST_NODES, MOST_NODES = 3, 5


class Machines:
    """Gives each node a disk that can fail and, with `namespaces`, a network of its own."""

    def __init__(self, cluster, namespaces, volumes):
        self.cluster, self.namespaces = cluster, namespaces
        self.network = namespaces or cluster.links
        self.volumes = {} if volumes else None

    def _fault_link(self, name):
        return os.path.join(self.cluster.folder, name + ".disk")

    def new_node(self):
        name = self.cluster.unused_names[0]
        host, wrapper = self.namespaces.place(name) if self.namespaces else ("127.0.0.1", [])
        wrapper += faulty_disk_wrapper(self._fault_link(name))
        folder = None
        if self.volumes is not None:
            if name not in self.volumes:
                self.volumes[name] = Volume("tmpfs", VOLUME_MEGABYTES)
            folder = os.path.join(self.volumes[name].path, "data")
        return self.cluster.new_node(host=host, wrapper=wrapper, folder=folder)

    @contextlib.contextmanager
    def disk_fault(self, node, fault):
        """See harness/faulty_disk.c for the faults. A volume is really filled instead."""
        if fault == "full" and self.volumes:
            neighbour = Neighbour(self.volumes[node.name])
            neighbour.fill()
            yield
            neighbour.make_room()
        else:
            os.symlink(fault, self._fault_link(node.name))
            yield
            os.unlink(self._fault_link(node.name))

    def close(self):
        for volume in (self.volumes or {}).values():
            volume.close()


class Nemesis:
    def __init__(self, machines, rng):
        self.machines, self.cluster, self.rng = machines, machines.cluster, rng
        self.counts = collections.Counter()
        self._leader = None
        self._events = []
        self._deck = []
        self._stopping = []
        # A round has at most one fault of each group, and applies them in the order of the groups.
        self._groups = [[self.join, self.remove, self.replace],
                        [self.transfer],
                        [self.slow_disk, self.full_disk, self.failing_sync],
                        [self.isolate, self.split, self.cut_one_way, self.cut_one_link],
                        [self.kill_one, self.kill_all, self.pause, self.restart],
                        [self.checkpoint]]

    def _draw(self):
        """Every fault comes once before any comes again, often with a second one."""
        if not self._deck:
            self._deck = [(rank, fault) for rank, group in enumerate(self._groups)
                          for fault in group]
            self.rng.shuffle(self._deck)
        rank, fault = self._deck.pop()
        faults = {rank: fault}
        if self.rng.random() < 0.5:
            other = self.rng.randrange(1, len(self._groups))  # Changes of members are slow.
            faults.setdefault(other, self.rng.choice(self._groups[other]))
        return [faults[rank] for rank in sorted(faults)]

    def run_round(self, longest_s):
        """Inflicts one or two faults, repairs them, and returns their description."""
        self._events = []
        self._leader = self.cluster.settle()
        try:
            with contextlib.ExitStack() as stack:
                for fault in self._draw():
                    self.counts[fault.__name__] += 1
                    self._events.append(fault.__name__)
                    stack.enter_context(contextlib.contextmanager(fault)())
                time.sleep(self.rng.uniform(0.1, 1) ** 2 * longest_s)  # The faults last this long.
            self._start_stopped_nodes()
        except Exception:
            print("the failed round: " + " ".join(self._events), flush=True)
            raise
        return " ".join(self._events)

    def _victim(self):
        """The leader half of the time, and otherwise any node."""
        prefer_leader, node = self.rng.random() < 0.5, self.rng.choice(self.cluster.nodes)
        if prefer_leader and self._leader in self.cluster.nodes:
            node = self._leader
        self._events.append("(%s%s)" % (node, ", the leader" if node is self._leader else ""))
        return node

    def _victims(self):
        """One node, or sometimes all of them."""
        return list(self.cluster.nodes) if self.rng.random() < 0.25 else [self._victim()]

    @staticmethod
    def _try(node, *command):
        with contextlib.suppress(*BROKEN):
            return node.command(*command, timeout_s=1)

    def _pad_log(self, megabytes):
        nodes = self.cluster.running()
        for number in range(megabytes * 4):
            value = value_of(number, 256 << 10)
            while nodes and self._try(nodes[0], "SET", "padding", value) != "OK":
                nodes.pop(0)

    def kill_one(self):
        node = self._victim()
        node.kill()
        yield
        node.launch()

    def kill_all(self):
        for node in self.cluster.nodes:
            node.pause()  # No node outlives another for long enough to react.
        for node in self.cluster.nodes:
            node.kill()
        yield
        for node in self.cluster.nodes:
            node.launch()

    def restart(self):
        node = self._victim()
        node.expected_to_run = False
        node.process.terminate()
        self._stopping.append(node)  # On a slow disk, the stop may outlast the round.
        yield

    def _start_stopped_nodes(self):
        while self._stopping:
            node = self._stopping.pop()
            # With a faulty disk, the node may report that it could not save everything.
            status = node.wait_for_exit()
            assert status >= 0, "%s ended with signal %d after SIGTERM" % (node, -status)
            node.launch()

    def pause(self):
        node = self._victim()
        node.pause()
        yield
        node.resume()

    def _cut(self, side, other_side, both_ways=True):
        for near in side:
            for far in other_side:
                self.machines.network.cut(near, far)
                if both_ways:
                    self.machines.network.cut(far, near)
        yield
        self.machines.network.heal()

    def isolate(self):
        node = self._victim()
        yield from self._cut([node], self.cluster.others(node))

    def split(self):
        side = self.rng.sample(self.cluster.nodes, len(self.cluster.nodes) // 2)
        self._events.append(str(side))
        yield from self._cut(side, self.cluster.others(*side))

    def cut_one_way(self):
        node = self._victim()
        sides = self.rng.sample([[node], self.cluster.others(node)], 2)
        self._events.append("from %s" % sides[0])
        yield from self._cut(*sides, both_ways=False)

    def cut_one_link(self):
        node = self._victim()
        yield from self._cut([node], [self.rng.choice(self.cluster.others(node))])

    @contextlib.contextmanager
    def _disks(self, fault):
        with contextlib.ExitStack() as stack:
            for node in self._victims():
                stack.enter_context(self.machines.disk_fault(node, fault))
            yield

    def slow_disk(self):
        with self._disks(str(self.rng.choice((20, 200, 1200)))):
            yield

    def full_disk(self):
        with self._disks("full"):
            if self.machines.volumes:
                self._pad_log(16)  # This uses up the space that the log has claimed in advance.
            yield

    def failing_sync(self):
        with self._disks("broken"):
            yield

    def transfer(self):
        self._try(self.rng.choice(self.cluster.nodes), "CLUSTER", "TRANSFER")
        yield

    def checkpoint(self):
        """A node that another fault holds back may then need a snapshot."""
        yield
        self._pad_log(2)
        for node in self.cluster.running():
            self._try(node, "SAVE")

    def join(self):
        if len(self.cluster.nodes) == MOST_NODES:
            self._remove_one()
        self.cluster.join(self.machines.new_node(), wait=False)
        yield

    def remove(self):
        if len(self.cluster.nodes) == FEWEST_NODES:
            self.cluster.join(self.machines.new_node())
        self._remove_one()
        yield

    def _remove_one(self):
        node = self._victim()
        witness = self.rng.choice(self.cluster.others(node))
        voters = len(self.cluster.nodes) - 1
        request = self.rng.choice(((node, "leave"), (witness, "remove", node.id)))

        def is_removed():
            request[0].tool(*request[1:], check=False)
            return witness.info().get("raft_voters") == voters
        node.expected_to_run = False
        wait_for("%s is removed" % node, is_removed)
        assert (node.process.poll() or 0) >= 0, "%s crashed when it was removed" % node
        self.cluster.discard(node)
        self._leader = self.cluster.settle()

    def replace(self):
        lost = self._victim()
        self.cluster.discard(lost)
        self.cluster.replace(lost, self.machines.new_node())
        self._leader = self.cluster.leader()
        yield
