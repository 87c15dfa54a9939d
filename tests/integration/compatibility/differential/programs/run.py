"""The programs of the previous release, and the version that runs them."""
import re
import time
from datetime import datetime
from pathlib import Path
from typing import Any, NamedTuple

DAY_MS = 86400000
TIMESTAMP = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|\+00)")


class Run(NamedTuple):
    """Each kind of program has a function `observe(run)`, which returns a JSON value for the name of each program."""
    author: Path  # the previous release, for which the programs were written
    runner: Path

    def expect(self, name: str, seen: Any, intended: Any) -> None:
        """A program must work on the release for which it was written. Otherwise, it could fail alike everywhere."""
        if self.runner == self.author and seen != intended:
            raise AssertionError(f"on the previous release, {name} gives {seen!r} instead of {intended!r}")


def relative(time_ms: float) -> str:
    return f"(now + {round((time_ms - time.time() * 1000) / DAY_MS)} days)"


def stable(value: Any, replacements: dict[str, str]) -> Any:
    """Makes recent times relative, and replaces the regular expressions in all strings and member names."""
    if isinstance(value, dict):
        return {stable(name, replacements): stable(item, replacements) for name, item in value.items()}
    if isinstance(value, list):
        return [stable(item, replacements) for item in value]
    if isinstance(value, int) and abs(value - time.time() * 1000) < 100 * DAY_MS:
        return relative(value)
    if isinstance(value, str):
        for pattern, text in replacements.items():
            value = re.sub(pattern, text, value)
        if TIMESTAMP.fullmatch(value) and abs((at := datetime.fromisoformat(value).timestamp()) - time.time()) < 8e6:
            return relative(at * 1000)
    return value
