-- Sells a unique item to the shop, which destroys it.
local catalog = require("catalog")
local heroes = require("heroes")
local inventory = require("inventory")

function run(ctx, args)
  local hero = heroes.lock(ctx)
  inventory.take(ctx, hero, {item = args.item})
  local payment = {gold = catalog.items[ctx.read("item", args.item).kind].worth}
  inventory.give(ctx, hero, payment)
  ctx.delete("item", args.item)
  return payment
end
