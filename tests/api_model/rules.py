"""Which rules of a schema a change breaks (docs/guides/rules.md). A change that makes nothing worse passes."""
import json
from typing import Any, Iterator, Optional

from outcomes import Skip
import known
from schemas import Schema
from state import ABSENT, EXPIRY, Entry, Path, State, lookup
from model import LIST, LOG, MAP, MVREGISTER, REGISTER, REMOVE_RW, SET, SET_RW, TYPES, UNSET, UPDATE
from values import is_int, is_number, whole

Document = Optional[dict[str, Any]]


def size(value: Any, kinds: tuple[type, ...]) -> Optional[int]:
    return len(value) if isinstance(value, kinds) else None


def exceeds(limit: Optional[float], old: Any, new: Any, sign: int = 1) -> bool:
    if limit is None or not is_number(new) or sign * new <= sign * limit:
        return False
    return not is_number(old) or sign * new > sign * old


def characters(value: Any) -> int:
    """The length of a register's value. In an array, every nested value and name counts at least one."""
    if not isinstance(value, (list, dict)):
        return len(value) if isinstance(value, str) else 0
    parts = [*value, *value.values()] if isinstance(value, dict) else value
    return sum(max(1, len(part)) if isinstance(part, str) else 1 + characters(part) for part in parts)


def weight(value: Any) -> int:
    """How far a value is from a string or `null`. A stored value may change as long as that does not grow."""
    if value is ABSENT or value is None or isinstance(value, (str, dict)):
        return 0
    return 1 + characters(value)


def broken_by(field: dict[str, Any], old: Any, new: Any, is_created: bool) -> Iterator[str]:
    if field.get("required") and new is ABSENT and (is_created or old is not ABSENT):
        yield "required"
    if old == new and type(old) is type(new):
        return
    if field.get("immutable") and old is not ABSENT:
        yield "immutable"
    if exceeds(field.get("max"), old, new):
        yield "max"
    if exceeds(field.get("min"), old, new, -1):
        yield "min"
    if exceeds(field.get("maxSize"), size(old, (list, dict)), size(new, (list, dict))):
        yield "maxSize"
    if exceeds(field.get("maxLength"), *(characters(each) if field["type"] == "register" and isinstance(each, list)
                                         else size(each, (str,)) for each in (old, new))):
        yield "maxLength"
    if field["type"] == "register" and "maxLength" in field and not field.keys() & {"value", "maxBytes"} and (
            weight(new) > weight(old)):
        yield "maxLength"
    if field.get("value") == "integer" and new is not ABSENT and not is_int(whole(new)):
        yield "value"
    if "transitions" in field:
        source, target = ("" if value is ABSENT else value for value in (old, new))
        if not isinstance(source, str) or target not in field["transitions"].get(source, []):
            yield "transitions"


def paths_of(pattern: Path, *documents: Document) -> set[Path]:
    if pattern[-1] != "*":
        return {pattern}
    parents = [lookup(document, pattern[:-1]) for document in documents]
    return {(*pattern[:-1], name) for parent in parents if isinstance(parent, dict) for name in parent}


def violations(schema: Schema, before: Document, after: Document) -> set[tuple[str, Path]]:
    """Pairs of a rule and a stored path. Deleting the whole aggregate breaks no rule."""
    if after is None:
        return set()
    return {(rule, path) for pattern, field in schema.fields.items() for path in paths_of(pattern, before, after)
            for rule in broken_by(field, lookup(before, path), lookup(after, path), before is None)}


def oversized_elements(schema: Schema, before: State, records: list[Entry]) -> set[tuple[str, Path]]:
    """`maxLength` and `maxBytes` of a collection apply to each element that a change stores. A remove-wins set also
    stores the elements that are removed."""
    def broken(record: Entry) -> set[tuple[str, Path]]:
        field = schema.field(record.path) or {}
        if record.kind not in (LIST, LOG, MVREGISTER, SET, SET_RW, REMOVE_RW, UPDATE) or record.presence:
            return set()
        return {(rule, record.path) for value in (record.value if record.kind == MVREGISTER else [record.value])
                for rule, length in (("maxLength", len(value) if isinstance(value, str) else float("inf")),
                                     ("maxBytes", len(json.dumps(value, separators=(",", ":")))))
                if rule in field and length > field[rule]}

    for record in records:
        field, kind = schema.field(record.path[:1]) or {}, before.shown(record.path[:1])
        if field.keys() & {"maxLength", "maxBytes", "value"} and kind and kind != TYPES[field["type"]] and (
                record.kind != UNSET):
            raise Skip("a size rule for a field of another type")
    found = set().union(*map(broken, records))
    if found and any(found & broken(record) for record in before.kept + before.of_kind(UPDATE)):
        raise Skip("an oversized element may replace another")
    return found


def excess_gains(schema: Schema, before: State, after: State) -> set[tuple[str, Path]]:
    """The window of every generated `maxGain` rule is longer than a scenario."""
    def amount(state: State, path: Path) -> float:
        return value if is_number(value := lookup(state.document, path)) else 0

    return {("maxGain", path) for path, field in schema.fields.items() if "maxGain" in field
            and lookup(after.document, path) is not ABSENT
            and amount(after, path) - amount(before, path) > max(0, field["maxGain"]["by"] - before.gained(path))}


def merged_violations(schema: Schema, before: State, after: State) -> set[tuple[str, Path]]:
    """A field that a write recreates after a concurrent removal should have its declared type."""
    mistyped = {path for pattern, field in schema.fields.items() for path in paths_of(pattern, after.document)
                if after.shown(path) not in (None, TYPES[field["type"]], before.shown(path))}
    if mistyped and not known.deviates("old_type_returns"):
        mistyped = set()
    return {("type", path) for path in mistyped} | excess_gains(schema, before, after) | {
        (rule, path) for rule, path in violations(schema, before.document, after.document)
        if path not in mistyped or rule in ("immutable", "transitions")}


def displaced_maps(schema: Schema, before: State, records: list[Entry]) -> set[tuple[str, Path]]:
    """A field from before the schema keeps its type, unless it is a register."""
    return {("type", record.path) for record in records if record.kind in TYPES.values() and record.kind != MAP
            and schema.is_map(record.path) and not schema.field(record.path)
            and (record.kind == REGISTER or before.shown(record.path) != record.kind)}


def unnamed_fields(schema: Schema, records: list[Entry]) -> set[tuple[str, Path]]:
    """In a closed type, a field that the schema does not name can only be unset."""
    written = {record.path for record in records if record.kind not in (UNSET, EXPIRY) and not record.voids}
    return {("closed", path) for path in written if schema.document.get("closed") and not schema.field(path)
            and not any(named[:len(path)] == path for named in [(), *schema.fields])}
