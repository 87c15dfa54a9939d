"""`schema apply` uses or names every file, and stores nothing after an error, or with `--strict` after a warning.

usage: test_schema_traps.py GLOBALSTATE"""
import json
import pathlib
import re
import shutil
import subprocess
import unittest

from test_action_files import CHECK, PROGRAM, Case

EXAMPLES = pathlib.Path(__file__).parents[3] / "examples"
RUN = "function run() end"
INTEGER = {"value": "integer", "min": 1, "max": 1000}

# Every line that ends with `-- ! TEXT` gets one warning that matches TEXT, and one with `-- !! TEXT` gets one error.
# No other line gets any.
MISTAKES = {
    "hero.json": "{}",
    "hero.lua": """function check(before, after)
  if after.gold > LIMIT then return "rich" end -- !! LIMIT
  return table.copy(after) -- !! table.copy
end""",
    "lib/shop/prices.lua": """local M = {}
function M.of(ctx, item)
  return prcies[item] -- !! prcies
    + ctx.nwo -- !! ctx.nwo
end
return M""",
    "actions/other.lua": 'require("shop/prices") ' + RUN,
    "actions/a.json": json.dumps({"players": True, "args": {"n": INTEGER, "big": INTEGER | {"max": 10**13}}}),
    "actions/a.lua": """local prices, m, LATER = require "shop/prices", math, "ned_offer"
--[[ two
lines ]] local text = [[
]]
function run(c, args)
  args = args or {}
  local roll = math.random(6) -- !! math.random .*use ctx.random
  roll = m.randomseed -- !! math.randomseed
  roll = os.time() -- !! os.time .*use ctx.now
  roll = c.nwo -- !! ctx.nwo
  roll = c["palyer"] -- !! ctx.palyer
  pcall(roll) -- !! pcall
  total = total + 1 -- !! total
  do local inner = 1 end
  roll = inner -- !! inner
  for i = 1, i do end -- !! i
  local own = own -- !! own
  roll = {key = vaule} -- !! vaule
  roll = gold or 0 -- !! gold
  roll = early() -- !! early
  roll = args.amuont -- !! amuont
  prices.fo(c, 1) -- !! fo
  require("lazy") -- !! top-level
  c.schedule("hero", c.player, "k", "ohter", {}, c.now) -- !! ohter
  c.schedule("hero", f(1, 2), "k", LATER, {}, c.now) -- !! ned_offer
  c.schedule("hero", c.player, "k", "other", {}, 60 * 1000) -- !! delay
  c.reject("no_gold", "You need 5 gold") -- ! ctx.reject .*argument 2
  c.change("hero", c.player, {}, "quest reward") -- !! argument 4
  c.reject("accepted", 1) -- strict: accept
  c.delete("hero", c.player,
    "/bag") -- ! ctx.delete .*argument 3
  local count = args.big
  roll = count * prices.of(c, 1) -- ! wrap
  roll = args.n * 1000 * (args.big + 1) -- !! wrap
end
function f() end
local function early() end""",
    "lib/lazy.lua": "this is not compiled (",
}

RIGHT = {
    "hero.json": "{}",
    "hero.lua": "LIMIT = 5 function check(ctx) return ctx.gold > LIMIT and ('a'):upper() or nil end",
    "lib/util.lua": """SHARED = {}
function string.trim(text) return text:match("^%s*(.-)%s*$") end
local M = {rates = {}}
function M.hit(ctx) return ctx.attacker, M.optional end
function M:method() return self.rates end
return M""",
    "actions/b.json": '{"players": true}',
    "actions/b.lua": "function run(ctx, args) ctx.schedule('hero', 'a', 'k', 'c', {}, ctx.now + 1) end",
    "actions/c.json": '{"args": {"n": {"value": "integer"}, "any": {}}}',
    "actions/c.lua": "function run(ctx, args) return args.n * args.any * 1000000000000000 end",
    "actions/d.lua": "function run() local _ENV = {own = 1} return own end",
    "actions/a.json": json.dumps({"players": True, "args": {
        "n": INTEGER, "at": INTEGER | {"max": 10**13}, "ratio": {"value": "number", "min": 0, "max": 0.5},
        "list": {}, "either": {}, "name": {"value": "string"}}}),
    "actions/a.lua": """local util <const>, unpack = require("util"), table.unpack or unpack
local round = math.round or function(x) return (x + 0.5) // 1 end
-- os.time() and ctx.schedule("a", "b", "c", "none")
--[==[ math.random() ]] print ]==]
local function fact(n) return n < 2 and 1 or n * fact(n - 1) end
function run(ctx, args)
  local text, long = "os.time() \\" print", [[math.random ]] .. 'x'..args.name:trim()
  local os, math2 = {time = fact}, {random = 0x1p4, [1] = 1e+3; print = .5, 3 // 2}
  ctx.cache, counter = {}, (counter or 0) + 1
  repeat local done = true until done
  for key, value in ipairs(args.list) do
    if key == value then goto continue elseif key ~= 1 then break else local z = key; text = z end
    ::continue::
  end
  while not later() do local math = math2; text = math.random end
  if type(args.either) == "string" then return; end
  util.hit{attacker = 1}; util:method()
  ctx.change("hero", assert(ctx.player, "no id"), {}, {once = "a"}, nil)
  ctx.reject("no_gold",
    ctx.nwo, -- strict: accept
    1)
  text = undefined -- strict: accept

  local name = "none"
  name = "b"
  ctx.schedule("hero", ctx.player, "k", name, {}, args.at + args.n * 1000)
  ctx.schedule("hero", ctx.player, "k", "b" .. "", {}, args.at * 1.5 * args.at)
  return {os.time(1), ctx.cache, SHARED.any, util.optional, json.null, ctx.actor, -args.n * util.rates[1] * args.n,
    math.log(2 ^ 10), table.sort, function(ctx) return ctx.attacker end, #long << 1, string.trim}
end
function later() return true end""",
}

CATALOG = {
    "base.json": json.dumps({"closed": True, "fields": {
        "/gold": {"type": "counter"}, "/bag/*": {"type": "counter"}, "/notes": {"type": "map"},
        "/title": {"type": "register", "was": "/name"}, "/army": {"type": "map"},
        "/army/*/level": {"type": "counter"}}}),
    "base.lua": """function check(before, after, event)
  if after.gold ~= before.glod then return event.actor end -- !! /glod
end""",
    "open.json": '{"fields": {"/gold": {"type": "counter"}}}',
    "data/walls.csv": "id,Cost,stats.armor,empty\nwood,1,2,\n",
    "data/waves.json": '[{"id": 1, "boss": {"hp": 1}}, {"id": 2, "size": 3, "later": null}]',
    "data/none.json": "[]",
    "lib/bases.lua": """local M = {}
function M.own(ctx) return ctx.read("base", ctx.player) or {} end
function M.any(ctx, is_open)
  if is_open then return ctx.read("open", "a") end
  return ctx.read("base", "a")
end
function M.shield(ctx) return ctx.read("base", "a").shield end -- !! /shield
return M""",
    "actions/wrong.lua": """local bases, TYPE = require("bases"), "base"
local function price(wall) return wall.price end -- !! walls has no column price
local function find(ctx, id) return assert(ctx.data("walls")[id]) end
function run(ctx, args)
  local wall = ctx.data("walls")[args.id] or ctx.reject("no_wall")
  local x = wall.cost -- !! column cost
  x = price(wall) + wall.stats.armour -- !! column stats.armour
  x = find(ctx, 1)["level"] -- !! column level
  x = ctx.data("walls").stone.Cost -- !! row stone
  x = ctx.data("walls", "Cost", 1)[1].name -- !! column name
  for _, wave in pairs(ctx.data "waves") do x = wave.siez end -- !! column siez
  local base = args.id and ctx.read(TYPE, args.id) or {gold = 0}
  x = base.shieldUntill or 0 -- !! base has no field /shieldUntill
  x = bases.own(ctx).glod -- !! /glod
  for _, unit in pairs(base.army or {}) do x = unit.levle end -- !! /army/./levle
  x = ctx.entries(TYPE, "a", "/bga", {}) -- !! /bga
  ctx.create(TYPE, {gold = 1, army = {a = {rank = 1}}}) -- !! /army/a/rank
  local ops = {{op = "increment", path = "/defences", by = 1}, -- !! /defences
    {op = "set", path = {"bags", args.id}, value = 1}, -- !! /bags
    {op = "set", path = "", value = {silver = 1}}, -- !! /silver
    {op = "require", path = "/lock", exists = false}} -- !! /lock
  ops[#ops + 1] = {op = "increment", path = "/sack/" .. args.id, by = 1} -- !! /sack
  table.insert(ops, {op = "max", path = {"army", args.id, "xp"}, by = 1}) -- !! /army/./xp
  ctx.change(TYPE, "a", ops)
end""",
    "actions/right.lua": """local bases = require("bases")
local function label(row) return row.Cost or row.size end
function run(ctx, args)
  local base, walls, waves = bases.own(ctx), ctx.data("walls"), ctx.data("waves")
  local x = {base.name:upper(), base.title.any, base.bag.any, base.notes.a.b, base.army[1].level, base[args.id].level,
    base.old, ctx.read("open", "a").any, ctx.read("other", "a").any, bases.any(ctx).any, walls.event,
    walls.wood.id, walls.wood.empty, walls.wood.stats[args.id], waves[1].boss.any, waves["2"].later,
    ctx.data("none").a.b, label(walls.wood), label(waves[1]), (walls[args.id] or waves[args.id]).size,
    (args.id and walls.wood or waves[1]).size, (ctx.read("base", "a") or {is_new = true}).is_new}
  x = base.accepted -- strict: accept
  local row, copy, path, ops = walls[args.id], table.copy(base), {"none"}, {}
  row = row or waves[args.id]
  copy.own, path[1] = row.size, "gold"
  if copy.own then
    ops[1] = {op = "set", path = "/any", value = 1}
    ctx.change("open", "a", ops)
  else
    ops[1] = {op = "set", path = path, value = 1}
    ctx.change("base", "a", ops)
  end
  ctx.change("base", "a", {{op = "unset", path = "/old"}, {op = "set", path = "/go" .. "ld", value = 1},
    {op = "set", path = args.id and "/gold" or "/name", value = {any = 1}}, {op = "expire", inSeconds = 1},
    {op = "set", path = {"army", table.unpack(args.path)}, value = {any = 1}}, -- ! parent
    {op = "set", path = "/accepted", value = 1}}) -- strict: accept
end""",
}

PATHS = {
    "data/items.csv": "id,n\n1,2\n",
    "lib/u.lua": """local M = {}
function M.item_key(x) return "i" .. x end
function M.find(x) if x then return x end end
return M""",
    "actions/a.json": json.dumps({"args": {"id": INTEGER, "other": INTEGER | {"optional": True}}}),
    "actions/a.lua": """local u, tostring, floor = require("u"), tostring, math.floor
local key, find = u.item_key, u.find
local function pick(x) while true do for _ = 1, 2 do break end if x then return x end end end
local function again(x) repeat if x then return x end until false end
local function stops(x) while true do if x then return x else break end end end
local function sure(x) if x then return x end assert(false, "no") end
local function unsure(x) if x then return x end assert(x == nil) end
local function weight(x) return x.w or x.n end
local function size(x) return x.w end -- !! column w
function run(ctx, args)
  local row = ctx.data("items")[args.id]
  for _, f in ipairs {weight} do f({w = weight(row) + size(row)}) end
  local p, q, r = {"bag"}, {"bag"}, {"bag"}
  local op = {op = "unset"}
  p[#p + 1] = args.id
  q[#q + 1] = args.other -- ! nil
  if args.other then r[#r + 1] = args.other end
  op.path = {"bag", find(1)} -- ! no value
  do local p = {} p[1] = args.other end
  for i = 1, 2 do p[#p + 1] = i end
  return {{op = "unset", path = p}, {op = "unset", path = q}, {op = "unset", path = r},
    {op = "unset", path = "/bag/" .. table.concat({args.id, args.id}, "_")},
    {op = "unset", path = {"bag", tostring(1)}}, {op = "unset", path = {"bag", floor(1)}},
    {op = "unset", path = {"bag", key(1)}}, {op = "unset", path = {"bag", pick(1)}},
    {op = "unset", path = {"bag", again(1)}}, {op = "unset", path = {"bag", sure(1)}},
    {op = "unset", path = {"bag", stops(1)}}, -- ! no value
    {op = "unset", path = {"bag", unsure(1)}}} -- ! no value
end""",
}
LOST = 'local function find() end\nlocal lost = {op = "unset", path = {"bag", find()}} -- ! no value\n'


NUMBERS = {
    "hero.json": json.dumps({"fields": {"/bag/*": {"type": "counter"}, "/slots": {"type": "map", "keys": "integer"}}}),
    "data/levels.csv": "id,xp\n" + "".join(f"{n},{n * 100}\n" for n in range(1, 11)),
    "data/items.csv": "id,name\n1,axe\n2,bow\n",
    "lib/curve.lua": """return function(ctx)
  for _ in pairs(ctx.data("levels")) do end -- ! order
end""",
    "actions/a.json": json.dumps({"args": {"item": INTEGER, "cart": {"members": {"*": INTEGER}},
                                           "list": {"items": INTEGER}}}),
    "actions/a.lua": """local curve, SWORD = require("curve"), 7
function run(ctx, args)
  local hero, items, last = ctx.read("hero", "a"), ctx.data("items"), 0
  for key in pairs(hero.bag or {}) do
    print(key == SWORD) -- !! string
    print(args.item ~= key) -- !! string
    print(key == items[1].id) -- !! string
    print(key == items[1].name, key == "7", tonumber(key) == 7, key == last)
    last = key
  end
  for key in pairs(args.cart) do print(key == 1) end -- !! string
  for key in pairs(items) do print(key == args.item + 1) end -- !! string
  for key in pairs(hero.slots) do print(key == 1) end
  for key in pairs(hero.undeclared) do print(key == 1) end
  for key in pairs(args.list) do print(key == 1) end
  for key in ipairs(ctx.data("levels")) do print(key == 1) end
  local counts, stored, declared, marked, board, names, private = {}, {}, {}, json.map(), {}, {}, {}
  for i = 1, 9 do board[i] = 0 end
  board[args.item], marked[args.item], private[args.item], declared[args.item] = 1, 1, 1, 1
  for _, row in ipairs(ctx.data("items", "*")) do counts[row.id], names[row.name] = 1, 1 end
  for slot in pairs(hero.slots) do stored[slot] = 1 end
  ctx.change("hero", "a", {{op = "set", path = "/bag", value = declared},
    {op = "set", path = "/spare", value = stored}}) -- ! line 21 fills
  return {board, marked, names, all = {counts}} -- ! line 20 fills
end""",
    "actions/b.json": json.dumps({"keys": "integer", "args": {"item": INTEGER, "cart": {"members": {"*": INTEGER}}}}),
    "actions/b.lua": """local curve = require("curve")
function run(ctx, args)
  local bought = {}
  for item in pairs(args.cart) do bought[item] = item == 7 end
  for _ in pairs(ctx.data("levels")) do end
  ctx.create("offer", {units = {[args.item] = 1}}) -- ! line 6 fills
  local page = ctx.entries("ladder", "a", "/board") or {entries = {}}
  for _, entry in ipairs(page.entries) do print(entry.member == args.item) end -- !! tostring
  print(page.entries[1].member == ctx.player, page.entries[1].score == 1)
  return bought -- ! line 4 fills
end""",
    "actions/c.json": json.dumps({"keys": "string"}),
    "actions/c.lua": 'function run(ctx) for _ in pairs(ctx.data("levels")) do end end',
}

GUILD = {"fields": {"/members": {"type": "map"}, "/tags": {"type": "set"}, "/deck": {"type": "list"},
                    "/title": {"type": "register", "value": "string"}}, "access": {"read": ["/members", "/tags"]}}
COLLECTIONS = {
    "guild.json": json.dumps(GUILD),
    "clan.json": json.dumps(GUILD | {"writes": "home"}),
    "guild.lua": """function check(before, after)
  for _ in ipairs(after.members) do end -- ! ipairs
  for _ in ipairs(after.tags) do end
  return after.tags.banned -- ! string
end""",
    "data/quests.csv": "id,n\ndragon,1\n",
    "lib/limits.lua": "return {MAX_WEIGHT = 5, TIER1 = 1}",
    "actions/a.json": json.dumps({"args": {"name": {"value": "string"}, "n": INTEGER, "any": {}}}),
    "actions/a.lua": """local limits = require("limits")
local function has(set, name) return set[name] end -- !! string
function run(ctx, args)
  local guild, quest = ctx.read("guild", "a"), ctx.data("quests")[args.name]
  print(has(guild.tags, "a"), has(guild.tags, ctx.player))
  print((guild.tags or {})[args.any]) -- !! string
  if guild.tags[args.n] then ctx.reject("claimed") end -- !! number
  if not guild.tags[quest.n] and guild.deck[args.n] then ctx.reject("new") end -- !! number
  print(guild.deck[args.name]) -- ! string
  print(guild.deck[args.n .. "x"]) -- ! string
  print(guild.deck[quest.id]) -- ! string
  print(guild.deck[guild.title]) -- ! string
  print(guild.deck[args.any].id, guild.tags[args.n], guild.tags[#guild.tags], guild.deck[tonumber(args.name)])
  print(guild.deck[quest.n], guild.title:upper(), limits.MAX_WEIGHT, limits.TIER2, limits.DEBUG)
  print(limits.MAX_WIEGHT) -- ! MAX_WIEGHT
  for _ in ipairs(ctx.entries("guild", "a", "/deck")) do end -- ! ipairs
  if guild.members[ctx.player] then ctx.reject("is_member") end
  ctx.change("clan", "a", {{op = "set", path = {"members", ctx.player, "seen"}, value = 1}})
  ctx.change("guild", "a", {{op = "set", path = {"members", ctx.player}, value = {seen = 1}},
    {op = "unset", path = {"members", args.name}}, {op = "set", path = {"seen", ctx.player, "at"}, value = 1},
    {op = "add", path = "/tags", value = 1}, {op = "require", path = "/members/a/seen", exists = true},
    {op = "set", path = {"members", ctx.player, "a", "b", args.name}, value = 1}, -- !! removal from /members
    {op = "set", path = "/members/" .. ctx.player .. "/seen", value = 1}, -- !! removal
    {op = "increment", path = "/members/" .. ctx.player, by = 1}}) -- !! removal
end""",
    "actions/b.lua": """function run(ctx, args)
  local guild = ctx.read("guild", "a")
  if not guild.members[ctx.player] or guild.tags[args.tag] then return end -- !! string
  ctx.change("guild", "a", {{op = "set", path = {"members", ctx.player}, value = ctx.now}}) -- !! removal
end""",
}


class Traps(Case):
    def setUp(self) -> None:
        super().setUp()
        self.start()

    def apply(self, files: dict[str, str], *flags: str, status: int = 0, directory: str = "game") -> list[str]:
        """Returns the errors, warnings and notes for a directory with only these files."""
        shutil.rmtree(self.game)
        self.game.mkdir()
        self.write(files)
        done = subprocess.run([PROGRAM, "schema", "apply", directory, "--url", self.url, *flags], cwd=self.home,
                              env=self.environment, capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, status, done)
        self.errors = re.findall(r"^error: (.*?): ", done.stderr, re.M)
        return re.findall(r"^ *(?:error|warning|note): (.*)", done.stdout + done.stderr, re.M)

    def expect_marked_lines(self, files: dict[str, str], stored: list[int]) -> None:
        expected = {f"game/{name}:{number}": line.partition("-- !")[2] for name, text in files.items()
                    for number, line in enumerate(text.split("\n"), 1) if "-- !" in line}
        found = [warning.split(": ", 1) for warning in self.apply(files, "--strict", status=1)]
        self.assertCountEqual([place for place, _ in found], expected)
        for place, text in found:
            self.assertRegex(text, rf"(?<!\w){expected[place].lstrip('! ')}\b")
        errors = [place for place in expected if expected[place].startswith("!")]
        self.assertCountEqual(self.errors, errors)
        if errors:
            self.apply(files, status=1)
        self.assertEqual(self.count_stored(), [0, 0])
        files = {name: text.replace("-- !! ", "-- strict: accept ") for name, text in files.items()}
        expected = {place: text for place, text in expected.items() if place not in errors}
        self.assertEqual(len(self.apply(files)), len(expected))
        self.assertEqual(self.count_stored(), stored)
        self.assertEqual(len(self.apply(files, "--strict", status=int(bool(expected)))), len(expected))

    def test_mistakes_are_named_with_their_lines(self) -> None:
        self.expect_marked_lines(MISTAKES, [1, 2])

    def test_code_is_compared_with_schemas_and_tables(self) -> None:
        self.expect_marked_lines(CATALOG, [2, 2])

    def test_numbers_as_keys(self) -> None:
        self.expect_marked_lines(NUMBERS, [1, 3])

    def test_collections_and_constants(self) -> None:
        self.expect_marked_lines(COLLECTIONS, [2, 2])

    def test_a_dry_run_counts_what_stays_in_force(self) -> None:
        self.apply({"actions/old.lua": RUN, "data/old.csv": "id\n1\n", "data/.tables": "old\n"})
        for kind, name, text in (("actions", "actions/a%d.lua", RUN), ("tables", "data/t%d.csv", "id\n1\n")):
            self.apply({name % i: text for i in range(1000)}, "--dry-run", status=1)
            self.assertIn(f"more than 1000 {kind}", self.schema("apply", "game", "--dry-run", status=1))
        self.schema("apply", "game", "--dry-run", "--prune")

    def test_paths_that_can_lose_a_name(self) -> None:
        self.expect_marked_lines(PATHS, [0, 1])

    def test_large_sources_stay_within_the_limit_of_work(self) -> None:
        """The analysis reaches the mistake in the last line only if its work is about linear."""
        returns = "".join(f"if x=={i} then return f({i + 1}) end\n" for i in range(300))
        members = ",".join(f'm{i}="/a"' for i in range(1200))
        files = {}
        for name, (top, path) in {
            "member": ('local P={gold="/gold"}', "P.gold"), "global": ('GOLD="/gold"', "GOLD"),
            "members": (f"local P={{{members}}}", "P.m%"), "parameter": ("", "p"),
            "results": (f"local function f(x)\n{returns}return 1 end", '{"a",f(1)}'),
        }.items():
            uses = "".join(f'{{op=o,path={path.replace("%", str(i))}}},\n' for i in range(1200))
            files[f"actions/{name}.lua"] = f"{top}\nlocal function g(o,p) return {{{uses}}} end\n{RUN}\n{LOST}"
        self.expect_marked_lines(files, [0, len(files)])

    def test_the_analysis_says_when_it_stops_at_its_limit(self) -> None:
        """Each call may mean each of the definitions, and each table names the previous one 100 times."""
        calls = "function t.f() return 1 end\n" * 900 + "t = {op=1,path={t.f()}}\n" * 900
        tables = ("local t = {" + ",".join(f"m{i} = t" for i in range(100)) + "}\n") * 5 + "ctx.create('hero', t)"
        source = 'require("big") ' + RUN
        self.expect_marked_lines({"actions/a.lua": f"function run(t) -- ! incomplete\n{calls}end",
                                  "lib/big.lua": f"return function(ctx, t)\n{tables} end",
                                  "actions/b.lua": source + " -- strict: accept",
                                  "actions/c.lua": source + " -- ! incomplete"}, [0, 3])

    def test_a_carriage_return_ends_a_comment(self) -> None:
        self.call("PUT", "/actions/a", {"source": "function run(ctx) -- c\rlocal s=[[\n{a}]] return s end"})
        self.assertEqual(self.call("POST", "/actions/a", {}).json["result"], "{a}")
        source = 'function run() for p --\r = 1, 2 do\nreturn {op = "unset", path = p} end end'
        self.assertEqual(self.apply({"actions/a.lua": source}, "--strict"), [])

    def test_stored_programs_fit_their_schemas_and_tables(self) -> None:
        corpus = EXAMPLES.parent / "tests/integration/compatibility/differential/programs/lua"
        warnings = self.apply({}, "--dry-run", directory=str(corpus), status=1)
        conversions = {"key_to_string", "key_converted_after_lookup", "keys_to_strings_after_lookup"}
        self.assertEqual({pathlib.Path(place).stem for place in self.errors},
                         {"change_with_comment", "timer_for_later_action", "quest_in_set", *conversions})
        self.assertEqual([text for text in warnings if re.search("has no (field|column|row)", text)], [])
        doubtful = set(re.findall(r"(\w+)\.(?:lua|json):\d", "\n".join(warnings)))
        self.assertEqual(doubtful, {"inbox", "change_with_comment", "delete_with_comment", "reject_with_message",
                                    "timer_for_later_action", "quest_in_set", *conversions})

    def test_contradictions_stop_a_deployment_and_a_rollback(self) -> None:
        def closed(*names: str) -> dict[str, str]:
            fields = {name: {"type": "register"} for name in names}
            return {"base.json": json.dumps({"fields": fields, "closed": True}, indent=1)}

        self.apply(closed("/a"), "--strict")
        self.apply(closed("/a", "/b"), "--strict")
        self.call("PUT", "/state/base/ada", {"b": 1})
        counter = {"base.json": closed("/a", "/b")["base.json"].replace("register", "counter")}
        for files, line in ((closed("/a"), 7), (counter, 6)):
            warning, = self.apply(files, "--strict", status=1)
            self.assertRegex(warning, f"^game/base.json:{line}: stored data contradicts .* --contradictions")
        self.assertIn("--strict allows no warnings", self.schema("rollback", "--strict", status=1))
        self.assertEqual(self.call("GET", "/schema/base").json["fields"]["/b"], {"type": "register"})
        self.schema("rollback", "--strict", "--contradictions")
        self.assertEqual(self.apply(counter, "--strict", "--contradictions"), [])
        self.assertEqual(self.apply(closed("/a")), [])
        self.assertNotIn("/b", self.call("GET", "/schema/base").json["fields"])

    def test_right_code_has_no_warnings(self) -> None:
        self.assertEqual(self.apply(RIGHT, "--strict"), [])
        self.assertEqual(self.count_stored(), [1, 4])

    def test_examples(self) -> None:
        for example in ("market/schemas", "rpg/backend"):
            self.assertEqual(self.apply({}, "--strict", "--dry-run", directory=str(EXAMPLES / example)), [])

    def test_arguments_of_players(self) -> None:
        for declaration, trap in [
            ({"value": "integer", "min": 1}, 'no "max"'), ({"value": "number", "max": 9}, 'no "min"'),
            ({"value": "integer", "optional": True}, 'no "min" and no "max"'), ({"min": 1, "max": 9}, 'no "value"'),
            (INTEGER | {"max": 2**53 - 1}, "wide range"), (INTEGER | {"min": -2**63}, "wide range"),
            ({"value": "number", "min": 0, "max": 1e300}, "wide range"), (None, 'no "args"'),
        ]:
            members = {"players": True} | ({"args": {"amount": declaration}} if declaration else {})
            files = {"actions/buy.lua": "function run(_, args) return 10000 * args.amount end",
                     "actions/buy.json": json.dumps(members, indent=1)}
            warning = self.apply(files, status=1)[0]
            self.assertRegex(warning, f"^game/actions/buy.json:{'4: .* amount' if declaration else '2:'} .*{trap}")
            refused = self.call("PUT", "/actions/buy", members | {"source": files["actions/buy.lua"]})
            field = "/source" if trap == "wide range" else "/args/amount" if declaration else "/players"
            self.assertEqual((refused.status, refused.json["field"], self.count_stored()), (400, field, [0, 0]))
        self.apply(files | {"actions/buy.lua": files["actions/buy.lua"] + " -- strict: accept"}, "--strict")

    def test_the_node_refuses_errors(self) -> None:
        def put(body: str, query: str = "") -> tuple[object, ...]:
            response = self.call("PUT", "/actions/a" + query, {
                "source": f'local l = require("l")\nfunction run(ctx, args)\n{body}\nend', "lib": {"l": library}})
            return response.status, *(response.json.get(name) for name in ("field", "line"))

        library = "return {}"
        self.apply({"base.json": CATALOG["base.json"]})
        for body in ("return glod", "return ctx.read('base', 'a').glod", "ctx.schedule('t', 'a', 'k', 'a', {}, 60)"):
            self.assertEqual([put(body), put(body, "?dryRun=true")], [(400, "/source", 3)] * 2)
        library = "return function()\nreturn os.time() end"
        self.assertEqual((put(""), self.count_stored()), ((400, "/lib/l", 2), [1, 0]))
        library = "return {}"
        for body in ("return glod -- strict: accept", "ctx.reject('advice', 1)", "return ctx.data('later')",
                     "ctx.schedule('t', 'a', 'k', 'later', {}, ctx.now)", "return ctx.read('base', 'a').gold"):
            self.assertEqual(put(body), (200, None, None))

    def test_stored_code_is_not_analyzed_again(self) -> None:
        """The action has an error only with the closed schema, which is stored after it."""
        definition = {"source": "function run(ctx) return (ctx.read('base', 'a') or {}).gems or 7 end"}
        self.apply({"actions/a.lua": definition["source"]})
        self.apply({"base.json": CATALOG["base.json"]})
        self.assertEqual(self.call("PUT", "/actions/a", definition).status, 200)
        self.assertEqual(self.call("PUT", "/actions/b", definition).status, 400)
        self.assertIn("no field /gems", self.apply({"actions/b.lua": definition["source"]}, "--dry-run", status=1)[-1])
        self.apply({"actions/a.lua": RUN})
        self.schema("rollback")
        self.assertEqual(self.call("POST", "/actions/a", {}).json["result"], 7)

    def test_code_may_name_what_stays_in_force(self) -> None:
        files = {"actions/a.lua": "function run(ctx) ctx.schedule('t', ctx.data('t').a.id, 'k', 'b', {}, ctx.now) end"}
        self.apply({"actions/b.lua": "function run(ctx) return ctx.data('t') end", "data/t.csv": "id\na\n"})
        self.apply(files, "--prune", status=1)
        self.assertEqual(self.errors, ["game/actions/a.lua:1"] * 2)
        self.apply(files)

    def test_nested_arguments(self) -> None:
        seat = {"members": {"kills": {"value": "integer", "min": 0}, "big": INTEGER | {"max": 10**13}, "any": {}}}
        args = {"bag": {"members": {"*": {}}}, "blob": {"maxSize": 9}, "seats": {"items": seat}}
        warnings = self.apply({"actions/a.json": json.dumps({"players": True, "args": args}, indent=1),
                               "actions/a.lua": """function run(ctx, args)
            for _, seat in ipairs(args.seats) do ctx.random(type(seat.any) and seat.kils) end
            return args.seats[1].big * ctx.now, args.bag.sword end"""}, "--strict", status=1)
        expected = ["lua:3: this product can wrap around", "lua:2: the argument seats[].kils is always nil",
                    'json:6: the argument bag[] has no "value"', 'json:9: the argument blob has no "items"',
                    'json:15: the argument seats[].kills has no "max"']
        self.assertEqual([text.removeprefix("game/actions/a.")[:len(start)] for text, start in
                          zip(warnings, expected, strict=True)], expected)

    def test_misspelled_types(self) -> None:
        declared = ["soldier", "hero", "chat", "quests", "season1", "player", "master", "muster"]
        wrong = ["solider", "osldier", "soldeir", "soldire", "soldir", "solldier", "soldiar", "Soldier", "hreo"]
        deliberate = ["item", "herd", "cheat", "guests", "season2", "players", "played", "play", "", *declared]
        calls = "".join(f'ctx.{("read", "change", "create", "schedule")[i % 4]}("{name}", "solider")\n'
                        for i, name in enumerate(wrong + deliberate))
        files = {f"{name}.json": "{}" for name in declared} | {"actions/a.lua": f"function run(ctx)\n{calls}end"}
        warnings = self.apply(files, "--strict", status=1)
        self.assertEqual([text.split()[3] for text in warnings], wrong)
        self.assertIn("a.lua:2: the type solider has no schema; write soldier", warnings[0])

    def test_inline_check(self) -> None:
        self.assertEqual(self.apply({"hero.json": json.dumps({"check": "function check()\nreturn oops end"})},
                                    status=1),
                         ["game/hero.json, /check, line 2: the global oops is not defined"])

    def test_every_file_is_used_or_named(self) -> None:
        for name in ("actions/shop/sell.lua", "types/guild.json", "Actions/craft.lua", "hero.lua.txt", "actions/sell",
                     "lib/prices.json", "guild.yaml", "lone.lua", "lib/a/unused.lua"):
            for others in ({}, {"hero.json": "{}"}):
                warning, = self.apply({name: RUN, **others}, "--strict", status=1)
                self.assertIn(f"{name} is not stored", warning)
        self.assertEqual(self.count_stored(), [0, 0])
        self.assertEqual(self.apply({"hero.json": "{}", "README.md": "", ".git/a.json": ""}, "--strict"),
                         ["README.md is ignored"])
        self.write({"guild.yaml": "{}"})
        done = subprocess.run([PROGRAM, "schema", "generate", self.game, "--language", "csharp", "--out", self.home],
                              env=self.environment, capture_output=True, text=True, check=True)
        self.assertIn("guild.yaml is not stored", done.stderr)

    def test_strict_counts_an_action_without_a_file(self) -> None:
        self.apply({"actions/old.lua": RUN})
        self.assertIn("old has no file", self.apply({"actions/new.lua": RUN}, "--strict", status=1)[0])
        self.assertEqual(self.count_stored(), [0, 1])

    def test_nested_libraries(self) -> None:
        files = {"actions/buy.lua": 'local price = require("data/" .. "shop/prices") function run() return price end',
                 "lib/data/shop/prices.lua": "return 7"}
        self.apply(files, "--strict")
        (self.game / "lib/data/loop").symlink_to("..")
        self.assertEqual(self.schema("apply", "game", "--strict"), "0 applied, 1 unchanged\n")
        self.assertEqual(self.call("POST", "/actions/buy", {}).json["result"], 7)
        self.schema("export", "copy")
        self.assertEqual({name: (self.home / "copy" / name).read_text() for name in files}, files)
        for name in ("../../out", "/out", "a//b", "a/"):
            self.call("PUT", "/actions/odd", {"source": RUN, "lib": {name: ""}})
            self.assertIn(f"library {name} of the action odd", self.schema("export", "none", status=1))
            self.assertEqual([*self.home.glob("none"), *self.home.glob("out*")], [])

    def test_a_checkout_with_crlf_changes_nothing(self) -> None:
        self.schema("apply", "game")
        self.schema("export", "game")
        for path in self.game.rglob("*.*"):
            path.write_bytes(path.read_bytes().replace(b"\r", b"").replace(b"\n", b"\r\n"))
        self.assertEqual(self.schema("apply", "game"), "0 applied, 3 unchanged\n")
        self.assertIn("0 written", self.schema("export", "game"))
        self.write({"lib/pay.lua": (self.game / "lib/pay.lua").read_bytes() + b"-- new\r\n",
                    "hero.lua": CHECK + "-- new"})
        self.assertEqual(re.findall(r"[-+] \d: .*", self.schema("apply", "game")), ["+ 4: -- new", "+ 3: -- new"])


class Development(Case):
    def test_an_error_stops_a_reload_of_nested_libraries(self) -> None:
        self.write({"actions/ping.lua": 'local f = require("a/b") function run() return f() end',
                    "lib/a/b.lua": "return function() return 1 end"})
        self.start("--schemas", "game")
        self.write({"lib/a/b.lua": "return function()\nreturn os.time() end", "actions/new.lua": RUN})
        self.assertIn("game/lib/a/b.lua:2: os.time does not", self.call("POST", "/actions/new", {}).json["detail"])
        self.assertEqual(self.call("POST", "/actions/ping", {}).json["result"], 1)
        self.write({"actions/shop/sell.lua": RUN, "lib/a/b.lua": "return function() return 2 end"})
        self.assertEqual(self.call("POST", "/actions/ping", {}).json["result"], 2)
        self.logged("actions/shop/sell.lua is not stored")


if __name__ == "__main__":
    unittest.main(verbosity=2)
