#!/usr/bin/env python3
"""The monitoring port: metrics, health checks, the page's data, logins, TLS and bad requests.

  metrics_test.py [--server PATH] [--only CASE]

It needs promtool, from Debian's package prometheus. bench/monitoring.py opens the page in Chromium.

The metrics must equal INFO, and promtool must accept them and the alert rules.
"""

import contextlib
import http.client
import json
import os
import re
import resource
import shutil
import socket
import ssl
import subprocess
import sys
import time

from harness import skips
from harness.cases import cases_in, run_suite
from harness.certificates import Authority, client_context
from harness.checks import PATIENCE_S, Failed, eventually, expect
from harness.disk_limit import exceed_max_disk
from harness.metrics_client import basic, differences, get, parse_metrics, read_info
from harness.namespaces import NotPermitted, add_address, private_network
from harness.resp import encode
from harness.server_process import (REPOSITORY, ServerFailed, ServerProcess, free_port,
                                    is_sanitized, logged, memory_only)

ALERTS = os.path.join(REPOSITORY, "docs", "alerts.yml")


class Monitored(ServerProcess):
    """A server with a monitoring port."""

    serves_metrics = True

    def __init__(self, binary, folder, flags, **options):
        super().__init__(binary, ["--enable-debug-command", "yes", *flags], folder, tls=False,
                         **options)

    def get(self, path, headers=None, **options):
        return get(self.metrics_port, path, headers, **options)

    def metrics(self):
        return parse_metrics(self.get("/metrics").text)

    def status(self, headers=None):
        return json.loads(self.get("/status.json", headers).text)

    def socket(self):
        return socket.create_connection(("127.0.0.1", self.metrics_port), timeout=20)


def cache(binary, folder, *flags):
    return Monitored(binary, folder, memory_only(binary, ["--eviction-action", "drop", *flags]))


def promtool(*arguments, text=None):
    done = subprocess.run(["promtool", *arguments], input=text, capture_output=True, text=True,
                          timeout=60, check=False)
    expect("promtool %s accepts it: %s%s" % (" ".join(arguments), done.stdout, done.stderr),
           done.returncode == 0)


def read_all(connection):
    with connection.makefile("rb") as stream:
        return stream.read()


def case_metrics(binary, folder):
    with Monitored(binary, folder, logged("always", ["--maxmemory", "64mb"])) as server, \
            server.connect() as client:
        client.pipeline([("SET", i, "x" * 100, "EX", 1000) for i in range(200)])
        client.must("SAVE")
        client.must("DEBUG", "SPILL")
        client.pipeline([("GET", i) for i in range(170, 210)])
        client.pipeline([("GET", i) for i in range(170, 180)])
        client.command("EVAL", "return redis.error_reply(ARGV[1])", 0, b'A"}\\\xff\xc3\xa9 text')
        with contextlib.suppress(Failed):  # The check below says what differs.
            eventually("equal", lambda: not differences(server.metrics(), read_info(client)), 10)
        reply, info = server.get("/metrics"), read_info(client)
        metrics = parse_metrics(reply.text)
        expect("; ".join(differences(metrics, info)), not differences(metrics, info))
        promtool("check", "metrics", text=reply.text)
        expect("the content type", reply.headers["Content-Type"].startswith("text/plain; version="))
        expect("hits are counted by tier", (info["cold_hits"], info["hot_hits"]) == ("30", "10"))
        expect("a label is escaped", r'holdfast_errors_total{code="A\"}\\\\\\xffé"}' in metrics)
        expect("text is a label", metrics['holdfast_durability_info{value="log-always"}'] == 1)
        expect("milliseconds become seconds",
               900 < metrics['holdfast_db_avg_ttl_seconds{db="0"}'] <= 1000)
        expect("percentages become ratios", 0 < metrics["holdfast_used_memory_peak_ratio"] <= 1)
        expect("syncs are timed", metrics["holdfast_aof_fsync_duration_seconds_sum"] > 0)
        expect("-1 is no sample", "holdfast_rdb_current_bgsave_time_seconds" not in metrics)
        age = time.time() - int(info["rdb_last_save_time"])
        expect("the snapshot's age", 0 <= metrics["holdfast_snapshot_age_seconds"] <= age)

        with open(os.path.join(REPOSITORY, "docs", "monitoring.md"), encoding="utf-8") as page:
            documented = set(re.findall(r"holdfast_\w+", page.read()))
        unknown = {name for name in documented - set(re.findall(r"# TYPE (\S+)", reply.text))
                   if not re.match("holdfast_(raft|cluster|replica|master_link|(disk_)?advice)",
                                   name)}
        expect("the manual's metrics for a plain server exist: %s" % unknown, not unknown)

        exported = re.findall(r"# HELP \S+ The field (\w+) of INFO", reply.text)
        expect("each field has one metric", len(exported) == len(set(exported)))
        left_out = {name for name, value in info.items() if "." not in name and "=" not in value
                    and value != "-1" and not name.endswith(("_human", "_main_thread"))}
        left_out -= set(exported)
        expect("only identifiers are left out: %s" % left_out, left_out <= {
            "redis_git_dirty", "arch_bits", "process_id", "tcp_port", "uptime_in_days",
            "lru_clock"})


def case_histogram_and_log_lag(binary, folder):
    with Monitored(binary, folder, logged("no")) as server, server.connect() as client:
        client.must("SET", "a", 1)
        client.must("DEBUG", "SLEEP", 0.02)
        metrics = server.metrics()
        bucket = 'holdfast_command_duration_seconds_bucket{command="debug",le="%s"}'
        expect("20 ms is above the bound of 16 ms", metrics[bucket % "0.016777216"] == 0)
        expect("the buckets are cumulative", metrics[bucket % "17.179869184"] == 1)
        expect("an unsynced write ages", 0.02 <= metrics["holdfast_aof_lag_seconds"] < 60)
        client.must("CONFIG", "SET", "appendfsync", "always")
        eventually("the lag ends", lambda: server.metrics()["holdfast_aof_lag_seconds"] == 0)


def case_alert_rules(*_):
    promtool("check", "rules", ALERTS)


def case_page(binary, folder):
    with cache(binary, folder, "--slowlog-log-slower-than", 0) as server, \
            server.connect() as client:
        client.must("SET", "<script>", b"\xff\n\\")
        page = server.get("/")
        policy = page.headers["Content-Security-Policy"]
        expect("the page has a strict policy",
               policy.startswith("default-src 'none'; script-src 'self';")
               and page.headers["X-Content-Type-Options"] == "nosniff")
        for path in re.findall(r'(?:src|href)="([^"]*)"', page.text):
            reply = server.get("/" + path)
            expect("the port serves %s" % path, reply.status == 200 and reply.text)
        status = server.status()
        expect("the slow log is text: %s" % status["slow_log"],
               status["slow_log"][0]["args"] == ["SET", "<script>", r"\xff\x0a\\"])
        eventually("the history has a sample", lambda: server.status()["history"]["unix_ms"])
        plotted = re.findall(r'(\w+): "', " ".join(
            re.findall(r"series: \{(.*?)\}", server.get("/plots.js").text, re.DOTALL)))
        expect("the page plots the series of the history",
               sorted(plotted) == sorted(status["history"]["series"]))


def case_logins(binary, folder):
    with cache(binary, folder) as server, server.connect() as client:
        client.must("ACL", "SETUSER", "scraper", "on", ">a:é", "+info")
        client.must("ACL", "SETUSER", "operator", "on", ">b", "+info", "+slowlog|get")
        client.must("ACL", "SETUSER", "writer", "on", ">c", "+@all", "-info", "~*")
        client.must("CONFIG", "SET", "requirepass", "secret")
        for path in ("/", "/metrics", "/status.json"):
            reply = server.get(path)
            expect("%s asks for a login" % path,
                   reply.status == 401 and reply.headers["WWW-Authenticate"].startswith("Basic "))
        for path in ("/healthz", "/readyz"):
            expect("%s needs no login" % path, server.get(path).status == 200)
        expect("a request without a login is not logged", client.must("ACL", "LOG") == [])
        for headers, status in [
                (basic("default", "secret"), 200), (basic("", "secret"), 200),
                (basic("scraper", "a:é"), 200), (basic("scraper", "secret"), 401),
                (basic("writer", "c"), 403), ({"Authorization": "Basic"}, 401),
                ({"Authorization": "Basic !!"}, 401), ({"Authorization": "Bearer secret"}, 401)]:
            expect("%s gets %d" % (headers, status),
                   server.get("/metrics", headers).status == status)
        log = [dict(zip(entry[::2], entry[1::2])) for entry in client.must("ACL", "LOG")]
        expect("ACL LOG has both refusals: %s" % log,
               [(entry[b"reason"], entry[b"username"]) for entry in log]
               == [(b"command", b"writer"), (b"auth", b"scraper")])
        expect("the slow log needs its permission",
               server.status(basic("scraper", "a:é"))["slow_log"] is None
               and server.status(basic("operator", "b"))["slow_log"] is not None)
        client.must("ACL", "SETUSER", "scraper", "off")
        expect("a disabled user is refused",
               server.get("/metrics", basic("scraper", "a:é")).status == 401)
        client.must("ACL", "SETUSER", "default", "nopass", "-info")
        expect("a default user without INFO leads to a login", server.get("/").status == 401)


def case_renamed_command(binary, folder):
    with cache(binary, folder, "--rename-command", "slowlog", "hidden") as server:
        expect("a renamed SLOWLOG is not shown", server.status()["slow_log"] is None)
    with cache(binary, folder, "--rename-command", "info", "") as server:
        expect("there are no metrics without INFO", server.get("/metrics").status == 401)


def case_scripts_do_not_crowd_out_oom(binary, folder):
    with cache(binary, folder) as server, server.connect() as client:
        client.pipeline([("EVAL", "return {err='E%d x'}" % i, 0) for i in range(130)])
        client.must("CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory", 1)
        client.command("SET", "a", "b")
        expect("OOM is counted", server.metrics().get('holdfast_errors_total{code="OOM"}') == 1)


def case_protected_mode(binary, folder):
    with cache(binary, folder) as server, server.connect() as client:
        for host, status in [("localhost:1", 200), ("[::1]:1", 200), ("127.0.0.1", 200),
                             ("site.example", 403), ("127.0.0.1.site.example", 403),
                             ("localhost.site.example:1", 403)]:
            expect("Host %s gets %d" % (host, status),
                   server.get("/status.json", {"Host": host}).status == status)
        named = {"Host": "site.example"}
        expect("health checks may use a name", server.get("/readyz", named).status == 200)
        client.must("CONFIG", "SET", "requirepass", "a")
        expect("so may a user who logs in", server.get("/", named | basic("", "a")).status == 200)
        client.must("CONFIG", "SET", "requirepass", "", "protected-mode", "no")
        expect("so may anyone without protected mode", server.get("/", named).status == 200)


def case_remote_client(binary, folder):
    remote = "10.29.0.1"
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(private_network())
        except NotPermitted as reason:
            skips.skip("remote client", str(reason))
            return
        add_address(remote)
        server = stack.enter_context(cache(binary, folder, "--bind", "127.0.0.1", remote))
        for headers in (None, basic("default", "any")):
            reply = server.get("/metrics", headers, host=remote)
            expect("protected mode refuses it", reply.status == 403 and "loopback" in reply.text)
        expect("it may check the health", server.get("/readyz", host=remote).status == 200)
        stack.enter_context(server.connect()).must("CONFIG", "SET", "requirepass", "a")
        expect("it may log in", server.get("/metrics", basic("", "a"), host=remote).status == 200)


def case_few_files(binary, folder):
    if is_sanitized(binary):
        print("few_files is left out, because UBSan needs a pipe to check an object's type")
        return
    with cache(binary, folder) as server:
        limit = resource.prlimit(server.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(server.pid, resource.RLIMIT_NOFILE, (3, limit[1]))
        with server.socket() as connection:
            connection.sendall(b"GET /healthz HTTP/1.0\r\n\r\n")
            eventually("accept fails", lambda: "Too many open files" in server.output())
            resource.prlimit(server.pid, resource.RLIMIT_NOFILE, limit)
            expect("the client is served afterwards", read_all(connection).endswith(b"ok\n"))


def case_bind(binary, folder):
    with cache(binary, folder) as server, server.connect() as client:
        def listens(host):
            with contextlib.suppress(ConnectionRefusedError):
                return server.get("/healthz", host=host).status == 200
            return False
        expect("it listens where bind says", listens("127.0.0.1") and not listens("127.0.0.2"))
        client.must("CONFIG", "SET", "bind", "127.0.0.2")
        expect("it follows bind", listens("127.0.0.2") and not listens("127.0.0.1"))


def case_start_errors(binary, folder):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        for flags, message in [
                (["--metrics-port", taken.getsockname()[1]], "metrics-port: could not listen"),
                (["--metrics-port", free_port(), "--metrics-tls", "yes"], "metrics-tls: ")]:
            try:
                ServerProcess(binary, memory_only(binary, flags), folder, tls=False).stop()
                output = "it started"
            except ServerFailed as failed:
                output = str(failed)
            expect("the start fails with %r: %s" % (message, output), message in output)


def case_tls(binary, folder):
    authority = Authority(folder)
    files, renewed = authority.sign("server"), authority.sign("renewed")
    anonymous = client_context(authority.certificate)
    certified = client_context(authority.certificate, *authority.sign("scraper"))
    with cache(binary, folder, "--metrics-tls", "yes", "--tls-cert-file", files[0],
               "--tls-key-file", files[1], "--tls-ca-cert-file", authority.certificate) as server, \
            server.connect() as client:
        def status(path, context):
            with contextlib.suppress(ssl.SSLError, ConnectionError, http.client.HTTPException):
                return server.get(path, tls=context).status
            return None
        expect("a large file arrives whole",
               len(server.get("/dygraph.min.js", tls=certified).text) > 100000)
        expect("plain HTTP is refused", status("/healthz", None) is None)
        expect("a certificate is required", status("/healthz", anonymous) is None)
        expect("the log does not call TLS unused", "no connection uses TLS" not in server.output())
        client.must("ACL", "SETUSER", "scraper", "on", "+info")
        client.must("CONFIG", "SET", "tls-auth-clients", "optional", "requirepass", "a")
        expect("the certificate is optional", status("/healthz", anonymous) == 200)
        expect("it is no login by itself", status("/metrics", certified) == 401)
        client.must("CONFIG", "SET", "tls-auth-clients-user", "CN")
        expect("it can name the user", status("/metrics", certified) == 200)
        client.must("CONFIG", "SET", "requirepass", "")
        client.must("ACL", "SETUSER", "scraper", "off")
        expect("a disabled user is not the default user", status("/metrics", certified) == 401)
        expect("a key that does not fit is refused", "Unable to update TLS"
               in client.command("CONFIG", "SET", "tls-cert-file", renewed[0]))
        client.must("CONFIG", "SET", "tls-cert-file", renewed[0], "tls-key-file", renewed[1])
        with anonymous.wrap_socket(server.socket(), server_hostname="localhost") as connection:
            expect("the new certificate is used",
                   "renewed" in str(connection.getpeercert()["subject"]))


def case_loading(binary, folder):
    """The log is small, but its commands would take minutes to replay."""
    os.mkdir(os.path.join(folder, "appendonlydir"))
    with open(os.path.join(folder, "appendonlydir", "appendonly.aof.manifest"), "w") as manifest:
        manifest.write("file appendonly.aof.1.incr.aof seq 1 type i\n")
    with open(os.path.join(folder, "appendonlydir", "appendonly.aof.1.incr.aof"), "wb") as log:
        log.write(encode("SETRANGE", "a", 4 << 20, "x") + encode("BITOP", "NOT", "b", "a") * 100000)
    server = Monitored(binary, folder, logged("no"), start=False)
    server.launch()
    try:
        def loads():
            with contextlib.suppress(ConnectionRefusedError):
                return "loading its data" in server.get("/readyz").text
            return False
        eventually("/readyz says that the server is loading", loads)
        expect("it is alive", server.get("/healthz").status == 200)
        expect("it is not ready", server.get("/readyz").status == 503)
        reply = server.get("/metrics")
        promtool("check", "metrics", text=reply.text)
        metrics = parse_metrics(reply.text)
        expect("the metrics say so",
               (metrics["holdfast_loading"], metrics["holdfast_ready"]) == (1, 0))
    finally:
        server.kill()


def case_replica(binary, folder):
    with cache(binary, folder) as server, server.connect() as client, \
            socket.create_server(("127.0.0.1", 0)) as silent_primary:
        client.must("REPLICAOF", *silent_primary.getsockname())
        expect("a replica without data is not ready", server.get("/readyz").status == 503)
        with ServerProcess(binary, tls=False) as primary:
            client.must("REPLICAOF", "127.0.0.1", primary.port)
            eventually("it is ready after the sync", lambda: server.get("/readyz").status == 200)
        eventually("the link is down", lambda: read_info(client)["master_link_status"] == "down")
        expect("a replica that serves stale data is ready", server.get("/readyz").status == 200)
        client.must("CONFIG", "SET", "replica-serve-stale-data", "no")
        expect("one that does not is not", server.get("/readyz").status == 503)
        promtool("check", "metrics", text=server.get("/metrics").text)


def reason_of(server):
    reply = server.get("/readyz")
    return reply.text if reply.status == 503 else ""


def case_replica_that_stands_still(binary, folder):
    with Monitored(binary, folder, logged("no", ["--databases", "2"])) as server, \
            server.connect() as client, ServerProcess(binary, tls=False) as primary, \
            primary.connect() as source:
        client.must("REPLICAOF", "127.0.0.1", primary.port)
        eventually("it is ready", lambda: not reason_of(server))
        exceed_max_disk(server)

        def stalls():
            source.must("SET", "key", os.urandom(10000))
            return "cannot apply" in reason_of(server)
        eventually("it is not ready at max-disk", stalls, PATIENCE_S)
        client.must("CONFIG", "SET", "max-disk", 0)
        eventually("it is ready when there is room", lambda: not reason_of(server), PATIENCE_S)
        source.pipeline([("SELECT", 5), ("SET", "key", 1)])
        eventually("a stopped link is not ready", lambda: "has stopped" in reason_of(server),
                   PATIENCE_S)
        expect("the metric of its alert",
               'holdfast_master_link_state_info{value="stopped"}' in server.metrics())


def case_refused_clients(binary, folder):
    with cache(binary, folder, "--busy-reply-threshold", "10") as server, \
            server.connect() as client, server.connect() as operator:
        client.send(encode("EVAL", "while true do end", 0))
        eventually("a busy script", lambda: "busy-reply-threshold" in reason_of(server))
        expect("the gauge shows it", server.metrics()["holdfast_script_busy"] == 1)
        operator.must("SCRIPT", "KILL")
        client.read_reply()
        expect("it has ended", server.metrics()["holdfast_script_busy"] == 0)
        operator.must("CLIENT", "PAUSE", 600000, "WRITE")
        expect("reads are served during a pause of writes", not reason_of(server))
        operator.must("CLIENT", "UNPAUSE")
        operator.must("CLIENT", "PAUSE", 600000, "ALL")
        expect("but not during a pause of all commands", "CLIENT PAUSE" in reason_of(server))
        operator.must("CLIENT", "UNPAUSE")
        operator.must("CONFIG", "SET", "maxclients", 2)
        expect("a new client would be refused", "maxclients" in reason_of(server))
        expect("OPTIONS gets the same", server.get("/readyz", method="OPTIONS").status == 503)
        operator.must("CONFIG", "SET", "maxclients", 100)
        expect("it is ready again", not reason_of(server))


def case_replicas_are_listed(binary, folder):
    with Monitored(binary, folder, logged("no")) as server:
        flags = ["--replicaof", "127.0.0.1", server.port]
        with ServerProcess(binary, flags, tls=False) as replica:
            expected = [("127.0.0.1:%d" % replica.port, "online", 0)]
            eventually("the page lists the replica", lambda: expected == [
                (each["address"], each["state"], each["lag_bytes"])
                for each in server.status()["replicas"]], PATIENCE_S)
            names = {series.partition("{")[0] for series in server.metrics()}
    with open(ALERTS, encoding="utf-8") as rules:
        used = set(re.findall(r"holdfast_(?:replica_|master_repl_offset)\w*", rules.read()))
    expect("the rules for replicas use metrics that exist: %s" % used, used and used <= names)


def case_requests(binary, folder):
    line = b"GET /healthz HTTP/1.1\r\n"
    with cache(binary, folder) as server:
        for request, status in [
                (b"GET /healthz?a=b HTTP/1.0\r\n\r\n", 200),
                (b"GET http://localhost/readyz HTTP/1.0\r\n\r\n", 200),
                (b"GET http://site.example/ HTTP/1.0\r\nHost: localhost\r\n\r\n", 403),
                (b"OPTIONS /readyz HTTP/1.0\r\n\r\n", 200),
                (b"OPTIONS /healthz HTTP/1.0\r\n\r\n", 200),
                (b"OPTIONS /metrics HTTP/1.0\r\n\r\n", 405),
                (b"GET /../etc/passwd HTTP/1.0\r\n\r\n", 404),
                (b"POST /metrics HTTP/1.1\r\nContent-Length: 1\r\n\r\nx", 405),
                (line + b"Content-Length: 99999999999\r\n\r\n", 413),
                (line + b"Transfer-Encoding: chunked\r\n\r\n", 413),
                (line + b"A: b\r\n" * 20000, 431), (b"GET /" + b"a" * 20000, 431),
                (line + b"no colon\r\n\r\n", 400), (line + b"Host: a\r\nHost: b\r\n\r\n", 400),
                (b"GET healthz HTTP/1.1\r\n\r\n", 400), (b"\x16\x03\x01\x02\x00", 400),
                (encode("PING"), 400), (b"PING\r\n", 400)]:
            with server.socket() as connection:
                connection.sendall(request)
                reply = read_all(connection)
            expect("%r gets %d: %r" % (request[:60], status, reply[:30]),
                   reply.startswith(b"HTTP/1.1 %d " % status))
        with server.socket() as connection:
            connection.sendall(b"HEAD /metrics HTTP/1.1\r\n\r\nGET /none HTTP/1.1\r\n\r\n"
                               + line + b"Connection: close\r\n\r\n")
            replies = read_all(connection)
        expect("pipelined requests are answered in order, and HEAD without a body",
               re.findall(rb"HTTP/1.1 (\d+)", replies) == [b"200", b"404", b"200"]
               and b"holdfast_" not in replies and replies.endswith(b"\r\n\r\nok\n"))


def case_slow_clients(binary, folder):
    with cache(binary, folder) as server, server.connect() as client, \
            contextlib.ExitStack() as stack:
        def open_files():
            return len(os.listdir("/proc/%d/fd" % server.pid))
        client.must("PING")
        files_before = open_files()
        slow = [stack.enter_context(server.socket()) for _ in range(100)]
        for connection in slow[-10:]:
            connection.sendall(b"GET /metrics HTTP/1.1\r\nA: ")
        expect("a health check gets through", server.get("/healthz").status == 200)
        expect("RESP clients are served", client.must("PING") == "PONG")
        expect("the connections are bounded", open_files() - files_before <= 64)
        expect("the oldest has made room", slow[0].recv(1) == b"")
        slow[-1].settimeout(0.2)
        reply = b""
        for _ in range(100):
            slow[-1].sendall(b"a")
            with contextlib.suppress(TimeoutError):
                reply = slow[-1].recv(100)
                break
        expect("a client that keeps sending is refused too", reply.startswith(b"HTTP/1.1 408 "))
        expect("a silent client is disconnected", read_all(slow[-20]) == b"")


def case_locked_store(binary, folder):
    with cache(binary, folder) as server, server.connect() as client:
        client.send(encode("MULTI") + encode("FLUSHALL")
                    + encode("DEBUG", "SLEEP", 60) + encode("EXEC"))
        try:
            eventually("a scrape gives up", lambda: server.get("/metrics").status == 503)
            for path in ("/healthz", "/readyz"):
                expect("%s still answers" % path, server.get(path).status == 200)
        finally:
            server.kill()


def main():
    if not shutil.which("promtool"):
        sys.exit("promtool is missing; tools/install-packages tests installs it")
    return run_suite(__doc__, cases_in(globals()))


if __name__ == "__main__":
    sys.exit(main())
