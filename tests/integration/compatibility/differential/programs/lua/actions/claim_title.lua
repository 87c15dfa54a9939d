--: given {"name": "Ada"}
--: call
--: call => guard_failed
function run(ctx)
  ctx.change("hero", ctx.player, {
    {op = "require", path = "/title", exists = false},
    {op = "set", path = "/title", value = "knight"}})
end
