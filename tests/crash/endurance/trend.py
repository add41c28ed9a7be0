"""Decides whether the figures of the cycles stay flat."""

import collections
import statistics

# The peak of the resident size during a cycle, the disk use after it, both in MB, and the percent
# of a core that the server takes when it is idle afterwards.
Sample = collections.namedtuple("Sample", "resident disk idle_cpu")

LEAST_SAMPLES = 9
# A figure is flat if its late median is at most this factor of its early one, plus the slack.
FACTOR = 1.1


def judge(samples, disk_megabytes):
    """Compares the last third of the samples with the first. Returns (line, is flat) per figure."""
    third = len(samples) // 3
    figures = (("resident size", "MB", 4), ("disk use", "MB", disk_megabytes / 10),
               ("idle CPU", "%", 1))
    verdicts = []
    for (name, unit, slack), values in zip(figures, zip(*samples)):
        early, late = statistics.median(values[:third]), statistics.median(values[-third:])
        flat = late <= early * FACTOR + slack
        verdicts.append(("%s is %s: the median is %.1f %s early and %.1f %s late, the most %.1f %s"
                         % (name, "flat" if flat else "NOT flat", early, unit, late, unit,
                            max(values), unit), flat))
    return verdicts
