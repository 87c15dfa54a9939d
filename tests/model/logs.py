"""Logs, for model.py: what is visible, and what an op on one becomes (crdt/SEMANTICS.md, Logs, exactly)."""

import functools
from typing import Any

from format import DELETE_ENTRIES, LOG, UPDATE, msgpack
from values import settled

Path = tuple[str, ...]


def id_text(dot: tuple[bytes, int, int]) -> str:
    return f"{dot[0].hex()}-{dot[1]}-{dot[2]}"


def id_dot(text: str) -> tuple[bytes, int, int]:
    origin, seq, index = text.split("-")
    return bytes.fromhex(origin), int(seq), int(index)


def id_of(record: Any) -> Any:
    return record.restores or record.dot


def place(record: Any) -> Any:
    return record.placed if record.restores else record.clock, id_of(record)


def stored(view: Any, path: Path) -> list[Any]:
    """> Entries are sorted by (clock, id). Copies that agree in both are one entry."""
    return sorted({place(r): r for r in sorted(view.at(path, LOG), key=lambda r: r.dot)}.values(), key=place)


def copies(view: Any, entries: list[Any]) -> list[Any]:
    return [r.dot for entry in entries for r in view.at(entry.path, LOG) if place(r) == place(entry)]


def last_write(view: Any, entry: Any) -> Any:
    """> the value of its live update with the greatest (clock, dot)"""
    return max(view.updates(copies(view, [entry])), key=lambda r: (r.clock, r.dot), default=entry)


def value_of(view: Any, entry: Any) -> Any:
    return last_write(view, entry).value


def visible(view: Any, path: Path) -> list[Any]:
    """> A live entry with `keep` k hides every live entry that is k or more positions before it."""
    entries = stored(view, path)
    return [entry for at, entry in enumerate(entries)
            if not any(0 < later.keep <= distance for distance, later in enumerate(entries[at:]))]


def hidden(view: Any, path: Path) -> list[Any]:
    return stored(view, path)[:-len(visible(view, path))]


def append(writer: Any, path: Path, values: list[Any], keep: int = 0, placed: int = 0, ids: Any = ()) -> None:
    """> supersedes the hidden entries that it sees, and all but the last k − n visible ones"""
    writer.typed(path, LOG)
    shown = visible(writer.view, path)
    dropped = shown[:max(0, len(shown) - max(0, keep - len(values)))] if keep and not ids else []
    takes = copies(writer.view, hidden(writer.view, path) + dropped)
    run = [writer.record(LOG, path, value, () if number else takes) for number, value in enumerate(values)]
    for number, record in enumerate(run):
        record.keep, record.placed, record.follows = keep, placed, number > 0
        record.restores = id_dot(ids[number]) if ids else None
        record.is_stored = not keep or len(run) - number <= keep  # > only its last k values become entries
    run[0].run = tuple(run)
    writer.commit()


def delete(writer: Any, path: Path, index: int, count: int) -> None:
    """> supersedes the entries at these positions, and the hidden entries"""
    shown = visible(writer.view, path)
    if index + count > len(shown):
        writer.refuse("number_out_of_range", path)
    deleted = shown[index:index + count]
    record = writer.record(DELETE_ENTRIES, path, None, copies(writer.view, hidden(writer.view, path) + deleted))
    record.ids = [id_of(entry) for entry in deleted]
    writer.commit()


def find(writer: Any, path: Path, entries: list[Any], text: str) -> int:
    ids = [id_text(id_of(entry)) for entry in entries]
    if text not in ids:
        writer.refuse("guard_failed", path)
    return ids.index(text)


def update(writer: Any, path: Path, text: str, value: Any) -> None:
    """> is attached to the copy with the greatest dot, and supersedes the entry's updates"""
    writer.typed(path, LOG)
    shown = visible(writer.view, path)
    entry = shown[find(writer, path, shown, text)]
    record = writer.record(UPDATE, path, value, [r.dot for r in writer.view.updates(copies(writer.view, [entry]))])
    record.ids = [entry.restores, entry.dot] if entry.restores else [entry.dot]
    writer.commit()


def key(value: Any) -> bytes:
    return bytes(msgpack(settled(value)))


def likeness(a: Any, b: Any) -> int:
    if not isinstance(a, dict) or not isinstance(b, dict) or ("id" in a and "id" in b and key(a["id"]) != key(b["id"])):
        return 0
    return sum(key(a[name]) == key(b[name]) for name in a.keys() & b.keys() if not isinstance(a[name], bool))


def align(old: list[Any], new: list[Any]) -> list[int]:
    """The entry of each value that is not appended."""
    @functools.cache
    def most(i: int, j: int) -> dict[int, int]:
        if i == len(old) or j == len(new):
            return {}
        return max({**({j: i} if key(old[i]) == key(new[j]) else {}), **most(i + 1, j + 1)}, most(i + 1, j), key=len)

    matches = most(0, 0)
    removed = {key(value) for i, value in enumerate(old) if i not in matches.values()}
    added = {key(value) for j, value in enumerate(new) if j not in matches}
    partners: list[int] = []
    for j, value in enumerate(new):
        i = matches.get(j)
        if i is None:
            ends = [matches[later] - (later - j) + 1 for later in matches if later > j]
            free = range(partners[-1] + 1 if partners else 0, min(ends, default=len(old)))
            i = max(free, key=lambda at: likeness(old[at], value), default=None)
            if i is None or key(value) in removed or not (ends or likeness(old[i], value) and key(old[i]) not in added):
                break
        partners.append(i)
    return partners


def set_log(writer: Any, path: Path, value: Any) -> None:
    if not isinstance(value, list):
        writer.refuse("type_mismatch", path)
    shown = visible(writer.view, path)
    old = [value_of(writer.view, entry) for entry in shown]
    partners = align(old, value)
    unchanged = {i for j, i in enumerate(partners) if key(old[i]) == key(value[j])}
    moves = any(key(each) in map(key, value[len(partners):]) for i, each in enumerate(old) if i not in unchanged)
    removed = [key(each) for i, each in enumerate(old) if i not in unchanged]
    has_new = any(key(each) not in removed for each in value[len(partners):])
    if not value or (old and not partners):
        writer.keep(path, LOG)
    for j, (before, i) in enumerate(zip([-1] + partners, partners + [len(old)])):
        if i > before + 1:
            delete(writer, path, j, i - before - 1)
            writer.made[-1].may_be_edited = moves and has_new
            writer.made[-1].is_rewrite = i == len(old) and i - before - 1 == len(value) - len(partners)
        if i < len(old) and key(old[i]) != key(value[j]):
            update(writer, path, id_text(id_of(shown[i])), value[j])
    if value[len(partners):]:
        append(writer, path, value[len(partners):])
