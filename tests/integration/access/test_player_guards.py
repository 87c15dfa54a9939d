"""A player's writes displace neither the recorded gains of others, nor their messages in the example game's chat.

usage: test_player_guards.py GLOBALSTATE
"""
import json, pathlib, sys, unittest

from support.builders import op
from support.cluster import Cluster, wait_for
from support.players import patch, player, put_schema

PROGRAM = sys.argv.pop(1)
GUILD = pathlib.Path(__file__).resolve().parents[3] / "examples/market/schemas/guild.json"


class Guards(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node, = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))

    def outcome(self, sub, aggregate, *ops):
        def attempt():
            answer = self.node.patch(aggregate, *ops, bearer=player(sub), headers={"Prefer": "return=minimal"})
            return "ok" if answer.status == 204 else answer.status != 429 and answer.json["code"]
        return wait_for("the player is within its rate limits", attempt)

    def test_counters_of_one_player(self):
        def kill(sub, names, by=1):
            return self.outcome(sub, "world/w", *(op("increment", f"/kills/{name}", by=by) for name in names))

        put_schema(self.node, "world", {
            "fields": {"/kills/*": {"type": "counter", "maxGain": {"by": 100, "perSeconds": 86400}}},
            "access": {"read": ["*"], "write": {"/kills": {"who": ["*"], "ops": ["increment"]}}}})
        patch(self.node, "world/w", op("set", "/name", value="World"))
        self.assertEqual([kill("bob", range(first, first + 256)) for first in range(0, 1024, 256)], ["ok"] * 4)
        for restarts in (False, True):
            if restarts:
                self.assertEqual(self.node.stop(), 0)
                self.node.start()
            self.assertEqual([kill("bob", ["new"]), kill("bob", [0], 100), kill("bob", [1]), kill("ada", ["hers"])],
                             ["too_large", "rule_violated", "ok", "ok"])

    def test_chat_of_the_example(self):
        put_schema(self.node, "guild", json.loads(GUILD.read_text()))
        news, line = {"from": "server", "key": "welcome"}, {"from": "bob", "key": "m1"}
        patch(self.node, "guild/owls", op("add", "/members", value="bob"), op("append", "/chat", value=news))
        for ops in ([op("append", "/chat", values=[line] * 2)], [op("append", "/chat", value=line)] * 2,
                    [op("append", "/chat", value=news)]):
            self.assertEqual(self.outcome("bob", "guild/owls", *ops), "rule_violated")
        self.assertEqual(self.outcome("bob", "guild/owls", op("append", "/chat", value=line)), "ok")
        self.assertEqual(self.node.state("guild/owls")["chat"], [news, line])


if __name__ == "__main__":
    unittest.main(verbosity=2)
