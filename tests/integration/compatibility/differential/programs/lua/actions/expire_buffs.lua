--: given {"buffs": {"haste": 1, "shield": 3}, "name": "Ada"}
--: call => {"shield": 2}
--: call => {"shield": 1}
--: call => {}
local heroes = require("heroes")

function run(ctx)
  local buffs = table.copy(heroes.read(ctx).buffs)
  for name, turns in pairs(buffs) do buffs[name] = turns > 1 and turns - 1 or nil end
  heroes.set(ctx, "/buffs", buffs)
  return buffs
end
