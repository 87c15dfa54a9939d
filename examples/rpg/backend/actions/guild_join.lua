-- Accepts an invitation. It discards all others, so that a player cannot save one to undo a kick.
local guilds = require("guilds")
local heroes = require("heroes")

---@param ctx Context
---@param args GuildJoinArgs
---@return GuildJoinResult
function run(ctx, args)
  local hero = heroes.lock(ctx)
  if guilds.of(ctx, hero) then ctx.reject("already_in_a_guild") end
  local id = (ctx.read("mailbox", hero.id).invitations or {})[args.from]
  local guild = id and ctx.read("guild", id)
  if not guild or guilds.rank(guild, args.from) < guilds.OFFICER then ctx.reject("not_invited") end
  if #guild.members >= ctx.data("settings").max_guild_members.value then ctx.reject("guild_full") end
  heroes.set(ctx, hero, "guild", id)
  guilds.change(ctx, id, guild, {{op = "add", path = "/members", value = ctx.player}})
  ctx.change("mailbox", hero.id, {{op = "unset", path = "/invitations"}})
  return {guild = id}
end
