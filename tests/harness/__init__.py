"""The code that the tests, the benchmarks and the tools share. README.md describes it."""
