"""The parts of the comparisons with Redis 8.8 and its modules for JSON and Bloom filters."""
