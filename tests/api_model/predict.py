"""What the docs say about one event of a write request: its changes, or the codes with which it may be refused."""
from dataclasses import dataclass, field
from typing import Any, Iterable, Optional

import audits
import logs
import rules
from editor import Editor
from outcomes import Skip
from state import EXPIRY, GRANT, NAMED, SEASON, Entry, Path, Period, State
from world import Event, World
from model import BOUNDED, COUNTER, LIST, LOG, MAP, TYPE_NAMES, UNSET, UPDATE, type_of
from values import pointer

Ops = list[dict[str, Any]]
DELETE: Ops = [{"op": "unset", "path": ""}]


@dataclass
class Prediction:
    event: Event
    editors: dict[str, Editor]
    refusals: set[str] = field(default_factory=set)
    violations: dict[str, set[tuple[str, Path]]] = field(default_factory=dict)
    revives_rights: bool = False  # of a removed bounded counter, so the write waits for their holders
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
            base: Optional[frozenset[Event]] = None, name: Optional[str] = None,
            unreachable_rights: Optional[dict[Path, int]] = None) -> Prediction:
    """`now` bounds the time of the request. `base` has the events that the writer had read (Base-Version). `name` is
    the `once` beside the operations. A removal of bounded counters in a separated region needs `unreachable_rights`."""
    prediction = Prediction(world.draft("write", region, {}), {})
    if len({bool(world.schema(key).ttl) for key in changes}) > 1:
        prediction.refusals.add("volatile_type")
    for key, ops in changes.items():
        schema, before = world.schema(key), world.state(key, region)
        editor = world.editor(before if base is None else world.state_of(key, base), schema, region)
        editor.current = None if base is None else before
        editor.unreachable_rights = unreachable_rights
        if world.is_erased(key, region):
            prediction.refusals.add("erased")
            continue
        if name and ((), name) in before.used_names(NAMED):
            return Prediction(prediction.event, {key: editor}, is_applied=True)
        if name:
            editor.use_name(name)
        if ops == DELETE:
            delete(editor, prediction, before)
        else:
            editor.run(ops)
        if editor.drops_rights and base is not None:
            raise Skip("deleting rights with a Base-Version")
        if editor.drops_rights and not world.is_linked and unreachable_rights is None:
            raise Skip("the model does not know which of the deleted rights a separated region holds")
        if before.removed_counters:
            check_removed_counters(editor, ops, prediction)
        prediction.event.drops_rights |= editor.drops_rights
        after = editor.view
        if base is not None:
            editor.renew_presence(before)
            omit_ended_seasons(editor, before)
            after = State(before.records + editor.made)
            check_base(world, key, region, base, editor, after)
            prediction.event.optional = editor.start.seasons != before.seasons and before.document == after.document
        check_determined(before, after, editor)
        prediction.refusals |= editor.refusals
        # A DELETE breaks no rule, also if its Base-Version leaves what was written since. Unsetting the last field may.
        judged = None if ops == DELETE or not (before.exists or after.exists) else after.document or {}
        prediction.violations[key] = rules.violations(schema, before.document, judged)
        prediction.violations[key] |= rules.unnamed_fields(schema, [] if ops == DELETE else editor.made)
        prediction.violations[key] |= rules.displaced_maps(schema, before, editor.made)
        prediction.violations[key] |= rules.excess_gains(schema, before, after)
        prediction.violations[key] |= rules.oversized_elements(schema, before, editor.made)
        for path in schema.gain_paths() & {record.path for record in editor.made}:
            if not world.has_certain_gains(key, path):
                raise Skip("the model does not count gains after a compensation, refund or released name")
            editor.features.add("gain")
        if prediction.violations[key]:
            prediction.refusals.add("rule_violated")
        if schema.ttl:
            make_volatile(editor, ops, now)
            if keyed and not name and ops != DELETE and not is_repeatable(ops):
                prediction.refusals.add("volatile_type")
        prediction.editors[key] = editor
        prediction.event.intents[key] = audits.intent_of(schema, ops, name, editor.start.document)
        prediction.event.schemas[key] = schema
        whole = editor.view.records if editor.view.exists else []
        prediction.event.changes[key] = whole if schema.ttl else editor.made
    prediction.event.clock = world.clock
    return prediction


def delete(editor: Editor, prediction: Prediction, before: State) -> None:
    prediction.event.kind = "delete"
    editor.remove_all(retains_expiry=not editor.schema.has_homes)  # A home has no concurrent writes.
    if not before.exists:
        prediction.refusals.add("not_found")


def check_removed_counters(editor: Editor, ops: Ops, prediction: Prediction) -> None:
    """Only a write to such a counter fails."""
    if editor.current or any(not op.get("path") for op in ops) or editor.drops_rights or editor.spent or any(
            op["op"] in ("set", "create") and editor.schema.stored(pointer(op["path"])) in editor.start.removed_counters
            for op in ops) or editor.schema.initial_paths() and not editor.start.has_data:
        raise Skip("the model does not replace, spend or initialize beside the remaining rights of a removed counter")
    if any(record.kind == BOUNDED and record.path in editor.start.removed_counters for record in editor.made):
        prediction.revives_rights = True
        prediction.refusals.add("insufficient_rights")


def make_volatile(editor: Editor, ops: Ops, now: Period) -> None:
    if any(op["op"] in ("expire", "transfer", "strike") for op in ops) or any(
            record.kind == BOUNDED for record in editor.made):
        raise Skip("`expire`, `strike` or a bounded counter in a volatile aggregate")
    if not editor.view.exists and any(record.kind == NAMED or ops != DELETE and (record.name or record.kind == SEASON)
                                      for record in editor.view.records):
        raise Skip("a name or a season in a volatile aggregate without fields")
    if editor.view.exists:
        editor.expire(now.after(editor.schema.ttl))


def check_determined(before: State, after: State, editor: Editor) -> None:
    if editor.made and not (before.exists or after.exists) and rules.violations(editor.schema, None, {}):
        raise Skip("`required` for a write that removes all that it creates")
    if before.may_pass_on_expiry and not any(record.kind == EXPIRY for record in editor.made):
        raise Skip("writing to an aggregate that has lost its last field, but maybe not yet its expiry time")


def omit_ended_seasons(editor: Editor, now: State) -> None:
    """A write with a Base-Version does not change the table of a season that has ended since."""
    editor.made = [record for record in editor.made
                   if record.member is None or record.season == now.seasons.get(record.path, 0)]
    for record in editor.made:
        record.seasons = now.seasons


def entry_values(state: State, path: Path) -> dict[Any, Any]:
    return {logs.id_of(entry): logs.value_of(state, entry) if entry.kind == LOG else entry.value
            for entry in logs.visible(state, path) + state.sequence(path)}


def changes_since(base: State, now: State, deletions: Iterable[Entry]) -> set[str]:
    """What other writes have done to the entries that `deletions` remove: "deleted", "updated", both or neither."""
    found = set()
    for record in deletions:
        read, present = entry_values(base, record.path), entry_values(now, record.path)
        found |= {"updated" if dot in present else "deleted" for dot in record.ids or record.takes
                  if dot in read and (dot not in present or present[dot] != read[dot])}
    return found


def omissions_conflict(editor: Editor, now: State) -> bool:
    """A PUT may omit an entry that was deleted since its base, unless it can also mean an edit of that entry. It must
    not discard an update."""
    if changes_since(editor.start, now, (record for record in editor.made if record.may_be_edited)):
        return True
    unset = [record.path for record in editor.made if record.kind == UNSET and record.path]
    for path in {record.path for record in editor.start.of_kind(LOG)}:
        read, present = entry_values(editor.start, path), entry_values(now, path)
        if any(path[:len(above)] == above for above in unset) and any(
                present.get(dot, value) != value for dot, value in read.items()):
            return True
    return "updated" in changes_since(editor.start, now, (record for record in editor.made if record.ids))


def edits_stale_entry(editor: Editor, now: State) -> bool:
    """Whether a PUT edits or moves an entry that another write has deleted or changed since the base."""
    if changes_since(editor.start, now, (record for record in editor.made if record.is_rewrite)):
        return True
    for record in (record for record in editor.made if record.kind in (LIST, LOG, UPDATE) and not record.presence):
        read, saved, present = (entry_values(state, record.path) for state in (editor.start, editor.view, now))
        for dot, value in read.items():
            is_edited = dot == record.ids[0] if record.kind == UPDATE else dot not in saved and (
                value == record.value or logs.likeness(value, record.value))
            if is_edited and present.get(dot) != value:
                return True
    return False


def check_base(world: World, key: str, region: str, base: frozenset[Event], editor: Editor, after: State) -> None:
    """Everything since the base is concurrent with the write, unless a name has changed its type."""
    now = world.state(key, region)
    since = [event for event in world.history(key, world.known[region]) if event not in base]
    if not since:
        return
    if world.schema(key).ttl or any(event.kind != "write" for event in since):
        raise Skip("a Base-Version of a volatile aggregate, or from before a deletion or a rollback")
    bounded = set(now.bounded_paths()) & set(editor.start.bounded_paths())
    if editor.refusals or any(record.path not in bounded and (
            record.kind in (BOUNDED, GRANT) or record.kind == COUNTER and record.path in now.bounded_paths())
            for record in editor.made):
        raise Skip("a Base-Version and a bounded counter that is created or removed, or a refusal")
    if any(after.rights(path) < 0 for path in bounded):
        editor.refusals.add("insufficient_rights")
    if edits_stale_entry(editor, now) or omissions_conflict(editor, now):
        editor.refusals.add("version_conflict")
    contested = {record.path for event in since for record in event.changes[key]}
    editor.features.update(f"base version of a {TYPE_NAMES[kind]}" for record in editor.made
                           for path in (record.path, record.path[:1])
                           if path and any(other[:len(path)] == path for other in contested)
                           and (kind := editor.start.shown(path)))
    for record in editor.made:
        kinds = [(record.path[:depth], MAP) for depth in range(1, len(record.path))] + [(record.path, type_of(record))]
        if any(kind in TYPE_NAMES and now.types(path) - {kind} - editor.start.types(path) for path, kind in kinds):
            editor.refusals.add("version_conflict")
    for name, value in (editor.view.document or {}).items():
        if value in ([], {}) and not after.types((name,)):
            raise Skip("an empty collection that was unset since the base")
