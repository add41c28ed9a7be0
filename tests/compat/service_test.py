#!/usr/bin/env python3
"""What service units, logrotate and init scripts rely on, asked of the server as of redis-server:
where its files lie, how it says that it is ready, and that a stop loses nothing.

  service_test.py [--server PATH]
  service_test.py --self-test     redis passes; with settings that break each case it does not
"""

import argparse
import contextlib
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

from harness.cases import run_cases
from harness.checks import Failed, eventually, expect
from harness.resp import Client, ConnectionLost
from harness.server_process import (REDIS_SERVER, ServerProcess, add_server_argument, free_port,
                                    is_redis, server_under_test)

CANNOT_STOP = "ERR Errors trying to SHUTDOWN. Check logs."
VALUES = 200
VALUE = os.urandom(500000)  # the last snapshot takes a while


def answers(port):
    try:
        with Client(port) as client:
            return client.command("PING") == "PONG"
    except (OSError, ConnectionLost):
        return False


@contextlib.contextmanager
def running(command, **options):
    """A server whose command line is all of the test's."""
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                               **options)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def shut_down(port, *options):
    """The error, or None if the connection ended."""
    with Client(port, timeout_s=60) as client:
        try:
            return str(client.command("SHUTDOWN", *options))
        except (ConnectionLost, OSError):
            return None


def case_files(binary, folder):
    """Relative paths of the conf file are of `dir`; a log file that was moved away is let go."""
    data, port = os.path.join(folder, "data"), free_port()
    os.mkdir(data)
    with open(os.path.join(folder, "server.conf"), "w") as conf:
        conf.write("port %d\nbind 127.0.0.1\ndir %s\nlogfile server.log\npidfile server.pid\n"
                   "unixsocket server.sock\n" % (port, data))
    with running([binary, "server.conf"], cwd=folder) as process:
        eventually("an answer", lambda: answers(port))
        for name in ("server.log", "server.pid", "server.sock"):
            expect("%s lies in %s" % (name, sorted(os.listdir(folder))),
                   os.path.exists(os.path.join(data, name)))
        with Client(port) as client:
            info = client.command("INFO", "server").decode()
            expect("config_file", "config_file:%s/server.conf\r\n" % folder in info)
            expect("CONFIG GET dir", client.command("CONFIG", "GET", "dir")[1] == data.encode())
            log = os.path.join(data, "server.log")
            os.rename(log, log + ".1")
            client.command("BGSAVE")
            eventually("a new log file", lambda: os.path.exists(log) and os.path.getsize(log) > 0)
        process.send_signal(signal.SIGTERM)
        expect("exit status", process.wait(60) == 0)
        expect("the pid file stays", not os.path.exists(os.path.join(data, "server.pid")))


def case_systemd(binary, folder):
    """Type=notify, as in Debian's unit: it stays in the foreground and says when it is ready."""
    path, port = os.path.join(folder, "notify"), free_port()
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        notify.bind(path)
        notify.settimeout(20)

        def await_state(state):
            try:
                while state not in notify.recv(4096).split(b"\n"):
                    pass
            except TimeoutError as late:
                raise Failed("systemd is not told %s" % state) from late

        command = [binary, "--port", str(port), "--dir", folder, "--supervised", "systemd",
                   "--daemonize", "yes"]
        with running(command, env=dict(os.environ, NOTIFY_SOCKET=path)) as process:
            await_state(b"READY=1")
            expect("no answer when it is ready", answers(port))
            expect("it left the foreground", process.poll() is None)
            with Client(port) as client:
                info = client.command("INFO", "server")
            expect("process_supervised", b"process_supervised:systemd\r\n" in info)
            process.send_signal(signal.SIGTERM)
            await_state(b"STOPPING=1")
            expect("exit status", process.wait(60) == 0)


def case_daemon(binary, folder):
    """In the background it has the threads that it has in the foreground: that of the allocator,
    which gives freed memory back, would else be left behind."""

    def threads(pid):
        names = set()
        for thread in os.listdir("/proc/%d/task" % pid):
            with contextlib.suppress(OSError), open("/proc/%d/task/%s/comm" % (pid, thread)) as comm:
                names.add(comm.read())
        return names

    def command(daemonize, port):
        return [binary, "--port", str(port), "--bind", "127.0.0.1", "--dir", folder, "--daemonize",
                daemonize, "--pidfile", os.path.join(folder, "pid"), "--save", ""]

    port = free_port()
    with running(command("no", port)) as process:
        eventually("an answer", lambda: answers(port))
        wanted = threads(process.pid)
        time.sleep(0.3)
        wanted &= threads(process.pid)  # but for those that only start it
        process.send_signal(signal.SIGTERM)
        process.wait(60)
    port = free_port()
    subprocess.run(command("yes", port), check=True, timeout=20,
                   stdout=subprocess.DEVNULL)
    eventually("an answer in the background", lambda: answers(port))
    with open(os.path.join(folder, "pid")) as file:
        pid = int(file.read())
    try:
        eventually("the threads %s" % wanted, lambda: wanted <= threads(pid))
    finally:
        os.kill(pid, signal.SIGTERM)
        eventually("its end", lambda: not answers(port))


@contextlib.contextmanager
def no_snapshots(binary, folder):
    """Meanwhile none can be completed there."""
    if is_redis(binary):
        in_the_way = os.path.join(folder, "dump.rdb")
        os.makedirs(os.path.join(in_the_way, "full"))
        yield
        shutil.rmtree(in_the_way)
    else:
        checkpoints = os.path.join(folder, "appendonlydir")
        os.rename(checkpoints, checkpoints + ".away")
        with open(checkpoints, "w"):  # The server would create a missing directory again.
            yield
        os.unlink(checkpoints)
        os.rename(checkpoints + ".away", checkpoints)


def case_refused_stop(binary, folder):
    """Without a log: a stop that cannot save is none."""
    flags = ["--appendonly", "no"]
    with ServerProcess(binary, flags, folder=folder) as server:
        with server.connect() as client:
            client.must("SET", "key", "value")
            with no_snapshots(binary, folder):
                reply = shut_down(server.port)
                expect("SHUTDOWN answers %r" % reply, reply == CANNOT_STOP)
                os.kill(server.pid, signal.SIGTERM)
                eventually("word of the second try",
                           lambda: server.output().count("Errors trying to shut down") == 2)
                expect("the value is gone", client.must("GET", "key") == b"value")
        expect("SHUTDOWN is refused", shut_down(server.port) is None)
        expect("exit status", server.process.wait(60) == 0)
        server.start()
        with server.connect() as client:
            expect("the next start has other data", client.must("GET", "key") == b"value")


def case_next_start(binary, folder):
    """`redis-cli shutdown; redis-server`, at once: port and directory are free, all is there."""
    for log in ("no", "yes"):
        flags = ["--appendonly", log]
        with ServerProcess(binary, flags, folder=folder) as server:
            with server.connect() as client:
                for i in range(VALUES):
                    client.must("SET", "%s:%d" % (log, i), VALUE)
            expect("SHUTDOWN is refused", shut_down(server.port) is None)
            with ServerProcess(binary, flags, folder=folder) as following:
                with following.connect() as client:
                    count = client.must("EXISTS", *["%s:%d" % (log, i) for i in range(VALUES)])
                    expect("%d of %d values are there" % (count, VALUES), count == VALUES)
                    client.must("FLUSHALL")
            server.process.wait(60)


# For LD_PRELOAD: hours ahead for as long as there is a certain file.
CLOCK_AHEAD = r"""
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec* now) {
  const int result = syscall(SYS_clock_gettime, id, now);
  if (id == CLOCK_REALTIME && access(AHEAD, F_OK) == 0) now->tv_sec += 8 * 3600;
  return result;
}
int gettimeofday(struct timeval* restrict now, void* restrict zone) {
  struct timespec precise;
  (void)zone;
  clock_gettime(CLOCK_REALTIME, &precise);
  now->tv_sec = precise.tv_sec;
  now->tv_usec = precise.tv_nsec / 1000;
  return 0;
}
"""


def case_clock(binary, folder):
    """A machine starts with a clock that is hours ahead, and NTP sets it back."""
    ahead, library = (os.path.join(folder, name) for name in ("ahead", "clock.so"))
    subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", '-DAHEAD="%s"' % ahead, "-o", library,
                    "-"], input=CLOCK_AHEAD.encode(), check=True)
    with open(ahead, "w"):
        pass
    data = os.path.join(folder, "data")
    os.mkdir(data)
    wrapper = ["env", "LD_PRELOAD=" + library, "ASAN_OPTIONS=verify_asan_link_order=0"]
    with ServerProcess(binary, wrapper=wrapper, folder=data) as server:
        with server.connect() as client:
            seconds = lambda: int(client.must("TIME")[0])
            expect("the clock is not ahead", seconds() > time.time() + 3600)
            client.must("SET", "before", "1", "PX", 1)
            eventually("expiry", lambda: client.must("GET", "before") is None)
            os.remove(ahead)
            eventually("TIME follows", lambda: abs(seconds() - time.time()) < 60)
            expect("an expired key came back", client.must("GET", "before") is None)
            client.must("SET", "lock", "mine", "PX", 300)
            eventually("the lock expires", lambda: client.must("GET", "lock") is None)


def case_unwritable(binary, folder):
    """What is to keep nothing starts, and serves, where it may not write."""
    port, data = free_port(), os.path.join(folder, "data")
    os.mkdir(data, 0o555)
    command = [binary]
    if os.geteuid() == 0:  # who may write anywhere
        os.chmod(folder, 0o755)
        command = ["setpriv", "--reuid=65534", "--clear-groups",
                   shutil.copy(os.path.realpath(binary), os.path.join(folder, "redis-server"))]
    with running(command + ["--port", str(port), "--bind", "127.0.0.1", "--dir", data,
                            "--save", "", "--appendonly", "no"], cwd="/"):
        eventually("an answer", lambda: answers(port))
        with Client(port) as client:
            client.must("SET", "key", "value")
            expect("GET", client.must("GET", "key") == b"value")
            refused = str(client.command("CONFIG", "SET", "appendonly", "yes"))
            expect("a log was turned on: %s" % refused, refused.startswith("ERR CONFIG SET failed"))
            expect("DBSIZE", client.must("DBSIZE") == 1)


CASES = [case_files, case_systemd, case_daemon, case_refused_stop, case_next_start, case_clock,
         case_unwritable]


def failures_of(binary):
    return run_cases(CASES, lambda case, folder: case(binary, folder))


def self_test():
    clean = failures_of(REDIS_SERVER)
    folder = tempfile.mkdtemp(prefix="holdfast-service-planted-")
    planted = os.path.join(folder, "redis-server-that-forgets")
    with open(planted, "w") as script:
        script.write("#!/bin/sh\nexec %s \"$@\" --save '' --pidfile '' --supervised no "
                     "--appendonly no --daemonize no\n" % REDIS_SERVER)
    os.chmod(planted, 0o755)
    found = failures_of(planted)
    shutil.rmtree(folder)
    passed = not clean and len(found) == 5
    print("self-test %s %s %s" % ("passed" if passed else "FAILED", clean, found))
    return 0 if passed else 1


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--self-test", action="store_true")
    arguments = parser.parse_args()
    if arguments.self_test:
        return self_test()
    return 1 if failures_of(os.path.abspath(server_under_test(arguments))) else 0


if __name__ == "__main__":
    sys.exit(main())
