"""The interface of redis-py on an embedded store."""

import os
import queue
import signal
import sys
import threading
import traceback
from unittest import mock

import redis
import redis.utils

import holdfast
from fixtures import Case, wait_for_blocked, wait_until
from harness.checks import PATIENCE_S


class Resp3Test(Case):
    protocol = 3

    def setUp(self):
        super().setUp()
        self.client = self.open(protocol=self.protocol)

    def another(self, **options):
        return self.open(self.client.store, protocol=self.protocol, **options)

    def handle_signal(self, handler):
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, handler))

    def signal_when_blocked(self):
        observer = self.another()
        main = threading.main_thread().ident

        def is_reading():
            frames = traceback.walk_stack(sys._current_frames()[main])
            return any(frame.f_code.co_name == "poll" for frame, _ in frames)

        def send():
            wait_for_blocked(observer)
            wait_until(is_reading)
            signal.pthread_kill(main, signal.SIGUSR1)
        return self.threads.submit(send)

    def test_parser_and_protocol_are_the_intended_ones(self):
        self.assertEqual(redis.utils.HIREDIS_AVAILABLE, os.environ["PARSER"] == "hiredis")
        self.assertEqual(int(self.client.client_info()["resp"]), self.protocol)

    def test_commands(self):
        client = self.client
        self.assertTrue(client.set(b"\0\xff", b"\r\n\0", ex=100))
        self.assertEqual(client.get(b"\0\xff"), b"\r\n\0")
        self.assertIsNone(client.get("missing"))
        client.hset("hash", mapping={"a": 1})
        self.assertEqual(client.hgetall("hash"), {b"a": b"1"})
        client.zadd("ranks", {"a": 1.5})
        self.assertEqual(client.zscore("ranks", "a"), 1.5)
        self.assertEqual(set(client.scan_iter(count=1)), {b"\0\xff", b"hash", b"ranks"})
        with self.assertRaisesRegex(redis.ResponseError, "WRONGTYPE"):
            client.incr("hash")

    def test_options_of_redis_py(self):
        other = self.another(db=2, decode_responses=True, client_name="worker")
        other.set("key", "é")
        self.assertEqual((other.get("key"), other.client_getname()), ("é", "worker"))
        self.assertIsNone(self.client.get("key"))

    def test_long_values(self):
        value = os.urandom(3_000_000)
        self.client.set("long", memoryview(value))
        self.assertEqual(self.client.mget("long", "long"), [value, value])

    def test_pipeline(self):
        pipeline = self.client.pipeline(transaction=False)
        for _ in range(2000):
            pipeline.incr("count")
        self.assertEqual(pipeline.execute(), list(range(1, 2001)))

    def test_pipeline_continues_after_a_blocking_command(self):
        pipeline = self.client.pipeline(transaction=False).incr("n").blpop("jobs").incr("n")
        replies = self.threads.submit(pipeline.execute)
        wait_for_blocked(self.client)
        self.client.rpush("jobs", "a")
        first, popped, last = replies.result(PATIENCE_S)
        self.assertEqual((first, list(popped), last), (1, [b"jobs", b"a"], 2))

    def test_transaction_and_watch(self):
        with self.client.pipeline() as pipeline:
            self.assertEqual(pipeline.set("a", 1).incr("a").execute(), [True, 2])
            pipeline.watch("a")
            self.client.incr("a")
            pipeline.multi()
            with self.assertRaises(redis.WatchError):
                pipeline.set("a", 0).execute()
        self.assertEqual(self.client.get("a"), b"3")

    def test_scripts_and_locks(self):
        script = self.client.register_script("return redis.call('INCRBY', KEYS[1], ARGV[1])")
        self.assertEqual(script(keys=["n"], args=[5]), 5)
        with self.client.lock("door", timeout=PATIENCE_S):
            self.assertFalse(self.client.lock("door").acquire(blocking=False))
        self.assertTrue(self.client.lock("door").acquire(blocking=False))

    def test_threads_share_a_client(self):
        counts = self.threads.map(lambda _: [self.client.incr("n") for _ in range(50)], range(8))
        self.assertEqual(sorted(sum(counts, [])), list(range(1, 401)))

    def test_a_running_command_does_not_hold_the_gil(self):
        self.client.config_set("busy-reply-threshold", 1)
        endless = self.threads.submit(self.another().eval, "while true do end", 0)

        def killed():
            try:
                return self.client.script_kill()
            except redis.ResponseError:
                return False
        wait_until(killed)
        self.assertIsInstance(endless.exception(PATIENCE_S), redis.ResponseError)

    def test_pubsub(self):
        with self.client.pubsub() as subscriber:
            subscriber.psubscribe("news.*")
            self.assertEqual(subscriber.get_message(timeout=PATIENCE_S)["type"], "psubscribe")
            self.assertIsNone(subscriber.get_message(timeout=0.01))
            for number in range(3):
                self.assertEqual(self.client.publish("news.a", number), 1)
            received = [subscriber.get_message(timeout=PATIENCE_S)["data"] for _ in range(3)]
            self.assertEqual(received, [b"0", b"1", b"2"])
        self.assertEqual(self.client.publish("news.a", "late"), 0)

    def test_subscribing_while_another_thread_reads(self):
        received = queue.SimpleQueue()
        subscriber = self.client.pubsub()
        subscriber.subscribe(first=received.put)
        worker = subscriber.run_in_thread(sleep_time=0.05, daemon=True)
        for number in range(20):
            channel = "channel%d" % number
            subscriber.subscribe(**{channel: received.put})
            self.assertEqual(self.client.publish(channel, number), 1)
            self.assertEqual(received.get(timeout=PATIENCE_S)["data"], b"%d" % number)
        worker.stop()

    def test_signal_handler_may_unsubscribe(self):
        with self.client.pubsub() as subscriber:
            subscriber.subscribe("news")
            self.handle_signal(lambda *_: subscriber.unsubscribe())
            kinds = []
            for message in subscriber.listen():
                if not kinds:
                    self.threads.submit(os.kill, os.getpid(), signal.SIGUSR1)
                kinds.append(message["type"])
        self.assertEqual(kinds, ["subscribe", "unsubscribe"])

    def test_socket_timeout_abandons_a_blocking_command(self):
        impatient = self.another(socket_timeout=0.02)
        with self.assertRaises(redis.TimeoutError):
            impatient.blpop("jobs")
        self.client.rpush("jobs", "a")
        self.assertEqual(impatient.lrange("jobs", 0, -1), [b"a"])

    def test_wait_yields_to_other_greenlets(self):
        # gevent replaces these two functions, and runs the other greenlets during a sleep.
        other = self.another()
        with (mock.patch("_thread.get_ident", lambda: 1),
              mock.patch("time.sleep", lambda _: other.rpush("jobs", "a"))):
            self.assertEqual(list(self.client.blpop("jobs", PATIENCE_S)), [b"jobs", b"a"])

    def test_blocking_command_times_out(self):
        self.assertIsNone(self.client.blpop("jobs", 0.02))

    def test_ctrl_c_loses_no_element(self):
        self.handle_signal(signal.default_int_handler)
        sent = self.signal_when_blocked()
        with self.assertRaises(KeyboardInterrupt):
            self.client.blpop("jobs")
        sent.result(PATIENCE_S)
        self.assertEqual(self.client.info("clients")["blocked_clients"], 0)
        self.client.rpush("jobs", "a")
        self.assertEqual(self.client.lrange("jobs", 0, -1), [b"a"])

    def test_ctrl_c_abandons_the_rest_of_a_pipeline(self):
        self.handle_signal(signal.default_int_handler)
        self.client.rpush("other", "a")
        self.signal_when_blocked()
        with self.assertRaises(KeyboardInterrupt):
            self.client.pipeline(transaction=False).blpop("jobs").lpop("other").execute()
        self.assertEqual(self.client.lrange("other", 0, -1), [b"a"])

    def test_signal_handler_that_returns_leaves_the_command_blocked(self):
        self.handle_signal(lambda *_: self.client.rpush("jobs", "a"))
        self.signal_when_blocked()
        self.assertEqual(list(self.client.blpop("jobs")), [b"jobs", b"a"])

    def test_signal_handler_may_close_the_client(self):
        self.handle_signal(lambda *_: self.client.close())
        self.signal_when_blocked()
        with self.assertRaises(holdfast.StoreClosedError):
            self.client.blpop("jobs")

    def test_killed_connection_is_replaced(self):
        victim = self.another()
        first = victim.client_id()
        self.assertEqual(self.client.client_kill_filter(_id=first), 1)
        self.assertNotEqual(victim.client_id(), first)


class Resp2Test(Resp3Test):
    protocol = 2
