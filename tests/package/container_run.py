#!/usr/bin/env python3
"""Builds the container image with Podman, and uses it as docs/container.md describes.

It needs root, and .ci/full runs it. No registry is used: mmdebstrap makes the base image from the
Debian mirror that apt uses. The containers are on an internal network, which has no way out.
Only that of the getting-started page uses the machine's network, and it listens on loopback.
"""

import argparse
import contextlib
import hashlib
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/compat"))
import getting_started_test  # noqa: E402
from harness.cases import cases_in, run_cases  # noqa: E402
from harness.checks import PATIENCE_S, eventually, expect  # noqa: E402
from harness.resp import encode  # noqa: E402

PREFIX = "holdfast-test-%d" % os.getpid()
# Unlike crun, runc also supports machines that have both versions of cgroups.
PODMAN = ["podman", "--log-level", "error", "--runtime", "runc"]
# Podman's own default limits are higher than some machines permit.
LIMITS = ["--ulimit", "nofile=16384:16384", "--ulimit", "nproc=16384:16384"]
PASSWORD = "s3cret \"'\\ $x #"


def podman(*words, stdin=b"", status=0):
    """Returns the output. With `status` None, the command may fail."""
    done = subprocess.run([*PODMAN, *map(str, words)], input=stdin, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=3600)
    output = done.stdout.decode(errors="replace").strip()
    expect("podman %s ends with %s, not %d: %s" % (words, status, done.returncode, output[-3000:]),
           status in (None, done.returncode))
    return output


def make_base(folder):
    mirror = subprocess.check_output(
        ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Release: bookworm",
         "Component: main", "Identifier: Packages"], text=True).split()[0]
    subprocess.run(["mmdebstrap", "--quiet", "--variant=minbase", "bookworm",
                    f"{folder}/base.tar", mirror], check=True)
    podman("import", f"{folder}/base.tar", f"{PREFIX}-base")
    return f"{PREFIX}-base"


def build_image(options, cleanup):
    with tempfile.TemporaryDirectory() as folder:
        base = options.base or make_base(folder)
        if not options.base:
            cleanup.callback(podman, "rmi", base)
        replaced = []
        if options.build_folder:
            subprocess.run([ROOT / "tools/packaging/container/collect", options.build_folder,
                            f"{folder}/stage/out"], check=True)
            replaced = ["--build-context", f"build={folder}/stage"]
        podman("build", "--format", "docker", "--pull-never", "--network", "host", "--layers=false",
               *LIMITS, "--build-arg", f"BASE={base}", *replaced, "--tag", PREFIX, ROOT)
    cleanup.callback(podman, "rmi", PREFIX)
    return PREFIX


class Containers:
    """The containers and volumes of one case."""

    def __init__(self, image, cleanup):
        self.image = image
        self.cleanup = cleanup

    def volume(self, name="data"):
        podman("volume", "create", f"{PREFIX}-{name}")
        self.cleanup.callback(podman, "volume", "rm", f"{PREFIX}-{name}")
        return ["-v", f"{PREFIX}-{name}:/data"]

    def once(self, options, *command, status=0):
        return podman("run", "--rm", "--network", PREFIX, *LIMITS, *options, self.image, *command,
                      status=status)

    def start(self, name, options, *command, wait=True):
        name = f"{PREFIX}-{name}"
        self.cleanup.callback(podman, "rm", "--force", "--volumes", "--time", "0", name)
        podman("run", "-d", "--name", name, "--network", PREFIX, *LIMITS, *options, self.image,
               *command)
        if wait:
            wait_until_healthy(name)
        return name

    def ping_from_outside(self, name, *options):
        return self.once([], "redis-cli", "-h", name, *options, "PING", status=None)


def wait_until_healthy(name):
    def healthy():
        state = podman("inspect", "--format", "{{.State.Status}}", name)
        expect("the container runs: " + podman("logs", name), state == "running")
        return podman("healthcheck", "run", name, status=None) == ""
    eventually("the container becomes healthy", healthy, PATIENCE_S, longest_pause_s=0.5)


def cli(name, *words, stdin=b""):
    return podman("exec", "-i", name, "redis-cli", "--no-auth-warning", *words, stdin=stdin)


def stop(name):
    podman("stop", "--time", "600", name)
    expect("the container ends with status 0: " + podman("logs", name),
           podman("inspect", "--format", "{{.State.ExitCode}}", name) == "0")


def case_main_job(containers, folder):
    values = {f"key:{i}": hashlib.shake_128(b"%d" % i).hexdigest(5000) for i in range(15_000)}
    options = [*containers.volume(), "-m", "128m", "--read-only", "--cap-drop", "ALL"]

    def expect_values(name):
        reads = "".join(f"GET {key}\n" for key in values).encode()
        expect("all values are there", cli(name, stdin=reads).split() == list(values.values()))

    name = containers.start("first", options)
    expect("no process runs as root", set(podman("top", name, "huser").split()[1:]) == {"999"})
    expect("maxmemory follows the limit",
           cli(name, "CONFIG", "GET", "maxmemory").split()[1] == str(56 << 20))
    cli(name, "--pipe", stdin=b"".join(encode("SET", *pair) for pair in values.items()))
    expect("keys are spilled", re.search(r"cold_keys:[1-9]", cli(name, "INFO", "tiering")))
    podman("kill", name)
    podman("wait", name)
    containers.once(options, "aof-check", "/data")
    name = containers.start("second", options)
    expect_values(name)
    cli(name, "SET", "last", "x" * 1000)
    stop(name)
    expect("the final snapshot leaves nothing to replay",
           re.search(r"\b0 commands", containers.once(options, "aof-check", "/data")))
    name = containers.start("third", options, "--maxmemory", "20mb")
    expect("a given maxmemory is kept",
           cli(name, "CONFIG", "GET", "maxmemory").split()[1] == str(20 << 20))
    expect_values(name)
    expect("the last write is there", cli(name, "STRLEN", "last") == "1000")


def case_getting_started(containers, folder):
    name = f"{PREFIX}-demo"
    containers.cleanup.callback(podman, "rm", "--force", "--volumes", "--time", "0", name)
    podman("run", "-dit", "--name", name, "--network", "host", *LIMITS, containers.image, "bash")
    # The shell's output is a terminal, as for a reader, but it shows neither prompts nor its input.
    shell = [*PODMAN, "exec", "-i", name, "sh", "-c",
             "script -qfc 'bash -o pipefail <&3' /dev/null 3<&0 </dev/null"]
    problems = getting_started_test.follow(
        getting_started_test.read_page(),
        lambda folder: getting_started_test.Terminals(folder, [*PODMAN, "exec", name], shell))
    expect("the page holds in a container: %s" % problems, not problems)


def case_network(containers, folder):
    closed = containers.start("closed", [])
    expect("the remedy is named", "HOLDFAST_PASSWORD" in containers.ping_from_outside(closed))
    opened = containers.start("open", [], "redis-server", "--protected-mode", "no")
    output = containers.ping_from_outside(opened)  # Podman may add warnings of its own.
    expect("it opens if asked: " + output, "PONG" in output.splitlines())


def case_password_and_port(containers, folder):
    Path(folder, "password").write_text(PASSWORD + "\n")
    Path(folder, "redis.conf").write_text("port 7000\ndaemonize yes\ndir ./\n")
    os.chmod(folder, 0o755)
    name = containers.start("secret", ["-v", f"{folder}:/conf:ro", "-e",
                                       "HOLDFAST_PASSWORD_FILE=/conf/password"], "/conf/redis.conf")
    expect("a login is needed", "NOAUTH" in containers.ping_from_outside(name, "-p", "7000"))
    expect("the password works",
           "PONG" in containers.ping_from_outside(name, "-p", "7000", "-a", PASSWORD).splitlines())
    expect("the port changes",
           cli(name, "-p", "7000", "-a", PASSWORD, "CONFIG", "SET", "port", "7001") == "OK")
    podman("healthcheck", "run", name)
    expect("the password is hidden", "s3cret" not in podman("top", name) + podman("logs", name))


def case_loading(containers, folder):
    Path(folder, "appendonly.aof").write_bytes(
        encode("SETBIT", "bits", 1 << 27, 1) + encode("BITOP", "NOT", "bits", "bits") * 100_000)
    name = containers.start("loading", ["-v", f"{folder}:/data", "--user", "0"], wait=False)
    eventually("the check says that the server is loading",
               lambda: "loading" in podman("exec", name, "holdfast-server", "health", status=1),
               PATIENCE_S, longest_pause_s=0.5)
    podman("healthcheck", "run", name, status=None)
    expect("the container counts as starting",
           podman("inspect", "--format", "{{.State.Health.Status}}", name) == "starting")
    stop(name)


def case_users(containers, folder):
    volume = containers.volume()
    stop(containers.start("other", [*volume, "--user", "1234"]))
    expect("another user's volume is refused with advice",
           "--user 1234:" in containers.once(volume, status=1))
    os.chown(folder, 1000, 1000)
    mount = ["-v", f"{folder}:/data"]
    expect("another user's directory is refused with advice",
           "--user 1000:1000" in containers.once(mount, status=1))
    for user in ("0", "1000:1000"):
        name = containers.start("as-" + user[:4], [*mount, "--user", user])
        expect("a snapshot is written", cli(name, "SAVE") == "OK")
        stop(name)
    containers.once([*mount, "--user", "0"], "chown", "-R", "999:999", "/data")
    containers.start("usual", mount)


def case_cluster(containers, folder):
    nodes = [f"{PREFIX}-node{i}" for i in (1, 2, 3)]
    os.chown(folder, 999, 999)
    containers.once(["-v", f"{folder}:/certs"], "cluster", "certificates", "/certs", *nodes)
    for i, node in enumerate(nodes, 1):
        Path(folder, f"{node}.conf").write_text(
            f"cluster-announce-hostname {node}\ncluster-tls-ca-cert-file /conf/ca.crt\n"
            f"cluster-tls-cert-file /conf/{node}.crt\ncluster-tls-key-file /conf/{node}.key\n")
        options = [*containers.volume(f"node{i}"), "-v", f"{folder}:/conf:ro",
                   "-e", f"HOLDFAST_PASSWORD={PASSWORD}"]
        verb = ["init"] if i == 1 else ["join", f"{nodes[0]}:16379"]
        containers.once(options, "cluster", *verb, f"/conf/{node}.conf")
        containers.start(f"node{i}", options, f"/conf/{node}.conf")
    eventually("all nodes vote",
               lambda: "raft_voters:3" in cli(nodes[0], "-a", PASSWORD, "CLUSTER", "INFO"),
               PATIENCE_S, longest_pause_s=0.5)
    podman("exec", nodes[1], "holdfast-server", "cluster", "status", f"/conf/{nodes[1]}.conf")
    expect("a follower takes a write", cli(nodes[1], "-a", PASSWORD, "SET", "key", "1") == "OK")
    stop(nodes[0])
    eventually("the others serve", lambda: cli(nodes[2], "-a", PASSWORD, "GET", "key") == "1",
               PATIENCE_S, longest_pause_s=0.5)
    podman("start", nodes[0])
    wait_until_healthy(nodes[0])


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--base", help="a local image of Debian 12 to build on")
    parser.add_argument("--build-folder", help="use the programs of this build; compile nothing")
    parser.add_argument("--image", help="test this image instead of building one")
    parser.add_argument("--only", default="", help="run the cases whose names contain this")
    options = parser.parse_args()
    subprocess.run([ROOT / "tools/install-packages", "--named", "podman", "buildah", "netavark",
                    "runc", "aardvark-dns", "iptables", "mmdebstrap"], check=True)
    with contextlib.ExitStack() as cleanup:
        image = options.image or build_image(options, cleanup)
        podman("network", "create", "--internal", PREFIX)
        cleanup.callback(podman, "network", "rm", PREFIX)

        def run(case, folder):
            with contextlib.ExitStack() as case_cleanup:
                case(Containers(image, case_cleanup), folder)

        return 1 if run_cases(cases_in(globals()), run, options.only) else 0


if __name__ == "__main__":
    sys.exit(main())
