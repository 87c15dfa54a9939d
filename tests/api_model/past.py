"""The steps about an aggregate's past: `history`, `past`, `rollback` and `rollback_twice`."""
import itertools
from collections import Counter
from typing import Any, Optional

import undo
from actions import timers_after
from editor import Editor
from loans import Loans
from outcomes import Difference, Skip, Undetermined, expect, text
from regions import TRANSIENT, code_of
from schemas import Schema
from session import Sent, Session, Step, actor_of, expect_refusal, expect_status
from state import RELEASE, State
from world import REGIONS, Event
from model import COUNTER, SET

History = list[tuple[dict[str, Any], Optional[Event]]]


def history(session: Session, step: Step) -> History:
    """Checks that the region lists each client event once, after all that its writer had seen."""
    key, region, world = step["on"], step["in"], session.world
    if world.schema(key).ttl:
        raise Skip("a volatile aggregate has no history")
    answer = session.get(region, f"/events/{session.name(key)}?limit=1000")
    expect_status("history", answer, 200, 404)
    items = answer.json["events"] if answer.status == 200 else []
    expect("history: versions", [item["version"] for item in items], list(range(1, len(items) + 1)))
    found = [(item, session.identify(item, region, "history")) for item in items]
    listed = [event for _, event in found if event]
    required = [event for event in world.history(key, world.known[region]) if event.identity[0] and not event.optional]
    expect("history: events", Counter(repr(event) for event in listed if not event.optional),
           Counter(map(repr, required)))
    for index, event in enumerate(listed):
        if any(later in event.saw for later in listed[index:]):
            raise Difference("history: order", f"{key} in {region}: {listed}")
    return found


def point_in_past(session: Session, step: Step, number: int) -> tuple[dict[str, Any], State]:
    """The history entry of the event that step `number` wrote, and the state at its version or (`byTime`) its time."""
    event, found = session.event_of(number, step["on"], step["in"]), history(session, step)
    item = next(item for item, each in found if each is event)
    member = "timestamp" if step.get("byTime") else "version"
    select = filter if step["do"] == "past" else itertools.takewhile  # a rollback stops at the first later event
    prefix = list(select(lambda entry: entry[0][member] <= item[member], found))
    if any(each is None and other["version"] > item["version"] for other, each in prefix):
        raise Skip("a node's own event has the same time")
    events = [each for _, each in prefix if each]
    if event not in events:
        raise Skip("a rollback to this time would cancel the event, because the region applied a later one first")
    return item, session.world.state_after(step["on"], sorted(events, key=lambda each: each.clock)
                                           if select is filter and step.get("byTime") else events)


def compare_past(session: Session, what: str, key: str, seen: dict[str, Any], state: State) -> None:
    expect(f"{what}: state", seen, session.world.schema(key).shown(state.document or {}), key)


def past(session: Session, step: Step) -> None:
    key = step["on"]
    item, state = point_in_past(session, step, step["after"])
    query = f"at={item['timestamp']}" if step.get("byTime") else f"atVersion={item['version']}"
    answer = session.get(step["in"], f"/state/{session.name(key)}?{query}")
    expect_status("past", answer, 200)
    expect("past: exists", answer.json["exists"], state.exists)
    compare_past(session, "past", key, answer.json["state"], state)
    if text(state.document) != text(session.world.state(key, step["in"]).document):
        session.took_effect(key, "past")


def plan(session: Session, step: Step) -> tuple[dict[str, Any], Editor]:
    """The request's body and the model's changes."""
    key, region, world = step["on"], step["in"], session.world
    if "cancel" in step:
        event = session.event_of(step["cancel"], key, region)
        if not world.is_linked and (world.schema(key).has_homes or not undo.only_competes(event, key) and any(
                record.kind not in (COUNTER, SET) or record.name or record.takes for record in event.changes[key])):
            raise Skip("the model does not predict repairs")
        if any(other.kind in ("rollback", "compensation") and other.clock > event.clock
               for other in world.history(key, world.known[region])):
            raise Skip("the model does not replay later rollbacks; test_rollback_law.py does")
        target = undo.state_without(world, key, region, [event])
        canceled = [event]
        body = {"events": [next(item["eventId"] for item, each in history(session, step) if each is event)]}
    elif world.is_linked:
        item, target = point_in_past(session, step, step["to"])
        body = {"to": item["timestamp"]} if step.get("byTime") else {"toVersion": item["version"]}
        canceled = [each for other, each in history(session, step) if each and other["version"] > item["version"]]
    else:
        raise Skip("the model does not predict the repair of a rollback to a version in a separated region")
    now = world.state(key, region)
    if world.may_await_deletion(key, region) or world.may_await_dropped_rights(key, region):
        raise Skip("a rollback that may wait for the deletion of an expired aggregate, or for its rights")
    if now.may_pass_on_expiry or target.depends_on_unspecified():
        raise Skip("an absent aggregate that still has an expiry time, or a target that awaits a repair")
    editor = world.editor(now, Schema(), region)
    undo.restore(editor, target, releases_names=True)
    if not all(world.owns(*each.changes) for each in canceled):
        if step.get("byTime") or any(each.kind in ("rollback", "compensation") for each in world.events):
            raise Skip("an event of several shards, which the rollback may not include")
        editor.refusals.add("cross_shard")
    return body, editor


def timer_changes(session: Session, step: Step) -> dict[tuple[str, str], Optional[int]]:
    """A rollback leads to the timers of the history without its events."""
    key, region, world = step["on"], step["in"], session.world
    events = world.history(key, world.known[region])
    goal = "cancel" if "cancel" in step else "to"
    if (session.event_of(step[goal], key, region), goal) in session.fired:
        raise Skip("the model does not follow a restored timer that fires again")
    if not any(event.timers for event in events):
        return {}
    if "cancel" in step:
        remaining = [event for event in events if event is not session.event_of(step["cancel"], key, region)]
    else:
        last, member = point_in_past(session, step, step["to"])[0], "timestamp" if step.get("byTime") else "version"
        listed = [event for item, event in history(session, step) if event and item[member] <= last[member]]
        # `history` identifies no expiry, which also removes timers.
        remaining = [event for event in events if any(event is each or event in each.saw for each in listed)]
    now, target = timers_after(session, key, events), timers_after(session, key, remaining)
    return {(key, name): target.get(name) for name in {*now, *target} if now.get(name) != target.get(name)}


def confirm_preview(session: Session, step: Step, path: str, body: Any) -> str:
    """Returns the tag of a preview, which must stay valid while nobody writes. Another tag must be rejected."""
    headers = {"Wait": "10000"}
    preview = session.regions.call(step["in"], "POST", path + "?dryRun=true", body, headers)
    expect_status("the preview of a rollback", preview, 200)
    outdated = session.regions.call(step["in"], "POST", path, body, {**headers, "If-Match": f'"{"f" * 32}"'})
    expect_status("a rollback after an outdated preview", outdated, 412)
    return str(preview.headers["preview-tag"])


def rollback(session: Session, step: Step) -> None:
    key, region = step["on"], step["in"]
    body, editor = plan(session, step)
    path, headers = f"/state/{session.name(key)}/rollback", {"Wait": "10000"}
    timers = timer_changes(session, step)
    changes_nothing = text(editor.start.document) == text(editor.view.document) and not timers
    releases_names = any(record.kind == RELEASE for record in editor.made)
    without_effect = ["already_rolled_back", *["wrong_season"] * bool(editor.start.seasons)]
    if step.get("dryRun"):
        answer = session.regions.call(region, "POST", path + "?dryRun=true", body, headers)
        if editor.refusals and answer.status != 200:
            expect_refusal("dry run", answer.status, answer.json, editor.refusals)
        elif editor.refusals:
            expect("dry run: obstacle", "obstacle" in answer.json, True)
        elif not (changes_nothing and code_of(answer) in without_effect and not releases_names):
            expect_status("dry run", answer, 200)
            compare_past(session, "dry run", key, answer.json["after"], editor.view)
        return
    if step.get("keyed"):
        headers["Idempotency-Key"] = f"key-{session.serial}-{step['n']}"
    transient = TRANSIENT | ({"insufficient_rights"} - editor.refusals)
    if step["n"] % 2 == 0 and not editor.refusals and not changes_nothing and not editor.start.expiry:
        headers["If-Match"] = confirm_preview(session, step, path, body)
    loans = Loans(session, step, [key], headers)
    answer = session.regions.call(region, "POST", path, body, headers, actor=actor_of(step),
                                  transient=lambda answer: code_of(answer) in transient)
    if editor.view.exists and not editor.view.expiry:
        loans.check([key] if answer.status < 300 else [])
    if editor.refusals:
        expect_refusal("rollback", answer.status, answer.json, editor.refusals)
    elif not (changes_nothing and code_of(answer) in without_effect and not releases_names):
        expect_status("rollback", answer, 201)
        commit(session, step, editor, timers)
        if step.get("keyed"):
            session.sent[step["n"]] = Sent(("POST", path, body, headers), region, answer, [key], actor_of(step))
        if "cancel" in step and len(session.event_of(step["cancel"], key, region).changes) == 1:
            again = session.regions.call(region, "POST", "/rollback?dryRun=true", body, headers)
            expect_status("a repeated cancellation", again, 200)
            expect("a repeated cancellation: events", again.json["canceled"], 0)
            traced = session.regions.call(region, "POST", "/rollback/consequences", {"events": body["events"]})
            expect_status("the consequences of a cancellation", traced, 200)
            expect("the consequences of a cancellation: dependent events", traced.json["dependents"],
                   again.json["consequences"]["dependents"])
    session.verify("after a rollback", key, region)


def commit(session: Session, step: Step, editor: Editor, timers: dict[tuple[str, str], Optional[int]]) -> None:
    event = session.world.draft("rollback", step["in"], {step["on"]: editor.made})
    event.drops_rights, event.timers = editor.drops_rights, timers
    session.commit(step, event, "gs.rollback")
    if editor.drops_rights:
        session.settle("after a rollback", step["on"], REGIONS)
    if text(editor.start.document) != text(editor.view.document):
        session.took_effect(step["on"], "rollback")
    if editor.start.expiry is not editor.view.expiry:
        session.regions.synchronise()


def rollback_twice(session: Session, step: Step) -> None:
    """Two linked regions cancel one event at the same time. It is cancelled once."""
    key, regions = step["on"], (step["in"], step["and"])
    body, editor = plan(session, step)
    if session.regions.drained in regions:
        raise Skip("the region is drained")
    if not session.world.is_linked or editor.refusals or text(editor.start.document) == text(editor.view.document):
        raise Skip("the regions are separated, or the rollback may be refused")
    timers = timer_changes(session, step)
    answers = session.regions.call_together("POST", f"/state/{session.name(key)}/rollback", actor_of(step),
                                            dict.fromkeys(regions, body)).values()
    outcomes = sorted(code_of(answer) or "written" for answer in answers)
    if outcomes == ["written", "written"] or "insufficient_rights" in outcomes:
        item = session.fetch(key, step["in"])
        if text(item and item["state"]) != text(session.world.schema(key).shown(editor.view.document)):
            raise Difference("simultaneous rollbacks: state", f"{text(item)}, not {text(editor.view.document)}")
        raise Undetermined("two rollbacks gave the right state, but the model does not know their events")
    expect("simultaneous rollbacks: answers", outcomes, ["already_rolled_back", "written"])
    commit(session, step, editor, timers)
    session.verify("after simultaneous rollbacks", key, step["in"])
