--: given {"name": "Ada"}
--: call {"field": "mine"}
local heroes = require("heroes")

function run(ctx, args)
  heroes.set(ctx, {args.field}, "finished by " .. ctx.actor)
end
