"""Runs the seeds of a swarm test side by side, each in a worker process."""

import argparse
import collections
import concurrent.futures
import itertools
import signal
import sys
import time

from harness.server_process import add_server_argument, server_under_test

# `kind` is that of the seed's finding, or None.
Result = collections.namedtuple("Result", "seed kind report counts")


def parse_seeds(text):
    """N means 1 to N, A-B a range, and A- every seed from A on."""
    first, dash, last = text.partition("-")
    if not dash:
        first, last = "1", first
    if not last:
        return itertools.count(int(first))
    if int(last) < int(first):
        raise argparse.ArgumentTypeError("%s names no seed" % text)
    return range(int(first), int(last) + 1)


def run_seeds(run_seed, seeds, options):
    """Yields each result, and starts no more seeds after a finding or when the time is up."""
    deadline = time.monotonic() + (options.seconds or float("inf"))
    running = set()
    with concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
        while True:
            if time.monotonic() < deadline:
                running |= {pool.submit(run_seed, seed, options)
                            for seed in itertools.islice(seeds, options.jobs - len(running))}
            if not running:
                return
            done, running = concurrent.futures.wait(running, return_when="FIRST_COMPLETED")
            for future in done:
                if future.result().kind and not options.keep_going:
                    deadline = 0
                yield future.result()


def leave(*_):
    """Lets running seeds kill their servers and remove their files, undisturbed by more signals."""
    signal.signal(signal.SIGTERM, lambda *_: None)
    sys.exit(1)


def run_chosen_seeds(run_seed, options, default_seeds, progress_every):
    """Runs the seeds that --seed, --seeds and --repeat choose, and prints each finding.

    Returns the sum of the counts, the failed seeds by the kind of their finding, and the first
    lines of the first three reports. The caller prints those lines last, because the summary of CI
    shows only the end of the output."""
    signal.signal(signal.SIGTERM, leave)
    chosen = vars(options).pop("seeds") or parse_seeds("1-" if options.seconds else default_seeds)
    if options.seed is not None:
        chosen = [options.seed]
    seeds = (seed for seed in chosen for _ in range(options.repeat))
    counts, found, causes = collections.Counter(), collections.defaultdict(list), []
    for result in run_seeds(run_seed, seeds, options):
        counts.update(result.counts, seeds=1)
        if result.kind:
            found[result.kind].append(result.seed)
            causes.append(result.report.partition("\n")[0])
            print(result.report, flush=True)
        if counts["seeds"] % progress_every == 0:
            print("%d seeds so far" % counts["seeds"], flush=True)
    return counts, found, causes[:3]


def parse_campaign(description, default_seeds, options=()):
    """Reads the command line of a swarm test. `options` come from `option` in cases.py."""
    parser = argparse.ArgumentParser(description=description,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add_server_argument(parser)
    parser.add_argument("--seeds", type=parse_seeds, default=default_seeds, help="N, A-B or A-")
    parser.add_argument("--seconds", type=float, default=0, help="start no seed after this time")
    parser.add_argument("--jobs", type=int, default=2, help="seeds that run at the same time")
    parser.add_argument("--keep-going", action="store_true", help="do not stop at a finding")
    for name, settings in options:
        parser.add_argument(name, **settings)
    parsed = parser.parse_args()
    parsed.server = server_under_test(parsed)
    return parsed


def report_campaign(run_seed, options):
    """Runs the seeds, prints their findings and counts, and returns whether any has failed."""
    signal.signal(signal.SIGTERM, leave)
    counts, failed = collections.Counter(), []
    for result in run_seeds(run_seed, iter(vars(options).pop("seeds")), options):
        counts.update(result.counts, seeds=1)
        if result.kind:
            failed.append(result.seed)
            print(result.report, flush=True)
    print(", ".join(f"{name}: {count}" for name, count in sorted(counts.items())))
    print(f"FAILED in {sorted(failed)}" if failed else "no findings")
    return bool(failed)
