"""The seed of a randomized suite that was started without --seed."""

import os
import random


def default_seed():
    """HOLDFAST_SEED if it is set, or else a new seed for every run. CI sets it, so that a run fails
    because of the change under test and not because it drew new commands."""
    fixed = os.environ.get("HOLDFAST_SEED")
    return int(fixed) if fixed else random.SystemRandom().randrange(1 << 32)
