"""Actions as files: `schema apply` and `export`, `serve --dev --schemas`, and `action run`.

usage: test_action_files.py GLOBALSTATE"""
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from support.cluster import Client, wait_for

PROGRAM = os.path.abspath(sys.argv.pop(1))
CHECK = 'function check(before, after)\n  if after.gold > 50 then return "too rich" end\nend\n'
EARN = '''local pay = require("pay") -- require("comment")
function run(ctx, args)
  if args.hours == 0 then ctx.reject("idle") end
  local words = {require = [[require("text")]], op = "require"}
  ctx.change("hero", ctx.player, {{op = "increment", path = "/gold", by = pay(args.hours)}})
  return {paid = pay(args.hours), word = words.require and nil}
end
'''
GAME = {
    "hero.json": '{"fields": {"/gold": {"type": "counter"}}}',
    "hero.lua": CHECK,
    "actions/earn.lua": EARN,
    "actions/earn.json": '{"players": true, "args": {"hours": {"value": "integer", "min": 0, "max": 99}},'
                         ' "result": {"paid": {"value": "integer"}}}',
    "actions/ping.lua": 'function run() return "pöng" end\r\n',
    "lib/pay.lua": "local rate = require 'rate'\nreturn function(hours) assert(hours ~= 13) return hours * rate end\n",
    "lib/rate.lua": "return 5\n",
}
EDITOR_FILES = dict.fromkeys(["actions/.#earn.lua", "actions/.earn.lua.swp", "actions/earn.lua~", "actions/4913",
                              "actions/earn.lua___jb_tmp___", "._hero.json", ".tmp.lua", ".luarc.json"], "\0(")


class Case(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.game = self.home / "game"
        self.environment = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        self.environment.update(TMPDIR=str(self.home), SERVER_ADDR="127.0.0.1:0", GS_QUEUE_TARGET="0")
        self.token = ""
        self.write(GAME)

    def write(self, files):
        for name, text in files.items():
            (self.game / name).parent.mkdir(parents=True, exist_ok=True)
            (self.game / "next").write_bytes(text if isinstance(text, bytes) else text.encode())
            (self.game / "next").rename(self.game / name)

    def start(self, *flags, **settings):
        with open(self.home / "log", "w") as log:
            self.process = self.enterContext(subprocess.Popen(
                [PROGRAM, "serve", "--dev", *flags], env=self.environment | settings, cwd=self.home, text=True,
                stdout=subprocess.PIPE, stderr=log))
        self.addCleanup(lambda: self.assertEqual(self.process.wait(), 0))
        self.addCleanup(self.process.terminate)
        port = int(self.logged(r"serves HTTP on \S+ \(port (\d+)")[1])
        self.url = f"http://127.0.0.1:{port}"
        self.client = self.enterContext(contextlib.closing(Client(port)))
        wait_for("readiness", lambda: self.call("GET", "/health/ready").status == 200)

    def logged(self, pattern):
        return wait_for(pattern, lambda: re.search(pattern, (self.home / "log").read_text(errors="replace")))

    def call(self, method, path, body=None):
        return self.client.call(method, path, body, bearer=self.token)

    def program(self, *words, status=0):
        done = subprocess.run([PROGRAM, *words], env=self.environment, cwd=self.home, capture_output=True, text=True,
                              timeout=60)
        self.assertEqual(done.returncode, status, done)
        return done.stderr if status else done.stdout

    def schema(self, *words, status=0):
        return self.program("schema", *words, "--url", self.url, status=status)

    def count_stored(self):
        return [len(self.call("GET", path).json["items"]) for path in ("/schema", "/actions")]


class Apply(Case):
    def setUp(self):
        super().setUp()
        self.start()

    def test_an_action_gets_only_its_libraries(self):
        self.write({"lib/large.lua": "--" + "x" * 900_000, **EDITOR_FILES})
        self.assertIn("3 to apply", self.schema("apply", "game", "--dry-run"))
        self.assertEqual(self.count_stored(), [0, 0])
        self.assertIn("3 applied, 0 unchanged\nwarning: lib/large.lua is not stored", self.schema("apply", "game"))
        self.assertEqual(self.call("GET", "/actions/earn").json, {
            **json.loads(GAME["actions/earn.json"]), "source": EARN, "oneKeyForm": True,
            "lib": {name: GAME[f"lib/{name}.lua"] for name in ("pay", "rate")}})
        self.assertEqual(self.call("GET", "/actions/ping").json,
                         {"source": GAME["actions/ping.lua"], "oneKeyForm": True})
        self.assertEqual(self.call("GET", "/schema/hero").json["check"], CHECK)

    def test_a_computed_library_name(self):
        self.write({"actions/ping.lua": 'local rate = require("ra" .. "te") function run() return rate end'})
        self.schema("apply", "game")
        self.assertEqual(self.call("POST", "/actions/ping", {}).json["result"], 5)

    def test_differences(self):
        self.schema("apply", "game")
        self.write({"lib/rate.lua": "return 6\n", "hero.lua": "-- Gold\n" + CHECK + "-- End"})
        (self.game / "actions/ping.lua").unlink()
        self.assertEqual(self.schema("apply", "game", "--dry-run").splitlines(), [
            "hero: changed", f"  ~ check ({len(CHECK) + 14} bytes)", "    + 1: -- Gold", "    + 5: -- End",
            "action earn: changed", "  ~ library rate (9 bytes)", "    - 1: return 5", "    + 1: return 6",
            "2 to apply (dry run), 0 unchanged",
            "warning: the action ping has no file; DELETE /actions/ping removes it"])

    def test_one_invalid_file_stores_nothing(self):
        for name, text, message in [
            ("actions/ping.lua", "function run()\n\n  return +\nend", ":3: unexpected symbol"),
            ("actions/ping.lua", "", ".*run"),
            ("actions/ping.lua", '\nrequire("none")', ":2: the library lib/none.lua does not exist"),
            ("actions/ping.lua", b"\n-- caf\xe9", ":2: .*UTF-8"),
            ("lib/rate.lua", "\nreturn +", ":2: unexpected symbol"),
            ("lib/rate.lua", "\nrequire('pay')", ":2: "),
            ("hero.lua", "\n\n\n)", ":4: unexpected symbol"),
            ("hero.json", '{"fields": {"/a": {"type": "set"},\n"/gold": {\n"type": "money"}}}', ", line 3, "),
            ("actions/ping.json", '{"args": {"a": {},\n"b": {"value": "text"}}}', ", line 2, /args/b/value"),
            ("actions/ping.json", '{\n"player": true}', ", line 2, /player"),
            ("actions/ping.json", '{\n"players": }', " is not valid JSON.*line 2"),
            ("actions/ping.json", '{\n"storedIn": 0}', ", line 2, /storedIn"),
            ("actions/ping.json", '{"lib": {}}', " must not contain"),
            ("actions/pong.json", "{}", " has no source"),
            ("actions/gs.ping.lua", "function run() end", ", name: 400"),
            ("actions/my ping.lua", "function run() end", ": an action's name"),
        ]:
            with self.subTest(name=name, text=text):
                shutil.rmtree(self.game)
                self.write(GAME | {name: text})
                self.assertRegex(self.schema("apply", "game/", status=1), f"schema: game/{name}{message}")
        self.assertEqual(self.count_stored(), [0, 0])

    def test_a_check_has_one_text(self):
        self.write({"hero.json": '{"check": "function check() end"}'})
        self.assertIn('game/hero.lua conflicts with the member "check"', self.schema("apply", "game", status=1))
        self.assertEqual(self.count_stored(), [0, 0])
        self.write({"hero.json": json.dumps({"check": CHECK.replace("\n", "\r\n")}), "hero.exported": "0" * 64})
        self.schema("apply", "game", "--strict")
        self.assertEqual(self.call("GET", "/schema/hero").json["check"], CHECK)

    def test_files_as_users_save_them(self):
        self.schema("apply", "game")
        for change in (lambda name, text: (name.replace(".json", ".JSON").replace(".lua", ".Lua"), text),
                       lambda name, text: (name, "\ufeff" + text.replace("\r", "").replace("\n", "\r\n"))):
            shutil.rmtree(self.game)
            self.write(files := dict(change(*each) for each in GAME.items()))
            self.assertEqual(self.schema("apply", "game", "--prune", "--strict"), "0 applied, 3 unchanged\n")
            self.assertIn("0 written", self.schema("export", "game"))
            self.assertEqual(len([*self.game.rglob("*.*")]), len(files))
        for name, other, encoding, message in [
            *((name, name, "utf-16", f"{name}.*UTF-16") for name in GAME),
            ("hero.json", "hero.json.txt", "utf-8", "would remove hero, because hero.json.txt is not read"),
            ("actions/ping.lua", "Actions/ping.lua", "utf-8", "would remove action ping, because Actions/ping.lua"),
            ("lib/rate.lua", "lib/pay.LUA", "utf-8", "lib/rate.lua does not exist"),
        ]:
            shutil.rmtree(self.game)
            self.write({**GAME, other: GAME[name].encode(encoding)})
            if other != name:
                (self.game / name).unlink()
            self.assertRegex(self.schema("apply", "game", "--prune", status=1), message)
        self.write({"lib/rate.lua": GAME["lib/rate.lua"]})
        self.assertIn("only in the case of its extension", self.schema("apply", "game", status=1))
        self.assertEqual(self.count_stored(), [1, 2])

    def test_export(self):
        def parsed(files):
            return {name: json.loads(text) if name.endswith(".json") else text for name, text in files.items()}

        self.schema("apply", "game")
        self.assertIn("3 written", self.schema("export", "copy"))
        copy = self.home / "copy"
        exported = GAME | {"hero.json": json.dumps({**json.loads(GAME["hero.json"]), "check": CHECK})}
        del exported["hero.lua"]
        self.assertEqual(parsed({str(path.relative_to(copy)): path.read_bytes().decode()
                                 for path in copy.rglob("*.*")}), parsed(exported))
        self.assertIn("0 written", self.schema("export", "game"))
        self.call("PUT", "/schema/hero", {})
        self.call("PUT", "/actions/earn", {"source": "function run() end", "players": False, "lib": {}})
        self.assertIn("2 written", self.schema("export", "game"))
        self.assertIn("0 applied, 3 unchanged", self.schema("apply", "game"))

    def test_export_writes_a_check_to_an_existing_lua_file(self) -> None:
        self.call("PUT", "/schema/hero", {"check": CHECK + "-- new"})
        self.write({"hero.json": json.dumps({"check": CHECK})})
        self.schema("export", "game")
        self.assertEqual([(self.game / name).read_text() for name in ("hero.json", "hero.lua")],
                         ["{}\n", CHECK + "-- new"])

    def test_export_leaves_a_check_in_its_json_file(self):
        self.schema("apply", "game")
        (self.game / "hero.lua").unlink()
        self.write({"hero.json": '{"check": "old"}'})
        self.schema("export", "game")
        self.assertEqual(json.loads((self.game / "hero.json").read_text())["check"], CHECK)
        self.assertFalse((self.game / "hero.lua").exists())

    def test_export_of_two_versions_of_a_library(self):
        self.schema("apply", "game")
        self.call("PUT", "/actions/old", {"source": "require('rate') function run() end", "lib": {"rate": "return 4"}})
        self.assertRegex(self.schema("export", "copy", status=1), "earn and old .* library rate")
        self.assertFalse((self.home / "copy").exists())


class Develop(Case):
    def test_reload(self):
        def paid():
            response = self.call("POST", f"/actions/earn?dryRun=true&player=pl_{0:032}", {"hours": 1})
            return response.json["result"]["paid"]

        self.start("--schemas", "game", GS_AUTH="on")
        self.token = [self.process.stdout.readline().strip() for _ in range(4)][3]
        self.assertEqual(paid(), 5)
        for words in (["schema", "apply", "game"], ["events", "hero/a"], ["status", "--wait", "0"]):
            self.assertIn("--token-file", self.program(*words, "--url", self.url, status=1))
        status = subprocess.run([PROGRAM, "status", "--wait", "0", "--url", self.url], capture_output=True, text=True)
        self.assertIn(f"{self.url}  refused: ", status.stdout)
        self.write({**EDITOR_FILES, "lib/rate.lua": "return 6\n"})
        wait_for("the new rate", lambda: paid() == 6)
        self.write({"lib/rate.lua": "\nreturn +", "hero.json": "{", "actions/new.lua": "function run() end"})
        self.logged("game/lib/rate.lua:2: unexpected symbol")
        self.logged("game/hero.json is not valid JSON")
        self.logged("action new: applied")
        (self.game / "actions/ping.lua").unlink()
        self.logged("action ping: removed")
        self.assertEqual((paid(), self.count_stored()), (6, [1, 2]))

        self.game.rename(self.home / "away")
        self.logged("cannot read the directory game")
        self.assertEqual(self.count_stored(), [1, 2])
        (self.home / "away").rename(self.game)
        self.call("PUT", "/schema/other", {})
        for name in ("hero.lua", "hero.json"):
            (self.game / name).unlink()
        self.write({"lib/rate.lua": "return 70\n"})
        self.logged("hero: removed")
        wait_for("the corrected rate", lambda: paid() == 70)
        self.assertEqual(self.count_stored(), [1, 2])

    def test_a_call_waits_for_the_reload_and_names_a_rejected_file(self) -> None:
        self.start("--schemas", "game")
        for number in range(3):
            self.write({"actions/new.lua": f"function run() return {number} end"})
            self.assertEqual(self.call("POST", "/actions/new", {}).json, {"result": number})
        self.write({"actions/sell.lua": "function run() end", "actions/sell.json": '{"args": {"a": {}, "a": {}}}'})
        self.assertRegex(self.call("POST", "/actions/sell", {}).json["detail"],
                         "; the last reload failed: game/actions/sell.json .*duplicate key.*: /args/a$")
        self.assertIn("rejected: idle; the last reload failed: ",
                      self.program("action", "run", "earn", '{"hours":0}', "--url", self.url, status=1))
        self.assertEqual(self.call("POST", "/actions/new", {}).json, {"result": 2})
        self.write({"actions/sell.json": "{}"})
        self.assertNotIn("reload", self.call("POST", "/actions/none", {}).json["detail"])

    def test_a_player_does_not_pay_for_the_wait(self) -> None:
        self.write({"actions/ping.json": '{"players": true}', **{f"lib/part{n}.lua": "return 1" for n in range(1000)}})
        self.start("--schemas", "game")
        self.token = "player:ada"
        (self.game / "lib/part0.lua").unlink()  # The reload of a removal begins only after a second.
        for _ in range(2):
            response = self.call("POST", "/actions/ping", {})
            self.assertEqual(response.status, 200, response)

    def test_files_that_are_removed_while_the_node_is_stopped(self) -> None:
        def restart(folder: str, *removed: str) -> set[str]:
            """Returns the names of the definitions that are stored afterward."""
            self.process.terminate()
            self.process.wait()
            for name in removed:
                (self.game / name).unlink()
            self.start("--schemas", folder, GS_DATA_DIR="data")
            return {*(item["aggregateType"] for item in self.call("GET", "/schema").json["items"]),
                    *(item["name"] for item in self.call("GET", "/actions").json["items"]),
                    *self.call("GET", "/revisions").json["tables"]}

        self.write({"guild.json": "{}", "data/items.csv": "id\nrope\n", "data/.tables": "items",
                    "actions/draft.lua": "function run() end"})
        self.start("--schemas", "game", GS_DATA_DIR="data")
        self.write({"actions/draft.lua": "function +"})
        # The call waits for the end of the reload, which would replace the next PUT's schema with the file's.
        self.assertIn("game/actions/draft.lua:1: ", self.call("POST", "/actions/none", {}).json["detail"])
        self.call("PUT", "/schema/other", {})
        self.call("PUT", "/schema/guild", {"closed": True})  # no longer the file's version
        self.assertEqual(restart("game", "hero.json", "hero.lua", "guild.json", "data/items.csv", "actions/ping.lua",
                                 "actions/draft.lua"), {"earn", "guild", "other"})
        (self.home / "second").mkdir()
        self.assertEqual(restart("second"), {"earn", "guild", "other"})

    def test_ready_means_applied(self):
        self.write({f"actions/a{number}.lua": "function run() end" for number in range(60)})
        self.start("--schemas", "game")
        self.assertEqual(self.count_stored(), [1, 62])

    def test_invalid_start(self):
        self.write({"hero.lua": ")"})
        self.assertIn("game/hero.lua:1: ", self.program("serve", "--dev", "--schemas", "game", status=1))
        self.assertIn("cannot read the directory", self.program("serve", "--dev", "--schemas", "none", status=1))
        self.assertIn("needs --dev", self.program("serve", "--schemas", "game", status=2))

    def test_action_run(self):
        def run(*words, status=0):
            return self.program("action", "run", *words, "--url", self.url, status=status)

        self.start("--schemas", "game")
        ada = self.program("player-id", "auth0|ada").strip()
        self.assertEqual(json.loads(run("ping")), {"result": "pöng"})
        dry_run = json.loads(run("earn", '{"hours":3}', "--player", ada, "--dry-run"))
        self.assertEqual(dry_run["event"]["changes"][0]["aggregateId"], ada)
        self.assertEqual(json.loads(run("earn", '{"hours":2}', "--player", "auth0|ada"))["result"], {"paid": 10})
        self.assertEqual(self.call("GET", "/state/hero/" + ada).json["state"], {"gold": 10})
        for args, message in [('{"hours":0}', "earn was rejected: idle"), ('{"hours":13}', ": lib/pay.lua:2: "),
                              ('{"hours":20}', "too rich"), ("{}", "earn, /hours: 400")]:
            self.assertIn(message, run("earn", args, "--player", ada, status=1))
        self.assertRegex(run("earn", '{"hours":1}', status=1), ": actions/earn.lua:5: .* without --player")
        self.write({"hero.lua": "function check()\n  error('bug')\nend",
                    "actions/leak.lua": "function run() return run end"})
        self.logged("action leak: applied")
        self.assertIn(": hero.lua:2: bug", run("earn", '{"hours":1}', "--player", ada, status=1))
        self.assertIn(": actions/leak.lua: result", run("leak", status=1))
        self.assertIn("404", run("none", status=1))
        for words in (["earn", "[]"], ["earn", "{"], ["a/b"], [], ["ping", "--player", ""]):
            run(*words, status=2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
