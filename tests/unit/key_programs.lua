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

-- Returns the key of the member that a lookup finds, or else `key`.
local function find(model, key)
  local members, other = model.members, other_form(key)
  local is_list_with_names = members[1] ~= nil and model.has_names and not model.is_catalog and not model.is_map
  local is_same_key = model.found[key] == other or not is_list_with_names
  return members[key] == nil and members[other] ~= nil and is_same_key and other or key
end

local function put(model, key, value)
  model.has_names = model.has_names or type(key) == "string" and value ~= nil and model.members[key] == nil
  model.members[key] = value
end

local rule = {}

function rule.__index(t, key)
  local model = models[t]
  local found = find(model, key)
  if model.members[key] == nil then model.found[key] = found end
  return model.members[found]
end

function rule.__newindex(t, key, value)
  local model = models[t]
  local found = model.found[key]
  if model.members[key] ~= nil or model.members[found] == nil then
    found = (value == nil or model.is_map) and find(model, key) or key
  end
  put(model, found, value)
end

local function new_model(members, kind)
  local t = setmetatable({}, rule)
  models[t] = {members = {}, found = {}, is_map = kind.is_map, is_catalog = kind.is_catalog, has_names = kind.has_names}
  for key, value in pairs(members) do
    models[t].members[key] = value
    models[t].is_catalog = models[t].is_catalog or kind.is_constant and type(key) == "number"
  end
  return t
end

local MODEL = {
  new = new_model,
  pairs = function(t) return pairs(models[t].members) end,
  next = function(t, key) return next(models[t].members, key) end,
  copy = function(t) return new_model(models[t].members, models[t]) end,
  positions = function(t) return models[t].is_map and t or models[t].members end,
  move = function(t, new, old)
    local model, value = models[t], t[old]
    if value ~= nil and not model.is_map and model.members[other_form(new)] == value then
      put(model, new, value)
    else
      t[new] = value
    end
    t[old] = nil
  end,
}

-- The programs

local PLAIN = "local function positions(t) return t end\nlocal function move(t, a, b) t[a] = t[b] t[b] = nil end\n"
local BODY = [[
local log, held = {}, 0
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
      body = body .. "do " .. form:gsub("%u", words) .. " end\n"
    end
  end
  return "{" .. table.concat(members, ", ") .. "}", "{" .. table.concat(json, ",") .. "}",
    body .. "list(pairs(t)) list(pairs(u)) return table.concat(log, ' ')\n"
end

local function run_here(source, globals, ...)
  return assert(load(source, "=program", "t", setmetatable(globals, {__index = _G})))(...)
end

math.randomseed(seed)
for number = 1, PROGRAMS do
  local kind, mixes = pick(KINDS), number % 4 ~= 0
  local members, json, body = draw_program(kind, mixes)
  local source = ("local CONSTANT, LIBRARY, copy = %s, require('a'), table.copy\n%sfunction run(ctx, args)\n" ..
    "local t, u = %s, %s\n%send"):format(members, PLAIN, kind.source:gsub("MEMBERS", members), members, body)
  local actual = run_in_sandbox(source, ('{"a":"return %s"}'):format(members), json)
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
