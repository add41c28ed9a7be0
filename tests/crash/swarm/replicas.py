"""A replica with a configuration of its own follows the server during a round."""

import os
import shutil
import signal
import tempfile

from harness.checks import wait_until
from swarm.configuration import Configuration
from swarm.disturbances import disturbance
from swarm.finding import Finding
from swarm.server import Server

# As in Redis, the bytes of a HyperLogLog depend on this parameter of the server that changes it.
SPARSE_LIMIT = "hll-sparse-max-bytes"


def _sparse_limit(server):
    return int(server.must("CONFIG", "GET", SPARSE_LIMIT)[1])


def start_replica(life, rng, cleanup, settings=()):
    """Returns a server that does not follow the primary yet. `cleanup` is an ExitStack."""
    configuration = Configuration.draw(rng)
    configuration.update(settings)
    configuration["max-disk"] = 0  # It would wait for space, or drop keys that the primary has.
    configuration[SPARSE_LIMIT] = _sparse_limit(life.server)
    folder = tempfile.mkdtemp(dir=life.folder)
    cleanup.callback(shutil.rmtree, folder, ignore_errors=True)
    replica = Server(life.options, folder, life.log_path + ".replica", configuration)
    cleanup.callback(replica.kill)
    replica.start()
    life.note("a replica with %s" % dict(configuration))
    return replica


def _differing_keys(primary, replica):
    names = sorted({*primary.must("KEYS", "*"), *replica.must("KEYS", "*")})

    def describe(server, name):
        return server.must("DEBUG", "DIGEST-VALUE", name), server.must("PEXPIRETIME", name)
    pairs = ((name, describe(primary, name), describe(replica, name)) for name in names)
    return [pair for pair in pairs if pair[1] != pair[2]]


def _has_caught_up(primary, replica):
    link = replica.info("replication")
    if link.get("master_link_state") == "stopped":
        raise Finding("replication", link["master_link_error"])
    return (link["master_link_status"] == "up"
            and link["slave_repl_offset"] == primary.info("replication")["master_repl_offset"])


def await_same_offset(primary, replica):
    if not wait_until(lambda: _has_caught_up(primary, replica), primary.long_bound_s):
        raise Finding("replication", "the replica did not catch up: %s"
                      % replica.info("replication"))


def await_equal_data(primary, replica):
    """Keys may still expire or be evicted, so the digests are compared until they agree."""
    def agrees():
        return (_has_caught_up(primary, replica)
                and replica.must("DEBUG", "DIGEST") == primary.must("DEBUG", "DIGEST"))
    if not wait_until(agrees, primary.long_bound_s):
        raise Finding("replication", "the replica's data differs: %s in database 0; %s; %s" % (
            _differing_keys(primary, replica)[:3], primary.info("replication"),
            replica.info("replication")))


def _fall_behind(primary, replica):
    """Stops the replica early in its synchronization, so that the stream waits on disk."""
    wait_until(lambda: int(primary.info("replication")["connected_slaves"]) > 0,
               primary.long_bound_s)
    os.kill(replica.process.pid, signal.SIGSTOP)
    for _ in range(256):
        primary.must("SPUBLISH", "for-replicas", "x" * (64 << 10))


@disturbance("persistence")
def attach_replica(round_):
    """The full synchronization races with the traffic. The replica may then crash and go on."""
    server = round_.server
    replica = start_replica(round_.life, round_.rng, round_.cleanup)
    crashes = round_.rng.random() < 0.4
    round_.durability.allow_snapshot()
    replica.must("REPLICAOF", "127.0.0.1", server.port)
    if round_.rng.random() < 0.4:
        _fall_behind(server, replica)
    yield
    os.kill(replica.process.pid, signal.SIGCONT)
    if _sparse_limit(server) != _sparse_limit(replica):  # It was changed during the round.
        replica.must("REPLICAOF", "NO", "ONE")
        replica.must("REPLICAOF", "127.0.0.1", server.port)
    await_equal_data(server, replica)
    if crashes:
        replica.crash()
        replica.process.flags += ["--replicaof", "127.0.0.1", str(server.port)]
        replica.start()
        await_equal_data(server, replica)
    replica.stop()
    server.await_snapshots()
