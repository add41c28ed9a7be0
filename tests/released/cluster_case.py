"""Checks the directories of a cluster, whose nodes must find each other and keep their data.

The description has the fields of described_case.py, and `cluster` is a map of these:

  id, term  the cluster's id, and the term that it had reached
  level     the cluster's level, which is 1 unless it is given
  nodes     [{name, id, port, peer_port}]. A node's directory and its certificate have its name.
            Its peer port is its port plus 10000 unless it is given.
  greeting  the bytes, in hex, with which the last node opened a link. The first node must accept
            them, as it would from a member that has not been upgraded yet.

A cluster that follows a primary also has the field `primary`, see replica_case.py.

A node stores the addresses of its peers, so these clusters need fixed loopback ports: 13971 to
13979, 23971 to 23979, 25961 to 25979 and 26951 to 26999. Concurrent runs wait for each other.
"""

import contextlib
import os
import socket
import ssl
import tempfile

from described_case import (ITEM, check_contents, check_settings, expect_equal, expect_planted_key,
                            start_twice)
from harness.cases import PROBLEMS
from harness.checks import LONG_PATIENCE_S, PATIENCE_S, Failed, expect
from harness.nodes import RAFT_MARK, Cluster, Node, run_tool, wait_for
from replica_case import MockPrimary, check_resumed

PEER_PORT_OFFSET = 10000
# A greeting has a magic number and a version (8 bytes), the length of its fields (8 bytes), and the
# fields. The first field is the cluster's id, and the last is the reason for a refusal.
CLUSTER_ID_OFFSET = 16
EMPTY_REASON = bytes(4)


def peer_port_of(description):
    return description.get("peer_port", description["port"] + PEER_PORT_OFFSET)


class ReleasedNode(Node):
    """A node on the ports that its directory stores. Its clients log in as `admin`, if given."""

    def __init__(self, cluster, files, description, admin):
        self.description, self.admin = description, admin
        name = description["name"]
        super().__init__(cluster, name, folder=os.path.join(files, name))

    def take_new_ports(self):
        self.port = self.description["port"]
        self.peer_port = self.announced_peer_port = peer_port_of(self.description)

    def connect(self, protocol=2, timeout_s=PATIENCE_S):
        """At level 2, a node accepts no login until it has caught up with a leader. The refusal is
        raised as a connection error, so that the callers wait as they do for a closed port."""
        with contextlib.ExitStack() as cleanup:
            client = cleanup.enter_context(super().connect(protocol, timeout_s))
            reply = client.command("AUTH", *self.admin) if self.admin else "OK"
            if reply != "OK":
                raise ConnectionRefusedError("%s refuses the login: %s" % (self, reply))
            cleanup.pop_all()
            return client


@contextlib.contextmanager
def exclusive_ports(ports):
    """Waits for other runs and for free ports, so that no node connects to another program."""
    def take_lock():
        lock.bind("\0holdfast-released-%d" % ports[0])
        return True

    def all_free():
        for port in ports:
            socket.create_server(("127.0.0.1", port)).close()
        return True

    with socket.socket(socket.AF_UNIX) as lock:
        wait_for("another run of this case ends", take_lock, LONG_PATIENCE_S)
        wait_for("the ports %s are free" % ports, all_free)
        yield


def reply_to_greeting(node, sender, greeting):
    """Returns the fields of the node's own greeting."""
    def connect():
        node.check()
        return socket.create_connection((node.host, node.peer_port), PATIENCE_S)

    certificates = node.cluster.certificates
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(os.path.join(certificates, "ca.crt"))
    context.load_cert_chain(*(os.path.join(certificates, sender.name + ending)
                              for ending in (".crt", ".key")))
    with wait_for("%s listens for peers" % node, connect) as connection:
        connection.sendall(RAFT_MARK)
        with context.wrap_socket(connection) as link, link.makefile("rb") as reply:
            link.sendall(greeting)
            expect_equal("the version of the peer protocol", reply.read(8), greeting[:8])
            return reply.read(int.from_bytes(reply.read(8), "little"))


def check_greeting(node, sender, greeting):
    reply = reply_to_greeting(node, sender, greeting)
    expect("the greeting of a released node is refused: %r" % reply, reply.endswith(EMPTY_REASON))
    foreign = bytearray(greeting)
    foreign[CLUSTER_ID_OFFSET] ^= 1
    expect("this test did not notice that the greeting of another cluster is refused",
           not reply_to_greeting(node, sender, foreign).endswith(EMPTY_REASON))


def check_identity(node, wanted):
    info = node.server_info("cluster")
    expect_equal("the id of %s" % node, node.id, node.description["id"])
    expect_equal("the cluster's id on %s" % node, str(info["cluster_id"]), wanted["id"])
    expect_equal("the level of %s" % node, info["cluster_level"], wanted.get("level", 1))
    expect("the term of %s has fallen from %d to %d" % (node, wanted["term"], info["raft_term"]),
           info["raft_term"] >= wanted["term"])


def check_each_copy(cluster, check_copy):
    """Waits until all nodes have applied the log, and passes a client of each to `check_copy`."""
    cluster.expect_equal_digests()
    for node in cluster.nodes:
        with node.connect() as client:
            client.must("CLUSTER", "CONSISTENCY", "STALE")  # The node reads its own copy.
            try:
                check_copy(client)
            except PROBLEMS as problem:
                raise Failed("%s: %s" % (node, problem)) from problem


def start_nodes(cluster, wanted, first_start):
    first, last = cluster.nodes[0], cluster.nodes[-1]
    if first_start and "greeting" in wanted:
        # The last node is still down, so the greeting does not compete with its real link.
        first.launch()
        check_greeting(first, last, bytes.fromhex(wanted["greeting"]))
    cluster.settle()  # It also expects that exactly these nodes vote.
    for node in cluster.nodes:
        check_identity(node, wanted)


def start_and_check(cluster, wanted, first_start):
    if "primary" in wanted:
        with MockPrimary(wanted["primary"]) as primary:
            start_nodes(cluster, wanted["cluster"], first_start)
            leader = cluster.leader()
            leader.retry("DBSIZE")
            with leader.connect() as client:
                check_resumed(primary, client, wanted)
            stop_nodes(cluster)
        return
    start_nodes(cluster, wanted["cluster"], first_start)
    cluster.nodes[-1].retry("SET", ITEM, 1)
    check_each_copy(cluster, lambda client: expect_planted_key(client, wanted, 0))
    cluster.nodes[-1].retry("DEL", ITEM)
    check_each_copy(cluster, lambda client: check_contents(client, wanted))
    for node in cluster.nodes:
        with node.connect() as client:
            check_settings(node, client, wanted)
    stop_nodes(cluster)


def stop_nodes(cluster):
    for node in cluster.nodes:
        node.stop()


@contextlib.contextmanager
def released_nodes(binary, files, members, wanted):
    """Yields a Cluster of these members, which have their certificates and are not running yet."""
    ports = [port for member in members for port in (member["port"], peer_port_of(member))]
    if "primary" in wanted:
        ports.append(wanted["primary"]["port"])
    with exclusive_ports(ports), tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder, \
            Cluster(binary, folder, size=0, flags=wanted["options"], names=1) as cluster:
        run_tool(binary, "certificates", cluster.certificates,
                 *(member["name"] for member in members))
        directories = files if wanted["dir"] == "files" else folder
        cluster.nodes += [ReleasedNode(cluster, directories, member, wanted.get("admin"))
                          for member in members]
        cluster.all_nodes += cluster.nodes
        yield cluster


def check(binary, files, wanted):
    with released_nodes(binary, files, wanted["cluster"]["nodes"], wanted) as cluster:
        start_twice(lambda first_start: start_and_check(cluster, wanted, first_start))
