--: given {"deck": [3, 1, 4, 2]}
--: call => [1, 2, 3, 4]
local heroes = require("heroes")

function run(ctx)
  local deck = table.copy(heroes.read(ctx).deck)
  for index = #deck, 2, -1 do
    local other = ctx.random(index)
    deck[index], deck[other] = deck[other], deck[index]
  end
  table.sort(deck)
  return deck
end
