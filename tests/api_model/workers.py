"""The steps of a named subscription (subscriptions.md): `subscribe`, `take`, `take_all`, `abandon` and `park`."""
import json
import time
from typing import Any

import writes
from outcomes import Difference, Skip, expect, text
from session import Session, Step, expect_status, seconds
from world import DURABLE_TYPES, Event
from support.http_client import token

SETTINGS = {"ackSeconds": 1, "retries": 100}


class Queue:
    def __init__(self, session: Session, region: str, stored_in: int) -> None:
        self.session, self.world, self.region = session, session.world, region
        self.stored_in = stored_in
        self.path = "/subscriptions/" + session.name("work")
        self.regions: set[str] = set()  # that have the subscription
        self.earlier = self.world.known[region]
        self.done: set[Event] = set()
        self.leased_until: dict[Event, float] = {}
        self.lost: set[Event] = set()  # taken by a worker that died

    def open_in(self, region: str) -> None:
        body = {"types": [self.session.name(kind) for kind in DURABLE_TYPES], **SETTINGS}
        body.update({"storedIn": self.stored_in} if self.stored_in != 2 else {})
        expect_status("subscription", self.session.regions.call(region, "PUT", self.path, body), 200, 201)
        self.regions.add(region)
        self.region = region

    def close(self) -> None:
        for region in self.regions:
            self.session.regions.call(region, "DELETE", self.path)

    def pending(self) -> list[Event]:
        due = self.world.known[self.region] - self.earlier - self.done
        return [event for event in self.world.events
                if event in due and event.identity[0] and not event.optional and self.concerns(event)]

    def concerns(self, event: Event) -> bool:
        return self.world.delivers(event) and any(
            key.startswith(DURABLE_TYPES) and not self.world.schema(key).ttl for key in event.changes)

    def is_held(self, event: Event) -> bool:
        known = self.world.known
        return sum(event in known[region] for region in known) < min(self.stored_in, len(known))

    def take(self, limit: int, outcome: str) -> None:
        """`outcome` is done, fail (the worker reports that all events failed), or die (it never answers)."""
        answer = self.session.regions.call(self.region, "POST", self.path + "/take", {"limit": limit})
        expect_status("take", answer, 200)
        items, received = answer.json["events"], time.time()
        events = [event for item in items if (event := self.session.identify(item, self.region, "worker"))]
        for item in items:
            self.session.check_erased("worker", item, self.region)
        if len(items) > limit:
            raise Difference("worker: more events than the limit", text(answer.json))
        for index, event in enumerate(events):
            self.check_delivery(event, events[:index], received)
        if not items:
            return
        until = seconds(answer.json["until"])
        if outcome == "die":
            self.leased_until.update(dict.fromkeys(events, until))
            self.lost.update(events)
        else:
            self.finish(answer.json["lease"], until, events, [item["eventId"] for item in items] * (outcome == "fail"))

    def check_delivery(self, event: Event, before_in_answer: list[Event], received: float) -> None:
        if event in self.done or event in self.earlier or event in before_in_answer or not self.concerns(event):
            raise Difference("worker: an event that is done or not subscribed", repr(event))
        if self.is_held(event):
            raise Difference("worker: an event that too few regions have stored", repr(event))
        if received < self.leased_until.get(event, 0):
            raise Difference("worker: an event that another worker holds", repr(event))
        for other in self.pending():
            if other in event.saw and other not in before_in_answer and other.changes.keys() & event.changes.keys():
                raise Difference("worker: order", f"{event} came before {other}")
        if event in self.lost:
            for key in event.changes:
                self.session.took_effect(key, "worker")

    def finish(self, lease: str, until: float, events: list[Event], failed: list[str]) -> None:
        body: dict[str, Any] = {"lease": lease, "failed": failed}
        answer = self.session.regions.call(self.region, "POST", self.path + "/done", body)
        expect_status("done", answer, 204, *[410] * (time.time() >= until - 0.002))
        if answer.status == 204 and not failed:
            self.done.update(events)

    def take_all(self) -> None:
        """The model removes no event, so no step may leave a gap, and accepting one must skip nothing."""
        answer = self.session.regions.call(self.region, "POST", self.path + "/resume", {"acceptGap": True})
        expect_status("resume", answer, 200)
        expect("subscription", [answer.json.get(name) for name in ("gap", "gone", "storedIn")],
               [None, 0, self.stored_in])
        if self.stored_in > 1 and not self.world.is_linked:  # A held event also delays the later ones.
            self.take(100, "done")
            return
        self.session.eventually(lambda: Difference("worker: an event never comes", str(self.pending())),
                                lambda: self.take(100, "done") or not self.pending())


def find(session: Session) -> Queue:
    if session.queue is None or session.queue.region not in session.regions.writable():
        raise Skip("there is no subscription in a region that accepts writes")
    return session.queue


def subscribe(session: Session, step: Step) -> None:
    """Creates the subscription, or moves the service to a region that continues where the last one stood."""
    if not session.world.is_linked or session.queue and len(session.queue.regions | {step["in"]}) != 2:
        raise Skip("the regions are separated, or the service cannot move there")
    if session.queue and step["in"] in session.queue.regions:
        raise Skip("the service has been there")
    session.queue = session.queue or Queue(session, step["in"], step.get("storedIn", 2))
    session.queue.open_in(step["in"])


def take(session: Session, step: Step) -> None:
    find(session).take(step["limit"], step["outcome"])


def take_all(session: Session, _: Step) -> None:
    find(session).take_all()


def abandon(session: Session, step: Step) -> None:
    """A worker disconnects while its `take` waits. The event that is written next must not be leased."""
    queue = find(session)
    if queue.pending() or session.get(queue.region, queue.path).json["lag"]["events"]:
        raise Skip("events are waiting")
    body = json.dumps({"waitMs": 1000})
    with session.regions.cluster[queue.region].client().open() as connection:
        connection.send(f"POST {queue.path}/take HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token()}\r\n"
                        f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        time.sleep(0.02)  # if the node has not read the request yet, the step only tests less
    time.sleep(0.02)
    writes.write(session, {"do": "events", "n": step["n"], "in": queue.region, "events": [{step["on"]: []}]})
    status = session.get(queue.region, queue.path).json
    expect("worker: events leased to a worker that has disconnected", status["leased"], 0)
    expect("worker: parked events", status["parked"], 0)


def park(session: Session, step: Step) -> None:
    """An event that fails without retries is parked, and is delivered again on request."""
    region, name = step["in"], session.name(f"once{step['n']}")
    if not session.world.is_linked or session.world.schema(step["on"]).ttl:
        raise Skip("the regions are separated, or the aggregate is volatile")

    def call(method: str, rest: str = "", body: Any = None) -> Any:
        answer = session.regions.call(region, method, f"/subscriptions/{name}{rest}", body)
        expect_status(f"parking: {method} {rest}", answer, 200, 201, 204)
        return answer.json if answer.body else None

    def check(what: str, page: dict[str, Any]) -> None:
        expect(f"parking: {what}", [repr(session.identify(item, region, what)) for item in page["events"]],
               list(map(repr, session.written[step["n"]])))

    call("PUT", "", {"types": [session.address(step["on"])["aggregateType"]], "eventTypes": ["event0"], "retries": 0,
                     "ackSeconds": 3600})
    try:
        listed = session.pages("subscriptions", region, "/subscriptions", "items")
        expect("subscriptions", [each["retries"] for each in listed if each["name"] == name], [0])
        writes.write(session, {"do": "events", "n": step["n"], "in": region, "events": [{step["on"]: []}]})
        if not session.written[step["n"]]:
            return
        check("delivery", taken := call("POST", "/take", {"waitMs": 30000}))
        call("POST", "/done", {"lease": taken["lease"], "failed": [item["eventId"] for item in taken["events"]]})
        check("list", call("GET", "/parked"))
        expect("parking: count", call("GET")["parked"], 1)
        expect("parking: retry", call("POST", "/parked/retry", {}), {"retried": 1, "parked": 0})
        check("second delivery", call("POST", "/take", {"waitMs": 30000}))
    finally:
        call("DELETE")
