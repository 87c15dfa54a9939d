--: given {"bag": {"rope": 2, "axe": 1, "7": 4}}
--: call => {"names": ["7", "axe", "rope"], "kinds": 3, "total": 7, "first": "7", "none": []}
local heroes, lists = require("heroes"), require("lists")

function run(ctx)
  local hero, total = heroes.read(ctx), 0
  for _, count in pairs(hero.bag) do total = total + count end
  return {names = lists.keys(hero.bag), kinds = #hero.bag, total = total, first = (next(hero.bag)),
          none = lists.keys(hero.slots)}
end
