"""An entry of the list: a known wrong result, and the script that reproduces it."""
from typing import Any, Callable, Dict, NamedTuple

Script = Callable[[Any], None]


class Failure(NamedTuple):
    description: str
    wrong: Any  # what the script gets in place of the right result
    script: Script
    is_slow: bool = False  # The default run omits it.
    runs_programs: bool = False  # The script receives `Programs` instead of a `Stage`.


FAILURES: Dict[str, Failure] = {}


def expected_failure(description: str, wrong: Any, is_slow: bool = False,
                     runs_programs: bool = False) -> Callable[[Script], Script]:
    """Lists the decorated script under its name. The script asserts the right result.

    A script that runs programs counts as slow, so that the default run need not build them for this list."""
    def add(script: Script) -> Script:
        assert script.__name__ not in FAILURES, script.__name__
        FAILURES[script.__name__] = Failure(description, wrong, script, is_slow or runs_programs, runs_programs)
        return script
    return add
