"""Logs, best scores, cursors and past seasons in three regions, together with rollback, schemas, indexes and import.

usage: test_logs_and_seasons.py GLOBALSTATE"""
import os
import sys
import unittest
from unittest.mock import ANY

from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network

PROGRAM = sys.argv.pop(1)


def append(*values, path="/chat", **more):
    return {"op": "append", "path": path, "values": values, **more}


def score(member, **number):
    return {"op": "score", "path": "/board", "member": member, **number}


def reset(season):
    return {"op": "reset", "path": "/board", "season": season}


class LogsAndSeasons(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.addClassCleanup(cls.network.close)
        cls.cluster = Cluster(PROGRAM, network=cls.network)
        cls.addClassCleanup(cls.cluster.close)
        cls.eu, cls.us, cls.ap = (cls.cluster[region] for region in REGIONS)
        cls.cluster.wait_linked()

    def tearDown(self):
        self.heal()

    def heal(self):
        self.network.heal()
        self.cluster.wait_converged()

    def entries(self, key, query, node=None):
        response = (node or self.eu).call("GET", f"/state/{key}/entries?{query}")
        self.assertEqual(response.status, 200, response)
        return response.json

    def scores(self, key, query="", node=None):
        return [(each["member"], each["score"]) for each in self.entries(key, "path=/board" + query, node)["entries"]]

    def assert_everywhere(self, key, state):
        for node in self.cluster:
            self.assertEqual(node.call("GET", "/state/" + key).json["state"], state, node.region)

    def assert_rejected(self, response, status, code, field):
        self.assertEqual((response.status, response.json["code"], response.json["field"]), (status, code, field))

    def define(self, kind, fields, **more):
        response = self.eu.call("PUT", "/schema/" + kind, {"fields": fields, **more})
        self.assertIn(response.status, (200, 201), response)
        self.cluster.wait_converged()

    def roll_back(self, key, **body):
        response = self.eu.call("POST", f"/state/{key}/rollback", body)
        self.assertEqual(response.status, 201, response)
        return self.eu.call("GET", "/state/" + key).json["state"]

    def test_keep_drops_older_entries_that_arrive_later(self):
        self.network.cut_all()
        for node in (self.ap, self.us, self.eu):
            for number in range(4):
                node.write("room/split", append(f"{node.region}{number}", keep=5))
        self.heal()
        events = self.eu.call("GET", "/events/room/split").json["events"]
        self.assertEqual({event["ops"][0]["keep"] for event in events}, {5})
        state = self.eu.call("GET", "/state/room/split").json["state"]
        self.assert_everywhere("room/split", state)
        times = {event["ops"][0]["values"][0]: event["timestamp"] for event in events}
        self.assertEqual([times[value] for value in state["chat"]], sorted(times.values())[-5:])
        self.assertEqual(self.entries("room/split", "path=/chat&last=2"), {
            "total": 5, "older": ANY, "since": ANY,
            "entries": [{"index": index, "id": ANY, "time": times[state["chat"][index]], "value": state["chat"][index]}
                        for index in (3, 4)]})
        self.assertEqual(self.eu.write("room/split", append("next")).json["state"]["chat"], state["chat"] + ["next"])

    def test_schema_index_and_check(self):
        check = 'function check(before, after) if after.chat[#after.chat] == "spam" then return "no spam" end end'
        self.define("guild", {"/chat": {"type": "log", "keep": 3, "index": True, "maxSize": 3},
                              "/mail": {"type": "log", "maxSize": 1}}, check=check)
        self.assertEqual(self.eu.call("PUT", "/state/guild/a", {"chat": list("abcd")}).json["state"],
                         {"chat": list("bcd")})
        self.assertEqual(self.eu.write("guild/a", append("e", keep=9)).json["state"]["chat"], list("cde"))
        self.assertEqual(self.eu.write("guild/a", append("f", keep=2)).json["state"]["chat"], list("ef"))
        for ops in ([append("spam")], [append(1, 2, path="/mail")]):
            self.assertEqual(self.eu.call("PATCH", "/state/guild/a", {"ops": ops}).json["code"], "rule_violated")

        def found(word):
            response = self.eu.call("GET", "/state/guild?where=/chat:has:" + word)
            return response.status == 200 and [item["aggregateId"] for item in response.json["items"]]
        wait_for("the index has the entry", lambda: found("f") == ["a"])
        self.assertEqual(found("d"), [])
        self.assert_rejected(self.eu.call("PUT", "/schema/bad", {"fields": {"/a": {"type": "list", "keep": 3}}}),
                             400, "invalid_argument", "/fields/~1a/keep")

    def test_export_and_import(self):
        for kind in ("source", "target"):
            self.define(kind, {"/chat": {"type": "log", "keep": 3}})
        self.eu.write("source/a", append("a", {"b": 1}, "c", "d"))
        file = os.path.join(self.cluster.directory, "logs.jsonl")
        common = ("--url", f"http://127.0.0.1:{self.eu.http_port}", "--token-file", self.cluster.token_file)
        for words in (("export-state", "--type", "source", "--format", "jsonl", "--out", file),
                      ("import", file, "--type", "target")):
            done = self.cluster.run(*words, *common)
            self.assertEqual(done.returncode, 0, done)
        self.assertEqual(self.eu.write("target/a", append("e")).json["state"], {"chat": ["c", "d", "e"]})

    def test_rollback_restores_entries_at_their_positions(self):
        for value in "abcdef":
            version = self.eu.write("room/back", append(value, keep=4)).json["version"]
        self.eu.write("room/back", append("g", keep=4), {"op": "delete", "path": "/chat", "index": 1})
        self.assertEqual(self.roll_back("room/back", toVersion=version), {"chat": list("cdef")})
        for value in "abcdef":
            self.eu.write("room/pick", append(value, keep=4))
        events = self.eu.call("GET", "/events/room/pick").json["events"]
        self.assertEqual(self.roll_back("room/pick", events=[events[4]["eventId"]]), {"chat": list("bcdf")})
        self.cluster.wait_converged()
        self.assert_everywhere("room/pick", {"chat": list("bcdf")})

    def test_rollback_of_a_score_that_a_best_score_replaced(self):
        for number in ({"max": 2000}, {"to": 0}, {"max": 1300}):
            self.eu.write("cup/pick", score("ada", **number))
        wiped = self.eu.call("GET", "/events/cup/pick").json["events"][1]["eventId"]
        self.assertEqual(self.roll_back("cup/pick", events=[wiped]), {"board": [{"member": "ada", "score": 2000}]})

    def test_best_scores_of_all_regions(self):
        self.network.cut_all()
        for node, number in ((self.eu, 30), (self.us, 10), (self.ap, 20)):
            node.write("cup/best", score("high", max=number), score("low", min=number))
        self.ap.write("cup/best", score("high", by=5))
        self.heal()
        self.assert_everywhere("cup/best", {"board": [{"member": "high", "score": 35}, {"member": "low", "score": 10}]})
        unchanged = self.eu.write("cup/best", score("high", max=35), score("low", min=10)).json
        last = self.eu.call("GET", "/events/cup/best").json["events"][-1]
        self.assertEqual((last["ops"], unchanged["conflicts"]), ([], []))
        self.assertEqual(self.scores("cup/best", "&order=asc&top=1"), [("low", 10)])

    def test_cursor_survives_changes_above_it(self):
        self.eu.write("cup/pages", *(score(f"m{number}", to=number // 2) for number in range(10)))
        page = self.entries("cup/pages", "path=/board&order=asc&limit=3")
        self.eu.write("cup/pages", *({"op": "remove", "path": "/board", "value": name} for name in ("m0", "m2")))
        rest = self.entries("cup/pages", "path=/board&cursor=" + page["cursor"])
        self.assertEqual([each["member"] for each in page["entries"] + rest["entries"]], [f"m{n}" for n in range(10)])
        self.assertNotIn("cursor", rest)
        for query, field in (("cursor=!", "cursor"), ("cursor=", "cursor"),
                             (f"cursor={page['cursor']}&order=desc", "cursor"),
                             (f"cursor={page['cursor']}&from=2", "cursor"), ("last=1&top=1", "last"),
                             ("season=1&atVersion=1", "season"), ("season=4294967296", "season")):
            response = self.eu.call("GET", "/state/cup/pages/entries?path=/board&" + query)
            self.assertEqual((response.status, response.json["field"]), (400, field), query)

    def test_a_season_has_late_scores_and_becomes_final(self):
        self.eu.write("cup/year", reset(1), score("ada", max=5), score("cheater", max=99))
        version = self.eu.write("cup/year", {"op": "remove", "path": "/board", "value": "cheater"}).json["version"]
        self.cluster.wait_converged()
        before = self.eu.call("GET", "/state/cup/year").headers["etag"]
        self.network.isolate(self.ap.region)
        self.eu.write("cup/year", reset(2), score("ada", max=1))
        self.ap.write("cup/year", score("late", max=7))
        early = self.entries("cup/year", "path=/board&season=1")
        self.assertEqual((early["season"], early["final"], early["total"]), (1, False, 1))
        self.heal()
        for node in self.cluster:
            wait_for("the season is final", lambda: self.entries("cup/year", "path=/board&season=1", node)["final"])
        stale = self.eu.call("PUT", "/state/cup/year", {"board": [{"member": "stale", "score": 8}], "name": "x"},
                             {"Base-Version": before})
        self.assertEqual(stale.status, 200, stale)
        self.assertFalse(self.entries("cup/year", "path=/board&season=2")["final"])
        self.assertEqual(self.scores("cup/year", "&season=2"), [("ada", 1)])
        self.assertEqual(self.eu.call("DELETE", "/state/cup/year").status, 204)
        self.cluster.wait_converged()
        for node in self.cluster:
            self.assertEqual(self.scores("cup/year", "&season=1", node), [("late", 7), ("ada", 5)])
        self.assertEqual(self.scores("cup/year", f"&atVersion={version}"), [("ada", 5)])
        self.assertEqual(self.scores("cup/year", f"&atVersion={version - 1}&order=asc"), [("ada", 5), ("cheater", 99)])
        self.assertEqual(self.scores("cup/year", "&season=0"), [])
        self.assertEqual(self.eu.call("GET", "/state/cup/year/entries?at=2020-01-01T00:00:00Z").status, 404)

    def test_a_season_survives_checkpoints_and_a_rename(self):
        self.define("league", {"/board": {"type": "leaderboard"}})
        for season in (1, 2):
            self.eu.write("league/a", reset(season), score("ada", max=season))
            self.assertEqual(self.eu.stop(), 0)  # which writes a checkpoint
            self.eu.start()
        self.define("league", {"/table": {"type": "leaderboard", "was": "/board"}})
        for name in ("/board", "/table"):
            for season in (1, 2):
                self.assertEqual(self.entries("league/a", f"path={name}&season={season}")["entries"],
                                 [{"rank": 1, "member": "ada", "score": season}])

    def test_compensation_removes_only_the_entry_that_broke_a_rule(self):
        self.define("inbox", {"/chat": {"type": "log", "maxSize": 2}}, onRemoteBreach="compensate")
        self.eu.write("inbox/a", append("first"))
        self.cluster.wait_converged()
        self.network.cut_all()
        for node in (self.eu, self.us):
            node.write("inbox/a", append(node.region))
        self.heal()
        wait_for("one entry is removed", lambda: self.entries("inbox/a", "path=/chat")["total"] == 2)
        self.cluster.wait_converged()
        chat = self.eu.call("GET", "/state/inbox/a").json["state"]["chat"]
        self.assertIn(chat, (["first", self.eu.region], ["first", self.us.region]))
        self.assert_everywhere("inbox/a", {"chat": chat})

    def test_an_erased_aggregate_has_no_seasons(self):
        self.eu.write("cup/erased", score("ada", max=1), reset(1))
        response = self.eu.call("POST", "/state/cup/erased/erase", {"reason": "request"})
        self.assertIn(response.status, (200, 202), response)
        for query in ("season=0", "atVersion=1"):
            self.assertEqual(self.eu.call("GET", "/state/cup/erased/entries?path=/board&" + query).status, 410)

    def test_the_feed_has_the_operations(self):
        since = self.us.call("GET", "/events?since=now").json["next"]
        ops = [{"op": "append", "path": "/chat", "values": ["hi"], "keep": 9}, score("ada", min=3)]
        self.eu.write("stream/a", *ops)
        events = wait_for("the event", lambda: self.us.call("GET", f"/events?since={since}&type=stream").json["events"])
        self.assertEqual(events[0]["ops"],
                         [{**ops[0], "ids": [events[0]["eventId"] + "-0"], "time": events[0]["timestamp"]}, ops[1]])

    def test_public_entries_have_no_past(self):
        self.define("news", {}, public={"maxAgeSeconds": 5})
        self.eu.write("news/a", append(1, 2, 3))
        self.assertEqual(self.eu.call("GET", "/public/news/a/entries?path=/chat&last=1").json["entries"],
                         [{"index": 2, "id": ANY, "time": ANY, "value": 3}])
        for name in ("at", "atVersion", "season"):
            self.assertEqual(self.eu.call("GET", f"/public/news/a/entries?path=/chat&{name}=1").status, 400)

    def test_bad_input(self):
        self.eu.write("room/bad", append(1), {"op": "insert", "path": "/list", "index": 0, "value": 1},
                      score("a", to=1))
        for op, code, field in ((append(1, path="/list"), "type_mismatch", "/ops/0"),
                                ({"op": "insert", "path": "/chat", "index": 0, "value": 1}, "type_mismatch", "/ops/0"),
                                (append(), "type_mismatch", "/ops/0/values"),
                                (append(1, keep=0), "invalid_argument", "/ops/0/keep"),
                                (append(1, restoredAt="2020-01-01T00:00:00Z"), "invalid_argument", "/ops/0/restoredAt"),
                                (score("a", max=1, min=1), "invalid_argument", "/ops/0"),
                                (score("a", max=1.5), "type_mismatch", "/ops/0/max")):
            problem = self.eu.call("PATCH", "/state/room/bad", {"ops": [op]}).json
            self.assertEqual((problem["code"], problem["field"]), (code, field), op)
        for query in ("path=/board&last=1", "path=&order=asc", "path=/chat&season=1", "path=/chat&around=1"):
            self.assert_rejected(self.eu.call("GET", "/state/room/bad/entries?" + query), 422, "type_mismatch", "path")


if __name__ == "__main__":
    unittest.main()
