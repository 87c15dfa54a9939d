-- Returns the text of a waiting letter. It is empty if its author was erased.
local heroes = require("heroes")
local mail = require("mail")
local texts = require("texts")

---@param ctx Context
---@param args MailReadArgs
---@return MailReadResult
function run(ctx, args)
  local _, id = heroes.get(ctx, ctx.player)
  local letter = mail.find(ctx, id, args.from, args.letter)
  return {text = texts.letter(ctx, args.from, args.letter) or letter.text}
end
