-- The schema's limit rejects the whole event.
--: given {"gold": 10}
--: given pet/@ {"level": 2}
--: call
--: call => rule_violated
--: get => {"gold": 9}
local heroes = require("heroes")

function run(ctx)
  heroes.add(ctx, "/gold", -1)
  ctx.change("pet", ctx.player, {{op = "increment", path = "/level", by = 1}})
end
