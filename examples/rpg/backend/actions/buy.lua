-- Buys an offer of the shop.
local heroes = require("heroes")
local inventory = require("inventory")
local sets = require("sets")

---@param ctx Context
---@param args BuyArgs
---@return BuyResult
function run(ctx, args)
  local hero, offer = heroes.lock(ctx), ctx.data("shop")[args.offer]
  if not offer then ctx.reject("no_such_offer") end
  if offer.once then
    if sets.has(hero.purchases, args.offer) then ctx.reject("already_bought") end
    heroes.change(ctx, hero, {op = "add", path = "/purchases", value = args.offer})
  end
  inventory.take(ctx, hero, {gold = assert(offer.price)}) -- An empty cell must not make the offer free.
  inventory.give(ctx, hero, offer.goods)
  return offer.goods
end
