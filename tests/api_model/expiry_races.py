"""What the nodes write when separated regions disagree on whether an aggregate has ended (docs/api-reference.md)."""
import undo
from outcomes import Skip, Undetermined
from schemas import Schema
from world import REGIONS, Event, World


def undo_expiry(world: World, key: str, events: list[Event], ends: list[Event], expiry: Event) -> bool:
    """A postponement or cancellation undoes the deletion by a region that had not received it."""
    region = REGIONS[0]
    without = world.state_of(key, world.known[region] - {end for end in ends if end.kind == "expiry"})
    if not without.exists or without.expiry is world.state_of(key, expiry.saw).expiry:
        return False
    if any(end.kind != "expiry" or world.state_of(key, end.saw).expiry is without.expiry for end in ends):
        if any(event in expiry.saw for event in events) and world.state(key, region).exists and any(
                end.kind != "expiry" for end in ends):
            raise Undetermined("an expiry removed writes while a separated region created the aggregate again")
        return False
    if any(end in event.saw for end in ends for event in events) or any(
            event.timers for event in world.history(key, world.events)):
        raise Undetermined("an expiry was undone beside a new aggregate, or with timers")
    editor = world.editor(world.state(key, region), Schema(), region)
    try:
        undo.restore(editor, without, releases_names=False)
    except Skip as reason:
        raise Undetermined(f"undoing an expiry: {reason}") from None
    world.add(world.draft("compensation", region, {key: editor.made}))
    return True


def repair(world: World, key: str, events: list[Event], is_split: bool) -> bool:
    """`events` are those of the aggregate that were written during the separation. Returns whether the nodes write
    events of their own for it."""
    region = REGIONS[0]
    if world.schema(key).ttl or world.schema(key).has_homes or world.is_erased(key, region):
        return False
    ends = [event for event in events
            if world.state_of(key, event.saw).exists and not world.state_of(key, event.saw | {event}).exists]
    if any(undo_expiry(world, key, events, ends, end) for end in ends if end.kind == "expiry"):
        return True
    state = world.state(key, region)
    losses = [(end, when) for end in ends if end.kind != "expiry" and (when := world.state_of(key, end.saw).expiry)]
    if not losses or not state.exists:
        return False
    (end, when), *_ = losses
    if is_split or len(ends) > 1 or len(state.expiry_records) > 1:
        raise Undetermined("a write survived a deletion beside a split, another deletion or another expiry time")
    if not state.expiry and not any(end in event.saw and not event.optional for event in events):
        if any(end in event.saw or event is not end and world.state_of(key, event.saw | {event}).expiry is None
               for event in events):
            raise Undetermined("a write survived a deletion, and its region knew of no expiry time")
        editor = world.editor(state, Schema(), region)
        editor.expire(when)
        world.add(world.draft("expiry time", region, {key: editor.made}))
    return True
