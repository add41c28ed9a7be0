"""Host names that do not resolve, certificates that peers would reject, and nodes that cannot
forward."""

import os
import shutil
import subprocess

from harness.certificates import Authority, openssl
from harness.checks import expect
from harness.metrics_client import get
from harness.nodes import TESTS, fields, is_error, reserve_port, wait_for
from harness.server_process import ServerProcess


class Names:
    """Decides how the servers that run under `wrapper` resolve names. See faulty_names.c."""

    def __init__(self, folder):
        self.folder = os.path.join(folder, "names")
        os.mkdir(self.folder)
        library = os.path.join(self.folder, "faulty_names.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library,
                        os.path.join(TESTS, "cluster", "faulty_names.c"), "-ldl"], check=True)
        sanitizer = "verify_asan_link_order=0:" + os.environ.get("ASAN_OPTIONS", "")
        self.wrapper = ["env", "LD_PRELOAD=" + library, "HOLDFAST_NAMES=" + self.folder,
                        "ASAN_OPTIONS=" + sanitizer]

    def answer(self, name, how):
        os.symlink(how, os.path.join(self.folder, "new"))
        os.replace(os.path.join(self.folder, "new"), os.path.join(self.folder, name + ".test"))


def named_cluster(stage, names):
    """Returns a cluster whose nodes announce names, and the monitoring port of each node."""
    cluster, ports = stage.own_cluster(size=0), {}
    for name in cluster.unused_names[:3]:
        port = stage.enter(reserve_port()).getsockname()[1]
        flags = ["--cluster-announce-hostname", name + ".test", "--metrics-port", port]
        ports[cluster.new_node(flags, wrapper=names.wrapper)] = port
    cluster.form(list(ports))
    return cluster, ports


def case_names_of_nodes(stage):
    names = Names(stage.folder)
    cluster, _ = named_cluster(stage, names)
    first, second, dead = cluster.nodes
    names.answer(dead.name, "hangs")
    dead.kill()
    second.kill()
    second.start()
    for node in (first, second):
        node.retry("SET", "a hanging name delays no other", 1)

    for how in ("deleted", "hangs"):
        names.answer(first.name, how)
        names.answer(second.name, how)
        cluster.transfer(cluster.followers()[0])
        for node in (first, second):
            node.retry("SET", "the last addresses are used", how)

    for node in (first, second):
        node.stop()  # The look-ups never end, so a node that waited for them would not exit.


def case_name_of_a_primary(stage):
    names = Names(stage.folder)
    primary = stage.enter(ServerProcess(stage.binary, tls=False))
    replica = stage.enter(ServerProcess(stage.binary, wrapper=names.wrapper, tls=False))
    source, client = stage.enter(primary.connect()), stage.enter(replica.connect())
    client.must("REPLICAOF", "primary.test", primary.port)
    for how in ("127.0.0.1", "fails", "hangs"):
        names.answer("primary", how)
        source.must("CLIENT", "KILL", "TYPE", "replica")
        source.must("SET", "key", how)
        wait_for("the replica follows if the look-up gives '%s'" % how,
                 lambda: client.command("GET", "key") == how.encode())

    names.answer("primary", "deleted")
    wait_for("the address of a deleted name is not used", lambda: (
        source.must("CLIENT", "KILL", "TYPE", "replica") == 0 and "not known" in fields(
            client.must("INFO", "replication")).get("master_link_error", "")))

    client.must("REPLICAOF", "NO", "ONE")
    for how in ("127.0.0.1", "fails"):
        names.answer("target", how)
        source.must("CLIENT", "KILL", "TYPE", "normal")
        client.must("SET", "moved", how)
        wait_for("MIGRATE succeeds if the look-up gives '%s'" % how, lambda: client.command(
            "MIGRATE", "target.test", primary.port, "moved", 0, 20000, "REPLACE") == "OK")
        expect("the key has arrived", source.must("GET", "moved") == how.encode())


def case_follower_that_cannot_forward(stage):
    """The followers get no client at first, and none while they are not ready."""
    names = Names(stage.folder)
    cluster, ports = named_cluster(stage, names)

    def unready_follower():
        return next((node for node in cluster.followers() if get(ports[node], "/readyz").status
                     == 503 and "cannot be forwarded" in node.info()["raft_problem"]), None)
    for node in cluster.nodes:
        names.answer(node.name, "127.0.0.2")  # The open links stay, but nothing listens there.
    follower = wait_for("a follower finds that it cannot forward", unready_follower)
    expect("the log gives the reason", "not ready: commands cannot be forwarded" in follower.log())
    expect("the state", follower.info()["cluster_state"] == "fail")
    for node in cluster.nodes:
        names.answer(node.name, "127.0.0.1")
    wait_for("it is ready again", lambda: get(ports[follower], "/readyz").status == 200)
    follower.retry("SET", "key", 1)


def case_certificates_that_peers_would_reject(stage):
    cluster = stage.own_cluster(size=1)
    node, = cluster.nodes
    stem, good = os.path.join(cluster.certificates, node.name), os.path.join(stage.folder, "good")
    own = [os.path.join(cluster.certificates, name) for name in ("ca.crt", "ca.key")]
    other = Authority(stage.folder)
    shutil.copy(stem + ".crt", good)

    def renew(usage, authority):
        openssl("req", "-x509", "-new", "-key", stem + ".key", "-subj", "/CN=" + node.name,
                "-CA", authority[0], "-CAkey", authority[1], "-out", stem + ".new",
                "-addext", "extendedKeyUsage=" + usage, "-addext", "basicConstraints=CA:FALSE")
        os.replace(stem + ".new", stem + ".crt")
    for usage, authority, reason in [
            ("serverAuth", own, "must allow clientAuth"),
            ("serverAuth,clientAuth", (other.certificate, other.key), "unable to get local issuer"),
            ("clientAuth", own, "must allow serverAuth")]:
        renew(usage, authority)
        wait_for("the renewal is refused", lambda: reason in node.log())
    expect("none was used", "has been read again" not in node.log())
    expect("the node serves", not is_error(node.retry("SET", "key", 1)))
    node.stop()
    warnings = node.log().count("must allow serverAuth")
    node.start()
    expect("a start only warns", node.log().count("must allow serverAuth") == warnings + 1)
    node.stop()
    shutil.copy(good, stem + ".crt")
    node.start()
