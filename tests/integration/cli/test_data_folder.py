"""The files in data/ are tables only if something uses them, or if data/.tables says so.

usage: test_data_folder.py GLOBALSTATE"""
import subprocess
import unittest
from typing import Any

from support.backends import action, write_folder
from support.waits import wait_for
from test_action_files import PROGRAM, Case

ITEMS = {"data/items.csv": "id,price\nsword,5\n"}
PLAIN = {"hero.json": "{}", "actions/a.lua": action("return 1")}
IMPORTS = {"data/purchases.csv": "id,item\nada,sword\nada,bow\n", "data/players.csv": "id,mail\nada,ada@example.com\n",
           "data/old/scores.csv": "id\n1\n", "data/my list.json": "["}
SKIPPED = "data/ is skipped, because no action uses ctx.data"
READ = action('return ctx.data("items").sword.price')


def library(body: str) -> dict[str, str]:
    return {"actions/a.lua": action("return shop.get(ctx, args.name)", "shop"),
            "lib/shop.lua": f"local M = {{}}\nfunction M.get(c, name) {body} end\nreturn M"}


class DataFolder(Case):
    def run_on(self, files: dict[str, Any], *words: str, status: int = 0) -> str:
        write_folder(self.game, files)
        done = subprocess.run([PROGRAM, "schema", words[0], "game", *words[1:]], env=self.environment, cwd=self.home,
                              capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def apply(self, files: dict[str, Any], *flags: str, status: int = 0) -> str:
        return self.run_on(files, "apply", "--url", self.url, *flags, status=status)

    def tables(self) -> list[str]:
        return list(self.call("GET", "/revisions").json["tables"])

    def price(self) -> Any:
        self.call("PUT", "/actions/read", {"source": READ})
        price = self.call("POST", "/actions/read", {}).json.get("result")
        self.call("DELETE", "/actions/read")
        return price

    def test_import_files_stop_no_command_and_are_not_stored(self) -> None:
        self.assertIn(SKIPPED, self.run_on(PLAIN | IMPORTS, "generate", "--language", "lua", "--out", "types"))
        self.assertNotIn("mail", (self.home / "types/schema.lua").read_text())
        self.start("--schemas", "game")
        self.logged(SKIPPED)
        self.assertIn(SKIPPED, self.apply(PLAIN | IMPORTS, "--strict", "--prune"))
        self.assertEqual((self.count_stored(), self.tables()), ([1, 1], []))
        self.write({"data/.tables": "players.csv\r\n"})
        wait_for("the reload", lambda: self.tables() == ["players"])

    def test_code_that_reaches_the_function(self) -> None:
        self.start()
        sources = [action("local data = ctx.data return data(args.name)"), action('return ctx["data"](args.name)'),
                   action("return print(ctx . data)"), "function run(c, a) return print(c.data, a.name) end",
                   "run = function(c, a) return {c.data} end", action('local f = "data" return ctx[f]("items")')]
        bodies = ["return c.data(name)", "local rows = c.data return rows(name)", 'return M.find(c.data, "items")',
                  "local rows, read = c.data, c.read return rows(name)", 'return M.find(c.data, "ite" .. name)',
                  "local read, rows = c.read, c.data return rows(name)", "do local c = {} end return c.data(name)",
                  "local event = c return event.data(name)"]
        passed_on = library("M.data = c.data") | {"actions/a.lua": action("shop.get(ctx) shop.data(args.n)", "shop")}
        for files in [passed_on, *({"actions/a.lua": source} for source in sources), *map(library, bodies)]:
            self.assertIn("table items: new", self.apply(files | ITEMS, "--dry-run"), files)

    def test_code_that_does_not(self) -> None:
        self.start()
        bodies = ['return {args.data, "items"}', '-- ctx.data("items")\nreturn "ctx.data(1)"', "return args.database",
                  'local hero = ctx.read("items", "a") return hero.data', 'return {("a").data.b, "items"}',
                  'local ctx = {} ctx.data = "items"',
                  'local old = args.hero return {op = "set", path = {"items"}, value = old.data}']
        for files in [*({"actions/a.lua": action(body)} for body in bodies),
                      {"actions/a.lua": 'function run(c, a) return {a.data, "items"} end'},
                      {"hero.json": "{}", "hero.lua": 'function check(_, _, e) return e.data == "items" or nil end'},
                      {"actions/a.lua": action('return own.data("items")', "own"),
                       "lib/own.lua": "local M = {} function M.data(name) return name end return M"}]:
            output = self.apply(files | ITEMS, "--dry-run")
            self.assertEqual(("table items" in output, SKIPPED in output), (False, True), files)

    def test_the_list_decides(self) -> None:
        self.start()
        unclear = library('return M.find(c.data, "items")') | ITEMS
        self.assertIn("add the line items or !items to data/.tables", self.apply(unclear, "--dry-run"))
        self.assertNotIn("table", self.apply(unclear | {"data/.tables": "!items"}, "--dry-run"))
        files = {"actions/a.lua": READ, "data/purchases.csv": IMPORTS["data/purchases.csv"]} | ITEMS
        self.assertIn("duplicate", self.apply(files, status=1))
        self.apply(files | {"data/.tables": "!*\nitems\n"}, "--strict")
        self.assertEqual(self.tables(), ["items"])
        self.apply(PLAIN | ITEMS | {"data/.tables": "!*"}, "--prune")
        self.assertEqual(self.tables(), [])

    def test_a_stored_table_is_still_updated(self) -> None:
        self.start(GS_DATA_DIR="store")
        self.apply(ITEMS)
        for price, flags in ((6, []), (7, ["--prune"])):
            self.apply(PLAIN | IMPORTS | {"data/items.csv": f"id,price\nsword,{price}\n"}, *flags)
            self.assertEqual((self.tables(), self.price()), (["items"], price))
        self.assertIn("0 written", self.schema("export", "game"))
        self.schema("export", "copy")
        self.process.terminate()
        self.process.wait()
        write_folder(self.game, PLAIN | ITEMS)
        self.start("--schemas", "game", GS_DATA_DIR="store")
        self.assertEqual(self.price(), 5)
        self.start("--schemas", "copy")  # an empty node
        self.assertEqual(self.price(), 7)

    def test_a_stored_action_counts_while_it_stays(self) -> None:
        self.start()
        self.call("PUT", "/actions/read", {"source": READ})
        self.assertIn("table items: new", self.apply(PLAIN | ITEMS, "--dry-run"))
        self.assertIn(SKIPPED, self.apply(PLAIN | ITEMS, "--dry-run", "--prune"))
        self.assertIn(SKIPPED, self.apply({"actions/read.lua": action("")} | ITEMS, "--dry-run"))

    def test_a_shared_library_is_judged_with_each_action(self) -> None:
        self.start()
        files = {"actions/a.lua": action("return 1", "own", "shop"), "lib/own.lua": "return {data = function() end}",
                 "lib/shop.lua": "local t = {} return function(name) return t.data(name) end"} | ITEMS
        self.assertIn(SKIPPED, self.apply(files, "--dry-run"))
        files["actions/b.lua"] = action("return 1", "shop")
        self.assertIn("table items: new", self.apply(files, "--dry-run"))

    def test_a_table_is_rejected_at_the_row_that_exceeds_the_limit(self) -> None:
        rows = "id,text\n" + "".join(f"r{number},{'x' * 4096}\n" for number in range(8400))
        files = {"actions/a.lua": READ, "data/a.csv": rows, "data/b.csv": rows + "r0,a duplicate\n"}
        self.assertIn("b.csv: the tables and their indexes may have 64 MiB together",
                      self.run_on(files, "generate", "--language", "lua", "--out", "types", status=1))


if __name__ == "__main__":
    unittest.main()
