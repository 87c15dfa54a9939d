"""Where releases 0.4 and 0.5 contradict each other, a warning names the explicit choice that restores 0.4.

usage: test_choices.py GLOBALSTATE"""
import json
import subprocess
import unittest
from typing import Any

from support.backends import write_folder
from support.builders import assign, op
from support.http_client import token
from test_action_files import PROGRAM, Case

NO_DELETE = """function check(before, after, event)
  for _, op in ipairs(event.ops) do
    %s op.op == "delete" then return "mail is permanent" end
  end
end"""
KEEPS_KEYS = """function check(before, after, event)
  for key in pairs(before and event.actor:find("^player:") and before.notes or {}) do
    if (after.notes or {})[key] == nil then return "a player cannot remove notes" end
  end
end"""


class Choices(Case):
    def warnings(self, files: dict[str, Any], *flags: str) -> str:
        """Applies the files, and returns the standard error."""
        write_folder(self.game, files)
        done = subprocess.run([PROGRAM, "schema", "apply", "game", "--url", self.url, *flags], env=self.environment,
                              cwd=self.home, capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 0, done)
        return done.stderr

    def patch(self, *ops: Any, bearer: str = "") -> int:
        return int(self.client.call("PATCH", "/state/hero/ada", {"ops": ops}, bearer=bearer).status)

    def test_a_branch_for_update_lets_a_put_mark_a_mail_as_read(self) -> None:
        def put(*mails: Any) -> int:
            return int(self.call("PUT", "/state/hero/ada", {"mail": [{"id": 1}, *mails]}).status)

        self.start()
        schema = {"hero.json": {"fields": {"/mail": {"type": "log"}}}}
        self.assertRegex(self.warnings(schema | {"hero.lua": NO_DELETE % "if"}), 'game/hero.lua:3: .* for "update"')
        self.patch(op("append", "/mail", values=[{"id": 1}, {"id": 2, "read": False}]))
        self.assertEqual(put({"id": 2, "read": True}), 422)
        self.assertEqual(self.warnings(schema | {"hero.lua": NO_DELETE % 'if op.op == "update" then elseif'}), "")
        self.assertEqual([put({"id": 2, "read": True}), put()], [200, 422])
        accepted = (NO_DELETE % "if").replace('permanent" end', 'permanent" end -- strict: accept')
        self.assertEqual(self.warnings(schema | {"hero.lua": accepted}, "--strict"), "")
        self.assertEqual(self.warnings({"hero.json": {}, "hero.lua": NO_DELETE % "if"}), "")

    def test_a_value_type_keeps_a_name_a_string(self) -> None:
        def apply(**members: Any) -> str:
            return self.warnings({"hero.json": json.dumps({
                "fields": {"/profile/name": {"type": "register", "maxLength": 5, **members}},
                "access": {"write": {"/profile": {"who": ["id"], "ops": ["set"]}}}}, indent=1)})

        def statuses() -> list[int]:
            return [self.patch(assign("/profile/name", value)) for value in ("Ada", None, 7, True, ["a"], "Adalbert")]

        self.start()
        self.assertEqual((apply(), statuses()), ("", [200, 200, 422, 422, 422, 422]))
        self.assertEqual((apply(maxBytes=9), statuses()), ("", [200, 200, 200, 200, 200, 422]))
        self.assertEqual((apply(value="string"), statuses()), ("", [200, 422, 422, 422, 422, 422]))

    def test_a_check_keeps_a_group_from_removing_keys(self) -> None:
        def statuses() -> list[int]:
            self.patch(op("add", "/members", value="bob"), assign("/notes", {"a": 1, "b": 1}))
            return [self.patch(assign("/notes", notes), bearer="player:bob") for notes in ({"a": 2, "b": 2}, {"a": 3})]

        self.start()
        schema = {"hero.json": {"fields": {"/members": {"type": "set"}, "/notes": {"type": "map"}},
                                "access": {"write": {"/notes": {"who": ["/members"], "ops": ["set"]}}}}}
        self.warnings(schema | {"hero.lua": "function check() end"})
        self.assertEqual(statuses(), [204, 204])
        self.warnings(schema | {"hero.lua": KEEPS_KEYS})
        self.assertEqual((statuses(), self.patch(assign("/notes", {}))), ([204, 422], 200))

    def test_a_jwt_without_scopes_in_development(self) -> None:
        self.start()
        self.assertEqual([self.patch(assign("/n", 1), bearer=bearer) for bearer in ("player:ada", token("tests", ""))],
                         [403, 403])
        self.assertEqual(self.patch(assign("/n", 1)), 200)


if __name__ == "__main__":
    unittest.main()
