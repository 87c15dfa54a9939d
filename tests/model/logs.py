"""Logs, for model.py: what is visible, and what an op on one becomes (crdt/SEMANTICS.md, Logs, exactly)."""

from typing import Any

from format import DELETE_ENTRIES, LOG, msgpack
from values import settled

Path = tuple[str, ...]


def stored(view: Any, path: Path) -> list[Any]:
    """> Entries are sorted by (clock, origin, seq, index)."""
    return sorted(view.at(path, LOG), key=lambda r: (r.placed or r.clock, r.dot))


def visible(view: Any, path: Path) -> list[Any]:
    """> A live entry with `keep` k hides every live entry that is k or more positions before it."""
    entries = stored(view, path)
    return [entry for at, entry in enumerate(entries)
            if not any(0 < later.keep <= distance for distance, later in enumerate(entries[at:]))]


def hidden(view: Any, path: Path) -> list[Any]:
    return stored(view, path)[:-len(visible(view, path))]


def append(writer: Any, path: Path, values: list[Any], keep: int = 0, placed: int = 0) -> None:
    """> supersedes the hidden entries that it sees, and all but the last k − n visible ones"""
    writer.typed(path, LOG)
    shown = visible(writer.view, path)
    dropped = shown[:max(0, len(shown) - max(0, keep - len(values)))] if keep and not placed else []
    takes = [r.dot for r in hidden(writer.view, path) + dropped]
    run = [writer.record(LOG, path, value, () if number else takes) for number, value in enumerate(values)]
    for number, record in enumerate(run):
        record.keep, record.placed, record.follows = keep, placed, number > 0
        record.is_stored = not keep or len(run) - number <= keep  # > only its last k values become entries
    run[0].run = tuple(run)
    writer.commit()


def delete(writer: Any, path: Path, index: int, count: int) -> None:
    """> supersedes the entries at these positions, and the hidden entries"""
    shown = visible(writer.view, path)
    if index + count > len(shown):
        writer.refuse("number_out_of_range", path)
    writer.record(DELETE_ENTRIES, path, None, [r.dot for r in hidden(writer.view, path) + shown[index:index + count]])
    writer.commit()


def set_log(writer: Any, path: Path, value: Any) -> None:
    """> The entries that match the beginning of the array stay. The others are deleted, and the rest is appended."""
    if not isinstance(value, list):
        writer.refuse("type_mismatch", path)
    staying = 0
    runs: dict[int, int] = {}  # position: how many entries are deleted there
    for entry in visible(writer.view, path):
        if staying < len(value) and msgpack(settled(entry.value)) == msgpack(settled(value[staying])):
            staying += 1
        else:
            runs[staying] = runs.get(staying, 0) + 1
    if not value or (runs and not staying):
        writer.keep(path, LOG)
    for index, count in runs.items():
        delete(writer, path, index, count)
    if value[staying:]:
        append(writer, path, value[staying:])
