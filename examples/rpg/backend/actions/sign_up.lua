-- Creates the caller's hero, unless it exists. The account's home makes simultaneous first logins create only one.
local durations = require("durations")
local heroes = require("heroes")

---@param ctx Context
---@param args SignUpArgs
---@return SignUpResult
function run(ctx, args)
  local account = ctx.read("account", ctx.player)
  if account then return {hero = account.hero} end
  heroes.check_name(ctx, args.name)
  local gold = ctx.data("settings").starting_gold.value
  local hero = ctx.create("hero", {player = ctx.player, name = args.name, gold = gold})
  ctx.change("account", ctx.player, {{op = "set", path = "/hero", value = hero}})
  ctx.change("mailbox", hero, {{op = "set", path = "/player", value = ctx.player}})
  ctx.change("outbox", hero, {{op = "set", path = "/player", value = ctx.player}})
  ctx.schedule("hero", hero, "offers", "trade_expire", {}, ctx.now + durations.trade_offer)
  return {hero = hero}
end
