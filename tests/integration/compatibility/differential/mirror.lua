-- A check that rejects each write of a subject whose name ends in "mirror", with its arguments as numbered pieces of
-- JSON. For other subjects, it rejects only an increment by 40 of /xp.
local function encode(value, tokens)
  if type(value) == "string" then
    table.insert(tokens, '"' .. value:gsub('["\\]', "\\%0") .. '"')
  elseif value == nil then
    table.insert(tokens, "null")
  elseif type(value) == "number" or type(value) == "boolean" then
    table.insert(tokens, tostring(value))
  else
    local is_list
    for key, item in pairs(value) do
      local is_first = is_list == nil
      is_list = type(key) == "number"
      table.insert(tokens, not is_first and "," or is_list and "[" or "{")
      if not is_list then table.insert(tokens, '"' .. key .. '":') end
      encode(item, tokens)
    end
    table.insert(tokens, is_list == nil and "[]" or is_list and "]" or "}")
  end
  return tokens
end

function check(before, after, event)
  if event.actor:match("mirror$") then
    local tokens, pieces = encode({before = before, after = after, event = event}, {}), {}
    for first = 1, #tokens, 60 do
      table.insert(pieces, ("#%02d"):format(#pieces) .. table.concat(tokens, "", first, math.min(first + 59, #tokens)))
    end
    return pieces
  end
  for _, op in ipairs(event.ops) do
    if op.op == "increment" and op.path == "/xp" and op.by == 40 then return "too fast" end
  end
end
