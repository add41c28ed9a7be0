"""The parts of operator_swarm_test.py."""

import os

# The server lowers the priority of its snapshots, which can then take minutes on a busy machine.
os.environ.setdefault("HOLDFAST_PATIENCE_S", "240")
