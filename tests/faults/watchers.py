"""A listener and a worker that follow the ledger's coffers as the manual describes. They use no code of the product."""
import json
import select

from ledger import TYPE
from support.websocket import CLOSE, TEXT, Refused, WebSocket

SUBSCRIPTION = "/subscriptions/shop"
SUBSCRIPTION_SETTINGS = {"types": [TYPE], "from": "start", "ackSeconds": 1, "retries": 100}
IDENTITY = ("aggregateType", "aggregateId", "eventType", "timestamp")


class EventIds:
    """What each eventId has named, in any response or message."""

    def __init__(self):
        self.known = {}

    def add(self, events):
        for event in events:
            seen = {name: event[name] for name in IDENTITY if name in event}
            known = self.known.setdefault(event["eventId"], seen)
            assert all(known.setdefault(name, value) == value for name, value in seen.items()), \
                f"the id {event['eventId']} names two events: {known} and {seen}"


class Listener:
    """Keeps a copy of all coffers. It resumes with its cursor, and discards both at a reset."""

    def __init__(self, node, ids):
        self.node, self.ids = node, ids
        self.stream, self.cursor, self.copy = None, None, {}
        self.is_loaded = False  # whether it has the last page of a snapshot
        self.shown = []  # every state that it has received

    def close(self):
        if self.stream:
            self.stream.close()
        self.stream = None

    def connect(self):
        self.stream = WebSocket(self.node.http_port)
        if not self.is_loaded:
            self.copy = {}
        self.stream.subscribe("all", TYPE + "/*", **({"since": self.cursor} if self.is_loaded else {}))

    def receive(self):
        """Applies the messages that have arrived. After a failure, the next call connects again."""
        try:
            if not self.stream:
                self.connect()
            while self.stream and (self.stream.rest or select.select([self.stream.socket], [], [], 0)[0]):
                opcode, payload = self.stream.read_frame()
                if opcode == TEXT:
                    self.apply(*json.loads(payload).popitem())
                elif opcode == CLOSE:
                    self.close()
        except (OSError, EOFError, Refused):
            self.close()

    def apply(self, kind, body):
        if kind == "reset":
            self.copy, self.is_loaded = {}, False
        elif kind == "snapshot":
            for item in body["items"]:
                self.show(item)
            self.cursor, self.is_loaded = body["cursor"], not body["more"]
        elif kind == "change":
            self.ids.add({**event, "aggregateId": body["aggregateId"]} for event in body["events"])
            missing = {event["eventType"] for event in body["events"]} - body["state"]["marks"].keys()
            assert not missing, f"a listener is told of {sorted(missing)} with the stale state {body['state']}"
            self.show(body)
            self.cursor = body["cursor"]
        elif kind == "error":
            assert body["status"] >= 500, f"the node rejects a listener: {body}"
            self.close()

    def show(self, item):
        self.copy[item["aggregateId"]] = item["state"]
        self.shown.append(item["state"])


class Worker:
    """Acts once on each eventId. Like a payment service, it keeps its records outside the node's database."""

    def __init__(self, node, ids):
        self.node, self.ids = node, ids
        self.acts = {}  # the key and the owner of each event, by eventId

    def work(self):
        """Processes the events that are available. If a lease has expired, its events come again."""
        while (taken := self.node.insist("POST", SUBSCRIPTION + "/take", {"limit": 1000}))["events"]:
            self.ids.add(taken["events"])
            for event in taken["events"]:
                self.acts.setdefault(event["eventId"], (event["eventType"], event["aggregateId"]))
            response = self.node.ask("POST", SUBSCRIPTION + "/done", {"lease": taken["lease"]})
            assert response.status < 300 or response.status == 410, response
