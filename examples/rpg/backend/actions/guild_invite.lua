-- An officer or the leader invites a friend. A mailbox holds one invitation per sender.
local guilds = require("guilds")
local heroes = require("heroes")
local mail = require("mail")

---@param ctx Context
---@param args GuildInviteArgs
function run(ctx, args)
  local hero = heroes.lock(ctx)
  local guild = guilds.authorize(ctx, hero, guilds.OFFICER)
  if guilds.rank(guild, args.player) ~= guilds.STRANGER then ctx.reject("already_a_member") end
  local address = mail.friend_address(ctx, args.player)
  ctx.change("mailbox", address.id, {{op = "set", path = {"invitations", ctx.player}, value = hero.guild}})
end
