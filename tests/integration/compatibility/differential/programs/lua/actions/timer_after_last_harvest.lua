-- The first harvest is at once.
--: given {"name": "Ada"}
--: call
--: wait
--: get => {"name": "Ada", "bag": {"wheat": 1}}
function run(ctx)
  local farm = ctx.read("hero", ctx.player)
  ctx.schedule("hero", ctx.player, "ripe", "harvest", {crop = "wheat"}, (farm.harvestedAt or 0) + 3600000)
end
