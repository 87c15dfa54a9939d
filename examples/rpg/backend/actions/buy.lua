-- Buys an offer of the shop.
local catalog = require("catalog")
local heroes = require("heroes")
local inventory = require("inventory")
local sets = require("sets")

function run(ctx, args)
  local hero, offer = heroes.lock(ctx), catalog.shop[args.offer]
  if not offer then ctx.reject("no_such_offer") end
  if offer.once then
    if sets.has(hero.purchases, args.offer) then ctx.reject("already_bought") end
    heroes.change(ctx, hero, {op = "add", path = "/purchases", value = args.offer})
  end
  inventory.take(ctx, hero, {gold = offer.price})
  inventory.give(ctx, hero, offer.goods)
  return offer.goods
end
