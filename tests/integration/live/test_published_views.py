"""The node publishes the views of followed aggregates with their commit, so listeners send no read to the core.

usage: test_published_views.py GLOBALSTATE
"""
import sys
import unittest
from typing import Any

from support.builders import op
from support.cluster import Cluster
from support.http_client import token
from support.players import listen, player, put_schema, succeed
from support.waits import wait_for
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
GAIN = op("increment", "/gold", by=1)
MINIMAL = {"Prefer": "return=minimal"}
ACTION = 'function run(ctx) ctx.change("hero", "a1", {{op = "increment", path = "/gold", by = 1}}) return {} end'
MISSES = "gs_view_cache_misses_total"


class PublishedViews(unittest.TestCase):
    node: Any
    other: Any

    @classmethod
    def setUpClass(cls) -> None:
        cluster = cls.enterClassContext(Cluster(PROGRAM, regions=("eu-west", "us-east"), GS_RATE_PLAYER="0"))
        cls.node, cls.other = cluster
        cluster.wait_agreed()
        put_schema(cls.node, "hero", {"access": {"read": ["*"]},
                                      "fields": {"/gems": {"type": "bounded_counter", "min": 0}}})
        succeed(cls.node.call("PUT", "/actions/gain", {"source": ACTION}))

    def connect(self, *aggregates: str) -> Any:
        socket = self.enterContext(WebSocket(self.node.http_port, token(), timeout=60))
        if aggregates:
            socket.subscribe("q", *aggregates)
            socket.receive_snapshots("q")
        return socket

    def is_published(self, name: str) -> bool:
        before = self.node.metric(MISSES)
        succeed(self.node.patch(name, GAIN, headers=MINIMAL))
        self.node.state(name)
        return bool(self.node.metric(MISSES) == before)

    def test_after_a_batch_an_action_and_a_write_of_another_region(self) -> None:
        for name in ("a1", "a2"):
            self.node.write("hero/" + name, GAIN)
        socket = self.enterContext(listen(self.node, "ada", "hero/a1", "hero/a2"))
        socket.receive_snapshots("q")
        before = self.node.metric(MISSES)
        succeed(self.node.call("POST", "/events", {"events": [
            {"aggregateType": "hero", "aggregateId": name, "eventType": "paid", "ops": [GAIN]}
            for name in ("a1", "a2")]}, MINIMAL))
        self.assertEqual([socket.receive()["change"]["state"] for _ in range(2)], [{"gold": 2}] * 2)
        succeed(self.node.call("POST", "/actions/gain", {}))
        self.assertEqual(socket.receive()["change"]["state"], {"gold": 3})
        succeed(self.other.patch("hero/a1", GAIN))
        self.assertEqual(socket.receive()["change"]["state"], {"gold": 4})
        self.assertEqual(self.node.metric(MISSES), before)

    def test_an_aggregate_that_changes_again_during_each_commit(self) -> None:
        self.node.write("hero/busy", GAIN)
        socket, writer, reader = self.connect("hero/busy"), self.connect(), self.connect()
        write = ("PATCH", "/state/hero/busy", {"ops": [GAIN]}, MINIMAL)
        before = self.node.metric(MISSES)
        writer.send_requests(*[write] * 600)  # More than fit in one step of the core, so that commits overlap.
        for acknowledged in range(2, 602):
            self.assertEqual(writer.response()["status"], 204)
            self.assertGreaterEqual(reader.call("GET", "/state/hero/busy")["body"]["state"]["gold"], acknowledged)
        while socket.receive()["change"]["state"]["gold"] < 601:
            pass
        self.assertEqual(self.node.metric(MISSES), before)

    def test_only_followed_aggregates_are_rendered(self) -> None:
        socket = self.connect("hero/eu-*", "hero/x")
        names = ("hero/eu-1", "hero/x", "hero/us-1", "hero/x1")
        self.assertEqual([self.is_published(name) for name in names], [True, True, False, False])
        socket.close()
        wait_for("the query has ended", lambda: not any(map(self.is_published, names)))

    def test_a_cached_view_shows_a_player_exactly_the_allowed_members(self) -> None:
        """POST /state/read filters by the list of allowed names."""
        whole = self.node.write("hero/rich", op("increment", "/gems", by=5), op("set", "/conflicts", value=1)).json
        keys = {"aggregates": [{"aggregateType": "hero", "aggregateId": "rich"}]}
        allowed = succeed(self.node.call("POST", "/state/read", keys, None, player("ada"))).json["items"][0]
        self.assertEqual(set(whole) - set(allowed), {"conflicts", "rights"})
        with listen(self.node, "ada", "hero/rich") as socket:
            documents = [socket.receive()["snapshot"]["items"][0],
                         self.node.call("GET", "/state/hero/rich", None, None, player("ada")).json]
        with WebSocket(self.node.http_port, player("ada")) as socket:
            documents.append(socket.call("GET", "/state/hero/rich")["body"])
        for document in documents:
            self.assertEqual((list(document), document["state"]), (list(allowed), whole["state"]))


if __name__ == "__main__":
    unittest.main()
