"""The Lua sandbox on a real node: the states that actions read, the limits of their cost, and event.time in checks.

usage: test_sandbox.py GLOBALSTATE
"""
import datetime
import json
import pathlib
import re
import sys
import unittest

from support import realistic
from support.cluster import Cluster
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)


class Sandbox(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))["eu-west"]

    def request(self, *request):
        response = self.node.call(*request)
        self.assertLess(response.status, 300, response)
        return response.json

    def run_body(self, body, query=""):
        self.request("PUT", "/actions/test", {"source": f"function run(ctx, args) {body} end"})
        return self.node.call("POST", "/actions/test" + query, {})

    def result(self, body):
        response = self.run_body(body)
        self.assertEqual(response.status, 200, response)
        return response.json["result"]

    def assert_fails(self, body, words):
        response = self.run_body(body)
        self.assertEqual(response.json.get("code"), "rule_failed", response)
        self.assertIn(words, response.json["detail"])

    def test_a_state_passes_through_as_a_read_returns_it(self):
        self.request("PUT", "/state/mix/a", {"gold": 2 ** 63 - 1, "f": 1.0, "map": {}, "list": [], "in": {"no": None}})
        self.request("PATCH", "/state/mix/a", {"ops": [{"op": "add", "path": "/set", "value": "x"},
                                                       {"op": "score", "path": "/board", "member": "m", "to": 3}]})
        self.request("PUT", "/schema/mix", {"fields": {"/coins": {"type": "register", "was": "/gold"},
                                                       "/new": {"type": "register", "was": "/absent"}}})
        copy = self.result("return ctx.create('copy', table.copy(ctx.read('mix', 'a')))")
        for state in self.result("return ctx.read('mix', 'a')"), self.node.state(f"copy/{copy}"):
            self.assertEqual(json.dumps(state, sort_keys=True), json.dumps(self.node.state("mix/a"), sort_keys=True))

    def test_an_inventory_can_be_sorted(self):
        self.request("PUT", "/state/player/a", realistic.player())
        self.assertEqual(self.result("""
            local items = {}
            for id, item in pairs(ctx.read('player', 'a').bag) do
              table.insert(items, {id = id, worth = item.count * item.level})
            end
            table.sort(items, function(a, b) return a.worth > b.worth end)
            return ('%s of %d'):format(items[1].id, #items)"""), "i0044 of 200")

    def test_large_values_are_not_read_whole(self):
        self.request("PUT", "/state/large/root", {f"k{n}": n for n in range(9000)})
        for letter in "abc":
            self.request("PATCH", "/state/large/set", {"ops": [{"op": "add", "path": "/v", "value": letter * 400_000}]})
        self.assertEqual(self.result("return {ctx.read('large', 'root').k77, #ctx.read('large', 'set').v}"), [77, 3])
        self.assert_fails("pairs(ctx.read('large', 'root'))", "too large to read at once")
        self.assert_fails("return ctx.read('large', 'set').v[1]", "too large to read at once")
        self.assert_fails("for i = 1, 4 do ctx.entries('large', 'root', '', {limit = 1}) end", "steps")

    def test_parts_of_a_large_map_stay_readable(self):
        def assign(keys):
            self.request("POST", "/events", {"aggregateType": "large", "aggregateId": "map", "eventType": "filled",
                                             "ops": [{"op": "set", "path": "/m/" + key, "value": 1} for key in keys]})

        def read(**query):
            return self.request("POST", "/actions/page", query)["result"]

        def keys_of(page):
            return [entry["key"] for entry in page["entries"]]

        keys = [f"k{n:05}" for n in range(24900)]
        for first in range(0, len(keys), 1000):
            assign(keys[first:first + 1000])
        self.request("PUT", "/actions/page",
                     {"source": "function run(ctx, args) return ctx.entries('large', 'map', '/m', args) end"})
        unpacked = ["a", *keys[:400:16], *(key + "x" for key in keys[:400:31])]
        assign(unpacked)
        keys = sorted({*keys, *unpacked})
        self.assertEqual(keys_of(read(members=["absent", *keys[::500][::-1], keys[0]])), keys[::500])
        for place in (*range(1, 70), 24890):
            page = read(around=keys[place], n=3)
            self.assertEqual((keys_of(page), page["next"]), (keys[place - 1:place + 2], place + 3))
            self.assertEqual(keys_of(read(cursor=page["cursor"], limit=2)), keys[place + 2:place + 4])
        for letter in "xyz":
            assign(f"{letter}{n}" for n in range(1000))
        self.assertEqual(keys_of(read(members=["z999", "a"])), ["a", "z999"])

    def test_the_function_and_its_event_share_a_budget(self):
        loop, write = "for i = 1, 75000 do end ", "for i = 1, 200 do ctx.create('thing', {n = i}) end"
        self.result(loop)
        self.result(write)
        self.assert_fails(loop + write, "the limit for both")

    def test_work_that_steps_do_not_measure_is_limited(self):
        if re.search(rb"__[at]san_init", pathlib.Path(PROGRAM).read_bytes()):
            self.skipTest("builds with sanitizers have no time limit")
        # Without the limit, each of these takes hundreds of milliseconds.
        self.assert_fails("local t = {} for i = 1, 16000 do t[1 + i * 0x1p-50] = i end", "processor time")
        response = self.node.call("PUT", "/actions/slow", {"source": "a = a" + " or a" * 13000})
        self.assertIn("processor time", response.json["detail"])

    def test_a_slowly_compiled_action_runs(self):
        self.request("PUT", "/actions/long", {"source": "for i = 1, 40000 do n = i end function run() return n end"})
        self.assertEqual(self.request("POST", "/actions/long", {})["result"], 40000)

    def test_checks_get_the_time_of_the_event(self):
        def write():
            written = self.request("PATCH", "/state/clock/a", {"ops": [{"op": "increment", "path": "/n", "by": 1}]})
            return round(datetime.datetime.fromisoformat(written["updatedAt"]).timestamp() * 1000)

        check = "function check(before, after, event) if after.%s then return tostring(event.time) end end"
        self.request("PUT", "/schema/clock", {"check": check % "tell"})
        first = write()
        rejections = [self.node.call("PUT", "/state/clock/b", {"tell": True}),
                      self.run_body("ctx.create('clock', {tell = true})", "?dryRun=true")]
        last = write()
        for response in rejections:
            self.assertIn(int(response.json["violations"][0]["detail"]), range(first, last + 1))
        backtest = self.node.call("POST", "/rules/check", {"type": "clock", "schema": {"check": check % "n"}})
        found = backtest.json
        if backtest.status == 202:
            path = backtest.headers["location"]
            wait_for("the backtest", lambda: self.request("GET", path)["status"] != "running")
            found = self.request("GET", path)
        self.assertEqual([int(one["violations"][0]["detail"]) for one in found["first"]], [first, last])


if __name__ == "__main__":
    unittest.main()
