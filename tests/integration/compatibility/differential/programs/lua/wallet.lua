--: given {"gold": 10}
--: patch [{"op": "increment", "path": "/gold", "by": 3000}] => gained 3000 gold
--: patch [{"op": "increment", "path": "/gold", "by": 100}]
--: delete
local MOST = {quest = 5000}

function check(before, after, event)
  local gained = (after and after.gold or 0) - (before and before.gold or 0)
  if gained > (MOST[event.eventType] or 100) then return ("gained %d gold"):format(gained) end
end
