"""What the `access` member of a schema allows a player (docs/players.md)."""
import re
from typing import Any

from model import TYPE_NAMES
from schemas import Schema
from state import Path, State, lookup
from support.players import player_id
from values import pointer


def admits(rules: list[str], schema: Schema, state: State, identifier: str, player: str) -> bool:
    names = [player_id(player)] + [player] * (not re.fullmatch("pl_[0-9a-f]{32}", player))

    def matches(rule: str) -> bool:
        if rule in ("*", "id"):
            return rule == "*" or identifier in names
        value = lookup(state.document, schema.stored(pointer(rule)))
        return any(name in value for name in names) if isinstance(value, (list, dict)) else value in names

    return any(map(matches, rules))


def named_players(schema: Schema, state: State) -> list[list[str]]:
    """The players that each pointer rule names."""
    rules = schema.document.get("access", {})
    lists = [rules.get("read", []), *(grant["who"] for grant in rules.get("write", {}).values())]
    values = [lookup(state.document, schema.stored(pointer(rule))) for who in lists for rule in who if rule[0] == "/"]
    return [sorted(name for name in (value if isinstance(value, (list, dict)) else [value]) if isinstance(name, str))
            for value in values]


def may_read(schema: Schema, state: State, identifier: str, player: str) -> bool:
    default = ["*"] if "public" in schema.document else []
    return admits(schema.document.get("access", {}).get("read", default), schema, state, identifier, player)


def type_at(schema: Schema, state: State, path: Path) -> str:
    """As stored, or else as declared, or else empty."""
    declared = schema.field(path) or {"type": "map" if schema.field((*path, "*")) else ""}
    return str(TYPE_NAMES.get(state.shown(path)) or declared["type"])


def covers(schema: Schema, state: State, pattern: str, op: dict[str, Any], player: str) -> bool:
    wanted, path = schema.stored(pointer(pattern)), schema.stored(pointer(op["path"]))
    member = op.get({"score": "member", "add": "value", "remove": "value"}.get(op["op"], ""))

    def matches(depth: int) -> bool:
        if wanted[depth] != "{me}":
            return depth < len(path) and wanted[depth] in ("*", path[depth])
        name, types = (path[depth], ["map"]) if depth < len(path) else (member, ["set", "set_rw", "leaderboard"])
        return name == player_id(player) and type_at(schema, state, path[:depth]) in ("", *types)

    return all(map(matches, range(len(wanted))))


def needs_unset(schema: Schema, state: State, pattern: str, who: list[str], op: dict[str, Any], identifier: str,
                player: str) -> bool:
    """Whether a `set` removes another player's key from the map that a rule opens to a group."""
    wanted, path = pointer(pattern), schema.stored(pointer(op["path"]))
    if op["op"] != "set" or not path or len(path) != len(wanted) or wanted[-1] == "*" or "{me}" in wanted:
        return False
    old, new = lookup(state.document, path), op["value"]
    fields = [schema.stored(pointer(rule)) for rule in who if rule.startswith("/")]
    is_group = "*" in who or any(isinstance(lookup(state.document, field), (list, dict)) for field in fields
                                 if type_at(schema, state, field) in ("register", "map", "set", "set_rw"))
    access = schema.document["access"]
    lists = [access.get("read", []), *(grant["who"] for grant in access["write"].values())]
    listing = [rule for rules in lists for rule in rules if rule != "*"]

    def has_other_player(at: Path, value: Any) -> bool:
        key = at[-1]
        is_player = (re.fullmatch("pl_[0-9a-f]{32}", key) is not None or admits(listing, schema, state, identifier, key)
                     or "*" in who and at[:-1] == path and at not in schema.fields)
        return (is_player and not admits(["id"], schema, state, key, player)
                or isinstance(value, dict) and any(has_other_player((*at, name), value[name]) for name in value))

    return is_group and isinstance(old, dict) and any(
        has_other_player((*path, key), old[key]) for key in old if not (isinstance(new, dict) and key in new))


def may_write(schema: Schema, state: State, identifier: str, player: str, ops: list[dict[str, Any]]) -> bool:
    def is_allowed(op: dict[str, Any]) -> bool:
        if op["op"] == "require":
            return may_read(schema, state, identifier, player)
        return not op.keys() & {"once", "keep"} and any(
            op["op"] in grant["ops"] and covers(schema, state, pattern, op, player)
            and admits([rule for rule in grant["who"] if state.exists or rule == "id" and schema.ttl],
                       schema, state, identifier, player)
            and (not needs_unset(schema, state, pattern, grant["who"], op, identifier, player)
                 or is_allowed({"op": "unset", "path": op["path"] + "/*"}))
            for pattern, grant in schema.document.get("access", {}).get("write", {}).items())

    return all(map(is_allowed, ops))
