--: given {"name": "Ada"}
--: call
--: get => {"name": "Ada", "quests": {"ring": "open"}}
local heroes = require("heroes")

function run(ctx)
  local path = {"quests", "ring", "step"}
  path[#path] = nil
  heroes.set(ctx, path, "open")
end
