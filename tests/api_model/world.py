"""The events of one scenario, and which region has which of them. States are computed from these sets."""
import time
import zlib
from dataclasses import dataclass, field
from typing import Collection, Iterable, Iterator, Optional

import removals
from editor import Editor
from invariants import Intent
from outcomes import Skip, Undetermined
from schemas import Schema
from state import Entry, Interval, Path, State
from model import COUNTER, UNSET

REGIONS = ("eu", "us", "ap")
DURABLE_TYPES, VOLATILE_TYPE = ("hero", "item"), "spot"
TYPES = (*DURABLE_TYPES, VOLATILE_TYPE)
IDS, CHOSEN_ID = ("a", "b"), "c"  # the last one is used only once a node has chosen an id for it
KEYS = tuple(f"{kind}/{name}" for kind in TYPES for name in (*IDS, CHOSEN_ID))
Groups = tuple[tuple[str, ...], ...]


def type_of(key: str) -> str:
    return key.split("/")[0]


def is_placed(identifier: str, shard: tuple[int, int]) -> bool:
    return zlib.crc32(identifier.encode()) % shard[1] == shard[0]


@dataclass(eq=False)
class Event:
    """`kind` is write, delete or rollback for a client's event, and otherwise expiry, compensation, erasure, or
    discard (of the rights of a removed counter)."""

    kind: str
    region: str
    clock: float
    saw: frozenset["Event"]
    changes: dict[str, list[Entry]]  # by aggregate; of a volatile one, all records of its new state
    identity: tuple[str, str] = ("", "")  # the actor and the event type, by which the test recognises the event
    optional: bool = False  # the event changes nothing, and the docs do not say whether it is written
    drops_rights: bool = False  # each region then gives up its own rights, in an event of its own
    intents: dict[str, Intent] = field(default_factory=dict)  # of a write or delete, by aggregate
    schemas: dict[str, Schema] = field(default_factory=dict)  # that applied to them
    # By volatile aggregate with a pointer rule: the clock of its creation or of a server's last change of its players.
    access_clocks: dict[str, float] = field(default_factory=dict)
    removed: dict[str, removals.Removals] = field(default_factory=dict)  # that the new state reflects
    # By aggregate and key: the number of the step that set the timer, or None if the event cancels it.
    timers: dict[tuple[str, str], Optional[int]] = field(default_factory=dict)
    withdraws: frozenset["Event"] = frozenset()  # expiries that have only hidden the aggregate; see expiries.py

    def rank(self, key: str) -> tuple[float, float]:
        return self.access_clocks.get(key, self.clock), self.clock

    def concurrent_with(self, other: "Event") -> bool:
        return other is not self and other not in self.saw and self not in other.saw

    def __repr__(self) -> str:
        return f"{self.kind} of {self.identity[0] or 'a node'} in {self.region}"


class World:
    def __init__(self, origins: dict[str, bytes]) -> None:
        self.origins = origins  # of the regions; they order concurrent insertions into a list
        self.events: list[Event] = []
        self.known: dict[str, frozenset[Event]] = {region: frozenset() for region in REGIONS}
        self.groups: Groups = (REGIONS,)  # regions that reach each other; a stopped region is a group of its own
        self.all_act = True  # False while a stopped region is drained or suspended
        self.schemas = {kind: Schema() for kind in TYPES}
        self.shard = (0, 1)  # that receives the requests
        self.clock = self.events_when_linked = 0
        self.regrouped_at = 0.0
        self.states: dict[tuple[str, tuple[Event, ...]], State] = {}

    @property
    def is_linked(self) -> bool:
        return len(self.groups) == 1

    @property
    def lacks_acting_member(self) -> bool:
        return not self.is_linked and self.all_act

    def owns(self, *keys: str) -> bool:
        return all(is_placed(key.split("/")[1], self.shard) for key in keys)

    def delivers(self, event: Event) -> bool:
        return self.owns(*list(event.changes)[:1])

    def group(self, region: str) -> tuple[str, ...]:
        return next(group for group in self.groups if region in group)

    def schema(self, key: str) -> Schema:
        return self.schemas[type_of(key)]

    def history(self, key: str, among: Iterable[Event]) -> tuple[Event, ...]:
        events = [event for event in among if key in event.changes]
        withdrawn = {each for event in events for each in event.withdraws}
        return tuple(sorted((event for event in events if event not in withdrawn), key=lambda event: event.rank(key)))

    def state_of(self, key: str, among: Iterable[Event]) -> State:
        events = self.history(key, among)
        if self.schema(key).ttl:
            events = events[-1:]  # the later write wins as a whole
        if any(event.kind == "erasure" for event in events):
            events = ()
        if (key, events) not in self.states:
            self.states[key, events] = State(record for event in events for record in event.changes[key])
        return self.states[key, events]

    def state(self, key: str, region: str) -> State:
        return self.state_of(key, self.known[region])

    def is_erased(self, key: str, region: str) -> bool:
        return any(event.kind == "erasure" and key in event.changes for event in self.known[region])

    def has_certain_gains(self, key: str, path: Path) -> bool:
        """A canceled gain still counts, so a rollback that only removes increases leaves the gains as they are."""
        def only_lowers(event: Event, record: Entry) -> bool:
            taken = [each for each in self.state_of(key, event.saw).at(path, COUNTER) if each.dot in record.takes]
            return event.kind == "rollback" and record.kind in (UNSET, COUNTER) and not record.value and all(
                each.value >= 0 for each in taken)

        return all(only_lowers(event, record) for event in self.history(key, self.events)
                   if event.kind in ("rollback", "compensation") for record in event.changes[key]
                   if record.path == path[:len(record.path)])

    def state_after(self, key: str, prefix: list[Event]) -> State:
        """The state after the client events `prefix` of a region's history, and the nodes' events before them."""
        among = frozenset(prefix).union(*(event.saw for event in prefix))
        own = [event for event in self.history(key, self.events) if not event.identity[0] and event not in among]
        if own and any(prefix[-1].concurrent_with(event) for event in self.events):
            raise Skip("the place of a node's own event in the history is open")
        if prefix[-1].drops_rights:
            raise Skip("regions give up their rights in events of their own")
        return self.state_of(key, among)

    def tick(self) -> int:
        self.clock += 1
        return self.clock

    def editor(self, before: State, schema: Schema, region: str) -> Editor:
        return Editor(before, schema, self.origins[region], self.tick())

    def draft(self, kind: str, region: str, changes: dict[str, list[Entry]]) -> Event:
        return Event(kind, region, self.clock, self.known[region], changes)

    def add(self, event: Event) -> None:
        """Requests carry causal tokens, so all regions of the writer's group have the event at their next request."""
        self.events.append(event)
        for region in self.group(event.region):
            self.known[region] |= {event}

    def regroup(self, groups: Groups, all_act: bool = True) -> None:
        self.all_act = all_act
        self.groups, self.events_when_linked, self.regrouped_at = groups, len(self.events), time.time()
        for group in groups:
            rivals = {key: {event for region in group for event in self.history(key, self.known[region])[-1:]}
                      for key in KEYS if self.schema(key).ttl}
            self.known.update(dict.fromkeys(group, frozenset().union(*(self.known[region] for region in group))))
            for key, events in rivals.items():
                self.merge_removals(key, group[0], sorted(events, key=lambda event: event.rank(key), reverse=True))

    def merge_removals(self, key: str, region: str, rivals: list[Event]) -> None:
        """`rivals` are the last states of a volatile aggregate in regions that meet, beginning with the winner."""
        own = rivals[0].removed.get(key, {}) if rivals else {}
        losers = [each for each in rivals[1:] if removals.missing(own, each.removed.get(key, {}))]
        if losers and rivals[2:]:
            raise Undetermined("the order in which three regions merge their removals is unspecified")
        for loser in losers:
            winner, other = State(rivals[0].changes[key]), loser.removed[key]
            editor = self.editor(winner, Schema(), region)
            editor.run(list(removals.corrections(self.schema(key), winner, State(loser.changes[key]), own, other)))
            self.add(Event("merge", region, self.clock, self.known[region],
                           {key: editor.view.records if editor.view.exists else []},
                           access_clocks={key: rivals[0].rank(key)[0]},
                           removed={key: {**own, **removals.missing(own, other)}}))

    def expiries(self) -> Iterator[tuple[Interval, str, str]]:
        """The expiry time of each aggregate that has one, with the aggregate and one region, for each group."""
        for group in self.groups:
            for key in KEYS:
                if when := self.state(key, group[0]).expiry:
                    yield when, key, group[0]

    def is_overdue(self, keys: Collection[str] = KEYS) -> bool:
        """Whether an expiry time of `keys` may have passed that the model has not applied yet."""
        return any(when.earliest <= time.time() for when, key, _ in self.expiries() if key in keys)

    def expire(self, key: str, region: str) -> None:
        before = self.state(key, region)
        if self.schema(key).ttl:
            last = self.history(key, self.known[region])[-1]
            if not self.is_linked and last.access_clocks.get(key) in (each.clock for each in self.since_separation()):
                raise Undetermined("whether a state survives an expired change of the players is unspecified")
            self.add(Event("expiry", region, last.clock + 0.5, self.known[region], {key: []},
                           access_clocks=last.access_clocks, removed=last.removed))
            return
        editor = self.editor(before, Schema(), region)
        editor.remove_all()
        event = self.draft("expiry", region, {key: editor.made})
        event.drops_rights, event.schemas = editor.drops_rights, {key: self.schema(key)}
        self.add(event)

    def may_await_dropped_rights(self, key: str, region: str) -> bool:
        """Whether the aggregate has expired, and a separated region may not have given up its rights yet."""
        return not self.is_linked and not self.state(key, region).exists and any(
            event.kind == "expiry" and event.drops_rights for event in self.history(key, self.known[region]))

    def last_expiry(self, key: str, region: str) -> Optional[Event]:
        """The expiry of a durable aggregate, unless something has changed the aggregate since."""
        events = [event for event in self.history(key, self.known[region]) if event.changes[key]]
        return next((event for event in events[-1:] if event.kind == "expiry" and event.schemas), None)

    def may_await_deletion(self, key: str, region: str) -> bool:
        expiry = self.last_expiry(key, region)
        return bool(expiry and self.lacks_acting_member and not self.schema(key).has_homes)

    def is_unacknowledged(self, key: str, region: str) -> bool:
        """Whether the aggregate has expired while a region was unreachable that could have renewed it."""
        expiry = self.last_expiry(key, region)
        return bool(expiry and self.may_await_deletion(key, region)
                    and self.state_of(key, expiry.saw).expiry.earliest > self.regrouped_at)

    def since_separation(self) -> list[Event]:
        return [] if self.is_linked else self.events[self.events_when_linked:]
