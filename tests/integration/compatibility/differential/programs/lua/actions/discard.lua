--: given {"deck": [1, 2, 3, 4]}
--: call => [0, 1, 3]
--: get => {"deck": [0, 1, 3]}
local heroes = require("heroes")

function run(ctx)
  local deck = table.copy(heroes.read(ctx).deck)
  for index = #deck, 1, -1 do
    if deck[index] % 2 == 0 then table.remove(deck, index) end
  end
  table.insert(deck, 1, 0)
  heroes.set(ctx, "/deck", deck)
  return deck
end
