"""Seeds that embed the store in tests/crash/swarm_host.cc instead of running the server.

The host listens on TCP, as the server does. It also relays connections to embedded sessions, so
the same clients and checks work on both.

Each client takes one route, with which a wrong or missing reply is reported. hf_session_feed gets
the client's bytes cut at random places, Execute gets one command at a time, and ExecuteAll gets
batches of random sizes. The client that receives invalidations uses TCP or hf_session_feed.

`tools/build test holdfast_programs` builds the host.
"""

import itertools
import random
import socket

from swarm.server import Server

EMBEDDED_EVERY = 4
TCP = "TCP"
# For each interface of an embedded session, the byte that selects it in the host.
RELAYS = {"hf_session_feed": b"f", "Execute": b"e", "ExecuteAll": b"a"}


def is_embedded(seed, choice):
    """`choice` is the value of --embedded."""
    return choice == "all" or (choice == "some" and seed % EMBEDDED_EVERY == 0)


def draw_routes(seed):
    """Yields the route of each new connection, without changing the seed's other choices."""
    rng = random.Random("%d/routes" % seed)
    routes = [TCP, *RELAYS]
    return (route for _ in itertools.count() for route in rng.sample(routes, len(routes)))


class Host(Server):
    """A process of the host. The connection for administration always uses TCP."""

    def __init__(self, routes, options, *args):
        super().__init__(options, *args)
        self.process.binary = options.host
        self.routes = routes

    def open_socket(self, invalidations=False):
        route = next(self.routes)
        if invalidations and route != TCP:  # NextMessage does not deliver them.
            route = "hf_session_feed"
        if route == TCP:
            return super().open_socket()
        relayed = socket.socket(socket.AF_UNIX)
        relayed.connect("\0holdfast-swarm-%d" % self.process.pid)
        relayed.sendall(RELAYS[route])
        return relayed, route
