"""Code that the test suites share. Run a script with tests/python to make this package importable."""
