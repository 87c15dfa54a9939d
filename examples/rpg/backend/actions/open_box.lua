-- Opens a loot box. The pity counter guarantees a relic after a run of bad luck.
local catalog = require("catalog")
local heroes = require("heroes")
local inventory = require("inventory")

function run(ctx)
  local hero = heroes.lock(ctx)
  inventory.take(ctx, hero, {stack = "box", count = 1})
  -- Test the needs of every outcome before the draw. A failed outcome would show the player the draw.
  inventory.check_room(ctx, hero)
  local opened = (hero.boxesWithoutRelic or 0) + 1
  if opened >= catalog.box.pity or ctx.random(100) <= catalog.box.relic_percent then
    heroes.set(ctx, hero, "boxesWithoutRelic", 0)
    return {item = inventory.forge(ctx, hero, "relic")}
  end
  heroes.set(ctx, hero, "boxesWithoutRelic", opened)
  inventory.give(ctx, hero, catalog.box.consolation)
  return catalog.box.consolation
end
