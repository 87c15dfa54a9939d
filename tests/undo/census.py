"""Checks the uncertain places of a report in two ways: against a replay, and against a count of all items.

A place is a tuple of an aggregate and the names of a path.
"""
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any

import model

Place = tuple[str, ...]
Field = tuple[str, str]
State = dict[Field, Any]

COLLECTIONS = ("gear", "stall", "letters", "players", "trophies")  # Their elements have no paths.
NEVER_REMOVED = ("gold", "gems", "potions", "board")


def place_of(field: Field, member: Any = None) -> Place:
    if field[1] == "notes":
        return field[0], member
    return field[0], *field[1].split("/"), *(() if member is None or field[1] in COLLECTIONS else (member,))


def read_places(report: Any) -> set[Place]:
    """A followed deletion is fully reversed, so it explains no lost item."""
    return {(f"{each['aggregateType']}/{each['aggregateId']}",
             *(("timers", each["timer"]) if "timer" in each else each["path"].split("/")[1:]))
            for each in report.get("uncertain", ()) if each["reason"] != "deleted_aggregate"}


def overlaps(place: Place, others: Iterable[Place]) -> bool:
    return any(place[:len(other)] == other[:len(place)] for other in others)


def remaining_calls(history: list[Any], canceled: set[str]) -> Iterator[tuple[Any, State, State]]:
    """Yields each call that stays, with the state that it really found, and the one without the canceled calls."""
    real: State = {}
    twin: State = {}
    for position, call in enumerate(history):
        if isinstance(call, model.Rollback):
            real = model.replay(history[:position], model.canceled_in(history[:position + 1]))
            continue
        if call.id not in canceled:
            yield call, real, twin
            twin.update(model.changes(twin, call.effects))
        real.update(model.changes(real, call.effects))


def find_differences(history: list[Any], canceled: set[str]) -> tuple[set[tuple[str, Place]], set[Place]]:
    """Returns the calls and places where a call now replaces or removes something else, or writes into an absent item.
    The second result has the other maps and aggregates that are now absent when a call writes into them."""
    found: set[tuple[str, Place]] = set()
    absent: set[Place] = set()
    for call, real, twin in remaining_calls(history, canceled):
        was, now = dict(real), dict(twin)
        for effect in call.effects:
            verb, field, member, _ = effect
            old, new = was.get(field), now.get(field)
            if not any(value for other, value in now.items() if other[0] == field[0]):
                absent.add(field[:1])
            if verb == "clear" and field[1] == "silver":
                found.update([(call.id, place_of(field))] * (old != new))
            elif verb != "add" and field[1] not in ("names", "runs"):
                old, new = old or {}, new or {}
                found.update((call.id, place_of(field, name)) for name in {*old, *new}
                             if member in (None, name) and old.get(name) != new.get(name))
                if verb in ("put", "replace") and not new and field[1] != "notes":
                    absent.add(place_of(field)[:2])
                    found.update([(call.id, place_of(field))] * bool(old and field[1].startswith("stash/")))
            for state in (was, now):
                state.update(model.changes(state, [effect]))
    return found, absent


def check_places(named: set[Place], history: list[Any], before: set[str], after: set[str]) -> None:
    """`before` and `after` are the canceled calls. A report may repeat a place of an earlier rollback."""
    found, absent = find_differences(history, after)
    earlier = find_differences(history, before)[0]
    missing = [each for each in found - earlier if not overlaps(each[1], named)]
    assert not missing, f"the report has {named}, but lacks {missing}"
    needless = [place for place in named if place[-1] in NEVER_REMOVED or place[0].startswith("season/") or
                place not in absent and not overlaps(place, (each for _, each in found))]
    assert not needless, f"the report names {needless} without a cause"


def list_items(state: State) -> Iterator[tuple[str, Place]]:
    """A saved copy is no item. An object without its kind counts as an item of its own, which nothing creates."""
    for field, members in state.items():
        name = field[1]
        if name.startswith("stash/") and members:
            yield ("" if "kind" in members else "half of ") + name, place_of(field)
        elif name in ("bag", "gear", "trophies", "pot", "slots", "stall", "letters", "timers"):
            for key, value in (members or {}).items():
                item = (value if name == "slots" else value[1].get("item") if name == "timers" else
                        value.get("item") if name in ("stall", "letters") else key)
                if item:
                    yield item, place_of(field, key)


def count_items(named: set[Place], history: list[Any], state: State) -> Counter[str]:
    """Each item must exist as often as the remaining calls have created and destroyed it, or have been in a named
    place. `state` is that of a region. Returns the numbers of the wrong items."""
    surplus = Counter(item for item, _ in list_items(state))
    visited = set(list_items(state))
    for call, real, twin in remaining_calls(history, model.canceled_in(history)):
        changed = model.changes(real, call.effects)
        old = list(list_items({field: real.get(field) for field in changed}))
        surplus.update(item for item, _ in old)
        surplus.subtract(item for item, _ in list_items(changed))
        visited.update(old, list_items(changed), list_items({field: twin.get(field) for field in changed}))
    wrong = {item: count for item, count in surplus.items() if count}
    unnamed = {item: count for item, count in wrong.items()
               if not any(each == item and overlaps(place, named) for each, place in visited)}
    assert not unnamed, f"the surplus {unnamed} has none of the places {named}"
    return Counter("items: " + ("halved" if item.startswith("half") else "lost" if count < 0 else "doubled")
                   for item, count in wrong.items())
