--: given {"name": "Ada"}
--: call {"crop": "rye"}
--: call {"crop": 5} => invalid_argument
local heroes = require("heroes")

function run(ctx, args)
  heroes.add(ctx, {"bag", args.crop}, 1)
end
