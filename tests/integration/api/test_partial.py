"""Parts of states: some fields, a page of a collection, or nothing but the news that a write is done.

usage: test_partial.py SERVER (tests/support/http_server.c)"""
import json
import sys
import unittest
from unittest.mock import ANY

from support.http_client import SECRET, Server

PROGRAM = sys.argv.pop(1)
MINIMAL = {"Prefer": "respond-async, return=minimal"}


class Partial(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Server(PROGRAM, "secret=" + SECRET)
        cls.addClassCleanup(cls.server.__exit__)

    def call(self, method, path, body=None, headers=None, status=200, **options):
        answer = self.server.call(method, path, body, headers, **options)
        self.assertEqual(answer.status, status, answer)
        return answer

    def patch(self, path, *ops, headers=None, status=200):
        return self.call("PATCH", path, {"ops": list(ops)}, headers, status)

    def make_ada(self, id):
        """A bit of everything."""
        return self.patch(
            "/state/player/" + id, {"op": "set", "path": "/name", "value": "Ada \"the\" {1}"},
            {"op": "increment", "path": "/bag/iron", "by": 3}, {"op": "increment", "path": "/bag/deep/gold", "by": 4},
            {"op": "set", "path": "/a~1b", "value": [1, {"x": 2}]}, {"op": "set", "path": "/é\"", "value": 1.0},
            {"op": "create", "path": "/stock", "type": "bounded_counter", "initial": 5},
            {"op": "create", "path": "/rare", "type": "bounded_counter", "initial": 1})

    def make_large(self, path):
        """So that the core writes what is asked for, and no more."""
        for board in ("/board", "/bag/board"):
            self.patch(path, *({"op": "score", "path": board, "member": f"m{number}", "to": number}
                               for number in range(900)), headers=MINIMAL, status=204)

    def test_fields(self):
        self.make_ada("fields")
        self.check_fields("/state/player/fields")

    def test_fields_of_a_large_one(self):
        self.make_ada("large")
        self.make_large("/state/player/large")
        self.check_fields("/state/player/large")

    def check_fields(self, path):
        whole = self.patch(path, {"op": "set", "path": "/last", "value": 1})
        for fields, state in (
                ("/name", {"name": "Ada \"the\" {1}"}), ("/bag/iron", {"bag": {"iron": 3}}),
                ("/bag/deep,/bag/iron", {"bag": {"deep": {"gold": 4}, "iron": 3}}), ("/bag/nothing", {}),
                ("/bag/iron,/bag/deep/gold,/bag/iron/x", {"bag": {"deep": {"gold": 4}, "iron": 3}}),
                ("/bag,/bag/iron", {"bag": whole.json["state"]["bag"]}), ("/a~1b", {"a/b": [1, {"x": 2}]}),
                ("/nam,/name/x,/bag/iron/x", {}), ("/%C3%A9%22", {"é\"": 1.0}), ("/a~1b/1/x", {})):
            answer = self.call("GET", f"{path}?fields={fields}")
            self.assertEqual(answer.json["state"], state, fields)
            self.assertEqual(answer.headers["etag"], whole.headers["etag"])
            self.assertEqual(answer.json.keys() - {"rights"}, whole.json.keys() - {"rights"})
        rights = self.call("GET", path + "?fields=/stock,/name").json["rights"]
        self.assertEqual(rights, {"/stock": whole.json["rights"]["/stock"]})
        same = self.call("GET", path + "?fields=/name", headers={"If-None-Match": whole.headers["etag"]}, status=304)
        self.assertEqual(same.body, b"")
        head = self.call("HEAD", path + "?fields=/name")
        self.assertEqual(int(head.headers["content-length"]), len(self.call("GET", path + "?fields=/name").body))

    def test_fields_of_every_answer(self):
        self.make_ada("every")
        iron, query = {"bag": {"iron": 3}}, "?fields=/bag/iron"
        path = "/state/player/every"
        version = self.call("GET", path).json["version"]
        answer = self.call("GET", f"{path}{query}&atVersion={version}")
        self.assertEqual((answer.json["state"], answer.json["final"]), (iron, True))
        items = self.call("GET", "/state/player" + query).json["items"]
        self.assertIn(iron, [item["state"] for item in items if item["aggregateId"] == "every"])
        wanted = {"aggregates": [{"type": "player", "id": id} for id in ("every", "nobody")]}
        items = self.call("POST", "/state/read" + query, wanted).json["items"]
        self.assertEqual([items[0]["state"], items[1]], [iron, None])
        answer = self.patch(path + query, {"op": "increment", "path": "/bag/iron", "by": 1})
        self.assertEqual(answer.json["state"], {"bag": {"iron": 4}})
        answer = self.call("PUT", "/state/player/other" + query, {"bag": {"iron": 1, "tin": 2}}, status=201)
        self.assertEqual(answer.json["state"], {"bag": {"iron": 1}})

    def test_outline(self):
        path = "/state/outlined/one"
        self.call("PUT", path, {'a/"~': {"list": [[1, 2, 3], "]", 5], "two": [{}, []]}}, status=201)
        self.patch(path, *({"op": "score", "path": "/board", "member": f"m{n}", "to": n} for n in range(900)),
                   {"op": "increment", "path": "/later/x", "by": 1})
        whole = self.call("GET", path).json
        short = {**whole, "sizes": {"": 3, '/a~1"~0/list': 3, '/a~1"~0/list/0': 3, "/board": 900},
                 "state": {'a/"~': {"list": [[1, 2], "]"], "two": [{}, []]}, "board": whole["state"]["board"][:2]}}
        self.assertEqual(self.call("GET", path + "?outline=2").json, short)
        self.assertEqual(self.call("GET", path + "?outline=900").json, {**whole, "sizes": {}})
        self.assertEqual(self.call("GET", path + "?outline=2&fields=/board").json["sizes"], {"/board": 900})
        self.assertEqual(self.call("GET", "/state/outlined?outline=2").json, {"items": [short], "next": None})
        self.assertEqual(self.call("GET", "/state/outlined?outline=2&count=true").json, {"count": 1})
        wanted = {"aggregates": [{"type": "outlined", "id": id} for id in ("nobody", "one")]}
        self.assertEqual(self.call("POST", "/state/read?outline=2", wanted).json["items"], [None, short])
        past = self.call("GET", path + "?outline=2&atVersion=2").json
        self.assertEqual((past["state"], past["sizes"]), (short["state"], short["sizes"]))
        self.assertEqual(past["types"], {'/a~1"~0': "map", '/a~1"~0/list': "register", '/a~1"~0/two': "register",
                                         "/board": "leaderboard"})
        for wrong in ("0", "1001", "few"):
            self.assertEqual(self.call("GET", f"{path}?outline={wrong}", status=400).json["field"], "outline")

    def test_a_page_of_large_ones_ends_early(self):
        ids = [f"a{number}" for number in range(7)]
        for id in ids:
            self.call("PUT", "/state/map/" + id, {"tiles": "x" * 900000}, MINIMAL, 204)
        found, pages, cursor = [], 0, ""
        while cursor is not None:
            page = self.call("GET", f"/state/map?limit=100{cursor and '&cursor=' + cursor}")
            self.assertLess(len(page.body), 6000000)
            found += [item["aggregateId"] for item in page.json["items"]]
            pages, cursor = pages + 1, page.json["next"]
        self.assertEqual((found, pages), (ids, 2))
        self.assertEqual(len(self.call("GET", "/state/map?limit=100&fields=/name").json["items"]), 7)

    def test_fields_that_are_none(self):
        """… refuse a write before it is carried out."""
        path = "/state/player/bad"
        self.call("PUT", path, {"n": 1}, status=201)
        for fields in ("", "name", "/a,,/b", "/a,", "/~2", "/a" * 17, ",".join(["/a"] * 101)):
            for method, body in (("GET", None), ("PUT", {"n": 2})):
                answer = self.call(method, f"{path}?fields={fields}", body, status=400)
                self.assertEqual((answer.json["code"], answer.json["field"]), ("invalid_argument", "fields"), fields)
        self.assertEqual(self.call("GET", path).json["state"], {"n": 1})
        self.assertIn("fields", self.call("GET", "/cluster?fields=/a", status=400).json["detail"])

    def test_minimal(self):
        path = "/state/player/minimal"
        self.assertEqual(self.call("PUT", path, {"n": 1}, MINIMAL, 204).headers["preference-applied"], "return=minimal")
        for headers in (MINIMAL, {"Prefer": "return = \"minimal\"; x=1", "Idempotency-Key": "again"}):
            for _ in range(2):
                done = self.patch(path, {"op": "set", "path": "/n", "value": 2}, headers=headers, status=204)
                self.assertEqual(done.body, b"")
                self.assertEqual(done.headers["etag"], self.call("GET", path).headers["etag"])
        unchanged = self.call("PUT", path, {"n": 2}, {**MINIMAL, "If-Match": done.headers["etag"]}, 204)
        self.assertEqual(unchanged.headers["etag"], done.headers["etag"])
        self.assertEqual(self.patch(path, headers={"Prefer": "return=representation"}).json["state"], {"n": 2})
        gone = self.patch("/state/player/none", headers=MINIMAL, status=204)
        self.assertNotIn("etag", gone.headers)
        self.call("DELETE", path, headers=MINIMAL, status=204)

    def entries(self, path, *query, where="/state/game/"):
        return self.call("GET", f"{where}{path}/entries?{'&'.join(query)}").json

    def test_entries(self):
        scores = [{"op": "score", "path": "/board", "member": name, "to": to}
                  for name, to in (("ada", 5), ("bob", 9), ("cy \"c\"", 5), ("dee", 1))]
        values = [{"op": "add", "path": "/tags", "value": value} for value in ("b", "a", 3)]
        self.patch("/state/game/one", *scores, *values, {"op": "insert", "path": "/log", "index": 0, "values": [
            {"member": "x", "score": 1}, None]}, {"op": "set", "path": "/plain", "value": ["z", "y"]},
            {"op": "increment", "path": "/bag/iron", "by": 3}, {"op": "add", "path": "/bag/in~1side", "value": 7},
            {"op": "create", "path": "/empty", "type": "leaderboard"})
        self.assertEqual(self.entries("one", "path=/board"), {"total": 4, "entries": [
            {"rank": 1, "member": "bob", "score": 9}, {"rank": 2, "member": "ada", "score": 5},
            {"rank": 3, "member": "cy \"c\"", "score": 5}, {"rank": 4, "member": "dee", "score": 1}]})
        self.assertEqual(self.entries("one", "path=/board", "from=2", "limit=1"), {
            "total": 4, "entries": [{"rank": 2, "member": "ada", "score": 5}], "next": 3, "cursor": ANY})
        self.assertEqual(self.entries("one", "path=/board", "from=4", "limit=1"), {
            "total": 4, "entries": [{"rank": 4, "member": "dee", "score": 1}]})
        self.assertEqual(self.entries("one", "path=/board", "from=5"), {"total": 4, "entries": []})
        shown = self.call("GET", "/state/game/one").json["state"]
        self.assertEqual(self.entries("one", "path=/tags")["entries"], [{"value": value} for value in shown["tags"]])
        self.assertEqual(self.entries("one", "path=/log")["entries"], [
            {"index": 0, "id": ANY, "value": {"member": "x", "score": 1}}, {"index": 1, "id": ANY, "value": None}])
        self.assertEqual(self.entries("one", "path=/plain", "from=2")["entries"], [{"index": 1, "value": "y"}])
        self.assertEqual(self.entries("one", "path=/bag")["entries"], [
            {"key": "in/side", "value": [7]}, {"key": "iron", "value": 3}])
        self.assertEqual(self.entries("one", "path=/bag/in~1side")["entries"], [{"value": 7}])
        self.assertEqual([entry["key"] for entry in self.entries("one")["entries"]], sorted(shown))
        for path in ("/empty", "/nothing", "/bag/nothing/at/all"):
            self.assertEqual(self.entries("one", "path=" + path), {"total": 0, "entries": []})

    def test_who_leads_and_who_is_near(self):
        scores = {f"m{number}": number * 7 % 40 for number in range(200)}
        self.patch("/state/game/big", *({"op": "score", "path": "/board", "member": name, "to": to}
                                        for name, to in scores.items()))
        ranked = [{"rank": rank, "member": name, "score": scores[name]} for rank, name in enumerate(
            sorted(scores, key=lambda name: (-scores[name], name)), 1)]
        at = {entry["member"]: entry["rank"] - 1 for entry in ranked}

        def ask(*query):
            answer = self.entries("big", "path=/board", *query)
            self.assertEqual(answer["total"], 200)
            return answer["entries"], answer.get("next")
        self.assertEqual(ask("top=10"), (ranked[:10], 11))
        self.assertEqual(ask("top=1000"), (ranked, None))
        middle, first, last = ranked[100]["member"], ranked[1]["member"], ranked[199]["member"]
        self.assertEqual(ask(f"around={middle}")[0], ranked[95:105])
        self.assertEqual(ask(f"around={middle}", "n=3"), (ranked[99:102], 103))
        self.assertEqual(ask(f"around={first}", "n=5")[0], ranked[:5])
        self.assertEqual(ask(f"around={last}", "n=5"), (ranked[195:], None))
        self.assertEqual(ask("around=nobody"), ([], None))
        self.assertEqual(ask("members=m3,nobody,m7,m3")[0], [ranked[place] for place in sorted((at["m3"], at["m7"]))])
        between = [entry for entry in ranked if 10 <= entry["score"] <= 12]
        self.assertEqual(ask("minScore=10", "maxScore=12")[0], between)
        self.assertEqual(ask("minScore=10", "maxScore=12", "limit=4"), (between[:4], between[4]["rank"]))
        self.assertEqual(ask("minScore=10", "maxScore=12", f"from={between[4]['rank']}")[0], between[4:])
        self.assertEqual(ask("minScore=-9223372036854775808", "maxScore=-1"), ([], None))
        path = "/state/game/big/entries?path=/board&"
        for query, field in (("top=3&from=2", "from"), ("around=m1&top=3", "around"), ("minScore=1.5", "minScore"),
                             ("maxScore=9223372036854775808", "maxScore"), ("members=" + 1000 * ",", "members")):
            self.assertEqual(self.call("GET", path + query, status=400).json["field"], field)
        self.patch("/state/game/big", {"op": "insert", "path": "/log", "index": 0, "value": 1})
        for query in ("path=/log&around=1", "path=/log&minScore=1"):
            self.assertEqual(self.call("GET", f"/state/game/big/entries?{query}", status=422).json["field"], "path")

    def test_entries_and_their_tag(self):
        self.call("PUT", "/state/game/tag", {"a": 1}, status=201)
        path = "/state/game/tag/entries"
        etag = self.call("GET", path).headers["etag"]
        self.assertEqual(etag, self.call("GET", "/state/game/tag").headers["etag"])
        self.call("GET", path, headers={"If-None-Match": etag}, status=304)
        self.call("GET", path, headers={"If-Match": '"x"'}, status=412)
        self.call("GET", "/state/game/none/entries", status=404)
        for query, status, field in (("path=a", 400, "path"), ("path=/~2", 400, "path"), ("path=/a", 422, "path"),
                                     ("from=0", 400, "from"), ("limit=1001", 400, "limit")):
            self.assertEqual(self.call("GET", f"{path}?{query}", status=status).json["field"], field)
        self.assertIn("best", self.call("GET", path + "?best=3", status=400).json["detail"])

    def test_entries_of_a_field_with_two_names(self):
        self.patch("/state/guild/one", {"op": "score", "path": "/board", "member": "ada", "to": 5})
        self.call("PUT", "/schema/guild", {"fields": {"/ranks": {"type": "leaderboard", "was": "/board"}}})
        for name in ("board", "ranks"):
            self.assertEqual(self.entries("one", "path=/" + name, where="/state/guild/")["entries"],
                             [{"rank": 1, "member": "ada", "score": 5}])
        self.make_large("/state/guild/one")
        self.patch("/state/guild/one", {"op": "set", "path": "/motto", "value": "On"})
        for query, names in (("/ranks", {"ranks"}), ("/board,/motto", {"board", "motto"}), ("/motto", {"motto"})):
            self.assertEqual(self.call("GET", "/state/guild/one?fields=" + query).json["state"].keys(), names)

    def test_entries_of_what_is_volatile(self):
        self.call("PUT", "/schema/spot", {"lifetime": {"kind": "volatile", "ttlSeconds": 60}})
        self.patch("/state/spot/one", {"op": "add", "path": "/near", "value": "ada"})
        self.assertEqual(self.entries("one", "path=/near", where="/state/spot/")["entries"], [{"value": "ada"}])
        bob = {"op": "add", "path": "/near", "value": "bob"}
        done = self.patch("/state/spot/one", bob, headers=MINIMAL, status=204)
        self.assertEqual(done.headers["etag"], self.call("GET", "/state/spot/one").headers["etag"])

    def test_parts_of_what_is_public(self):
        self.call("PUT", "/schema/news", {"public": {"maxAgeSeconds": 60}})
        self.patch("/state/news/one", {"op": "score", "path": "/board", "member": "ada", "to": 5},
                   {"op": "set", "path": "/title", "value": "Open"})
        path = "/public/news/one"
        tags = set()
        for query, wanted in (("", None), ("?fields=/title", {"title": "Open"}),
                              ("/entries?path=/board", [{"rank": 1, "member": "ada", "score": 5}])):
            answer = self.call("GET", path + query, bearer="")
            found = json.loads(answer.body)
            self.assertEqual(found.get("entries", found.get("state")) if wanted else None, wanted)
            self.assertEqual((answer.headers["surrogate-key"], answer.headers["cache-control"]),
                             ("news news/one",
                              "public, s-maxage=48, stale-while-revalidate=12, max-age=0, must-revalidate"))
            self.call("GET", path + query, headers={"If-None-Match": answer.headers["etag"]}, status=304, bearer="")
            tags.add(answer.headers["etag"])
        self.assertEqual(len(tags), 3)
        self.call("GET", "/public/game/one/entries", status=404, bearer="")
        self.call("GET", path + "?fields=x", status=400, bearer="")


if __name__ == "__main__":
    unittest.main()
