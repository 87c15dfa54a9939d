--: given {"visited": ["town"], "name": "Ada"}
--: call => {"left": [], "last": "town"}
local heroes = require("heroes")

function run(ctx)
  local visited = table.copy(heroes.read(ctx).visited)
  local last = visited[#visited]
  visited[#visited] = nil
  heroes.set(ctx, "/visited", visited)
  return {left = visited, last = last}
end
