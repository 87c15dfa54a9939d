--: given {"name": "Ada"}
--: call
--: wait
--: get => {"name": "Ada", "mine": "finished by gs.timer"}
local heroes = require("heroes")

function run(ctx)
  heroes.set(ctx, "/mine", "building")
  ctx.schedule("hero", ctx.player, "mine", "finish_work", {field = "mine"}, ctx.now + 20)
end
