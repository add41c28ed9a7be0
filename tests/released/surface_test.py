#!/usr/bin/env python3
"""None of the public names of a released version is gone.

    surface_test.py [--server PATH] [--library libholdfast.so] [--compiler PATH] [--clusters]

Each file in surface/ lists one kind of name, one name a line. A new release adds its new names, and
no name is ever removed. Each run also plants a loss in every list and must find it.

The names that only a running node has need libraft, so they are checked separately, with
--clusters. installed_headers_test.py checks the list of headers.
"""

import argparse
import ctypes
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from harness.checks import PATIENCE_S, expect
from harness.groups import ShardedCluster
from harness.metrics_client import get, parse_metrics
from harness.nodes import fields, reserve_port, run_tool, wait_for
from harness.replication import attempt, follow, info, run
from harness.server_process import (REPOSITORY, ServerProcess, add_server_argument, aof_check,
                                    logged, server_under_test)

HERE = Path(__file__).resolve().parent
INCLUDE = Path(REPOSITORY, "engine", "include")
CLUSTER_LISTS = {"cluster-info-fields", "cluster-metrics", "sharded-info-fields", "sharded-metrics"}


class MonitoredServer(ServerProcess):
    serves_metrics = True


def listed_names(kind):
    return (HERE / "surface" / kind).read_text(encoding="ascii").split()


def lower_case(names):
    return {name.decode().lower() for name in names}


def info_fields(server):
    return set(fields(run(server, "INFO", "everything")))


def metrics(port):
    """The name of each metric, and NAME{LABEL} for each of its labels."""
    for path in ("/", "/healthz", "/readyz", "/metrics"):
        wait_for("GET %s succeeds" % path, lambda: get(port, path).status == 200)
    names = set()
    for series in parse_metrics(get(port, "/metrics").text):
        name = series.partition("{")[0]
        labels = re.findall(r'[{,](\w+)="', series)
        names |= {name, *("%s{%s}" % (name, label) for label in labels)}
    return names


def use_features(primary, replica):
    """Some fields and metrics appear only with keys, errors, cache advice or a replica."""
    def advice_is_ready():
        run(primary, "EXISTS", *range(5000))
        return {"advice_0", "disk_advice_0"} <= info_fields(primary)

    run(primary, "CONFIG", "SET", "maxmemory", "32mb", "cache-advice", "yes",
        "max-disk", "64mb", "max-disk-policy", "drop-coldest")
    for command in (("SET", "a", "b", "EX", 9999), ("GET", "a"), ("INCR", "a"), ("SAVE",)):
        attempt(primary, *command)
    wait_for("the cache advice is ready", advice_is_ready)
    follow(replica, primary)
    wait_for("the replica is online", lambda: "state=online" in info(primary).get("slave0", ""))


def server_names(binary):
    with MonitoredServer(binary, logged("always")) as primary, \
            MonitoredServer(binary, logged("always")) as replica:
        names = {
            "commands": lower_case(run(primary, "COMMAND", "LIST")),
            "parameters": lower_case(run(primary, "CONFIG", "GET", "*")[0::2]),
            "info-fields": info_fields(primary),
        }
        use_features(primary, replica)
        names["info-fields-in-use"] = info_fields(primary) | info_fields(replica)
        names["metrics"] = metrics(primary.metrics_port) | metrics(replica.metrics_port)
    return names


def begin_slow_move(cluster, root):
    """Some fields and metrics appear only with a second group, or during a move."""
    root.retry("CONFIG", "SET", "cluster-cross-slot", "refuse", "cluster-move-rate", 10000)
    group = cluster.new_group("other")
    node = group.new_node()
    node.tool("add-group", group.name, root.peer_address)
    group.nodes.append(node.start())
    wait_for("the root reaches the new group",
             lambda: "reachable=1" in root.server_info("cluster").get("group_other", ""))
    for number in range(200):
        root.retry("SET", number, "v" * 10000)
    root.tool("drain", "main")
    wait_for("the move begins", lambda: "move_main" in root.server_info("cluster"))


def node_names(binary):
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder, reserve_port() as holder, \
            ShardedCluster(binary, folder, sizes=()) as cluster:
        port, group = holder.getsockname()[1], cluster.new_group("main")
        node = group.init(group.new_node(["--metrics-port", port]))
        node.retry("SET", "a", "b")
        names = {"cluster-info-fields": info_fields(node), "cluster-metrics": metrics(port)}
        begin_slow_move(cluster, node)
        return names | {"sharded-info-fields": info_fields(node), "sharded-metrics": metrics(port)}


def command_line_names(binary):
    def options_in(text):
        return set(re.findall(r"--[a-z][a-z-]+", text))

    def help_of(program):
        return subprocess.check_output([program, "--help"], text=True, timeout=PATIENCE_S)

    cluster_help = run_tool(binary, "--help").stdout
    return {
        "server-options": options_in(help_of(binary) + cluster_help),
        "cluster-verbs": set(re.findall(r"^ {1,8}([a-z][a-z-]*)", cluster_help, re.MULTILINE)),
        "aof-check-options": options_in(help_of(aof_check())),
    }


def c_functions(library):
    """The functions that are declared and, if there is a shared library, exported."""
    text = "".join(path.read_text(encoding="utf-8") for path in INCLUDE.glob("holdfast/*.h"))
    code = re.sub(r"//[^\n]*|/\*.*?\*/", "", text, flags=re.DOTALL)
    names = set(re.findall(r"\bhf_[a-z_]+\(", code))
    if not library:
        return names
    loaded = ctypes.CDLL(library)
    return {name for name in names if hasattr(loaded, name.rstrip("("))}


def module_functions():
    """The members of hf_module_api that are still at their released positions, where a compiled
    module looks for them."""
    text = (INCLUDE / "holdfast" / "module.h").read_text(encoding="utf-8")
    table = re.search(r"struct hf_module_api \{.*?\} hf_module_api;", text, re.DOTALL)
    members = re.findall(r"\(\*(\w+)\)\(", table[0])
    return {name for name, released in zip(members, listed_names("module-functions"))
            if name == released}


def typed_commands(compiler):
    """The released names that the compiler still finds in holdfast::cmd."""
    planted = "NoSuchCommand"
    # The planted name is last, so its error proves that the compiler has read all the others.
    names = [*listed_names("typed-commands"), planted]
    source = "#include <holdfast/commands.h>\n" + "".join(
        '#line 1 "%s"\nusing holdfast::cmd::%s;\n' % (name, name) for name in names)
    errors = subprocess.run(
        [compiler, "-std=gnu++23", "-fsyntax-only", "-I%s" % INCLUDE, "-x", "c++", "-"],
        input=source, capture_output=True, text=True, env=os.environ | {"LC_ALL": "C"},
        timeout=PATIENCE_S, check=False).stderr
    missing = set(re.findall(r"^(\w+):1:\d+: error: ", errors, re.MULTILINE))
    expect("the compiler did not report the planted name:\n" + errors, planted in missing)
    return set(names) - missing


def standalone_names(binary, arguments):
    return server_names(binary) | command_line_names(binary) | {
        "c-functions": c_functions(arguments.library),
        "module-functions": module_functions(),
        "typed-commands": typed_commands(arguments.compiler),
    }


def gone(released, present):
    return [name for name in released if name not in present]


def problems_with(kind, present):
    released = listed_names(kind)
    lost = gone(released, present)
    print("%s: %d of %d are there" % (kind, len(released) - len(lost), len(released)))
    problems = ["%s: '%s' is gone" % (kind, name) for name in lost]
    taken_away = released[len(released) // 2]
    if taken_away not in gone(released, present - {taken_away}):
        problems.append("%s: this test did not see that '%s' was taken away" % (kind, taken_away))
    return problems


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--library", help="the shared library, whose functions are looked up")
    parser.add_argument("--compiler", default="c++", help="it looks up the typed commands")
    parser.add_argument("--clusters", action="store_true",
                        help="check the names of a running node instead of the others")
    add_server_argument(parser)
    arguments = parser.parse_args()
    # aof_check() finds the checker that was built with this server.
    binary = os.environ["HOLDFAST_SERVER"] = server_under_test(arguments)
    if arguments.clusters:
        kinds, present = CLUSTER_LISTS, node_names(binary)
    else:
        kinds = set(os.listdir(HERE / "surface")) - CLUSTER_LISTS - {"headers"}
        present = standalone_names(binary, arguments)
    problems = ["nothing checks surface/%s" % kind for kind in sorted(kinds - present.keys())]
    for kind in sorted(present):
        problems += problems_with(kind, present[kind])
    for problem in problems:
        print("PROBLEM: " + problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
