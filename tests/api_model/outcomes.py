"""The ways in which a step can end, other than agreement between the model and the regions."""
import contextlib
import json
import shlex
import sys
from typing import Any, Iterator


class Difference(Exception):
    """The regions contradict the docs. `kind` has no variable parts: it groups differences and guides shrinking.

    `waited`: it was found at the end of a wait. `is_timeout`: a slow machine explains it, so the test may be retried.
    `is_server_error`: it is wrong in every state, so no expiry can explain it."""

    def __init__(self, kind: str, detail: str, waited: bool = False, is_timeout: bool = False,
                 is_server_error: bool = False) -> None:
        super().__init__(f"{kind}: {detail}")
        self.kind, self.detail, self.waited = kind, detail, waited or is_timeout
        self.is_timeout, self.is_server_error = is_timeout, is_server_error


class Skip(Exception):
    """The step does not apply, or the docs or the model leave its result open. Nothing has been written."""


class Undetermined(Exception):
    """The docs or the model leave the state open after something that has happened, so the scenario ends here."""


@contextlib.contextmanager
def repeatable(seed: int) -> Iterator[None]:
    """If the block fails, prints the command that repeats the whole test."""
    try:
        yield
    except Exception:
        words = sys.argv if "--seed" in sys.argv else [*sys.argv, "--seed", str(seed)]
        print(f"again: tests/python {shlex.join(words)}", flush=True)
        raise


def text(value: Any) -> str:
    return json.dumps(value, sort_keys=True)


def expect(kind: str, seen: Any, wanted: Any, where: str = "") -> None:
    """Compares JSON values. Unlike `==`, it distinguishes true from 1."""
    if text(seen) != text(wanted):
        if isinstance(seen, dict) and isinstance(wanted, dict):  # reports only the members that differ
            seen, wanted = ({name: value for name, value in ours.items()
                             if name not in theirs or text(theirs[name]) != text(value)}
                            for ours, theirs in ((seen, wanted), (wanted, seen)))
        raise Difference(kind, f"{where + ': ' if where else ''}got {text(seen)}, expected {text(wanted)}")
