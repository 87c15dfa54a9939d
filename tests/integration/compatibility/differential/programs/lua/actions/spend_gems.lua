--: given {"name": "Ada"}
--: call {"gems": -5} => insufficient_rights
--: call {"gems": 8}
--: call {"gems": -5}
--: get => {"name": "Ada", "gems": 3}
local heroes = require("heroes")

function run(ctx, args)
  heroes.add(ctx, "/gems", args.gems)
end
