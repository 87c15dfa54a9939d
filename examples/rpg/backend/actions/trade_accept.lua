-- Pays for an offer. The payment goes to the seller's mailbox, so the seller's region is not needed.
local heroes = require("heroes")
local inventory = require("inventory")
local mail = require("mail")

---@param ctx Context
---@param args TradeAcceptArgs
---@return TradeAcceptResult
function run(ctx, args)
  local hero = heroes.lock(ctx)
  local offer = mail.take(ctx, hero, args.from, args.letter)
  if not offer.price then ctx.reject("not_an_offer") end
  if ctx.now >= offer.expiresAt then ctx.reject("offer_expired") end
  inventory.take(ctx, hero, {gold = offer.price})
  inventory.give(ctx, hero, offer)
  return {reply = mail.reply(ctx, hero, mail.address(ctx, args.from), "Offer accepted", {gold = offer.price})}
end
