"""Waits for progress. The limit is so long that only a stuck system reaches it, not an overloaded machine."""
import time
from typing import Callable, Optional, TypeVar

from support.sandbox import ToolFailed

SECONDS = 600
Value = TypeVar("Value")


class NoProgress(Exception):
    """A condition did not become true within SECONDS."""


def until(what: str, condition: Callable[[], Optional[Value]], every: float = 0.5) -> Value:
    """Returns the first true value of `condition()`. A command that fails in it counts as a false value."""
    end, reason = time.monotonic() + SECONDS, ""
    while time.monotonic() < end:
        try:
            value = condition()
            if value:
                return value
        except ToolFailed as error:
            reason = f"; the last error was: {error}"
        time.sleep(every)
    raise NoProgress(f"not within {SECONDS} s: {what}{reason}")
