"""The wrong results that the model follows when separated regions have disagreed on an expiry time."""
import known
from outcomes import Undetermined
from session import Session, seconds
from world import REGIONS, Event, Groups, World
from model import UNSET

EXPIRY_PATH = ("gs.expiresAt",)


def outlives(world: World, key: str, write: Event, deletions: list[Event]) -> bool:
    """Whether the write is concurrent with one of the deletions, and its region knew no expiry time."""
    return (write.kind == "write" and any(write.concurrent_with(each) for each in deletions)
            and not any(write in each.saw or each in write.saw for each in deletions)
            and not any(world.state_of(key, among).expiry for among in (write.saw, write.saw | {write})))


def account_for_survivors(session: Session, key: str, events: list[Event], groups: Groups) -> None:
    """Such a write stays, unless the deletion arrives so long after the expiry time that its region deletes first."""
    world = session.world
    deletions = [event for event in events if event.kind == "expiry"]
    writers = {event.region for event in events if outlives(world, key, event, deletions)}
    if not writers or not world.state(key, REGIONS[0]).exists:
        return
    earliest = min(when.earliest for each in deletions if (when := world.state_of(key, each.saw).expiry))
    for region in (region for group in groups if writers & set(group) for region in group):
        history = session.pages("history", region, f"/events/{session.name(key)}?limit=1000", "events")
        if any((item["eventType"], item["region"]) == ("gs.expired", region) and seconds(item["timestamp"]) >= earliest
               for item in history):
            raise Undetermined(known.reason("write_outlives_late_expiry",
                                            "a region deleted its write before the other deletion arrived"))
    known.tolerate("write_outlives_late_expiry", key)


def account_for_cancellations(world: World, key: str, events: list[Event]) -> None:
    state = world.state(key, REGIONS[0])
    if state.expiry and any(
            event.kind == "write" and (record.kind, record.path) == (UNSET, EXPIRY_PATH)
            and world.state_of(key, event.saw | {event}).exists
            and all(each.clock < record.clock for each in state.expiry_records)
            for event in events for record in event.changes[key]):
        known.tolerate("cancellation_loses_to_earlier_expiry", key)
