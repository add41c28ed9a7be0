"""The parts of the swarm test. swarm_test.py says what each of them does."""
