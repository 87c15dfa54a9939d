-- Removes a member of lower rank. Any member can remove an erased hero, so that an erased leader gets a successor.
local guilds = require("guilds")
local heroes = require("heroes")

---@param ctx Context
---@param args GuildKickArgs
function run(ctx, args)
  local hero = heroes.lock(ctx)
  if args.player == ctx.player then ctx.reject("that_is_you") end
  local guild = guilds.authorize(ctx, hero, guilds.MEMBER)
  local rank = guilds.rank(guild, args.player)
  if rank == guilds.STRANGER then ctx.reject("not_a_member") end
  -- A player who has signed up again has a new hero, which never joined this guild.
  local other = heroes.find(ctx, args.player)
  local is_erased = not other or other.guild ~= hero.guild
  if not is_erased and rank >= guilds.rank(guild, ctx.player) then ctx.reject("rank_too_low") end
  guilds.remove(ctx, hero.guild, guild, args.player)
end
