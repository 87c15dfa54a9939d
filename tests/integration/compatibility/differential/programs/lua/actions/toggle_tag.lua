--: given {"tags": ["blue", "red"]}
--: call {"tag": "red"} => false
--: call {"tag": "green"} => true
--: get => {"tags": ["blue", "green"]}
local heroes, lists = require("heroes"), require("lists")

function run(ctx, args)
  local has = lists.find(heroes.read(ctx).tags, args.tag)
  ctx.change("hero", ctx.player, {{op = has and "remove" or "add", path = "/tags", value = args.tag}})
  return not has
end
