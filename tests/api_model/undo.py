"""What a rollback or a compensation does (api.md, "Roll back"): records that lead from one state to another."""
from typing import Any, Iterable, Optional

import logs
from editor import Editor
from outcomes import Skip, text
from state import GRANT, NAMED, RELEASE, SEASON, STRIKE, Entry, Path, State
from world import Event, World
from model import BOUNDED, COUNTER, EMPTY, HYPERLOGLOG, LEADERBOARD, LOG, MAP, MAX, MIN, SCORE, SET, TYPE_NAMES, UNSET
from values import to_pointer

NEEDS_TWIN = "the model does not replay later events that depend on the cancelled one; test_rollback_law.py does"
IDEMPOTENT_OPS = ("observe", "remove", "unset")


def are_same(a: Any, b: Any) -> bool:
    """A rollback restores a value exactly, including whether a whole number is written as a float."""
    return text(a) == text(b)


def commutes(record: Entry) -> bool:
    return record.kind in (BOUNDED, GRANT) or record.kind in (COUNTER, SCORE, SET) and not record.takes


def contest_of(path: Path, op: dict[str, Any]) -> Optional[tuple[Path, Optional[str], str]]:
    """The field, the member and the direction, if the operation keeps the best value."""
    how = op["op"] if op["op"] != "score" else next(name for name in ("max", "min", "to", "by") if name in op)
    return (path, op.get("member"), how) if how in ("max", "min") else None


def only_competes(event: Event, key: str) -> bool:
    ops = event.intents[key].ops if key in event.intents else []
    return bool(ops) and all(contest_of(*each) for each in ops) and all(
        record.kind in (LEADERBOARD, MAX, MIN) for record in event.changes[key])


def check_independent(key: str, event: Event, later: Event) -> list[tuple[Path, dict[str, Any]]]:
    """Returns the later operations that count as if `event` had never been written: those that compete with it for a
    best value, and those that had no effect."""
    def ops_on(each: Event, field: Path) -> list[tuple[Path, dict[str, Any]]]:
        ops = each.intents[key].ops if key in each.intents else []
        return [(path, op) for path, op in ops if path[:1] == field and op["op"] != "require"]

    again = []
    for field in sorted({record.path[:1] for record in event.changes[key] if record.kind != NAMED}):
        ours = [record for record in event.changes[key] if record.path[:1] == field and record.kind != NAMED]
        theirs = [record for record in later.changes[key] if record.kind != NAMED and (
            record.path[:1] in (field, ()) or not field and any(each.kind != MAP for each in ours))]
        first, second = ops_on(event, field), ops_on(later, field)
        contests = {contest_of(*each) for each in first + second}
        attempts = [(path, op) for path, op in second if contest_of(path, op) or op["op"] in IDEMPOTENT_OPS]
        if first and second and None not in contests and len({contest[2] for contest in contests}) == 1:
            again += [each for each in second if contest_of(*each) in [contest_of(*other) for other in first]]
        elif theirs and (attempts or not all(map(commutes, ours + theirs))):
            raise Skip(NEEDS_TWIN)
        elif attempts and event not in later.saw:
            raise Skip("the model does not replay an attempt that is concurrent with the cancelled event")
        else:
            again += attempts
    return again


def state_without(world: World, key: str, region: str, cancelled: Iterable[Event]) -> State:
    """The model computes this state only if the later events do not depend on the cancelled ones."""
    cancelled = set(cancelled)
    remaining = [event for event in world.history(key, world.known[region]) if event not in cancelled]
    again: dict[Event, list[tuple[Path, dict[str, Any]]]] = {event: [] for event in remaining}
    for event in world.history(key, cancelled):
        records = event.changes[key]
        if event.kind != "write" or event.drops_rights or any(
                record.kind in (SEASON, STRIKE, RELEASE) for record in records):
            raise Skip("the model cannot cancel a deletion, a rollback, a strike or the start of a season")
        grants = {(record.path, record.name) for record in records if record.name}
        if remaining and any(name[0].startswith("initial") for _, name in grants):
            raise Skip(NEEDS_TWIN)  # it gives the initial amounts instead
        if any((record.path, record.name) in grants for other in remaining for record in other.changes[key]):
            raise Skip("the model cannot cancel one of several events that made the same grant")
        for later in (other for other in remaining if other.clock > event.clock):
            again[later] += check_independent(key, event, later)
    kept: list[Entry] = []
    for event, ops in again.items():
        redone = {(path, op.get("member")) for path, op in ops}
        kept += [record for record in event.changes[key] if (record.path, record.member) not in redone]
        if ops:
            editor = Editor(State(kept), event.schemas[key], world.origins[event.region], event.clock)
            editor.seq += 0.5  # so that its dots differ from those of the event
            editor.run([{**op, "path": to_pointer(path)} for path, op in ops])
            if editor.refusals or any(record.kind == BOUNDED for record in editor.made):
                raise Skip(NEEDS_TWIN)
            kept += editor.made
    return State(kept)


def restore(editor: Editor, target: State, releases_names: bool) -> None:
    """`editor` has no schema. The expiry time and the seasons stay as they are."""
    if len(editor.view.conversions) > len(target.conversions):
        raise Skip("the model cannot cancel an event whose conversion stays; test_conversion.py does")
    if releases_names:
        release_names(editor, target)
    if editor.view.removed_counters or target.removed_counters:
        raise Skip("the model cannot restore beside the remaining rights of a removed counter")
    restore_field(editor, target, ())
    editor.discard_inherited_expiry()
    assert editor.refusals or are_same(editor.view.document, target.document), "the model's rollback is wrong"


def release_names(editor: Editor, target: State) -> None:
    """A name that was unused in the target state counts again."""
    for kind in (COUNTER, GRANT, NAMED):
        for path, name in sorted(editor.view.used_names(kind) - target.used_names(kind)):
            if not name.startswith("initial"):
                editor.record(RELEASE, path).name = editor.view.current_name(path, name)
    editor.commit()
    for kind in (COUNTER, GRANT, NAMED):
        for path, name in sorted(target.used_names(kind) - editor.view.used_names(kind)):
            editor.add_named(kind, path, 0, name)  # marks the name as used; restore_field brings the amount back
            editor.record(UNSET, path, None, [editor.made[-1].dot])
    editor.commit()


def restore_field(editor: Editor, target: State, path: Path) -> None:
    now, kind = editor.view, target.shown(path)
    if len(now.types(path)) > 1 or len(target.types(path)) > 1:
        raise Skip("the model cannot restore a name with two types")
    if now.shown(path) not in (None, kind):
        remove(editor, path)
    if kind == MAP:
        for name in sorted({*target.names(path), *editor.view.names(path)}):
            restore_field(editor, target, (*path, name))
    elif kind == COUNTER:
        restore_counter(editor, target, path)
    elif kind == LOG:
        restore_log(editor, target, path)
    elif kind == BOUNDED:
        if target.rights(path) < 0:
            editor.refusals.add("insufficient_rights")
        if not editor.view.types(path):
            editor.change_cell(BOUNDED, path, 0, target.bound(path))
        editor.set_counter(path, target.value(path), editor.view.value(path))
    elif kind is not None and (not editor.view.types(path) or not are_same(now.value(path), target.value(path))):
        restore_value(editor, target, path, kind)
    elif kind == LEADERBOARD:
        restore_scores(editor, target, path)  # their times may differ
    if kind == MAP or kind in EMPTY:
        restore_presence(editor, target, path, kind)


def remove(editor: Editor, path: Path) -> None:
    for name in [()] if path else [(name,) for name in editor.view.names(())]:
        editor.remove_all(path + name)
    editor.unset(path)


def restore_presence(editor: Editor, target: State, path: Path, kind: int) -> None:
    """A restored collection stays when it is emptied if it would have stayed without the canceled events."""
    def presence(state: State) -> list[Entry]:
        return state.at(path, MAP) if kind == MAP else state.presence(path, kind)

    if presence(target) and not presence(editor.view):
        editor.record(kind, path).presence = kind != MAP
    elif presence(editor.view) and not presence(target):
        is_kept = editor.start.shown(path) == kind and presence(editor.start)  # the uncertain result `creation_kept`
        if not is_kept:
            editor.record(UNSET, path, None, [seen.dot for seen in presence(editor.view)])
    editor.commit()


def restore_counter(editor: Editor, target: State, path: Path) -> None:
    now = {record.dot: record for record in editor.view.at(path, COUNTER) if not record.unspecified}
    wanted = {record.dot: record for record in target.at(path, COUNTER) if not record.unspecified}
    if now.keys() - wanted.keys():
        editor.record(UNSET, path, None, now.keys() - wanted.keys())
        # If another region cancels the remaining increments at the same time, the counter may stay at 0.
        editor.record(COUNTER, path, 0).unspecified = True
    for dot in sorted(wanted.keys() - now.keys()):
        editor.record(COUNTER, path, wanted[dot].value)
    editor.commit()


def restore_log(editor: Editor, target: State, path: Path) -> None:
    """Entries return to their positions under their ids."""
    wanted = {logs.id_of(entry): entry for entry in logs.visible(target, path)}
    now = {logs.id_of(entry): logs.value_of(editor.view, entry) for entry in logs.visible(editor.view, path)}
    for index, dot in reversed(list(enumerate(now))):
        if dot not in wanted:
            logs.delete(editor, path, index, 1)
    for dot, entry in wanted.items():
        value = logs.value_of(target, entry)
        if dot not in now:
            editor.append(path, [value], entry.keep, logs.place(entry)[0], [logs.id_text(dot)])
        elif text(now[dot]) != text(value):
            logs.update(editor, path, logs.id_text(dot), value)


def restore_value(editor: Editor, target: State, path: Path, kind: int) -> None:
    value = target.value(path)
    if kind == HYPERLOGLOG or value is None or editor.view.types(path) and editor.view.value(path) == value:
        editor.unset(path)
    if not editor.view.types(path):
        editor.create(path, TYPE_NAMES[kind])
    if kind == HYPERLOGLOG:
        for record in target.at(path, HYPERLOGLOG):
            editor.observe(path, record.value)
    elif kind == LEADERBOARD and value:
        restore_scores(editor, target, path)
    else:
        editor.set(path, value, in_document=True)


def restore_scores(editor: Editor, target: State, path: Path) -> None:
    """A best score is restored as a best score, so that a better one from another region still counts."""
    for member in target.members(path):
        now, score, time = editor.view, target.score(path, member), target.score_time(path, member)
        if member in now.members(path) and (now.score(path, member), now.score_time(path, member)) == (score, time):
            continue
        how = next((write.how for state in (target, now) for write in state.score_writes(path, member)), "to")
        editor.take_member(LEADERBOARD, path, member, score)
        editor.made[-1].how, editor.made[-1].time = how, time
        editor.commit()
    for member in set(editor.view.members(path)) - set(target.members(path)):
        editor.remove(path, member)
