"""The parts of bench/beyond_memory.py, some of which other benchmarks share."""
