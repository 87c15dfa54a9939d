"""The parts of tests/run.py that start no test: shares, outcomes and the summary."""
