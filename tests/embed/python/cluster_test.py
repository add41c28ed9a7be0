"""Tests stores that are nodes of a cluster, and the example that uses them."""

import asyncio
import os
import queue
import socket
import subprocess
import sys
import unittest
from pathlib import Path

import holdfast
import redis
from fixtures import Case, wait_for_blocked

HERE = Path(__file__).resolve().parent


class ClusterTest(Case):
    def reserve_port(self):
        """No other test is given the port, but a node can listen on it."""
        holder = self.enterContext(socket.socket())
        holder.bind(("127.0.0.1", 0))
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        return holder.getsockname()[1]

    def setUp(self):
        super().setUp()
        self.folder = Path(self.directory)
        self.ports = [self.reserve_port() for _ in range(3)]
        self.events = queue.SimpleQueue()
        holdfast.make_certificates(self.folder / "tls", 3)

    def cluster(self, number, **changes):
        options = dict(
            peer_port=self.ports[number - 1], peers=[f"127.0.0.1:{port}" for port in self.ports],
            found=number == 1, certificate_file=self.folder / f"tls/node-{number}.crt",
            key_file=self.folder / f"tls/node-{number}.key", ca_file=self.folder / "tls/ca.crt",
            on_leader=lambda term: self.events.put((number, term)),
            on_follower=lambda: self.events.put((number, None)))
        return holdfast.Cluster(**options | changes)

    def node(self, number, **changes):
        return self.open(self.folder / str(number), cluster=self.cluster(number, **changes),
                         settings={"cluster-election-timeout-ms": 2000,
                                   "cluster-leader-wait-ms": 60000})

    def test_a_node_upgrades_applies_and_recovers(self):
        node = self.node(1, peers=())
        self.assertEqual(node.info("cluster")["cluster_level"], 2)
        node.store.upgrade_cluster(from_this_node=True)
        node.config_set("eviction-action", "drop")
        old_id = node.info("cluster")["cluster_id"]
        with self.assertRaises(holdfast.StoreError):
            holdfast.recover_cluster(self.folder / "1", self.cluster(1))
        node.close()
        holdfast.recover_cluster(self.folder / "1", self.cluster(1))
        node = self.node(1)
        self.assertEqual(node.config_get("eviction-action"), {"eviction-action": "drop"})
        self.assertNotEqual(node.info("cluster")["cluster_id"], old_id)
        node.store.apply_cluster_settings()
        self.assertEqual(node.config_get("eviction-action"), {"eviction-action": "spill"})
        with self.assertRaisesRegex(holdfast.StoreError, "not a node"):
            self.open(None).store.upgrade_cluster()

    def open_listed(self, number, groups):
        cluster = self.cluster(number, peers=(), found=False, join_timeout=120)
        entries = [f"node-{index + 1}=127.0.0.1:{port}" for index, port in enumerate(self.ports)]
        return self.open(self.folder / str(number), cluster=cluster,
                         settings={"cluster-initial-group": groups.format(*entries),
                                   "cluster-leader-wait-ms": 60000})

    def test_nodes_with_one_list_found_two_groups(self):
        first, second = self.threads.map(self.open_listed, (1, 2), ["a {0} b {1}"] * 2)
        for number in range(20):
            first.set(f"key:{number}", number)
        self.assertEqual(second.get("key:7"), b"7")
        self.assertEqual([first.dbsize(), len(list(second.scan_iter()))], [20, 20])
        own_keys = [node.info("keyspace")["db0"]["keys"] for node in (first, second)]
        self.assertEqual(sum(own_keys), 20)
        with self.assertRaisesRegex(redis.ResponseError, "same slot"):
            first.mget("key:1", "key:2")

        # The key "a" is in the second half of the slots, so the second node leads its group.
        second.function_load(
            "#!lua name=one\nredis.register_function('one', function() return 1 end)")
        self.assertEqual(second.fcall("one", 1, "a"), 1)
        second.close()
        first.close()
        callers = {self.events.get()[0] for _ in range(self.events.qsize())}
        self.assertEqual(callers, {1}, "only the root calls on_leader")

    def test_both_clients_work_on_a_follower_and_callbacks_tell_of_a_handover(self):
        first, second, third = map(self.node, (1, 2, 3))
        number, first_term = self.events.get()
        self.assertEqual(number, 1)
        self.assertEqual(second.pipeline().incr("n").incr("n").execute(), [1, 2])

        async def increment():
            async with holdfast.asyncio.Redis(third.store) as client:
                return await client.incr("n")

        self.assertEqual(asyncio.run(increment()), 3)
        with self.assertRaisesRegex(holdfast.StoreError, "client_port"):
            second.listen(0)

        # Closing one handle ends its blocking command, although the node keeps running.
        other = self.open(second.store)
        blocked = self.threads.submit(other.blpop, "nothing")
        wait_for_blocked(first)
        other.close()
        self.assertRaises(holdfast.StoreClosedError, blocked.result)

        if (child := os.fork()) == 0:
            try:
                second.get("n")
            except holdfast.ForkedError:
                os._exit(0)
            finally:
                os._exit(1)
        self.assertEqual(os.waitpid(child, 0)[1], 0)

        first.close()
        events = dict([self.events.get(), self.events.get()])
        self.assertIsNone(events.pop(1))
        self.assertGreater(events.popitem()[1], first_term)
        self.assertEqual([second.incr("n"), third.incr("n")], [4, 5])

    def test_an_uncertain_outcome_has_an_exception_of_its_own(self):
        client = self.node(1)
        fail = "return redis.error_reply(ARGV[1] .. ' for the test')"

        async def fail_asynchronously():
            async with holdfast.asyncio.Redis(client.store) as other:
                await other.eval(fail, 0, "UNCERTAIN")

        self.assertRaises(holdfast.UncertainError, client.eval, fail, 0, "UNCERTAIN")
        self.assertRaises(holdfast.UncertainError, asyncio.run, fail_asynchronously())
        pipeline = client.pipeline(transaction=False).ping().eval(fail, 0, "UNCERTAIN")
        self.assertRaises(holdfast.UncertainError, pipeline.execute)
        self.assertRaises(redis.exceptions.ClusterDownError, client.eval, fail, 0, "CLUSTERDOWN")
        self.assertTrue(issubclass(holdfast.UncertainError, redis.ResponseError))

    def test_wrong_options_are_refused(self):
        with self.assertRaisesRegex(holdfast.StoreError, "no peer admitted"):
            self.node(2, join_timeout=0.01)
        with self.assertRaisesRegex(holdfast.StoreError, "first of the peers"):
            self.node(2, found=True)
        with self.assertRaisesRegex(holdfast.StoreError, "needs a directory"):
            holdfast.Store(cluster=holdfast.Cluster(peer_port=self.ports[0]))
        self.assertRaises(ValueError, self.node, 1, peer_port=65536)
        self.assertRaises(TypeError, self.node, 1, peers="127.0.0.1:1")

    def test_the_example_prints_what_it_promises(self):
        example = HERE.parents[2] / "docs/examples/cluster_sessions.py"
        subprocess.run([sys.executable, "-B", HERE.parent / "example_test.py", example], check=True)


if __name__ == "__main__":
    unittest.main()
