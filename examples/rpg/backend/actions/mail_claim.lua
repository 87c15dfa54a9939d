-- Takes the attachments of a letter, and deletes the letter.
local heroes = require("heroes")
local inventory = require("inventory")
local mail = require("mail")
local texts = require("texts")

---@param ctx Context
---@param args MailClaimArgs
---@return MailClaimResult
function run(ctx, args)
  local hero = heroes.lock(ctx)
  local letter = mail.take(ctx, hero, args.from, args.letter)
  if letter.price then ctx.reject("payment_required") end
  local text, outbox = texts.letter(ctx, args.from, args.letter)
  if text then ctx.change("outbox", outbox, {{op = "unset", path = {"letters", ctx.player, args.letter}}}) end
  inventory.give(ctx, hero, letter)
  return letter --[[@as MailClaimResult]]
end
