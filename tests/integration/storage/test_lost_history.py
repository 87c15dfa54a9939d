"""After its history has gone back, a node serves nothing that it derived from the lost events.

The lost events contain marks. Each case reads every GET route and follows every kind of stream, loses the events, and
writes others that reuse their log positions and versions. No response may then contain a mark.

usage: test_lost_history.py GLOBALSTATE
"""
import contextlib
import http.server
import json
import os
import re
import sys
import threading
import unittest
from collections.abc import Iterator
from typing import Any

from support.builders import assign, event, increment, op
from support.cluster import Cluster, Node
from support.forwarder import Network
from support.http_client import Connection, token
from support.players import put_schema, receive_until, succeed
from support.postgres import Postgres
from support.suspensions import wait_returned
from support.waits import wait_for, wait_for_progress
from support.websocket import Closed, WebSocket

PROGRAM = sys.argv.pop(1)
LOST, KEPT = "zzlost", "kept"
NAME, VALUE = LOST + "name", LOST + "value"  # a response may repeat a name that its request contains
HERO = "/state/hero/ada"
ACTION = 'function run(ctx) ctx.schedule("mine", "m", "%s", "%s", {}, ctx.now + 3600000) end'

# The requests that show a mark while the lost events exist. CHECK stands for the id of a backtest.
SHOWING = {
    "/actions": [""],
    "/actions/{action}": ["/actions/" + NAME],
    "/analytics/events": ["?window=1h"],
    "/analytics/state": ["?window=1h"],
    "/analytics/storage": [""],
    "/bans": [""],
    "/erasures": [""],
    "/events": [""],
    "/events/{type}/{id}": ["/events/hero/ada"],
    "/history": ["", "?actor=" + NAME],
    "/metrics": [""],
    "/public/{type}/{id}": ["/public/news/today"],
    "/public/{type}/{id}/entries": ["/public/news/today/entries?path=/board"],
    "/rules/checks/{checkId}": ["/rules/checks/CHECK"],
    "/schema": [""],
    "/schema/{type}": ["/schema/" + NAME],
    "/state": [""],
    "/state/{type}": ["/state/hero", "/state/" + NAME],
    "/state/{type}/{id}": [HERO, HERO + "?atVersion=2", "/state/news/today"],
    "/state/{type}/{id}/entries": ["/state/news/today/entries?path=/board",
                                   "/state/news/today/entries?path=/board&season=0"],
    "/state/{type}/{id}/export": [HERO + "/export"],
    "/subjects/{subject}/ban": [f"/subjects/{NAME}2/ban"],
    "/subjects/{subject}/export": [f"/subjects/{NAME}/export"],
    "/subscriptions": [""],
    "/subscriptions/{subscription}": ["/subscriptions/" + NAME],
    "/timers": [""],
}
OTHERS = {
    **{path: [""] for path in ("/", "/cluster", "/cluster/digest", "/conflicts", "/health", "/health/live",
                               "/health/ready", "/me", "/openapi.json", "/peers", "/quarantine", "/revisions", "/sync",
                               "/openapi/game-servers.json", "/violations", "/doctor", "/analytics/load")},
    **{"/state/{type}/{id}/" + part: [f"{HERO}/{part}"] for part in ("conflicts", "erase", "home", "stability")},
    "/actions/{action}/errors": [f"/actions/{NAME}/errors"],
    "/dashboard/{file}": ["/dashboard/index.html"],
    "/quarantine/{heldId}": ["/quarantine/1"],
    "/revisions/parts/{part}": ["/revisions/parts/" + "0" * 64],
    "/subscriptions/{subscription}/parked": ["/subscriptions/mail/parked"],
    "/subjects/{subject}/erase": ["/subjects/bob/erase"],
    **{"/players/{player}/" + part: ["/players/ada/" + part] for part in ("erase", "export")},
    "/sync/{syncId}": ["/sync/1"],
}
# These routes record requests, or list removed writes so that an operator can repeat them.
RECORDS = {"/analytics/requests", "/audit", "/forks", "/forks/{forkOrigin}"}
PERIODIC = {"/metrics"}  # a background job refreshes the subscriptions' lags


def targets(routes: dict[str, list[str]]) -> list[tuple[str, str]]:
    return [(route, each if each.startswith("/") else route + each) for route in routes for each in routes[route]]


def write_hero(node: Node, word: str) -> None:
    body = event("hero/ada", assign("/name", word + "value"), eventType=word + "name")
    succeed(node.call_linked("POST", "/events", body, bearer=token(word + "name")))


def write_everything(node: Node, word: str) -> None:
    name, value = word + "name", word + "value"
    write_hero(node, word)
    put_schema(node, name, {"fields": {"/" + value: {"type": "register"}}})
    node.write(name + "/a", assign("/" + value, 1))
    node.write("news/today", assign("/title", value), op("score", "/board", member=value, by=1))
    node.write("news/today", op("reset", "/board", season=1), op("score", "/board", member=value, by=1))
    succeed(node.call("PUT", "/actions/" + name, {"source": ACTION % (value, name)}))
    succeed(node.call("POST", "/actions/" + name, {}))
    succeed(node.call("PUT", "/subscriptions/" + name, {"types": [value]}))
    succeed(node.call("POST", f"/subjects/{name}2/ban", {"reason": value}))
    node.write("hero/" + name, assign("/name", "erased"))
    succeed(node.call("POST", f"/state/hero/{name}/erase", {"reason": "test"}))


@contextlib.contextmanager
def lost_in_a_failover(node: Node, server: Postgres) -> Iterator[None]:
    """Replaces the database afterward with a copy that lacks the writes of the block."""
    with Postgres(start=False, clone_of=server) as copy:
        yield
        server.stop()
        os.rename(server.data, server.data + ".lost")
        os.rename(copy.data, server.data)
    os.remove(os.path.join(server.data, "standby.signal"))
    server.start()


class Purges(http.server.BaseHTTPRequestHandler):
    keys: list[str] = []

    def do_POST(self) -> None:
        self.keys.extend(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["keys"])
        self.send_response(204)
        self.end_headers()

    def log_message(self, format: str, *args: Any) -> None:
        pass


class Case(unittest.TestCase):
    node: Node
    check_id = "0" * 16

    def get(self, target: str) -> str:
        """Waits while the node recovers or builds an index."""
        target = target.replace("CHECK", self.check_id)
        answers = wait_for_progress(target, lambda: [
            answer for answer in [self.node.call("GET", target)] if answer.status != 503 or "/health" in target], 60)
        return str(answers[0].body.decode())

    def shows_mark(self, target: str) -> bool:
        text = self.get(target)
        if target.endswith("/export"):
            text = str({**json.loads(text), "audit": None})  # an export quotes the audit log
        return (VALUE if NAME in target else LOST) in text

    def listen(self) -> WebSocket:
        socket = self.enterContext(WebSocket(self.node.http_port, timeout=60))
        socket.subscribe("q", "hero/ada")
        return socket

    def follow(self, target: str) -> Connection:
        stream = self.enterContext(Connection(self.node.http_port, timeout=60))
        stream.send(f"GET {target} HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer {token()}\r\n"
                    "Accept: text/event-stream\r\n\r\n".encode())
        stream.read_stream(lambda text: b"id: " in text)
        return stream

    def take(self) -> str:
        return str(wait_for("an event", lambda: self.node.call(
            "POST", "/subscriptions/mail/take", {"waitMs": 1000}).json.get("events")))

    def prepare(self, node: Node) -> None:
        self.node = node
        paths = node.call("GET", "/openapi.json").json["paths"]
        self.assertEqual({path for path in paths if "get" in paths[path]}, {*SHOWING, *OTHERS, *RECORDS})
        succeed(node.call_linked("POST", "/events", event("hero/ada", assign("/name", "first")), bearer=token("bob")))
        succeed(node.call("PUT", "/subscriptions/mail", {"types": ["hero"], "ackSeconds": 300, "storedIn": 1}))

    def begin_streams(self) -> None:
        self.socket, self.feed, self.states = self.listen(), self.follow("/events?since=now"), self.follow(HERO)
        self.socket.receive_snapshots("q")

    def warm(self) -> None:
        self.node.write("end/e", assign("/end", "finished"))
        receive_until(self.socket, [VALUE])
        for stream, last in ((self.feed, b"finished"), (self.states, VALUE.encode())):
            stream.read_stream(lambda text: last in text)
            stream.rest = b""
        self.assertIn(VALUE, self.take())
        backtest = self.node.call("POST", "/rules/check", {"type": "hero", "schema": {"closed": True}})
        self.check_id = succeed(backtest).json["checkId"]
        for _, target in targets(SHOWING | OTHERS):
            self.get(target)

    def check_reset(self, socket: WebSocket) -> None:
        receive_until(socket, ['"reset"'])
        self.assertNotIn(LOST, str(self.listen().receive_snapshots("q")))

    def check_next_change(self, socket: WebSocket) -> None:
        """A listener can be reset twice: when the hub finds a shorter log, and when the node has reloaded."""
        messages = str(receive_until(socket, ['"change"', KEPT])).rpartition("'reset'")[2]
        self.assertTrue(KEPT + "value" in messages and LOST not in messages, messages)

    def check_nothing_is_marked(self) -> None:
        """The node has written the hero's next version."""
        self.check_next_change(self.socket)
        self.assertNotIn(LOST, str(self.listen().receive_snapshots("q")))
        events = self.take()
        self.assertTrue(KEPT + "value" in events and LOST not in events, events)
        for stream in (self.feed, self.states):
            with contextlib.suppress(EOFError):  # a stream may end, but it must not skip the reused positions
                stream.read_stream(lambda text: b"keptvalue" in text or text.endswith(b"\r\n0\r\n\r\n"))
            self.assertNotIn(LOST.encode(), stream.rest)
        wait_for("the analytics", lambda: KEPT + "name" in self.get("/analytics/events?window=1h"))
        for route, target in targets(SHOWING | OTHERS):
            with self.subTest(target):
                wait_for(lambda: "no mark: " + str(re.findall(f".{{0,80}}{LOST}.{{0,80}}", self.get(target))),
                         lambda: not self.shows_mark(target), 20 if route in PERIODIC else 0, every=0.5)


class Failover(Case):
    def test_nothing_shows_the_lost_events(self) -> None:
        cdn = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Purges))
        threading.Thread(target=cdn.serve_forever, daemon=True).start()
        self.addCleanup(cdn.shutdown)
        server = self.enterContext(Postgres())
        cluster = self.enterContext(Cluster(
            PROGRAM, regions=("eu-west",), DATABASE_URL=server.create("game"), GS_SQL_STATES="*", GS_CLOSE_AFTER="1000",
            GS_SQL_STATES_INTERVAL="1", GS_PURGE_URL=f"http://127.0.0.1:{cdn.server_port}/"))
        cluster.check_logs = lambda: None  # type: ignore[method-assign]  # a commit may fail
        node = cluster["eu-west"]

        def table() -> str:
            return str(server.query("SELECT t::text FROM global_state.current_states t", "game"))

        self.prepare(node)
        put_schema(node, "mine", {"writes": "home"})
        wait_for_progress("homes", lambda: node.patch("mine/m", increment("/n")).status == 200)
        put_schema(node, "news", {"public": {"maxAgeSeconds": 60}})
        self.begin_streams()
        with lost_in_a_failover(node, server):
            write_everything(node, LOST)
            self.warm()
            for _, target in targets(SHOWING):
                wait_for("a mark in " + target, lambda: self.shows_mark(target))
            wait_for("a mark in the table", lambda: VALUE in table())
            succeed(node.call("POST", "/subjects/bob/erase", {"hideActor": True}))
            self.assertNotIn("bob", self.get("/events/hero/ada"))
            self.assertNotIn("news", Purges.keys)
        wait_for("the node accepts writes", lambda: node.patch("mine/m", increment("/n")).status == 200, 90)
        self.check_reset(self.socket)
        wait_for("the CDN is purged", lambda: "news" in Purges.keys)
        write_everything(node, KEPT)
        self.check_nothing_is_marked()
        self.assertIn("bob", self.get("/events/hero/ada"), "the erasure is lost, so it must not seem to be in effect")
        wait_for("the table has no mark", lambda: KEPT + "value" in (rows := table()) and LOST not in rows)

    def test_a_reused_version_without_erasures(self) -> None:
        """An erasure, as in the other case, also empties the caches of live queries."""
        server = self.enterContext(Postgres())
        cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west",), DATABASE_URL=server.create("game")))
        cluster.check_logs = lambda: None  # type: ignore[method-assign]  # a commit may fail
        node = self.node = cluster["eu-west"]
        write_hero(node, "first")
        socket = self.listen()
        socket.receive_snapshots("q")
        with lost_in_a_failover(node, server):
            write_hero(node, LOST)
            receive_until(socket, [VALUE])
        wait_for("the node accepts writes", lambda: node.patch("mine/m", increment("/n")).status == 200, 90)
        self.check_reset(socket)
        write_hero(node, KEPT)
        self.check_next_change(socket)


class Cut(Case):
    def test_nothing_shows_the_writes_that_a_return_has_dropped(self) -> None:
        network = Network()
        cluster = self.enterContext(Cluster(PROGRAM, network=network, GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000"))
        other, _, node = cluster
        cluster.wait_linked()
        put_schema(node, "hero", {"writes": "home"})
        wait_for_progress("homes", lambda: node.call("GET", HERO + "/home").json.get("agreed"))
        self.prepare(node)
        cluster.wait_converged()
        self.begin_streams()
        network.isolate(node.region)
        write_hero(node, LOST)
        self.warm()
        wait_for_progress("the suspension",
                          lambda: other.call("POST", f"/peers/{node.region}/suspend?stopped=true").status == 200, 60)
        network.heal()
        with contextlib.suppress(Closed):  # a fenced region may close its streams first
            receive_until(self.socket, ['"reset"'])
        wait_returned(*cluster)
        self.assertNotIn("store_went_back", node.log(), "the node has cut its own log")
        self.socket = self.listen()
        self.assertNotIn(LOST, str(self.socket.receive_snapshots("q")))
        write_hero(node, KEPT)
        self.check_nothing_is_marked()


if __name__ == "__main__":
    unittest.main()
