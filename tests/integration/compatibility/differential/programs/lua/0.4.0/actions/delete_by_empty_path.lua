--: given {"name": "Ada"}
--: call
--: get => not_found
function run(ctx)
  ctx.change("hero", ctx.player, {{op = "unset", path = {}}})
end
