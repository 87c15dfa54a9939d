"""The schemas and Lua actions of a small game. Each action returns what it has decided, so that the model needs no Lua.

All calls have the same arguments: the heroes `me` and `to`, a number `n` that is unique in the economy, `pick`, which
selects one of several things, `share`, which is a percentage, and `delay` and `pause` for timers.
`shared` is the id of a match and of a relic.
"""
import json
import subprocess
import tempfile
from pathlib import Path

from support.cluster import clean_environment

BAG_SIZE, POTIONS_MAX = 2, 4
NEVER_MS = 1000 * 86_400_000
TIMER_ACTIONS, SERVER_ACTIONS = ("deliver", "wage"), ("join", "outfit", "purchase", "convert")

PRELUDE = """
local function op(name, path, value) return {op = name, path = path, value = value} end
local function add(path, by) return {op = "increment", path = path, by = by} end
local function put(place, item)
  return place == "bag" and op("set", {"bag", item}, true) or op("add", "/gear", item)
end
local function take(place, item)
  return place == "bag" and op("unset", {"bag", item}) or op("remove", "/gear", item)
end
function run(ctx, args) -- strict: accept
  local me, place = ctx.read("hero", args.me) or {}, args.pick % 2 == 0 and "bag" or "gear"
  local new = "i" .. args.n
  local function change(id, a, b, c, d, e, f) ctx.change("hero", id, {a, b, c, d, e, f}) end
  local function pick(list) return #list > 0 and list[args.pick // 2 % #list + 1] or ctx.reject("nothing") end
  local function items()
    local found = {}
    for key, value in pairs(me[place] or {}) do found[#found + 1] = place == "bag" and key or value end
    table.sort(found)
    return found
  end
  local function keys(map)
    local found = {}
    for key in pairs(map or {}) do found[#found + 1] = key end
    table.sort(found)
    return found
  end
  local function slots(id) return (ctx.read("hero", id) or {}).slots or {} end
  local function free_slot(id)
    for _, slot in ipairs({"a", "b", "c", "d"}) do
      if not slots(id)[slot] then return slot end
    end
    ctx.reject("nothing")
  end
  local function move(source, target)
    local slot, into = pick(keys(slots(source))), free_slot(target)
    local item = slots(source)[slot]
    change(source, op("unset", {"slots", slot})) change(target, op("set", {"slots", into}, item))
    return {slot = slot, into = into, item = item}
  end
  local function running_match() return ctx.read("match", args.shared) or ctx.reject("nothing") end
  local function win_pot()
    local won = keys(running_match().pot)
    for _, item in ipairs(won) do change(args.me, op("add", "/trophies", item)) end
    return {won = won}
  end
  local function share(field)
    local amount = (me[field] or 0) * args.share // 100
    return amount > 0 and amount or ctx.reject("nothing")
  end
  local function entries(kind, id, path, accepts)
    local found = {}
    local page = (ctx.read(kind, id) or {})[path] and ctx.entries(kind, id, {path}, {limit = 100})
    for _, entry in ipairs(page and page.entries or {}) do
      if accepts(entry.value) then found[#found + 1] = entry end
    end
    return found
  end
"""
ACTIONS = {
    "join": """change(args.me, add("/gold", 100), add("/silver", 5), add("/gems", 2), add("/potions", 2),
                      put("bag", "b" .. args.n), put("gear", "g" .. args.n))
               change(args.me, put("bag", "c" .. args.n))""",
    "mint": 'change(args.me, add("/gold", 300))',
    "forge": "change(args.me, put(place, new)) return {place = place}",
    "counterfeit": 'change(args.me, add("/silver", 50), add("/gems", 6))',
    "fight": """local score = {op = "score", path = "/board", member = args.me, by = 1}
                change(args.me, add("/gold", 20), add("/silver", 3), op("set", "/last", args.n))
                ctx.change("season", args.me:match("^%w+"), {score})""",
    "pay": """local field = args.pick % 4 == 0 and "silver" or "gold"
              local amount = share(field)
              change(args.me, add({field}, -amount)) change(args.to, add({field}, amount))
              return {field = field, amount = amount}""",
    "tip": """local amount = share("gems")
              change(args.me, add("/gems", -amount)) change(args.to, add("/gems", amount))
              return {field = "gems", amount = amount}""",
    "give": """local item = pick(items())
               change(args.me, take(place, item)) change(args.to, put(place, item))
               return {place = place, item = item}""",
    "shop": """local gold = share("gold")
               change(args.me, add("/gold", -gold), put(place, new))
               return {place = place, gold = gold}""",
    "equip": """place = "bag"
                local gold, item = share("gold"), pick(items())
                change(args.me, add("/gold", -gold), take("bag", item), put("gear", item))
                return {gold = gold, item = item}""",
    "loot": 'change(args.me, put("bag", new))',
    "summon": """if (me.gems or 0) < 3 then ctx.reject("nothing") end
                 change(args.me, add("/gems", -3), put("gear", new))""",
    "brew": 'change(args.me, add("/gold", -30)) change(args.to, add("/potions", 3))',
    "drink": 'change(args.me, add("/potions", -2), add("/silver", -2))',
    "offer": """local item = pick(items())
                local offer = {n = args.n, item = item, price = args.share}
                change(args.me, take(place, item), {op = "insert", path = "/stall", index = 0, value = offer})
                return {place = place, item = item}""",
    "buy": """local entry = pick(entries("hero", args.to, "stall", function() return true end))
              local offer = entry.value
              change(args.to, {op = "delete", path = "/stall", id = entry.id}, add("/gold", offer.price))
              change(args.me, add("/gold", -offer.price), put(place, offer.item))
              return {place = place, offer = offer}""",
    "mail": """local letter = {n = args.n, gold = share("gold"), item = args.pick % 3 == 0 and pick(items()) or nil}
               change(args.me, add("/gold", -letter.gold))
               if letter.item then change(args.me, take(place, letter.item)) end
               ctx.change("mailbox", args.to, {op("append", "/letters", letter)})
               return {place = place, letter = letter}""",
    "claim": """local entry = pick(entries("mailbox", args.me, "letters", function(each) return each.gold end))
                local letter = entry.value
                ctx.change("mailbox", args.me, {args.share > 80 and {op = "delete", path = "/letters", id = entry.id}
                  or {op = "update", path = "/letters", id = entry.id, value = {n = letter.n}}})
                change(args.me, add("/gold", letter.gold))
                if letter.item then change(args.me, put("gear", letter.item)) end
                return {letter = letter}""",
    "discard": """local entry = pick(entries("mailbox", args.me, "letters", function(each) return not each.gold end))
                  ctx.change("mailbox", args.me, {{op = "delete", path = "/letters", id = entry.id}})
                  return {letter = entry.value}""",
    "parcel": """local parcel = table.copy(args)
                 parcel.gold, parcel.item = share("gold"), args.pick % 3 == 0 and pick(items()) or nil
                 change(args.me, add("/gold", -parcel.gold))
                 if parcel.item then change(args.me, take(place, parcel.item)) end
                 ctx.schedule("hero", args.me, "p" .. args.n, "deliver", parcel, ctx.now + args.delay)
                 return {place = place, parcel = parcel}""",
    "deliver": """local to = ctx.read("hero", args.to) and args.to or args.me
                  change(to, add("/gold", args.gold))
                  if args.item then change(to, put("gear", args.item)) end
                  return {to = to}""",
    "hire": """local gold, job = share("gold") // 2 + 1, table.copy(args)
               job.left = 2
               change(args.me, add("/gold", -gold))
               ctx.schedule("hero", args.me, "wage", "wage", job, ctx.now + args.delay)
               return {gold = gold}""",
    "wage": f"""local job, gold = table.copy(args), math.max(0, math.min(me.gold or 0, 25))
                job.left = job.left - 1
                change(args.me, add("/silver", 4))
                if gold > 0 then change(args.me, add("/gold", -gold)) end
                local pause = job.left > 0 and args.pause or {NEVER_MS}
                ctx.schedule("hero", args.me, "wage", "wage", job, ctx.now + pause)
                return {{gold = gold}}""",
    "dismiss": 'change(args.me, op("set", "/last", args.n)) ctx.cancel("hero", args.me, "wage")',
    "reward": """if not ctx.change("hero", args.me, {add("/gold", -40), add("/gems", 2)}, {once = "daily"}) then
                   ctx.reject("nothing")
                 end""",
    # The receipt names either the whole change or one increment.
    "purchase": """local gold, gems, receipt = share("gold"), add("/gems", 5), "r" .. args.n
                   gems.once = args.pick % 4 < 2 and receipt or nil
                   ctx.change("hero", args.me, {add("/gold", -gold), gems, put(place, new)},
                              not gems.once and {once = receipt} or nil)
                   return {place = place, gold = gold}""",
    "melt": """local silver = me.silver or ctx.reject("nothing")
               change(args.me, op("unset", "/silver"), add("/gold", math.max(1, silver)))
               return {gold = math.max(1, silver)}""",
    "convert": """if not me.silver then return {} end
                  change(args.me, op("unset", "/silver"), add("/gold", math.max(1, me.silver)))
                  return {gold = math.max(1, me.silver)}""",
    "clear": """local gold = 10 * #items()
                if gold == 0 then ctx.reject("nothing") end
                change(args.me, op("unset", {place}), add("/gold", gold))
                return {place = place, gold = gold}""",
    # This is an attempt unless the hero has the item.
    "purge": 'change(args.me, take("gear", "g" .. args.pick % 4), op("set", "/last", args.n))',
    "outfit": 'change(args.me, op("set", "/slots/a", "a" .. args.n), op("set", "/slots/b", new))',
    "find": """local into = free_slot(args.me)
               change(args.me, op("set", {"slots", into}, new))
               return {into = into}""",
    "steal": "return move(args.to, args.me)",
    "hand": "return move(args.me, args.to)",
    "swap": """local slot, first = pick(keys(me.slots)), keys(me.slots)[1]
               local a, b = me.slots[first], me.slots[slot]
               if a == b then ctx.reject("nothing") end
               change(args.me, op("set", {"slots", slot}, a), op("set", {"slots", first}, b))
               return {slots = {[slot] = a, [first] = b}}""",
    # This writes back an edited copy of all slots, in which each item has moved on by one.
    "rotate": """local used, rotated = keys(me.slots), {}
                 for index, slot in ipairs(used) do
                   rotated[slot] = me.slots[used[index % #used + 1]]
                   if rotated[slot] == me.slots[slot] then ctx.reject("nothing") end
                 end
                 if #used == 0 then ctx.reject("nothing") end
                 change(args.me, op("set", "/slots", rotated))
                 return {slots = rotated}""",
    "save": """local item = slots(args.me)[pick(keys(me.slots))]
               change(args.me, op("set", "/saved", item))
               return {item = item}""",
    "acquire": """local gold, owner = share("gold"), (ctx.read("relic", args.shared) or {}).owner
                  if owner == args.me or owner and not ctx.read("hero", owner) then ctx.reject("nothing") end
                  change(args.me, add("/gold", -gold))
                  if owner then change(owner, add("/gold", gold)) end
                  ctx.change("relic", args.shared, {op("set", "/owner", args.me)})
                  return {gold = gold, owner = owner}""",
    "craft": """local gold = share("gold")
                change(args.me, add("/gold", -gold), op("set", {"stash", new}, {kind = "rifle", wear = 0}))
                return {gold = gold}""",
    "insure": """local item, member = pick(keys(me.stash)), args.share > 60 and "insured" or "wear"
                 change(args.me, op("set", {"stash", item, member}, args.n))
                 return {item = item, member = member}""",
    "lend": """local item = pick(keys(me.stash))
               local members = table.copy(me.stash[item])
               if ((ctx.read("hero", args.to) or {}).stash or {})[item] then ctx.reject("nothing") end
               change(args.me, op("unset", {"stash", item})) change(args.to, op("set", {"stash", item}, members))
               return {item = item, members = members}""",
    "enter": """local slot = pick(keys(me.slots))
                local item = me.slots[slot]
                change(args.me, op("unset", {"slots", slot}))
                ctx.change("match", args.shared, {op("add", "/players", args.me), op("set", {"pot", item}, true)})
                return {slot = slot, item = item}""",
    "extract": """local result = win_pot()
                  if #result.won == 0 then ctx.reject("nothing") end
                  ctx.change("match", args.shared, {op("unset", "/pot")})
                  return result""",
    "finish": """local result = win_pot()
                 change(args.me, add("/gold", args.share > 80 and -30 or 50)) ctx.delete("match", args.shared)
                 return result""",
    "abandon": """running_match()
                  ctx.change("match", args.shared, {{op = "expire", inSeconds = args.pause // 2000 + 1}})""",
    "names": """local used = {}
                for _, id in ipairs(args.heroes) do used[id] = ctx.used("hero", id, "daily") or nil end
                return used""",
}


def hero_schema(bag_size):
    """Timers need homes."""
    return {"writes": "home", "personal": True, "fields": {
        "/gold": {"type": "counter", "min": 0},
        "/silver": {"type": "counter", "min": 0},
        "/potions": {"type": "counter", "min": 0, "max": POTIONS_MAX},
        "/gems": {"type": "bounded_counter", "min": 0},
        "/bag": {"type": "map", "maxSize": bag_size},
        "/gear": {"type": "set"},
        "/stall": {"type": "list"}}}


def install(program, url, token_file):
    schemas = {"hero": hero_schema(BAG_SIZE), "season": {"fields": {"/board": {"type": "leaderboard"}}},
               "match": {"writes": "home"}, "relic": {"writes": "home"},
               "mailbox": {"writes": "home", "personal": True, "fields": {"/letters": {"type": "log"}}}}
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "actions").mkdir()
        for name, schema in schemas.items():
            Path(folder, name + ".json").write_text(json.dumps(schema))
        for name, body in ACTIONS.items():
            Path(folder, "actions", name + ".lua").write_text(f"{PRELUDE}{body}\nend\n")
            Path(folder, "actions", name + ".json").write_text(
                json.dumps({"players": name not in TIMER_ACTIONS + SERVER_ACTIONS}))
        done = subprocess.run([program, "schema", "apply", folder, "--url", url, "--token-file", token_file],
                              capture_output=True, text=True, env=clean_environment(), check=False)
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-2000:]
