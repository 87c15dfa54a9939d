"""What the `access` member of a schema allows a player (docs/players.md)."""
import collections
import json
import re
from typing import Any, Iterator

from model import TYPE_NAMES
from schemas import Schema
from state import ABSENT, Path, State, lookup
from support.players import player_id
from values import pointer, to_pointer


def admits(rules: list[str], schema: Schema, state: State, identifier: str, player: str) -> bool:
    names = [player_id(player)] + [player] * (not re.fullmatch("pl_[0-9a-f]{32}", player))

    def matches(rule: str) -> bool:
        if rule in ("*", "id"):
            return rule == "*" or identifier in names
        value = lookup(state.document, schema.stored(pointer(rule)))
        return any(name in value for name in names) if isinstance(value, (list, dict)) else value in names

    return any(map(matches, rules))


def is_rejected(schema: Schema) -> bool:
    """Whether a rule admits nobody, lets players undo a removal, or lets them overwrite each other's keys."""
    rules = schema.document.get("access", {})
    fields = schema.access_fields()

    def endangers(pattern: Path, grant: dict[str, Any], field: Path) -> bool:
        is_set = (schema.field(field) or {}).get("type") in ("set", "set_rw")
        return all(a in ("*", b) for a, b in zip(pattern, field)) and bool(
            set(grant["ops"]) - {"unset", *["remove"] * is_set})

    def shares_keys(pattern: Path, grant: dict[str, Any]) -> bool:
        kinds = [(schema.field(schema.stored(pointer(rule))) or {}).get("type") if rule[0] == "/" else rule
                 for rule in grant["who"]]
        return (*pattern, "*") in schema.fields and "set" in grant["ops"] and (
            len(kinds) > 1 or kinds not in ([], ["id"], ["register"], [None]))

    grants = [(schema.stored(pointer(text)), grant) for text, grant in rules.get("write", {}).items()]
    return (any(schema.document.get("closed") and not schema.field(field) for field in fields)
            or any(shares_keys(*grant) for grant in grants)
            or not (schema.has_homes or schema.ttl) and any(
                endangers(*grant, field) for grant in grants for field in fields))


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


def implicit_removals(schema: Schema, state: State, pattern: str, who: list[str], op: dict[str, Any], identifier: str,
                      player: str) -> Iterator[tuple[str, Path]]:
    """The operations and paths by which a `set` under a rule for a group removes something of another player."""
    wanted, path = pointer(pattern), schema.stored(pointer(op["path"]))
    fields = [schema.stored(pointer(rule)) for rule in who if rule.startswith("/")]
    is_group = "*" in who or any(isinstance(lookup(state.document, field), (list, dict)) for field in fields
                                 if type_at(schema, state, field) in ("register", "map", "set", "set_rw"))
    if op["op"] != "set" or "{me}" in wanted or not is_group:
        return
    access = schema.document["access"]
    lists = [access.get("read", []), *(grant["who"] for grant in access["write"].values())]
    listing = [rule for rules in lists for rule in rules if rule != "*"]

    def is_other(name: Any, is_presumed: bool = False) -> bool:
        return isinstance(name, str) and not admits(["id"], schema, state, name, player) and (
            is_presumed or re.fullmatch("pl_[0-9a-f]{32}", name) is not None
            or admits(listing, schema, state, identifier, name))

    def owner(at: Path) -> str:
        for depth, key in enumerate(at):
            is_top = depth == len(wanted) > 0 and wanted[-1] != "*" and at[:depth + 1] not in schema.fields
            if depth >= len(wanted) or wanted[depth] == "*":
                if key == player_id(player) or is_other(key, is_top and "*" in who):
                    return "self" if key == player_id(player) else "other"
        return ""

    def search(at: Path, old: Any, new: Any) -> Iterator[tuple[str, Path]]:
        kind = type_at(schema, state, at)
        if new is ABSENT and owner(at) == "other":
            yield "unset", at
        elif isinstance(old, dict):
            for key in old:
                yield from search((*at, key), old[key], new.get(key, ABSENT) if isinstance(new, dict) else ABSENT)
        elif kind in ("set", "set_rw", "leaderboard", "list", "log") and isinstance(old, list):
            before, after = (collections.Counter(
                json.dumps(each.get("member") if kind == "leaderboard" and isinstance(each, dict) else each)
                for each in (value if isinstance(value, list) else [])) for value in (old, new))
            if any(owner(at) == "other" or not owner(at) and kind not in ("list", "log") and is_other(json.loads(name))
                   for name in before - after):
                yield "delete" if kind in ("list", "log") else "remove", at

    if (stored := lookup(state.document, path)) is not ABSENT:
        yield from search(path, stored, op["value"] if path else schema.stored_document(op["value"]))


def may_write(schema: Schema, state: State, identifier: str, player: str, ops: list[dict[str, Any]]) -> bool:
    def is_allowed(op: dict[str, Any]) -> bool:
        if op["op"] == "require":
            return may_read(schema, state, identifier, player)
        return not op.keys() & {"once", "keep"} and any(
            op["op"] in grant["ops"] and covers(schema, state, pattern, op, player)
            and admits([rule for rule in grant["who"] if state.exists or rule == "id" and schema.ttl],
                       schema, state, identifier, player)
            and all(any(is_allowed({"op": each, "path": to_pointer(path)}) for each in (name, "unset"))
                    for name, path in implicit_removals(schema, state, pattern, grant["who"], op, identifier, player))
            for pattern, grant in schema.document.get("access", {}).get("write", {}).items())

    return all(map(is_allowed, ops))
