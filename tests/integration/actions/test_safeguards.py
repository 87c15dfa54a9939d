"""An action has the safeguards of other writes: `once` names, and a whole state that is saved as by a PUT.

usage: test_safeguards.py GLOBALSTATE, with the seed in TEST_SEED"""
import copy
import itertools
import os
import random
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

from support.builders import assign, increment, op
from support.calls import Case, define, history
from support.cluster import Cluster, assert_equal_digests, assert_replicated
from support.forwarder import Network
from support.players import player, player_id, put_schema, succeed
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
SEED = int(os.environ.get("TEST_SEED", "1"))
EU, US = "eu-west", "us-east"
CLAIM = """local paid = json.list()
    for _, tier in ipairs(args.tiers) do
        if ctx.change('hero', args.id, {add('/gems', 10)}, {once = tier}) then
            paid[#paid + 1] = tier
            ctx.change('stats', args.id, {add('/chests', 1)})
        end
    end
    return paid"""


def give_homes(cluster, schema):
    put_schema(cluster[EU], "hero", {"writes": "home", **schema})
    wait_for("homes", lambda: all(node.call("GET", "/state/hero/x/home").json.get("agreed") for node in cluster), 60)


class OneNode(Case):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(PROGRAM, regions=(EU,)))
        cls.node = cluster[EU]
        give_homes(cluster, {"closed": True, "fields": {
            "/gems": {"type": "counter"}, "/coins": {"type": "bounded_counter", "min": 0, "initial": 5}}})

    def claim(self, id, *tiers):
        return succeed(self.run_body(CLAIM, {"id": id, "tiers": tiers})).json

    def test_each_name_pays_once(self):
        first = self.claim("a", 1, "2", "r-7", 2)
        self.assertEqual(first["result"], [1, "2", "r-7"])
        self.assertEqual(self.claim("a", "1", 2, "r-7"), {"result": []})
        self.assertTrue(self.node.patch("hero/a", increment("/gems"), once="r-7").json["alreadyApplied"])
        self.node.write("hero/a", increment("/gems"), once="3")
        self.assertEqual(self.claim("a", 3, 4)["result"], [4])
        self.assertEqual(self.node.state("hero/a"), {"coins": 5, "gems": 41})
        self.assertEqual(self.node.state("stats/a"), {"chests": 4})
        used = self.result("return {ctx.used('hero', 'a', 2), ctx.used('hero', 'a', 5), ctx.used('hero', 'z', 2)}")
        self.assertEqual(used, [True, False, False])
        succeed(self.node.call("POST", "/rollback", {"events": [first["eventId"]]}))
        self.assertEqual(self.claim("a", 1, 2, 3, 4, "r-7")["result"], [1, 2, "r-7"])
        succeed(self.node.call("DELETE", "/state/hero/a"))
        self.assertEqual(self.claim("a", 1, 2, "r-7")["result"], [])

    def test_no_change_of_a_call_is_lost_silently(self):
        split = "".join(f"ctx.change('hero', 'c', {{add('/gems', {by})}}, {{once = 'r'}}) " for by in (1, 2))
        self.assert_problem(self.run_body(split), "rule_failed", "one ctx.change")
        save = "ctx.change('saved', 's', {set('', {n = 1})}) "
        overwritten = self.run_body("ctx.change('saved', 's', {add('/gold', -5)})\n" + save)
        self.assert_problem(overwritten, "rule_failed", "line 2: this set would discard the call's earlier change of")
        self.assertNotIn("warning", succeed(self.run_body(save + "ctx.change('saved', 's', {add('/gold', 5)})")).json)

    def test_a_saved_copy_must_have_the_earlier_changes(self):
        put_schema(self.node, "copier", {"fields": {"/gold": {"type": "counter"}, "/deck": {"type": "list"}}})
        before = {"gold": 100, "bag": {"axe": 1, "bow": 2}, "run": {"floor": 3}, "deck": ["a", "b"]}
        draw = "local deck = table.copy(hero.deck) change({op = 'delete', path = '/deck', index = 0}) "
        head = """local hero = ctx.read('copier', 'c') local a, b = table.copy(hero), table.copy(hero)
            local function change(op) ctx.change('copier', 'c', {op}) end """
        for code, after in (
                ("change(add('/gold', -50)) a.n = 1 change(set('', a))", None),
                ("change(add('/gold', -50)) a.gold = a.gold + 10 change(set('', a))", None),
                ("change({op = 'unset', path = '/bag/axe'}) change(set('/bag', a.bag))", None),
                ("change(set('/bag/bow', 1)) a.bag.gem = 1 change(set('/bag', a.bag))", None),
                ("a.gold = 50 change(set('', a)) b.n = 1 change(set('', b))", None),
                ("a.bag.axe = nil change(set('', a)) b.n = 1 change(set('', b))", None),
                ("for _, item in ipairs{'gem', 'cap'} do local bag = table.copy(hero.bag) "
                 "bag[item] = 1 change(set('/bag', bag)) end", None),
                ("a.bag.gem = 1 change(set('/bag', a.bag)) a.bag.gem = nil change(set('/bag', a.bag))", {}),
                ("a.run.n = 1 change(set('/run', a.run)) b = table.copy(a.run) b.floor = 4 change(set('/run', b))",
                 {"run": {"floor": 4, "n": 1}}),
                ("a.bag.axe, b.bag.gem = 0, 1 change(set('/bag', a.bag)) change(set('/bag', b.bag))", None),
                ("change(add('/box/gem', 1)) b = table.copy(hero.box or {}) b.n = 1 change(set('/box', b))", None),
                (draw + "deck[3] = 'z' change(set('/deck', deck))", None),
                (draw + "table.remove(deck, 1) deck[2] = 'z' change(set('/deck', deck))", {"deck": ["b", "z"]}),
                (draw + "change(set('/deck', table.copy({'a', 'b'})))", {}),
                ("change({op = 'insert', path = '/deck', index = 0, values = {'z'}}) "
                 "change(set('/deck', table.copy(hero.deck)))", None),
                ("change(add('/run/kills', 1)) change(set('/run', {floor = 3}))", {}),
                ("change(add('/run/kills', 1)) change(set('/run', table.copy({floor = 3})))", {}),
                ("a.gold = 50 change(set('', a)) a.gold, a.n = 100, 1 change(set('', a))", {"n": 1}),
                ("change(add('/gold', -50)) a.gold = 50 change(set('', a))", {"gold": 50}),
                ("a.gold = 50 change(set('', a)) a.gold, a.n = 60, 1 change(set('', a))", {"gold": 60, "n": 1}),
                ("change(set('/run/floor', 4)) change(set('/run', {floor = 0}))", {"run": {"floor": 0}}),
                ("change(add('/gold', 5)) ctx.delete('copier', 'c') change(set('', a))", {})):
            succeed(self.node.call("PUT", "/state/copier/c", before))
            answer = self.run_body(head + code)
            self.assertEqual("would discard" in answer.json.get("detail", ""), after is None, (code, answer))
            self.assertEqual(self.node.state("copier/c"), {**before, **(after or {})}, code)

    def pay_and(self, id, later, pay="{add('/gems', 500)}, {once = 'r'}"):
        self.node.write("hero/" + id, increment("/gems", 100))
        return self.run_body(f"""local function change(a, b) ctx.change('hero', '{id}', {{a, b}}) end
            local copy = table.copy(ctx.read('hero', '{id}')) ctx.change('hero', '{id}', {pay}) {later}""")

    def test_a_name_is_not_used_for_discarded_operations(self):
        grant = "{op = 'increment', path = '/gems', by = 500, once = 'r'}"
        steps = ("change(set('', copy))", "copy.level = 7 change(set('', copy))",
                 "change(add('/gems', 7)) copy.gems = 107 change(set('', copy))",
                 "change(set('', copy)) ctx.create('receipt', {n = 1})", "change(set('/gems', copy.gems - 30))",
                 "change(set('/gems', 0), add('/coins', 1))", "change(set('/gems', copy.gems + 900))",
                 "copy.gems = copy.gems + 500 - 530 change(set('', copy))", "change({op = 'unset', path = '/gems'})",
                 "ctx.delete('hero', 'ID')")
        pays = ("{add('/gems', 500)}, {once = 'r'}", f"{{{grant}}}")
        for number, (pay, later) in enumerate([*itertools.product(pays, steps), (f"{{{grant}, set('', copy)}}", "")]):
            id = f"lost{number}"
            self.assert_problem(self.pay_and(id, later.replace("ID", id), pay), "rule_failed", "would discard")
            self.assertEqual(self.claim(id, "r")["result"], ["r"])
        put_schema(self.node, "pet", {"writes": "home", "fields": {"/tricks": {"type": "set"}}})
        wait_for("homes", lambda: self.node.call("GET", "/state/pet/x/home").json.get("agreed"))
        self.node.write("pet/p", assign("", {"tricks": ["sit"], "bag": {"bone": 1}}))
        for change in ("{op = 'add', path = '/tricks', value = 'roll'}", "set('/bag/ball', 1)",
                       "set('/bag', {bone = 2})",
                       "{op = 'unset', path = '/bag/bone'}", "{op = 'append', path = '/diary', value = 1}"):
            self.assert_problem(self.run_body(f"""local copy = table.copy(ctx.read('pet', 'p')) copy.age = 1
                ctx.change('pet', 'p', {{{change}}}, {{once = 'r'}}) ctx.change('pet', 'p', {{set('', copy)}})"""),
                                "rule_failed", "would discard")

    def test_a_later_step_may_keep_or_cap_a_named_change(self):
        for number, (later, gems, warns) in enumerate((
                ("copy.gems = 600 change(set('', copy))", 600, False), ("change(add('/gems', -600))", 0, False),
                ("change(set('/gems', 550))", 550, True), ("change(set('/gems', 600))", 600, False),
                ("change(set('/gems', copy.gems), add('/coins', 1))", 100, True))):
            response = succeed(self.pay_and(f"kept{number}", later.replace("ID", f"kept{number}"))).json
            self.assertEqual('"once"' in response.get("warning", ""), warns, later)
            self.assertEqual(self.node.call("GET", f"/state/hero/kept{number}").json.get("state", {}).get("gems"), gems)
            self.assertEqual(self.claim(f"kept{number}", "r")["result"], [])

    def test_a_parent_map_must_keep_a_named_change(self) -> None:
        put_schema(self.node, "card", {"writes": "home", "fields": {"/stamps": {"type": "map"}}})
        wait_for("homes", lambda: self.node.call("GET", "/state/card/x/home").json.get("agreed"))
        self.node.write("card/c", assign("", {"n": 1, "stamps": {"a": 1}}))
        body = """local t = ctx.read('card', 'c').stamps ctx.change('card', 'c', {set('/stamps/b', 1)}, {once = 'b'})
            %s ctx.change('card', 'c', {set('/stamps', t)})"""
        for code in ("", "t = {a = t.a}", "t = table.copy(t) t.a = nil", "t = {}"):
            self.assert_problem(self.run_body(body % code), "rule_failed", "would discard")
        self.assertNotIn("warning", succeed(self.run_body(body % "t = {b = 1}")).json)

    def test_an_unset_may_follow_a_named_set(self) -> None:
        put_schema(self.node, "quester", {"writes": "home"})
        wait_for("homes", lambda: self.node.call("GET", "/state/quester/x/home").json.get("agreed"))
        succeed(self.run_body("""ctx.change('quester', 'q', {add('/gold', 5), set('/quest/state', 1)}, {once = 'q'})
            ctx.change('quester', 'q', {{op = 'unset', path = '/quest'}})"""))
        self.assertEqual(self.node.state("quester/q"), {"gold": 5})

    def test_a_stored_value_is_set_to_null_only_once(self) -> None:
        self.node.write("seller/n", assign("/slot", "axe"))
        body = "ctx.read('seller', 'n') for i = 1, 2 do ctx.change('seller', 'n', {set('%s', json.null)}) end"
        self.assert_problem(self.run_body(body % "/slot"), "rule_failed", "line 1: the call repeats")
        for _ in ("absent", "null"):
            succeed(self.run_body(body % "/other"))

    def test_nothing_is_removed_twice(self) -> None:
        a, b = (op("unset", "/stash/" + name) for name in "ab")
        x, y = (op("remove", "/tags", value=name) for name in "xy")
        self.node.write("seller/s", op("append", "/mail", values=[1, 2]))
        m, n = (op("delete", "/mail", id=entry["id"])
                for entry in self.result("return ctx.entries('seller', 's', '/mail').entries"))
        many = [op("unset", f"/stash/i{i}") for i in range(600)]
        for ops, fails in (([a, increment("/gold"), b, a], True), ([a, b], False), ([op("unset", "/stash"), a], False),
                           ([a, assign("/stash/a/n", 1), a], False), ([a, assign("/stash", {"a": 1}), a], False),
                           ([x, op("add", "/tags", value="y"), x], True), ([x, y], False),
                           ([x, op("add", "/tags", value="x"), x], False), ([m, m], True), ([m, n], False),
                           (many + many[:1], True), (many, False)):
            answer = self.run_body("for _, op in ipairs(args.ops) do ctx.change('seller', 's', {op}) end", {"ops": ops})
            if fails:
                self.assert_problem(answer, "rule_failed", "line 1: the call repeats")
            else:
                succeed(answer)
        self.assert_problem(self.run_body("for i = 1, 2 do ctx.delete('seller', 's') end"), "rule_failed", "duplicate")

    def test_every_warning_reaches_the_author(self):
        path = define(self.node, """for i = 1, 50 do ctx.read('t', 'a', i) end
            ctx.used('t', 'a', 'n', 4) if args.no then ctx.reject('no') end
            ctx.change('hero', 'w', {add('/gems', 1)}) ctx.schedule('hero', 'w', 'k', 'absent', {}, ctx.now + 1e6)""",
                      players=True)

        def recorded(action=path):
            return succeed(self.node.call("GET", action + "/errors")).json.get("warnings", [])
        self.assertNotIn("argument", self.node.call("POST", path, {"no": 1}, bearer=player("wu")).body.decode())
        self.assertEqual([each["warning"][:7] for each in recorded()], ["line 2:", "line 1:"])
        self.assertNotIn("warning", succeed(self.node.call("POST", path, {}, bearer=player("wu"))).json)
        self.assertEqual([each["player"] for each in recorded()], [player_id("wu")] * 3)
        lines = succeed(self.node.call("POST", path, {})).json["warning"].split("\n")
        self.assertEqual(lines, [each["warning"] for each in reversed(recorded())])
        self.assertEqual(self.node.log().count(path + "/errors"), 1)
        self.assertNotIn("ignores argument", self.node.log())

        due = define(self.node, "ctx.read('t', 'a', 3)")
        self.result(f"ctx.schedule('hero', 'w', 'due', '{due.split('/')[2]}', {{}}, 0)")
        wait_for("the timer's warning", lambda: [each["timer"] for each in recorded(due)] == ["hero/w/due"])
        flood = define(self.node, """ctx.read('t', 'a', 3)
            for i = 1, 99 do ctx.schedule('hero', 'w', args.key .. i, 'absent', {}, ctx.now + 1e6) end""")
        for key in "ab":
            warning = succeed(self.node.call("POST", flood + "?dryRun=true", {"key": key})).json["warning"]
            self.assertRegex(warning, r"\(cut\)\nline 1: ctx.read.*$")
        self.assertEqual(len(recorded(flood)), 100)

    def test_a_doubtful_path_or_argument_loses_no_data(self):
        put_schema(self.node, "knight", {"fields": {"/buff": {"type": "register"}, "/party": {"type": "list"}}})
        before = {"bag": {"axe": 1, "bow": 2}, "place": {"x": 1}, "deep": {"a": {"b": 1}}, "party": [1, 2], "hp": 5}
        self.node.write("knight/k", assign("", before))
        changed = "ctx.change('knight', 'k', {add('/gold', 1), set('/quests/a', 1)}) "
        for name in ("bag", "buff", "bag/axe"):
            self.assert_problem(self.run_body(f"{changed} ctx.delete('knight', 'k', '{name}')"), "rule_failed", "not 3")
        for ops in ("set({'bag', nil}, 1)", "set({'bag', nil}, {axe = 5})", "set({'deep', nil}, {a = 1, c = 2})",
                    "set({'party', nil}, {3})", "set({'party', nil}, {a = 1, b = 2})", "set({'quests', nil}, {b = 1})",
                    "set('/new/a', 1), set({'new', nil}, {b = 1})"):
            response = self.run_body(f"{changed} ctx.change('knight', 'k', {{{ops}}})")
            self.assert_problem(response, "rule_failed", "name 2 of a path is nil")
        for body in ("ctx.change('knight', 'k', {set({args.absent}, {hp = 1})})",
                     "ctx.change('knight', ctx.create('knight', {bag = {axe = 1}}), {set({'bag', nil}, 1)})"):
            self.assert_problem(self.run_body(body), "rule_failed", "of a path is nil")
        for path, value in (("'hp'", "6"), ("'place'", "{x = 2, y = 3}"), ("'party'", "{1, 2, 3}"), ("'buff'", "7")):
            body = f"local p = {{{path}, 'max'}} table.remove(p) ctx.change('knight', 'k', {{set(p, {value})}})"
            self.assertNotIn("warning", succeed(self.run_body(changed + body)).json)
        self.assertEqual(self.node.state("knight/k"), {**before, "gold": 4, "quests": {"a": 1}, "hp": 6, "buff": 7,
                                                       "place": {"x": 2, "y": 3}, "party": [1, 2, 3]})
        self.assertIn("argument 3", self.run_body(changed + "ctx.delete('knight', 'k', 'retired')").json["warning"])
        self.assertEqual(self.node.call("GET", "/state/knight/k").status, 404)

    def test_a_name_without_operations_is_used(self):
        self.assertEqual([self.result("return ctx.change('hero', 'b', {}, {once = 'n'})") for _ in range(2)],
                         [True, False])

    def test_without_homes_a_named_change_stands_alone(self):
        named = "ctx.change('guest', 'g', {add('/gems', 5), add('/chests', 1)}, {once = 'r'}) "
        for other in ("ctx.create('item', {n = 1}) ", "ctx.change('guest', 'g', {add('/n', 1)}) ",
                      "ctx.delete('t', 'x') ", "ctx.change('guest', 'g', {}, {once = 's'}) "):
            for body in (named + other, other + named):
                self.assert_problem(self.run_body(body), "rule_failed", '"writes":"home"')
        self.result(named), self.result(named)
        self.assertEqual(self.node.state("guest/g"), {"gems": 5, "chests": 1})

    def test_setting_the_whole_state_equals_a_put(self):
        """Two aggregates get the same random writes. One saves documents with PUT, and the other with `set`."""
        rng = random.Random(SEED)
        fields = {"/gold": {"type": "counter"}, "/purse/gems": {"type": "bounded_counter", "min": 0, "initial": 3},
                  "/keys": {"type": "bounded_counter", "min": 0}, "/tags": {"type": "set"}, "/deck": {"type": "list"},
                  "/best": {"type": "max"}, "/level": {"type": "register", "max": 8}}
        renamed = {**{path: rule for path, rule in fields.items() if path != "/gold"},
                   "/coins": {"type": "counter", "was": "/gold"}}
        save = define(self.node, "ctx.change(args.type, args.id, args.ops)")
        earlier = (increment("/gold", 2), increment("/keys"), assign("/level", 1), op("unset", "/tags"),
                   op("unset", "/best"), op("expire", inSeconds=9999), assign("", {"level": 2}))
        for number in range(12):
            kind = f"saved{number}"
            put_schema(self.node, kind, {"fields": fields})
            for step in range(14):
                if step == 4:
                    put_schema(self.node, kind, {"fields": renamed})
                document = copy.deepcopy(self.node.state(kind + "/put")) if rng.random() < 0.9 else {}
                for name in rng.sample("gold coins purse keys tags deck best level".split(), rng.randrange(3)):
                    value = rng.randrange(10)
                    nested = {"tags": [value], "deck": [value, 1], "purse": rng.choice([{}, {"gems": value}])}
                    document[name] = nested.get(name, value)
                    if rng.random() < 0.3 or (name == "coins" and step < 4):
                        del document[name]
                before = rng.sample(earlier, 1) if rng.random() < 0.3 else []
                ops = before + [assign("", document)]
                saved = (self.node.call("POST", save, {"type": kind, "id": "set", "ops": ops}) if rng.random() < 0.5
                         else self.node.patch(kind + "/set", *ops))
                if before and saved.status >= 300:
                    continue
                if before:
                    succeed(self.node.patch(kind + "/put", *before))
                version = self.node.call("GET", f"/state/{kind}/put").json.get("version", 0)
                put = self.node.call("PUT", f"/state/{kind}/put", document)
                context = (SEED, number, step, before, document, put, saved)
                self.assertEqual(put.json.get("code"), saved.json.get("code"), context)
                self.assertEqual(self.node.state(kind + "/put"), self.node.state(kind + "/set"), context)
                if not before and put.status == 200 and put.json["version"] > version:
                    put_ops, set_ops = (history(self.node, f"{kind}/{id}")[-1]["ops"] for id in ("put", "set"))
                    self.assertEqual(*([(each["op"], each["path"]) for each in ops] for ops in (put_ops, set_ops)))

    def test_a_state_that_is_set_after_a_removal_has_its_amounts(self):
        put_schema(self.node, "reborn", {"fields": {"/gems": {"type": "bounded_counter", "min": 0, "initial": 100},
                                                    "/bag/*": {"type": "bounded_counter", "min": 0}}})
        removals = ("ctx.delete('reborn', 'r')", "ctx.change('reborn', 'r', {{op = 'unset', path = ''}})",
                    "ctx.change('reborn', 'r', {{op = 'unset', path = '/bag', force = true}})",
                    "ctx.change('reborn', 'r', {set('', {})})")
        for removal, gems, potions in itertools.product(removals, (30, 500), (3, 8)):
            succeed(self.node.call("PUT", "/state/reborn/r", {"gems": 30, "bag": {"potion": 8}}))
            state = {"gems": gems, "bag": {"potion": potions}}
            self.result(removal + " ctx.change('reborn', 'r', {set('', args)})", state)
            self.assertEqual(self.node.state("reborn/r"), state, removal)

    def test_the_schema_decides_between_a_map_and_a_list(self):
        fields = {"/plots": {"type": "map"}, "/bags/*": {"type": "map"}, "/mail": {"type": "list"}}
        put_schema(self.node, "farm", {"fields": fields})
        id = self.result("return ctx.create('farm', {plots = {}, mail = {}, free = {5}, bags = {a = {5}}})")
        self.assertEqual(self.node.state("farm/" + id), {"plots": {}, "mail": [], "free": [5], "bags": {"a": {"1": 5}}})
        put_schema(self.node, "farm", {"fields": {"/beds": {"type": "map", "was": "/plots"}}})
        for count in (1, 9, 10, 19, 120):
            self.result("""local farm = table.copy(ctx.read('farm', args.id))
                for i = 1, args.count do farm.beds[i] = i end
                ctx.change('farm', args.id, {set('', farm)})""", {"id": id, "count": count})
            self.assertEqual(self.node.state("farm/" + id)["beds"], {str(i): i for i in range(1, count + 1)})
            self.result("ctx.change('farm', args.id, {set('/beds', json.list())})", {"id": id})

    def test_errors_name_the_operation_that_was_given(self):
        self.node.write("named/n", increment("/gold"), assign("/a", 1))
        guarded = self.node.patch("named/n", assign("", {"b": 1, "c": 2}), op("require", "/b", min=5, reason="r")).json
        self.assertEqual((guarded["reason"], guarded["field"].split("/")[:3]), ("r", ["", "ops", "1"]))
        mismatch = self.node.patch("named/n", increment("/x"), assign("", {"gold": "x"}))
        self.assertEqual(mismatch.json["field"], "/ops/1/value")

    def test_a_saved_copy_does_not_preserve_a_canceled_value(self):
        self.node.write("copied/c", assign("/title", "novice"))
        cheat = succeed(self.run_body("ctx.change('copied', 'c', {set('/title', 'king')})")).json
        self.result("local c = table.copy(ctx.read('copied', 'c')) c.n = 1 ctx.change('copied', 'c', {set('', c)})")
        succeed(self.node.call("POST", "/rollback", {"events": [cheat["eventId"]]}))
        self.assertEqual(self.node.state("copied/c"), {"title": "novice", "n": 1})


class Regions(Case):
    def test_racing_regions_pay_each_name_once(self):
        cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, US), network=Network()))
        cluster.wait_linked()
        give_homes(cluster, {})
        claim = define(cluster[EU], CLAIM)
        alone = define(cluster[EU], "ctx.change('guest', 'g', {add('/gems', 5), add('/chests', 1)}, {once = 'r'})")
        cluster.wait_converged()
        cluster.network.delay_all(0.02)
        with ThreadPoolExecutor(2) as pool:
            results = pool.map(lambda node: [tier for first in range(6) for tier in succeed(node.call_linked(
                "POST", claim, {"id": "a", "tiers": [first, first + 1]}, {"Wait": "10000"})).json["result"]], cluster)
            self.assertEqual(sorted(sum(results, [])), list(range(7)))
        cluster.network.cut_all()
        for node in cluster:
            self.assertIn("eventId", succeed(node.call("POST", alone, {})).json)
        cluster.network.heal()
        for name, state in ("hero/a", {"gems": 70}), ("stats/a", {"chests": 7}), ("guest/g", {"gems": 5, "chests": 1}):
            assert_replicated(name, state, *cluster)
        assert_equal_digests(*cluster)


if __name__ == "__main__":
    unittest.main(verbosity=2)
