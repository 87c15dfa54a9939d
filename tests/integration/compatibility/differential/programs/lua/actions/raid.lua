--: given {"name": "Ada"}
--: call => {"energy": 4}
--: call => no_energy
local heroes = require("heroes")
local MAX, COST, MS_PER_POINT = 10, 6, 30 * 60 * 1000

function run(ctx)
  local full_at = math.max(heroes.read(ctx).energyFullAt or 0, ctx.now) + COST * MS_PER_POINT
  local left = MAX + (ctx.now - full_at) // MS_PER_POINT
  if left < 0 then ctx.reject("no_energy") end
  heroes.set(ctx, "/energyFullAt", full_at)
  return {energy = left}
end
