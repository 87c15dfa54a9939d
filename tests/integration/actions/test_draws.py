"""A player can neither get another draw nor take back a stake.

usage: test_draws.py GLOBALSTATE"""
import json
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

from support import http_client
from support.builders import assign, increment, op
from support.calls import NUMBERS, Case, define, history
from support.cluster import Cluster
from support.forwarder import Network
from support.players import player, player_id, put_schema, succeed
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
ROLL = "local roll = ctx.random(1 << 50) "
SETTINGS = {"GS_RATE_PLAYER": "0", "GS_PLAYER_AGGREGATE_BYTES": "1000"}


class OneNode(Case):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=(EU,), **SETTINGS))[EU]
        put_schema(cls.node, "hero", {"writes": "home", "check": """function check(before, after, event)
            if after and after.bad then return 'rolled ' .. after.bad end end"""})
        wait_for("homes", lambda: cls.node.call("GET", "/schema/hero").json["homes"]["agreed"])

    def test_a_failed_call_leaves_its_draw_to_the_next(self):
        path = define(self.node, """if args.fault == 'early' then ctx.reject('early') end
            if args.fault == 'skip' then return ctx.create('item', {n = 1}) end """ + ROLL + """
            if args.fault == 'error' then error('rolled ' .. roll) end
            if args.fault == 'reject' then ctx.reject('late') end
            if args.fault == 'rule' then ctx.change('hero', 'h', {set('/bad', roll)}) end
            if args.fault == 'guard' then ctx.change('hero', 'h', {{op = 'require', path = '/n', min = 1}}) end
            return {roll = roll, item = ctx.create('item', {n = 1})}""", players=True)
        ada = f"?player={player_id('ada')}"

        def peek(query):
            return int(self.node.call("POST", path + query, {"fault": "error"}).json["detail"].split("rolled ")[1])

        rolls, items = set(), []
        for fault in ("error", "reject", "rule", "guard"):
            first = peek(ada)
            self.assertEqual(self.node.call("POST", path, {"fault": fault}, bearer=player("ada")).status, 422)
            self.assertEqual(self.node.call("POST", path + ada, {"fault": "early"}).status, 422)
            items += [succeed(self.node.call("POST", path + ada, {"fault": "skip"})).json["result"] for _ in range(2)]
            rolls |= {peek(f"?player={player_id('bob')}") + len(rolls), peek(""), peek(""), peek(ada + "&dryRun=true")}
            result = succeed(self.node.call("POST", path, {"other": fault}, bearer=player("ada"))).json["result"]
            self.assertEqual(result["roll"], first)
            rolls.add(first)
            items.append(result["item"])
        self.assertEqual((len(rolls), len(set(items))), (20, 12))

    def test_an_action_can_declare_that_a_failed_call_draws_anew(self):
        def count_rolls(redraw):
            source = "function run(ctx) " + ROLL + "error('rolled ' .. roll) end"
            succeed(self.node.call("PUT", "/actions/match", {"source": source, "redraw": redraw}))
            return len({self.node.call("POST", f"/actions/match?player={player_id('ada')}", {}).json["detail"]
                        for _ in range(4)})

        self.assertEqual([count_rolls(redraw) for redraw in (False, True, False)], [1, 4, 1])
        response = self.node.call("PUT", "/actions/match", {"source": "function run() end", "redraw": 1})
        self.assertEqual((response.status, response.json["field"]), (400, "/redraw"))

    def test_a_success_without_changes_uses_up_its_draw(self):
        path = define(self.node, ROLL + "return roll", players=True)
        rolls = {self.node.call("POST", path, {}, bearer=player("ada")).json["result"] for _ in range(3)}
        self.assertEqual(len(rolls), 3)

    def test_failures_leave_one_record_that_only_an_administrator_can_read(self):
        path = define(self.node, ROLL + "if args.fails then ctx.reject('no') end", players=True)
        server = http_client.token(scope="state:read events:read")

        def records(bearer=None):
            events = succeed(self.node.call("GET", "/events?limit=1000", bearer=bearer)).json["events"]
            return [event for event in events if "gs.draw" in json.dumps(event)]

        before = len(records())
        for _ in range(5):
            self.assertEqual(self.node.call("POST", path, {"fails": True}, bearer=player("ada")).status, 422)
        [event] = records()[before:]
        name = "gs.draw/" + event["aggregateId"]
        seed = self.node.state(name)["seed"]
        self.assertNotIn(player_id("ada"), json.dumps(event))
        self.assertNotIn("player:", json.dumps(event))
        for route in (f"/state/{name}", f"/state/{name}/export", "/state/gs.draw", "/events?limit=1000",
                      f"/events/{name}", "/events?aggregateType=gs.draw", "/events?eventType=gs.draw"):
            for bearer in (server, player("ada")):
                self.assertNotIn(seed.encode(), self.node.call("GET", route, bearer=bearer).body, route)
        succeed(self.node.call("POST", path, {}, bearer=player("ada")))
        self.assertEqual(self.node.call("GET", "/state/" + name).status, 404)

    def test_an_erasure_ends_a_failed_draw(self):
        path = define(self.node, ROLL + "error('rolled ' .. roll)") + "?player=" + player_id("gone")
        first = {self.node.call("POST", path, {}).json["detail"] for _ in range(2)}
        succeed(self.node.call("POST", "/subjects/player:gone/erase", {}))
        second = {self.node.call("POST", path, {}).json["detail"] for _ in range(2)}
        self.assertEqual((len(first), len(second), len(first | second)), (1, 1, 2))

    def test_a_timer_that_fails_keeps_its_draw(self):
        put_schema(self.node, "gate", {})
        fire = define(self.node, ROLL + """if not ctx.read('gate', 'g') then error('rolled ' .. roll) end
            ctx.change('hero', 't', {set('/roll', roll)})""").split("/")[2]
        self.node.write("hero/t", assign("/n", 1))
        self.result(f"ctx.schedule('hero', 't', 'k', '{fire}', {{}}, ctx.now)", query="?player=" + player_id("ada"))
        error = wait_for("a failure", lambda: self.node.call("GET", "/timers").json["items"][0]["lastError"])
        self.node.write("gate/g", assign("/open", True))
        self.assertIn(f"rolled {wait_for('the retry', lambda: self.node.state('hero/t').get('roll'), 90)}", str(error))

    def test_a_full_aggregate_fails_no_single_outcome(self):
        """The first bad outcome is written beyond the limit. Then every outcome fails, until there is room again."""
        path = define(self.node, """if args.free then return 'no draw' end
            ctx.random(2)
            local outcome = args.wins and add('/gold', 1) or set({'junk', args.name}, string.rep('x', 99))
            ctx.change('hero', ctx.player, {outcome})""", players=True)
        hero = "hero/" + player_id("eve")
        self.node.write(hero, increment("/gold"), assign("/pad", "x" * 950))

        def call(**args):
            return self.node.call("POST", path, args, bearer=player("eve"))

        succeed(call(name="a"))
        for args in ({"name": "b"}, {"wins": True}):
            self.assert_problem(call(**args), "too_large", "GS_PLAYER_AGGREGATE_BYTES")
        succeed(call(free=True))
        self.node.write(hero, op("unset", "/junk"))
        succeed(call(wins=True))
        succeed(call(name="c"))
        self.assertEqual(list(self.node.state(hero)["junk"]), ["c"])

    def test_many_players_cannot_overgrow_an_aggregate_without_limit(self):
        path = define(self.node, ROLL + "ctx.change('wall', 'w', {set({ctx.player}, string.rep('x', 200))})",
                      players=True)
        statuses = [self.node.call("POST", path, {}, bearer=player(f"p{i}")).status for i in range(12)]
        self.assertEqual(statuses[-1], 422)
        self.assertLess(len(json.dumps(self.node.state("wall/w"))), 2300)
        both = define(self.node, ROLL + "for _, id in ipairs({'a', 'b'}) do "
                      "ctx.change('wall', id, {set('/text', string.rep('x', 1100))}) end", players=True)
        self.assert_problem(self.node.call("POST", both, {}, bearer=player("ada")), "too_large")


class Budget(unittest.TestCase):
    def test_a_player_pays_for_the_records_of_calls_that_change_nothing(self):
        with Cluster(PROGRAM, regions=(EU,), GS_PLAYER_WRITE_BYTES="2000", **SETTINGS) as cluster:
            path = define(cluster[EU], ROLL + "if args.fails then ctx.reject('no') end", players=True)

            def statuses(failures):
                return [cluster[EU].call("POST", path, {"fails": each}, bearer=player("ada")).status
                        for each in failures]

            self.assertEqual(statuses([True] * 20), [422] * 20)
            self.assertEqual(statuses([False, True] * 6)[-1], 429)


class Regions(Case):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=(EU, US), network=Network(), **SETTINGS))
        cls.cluster.wait_linked()
        cls.node = cls.cluster[EU]
        put_schema(cls.node, "hero", {"writes": "home",
                                      "access": {"write": {"/gold": {"who": ["id"], "ops": ["set"]}}}})
        put_schema(cls.node, "fund", {"fields": {"/gold": {"type": "bounded_counter", "min": 0}}})
        wait_for("homes", lambda: all(
            node.call("GET", "/state/hero/x/home").json.get("agreed") for node in cls.cluster), 60)
        cls.duel = define(cls.node, """if ctx.read('hero', ctx.player).gold < 10 then ctx.reject('no_gold') end
            ctx.change('hero', ctx.player, {set('/lost', ctx.random(1))})
            ctx.change(args.type, args.id, {add('/gold', -1)})""", players=True)
        cls.bank = define(cls.node, "ctx.change('hero', args.id, {set('/gold', ctx.random(1))})", players=True)

    def race(self, kind, reason, second):
        """Sends the second write while a lost duel waits for another region. Returns the hero's last two events, or
        None if a stalled machine has let the duel time out."""
        name = f"duelist{next(NUMBERS)}"
        hero, network = player_id(name), self.cluster.network
        self.node.call_linked("PUT", f"/state/hero/{hero}", {"gold": 10})
        self.cluster[US].call_linked("PATCH", f"/state/{kind}/{name}", {"ops": [increment("/gold", 10)]})
        self.cluster.wait_converged()
        wait_for("no earlier write is counted as waiting",
                 lambda: not self.node.metric(f'gs_commands_waiting{{reason="{reason}"}}'))
        network.delay_all(0.15)
        with ThreadPoolExecutor(1) as pool:
            duel = pool.submit(self.node.call, "POST", self.duel, {"type": kind, "id": name}, {"Wait": "5000"},
                               player(name))
            wait_for("the duel waits", lambda:
                     duel.done() or self.node.metric(f'gs_commands_waiting{{reason="{reason}"}}'))
            response = second(hero, player(name))
        network.delay_all(0)
        self.assertNotEqual(duel.result().json.get("reason"), "no_gold")
        failures = [each for each in (duel.result(), response) if each.status >= 300]
        if failures:
            self.assertIn(failures[0].json["code"], ("home_unreachable", "insufficient_rights"), failures)
            return None
        self.cluster.wait_converged()
        return [each["eventType"] for each in history(self.node, "hero/" + hero)[-2:]]

    def test_later_writes_wait_for_the_call(self):
        eu, us = self.cluster
        for kind, reason, second in (
                ("hero", "homes", lambda hero, token: eu.call("POST", self.bank, {"id": hero}, bearer=token)),
                ("fund", "rights", lambda hero, token: eu.patch("hero/" + hero, assign("/gold", 0), bearer=token)),
                ("hero", "homes", lambda hero, token: eu.call("POST", self.bank, {"id": hero}, bearer=player("pal"))),
                ("hero", "homes", lambda hero, token: eu.call("DELETE", "/state/hero/" + hero)),
                ("hero", "homes", lambda hero, token: us.call("POST", self.bank, {"id": hero}, bearer=token))):
            events = wait_for("both writes succeed", lambda: self.race(kind, reason, second), 120)
            self.assertEqual(events[0], self.duel.split("/")[2])

    def test_two_calls_that_have_drawn_do_not_wait_for_each_other(self):
        path = define(self.node, """ctx.random(2)
            for _, id in ipairs(args.ids) do ctx.change('hero', id, {add('/n', 1)}) end""", players=True)
        ids = [player_id("ann"), player_id("ben"), "far"]

        def both_succeed():
            self.cluster[US].call_linked("PATCH", "/state/hero/far", {"ops": [increment("/n")]})
            self.cluster.network.delay_all(0.05)
            with ThreadPoolExecutor(4) as pool:
                responses = list(pool.map(lambda name: self.node.call("POST", path, {"ids": ids}, bearer=player(name)),
                                          ("ann", "ben") * 2))
            self.cluster.network.delay_all(0)
            return all(response.status == 200 for response in responses)

        wait_for("the calls succeed", both_succeed, 60)


if __name__ == "__main__":
    unittest.main(verbosity=2)
