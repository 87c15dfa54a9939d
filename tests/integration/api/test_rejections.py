"""What support reads about a player: rejected calls with their bounds and erasure, events and timers.

usage: test_rejections.py GLOBALSTATE
"""
import sys
import unittest

from support.cluster import Cluster, wait_for
from support.http_client import token
from support.players import player, player_id, put_schema, succeed

PROGRAM = sys.argv.pop(1)
PAY = """for _, id in ipairs({"rich", args.id}) do
    ctx.change("base", id, {{op = "increment", path = "/gold", by = id == "rich" and 5 or -5}})
  end"""


def define(node, name, body):
    source = f"function run(ctx, args) -- strict: accept\n{body}\nend"
    succeed(node.call("PUT", "/actions/" + name, {"source": source, "players": True}))


def call(node, sub, action="deny", **args):
    return node.call("POST", "/actions/" + action, args, bearer=player(sub))


def rejections(node, sub, query="", bearer=None):
    return succeed(node.call("GET", f"/audit?subject=player:{sub}{query}", bearer=bearer)).json.get("rejections", [])


def reasons(node, sub):
    return [each.get("reason") or each["code"] for each in rejections(node, sub)]


class Rejections(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west", "us-east"], GS_RATE_PLAYER="0",
                                                    GS_RATE_SUBJECT="0"))
        cls.eu, cls.us = cls.cluster
        put_schema(cls.eu, "base", {"fields": {"/gold": {"type": "counter", "min": 0}}})
        define(cls.eu, "deny", "ctx.reject(args.why)")
        define(cls.eu, "crash", "error('SOURCE')")
        define(cls.eu, "pay", PAY)
        cls.cluster.wait_converged()

    def test_only_the_serving_region_has_the_action_and_the_reason(self):
        self.assertEqual(call(self.us, "ada", why="<b>busy</b>").status, 422)
        (found,) = rejections(self.us, "ada")
        self.assertEqual([found[name] for name in ("action", "code", "reason", "count")],
                         ["deny", "guard_failed", "<b>busy</b>", 1])
        self.assertEqual(rejections(self.us, player_id("ada"), "&kind=refusal"), [found])
        for query in ("&kind=write", "&target=/state", "&cursor=1", "&since=2099-01-01T00:00:00Z",
                      "&until=2001-01-01T00:00:00Z"):
            self.assertEqual(rejections(self.us, "ada", query), [], query)
        self.assertEqual(rejections(self.eu, "ada"), [])
        self.assertEqual(self.us.call("GET", "/actions/deny/errors").json, {"items": []})

    def test_a_ban_and_a_servers_call_count_but_not_a_dry_run_or_a_token_that_may_not_call(self):
        path = "/actions/deny?player=" + player_id("kim")
        self.eu.call("POST", path, {"why": "served"})
        self.eu.call("POST", path + "&dryRun=true", {"why": "tried"})
        for bearer in (token("a", "state:read"), token("b", "events:write"), token("c", aggregates=["base/*"])):
            self.assertEqual(self.eu.call("POST", path, {"why": "planted"}, bearer=bearer).status, 403)
        succeed(self.eu.call("POST", "/subjects/player:kim/ban", {"reason": "cheating"}))
        call(self.eu, "kim", why="late")
        self.assertEqual(reasons(self.eu, "kim"), ["banned", "served"])

    def test_a_violated_rule_names_its_aggregate_and_details_need_scopes(self):
        self.assertNotIn(b"poor", call(self.eu, "lu", "pay", id="poor").body)
        call(self.eu, "lu", "crash")
        crashed, violated = rejections(self.eu, "lu")
        self.assertIn("SOURCE", crashed["detail"])
        (failure,) = self.eu.call("GET", "/actions/pay/errors").json["items"]
        for each in (violated, failure):
            self.assertEqual((each["aggregate"], "-5" in each["detail"]), ("base/poor", True))
        wait_for("the last error", lambda: b"(in base/poor)" in self.eu.call("GET", "/actions").body)
        for scopes, shown in (("audit:read", [False, False]), ("audit:read state:read", [False, True])):
            self.assertEqual(["detail" in each for each in rejections(self.eu, "lu", bearer=token("s", scopes))], shown)
        self.assertEqual(rejections(self.eu, "lu", bearer=token("s", aggregates=["base/*"])), [])

    def test_a_player_has_twenty_and_repetitions_displace_nothing(self):
        call(self.eu, "calm", why="once")
        for number in range(25):
            call(self.eu, "wild", why=f"r{number}")
        for _ in range(30):
            call(self.eu, "wild", why="r10")
        self.assertEqual(reasons(self.eu, "wild"), ["r10"] + [f"r{n}" for n in range(24, 4, -1) if n != 10])
        self.assertEqual(rejections(self.eu, "wild")[0]["count"], 31)
        self.assertEqual(reasons(self.eu, "calm"), ["once"])

    def test_the_oldest_of_all_players_make_room(self):
        action, players, client = "a" * 128, 21000, self.us.client()  # each takes more than 400 bytes of the 8 MiB
        self.addCleanup(client.close)
        define(self.us, action, "ctx.reject(string.rep('x', 128))")
        for number in range(players):
            self.assertEqual(client.call("POST", f"/actions/{action}?player={player_id(str(number))}", {}).status, 422)
        self.assertEqual([len(rejections(self.us, str(n))) for n in (0, players // 2, players - 1)], [0, 1, 1])

    def test_an_erasure_removes_them_in_every_region(self):
        for id in ("n1", "named", "broke"):
            succeed(self.eu.call("PUT", "/state/note/" + id, {"a": 1}))
        self.cluster.wait_converged()
        for node in self.cluster:
            for sub, why in (("gone", "any"), ("named", "any"), ("bob", "by " + player_id("gone")), ("bob", "n1"),
                             ("bob", "n12")):
                call(node, sub, why=why)
        call(self.us, "bob", "pay", id="broke")
        self.assertEqual(len(rejections(self.us, "bob")), 4)
        succeed(self.eu.call("POST", "/subjects/player:gone/erase", {}))
        for id in ("n1", "named", "broke"):
            succeed(self.us.call("POST", f"/state/note/{id}/erase", {"reason": "request"}))
        self.cluster.wait_converged()
        for node in self.cluster:
            self.assertEqual([reasons(node, sub) for sub in ("gone", "named", "bob")], [[], [], ["n12"]])

    def test_events_and_timers_are_found_by_player_and_events_by_id(self):
        def found(query, bearer=None):
            return succeed(self.eu.call("GET", "/history?" + query, bearer=bearer)).json["events"]

        put_schema(self.eu, "farm", {"writes": "home"})
        define(self.eu, "reap", 'ctx.change("farm", ctx.player, {{op = "increment", path = "/rye", by = 1}})')
        define(self.eu, "sow", """ctx.change("farm", ctx.player, {{op = "increment", path = "/seeds", by = 1}})
            ctx.schedule("farm", ctx.player, args.key, "reap", {}, ctx.now + args.ms)""")
        wait_for("homes", lambda: self.eu.call("GET", "/state/farm/x/home").json.get("agreed"))
        first = succeed(call(self.eu, "eve", "sow", key="late", ms=10 ** 8)).json["eventId"]
        succeed(call(self.eu, "other", "sow", key="foreign", ms=10 ** 8))
        succeed(self.eu.call("POST", "/actions/sow?player=" + player_id("eve"), {"key": "now", "ms": 0}))
        wait_for("the timer's run", lambda: len(found("subject=player:eve")) == 3)
        self.assertEqual([each["actor"] for each in found("subject=player:" + player_id("eve"))],
                         ["gs.timer", "tester", "player:eve"])
        timers = self.eu.call("GET", "/timers?player=" + player_id("eve")).json["items"]
        self.assertEqual([each["key"] for each in timers], ["late"])
        self.assertEqual([each["eventId"] for each in found("eventId=" + first)], [first])
        self.assertEqual(found("eventId=" + first, token("s", aggregates=["base/*"])), [])
        self.assertEqual(found(f"eventId={first}0000") + found(f"eventId={first}&eventType=reap"), [])
        self.assertEqual(self.eu.call("GET", "/history?eventId=x").status, 400)
        succeed(self.eu.call("POST", "/subjects/player:eve/erase", {}))
        self.assertEqual(found("subject=player:eve"), [])
        self.assertEqual(found("eventId=" + first)[0]["actor"], "(erased)")


if __name__ == "__main__":
    unittest.main()
