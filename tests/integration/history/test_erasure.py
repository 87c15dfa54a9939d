"""Export and erasure of one aggregate, as the API of three regions shows them. The values of a type with
`"personal":false` stay on disk, so every route has to hide them.

usage: test_erasure.py GLOBALSTATE
"""
import json
import os
import shutil
import sys
import unittest
from pathlib import Path
from unittest.mock import ANY

from support.builders import assign, change, increment
from support.cluster import REGIONS, Cluster, wait_for
from support.compression import file_contents
from support.forwarder import Network
from support.http_client import token
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
MARK = "Marked"
ADA = "/state/hero/ada"
SCHEMA = {"personal": False,
          "fields": {"/name": {"type": "register", "index": True}, "/titles": {"type": "map", "maxSize": 1}}}


class Erasure(unittest.TestCase):
    def setUp(self):
        self.network = Network()
        self.cluster = Cluster(PROGRAM, network=self.network, GS_ACK_INTERVAL="200")
        self.addCleanup(self.cluster.close)
        self.eu, self.us, self.ap = self.cluster
        self.cluster.wait_linked()

    def ok(self, node, method, path, body=None, **options):
        answer = node.call(method, path, body, **options)
        self.assertLess(answer.status, 300, answer)
        return answer.json if answer.body else None

    def write(self, node, *ops, path=ADA, **options):
        return self.ok(node, "PATCH", path, {"ops": list(ops)}, **options)

    def erase(self, node, path=ADA, reason="ticket 4711"):
        return self.ok(node, "POST", path + "/erase", {"reason": reason})

    def progress(self, node, path=ADA):
        def completed():
            answer = node.call("GET", path + "/erase")
            return answer.status == 200 and answer.json["status"] != "running" and answer.json
        return wait_for("the removal is complete", completed)

    def play(self, schema=SCHEMA):
        """Leaves marked values in the state, in events of two subjects, in a conflict and in a violation."""
        self.ok(self.eu, "PUT", "/schema/hero", schema)
        self.write(self.eu, assign("/name", MARK + "First"), headers={"Idempotency-Key": "first"})
        self.write(self.eu, assign("/name", "Neighbor"), path=ADA + "m")
        self.ok(self.eu, "POST", "/events", {
            "eventType": "joined", "data": {"email": MARK + "Mail"}, "metadata": {"address": MARK + "Address"},
            "changes": [change("hero/ada", assign("/motto", MARK + "Motto")), change("guild/g", assign("/size", 7))]},
            bearer=token("game-2"))
        self.cluster.wait_converged()
        self.network.cut_all()
        for node in (self.eu, self.us):
            self.write(node, assign("/name", MARK + node.region), assign(f"/titles/{MARK}{node.region}", 1))
        self.network.heal()
        self.cluster.wait_converged()
        wait_for("the violation", lambda: all(self.ok(n, "GET", "/violations")["items"] for n in self.cluster), 60)

    def assert_hidden(self, node):
        for method, path, body in (
                ("GET", ADA, None), ("GET", ADA + "?atVersion=1", None), ("GET", ADA + "?newest=true", None),
                ("GET", ADA + "/entries?path=/titles", None), ("GET", ADA + "/conflicts", None),
                ("GET", ADA + "/export", None), ("GET", "/events/hero/ada", None), ("PUT", ADA, {"a": 1}),
                ("PATCH", ADA, {"ops": []}), ("DELETE", ADA, None), ("POST", ADA + "/rollback", {"toVersion": 1}),
                ("POST", "/events", {"eventType": "x", "changes": [change("guild/g"), change("hero/ada")]})):
            answer = node.call(method, path, body)
            self.assertEqual((answer.status, answer.json["code"]), (410, "erased"), (method, path))
        wait_for("the index", lambda: node.call("GET", "/state/hero?where=/name:gt:A").status == 200)
        wait_for("the search index", lambda: node.call("GET", "/history?actor=game-2").status == 200)
        records = [item["aggregateId"] for item in self.ok(node, "GET", "/state/gs.violation")["items"]]
        for path in ("/state/hero", "/state/hero?where=/name:gt:A", "/events?limit=1000", "/history?actor=game-2",
                     "/events/guild/g", "/conflicts", "/violations", "/subjects/game-2/export", "/analytics/state",
                     "/analytics/requests", "/analytics/storage",
                     "/state/gs.violation", "/audit", *(f"/state/gs.violation/{name}" for name in records),
                     *(f"/events/gs.violation/{name}" for name in records)):
            self.assertNotRegex(json.dumps(self.ok(node, "GET", path)), MARK + '|"rule": "maxSize"', path)
        self.assertEqual([item["aggregateId"] for item in self.ok(node, "GET", "/state/hero")["items"]], ["adam"])
        self.assertEqual(self.ok(node, "GET", "/violations")["items"], [])
        self.assertEqual(self.ok(node, "GET", "/conflicts?type=hero")["conflicts"], [])
        self.assertEqual(self.ok(node, "POST", "/state/read", {"aggregates": [{"type": "hero", "id": "ada"}]}),
                         {"items": [None]})
        joined, = self.ok(node, "GET", "/events/guild/g")["events"]
        self.assertEqual((joined["ops"], joined["data"], joined["dataErased"]), ([assign("/size", 7)], {}, True))
        self.assertEqual(node.state("guild/g"), {"size": 7})

    def test_export(self):
        self.play()
        whole = self.ok(self.eu, "GET", ADA + "/export")
        self.assertEqual((whole["state"], whole["next"]), (self.eu.state("hero/ada"), None))
        self.assertEqual(whole["events"], self.ok(self.eu, "GET", "/events/hero/ada")["events"])
        self.assertEqual(whole["events"][1]["data"], {"email": MARK + "Mail"})
        self.assertEqual(whole["conflicts"], self.ok(self.eu, "GET", ADA + "/conflicts")["conflicts"])
        self.assertEqual((len(whole["conflicts"]), len(whole["violations"])), (1, 1))
        self.assertEqual([(entry["action"], entry["target"]) for entry in whole["audit"] if entry["kind"] == "write"],
                         [("PATCH /state/{}/{}", ADA), ("POST /events", ADA), ("PATCH /state/{}/{}", ADA)])
        page = self.ok(self.eu, "GET", ADA + "/export?limit=1")
        events = page["events"]
        while page["next"] is not None:
            page = self.ok(self.eu, "GET", f"{ADA}/export?limit=1&cursor={page['next']}")
            self.assertEqual((len(page["events"]), page["conflicts"], page["violations"], page["audit"]),
                             (1, [], [], []))
            events += page["events"]
        self.assertEqual(events, whole["events"])
        self.assertEqual(self.eu.call("GET", "/state/hero/nobody/export").status, 404)

        options = ("--url", f"http://127.0.0.1:{self.eu.http_port}", "--token-file", self.cluster.token_file)
        lines = [json.loads(line) for line in self.cluster.run("export", "hero/ada", *options).stdout.splitlines()]
        self.assertEqual({name for line in lines for name in line},
                         {"state", "event", "conflict", "violation", "audit"})
        for command in ("export", "erase"):
            self.assertEqual(self.cluster.run(command, "hero", *options).returncode, 2)
        erased = self.cluster.run("erase", "hero/ada", "--reason", "by hand", "--json", *options)
        self.assertEqual(json.loads(erased.stdout)["reason"], "by hand", erased.stderr)
        self.assertEqual(self.cluster.run("export", "hero/ada", *options).returncode, 1)

    def test_every_region_hides_it(self):
        self.play()
        self.ok(self.eu, "PUT", "/subscriptions/work", {"from": "start"})
        self.assertIn(MARK, json.dumps(self.ok(self.eu, "POST", "/subscriptions/work/take", {"waitMs": 10000})))
        self.assertIn(MARK, json.dumps(self.ok(self.eu, "GET", "/conflicts")))
        self.assertIn("maxSize", json.dumps(self.ok(self.eu, "GET", "/state/gs.violation")))
        self.assertEqual(self.eu.call("GET", ADA + "/erase").status, 404)
        self.ap.stop()
        self.network.cut(EU, US)
        decision = self.erase(self.eu)
        self.assertEqual(self.erase(self.eu, reason="again"), decision)
        self.assert_hidden(self.eu)
        self.assertEqual([self.eu.call("PATCH", ADA, {"ops": [assign("/name", MARK + "First")]},
                                       {"Idempotency-Key": key}).status for key in ("first", "new")], [204, 410])
        self.write(self.us, assign("/name", MARK + "Concurrent"))
        self.network.heal()
        self.ap.start()
        self.cluster.wait_converged()
        self.eu.kill()
        self.eu.start()
        for node in self.cluster:
            self.assert_hidden(node)
            self.assertEqual(self.ok(node, "GET", "/erasures"), {"items": [decision], "next": None})
            self.assertEqual(self.progress(node), {**decision, "region": node.region, "status": "retained",
                                                   "eventsLeftOnDisk": 5, "unsealedEvents": 5, "detail": ANY})
        self.ok(self.us, "PUT", "/subscriptions/later", {"from": "start"})
        taken = self.ok(self.us, "POST", "/subscriptions/later/take", {"waitMs": 10000})
        self.assertIn('"erased": true', json.dumps(taken))
        self.assertNotIn(MARK, json.dumps(taken))
        backtest = self.ok(self.us, "POST", "/rules/check", {"type": "hero", "schema": {"closed": True}})
        self.assertNotIn(MARK, json.dumps(backtest))
        self.cluster.wait_linked()
        job = self.ok(self.eu, "POST", "/sync", {"mode": "verify"})["syncId"]
        wait_for("the comparison", lambda: self.ok(self.eu, "GET", "/sync/" + job)["status"] == "completed", 60)
        self.assertTrue(self.ok(self.eu, "GET", "/sync/" + job)["converged"])
        self.cluster.check_logs()

    def test_a_violation_of_a_personal_type_quotes_nothing(self):
        self.play({"personal": True, "fields": {"/titles": {"type": "map"}},
                   "check": "function check(_, after) local names = {} for name in pairs(after.titles or {}) do "
                            "names[#names + 1] = name end if #names > 1 then return names[1] end end"})
        self.assertNotIn(MARK, json.dumps(self.ok(self.eu, "GET", "/violations")))

    def test_a_violation_keeps_its_details_but_no_text_of_the_aggregate(self):
        self.ok(self.eu, "PUT", "/schema/hero", {
            "fields": {"/mail": {"type": "register", "immutable": True},
                       "/bag/*": {"type": "counter", "max": 3}},
            "check": "function check(_, after) if (after.bag or {}).sword == 4 then "
                     "return after.mail .. ' owns ' .. after.bag.sword .. ' swords' end end"})
        self.cluster.wait_converged()
        self.network.cut_all()
        for node in (self.eu, self.us):
            self.write(node, assign("/mail", f"{MARK}@{MARK}{node.region[:2]}"),
                       *(increment("/bag/" + key, 2) for key in ("sword", MARK + "@key")))
        self.network.heal()
        found, = wait_for("the violation", lambda: self.ok(self.eu, "GET", "/violations")["items"], 60)
        self.assertEqual(sorted((each["rule"], each.get("path", ""), each["detail"]) for each in found["violations"]),
                         [("check", "", "…@… owns 4 swords"),
                          ("immutable", "/mail", 'is immutable and must remain "…@…"'),
                          ("max", "/bag", "is 4; the maximum is 3"), ("max", "/bag/sword", "is 4; the maximum is 3")])
        self.erase(self.eu)
        for node in self.cluster:
            self.assertEqual(self.progress(node)["status"], "completed")
            for file in Path(node.directory).rglob("globalstate.db*"):
                self.assertNotIn(MARK.encode(), file_contents(str(file)), file)

    def test_a_region_that_loads_a_snapshot(self):
        for _ in range(20):
            self.ok(self.eu, "POST", "/events", {"events": [
                {"eventType": "renamed", **change("hero/ada", assign("/name", MARK))}] * 500})
        decision = self.erase(self.eu)
        self.cluster.wait_converged()
        self.ap.stop()
        shutil.rmtree(os.path.join(self.ap.directory, "data"))
        self.ap.extra["GS_BOOTSTRAP_EVENTS"] = "100"
        self.ap.start()
        self.cluster.wait_converged()
        wait_for("the snapshot is logged", lambda: "a snapshot was installed" in self.ap.log())
        for method, path in (("GET", ADA), ("GET", "/events/hero/ada"), ("DELETE", ADA)):
            self.assertEqual(self.ap.call(method, path).status, 410)
        self.assertEqual(self.progress(self.ap),
                         {**decision, "region": AP, "status": "completed", "eventsLeftOnDisk": 0, "unsealedEvents": 0})

    def test_listeners(self):
        def until_deleted(socket):
            messages = []
            while '"deleted": true' not in json.dumps(messages[-1:]):
                messages.append(socket.receive())
            return json.dumps(messages)

        def listen(**options):
            socket = WebSocket(self.us.http_port, token("server"))
            self.addCleanup(socket.close)
            socket.subscribe("s", "hero/ada", **options)
            return socket

        def cursor_after(op):
            def read():
                page = self.ok(self.us, "GET", "/events?limit=1000")
                return any(event.get("ops") == [op] for event in page["events"]) and page["next"]
            self.write(self.eu, op)
            self.cluster.wait_converged()
            return wait_for("the event is in the feed", read)

        before, now = cursor_after(assign("/level", 1)), cursor_after(assign("/name", MARK))
        kinds = ({"content": "state"}, {"content": "changes"}, {"content": "versions"},
                 {"content": "changes", "fields": ["/level"]})
        self.assertIn(MARK, json.dumps(listen(content="changes", since=before).receive()))
        sockets = [listen(since=now, **kind) for kind in kinds]
        self.erase(self.eu)
        for socket in sockets:
            self.assertNotIn(MARK, until_deleted(socket))
        for kind in kinds:
            self.assertNotIn(MARK, until_deleted(listen(since=before, **kind)))

    def test_list_and_bad_requests(self):
        names = ["a" * 128, "b:1", "c"]
        for name in names:
            self.erase(self.eu, "/state/hero/" + name)
        self.erase(self.eu, "/state/guild/g")
        first = self.ok(self.eu, "GET", "/erasures?type=hero&limit=2")
        rest = self.ok(self.eu, "GET", "/erasures?type=hero&limit=2&cursor=" + first["next"])
        self.assertEqual((sorted(item["aggregateId"] for item in first["items"] + rest["items"]), rest["next"]),
                         (names, None))
        self.assertEqual(self.ok(self.eu, "GET", "/erasures?since=2099-01-01T00:00:00Z")["items"], [])
        for body in ({}, {"reason": ""}, {"reason": 1}, {"reason": "x" * 1025}):
            self.assertEqual(self.eu.call("POST", ADA + "/erase", body).json["field"], "/reason")
        self.assertEqual(self.eu.call("POST", "/state/gs.schema/hero/erase", {"reason": "x"}).status, 400)
        self.assertEqual(self.eu.call("DELETE", "/state/gs.erasure/hero:2Fc").status, 400)
        self.assertEqual(self.eu.call("POST", ADA + "/erase", {"reason": "x"},
                                      bearer=token("server", "state:read state:write")).status, 403)

    def test_regions_that_have_never_run_do_not_delay_an_erasure(self):
        with Cluster(PROGRAM, start=False) as cluster:
            cluster[EU].start_alone()
            answer = cluster[EU].call("POST", ADA + "/erase", {"reason": "x"}, {"Wait": "0"})
            self.assertEqual(answer.status, 200, answer)


if __name__ == "__main__":
    unittest.main(verbosity=2)
