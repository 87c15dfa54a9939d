"""The files in data/ are tables only if the code names them, or if data/.tables lists them.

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
SKIPPED = 'data/players.csv is not stored, because no code calls ctx.data("players")'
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
        self.run_on(PLAIN | IMPORTS, "generate", "--language", "lua", "--out", "types")
        self.assertNotIn("mail", (self.home / "types/schema.lua").read_text())
        self.start("--schemas", "game")
        self.logged("data/players.csv is not stored")
        self.assertIn(SKIPPED, self.apply(PLAIN | IMPORTS, "--strict", "--prune"))
        self.assertEqual((self.count_stored(), self.tables()), ([1, 1], []))
        self.write({"data/.tables": "players.csv\r\n"})
        wait_for("the reload", lambda: self.tables() == ["players"])

    def test_the_development_node_advises_no_option_that_it_lacks(self) -> None:
        self.write(PLAIN)
        self.start("--schemas", "game")
        self.write({"data/.tables": "names", "data/names.csv": "id,name\nada,Hélène\n".encode("cp1252")})
        self.logged('line 2 is not UTF-8; save the file as CSV UTF-8[^,]')

    def test_the_starter_does_not_store_a_file_of_players(self) -> None:
        self.start()
        subprocess.run([PROGRAM, "init", "starter"], cwd=self.home, check=True, capture_output=True)
        for name in ("players", "heroes", "hero"):  # its code has the last two as strings
            (self.home / f"starter/data/{name}.csv").write_text(IMPORTS["data/players.csv"])
        for flags, status in ((["--strict"], 1), ([], 0)):
            done = subprocess.run([PROGRAM, "schema", "apply", "starter", "--url", self.url, *flags], cwd=self.home,
                                  env=self.environment, capture_output=True, text=True, timeout=60)
            self.assertEqual((done.returncode, SKIPPED in done.stdout), (status, True), done)
        self.assertEqual(self.tables(), ["items"])

    def test_code_that_names_a_table(self) -> None:
        self.start()
        sources = [READ, action("return ctx . data 'items'"), action('local data = ctx.data return data("items", "*")')]
        for files in [library('return c.data("items")'), *({"actions/a.lua": source} for source in sources)]:
            self.assertIn("table items: new", self.apply(files | ITEMS, "--dry-run"), files)

    def test_code_that_does_not(self) -> None:
        self.start()
        bodies = ['return {args.data, "items"}', '-- ctx.data("items")\nreturn "ctx.data(1)"',
                  'local hero = ctx.read("items", "a") return hero.data', 'local ctx = {} ctx.data = "items"']
        for body in bodies:
            output = self.apply({"actions/a.lua": action(body)} | ITEMS, "--dry-run")
            self.assertEqual(("table items" in output, "items.csv is not stored" in output), (False, True), body)

    def test_the_list_decides_where_names_are_computed(self) -> None:
        self.start()
        bodies = ["return ctx.data(args.name)", 'return ctx.data("it" .. args.n)', 'return ctx["data"]("items")',
                  'local rows = ctx.data return rows("items")']
        for files in [library("return c.data(name)"), *({"actions/a.lua": action(body)} for body in bodies)]:
            self.assertIn("add the line items or !items to data/.tables", self.apply(files | ITEMS, status=1))
        files = {"actions/a.lua": action(bodies[0])} | ITEMS | IMPORTS
        self.apply(files | {"data/.tables": "!*\nitems\n"})
        self.assertEqual(self.tables(), ["items"])
        self.apply(PLAIN | ITEMS | {"data/.tables": "!*"}, "--prune")
        self.assertEqual(self.tables(), [])

    def test_a_stored_table_is_not_left_behind(self) -> None:
        self.start()
        self.apply(ITEMS)
        files = PLAIN | {"data/items.csv": "id,price\nsword,7\n"}
        for flags in ([], ["--prune"]):
            self.assertIn("the table items is stored, but no code", self.apply(files, *flags, status=1))
        self.assertEqual(self.price(), 5)
        self.apply(files | {"data/.tables": "items"})
        self.assertIn("0 written", self.schema("export", "game"))
        self.schema("export", "copy")
        self.start("--schemas", "copy")  # an empty node
        self.assertEqual(self.price(), 7)

    def test_a_table_is_rejected_at_the_row_that_exceeds_the_limit(self) -> None:
        rows = "id,text\n" + "".join(f"r{number},{'x' * 4096}\n" for number in range(8400))
        files = {"data/.tables": "*", "data/a.csv": rows, "data/b.csv": rows + "r0,a duplicate\n"}
        self.assertIn("b.csv: the tables and their indexes may have 64 MiB together",
                      self.run_on(files, "generate", "--language", "lua", "--out", "types", status=1))


if __name__ == "__main__":
    unittest.main()
