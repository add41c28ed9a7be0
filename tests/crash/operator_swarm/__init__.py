"""The parts of operator_swarm_test.py."""
