-- The first version of the game stored a list of tags, and the second one stores a map.
--: given {"labels": ["red"]}
--: call => [false, false]
local heroes = require("heroes")

function run(ctx)
  local tags = heroes.read(ctx).labels
  return {tags.red ~= nil, table.copy(tags).red ~= nil}
end
