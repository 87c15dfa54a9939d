--: given {"xp": 320}
--: call => {"level": 3, "missing": 280, "last": 20}
local heroes, levels = require("heroes"), require("levels")

function run(ctx)
  local xp, level = heroes.read(ctx).xp, 1
  while levels[level + 1] and levels[level + 1] <= xp do level = level + 1 end
  heroes.set(ctx, "/level", level)
  return {level = level, missing = levels[level + 1] - xp, last = #levels}
end
