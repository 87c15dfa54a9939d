--: given {"name": "Ada"}
--: call => rule_failed
--: get => {"name": "Ada"}
function run(ctx)
  ctx.change("hero", ctx.player, {{op = "unset", path = {}}})
end
