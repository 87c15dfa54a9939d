"""The ways in which a step can end, other than agreement between the model and the regions."""
import json
from typing import Any


class Difference(Exception):
    """The regions contradict the docs. `kind` has no variable parts: it groups differences and guides shrinking."""

    def __init__(self, kind: str, detail: str, waited: bool = False) -> None:
        super().__init__(f"{kind}: {detail}")
        self.kind, self.detail, self.waited = kind, detail, waited


class Skip(Exception):
    """The step does not apply, or the docs leave its result open. It is raised before anything is written."""


class Undetermined(Exception):
    """The docs leave the state open after something that has already happened, so the scenario ends here."""


def text(value: Any) -> str:
    return json.dumps(value, sort_keys=True)


def expect(kind: str, seen: Any, wanted: Any, where: str = "") -> None:
    """Compares JSON values. Unlike `==`, it distinguishes true from 1."""
    if text(seen) != text(wanted):
        raise Difference(kind, f"{where + ': ' if where else ''}got {text(seen)}, expected {text(wanted)}")
