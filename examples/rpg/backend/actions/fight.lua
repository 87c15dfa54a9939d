-- Spends energy for gold and ladder points. The node rolls both, so a client has no score to forge.
local energy = require("energy")
local heroes = require("heroes")
local inventory = require("inventory")
local seasons = require("seasons")

---@param ctx Context
---@param args FightArgs
---@return FightResult
function run(ctx, args)
  local hero, season, power = heroes.lock(ctx), seasons.current(ctx), 0
  if args.item then
    inventory.check_owns(ctx, hero, args.item)
    power = ctx.read("item", args.item).power
  end
  energy.spend(ctx, hero)
  local gold, points = 10 + ctx.random(10), power + ctx.random(10)
  inventory.give(ctx, hero, {gold = gold})
  ctx.change("season", tostring(season), {{op = "score", path = "/board", member = ctx.player, by = points}})
  return {gold = gold, points = points, season = season, energy = energy.left(ctx, hero)}
end
