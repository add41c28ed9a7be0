#!/usr/bin/env python3
"""Tests the settings that a deployment for Redis brings along, and what is derived from them."""

import os
import shlex
import subprocess
import sys
from pathlib import Path

from harness import skips
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.deployment import call
from harness.namespaces import NotPermitted, private_network
from harness.resp import Client
from harness.server_process import ServerProcess, reserve_port


def case_disk_policy_follows(binary, folder):
    def policy():
        return call(server, "CONFIG", "GET", "max-disk-policy")[1]

    file = Path(folder, "redis.conf")
    file.write_text("maxmemory-policy allkeys-lru\n")
    with ServerProcess(binary, [], folder, ["env", "HOLDFAST_REDIS_COMPATIBLE=1"],
                       config_file=str(file)) as server:
        expect("nothing is evicted without maxmemory", policy() == b"refuse")
        for name, value, wanted in (("maxmemory", "64mb", b"drop-coldest"),
                                    ("maxmemory-policy", "noeviction", b"refuse"),
                                    ("maxmemory-policy", "volatile-lru", b"drop-coldest"),
                                    ("eviction-action", "spill", b"refuse"),
                                    ("max-disk-policy", "drop-coldest", b"drop-coldest")):
            call(server, "CONFIG", "SET", name, value)
            expect(f"{name} {value} gives {wanted}", policy() == wanted)
            call(server, "CONFIG", "REWRITE")
            server.terminate()
            server.start()
            expect(f"{name} {value} gives {wanted} after a restart", policy() == wanted)


def case_version(binary, folder):
    for flags, version in (([], b"7.4.0"), (["--redis-version", "8.0.12"], b"8.0.12")):
        with ServerProcess(binary, flags, folder) as server:
            expect("INFO has it", b"redis_version:" + version in call(server, "INFO"))
            expect("HELLO has it", version in call(server, "HELLO", 2))
            expect("Lua has it", call(server, "EVAL", "return redis.REDIS_VERSION", 0) == version)
    for wrong in ("7.4", "7.4.0.1", "7.4.256"):
        run = subprocess.run([binary, "--port", "0", "--redis-version", wrong], cwd=folder,
                             capture_output=True, check=False)
        expect(wrong + " is refused", b"three numbers" in run.stderr)
    os.symlink(binary, folder + "/redis-server")
    line = subprocess.check_output([folder + "/redis-server", "--version"])
    expect("installers can parse the version", line.startswith(b"Redis server v=7.4.0 "))


def case_settings_of_redis_8(binary, folder):
    file = Path(folder, "redis.conf")
    file.write_text("notify-keyspace-events Exoc\nrepl-rdb-channel no\nloadmodule /gone/rejson.so\n"
                    "user app on nopass +@all -@search\nloglevel warning\n")
    with ServerProcess(binary, [], folder, config_file=str(file)) as server:
        for text in ("notify-keyspace-events o", "repl-rdb-channel", "rejson.so", "@search"):
            expect("a warning names " + text, text in server.output())
        expect("the other event classes apply",
               call(server, "CONFIG", "GET", "notify-keyspace-events")[1] == b"xE")


def setting(server, name):
    return call(server, "CONFIG", "GET", name)[1].decode()


def log_of_change(server, *settings):
    known = len(server.output(1 << 20))
    expect(f"CONFIG SET {settings} succeeds", str(call(server, "CONFIG", "SET", *settings)) == "OK")
    return server.output(1 << 20)[known:]


def expect_reports(server, steps):
    """A step has the settings, the mark of the log level, and a part of the expected line."""
    for settings, mark, text in steps:
        log = log_of_change(server, *shlex.split(settings))
        found = any(f" {mark} " in line and text in line for line in log.splitlines())
        expect(f"{settings} logs '{mark} {text}':\n{log}", found)


def case_changes_of_what_can_be_lost(binary, folder):
    with ServerProcess(binary, ["--maxmemory", "64mb"], folder) as server:
        expect_reports(server, [
            ("eviction-action drop", "#", "evicted keys are deleted"),
            ("eviction-action spill", "*", "evicted keys move to disk"),
            ("max-disk-policy drop-coldest", "#", "cold keys are deleted"),
            ("max-disk 0 max-disk-policy refuse", "*", "writes that add data are refused"),
            ("maxmemory 100", "#", "without a unit"),
            ("maxmemory 64mb appendfsync no", "#", "durability log-no"),
            ("history-keep 0", "#", "no history is kept"),
            ("snapshot-keep 3", "*", "snapshot-keep is 3"),
            ("aof-load-truncated no", "*", "refuses an AOF with an incomplete end"),
            ("aof-load-corrupt-tail-max-size 1mb", "#", "a start may cut"),
            ("skip-unsupported-types yes", "#", "leaves out the keys"),
            ("appendonly no", "#", "durability snapshots ("),
            ("stop-writes-on-bgsave-error no", "#", "while they cannot be saved"),
            ("shutdown-on-sigterm nosave", "#", "such a stop loses"),
            ("save ''", "#", "durability snapshots-on-request")])
        log = log_of_change(server, "timeout", 5, "eviction-action", "spill")
        with server.connect() as client:
            client.command("CONFIG", "SET", "eviction-action", "drop", "maxmemory", "much")
        log += server.output().rpartition("snapshots-on-request")[2]
        expect("nothing is logged if nothing changes:\n" + log, "have changed" not in log)


def case_changes_of_derived_defaults(binary, folder):
    flags = "--redis-compatible yes --maxmemory 64mb --maxmemory-policy allkeys-lru".split()
    with ServerProcess(binary, flags, folder) as server:
        expect_reports(server, [
            ("maxmemory-policy allkeys-adaptive", "#", "max-disk-policy is not set"),
            ("maxmemory-policy volatile-lru", "#", "cold keys with a TTL are deleted"),
            ("eviction-action spill", "*", "max-disk-policy is refuse")])


def case_start_reports_what_can_be_lost(binary, folder):
    flags = ("--redis-compatible yes --maxmemory 64mb --maxmemory-policy allkeys-adaptive "
             "--aof-load-corrupt-tail-max-size 1mb --skip-unsupported-types yes")
    with ServerProcess(binary, flags.split(), folder) as server:
        for text in ("max-disk-policy is not set", "a start may cut", "leaves out the keys"):
            expect(f"the start logs '{text}'", text in server.output(1 << 20))


def case_rewrite_keeps_chosen_defaults(binary, folder):
    file = Path(folder, "redis.conf")
    file.write_text("")
    chosen = {"appendonly": "yes", "history-keep": "3600", "maxmemory": "0",
              "maxmemory-policy": "allkeys-adaptive", "bind": "127.0.0.1 -::1"}
    with ServerProcess(binary, ["--redis-compatible", "yes"], folder,
                       ["env", "HOLDFAST_REDIS_COMPATIBLE=1"], config_file=str(file)) as server:
        file.write_text("appendonly no\n")
        call(server, "CONFIG", "REWRITE")
        for name in ("appendonly", "history-keep", "maxmemory", "max-disk-policy"):
            expect(f"nobody has chosen {name}", name not in file.read_text())
        for name, value in chosen.items():
            call(server, "CONFIG", "SET", name, value)
        call(server, "CONFIG", "REWRITE")
        for name, value in (*chosen.items(), ("redis-compatible", "yes")):
            expect(f"the file has {name}", f"{name} {value}" in file.read_text().splitlines())


def case_rewrite_keeps_the_aof_ahead_of_a_dump(binary, folder):
    file = Path(folder, "redis.conf")
    file.write_text("redis-compatible yes\n")
    dump = Path(folder, "dump.rdb")
    with ServerProcess(binary, [], folder, config_file=str(file)) as server:
        call(server, "SET", "key", "old")
        call(server, "SAVE")
        old = dump.read_bytes()
        call(server, "CONFIG", "SET", "appendonly", "yes")
        call(server, "CONFIG", "REWRITE")
        call(server, "SET", "key", "new")
        call(server, "SAVE")
        server.terminate()
        dump.unlink()
        dump.write_bytes(old)
        server.start()
        expect("the AOF is loaded", call(server, "GET", "key") == b"new")


def case_rewrite_overrides_an_included_file(binary, folder):
    included = Path(folder, "included.conf")
    file = Path(folder, "redis.conf")
    file.write_text(f"include {included}\n")
    with reserve_port() as absent:
        port = absent.getsockname()[1]
        included.write_text(f"appendfsync no\ntimeout 0\nreplicaof 127.0.0.1 {port}\n")
        with ServerProcess(binary, [], folder, config_file=str(file)) as server:
            call(server, "REPLICAOF", "NO", "ONE")
            call(server, "CONFIG", "SET", "appendfsync", "everysec")
            call(server, "CONFIG", "SET", "notify-keyspace-events", "AnE")
            for _ in range(2):
                call(server, "CONFIG", "REWRITE")
                server.terminate()
                server.start()
                expect("the sync policy stays", setting(server, "appendfsync") == "everysec")
                expect("the server stays a primary", setting(server, "replicaof") == "")
    expect("an unchanged value is left to the included file", "timeout" not in file.read_text())
    expect("the class n stays", 'notify-keyspace-events "AEn"' in file.read_text())


def case_values_of_later_versions(binary, folder):
    file = Path(folder, "redis.conf")
    file.write_text("maxmemory-policy volatile-lrm\nmaxmemory-policy allkeys-LRM\n"
                    "repl-diskless-load flushdb\nrepl-diskless-load flush-before-load\n"
                    "shutdown-on-sigterm safe now failover\nshutdown-on-sigint safe\n"
                    "notify-keyspace-events KhaSTIV\nio-threads 256\n")
    with ServerProcess(binary, ["--io-threads", "1"], folder, config_file=str(file)) as server:
        for name, value in (("maxmemory-policy", "allkeys-lru"), ("shutdown-on-sigterm", "now"),
                            ("shutdown-on-sigint", "default"), ("notify-keyspace-events", "hK")):
            expect(f"{name} is {value}", setting(server, name) == value)
        log = server.output(1 << 20)
        for text in ("allkeys-lrm (allkeys-lru is used instead)", "shutdown-on-sigterm failover",
                     "repl-diskless-load flush-before-load", "notify-keyspace-events V"):
            expect("a warning names " + text, text in log)
        expect("an overridden line is not named", "volatile-lrm" not in log)
        expect_reports(server, [("maxmemory-policy volatile-lrm", "#", "volatile-lru is used")])
        expect("CONFIG SET replaces the policy",
               setting(server, "maxmemory-policy") == "volatile-lru")


def case_modules_of_redis_and_valkey(binary, folder):
    modules = ("redisearch", "redistimeseries", "libjson", "libsearch")
    ignored = ("search-workers", "ts-num-threads", "cf-bucket-size", "json.max-path-limit",
               "search.reader-threads", "bf.bloom-memory-usage-limit")
    file = Path(folder, "redis.conf")
    file.write_text("".join([f"loadmodule /gone/{name}.so\n" for name in modules] +
                            [f"{name} 4\n" for name in ignored] + ["bf.bloom-fp-rate 0.5\n"]))
    with ServerProcess(binary, [], folder, config_file=str(file)) as server:
        for text in (*modules, *ignored, "FT.* are missing", "TS.* are missing"):
            expect("a warning names " + text, text in server.output(1 << 20))
        expect("Valkey's default for filters applies", setting(server, "bf-error-rate") == "0.5")
    own = Path(folder, "libsearch.so")
    own.write_bytes(b"\0hf_module_load\0")
    for words, error in ((["--loadmodule", str(own)], b"execute permissions"),
                         (["--ts-auth-clients", "yes"], b"did you mean '--tls-auth-clients'")):
        run = subprocess.run([binary, "--port", "0", *words], cwd=folder, capture_output=True,
                             check=False, timeout=PATIENCE_S)
        expect(f"{words} is not skipped", run.returncode == 1 and error in run.stdout + run.stderr)


def check_closed_container(port):
    def greeting():
        with Client(port, host="127.0.0.2") as outsider:
            return outsider.read_until_closed()

    eventually("the refusal names the remedy", lambda: b"HOLDFAST_PASSWORD" in greeting(),
               PATIENCE_S, ignoring=(OSError,))
    with Client(port) as client:
        client.must("CONFIG", "SET", "protected-mode", "no")
        expect("only bind opens the server", greeting().startswith(b"-DENIED"))
        client.must("CONFIG", "SET", "bind", "127.0.0.1 127.0.0.2")
    with Client(port, host="127.0.0.2") as outsider:
        outsider.must("CLIENT", "ID")


def case_container_without_password(binary, folder):
    command = ["env", "HOLDFAST_CONTAINER=1", binary, "--port", "7000", "--logfile", "log"]
    try:
        with private_network(), subprocess.Popen(command, cwd=folder) as server:
            try:
                check_closed_container(7000)
            finally:
                server.kill()
    except NotPermitted as reason:
        skips.skip("container", str(reason))


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
