-- Sells an item of data/items.csv.
local heroes = require("heroes")

---@param ctx Context
---@param args BuyArgs
---@return BuyResult
function run(ctx, args)
  local item = ctx.data("items")[args.item] or ctx.reject("no_such_item")
  local cost = item.price * args.count
  if (heroes.own(ctx).gold or 0) < cost then ctx.reject("no_gold") end

  ctx.change("hero", ctx.player, {
    {op = "increment", path = "/gold", by = -cost},
    {op = "increment", path = {"bag", args.item}, by = args.count}})
  return {cost = cost}
end
