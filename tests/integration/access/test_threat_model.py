"""The promises of the threat model in tests/PROMISES.md that belong to no single feature.

usage: test_threat_model.py GLOBALSTATE
"""
import re
import sys
import unittest
import zlib

from support.builders import op
from support.cluster import Cluster, assert_replicated, wait_for
from support.forwarder import Network
from support.http_client import token
from support.players import patch, put_schema, succeed
from support.websocket import Refused, WebSocket

PROGRAM = sys.argv.pop(1)
SECRET = "only-for-the-regions"
OPEN_PATHS = {"/", "/dashboard/{file}", "/health", "/health/live", "/health/ready", "/metrics", "/openapi.json",
              "/openapi/game-servers.json", "/public/{type}/{id}", "/public/{type}/{id}/entries"}


class ThreatModel(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cluster = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west", "us-east"], network=cls.network))
        cluster.wait_linked()
        cls.node, cls.peer = cluster

    def test_no_route_serves_state_without_a_token(self):
        patch(self.node, "save/private-id", op("set", "/note", value=SECRET), op("score", "/top", member=SECRET, to=1))
        seen = set()
        for pattern, item in self.node.call("GET", "/openapi.json").json["paths"].items():
            path = re.sub("{.*?}", "private-id", pattern.replace("{type}", "save"))
            path += "?path=/top" * path.endswith("/entries")
            for method in set(item) - {"parameters"}:
                response = self.node.call(method.upper(), path, bearer="")
                self.assertNotIn(SECRET.encode(), response.body, path)
                self.assertTrue("private-id" in path or b"private-id" not in response.body, path)
                if response.status != 401:
                    seen.add((method, pattern))
        self.assertEqual(seen, {(method, path) for method in ("get", "head") for path in OPEN_PATHS})
        with self.assertRaises(Refused) as refused:
            WebSocket(self.node.http_port, headers={"Authorization": None})
        self.assertEqual(refused.exception.status, 401)

    def test_a_writer_cannot_choose_its_actor_or_region(self):
        bearer, count = token("game-7", "admin", actor="other"), [op("increment", "/n", by=1)]
        event = {"aggregateType": "match", "aggregateId": "a", "eventType": "played", "ops": count}
        claimed = {"actor": "other", "region": "us-east", "origin": "us-east"}
        for name, value in claimed.items():
            response = self.node.call("POST", "/events", {**event, name: value}, bearer=bearer)
            self.assertEqual((response.status, response.json["field"]), (400, "/" + name))
        writes = (("POST", "/events", {**event, "metadata": claimed}), ("POST", "/events", {"events": [event]}),
                  ("DELETE", "/state/match/a", None), ("PUT", "/state/match/a", {"actor": "other"}),
                  ("PATCH", "/state/match/a", {"ops": count}))
        for method, path, body in writes:
            succeed(self.node.call(method, path, body, bearer=bearer))
        with WebSocket(self.node.http_port, bearer, timeout=60) as socket:
            self.assertEqual(socket.call("POST", "/events", event)["status"], 201)
        assert_replicated("match/a", {"actor": "other", "n": 2}, self.node, self.peer)
        for node in (self.node, self.peer):
            events = node.call("GET", "/events/match/a").json["events"]
            self.assertEqual([(each["actor"], each["region"]) for each in events], [("game-7", "eu-west")] * 6)

    def test_the_network_sees_no_data(self):
        put_schema(self.node, "presence", {"lifetime": {"kind": "volatile", "ttlSeconds": 600}})
        link = self.network.link("eu-west", "us-east")
        link.captured = bytearray()
        for name in ("letter/a", "presence/a"):
            patch(self.node, name, op("set", "/text", value=SECRET * 200))
            wait_for(name, lambda: self.peer.call("GET", "/state/" + name).status == 200, 120)
        traffic = bytes(link.captured)
        self.assertNotIn(SECRET.encode(), traffic)
        self.assertTrue(traffic and len(zlib.compress(traffic)) > len(traffic) / 2, "ciphertext does not compress")


if __name__ == "__main__":
    unittest.main()
