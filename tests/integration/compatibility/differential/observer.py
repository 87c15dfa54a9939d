"""Sends a request to one node, and collects everything that a program can observe of it."""
import json
from pathlib import Path
from typing import Any, NamedTuple

from support.builders import increment, patch
from support.http_client import token
from support.players import put_schema, succeed
from support.websocket import WebSocket

MIRROR = Path(__file__).with_name("mirror.lua").read_text(encoding="utf-8")
MIRROR_OF_UPDATES = MIRROR + """
local mirror = check
function check(before, after, event)
  for _, op in ipairs(event.ops) do
    if op.op == "update" and op.value == "cleo" then return "a forbidden edit" end
  end
  return mirror(before, after, event)
end"""
IDS = ("ada", "bob")  # the aggregates of each type
HEADERS = ("content-type", "etag", "idempotency-replayed", "already-applied", "allow")
PATIENCE = 120


class Request(NamedTuple):
    method: str
    path: str
    body: Any = None
    headers: dict[str, str] = {}
    subject: str = "server"
    scope: str = "admin"


def decode_mirror(body):
    """Replaces the messages of mirror.lua with the member `arguments`."""
    pieces = [each for each in body.get("violations", []) if each["detail"].startswith("#")]
    if pieces:
        body["violations"] = [each for each in body["violations"] if each not in pieces]
        body["arguments"] = json.JSONDecoder().raw_decode("".join(each["detail"][3:] for each in pieces))[0]
    for result in body.get("events", []):
        decode_mirror(result.get("error", {}))


class Observer:
    def __init__(self, node):
        self.node, self.client = node, node.client(timeout=PATIENCE)
        self.kind, self.sockets, self.versions = None, {}, {}
        put_schema(node, "barrier", {"access": {"read": ["*"]}})
        node.write("barrier/b", increment("/n"))

    def close(self):
        self.client.close()
        while self.sockets:
            self.sockets.popitem()[1].close()

    def follow(self, kind):
        """Turns to a type that has no aggregates yet."""
        self.close()
        self.kind, self.versions = kind, dict.fromkeys(IDS, 0)

    def listen(self, name, scope, **query):
        socket = self.sockets[name] = WebSocket(self.node.http_port, token("ada", scope), timeout=PATIENCE)
        socket.subscribe(name, "barrier/b", *(f"{self.kind}/{id}" for id in IDS), **query)
        items = [item for page in socket.receive_snapshots(name) for item in page["snapshot"]["items"]]
        return {"snapshot": {item["aggregateId"]: item for item in items if item["aggregateType"] == self.kind}}

    def call(self, request):
        body = request.body.encode() if isinstance(request.body, str) else request.body
        response = self.client.call(request.method, request.path, body, request.headers,
                                    token(request.subject, request.scope))
        body = response.json if response.body else {}
        decode_mirror(body)
        return {"status": response.status, "body": body,
                "headers": {name: response.headers[name] for name in HEADERS if name in response.headers}}

    def new_events(self, id):
        page = self.call(Request("GET", f"/events/{self.kind}/{id}?limit=1000"))["body"]
        events = page.get("events", [])[self.versions[id]:]
        self.versions[id] += len(events)
        return events

    def new_messages(self):
        """Streams keep the order of the log, so a write to another aggregate marks the end without a timeout."""
        succeed(self.client.call("PATCH", "/state/barrier/b", patch(increment("/n")), bearer=token()))
        messages = {name: [] for name in self.sockets}
        for name, socket in self.sockets.items():
            while (message := socket.receive()).get("change", {}).get("aggregateType") != "barrier":
                assert "error" not in message, message
                messages[name].append(message)
        return messages

    def observe(self, request):
        seen = {"response": self.call(request)}
        if request.method != "GET" and "arguments" not in seen["response"]["body"]:
            seen["states"] = {id: self.call(Request("GET", f"/state/{self.kind}/{id}"))["body"] for id in IDS}
            seen["history"] = {id: self.new_events(id) for id in IDS}
            seen["streams"] = self.new_messages()
        return seen
