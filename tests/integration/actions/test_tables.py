"""In an action, a state behaves as the Lua table that it looks like.

usage: test_tables.py GLOBALSTATE

The property test runs random operations of table_laws.lua on a plain table, and on the same value as a state, as
arguments and as a copy. The run's seed selects the values and the operations.
"""
import json
import pathlib
import random
import re
import sys
import unittest
from typing import Any

from support import realistic
from support.builders import increment, op, patch
from support.calls import define
from support.cluster import Cluster
from support.run_seed import SEED

PROGRAM = sys.argv.pop(1)
LAWS = pathlib.Path(__file__).with_name("table_laws.lua").read_text(encoding="utf-8")
WRITES = re.findall(r"function laws\.(write_\w+)", LAWS)
READS = [name for name in re.findall(r"function laws\.(\w+)", LAWS) if name not in ("show", "pick", *WRITES)]
VALUES, OPERATIONS = 40, 10
KEYS: list[Any] = [1, 2, 3, 7, 10, 0, -3, 1000, "a", "b", "07"]
SOURCE = """local laws, plain = require("laws"), %s
function run(ctx, args)
  local t, seen = args.kind == "plain" and plain or args.value or ctx.read("value", args.id), json.list()
  if args.save and t ~= plain then t = table.copy(t) end
  for i, step in ipairs(args.steps) do
    seen[i] = tostring(laws[step.name](laws.pick(t, step.place), step.n, step.m, t == plain))
  end
  if args.save and t ~= plain then ctx.change("value", args.save, {{op = "set", path = "", value = t}}) end
  return {seen = seen, final = laws.show(t)}
end"""


def draw_value(draw: random.Random, depth: int) -> Any:
    kind = draw.random() if depth > 0 else 0
    if depth < 3 and kind < 0.3:
        keys: list[Any] = draw.choice([[1, 2, 3][:draw.randrange(4)], draw.sample(KEYS, 4)])
        return {key: draw_value(draw, depth + 1) for key in keys + (["a", "c"] if depth == 0 else [])}
    if depth == 1 and kind < 0.45:  # longer than a batch, and too large for one
        return {key: draw.choice([key, "x" * 99]) for key in range(1, draw.randrange(30))}
    if depth < 3 and kind < 0.6:
        return ["L", *(draw_value(draw, depth + 1) for _ in range(draw.randrange(4)))]
    return draw.choice([True, False, 0, 7, -2 ** 40, 2 ** 63 - 1, 1e30, 1.0, 0.25, "", "7", 'quote " é'])


def write_lua(value: Any) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"[{write_lua(key)}] = {write_lua(member)}" for key, member in value.items()) + "}"
    if isinstance(value, list):
        return "{" + ", ".join(map(write_lua, value)) + "}"
    return json.dumps(value, ensure_ascii=False)


class Tables(unittest.TestCase):
    def setUp(self) -> None:
        self.node = self.enterContext(Cluster(PROGRAM, regions=["eu-west"]))["eu-west"]

    def request(self, *request: Any) -> Any:
        response = self.node.call(*request)
        self.assertLess(response.status, 300, (request, response))
        return response.json

    def run_body(self, body: str, query: str = "", **args: Any) -> Any:
        self.request("PUT", "/actions/test", {"source": f"function run(ctx, args) {body} end"})
        return self.node.call("POST", "/actions/test" + query, args).json

    def test_random_operations_give_the_results_of_a_plain_table(self) -> None:
        draw = random.Random(SEED)
        values = [draw_value(draw, 0) for _ in range(VALUES)]
        for number, value in enumerate(values):
            self.request("PUT", f"/state/value/old{number}", value)
        # Packing is in order of age, so the values are packed when these later states are.
        for number in range(20):
            self.request("PUT", f"/state/ballast/p{number}", realistic.player())
        realistic.wait_until_packed(self.node, 20)

        def run(**args: Any) -> Any:
            return self.request("POST", "/actions/laws", args)["result"]

        for number, value in enumerate(values):
            self.request("PUT", "/actions/laws", {"source": SOURCE % write_lua(value), "lib": {"laws": LAWS}})
            for names, save in ((READS, None), (READS + 2 * WRITES, f"saved{number}")):
                steps = [{"name": draw.choice(names), **{key: draw.randrange(9999) for key in ("place", "n", "m")}}
                         for _ in range(OPERATIONS)]
                expected = run(kind="plain", steps=steps, save=save)
                self.request("PUT", f"/state/value/new{number}", value)
                for subject in ({"id": f"new{number}"}, {"id": f"old{number}"}, {"value": value}):
                    self.assertEqual(run(steps=steps, save=save, **subject), expected, (value, steps, subject))
                    if save:
                        self.assertEqual(run(id=save, steps=[])["final"], expected["final"], (value, steps, subject))

    def test_a_numbered_quest_pays_once(self) -> None:
        self.request("PUT", "/state/hero/a", {"claimed": {}})
        claim = """if ctx.read("hero", "a").claimed[args.quest] then ctx.reject("claimed") end
            ctx.change("hero", "a", {{op = "set", path = {"claimed", args.quest}, value = true},
                                     {op = "increment", path = "/gold", by = 100}})"""
        self.assertEqual([self.run_body(claim, quest=quest).get("reason") for quest in (7, 7, 7.0)],
                         [None, "claimed", "claimed"])
        self.assertEqual(self.node.state("hero/a"), {"claimed": {"7": True}, "gold": 100})
        page = self.run_body("return ctx.entries('hero', 'a', '', {members = {'claimed'}}).entries[1].value[7]")
        self.assertIs(page["result"], True)

    def test_a_set_is_not_mistaken_for_a_map(self) -> None:
        self.request("PATCH", "/state/hero/a", patch(op("add", "/tags", value="p"), increment("/gold")))
        for state in ("ctx.read('hero', 'a')", "table.copy(ctx.read('hero', 'a'))"):
            for name in "pq":  # The error does not depend on whether the set has the element.
                response = self.node.call("POST", define(self.node, f"return {state}.tags.{name}"), {})
                self.assertIn(f'line 1: the string "{name}" finds nothing in a list', response.json["detail"])

    def test_next_tells_a_list_from_a_map(self) -> None:
        self.request("PUT", "/state/hero/a", {"list": ["x"], "map": {"1": "x"}})
        for state in ("ctx.read('hero', 'a')", "table.copy(ctx.read('hero', 'a'))"):
            body = f"local hero = {state} return {{next(hero.list) == 1, next(hero.map) == 1}}"
            self.assertEqual(self.run_body(body)["result"], [True, False])

    def test_a_list_costs_the_same_in_any_order(self) -> None:
        self.request("PUT", "/state/hero/a", {"mail": [{"text": "x" * 100, "gold": n} for n in range(1000)]})
        walk = "local mail, n = ctx.read('hero', 'a').mail, 0 for i = %s do n = n + mail[i].gold end return n"
        forward, backward = (self.run_body(walk % order, "?dryRun=true") for order in ("1, #mail", "#mail, 1, -1"))
        self.assertEqual(backward["result"], sum(range(1000)))
        self.assertAlmostEqual(backward["steps"], forward["steps"], delta=16)

    def test_steps_do_not_depend_on_packing(self) -> None:
        body = """local total = 0 for id, item in pairs(ctx.read('hero', 'a').bag) do total = total + item.count end
            return {total, table.copy(ctx.read('hero', 'a'))}"""
        self.run_body(body)
        self.request("PUT", "/schema/hero", {"fields": {"/bag/*/count": {"type": "counter"}}})
        odd = {"": None, "a": {"b": None, "n": -5}, "b": {"l": list(range(16)), "t": True},
               "c": {'"': [[], {}], "f": 1.0}, "e": [-2 ** 63], "f": 1e21, "g": "é" * 40,
               "d": {"l": list(range(15)), "f": False, "n": [10 ** 18 - 1, -7]}}
        self.request("PUT", "/state/hero/a", {**realistic.player(400), "odd": odd, **odd})
        fresh = self.node.call("POST", "/actions/test?dryRun=true", {}).json
        realistic.wait_until_packed(self.node, items=400)
        packed = self.node.call("POST", "/actions/test?dryRun=true", {}).json
        for by in (9, -9):
            self.request("PATCH", "/state/hero/a", patch(*(increment(f"/bag/i{n:04}/count", by) for n in (0, 7, 399))))
        mixed = self.node.call("POST", "/actions/test?dryRun=true", {}).json
        self.assertEqual(fresh["result"][1], self.node.state("hero/a"))
        for response in (packed, mixed):
            self.assertEqual((repr(response["result"]), response["steps"]), (repr(fresh["result"]), fresh["steps"]))


if __name__ == "__main__":
    unittest.main()
