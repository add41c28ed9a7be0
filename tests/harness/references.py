"""Finds the Valkey and Redis 8 servers that tools/dev/install-references has installed."""

import os
import sys

from harness import skips
from harness.cases import option
from harness.server_process import REPOSITORY, ServerProcess, first_program

MODULES = option("--modules", default=os.environ.get("HOLDFAST_REDIS_MODULES"), metavar="FOLDER",
                 help="the folder with rejson.so and redisbloom.so of Redis 8.8 "
                      "(default: $HOLDFAST_REDIS_MODULES)")


def valkey_server():
    """The default path of the reference, or None if there is none."""
    return os.environ.get("HOLDFAST_VALKEY_SERVER") or first_program(
        [os.path.join(REPOSITORY, "build", "valkey", "bin", "valkey-server")])


def redis8_server():
    """The path of a redis-server 8.8, or None if there is none."""
    return os.environ.get("HOLDFAST_REDIS8_SERVER") or first_program(
        [os.path.join(REPOSITORY, "build", "redis8", "bin", "redis-server")])


def skip_redis8():
    skips.skip("redis8", "no redis-server 8.8 was found; run tools/dev/install-references, or set "
                         "$HOLDFAST_REDIS8_SERVER")


def skip_valkey():
    skips.skip("valkey", "no valkey-server was found; run tools/dev/install-references, or "
                         "give --reference or $HOLDFAST_VALKEY_SERVER")


def redis_with_modules(modules, flags=("--save", ""), **options):
    """Ends the program if Redis or a module is missing."""
    binary = redis8_server()
    if not binary:
        sys.exit("Redis 8.8 is missing: run tools/dev/install-references")
    paths = [os.path.abspath(os.path.join(modules or "", name))
             for name in ("rejson.so", "redisbloom.so")]
    if not modules or not all(map(os.path.isfile, paths)):
        sys.exit("--modules must name a folder with rejson.so and redisbloom.so")
    loads = [word for path in paths for word in ("--loadmodule", path)]
    return ServerProcess(binary, [*loads, "--crash-log-enabled", "no", *flags], **options)
