--: given {"officers": ["ada"], "treasure": {"gold": 5}}
--: patch [{"op": "set", "path": "/treasure/gold", "value": 4}] => tester is not an officer
--: patch [{"op": "add", "path": "/officers", "value": "tester"}]
--: patch [{"op": "set", "path": "/treasure/gold", "value": 4}]
local function contains(list, wanted)
  for _, value in ipairs(list or {}) do
    if value == wanted then return true end
  end
  return false
end

function check(before, after, event)
  if before and after and before.treasure ~= after.treasure and not contains(before.officers, event.actor) then
    return event.actor .. " is not an officer"
  end
end
