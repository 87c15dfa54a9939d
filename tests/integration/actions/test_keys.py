"""Game rules with numbered items, deployed with --strict: 7 and "7" are one key, and a schema can declare integers.

usage: test_keys.py GLOBALSTATE"""
import itertools
import sys
import unittest

from support.backends import action, apply
from support.builders import assign, increment, op
from support.calls import Case, define
from support.cluster import Cluster
from support.players import put_schema, succeed

PROGRAM = sys.argv.pop(1)
IDS = itertools.count()
NUMBERED = {"type": "map", "keys": "integer"}
COUNTER = {"type": "counter"}
SCHEMAS = {"plain": {"/bag/*": COUNTER, "/gold": COUNTER},
           "numbered": {"/bag": NUMBERED, "/bag/*": COUNTER, "/gold": COUNTER, "/chests/*/slots": NUMBERED}}
HEAD = """local hero = ctx.read(args.type, args.id)
local function change(op) ctx.change(args.type, args.id, {op}) end
local function save(path, value) change({op = "set", path = path, value = value}) end
"""
BAG = {"1": 2, "2": 5, "10": 1}
DECLARATIONS = ("", "string", "integer")  # an action's "keys"
# Each rule has its code, its result, and the bag that it leaves of BAG.
RULES = {
    "appraise": ("""local PRICES, total = {[1] = 10, [2] = 100, [10] = 100}, 0
        for item, count in pairs(hero.bag) do total = total + (PRICES[item] or 0) * count end
        return total""", 620, BAG),
    "appraise_by_table": ("""local prices, total = {}, 0
        for _, row in pairs(ctx.data("items")) do prices[row.id] = row.price end
        for item, count in pairs(hero.bag) do total = total + (prices[item] or 0) * count end
        return total""", 620, BAG),
    "list_recipes": ("""local count = 0
        for item in pairs(hero.bag) do count = count + #ctx.data("recipes", "item", item) end
        return count""", 3, BAG),
    "sell_from_own_copy": ("""local bag = {}
        for item, count in pairs(hero.bag) do bag[item] = count end
        bag[10], bag[7] = nil, 1
        save("/bag", bag)""", None, {"1": 2, "2": 5, "7": 1}),
    "craft": ("""local bag = table.copy(hero.bag)
        for item, count in pairs({[2] = 3, [10] = 1}) do
          bag[item] = bag[item] - count
          if bag[item] == 0 then bag[item] = nil end
        end
        bag[30] = (bag[30] or 0) + 1
        save({"bag"}, bag)""", None, {"1": 2, "2": 2, "30": 1}),
    "sell_unbound": ("""local bound = {}
        for _, item in ipairs({1, 10}) do bound[item] = true end
        for item in pairs(hero.bag) do
          if not bound[item] then change({op = "unset", path = {"bag", item}}) end
        end""", None, {"1": 2, "10": 1}),
    "find_best": ("""local best
        for _, entry in ipairs(ctx.entries(args.type, args.id, "/bag", {limit = 9}).entries) do
          if ({[10] = "rare"})[entry.key] then best = entry.value end
        end
        return best""", 1, BAG),
    "free_slot": ("""local used, slot = {}, 1
        for item in pairs(hero.bag) do used[item] = true end
        while used[slot] do slot = slot + 1 end
        return slot""", 3, BAG),
    "restart": ("""local copy = table.copy(hero)
        copy.bag = {}
        copy.bag[1] = 4
        save("", copy)""", None, {"1": 4}),
    "empty_bag": ("""change({op = "unset", path = {"bag"}})""", None, None),
}


class Keys(Case):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))["eu-west"]
        files = {"data/items.csv": "id,price\n1,10\n2,100\n10,100\n", "data/recipes.csv": "id,item\na,2\nb,2\nc,10\n",
                 **{f"{name}.json": {"fields": fields} for name, fields in SCHEMAS.items()},
                 **{f"actions/{name}_{keys}.lua": action(HEAD + rule[0])
                    for name, rule in RULES.items() for keys in DECLARATIONS},
                 **{f"actions/{name}_{keys}.json": {"keys": keys} for name in RULES for keys in DECLARATIONS if keys},
                 "decks.json": {"fields": {"/deck": {"type": "list"}}}, "data/.tables": "levels",
                 "data/levels.csv": "xp,drops:json\n" + "".join(
                     f'{n * 100},"{{""10"":1,""9"":2}}"\n' for n in range(12))}
        done = apply(cls.node, files, "--strict")
        assert done.returncode == 0, done

    def create(self, type, state):
        id = f"h{next(IDS)}"
        succeed(self.node.call("PUT", f"/state/{type}/{id}", state))
        return id

    def test_rules_give_one_result_with_and_without_the_declaration(self):
        for type, keys, (name, (code, result, bag)) in itertools.product(SCHEMAS, DECLARATIONS, RULES.items()):
            with self.subTest(type=type, keys=keys, rule=name):
                id = self.create(type, {"gold": 1, "bag": BAG})
                answer = succeed(self.node.call("POST", f"/actions/{name}_{keys}", {"type": type, "id": id})).json
                self.assertEqual(answer["result"], result)
                self.assertEqual(self.node.state(f"{type}/{id}").get("bag"), bag)
                may_depend = name == "appraise_by_table" or (type == "plain" and name in ("list_recipes", "find_best"))
                self.assertEqual(answer.get("warning", "").count("as string keys"), may_depend and not keys)
                self.assertEqual("warning" in answer, may_depend and not keys)

    def test_only_a_loop_that_may_depend_on_string_keys_gets_a_warning(self) -> None:
        harmless = ("t[#t + 1] = tonumber(k)", "n = tonumber(k, 10)",
                    "if v > 0 then n = n + v end", "local x = v\nt[k] = x",
                    "t[#t + 1] = {op = 'unset', path = '/bag/' .. k}",
                    "table.insert(t, {op = 'increment', path = {'bag', k}, by = v})")
        doubtful = ("if k == 9 then n = n + 1 end", "if v > 0 then end n = v", "n = n + v break", "table.insert(t, v)",
                    "n = n - math.min(n, v)", "end for j in pairs(args) do n = j")
        for body, loop in itertools.product(harmless + doubtful, ("pairs(args)", "next, table.copy(args), '10'")):
            code = f"local n, t = 0, {{}}\nfor k, v in {loop} do {body} end\nreturn tonumber(n)"
            self.assertEqual("warning" in succeed(self.run_body(code, {"10": 1, "9": 2})).json, body in doubtful, code)
        id = self.create("plain", {"bag": BAG})
        for code in (f"local page = ctx.entries('plain', '{id}', '/bag')\n"
                     "for _, entry in ipairs(page.entries) do print(tonumber(entry.key)) end",
                     "local t = {} for k in pairs(args) do t[#t + 1] = k end\n"
                     "table.sort(t, function(a, b) return tonumber(a) < tonumber(b) end)"):
            self.assertNotIn("warning", succeed(self.run_body(code, BAG)).json)

    def test_a_map_is_not_silently_used_as_a_list(self) -> None:
        count = "local n = 0 for _ in ipairs(t) do n = n + 1 end return n"
        put = "ctx.change('loose', 'other', {set({'bag', id}, 5)}) return id"
        for code, keys, result in (
                ("local id = #t + 1\n" + put, "13", "line 1: # counts"), ("local id = #t + 1 " + put, "12", 3),
                ("local n = #t\nlocal id = n + 1 " + put, "13", "line 1: # counts"),
                ("local id = 1 + #(t or {}) " + put, "13", "# counts"),
                ("local c = table.copy(t) c[#c + 1] = 5 return 1", "13", "# counts"),
                ("local id = #t + 1 while t[id] do id = id + 1 end " + put, "13", 4),
                ("local id = 3 assert(#t + 1 <= 9) " + put, "13", 3), ("local n, id = #t, 3 " + put, "13", 3),
                ("return #t + 1", "13", 3), ("return #t >= 2", "13", True),
                (count, "ab", "use pairs"), (count, "13", "use pairs"), (count, "12", 2), (count, "", 0)):
            state = {"n": 1, "bag": dict.fromkeys(keys, 1)}
            bag = f"ctx.read('loose', '{self.create('loose', state)}').bag"
            for source, declared in itertools.product((bag, f"table.copy({bag})", "args.bag"), DECLARATIONS[1:]):
                with self.subTest(code=code, keys=keys, source=source, declared=declared):
                    path = define(self.node, f"local t = {source} {code}", keys=declared)
                    answer = self.node.call("POST", path, state)
                    if isinstance(result, str):
                        self.assert_problem(answer, "rule_failed", result)
                    else:
                        self.assertEqual((succeed(answer).json["result"], answer.json.get("warning")), (result, None))
        id = self.create("loose", {"bag": {"2": "x" * 140000}})
        self.assertEqual(self.result(f"return #ctx.read('loose', '{id}').bag"), 1)

    def test_every_source_of_numbered_keys_obeys_the_action(self):
        """Each gives integers in numeric order, or strings. Strings that nobody has chosen get a warning."""
        pair = {"10": 1, "9": 2}
        id = self.create("loose", {"bag": pair, "rows": [pair], "mixed": {"+a": 1, "07": 1, "8": 1, "z": 1}})
        hero = f'ctx.read("loose", "{id}")'
        maps = {f"{hero}.bag": [9, 10], f"{hero}.rows[1]": [9, 10], f"table.copy({hero}).bag": [9, 10],
                "args.bag": [9, 10], "table.copy(args).bag": [9, 10], 'ctx.data("levels")[3].drops': [9, 10],
                'ctx.data("levels")': list(range(1, 13)), f"{hero}.mixed": [8, "+a", "07", "z"]}
        loops = [(f"for key in {loop.format(map)} do all[#all + 1] = key end", keys)
                 for map, keys in maps.items() for loop in ("pairs({})", "next, {}")]
        page = f'ctx.entries("loose", "{id}", "/bag").entries'
        loops += [(f"for i, entry in ipairs({page}) do all[i] = entry.key end table.sort(all)", [9, 10])]
        for (loop, expected), keys in itertools.product(loops, DECLARATIONS):
            with self.subTest(loop=loop, keys=keys):
                path = define(self.node, f"local all = {{}} {loop} return all", **({"keys": keys} if keys else {}))
                answer = succeed(self.node.call("POST", path, {"bag": pair})).json
                self.assertEqual(answer["result"], expected if keys == "integer" else sorted(map(str, expected)))
                self.assertEqual("warning" in answer, not keys)

    def test_names_and_single_lookups_get_no_warning(self):
        answer = self.run_body("""for _ in pairs(args.names) do end
            for _ in pairs({["7"] = 1}) do end
            return {args.bag[7], next(args.bag) ~= nil, table.copy(args.bag)}""",
                               {"names": {"axe": 1, "07": 1}, "bag": {"7": 2}}).json
        self.assertEqual((answer["result"], answer.get("warning")), ([2, True, {"7": 2}], None))

    def test_a_copy_with_integer_keys_stays_a_map(self):
        path = define(self.node, "local copy = table.copy(args) copy.bag['3'] = 1 return copy", keys="integer")
        self.assertEqual(self.node.call("POST", path, {"bag": {"1": 5, "2": 6}, "none": {}}).json["result"],
                         {"bag": {"1": 5, "2": 6, "3": 1}, "none": {}})
        for keys in ("number", True):
            refused = self.node.call("PUT", "/actions/bad", {"source": action(""), "keys": keys})
            self.assertEqual((refused.status, refused.json["field"]), (400, "/keys"))

    def test_an_empty_map_does_not_silently_become_a_list(self):
        as_map, as_list = {"1": "a"}, ["a"]
        for code, expected in (  # the stored value, and whether it gets a warning
                ('t[one] = "a"', (as_list, True)),
                ('t[two] = "b" t[one] = "a"', (["a", "b"], True)),
                ('assert(#t < 9) t[one] = "a"', (as_list, True)),
                ('for i = 1, 1 do t[i] = "a" end', (as_list, True)),
                ('t[1] = "a"', (as_list, True)),
                ('t[#t + 1] = "a"', (as_list, False)),
                ('table.insert(t, "a")', (as_list, False)),
                ('t[one] = "a" json.map(t)', (as_map, False)),
                ('t[one] = "a" json.list(t)', (as_list, False))):
            for keys in DECLARATIONS[1:]:
                with self.subTest(code=code, keys=keys):
                    id = self.create("farm", {"plots": {}})
                    path = define(self.node, f"""local farm = table.copy(ctx.read("farm", "{id}")) local t = farm.plots
                        local one, two = 1, 2 {code}
                        ctx.change("farm", "{id}", {{{{op = "set", path = "", value = farm}}}})""", keys=keys)
                    answer = succeed(self.node.call("POST", path, {})).json
                    self.assertEqual((self.node.state(f"farm/{id}")["plots"], "warning" in answer), expected)

    def test_a_table_of_ids_does_not_silently_become_a_list(self):
        for code, warns in (
                ("t[args.item] = 5", True), ("t = {[args.item] = 5}", True), ("t = ({{[args.item] = 5}})[1]", True),
                ("t = table.copy(args.none or {}) t[args.item] = 5", True),
                ("t[args.item] = math.max(\n5,\n0)", True), ("for id, n in pairs(args.bag) do t[id] = n end", True),
                ("for i, row in ipairs({{id = 1}}) do t[({row})[i].id] = 5 end", True),
                ("t[#t + 1] = math.max(\n5,\n0)", False), ("table.insert(t, 5)", False), ("t[1] = 5", False),
                ("t = {[1] = 5}", False), ("for i, n in ipairs({5}) do t[i] = n end", False),
                ("local n = 0 n = n + 1\nt[n] = 5", False),
                ("local seen = {} seen[args.item] = 1 t[#t + 1] = 5", False),
                ("local by = {} by[args.item] = {5} t = by[1]", False), ("t = json.list() t[args.item] = 5", False)):
            with self.subTest(code=code):
                path = define(self.node, f"local t = {{}}\n{code}\nreturn t", keys="integer")
                answer = succeed(self.node.call("POST", path, {"item": 1, "bag": {"1": 5}})).json
                self.assertEqual((answer["result"], "warning" in answer), ([5], warns))
        copied = self.run_body("local t = {} for k, v in pairs(args.list) do t[k] = v end return t", {"list": [5]})
        declared = self.run_body("ctx.create('numbered', {bag = {[args.item] = 5}})", {"item": 1})
        self.assertEqual([succeed(each).json.get("warning") for each in (copied, declared)], [None, None])

    def test_ids_that_only_the_schema_declares_do_not_silently_become_a_list(self):
        id = self.create("numbered", {"bag": {"1": 5, "2": 6}})
        for keys, bag in itertools.product(({}, {"keys": "string"}), ("hero.bag", "table.copy(hero.bag)")):
            with self.subTest(keys=keys, bag=bag):
                path = define(self.node, f"""local hero, t = ctx.read("numbered", "{id}"), {{}}
                    for item, count in pairs({bag}) do t[item] = count end
                    return t""", **keys)
                answer = succeed(self.node.call("POST", path, {})).json
                self.assertEqual(answer["result"], [5, 6])
                self.assertIn("may be meant as a map", answer["warning"])

    def test_an_empty_list_does_not_silently_become_a_map(self):
        fill = "if args.x then found[#found + 1] = 1 end"
        for code, members, result, warning in (
                (f"local found = {{}} {fill} return {{all = found}}", {}, {"all": {}}, "result.all is empty"),
                (f"local n, seen, found = math.max(1, 2), {{}}, {{}} {fill} return {{json.map(seen), found}}", {},
                 [{}, {}], "result[2] is empty"),
                ("local picks = {} for i = 1, args.n or 0 do picks[i] = i end return {cards = picks}", {},
                 {"cards": {}}, "result.cards is empty"),
                ("ctx.create('loose', {pet = {hp = 20, tricks = {}}})", {}, None,
                 "line 1: ctx.create: state.pet.tricks is empty"),
                ("local function none() return {} end return {all = none()}", {}, {"all": {}}, "result.all is empty"),
                ("return {swapped = args.old}", {}, {}, ""),
                ("local bag = {} bag.axe = 1 bag.axe = nil return {bag = bag}", {}, {"bag": {}}, ""),
                ("local r = {n = 0, won = {}} if args.x then table.insert(r.won, 1) end return r.won", {}, {},
                 "result is"),
                (f"local found = args.old or {{}} {fill} ctx.create('loose', {{n = 1, deck = found}})", {}, None,
                 "line 1: ctx.create: state.deck is empty"),
                (f"local found = {{}} {fill} return {{all = found}}", {"result": {"all": {"items": {}}}},
                 {"all": []}, ""),
                (f"local found = json.list() {fill} return found", {}, [], ""),
                ("return {friends = args.friends or {}}", {}, {"friends": {}}, "result.friends is empty"),
                ("local q = table.copy(args.q or {}) ctx.create('decks', {n = 1, deck = q}) return {left = q}", {},
                 {"left": {}}, "result.left is empty"),
                ("return {args.a or json.list(), args.b or json.map(), #(args.c or {})}", {}, [[], {}, 0], ""),
                ("local bag = args.bag or {} bag.axe = 1 return bag", {}, {"axe": 1}, ""),
                (f"local found = {{}} {fill} ctx.change('loose', 'a', found) return {{}}", {}, {}, ""),
                (f"local found = {{}} {fill} ctx.create('decks', {{n = 1, deck = found}})", {}, None, "")):
            with self.subTest(code=code):
                answer = succeed(self.node.call("POST", define(self.node, code, **members), {})).json
                lines = answer.get("warning", "").splitlines()
                self.assertEqual((answer["result"], [line.startswith(warning) for line in lines]),
                                 (result, [True] if warning else []))

    def test_a_query_without_a_size_gets_all_entries(self):
        id = self.create("room", {"names": {f"n{i}": 1 for i in range(1000)}, "few": {"a": 1}})
        self.node.write(f"room/{id}", op("append", "/chat", values=list(range(150))))
        body = f'return #ctx.entries("room", "{id}", "/%s", {{%s}}).entries'
        for path, query, expected in (("names", "", 1000), ("chat", "timeMs = true", 150), ("chat", "limit = 100", 100),
                                      ("chat", "last = 5", 5), ("few", "", 1)):
            answer = self.run_body(body % (path, query)).json
            self.assertEqual((answer["result"], answer.get("warning")), (expected, None))
        self.node.write(f"room/{id}", assign("/names/last", 1))
        self.assert_problem(self.run_body(body % ("names", "")), "rule_failed", "line 1: ctx.entries: there are more")

    def test_the_schema_of_a_value_costs_no_steps(self):
        def steps(path, element):
            body = f"""local e, all = {element}, {{}} if args.x then e[#e + 1] = 1 end
                for i = 1, 1000 do all[i] = e end
                ctx.change("loose", "costly", {{{{op = "set", path = {path}, value = all}}}})"""
            return succeed(self.run_body(body, {"path": ["a", "b", "c"]}, "?dryRun=true")).json["steps"]
        for element in ("{}", "{1}"):
            self.assertLess(steps("args.path", element), steps('"/a/b/c"', element) + 200)

    def test_next_takes_linear_steps(self):
        path = define(self.node, "local sum = 0 for k in next, args do sum = sum + k end return sum", keys="integer")
        answer = succeed(self.node.call("POST", path, {str(n): 1 for n in range(2000)})).json
        self.assertEqual(answer["result"], sum(range(2000)))

    def test_a_name_does_not_silently_miss_in_a_list(self):
        id = self.create("room", {"cards": [{"id": "ada"}], "scores": {"ada": 5}})
        self.node.write(f"room/{id}", op("score", "/board", member="ada", to=5), op("add", "/tags", value="vip"),
                        op("add", "/tags", value="1001"))
        body = f'local room = ctx.read("room", "{id}") return %s["%s"]'
        for value, key in (("room.board", "ada"), ("table.copy(room.board)", "ada"), ("room.cards", "ada"),
                           ("room.tags", "vip"), ("room.tags", "1002"), ("room.board", "1"),
                           ("table.copy(room).tags", "1001")):
            self.assert_problem(self.run_body(body % (value, key)), "rule_failed", f'the string "{key}" finds nothing')
        for value, key, found in (("room.scores", "bob", None), ("room.cards", "1", {"id": "ada"}),
                                  ("room.cards", "2", None), ("table.copy(room.cards)", "2", None)):
            self.assertEqual(self.result(body % (value, key)), found)

    def test_equal_twins_get_a_warning(self):
        state = {"row": [{"hp": 3}, {"hp": 3}, {"hp": 4}], "pets": {"a": {"hp": 3}, "b": {"hp": 3}}, "x": [1], "y": [1]}
        a, b = (f'ctx.read("match", "{self.create("match", state)}")' for _ in "ab")
        for code, expected in (("m.row[1] == m.row[2]", (True, True)), ("m.pets.a == m.pets.b", (True, True)),
                               (f"m == {b}", (True, True)), (f"m == {a}", (True, False)),
                               ("m.row[1] == m.row[1]", (True, False)), ("m.row[1] == m.row[3]", (False, False)),
                               ("m.x == m.y", (True, False)), ("m.row[1] == args.unit", (True, False))):
            with self.subTest(code=code):
                answer = self.run_body(f"local m = {a} return {code}", {"unit": {"hp": 3}}).json
                self.assertEqual((answer["result"], "warning" in answer), expected)

    def test_lua_sees_declared_keys_as_integers(self):
        slots = {"10": "a", "-1": "b", "9": "c"}
        id = self.create("numbered", {"bag": BAG, "chests": {"5": {"slots": slots}}})
        self.assertEqual(self.result(f"""local function keys(map, all, more)
                all, more = {{}}, {{}}
                for key in pairs(map) do all[#all + 1] = key end
                for key in next, map do more[#more + 1] = key end
                assert(table.concat(all, " ") == table.concat(more, " ") and #map == #all)
                return all
            end
            local hero = ctx.read("numbered", "{id}")
            local copy, chest = table.copy(hero), ctx.entries("numbered", "{id}", "/chests").entries[1]
            copy.bag["3"] = 1
            for _, each in pairs(hero.chests) do assert(next(each.slots) == -1) end
            return {{keys(hero.bag), keys(copy.bag), keys(hero.chests), chest.key, keys(chest.value.slots),
                    keys(copy.chests[5].slots), ctx.entries("numbered", "{id}", {{"bag"}}).entries[1], copy.bag}}"""),
                         [[1, 2, 10], [1, 2, 3, 10], ["5"], "5", [-1, 9, 10], [-1, 9, 10], {"key": 1, "value": 2},
                          {**BAG, "3": 1}])

    def test_a_new_map_takes_any_first_number(self):
        for type, item in itertools.product(SCHEMAS, (1, 7)):
            id = self.result(f"return ctx.create('{type}', {{bag = {{[{item}] = 1}}}})")
            self.assertEqual(self.node.state(f"{type}/{id}"), {"bag": {str(item): 1}})
        self.assertIn("becomes a map", self.run_body("ctx.create('plain', {deck = {1, nil, 3}})").json["warning"])

    def test_only_new_keys_must_be_integers(self):
        id = self.create("late", {"bag": {"axe": 1}})
        put_schema(self.node, "late", {"fields": {"/bag": NUMBERED}})
        for name in ("bow", "07", "-0", "1.0", "9223372036854775808"):
            found = self.node.patch(f"late/{id}", increment(f"/bag/{name}")).json["violations"]
            self.assertEqual([(each["rule"], each["path"]) for each in found], [("keys", f"/bag/{name}")])
        self.node.write(f"late/{id}", assign("/bag/axe", 2), increment("/bag/-9223372036854775808"))
        self.node.write(f"late/{id}", op("unset", "/bag/axe"))
        for rule in ({"type": "counter", "keys": "integer"}, {"type": "map", "keys": "number"}):
            self.assertEqual(self.node.call("PUT", "/schema/bad", {"fields": {"/bag": rule}}).status, 400)

    def test_a_wildcard_can_forbid_null(self):
        for more, status in (({}, 200), ({"optional": True}, 200), ({"optional": False}, 400)):
            path = define(self.node, "return 1", args={"bag": {"members": {"*": {"value": "integer", **more}}}})
            self.assertEqual([self.node.call("POST", path, {"bag": bag}).status for bag in ({"a": None}, {"a": 1}, {})],
                             [status, 200, 200])


if __name__ == "__main__":
    unittest.main()
