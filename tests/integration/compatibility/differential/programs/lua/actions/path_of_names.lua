--: given {"name": "Ada"}
--: call {"chapter": 3, "quest": "find/the~ring"}
--: get => {"name": "Ada", "quests": {"3": {"find/the~ring": "done"}}, "last": {"3": true}}
local heroes = require("heroes")

function run(ctx, args)
  heroes.set(ctx, {"quests", args.chapter, args.quest}, "done")
  heroes.set(ctx, "/last/" .. args.chapter, true)
end
