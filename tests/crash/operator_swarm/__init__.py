"""The parts of operator_swarm_test.py. Importing this package makes tests/cluster importable."""

import os
import sys

# The server lowers the priority of its snapshots, which can then take minutes on a busy machine.
os.environ.setdefault("HOLDFAST_PATIENCE_S", "240")
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "cluster"))
