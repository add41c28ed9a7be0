"""Turns the samples of the benchmark into figures, and prints them as tables, JSON or a chart."""

import argparse
import json
import statistics
import sys
from collections.abc import Callable
from typing import Any

from compare import ratio, table
from harness.slow_disk import Speed
from plots import draw_bars

from .disk_use import DiskUse
from .server import BASELINE, HOLDFAST, KVROCKS, QUIET_SECONDS, Background, Sample
from .workloads import BATCH, CLIENTS, LONGEST_START_SECONDS, SLOW_DISK_TARGETS, Workload

MB = 2**20
Figures = dict[str, Any]
SUMMARY: dict[str, Callable[[Figures], str]] = {
    "Thousand commands per second": lambda one: "%.0f" % (one["rate"] / 1000),
    "CPU per command, µs": lambda one: "%.0f" % one["cpu_us"],
    "p99, ms": lambda one: "%.0f" % one["p99_ms"][0],
    "Peak RSS, MB": lambda one: "%.0f" % (one["peak_rss_bytes"] / MB),
    "Peak disk space, MB": lambda one: format(
        (one["peak_disk"]["tier"] + one["peak_disk"]["log"]) / MB, ",.0f")}
SUMMARY_OF_SLOW_DISK: dict[str, Callable[[Figures], str]] = {
    "Commands per second": lambda one: format(one["rate"], ",.0f"),
    "Reads per command": lambda one: "%.2f" % one["read_requests"],
    "KB read per command": lambda one: "%.1f" % (one["read_bytes"] / 1024),
    **{name: SUMMARY[name] for name in ("CPU per command, µs", "p99, ms")}}


def progress(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def figures_of(samples: list[Sample], after: Background, is_fill: bool) -> Figures:
    """The parts of a fill differ, so they are summed, and their p99 is that of the worst part."""
    commands = sum(one.commands for one in samples)
    seconds = sum(one.seconds for one in samples)
    rates = [one.commands / one.seconds for one in samples]
    cpu = [one.used.cpu_seconds / one.commands for one in samples]
    used = [one.used for one in samples] + [after.used]
    peak = after.peak_disk
    for one in samples:
        peak = peak.highest(one.peak_disk)
    return {
        "rate": commands / seconds if is_fill else statistics.median(rates),
        "rates": rates,
        "rate_with_background": commands / (seconds + after.busy_seconds),
        "background_seconds": after.busy_seconds,
        "cpu_us": 1e6 * (sum(one.cpu_seconds for one in used[:-1]) / commands if is_fill
                         else statistics.median(cpu)),
        "cpu_us_with_background": 1e6 * sum(one.cpu_seconds for one in used) / commands,
        "p99_ms": [1e3 * (max(p99s) if is_fill else statistics.median(p99s))
                   for p99s in zip(*(one.p99_seconds for one in samples))],
        "peak_rss_bytes": max(after.peak_rss_bytes, *(one.peak_rss_bytes for one in samples)),
        "written_bytes": sum(one.written_bytes for one in used) / commands,
        "cancelled_bytes": sum(one.cancelled_bytes for one in used) / commands,
        "read_bytes": sum(one.read_bytes for one in used) / commands,
        "read_requests": sum(one.read_requests for one in used) / commands,
        "peak_disk": peak._asdict(),
        "disk_after": after.disk._asdict()}


def verdict(target: float, met: bool) -> str:
    return "%g %s" % (target, "met" if met else "MISSED")


class Report:
    """Prints each row of the main table at once, and the smaller tables in finish()."""

    def __init__(self, arguments: argparse.Namespace) -> None:
        self.arguments = arguments
        self.idle_rows: list[list[str]] = []
        self.start_rows: list[list[str]] = []
        self.beside_kvrocks: dict[str, tuple[Figures, Figures]] = {}
        table("Data beyond memory, %d clients, %d commands a batch, %s values"
              % (CLIENTS, BATCH, arguments.values),
              ["Workload", "Server", "Commands/s", "With background", "Ratios to Kvrocks", "Target",
               "CPU us/command", "With background", "p99 ms", "p99 target", "Peak RSS MB",
               "Bytes written/command", "Bytes read/command", "Peak tier MB", "Peak log MB"], [])

    def record(self, kind: str, server: str, figures: Figures) -> None:
        if not self.arguments.json:
            return
        settings = {name: getattr(self.arguments, name) for name in
                    ("values", "scale", "memory", "page_cache", "rounds", "seconds",
                     "idle_seconds")}
        with open(self.arguments.json, "a") as file:
            print(json.dumps({"kind": kind, "server": server, **settings, **figures}), file=file)

    def targets_of(self, workload: Workload,
                   speed: Speed | None) -> tuple[float | None, float | None]:
        """Returns the targets for throughput and p99. They assume the usual data per memory."""
        arguments = self.arguments
        if arguments.scale != arguments.memory / 64:
            return None, None
        if speed:
            has_target = workload.work == "get" and speed == Speed(0.0005, speed.reads_per_second)
            return SLOW_DISK_TARGETS.get(speed.reads_per_second) if has_target else None, None
        if arguments.values == "json" and not arguments.page_cache:
            return workload.target, workload.p99_target
        return (1 if workload.target and workload.target > 1 else None), None

    def add_workload(self, workload: Workload, title: str, figures: dict[str, Figures],
                     speed: Speed | None) -> None:
        peer = figures.get(KVROCKS)
        if peer and HOLDFAST in figures and not workload.beside:
            self.beside_kvrocks[title] = figures[HOLDFAST], peer
        for name in self.arguments.binaries:
            row = [title if name == HOLDFAST else "", name]
            if name in figures:
                targets = self.targets_of(workload, speed) if name == HOLDFAST else (None, None)
                row += self.cells(figures[name], peer, *targets)
                self.record("workload", name, {"workload": workload.name, "target": targets[0],
                                               "p99_target": targets[1], **figures[name],
                                               "slow_disk": speed and speed._asdict()})
            else:
                row += ["the fill timed out"] + ["-"] * 12
            print("| " + " | ".join(row) + " |", flush=True)

    @staticmethod
    def cells(own: Figures, peer: Figures | None, target: float | None,
              p99_target: float | None) -> list[str]:
        ratios = speed = latency = "-"
        if peer:
            both = [own[rate] / peer[rate] for rate in ("rate", "rate_with_background")]
            ratios = "%.2f; %.2f" % tuple(both)
            if target:
                speed = verdict(target, min(both) >= target)
            if p99_target:
                pairs = zip(own["p99_ms"], peer["p99_ms"])
                latency = verdict(p99_target, all(a <= b * p99_target for a, b in pairs))
        return [format(own["rate"], ",.0f"), format(own["rate_with_background"], ",.0f"),
                ratios, speed, "%.1f" % own["cpu_us"], "%.1f" % own["cpu_us_with_background"],
                "; ".join("%.1f" % p99 for p99 in own["p99_ms"]), latency,
                "%.0f" % (own["peak_rss_bytes"] / MB), format(own["written_bytes"], ",.0f"),
                format(own["read_bytes"], ",.0f"), "%.0f" % (own["peak_disk"]["tier"] / MB),
                "%.0f" % (own["peak_disk"]["log"] / MB)]

    def add_idle_disk(self, after: str, disks: dict[str, DiskUse]) -> None:
        baseline = disks.get(BASELINE, DiskUse())
        for name, disk in disks.items():
            self.record("idle_disk", name, {"after": after, **disk._asdict()})
            self.idle_rows.append([after, name, *("%.0f" % (size / MB) for size in disk),
                                   ratio(disk.tier, baseline.tier),
                                   ratio(disk.live, baseline.live)])

    def add_start(self, workload: Workload, seconds: float) -> None:
        progress("%s: the start after kill -9 took %.2f s" % (workload.name, seconds))
        self.record("start", HOLDFAST, {"workload": workload.name, "start_seconds": seconds,
                                        "load_seconds": self.arguments.kill_after})
        self.start_rows.append([workload.name, "%.2f" % seconds,
                                verdict(LONGEST_START_SECONDS, seconds <= LONGEST_START_SECONDS)])

    def summarize(self) -> None:
        """Prints the table of docs/performance.md, and draws its chart."""
        pairs = self.beside_kvrocks
        columns = SUMMARY_OF_SLOW_DISK if self.arguments.speeds else SUMMARY
        table("Holdfast's figure, and then that of Kvrocks", ["Workload", *columns],
              [[title, *(" / ".join(map(cell, pair)) for cell in columns.values())]
               for title, pair in pairs.items()])
        if self.arguments.plot:
            draw_bars(self.arguments.plot,
                      "Holdfast's rate divided by that of Kvrocks (more is better)", list(pairs),
                      {name: [own[rate] / peer[rate] for own, peer in pairs.values()]
                       for name, rate in (("During the load", "rate"),
                                          ("With background work", "rate_with_background"))},
                      ".2f", reference=1)

    def finish(self) -> None:
        print("\nThe rate, the first CPU time and p99 are medians of %d rounds of %g s, and a "
              "fill's row covers the whole fill. The figures with background work and the bytes "
              "are totals over all rounds and the work that followed them. A target is met if both "
              "ratios reach it." % (self.arguments.rounds, self.arguments.seconds))
        table("Disk space after %g quiet seconds" % max(self.arguments.idle_seconds, QUIET_SECONDS),
              ["After", "Server", "Tier MB", "Without checkpoints MB", "Log MB",
               "Tier by baseline's", "Without checkpoints"], self.idle_rows)
        if self.start_rows:
            table("Holdfast's start after kill -9, after %g s of load" % self.arguments.kill_after,
                  ["Workload", "Seconds", "Target"], self.start_rows)
        if self.beside_kvrocks:
            self.summarize()
