--: given {"slots": {"1": "axe"}}
--: call => "map"
local heroes = require("heroes")

function run(ctx)
  return heroes.read(ctx).slots[1] ~= nil and "list" or "map"
end
