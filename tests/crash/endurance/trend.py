"""Decides whether the figures of the cycles stay flat."""

import collections
import statistics

# The peak of the resident size during a cycle, the disk use after it, both in MB, and the percent
# of a core that the server takes when it is idle afterwards.
Sample = collections.namedtuple("Sample", "resident disk idle_cpu")

LEAST_SAMPLES = 9
# A figure is flat if its late median is at most this factor of its early one, plus the slack.
FACTOR = 1.1


def judge(samples, period, disk_megabytes):
    """Returns (line, is flat) for each figure. The ways to drain repeat after `period` cycles, and
    the early and the late samples are chosen so that they have the same ways."""
    shift = period * max(1, 2 * len(samples) // 3 // period)
    figures = (("resident size", "MB", 4), ("disk use", "MB", disk_megabytes / 10),
               ("idle CPU", "%", 1))
    verdicts = []
    for (name, unit, slack), values in zip(figures, zip(*samples)):
        early, late = statistics.median(values[:-shift]), statistics.median(values[shift:])
        flat = late <= early * FACTOR + slack
        verdicts.append(("%s is %s: the median is %.1f %s early and %.1f %s late, the most %.1f %s"
                         % (name, "flat" if flat else "NOT flat", early, unit, late, unit,
                            max(values), unit), flat))
    return verdicts
