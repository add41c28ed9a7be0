"""Runs clusters of real holdfast-server processes for the tests.

    with Cluster(binary, folder) as cluster:    # three voters, one of which leads
        cluster.leader().must("SET", "k", "v")
        cluster.leader().kill()
        cluster.settle()                        # starts what is down and waits for all nodes
        cluster.expect_equal_digests()

Every process is ended by its id. Leaving the `with` block fails if a node has crashed, and prints
the logs on any failure.
"""

import os
import re
import shutil
import signal
import subprocess
import time

from harness.checks import PATIENCE_S, Failed, eventually, expect
from harness.links import Links
from harness.resp import Client, ConnectionLost, ReplyError, parse_info
from harness.server_process import REPOSITORY, ServerProcess, built, reserve_port

TESTS = os.path.join(REPOSITORY, "tests")
# A case that relies on its leader uses these flags, so that a busy machine causes no election.
STEADY = ["--cluster-election-timeout-ms", "3000"]
RAFT_MARK, TWIN_MARK, TUNNEL_MARK = b"R", b"T", b"M"  # One of these precedes the TLS handshake.
BROKEN = (OSError, ConnectionLost)
NOTHING_RAN = ("MOVED", "CLUSTERDOWN", "LOADING")
TRANSIENT = NOTHING_RAN + ("UNCERTAIN",)
CRASH_REPORT = re.compile(r"ERROR: \w+Sanitizer|WARNING: ThreadSanitizer|runtime error: |"
                          r"[Cc]heck failed")


def is_error(reply, *codes):
    """Whether the reply is an error and, if codes are given, begins with one of them."""
    return isinstance(reply, ReplyError) and reply.startswith(codes or "")


def wait_for(what, probe, seconds=PATIENCE_S):
    """Returns the first true result of `probe`. A broken connection counts as a false one."""
    return eventually(what, probe, seconds, ignoring=BROKEN, longest_pause_s=0.1)


def fields(text):
    """The name:value lines of INFO or CLUSTER INFO. Numbers become integers."""
    return {name: int(value) if value.isdigit() and len(value) < 40 else value
            for name, value in parse_info(text).items()}


def run_tool(binary, *arguments, wrapper=(), check=True):
    """Runs `holdfast-server cluster ...`. The result's stdout includes the standard error."""
    command = [*wrapper, binary, "cluster", *map(str, arguments)]
    run = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=False,
                         stderr=subprocess.STDOUT, text=True, errors="replace",
                         timeout=2 * PATIENCE_S)
    if run.returncode < 0 or CRASH_REPORT.search(run.stdout) or (check and run.returncode):
        raise Failed("cluster %s exited with %d: %s" % (arguments[0], run.returncode, run.stdout))
    return run


def certificate_flags(folder, name):
    return ["--cluster-tls-ca-cert-file", os.path.join(folder, "ca.crt"),
            "--cluster-tls-cert-file", os.path.join(folder, name + ".crt"),
            "--cluster-tls-key-file", os.path.join(folder, name + ".key")]


class NamedServer(ServerProcess):
    """A server that keeps its port across restarts. A wrapper must exec the server.

    Its log and, by default, its folder are in `parent` and have its name. A subclass defines
    `arguments`, which returns the command line without the program.
    """

    def __init__(self, binary, parent, name, flags=(), folder=None, host="127.0.0.1", wrapper=()):
        folder = folder or os.path.join(parent, name)
        os.makedirs(folder, exist_ok=True)
        super().__init__(binary, flags, folder, wrapper, start=False, tls=False)
        self.name, self.host = name, host
        self.log_path = os.path.join(parent, name + ".log")
        self.expected_to_run = False
        self.paused = False
        self._reserved = []
        self.take_new_ports()

    def __repr__(self):
        return self.name

    def take_port(self):
        """Returns a port that stays reserved until `release_ports` is called."""
        self._reserved.append(reserve_port())
        return self._reserved[-1].getsockname()[1]

    def take_new_ports(self):
        self.release_ports()
        self.port = self.take_port()

    def release_ports(self):
        while self._reserved:
            self._reserved.pop().close()

    @property
    def pid(self):
        return self.process.pid

    def launch(self):
        """Starts the process and does not wait for it."""
        with open(self.log_path, "ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(self.wrapper + [self.binary] + self.arguments(),
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.expected_to_run, self.paused = True, False

    def start(self):
        self.launch()
        self.wait_ready()
        return self

    def wait_for_exit(self):
        """Returns the exit status of a node that is expected to end by itself."""
        self.expected_to_run = False
        return self.process.wait(PATIENCE_S)

    def kill(self):
        self.check()
        self.expected_to_run = self.paused = False
        return super().kill()

    def stop(self, remove=False):
        """Ends the node with SIGTERM, and expects a clean exit."""
        self.check()
        if self.alive():
            self.resume()
            self.process.terminate()
            status = self.wait_for_exit()
            expect("%s exits with 0 after SIGTERM, not %d" % (self, status), status == 0)

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self.paused = True

    def resume(self):
        self.process.send_signal(signal.SIGCONT)
        self.paused = False

    def check(self):
        """Fails if the process has ended although nobody told it to."""
        if self.expected_to_run and not self.alive():
            self.expected_to_run = False
            raise Failed("%s ended by itself with status %d:\n%s"
                         % (self, self.process.returncode, self.output()))

    def log(self):
        """What the node has printed in all its starts."""
        if not os.path.exists(self.log_path):
            return ""
        with open(self.log_path, encoding="utf-8", errors="replace") as log:
            return log.read()

    def connect(self, protocol=2, timeout_s=PATIENCE_S):
        client = Client(self.port, self.host, timeout_s)
        if protocol == 3:
            client.command("HELLO", "3")
        return client

    def command(self, *arguments, timeout_s=PATIENCE_S):
        """Runs one command on a new connection."""
        with self.connect(timeout_s=timeout_s) as client:
            return client.command(*arguments)

    def must(self, *arguments):
        with self.connect() as client:
            return client.must(*arguments)

    def retry(self, *arguments, passing=TRANSIENT):
        """Repeats an idempotent command until it succeeds, as a client would during a failover."""
        def attempt():
            self.check()
            reply = self.command(*arguments)
            return None if is_error(reply, *passing) else [reply]
        reply, = wait_for("%s answers %s" % (self, arguments[0]), attempt)
        expect("%s answers %s with %s" % (self, arguments[0], reply), not is_error(reply))
        return reply

    def save(self):
        """Takes a checkpoint. Another one may be under way, and an election may void it."""
        wait_for("%s saves" % self, lambda: self.check() or self.command("SAVE") == "OK")

    def client_info(self, client):
        """The fields of this connection's line in CLIENT LIST. There are none if it is closed."""
        address = " addr=%s:%d " % client.socket.getsockname()[:2]
        lines = self.must("CLIENT", "LIST").decode().splitlines()
        return dict(word.split("=", 1) for line in lines if address in line
                    for word in line.split())

    def server_info(self, section="everything"):
        return fields(self.retry("INFO", section))


class Node(NamedServer):
    """One node of a cluster. `options` are those of NamedServer."""

    def __init__(self, cluster, name, flags=(), **options):
        self.cluster = cluster
        self.id = None  # This is CLUSTER MYID, which is known after the first start.
        super().__init__(cluster.binary, cluster.folder, name, flags, **options)

    def take_new_ports(self):
        super().take_new_ports()
        self.peer_port = self.take_port()
        links = self.cluster.links
        self.announced_peer_port = links.listen_for(self) if links else self.peer_port

    def release_ports(self):
        super().release_ports()
        if self.cluster.links:
            self.cluster.links.forget(self)

    @property
    def peer_address(self):
        return "%s:%d" % (self.host, self.announced_peer_port)

    def arguments(self):
        """The parameters of the server and of the command line tool. Later ones take precedence."""
        own = ["--bind", self.host, "--port", self.port, "--cluster-port", self.peer_port,
               "--dir", self.folder]
        if self.announced_peer_port != self.peer_port:
            own += ["--cluster-announce-bus-port", self.announced_peer_port]
        own += certificate_flags(self.cluster.certificates, self.name)
        return [str(word) for word in own + self.cluster.flags + self.flags]

    def tool(self, verb, *operands, check=True):
        return run_tool(self.binary, verb, *operands, *self.arguments(), wrapper=self.wrapper,
                        check=check)

    def init_at_level_1(self, *flags):
        """Does what `cluster init` did in the releases up to 0.6.0."""
        beside = os.path.join(os.path.dirname(self.binary), "..", "tests", "found_level_1")
        program = beside if os.path.exists(beside) else built("tests", "found_level_1")
        expect("found_level_1 is built by `tools/build test holdfast_programs`", program)
        run = subprocess.run([program, *map(str, flags), *self.arguments()], check=False,
                             capture_output=True, text=True, timeout=2 * PATIENCE_S)
        expect("the cluster is founded: " + run.stderr, run.returncode == 0)

    def wait_ready(self):
        """Waits until the node answers, which does not mean that it knows a leader."""
        self.id = self.retry("CLUSTER", "MYID").decode()

    def info(self):
        """The fields of CLUSTER INFO. There are none while the node does not answer."""
        try:
            reply = self.command("CLUSTER", "INFO", timeout_s=10)
        except BROKEN:
            return {}
        return {} if is_error(reply) else fields(reply)

    def member_ids(self):
        return {line.split()[0] for line in self.retry("CLUSTER", "NODES").decode().splitlines()}


class Cluster:
    """The nodes of one cluster, in `folder`. With `cuttable`, their links pass through `links`.

    Entering the `with` block starts `size` nodes. With a size of 0, the test calls `new_node`,
    `init` and `join` itself. `nodes` lists the members. With a `level` of 1, each node has its own
    users and parameters.
    """

    def __init__(self, binary, folder, size=3, flags=(), cuttable=False, names=8, level=2):
        self.binary, self.folder, self.size, self.level = binary, folder, size, level
        self.flags = ["--io-threads", "2", "--enable-debug-command", "yes", *flags]
        self.certificates = os.path.join(folder, "certificates")
        self.unused_names = ["n%d" % number for number in range(1, names + 1)]
        self.nodes, self.all_nodes = [], []
        os.makedirs(folder, exist_ok=True)
        run_tool(binary, "certificates", self.certificates, *self.unused_names)
        self.links = Links() if cuttable else None

    def __enter__(self):
        try:
            if self.size:
                self.form([self.new_node() for _ in range(self.size)])
        except BaseException:
            self.close(failed=True)
            raise
        return self

    def __exit__(self, kind, *_):
        self.close(failed=kind is not None)

    def new_node(self, flags=(), **options):
        """A node that is neither a member nor running. `options` are those of Node."""
        self.all_nodes.append(Node(self, self.unused_names.pop(0), flags, **options))
        return self.all_nodes[-1]

    def form(self, nodes):
        self.init(nodes[0])
        for node in nodes[1:]:
            self.join(node, wait=False)
        self.settle()

    def init(self, node):
        if self.level == 1:
            node.init_at_level_1()
        else:
            node.tool("init")
        self.nodes.append(node.start())
        self.leader()
        return node

    def join(self, node=None, wait=True):
        """Adds a node and, with `wait`, returns when it votes."""
        node = node or self.new_node()
        node.tool("join", self.leader().peer_address)
        self.nodes.append(node.start())
        if wait:
            self.wait_for_voters()
        return node

    def replace(self, lost, node=None):
        """Puts a new node in the place of a discarded one, and waits until that one is removed."""
        node = node or self.new_node()
        node.tool("replace", lost.id, self.leader().peer_address)
        self.nodes.append(node.start())
        wait_for("%s is no longer a member" % lost,
                 lambda: self.check() or node.member_ids() == {each.id for each in self.nodes})
        self.wait_for_voters()
        return node

    def discard(self, node):
        """Kills a node that is no longer a member and deletes its data."""
        if node.process:
            node.expected_to_run = False  # A removed node may exit by itself.
            node.kill()
        if node in self.nodes:
            self.nodes.remove(node)
        node.release_ports()
        shutil.rmtree(node.folder, ignore_errors=True)
        self.unused_names.append(node.name)

    def running(self):
        return [node for node in self.nodes if node.alive() and not node.paused]

    def others(self, *excluded):
        return [node for node in self.nodes if node not in excluded]

    def leader(self, among=None):
        """Waits until one of these nodes, by default any that runs, leads in their newest term."""
        def find():
            self.check()
            infos = {node: node.info() for node in among or self.running()}
            term = max((info.get("raft_term", 0) for info in infos.values()), default=0)
            return next((node for node, info in infos.items()
                         if info.get("raft_role") == "leader" and info["raft_term"] == term), None)
        return wait_for("a leader is elected", find)

    def followers(self):
        leader = self.leader()
        return [node for node in self.running() if node is not leader]

    def kill_all_but(self, follower):
        """The leader dies last. Otherwise the follower could be elected with another's vote."""
        leader = self.leader()
        for node in sorted(self.others(follower), key=lambda node: node is leader):
            node.kill()

    def transfer(self, target, excuse=None):
        """It gives up if the target reports a problem whose text contains `excuse`."""
        def leads():
            info = target.info()
            if info.get("raft_role") == "leader":
                return True
            if excuse and excuse in info.get("raft_problem", ""):
                return True
            target.command("CLUSTER", "TRANSFER", target.id)
            time.sleep(0.05)
            return False
        wait_for("%s takes over" % target, leads)

    def wait_for_voters(self, seconds=PATIENCE_S):
        """Waits until every running node counts all of `nodes` as voters and knows one leader."""
        def agreed():
            self.check()
            infos = [node.info() for node in self.running()]
            roles = sorted(info.get("raft_role", "") for info in infos)
            return (roles == ["follower"] * (len(infos) - 1) + ["leader"]
                    and all(info["raft_voters"] == len(self.nodes) for info in infos)
                    and len({info["raft_leader_id"] for info in infos}) == 1)
        wait_for("%d voters agree on a leader" % len(self.nodes), agreed, seconds)

    def settle(self):
        """Ends all cuts and pauses, starts the members that are down, and returns the leader."""
        self.check()
        if self.links:
            self.links.heal()
        for node in self.nodes:
            if node.alive():
                node.resume()
            else:
                node.launch()
        for node in self.nodes:
            node.wait_ready()
        self.wait_for_voters()
        return self.leader()

    def expect_equal_digests(self, seconds=PATIENCE_S):
        """Waits until the running nodes have applied the same log, and returns their digest.

        Digests that differ at the same index fail at once, unless a key could have expired.
        """
        def indexes():
            return {(info.get("raft_term"), info.get(name)) for info in map(Node.info, nodes)
                    for name in ("raft_last_index", "raft_applied_index")}

        def compare():
            self.check()
            before = indexes()
            if len(before) != 1 or (None, None) in before:
                return None
            digests = {node: node.command("DEBUG", "DIGEST") for node in nodes}
            if any(map(is_error, digests.values())) or indexes() != before:
                return None
            if len(set(digests.values())) == 1:
                return digests[nodes[0]]
            expiring = re.search(rb"expires=[1-9]|subexpiry=[1-9]",
                                 nodes[0].retry("INFO", "keyspace"))
            expect("the digests at %s are equal: %s" % (before, digests),
                   expiring or indexes() != before)
            return None
        nodes = self.running()
        return wait_for("the nodes reach the same index and digest", compare, seconds)

    def check(self):
        for node in self.all_nodes:
            node.check()

    def check_logs(self):
        for node in self.all_nodes:
            report = CRASH_REPORT.search(node.log())
            expect("%s has reported a failed check or a sanitizer's finding" % node, not report)

    def show_logs(self, last_bytes=3000):
        for node in {node.name: node for node in self.all_nodes}.values():
            state = node.info() if node.alive() and not node.paused else "not running"
            if node.log():
                print("--- %s: %s\n%s" % (node, state, node.log()[-last_bytes:]), flush=True)

    def close(self, failed=False):
        try:
            if not failed:
                failed = True
                self.check()
                self.check_logs()
                failed = False
        finally:
            if failed:
                self.show_logs()
            for node in self.all_nodes:
                if node.alive():
                    node.expected_to_run = False
                    node.kill()
            if self.links:
                self.links.heal()
            for node in self.all_nodes:
                node.release_ports()
