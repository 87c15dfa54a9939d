-- Energy refills without a timer or a write: a hero stores only the time at which its energy is full again.
local durations = require("durations")
local heroes = require("heroes")

local energy = {}

---@param ctx Context
function energy.left(ctx, hero)
  local missing = math.max(0, (hero.restedAt or 0) - ctx.now)
  return math.max(0, ctx.data("settings").max_energy.value - math.ceil(missing / durations.energy_point))
end

---@param ctx Context
function energy.spend(ctx, hero)
  if energy.left(ctx, hero) < 1 then ctx.reject("no_energy") end
  heroes.set(ctx, hero, "restedAt", math.max(hero.restedAt or 0, ctx.now) + durations.energy_point)
end

return energy
