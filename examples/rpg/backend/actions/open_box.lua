-- Opens a loot box. Rare loot is a unique item, which the pity counter guarantees after a run of bad luck.
local heroes = require("heroes")
local inventory = require("inventory")

---@param ctx Context
---@return OpenBoxResult
function run(ctx)
  local hero = heroes.lock(ctx)
  inventory.take(ctx, hero, {stack = "box", count = 1})
  -- Test the needs of every outcome before the draw. A failed outcome would show the player the draw.
  inventory.check_room(ctx, hero)
  local settings, opened = ctx.data("settings"), (hero.boxesWithoutRelic or 0) + 1
  local is_rare = opened >= settings.pity.value or ctx.random(100) <= settings.rare_percent.value
  local pool = ctx.data("loot", "rarity", is_rare and "rare" or "common")
  local loot = pool[ctx.random(#pool)]
  heroes.set(ctx, hero, "boxesWithoutRelic", is_rare and 0 or opened)
  if is_rare then return {item = inventory.forge(ctx, hero, loot.id)} end
  local goods = {stack = loot.id, count = loot.count}
  inventory.give(ctx, hero, goods)
  return goods
end
