"""Code that the test suites share. Run a script with tests/python to make this package importable.

Importing the package makes an uncaught exception in any thread fail the test (see failures.py).
"""
from support import failures

failures.install()
