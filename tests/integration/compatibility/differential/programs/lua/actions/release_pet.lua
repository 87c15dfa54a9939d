--: given {"pet": "@"}
--: given pet/@ {"level": 2}
--: call => 20
--: get pet/@ => not_found
--: call => no_hero
local heroes = require("heroes")

function run(ctx)
  local id = heroes.read(ctx).pet
  local refund = ctx.read("pet", id).level * 10
  ctx.delete("pet", id)
  ctx.delete("hero", ctx.player)
  return refund
end
