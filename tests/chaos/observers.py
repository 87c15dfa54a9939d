"""The programs that follow a region's events: workers, a reader of the feed, and a reader of SQL.

They only record what they receive. observer_judges.py derives what each of them would have done.
"""
import json
import threading
import time
from typing import Any, Callable

import patience
from history import OK, Entry, History, now
from observed_game import EXPIRING, PAYING, attempt
from support.builders import Json
from support.cluster import Node
from support.players import succeed
from support.postgres import Postgres

PAUSE_SECONDS = 0.7
SUBSCRIPTIONS: dict[str, Json] = {
    "all": {"types": PAYING + EXPIRING},
    "own": {"types": PAYING, "regions": "own"},
    "lots": {"types": EXPIRING, "storedIn": 1},
    "expiries": {"types": EXPIRING, "eventTypes": ["gs.expired"]},
}
NO_LAG = {"events": 0, "seconds": 0}
EVENTS_SQL = """SELECT json_build_object('eventId', origin || '-' || seq, 'aggregateType', aggregate_type,
    'aggregateId', aggregate_id, 'eventType', event_type, 'ops', ops)
    FROM global_state.event_store ORDER BY aggregate, version"""
BEHIND_SQL = "SELECT (SELECT max(position) FROM global_state.delta_log) - position FROM global_state.projection"


class Observers:
    """The observers of one region. They keep polling while the node is down or cut off."""

    def __init__(self, node: Node, database: Postgres, history: History, uses_stored_in: bool) -> None:
        self.node, self.database, self.history = node, database, history
        self.is_over = threading.Event()
        self.not_final: dict[str, int] = {}  # the version of each expiry whose state was not final yet
        self.threads = [threading.Thread(target=self.follow_feed, daemon=True)]
        for name, settings in SUBSCRIPTIONS.items():
            settings = settings if uses_stored_in else {**settings, "storedIn": 1}
            succeed(node.call("PUT", self.path(name), {**settings, "from": "start", "ackSeconds": 9, "retries": 99}))
            self.threads.append(threading.Thread(target=self.work, args=(name,), daemon=True))
        for thread in self.threads:
            thread.start()

    def path(self, name: str) -> str:
        return f"/subscriptions/{name}-{self.node.region}"

    def record(self, client: str, operation: str, start: float, **result: Any) -> None:
        self.history.add(Entry(client, self.node.region, operation, {}, start, now(), {"outcome": OK, **result}))

    def work(self, name: str) -> None:
        while not self.is_over.wait(PAUSE_SECONDS):
            start = now()
            _, taken = attempt(self.node, "POST", self.path(name) + "/take", {"limit": 200, "waitMs": 2000})
            if taken.get("events"):
                self.record(name, "receive", start, events=taken["events"])
                for event in taken["events"] if name == "expiries" else ():
                    self.read_final_state(f"{event['aggregateType']}/{event['aggregateId']}", event["version"])
                attempt(self.node, "POST", self.path(name) + "/done", {"lease": taken["lease"]})

    def read_final_state(self, lot: str, version: int) -> None:
        start, self.not_final[lot] = now(), version

        def read() -> list[Json]:
            status, body = attempt(self.node, "GET", f"/state/{lot}?atVersion={version}")
            return [body] if status not in (0, 503) else []
        body, = patience.until(f"{self.node.region} responds", read)
        self.record("expiries", "read-final", start, aggregate=lot, **body.get("expired", {"response": body}))
        if body.get("expired", {}).get("final"):
            del self.not_final[lot]

    def follow_feed(self) -> None:
        """Starts again with an empty copy if its cursor covers events that were undone."""
        cursor = ""
        while True:
            start, is_last = now(), self.is_over.is_set()
            status, page = attempt(self.node, "GET", f"/events?limit=1000&since={cursor}")
            if status == 410 or page.get("undone"):
                self.record("feed", "reset", start)
                cursor = ""
            elif status == 200:
                if page["events"]:
                    self.record("feed", "receive", start, events=page["events"])
                cursor = page["next"]
                if is_last and not page["more"]:
                    return
            time.sleep(PAUSE_SECONDS)

    def finish(self) -> None:
        """Lets all observers catch up with a cluster that no longer changes, and records the states."""
        def wait(what: str, condition: Callable[[], Any]) -> None:
            patience.until(f"{what} of {self.node.region} catches up", condition, 0.2)
        for name in SUBSCRIPTIONS:
            wait(f"the worker {name}", lambda: attempt(self.node, "GET", self.path(name))[1].get("lag") == NO_LAG)
        self.is_over.set()
        wait("the feed", lambda: not any(thread.is_alive() for thread in self.threads))
        for lot, version in list(self.not_final.items()):
            self.read_final_state(lot, version)
        wait("SQL", lambda: self.database.query(BEHIND_SQL) == [["0"]])
        self.record("sql", "receive", now(), events=[json.loads(row) for row, in self.database.query(EVENTS_SQL)])
        states = {name: state for name, (_, _, state) in self.node.states(*PAYING, *EXPIRING).items()}
        self.record("administrator", "read-all", now(), states=states)
