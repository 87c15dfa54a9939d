--: given {"deck": ["ace", "king"]}
--: call => "ace"
--: call => "king"
--: call => empty_deck
local heroes = require("heroes")

function run(ctx)
  local deck = heroes.read(ctx).deck or {}
  if #deck == 0 then ctx.reject("empty_deck") end
  local card = deck[1]
  ctx.change("hero", ctx.player, {{op = "delete", path = "/deck", index = 0}, {op = "set", path = "/hand", value = card}})
  return card
end
