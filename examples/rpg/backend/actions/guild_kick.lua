-- Removes a member of lower rank.
local guilds = require("guilds")
local heroes = require("heroes")

function run(ctx, args)
  local hero = heroes.lock(ctx)
  local guild = guilds.authorize(ctx, hero, guilds.OFFICER)
  local rank = guilds.rank(guild, args.player)
  if rank == guilds.STRANGER then ctx.reject("not_a_member") end
  if rank >= guilds.rank(guild, ctx.player) then ctx.reject("rank_too_low") end
  guilds.remove(ctx, hero.guild, guild, args.player)
end
