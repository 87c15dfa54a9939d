-- Pays the daily reward, which grows with the number of consecutive days. A day begins at midnight UTC.
local durations = require("durations")
local heroes = require("heroes")
local inventory = require("inventory")

---@param ctx Context
---@return DailyResult
function run(ctx)
  local hero, today = heroes.lock(ctx), ctx.now // durations.day
  -- The stored day can be later than today if the player comes from a region whose clock is ahead.
  if (hero.rewardDay or -1) >= today then ctx.reject("already_claimed") end
  local streak = hero.rewardDay == today - 1 and hero.streak + 1 or 1
  local rewards = ctx.data("streak")
  local gold = rewards[math.min(streak, #rewards)].gold
  heroes.set(ctx, hero, "rewardDay", today)
  heroes.set(ctx, hero, "streak", streak)
  inventory.give(ctx, hero, {gold = gold})
  return {gold = gold, streak = streak, day = today}
end
