"""An expiry in separated regions only hides the aggregate, unless a write reuses its id (docs/expiry.md).
`World.expire` always records a deletion, and `reconcile` withdraws it when the regions meet."""
from typing import Any

from outcomes import Difference, Skip, expect
from schemas import Schema
from session import Session, Step, seconds
from state import Entry
from world import KEYS, REGIONS, Event, Groups, World

# The event types of the announcement and of the deletion, by whether the schema has "expiry":"confirmed".
STAGES = {False: ("gs.expired", "gs.expiry.deleted"), True: ("gs.expiry.announced", "gs.expired")}


def reuses(key: str, events: list[Event]) -> list[Event]:
    """The expiries among `events` after which a write has changed the aggregate."""
    return [event for event in events if event.kind == "expiry" and any(
        later.identity[0] and later.changes[key] and event in later.saw for later in events)]


def late_writes(world: World, key: str, events: list[Event], groups: Groups) -> list[Event]:
    """The last write of each group that has not reused the id, if another group has."""
    replacing = {event.region for event in reuses(key, events)}
    writes = [[event for event in events if event.region in group and event.identity[0] and event.changes[key]]
              for group in groups if replacing and replacing.isdisjoint(group)]
    return [own[-1] for own in writes if own]


def reconcile(session: Session, separated: list[Event], groups: Groups) -> None:
    """Afterward, an aggregate expires anew if its winning time has passed, now with the writes of all groups."""
    world = session.world
    for key in KEYS:
        events = list(world.history(key, separated))
        expiries = frozenset(event for event in events if event.kind == "expiry")
        if not expiries or world.schema(key).ttl:
            continue
        removals: list[Entry] = []
        of_successors: list[Entry] = []
        for last in late_writes(world, key, events, groups):
            state = world.state_of(key, last.saw | {last})
            is_successor = state.has_data and any(
                event.kind == "delete" and event in last.saw and not world.state_of(key, event.saw | {event}).has_data
                for event in events)
            editor = world.editor(state, Schema(), REGIONS[0])
            editor.remove_all()
            (of_successors if is_successor else removals).extend(editor.made)
        world.tick()
        meeting = world.draft("expiry", REGIONS[0], {key: removals})
        meeting.withdraws = expiries.difference(reuses(key, events))
        world.add(meeting)
        if of_successors and world.owns(key):
            choose_for_successor(session, key, of_successors)


def choose_for_successor(session: Session, key: str, removals: list[Entry]) -> None:
    """An aggregate that another group has created anew either merges with the reused one or is deleted too
    (docs/anomalies.md, "Expiry"). A region deletes it in the step that brings the other group's events."""
    world = session.world
    world.tick()
    deletion = world.draft("expiry", REGIONS[0], {key: removals})
    deleted = world.schema(key).shown(world.state_of(key, deletion.saw | {deletion}).document)
    if any((session.fetch(key, region) or {}).get("state") == deleted for region in REGIONS):
        world.add(deletion)


def expired(session: Session, step: Step) -> None:
    """Waits for the events of an expiry. Separated regions announce it, and only linked regions or a home delete."""
    key, region, world = step["on"], step["in"], session.world
    schema, expiry = world.schema(key), world.last_expiry(key, region)
    if not expiry or expiry.schemas[key] is not schema or schema.has_homes and not world.is_linked or (
            session.regions.drained):
        raise Skip("no expiry under the current schema, or the region that writes its events may be unavailable")
    since = world.state_of(key, expiry.saw).expiry.earliest - 0.002

    def history() -> list[Any]:
        return session.pages("history", region, f"/events/{session.name(key)}?limit=1000", "events")

    def written() -> dict[str, int]:
        found = {item["eventType"]: item["version"] for item in history()
                 if item["eventType"].startswith("gs.expir") and seconds(item["timestamp"]) >= since}
        # An earlier deletion has removed the late writes of a predecessor.
        return {name: version for name, version in found.items()
                if not world.is_linked or name != "gs.expiry.deleted" or version > found.get(stages[0], 0)}

    stages = ("gs.expired",) if schema.has_homes else STAGES[schema.confirms_expiry]
    wanted = set(stages if world.is_linked else stages[:1])
    session.eventually(lambda: Difference("expiry: an event is missing", f"{key} in {region} has {written()}"),
                       lambda: wanted <= written().keys())
    if schema.has_homes or world.is_unacknowledged(key, region):
        expect("expiry: events", sorted(written()), sorted(wanted), f"{key} in {region}")
    if not world.is_linked:
        return

    def outcome() -> Any:
        answer = session.get(region, f"/state/{session.name(key)}?atVersion={written()['gs.expired']}")
        return answer.json.get("expired")

    # The removal of a predecessor's late writes can follow the announcement, and has the event type of the deletion.
    if any(item["eventType"] == "gs.expiry.replaced" for item in history()):
        session.eventually(lambda: Difference("expiry: the state does not become final", f"{key} in {region}"),
                           lambda: (outcome() or {}).get("final") is not False)
    final = {"state": schema.shown(world.state_of(key, expiry.saw).document or {}), "final": True}
    expect("expiry: final state", outcome(), final, key)
