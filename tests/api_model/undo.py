"""What a rollback or a compensation does (docs/api.md, "Roll back"): records that lead from one state to another."""
from typing import Iterable

import logs
from editor import Editor
from outcomes import Skip, text
from state import GRANT, NAMED, RELEASE, SEASON, Entry, Path, State
from world import Event, World
from model import BOUNDED, COUNTER, EMPTY, HYPERLOGLOG, LOG, MAP, SCORE, SET, TYPE_NAMES, UNSET


def commutes(record: Entry) -> bool:
    return record.kind in (BOUNDED, GRANT) or record.kind in (COUNTER, SCORE, SET) and not record.takes


def state_without(world: World, key: str, region: str, cancelled: Iterable[Event]) -> State:
    """The docs define this state only if the later events do not depend on the cancelled ones."""
    cancelled = set(cancelled)
    remaining = [event for event in world.history(key, world.known[region]) if event not in cancelled]
    for event in cancelled:
        records = event.changes.get(key, [])
        if any(record.kind in (SEASON, RELEASE) for record in records) or event.kind != "write" or event.drops_rights:
            raise Skip("cancelling a deletion, a rollback or the start of a season")
        grants = {(record.path, record.name) for record in records if record.name}
        if any((record.path, record.name) in grants for other in remaining for record in other.changes[key]):
            raise Skip("cancelling one of several events that made the same grant")
        records = [record for record in records if record.kind != NAMED]
        for later in (other for other in remaining if other.clock > event.clock):
            for ours, theirs in ((ours, theirs) for ours in records for theirs in later.changes[key]):
                overlap = ours.path[:1] == theirs.path[:1] or not theirs.path or not ours.path and ours.kind != MAP
                if overlap and theirs.kind != NAMED and not (commutes(ours) and commutes(theirs)):
                    raise Skip("a later event depends on the cancelled one")
    return world.state_of(key, remaining)


def restore(editor: Editor, target: State, releases_names: bool) -> None:
    """`editor` has no schema. The expiry time and the seasons stay as they are."""
    if releases_names:
        release_names(editor, target)
    restore_field(editor, target, ())
    assert editor.refusals or text(editor.view.document) == text(target.document), "the model's rollback is wrong"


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
        raise Skip("a rollback of a name with two types")
    if now.shown(path) not in (None, kind):
        remove(editor, path)
    if kind == MAP:
        restore_presence(editor, target, path, kind)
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
    elif kind is not None and (not editor.view.types(path) or text(now.value(path)) != text(target.value(path))):
        restore_value(editor, target, path, kind)


def remove(editor: Editor, path: Path) -> None:
    for name in [()] if path else [(name,) for name in editor.view.names(())]:
        editor.remove_all(path + name)
    editor.unset(path)


def restore_presence(editor: Editor, target: State, path: Path, kind: int) -> None:
    """The docs promise the shown state. They leave open whether a restored collection stays when it is emptied."""
    def presence(state: State) -> list[Entry]:
        return state.at(path, MAP) if kind == MAP else state.presence(path, kind)

    is_empty = len(target.below(path)) == len(presence(target))
    is_certain = any(not record.unspecified for record in presence(editor.view))
    if is_empty and is_certain or not is_empty and editor.view.types(path) and is_certain == bool(presence(target)):
        return
    record = editor.record(kind, path, None, [seen.dot for seen in presence(editor.view)])
    record.presence, record.unspecified = kind != MAP, not is_empty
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
    """Entries return to the positions of their clocks. Those of one clock are replaced together if one is missing."""
    def entries(state: State) -> list[tuple[int, int, str]]:
        return [(entry.placed or entry.clock, entry.keep, text(entry.value)) for entry in logs.visible(state, path)]

    restore_presence(editor, target, path, LOG)
    now, wanted = entries(editor.view), entries(target)
    staying: set[int] = set()
    missing: set[int] = set()
    for clock in {entry[0] for entry in wanted}:
        rest = iter(enumerate(now))
        found = [next((at for at, other in rest if other == entry), -1) for entry in wanted if entry[0] == clock]
        (missing if -1 in found else staying).update([clock] if -1 in found else found)
    for index in sorted(set(range(len(now))) - staying, reverse=True):
        logs.delete(editor, path, index, 1)
    for entry in logs.visible(target, path):
        if (entry.placed or entry.clock) in missing:
            editor.append(path, [entry.value], entry.keep, entry.placed or entry.clock)


def restore_value(editor: Editor, target: State, path: Path, kind: int) -> None:
    value = target.value(path)
    if kind == HYPERLOGLOG or value is None:
        editor.unset(path)
    if kind in EMPTY:
        restore_presence(editor, target, path, kind)
    if not editor.view.types(path):
        editor.create(path, TYPE_NAMES[kind])
    if kind == HYPERLOGLOG:
        for record in target.at(path, HYPERLOGLOG):
            editor.observe(path, record.value)
    else:
        editor.set(path, value, in_document=True)
