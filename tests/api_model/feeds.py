"""The steps that read across the aggregates of a type: `feed`, `search`, `conflicts` and `catalog`."""
from collections import Counter
from typing import Any

from outcomes import Difference, Skip, expect, text
from session import Session, Step, expect_status
from world import type_of
from values import pointer


def check_events(session: Session, what: str, step: Step, items: list[dict[str, Any]]) -> None:
    """`items` has each client event of the type once, after all that its writer had seen."""
    region = step["in"]
    listed = [event for item in items if (event := session.identify(item, region, what))]
    required = [event for event in session.world.known[region]
                if event.identity[0] and not event.optional and step["type"] in map(type_of, event.changes)
                and session.world.delivers(event)]
    expect(f"{what}: events", Counter(repr(event) for event in listed if not event.optional),
           Counter(map(repr, required)))
    if any(later in event.saw for index, event in enumerate(listed) for later in listed[index:]):
        raise Difference(f"{what}: order", f"{region}: {listed}")
    for item in items:
        session.check_erased(what, item, region)


def durable_name(session: Session, step: Step) -> str:
    if session.world.schemas[step["type"]].ttl:
        raise Skip("a volatile aggregate has no history")
    return session.name(step["type"])


def feed(session: Session, step: Step) -> None:
    name, items = durable_name(session, step), []
    page = {"next": session.regions.feed_starts[step["in"]], "more": True}
    while page["more"]:
        answer = session.get(step["in"], f"/events?type={name}&since={page['next']}&limit={step['limit']}")
        expect_status("feed", answer, 200)
        page = answer.json
        items += page["events"]
    check_events(session, "feed", step, items)


def search(session: Session, step: Step) -> None:
    path = f"/history?type={durable_name(session, step)}&limit={step['limit']}"
    check_events(session, "search", step, session.pages("search", step["in"], path, "events")[::-1])


def conflicts(session: Session, step: Step) -> None:
    """The ledger names only fields that two events wrote, and omits erased aggregates."""
    region, world = step["in"], session.world
    ledger = session.pages("conflicts", region, f"/conflicts?type={durable_name(session, step)}", "conflicts")
    for key in session.keys_of(step["type"]):
        entries = [entry for entry in ledger if session.key_of(entry) == key]
        if world.is_erased(key, region):
            expect("conflicts: of an erased aggregate", entries, [])
            continue
        own = session.pages("conflicts", region, f"/state/{session.name(key)}/conflicts?limit=100", "conflicts")
        expect("conflicts: missing for the aggregate", [entry for entry in entries if entry not in own], [])
        for entry in entries:
            path = pointer(entry["path"])
            if sum(any(record.path[:len(path)] == path for record in event.changes[key])
                   for event in world.history(key, world.known[region])) < 2:
                raise Difference("conflicts: a field without two writes", text(entry))


def catalog(session: Session, step: Step) -> None:
    """The lists of types and of schemas."""
    kind, region, name = step["type"], step["in"], session.name(step["type"])
    types, keys = session.get(region, "/state").json, session.keys_of(kind)
    if not types.get("truncated") and not any(session.has_expired(key, region) for key in keys):
        expect("types: aggregates", sum(each["aggregates"] for each in types["types"] if each["aggregateType"] == name),
               sum(session.world.state(key, region).exists for key in keys))
    document = session.world.schemas[kind].document
    listed = [each for each in session.pages("schemas", region, "/schema", "items") if each["aggregateType"] == name]
    expect("schemas", [{member: each["schema"].get(member) for member in document} for each in listed],
           [document] * bool(document))
