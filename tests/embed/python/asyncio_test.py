"""The interface of redis.asyncio on an embedded store."""

import asyncio
import unittest

import redis
import redis.asyncio

import holdfast
from fixtures import Case, address_of, wait_for_blocked
from harness.checks import PATIENCE_S


class AsyncResp3Test(Case, unittest.IsolatedAsyncioTestCase):
    protocol = 3

    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.plain = self.open()
        self.client = await self.another()

    async def another(self, **options):
        return await self.enterAsyncContext(
            holdfast.asyncio.Redis(self.plain.store, protocol=self.protocol, **options))

    async def blocked_pop(self):
        task = asyncio.create_task(self.client.blpop("jobs"))
        await asyncio.to_thread(wait_for_blocked, self.plain)
        return task

    async def test_shares_the_data_of_a_synchronous_client(self):
        counts = await asyncio.gather(*(self.client.incr("n") for _ in range(20)))
        self.assertEqual(sorted(counts), list(range(1, 21)))
        self.assertEqual(self.plain.get("n"), b"20")
        self.assertEqual(int((await self.client.client_info())["resp"]), self.protocol)

    async def test_transactions_scripts_and_locks(self):
        async with self.client.pipeline() as pipeline:
            self.assertEqual(await pipeline.set("a", 1).incr("a").execute(), [True, 2])
        self.assertEqual(await self.client.register_script("return 7")(), 7)
        async with self.client.lock("door"):
            self.assertFalse(self.plain.lock("door").acquire(blocking=False))

    async def test_pubsub(self):
        async with self.client.pubsub() as subscriber:
            await subscriber.subscribe("news")
            await subscriber.get_message(timeout=PATIENCE_S)
            self.plain.publish("news", "hello")
            self.assertEqual((await subscriber.get_message(timeout=PATIENCE_S))["data"], b"hello")

    async def test_blocking_command_leaves_the_loop_running(self):
        task = await self.blocked_pop()
        await self.client.rpush("jobs", "a")
        self.assertEqual(list(await task), [b"jobs", b"a"])

    async def test_cancelled_command_is_abandoned(self):
        task = await self.blocked_pop()
        task.cancel()
        with self.assertRaises(asyncio.CancelledError):
            await task
        wait_for_blocked(self.plain, 0)
        await self.client.rpush("jobs", "a")
        self.assertEqual(await self.client.llen("jobs"), 1)

    async def test_socket_timeout(self):
        impatient = await self.another(socket_timeout=0.02)
        with self.assertRaises(redis.TimeoutError):
            await impatient.blpop("jobs")

    async def test_close_ends_a_blocking_command(self):
        task = await self.blocked_pop()
        await self.client.aclose()
        with self.assertRaises(holdfast.StoreClosedError):
            await task
        with self.assertRaises(holdfast.StoreClosedError):
            await self.client.ping()
        self.assertTrue(self.plain.ping())


class AsyncResp2Test(AsyncResp3Test):
    protocol = 2


class AsyncStoreTest(Case, unittest.IsolatedAsyncioTestCase):
    async def test_persists_and_listens(self):
        asyncio.get_running_loop().set_debug(False)
        async with holdfast.asyncio.Redis(self.directory) as client:
            await client.set("key", "value")
            async with redis.asyncio.Redis(**address_of(client.listen(0))) as remote:
                self.assertEqual(await remote.get("key"), b"value")
            async with client.client() as single:
                self.assertEqual(await single.get("key"), b"value")
        # Other settings are accepted only if the store was really closed.
        reopened = self.open(self.directory, settings={"databases": 5})
        self.assertEqual(reopened.get("key"), b"value")

    async def test_refuses_network_arguments(self):
        address = address_of(self.open().listen(0))
        with self.assertRaisesRegex(TypeError, "host, port"):
            holdfast.asyncio.Redis(**address)
        with self.assertRaisesRegex(TypeError, "no URL"):
            holdfast.asyncio.Redis.from_url("redis://%(host)s:%(port)d" % address)
        with self.assertRaisesRegex(TypeError, "connection_class"):
            holdfast.asyncio.Redis.from_pool(redis.asyncio.ConnectionPool(**address))
