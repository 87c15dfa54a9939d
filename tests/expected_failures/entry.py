"""An entry of the list: a known wrong result, and the script that reproduces it."""
from typing import Any, Callable, NamedTuple


class Failure(NamedTuple):
    description: str
    wrong: Any  # what the script gets in place of the right result
    script: Callable


FAILURES = {}


def expected_failure(description, wrong):
    """Lists the decorated script under its name. The script asserts the right result."""
    def add(script):
        assert script.__name__ not in FAILURES, script.__name__
        FAILURES[script.__name__] = Failure(description, wrong, script)
        return script
    return add
