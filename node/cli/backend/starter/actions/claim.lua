-- Pays 51 to 100 gold, once in each UTC day.
local heroes = require("heroes")
local DAY_MS = 24 * 60 * 60 * 1000

---@param ctx Context
---@return ClaimResult
function run(ctx)
  local today = ctx.now // DAY_MS
  if heroes.own(ctx).claimedOn == today then ctx.reject("already_claimed") end

  local gold = 50 + ctx.random(50)
  ctx.change("hero", ctx.player, {
    {op = "increment", path = "/gold", by = gold},
    {op = "set", path = "/claimedOn", value = today}})
  return {gold = gold}
end
