"""Fork, kill and interpreter exit, each in a process of its own."""

import signal
import subprocess
import sys
import textwrap

from fixtures import Case
from harness.checks import PATIENCE_S

PRELUDE = """
import asyncio, os, signal, sys, threading
import holdfast
from fixtures import wait_for_blocked, wait_until
directory = sys.argv[1]
"""


class ProcessTest(Case):
    def run_program(self, text, status=0):
        flags = ["-B", "-S"] if sys.flags.no_site else ["-B"]
        ended = subprocess.run(
            [sys.executable, *flags, "-W", "ignore::DeprecationWarning", "-c",
             PRELUDE + textwrap.dedent(text), self.directory],
            capture_output=True, text=True, timeout=PATIENCE_S)
        self.assertEqual((ended.returncode, ended.stderr), (status, ""))
        return ended.stdout

    def test_acknowledged_write_survives_a_kill(self):
        self.run_program("""
            client = holdfast.Redis(directory)
            client.set("key", "value")
            os.kill(os.getpid(), signal.SIGKILL)
        """, -signal.SIGKILL)
        self.assertEqual(self.open(self.directory).get("key"), b"value")

    def test_exit_with_open_stores_and_daemon_threads(self):
        self.run_program("""
            client, other = holdfast.Redis(directory), holdfast.Redis()
            listener = other.listen(0)

            def count():
                while True:
                    client.incr("n")

            async def pop():
                await holdfast.asyncio.Redis(directory).blpop("jobs")

            subscriber = client.pubsub()
            subscriber.subscribe(news=print)
            subscriber.run_in_thread(sleep_time=10, daemon=True)
            for target in (count, count, lambda: client.blpop("jobs"), lambda: asyncio.run(pop())):
                threading.Thread(target=target, daemon=True).start()
            wait_for_blocked(client, 2)
            wait_until(lambda: int(client.get("n") or 0) > 10)
        """)
        self.assertGreater(int(self.open(self.directory).get("n")), 10)

    def test_store_opened_after_the_exit_handler_of_the_package_is_saved(self):
        """Without the AOF, only closing saves the key. The leaked store is never finalized."""
        for ending in ("pass", "ctypes.pythonapi.Py_IncRef(ctypes.py_object(client))"):
            with self.subTest(ending):
                self.run_program(f"""
                    import atexit, ctypes
                    atexit._run_exitfuncs()
                    client = holdfast.Redis(directory, settings={{"appendonly": "no"}})
                    client.set("key", {ending!r})
                    {ending}
                """)
                said = self.run_program("""
                    client = holdfast.Redis(directory, settings={"appendonly": "no"})
                    print(client.get("key"))
                """)
                self.assertEqual(said, f"{ending.encode()}\n")

    def test_ctrl_c_while_the_store_opens_or_closes(self):
        said = self.run_program("""
            from unittest import mock
            from holdfast._library import library

            def interrupted(name):
                function = getattr(library, name)

                def call(*arguments):
                    result = function(*arguments)
                    signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
                    return result
                return mock.patch.object(library, name, call)

            signal.signal(signal.SIGINT, signal.default_int_handler)
            for name in ("hf_open_with_log", "hf_close"):
                try:
                    with interrupted(name):
                        holdfast.Store(directory).close()
                except KeyboardInterrupt:
                    print("interrupted")
                wait_until(lambda: threading.active_count() == 1)
                holdfast.Store(directory, settings={"databases": 5}).close()
        """)
        self.assertEqual(said.split(), ["interrupted"] * 2)

    def test_exit_handler_may_close_an_asynchronous_client(self):
        said = self.run_program("""
            import atexit
            loop, client = asyncio.new_event_loop(), holdfast.asyncio.Redis(directory)
            loop.run_until_complete(client.ping())
            atexit.register(lambda: print(client.store.closed))
            atexit.register(lambda: loop.run_until_complete(client.aclose()))
        """)
        self.assertEqual(said, "True\n")

    def test_fork_while_another_thread_holds_a_lock_of_redis_py(self):
        said = self.run_program("""
            client = holdfast.Redis(directory)
            lock = client.connection_pool._event_dispatcher._lock
            held = threading.Event()

            def hold():
                with lock:
                    held.set()
                    threading.Event().wait()

            threading.Thread(target=hold, daemon=True).start()
            held.wait()
            if os.fork() == 0:
                signal.alarm(30)
                for call in (client.ping, client.pipeline().ping().execute):
                    try:
                        call()
                    except holdfast.ForkedError:
                        print("refused", flush=True)
                os._exit(0)
            os.wait()
            os._exit(0)
        """)
        self.assertEqual(said.split(), ["refused"] * 2)

    def test_callback_thread_yields_to_other_greenlets(self):
        said = self.run_program("""
            import _thread, redis, time
            from fixtures import address_of

            # gevent replaces these two functions, and runs the other greenlets during a sleep.
            slept, called, sleep = threading.Event(), threading.Event(), time.sleep
            _thread.get_ident = lambda: 1
            time.sleep = lambda seconds: (slept.set(), sleep(seconds))
            with holdfast.Store() as store:
                slept.wait()
                redis.Redis(**address_of(store.listen(0, on_shutdown=called.set))).shutdown()
                print(called.wait())
        """)
        self.assertEqual(said, "True\n")

    def test_forked_child_holds_only_the_files_of_the_program(self):
        own = ["usual/holdfast.log", "usual/temp-upload", "usual/live-tiers.csv",
               "usual/holdfast.usage.csv", "usual/holdfast-cache-debug.log",
               "usual/damaged/parcel.jpg", "renamed/logs/access.log", "usual/temp-upload.tmp"]
        said = self.run_program("""
            import contextlib
            os.environ["TMPDIR"] = directory = os.path.realpath(directory)
            os.chdir(directory)
            clients = [holdfast.Redis(path, settings=settings) for path, settings in (
                ("usual", {}), ("renamed", {"appenddirname": "logs"}),
                ("cache", {"appendonly": "no", "save": ""}), (None, {"eviction-action": "spill"}))]
            for client in clients:
                client.set("key", bytes(10_000))
            clients[0].save()
            os.mkdir("usual/damaged")
            own = [open(name, "w") for name in %r]
            os.unlink(own[-1].name)
            if os.fork() == 0:
                for name in os.listdir("/proc/self/fd"):
                    with contextlib.suppress(FileNotFoundError):
                        if (path := os.readlink(f"/proc/self/fd/{name}")).startswith(directory):
                            # A thread may be listing or syncing a directory during the fork.
                            if path.endswith("live-tier") or not os.path.isdir(path):
                                print(os.path.relpath(path), flush=True)
                os._exit(0)
            os.wait()
            assert all(client.append("key", "a") == 10_001 for client in clients)
            assert clients[0].save()
        """ % own)
        self.assertCountEqual(said.replace(" (deleted)", "").split(), own)

    def test_program_that_cannot_be_executed_is_named(self):
        said = self.run_program("""
            from holdfast._programs import aof_check
            holdfast.__path__ = [directory]
            open(directory + "/aof-check", "w").close()
            try:
                aof_check()
            except SystemExit as ended:
                print(ended)
        """)
        self.assertEqual(said, f"cannot run {self.directory}/aof-check: Permission denied\n")

    def test_fork(self):
        said = self.run_program("""
            from redis.backoff import NoBackoff
            from redis.retry import Retry

            client = holdfast.Redis(directory, retry=Retry(NoBackoff(), -1))
            single, subscriber = client.client(), client.pubsub()
            subscriber.subscribe("news")
            loop, asynchronous = asyncio.new_event_loop(), holdfast.asyncio.Redis(directory)
            loop.run_until_complete(asynchronous.incr("n"))

            if os.fork() == 0:
                for call in (lambda: client.incr("n"), lambda: single.incr("n"),
                             client.pipeline().incr("n").execute, lambda: list(subscriber.listen()),
                             lambda: client.listen(0), lambda: asyncio.run(asynchronous.incr("n")),
                             lambda: holdfast.Redis(directory)):
                    try:
                        call()
                    except holdfast.StoreError as error:
                        print(type(error).__name__)
                client.close()
                print(holdfast.Redis().incr("own"))
                sys.exit(7)
            print(os.waitstatus_to_exitcode(os.wait()[1]))
            print(client.incr("n"), loop.run_until_complete(asynchronous.incr("n")))
            loop.run_until_complete(asynchronous.aclose())
        """)
        self.assertEqual(said.split(), ["ForkedError"] * 6 + ["StoreError", "1", "7", "2", "3"])
