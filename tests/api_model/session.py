"""What the steps of one scenario share: the model, the regions, and the comparison of an aggregate between the two."""
import collections
import datetime
import re
from dataclasses import dataclass
from typing import Any, Callable, Collection, Iterable, Optional

from outcomes import Difference, Skip, Undetermined, expect, text
from regions import Answer, Regions, code_of
from state import State
from support.waits import WaitExpired
from world import KEYS, Event, World, type_of

Step = dict[str, Any]
VOLATILE_LAG_SECONDS = 60  # another region counts the time to live from when the state reaches it
EXPIRED_DURING_STEP = "an expiry time passed during a step"
STATUS = {"invalid_argument": 400, "number_out_of_range": 400, "not_found": 404, "version_conflict": 409,
          "insufficient_rights": 409, "rights_left": 409, "already_rolled_back": 409, "idempotency_key_reused": 409,
          "rename_conflict": 409, "precondition_failed": 412, "type_mismatch": 422, "guard_failed": 422,
          "rule_violated": 422, "volatile_type": 422, "not_indexed": 422, "home_unreachable": 503,
          "draining": 503, "erased": 410, "forbidden": 403, "wrong_season": 409, "cross_shard": 422,
          "rule_failed": 422}


def seconds(timestamp: str) -> float:
    return datetime.datetime.fromisoformat(timestamp.replace("Z", "+00:00")).timestamp()


def timestamp(when: float) -> str:
    return datetime.datetime.fromtimestamp(when, datetime.timezone.utc).isoformat(timespec="milliseconds")[:-6] + "Z"


def expect_status(what: str, answer: Answer, *statuses: int) -> None:
    if answer.status not in statuses:
        raise Difference(f"{what}: {code_of(answer) or answer.status} instead of {statuses[0]}",
                         answer.body[:500].decode(errors="replace"), is_server_error=answer.status == 500)


def expect_refusal(what: str, status: int, body: Any, codes: Iterable[str]) -> None:
    """`body` is that of an answer, or the entry of one event in the answer to a batch."""
    code = body.get("code") if status >= 400 else None
    if code not in codes or status != STATUS[code]:
        raise Difference(f"{what}: {code or 'accepted'} instead of {' or '.join(sorted(codes))}", text(body)[:600],
                         is_server_error=status == 500)


@dataclass
class Version:
    """What a `read` step saw, for later conditional requests."""

    key: str
    etag: str
    events: frozenset[Event]
    shown: Any


@dataclass
class Sent:
    """A request whose Idempotency-Key is recorded: an accepted one, or a rejected one with `Prefer: retry`."""

    request: tuple[str, str, Any, dict[str, str]]
    region: str
    answer: Answer
    keys: list[str]
    actor: str
    step: Optional[Step] = None  # of a write that writes.py can send again


class Session:
    def __init__(self, regions: Regions) -> None:
        self.regions, self.world, self.serial = regions, World(regions.origins), next(regions.serials)
        self.features: dict[str, set[str]] = collections.defaultdict(set)  # that took effect, by aggregate
        self.moments: dict[tuple[str, str], tuple[str, Any, list[Any]]] = {}  # reads.py: by region and type
        self.versions: dict[int, Version] = {}  # this and the next two: by the number of the step
        self.sent: dict[int, Sent] = {}
        self.written: dict[int, list[Event]] = collections.defaultdict(list)
        self.aliases_ever: dict[str, dict[str, str]] = collections.defaultdict(dict)  # of all schemas, by type
        self.chosen: dict[str, str] = {}  # the ids that nodes chose, by aggregate; see `prefix_of`
        self.player_events: dict[str, Event] = {}  # by event id, because their actor does not identify the step
        self.fired: set[tuple[Event, str]] = set()  # the goals of rollbacks that would restore an overdue timer
        self.entry_ids: dict[Any, dict[Any, list[str]]] = collections.defaultdict(dict)  # see entry_ids.py
        self.log_reads: dict[str, tuple[str, frozenset[Event]]] = {}  # the last `since` token, and what it covers
        self.verdicts: list[Any] = []  # see verdicts.py
        self.duplicates: list[Event] = []  # that await their cancellation; see duplicates.py
        self.listeners: dict[str, Any] = {}  # see listeners.py
        self.queue: Any = None  # see workers.py
        self.involved: Collection[str] = KEYS  # the aggregates whose expiry can affect the current step

    def name(self, key: str) -> str:
        """The name in the cluster of a type or an aggregate. Each scenario has types of its own."""
        kind, slash, rest = key.partition("/")
        return f"{kind}-{self.serial}{slash}{self.chosen.get(key, rest)}"

    def address(self, key: str) -> dict[str, str]:
        return dict(zip(("aggregateType", "aggregateId"), self.name(key).split("/")))

    def key_of(self, item: dict[str, Any]) -> str:
        kind, identifier = item["aggregateType"].removesuffix(f"-{self.serial}"), item["aggregateId"]
        key = f"{kind}/{identifier.split('::')[0]}"
        return key if self.chosen.get(key) == identifier else f"{kind}/{identifier}"

    def adopt(self, key: str, identifier: str) -> None:
        """Records the id that a node chose for the aggregate."""
        if not re.fullmatch(prefix_of(key) + "[0-9a-f]{32}", identifier) or identifier in self.regions.chosen_ids:
            raise Difference("chosen id: malformed or used before", identifier)
        self.chosen[key] = identifier
        self.regions.chosen_ids.add(identifier)
        self.took_effect(key, "chosen id")

    def pages(self, what: str, region: str, path: str, member: str) -> list[Any]:
        items, rest = [], ""
        while rest is not None:
            answer = self.get(region, path + rest)
            expect_status(what, answer, 200)
            page = answer.json
            items += page[member]
            rest = page.get("next") and f"{'&' if '?' in path else '?'}cursor={page['next']}"
        return items

    def get(self, region: str, path: str, headers: Optional[dict[str, str]] = None) -> Answer:
        return self.regions.call(region, "GET", path, None, headers)

    def took_effect(self, key: str, *features: str) -> None:
        self.features[key].update(features)

    def commit(self, step: Step, event: Event, event_type: str) -> None:
        event.identity = (actor_of(step), event_type)
        self.world.add(event)
        self.written[step["n"]].append(event)

    def event_of(self, number: int, key: str, region: str) -> Event:
        """The last event that step `number` wrote to the aggregate."""
        events = [event for event in self.written.get(number, []) if key in event.changes]
        if not events or events[-1].optional or events[-1] not in self.world.known[region]:
            raise Skip("the step that it refers to wrote nothing that this region has")
        return events[-1]

    def identify(self, item: dict[str, Any], region: str, what: str) -> Optional[Event]:
        """The model's event for one that a region reports. None for an event of a node itself."""
        identity = (item["actor"], item["eventType"])
        if item["actor"].startswith(("player:", "gs.timer")) and not item["eventType"].startswith("gs."):
            identity = getattr(self.player_events.get(item["eventId"]), "identity", None)
        elif not item["actor"].startswith("step") or identity[1].startswith("gs.") and identity[1] != "gs.rollback":
            return None
        same = [event for event in self.world.known[region] if event.identity == identity]  # several are duplicates
        found = next((event for event in same if len(same) == 1 or event.region == item["region"].split("~")[0]), None)
        if found is None:
            raise Difference(f"{what}: an event that was refused or cannot be here", f"{region}: {text(item)}")
        return found

    def check_erased(self, what: str, item: dict[str, Any], region: str) -> None:
        """An event shows no operations of an erased aggregate."""
        for change in item.get("changes", [item]):
            if change.get("ops") and self.world.is_erased(self.key_of(change), region):
                raise Difference(f"{what}: operations of an erased aggregate", text(item))

    def shown(self, key: str, region: str) -> Optional[dict[str, Any]]:
        return self.world.schema(key).shown(self.world.state(key, region).document)

    def compare(self, what: str, key: str, region: str, item: Optional[dict[str, Any]]) -> None:
        """Compares a state document of the API, or None for an absent aggregate, with the model."""
        state = self.world.state(key, region)
        if item is not None and state.document is None and self.has_expired(key, region):
            raise Difference(f"{what}: an expired aggregate is shown", f"{key} in {region}: {text(item)}")
        expect(f"{what}: state", item and item["state"], self.shown(key, region), f"{key} in {region}")
        if item is not None:
            compare_expiry(what, state, item, VOLATILE_LAG_SECONDS if self.world.schema(key).ttl else 0)

    def has_expired(self, key: str, region: str) -> bool:
        return any(event.kind == "expiry" for event in self.world.history(key, self.world.known[region]))

    def fetch(self, key: str, region: str) -> Optional[dict[str, Any]]:
        answer = self.get(region, "/state/" + self.name(key))
        expect_status("read", answer, *[410] if self.world.is_erased(key, region) else [200, 404])
        return answer.json if answer.status == 200 else None

    def verify(self, what: str, key: str, region: str) -> None:
        if self.world.owns(key):
            self.compare(what, key, region, self.fetch(key, region))
        else:
            expect_status(what, self.get(region, "/state/" + self.name(key)), 421)

    def settle(self, what: str, key: str, regions: Iterable[str]) -> None:
        """Waits for what no causal token covers: volatile state, and events that the nodes write by themselves."""
        regions = [region for region in regions if region != self.regions.stopped]
        last = [Difference(what, "")]

        def agrees() -> bool:
            try:
                for region in regions:
                    self.verify(what, key, region)
            except Difference as difference:
                last[0] = difference
                return False
            return True

        self.eventually(lambda: last[0], agrees)

    def eventually(self, difference: Callable[[], Difference], condition: Callable[[], Any]) -> None:
        """Waits for `condition()`. When the wait runs out, `difference()` is a wrong value and not a timeout."""
        def holds() -> Any:
            if self.world.is_overdue(self.involved):
                raise Undetermined(EXPIRED_DURING_STEP)  # what the step waits for may have ended
            return condition()

        try:
            self.regions.wait("", holds)
        except WaitExpired:
            found = difference()
            raise Difference(found.kind, found.detail, waited=True) from None

    def keys_of(self, kind: str) -> list[str]:
        return [key for key in KEYS if type_of(key) == kind and self.world.owns(key)]


def prefix_of(key: str) -> str:
    """A chosen id begins with the model's id, so that both have the same order and shard."""
    return key.split("/")[1] + "::"


def actor_of(step: Step) -> str:
    return f"step{step['n']}"


def compare_expiry(what: str, state: State, item: dict[str, Any], lag: float) -> None:
    when, shown = state.expiry, item.get("expiresAt")
    if when is None and shown is None:
        return
    if when is None or shown is None or not when.earliest - 0.003 <= seconds(shown) <= when.latest + 0.003 + lag:
        raise Difference(f"{what}: expiry time", f"got {shown}, expected {when and timestamp(when.earliest)}")
