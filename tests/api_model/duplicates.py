"""Requests that separated regions have each applied (docs/reference/api-reference.md, "Duplicates")."""
from typing import Iterable

import rules
import undo
from outcomes import Difference, Skip, Undetermined
from schemas import Schema
from session import Session
from state import State
from world import REGIONS, Event, World
from model import COUNTER

PLAIN_MEMBERS = {"n", "do", "in", "on", "ops", "document", "events", "mode", "keyed", "once", "via"}


def has_only_writes(world: World, keys: Iterable[str]) -> bool:
    return all(event.kind in ("write", "delete") and not event.drops_rights
               for key in keys for event in world.history(key, world.events))


def is_possible(session: Session, number: int, region: str) -> bool:
    """Whether the region lacks the events of a step that the model can send there again."""
    sent, world, events = session.sent[number], session.world, session.written.get(number, [])
    return bool(events) and sent.step is not None and set(sent.step) <= PLAIN_MEMBERS and (
        sent.step["do"] in ("patch", "put", "delete", "events") and sent.step.get("mode") != "batch"
        and world.owns(*sent.keys) and has_only_writes(world, sent.keys)
        and not any(world.schema(key).has_homes for key in sent.keys)
        and not any(other.identity == event.identity for event in events for other in world.known[region]))


def note(session: Session, earlier: list[Event], later: list[Event]) -> None:
    if any(event.optional for event in earlier + later) or later and len(later) != len(earlier):
        raise Undetermined("one attempt of a duplicate request may have written no event")
    session.duplicates += earlier if later else []


def state_without(world: World, key: str, canceled: set[Event]) -> State:
    remaining = [event for event in world.history(key, world.events) if event not in canceled]
    seen = set(world.history(key, canceled))
    if all(seen.isdisjoint(event.saw) for event in remaining):
        return world.state_of(key, remaining)
    return undo.state_without(world, key, REGIONS[0], canceled)


def is_spent(world: World, key: str, target: State) -> bool:
    now = world.state(key, REGIONS[0])
    paths = {record.path for record in target.of_kind(COUNTER)}
    return bool(rules.merged_violations(world.schema(key), now, target)) or any(
        sum(record.value for record in target.at(path, COUNTER)) < 0 for path in paths)


def cancel(session: Session, has_violations: bool) -> set[str]:
    """Cancels the earlier events when the regions have met, and returns their aggregates."""
    world, canceled, session.duplicates = session.world, set(session.duplicates), []
    keys = {key for event in canceled for key in event.changes}
    if canceled and (has_violations or not has_only_writes(world, keys)):
        raise Undetermined("the model does not cancel a duplicate beside violations or events of nodes")
    changes = {}
    for key in sorted(keys):
        editor = world.editor(world.state(key, REGIONS[0]), Schema(), REGIONS[0])
        try:
            target = state_without(world, key, canceled)
            undo.restore(editor, target, releases_names=True)
        except Skip as reason:
            raise Undetermined(f"duplicate: {reason}") from None
        if editor.refusals or editor.view.depends_on_unspecified() or is_spent(world, key, target):
            raise Undetermined("the model does not predict a spent duplicate; test_duplicates.py has those")
        changes[key] = editor.made
    if changes:
        world.add(world.draft("compensation", REGIONS[0], changes))
    for key in sorted(filter(world.owns, keys)):
        await_cancellations(session, key, len(world.history(key, canceled)))
        session.settle("after the cancellation of a duplicate", key, REGIONS)
        session.took_effect(key, "retry")
    return keys


def await_cancellations(session: Session, key: str, count: int) -> None:
    """A cancellation may change no value, so only the history shows it."""
    def count_canceled() -> int:
        events = session.pages("history", REGIONS[0], f"/events/{session.name(key)}?limit=1000", "events")
        ids = {event["eventId"] for event in events}  # the cancellation of an atomic batch also names other events
        return sum(len(ids.intersection(event["data"]["cancels"])) for event in events
                   if event["eventType"] == "gs.rollback")

    session.eventually(lambda: Difference("duplicate: not canceled once", f"{key}: {count_canceled()} of {count}"),
                       lambda: count_canceled() == count)
    session.regions.synchronise()
