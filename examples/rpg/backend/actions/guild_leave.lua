-- Leaves the guild. An empty guild is not deleted, because a player may be joining it in another region.
local guilds = require("guilds")
local heroes = require("heroes")

---@param ctx Context
function run(ctx)
  local hero = heroes.lock(ctx)
  guilds.remove(ctx, hero.guild, guilds.authorize(ctx, hero, guilds.MEMBER), ctx.player)
  heroes.change(ctx, hero, {op = "unset", path = "/guild"})
end
