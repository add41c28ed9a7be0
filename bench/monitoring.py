#!/usr/bin/env python3
"""Checks the monitoring port of a large, spilling server with a real Prometheus and a real browser.

  bench/monitoring.py --keys 10000000 --screenshot docs/status-page.png

It fills the server and sends traffic. Headless Chromium opens the page with and without a login.
Then the traffic stops, and the numbers that Prometheus has scraped are compared with INFO.
It needs Debian's packages prometheus and chromium.
"""

import argparse
import contextlib
import json
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

from harness.checks import Failed, expect
from harness.metrics_client import FIELD_OF_METRIC, basic, differences, get, read_info
from harness.server_process import (REPOSITORY, ServerProcess, add_server_argument, free_port,
                                    server_under_test)

VALUE_BYTES = 100
PASSWORD = "secret"
HOSTILE_KEYS = ["<script>", "<script>document.title='run'</script>", "<img src=x onerror=alert(1)>"]
PROMETHEUS_CONFIGURATION = """
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%s]
scrape_configs:
  - job_name: holdfast
    basic_auth: {username: prometheus, password: %s}
    static_configs: [{targets: ["127.0.0.1:%d"]}]
"""


def send_traffic(server: ServerProcess, keys: int, stop: threading.Event) -> None:
    """Reads and writes keys with a skewed popularity. A few reads ask for keys that are missing."""
    chance = random.Random(1)
    with server.connect(timeout_s=120) as client:
        while not stop.is_set():
            names = ["key:%d" % (keys ** chance.random() - 1) for _ in range(200)]
            client.pipeline([("SET", name, "x" * VALUE_BYTES) for name in names[:20]]
                            + [("GET", "missing:" + name) for name in names[20:30]]
                            + [("GET", name) for name in names[30:]])


@contextlib.contextmanager
def traffic(server: ServerProcess, keys: int) -> Iterator[None]:
    stop = threading.Event()
    thread = threading.Thread(target=send_traffic, args=(server, keys, stop))
    thread.start()
    try:
        yield
        expect("the traffic has not failed", thread.is_alive())
    finally:
        stop.set()
        thread.join()


@contextlib.contextmanager
def prometheus(folder: Path, metrics_port: int) -> Iterator[int]:
    """Runs a Prometheus that scrapes the server, and yields its port."""
    configuration = folder / "prometheus.yml"
    rules = json.dumps(os.path.join(REPOSITORY, "docs", "alerts.yml"))
    configuration.write_text(PROMETHEUS_CONFIGURATION % (rules, PASSWORD, metrics_port))
    port = free_port()
    process = subprocess.Popen(
        ["prometheus", f"--config.file={configuration}", f"--storage.tsdb.path={folder}/tsdb",
         f"--web.listen-address=127.0.0.1:{port}", "--log.level=error"])
    try:
        yield port
    finally:
        process.kill()
        process.wait()


def query(port: int, expression: str) -> float | None:
    reply = get(port, "/api/v1/query?" + urllib.parse.urlencode({"query": expression}))
    result = json.loads(reply.text)["data"]["result"]
    return float(result[0]["value"][1]) if result else None


def open_page(url: str, screenshot: str | None = None) -> str:
    """Returns the document after its scripts have run, which must not have logged an error."""
    with tempfile.TemporaryDirectory(prefix="holdfast-browser-") as profile:
        command = ["chromium", "--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
                   "--disable-background-networking", "--disable-component-update",
                   "--disable-sync", f"--user-data-dir={profile}", "--enable-logging=stderr",
                   "--window-size=1440,1320", "--hide-scrollbars", "--virtual-time-budget=3000",
                   "--dump-dom"]
        if os.geteuid() == 0:
            command.append("--no-sandbox")  # Chromium does not start as root without it.
        if screenshot:
            command.append("--screenshot=" + os.path.abspath(screenshot))
        done = subprocess.run([*command, url], capture_output=True, text=True, timeout=180,
                              check=True)
    messages = [line for line in done.stderr.splitlines() if ":CONSOLE" in line]
    expect("the browser's console is empty: %s" % messages, not messages)
    return done.stdout


def check_page(document: str, shows_slow_log: bool) -> None:
    expect("the page shows a ready server", re.search(r'id="state"[^>]*>Ready<', document))
    expect("the plots are drawn", document.count("<canvas") >= 12)
    expect("no key has become an element", "<script>" not in document and "<img" not in document)
    expect("the slow log shows the key <script> as text, but only with the permission",
           ("GET &lt;script&gt;<" in document) == shows_slow_log)


def check_in_browser(server: ServerProcess, port: int, screenshot: str | None) -> None:
    with server.connect() as client:
        client.must("SLOWLOG", "RESET")
        # A transaction keeps the other client's commands out of the slow log.
        client.pipeline([("MULTI",), ("CONFIG", "SET", "slowlog-log-slower-than", 0),
                         *(("GET", key) for key in reversed(HOSTILE_KEYS)),
                         ("CONFIG", "SET", "slowlog-log-slower-than", 1000000), ("EXEC",)])
        check_page(open_page(f"http://127.0.0.1:{port}/"), shows_slow_log=True)
        print("Without a login, the page works and shows <script> as text.")
        client.must("CONFIG", "SET", "requirepass", PASSWORD)
        server.password = PASSWORD
        expect("the page now needs a login", get(port, "/").status == 401)
        page = f"{PASSWORD}@127.0.0.1:{port}/"
        check_page(open_page("http://default:" + page, screenshot), shows_slow_log=True)
        check_page(open_page("http://prometheus:" + page), shows_slow_log=False)
        print("With a login it works too, and shows the slow log only with the permission.")


def compare_with_info(server: ServerProcess, prometheus_port: int) -> None:
    with server.connect() as client:
        deadline = time.monotonic() + 60
        while True:  # Spills and syncs go on for a moment after the traffic has stopped.
            time.sleep(2)
            scraped = {metric: query(prometheus_port, metric) for metric in FIELD_OF_METRIC}
            unequal = differences(scraped, read_info(client))
            if not unequal:
                break
            expect("; ".join(unequal), time.monotonic() < deadline)
    for metric, value in scraped.items():
        print("  %-58s %.15g" % (metric, value or 0))
    print("These numbers from Prometheus equal those of INFO.")
    expect("keys were read from disk", scraped["holdfast_cold_hits_total"])
    expect("every scrape succeeded", query(prometheus_port, "min_over_time(up[1h])") == 1)
    groups = json.loads(get(prometheus_port, "/api/v1/rules").text)["data"]["groups"]
    expect("Prometheus evaluates the alert rules",
           {rule["health"] for rule in groups[0]["rules"]} == {"ok"})
    print("A scrape has %d samples. It took %.1f ms in the median, and %.1f ms at most." % tuple(
        query(prometheus_port, expression) or 0 for expression in (
            "scrape_samples_scraped", "1000 * quantile_over_time(0.5, scrape_duration_seconds[1h])",
            "1000 * max_over_time(scrape_duration_seconds[1h])")))


def run(options: argparse.Namespace, folder: Path) -> None:
    port = free_port()
    maxmemory = max(options.keys * VALUE_BYTES // 4, 8 << 20)
    flags = ["--metrics-port", port, "--maxmemory", maxmemory, "--cache-advice", "yes",
             "--enable-debug-command", "yes"]
    with ServerProcess(server_under_test(options), flags, tls=False) as server:
        with server.connect(timeout_s=3600) as client:
            client.must("ACL", "SETUSER", "prometheus", "on", ">" + PASSWORD, "+info")
            started = time.monotonic()
            client.must("DEBUG", "POPULATE", options.keys, "key", VALUE_BYTES)
            print("%d keys were written in %.0f s." % (options.keys, time.monotonic() - started))
        with prometheus(folder, port) as prometheus_port:
            with traffic(server, options.keys):
                time.sleep(options.seconds)
                check_in_browser(server, port, options.screenshot)
            compare_with_info(server, prometheus_port)
        subprocess.run(["promtool", "check", "metrics"], text=True, timeout=60, check=True,
                       input=get(port, "/metrics", basic("", PASSWORD)).text)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n", 1)[0])
    add_server_argument(parser)
    parser.add_argument("--keys", type=int, default=1000000)
    parser.add_argument("--seconds", type=float, default=60,
                        help="how long the traffic runs before the page is opened")
    parser.add_argument("--screenshot", metavar="FILE", help="save the page as a PNG file")
    options = parser.parse_args()
    for program in ("prometheus", "promtool", "chromium"):
        if not shutil.which(program):
            sys.exit(f"{program} is missing: tools/install-packages --named prometheus chromium")
    with tempfile.TemporaryDirectory(prefix="holdfast-monitoring-") as folder:
        try:
            run(options, Path(folder))
        except Failed as failed:
            print("FAILED:", failed)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
