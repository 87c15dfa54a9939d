-- Adds a line to the guild's chat. The node supplies the author and the time, and the pause holds across regions.
local durations = require("durations")
local guilds = require("guilds")
local heroes = require("heroes")

---@param ctx Context
---@param args GuildSayArgs
function run(ctx, args)
  local hero = heroes.lock(ctx)
  guilds.authorize(ctx, hero, guilds.MEMBER)
  if ctx.now < (hero.spokeAt or 0) + durations.chat_pause then ctx.reject("too_fast") end
  heroes.set(ctx, hero, "spokeAt", ctx.now)
  ctx.change("guild", hero.guild, {{op = "append", path = "/chat", value = {from = ctx.player, at = ctx.now}}})
  ctx.change("outbox", hero.id, {{op = "append", path = "/chat", value = {at = ctx.now, text = args.text}}})
end
