"""Runs the seeds of a swarm test side by side, each in a worker process."""

import argparse
import collections
import concurrent.futures
import itertools
import signal
import sys
import time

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
