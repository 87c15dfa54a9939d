--: given {"gold": 1}
--: call
--: get => {"gold": 6}
function run(ctx)
  ctx.change("hero", ctx.player, {{op = "increment", path = "/gold", by = 5}}, "quest reward")
end
