"""How to install and run the cluster tests of each client library, and the cluster that they need.

A suite is installed into a folder of its own. Its command runs there, and writes JUnit reports
into the folder `reports`. The versions are those of shard_clients_test.py.
"""

import glob
import os
import shutil
import sys
import tarfile
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from harness.installing import Command, Place, install_maven, install_npm, install_pip, run_tool

THREE_EQUAL_SHARES = (0, 5461, 10923)
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


@dataclass(frozen=True)
class Layout:
    """The ports are consecutive: first those of all masters, and then those of their replicas."""

    first_port: int
    first_slots: tuple[int, ...]  # Each master's range of slots begins at one of these.
    replicas: int = 1
    password: str = ""
    standalone_ports: tuple[int, ...] = ()  # The suite also needs servers outside the cluster.

    def shards(self) -> list[list[int]]:
        """The ports of each master and its replicas."""
        masters = len(self.first_slots)
        return [[self.first_port + master + masters * copy for copy in range(self.replicas + 1)]
                for master in range(masters)]


@dataclass(frozen=True)
class Suite:
    name: str
    layout: Layout
    install: Callable[[Place, str], None]  # The second argument is the folder of the checkouts.
    command: Command


def copy_tests(place: Place, checkouts: str, name: str, tag: str, tests: str) -> None:
    """Copies a folder of the library's repository, because its package does not have the tests."""
    checkout = os.path.join(checkouts, "%s-%s" % (name, tag))
    if not os.path.isdir(checkout):
        run_tool(place, "git", "clone", "--depth", "1", "--branch", tag,
                 "https://github.com/redis/" + name, checkout)
    shutil.copytree(os.path.join(checkout, tests), os.path.join(place.folder, tests))


def install_redis_py(place: Place, _: str) -> None:
    install_pip(Place(os.path.join(place.folder, "packages"), place.timeout_s), [
        "pytest", "pytest-asyncio", "pytest-timeout", "packaging", "pybreaker", "redis-entraid",
        "opentelemetry-sdk", "redis==8.2.1"])
    run_tool(place, sys.executable, "-m", "pip", "download", "--no-deps", "--no-binary", "redis",
             "redis==8.2.1")
    with tarfile.open(os.path.join(place.folder, "redis-8.2.1.tar.gz")) as archive:
        archive.extractall(place.folder)


def install_ioredis(place: Place, checkouts: str) -> None:
    copy_tests(place, checkouts, "ioredis", "v5.9.3", "test/cluster")
    install_npm(place, ["ioredis@5.9.3", "mocha@9.2.2", "chai@4.3.6", "ts-node@10.9.2",
                        "typescript@4.9.5"])
    os.symlink("node_modules/ioredis/built", os.path.join(place.folder, "lib"))


# With RE_CLUSTER, the suite does not form a cluster. It then only lacks the IDs of the nodes.
GO_SETUP = """package redis_test

import "context"

var ctx = context.Background()

func init() {
\tif err := collectNodeInformation(ctx, cluster); err != nil {
\t\tpanic(err)
\t}
}
"""


def install_go_redis(place: Place, _: str) -> None:
    modules = os.path.join(place.folder, "modules")
    run_tool(place, "env", "GOMODCACHE=" + modules, "GOFLAGS=-modcacherw",
             "go", "mod", "download", "github.com/redis/go-redis/v9@v9.14.1")
    source = os.path.join(modules, "github.com/redis/go-redis/v9@v9.14.1")
    for path in glob.glob(os.path.join(source, "*_test.go")):
        if os.path.basename(path) not in ("main_test.go", "export_test.go", "osscluster_test.go"):
            os.remove(path)
    with open(os.path.join(source, "setup_test.go"), "w") as setup:
        setup.write(GO_SETUP)
    run_tool(Place(source, place.timeout_s), "go", "test", "-c", "-vet=off",
             "-o", os.path.join(place.folder, "suite"))


def compile_java(place: Place, packages: Sequence[str], patterns: Sequence[str]) -> None:
    """Compiles the test classes that match, and those that they use, for the released library."""
    install_maven(place, packages)
    sources = [path for pattern in patterns
               for path in glob.glob(os.path.join(place.folder, "src/test/java", pattern))]
    run_tool(place, "javac", *("-J" + flag for flag in JAVA[1:]), "-proc:none", "-parameters",
             "-encoding", "UTF-8", "-cp", "jars/*", "-sourcepath", "src/test/java",
             "-d", "classes", *sources)


def install_jedis(place: Place, checkouts: str) -> None:
    copy_tests(place, checkouts, "jedis", "v6.0.0", "src/test")
    compile_java(place, [
        "redis.clients:jedis:6.0.0", "org.slf4j:slf4j-simple:1.7.36", "org.hamcrest:hamcrest:3.0",
        "org.junit.platform:junit-platform-console-standalone:1.13.4",
        "org.mockito:mockito-core:4.11.0", "org.awaitility:awaitility:4.3.0",
    ], ["redis/clients/jedis/" + pattern for pattern in (
        "commands/CommandsTestsParameters.java", "commands/unified/cluster/*.java",
        "prefix/JedisCluster*.java", "csc/JedisCluster*.java")])


def install_lettuce(place: Place, checkouts: str) -> None:
    copy_tests(place, checkouts, "lettuce", "6.7.1.RELEASE", "src/test")
    compile_java(place, [
        "io.lettuce:lettuce-core:6.7.1.RELEASE", "io.projectreactor:reactor-test:3.6.6",
        "org.junit.platform:junit-platform-console-standalone:1.10.2",
        "org.assertj:assertj-core:3.25.3", "org.awaitility:awaitility:4.2.2",
        "org.mockito:mockito-core:4.9.0", "javax.enterprise:cdi-api:2.0.SP1",
        "org.apache.commons:commons-lang3:3.13.0", "org.apache.commons:commons-pool2:2.12.0",
        "com.fasterxml.jackson.core:jackson-databind:2.17.0",
    ], ["io/lettuce/core/cluster/%sIntegrationTests.java" % pattern for pattern in (
        "commands/*", "commands/reactive/*", "pubsub/*", "AdvancedCluster*", "ByteCodec*",
        "ClusterCommand", "ClusterReactiveCommand", "CommandSet", "NodeSelection*",
        "RedisClusterClient", "RedisClusterReadFrom", "RedisReactiveClusterClient", "Scan*")])


def junit(classes: str) -> Command:
    return Command([*JAVA, "-cp", "jars/*:classes:src/test/resources",
                    "org.junit.platform.console.ConsoleLauncher", "execute", "--disable-banner",
                    "--disable-ansi-colors", "--scan-classpath", "classes",
                    "--config", "junit.jupiter.execution.timeout.default=30s",
                    "--include-classname", classes, "--reports-dir", "reports"], {})


SUITES = (
    Suite("redis-py", Layout(16379, THREE_EQUAL_SHARES), install_redis_py, Command(
        [sys.executable, "-m", "pytest", "-q", "--tb=short", "--junit-xml=reports/report.xml",
         "--redis-url=redis://127.0.0.1:16379/0", "-m", "onlycluster and not redismod and not ssl",
         *("redis-8.2.1/tests/test_%s.py" % subject for subject in (
             "cluster", "cluster_transaction", "pubsub", "scripting", "function",
             "keyspace_notifications"))], {"PYTHONPATH": "packages"})),
    Suite("jedis", Layout(7479, THREE_EQUAL_SHARES, replicas=0, password="cluster"), install_jedis,
          junit(".*Cluster.*Test")),
    Suite("lettuce", Layout(7379, (0, 12000), standalone_ports=(6479,)), install_lettuce,
          junit(r"io\.lettuce\.core\.cluster\..*IntegrationTests")),
    # The skipped specifications use standalone servers.
    Suite("go-redis", Layout(16600, THREE_EQUAL_SHARES), install_go_redis, Command(
        ["./suite", "-test.run=TestGinkgoSuite", "-ginkgo.no-color", "-ginkgo.seed=1",
         "-ginkgo.junit-report=reports/report.xml",
         "-ginkgo.skip=(with|and) ClusterSlots [^w]|ClusterSlots works|without valid nodes"],
        {"RE_CLUSTER": "true", "REDIS_VERSION": "7.2"})),
    Suite("ioredis", Layout(3000, THREE_EQUAL_SHARES), install_ioredis, Command(
        ["node_modules/.bin/mocha", "--exit", "--timeout", "8000", "--require", "ts-node/register",
         "--reporter", "xunit", "--reporter-option", "output=reports/report.xml",
         "test/cluster/basic.ts", "test/cluster/cluster_subscriber_group.ts"],
        {"TS_NODE_TRANSPILE_ONLY": "true", "TS_NODE_COMPILER_OPTIONS":
         '{"target": "es2019", "module": "commonjs", "moduleResolution": "node"}'})),
)
