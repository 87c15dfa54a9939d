-- Turns materials into a unique item.
local catalog = require("catalog")
local heroes = require("heroes")
local inventory = require("inventory")

function run(ctx, args)
  local hero, materials = heroes.lock(ctx), catalog.recipes[args.recipe]
  if not materials then ctx.reject("no_such_recipe") end
  for stack, count in pairs(materials) do
    inventory.take(ctx, hero, {stack = stack, count = count})
  end
  inventory.check_room(ctx, hero)
  return {item = inventory.forge(ctx, hero, args.recipe)}
end
