"""The parts of endurance_test.py."""
