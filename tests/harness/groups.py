"""Runs sharded clusters of real holdfast-server processes for the tests.

    with ShardedCluster(binary, folder, sizes=(3, 1)) as cluster:   # the groups a and b
        cluster.groups["b"].leader().must("SET", cluster.key_of("b"), "v")
        cluster.tool("move", "0-63", "b", "--wait")

Each group is a Cluster of nodes.py. The first one is the root.
"""

import binascii
import collections
import itertools
import os
import string
import textwrap

from harness.cases import PROBLEMS
from harness.checks import Failed
from harness.nodes import BROKEN, Cluster, run_tool, wait_for

SlotMap = collections.namedtuple("SlotMap", "version groups owners wanted moves")
SLOTS, SLOTS_PER_SHARD = 16384, 64


def slot_of(key):
    key = key.encode() if isinstance(key, str) else key
    start = key.find(b"{")
    end = key.find(b"}", start + 1)
    return binascii.crc_hqx(key[start + 1:end] if 0 <= start < end - 1 else key, 0) % SLOTS


def key_in(first_slot, last_slot, prefix="key"):
    keys = ("%s%d" % (prefix, number) for number in itertools.count())
    return next(key for key in keys if first_slot <= slot_of(key) <= last_slot)


def parse_map(text):
    """`groups` has the cluster IDs by name, and `owners` and `wanted` a name for each shard."""
    lines = [line.split() for line in text.decode().splitlines()]
    owners, wanted = [], []
    for _, slots, owner, _, wish in (line for line in lines if line[0] == "slots"):
        first, last = map(int, slots.split("-"))
        owners += [owner] * ((last + 1 - first) // SLOTS_PER_SHARD)
        wanted += [wish] * ((last + 1 - first) // SLOTS_PER_SHARD)
    return SlotMap(int(lines[0][2]), {line[1]: line[2] for line in lines if line[0] == "group"},
                   owners, wanted, [line[1:] for line in lines if line[0] == "move"])


def map_of(node):
    """The newest map in this node's store, or None if it has none."""
    text = node.command("CLUSTER", "MAP")
    return parse_map(text) if isinstance(text, bytes) and text else None


def fit_lines(text, count):
    """CI shows only the first 300 characters of a line."""
    return textwrap.wrap(text, 300, max_lines=count, break_on_hyphens=False)


def map_lines_of(node):
    """The lines of the node's map. There are none if the node does not show it soon."""
    try:
        text = node.alive() and not node.paused and node.command("CLUSTER", "MAP", timeout_s=3)
    except BROKEN:
        return []
    return text.decode().splitlines() if isinstance(text, bytes) else []


class Group(Cluster):
    """The nodes of one group. They have the certificates of their sharded cluster."""

    def __init__(self, parent, name):
        self.name, self.binary, self.folder = name, parent.binary, parent.folder
        self.certificates, self.flags = parent.certificates, list(parent.flags)
        self.unused_names = ["%s%d" % (name, number) for number in range(1, 5)]
        self.nodes, self.all_nodes, self.size, self.links, self.level = [], [], 0, None, 2


class ShardedCluster:
    """Entering the `with` block starts groups of these sizes with `cluster-initial-group`.

    Their nodes take the client ports from `ports`, if it is given, and otherwise free ones.
    `folders` has the data directories of the nodes that need a special one, by their names.
    """

    MOST_GROUPS = 4

    def __init__(self, binary, folder, sizes=(1, 1), flags=(), ports=(), folders=None):
        self.binary, self.folder, self.sizes, self.ports = binary, folder, sizes, ports
        self.folders = folders or {}
        self.flags = ["--io-threads", "2", "--enable-debug-command", "yes", *flags]
        self.certificates = os.path.join(folder, "certificates")
        self.groups = {}
        self._unused = [Group(self, name) for name in string.ascii_lowercase[:self.MOST_GROUPS]]
        self._all = list(self._unused)
        os.makedirs(folder, exist_ok=True)
        run_tool(binary, "certificates", self.certificates,
                 *(name for group in self._all for name in group.unused_names))

    def __enter__(self):
        try:
            self._start_listed([self.new_group() for _ in self.sizes])
        except BaseException as error:
            self.__exit__(type(error), error)
            raise
        return self

    def __exit__(self, kind, error, *_):
        try:
            if isinstance(error, Failed):
                error.args = ("\n".join([str(error), *self.describe()]),)
        finally:
            self.close(failed=kind is not None)

    def describe(self):
        """The newest map and the status, in the six lines that CI shows after a problem."""
        maps = {node: map_lines_of(node) for node in self.nodes}
        versions = {node: int(lines[0].split()[2]) for node, lines in maps.items() if lines}
        if not versions:
            return ["No node shows a map."]
        newest = max(versions, key=versions.get)
        facts = [line for kind in ("move ", "import ", "slots ")
                 for line in maps[newest] if line.startswith(kind)]
        lines = fit_lines("Map versions: %s. On %s: %s" % (versions, newest, "; ".join(facts)), 2)
        try:
            output = newest.tool("status", check=False).stdout
            status = output[max(output.find("This node belongs"), 0):]
        except PROBLEMS as problem:
            status = str(problem)
        return lines + fit_lines("Status of %s: %s" % (newest, status), 6 - len(lines))

    def _start_listed(self, groups):
        words = []
        for group, size in zip(groups, self.sizes):
            group.nodes = [group.new_node(folder=self.folders.get(name))
                           for name in group.unused_names[:size]]
            words += [group.name, *("%s=%s" % (node, node.peer_address) for node in group.nodes)]
        for node, port in zip(self.nodes, self.ports):
            node.port = port
        for group in groups:
            group.flags += ["--cluster-initial-group", *words]
            for node in group.nodes:
                node.launch()
        if groups:
            self.settle()

    @property
    def root(self):
        return next(iter(self.groups.values()))

    @property
    def nodes(self):
        return [node for group in self.groups.values() for node in group.nodes]

    def new_group(self, name=None):
        """A group that has no nodes yet. A root that `cluster init` makes has the name "main"."""
        group = self._unused.pop(0)
        group.name = name or group.name
        self.groups[group.name] = group
        return group

    def add_group(self, size=1):
        group = self.new_group()
        first = group.new_node()
        first.tool("add-group", group.name, self.root.leader().peer_address)
        group.nodes.append(first.start())
        for _ in range(size - 1):
            group.join()
        self.settle()
        return group

    def tool(self, verb, *operands, check=True):
        return self.root.running()[0].tool(verb, *operands, check=check)

    def map(self):
        return wait_for("the root has a map", lambda: map_of(self.root.leader()))

    def owner_of(self, key):
        return self.groups[self.map().owners[slot_of(key) // SLOTS_PER_SHARD]]

    def key_of(self, name, prefix="key"):
        """A key that this group owns."""
        first = self.map().owners.index(name) * SLOTS_PER_SHARD
        return key_in(first, first + SLOTS_PER_SHARD - 1, prefix)

    def settle(self):
        """Starts what is down, and waits until all nodes have one map that lists every group."""
        for node in self.nodes:
            if not node.alive():
                node.launch()
        for group in self.groups.values():
            group.settle()

        def agree():
            self.check()
            first, *others = (map_of(node) for node in self.nodes)
            if first is None:
                return len(self.groups) == 1
            return all(other == first for other in others) and first.groups == {
                name: str(group.leader().info().get("cluster_id")).zfill(16)
                for name, group in self.groups.items()}
        wait_for("all nodes have the same map", agree)
        wait_for("all nodes reach all groups",
                 lambda: not any(node.info().get("cluster_groups_down") for node in self.nodes))

    def check(self):
        for group in self._all:
            group.check()

    def close(self, failed=False):
        problem = None
        for group in self._all:
            try:
                group.close(failed)
            except Exception as error:  # The other groups must be ended all the same.
                problem = problem or error
        if problem:
            raise problem
