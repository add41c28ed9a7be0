"""The parts of bench/beyond_memory.py."""
