#!/usr/bin/env python3
"""Takes the place of a server program, and serves the port with one node of a three-node cluster.

    HOLDFAST_ROLE=leader|follower as_server.py --port PORT --dir FOLDER [PARAMETERS...]

Any harness that starts a server can so test a cluster. The other parameters go to all nodes.
HOLDFAST_SERVER or HOLDFAST_BUILD selects the real server. The port opens only when the cluster is
complete, and every start makes a new, empty cluster. SIGTERM ends the nodes. The program fails as
soon as a node ends or an election takes place, because the port could then have the wrong role.
"""

import argparse
import os
import signal
import sys
import tempfile
import threading

from harness.checks import expect
from harness.nodes import Cluster
from harness.server_process import holdfast_server

ROLES = ("leader", "follower")
# A busy machine must not cause an election.
FLAGS = ["--cluster-election-timeout-ms", "10000"]
# The nodes also end if this program is killed.
END_WITH_PARENT = ["setpriv", "--pdeathsig", "KILL"]


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--dir", required=True)
    options, flags = parser.parse_known_args()
    options.flags, options.role = flags, os.environ.get("HOLDFAST_ROLE")
    options.server = holdfast_server()
    if options.role not in ROLES:
        parser.error("set HOLDFAST_ROLE to %s or %s" % ROLES)
    if not options.server or not os.access(options.server, os.X_OK):
        parser.error("build holdfast-server, or set HOLDFAST_SERVER to its absolute path")
    if os.path.samefile(options.server, __file__):
        parser.error("HOLDFAST_SERVER must name the real server")
    return options


def serve(cluster, options, stopping):
    cluster.form([cluster.new_node(wrapper=END_WITH_PARENT) for _ in range(3)])
    # The witness is polled instead of the node under test, whose clients and counters tests read.
    follower, witness = cluster.followers()
    node = cluster.leader() if options.role == "leader" else follower
    term = witness.info()["raft_term"]
    node.must("CONFIG", "SET", "port", options.port)
    node.port = options.port
    print("%s serves port %d as the %s" % (node, node.port, options.role), flush=True)
    while not stopping.wait(0.5):
        cluster.check()
        expect("no election takes place", witness.info().get("raft_term", term) == term)


def main():
    options = parse_options()
    stopping = threading.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: stopping.set())
    with tempfile.TemporaryDirectory(prefix="cluster-", dir=options.dir) as folder, \
            Cluster(options.server, folder, 0, FLAGS + options.flags, names=3) as cluster:
        serve(cluster, options, stopping)
    return 0


if __name__ == "__main__":
    sys.exit(main())
