"""A postponement undoes the deletion by a region that had not received it (docs/api-reference.md, "Expiry")."""
import known
import undo
from outcomes import Skip, Undetermined
from schemas import Schema
from world import REGIONS, Event, World


def postpones(world: World, key: str, event: Event) -> bool:
    """Whether the event sets or cancels the expiry time, and leaves the aggregate in place."""
    return event.kind == "write" and any(record.path == ("gs.expiresAt",) for record in event.changes[key]) and (
        world.state_of(key, event.saw | {event}).exists)


def restore(world: World, key: str, events: list[Event], is_split: bool) -> bool:
    """`events` are those of the aggregate that were written during the separation. Returns whether a node rolls the
    deletion back."""
    region, schema = REGIONS[0], world.schema(key)
    deletions = [event for event in events if event.kind == "expiry"]
    if schema.ttl or schema.has_homes or world.is_erased(key, region) or not deletions:
        return False
    first = deletions[0]
    if not any(postpones(world, key, event) and event.concurrent_with(first)
               and (event.clock < first.clock or world.state_of(key, event.saw).expiry) for event in events):
        return False
    later = [event for event in events if event.kind != "expiry" and not event.saw.isdisjoint(deletions)]
    if any(not event.optional for event in later):
        if not any(world.state_of(key, event.saw | {event}).exists for event in later):
            known.tolerate("write_without_effect_prevents_restoration", key)
        return False  # Otherwise, a region has created the aggregate again.
    kept = world.state_of(key, world.known[region] - set(deletions))
    if not kept.exists or kept.expiry and any(kept.expiry is world.state_of(key, end.saw).expiry for end in deletions):
        return False  # The aggregate has ended for another reason, or its last expiry time has passed too.
    if later:
        raise Undetermined(known.reason("write_without_effect_prevents_restoration",
                                        "a deletion is rolled back beside a request that may have written no event"))
    known.tolerate("renewed_aggregate_awaits_restoration", key)
    if is_split or any(event.timers for event in world.history(key, world.events)):
        raise Undetermined("the model does not roll a deletion back beside a split or timers")
    editor = world.editor(world.state(key, region), Schema(), region)
    try:
        undo.restore(editor, kept, releases_names=False)
    except Skip as reason:
        raise Undetermined(f"the rollback of a deletion: {reason}") from None
    if editor.view.expiry is not kept.expiry:
        editor.expire(kept.expiry)
    world.add(world.draft("compensation", region, {key: editor.made}))
    return True
