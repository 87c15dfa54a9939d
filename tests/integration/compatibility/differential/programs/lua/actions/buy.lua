-- The client buys less after a rejection.
--: given {"gold": 25}
--: play {"item": "rope", "count": 9} => no_gold
--: play {"item": "rope", "count": 2} => {"gold": 5}
--: play {"item": "a/b~c"} => {"gold": 4}
--: play {"item": "crown"} => no_such_item
--: get => {"gold": 4, "bag": {"rope": 2, "a/b~c": 1}}
local heroes = require("heroes")
local PRICES = {rope = 10, ["a/b~c"] = 1}

function run(ctx, args)
  local hero, count = heroes.read(ctx), args.count or 1
  local cost = (PRICES[args.item] or ctx.reject("no_such_item")) * count
  if hero.gold < cost then ctx.reject("no_gold") end
  heroes.add(ctx, "/gold", -cost)
  heroes.add(ctx, {"bag", args.item}, count)
  return {gold = hero.gold - cost}
end
