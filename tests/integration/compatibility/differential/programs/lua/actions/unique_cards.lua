--: given {"deck": ["b", "a", "b", 7, 7]}
--: call => ["b", "a", 7]
local heroes = require("heroes")

function run(ctx)
  local seen, unique = {}, {}
  for _, card in ipairs(heroes.read(ctx).deck) do
    if not seen[card] then seen[card], unique[#unique + 1] = true, card end
  end
  return unique
end
