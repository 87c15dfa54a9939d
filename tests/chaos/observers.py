"""The programs that follow a region's events: workers, a reader of the feed, and a reader of SQL.

They only record what they receive. observer_judges.py derives what each of them would have done.
"""
import json
import threading
import time
from typing import Any, Callable, Iterable, Optional

import patience
from history import OK, Entry, History, now
from observed_game import EXPIRING, PAYING, attempt
from support.builders import Json
from support.cluster import Cluster, Node
from support.players import succeed
from support.postgres import Postgres

PAUSE_SECONDS = 0.7
SUBSCRIPTIONS: dict[str, Json] = {
    "all": {"types": PAYING + EXPIRING},
    "own": {"types": PAYING + EXPIRING, "regions": "own"},
    "expiries": {"types": EXPIRING, "eventTypes": ["gs.expired"]},
}
NO_LAG = {"events": 0, "seconds": 0}
EVENTS_SQL = """SELECT json_build_object('eventId', origin || '-' || seq, 'aggregateType', aggregate_type,
    'aggregateId', aggregate_id, 'eventType', event_type, 'ops', ops)
    FROM global_state.event_store WHERE aggregate_type <> 'account' ORDER BY aggregate, version"""
BEHIND_SQL = "SELECT (SELECT max(position) FROM global_state.delta_log) - position FROM global_state.projection"


class Observers:
    """The observers of one region. They keep polling while the node is down or cut off."""

    def __init__(self, cluster: Cluster, node: Node, database: Postgres, history: History,
                 names: Iterable[str] = SUBSCRIPTIONS) -> None:
        self.cluster, self.node, self.database, self.history, self.names = cluster, node, database, history, names
        self.is_over = threading.Event()
        self.threads = [threading.Thread(target=self.follow_feed, daemon=True)]
        for name in names:
            succeed(node.call("PUT", self.path(name), SUBSCRIPTIONS[name]))
            self.threads.append(threading.Thread(target=self.work, args=(name,), daemon=True))
        for thread in self.threads:
            thread.start()

    def path(self, name: str) -> str:
        return f"/subscriptions/{name}-{self.node.region}"

    def record(self, client: str, operation: str, start: float, **result: Any) -> None:
        self.history.add(Entry(client, self.node.region, operation, {}, start, now(), {"outcome": OK, **result}))

    def has_history(self) -> bool:
        return "snapshot_taken" not in self.node.log()

    def work(self, name: str) -> None:
        """At a gap, the worker moves to the region that health names, until its own region can resume."""
        source = self.node
        while not self.is_over.wait(PAUSE_SECONDS):
            start = now()
            status, taken = attempt(source, "POST", self.path(name) + "/take", {"waitMs": 2000})
            if taken.get("events"):
                for event in taken["events"] if name == "expiries" else ():
                    self.read_final_state(source, event)
                self.record(name, "receive", start, events=taken["events"])
                insist(source, "POST", self.path(name) + "/done", {"lease": taken["lease"]})
            if source is not self.node and attempt(self.node, "POST", self.path(name) + "/resume", {})[0] == 200:
                self.record(name, "resume", start)
                source = self.node
            elif source is self.node and status == 410:
                source = self.move(name)

    def move(self, name: str) -> Node:
        start, health = now(), insist(self.node, "GET", "/health")
        details = [each["detail"] for each in health.get("problems", []) + health.get("notices", [])
                   if each["code"] == "subscription_gap" and f"{name}-{self.node.region}" in each["detail"]]
        settings = {**SUBSCRIPTIONS[name], **({"regions": [self.node.region]} if name == "own" else {})}
        for other in list(self.cluster):
            if other is not self.node and any(other.region in detail for detail in details) and \
                    attempt(other, "PUT", self.path(name), settings)[0] in (200, 201):
                self.record(name, "gap", start, details=details)
                return other
        return self.node

    def read_final_state(self, node: Node, expiry: Json) -> None:
        start, lot = now(), f"{expiry['aggregateType']}/{expiry['aggregateId']}"
        body = insist(node, "GET", f"/state/{lot}?atVersion={expiry['version']}")
        self.record("expiries", "read-final", start, eventId=expiry["eventId"], source=node.region,
                    state=body.get("expired", {}).get("state", {"response": body}))

    def follow_feed(self) -> None:
        """Starts again with an empty copy if a cursor covers events that were undone. Only the feeds of single types
        are complete, because retention removes the events of accounts."""
        cursors: dict[str, str] = {}
        while self.has_history():
            start, is_last = now(), self.is_over.is_set()
            for kind in PAYING + EXPIRING:
                path = f"/events?type={kind}&limit=1000&since={cursors.get(kind, '')}"
                status, page = attempt(self.node, "GET", path)
                is_last = is_last and status == 200 and not page["more"] and not page.get("undone")
                if status == 410 or page.get("undone"):
                    self.record("feed", "reset", start)
                    cursors.clear()
                elif status == 200:
                    if page["events"]:
                        self.record("feed", "receive", now(), events=page["events"])
                    cursors[kind] = page["next"]
            if is_last:
                return
            time.sleep(3 * PAUSE_SECONDS)

    def wait(self, what: str, condition: Callable[[], Any]) -> None:
        patience.until(f"{what} of {self.node.region} catches up", condition, 0.2)

    def catch_up(self) -> None:
        """Waits for the workers, in a cluster that no longer changes."""
        def is_done(name: str) -> bool:
            subscription = attempt(self.node, "GET", self.path(name))[1]
            return subscription.get("lag") == NO_LAG and "gap" not in subscription
        for name in self.names:
            self.wait(f"the worker {name}", lambda: is_done(name))
        self.is_over.set()

    def finish(self) -> None:
        """Records the copy in SQL, the states, and the writes that the region lists as lost."""
        self.wait("the feed", lambda: not any(thread.is_alive() for thread in self.threads))
        if self.has_history():
            self.wait("SQL", lambda: self.database.query(BEHIND_SQL) == [["0"]])
            self.record("sql", "receive", now(), events=[json.loads(row) for row, in self.database.query(EVENTS_SQL)])
        states = {name: state for name, (_, _, state) in self.node.states(*PAYING, *EXPIRING).items()}
        listed = insist(self.node, "GET", "/forks?allRegions=true")["imports"]["refused"]  # a new disk has copies
        lost = [op.get("path") for each in listed for change in each["changes"] for op in change["ops"]]
        self.record("administrator", "read-all", now(), states=states, accounts=sorted(self.node.states("account")),
                    lost=lost, workers=list(self.names), snapshots=self.node.log().count("snapshot_taken"))


def insist(node: Node, method: str, path: str, body: Optional[Json] = None) -> Json:
    """Repeats a request while the node is down or unavailable."""
    def send() -> list[Json]:
        status, response = attempt(node, method, path, body)
        return [response] if status not in (0, 503) else []
    return patience.until(f"{node.region} responds to {path}", send)[0]
