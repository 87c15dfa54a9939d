"""What happens when separated regions meet again: merged states, verdicts and compensation (docs/guides/rules.md)."""
from dataclasses import dataclass

import audits
import duplicates
import rules
import undo
from outcomes import Difference, Skip, Undetermined, expect, text
from schemas import Schema
from session import Session, Step
from state import GRANT, Path
from world import DURABLE_TYPES, KEYS, REGIONS, Event, Groups, World
from model import COUNTER, UNSET
from values import pointer


@dataclass
class Verdict:
    event: Event
    key: str
    violations: set[tuple[str, Path]]
    schema: Schema
    done: str = "flagged"


def check_determined(world: World, key: str, events: list[Event], groups: Groups) -> None:
    """`events` are those of the aggregate that were written during the separation."""
    state = world.state(key, REGIONS[0])
    grants = state.of_kind(GRANT)
    voided = {(grant.path, grant.name) for grant in grants if grant.dot in state.voided}
    if any((grant.path, grant.name) in voided and grant.dot not in state.voided for grant in grants):
        raise Undetermined("the model does not track who holds a grant that both sides made and one side deleted")
    if any(state.rights(path) < 0 for path in state.bounded_paths()):
        raise Difference("separated regions spent the same rights", f"{key}: {text(state.document)}")
    if state.depends_on_unspecified():
        raise Undetermined("the model does not predict the repair of rollbacks that together cancel a whole counter")
    for removal in (event for event in events if event.identity[0] and event.drops_rights and len(groups) > 2):
        left = world.state_of(key, removal.saw | {removal}).removed_counters
        if any(path in state.bounded_paths() and path not in state.removed_counters for path in left):
            raise Undetermined("a third region keeps its rights only if a change reaches it before the removal")


def discard_rights(world: World, key: str) -> None:
    """Each region gives up its rights of a removed counter, unless a concurrent change has kept the counter."""
    state = world.state(key, REGIONS[0])
    if state.removed_counters:
        editor = world.editor(state, Schema(), REGIONS[0])
        for path in state.removed_counters:
            editor.record(UNSET, path).voids = frozenset(each.dot for each in state.records if each.path == path)
        world.add(world.draft("discard", REGIONS[0], {key: editor.made}))


def breaches(world: World, separated: list[Event]) -> list[Verdict]:
    """In the order of the clocks, each event is judged against the earlier events that are not compensated."""
    found: list[Verdict] = []
    for event in separated:
        compensated = {verdict.event for verdict in found if verdict.schema.compensates}
        for key in event.changes if event.kind == "write" else ():
            schema = world.schema(key)
            earlier = [other for other in world.history(key, world.events) if other.clock < event.clock]
            if schema.ttl or all(other in event.saw and other not in compensated for other in earlier):
                continue
            kept = [other for other in earlier if other not in compensated]
            broken = rules.merged_violations(schema, world.state_of(key, kept), world.state_of(key, [*kept, event]))
            if any(record.path in schema.gain_paths() and not world.has_certain_gains(key, record.path)
                   for record in event.changes[key]):
                raise Undetermined("the model does not count gains after a compensation, refund or released name")
            if broken and any(world.is_erased(each, REGIONS[0]) for each in event.changes):
                raise Undetermined("the model does not judge an event that changed an erased aggregate")
            if broken:
                found.append(Verdict(event, key, broken, schema))
    return found


def compensate(world: World, verdicts: list[Verdict]) -> None:
    cancelled = {verdict.event for verdict in verdicts if verdict.schema.compensates}
    changes = {}
    for key in sorted({key for event in cancelled for key in event.changes}):
        editor = world.editor(world.state(key, REGIONS[0]), Schema(), REGIONS[0])
        try:
            undo.restore(editor, undo.state_without(world, key, REGIONS[0], cancelled), releases_names=False)
        except Skip as reason:
            raise Undetermined(f"compensation: {reason}") from None
        if editor.refusals or editor.view.depends_on_unspecified():
            raise Undetermined("the model does not predict a compensation that lacks rights or needs a repair")
        counters = [path for event in cancelled for path in {
            record.path for record in event.changes.get(key, []) if record.kind == COUNTER}]
        if any(counters.count(path) > 1 and not editor.view.types(path) for path in counters):
            # The result is right: see concurrent_compensations_leave_zero_counter in ../expected_failures/fixed.py.
            raise Undetermined("the model does not predict the repair of two concurrent compensations")
        changes[key] = editor.made
    if changes:
        world.add(world.draft("compensation", REGIONS[0], changes))
    for verdict in verdicts:
        verdict.done = "compensated" if verdict.event in cancelled else "flagged"


def merge(session: Session, separated: list[Event], groups: Groups) -> None:
    """`separated` are the events that were written while only the regions of each group reached each other."""
    world = session.world
    by_key = {key: list(world.history(key, separated)) for key in KEYS}
    for key, events in by_key.items():
        if not world.schema(key).ttl and not world.is_erased(key, REGIONS[0]):
            check_determined(world, key, events, groups)
            discard_rights(world, key)
    verdicts = breaches(world, separated)
    if any(len(set(map(world.owns, verdict.event.changes))) > 1 for verdict in verdicts):
        raise Undetermined("a violation by an event whose aggregates a split has separated")
    canceled = duplicates.cancel(session, bool(verdicts))
    compensate(world, verdicts)
    session.verdicts += verdicts
    if verdicts:
        await_verdicts(session)
    for key, events in by_key.items():
        if world.schema(key).ttl or any(key in verdict.event.changes for verdict in verdicts) or (
                session.has_expired(key, REGIONS[0]) or any(event.drops_rights for event in events)):
            session.settle("after the regions met", key, REGIONS)
        elif events and world.owns(key) and key not in canceled:
            audits.after_merge(world, key, events, session.fetch(key, REGIONS[0]))
            for region in REGIONS:
                session.verify("after the regions met", key, region)
        changing = [event for event in events if event.identity[0] and not event.optional]
        if any(a.concurrent_with(b) for a in changing for b in changing):
            session.took_effect(key, "concurrent writes")
    for verdict in verdicts:
        session.took_effect(verdict.key, "compensation" if verdict.done == "compensated" else "flag")


def listed(session: Session, region: str) -> list[list[str]]:
    rows = []
    for kind in DURABLE_TYPES:
        for item in session.get(region, f"/violations?type={session.name(kind)}&limit=1000").json["items"]:
            key, event = session.key_of(item), session.identify(item, region, "violations")
            schema = next((each.schema for each in session.verdicts if each.event is event and each.key == key),
                          session.world.schema(key))
            broken = {(each["rule"], schema.stored(pointer(each["path"]))) for each in item["violations"]}
            rows.append([repr(event), key, item["done"], text(sorted(broken))])
    return sorted(rows)


def expected(session: Session, region: str) -> list[list[str]]:
    return sorted([repr(each.event), each.key, each.done, text(sorted(each.violations))] for each in session.verdicts
                  if session.world.owns(each.key) and not session.world.is_erased(each.key, region))


def await_verdicts(session: Session) -> None:
    for region in REGIONS:
        session.eventually(lambda: Difference("violations: a breach has no verdict",
                                              f"got {listed(session, region)}, expected {expected(session, region)}"),
                           lambda: {tuple(row[:3]) for row in expected(session, region)} <= {
                               tuple(row[:3]) for row in listed(session, region)})
        violations(session, {"in": region})
    session.regions.synchronise()


def violations(session: Session, step: Step) -> None:
    expect("violations", listed(session, step["in"]), expected(session, step["in"]), step["in"])
