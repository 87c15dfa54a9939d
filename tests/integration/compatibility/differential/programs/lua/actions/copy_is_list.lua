-- The length of a copy counts its members.
--: given {"loot": {"gold": 5}}
--: call => "list"
local heroes = require("heroes")

function run(ctx)
  return #table.copy(heroes.read(ctx).loot) > 0 and "list" or "map"
end
