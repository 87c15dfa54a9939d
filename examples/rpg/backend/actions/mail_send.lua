-- Sends a letter with attachments to a friend.
local heroes = require("heroes")
local mail = require("mail")

---@param ctx Context
---@param args MailSendArgs
---@return MailSendResult
function run(ctx, args)
  local letter = {text = args.text, gold = args.gold, stack = args.stack, count = args.count, item = args.item}
  return {letter = mail.send(ctx, heroes.lock(ctx), args.to, letter)}
end
