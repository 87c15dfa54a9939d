"""Whether a `require` operation holds (docs/reference/api-reference.md, "Conditions")."""
from typing import Any

from outcomes import Skip, text
from state import ABSENT, Path, State, lookup
from model import HYPERLOGLOG, LEADERBOARD, MAP, SET, SET_RW
from values import is_number, whole

UNJUDGEABLE, BELOW_SCALAR = object(), object()


def step_into(value: Any, name: str) -> Any:
    if isinstance(value, dict):
        return value.get(name, ABSENT)
    if isinstance(value, list):
        if not name.isdigit():
            return UNJUDGEABLE
        return value[int(name)] if int(name) < len(value) else ABSENT
    return value if value in (ABSENT, UNJUDGEABLE) else BELOW_SCALAR


def value_at(state: State, path: Path) -> Any:
    """A path leads through maps, to the score of a leaderboard's member, and by index into lists and arrays."""
    depth = next((depth for depth in range(1, len(path)) if state.shown(path[:depth]) not in (MAP, None)), len(path))
    value, rest, kind = lookup(state.document, path[:depth]), path[depth:], state.shown(path[:depth])
    if rest and (kind in (SET, SET_RW, HYPERLOGLOG) or kind == LEADERBOARD and len(rest) > 1):
        return UNJUDGEABLE
    if rest and kind == LEADERBOARD:
        return next((row["score"] for row in value if row["member"] == rest[0]), ABSENT)
    for name in rest:
        value = step_into(value, name)
    return value


def elements(state: State, path: Path, value: Any) -> list[Any]:
    if state.shown(path) == LEADERBOARD:
        return state.members(path)
    return list(value) if isinstance(value, (list, dict)) else []


def holds(state: State, path: Path, op: dict[str, Any], initial: int) -> bool:
    value = value_at(state, path)
    conditions = {name: op[name] for name in ("min", "max", "equals", "exists", "contains") if name in op}
    if value is UNJUDGEABLE:
        return False
    if value is BELOW_SCALAR:
        return conditions == {"exists": False}
    if value is None and conditions.keys() & {"min", "max"}:
        raise Skip("a numeric guard on null")
    number = initial if value is ABSENT else value
    tests = {
        "min": lambda limit: is_number(number) and number >= limit,
        "max": lambda limit: is_number(number) and number <= limit,
        "equals": lambda wanted: value is not ABSENT and text(whole(value)) == text(whole(wanted)),
        "exists": lambda wanted: wanted == (value is not ABSENT),
        "contains": lambda wanted: text(wanted) in map(text, elements(state, path, value)),
    }
    return all(tests[name](argument) for name, argument in conditions.items())
