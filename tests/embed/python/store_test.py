"""Opening, sharing, configuring, serving and closing a store."""

import contextlib
import copy
import gc
import logging
import os
import pathlib
import pickle
import queue
import shutil
import threading

import redis

import holdfast
from fixtures import Case, address_of, wait_for_blocked, wait_until
from harness.checks import PATIENCE_S


class StoreTest(Case):
    def reopen(self):
        """Fails if the store is still open, because the settings then differ."""
        return self.open(self.directory, settings={"databases": 5})

    def test_clients_share_a_directory_until_the_last_one_closes(self):
        os.symlink("data", os.path.join(self.directory, "link"))
        link = pathlib.Path(self.directory, "link")
        self.directory = os.path.join(self.directory, "data")
        first, second = self.open(self.directory), self.open(link)
        first.set("key", "value")
        first.close()
        with self.assertRaises(holdfast.StoreClosedError):
            first.get("key")
        self.assertEqual(second.get("key"), b"value")
        with self.assertRaisesRegex(holdfast.StoreError, "another value of databases"):
            self.reopen()
        second.close()
        self.assertEqual(self.reopen().get("key"), b"value")

    def test_deleted_directory_is_not_shared(self):
        self.directory = os.path.join(self.directory, "data")
        old = self.open(self.directory)
        old.set("key", "value")
        for change in (shutil.rmtree, os.mkdir):
            change(self.directory)
            with self.assertRaisesRegex(holdfast.StoreError, "deleted, moved or replaced"):
                holdfast.Redis(self.directory)
        old.close()
        self.assertEqual(self.reopen().keys(), [])

    def test_in_memory_stores_are_separate(self):
        self.open().set("key", "value")
        self.assertIsNone(self.open().get("key"))

    def test_pipeline_outlives_its_client_and_the_collector_closes_the_store(self):
        pipeline = holdfast.Redis(self.directory).pipeline()
        gc.collect()
        self.assertEqual(pipeline.incr("n").execute(), [1])
        del pipeline
        gc.collect()
        self.assertEqual(self.reopen().get("n"), b"1")

    def test_settings(self):
        client = self.open(settings={"maxmemory": "64mb", "databases": 3, "appendonly": False})
        self.assertEqual(client.config_get("maxmemory", "databases", "appendonly"),
                         {"maxmemory": "67108864", "databases": "3", "appendonly": "no"})
        with self.assertRaisesRegex(holdfast.StoreError, "cannot open.*no-such-setting"):
            holdfast.Redis(settings={"no-such-setting": 1})
        with self.assertRaisesRegex(TypeError, "maxmemory"):
            holdfast.Redis(settings={"maxmemory": None})
        for directory in ("", self.directory + "\0x"):
            with self.assertRaises(ValueError):
                holdfast.Redis(directory)

    def test_name_that_sqlite_uses_creates_no_directory(self):
        with contextlib.chdir(self.directory), self.assertRaisesRegex(ValueError, "pass None"):
            holdfast.Redis(":memory:")
        self.assertEqual(os.listdir(self.directory), [])

    def test_settings_that_promise_persistence_need_a_directory(self):
        for settings in ({"dir": self.directory}, {"appendonly": True}, {"save": "60 1"}):
            with self.assertRaisesRegex(holdfast.StoreError, "persists nothing"):
                holdfast.Redis(settings=settings)

    def test_relative_and_unusual_paths(self):
        for name in ("d\u00e9j\u00e0 'vu'", os.fsdecode(b"\xff\n")):
            with contextlib.chdir(self.directory):
                client = self.open(name)
            client.set("key", "value")
            client.save()
            client.close()
            self.assertEqual(self.open(os.path.join(self.directory, name)).get("key"), b"value")

    def test_retry_on_error_may_be_none(self):
        self.assertTrue(self.open(retry_on_error=None).ping())

    def test_representation_of_an_error_has_its_message(self):
        self.assertEqual(repr(holdfast.ForkedError("reason")), "ForkedError('reason')")

    def test_cold_keys(self):
        client = self.open(self.directory, settings={"enable-debug-command": True})
        client.mset({"key%d" % number: number for number in range(50)})
        client.execute_command("DEBUG", "SPILL")
        self.assertEqual(client.info("everything")["cold_keys"], 50)
        self.assertEqual(client.mget("key7", "key49"), [b"7", b"49"])

    def test_logging_handler_may_use_the_store(self):
        opened, lines = queue.SimpleQueue(), queue.SimpleQueue()

        class Handler(logging.Handler):
            def emit(self, record):
                lines.put((record.getMessage(), opened.get(timeout=PATIENCE_S).ping()))

        logger = logging.Logger("test", logging.WARNING)
        logger.addHandler(Handler())
        opened.put(self.open(settings={"daemonize": True}, logger=logger))
        line, answer = lines.get(timeout=PATIENCE_S)
        self.assertIn("daemonize", line)
        self.assertTrue(answer)

    def test_never_becomes_a_network_client(self):
        client = self.open()
        address = address_of(client.listen(0))
        url = "redis://%(host)s:%(port)d" % address
        with self.assertRaisesRegex(TypeError, "host, port"):
            holdfast.Redis(**address)
        with self.assertRaisesRegex(ValueError, "not a URL"):
            holdfast.Redis(url)
        with self.assertRaisesRegex(TypeError, "no URL"):
            holdfast.Redis.from_url(url)
        with self.assertRaisesRegex(TypeError, "connection_class"):
            holdfast.Redis.from_pool(redis.ConnectionPool(**address))
        with self.assertRaisesRegex(TypeError, "store"):
            redis.ConnectionPool(**client.get_connection_kwargs()).make_connection()
        with self.assertRaisesRegex(TypeError, "another process"):
            pickle.dumps(client.store)
        self.assertIs(copy.deepcopy(client.store), client.store)
        with client.client() as single:
            single.set("key", "value")
        self.assertEqual(client.get("key"), b"value")

    def test_pool_of_the_caller(self):
        store = self.enterContext(holdfast.Store())
        pool = redis.BlockingConnectionPool(
            connection_class=holdfast.Connection, store=store, max_connections=1)
        client = redis.Redis(connection_pool=pool)
        self.assertEqual(sorted(self.threads.map(client.incr, ["n"] * 8)), list(range(1, 9)))
        holdfast.Redis.from_pool(pool).close()
        self.assertFalse(store.closed)

    def test_listen(self):
        client = self.open()
        with client.listen(0) as listener, redis.Redis(**address_of(listener)) as remote:
            popped = self.threads.submit(remote.blpop, "jobs")
            wait_for_blocked(client)
            client.rpush("jobs", "a")
            self.assertEqual(list(popped.result(PATIENCE_S)), [b"jobs", b"a"])
            with self.assertRaisesRegex(holdfast.StoreError, "cannot listen"):
                self.open().listen(listener.port)
            with self.assertRaises(redis.ResponseError):
                remote.shutdown()
            listener.close()
            with self.assertRaises(redis.ConnectionError):
                remote.ping()
        with self.assertRaisesRegex(ValueError, "port"):
            client.listen(2**32)
        self.assertTrue(client.ping())

    def test_listener_keeps_its_store_open(self):
        with holdfast.Redis().listen(0) as listener:
            gc.collect()
            with redis.Redis(**address_of(listener)) as remote:
                self.assertTrue(remote.ping())

    def test_on_shutdown_may_close_the_store(self):
        client, closed = self.open(self.directory), threading.Event()
        listener = client.listen(0, on_shutdown=lambda: (client.close(), closed.set()))
        with redis.Redis(**address_of(listener)) as remote:
            remote.shutdown()
        self.assertTrue(closed.wait(PATIENCE_S))
        self.reopen()

    def test_close_while_other_threads_call(self):
        client = self.open(self.directory)
        acknowledged = []

        def count():
            while True:
                acknowledged.append(client.incr("n"))

        subscriber = client.pubsub()
        subscriber.subscribe("news")
        calls = [self.threads.submit(client.blpop, "jobs"),
                 self.threads.submit(list, subscriber.listen())]
        wait_for_blocked(client)
        calls += [self.threads.submit(count) for _ in range(4)]
        wait_until(lambda: len(acknowledged) > 50)
        client.close()
        with holdfast.Redis(self.directory, settings={"databases": 5}) as reopened:
            for call in calls:
                self.assertIsInstance(call.exception(PATIENCE_S), holdfast.StoreClosedError)
            self.assertEqual(int(reopened.get("n")), len(acknowledged))
