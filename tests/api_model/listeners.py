"""The steps of WebSocket listeners (live.md): `listen`, `disconnect`, and `hear`, which resumes and catches up."""
import json
import select
import time
from typing import Any, Optional

from outcomes import Difference, Skip, expect, text
from session import Session, Step, expect_status
from world import KEYS, Event, type_of
from support.http_client import token
from values import pointer
from support.websocket import PING, PONG, TEXT, WebSocket

MARKER_TYPE = "marker"  # a listener has caught up when it hears of a marker that was written after everything else
FRUITLESS_CONNECTIONS_MAX = 3
TOKEN_SECONDS = 86400  # longer than any round


class Listener:
    def __init__(self, session: Session, step: Step) -> None:
        self.session, self.world = session, session.world
        self.types, self.content, self.fields = step["types"], step["content"], step.get("fields")
        self.region, self.groups = step["in"], self.world.groups  # where and when it got its cursor
        self.socket: Optional[WebSocket] = None
        self.cursor: Optional[str] = None
        self.has_moved = False  # it catches up in another region, which leaves out the events that it has heard
        self.may_jump: set[str] = set()  # aggregates whose last events that catch-up may have left out
        self.retargeted: set[str] = set()  # types in which a name of `fields` has begun or ceased to be an alias
        self.covered = self.world.known[self.region]  # events from before its snapshot
        self.heard: dict[tuple[Event, str], int] = {}  # each change of a client event, with its place in the order
        self.merged: set[Event] = set()  # heard in one change that stands for a long backlog
        self.heard_ids: set[tuple[str, str]] = set()
        self.copy: dict[str, Any] = {}
        self.on_connection: set[tuple[str, str]] = set()
        self.erased: set[str] = set()  # before this connection began
        self.versions: dict[str, int] = {}  # on this connection
        self.snapshot: Optional[dict[str, Any]] = {}  # the pages so far, while a snapshot is due

    @property
    def keys(self) -> list[str]:
        return [key for key in KEYS if type_of(key) in self.types and self.world.owns(key)]

    def connect(self, region: str) -> None:
        self.session.get(region, self.session.regions.absent)  # the region has applied all that the model says it has
        self.has_moved |= region != self.region
        self.region, self.on_connection, self.versions, self.may_jump = region, set(), {}, set()
        self.erased = {key for key in self.keys if self.world.is_erased(key, region)}
        bearer = token(exp=int(time.time()) + TOKEN_SECONDS)
        self.socket = WebSocket(self.session.regions.cluster[region].http_port, bearer, timeout=60)
        options = {"content": self.content, "fields": self.fields, "since": self.cursor}
        self.socket.subscribe("s", *(self.session.name(kind) + "/*" for kind in (*self.types, MARKER_TYPE)),
                              **{name: value for name, value in options.items() if value})

    def disconnect(self) -> None:
        if self.socket:
            self.socket.close()
            self.socket = None

    def receive(self) -> bool:
        """Handles one message, if one comes soon."""
        if not self.socket.rest and not select.select([self.socket.socket], [], [], 0.05)[0]:
            return False
        opcode, payload = self.socket.read_frame()
        if opcode == PING:
            self.socket.send_frame(PONG, payload)
            return False
        if opcode != TEXT:
            raise Difference("listener: the node closed the connection", repr(payload))
        (kind, message), = json.loads(payload).items()
        if kind == "change":
            self.take_change(message)
        elif kind == "snapshot":
            self.take_page(message)
        elif kind == "reset" and any(self.world.schemas[each].ttl for each in self.types):
            self.snapshot, self.versions = {}, {}
        else:
            raise Difference(f"listener: unexpected {kind}", text(message))
        if not message.get("more"):
            self.cursor = message.get("cursor", self.cursor)
        self.groups = self.world.groups
        return True

    def take_page(self, page: dict[str, Any]) -> None:
        if self.snapshot is None:
            raise Difference("listener: a snapshot without a reset", text(page))
        self.snapshot.update({self.session.key_of(item): item for item in page["items"]})
        if not page["more"]:
            self.copy = {key: item.get("state") for key, item in self.snapshot.items()}
            self.versions = {key: item["version"] for key, item in self.snapshot.items()}
            self.snapshot = None

    def take_change(self, change: dict[str, Any]) -> None:
        key = self.session.key_of(change)
        self.copy[key] = None if change.get("deleted") else change.get("state")
        for item in change["events"]:
            if (item["eventId"], key) in self.on_connection:
                raise Difference("listener: a change came twice on one connection", text(change))
            self.on_connection.add((item["eventId"], key))
            self.heard_ids.add((item["eventId"], key))
        if type_of(key) == MARKER_TYPE:
            self.copy[key] = True
        if type_of(key) == MARKER_TYPE or self.world.schema(key).ttl:
            return
        if self.world.is_erased(key, self.region):
            if key in self.erased and (change.get("state") or '"op":' in text(change)):
                raise Difference("listener: values of an erased aggregate", text(change))
            return
        if key in self.versions and not self.fields:
            skipped = change["version"] - self.versions[key] - change["merged"]
            if skipped < 0 or skipped and not self.has_moved and key not in self.may_jump:
                raise Difference("listener: the version does not rise by `merged`",
                                 f"after {self.versions[key]}: {text(change)}")
        self.versions[key] = change["version"]
        self.may_jump = self.may_jump | {key} if self.has_moved else self.may_jump - {key}
        events = [self.session.identify(item, self.region, "listener") for item in change["events"]]
        named = [event for event in events if event]
        if change["merged"] > len(events):  # only the newest events are named
            named = [event for event in self.world.history(key, self.world.known[self.region])
                     if not named or named[-1] not in event.saw]
            self.merged.update(event for event in named if (event, key) not in self.heard)
        for event in named:
            self.heard.setdefault((event, key), len(self.heard))
        if self.content == "state" and not self.fields and events[-1] and self.copy[key] is not None:
            self.compare_intermediate(key, events[-1], change["state"])

    def stored(self, key: str, document: Optional[dict[str, Any]]) -> Optional[dict[str, Any]]:
        """A message shows the names of the schema at its time, so only the stored names are compared."""
        names = self.session.aliases_ever[type_of(key)]
        wanted = self.fields and {names.get(pointer(field)[0], pointer(field)[0]) for field in self.fields}
        if document is None:
            return {} if wanted else None
        return {name: value for name, value in document.items() if name not in names and (not wanted or name in wanted)}

    def compare_intermediate(self, key: str, event: Event, document: dict[str, Any]) -> None:
        if not any(event.concurrent_with(other) for other in self.world.history(key, self.world.events)):
            try:
                state = self.world.state_after(key, [event])
            except Skip:
                return
            expect("listener: state of a change", self.stored(key, document), self.stored(key, state.document),
                   f"{key} after {event}")

    def catch_up(self, marker: str, region: str, holds: Optional[int]) -> None:
        """With `holds`, each connection ends after that many messages."""
        fruitless = 0
        while marker not in self.copy:
            if self.socket is None:
                self.connect(region)
            progress, count = (len(self.heard_ids), self.cursor), [0]

            def is_done() -> bool:
                while (marker not in self.copy and count[0] != holds or self.snapshot is not None) and self.receive():
                    count[0] += self.snapshot is None and count[0] != holds
                return (marker in self.copy or count[0] == holds) and self.snapshot is None

            self.session.eventually(lambda: Difference("listener: does not catch up", f"in {region}"), is_done)
            if marker not in self.copy:
                self.disconnect()
                fruitless = fruitless + 1 if progress == (len(self.heard_ids), self.cursor) else 0
                if fruitless == FRUITLESS_CONNECTIONS_MAX:
                    raise Difference("listener: no progress over short connections", f"cursor {self.cursor}")

    def is_wanted(self, event: Event, key: str) -> bool:
        if not event.identity[0] or event.optional or event in self.covered or self.world.schema(key).ttl:
            return False
        if any(other.kind == "expiry" and key in other.changes and other.concurrent_with(event)
               for other in self.world.events):
            return False  # It may have arrived while the aggregate was hidden. A revival sends the whole state.
        if not self.fields:
            return True
        before, after = (self.world.state_of(key, among).document for among in (event.saw, event.saw | {event}))
        return text(self.stored(key, before)) != text(self.stored(key, after))

    def targets(self, aliases: dict[str, str]) -> list[Optional[str]]:
        return [aliases.get(pointer(field)[0]) for field in self.fields or []]

    def has_fixed_filter(self, key: str) -> bool:
        """A filter uses the names at the time of delivery, so a change of their meaning leaves the result open."""
        return type_of(key) not in self.retargeted and (
            self.targets(self.world.schema(key).aliases) == self.targets(self.session.aliases_ever[type_of(key)]))

    def check_complete(self) -> None:
        for key in self.keys:
            missing = [event for event in self.world.history(key, self.world.known[self.region])
                       if (event, key) not in self.heard and self.is_wanted(event, key)]
            if missing and self.has_fixed_filter(key) and not self.world.is_erased(key, self.region):
                raise Difference("listener: missed a change", f"{key} in {self.region}: {missing}")

    def check_order(self) -> None:
        """Changes that are not merged come in the region's order, and those of one event come together."""
        order = [event for event, _ in self.heard if event not in self.merged]
        for index, event in enumerate(order):
            is_torn = event in order[:index] and order[index - 1] is not event
            if is_torn or any(later in event.saw for later in order[index:]):
                raise Difference("listener: order", str([f"{event} on {key}" for event, key in self.heard]))

    def check_copy(self, key: str) -> None:
        def compare() -> Optional[Difference]:
            seen, wanted = self.stored(key, self.copy.get(key)), self.stored(key, state.document)
            lifetime = "volatile" if self.world.schema(key).ttl else "durable"
            if text(seen) != text(wanted):
                return Difference(f"listener: its copy of {lifetime} state", f"{key}: {text(seen)}, not {text(wanted)}")
            return None

        def agrees() -> bool:
            while (self.snapshot is not None or compare()) and self.receive():
                pass
            return self.snapshot is None and not compare()

        state = self.world.state(key, self.region)
        if self.world.schema(key).ttl or self.session.has_expired(key, self.region):  # a marker may overtake these
            self.session.eventually(lambda: compare() or Difference("listener: no snapshot", key), agrees)
        elif difference := compare():
            raise difference


def listen(session: Session, step: Step) -> None:
    if step["who"] in session.listeners:
        raise Skip("the listener exists")
    listener = session.listeners[step["who"]] = Listener(session, step)
    listener.connect(step["in"])
    session.eventually(lambda: Difference("listener: no snapshot", step["in"]),
                       lambda: listener.receive() and listener.snapshot is None)
    if listener.content == "state":
        for key in listener.keys:
            expect("listener: snapshot", listener.copy.get(key), session.shown(key, step["in"]), key)


def find(session: Session, step: Step) -> Listener:
    if step["who"] not in session.listeners:
        raise Skip("no such listener")
    return session.listeners[step["who"]]


def disconnect(session: Session, step: Step) -> None:
    find(session, step).disconnect()


def hear(session: Session, step: Step) -> None:
    listener, region, world = find(session, step), step["in"], session.world
    if listener.region not in world.group(region) and listener.groups is world.groups:
        raise Skip("the cursor is ahead of what the region can get")
    if listener.region != region or "holds" in step:
        listener.disconnect()
    resumes, heard_before, copy_before = listener.socket is None, set(listener.heard), dict(listener.copy)
    marker = f"{MARKER_TYPE}/{session.regions.tag}{step['who']}{step['n']}"
    ops = [{"op": "set", "path": path, "value": 1} for path in listener.fields or ["/n"]]
    expect_status("marker", session.regions.call(region, "PATCH", "/state/" + session.name(marker), {"ops": ops}), 200)
    listener.catch_up(marker, region, step.get("holds"))
    listener.has_moved = False
    listener.check_complete()
    if listener.content in ("changes", "none"):
        listener.check_order()
    for key in listener.keys:
        if listener.content == "state" and listener.has_fixed_filter(key):
            listener.check_copy(key)
        if resumes and (any(key == each for _, each in listener.heard.keys() - heard_before)
                        or listener.copy.get(key) != copy_before.get(key)):
            session.took_effect(key, "listener")
