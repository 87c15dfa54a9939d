-- The copy is a work table: names map to counts, and positions to names.
--: given {"bag": {"1": 5, "axe": 2}}
--: call => [5, "1", "axe"]
function run(ctx)
  local bag = ctx.read("hero", ctx.player).bag
  local work, position = table.copy(bag), 0
  for name in pairs(bag) do
    position = position + 1
    work[position] = name
  end
  return {work["1"], work[1], work[2]}
end
