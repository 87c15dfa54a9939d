"""What the `access` member of a schema allows a player (docs/players.md)."""
from typing import Any

from schemas import Schema
from state import State, lookup
from values import pointer


def admits(rules: list[str], schema: Schema, state: State, identifier: str, player: str) -> bool:
    def matches(rule: str) -> bool:
        if rule in ("*", "id"):
            return rule == "*" or player == identifier
        value = lookup(state.document, schema.stored(pointer(rule)))
        return player in value if isinstance(value, (list, dict)) else player == value

    return any(map(matches, rules))


def may_read(schema: Schema, state: State, identifier: str, player: str) -> bool:
    default = ["*"] if "public" in schema.document else []
    return admits(schema.document.get("access", {}).get("read", default), schema, state, identifier, player)


def may_write(schema: Schema, state: State, identifier: str, player: str, ops: list[dict[str, Any]]) -> bool:
    def covers(pattern: str, path: str) -> bool:
        wanted, names = schema.stored(pointer(pattern)), schema.stored(pointer(path))
        return len(wanted) <= len(names) and all(each in ("*", name) for each, name in zip(wanted, names))

    def is_allowed(op: dict[str, Any]) -> bool:
        if op["op"] == "require":
            return may_read(schema, state, identifier, player)
        return not op.keys() & {"once", "keep"} and any(
            op["op"] in grant["ops"] and covers(pattern, op["path"])
            and admits([rule for rule in grant["who"] if state.exists or rule == "id" and schema.ttl],
                       schema, state, identifier, player)
            for pattern, grant in schema.document.get("access", {}).get("write", {}).items())

    return all(map(is_allowed, ops))
