--: given {"name": "Ada", "gold": 5}
--: call
--: get => {"name": "New", "gold": 0}
function run(ctx)
  ctx.change("hero", ctx.player, {{op = "set", path = "/note", value = "resetting"}})
  ctx.change("hero", ctx.player, {{op = "set", path = "", value = {name = "New", gold = 0}}})
end
