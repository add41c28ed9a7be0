"""Repeats a measurement of several servers until a difference of 5% between their rates would show.

In each round every server has one turn. A ratio is taken within each round, which cancels most of
the drift in the machine's speed.
"""

import math
import random
import statistics
from collections.abc import Callable, Iterable
from typing import NamedTuple, TypeVar

Side = TypeVar("Side")
Sample = dict[str, float]

LEAST_ROUNDS = 15  # With fewer, a spread that is small by chance would often end the run.
WANTED_MARGIN = 0.04


class Ratio(NamedTuple):
    value: float
    margin: float  # This is half of the 95% confidence interval, as a fraction of the value.

    def __str__(self) -> str:
        return f"{self.value:.2f}" + (f" ± {self.margin:.1%}" if self.margin < math.inf else "")


def paired_ratio(first: list[Sample], second: list[Sample], name: str) -> Ratio:
    """Returns the geometric mean of the ratios of one figure in each round."""
    logs = [math.log(one[name] / other[name]) for one, other in zip(first, second, strict=True)]
    margin = math.inf
    if len(logs) >= LEAST_ROUNDS:
        student_t = 1.96 + 2.7 / (len(logs) - 1)  # The error is below 1% from ten rounds on.
        margin = math.expm1(student_t * statistics.stdev(logs) / math.sqrt(len(logs)))
    return Ratio(math.exp(statistics.fmean(logs)), margin)


def run_until_precise(sides: Iterable[Side], turn: Callable[[Side], Sample],
                      most_rounds: int) -> dict[Side, list[Sample]]:
    """Runs rounds until the first side's rate is known in relation to that of each other side."""
    samples: dict[Side, list[Sample]] = {side: [] for side in sides}
    ours, *others = samples.values()
    # A server's background work can slow the next turn down, so the order changes in each round.
    order = random.Random(0)
    for _ in range(most_rounds):
        for side in order.sample(list(samples), len(samples)):
            samples[side].append(turn(side))
        if all(paired_ratio(ours, other, "rate").margin <= WANTED_MARGIN for other in others):
            break
    return samples
