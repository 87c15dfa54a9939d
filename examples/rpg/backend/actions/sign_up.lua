-- Creates the caller's hero, unless it exists. The account's home makes simultaneous first logins create only one.
local catalog = require("catalog")
local durations = require("durations")
local heroes = require("heroes")

function run(ctx, args)
  local account = ctx.read("account", ctx.player)
  if account then return {hero = account.hero} end
  heroes.check_name(ctx, args.name)
  local hero = ctx.create("hero", {player = ctx.player, name = args.name, gold = catalog.starting_gold})
  ctx.change("account", ctx.player, {{op = "set", path = "/hero", value = hero}})
  ctx.change("mailbox", hero, {{op = "set", path = "/player", value = ctx.player}})
  ctx.schedule("hero", hero, "offers", "trade_expire", {}, ctx.now + durations.trade_offer)
  return {hero = hero}
end
