--: given {"gold": 60}
--: given hero/@-seller {"bag": {"ruby": 1}, "price": 50}
--: call {"seller": "@-seller"} => 10
--: call {"seller": "@-seller"} => no_offer
--: call {"seller": "nobody"} => no_hero
local heroes = require("heroes")

function run(ctx, args)
  local buyer, seller = heroes.read(ctx), heroes.read(ctx, args.seller)
  local price = seller.price or ctx.reject("no_offer")
  ctx.change("hero", args.seller, {
    {op = "increment", path = "/gold", by = price},
    {op = "unset", path = "/bag/ruby"},
    {op = "unset", path = "/price"}})
  heroes.add(ctx, "/gold", -price)
  heroes.add(ctx, "/bag/ruby", 1)
  return buyer.gold - price
end
