-- Runs random programs over a table in the sandbox, and in a model of the rule for keys (docs/lua.md). A program that
-- uses only one form of each key must also give the result of plain Lua. test_script_keys.c runs this file.
local run_in_sandbox, seed = ...
local PROGRAMS, STATEMENTS = 3000, 14
local NUMBERS = {1, 2, 3, 7, 39, 0, -25, math.maxinteger}

local function other_form(key)
  if type(key) == "number" then return math.tointeger(key) and tostring(math.tointeger(key)) end
  local number = math.tointeger(tonumber(key) or 0.5)
  return tostring(number) == key and number or nil
end

-- The model

local models = setmetatable({}, {__mode = "k"})

-- Returns the key of the member that a lookup finds, or else `key`. `links` tells why a key stands for its other form.
local function find(model, key)
  local members, other = model.members, other_form(key)
  local is_list = members[1] ~= nil and model.links["1"] ~= "original" and not model.is_catalog and not model.is_map
  local is_same_key = model.links[key] or not (is_list and model.has_names)
  return members[key] == nil and members[other] ~= nil and is_same_key and other or key
end

local function is_vacated(model, key) return model.links[key] == "vacated" or model.links[key] == "original" end

local function put(model, key, value)
  if value ~= nil and model.members[key] == nil then
    model.has_names = model.has_names or type(key) == "string"
    if model.has_moves then model.links[key], model.links[other_form(key) or key] = nil, nil end
  end
  model.members[key] = value
end

local function whole(t) return models[t].members end

local has_split = false -- in any table of the running program

local function is_unchanged(model, key)
  local old = model.old[key]
  return not old.is_summed and old.value == model.members[other_form(key)]
end

local function unlink(model, key)
  model.has_names = model.has_names or (type(key) == "string") ~= (model.links[key] == "original")
  model.links[key] = nil
end

-- Returns what a loop gets that may need the vacated keys: of all members, or of the unchanged ones.
local function split(t, splits_all)
  local model = models[t]
  for key, old in pairs(model.old) do
    if is_vacated(model, key) and model.members[other_form(key)] ~= nil and old.value ~= nil and
      (splits_all or is_unchanged(model, key)) then
      model.members[key], has_split = old.value, true
      unlink(model, key)
    end
  end
  return model.members
end

local rule, is_adding = {}, false

function rule.__index(t, key)
  local model = models[t]
  local found = find(model, key)
  if model.members[key] == nil then model.links[key] = found ~= key and (model.links[key] or "found") or nil end
  if is_vacated(model, key) then model.old[key].is_read = true end
  return model.members[found]
end

function rule.__newindex(t, key, value)
  local model = models[t]
  local found, link = find(model, key), model.links[key]
  if model.is_map then return put(model, found, value) end
  if found ~= key and value ~= nil and link == "found" and has_split then model.links[key], link = nil, nil end
  if found == key or value ~= nil and not link then return put(model, key, value) end
  if value ~= nil then
    model.old[found] = {value = model.members[found], is_summed = is_adding and value == model.members[found]}
    if is_vacated(model, key) and model.old[key].is_read and not is_unchanged(model, key) then model.old[found] = {} end
    model.members[found], model.members[key], model.has_moves = nil, value, true
    model.links[found] = link == "original" and "vacated" or "original"
  elseif is_vacated(model, key) then
    unlink(model, key)
  else
    model.members[found] = nil
  end
  model.links[key] = nil
end

-- The functions for lists use the other form of a key only for a vacated position.
local function positions(t)
  local model = models[t]
  return setmetatable({}, {
    __index = function(_, key) return (is_vacated(model, key) and t or model.members)[key] end,
    __newindex = function(_, key, value)
      if is_vacated(model, key) then t[key] = value else put(model, key, value) end
    end,
  })
end

local function new_model(members, kind)
  local t = setmetatable({}, rule)
  models[t] = {members = {}, links = {}, old = {}, has_moves = kind.has_moves,
    is_map = kind.is_map, is_catalog = kind.is_catalog, has_names = kind.has_names}
  for key, value in pairs(members) do
    models[t].members[key] = value
    models[t].is_catalog = models[t].is_catalog or kind.is_constant and type(key) == "number"
  end
  return t
end

local function copy_model(t)
  local copy = new_model(whole(t), models[t])
  for key, link in pairs(models[t].links) do
    if link ~= "found" and whole(t)[other_form(key)] ~= nil then models[copy].links[key] = link end
  end
  for key, old in pairs(models[t].old) do
    models[copy].old[key] = {value = old.value, is_summed = old.is_summed, is_read = old.is_read}
  end
  return copy
end

local MODEL = {
  new = new_model,
  pairs = function(t) return pairs(models[t] and split(t, true) or t) end,
  next = function(t, key) return next(split(t, false), key) end,
  adding = function(is_on) is_adding = is_on end,
  once = whole,
  copy = copy_model,
  positions = function(t) return models[t].is_map and t or positions(t) end,
}

-- The programs

-- The sandbox recognizes sums and kinds of loops by itself. These functions tell only the model about them.
local PLAIN = "local function positions(t) return t end local adding, once = positions, positions\n"
local BODY = [[
local log, held = {}, 0
local function move(t, a, b) t[a] = t[b] t[b] = nil end
local function say(value) log[#log + 1] = tostring(value) end
local function list(step, t, first)
  local members = {}
  for key, value in step, t, first do members[#members + 1] = type(key) .. key .. "=" .. value end
  table.sort(members)
  say(table.concat(members, ","))
end
]]
-- A and B are keys, I is an integer key, and V is a value.
local FORMS = {
  "say(t[A])", "t[A] = V", "t[A] = nil", "t[A] = false say(t[A]) t[A] = V", "t[A] = (t[A] or 0) + V",
  "t[A] = t[A] or V", "t[A] = t[B]", "t[A], t[B] = t[B], t[A]", "held = t[A] or 0", "t[A] = held + V", "move(t, A, B)",
  "t[A] = (t[A] or 0) - V if (t[A] or 0) <= 0 then t[A] = nil end", "list(pairs(t))", "list(next, t)",
  "list(ipairs(positions(t)))", "say(table.unpack(positions(t), I, I))", "table.move({V}, 1, 1, I, positions(t))",
  "t[A] = V assert(t[A] == V)", "t.name = V t = copy(t)", "t, u = u, t",
  "for k in pairs(t) do if k == A then t[k] = nil end end", "for k in pairs(t) do t[k] = nil end",
  "held = 0 for _, v in pairs(once(t)) do held = held + v end say(held)",
}
local KINDS = {
  {source = "MEMBERS"},
  {source = "CONSTANT", is_constant = true},
  {source = "LIBRARY", is_constant = true},
  {source = "json.map(MEMBERS)", is_map = true},
  {source = "table.copy(args)", is_map = true, is_json = true},
  {source = "table.copy(ctx.read('hero', 'ada'))", is_map = true, is_json = true},
}

local function pick(list) return list[math.random(#list)] end

-- Returns the members as Lua and as JSON, and the statements.
local function draw_program(kind, mixes)
  local keys, integers, members, json = {pick({"'name'", "'07'", "7.5"})}, {}, {}, {}
  local first, has_positions = math.random(#NUMBERS), true
  for i = 1, math.random(3) do
    local number = NUMBERS[(first + i) % #NUMBERS + 1]
    local forms = {tostring(number), ("'%d'"):format(number)}
    local form = kind.is_json and 2 or math.random(2)
    table.insert(keys, forms[form])
    table.insert(keys, forms[mixes and 3 - form or form])
    if mixes and number == 7 then table.insert(keys, "7.0") end
    has_positions = has_positions and (mixes or form == 1)
    integers[i] = number
    if math.random(3) > 1 then
      table.insert(members, ("[%s] = %d"):format(forms[form], i))
      table.insert(json, ('"%d":%d'):format(number, i))
    end
  end
  local body = BODY
  for _ = 1, math.random(STATEMENTS) do
    local form = pick(FORMS)
    if has_positions or not form:find("positions") then
      local words = {A = pick(keys), B = pick(keys), I = pick(integers), V = math.random(0, 9)}
      body = body .. ("adding(%s) do "):format(form:find("[+-] V") ~= nil) .. form:gsub("%u", words) .. " end\n"
    end
  end
  return "{" .. table.concat(members, ", ") .. "}", "{" .. table.concat(json, ",") .. "}",
    body .. "list(pairs(t)) list(pairs(u)) return table.concat(log, ' ')\n"
end

local function run_here(source, globals, ...)
  return assert(load(source, "=program", "t", setmetatable(globals, {__index = _G})))(...)
end

-- A conversion of keys in place has the result of plain Lua, even if a lookup has found the members before.
local CONVERSIONS = {
  "for _, k in ipairs(keys) do local v = t[convert(k)] or t[k] t[convert(k)] = VALUE print(t) t[k] = nil end",
  "for k, v in pairs(copy(t)) do set(t, convert(k), VALUE) set(t, k, nil) end",
  "for _, k in ipairs(keys) do local v, new = t[k], convert(k) if v then t[new] = VALUE end t[k] = nil end",
  "for _, k in ipairs(keys) do local v = t[k] set(t, convert(k), VALUE) end for i = 1, 3 do t[keys[i]] = nil end",
  "for _, k in ipairs(keys) do local v = t[k] t[k], t[convert(k)] = nil, VALUE say(t[convert(k)]) end",
  "for _, k in ipairs(keys) do local v = t[k] t[convert(k)] = VALUE say(t[convert(k)]) t[k] = nil end",
}
for _, second_pass in ipairs({
  "for _, k in ipairs(keys) do if t[k] then t[k] = nil end end",
  "say(#t) for i = 1, #t do say(t[i] > 0) end for _, k in ipairs(keys) do t[k] = nil end",
  "for i in ipairs(t) do say(i) end for _, k in ipairs(keys) do t[k] = nil end",
  "for k in pairs(t) do if is_old(k) then t[k] = nil end end",
  "for k in pairs(t) do if math.type(k) == math.type(convert == tostring and 0) then t[k] = nil end end",
  "for k in pairs(t) do if k ~= convert(k) then t[k] = nil end end",
  "for k in next, t do if is_old(k) then t[k] = nil end end",
  "for k in pairs(copy(t)) do if is_old(k) then t[k] = nil end end",
  "local old = {} for k in pairs(t) do old[#old + 1] = is_old(k) and k or nil end " ..
    "for i = 1, #old do t[old[i]] = nil end",
  "for k in pairs(t) do t[k] = nil end",
  "for k in pairs(t) do held = type(k) t[k] = nil end",
  "for _ in pairs(t) do held = next(t) end for _, k in ipairs(keys) do t[k] = nil end",
  "for k, v in pairs(t) do if k == convert(keys[1]) then say(v) end end t = {}",
  "while next(t) do t[next(t)] = nil end",
}) do
  table.insert(CONVERSIONS, "for _, k in ipairs(keys) do local v = t[k] set(t, convert(k), VALUE) end\n" .. second_pass)
end
local SETUP = [[
local function set(t, k, v) t[k] = v end
local function copy(t) local u = {} for k, v in pairs(t) do u[k] = v end return u end
local function is_old(k) return type(k) ~= type(convert(0)) end
local t = {}
for i, k in ipairs(keys) do t[k] = i held = t[convert(k)] end
]]
for _, conversion in ipairs(CONVERSIONS) do
  for _, keys in ipairs({"{1, 2, 3}, tostring", "{7, 9, -1}, tostring", "{'1', '2', '7'}, tonumber"}) do
    for _, value in ipairs({"v", "10 * v"}) do
      local body = ("local keys, convert = %s\n%s%s%s list(pairs(t)) return table.concat(log, ' ')"):format(
        keys, BODY, SETUP, conversion:gsub("VALUE", value))
      assert(run_in_sandbox("function run() " .. body .. " end", "{}", "{}") == run_here(body, {print = type}), body)
    end
  end
end

-- Release 0.6 stored both forms after an assignment, as plain Lua does here. A loop keeps that result if the assignment
-- has kept the value, or if the loop selects keys or ignores values.
local LOOPS_OF_KEYS = {
  "for k in EACH do if type(k) == 'number' then say(k) end end",
  "for k in EACH do if type(k) == 'string' then say(k) end end",
  "for k in EACH do if k == 7 then say(1) elseif k == '7' then say(2) end end",
  "for k in EACH do say(type(k) .. k) break end",
  "for k in EACH do u[k] = true end",
  "for k in EACH do if not u[tonumber(k)] then say(tostring(k)) end u[tonumber(k)] = 1 end",
  "local k = next(t) say(type(k) .. k)",
  "for k in EACH do u[#u + 1] = k end for _, k in ipairs(u) do t[k] = 2 * t[k] end say(t[new])",
  "for k in EACH do if k ~= old then u[#u + 1] = k end end for _, k in ipairs(u) do t[k] = nil end say(t[old])",
  "for k, v in EACH do if v > 0 then say(tonumber(k)) break end end",
  "for k, v in EACH do u[#u + 1] = v > 0 and {id = k} end for _, row in ipairs(u) do say(row.id == old) end u = {}",
  "for k, v in EACH do if k == old then say(v > 0) end end",
}
local LOOPS_OF_VALUES = {
  "for k, v in EACH do u[k] = v end",
  "for k, v in EACH do u[k] = u[k] or 0 u[k] = u[k] + v end say(u[7]) u = {}",
  "for k, v in EACH do keep_numbers(k, v) end",
  "for _, v in EACH do say(v) break end",
  "for k, v in EACH do t[k] = 2 * v end say(t[7]) say(t['7'])",
  "for k in EACH do if type(k) == 'string' then t[k] = nil end end u = t",
  "for k in EACH do if type(k) == 'number' then t[k] = nil end end u = t",
  "t = copy(t)\nfor k, v in EACH do u[k] = v end",
}
local function next_in_order(t, after)
  local function rank(key) return type(key) .. key end
  local best
  for key in pairs(t) do
    if (not after or rank(key) > rank(after)) and (not best or rank(key) < rank(best)) then best = key end
  end
  return best, t[best]
end
local RELEASED = {next = next_in_order, pairs = function(t) return next_in_order, t end,
  copy = function(t) return t end}
local function compare_with_release(loop, keys, value)
  local body = ([[
local log, u, old, new = {}, {}, %s
local function say(value) log[#log + 1] = tostring(value) end
local function keep_numbers(k, v) if math.type(k) then u[k] = v end end
local t = {[old] = 2, [9] = 3, ['5'] = 4}
local found = t[new] or t[old]
t[new] = %s
%s
for k, v in pairs(u) do say(type(k) .. k .. tostring(v)) end
return table.concat(log, ' ')]]):format(keys, value, loop)
  local actual = run_in_sandbox("local copy = table.copy function run() " .. body .. " end", "{}", "{}")
  assert(actual == run_here(body, RELEASED), body .. "\ngives " .. actual)
end
for loops, values in pairs({[LOOPS_OF_KEYS] = {"found", "found + 1"}, [LOOPS_OF_VALUES] = {"found"}}) do
  for _, loop in ipairs(loops) do
    for _, value in ipairs(values) do
      for _, each in ipairs({"pairs(t)", "next, t"}) do
        compare_with_release(loop:gsub("EACH", each), "7, '7'", value)
        compare_with_release(loop:gsub("EACH", each), "'7', 7", value)
      end
    end
  end
end

math.randomseed(seed)
for number = 1, PROGRAMS do
  local kind, mixes = pick(KINDS), number % 4 ~= 0
  local members, json, body = draw_program(kind, mixes)
  local source = ("local CONSTANT, LIBRARY, copy = %s, require('a'), table.copy\n%sfunction run(ctx, args)\n" ..
    "local t, u = %s, %s\n%send"):format(members, PLAIN, kind.source:gsub("MEMBERS", members), members, body)
  local actual = run_in_sandbox(source, ('{"a":"return %s"}'):format(members), json)
  has_split = false
  local expected = {model = run_here(("local t, u = new(%s, ...), new(%s, {})\n%s"):format(members, members, body),
    MODEL, kind)}
  if not mixes then
    expected.Lua = run_here(("%slocal t, u = %s, %s\n%s"):format(PLAIN, members, members, body),
      {copy = function(t) return t end})
  end
  for name, result in pairs(expected) do
    if actual ~= result then
      error(("TEST_SEED=%d, program %d:\n%s\nsandbox: %s\n%s: %s"):format(seed, number, source, actual, name, result))
    end
  end
end
