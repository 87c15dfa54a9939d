--: given {"gold": 30}
--: call => {"isFair": true, "only": 1}
--: call => no_gold
local heroes = require("heroes")

function run(ctx)
  if heroes.read(ctx).gold < 30 then ctx.reject("no_gold") end
  heroes.add(ctx, "/gold", -30)
  local seen = {}
  for _ = 1, 200 do seen[ctx.random(3)] = true end
  return {isFair = #seen == 3, only = ctx.random(1)}
end
