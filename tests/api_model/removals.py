"""The removal of a player from a volatile aggregate wins against concurrent changes (api-reference.md)."""
from typing import Any, Iterator

from schemas import Schema
from state import Path, State, lookup
from model import REGISTER
from values import to_pointer

Removals = dict[tuple[Path, str], float]  # the clock of the last removal of a player from a field
CREATION: tuple[Path, str] = ((), "")  # a server's creation adds its players after all earlier removals


def players(schema: Schema, state: State) -> set[tuple[Path, str]]:
    values = {field: lookup(state.document, field) for field in schema.access_fields()}
    return {(field, name) for field, value in values.items()
            for name in (value if isinstance(value, (list, dict)) else [value]) if isinstance(name, str)}


def missing(own: Removals, other: Removals) -> Removals:
    return {key: clock for key, clock in other.items()
            if key != CREATION and clock > max(own.get(key, 0), own.get(CREATION, 0))}


def corrections(schema: Schema, winner: State, loser: State, own: Removals,
                other: Removals) -> Iterator[dict[str, Any]]:
    """The operations that remove from the winner the players that the loser has removed."""
    gone = missing(own, other).keys() & players(schema, winner)
    for field, name in sorted(gone):
        value, path, heir = lookup(winner.document, field), to_pointer(field), lookup(loser.document, field)
        if isinstance(value, dict):
            yield {"op": "unset", "path": to_pointer((*field, name))}
        elif winner.shown(field) != REGISTER:
            yield {"op": "remove", "path": path, "value": name}
        elif isinstance(value, list):
            yield {"op": "set", "path": path,
                   "value": [each for each in value if not isinstance(each, str) or (field, each) not in gone]}
        elif loser.shown(field) == REGISTER and not isinstance(heir, list) and (field, heir) not in missing(other, own):
            yield {"op": "set", "path": path, "value": heir}
        else:
            yield {"op": "unset", "path": path}
