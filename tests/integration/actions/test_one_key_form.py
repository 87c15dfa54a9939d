"""7 and "7" are one key: in a PUT, a folder, a revision, a timer and an export.

usage: test_one_key_form.py GLOBALSTATE CLASS..."""
import base64
import json
import pathlib
import sys
import tempfile
import unittest
from typing import Any

from support.backends import action, apply, revision_of, schema, write_folder
from support.calls import define
from support.cluster import Cluster, Node, wait_for
from support.players import succeed
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
EU, US, AP = "eu-west", "us-east", "ap-south"
DECLARED = {"actions/gs.all.json": {"oneKeyForm": True}}
LOOT = 'local loot, paid = {["7"] = 2}, {}\nloot[7] = loot[7] + 1\nlocal sum = 0\n'
LOOP = "for id, count in pairs(loot) do\nlocal item = id\nsum = sum + count\nend\n"
# The edits of the first program must not change what it pays.
PAYMENTS = (LOOT + LOOP + "return sum", LOOT + "if args.id == args.friend then paid = {} end\n" + LOOP + "return sum",
            LOOT + "for id in pairs(paid) do sum = id break end\n" + LOOP + "return sum")
# The top-level code of its library counts one key.
GAME = {"hero.json": {"writes": "home"},
        "lib/keys.lua": 'local t, n = {[7] = 1}, 0 t["7"] = 1 for _ in pairs(t) do n = n + 1 end return n',
        "actions/count.lua": action("return keys", "keys"),
        "actions/order.lua": action('ctx.change("hero", args.id, {{op = "set", path = "/ordered", value = keys}})\n'
                                    'ctx.schedule("hero", args.id, "due", "deliver", args, ctx.now) return keys',
                                    "keys"),
        "actions/deliver.lua": action('ctx.change("hero", args.id, {{op = "set", path = "/got", value = keys}})',
                                      "keys")}


def call(node: Node, path: str, args: Any = None, headers: Any = None) -> Any:
    return succeed(node.call("POST", path, args or {}, headers)).json


def count(node: Node, name: str = "count") -> Any:
    return call(node, f"/actions/{name}")["result"]


def pack(value: Any) -> bytes:
    """The MessagePack of small maps and texts."""
    if isinstance(value, dict):
        return bytes([0x80 + len(value)]) + b"".join(pack(name) + pack(value[name]) for name in sorted(value))
    if isinstance(value, str):
        return (bytes([0xa0 + len(value)]) if len(value) < 32 else bytes([0xd9, len(value)])) + value.encode()
    return b"\xc3" if value else b"\xc2"


def store_as_earlier_release(node: Node, **actions: Any) -> None:
    def part(value: bytes) -> str:
        return str(call(node, "/revisions/parts", {"bytes": base64.b64encode(value).decode()})["part"])
    own = {"actions": {name: part(pack({**members, "source": part(members["source"].encode())}))
                       for name, members in actions.items()}}
    succeed(node.call("POST", "/revisions", {"manifest": part(pack({"own": own, "revision": "0123456789ab"}))}))


class Declaration(unittest.TestCase):
    node: Node

    @classmethod
    def setUpClass(cls) -> None:
        cluster = cls.enterClassContext(Cluster(PROGRAM, regions=[EU, AP], start=False))
        cls.node = cluster[EU]
        cls.node.start_alone()

    def run_body(self, body: str, **members: Any) -> Any:
        return call(self.node, define(self.node, body, **members))

    def test_edits_change_no_payment(self) -> None:
        for body in PAYMENTS:
            for text in (body, body.replace("\n", " ")):
                self.assertEqual(self.run_body(text), {"result": 3})

    def test_a_table_is_stored_and_returned_with_one_member(self) -> None:
        answer = self.run_body('local bag = {["7"] = 2} bag[7], bag[8] = 3, 1 '
                               'ctx.change("bag", "a", {set("/items", bag), set("/list", {4, 5})}) return bag')
        self.assertEqual((answer["result"], answer.get("warning")), ({"7": 3, "8": 1}, None))
        self.assertEqual(self.node.state("bag/a"), {"items": {"7": 3, "8": 1}, "list": [4, 5]})

    def test_doubtful_tables_get_warnings(self) -> None:
        for body, result, words in (("return {1, nil, 3}", {"1": 1, "3": 3}, "becomes a map"),
                                    ("local t, id = {}, 1 t[id] = 4 return t", [4], "may be meant as a map")):
            answer = self.run_body(body)
            self.assertEqual(answer["result"], result)
            self.assertIn(words, answer["warning"])

    def test_a_gap_in_operations_or_a_path_is_still_an_error(self) -> None:
        for ops in ('{set("/a", 1), nil, set("/b", 1)}', '{set({"a", nil, "b"}, 1)}', '{set("/a", 1), once = "x"}'):
            path = define(self.node, f'ctx.change("bag", "gap", {ops})')
            self.assertEqual(self.node.call("POST", path, {}).status, 422, ops)

    def test_the_text_of_an_index_does_not_make_a_map(self) -> None:
        for index in ("id", "1", "#t + 1"):
            body = f"local t, id = table.copy(args), 1\nt[{index}] = 4\nreturn t"
            self.assertEqual(self.run_body(body, keys="integer")["result"], [4])

    def test_only_true_can_be_declared(self) -> None:
        for members in ({"oneKeyForm": False}, {"oneKeyForm": "true"}, {"oneKeyform": True}):
            response = self.node.call("PUT", "/actions/a", {"source": action(""), **members})
            self.assertEqual((response.status, response.json["field"]), (400, "/" + next(iter(members))))
            for name in ("gs.all", "count"):
                done = apply(self.node, {"actions/count.lua": action(""), f"actions/{name}.json": members})
                self.assertRegex(done.stderr, f"{name}.*(?i:oneKeyForm)")
                self.assertNotEqual(done.returncode, 0)
        path = define(self.node, "")
        stored = self.node.call("GET", path).json
        self.assertIs(stored["oneKeyForm"], True)  # Regions of release 0.8 need it.
        for body in (stored, {"source": stored["source"]}):
            self.assertFalse(succeed(self.node.call("PUT", path, body)).json["changed"])

    def test_a_deployment_rejects_a_conversion_in_place(self) -> None:
        wrong = ('t["7"] = t[7]; t[7] = nil', "t[tostring(k)] = t[k]\nt[k] = nil", "t[tonumber(k)] = 1 t[k] = nil",
                 "t.a[k .. ''] = 1 t.a[k] = nil", "local s = tostring(k) t[s] = t[k] t[k] = nil",
                 "local s = tostring(k) t[s] = 1 if s ~= k then t[k] = nil end", "t[k], t[tostring(k)] = nil, t[k]",
                 't["7"] = 3 if t[7] then t[7] = nil end', "t[math.tointeger(args.k)] = 1 t[args.k] = nil",
                 "for k, v in pairs(t) do t[tostring(k)] = v end "
                 "for k in pairs(t) do if type(k) == 'number' then t[k] = nil end end")
        right = ("local v = t[k] t[k] = nil t[tostring(k)] = v", "u[tostring(k)] = t[k] t[k] = nil",
                 "if k then t[tostring(k)] = 1 else t[k] = nil end", 't["7"] = t[8] t[8] = nil',
                 "t[tostring(k)] = t[k] - 1 if t[k] == 0 then t[k] = nil end",
                 "t[tostring(k)] = 1 k = k + 1 t[k] = nil",
                 "t['a' .. k] = t[k] t[k] = nil", "t[tostring(k)] = t[k] t[k] = nil -- strict: accept\n")
        for codes, count in (wrong, len(wrong)), (right, 0):
            done = apply(self.node, {f"actions/c{i}.lua": action("local t, u, k = {}, {}, args.k " + code)
                                     for i, code in enumerate(codes)}, "--dry-run")
            self.assertEqual(done.stderr.count("converts a key in place"), count, done)
            self.assertEqual(done.returncode != 0, count > 0, done)


class Folders(unittest.TestCase):
    def test_no_folder_needs_the_declaration(self) -> None:
        node = self.enterContext(Cluster(PROGRAM, regions=[EU]))[EU]
        game = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "game"
        revision_of(apply(node, GAME))
        self.assertEqual(count(node), 1)
        for files in ({}, {**DECLARED, "actions/order.json": {"oneKeyForm": True}},
                      {"actions/count.json": {"oneKeyForm": False}}):
            write_folder(game, {**GAME, **files} if files else {})
            self.assertEqual(schema(node, "export", str(game)).returncode, 0)
            done = schema(node, "apply", str(game))
            self.assertIn("0 applied, 4 unchanged", done.stdout, done)
            self.assertEqual((game / "actions/gs.all.json").exists(), "actions/gs.all.json" in files)
        self.assertEqual(json.loads((game / "actions/count.json").read_text()), {})

    def test_a_stored_action_without_it_cannot_assign_through_the_other_form(self) -> None:
        node = self.enterContext(Cluster(PROGRAM, regions=[EU]))[EU]
        source = action('local t = {["7"] = 2} if args.add then t[7] = t[7] + 1 end return t[7]')
        idiom = {"source": action('local t = {[7] = 2} t["7"] = t[7] t[7] = nil return t')}
        store_as_earlier_release(node, absent={"source": source}, off={"source": source, "oneKeyForm": False})
        self.assertEqual(node.call("PUT", "/actions/idiom", idiom).status, 400)

        def outcomes() -> list[Any]:
            answers = [node.call("POST", f"/actions/{name}", args).json
                       for name in ("absent", "off") for args in ({}, {"add": True})]
            return [answer.get("result") or answer["code"] for answer in answers]
        self.assertEqual(outcomes(), [2, "rule_failed"] * 2)
        revision_of(apply(node, {"actions/absent.lua": source, "actions/off.lua": source}))
        self.assertEqual(outcomes(), [2, 3] * 2)
        revision_of(schema(node, "rollback"))
        self.assertEqual(outcomes(), [2, "rule_failed"] * 2)


class Regions(unittest.TestCase):
    def test_timers_retries_and_rollbacks_with_postgresql(self) -> None:
        server = self.enterContext(Postgres())
        cluster = self.enterContext(Cluster(PROGRAM, regions=[EU, US], start=False))
        eu, us = cluster
        server.query("CREATE DATABASE game")
        us.extra["DATABASE_URL"] = server.url("game")
        cluster.start()
        cluster.wait_linked()

        def order(name: str, keys: int) -> None:
            cluster.wait_converged()
            self.assertEqual(call(us, "/actions/order", {"id": name}, {"Idempotency-Key": name})["result"], keys)
            for node in cluster:
                wait_for("the timer", lambda: node.state(f"hero/{name}") == {"ordered": keys, "got": keys})
        revision_of(apply(eu, {**GAME, "lib/keys.lua": "return 2"}))
        order("before", 2)
        declared = revision_of(apply(eu, GAME))
        order("declared", 1)
        us.stop()
        us.start()
        order("restarted", 1)
        revision_of(schema(eu, "rollback"))
        order("rolled_back", 2)
        order("declared", 1)  # a retry
        revision_of(schema(us, "rollback", declared))
        order("again", 1)


if __name__ == "__main__":
    unittest.main()
