"""A check sees an edited log entry as `update` if it handles that operation, and otherwise as `delete` and `append`.

usage: test_checked_edits.py GLOBALSTATE
"""
import itertools
import sys
import unittest
from typing import Any

from support.builders import assign, op
from support.cluster import Cluster
from support.forwarder import Network
from support.players import put_schema, succeed
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
IDS = itertools.count()
FIELDS = {"/box/mail": {"type": "log", "keep": 9}}
CAP = 'if op.op == "append" then for _, mail in ipairs(op.values) do if mail.gold > 10 then return "cap" end end end '
ACTION = """function run(ctx, args)
  ctx.change(args.type, "a", {{op = "set", path = "/box/mail",
    value = {{id = 1, gold = 1}, {id = 2, gold = args.gold}}}})
end"""
NO_DELETE = 'if op.op == "delete" then return "deleted" end '


def schema(body: str) -> dict[str, Any]:
    return {"fields": FIELDS,
            "check": f"function check(before, after, event) for _, op in ipairs(event.ops) do {body} end end"}


def mails(gold: int) -> list[dict[str, int]]:
    return [{"id": 1, "gold": 1}, {"id": 2, "gold": gold}]


class CheckedEdits(unittest.TestCase):
    node: Any

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))["eu-west"]
        succeed(cls.node.call("PUT", "/actions/edit", {"source": ACTION}))

    def begin(self, body: str) -> None:
        self.type = f"t{next(IDS)}"
        self.key = self.type + "/a"
        self.node.write(self.key, op("append", "/box/mail", values=mails(2)))
        put_schema(self.node, self.type, schema(body))

    def edit(self, gold: int) -> set[str]:
        """Edits the second mail in each way but `update`, to amounts from `gold` on. Returns the outcomes."""
        path = "/state/" + self.key
        args = {"type": self.type, "gold": gold}
        responses = [self.node.call("POST", "/actions/edit?dryRun=true", args),
                     self.node.call("PUT", path, {"box": {"mail": mails(gold)}}),
                     self.node.patch(self.key, assign("/box/mail", mails(gold + 1))),
                     self.node.patch(self.key, assign("/box", {"mail": mails(gold + 2)}))]
        return {each.json["violations"][0]["detail"] if each.json.get("violations") else each.json.get("code", "ok")
                for each in responses}

    def update(self, gold: int) -> dict[str, Any]:
        entry = self.node.call("GET", f"/state/{self.key}/entries?path=/box/mail").json["entries"][1]["id"]
        return op("update", "/box/mail", id=entry, value=mails(gold)[1])

    def assert_caps(self, body: str) -> None:
        with self.subTest(body):
            self.begin(body)
            self.assertEqual((self.edit(3), self.edit(5000)), ({"ok"}, {"cap"}))
            self.assertEqual(self.node.call("GET", "/events/" + self.key).json["events"][-1]["ops"][0]["op"], "update")

    def test_a_check_of_appends_covers_edits(self) -> None:
        for more in ("", '-- op.op == "update"\n', 'if event.eventType == "update" then return "update" end ',
                     "local update = ({update = 1})[event.eventType] or after.update ",
                     'if op.op ~= "append" and op.op ~= "delete" then return "unknown: " .. op.op end ',
                     "local on = {append = type, delete = type} on[op.op](op) "):
            self.assert_caps(more + CAP)

    def test_a_check_that_handles_update_receives_it(self) -> None:
        for body in ('if op.op == "update" and op.value.gold > 10 then return "cap" end',
                     'if op.op:match("^upd") and op.value.gold > 10 then return "cap" end',
                     'local on = {} function on.update() return op.value.gold > 10 end '
                     'if on[op.op] and on[op.op]() then return "cap" end'):
            self.assert_caps(NO_DELETE + body)
        self.begin('local name = op.op\nif name == "update" then\nelseif name == "delete" then return "deleted" end')
        self.assertEqual(self.edit(3), {"ok"})

    def test_a_requested_update_keeps_its_form(self) -> None:
        self.begin(NO_DELETE)
        self.node.write(self.key, self.update(3))
        self.assertEqual(self.edit(4), {"deleted"})
        self.begin('if op.op == "update" and op.value.gold > 10 then return "cap" end')
        self.node.write(self.key, self.update(5000), status=422)

    def test_a_requested_update_hides_no_other_edit(self) -> None:
        self.begin(CAP)
        self.node.write(self.key, op("append", "/other", values=mails(2)))
        self.node.write(self.key, self.update(2), assign("/other", mails(5000)), status=422)

    def test_a_check_of_any_value_covers_edits(self) -> None:
        self.assert_caps('if op.value and op.value.gold > 10 then return "cap" end')
        self.begin('if op.value then assert(op.value.gold <= 10) end')
        self.assertEqual(self.edit(3), {"ok"})
        self.assertNotIn("ok", self.edit(5000))

    def test_members_of_the_replacement(self) -> None:
        self.begin('local new = event.ops[2] return table.concat({op.op, op.count, new.op, #new.values, new.keep, '
                   'tostring(new.restoredAt)}, " ")')
        self.assertEqual(self.edit(3), {"delete 1 append 1 9 nil"})

    def test_the_limit_on_steps_applies(self) -> None:
        self.begin("while true do end")
        outcome, = self.edit(3)
        self.assertIn("steps was exceeded", outcome)

    def test_backtest(self) -> None:
        self.begin("")
        self.assertEqual(self.edit(9), {"ok"})
        found = succeed(self.node.call("POST", "/rules/check", {"type": self.type, "schema": schema(CAP)})).json
        self.assertEqual([each["event"]["ops"][0]["value"]["gold"] for each in found["first"]], [11])

    def test_concurrent_edits_that_were_accepted_are_no_violation(self) -> None:
        network = Network()
        cluster = self.enterContext(Cluster(PROGRAM, regions=["eu-west", "us-east"], network=network))
        self.node, other = cluster
        cluster.wait_linked()
        crowded = 'if after.a and after.b then return "both" end '
        edits = []
        for body in (NO_DELETE, 'if not ({set = 1, append = 1, delete = 1})[op.op] then return "unknown" end', crowded):
            self.begin(body)
            edits.append((self.key, self.update(3) if body == NO_DELETE else assign("/box/mail", mails(3))))
        cluster.wait_converged()
        network.isolate("us-east")
        for key, _ in edits:
            other.write(key, assign("/a", 1))
        for key, edit in edits:
            self.node.write(key, edit, assign("/b", 1))
        network.heal()
        found = wait_for("the last violation", lambda: self.node.call("GET", "/violations").json["items"], 120)
        self.assertEqual([each["aggregateType"] for each in found], [self.type])


if __name__ == "__main__":
    unittest.main()
