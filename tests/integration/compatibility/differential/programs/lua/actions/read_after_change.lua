--: given {"gold": 5}
--: call => rule_failed
function run(ctx)
  ctx.change("hero", ctx.player, {{op = "increment", path = "/gold", by = 1}})
  return ctx.read("hero", ctx.player).gold
end
