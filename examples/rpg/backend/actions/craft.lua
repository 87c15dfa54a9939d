-- Turns materials into a unique item.
local heroes = require("heroes")
local inventory = require("inventory")

---@param ctx Context
---@param args CraftArgs
---@return CraftResult
function run(ctx, args)
  local hero, recipe = heroes.lock(ctx), ctx.data("recipes")[args.recipe]
  if not recipe then ctx.reject("no_such_recipe") end
  for stack, count in pairs(recipe.materials) do
    inventory.take(ctx, hero, {stack = stack, count = count})
  end
  inventory.check_room(ctx, hero)
  return {item = inventory.forge(ctx, hero, args.recipe)}
end
