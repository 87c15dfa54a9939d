"""`globalstate init` writes a backend that works, and overwrites nothing.

usage: test_init.py GLOBALSTATE"""
import os
import pathlib
import re
import shutil
import subprocess
import unittest

from test_action_files import PROGRAM, Case


class Init(Case):
    def setUp(self) -> None:
        super().setUp()
        self.game = self.home / "new" / "my game"

    def run_in_home(self, *words: str | pathlib.Path, status: int = 0) -> str:
        path = os.path.dirname(PROGRAM) + os.pathsep + os.environ["PATH"]
        done = subprocess.run(words, cwd=self.home, env=self.environment | {"PATH": path}, text=True, timeout=120,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def test_the_backend_has_no_warnings_and_passes_its_test(self) -> None:
        self.assertIn(f"  '{self.game}'/test.sh\n", self.run_in_home(PROGRAM, "init", self.game))
        self.assertIn("already holds a backend", self.run_in_home(PROGRAM, "init", self.game, status=1))
        self.start()
        self.assertTrue(self.run_in_home(PROGRAM, "schema", "apply", "new", "--url", self.url).endswith(
            "note: did you mean `schema apply new/my game`?\n"))
        applied = self.run_in_home(PROGRAM, "schema", "apply", self.game, "--strict", "--url", self.url)
        self.assertNotRegex(applied, "note:|warning:")
        self.assertIn("---@class ItemsRow\n---@field id string\n---@field name string\n---@field price integer\n",
                      (self.game / ".types/schema.lua").read_text())
        self.assertIn("All tests passed", self.run_in_home(self.game / "test.sh"))
        self.write({"data/items.csv": "id,price\npotion,21\n"})
        self.assertRegex(self.run_in_home(self.game / "test.sh", status=1), 'FAILED: .*"cost":42')
        self.write({"actions/buy.lua": "("})
        self.assertRegex(self.run_in_home(self.game / "test.sh", status=1), r"\A[^{]*buy.lua:1[^{]*\Z")

    def test_nothing_is_written_if_a_file_exists(self) -> None:
        for name in (".luarc.json", ".types/schema.lua", "lib/heroes.lua", "data"):
            self.write({name: "mine"})
            before = sorted(self.game.rglob("*"))
            self.assertIn(name, self.run_in_home(PROGRAM, "init", self.game, status=1))
            self.assertEqual((sorted(self.game.rglob("*")), (self.game / name).read_text()), (before, "mine"))
            shutil.rmtree(self.game)
        self.run_in_home(PROGRAM, "init", status=2)

    @unittest.skipUnless(shutil.which("lua-language-server"), "lua-language-server is not installed")
    def test_the_language_server_finds_only_mistakes(self) -> None:
        self.run_in_home(PROGRAM, "init", self.game)
        self.write({"actions/bad.lua": """---@param ctx Context
            ---@param args BuyArgs
            function run(ctx, args)
              local hero = ctx.read("hero", ctx.player) or ctx.reject("no_hero")
              print(hero.glod, args.cuont, ctx.nwo, ctx.data("items").a.prcie, ctx.data("items", "price", 1)[1].nmae)
            end"""})
        output = self.run_in_home("lua-language-server", "--check", self.game, "--logpath", "log", "--metapath", "meta",
                                  status=1)
        self.assertEqual(set(re.findall(r"Undefined field `(\w+)`", output)), {"glod", "cuont", "nwo", "prcie", "nmae"})
        self.assertIn("5 problems found", output.splitlines()[-1])


if __name__ == "__main__":
    unittest.main(verbosity=2)
