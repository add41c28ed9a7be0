#!/usr/bin/env python3
"""Runs redis-py's own tests of JSON and of Bloom filters against Redis 8.8 and against Holdfast.

This script is run by hand, because it needs Redis's modules. It downloads the tests with pip.

The outcomes must be the same on both servers. The script overrides the tests' check of
redis_version.

  json_bloom_redis_py.py --modules FOLDER [--cache FOLDER]
"""

import collections
import os
import subprocess
import sys
import tarfile
from xml.etree import ElementTree

from harness.cases import option, run_campaign
from harness.references import MODULES, redis_with_modules
from harness.server_process import REPOSITORY, ServerProcess, memory_only

VERSION = "8.2.1"
PACKAGES = ["pytest", "pytest-asyncio", "pytest-timeout", "packaging", "pybreaker", "redis-entraid",
            "ujson", "redis==" + VERSION]
# The other tests of that file also use other types of Redis's module.
BLOOM_TESTS = ("add", "insert", "scandump_and_loadchunk", "info", "card")
# The tests of FPHA ask for Redis 8.7, and Holdfast reports an older redis_version.
PLUGIN = """\
import pytest


@pytest.hookimpl(trylast=True)
def pytest_sessionstart(session):
    session.config.REDIS_INFO["version"] = "8.8.0"
"""


def install(cache):
    """Returns the folder of the library's sources."""
    sources = os.path.join(cache, "redis-" + VERSION)
    if not os.path.isdir(sources):
        pip = [sys.executable, "-m", "pip", "--quiet"]
        subprocess.run([*pip, "install", "--no-compile", "--target",
                        os.path.join(cache, "packages"), *PACKAGES], check=True)
        subprocess.run([*pip, "download", "--no-deps", "--no-binary", "redis", "--dest", cache,
                        "redis==" + VERSION], check=True)
        with tarfile.open(sources + ".tar.gz") as archive:
            archive.extractall(cache)
    with open(os.path.join(cache, "packages", "newer_version.py"), "w") as plugin:
        plugin.write(PLUGIN)
    return sources


def run_tests(sources, name, server, protocol):
    """Returns the outcome of each test, and leaves pytest's output beside the sources."""
    cache, url = os.path.dirname(sources), "redis://127.0.0.1:%d/0" % server.port
    report = os.path.join(cache, "%s-resp%d" % (name, protocol))
    with open(report + ".txt", "w") as output, open(report + ".xml", "w"):
        subprocess.run(
            [sys.executable, "-m", "pytest", "-q", "--tb=short", "-p", "newer_version",
             "--junit-xml", report + ".xml", "--redis-url", url, "--redis-mod-url", url,
             "--protocol", str(protocol), "tests/test_json.py",
             *("tests/test_bloom.py::test_bf_" + test for test in BLOOM_TESTS)],
            cwd=sources, env={**os.environ, "PYTHONPATH": os.path.join(cache, "packages")},
            stdout=output, stderr=subprocess.STDOUT, timeout=1200, check=False)
    outcomes = {}
    for case in ElementTree.parse(report + ".xml").iter("testcase"):
        tags = {child.tag for child in case}
        outcomes[case.get("classname"), case.get("name")] = (
            "failed" if tags & {"failure", "error"} else
            "skipped" if "skipped" in tags else "passed")
    counts = collections.Counter((file, outcome) for (file, _), outcome in outcomes.items())
    print("%s, RESP%d: %s" % (name, protocol, ", ".join(
        "%d of %s %s" % (count, *key) for key, count in sorted(counts.items()))), flush=True)
    return outcomes


def compare(options):
    problems = []
    with redis_with_modules(options.modules) as redis, \
            ServerProcess(options.server, memory_only(options.server)) as holdfast:
        sources = install(os.path.abspath(options.cache))
        for protocol in (2, 3):
            theirs = run_tests(sources, "Redis", redis, protocol)
            ours = run_tests(sources, "Holdfast", holdfast, protocol)
            if "passed" not in theirs.values():
                problems.append("no test passed with Redis; the output is in " + options.cache)
            problems += ["%s in RESP%d has %s with Redis, but %s with Holdfast"
                         % (test[1], protocol, outcome, ours.get(test, "not run"))
                         for test, outcome in theirs.items() if ours.get(test) != outcome]
    return problems


OPTIONS = [MODULES, option("--cache", default=os.path.join(REPOSITORY, "build", "redis-py-modules"),
                           help="where the tests and their output are kept (default: %(default)s)")]

if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, compare, options=OPTIONS))
