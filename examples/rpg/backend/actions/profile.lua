-- Returns what everybody may know about a player. Only the player also gets the energy.
local energy = require("energy")
local guilds = require("guilds")
local heroes = require("heroes")
local texts = require("texts")

local ROLES = {[guilds.MEMBER] = "member", [guilds.OFFICER] = "officer", [guilds.LEADER] = "leader"}

---@param ctx Context
---@param args ProfileArgs
---@return ProfileResult
function run(ctx, args)
  local hero = heroes.get(ctx, args.player)
  local guild = guilds.of(ctx, hero)
  return {
    name = hero.name,
    guild = guild and ((texts.of(ctx, guild.founder).guildNames or {})[hero.guild] or "Unnamed guild"),
    role = guild and ROLES[guilds.rank(guild, args.player)],
    energy = args.player == ctx.player and energy.left(ctx, hero) or nil,
  }
end
