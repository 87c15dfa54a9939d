-- The operations of test_tables.py. Each takes a table and two random numbers, and returns what it has observed.
-- They run alike on a plain table and on a state, whose `pairs` yields the key 7 as "7", and whose `#` counts a map.
local laws = {}

local function keys_of(t)
  local keys = {}
  for key in pairs(t) do keys[#keys + 1] = tonumber(key) or key end
  table.sort(keys, function(a, b) return tostring(a) < tostring(b) end)
  return keys
end

function laws.show(value)
  if type(value) ~= "table" then return type(value) .. " " .. tostring(value) end
  local members = {}
  for key, member in pairs(value) do members[#members + 1] = key .. " = " .. laws.show(member) end
  table.sort(members)
  return "{" .. table.concat(members, ", ") .. "}"
end

-- Descends to a random table, and indexes with integers or with whole floats.
function laws.pick(t, n)
  local keys = keys_of(t)
  local key = keys[n % (#keys + 1)]
  if math.type(key) and n % 3 == 0 then key = key + 0.0 end
  return key and type(t[key]) == "table" and laws.pick(t[key], n // 7) or t
end

-- Returns n if the positive integer keys are 1 to n. Lua leaves the length of any other table unspecified.
local function border(t)
  local count, greatest = 0, 0
  for _, key in ipairs(keys_of(t)) do
    if math.type(key) and key > 0 then count, greatest = count + 1, math.max(greatest, key) end
  end
  return count == greatest and count or nil
end

local KEYS = {1, 2, 3, 4, 5.0, 7, 10, 12, 0, -3, 1000, math.maxinteger, "a", "b", "07", "7.0", "absent"}
local function any_key(n) return KEYS[n % #KEYS + 1] end

-- Tables that begin with "L" are lists. They have no names, and get no gaps.
local function is_list(t) return t[1] == "L" end

function laws.index(t, n) return not (is_list(t) and type(any_key(n)) == "string") and laws.show(t[any_key(n)]) end
function laws.index_oddly(t) return laws.show({t[1.5], t[true], t[nil], t[t], t[0 / 0], t[1e300]}) end
function laws.show_all(t) return laws.show(t) end
function laws.show_copy(t) return laws.show(table.copy({t})) end

function laws.index_in_any_order(t, n, m)
  local seen = {}
  for i = 1, 12 do seen[i] = type(t[(n + i * m) % 45]) end
  return table.concat(seen)
end

function laws.step_with_next(t)
  local members = {}
  for key, member in next, t do members[#members + 1] = key .. laws.show(member) end
  table.sort(members)
  return table.concat(members)
end

-- On any other table, ipairs could skip members, and the call would fail.
local function is_sequence(t) return border(t) == #keys_of(t) end

function laws.step_with_ipairs(t)
  if not is_sequence(t) then return end
  local members = {}
  for i, member in ipairs(t) do members[i] = member end
  return laws.show(members)
end

function laws.measure(t, _, _, is_plain) return (is_plain and #keys_of(t) or #t) end
function laws.unpack(t) return border(t) and laws.show({table.unpack(t)}) end
function laws.move_out(t, n) return laws.show(table.move(t, 1, n % 5, 2, {})) end

function laws.concatenate(t)
  for i = 1, border(t) or 0 do
    if type(t[i]) == "table" or type(t[i]) == "boolean" then return end
  end
  return border(t) and table.concat(t, "+")
end

function laws.keep_identity(t)
  local names, found = {}, 0
  for key, member in pairs(t) do
    if type(member) == "table" then names[member] = key end
  end
  for _, key in ipairs(keys_of(t)) do
    if names[t[key]] and t[key] == t[names[t[key]]] then found = found + 1 end
  end
  return found
end

-- The remaining operations write, so they run on copies.

function laws.write_member(t, n, m, is_plain)
  local map = is_plain and {a = m} or json.map({a = m})
  if not is_list(t) then t[any_key(n)] = ({m, "text", false, map})[m % 6] end
end

function laws.write_at_end(t, _, m)
  if is_sequence(t) then t[#t + 1] = m end
end

function laws.write_by_insert(t, n, m)
  if (border(t) or 0) > 0 then table.insert(t, n % border(t) + 2, m) elseif border(t) then table.insert(t, m) end
end

function laws.write_by_remove(t, n)
  if (border(t) or 0) > 1 then return laws.show(table.remove(t, n % (border(t) - 1) + 2)) end
end

function laws.write_by_sort(t)
  local function rank(value) return value == "L" and "" or laws.show(value) end
  if (border(t) or 9) < 9 then table.sort(t, function(a, b) return rank(a) < rank(b) end) end
end

return laws
