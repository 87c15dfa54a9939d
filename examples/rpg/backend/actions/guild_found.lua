-- Founds a guild, with the caller as its leader.
local guilds = require("guilds")
local heroes = require("heroes")
local inventory = require("inventory")

---@param ctx Context
---@param args GuildFoundArgs
---@return GuildFoundResult
function run(ctx, args)
  local hero = heroes.lock(ctx)
  heroes.check_name(ctx, args.name)
  if guilds.of(ctx, hero) then ctx.reject("already_in_a_guild") end
  inventory.take(ctx, hero, {gold = ctx.data("settings").guild_fee.value})
  local id = ctx.create("guild", {founder = ctx.player, leader = ctx.player, members = {ctx.player}})
  heroes.set(ctx, hero, "guild", id)
  ctx.change("outbox", hero.id, {{op = "set", path = {"guildNames", id}, value = args.name}})
  return {guild = hero.guild}
end
