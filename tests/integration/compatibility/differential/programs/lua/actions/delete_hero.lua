--: given {"name": "Ada"}
--: call
--: get => not_found
function run(ctx)
  ctx.delete("hero", ctx.player)
end
