--: given {"gold": 5}
--: call => null
function run(ctx)
  return ctx.change("hero", ctx.player, {{op = "increment", path = "/gold", by = 1}})
end
