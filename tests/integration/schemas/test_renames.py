"""Renamed fields and conditions in three regions: a value keeps its name, or the schema is refused.

usage: test_renames.py GLOBALSTATE
"""
import concurrent.futures
import json
import sys
import unittest

from support.builders import op
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import Connection, token
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


def counter(name, was=None, **rules):
    return {"/" + name: {"type": "counter", **({"was": "/" + was} if was else {}), **rules}}


class Renames(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, network=Network(), GS_L1_BYTES=str(1 << 20)))
        cls.cluster.wait_linked()

    def setUp(self):
        self.type = self.id().rsplit(".test_", 1)[1]

    def schema(self, fields, region=EU, query="", status=200, settle=True, **members):
        answer = self.cluster[region].call("PUT", f"/schema/{self.type}{query}", {"fields": fields, **members})
        self.assertEqual(answer.status, status, answer)
        if settle:
            self.cluster.wait_converged()
        return answer.json

    def patch(self, *ops, region=EU, id="ada", status=200):
        answer = self.cluster[region].call_linked("PATCH", f"/state/{self.type}/{id}", {"ops": ops}, {"Wait": "10000"})
        self.assertEqual(answer.status, status, answer)
        return answer.json

    def isolate_us(self):
        self.cluster.network.isolate(US)
        self.addCleanup(self.cluster.network.heal)
        for region, count in (US, 2), (AP, 1), (EU, 1):
            wait_for("the partition", lambda: count == sum(
                peer["reach"] == "none" for peer in self.cluster[region].status()["peers"]))

    def assert_everywhere(self, state, id="ada"):
        self.cluster.wait_converged()
        self.assertEqual([node.state(f"{self.type}/{id}") for node in self.cluster], [state] * 3)

    def find(self, where, region=US):
        def ask():
            answer = self.cluster[region].call("GET", f"/state/{self.type}?where={where}")
            return answer.status != 503 and answer
        return [item["aggregateId"] for item in wait_for("the index", ask).json["items"]]

    def test_again_and_dropped(self):
        self.schema(counter("coins", "gold"))
        self.patch(op("increment", "/coins", by=500))
        self.schema(counter("gems", "coins", max=600, index=True), US)
        for region, name in zip(REGIONS, ("/gold", "/coins", "/gems")):
            self.patch(op("require", name, min=500), op("increment", name, by=1), region=region)
        self.assert_everywhere({"gold": 503, "coins": 503, "gems": 503})
        shown = self.cluster[AP].call("GET", f"/schema/{self.type}").json
        self.assertEqual(shown["storedAs"], {"coins": "gold", "gems": "gold"})
        self.assertEqual(self.cluster[AP].call("PUT", f"/schema/{self.type}", shown).status, 200)
        self.schema(counter("gems", max=600, index=True), AP)
        self.cluster[US].kill()
        self.cluster[US].start()
        self.cluster.wait_linked()
        refused = self.patch(op("increment", "/coins", by=100), region=US, status=422)
        self.assertEqual([(found["rule"], found["path"]) for found in refused["violations"]], [("max", "/gems")])
        self.patch(op("require", "", contains="gems", equals={"gems": 503}), region=US)
        self.assertEqual([self.find(name + ":eq:503") for name in ("/gold", "/coins", "/gems")], [["ada"]] * 3)
        path = f"/state/{self.type}/ada"
        self.assertEqual(self.cluster[US].call("PUT", path, {"gold": 503, "coins": 7, "gems": 8}).status, 400)
        self.assertEqual(self.cluster[US].call("PUT", path, {"gold": 503, "coins": 7, "gems": 503}).status, 200)
        self.assert_everywhere({"gold": 7, "coins": 7, "gems": 7})
        trial = {"type": self.type, "schema": {"fields": counter("gems", max=502)}}
        check = self.cluster[EU].call("POST", "/rules/check", trial).json
        check = wait_for("the check", lambda: (lambda now: now["status"] == "completed" and now)(
            self.cluster[EU].call("GET", "/rules/checks/" + check["checkId"]).json))
        self.assertEqual(check["breaches"], 1)

    def test_refused(self):
        self.schema(counter("coins", "gold"))
        self.patch(op("increment", "/coins", by=500), id="zoe")
        self.patch(op("set", "/name", value="Ada"))
        self.cluster.wait_converged()
        for fields in (counter("coins", "silver"), {**counter("coins"), **counter("gold")}, counter("xp"),
                       {**counter("gems", "coins"), **counter("gold")}):
            for query in ("", "?dryRun=true"):
                refused = self.schema(fields, US, query, 409)
                self.assertEqual(refused["code"], "rename_conflict")
                self.assertIn('in aggregate zoe, "/coins" would lose its value', refused["detail"])
        self.assert_everywhere({"gold": 500, "coins": 500}, "zoe")
        self.schema(counter("xp"), query="?force=true")
        self.assert_everywhere({"gold": 500}, "zoe")
        self.schema(counter("coins", "gold"))
        self.assertEqual(self.cluster[EU].call("DELETE", f"/schema/{self.type}").status, 204)
        self.schema(counter("coins"))
        self.assert_everywhere({"gold": 500}, "zoe")

    def test_without_aggregates_nothing_is_inherited(self):
        """Only a single region can tell that there are none. In a cluster, deleting the schema discards the names."""
        self.schema(counter("coins", "glod"))
        self.assertLess(self.cluster[EU].call("DELETE", "/schema/" + self.type).status, 300)
        self.schema(counter("coins"))
        self.assertEqual(self.patch(op("increment", "/coins", by=1))["state"], {"coins": 1})
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=[EU]))
        self.schema(counter("coins", "glod"))
        self.schema(counter("coins"))
        self.assertEqual(self.patch(op("increment", "/coins", by=1))["state"], {"coins": 1})

    def test_changed_before_the_first_aggregate_arrives(self):
        self.schema(counter("coins", "gold"))
        self.isolate_us()
        self.patch(op("increment", "/coins", by=500))
        self.schema(counter("coins", max=1000), US, settle=False)
        self.cluster.network.heal()
        self.cluster.wait_linked()
        self.assert_everywhere({"gold": 500, "coins": 500})

    def test_renamed_again_before_the_first_aggregate_arrives(self):
        self.schema(counter("coins", "gold"))
        self.isolate_us()
        self.patch(op("increment", "/coins", by=500))
        self.schema(counter("gems", "coins"), US, "?force=true", settle=False)
        self.cluster.network.heal()
        self.cluster.wait_linked()
        self.assert_everywhere({"gold": 500, "coins": 500, "gems": 500})

    def test_data_under_the_new_name(self):
        """Among aggregates of which most are evicted."""
        for first in range(0, 1500, 500):
            events = [{"aggregateType": self.type, "aggregateId": f"p{i:04}", "eventType": "made",
                       "ops": [op("set", "/note", value="x" * 1000)]} for i in range(first, first + 500)]
            self.assertEqual(self.cluster[EU].call("POST", "/events", {"events": events}).status, 201)
        self.patch(op("increment", "/gold", by=1), id="old")
        self.patch(op("increment", "/coins", by=2), id="new")
        self.patch(op("increment", "/gold", by=3), op("increment", "/coins", by=4), id="both")
        fields = counter("coins", "gold", index=True)
        self.assertIn("unset one", self.schema(fields, status=409)["detail"])
        self.patch(op("unset", "/gold"), id="both")
        self.schema(fields)
        self.patch(op("require", "/gold", equals=2), op("increment", "/gold", by=10), op("increment", "/coins", by=10),
                   id="new", region=US)
        self.assert_everywhere({"gold": 22, "coins": 22}, "new")
        self.assertEqual(self.find("/coins:gte:1"), ["both", "new", "old"])

    def test_once_names_of_data_under_the_new_name(self):
        """When the field has gone, it comes back under the stored name. Its `once` names stay used all the same."""
        claims = [op("increment", "/coins", by=5, once="x"), op("increment", "/inv/iron", by=5, once="x")]
        self.patch(op("create", "/inv/iron", type="bounded_counter", initial=0), *claims)
        self.schema({**counter("coins", "gold"), "/inv": {"type": "map", "was": "/bag"},
                     "/inv/*": {"type": "bounded_counter", "min": 0}})
        self.assertEqual(self.cluster[EU].call("DELETE", f"/state/{self.type}/ada").status, 204)
        self.cluster.wait_converged()
        for region in (EU, US):
            self.patch(op("set", "/name", value="Ada"), *claims, {**claims[0], "path": "/gold"}, region=region)
            self.patch(op("increment", "/coins", by=1, once="y"), region=region)
            self.assert_everywhere({"name": "Ada", "gold": 1, "coins": 1})

    def test_separated_regions(self):
        """The later schema wins, and inherits the name. A write that did not know the name makes a second field."""
        self.patch(op("increment", "/gold", by=1), id="bob")
        self.cluster.wait_converged()
        self.isolate_us()
        self.schema(counter("coins", "gold"), EU, "?force=true", settle=False)
        self.patch(op("increment", "/coins", by=500))
        self.schema(counter("coins", max=900), US, settle=False)
        for id in ("bob", "eve"):
            self.patch(op("increment", "/coins", by=7), region=US, id=id)
        self.cluster.network.heal()
        self.cluster.wait_linked()
        self.assert_everywhere({"gold": 500, "coins": 500})
        self.assert_everywhere({"gold": 7, "coins": 7}, "eve")
        self.assert_everywhere({"gold": 1, "coins": 7}, "bob")
        self.patch(op("require", "/coins", max=6), id="bob", status=422)
        listed = self.schema(counter("coins", max=901), AP)["contradictions"]
        self.assertEqual([(item["aggregateId"], item["violations"][0]["rule"]) for item in listed], [("bob", "was")])
        self.patch(op("unset", "/coins"), op("increment", "/gold", by=7), id="bob", region=AP)
        self.assert_everywhere({"gold": 8, "coins": 8}, "bob")

    def test_schemas_sent_to_one_region_at_once(self):
        self.schema(counter("coins", "gold"))
        self.patch(op("increment", "/coins", by=5))
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(lambda most: self.schema(counter("coins", max=most), settle=False), range(10, 16)))
        self.assert_everywhere({"gold": 5, "coins": 5})

    def test_fields_of_a_renamed_map(self):
        self.schema({"/inv": {"type": "map", "was": "/bag"}, "/inv/*": {"type": "counter", "max": 5},
                     "/inv/iron": {"type": "bounded_counter", "initial": 3, "index": True}, **counter("xp")},
                    closed=True)
        bag = {"iron": 3, "rope": 5}
        self.assertEqual(self.patch(op("increment", "/inv/rope", by=5))["state"], {"bag": bag, "inv": bag})
        refused = self.patch(op("increment", "/bag/rope", by=1), status=422)
        self.assertEqual(refused["violations"][0]["path"], "/inv/rope")
        self.cluster.wait_converged()
        self.assertEqual(self.find("/inv/iron:eq:3"), ["ada"])
        self.assertEqual(list(self.cluster[US].call("GET", f"/schema/{self.type}").json["indexes"]), ["/inv/iron"])
        for _ in range(2):  # a document that leaves out the map keeps the field with an initial value
            self.assertEqual(self.cluster[US].call("PUT", f"/state/{self.type}/ada", {"xp": 1}).status, 200)
            self.assert_everywhere({"bag": {"iron": 3}, "inv": {"iron": 3}, "xp": 1})
        self.schema({"/inv": {"type": "set", "was": "/bag"}, "/inv/*": {"type": "counter"}}, status=400)

    def test_rights_are_fetched_under_each_name(self):
        self.schema({"/coins": {"type": "bounded_counter", "was": "/gold"}})
        self.patch(op("increment", "/coins", by=100))
        self.cluster.wait_converged()
        self.patch(op("increment", "/coins", by=-90), region=US)
        self.cluster.wait_converged()
        answer = self.cluster[AP].call_linked("PUT", f"/state/{self.type}/ada", {"coins": 0}, {"Wait": "10000"})
        self.assertEqual(answer.status, 200, answer)
        self.assert_everywhere({"gold": 0, "coins": 0})

    def test_volatile(self):
        lifetime = {"kind": "volatile", "ttlSeconds": 3600}
        self.schema(counter("coins", "gold"), lifetime=lifetime)
        self.patch(op("increment", "/coins", by=5))
        self.schema(counter("coins", "silver"), status=409, lifetime=lifetime)
        self.assertEqual(self.schema(counter("gems", "coins", max=4), lifetime=lifetime)["contradicting"], 1)
        self.assertEqual(self.cluster[EU].state(f"{self.type}/ada"), {"gold": 5, "coins": 5, "gems": 5})

    def test_live_queries_under_each_name(self):
        self.patch(op("increment", "/gold", by=5), op("increment", "/bag/iron", by=1))
        self.cluster.wait_converged()
        sockets = {field: self.enterContext(WebSocket(self.cluster[US].http_port))
                   for field in ("/gold", "/coins", "/bag/iron", "/inv/iron", "/inv")}
        for field, socket in sockets.items():
            socket.subscribe("s", f"{self.type}/ada", fields=[field], content="changes")
            socket.receive()
        self.schema({**counter("coins", "gold"), "/inv": {"type": "map", "was": "/bag"}})
        for path in ("/xp", "/coins", "/inv/rope", "/inv/iron"):
            self.patch(op("increment", path, by=1))
        self.assertEqual({field: socket.receive()["change"]["version"] for field, socket in sockets.items()},
                         {"/gold": 3, "/coins": 3, "/inv": 4, "/bag/iron": 5, "/inv/iron": 5})

    def test_event_stream_shows_a_rename(self):
        self.patch(op("increment", "/gold", by=5))
        with Connection(self.cluster[EU].http_port) as stream:
            stream.send(f"GET /state/{self.type}/ada?fields=/coins HTTP/1.1\r\nHost: localhost\r\n"
                        f"Authorization: Bearer {token()}\r\nAccept: text/event-stream\r\n\r\n".encode())
            stream.read_stream(lambda data: b'"state":{}' in data)
            self.schema(counter("coins", "gold"))
            while b'"state":{"coins":5}' not in stream.rest:
                self.assertLess(stream.rest.count(b"\n\n"), 3, "only keep-alive comments follow")
                stream._fill()

    def test_the_past_and_parts_under_each_name(self):
        self.patch(op("create", "/gold", type="bounded_counter", initial=5))
        self.patch(op("increment", "/gold", by=1))
        self.schema({"/coins": {"type": "bounded_counter", "was": "/gold"}})
        node, path = self.cluster[US], f"/state/{self.type}/ada"
        past = node.call("GET", path + "?atVersion=1&outline=9").json
        self.assertEqual(past["state"], {"gold": 5, "coins": 5})
        self.assertEqual(past["types"], {"/gold": "bounded_counter", "/coins": "bounded_counter"})
        self.assertEqual(node.call("GET", path + "?atVersion=1&fields=/coins").json["state"], {"coins": 5})
        plan = node.call("POST", path + "/rollback?dryRun=true", {"toVersion": 1}).json
        self.assertEqual((plan["before"], plan["after"]), ({"gold": 6, "coins": 6}, {"gold": 5, "coins": 5}))
        rights = [list(node.call("GET", f"{path}?fields={field}").json["rights"]) for field in ("/coins", "/xp")]
        self.assertEqual(rights, [["/gold"], []])

    def check_etags(self, **members):
        """Returns the ETag from after the rename, which has become stale."""
        node, path = self.cluster[EU], f"/state/{self.type}/ada"
        paths = [path, path + "/entries?path=", *([f"/public/{self.type}/ada"] if "public" in members else [])]

        def statuses(tags):
            return {node.call("GET", each, None, {"If-None-Match": tag}).status for each, tag in zip(paths, tags)}

        self.schema(counter("gold"), **members)
        self.patch(op("increment", "/gold", by=5))
        old = [node.call("GET", each).headers["etag"] for each in paths]
        self.schema({**counter("gold"), **counter("level", "rank")}, **members)
        self.assertEqual(statuses(old), {304})
        self.schema(counter("coins", "gold"), **members)
        new = [node.call("GET", each).headers["etag"] for each in paths]
        self.assertEqual((statuses(old), statuses([old[0][:33] + '"']), statuses(new)), ({200}, {200}, {304}))
        wait_for("equal ETags", lambda: self.cluster[US].call("GET", path).headers.get("etag") == new[0])
        self.schema(counter("gems", "coins"), **members)
        self.assertEqual(statuses(new), {200})
        self.schema(counter("gold"), **members)
        self.assertEqual((statuses(old), statuses(new)), ({304}, {200}))
        self.schema(counter("coins", "gold"), **members)
        written = node.call("PATCH", path, {"ops": [op("set", "/name", value="Ada")]},
                            {"If-Match": old[0], "Prefer": "return=minimal"})
        self.assertEqual((written.status, written.headers["etag"]), (204, node.call("GET", path).headers["etag"]))
        rejected = node.call("PUT", path, {}, {"If-Match": new[0]})
        self.assertEqual((rejected.status, rejected.json["currentETag"]), (412, written.headers["etag"]))
        return new[0]

    def test_etags(self):
        stale = self.check_etags(public={"maxAgeSeconds": 5})
        answer = self.cluster[US].call("PUT", f"/state/{self.type}/ada", {"coins": 7}, {"Base-Version": stale})
        self.assertEqual(answer.status, 200, answer)
        self.assert_everywhere({"gold": 7, "coins": 7, "name": "Ada"})

    def test_etags_of_a_volatile_type(self):
        stale = self.check_etags(lifetime={"kind": "volatile", "ttlSeconds": 3600})
        answer = self.cluster[EU].call("PUT", f"/state/{self.type}/ada", {"coins": 7}, {"Base-Version": stale})
        self.assertEqual(answer.status, 409, answer)

    def test_conditions_on_a_renamed_board(self):
        self.patch(op("score", "/board", member="p1", to=900), op("add", "/items", value="sword"))
        self.schema({"/ranks": {"type": "leaderboard", "was": "/board"}})
        prize = op("increment", "/prizes", by=1)
        for region in REGIONS:
            for guard in (op("require", "/ranks/p1", max=499), op("require", "/board/p1/score", max=499),
                          op("require", "/items/sword", exists=False)):
                refused = self.patch(prize, guard, region=region, status=422)
                self.assertEqual(refused["code"], "guard_failed", json.dumps(guard))
        self.patch(op("require", "/ranks/p2", max=499), op("reset", "/ranks", season=1),
                   op("require", "/ranks/p1", max=499), prize, region=AP)
        self.assert_everywhere({"board": [], "ranks": [], "items": ["sword"], "prizes": 1})


if __name__ == "__main__":
    unittest.main()
