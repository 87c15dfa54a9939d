"""What the docs say about one event of a write request: its changes, or the codes with which it may be refused."""
from dataclasses import dataclass, field
from typing import Any, Optional

import rules
from editor import Editor
from outcomes import Skip
from state import EXPIRY, GRANT, NAMED, Path, Period, State
from world import Event, World
from model import BOUNDED, COUNTER, MAP, TYPE_NAMES, type_of

Ops = list[dict[str, Any]]
DELETE: Ops = [{"op": "unset", "path": ""}]


@dataclass
class Prediction:
    event: Event
    editors: dict[str, Editor]
    refusals: set[str] = field(default_factory=set)
    violations: dict[str, set[tuple[str, Path]]] = field(default_factory=dict)
    is_applied: bool = False  # the name of the change is used, so no event is written


def is_repeatable(ops: Ops) -> bool:
    """Whether a volatile write may have an Idempotency-Key: doing it twice must equal doing it once."""
    for index, op in enumerate(ops):
        adds = op["op"] in ("increment", "score") and "by" in op and "once" not in op
        if adds or op["op"] in ("insert", "delete", "append"):
            return False
        if ("once" in op or op["op"] == "reset") and index > 0:
            raise Skip("a keyed volatile write whose `once` or `reset` follows another operation")
    return True


def predict(world: World, region: str, changes: dict[str, Ops], now: Period, keyed: bool = False,
            base: Optional[frozenset[Event]] = None, name: Optional[str] = None) -> Prediction:
    """`now` bounds the time of the request. `base` has the events that the writer had read (Base-Version). `name` is
    the `once` beside the operations."""
    prediction = Prediction(world.draft("write", region, {}), {})
    if len({bool(world.schema(key).ttl) for key in changes}) > 1:
        prediction.refusals.add("volatile_type")
    for key, ops in changes.items():
        schema, before = world.schema(key), world.state(key, region)
        if world.may_show_dropped_rights(key, region):
            raise Skip("creating an expired aggregate again while a separated region holds its rights")
        editor = world.editor(before if base is None else world.state_of(key, base), schema, region)
        if name and ((), name) in before.used_names(NAMED):
            return Prediction(prediction.event, {key: editor}, is_applied=True)
        if name:
            editor.use_name(name)
        if ops == DELETE:
            delete(editor, prediction, before)
        else:
            editor.run(ops)
        if editor.drops_rights and (base is not None or not world.is_linked):
            raise Skip("deleting rights with a Base-Version, or rights that a separated region may hold")
        prediction.event.drops_rights |= editor.drops_rights
        after = State(before.records + editor.made) if base is not None else editor.view
        if base is not None:
            check_base(world, key, region, base, editor, after)
        check_determined(before, after, editor)
        prediction.refusals |= editor.refusals
        # A DELETE breaks no rule, also if its Base-Version leaves what was written since. Unsetting the last field may.
        judged = None if ops == DELETE or not (before.exists or after.exists) else after.document or {}
        prediction.violations[key] = rules.violations(schema, before.document, judged)
        prediction.violations[key] |= rules.unnamed_fields(schema, editor.made)
        if prediction.violations[key]:
            prediction.refusals.add("rule_violated")
        if schema.ttl:
            make_volatile(editor, ops, now)
            if keyed and not name and ops != DELETE and not is_repeatable(ops):
                prediction.refusals.add("volatile_type")
        prediction.editors[key] = editor
        whole = editor.view.records if editor.view.exists else []
        prediction.event.changes[key] = whole if schema.ttl else editor.made
    prediction.event.clock = world.clock
    return prediction


def delete(editor: Editor, prediction: Prediction, before: State) -> None:
    prediction.event.kind = "delete"
    editor.remove_all()
    if not before.exists:
        prediction.refusals.add("not_found")


def make_volatile(editor: Editor, ops: Ops, now: Period) -> None:
    if any(op["op"] == "expire" for op in ops) or any(record.kind == BOUNDED for record in editor.made):
        raise Skip("`expire` or a bounded counter in a volatile aggregate")
    if not editor.view.exists and any(record.kind == NAMED for record in editor.view.records):
        raise Skip("a name in a volatile aggregate without fields")
    if editor.view.exists:
        editor.expire(now.after(editor.schema.ttl))


def check_determined(before: State, after: State, editor: Editor) -> None:
    if not editor.refusals and after.depends_on_unspecified():
        raise Skip("emptying a collection that a rollback restored")
    if not before.exists and before.expiry_records and not any(record.kind == EXPIRY for record in editor.made):
        raise Skip("writing to an absent aggregate that still has an expiry time")


def check_base(world: World, key: str, region: str, base: frozenset[Event], editor: Editor, after: State) -> None:
    """Everything since the base is concurrent with the write, unless a name has changed its type."""
    now = world.state(key, region)
    since = [event for event in world.history(key, world.known[region]) if event not in base]
    if not since:
        return
    if world.schema(key).ttl or any(event.kind != "write" for event in since):
        raise Skip("a Base-Version of a volatile aggregate, or from before a deletion or a rollback")
    if editor.refusals or any(record.kind in (BOUNDED, GRANT) or record.kind == COUNTER
                              and record.path in now.bounded_paths() for record in editor.made):
        raise Skip("a Base-Version and a change of a bounded counter, or a refusal")
    for record in editor.made:
        kinds = [(record.path[:depth], MAP) for depth in range(1, len(record.path))] + [(record.path, type_of(record))]
        if any(kind in TYPE_NAMES and now.types(path) - {kind} - editor.start.types(path) for path, kind in kinds):
            editor.refusals.add("version_conflict")
    for name, value in (editor.view.document or {}).items():
        if value in ([], {}) and not after.types((name,)):
            raise Skip("an empty collection that was unset since the base")
