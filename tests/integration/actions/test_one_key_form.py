"""The declaration `oneKeyForm`: in a PUT, a folder, a revision, a timer and an export.

usage: test_one_key_form.py GLOBALSTATE CLASS..."""
import json
import os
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
# Without the declaration, the edits of the first program change what it pays.
PAYMENTS = {LOOT + LOOP + "return sum": 3,
            LOOT + "if args.id == args.friend then paid = {} end\n" + LOOP + "return sum": 5,
            (LOOT + "for id in pairs(paid) do sum = id break end\n" + LOOP + "return sum").replace("\n", " "): 5}
# The top-level code of its library counts one key with the declaration, and two without it.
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


def pay(node: Node, **members: Any) -> list[int]:
    return [call(node, define(node, body, **members))["result"] for body in PAYMENTS]


class Declaration(unittest.TestCase):
    node: Node

    @classmethod
    def setUpClass(cls) -> None:
        cluster = cls.enterClassContext(Cluster(PROGRAM, regions=[EU, AP], start=False))
        cls.node = cluster[EU]  # The other region never starts, which must not block the declaration.
        cls.node.start_alone()

    def run_declared(self, body: str, **members: Any) -> Any:
        return call(self.node, define(self.node, body, oneKeyForm=True, **members))

    def test_edits_change_a_payment_only_without_it(self) -> None:
        self.assertEqual(pay(self.node), list(PAYMENTS.values()))
        self.assertEqual(pay(self.node, oneKeyForm=False), list(PAYMENTS.values()))
        for body in PAYMENTS:
            for text in (body, body.replace("\n", " ")):
                self.assertEqual(self.run_declared(text), {"result": 3})

    def test_a_table_is_stored_and_returned_with_one_member(self) -> None:
        answer = self.run_declared('local bag = {["7"] = 2} bag[7], bag[8] = 3, 1 '
                                   'ctx.change("bag", "a", {set("/items", bag), set("/list", {4, 5})}) return bag')
        self.assertEqual((answer["result"], answer.get("warning")), ({"7": 3, "8": 1}, None))
        self.assertEqual(self.node.state("bag/a"), {"items": {"7": 3, "8": 1}, "list": [4, 5]})

    def test_doubtful_tables_get_warnings(self) -> None:
        for body, result, words in (("return {1, nil, 3}", {"1": 1, "3": 3}, "becomes a map"),
                                    ('return {["1"] = 2, 5}', [5], "both forms of the key 1"),
                                    ("local t, id = {}, 1 t[id] = 4 return t", [4], "may be meant as a map")):
            answer = self.run_declared(body)
            self.assertEqual(answer["result"], result)
            self.assertIn(words, answer["warning"])

    def test_a_gap_in_operations_or_a_path_is_still_an_error(self) -> None:
        for ops in ('{set("/a", 1), nil, set("/b", 1)}', '{set({"a", nil, "b"}, 1)}', '{set("/a", 1), once = "x"}'):
            path = define(self.node, f'ctx.change("bag", "gap", {ops})', oneKeyForm=True)
            self.assertEqual(self.node.call("POST", path, {}).status, 422, ops)

    def test_the_text_of_an_index_does_not_make_a_map(self) -> None:
        for index in ("id", "1", "#t + 1"):
            body = f"local t, id = table.copy(args), 1\nt[{index}] = 4\nreturn t"
            self.assertEqual(self.run_declared(body, keys="integer")["result"], [4])

    def test_misspellings(self) -> None:
        for members in ({"oneKeyForm": "true"}, {"oneKeyform": True}):
            response = self.node.call("PUT", "/actions/a", {"source": action(""), **members})
            self.assertEqual((response.status, response.json["field"]), (400, "/" + next(iter(members))))
            done = apply(self.node, {**GAME, "actions/gs.all.json": members})
            self.assertRegex(done.stderr, r'gs\.all\.json: .* may have only "oneKeyForm"')
        done = apply(self.node, {**GAME, "actions/all.json": {"oneKeyForm": True}})
        self.assertIn("name it gs.all.json", done.stderr)


class Folders(unittest.TestCase):
    def test_export_keeps_the_declaration_and_its_exceptions(self) -> None:
        node = self.enterContext(Cluster(PROGRAM, regions=[EU]))[EU]
        game = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "game"
        old = {"actions/old.lua": GAME["actions/count.lua"], "actions/old.json": {"oneKeyForm": False}}
        revision_of(apply(node, {**GAME, **DECLARED, **old}))
        self.assertEqual((count(node), count(node, "old")), (1, 2))
        # These are a new folder, one without the declaration, and one whose exception is outdated.
        for files in ({}, GAME, {**GAME, **DECLARED, "actions/count.json": {"oneKeyForm": False}}):
            write_folder(game, files)
            self.assertEqual(schema(node, "export", str(game)).returncode, 0)
            self.assertIn("0 applied, 5 unchanged", schema(node, "apply", str(game)).stdout)
            self.assertEqual((game / "actions/gs.all.json").exists(), files is not GAME)
        self.assertEqual(json.loads((game / "actions/count.json").read_text()), {})

    def test_a_development_node_reloads_it(self) -> None:
        cluster = self.enterContext(Cluster(PROGRAM, regions=[EU], start=False, node_type=DevelopmentNode))
        game = pathlib.Path(cluster.directory) / "game"
        write_folder(game, GAME)
        cluster[EU].start()
        wait_for("the folder", lambda: cluster[EU].call("POST", "/actions/count", {}).json.get("result") == 2)
        (game / "actions/gs.all.json").write_text('{"oneKeyForm": true}')
        wait_for("the declaration", lambda: count(cluster[EU]) == 1)


class DevelopmentNode(Node):
    def command(self) -> list[str]:
        return [*super().command(), "--dev", "--schemas", os.path.join(self.cluster.directory, "game")]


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
        revision_of(apply(eu, GAME))
        order("before", 2)
        declared = revision_of(apply(eu, {**GAME, **DECLARED}))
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
