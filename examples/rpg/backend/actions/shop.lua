-- Lists the prices of the offers that the caller can still buy.
local heroes = require("heroes")
local sets = require("sets")

---@param ctx Context
---@return ShopResult
function run(ctx)
  local hero, prices = heroes.get(ctx, ctx.player), {}
  for name, offer in pairs(ctx.data("shop")) do
    if not sets.has(hero.purchases, name) then prices[name] = offer.price end
  end
  return {prices = prices}
end
