-- Pays the caller's prize for a season that has ended.
local heroes = require("heroes")
local inventory = require("inventory")

---@param ctx Context
---@param args PrizeClaimArgs
---@return PrizeClaimResult
function run(ctx, args)
  local hero, season = heroes.lock(ctx), args.season
  local gold = (ctx.read("mailbox", hero.id).prizes or {})[season]
  if not gold then ctx.reject("no_prize") end
  ctx.change("mailbox", hero.id, {{op = "unset", path = {"prizes", season}}})
  inventory.give(ctx, hero, {gold = gold})
  return {gold = gold}
end
