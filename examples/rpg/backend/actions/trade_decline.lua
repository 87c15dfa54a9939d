-- Returns the goods of an offer to the seller's mailbox.
local heroes = require("heroes")
local mail = require("mail")

---@param ctx Context
---@param args TradeDeclineArgs
---@return TradeDeclineResult
function run(ctx, args)
  local hero = heroes.lock(ctx)
  local offer = mail.take(ctx, hero, args.from, args.letter)
  if not offer.price then ctx.reject("not_an_offer") end
  return {reply = mail.reply(ctx, hero, mail.address(ctx, args.from), "Offer declined", offer)}
end
