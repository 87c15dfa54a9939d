-- Sells a unique item to the shop, which destroys it.
local heroes = require("heroes")
local inventory = require("inventory")

---@param ctx Context
---@param args SellArgs
---@return SellResult
function run(ctx, args)
  local hero = heroes.lock(ctx)
  inventory.take(ctx, hero, {item = args.item})
  local payment = {gold = ctx.data("items")[ctx.read("item", args.item).kind].worth}
  inventory.give(ctx, hero, payment)
  ctx.delete("item", args.item)
  return payment
end
