-- Offers goods to a friend for gold. The goods leave the seller at once, and the offer cannot be changed or withdrawn.
local durations = require("durations")
local heroes = require("heroes")
local mail = require("mail")

---@param ctx Context
---@param args TradeOfferArgs
---@return TradeOfferResult
function run(ctx, args)
  if not args.stack and not args.item then ctx.reject("nothing_offered") end
  local offer = {stack = args.stack, count = args.count, item = args.item,
                 price = args.price, expiresAt = ctx.now + durations.trade_offer}
  return {letter = mail.send(ctx, heroes.lock(ctx), args.to, offer)}
end
