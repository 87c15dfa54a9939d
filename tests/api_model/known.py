"""Connects the model to the project's list of expected failures, tests/expected_failures/failures.py."""
import collections

from expected_failures.failures import FAILURES
from outcomes import Difference

listed = set(FAILURES)
occurred: collections.Counter[str] = collections.Counter()


def deviates(name: str) -> bool:
    """Whether the model must continue with the product's wrong result. Call it only where the two results differ."""
    if name in listed:
        occurred[name] += 1
    return name in listed


def tolerate(name: str, detail: str) -> None:
    """Accepts a wrong result that the test has observed, if it is listed."""
    if not deviates(name):
        raise Difference(name, detail)


def reason(name: str, situation: str) -> str:
    """The reason for a `Skip` or an `Undetermined` that avoids a wrong result."""
    if name not in listed:
        raise Difference(name, f"the model avoids this without an expected failure: {situation}")
    return f"{situation} [{name}]"
