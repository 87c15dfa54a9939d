-- Sends a letter with attachments to a friend.
local heroes = require("heroes")
local mail = require("mail")

---@param ctx Context
---@param args MailSendArgs
---@return MailSendResult
function run(ctx, args)
  local hero = heroes.lock(ctx)
  local letter = {text = "", gold = args.gold, stack = args.stack, count = args.count, item = args.item}
  local number = mail.send(ctx, hero, args.to, letter)
  if args.text ~= "" then
    ctx.change("outbox", hero.id, {{op = "set", path = {"letters", args.to, number}, value = args.text}})
  end
  return {letter = number}
end
