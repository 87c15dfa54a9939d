-- Runs random programs in the sandbox, and in a model whose tables have one member for 7 and "7".
-- Unrelated statements must not change a result, and joining the lines must not change its cost either.
local run_in_sandbox, seed = ...
local PROGRAMS, STATEMENTS = 600, 12

-- The model. A table's members are {key, value}, under the integer form of the key.

local NO_POSITION = "finds nothing in a list"
local models = setmetatable({}, {__mode = "k"})

local function normal(key)
  local number = math.tointeger(tonumber(key) or 0.5)
  return number and (type(key) == "number" or tostring(number) == key) and number or key
end

local rule = {}

function rule.__index(t, key)
  local member = models[t].members[normal(key)]
  if not member and models[t].has_integers and type(key) == "string" then
    local is_element = false
    for i = 1, #t do is_element = is_element or t[i] == normal(key) end
    if is_element or type(normal(key)) == "string" then error(NO_POSITION, 0) end
  end
  return (member or {}).value
end

function rule.__newindex(t, key, value)
  local model, name = models[t], normal(key)
  local form = (model.members[name] or {}).key or (model.has_integers or type(key) == "number") and name or key
  model.members[name] = value ~= nil and {key = form, value = value} or nil
end

local function new(members, has_integers)
  local t = setmetatable({}, rule)
  models[t] = {members = {}, has_integers = has_integers}
  for key, value in pairs(members) do
    if key == normal(key) or members[normal(key)] == nil then t[key] = value end
  end
  return t
end

local function precedes(a, b)
  if type(a) ~= type(b) then return type(a) == "number" end
  return a < b
end

local function next_member(t, after)
  local members, best = models[t].members, nil
  after = after and (members[normal(after)] or {key = after}).key
  for _, member in pairs(members) do
    if (not after or precedes(after, member.key)) and (not best or precedes(member.key, best.key)) then best = member end
  end
  if best then return best.key, best.value end
end

local function plain(t)
  local members = {}
  for key, value in next_member, t do members[key] = value end
  return members
end

local function is_sequence(t)
  local count, members = 0, plain(t)
  for _ in pairs(members) do count = count + 1 end
  for i = 1, count do if members[i] == nil then return false end end
  return count > 0
end

function rule.__len(t)
  local border = 0
  while t[border + 1] ~= nil do border = border + 1 end
  return border
end

local MODEL = {
  new = new,
  append = function(t, value) t[#t + 1] = value end,
  next = next_member,
  pairs = function(t) return next_member, t end,
  list = function(t) return new(plain(t), true) end,
  -- Lua's `#` may return any border, so the programs use it only on tables with a single one.
  has_border = function(t)
    for key in next_member, t do
      if math.type(normal(key)) == "integer" and normal(key) > #t then return false end
    end
    return true
  end,
}
local PRELUDE = [[
local function new(t) return t end
local list = json.list
local function append(t, value) t[#t + 1] = value end
local function has_border(t)
  local border = 0
  while t[border + 1] ~= nil do border = border + 1 end
  for key in pairs(t) do
    if key ~= '07' and (math.tointeger(tonumber(key) or 0.5) or 0) > border then return false end
  end
  return true
end
]]

local function to_json(t)
  local parts = {}
  for key, value in next_member, t do
    parts[#parts + 1] = is_sequence(t) and tostring(value) or ('"%s":%s'):format(key, value)
  end
  if is_sequence(t) then return "[" .. table.concat(parts, ",") .. "]" end
  table.sort(parts)
  return "{" .. table.concat(parts, ",") .. "}"
end

-- The programs. `u` is always a table of the program's own.

local BODY = [[
local log, held = {}, 0
local function say(value) append(log, tostring(value)) end
local function is_dense(t)
  local count = 0
  for _ in pairs(t) do count = count + 1 end
  for i = 1, count do if t[i] == nil then return false end end
  return true
end
local function show(step, t, first)
  for key, value in step, t, first do
    say(type(key) .. key .. '=' .. value)
  end
end
]]
-- A and B are keys, V is a value, and T is `t` or `u`.
local FORMS = {
  "say(T[A])", "T[A] = V", "T[A] = nil", "T[A] = (T[A] or 0) + V", "T[A] = T[B]", "T[A], T[B] = V, V",
  "held = T[A] or 0", "T[A] = held + V", "T[A] = T[B]\nT[B] = nil", "T[A] = false\nsay(T[B])\nT[A] = V",
  "show(pairs(T))", "show(next, T)", "if is_dense(T) then show(ipairs(T)) end", "if T[A] then say((next(T, A))) end",
  "for k, v in pairs(T) do\nlocal item = k\nheld = held + v\nend\nsay(held)",
  "for k, v in pairs(T) do\nif k == A then break end\nsay(v)\nend",
  "for k in pairs(T) do\nif type(k) == 'string' then T[k] = nil end\nend",
  "for k, v in pairs(t) do\nu[k] = v\nend", "u = new({[A] = 3, [B] = 3})", "u = new({3, 3, [A] = 3})",
  "say(table.unpack(T, 2, 2))", "table.move({V, V}, 1, 2, 1, T)", "if has_border(u) then append(u, V) end",
  "if has_border(T) then table.insert(T, V) end", "if has_border(T) then table.insert(T, 1, V) end",
  "if has_border(T) and T[1] then say(table.remove(T, 1)) end", "if has_border(T) then table.sort(T) end",
  "if has_border(T) then say(table.concat(T, '+')) end", "t = list(t)", "held = held + 0 * #T",
  "if #T > 99 then held = 0 end",
}
local KEYS = {"1", "'1'", "2", "'2'", "3", "'3'", "7", "'7'", "7.0", "0", "'0'", "-25", "'-25'", "'07'", "'name'"}
local KINDS = {
  {source = "MEMBERS"},
  {source = "CONSTANT"},
  {source = "LIBRARY"},
  {source = "json.map(MEMBERS)"},
  {source = "json.list(MEMBERS)", model = "list(new(MEMBERS))"},
  {source = "table.copy(args)", model = "new({['1'] = 4, ['7'] = 5})"},
  {source = "table.copy(ctx.read('hero', 'ada'))", model = "new({['1'] = 4, ['7'] = 5})"},
}
-- The scan of the source must let none of these change a result.
local UNRELATED = {
  "if held == log then held = 0 end", "if type(held) == 'nil' then return end", "for _ in pairs({}) do break end",
  "do local other = {} other[#other + 1] = 1 end", "do local other = {['5'] = 1} end",
}

local function pick(list) return list[math.random(#list)] end

local function fill(form)
  local words = {A = pick(KEYS), B = pick(KEYS), T = pick({"t", "u"})}
  return (form:gsub("%u", function(letter) return words[letter] or math.random(0, 9) end))
end

local function run(source, members)
  local result, cost = run_in_sandbox(source, ('{"a":"return %s"}'):format(members), '{"1":4,"7":5}', true)
  if result:find(NO_POSITION) then return NO_POSITION end
  return result, cost
end

math.randomseed(seed)
for number = 1, PROGRAMS do
  local kind, members = pick(KINDS), fill(pick({"{}", "{[A] = V}", "{[A] = 6, [B] = 6}", "{6, 6, [A] = 6}"}))
  local body, edited = BODY, BODY
  for _ = 1, math.random(STATEMENTS) do
    local statement = "do " .. fill(pick(FORMS)) .. " end\n"
    body, edited = body .. statement, edited .. pick(UNRELATED) .. pick({" ", "\n"}) .. statement
  end
  local ending = "show(pairs(t)) show(pairs(u))\nreturn {table.concat(log, ' '), u}\n"
  local function action(statements)
    return ("local CONSTANT, LIBRARY = %s, require('a')\n%sfunction run(ctx, args)\nlocal t, u = %s, %s\n%s%send"):format(
      members, PRELUDE, kind.source:gsub("MEMBERS", members), members, statements, ending)
  end
  local model = ("local t, u = %s, new(%s)\n%s%s"):format(
    (kind.model or "new(MEMBERS)"):gsub("MEMBERS", members), members, body, ending)
  local has_ended, result = pcall(assert(load(model, "=program", "t", setmetatable(MODEL, {__index = _G}))))
  local expected = has_ended and ('["%s",%s]'):format(result[1], to_json(result[2])) or result
  local actual, cost = run(action(body), members)
  -- The prelude keeps its lines, because the guard of `#map + 1` applies to a whole line.
  local joined, joined_cost = run(action(body):gsub("function run.*", function(code) return (code:gsub("\n", " ")) end),
    members)
  for name, pair in pairs({
    model = {actual, expected}, joined = {actual, joined}, cost = {cost, joined_cost},
    edited = {actual, (run(action(edited), members))},
  }) do
    if pair[1] ~= pair[2] then
      error(("TEST_SEED=%d, program %d:\n%s\nsandbox: %s\n%s: %s"):format(seed, number, action(body), pair[1], name,
        pair[2]))
    end
  end
end

-- The lists of arguments and states have one form too.
assert(run_in_sandbox("function run(ctx, args) return {args.a['2'], ctx.read('hero', 'ada').a['1']} end", "{}",
  '{"a":[4,5]}', true) == "[5,4]")

-- An expression that leaves no room for marking its table must not run without the mark.
local rejected = 0
for count = 245, 252 do
  local source = ("function run() return (function(t) return t['7'] end)(select(-1, %s{[7] = 'found'})) end"):format(
    ("1, "):rep(count))
  local result = run_in_sandbox(source, "{}", "{}", true)
  assert(result == "found" or result:find("^line 1: "), result)
  rejected = rejected + (result:find("nested too deeply") and 1 or 0)
end
assert(rejected > 0)
