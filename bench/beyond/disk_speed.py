"""The options with which a benchmark runs its servers on the disk of harness/slow_disk.py."""

import argparse

from harness.slow_disk import Speed


def add_slow_disk_arguments(parser: argparse.ArgumentParser, several: bool) -> None:
    parser.add_argument("--slow-disk", type=int, nargs="+" if several else 1, default=[],
                        metavar="READS", help="runs on the model of a disk that serves so many "
                        "reads a second" + ("; each number gets its own rows" if several else ""))
    parser.add_argument("--latency-ms", type=float, default=0.5,
                        help="the time that a read of the slow disk takes (default: 0.5)")
    parser.add_argument("--disk-mb-per-second", type=int, default=0, metavar="MB",
                        help="limits the bytes that the slow disk reads (default: no limit)")


def speeds_of(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> list[Speed]:
    """Returns no speed if the servers are to use the real disk."""
    if min([arguments.latency_ms, *arguments.slow_disk]) <= 0 or arguments.disk_mb_per_second < 0:
        parser.error("--slow-disk, --latency-ms and --disk-mb-per-second must be positive")
    return [Speed(arguments.latency_ms / 1000, reads, arguments.disk_mb_per_second << 20)
            for reads in arguments.slow_disk]


def describe(speed: Speed) -> str:
    bandwidth = f" and {speed.bytes_per_second >> 20:,} MB" if speed.bytes_per_second else ""
    return f"{speed.latency_s * 1000:g} ms, {speed.reads_per_second:,} reads{bandwidth} a second"
