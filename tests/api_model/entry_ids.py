"""The ids of the entries of logs and lists. Nodes choose them, so a script names an entry with `entry`: its index
before the request, or "deleted" for an entry of a log that an earlier read returned and that is gone now."""
from typing import Any

import logs
from outcomes import Skip, expect
from session import Session, expect_status
from state import Entry, Path, State
from model import LIST, LOG
from values import pointer


def entries_of(state: State, path: Path) -> list[Entry]:
    return logs.visible(state, path) if state.shown(path) == LOG else state.sequence(path)


def without_ids(session: Session, key: str, state: State, path: Path, rows: list[dict[str, Any]]) -> list[Any]:
    """Checks that an entry of a log has the same id and time in every region and at all times."""
    if state.shown(path) == LOG:
        entries, values, known = entries_of(state, path), state.value(path), session.entry_ids[key, path]
        for row in (row for row in rows if values[row["index"]:][:1] == [row["value"]]):
            seen = [row["id"], row["time"]]
            expect("entries: id and time", seen, known.setdefault(logs.id_of(entries[row["index"]]), seen), key)
    return [{name: value for name, value in row.items() if name not in ("id", "time")} for row in rows]


def resolve(session: Session, key: str, region: str, op: dict[str, Any]) -> dict[str, Any]:
    """Adds the node's `id`, and puts the model's id into `entry`."""
    if "entry" not in op:
        return op
    state, path = session.world.state(key, region), session.world.schema(key).stored(pointer(op["path"]))
    if state.shown(path) not in (LIST, LOG):
        raise Skip("no such entry")
    answer = session.get(region, f"/state/{session.name(key)}/entries?path={op['path']}&limit=1000")
    expect_status("entries", answer, 200)
    rows, dots = answer.json["entries"], list(map(logs.id_of, entries_of(state, path)))
    expect("entries", [row["value"] for row in without_ids(session, key, state, path, rows)], state.value(path))
    if op["entry"] != "deleted":
        found = [(dot, row["id"]) for dot, row in zip(dots, rows)][op["entry"]:]
    else:
        found = [(dot, seen[0]) for dot, seen in session.entry_ids[key, path].items() if dot not in dots]
    if not found:
        raise Skip("no such entry")
    return {**op, "entry": logs.id_text(found[0][0]), "id": found[0][1]}
