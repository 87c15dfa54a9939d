"""A whole float is valid wherever an integer is needed, and a declared integer reads back as one.

usage: test_whole_floats.py GLOBALSTATE
"""
import importlib
import json
import sys
import tempfile
import unittest
from pathlib import Path

from support.builders import assign, event, increment, op, patch
from support.cluster import Cluster
from support.http_client import token
from support.players import put_schema, succeed
from support.websocket import BINARY, WebSocket

sys.path.append("/usr/lib/python3/dist-packages")  # Debian's package, in case this is another Python
msgpack = importlib.import_module("msgpack")
PROGRAM = sys.argv.pop(1)
FIELDS = {path: {"type": kind, "value": "integer"} for path, kind in {
    "/at": "register", "/best": "max", "/lap": "min", "/mood": "mvregister", "/stats/*": "register"}.items()}
DOCUMENT = {"at": 1767225600000.0, "best": 3.0, "free": 3.0, "lap": -2.0, "mood": [1.0], "stats": {"hp": -0.0}}
STORED = '{"at": 1767225600000, "best": 3, "free": 3.0, "lap": -2, "mood": [1], "stats": {"hp": 0}}'
OPS = [assign("/at", 1767225600000.0), op("max", "/best", by=3.0), assign("/free", 3.0), op("min", "/lap", by=-2.0),
       assign("/mood", 1.0), assign("/stats", {"hp": 0.0})]


class WholeFloats(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))
        cls.node = cls.cluster["eu-west"]

    def test_declared_integers(self):
        put_schema(self.node, "durable", {"fields": FIELDS})
        put_schema(self.node, "volatile", {"fields": FIELDS, "lifetime": {"kind": "volatile", "ttlSeconds": 600.0}})
        for kind in ("durable", "volatile"):
            for encoding, encode in (("json", lambda body: body), ("msgpack", msgpack.packb)):
                name = f"{kind}/{encoding}"
                for method, path, body in (("PUT", f"/state/{name}PUT", DOCUMENT),
                                           ("PATCH", f"/state/{name}PATCH", patch(*OPS)),
                                           ("POST", "/events", event(name + "POST", *OPS))):
                    for _ in ("creates", "overwrites"):
                        succeed(self.node.call(method, path, encode(body), {"Content-Type": "application/" + encoding}))
                        self.assertEqual(json.dumps(self.node.state(name + method)), STORED, name + method)
        for value in (3.5, 2.0 ** 63):
            self.node.write("durable/x", assign("/at", value), status=422)

    def test_members_parameters_and_headers(self):
        self.node.write("game/g", op("score", "/board", member="ada", by=5.0), assign("/n", 1))
        for number in (1.5, 1.0):
            for request in (("PATCH", "/state/game/g", patch(assign("/n", 2), expectedVersion=number)),
                            ("POST", "/events", event("game/g", assign("/n", 3), expectedVersion=number + 1)),
                            ("POST", "/state/game/g/rollback", {"toVersion": number}),
                            ("PATCH", "/state/game/h", patch(op("reset", "/board", season=number))),
                            ("PUT", "/subscriptions/s", {"retries": number, "ackSeconds": number}),
                            ("POST", "/subscriptions/s/take", {"limit": number, "waitMs": number}),
                            ("POST", "/rules/check", {"type": "game", "schema": {"public": {"maxAgeSeconds": number}}}),
                            ("GET", f"/state/game/g/entries?path=/board&limit={number}"),
                            ("PATCH", "/state/game/i", patch(increment("/n")), {"Wait": number, "Stored-In": number}),
                            ("PUT", "/state/game/i", {"n": 5}, {"Base-Version": number})):
                answer = self.node.call(*request)
                self.assertEqual(answer.status // 100, 2 if number == 1 else 4, (request, answer))
        self.assertEqual(self.node.state("game/g?atVersion=2.0")["n"], 2)
        events = self.node.call("GET", "/events/game/g?from=2.0&limit=2.00").json["events"]
        self.assertEqual([one["version"] for one in events], [2, 3])

    def test_request_id(self):
        for protocol in ("globalstate", "globalstate.msgpack"):
            with WebSocket(self.node.http_port, token(), headers={"Sec-WebSocket-Protocol": protocol}) as socket:
                if protocol.endswith("msgpack"):
                    socket.opcode, socket.encode, socket.decode = BINARY, msgpack.packb, msgpack.unpackb
                socket.send(request={"id": 7.0, "method": "GET", "path": "/state/game/none"})
                self.assertEqual(socket.response()["id"], 7)

    def test_schema_is_stored_with_integers_and_equals_its_file(self):
        schema = {"fields": {"/n": {"max": 1.5, "type": "register"}}, "public": {"maxAgeSeconds": 5.0}}
        put_schema(self.node, "news", schema)
        before = self.node.call("GET", "/schema/news")
        self.assertEqual(json.dumps(before.json), json.dumps(schema).replace("5.0", "5"))
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "news.json").write_text(json.dumps(schema))
            done = self.cluster.run("schema", "apply", folder, "--url", f"http://127.0.0.1:{self.node.http_port}",
                                    "--token-file", self.cluster.token_file)
        self.assertEqual(done.returncode, 0, done)
        self.assertNotIn("maxAgeSeconds", done.stdout)


if __name__ == "__main__":
    unittest.main()
