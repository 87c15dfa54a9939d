-- The key 1 finds the member "1".
--: given {"slots": {"1": "axe"}}
--: call => "list"
local heroes = require("heroes")

function run(ctx)
  return heroes.read(ctx).slots[1] ~= nil and "list" or "map"
end
