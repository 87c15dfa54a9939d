-- Lists the prices of the offers that the caller can still buy.
local catalog = require("catalog")
local heroes = require("heroes")
local sets = require("sets")

function run(ctx)
  local hero, prices = heroes.get(ctx, ctx.player), {}
  for name, offer in pairs(catalog.shop) do
    if not sets.has(hero.purchases, name) then prices[name] = offer.price end
  end
  return {prices = prices}
end
