"""An expiry only hides the aggregate until every acting member has acknowledged it (docs/reference/expiry.md).
`World.expire` always records a deletion, and `reconcile` withdraws it when the regions meet."""
from typing import Any

from outcomes import Difference, Skip, expect
from session import Session, Step, seconds
from world import KEYS, REGIONS, Event, World

ANNOUNCEMENT, DELETION = "gs.expiry.announced", "gs.expired"


def is_reused(key: str, expiry: Event, events: list[Event]) -> bool:
    """A home, or a group of all acting members, deletes by itself, and can then create the aggregate again."""
    return any(later.identity[0] and later.changes[key] and expiry in later.saw for later in events)


def reconcile(world: World, separated: list[Event]) -> None:
    """Afterward, an aggregate expires anew if its winning time has passed, now with the writes of all groups."""
    for key in KEYS:
        events = list(world.history(key, separated))
        expiries = [event for event in events if event.kind == "expiry"]
        if expiries and not world.schema(key).ttl:
            world.tick()
            meeting = world.draft("expiry", REGIONS[0], {key: []})
            meeting.withdraws = frozenset(expiry for expiry in expiries if not is_reused(key, expiry, events))
            world.add(meeting)


def expired(session: Session, step: Step) -> None:
    """Waits for the events of an expiry. Every group announces it, but only all acting members or a home delete."""
    key, region, world = step["on"], step["in"], session.world
    schema, expiry = world.schema(key), world.last_expiry(key, region)
    if not expiry or expiry.schemas[key] is not schema or schema.has_homes and world.lacks_acting_member:
        raise Skip("no expiry under the current schema, or the home may be unavailable")
    since = world.state_of(key, expiry.saw).expiry.earliest - 0.002

    def written() -> list[Any]:
        return [item for item in session.pages("history", region, f"/events/{session.name(key)}?limit=1000", "events")
                if item["eventType"].startswith("gs.expir") and seconds(item["timestamp"]) >= since]

    def types() -> set[str]:
        return {item["eventType"] for item in written()}

    wanted = {DELETION} if schema.has_homes else {ANNOUNCEMENT} if world.lacks_acting_member else {
        ANNOUNCEMENT, DELETION}
    session.eventually(lambda: Difference("expiry: an event is missing", f"{key} in {region} has {types()}"),
                       lambda: wanted <= types())
    if not world.lacks_acting_member or world.is_unacknowledged(key, region):
        expect("expiry: events", sorted(types()), sorted(wanted), f"{key} in {region}")
    if world.lacks_acting_member:
        return
    deletions = [item["version"] for item in written() if item["eventType"] == DELETION]
    expect("expiry: deletions", len(deletions), 1, f"{key} in {region}")
    final = {"state": schema.shown(world.state_of(key, expiry.saw).document or {}), "final": True}
    answer = session.get(region, f"/state/{session.name(key)}?atVersion={deletions[0]}")
    expect("expiry: final state", answer.json.get("expired"), final, key)
