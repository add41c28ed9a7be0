"""What must be refused on the port for peers, while the cluster goes on serving."""

import contextlib
import os
import random
import select
import socket
import ssl
import struct
import subprocess

from harness.checks import PATIENCE_S, expect
from harness.links import in_background
from harness.nodes import RAFT_MARK, TUNNEL_MARK, TWIN_MARK, certificate_flags, run_tool, wait_for
from harness.resp import encode
from harness.workload import Load
from recovery_cases import expect_failed_start, expect_refusal
from stage import term_of

WIRE_MAGIC, WIRE_VERSION = b"HFPW", 1


@contextlib.contextmanager
def unaffected(stage, cluster):
    term = term_of(cluster)
    with Load(list(cluster.nodes), clients=3, rate=60) as load:
        yield
        load.advance(5)
    leader = cluster.leader()
    load.appends.verify(leader)
    expect("no stranger has joined", leader.member_ids() == {node.id for node in cluster.nodes})
    expect("no stranger has written", leader.retry("EXISTS", "stranger") == 0)
    if stage.full:
        expect("there was no election", term_of(cluster) == term)


def send_to_peer_port(node, mark, data, certificates=None, name=None):
    """Returns the node's answer, up to the end of the connection. With `certificates` it uses TLS,
    and shows the certificate `name` from that folder if one is named."""
    answer = b""
    connection = socket.create_connection((node.host, node.peer_port), PATIENCE_S)
    try:
        connection.sendall(mark)
        if certificates:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname = False
            context.load_verify_locations(os.path.join(node.cluster.certificates, "ca.crt"))
            if name:
                context.load_cert_chain(*(os.path.join(certificates, name + ending)
                                          for ending in (".crt", ".key")))
            connection = context.wrap_socket(connection)
        connection.sendall(data)
        while chunk := connection.recv(4096):
            answer += chunk
    except TimeoutError:
        expect("%s closes the connection" % node, False)
    except ssl.SSLCertVerificationError as error:
        expect("the test trusts the node: %s" % error, False)
    except OSError:
        pass  # A reset or a TLS alert is a refusal too.
    finally:
        connection.close()
    return answer


def case_12_another_version_is_refused(stage):
    cluster = stage.shared_cluster()
    with unaffected(stage, cluster):
        for version in (WIRE_VERSION - 1, WIRE_VERSION + 1):
            answer = send_to_peer_port(cluster.leader(), RAFT_MARK,
                                       WIRE_MAGIC + struct.pack("<I", version),
                                       cluster.certificates, cluster.unused_names[0])
            expect("the refusal names the version: %r" % answer, b"version %d" % version in answer)


def case_wrong_authority_is_refused(stage):
    cluster = stage.shared_cluster()
    foreign = os.path.join(stage.folder, "foreign")
    run_tool(stage.binary, "certificates", foreign, "n1")
    flags = certificate_flags(foreign, "n1")
    command = encode("SET", "stranger", 1) * 10
    with unaffected(stage, cluster):
        # The second stranger trusts the cluster, so it is the cluster that has to refuse.
        for own_flags in (flags, flags[2:]):
            stranger = cluster.new_node(own_flags)
            expect_refusal(stranger, "join", cluster.leader().peer_address, reason="TLS")
            cluster.discard(stranger)
        tunnelled = struct.pack("<QBIQBI", 1, 0, 0, 1, 1, len(command)) + command
        for mark, data in ((RAFT_MARK, command), (TWIN_MARK, command), (TUNNEL_MARK, tunnelled)):
            for name in ("n1", None):
                answer = send_to_peer_port(cluster.leader(), mark, data, foreign, name)
                expect("a stranger gets no answer: %r" % answer, not answer)


def case_certificate_of_another_node_is_refused(stage):
    cluster = stage.shared_cluster()
    impostor, other = cluster.followers()
    impostor.stop()
    impostor.flags = certificate_flags(cluster.certificates, other.name)
    expect_failed_start(impostor, "certificate")
    impostor.flags = []
    other.retry("SET", "key", "value")


def record_a_join(cluster, node):
    """Relays the question of a node that wants to join, and returns the bytes that it has sent."""
    sent = bytearray()

    def relay():
        with listener.accept()[0] as near, contextlib.suppress(OSError), \
                socket.create_connection((node.host, node.peer_port)) as far:
            while data := (reader := select.select([near, far], [], [])[0][0]).recv(1 << 16):
                sent.extend(data if reader is near else b"")
                (far if reader is near else near).sendall(data)
    joiner = cluster.new_node()
    with socket.create_server(("127.0.0.1", 0)) as listener:
        relaying = in_background(relay)
        joiner.tool("join", "127.0.0.1:%d" % listener.getsockname()[1])
        relaying.join(PATIENCE_S)
    cluster.discard(joiner)
    return bytes(sent)


def case_garbage_and_replays_are_refused(stage):
    cluster = stage.shared_cluster()
    rng = random.Random(1)
    start = WIRE_MAGIC + struct.pack("<I", WIRE_VERSION)
    with unaffected(stage, cluster), contextlib.ExitStack() as silent:
        for node in cluster.nodes * stage.size(1, 100):
            silent.enter_context(socket.create_connection((node.host, node.peer_port)))
            for mark in (b"", RAFT_MARK, TWIN_MARK, TUNNEL_MARK):
                for data in (encode("SET", "stranger", 1), b"\xff" + rng.randbytes(70000)):
                    expect("plain bytes get no reply",
                           b"+OK" not in send_to_peer_port(node, mark, data))
            for data in (rng.randbytes(70000), start + b"\xff" * 70000, start + bytes(70000)):
                send_to_peer_port(node, RAFT_MARK, data, cluster.certificates,
                                  cluster.unused_names[0])
        leader = cluster.leader()
        send_to_peer_port(leader, b"", record_a_join(cluster, leader))


def case_an_expired_certificate_is_not_loaded(stage):
    cluster = stage.own_cluster(size=2)
    node = cluster.followers()[0]
    stem, authority = (os.path.join(cluster.certificates, name) for name in (node.name, "ca"))
    request = subprocess.run(["openssl", "req", "-new", "-key", stem + ".key", "-subj",
                              "/CN=" + node.name], check=True, capture_output=True).stdout
    subprocess.run(["openssl", "x509", "-req", "-CA", authority + ".crt", "-CAkey",
                    authority + ".key", "-days", "-1", "-out", stem + ".new"],
                   input=request, check=True, capture_output=True)
    os.replace(stem + ".new", stem + ".crt")
    wait_for("%s keeps its certificate" % node, lambda: "has expired" in node.log())
    expect("%s still forwards" % node, node.retry("SET", "key", "value") == "OK")
    node.kill()
    expect_failed_start(node, "has expired")
