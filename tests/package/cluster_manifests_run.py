#!/usr/bin/env python3
"""Runs the commands of the cluster's compose file and Kubernetes manifests in namespaces.

Each container is a process of the user 999 in its own network and mount namespaces. It has the
volumes at their paths, the image's entry point and variables, and a hosts file in place of a name
server. The networks have no way out. This needs root and PyYAML, and is run by hand.

After a change to the files, also check them with these programs from PyPI:

  kubernetes-validate --strict FILE...
  check-jsonschema --builtin-schema vendor.compose-spec FILE
"""

import contextlib
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import yaml
from harness.cases import ONLY, cases_in, run_campaign, run_cases
from harness.checks import PATIENCE_S, expect
from harness.metrics_client import get
from harness.namespaces import Namespaces, private_network
from harness.nodes import BROKEN, fields, is_error, wait_for
from harness.resp import Client

ROOT = Path(__file__).resolve().parents[2]
FILES = ROOT / "tools/packaging/cluster"
PASSWORD = "a-long-random-password"


class Engine:
    """Starts containers. Each start gets a new IP address, as a new pod does."""

    def __init__(self, server, folder, cleanup):
        self.folder, self.cleanup = Path(folder), cleanup
        cleanup.enter_context(private_network())
        self.network = Namespaces()
        cleanup.callback(self.network.close)
        self.programs = self.volume("programs")
        shutil.copy(server, self.programs / "holdfast-server")
        shutil.copy(ROOT / "tools/packaging/container/entrypoint", self.programs)
        self.hosts = self.folder / "hosts"
        self.hosts.touch()
        self.addresses, self.processes, self.starts = {}, {}, 0

    def volume(self, name):
        path = self.folder / name
        path.mkdir(exist_ok=True)
        os.chown(path, 999, 999)
        return path

    def start(self, name, arguments, mounts, variables):
        """`mounts` has the source for each path, and whether it is read-only."""
        self.starts += 1
        self.addresses[name], wrapper = self.network.place("c%d" % self.starts)
        self.hosts.write_text("".join("%s %s\n" % (address, each)
                                      for each, address in self.addresses.items()))
        root = self.volume("root-%d" % self.starts)
        mounts = {**{path: (Path(path), True) for path in ("/usr", "/bin", "/lib", "/lib64")},
                  "/proc": (Path("/proc"), False), "/dev": (Path("/dev"), False),
                  "/etc/hosts": (self.hosts, True), "/programs": (self.programs, True), **mounts}
        script = ["set -e"]
        for path, (source, read_only) in mounts.items():
            target = root / path[1:]
            target.parent.mkdir(exist_ok=True)
            target.mkdir() if source.is_dir() else target.touch()
            script.append(shlex.join(["mount", "--bind", *["-r"] * read_only, str(source),
                                      str(target)]))
        os.chown(root, 0, 0)
        script.append(shlex.join(["exec", "unshare", "--root", str(root), "--wd", "/data", "-S",
                                  "999", "-G", "999", "/programs/entrypoint", *arguments]))
        variables = {"PATH": "/programs:/usr/sbin:/usr/bin:/bin", "HOLDFAST_CONTAINER": "1",
                     **variables}
        with open(self.folder / (name + ".log"), "ab") as log:
            process = subprocess.Popen(
                [*wrapper, "unshare", "--mount", "--propagation", "private", "sh", "-c",
                 "\n".join(script)],
                env=variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.processes[name] = process
        self.cleanup.callback(lambda: (process.kill(), process.wait()))

    def log(self, name):
        return (self.folder / (name + ".log")).read_text()

    def finish(self, name):
        expect("%s ends with 0: %s" % (name, self.log(name)),
               self.processes[name].wait(PATIENCE_S) == 0)

    def stop(self, name):
        self.processes[name].terminate()
        self.finish(name)

    def ask(self, name, *command):
        expect("%s runs: %s" % (name, self.log(name)), self.processes[name].poll() is None)
        with contextlib.suppress(*BROKEN), Client(6379, self.addresses[name], 20) as client:
            client.command("AUTH", PASSWORD)
            reply = client.command(*command)
            return b"" if is_error(reply) else reply
        return b""

    def wait_until_whole(self, names):
        def is_whole(name):
            info = fields(self.ask(name, "CLUSTER", "INFO"))
            return [info.get(field) for field in ("cluster_state", "cluster_known_nodes",
                                                  "raft_voters")] == ["ok", 3, 3]
        wait_for("three nodes serve", lambda: all(map(is_whole, names)))


def expect_life_cycle(engine, names, start, volume_of):
    """Founds, replaces the founder's volume, and restarts all nodes at new addresses."""
    for name in reversed(names):
        start(name)
    engine.wait_until_whole(names)
    wait_for("a write succeeds", lambda: engine.ask(names[1], "SET", "key", "value"))
    engine.stop(names[0])
    shutil.rmtree(volume_of(names[0]))
    start(names[0])
    engine.wait_until_whole(names)
    for name in names:
        engine.stop(name)
    for name in names:
        start(name)
    engine.wait_until_whole(names)
    wait_for("the data is there", lambda: engine.ask(names[0], "GET", "key") == b"value")


def expect_recovery(engine, names, start, volume_of, recover):
    """The first node keeps its volume."""
    for name in names:
        engine.stop(name)
    for name in names[1:]:
        shutil.rmtree(volume_of(name))
    for name in names:
        start(name)
    wait_for("the log names the way out", lambda: "cluster recover" in engine.log(names[1]))
    engine.stop(names[0])
    recover()
    engine.finish("recover")
    start(names[0])
    engine.wait_until_whole(names)
    wait_for("the data is there", lambda: engine.ask(names[2], "GET", "key") == b"value")


def case_compose(engine):
    services = yaml.safe_load((FILES / "compose.yaml").read_text())["services"]
    names = [name for name in services if name != "certificates"]

    def start(name, label=None, command=None):
        mounts = {}
        for source, path, *flags in (each.split(":") for each in services[name]["volumes"]):
            mounts[path] = (FILES / source if source[0] == "." else engine.volume(source),
                            flags == ["ro"])
        engine.start(label or name, command or services[name]["command"], mounts,
                     dict.fromkeys(services[name].get("environment", ()), PASSWORD))

    start("certificates")
    engine.finish("certificates")
    expect_life_cycle(engine, names, start, engine.volume)
    expect_recovery(engine, names, start, engine.volume, lambda: start(
        names[0], "recover", ["cluster", "recover", "--force-single", "/conf/node.conf"]))


def case_kubernetes(engine):
    objects = {each["kind"]: each for name in ("kubernetes.yaml", "kubernetes-recover.yaml")
               for each in yaml.safe_load_all((FILES / name).read_text())}
    stateful_set = objects["StatefulSet"]["spec"]
    pods = ["%s-%d" % (objects["StatefulSet"]["metadata"]["name"], number)
            for number in range(stateful_set["replicas"])]
    names = ["%s.%s" % (pod, stateful_set["serviceName"]) for pod in pods]
    for name, text in objects["ConfigMap"]["data"].items():
        (engine.volume("conf") / name).write_text(text)
    engine.start("certificates", ["cluster", "certificates", "/data", *pods],
                 {"/data": (engine.volume("certificates"), False)}, {})
    engine.finish("certificates")
    (engine.volume("certificates") / "ca.key").unlink()
    for file in engine.volume("certificates").iterdir():
        os.chown(file, 0, 999)
        file.chmod(0o440)

    def volume_of(name):
        return engine.volume("data-" + name.partition(".")[0])

    def run(name, pod, data):
        container, = pod["containers"]
        variables = {each["name"]: name.partition(".")[0] if "fieldRef" in each["valueFrom"]
                     else PASSWORD for each in container.get("env", ())}
        sources = {"data": data, "conf": engine.volume("conf"),
                   "certificates": engine.volume("certificates")}
        mounts = {each["mountPath"]: (sources[each["name"]], each.get("readOnly", False))
                  for each in container["volumeMounts"]}
        engine.start(name, [re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], word)
                            for word in container["args"]], mounts, variables)

    def start(name):
        run(name, stateful_set["template"]["spec"], volume_of(name))

    def probe(name, kind):
        container, = stateful_set["template"]["spec"]["containers"]
        request = container[kind]["httpGet"]
        port, = (each["containerPort"] for each in container["ports"]
                 if each["name"] == request["port"])
        return get(port, request["path"], host=engine.addresses[name]).status

    start(names[0])
    wait_for("a waiting pod is alive", lambda: probe(names[0], "livenessProbe") == 200)
    expect("it is not ready", probe(names[0], "readinessProbe") == 503)
    engine.stop(names[0])
    expect_life_cycle(engine, names, start, volume_of)
    job = objects["Job"]["spec"]["template"]["spec"]
    claim = job["volumes"][-1]["persistentVolumeClaim"]["claimName"]
    expect_recovery(engine, names, start, volume_of,
                    lambda: run("recover", job, engine.volume(claim)))
    wait_for("all pods are ready",
             lambda: all(probe(name, "readinessProbe") == 200 for name in names))


def run_all(options):
    def run(case, folder):
        with contextlib.ExitStack() as cleanup:
            case(Engine(options.server, folder, cleanup))
    return run_cases(cases_in(globals()), run, options.only)


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run_all, options=[ONLY]))
