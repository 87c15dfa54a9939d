--: given {"name": "Ada", "gold": 5, "note": "old", "deck": [1]}
--: call
--: get => {"name": "Ada", "gold": 12, "deck": [1, 2]}
local heroes = require("heroes")

function run(ctx)
  local hero = table.copy(heroes.read(ctx))
  hero.gold, hero.note = hero.gold + 7, nil
  table.insert(hero.deck, 2)
  heroes.set(ctx, "", hero)
end
