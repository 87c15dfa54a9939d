--: given {"gold": 1}
--: call
--: wait
--: get => {"gold": 4}
local heroes = require("heroes")

function run(ctx)
  if heroes.read(ctx).gold < 3 then ctx.schedule("hero", ctx.player, "pay", "timer_recurring", nil, ctx.now) end
  heroes.add(ctx, "/gold", 1)
end
