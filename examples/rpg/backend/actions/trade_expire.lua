-- A recurring timer of each hero returns the offers that its player has ignored. The timer belongs to the buyer and not
-- to the seller, because only the buyer's home can rule out a concurrent acceptance.
local durations = require("durations")
local heroes = require("heroes")
local mail = require("mail")

-- Each run handles one page, so that no mailbox is too large for the sandbox's limits.
local SENDERS_PER_RUN = 5

---@param ctx Context
---@param args TradeExpireArgs
---@return TradeExpireResult
function run(ctx, args)
  local hero, returned = heroes.lock(ctx), {}
  local page = ctx.read("mailbox", hero.id).letters
    and ctx.entries("mailbox", hero.id, "/letters", {limit = SENDERS_PER_RUN, cursor = args.cursor}) or {entries = {}}
  for _, sender in ipairs(page.entries) do
    local address
    for number, letter in pairs(sender.value) do
      if letter.price and letter.expiresAt <= ctx.now then
        address = address or mail.address(ctx, sender.key)
        mail.remove(ctx, hero, sender.key, number)
        local reply = mail.reply(ctx, hero, address, "Offer expired", letter)
        table.insert(returned, {from = sender.key, letter = number, reply = reply})
      end
    end
  end
  local pause = page.cursor and 0 or durations.trade_offer
  ctx.schedule("hero", hero.id, "offers", "trade_expire", {cursor = page.cursor}, ctx.now + pause)
  return {returned = returned}
end
